"""Measure how much a metric changed over a range of days, in each channel (amplifier or whole detector) of a camera."""

from itertools import combinations
from typing import TYPE_CHECKING

import numpy as np
from numpy.typing import NDArray

from payloads.gaussian import MAD_TO_SIGMA
from payloads.trend.channels import Channels
from payloads.trend.models import AmpDrift, DriftMap, SeriesArrays
from rapid.base.runtime.lazy_modules import lazy_module
from rapid.definitions.exposure.ids import day_obs_to_date
from rapid.definitions.metrics import find_unit

if TYPE_CHECKING:
    from payloads.trend import kernels
else:
    kernels = lazy_module("payloads.trend.kernels")

N_SEGMENTS = 10
"""Number of segments into which the range is divided. The change is measured between the medians of the first and last
segment, and the slope is fitted through all of them.
"""


def measure_drift(values: NDArray[np.float64], days: NDArray[np.float64]) -> tuple[NDArray[np.float64], ...]:
    """Measure how each channel changed.

    Parameters
    ----------
    values : ndarray of shape (n_exposures, n_channels), float64
        The values in chronological order.
    days : ndarray of shape (n_exposures,), float64

    Returns
    -------
    first, last, change, change_percent, change_sigma, slope_per_day : ndarray of shape (n_channels,), float64
        NaN where not known.
    """
    n, n_channels = values.shape
    segments = np.array_split(np.arange(n), min(N_SEGMENTS, n))
    medians = np.stack([kernels.column_medians(values[rows]) for rows in segments])
    times = np.array([days[rows].mean() for rows in segments])
    first, last = medians[0], medians[-1]
    change = last - first
    with np.errstate(invalid="ignore", divide="ignore"):
        percent = np.where(first != 0.0, 100.0 * change / np.abs(first), np.nan)
        if n >= 2 * N_SEGMENTS:
            noise = MAD_TO_SIGMA * kernels.column_medians(np.abs(np.diff(values, axis=0))) / np.sqrt(2.0)
            # The variance of a median is pi/2 times that of a mean. The variances of the two medians add.
            error = noise * np.sqrt(0.5 * np.pi * (1.0 / len(segments[0]) + 1.0 / len(segments[-1])))
            sigma = np.where(error > 0.0, change / error, np.nan)
        else:
            sigma = np.full(n_channels, np.nan)
    pairs = [(a, b) for a, b in combinations(range(len(segments)), 2) if times[b] > times[a]]
    slopes = [(medians[b] - medians[a]) / (times[b] - times[a]) for a, b in pairs]
    slope = kernels.column_medians(np.reshape(slopes, (len(pairs), n_channels)))
    return first, last, change, percent, sigma, slope


def map_drift(series: SeriesArrays, channels: Channels) -> DriftMap:
    """Return how much each amp of a camera changed."""
    days = np.array([day_obs_to_date(int(day)).toordinal() for day in series.days], np.float64)
    drift = np.stack(measure_drift(series.values.astype(np.float64), days))
    amps: dict[int, dict[str, AmpDrift]] = {}
    for row in channels.rows:
        statistics = [float(value) if np.isfinite(value) else None for value in drift[:, row.position]]
        if statistics[0] is not None or statistics[1] is not None:
            names = ("first", "last", "change", "change_percent", "change_sigma", "slope_per_day")
            amps.setdefault(row.detector, {})[row.amp] = AmpDrift(**dict(zip(names, statistics, strict=True)))
    return DriftMap(
        key=series.key,
        unit=find_unit(series.key.metric),
        first_day=int(series.days[0]),
        last_day=int(series.days[-1]),
        n_exposures=len(series.days),
        amps=amps,
        names={row.detector: row.detector_name for row in channels.rows if row.detector in amps},
    )
