"""Measure the stability of the amps' bias levels during the read-out: sudden shifts, and correlations between amps.

Both come from the serial overscan level of every row. Shifts are found with a step filter, as in the BIASSHIFT
statistic of lsst.ip.isr, with a threshold on the step's standard error. The correlations correspond to its AMPCORR.
"""

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from payloads.gaussian import MAD_TO_SIGMA
from payloads.isr.smoothing import running_mean, running_median
from payloads.quantiles import medians

WINDOW_ROWS = 30
"""Number of rows on both sides of a step whose means are compared."""
MIN_WINDOW_ROWS = 8
"""Minimum window for which shifts are searched [rows]."""
MIN_STEP_SIGMA = 6.0
"""Minimum height of a shift in standard errors. At 5, noise alone would give three false shifts in each image of LSSTCam."""
MIN_STEP_ADU = 0.25
"""Minimum height of a shift [ADU]. Smaller ones are harmless, because subtracting the row's level removes them."""
LEVEL_RESOLUTION_ADU = 0.5
"""Rounding of levels, which are medians of whole counts [ADU]."""
MIN_REMAINING_FRACTION = 0.6
"""Fraction of a step that must remain after the slope within the windows is subtracted, to exclude slopes and
decays."""
MIN_REMAINING_SIGMA = 5.0
"""Minimum height of the remaining step in standard errors."""
MAX_GAP_DRIFT_ADU = 3.0
"""Maximum change of the level between two strips that counts as a slow drift [ADU]."""
OUTLIER_SIGMA = 6.0
"""Maximum deviation of a single row from its neighbours. Beyond it, the row's overscan is contaminated by other
signal.
"""


@dataclass(frozen=True)
class BiasShift:
    """A sudden change of level: the first row at the new level, and the increase [ADU]."""

    row: int
    size_adu: float


def find_bias_shifts(levels: NDArray[np.float32], *, window: int = WINDOW_ROWS) -> list[list[BiasShift]]:
    """Find the rows at which the amps' levels jumped.

    Parameters
    ----------
    levels : ndarray of shape (n_amps, n_rows), float32, ADU
        Overscan level of every row, in the order of the read-out. The search in an amp ends before the first level that
        is not finite.
    window
        Number of rows compared on both sides; fewer in a short amp.

    Returns
    -------
    shifts
        Shifts of every amp, in the order of rows, at least a window apart.
    """
    n_finite = np.logical_and.accumulate(np.isfinite(levels), axis=1).sum(axis=1)
    shifts: list[list[BiasShift]] = [[] for _ in levels]
    for n in np.unique(n_finite):
        amps = np.flatnonzero(n_finite == n)
        for amp, amp_shifts in zip(amps, _find_shifts(levels[amps, :n], window), strict=True):
            shifts[amp] = amp_shifts
    return shifts


def drop_shifts_from_drift(shifts: list[BiasShift], strip_height: int) -> list[BiasShift]:
    """Drop small shifts at the boundaries of row strips, where the level merely drifted during the skipped rows.

    Examples
    --------
    >>> [shift.row for shift in drop_shifts_from_drift([BiasShift(60, 1.0), BiasShift(127, 1.0), BiasShift(256, 9.0)], 128)]
    [60, 256]
    """
    return [
        shift
        for shift in shifts
        if (shift.row + WINDOW_ROWS // 2) % strip_height > WINDOW_ROWS or abs(shift.size_adu) > MAX_GAP_DRIFT_ADU
    ]


def _find_shifts(levels: NDArray[np.float32], window: int) -> list[list[BiasShift]]:
    """Find the shifts of amps with only finite levels."""
    values = levels.astype(np.float64)
    n_amps, n = values.shape
    width = min(window, n // 6)
    if width < MIN_WINDOW_ROWS:
        return [[] for _ in range(n_amps)]
    # Differences between neighbouring rows give the noise, independent of slow changes. Their median is quantised to
    # half a count like the levels, so it only serves to exclude outliers. The noise is the rms of the other differences.
    row_differences = np.diff(values, axis=1)
    robust_scatter = MAD_TO_SIGMA * medians(np.abs(row_differences))[:, None]
    is_noise = np.abs(row_differences) <= 4.0 * np.maximum(robust_scatter, LEVEL_RESOLUTION_ADU)
    n_noise = np.maximum(is_noise.sum(axis=1, keepdims=True), 1)
    noise = np.sqrt((row_differences**2 * is_noise).sum(axis=1, keepdims=True) / n_noise / 2.0)
    noise = np.maximum(noise, 1e-3)
    smoothed = running_median(values)
    values = np.where(np.abs(values - smoothed) > OUTLIER_SIGMA * noise, smoothed, values)
    error = (noise * np.sqrt(2.0 / width))[:, 0]
    cumulative_sum = np.concatenate((np.zeros((n_amps, 1)), np.cumsum(values, axis=1)), axis=1)
    means = (cumulative_sum[:, width:] - cumulative_sum[:, :-width]) / width
    # means[y] is the mean of one window from row y on.
    max_step = np.abs(means[:, width:] - means[:, :-width]).max(axis=1)
    threshold = np.maximum(MIN_STEP_SIGMA * error, MIN_STEP_ADU)
    return [
        _drop_settling(_pick_steps(means[amp], width, float(error[amp]), float(threshold[amp])), values[amp], width)
        if max_step[amp] > threshold[amp]
        else []
        for amp in range(n_amps)
    ]


def _drop_settling(shifts: list[BiasShift], levels: NDArray[np.float64], width: int) -> list[BiasShift]:
    """Drop a shift that comes from the first few rows alone, in which the electronics of many cameras still settle."""

    def is_settling(shift: BiasShift) -> bool:
        settled_step = levels[width : 2 * width].mean() - levels[width // 2 : width].mean()
        return shift.row == width and bool(settled_step / shift.size_adu < MIN_REMAINING_FRACTION)

    return [shift for shift in shifts if not is_settling(shift)]


def _pick_steps(means: NDArray[np.float64], width: int, error: float, min_height: float) -> list[BiasShift]:
    """Return the steps of one amp that are not slopes, from its running means over a window."""
    n = len(means) + width - 1
    rows = np.arange(width, n - width + 1)
    step = means[rows] - means[rows - width]
    height = np.abs(step)
    # The slope per window comes from the next windows on both sides; at the ends from one of them.
    has_before, has_after = rows >= 2 * width, rows <= n - 2 * width
    slope_before = np.where(has_before, means[rows - width] - means[np.maximum(rows - 2 * width, 0)], 0.0)
    slope_after = np.where(
        has_after, means[np.minimum(rows + width, n - width)] - means[np.minimum(rows, n - width)], 0.0
    )
    n_sides = np.maximum(has_before.astype(int) + has_after, 1)
    remaining = step - (slope_before + slope_after) / n_sides
    remaining_error = error * np.sqrt(1.0 + 1.0 / n_sides)
    threshold = np.maximum(MIN_REMAINING_FRACTION * height, MIN_REMAINING_SIGMA * remaining_error)
    is_step = (height > min_height) & (remaining * np.sign(step) > threshold)
    shifts = []
    candidates = np.asarray(np.where(is_step, height, 0.0))
    while candidates.size and candidates.max() > 0.0:
        best = int(np.argmax(candidates))
        shifts.append(BiasShift(int(rows[best]), float(step[best])))
        candidates[max(0, best - width) : best + width + 1] = 0.0
    return sorted(shifts, key=lambda shift: shift.row)


def correlate_levels(levels: NDArray[np.float32], *, window: int = WINDOW_ROWS) -> NDArray[np.float64]:
    """Return the correlation of the amps' levels from row to row.

    Parameters
    ----------
    levels : ndarray of shape (n_amps, n_rows), float32, ADU

    Returns
    -------
    correlation : ndarray of shape (n_amps, n_amps), float64
        Correlation of the levels minus their running mean; NaN for an amp without level or noise. Independent amps give
        0 with an error of 1 / sqrt(n_rows).
    """
    n_amps, n_rows = levels.shape
    is_finite = np.asarray(np.isfinite(levels).all(axis=1))
    result = np.full((n_amps, n_amps), np.nan)
    if n_rows < 2 * MIN_WINDOW_ROWS:
        return result
    values = np.where(is_finite[:, None], levels, 0.0).astype(np.float64)
    values -= running_mean(values, min(window, (n_rows - 1) // 2))
    values -= values.mean(axis=1, keepdims=True)
    norm = np.sqrt(np.sum(values**2, axis=1))
    good = is_finite & (norm > 1e-6 * np.sqrt(n_rows))
    normalised = values[good] / norm[good, None]
    result[np.ix_(good, good)] = normalised @ normalised.T
    return result
