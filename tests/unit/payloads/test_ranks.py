"""Sorting and medians within kernels agree with numpy's."""

import numpy as np
import pytest

from payloads.ranks import mean_of_ranks, median, sort

SAMPLE_GENERATORS = {
    "random numbers": lambda rng, n: rng.normal(size=n),
    "many of them equal": lambda rng, n: rng.integers(0, 4, n).astype(float),
    "sorted already": lambda _rng, n: np.arange(n, dtype=float),
    "sorted the other way": lambda _rng, n: -np.arange(n, dtype=float),
    "with infinities": lambda rng, n: np.where(rng.random(n) < 0.3, np.inf, rng.normal(size=n)),
}


@pytest.mark.parametrize("kind", SAMPLE_GENERATORS.values(), ids=SAMPLE_GENERATORS)
def test_they_agree_with_numpy(kind):
    rng = np.random.default_rng(5)
    for n in (*range(1, 50), 1000):
        values = kind(rng, n)
        ordered = values.copy()
        sort(ordered)
        np.testing.assert_array_equal(ordered, np.sort(values))
        assert median(values.copy()) == np.median(values)
        rank = int(rng.integers(n))
        assert mean_of_ranks(values.copy(), rank, rank) == ordered[rank]
