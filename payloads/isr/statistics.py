"""Measure levels and scatter of a calibrated image, for each amp and the detector."""

from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.isr.steps import CLIPPED_SIGMA_BIAS, SIGMA_PER_IQR
from payloads.kernel import kernel
from payloads.mask import NOT_FOR_STATISTICS
from payloads.quantiles import medians
from payloads.vectors import N_LANES, is_any, load, prefetch, store

ROW_STEP = 32
"""Only every 32nd row is measured: the 32 thousand pixels of an LSSTCam amp give a median to 0.7 % of the scatter."""


def _find_quartiles(values: NDArray[Any]) -> tuple[float, float, float]:
    """Return the lower quartile, the median and the upper quartile. The order of the values changes."""
    n = len(values)
    lower, middle, upper = (n - 1) // 4, n // 2, 3 * (n - 1) // 4
    if n < 8:
        values.sort()
    else:
        # NumPy uses vector instructions only if it partitions at a single rank.
        values.partition(middle)
        values[:middle].partition(lower)
        values[middle + 1 :].partition(upper - middle - 1)
    below_middle = values[middle] if n % 2 else values[lower:middle].max()
    return float(values[lower]), 0.5 * (float(below_middle) + float(values[middle])), float(values[upper])


@kernel(allocates=False, fastmath={"reassoc"})
def _clipped_moments(values: NDArray[Any], median: float, sigma: float) -> tuple[float, float]:
    """Return the clipped mean and standard deviation, from first estimates; see `clipped_statistics`."""
    n = values.shape[0]
    mean = 0.0
    stdev = 0.0
    for _ in range(3):
        clip_limit = 3.0 * sigma if sigma > 0.0 else np.inf
        n_kept = 0
        total = 0.0
        squares = 0.0
        for i in range(n):
            deviation = float(np.float64(values[i])) - median
            is_kept: Any = abs(deviation - mean) <= clip_limit
            n_kept += is_kept
            deviation = deviation if is_kept else 0.0
            total += deviation
            squares += deviation * deviation
        mean = total / n_kept
        stdev = np.sqrt(max(squares / n_kept - mean * mean, 0.0)) / (CLIPPED_SIGMA_BIAS if sigma > 0.0 else 1.0)
        if stdev == 0.0:
            break
        sigma = stdev
    return median + mean, stdev


def _measure_finite(values: NDArray[Any]) -> tuple[float, float, float] | None:
    """Do the same as `clipped_statistics` for finite floats, whose order changes."""
    if len(values) == 0:
        return None
    lower, median, upper = _find_quartiles(values)
    # Start with the central half, which stars and cosmic rays do not affect.
    return median, *_clipped_moments(values, median, SIGMA_PER_IQR * (upper - lower))


@kernel(allocates=False)
def _collect_good(image: NDArray[np.float32], mask: NDArray[np.int32], ignored: int, out: NDArray[np.float32]) -> int:
    """Copy the finite pixels without any of the ``ignored`` bits to ``out``; return their number. Rows are contiguous."""
    height, width = image.shape
    n = 0
    for y in range(height):
        row, flags, next_y = image[y], mask[y], min(y + 1, height - 1)
        for start in range(0, width, N_LANES):
            prefetch(image[next_y], start)
            prefetch(mask[next_y], start)
            if start + N_LANES <= width:
                group = load(row, start)
                if not is_any(((load(flags, start) & ignored) != 0) | (group - group != 0)):
                    store(out, n, group)
                    n += N_LANES
                    continue
            for x in range(start, min(start + N_LANES, width)):
                out[n] = row[x]
                n += (flags[x] & ignored) == 0 and np.isfinite(row[x])
    return n


def clipped_statistics(values: NDArray[Any]) -> tuple[float, float, float] | None:
    """Return median, mean and standard deviation, the latter two clipped three times at three sigma.

    Parameters
    ----------
    values : ndarray of shape (n,)
        Values that are not finite are ignored.

    Returns
    -------
    median, mean, stdev : float
        The deviation is corrected for the tails that clipping takes from a Gaussian. None without values.
    """
    is_finite = np.isfinite(values)
    finite_values = values.copy() if is_finite.all() else values[is_finite]
    return _measure_finite(finite_values.astype(np.float32 if values.dtype == np.float32 else np.float64, copy=False))


N_END_ROWS = 100
"""Number of rows at either end that are used to measure the drift of a level."""


def measure_levels(levels: NDArray[np.float32]) -> list[tuple[float, float, float] | None]:
    """Return median, standard deviation and drift of each amp's overscan levels.

    Parameters
    ----------
    levels : ndarray of shape (n_amps, n_rows), float32, ADU
        NaN where unknown.

    Returns
    -------
    statistics
        One entry for each amplifier; None if no level is known. The drift is the mean of the last rows minus that of
        the first.
    """
    if levels.size and not np.isnan(levels).any():
        # In the usual case, all amplifiers can be measured at once.
        drifts = levels[:, -N_END_ROWS:].mean(axis=1) - levels[:, :N_END_ROWS].mean(axis=1)
        statistics = medians(levels), levels.std(axis=1, dtype=np.float64), drifts
        return [(float(level), float(scatter), float(drift)) for level, scatter, drift in zip(*statistics, strict=True)]
    valid_rows = (row[~np.isnan(row)] for row in levels)
    return [measure_levels(row[None])[0] if len(row) else None for row in valid_rows]


def measure_region(
    image: NDArray[np.float32],
    mask: NDArray[np.int32],
    region: tuple[slice, slice],
    *,
    row_step: int = ROW_STEP,
    ignored: int = NOT_FOR_STATISTICS,
) -> tuple[float, float, float] | None:
    """Return median, clipped mean and clipped standard deviation of every ``row_step``-th row of a region.

    Pixels with any of the ``ignored`` bits are left out; None if no pixel remains.
    """
    rows, columns = region
    sampled = slice(rows.start, rows.stop, row_step)
    values, flags = image[sampled, columns], mask[sampled, columns]
    if values.dtype != np.float32 or flags.dtype != np.int32 or (values.strides[1], flags.strides[1]) != (4, 4):
        return clipped_statistics(values[(flags & ignored) == 0])
    good_values = np.empty(values.size, dtype=np.float32)
    return _measure_finite(good_values[: _collect_good(values, flags, ignored, good_values)])
