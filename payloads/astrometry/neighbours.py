"""Find the pairs of points that are close to each other, and the chance of finding so many.

SciPy could do both. But every exposure is matched with an earlier one, and importing ``scipy.spatial`` takes as long as
a thousand matches and needs 30 MB.
"""

import math

import numpy as np
from numpy.typing import NDArray

Indices = NDArray[np.intp]

N_POINTS_AT_A_TIME = 2000
"""Number of points whose neighbours are counted together. It limits the memory for dense points."""


class NeighbourSearch:
    """Finds the references within a radius of some points.

    The references are sorted into rows that are one radius high, and by x within a row. The neighbours of a point then
    lie in three ranges of that order.

    Parameters
    ----------
    references : ndarray of shape (m, 2)
        Finite, and within about a million radii of the origin, so that the keys of the order are precise.
    radius
        A positive distance, in the unit of the coordinates.
    """

    def __init__(self, references: NDArray[np.float64], radius: float) -> None:
        self._radius, self._row_width = radius, 2 * np.abs(references[:, 0]).max(initial=0.0) + 4 * radius
        keys = self._make_keys(references)
        self._order = np.argsort(keys)
        self._keys, (self._x, self._y) = keys[self._order], references[self._order].T.copy()

    def _make_keys(self, points: NDArray[np.float64]) -> NDArray[np.float64]:
        return np.asarray(np.floor(points[:, 1] / self._radius) * self._row_width + points[:, 0])

    def _find_ranges(self, points: NDArray[np.float64]) -> tuple[Indices, Indices]:
        """Return the starts and lengths of the three ranges of references of each point, one point after the other."""
        own_keys = self._make_keys(points)
        order = np.argsort(own_keys)  # A binary search is much faster for keys in ascending order.
        keys = own_keys[order] + self._row_width * np.array([[-1.0], [0.0], [1.0]])

        begins, ends = np.empty((2, len(points), 3), np.intp)
        begins[order] = self._keys.searchsorted(keys - self._radius, side="left").T
        ends[order] = self._keys.searchsorted(keys + self._radius, side="right").T
        return begins.ravel(), (ends - begins).ravel()

    def find_pairs(self, points: NDArray[np.float64]) -> tuple[Indices, Indices, NDArray[np.float64]]:
        """Return the index of the point, the index of the reference and their squared distance, for each pair.

        Examples
        --------
        >>> NeighbourSearch(np.array([[0.0, 0.0], [5.0, 5.0], [5.0, 7.0]]), 2.0).find_pairs(np.array([[5.0, 5.5]]))
        (array([0, 0]), array([1, 2]), array([0.25, 2.25]))
        """
        x, y = points.T
        begins, lengths = self._find_ranges(points)
        point_indices = np.repeat(np.arange(len(begins)) // 3, lengths)
        places = np.arange(len(point_indices)) + np.repeat(begins + lengths - np.cumsum(lengths), lengths)
        squares = (self._x[places] - x[point_indices]) ** 2 + (self._y[places] - y[point_indices]) ** 2
        is_near = squares <= self._radius**2
        return point_indices[is_near], self._order[places[is_near]], squares[is_near]

    def count(self, points: NDArray[np.float64]) -> Indices:
        """Return the number of references near each of one or more points."""
        chunks = (points[first : first + N_POINTS_AT_A_TIME] for first in range(0, len(points), N_POINTS_AT_A_TIME))
        return np.concatenate([np.bincount(self.find_pairs(chunk)[0], minlength=len(chunk)) for chunk in chunks])

    def pair_nearest(self, points: NDArray[np.float64], radius: float) -> tuple[Indices, Indices]:
        """Pair points with their nearest references within a radius, which is at most that of the search.

        Of several points at one reference, the nearest counts. The indices of the points are in ascending order.
        """
        point_indices, reference_indices, squares = self.find_pairs(points)
        pairs = np.flatnonzero(squares <= radius**2)
        for indices in (point_indices, reference_indices):
            if np.bincount(indices[pairs]).max(initial=0) > 1:
                pairs = pairs[np.argsort(squares[pairs])]
                pairs = np.sort(pairs[np.unique(indices[pairs], return_index=True)[1]])
        return point_indices[pairs], reference_indices[pairs]


def poisson_tail(count: int, mean: float) -> float:
    """Return the probability that a Poisson variable with a positive mean is at least ``count``.

    Examples
    --------
    >>> round(poisson_tail(1, 2.0), 6), round(1 - math.exp(-2.0), 6)
    (0.864665, 0.864665)
    """
    last = max(count, math.ceil(mean)) + math.ceil(10 * math.sqrt(mean)) + 30  # later terms are negligible
    log_first = count * math.log(mean) - mean - math.lgamma(count + 1)
    log_ratios = np.log(mean / np.arange(count + 1, last + 1))
    return math.exp(log_first) + float(np.exp(log_first + np.cumsum(log_ratios)).sum())
