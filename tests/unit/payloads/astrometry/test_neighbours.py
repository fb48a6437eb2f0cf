"""The search for neighbours agrees with SciPy's."""

import numpy as np
import pytest
from scipy import spatial, special

from payloads.astrometry import neighbours
from payloads.astrometry.neighbours import NeighbourSearch, poisson_tail


@pytest.mark.parametrize("radius", [0.01, 3.0, 1000.0])
@pytest.mark.parametrize("n_references", [1, 300])
def test_pairs_and_counts_are_those_of_a_tree(radius, n_references, monkeypatch):
    monkeypatch.setattr(neighbours, "N_POINTS_AT_A_TIME", 64)
    rng = np.random.default_rng(1)
    points, references = rng.uniform(-50, 50, (200, 2)), rng.uniform(-40, 60, (n_references, 2))
    search, tree = NeighbourSearch(references, radius), spatial.KDTree(references)
    expected = tree.query_ball_point(points, radius)
    pairs = sorted(zip(*search.find_pairs(points)[:2], strict=True))
    assert pairs == [(point, reference) for point, found in enumerate(expected) for reference in found]
    assert search.count(points).tolist() == list(map(len, expected))

    distances, nearest = tree.query(points)
    closest = {nearest[point]: point for point in np.argsort(-distances) if distances[point] <= 0.8 * radius}
    matched = sorted(closest.values())
    np.testing.assert_array_equal(search.pair_nearest(points, 0.8 * radius), (matched, nearest[matched]))


@pytest.mark.parametrize("mean", [1e-6, 0.3, 12.0, 5000.0])
@pytest.mark.parametrize("count", [1, 7, 200, 5100])
def test_the_tail_of_the_poisson_distribution(count, mean):
    assert poisson_tail(count, mean) == pytest.approx(special.pdtrc(count - 1, mean), rel=1e-8, abs=1e-300)
