"""Sort many short columns at once in compiled code: each compare-and-swap works on a whole row of them.

The sequence of compare-and-swaps does not depend on the data, so one instruction handles sixteen columns. Sorting the
overscan of a row this way takes a fortieth of the time of sorting it alone.
"""

from functools import lru_cache
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.aligned import empty_aligned_array
from payloads.kernel import kernel
from payloads.vectors import N_LANES, broadcast, convert, load, maximum, minimum, prefetch, store


@lru_cache(maxsize=64)
def sorting_network(n: int) -> NDArray[np.int64]:
    """Return the pairs of Batcher's odd-even merge sort of n items.

    Returns
    -------
    pairs : ndarray of shape (n_pairs, 2), int64
        Items to compare, in this order, and to swap if the first is greater. Read-only.

    Notes
    -----
    D. Knuth, The Art of Computer Programming 3, 5.2.2, algorithm M, also for n that is not a power of two.

    Examples
    --------
    >>> sorting_network(4).tolist()
    [[0, 1], [2, 3], [0, 2], [1, 3], [1, 2]]
    """
    pairs: list[tuple[int, int]] = []
    p = 1
    while p < n:
        k = p
        while k >= 1:
            for j in range(k % p, n - k, 2 * k):
                pairs.extend(
                    (i + j, i + j + k) for i in range(min(k, n - j - k)) if (i + j) // (2 * p) == (i + j + k) // (2 * p)
                )
            k //= 2
        p *= 2
    network = np.array(pairs, dtype=np.int64).reshape(-1, 2)
    network.flags.writeable = False
    return network


@kernel(allocates=False, forceinline=True)
def _compare_and_swap(first_row: NDArray[Any], second_row: NDArray[Any]) -> None:
    n_in_vectors = first_row.shape[0] // N_LANES * N_LANES
    for x in range(0, n_in_vectors, N_LANES):
        first, second = load(first_row, x), load(second_row, x)
        store(first_row, x, minimum(second, first))
        store(second_row, x, maximum(second, first))
    for x in range(n_in_vectors, first_row.shape[0]):
        first_row[x], second_row[x] = min(first_row[x], second_row[x]), max(first_row[x], second_row[x])


@kernel(allocates=False)
def sort_columns(values: NDArray[Any], network: NDArray[np.int64]) -> None:
    """Sort every column in place, with the minimum in row 0.

    Parameters
    ----------
    values : ndarray of shape (n, n_columns), int32 or float32
        With contiguous rows. The position of NaN is undefined, and it may replace other values.
    network : ndarray of shape (n_pairs, 2), int64
        `sorting_network` for n.
    """
    for pair in range(network.shape[0]):
        _compare_and_swap(values[network[pair, 0]], values[network[pair, 1]])


@kernel(allocates=False)
def _average_ranks(
    values: NDArray[Any],
    network: NDArray[np.int64],
    ranks: tuple[int, int],
    largest: Any,
    columns: NDArray[Any],
    means: NDArray[np.float32],
    spreads: NDArray[np.float32],
) -> None:
    n_sets, n, width = values.shape
    for index in range(n_sets):
        for start in range(0, width, N_LANES):
            x = min(start, width - N_LANES)
            for rank in range(n):
                row = values[index, rank]
                prefetch(row, x + 4 * N_LANES)
                store(columns, rank * N_LANES, minimum(load(row, x), largest))  # which replaces NaN
            for pair in range(network.shape[0]):
                low, high = network[pair, 0] * N_LANES, network[pair, 1] * N_LANES
                first, second = load(columns, low), load(columns, high)
                store(columns, low, minimum(first, second))
                store(columns, high, maximum(first, second))
            total = broadcast(np.float32(0))
            for rank in range(ranks[0], ranks[1]):
                total += convert(load(columns, rank * N_LANES), np.float32)
            store(means[index], x, total / (ranks[1] - ranks[0]))
            lowest, highest = load(columns, 0), load(columns, (n - 1) * N_LANES)
            store(spreads[index], x, convert(highest, np.float32) - convert(lowest, np.float32))


def average_ranks(values: NDArray[Any], first: int, last: int) -> tuple[NDArray[np.float32], NDArray[np.bool_]]:
    """Return the mean of the values of each column that are in the ranks from ``first`` to before ``last``.

    Parameters
    ----------
    values : ndarray of shape (n_sets, n, width), int16 or float32
        With contiguous rows of at least `payloads.vectors.N_LANES` values. NaN counts as infinite. Not modified.

    Returns
    -------
    means, varies : ndarray of shape (n_sets, width)
        The second says whether the values of a column are all finite, and not all equal.
    """
    n_sets, n, width = values.shape
    if width < N_LANES:
        raise ValueError(f"rows must have at least {N_LANES} values, not {width}")
    means, spreads = np.empty((2, n_sets, width), np.float32)
    columns = empty_aligned_array((n, N_LANES), values.dtype.type)
    largest = values.dtype.type(np.inf if values.dtype.kind == "f" else np.iinfo(values.dtype).max)
    _average_ranks(values, sorting_network(n), (first, last), largest, columns, means, spreads)
    return means, (spreads > 0) & np.isfinite(spreads)
