"""Compiled kernels that measure overscan levels. `payloads.isr.steps` has the same in readable numpy.

The overscan of 64 rows is sorted at once (`payloads.isr.sorting`). Medians, quartiles and clipped ranges then follow
directly from the sorted values.
"""

from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.isr.matrix import multiply
from payloads.isr.readout import ROWS_PER_SORT
from payloads.isr.sorting import sort_columns, sorting_network
from payloads.isr.steps import (
    MAX_DEVIATION_ADU,
    MAX_RESIDUAL_ADU,
    N_FILL_ROWS,
    SIGMA_PER_IQR,
    clipped_moments_of_histogram,
)
from payloads.kernel import kernel
from payloads.ranks import median
from payloads.vectors import N_LANES, convert, load, store, where

N_HISTOGRAMS = 4
"""Number of histograms. Neighbouring rows often have equal residuals, and counting them in one histogram would be slow
because each addition must wait for the previous one."""

N_COLUMNS_PER_SORT = 64
"""Number of columns sorted together, few enough to fit into the first-level cache."""

N_BINS = 4 * MAX_RESIDUAL_ADU + 1
"""Number of bins for residuals. Levels are multiples of half a count, so that is the width of a bin."""

_clipped_moments = kernel(clipped_moments_of_histogram)


@kernel(allocates=False, forceinline=True)
def _quartile(column: NDArray[np.int32], first: int, last: int, quartile: int) -> Any:
    """Return a quartile (1, 2, 3) of ascending ``column[first:last]``, linearly interpolated as numpy does."""
    position = (last - first - 1) * quartile
    rank = position // 4
    below = column[first + rank]
    above = column[min(first + rank + 1, last - 1)]
    return below + (position / 4.0 - rank) * (above - below)


@kernel(allocates=False, forceinline=True)
def _sigma_from_iqr(column: NDArray[np.int32], first: int, last: int) -> Any:
    return SIGMA_PER_IQR * (_quartile(column, first, last, 3) - _quartile(column, first, last, 1))


@kernel(allocates=False)
def _clip_range(column: NDArray[np.int32], first: int, last: int, centre: float, max_distance: float) -> Any:
    """Narrow ``first:last`` to the values of an ascending column that are within ``max_distance`` of ``centre``."""
    while first < last and abs(column[first] - centre) > max_distance:
        first += 1
    while first < last and abs(column[last - 1] - centre) > max_distance:
        last -= 1
    return first, last


@kernel
def _measure_noise(serial: NDArray[np.int32], levels: NDArray[np.float32], y0: int, y1: int) -> float:
    """Return the clipped scatter of one amplifier's overscan about the levels of the rows from y0 to y1."""
    n_blocks, n, lanes = serial.shape
    # Each histogram has one more bin, for the pixels that are not counted.
    histograms = np.zeros(N_HISTOGRAMS * (N_BINS + 1), dtype=np.int64)
    first_bins, offsets = np.empty(lanes, dtype=np.int64), np.empty(lanes, dtype=np.int64)
    bins = np.empty(lanes, dtype=np.int64)
    for block in range(n_blocks):
        for lane in range(lanes):
            y = block * lanes + lane
            is_counted = y0 <= y < y1 and not np.isnan(levels[y])
            offsets[lane] = 2 * MAX_RESIDUAL_ADU - np.int64(np.rint(2.0 * levels[y])) if is_counted else 1 << 40
            first_bins[lane] = lane % N_HISTOGRAMS * (N_BINS + 1)
        for x in range(n):
            for lane in range(0, lanes, N_LANES):
                values = convert(load(serial[block, x], lane), np.int64)
                positions = values + values + load(offsets, lane)
                is_inside = (positions >= 0) & (positions < N_BINS)
                store(bins, lane, where(is_inside, positions, N_BINS) + load(first_bins, lane))
            for lane in range(lanes):
                histograms[np.uint64(bins[lane])] += 1
    for other in range(1, N_HISTOGRAMS):
        other_counts = histograms[other * (N_BINS + 1) :]
        for bin_index in range(N_BINS):
            histograms[bin_index] += other_counts[bin_index]
    return float(0.5 * _clipped_moments(histograms[:N_BINS])[1])


@kernel
def measure_serial_overscan(
    serial: NDArray[np.int32],
    network: NDArray[np.int64],
    y0: int,
    y1: int,
    levels: NDArray[np.float32],
    noise: NDArray[np.float64],
) -> None:
    """Measure every row's level and every amp's overscan noise; see `payloads.isr.steps.serial_levels`.

    Parameters
    ----------
    serial : ndarray of shape (n_amps, n_blocks, n_columns, ROWS_PER_SORT), int32, ADU
        As in `payloads.isr.readout.ReadoutPixels`. Each row is sorted in place.
    network : ndarray of shape (n_pairs, 2), int64
        `payloads.isr.sorting.sorting_network` for ``n_columns``.
    y0, y1 : int
        Rows over which the noise is measured: the imaging rows.
    levels : ndarray of shape (n_amps, raw_height), float32, ADU
        Output. NaN where neither a row nor its neighbours have a good pixel.
    noise : ndarray of shape (n_amps,), float64, ADU
        Output.
    """
    n_amps, n_blocks, n, _ = serial.shape
    height = levels.shape[1]
    medians = np.empty(height, dtype=np.float64)
    sigmas = np.empty(height, dtype=np.float64)
    scratch = np.empty(height, dtype=np.float64)
    neighbour_levels = np.empty(2 * N_FILL_ROWS + 1, dtype=np.float64)
    for amp in range(n_amps):
        for block in range(n_blocks):
            sort_columns(serial[amp, block], network)
        for y in range(height):
            column = serial[amp, y // ROWS_PER_SORT, :, y % ROWS_PER_SORT]
            medians[y] = _quartile(column, 0, n, 2)
            scratch[y] = medians[y]
            sigmas[y] = _sigma_from_iqr(column, 0, n)
        amp_level = median(scratch)
        for y in range(height):
            column = serial[amp, y // ROWS_PER_SORT, :, y % ROWS_PER_SORT]
            if column[0] < amp_level - MAX_DEVIATION_ADU or column[n - 1] > amp_level + MAX_DEVIATION_ADU:
                first, last = _clip_range(column, 0, n, amp_level, MAX_DEVIATION_ADU)
                medians[y] = _quartile(column, first, last, 2) if first < last else np.nan
                sigmas[y] = _sigma_from_iqr(column, first, last) if first < last else np.nan
        n_valid = 0
        for y in range(height):
            if not np.isnan(sigmas[y]):
                scratch[n_valid] = sigmas[y]
                n_valid += 1
        typical_sigma = median(scratch[:n_valid]) if n_valid > 0 else np.nan
        for y in range(height):
            column = serial[amp, y // ROWS_PER_SORT, :, y % ROWS_PER_SORT]
            level = medians[y]
            levels[amp, y] = level
            if np.isnan(level):
                continue
            max_distance = 3.0 * (typical_sigma if sigmas[y] > 2.0 * typical_sigma else sigmas[y])
            if column[0] < level - max_distance or column[n - 1] > level + max_distance:
                first, last = _clip_range(column, 0, n, amp_level, MAX_DEVIATION_ADU)
                first, last = _clip_range(column, first, last, level, max_distance)
                if first < last:
                    levels[amp, y] = _quartile(column, first, last, 2)
        for y in range(height):
            if np.isnan(medians[y]):
                n_neighbours = 0
                for other in range(max(0, y - N_FILL_ROWS), min(height, y + N_FILL_ROWS + 1)):
                    if not np.isnan(medians[other]):
                        neighbour_levels[n_neighbours] = levels[amp, other]
                        n_neighbours += 1
                if n_neighbours > 0:
                    levels[amp, y] = median(neighbour_levels[:n_neighbours])
        noise[amp] = _measure_noise(serial[amp], levels[amp], y0, y1)


def make_decrosstalk_matrix(
    crosstalk: NDArray[np.float32] | None, quadratic: NDArray[np.float32] | None
) -> NDArray[np.float32]:
    """Return the matrix that removes crosstalk: identity minus the coefficients; empty without crosstalk.

    With quadratic crosstalk it is twice as wide: the second half of its columns multiplies the squared signals.
    """
    if crosstalk is None and quadratic is None:
        return np.empty((0, 0), dtype=np.float32)
    n_amps = len(quadratic if crosstalk is None else crosstalk)  # type: ignore[arg-type] # at least one is not None
    linear = np.eye(n_amps) - (0.0 if crosstalk is None else crosstalk)
    matrix = linear if quadratic is None else np.hstack([linear, -quadratic])
    return np.ascontiguousarray(matrix, dtype=np.float32)


@kernel(allocates=False)
def remove_crosstalk_from_row(
    decrosstalk: NDArray[np.float32],
    signal: NDArray[np.float32],
    levels: NDArray[np.float32],
    corrected: NDArray[np.float32],
) -> None:
    """Remove crosstalk from one row of all amps.

    Parameters
    ----------
    decrosstalk : ndarray of shape (n_amps, n_amps or 2 n_amps), float32
        As from `make_decrosstalk_matrix`.
    signal : ndarray of shape (n_amps or 2 n_amps, width), float32
        The amps' signals. With quadratic crosstalk, the second half is overwritten with their squares.
    levels : ndarray of shape (n_amps,), float32
        Levels of this row; NaN if unknown. That amp's signal is then NaN too, but must not make the others NaN.
    corrected : ndarray of shape (n_amps, width), float32
        Output.
    """
    n_amps = corrected.shape[0]
    for amp in range(n_amps):
        if np.isnan(levels[amp]):
            signal[amp, :] = np.float32(0)
        if decrosstalk.shape[1] > n_amps:
            signal_row, square = signal[amp], signal[n_amps + amp]
            for x in range(signal_row.shape[0]):
                square[x] = signal_row[x] * signal_row[x]
    multiply(decrosstalk, signal, corrected)
    for amp in range(n_amps):
        if np.isnan(levels[amp]):
            corrected[amp, :] = np.float32(np.nan)


@kernel
def correct_parallel_rows(
    parallel: NDArray[np.int32],
    levels: NDArray[np.float32],
    gain: NDArray[np.float32],
    decrosstalk: NDArray[np.float32],
    rows: NDArray[np.float32],
) -> None:
    """Fill ``rows[amp, y, x]`` with the parallel overscan: levels subtracted, in the image's unit, without crosstalk.

    Parameters
    ----------
    parallel : ndarray of shape (n_amps, n_rows, width), int32, ADU
    levels : ndarray of shape (n_amps, n_rows), float32, ADU
    decrosstalk : ndarray of shape (n_amps, n_amps or 2 n_amps), float32
        As from `make_decrosstalk_matrix`; of shape (0, 0) for no crosstalk.
    """
    n_amps, n_rows, width = rows.shape
    signal = np.empty((max(n_amps, decrosstalk.shape[1]), width), dtype=np.float32)
    corrected = np.empty((n_amps, width), dtype=np.float32)
    for y in range(n_rows):
        for amp in range(n_amps):
            signal_row, counts = signal[amp], parallel[amp, y]
            level, scale = levels[amp, y], gain[amp]
            for x in range(width):
                signal_row[x] = (np.float32(counts[x]) - level) * scale
        if decrosstalk.shape[0] > 0:
            remove_crosstalk_from_row(decrosstalk, signal, levels[:, y], corrected)
        for amp in range(n_amps):
            for x in range(width):
                rows[amp, y, x] = corrected[amp, x] if decrosstalk.shape[0] > 0 else signal[amp, x]


@kernel(allocates=False)
def _find_middle(
    bits: NDArray[np.int32], network: NDArray[np.int64], block: NDArray[np.int32], middle: NDArray[np.int32]
) -> None:
    """Fill ``middle`` with the two middle values of each column.

    ``bits`` are floats viewed as integers. They are mapped to integers that sort in the same order as the floats.
    """
    n_amps, n_rows, width = bits.shape
    for amp in range(n_amps):
        for first in range(0, width, block.shape[1]):
            n = min(block.shape[1], width - first)
            for y in range(n_rows):
                row, keys = bits[amp, y, first:], block[y]
                for x in range(n):
                    keys[x] = row[x] ^ np.int32(0x7FFFFFFF) if row[x] < 0 else row[x]
            sort_columns(block, network)
            for x in range(n):
                middle[0, amp, first + x] = block[(n_rows - 1) // 2, x]
                middle[1, amp, first + x] = block[n_rows // 2, x]


def column_medians(pixels: NDArray[np.float32]) -> NDArray[np.float32]:
    """Return the median of every column, as `payloads.isr.steps.column_medians`.

    Parameters
    ----------
    pixels : ndarray of shape (..., n_rows, width), float32
        The result for a column with a pixel that is not finite is undefined.
    """
    *leading_shape, n_rows, width = pixels.shape
    rows = np.ascontiguousarray(pixels).reshape(-1, n_rows, width)
    middle = np.empty((2, len(rows), width), dtype=np.int32)
    # Integers are sorted three times as fast as floats.
    _find_middle(
        rows.view(np.int32), sorting_network(n_rows), np.zeros((n_rows, N_COLUMNS_PER_SORT), dtype=np.int32), middle
    )
    lower, upper = (middle ^ ((middle >> 31) & 0x7FFFFFFF)).view(np.float32)
    return np.asarray((lower + upper) * np.float32(0.5)).reshape(*leading_shape, width)
