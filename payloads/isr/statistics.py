"""Measure levels and scatter of a calibrated image, for each amp and the detector."""

from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.isr.steps import CLIPPED_SIGMA_BIAS, SIGMA_PER_IQR
from payloads.kernel import kernel
from payloads.mask import NOT_FOR_STATISTICS
from payloads.quantiles import medians
from payloads.ranks import mean_of_ranks, sort

ROW_STEP = 32
"""Only every 32nd row is measured: the 32 thousand pixels of an LSSTCam amp give a median to 0.7 % of the scatter."""

N_SAMPLE = 512
"""Number of values in the sample that gives the approximate median."""
N_BINS = 1024
"""Number of bins of the histogram in `_values_at_ranks`."""


@kernel
def _values_at_ranks(values, ranks):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202
    """Return the values at given ranks near the median. A histogram selects the few values to sort."""
    n = values.shape[0]
    stride = max(1, n // N_SAMPLE)
    sample = np.empty((n + stride - 1) // stride, dtype=values.dtype)
    for i in range(sample.shape[0]):
        sample[i] = values[i * stride]
    sort(sample)
    n_tail = sample.shape[0] // 8
    low, high = np.float64(sample[n_tail]), np.float64(sample[sample.shape[0] - 1 - n_tail])
    ranked_values = np.empty(ranks.shape[0], dtype=np.float64)
    histogram = np.empty(N_BINS + 2, dtype=np.int64)
    histogram[:] = 0
    bins_per_unit = np.float64(N_BINS) / (high - low) if high > low else 0.0
    # The first bin has all values below the window, the last one all above.
    bin_indices = np.empty(n, dtype=np.int32)
    for i in range(n):
        bin_position = (np.float64(values[i]) - low) * bins_per_unit + 1.0
        # Differences of numbers beyond 1e300 are not finite, and also need a bin.
        bin_indices[i] = np.int32(min(bin_position, N_BINS + 1.0)) if bin_position > 0.0 else np.int32(0)
    for i in range(n):
        histogram[bin_indices[i]] += 1
    max_count = 0
    for bin_index in range(N_BINS + 2):
        max_count = max(max_count, histogram[bin_index])
    bin_values = np.empty(max_count, dtype=values.dtype)
    n_in_bin, collected_bin = 0, -1
    for r in range(ranks.shape[0]):
        n_below = 0
        bin_index = 0
        while n_below + histogram[bin_index] <= ranks[r]:
            n_below += histogram[bin_index]
            bin_index += 1
        if bins_per_unit == 0.0 or bin_index == 0 or bin_index == N_BINS + 1:
            # The sample was misleading: more values are on one side than expected.
            ordered = values.copy()
            sort(ordered)
            for other in range(ranks.shape[0]):
                ranked_values[other] = ordered[ranks[other]]
            return ranked_values
        if bin_index != collected_bin:  # both middle ranks are nearly always in one bin
            n_in_bin, collected_bin = 0, bin_index
            for i in range(n):
                if bin_indices[i] == bin_index:
                    bin_values[n_in_bin] = values[i]
                    n_in_bin += 1
        ranked_values[r] = mean_of_ranks(bin_values[:n_in_bin], ranks[r] - n_below, ranks[r] - n_below)
    return ranked_values


@kernel(fastmath={"reassoc"})
def _clipped_statistics(values):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202
    """Return median, clipped mean and clipped standard deviation; see `clipped_statistics`."""
    n = values.shape[0]
    ranks = np.empty(4, dtype=np.int64)
    ranks[0], ranks[1], ranks[2], ranks[3] = (n - 1) // 4, (n - 1) // 2, n // 2, (3 * (n - 1)) // 4
    ranked_values = _values_at_ranks(values, ranks)
    lower, upper = ranked_values[0], ranked_values[3]
    median = 0.5 * (ranked_values[1] + ranked_values[2])
    # Start with the central half, which stars and cosmic rays do not affect.
    sigma = SIGMA_PER_IQR * (upper - lower)
    mean = 0.0
    stdev = 0.0
    for _ in range(3):
        clip_limit = 3.0 * sigma if sigma > 0.0 else np.inf
        n_kept = 0
        total = 0.0
        squares = 0.0
        for i in range(n):
            deviation = np.float64(values[i]) - median
            is_kept = abs(deviation - mean) <= clip_limit
            n_kept += is_kept
            deviation = deviation if is_kept else 0.0
            total += deviation
            squares += deviation * deviation
        mean = total / n_kept
        stdev = np.sqrt(max(squares / n_kept - mean * mean, 0.0)) / (CLIPPED_SIGMA_BIAS if sigma > 0.0 else 1.0)
        if stdev == 0.0:
            break
        sigma = stdev
    return median, median + mean, stdev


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
    if not is_finite.all():
        values = values[is_finite]
    if len(values) == 0:
        return None
    dtype = np.float32 if values.dtype == np.float32 else np.float64
    median, mean, stdev = _clipped_statistics(np.ascontiguousarray(values, dtype=dtype))
    return float(median), float(mean), float(stdev)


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
    values = image[sampled, columns]
    return clipped_statistics(values[(mask[sampled, columns] & ignored) == 0])
