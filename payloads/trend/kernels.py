"""Compiled searches in many series at once: all amps of a focal plane, day by day.

Series are columns of a matrix ``[day, channel]``; NaN marks missing values.
"""

import numpy as np
from numpy.typing import NDArray

from payloads.gaussian import MAD_TO_SIGMA
from payloads.kernel import kernel
from payloads.ranks import median

HAMPEL_HALF_WIDTH = 3
"""Half width [days] of the running window in which the Hampel filter compares a value with its neighbours."""

HAMPEL_SIGMA = 4.0
MAX_COUNTS_OF_NOISE = 3.0
"""Deviation at which a series of mostly equal values is clipped for its scatter, in units of its smallest deviation."""
WANDER_BLOCK_DAYS = 5
"""Number of days that are averaged to measure *wander*, the slow variation of a series beyond its white noise."""


def column_medians(values: NDArray[np.float64]) -> NDArray[np.float64]:
    """Return the median of each column's finite numbers.

    Parameters
    ----------
    values : ndarray of shape (n_rows, n_columns), float64

    Returns
    -------
    medians : ndarray of shape (n_columns,), float64
        NaN for a column without any.
    """
    return _column_medians(np.ascontiguousarray(values))  # Numba compiles a kernel once for each memory layout.


@kernel
def _column_medians(values: NDArray[np.float64]) -> NDArray[np.float64]:
    n_rows, n_columns = values.shape
    out = np.full(n_columns, np.nan)
    buffer = np.empty(n_rows)
    for column in range(n_columns):
        n = 0
        for row in range(n_rows):
            if np.isfinite(values[row, column]):
                buffer[n] = values[row, column]
                n += 1
        if n:
            out[column] = median(buffer[:n])
    return out


def group_medians(values: NDArray[np.float64], groups: NDArray[np.int64], n_groups: int) -> NDArray[np.float64]:
    """Return each row's median of the finite numbers of every group of columns.

    Parameters
    ----------
    values : ndarray of shape (n_rows, n_columns), float64
    groups : ndarray of shape (n_columns,), int64
        Group of each column, grouped in order; negative for none.

    Returns
    -------
    medians : ndarray of shape (n_rows, n_groups), float64
    """
    order = np.argsort(groups, kind="stable")
    group_starts = np.searchsorted(groups[order], np.arange(n_groups + 1))
    return _group_medians(np.ascontiguousarray(values), order, group_starts)


@kernel
def _group_medians(
    values: NDArray[np.float64], order: NDArray[np.intp], group_starts: NDArray[np.intp]
) -> NDArray[np.float64]:
    n_rows, n_columns = values.shape
    n_groups = len(group_starts) - 1
    out = np.full((n_rows, n_groups), np.nan)
    buffer = np.empty(n_columns)
    for row in range(n_rows):
        for group in range(n_groups):
            n = 0
            for k in range(group_starts[group], group_starts[group + 1]):
                value = values[row, order[k]]
                if np.isfinite(value):
                    buffer[n] = value
                    n += 1
            if n:
                out[row, group] = median(buffer[:n])
    return out


@kernel
def _robust_scatter(buffer: NDArray[np.float64], n: int, scratch: NDArray[np.float64]) -> float:
    """Return 1.4826 times the median absolute deviation of ``n`` values, or a clipped standard deviation if that is 0."""
    for i in range(n):
        scratch[i] = buffer[i]
    centre = median(scratch[:n])
    for i in range(n):
        scratch[i] = abs(buffer[i] - centre)
    spread = MAD_TO_SIGMA * median(scratch[:n])
    if spread > 0.0:
        return float(spread)
    # More than half are equal, e.g. integers that rarely change. The smallest deviation is then about one count.
    limit = np.inf
    for i in range(n):
        if buffer[i] != centre:
            limit = min(limit, MAX_COUNTS_OF_NOISE * abs(buffer[i] - centre))
    total = 0.0
    for i in range(n):
        total += min(abs(buffer[i] - centre), limit) ** 2
    return float(np.sqrt(total / n))


@kernel
def clean_columns(
    values: NDArray[np.float64],
) -> tuple[NDArray[np.float64], NDArray[np.float64], NDArray[np.float64]]:
    """Remove isolated outliers from every column, and measure its noise.

    Parameters
    ----------
    values : ndarray of shape (n_rows, n_columns), float64
        One series per column, in order of time; NaN for missing values.

    Returns
    -------
    cleaned : ndarray of the same shape, float64
        NaN for values farther than four times the noise from the median of their neighbours.
    sigma : ndarray of shape (n_columns,), float64
        Scatter between successive values, over sqrt(2), which ignores steps and drifts. NaN with fewer than 5 values.
    wander : ndarray of shape (n_columns,), float64
        Scatter of the means of five values, relative to white noise; above 1 for a series with slow wander.

    Notes
    -----
    This is a Hampel filter, which uses the median and the median absolute deviation in a running window.
    """
    n_rows, n_columns = values.shape
    cleaned = values.copy()
    sigma = np.full(n_columns, np.nan)
    wander = np.full(n_columns, np.nan)
    finite_values = np.empty(n_rows)
    source_rows = np.empty(n_rows, np.int64)
    steps = np.empty(n_rows)
    scratch = np.empty(max(n_rows, 2 * HAMPEL_HALF_WIDTH + 1))
    for column in range(n_columns):
        n = 0
        for row in range(n_rows):
            if np.isfinite(values[row, column]):
                finite_values[n] = values[row, column]
                source_rows[n] = row
                n += 1
        if n < 5:
            continue
        for i in range(n - 1):
            steps[i] = finite_values[i + 1] - finite_values[i]
        noise = _robust_scatter(steps, n - 1, scratch) / np.sqrt(2.0)
        n_kept = 0
        for i in range(n):
            # Near an end the window is shifted inwards, so that the newest value also has neighbours.
            low = min(max(i - HAMPEL_HALF_WIDTH, 0), max(n - 2 * HAMPEL_HALF_WIDTH - 1, 0))
            high = min(low + 2 * HAMPEL_HALF_WIDTH + 1, n)
            for k in range(low, high):
                scratch[k - low] = finite_values[k]
            centre = median(scratch[: high - low])
            for k in range(low, high):
                scratch[k - low] = abs(finite_values[k] - centre)
            # Next to a step, the window spans both levels. Its larger spread keeps these values from being rejected.
            local_scatter = MAD_TO_SIGMA * median(scratch[: high - low])
            # Keep the first and last values, because they may be the end of an old level or the start of a new one.
            is_inside = HAMPEL_HALF_WIDTH <= i < n - HAMPEL_HALF_WIDTH
            if abs(finite_values[i] - centre) > HAMPEL_SIGMA * max(noise, local_scatter) and is_inside:
                cleaned[source_rows[i], column] = np.nan
            else:
                steps[n_kept] = finite_values[i]
                n_kept += 1
        if n_kept < 5:
            continue
        for i in range(n_kept):
            finite_values[i] = steps[i]
        for i in range(n_kept - 1):
            steps[i] = finite_values[i + 1] - finite_values[i]
        noise = _robust_scatter(steps, n_kept - 1, scratch) / np.sqrt(2.0)
        sigma[column] = noise
        n_blocks = n_kept // WANDER_BLOCK_DAYS
        if n_blocks >= 6 and noise > 0.0:
            for block in range(n_blocks):
                total = 0.0
                for i in range(WANDER_BLOCK_DAYS):
                    total += finite_values[block * WANDER_BLOCK_DAYS + i]
                steps[block] = total / WANDER_BLOCK_DAYS
            for block in range(n_blocks - 1):
                steps[block] = steps[block + 1] - steps[block]
            block_noise = _robust_scatter(steps, n_blocks - 1, scratch) / np.sqrt(2.0)
            wander[column] = block_noise * np.sqrt(float(WANDER_BLOCK_DAYS)) / noise
    return cleaned, sigma, wander


@kernel
def scan_columns(
    cleaned: NDArray[np.float64], times: NDArray[np.float64], min_before: int, min_after: int
) -> tuple[NDArray[np.float64], NDArray[np.float64]]:
    """Return how much of every column a step or a slope can explain.

    Parameters
    ----------
    cleaned : ndarray of shape (n_rows, n_columns), float64
    times : ndarray of shape (n_rows,), float64
        Days, in ascending order.
    min_before, min_after
        Minimum number of values before and after a step.

    Returns
    -------
    step : ndarray of shape (n_columns,), float64
        Square root of the reduction in the sum of squares by the best step; 0 with too few values.
    slope : ndarray of shape (n_columns,), float64
        Square root of the largest such reduction by a straight line through all, the last 60 or the last 30 values.
    """
    n_rows, n_columns = cleaned.shape
    step = np.zeros(n_columns)
    slope = np.zeros(n_columns)
    y = np.empty(n_rows)
    x = np.empty(n_rows)
    for column in range(n_columns):
        n = 0
        total = 0.0
        for row in range(n_rows):
            if np.isfinite(cleaned[row, column]):
                y[n] = cleaned[row, column]
                x[n] = times[row]
                total += y[n]
                n += 1
        if n < min_before + min_after:
            continue
        mean = total / n
        cumulative_deviation = 0.0
        best_step_gain = 0.0
        for i in range(1, n):
            cumulative_deviation += y[i - 1] - mean
            if i >= min_before and n - i >= min_after:
                best_step_gain = max(
                    best_step_gain, cumulative_deviation * cumulative_deviation * n / (float(i) * float(n - i))
                )
        step[column] = np.sqrt(best_step_gain)
        for n_fitted in (n, 60, 30):
            if n_fitted > n:
                continue
            first = n - n_fitted
            mean_x = 0.0
            mean_y = 0.0
            for i in range(first, n):
                mean_x += x[i]
                mean_y += y[i]
            mean_x /= n_fitted
            mean_y /= n_fitted
            sxx = 0.0
            sxy = 0.0
            for i in range(first, n):
                sxx += (x[i] - mean_x) ** 2
                sxy += (x[i] - mean_x) * (y[i] - mean_y)
            if sxx > 0.0:
                slope[column] = max(slope[column], abs(sxy) / np.sqrt(sxx))
    return step, slope


def load_kernels() -> None:
    """Compile the kernels, or load them from the cache."""
    values = np.random.default_rng(0).random((20, 2))
    column_medians(values)
    group_medians(values, np.zeros(2, np.int64), 1)
    cleaned, _, _ = clean_columns(values)
    scan_columns(cleaned, np.arange(20.0), 3, 3)
