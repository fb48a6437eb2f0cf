"""Tell the nights of a field apart that were taken through different filters, if no header names one.

With a filter drawer, the stars are steadily fainter or brighter than in another night. Cloud is not steady, and does not
darken the sky. A night with a steady new level is therefore compared only with itself and with other nights at that level.
"""

from typing import NamedTuple

import numpy as np

from payloads.verdict.estimators import (
    CLEAR_WIDTH_MAG,
    MIN_BASELINE_EXPOSURES,
    Array,
    find_clear_level,
    find_median,
)
from payloads.verdict.features.groups.photometry import MIN_OTHER_FILTER_MAG

MIN_STEADY_S = 600.0
"""Time for which cloud does not keep its extinction."""
MIN_SKY_FADING = 0.1
"""Fraction of the stars' fading by which a filter at least darkens the sky, which is redder than they are, and varies."""


class FluxSeries(NamedTuple):
    """Exposures whose fluxes have one reference, oldest first.

    Attributes
    ----------
    sky_mag
        The variance of the background per second, in magnitudes.
    moonless_sky_mag
        The level of the sky per second without the predicted moonlight, in magnitudes; NaN unless both are known.
    """

    day_obs: Array
    begin_s: Array
    dimming_mag: Array
    error_mag: Array
    sky_mag: Array
    moonless_sky_mag: Array


class _Level(NamedTuple):
    """The stars and the sky in the clearest exposures of a night."""

    dimming_mag: float
    sky_mag: float
    moonless_sky_mag: float
    is_lasting: bool
    is_unanimous: bool


def find_filter_steps(series: FluxSeries) -> Array:
    """Return how much light the filter of each exposure takes, relative to that of the brightest night [mag].

    Exposures of one filter get exactly the same value.

    Examples
    --------
    >>> day_obs, begin_s, zeros = np.repeat([1.0, 2.0, 3.0], 3), 600.0 * np.arange(9), np.zeros(9)
    >>> dimming_mag = np.array([0.0, 0.0, 0.0, 2.0, 2.0, 2.0, 0.9, 0.5, 1.3])  # clear, another filter, cloud
    >>> find_filter_steps(FluxSeries(day_obs, begin_s, dimming_mag, zeros, zeros, zeros + np.nan)).tolist()
    [0.0, 0.0, 0.0, 2.0, 2.0, 2.0, 0.0, 0.0, 0.0]
    """
    nights = [series.day_obs == day_obs for day_obs in set(series.day_obs.tolist())]
    levels = [_find_level(FluxSeries(*(column[rows] for column in series))) for rows in nights]

    steps_mag = np.zeros(len(series.day_obs))
    filters: list[_Level] = []
    for level, rows in sorted(zip(levels, nights, strict=True), key=lambda pair: pair[0].dimming_mag):
        if not filters or _is_other_filter(level, filters[-1]):
            filters.append(level)
        steps_mag[rows] = filters[-1].dimming_mag - filters[0].dimming_mag
    return steps_mag


def _find_level(night: FluxSeries) -> _Level:
    clear = find_clear_level(night.dimming_mag, night.error_mag)
    dimming_mag = clear.value if clear else find_median(night.dimming_mag)
    is_at_level = np.abs(night.dimming_mag - dimming_mag) <= np.maximum(CLEAR_WIDTH_MAG / 2, 2 * night.error_mag)

    # The exposures must follow each other, because passing clouds return to any level now and then.
    runs = np.split(night.begin_s[is_at_level], np.flatnonzero(np.diff(np.flatnonzero(is_at_level)) > 1) + 1)
    is_lasting = any(len(run) >= MIN_BASELINE_EXPOSURES and run[-1] - run[0] >= MIN_STEADY_S for run in runs)
    sky_mag, moonless_sky_mag = (find_median(column[is_at_level]) for column in (night.sky_mag, night.moonless_sky_mag))
    return _Level(dimming_mag, sky_mag, moonless_sky_mag, is_lasting, bool(is_at_level.all()))


def _is_other_filter(level: _Level, brighter: _Level) -> bool:
    """Return whether a night is fainter than a brighter one in a way that cloud does not explain."""
    step_mag = level.dimming_mag - brighter.dimming_mag
    # In magnitudes, this is halfway between a cloud, which leaves the sky as it is, and a filter.
    has_sky_faded = level.sky_mag - brighter.sky_mag > step_mag / 2
    fadings_mag = level.sky_mag - brighter.sky_mag, level.moonless_sky_mag - brighter.moonless_sky_mag
    if all(fading_mag < MIN_SKY_FADING * step_mag for fading_mag in fadings_mag):
        return False  # Any filter darkens the sky, so this is haze, however steady it is.
    return step_mag > MIN_OTHER_FILTER_MAG and (level.is_lasting or (level.is_unanimous and has_sky_faded))
