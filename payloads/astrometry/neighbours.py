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
    lie in three ranges of that order. A key has the row as its real part and x as its imaginary part, which is the order in
    which numpy sorts complex numbers.

    Parameters
    ----------
    references : ndarray of shape (m, 2)
    radius
        A positive distance, in the unit of the coordinates.
    """

    def __init__(self, references: NDArray[np.float64], radius: float) -> None:
        keys = np.floor(references[:, 1] / radius) + 1j * references[:, 0]
        self._order = np.argsort(keys, kind="stable")
        self._keys, self._y, self._radius = keys[self._order], references[self._order, 1], radius

    def find_pairs(self, points: NDArray[np.float64]) -> tuple[Indices, Indices, NDArray[np.float64]]:
        """Return the index of the point, the index of the reference and their squared distance, for each pair.

        Examples
        --------
        >>> NeighbourSearch(np.array([[0.0, 0.0], [5.0, 5.0], [5.0, 7.0]]), 2.0).find_pairs(np.array([[5.0, 5.5]]))
        (array([0, 0]), array([1, 2]), array([0.25, 2.25]))
        """
        x, y = points.T
        keys = ((np.floor(y / self._radius) + 1j * x)[:, np.newaxis] + (-1, 0, 1)).ravel()
        begins = np.searchsorted(self._keys, keys - 1j * self._radius, side="left")
        lengths = np.searchsorted(self._keys, keys + 1j * self._radius, side="right") - begins
        point_indices = np.repeat(np.arange(len(keys)) // 3, lengths)
        places = np.arange(len(point_indices)) + np.repeat(begins + lengths - np.cumsum(lengths), lengths)
        squares = (self._keys.imag[places] - x[point_indices]) ** 2 + (self._y[places] - y[point_indices]) ** 2
        is_near = squares <= self._radius**2
        return point_indices[is_near], self._order[places[is_near]], squares[is_near]

    def count(self, points: NDArray[np.float64]) -> Indices:
        """Return the number of references near each of one or more points."""
        chunks = (points[first : first + N_POINTS_AT_A_TIME] for first in range(0, len(points), N_POINTS_AT_A_TIME))
        return np.concatenate([np.bincount(self.find_pairs(chunk)[0], minlength=len(chunk)) for chunk in chunks])


def pair_nearest_neighbours(
    points: NDArray[np.float64], references: NDArray[np.float64], radius: float
) -> tuple[Indices, Indices]:
    """Return the indices of the points and of the references that are each other's nearest neighbours within a radius."""
    point_indices, reference_indices, squares = NeighbourSearch(references, radius).find_pairs(points)
    order = np.argsort(squares, kind="stable")
    point_indices, reference_indices = point_indices[order], reference_indices[order]
    closest_of_points = np.unique(point_indices, return_index=True)[1]
    is_closest_of_reference = np.zeros(len(order), np.bool_)
    is_closest_of_reference[np.unique(reference_indices, return_index=True)[1]] = True
    mutual = closest_of_points[is_closest_of_reference[closest_of_points]]
    return point_indices[mutual], reference_indices[mutual]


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
