"""Interpolate pixels without a value along their row; `payloads.isr.steps.interpolate_rows` does the same in numpy."""

from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.isr.steps import INVALID_PIXEL_PLANES, MAX_INTERPOLATED_PX, NO_DATA_VARIANCE
from payloads.kernel import kernel
from payloads.mask import INTRP, SAT

CHUNK_PX = 64
"""Number of pixels in a chunk of a row. Chunks are checked for flags as a whole, because most have none."""


@kernel(allocates=False)
def or_reduce(mask: NDArray[np.int32]) -> Any:
    """Return the bitwise OR of the mask values."""
    bits = np.int32(0)
    for x in range(mask.shape[0]):
        bits = np.int32(bits | mask[x])
    return bits


@kernel(allocates=False)
def _grow_saturated(mask: NDArray[np.int32]) -> None:
    """Flag the neighbours of a row's saturated pixels."""
    was_saturated = False
    for begin in range(0, mask.shape[0], CHUNK_PX):
        if not was_saturated and (or_reduce(mask[begin : begin + CHUNK_PX]) & SAT) == 0:
            continue
        for x in range(begin, min(begin + CHUNK_PX, mask.shape[0])):
            saturated = (mask[x] & SAT) != 0
            if saturated and not was_saturated and x > 0:
                mask[x - 1] |= SAT
            if was_saturated and not saturated:
                mask[x] |= SAT
            was_saturated = saturated


@kernel(allocates=False)
def _fill_run(
    image: NDArray[np.float32],
    variance: NDArray[np.float32],
    mask: NDArray[np.int32],
    first: int,
    end: int,
    y: int,
    long_runs: NDArray[np.int64],
    n_long_runs: int,
) -> Any:
    """Interpolate the pixels from ``first`` to ``end``, or append them to ``long_runs`` if they are too many.

    Return the new number of entries in ``long_runs``.
    """
    width = image.shape[0]
    for x in range(first, end):
        mask[x] |= INTRP
    n = end - first
    if n > MAX_INTERPOLATED_PX or n == width:
        image[first:end] = np.float32(0)
        variance[first:end] = np.float32(NO_DATA_VARIANCE)
        if n_long_runs < long_runs.shape[0]:
            long_runs[n_long_runs, 0] = y
            long_runs[n_long_runs, 1] = first
            long_runs[n_long_runs, 2] = end
            n_long_runs += 1
        return n_long_runs
    left = first - 1 if first > 0 else end
    right = end if end < width else first - 1
    left_value, right_value = image[left], image[right]
    left_variance, right_variance = variance[left], variance[right]
    for i in range(n):
        fraction = np.float32(i + 1) / np.float32(n + 1)
        image[first + i] = left_value + (right_value - left_value) * fraction
        variance[first + i] = left_variance + (right_variance - left_variance) * fraction
    return n_long_runs


@kernel(allocates=False)
def fill_columns(
    image: NDArray[np.float32],
    variance: NDArray[np.float32],
    mask: NDArray[np.int32],
    columns: NDArray[np.int64],
    y: int,
    long_runs: NDArray[np.int64],
    n_long_runs: int,
) -> Any:
    """Interpolate the given columns of one row, whose other pixels must be valid. See `fill_row` for the rest.

    Parameters
    ----------
    columns : ndarray of shape (n,), int64
        In ascending order.
    """
    first = 0
    for i in range(1, columns.shape[0] + 1):
        if i == columns.shape[0] or columns[i] != columns[i - 1] + 1:
            n_long_runs = _fill_run(
                image, variance, mask, columns[first], columns[i - 1] + 1, y, long_runs, n_long_runs
            )
            first = i
    return n_long_runs


@kernel(allocates=False)
def fill_row(
    image: NDArray[np.float32],
    variance: NDArray[np.float32],
    mask: NDArray[np.int32],
    y: int,
    long_runs: NDArray[np.int64],
    n_long_runs: int,
) -> Any:
    """Interpolate one row's pixels without a value, and flag the neighbours of its saturated ones.

    Parameters
    ----------
    y, long_runs, n_long_runs
        Runs of masked pixels that are too long to interpolate are appended to the ``n_long_runs`` entries of
        ``long_runs``, each as the row number ``y``, the first column, and the one after the last.

    Returns
    -------
    n_long_runs : int
    """
    width = image.shape[0]
    _grow_saturated(mask)
    x = 0
    while x < width:
        if (mask[x] & INVALID_PIXEL_PLANES) == 0:
            is_clean = x % CHUNK_PX == 0 and (or_reduce(mask[x : x + CHUNK_PX]) & INVALID_PIXEL_PLANES) == 0
            x += CHUNK_PX if is_clean else 1
            continue
        first = x
        while x < width and (mask[x] & INVALID_PIXEL_PLANES) != 0:
            x += 1
        n_long_runs = _fill_run(image, variance, mask, first, x, y, long_runs, n_long_runs)
    return n_long_runs
