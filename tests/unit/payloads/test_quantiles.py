"""The fast medians and percentiles agree with numpy."""

import numpy as np
import pytest

from payloads.quantiles import median, medians, percentiles


@pytest.mark.parametrize("dtype", [np.float32, np.float64, np.uint8])
@pytest.mark.parametrize("n", [1, 2, 3, 16, 201])
def test_quantiles_agree_with_numpy(dtype, n):
    values = np.random.default_rng(n).uniform(100, 250, (3, n)).astype(dtype)
    given = values.copy()
    np.testing.assert_array_equal(medians(values), np.median(values, axis=1))
    assert median(values) == np.median(values)
    np.testing.assert_allclose(
        percentiles(values, 0, 5, 99.5, 100), np.percentile(values, (0, 5, 99.5, 100)), rtol=1e-6
    )
    np.testing.assert_array_equal(values, given)


def test_unknown_values_spoil_a_median_but_not_a_percentile():
    values = np.array([1.0, np.nan, 3.0, np.inf, 2.0])
    assert np.isnan(median(values))
    assert median(values[2:]) == 3.0
    assert percentiles(values, 50) == [2.0]
    assert np.isnan([median(values[:0]), *percentiles(values[1:2], 10, 90)]).all()


def test_percentiles_of_equal_values_are_exactly_that_value():
    assert set(percentiles(np.full(38, 865.3), *range(101))) == {865.3}
