"""Sort numbers and find medians inside functions that numba compiles (*kernels*).

Numba's built-in functions take seconds to compile in each kernel that uses them. These compile ten times faster, and run
as fast.
"""

from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.kernel import kernel

MAX_INSERTION_SORT_SIZE = 16
"""Maximum number of values for which an insertion sort is faster."""


@kernel(allocates=False)
def _partition(values: NDArray[Any], first: int, last: int) -> Any:
    """Partition the values around a pivot and return the ends of both parts. Values between them equal the pivot."""
    a, b, c = values[first], values[(first + last) // 2], values[last]
    pivot = max(min(a, b), min(max(a, b), c))
    while first <= last:
        while values[first] < pivot:
            first += 1
        while values[last] > pivot:
            last -= 1
        if first <= last:
            values[first], values[last] = values[last], values[first]
            first += 1
            last -= 1
    return last, first


@kernel
def sort(values: NDArray[Any]) -> None:
    """Sort an array in place, ascending.

    Parameters
    ----------
    values : ndarray of shape (n,)
        Without NaN.
    """
    # The smaller partition is sorted first, so that the stack of pending partitions stays short.
    pending = np.empty((64, 2), dtype=np.int64)
    pending[0, 0], pending[0, 1] = 0, values.shape[0] - 1
    n_pending = 1
    while n_pending > 0:
        n_pending -= 1
        first, last = pending[n_pending, 0], pending[n_pending, 1]
        while last - first >= MAX_INSERTION_SORT_SIZE:
            lower_end, upper_start = _partition(values, first, last)
            if lower_end - first > last - upper_start:
                pending[n_pending, 0], pending[n_pending, 1] = first, lower_end
                first = upper_start
            else:
                pending[n_pending, 0], pending[n_pending, 1] = upper_start, last
                last = lower_end
            n_pending += 1
    for i in range(1, values.shape[0]):
        value = values[i]
        index = i
        while index > 0 and values[index - 1] > value:
            values[index] = values[index - 1]
            index -= 1
        values[index] = value


@kernel(allocates=False)
def mean_of_ranks(values: NDArray[Any], rank: int, next_rank: int) -> Any:
    """Return the mean of two values that are neighbours when sorted, or of one with itself.

    Parameters
    ----------
    values : ndarray of shape (n,)
        Without NaN. Its order changes.
    rank, next_rank
        Index of the smaller value among the sorted ones; the same index, or the next one.

    Returns
    -------
    mean : float64
    """
    first, last = 0, values.shape[0] - 1
    while first < last:
        lower_end, upper_start = _partition(values, first, last)
        if next_rank <= lower_end:
            last = lower_end
        elif next_rank >= upper_start:
            first = upper_start
        else:
            break
    upper = np.float64(values[next_rank])
    if rank == next_rank:
        return upper
    # All values before it are now less or equal.
    lower = values[0]
    for i in range(next_rank):
        lower = max(lower, values[i])
    return 0.5 * (np.float64(lower) + upper)


@kernel(allocates=False)
def median(values: NDArray[Any]) -> Any:
    """Return the median of an array, as float64.

    Parameters
    ----------
    values : ndarray of shape (n,)
        At least one, without NaN. Its order changes.
    """
    n = values.shape[0]
    return mean_of_ranks(values, (n - 1) // 2, n // 2)
