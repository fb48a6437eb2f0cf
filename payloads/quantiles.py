"""Fast medians and percentiles of short arrays.

NumPy's functions spend most of their time on checks, and processing one image needs dozens of calls.
"""

import math
from collections.abc import Sequence
from typing import Any

import numpy as np
from numpy.typing import ArrayLike, NDArray

from payloads.gaussian import MAD_TO_SIGMA


def median(values: ArrayLike) -> float:
    """Return the median of all values; NaN if one of them is NaN, or without any.

    Examples
    --------
    >>> median(np.array([4.0, 1.0, 2.0, 9.0]))
    3.0
    """
    ordered = np.sort(values, axis=None)
    n = ordered.size
    if not n or math.isnan(ordered[-1]):  # NaN is sorted last
        return math.nan
    return float(ordered[(n - 1) // 2] / 2 + ordered[n // 2] / 2)


def median_or_none(values: NDArray[Any] | Sequence[float]) -> float | None:
    """Return the `median`, or None without any value, as for a metric that could not be measured."""
    return median(values) if len(values) else None


def robust_scatter(values: NDArray[Any], centre: float | None = None) -> float:
    """Return a standard deviation from the median absolute deviation about a centre, by default the median.

    Examples
    --------
    >>> round(robust_scatter(np.array([1.0, 2.0, 90.0])), 2)
    1.48
    """
    if centre is None:
        centre = median(values)
    return MAD_TO_SIGMA * median(np.abs(values - centre))


def medians(values: NDArray[Any]) -> NDArray[Any]:
    """Return the medians along the last axis, which must not be empty; NaN where a value is NaN.

    Examples
    --------
    >>> medians(np.array([[4.0, 1.0, 2.0], [4.0, np.nan, 2.0]])).tolist()
    [2.0, nan]
    """
    sorted_values, n = np.sort(values), values.shape[-1]
    if sorted_values.dtype.kind != "f":
        sorted_values = sorted_values.astype(np.float64)
    middle = sorted_values[..., n // 2] if n % 2 else (sorted_values[..., n // 2 - 1] + sorted_values[..., n // 2]) / 2
    return np.asarray(np.minimum(middle, sorted_values[..., -1]))  # NaN is sorted last


def median_by_group(
    values: NDArray[np.float64], group: NDArray[np.integer], n_groups: int, *, min_size: int = 1
) -> NDArray[np.float64]:
    """Return the median of the finite ``values`` of each group, numbered from 0; NaN for a group below ``min_size``.

    Examples
    --------
    >>> median_by_group(np.array([4.0, 1.0, 2.0]), np.array([2, 0, 2]), 3).tolist()
    [1.0, nan, 3.0]
    """
    order = np.argsort(values)
    # A stable sort of small integers takes linear time.
    order = order[np.argsort(group[order].astype(np.min_scalar_type(n_groups)), kind="stable")]
    sorted_values, size = np.append(values[order], np.nan), np.bincount(group, minlength=n_groups)
    first = np.cumsum(size) - size
    middle = (sorted_values[first + (size - 1) // 2] + sorted_values[first + size // 2]) / 2
    return np.where(size >= min_size, middle, np.nan)


def percentiles(values: NDArray[Any], *percents: float) -> list[float]:
    """Return percentiles of the finite values, linearly interpolated; NaN without any.

    Examples
    --------
    >>> percentiles(np.array([4.0, np.nan, 0.0, 2.0]), 25, 100)
    [1.0, 4.0]
    """
    sorted_values = np.sort(values[np.isfinite(values)])
    if not len(sorted_values):
        return [np.nan] * len(percents)
    results = []
    for percent in percents:
        rank, fraction = divmod(percent / 100 * (len(sorted_values) - 1), 1)
        below, above = float(sorted_values[int(rank)]), float(sorted_values[int(rank) + (fraction > 0)])
        results.append(below + fraction * (above - below))
    return results
