"""Predict the background that an exposure may have without a fault, from the other exposures of the night.

Every other exposure gives a prediction, with allowances for all that may raise the background legitimately: the moon, the
airmass, a longer exposure, another field, and slow changes of the sky.
"""

import math
from itertools import product
from typing import Generic, NamedTuple, TypeVar

import numpy as np

from payloads.verdict.estimators import (
    MIN_BASELINE_EXPOSURES,
    N_LASTING_EXPOSURES,
    Array,
    find_best_lasting,
    find_median,
)
from payloads.verdict.peers import NightTable
from payloads.verdict.table import Mask

MOON_EXPONENT = 1.5
"""Power of the predicted growth of moonlight that is allowed, because haze scatters more of it than the model has."""
HOURLY_SKY_GROWTH, HOURLY_GROWTH_WITHOUT_MOON = 1.15, 3.0
"""Factor by which airglow and light pollution may grow in an hour, and the factor if the moon's position is unknown."""
MIN_STEP_RATIO = 1.5
"""Growth of the variance from one exposure to the next, beyond that of the passing time, that counts as a step."""
OTHER_FIELD_RATIO = 3.0
"""Factor by which another field may raise the background and its variance, through faint nebulae or a town's light."""
MIN_WIDENING = 1.05
"""Growth of the stars from which a field can become crowded."""
MIN_NOISE_E = 3.0
"""Minimum true noise of a pixel [electron]. It limits how much variance a rise of the level adds, whatever the gain is."""


Value = TypeVar("Value", float, Array)


class Prediction(NamedTuple, Generic[Value]):
    """The level and the variance of a background, and its variance at the exposure's own level."""

    level_e: Value
    variance: Value
    variance_at_level: Value


def find_growth(value: float | Array, other: float | Array) -> Array:
    """Return the ratio of two positive quantities; 1 where it is smaller, or unknown."""
    return np.asarray(np.fmax(value / other, 1.0))


def predict_variance_at_level(night: NightTable) -> Array:
    """Return the largest variance that the exposure's level explains, given the background of each row.

    It is NaN if that level is unknown, because any variance may then be that of the sky.
    """
    table = night.table
    if night.own(table.is_level_known) == 0:
        return np.full_like(table.noise_e, math.nan)
    includes_bias = table.includes_offset == 1

    # A bias drifts during a night, so a level that includes one has risen at least as far as since the last exposures.
    recent_e = find_median(table.level_e[night.peers.recent], n_last=MIN_BASELINE_EXPOSURES)
    level_e = np.where(includes_bias, np.fmin(table.level_e, recent_e), table.level_e)
    rise_e = np.maximum(night.own(table.level_e) - level_e, 0.0)

    variance = table.noise_e**2
    slope = np.where(includes_bias, find_growth(table.noise_e, MIN_NOISE_E), 1.0)
    with_photon_noise = variance + rise_e * slope
    with_flat_errors = variance * (1.0 + rise_e / table.sky_e) ** 2
    return np.asarray(np.fmax(with_flat_errors, with_photon_noise))


def _allow_sky_growth(night: NightTable) -> Array:
    """Return the factor by which the moon, the airmass and the passing time may have brightened the sky of each row."""
    table = night.table
    from_moon = find_growth(night.own(table.moon_ratio), table.moon_ratio) ** MOON_EXPONENT
    from_airmass = find_growth(night.own(table.airmass), table.airmass)

    hours = np.nan_to_num(np.abs(table.begin_s - night.own(table.begin_s)) / 3600.0, nan=1.0)
    is_moon_known = table.moon_ratio * night.own(table.moon_ratio) > 0
    hourly = np.where(is_moon_known, HOURLY_SKY_GROWTH, HOURLY_GROWTH_WITHOUT_MOON)
    from_time = hourly ** np.minimum(hours, 24.0)
    if (step := _find_lasting_step(night)) is not None:
        # The sky has been seen to jump. So only the time until then, and its growth since then, explain anything.
        until_step = hourly ** (np.abs(table.begin_s - table.begin_s[step]) / 3600.0)
        since_step = find_growth(night.own(table.noise_e), table.noise_e[step]) ** 2
        from_time[:step] = np.fmin(from_time, until_step * since_step)[:step]
    return np.asarray(from_moon * (from_airmass * from_time))


def _find_lasting_step(night: NightTable) -> int | None:
    """Return the first row at which the sky of this field has jumped up, and has not fallen halfway back since."""
    table, peers = night.table, night.peers
    earlier = np.flatnonzero(peers.repeats & peers.same_system & peers.earlier & (table.noise_e * table.begin_s > 0))
    if len(earlier) < 2:
        return None
    variance = table.noise_e[[*earlier, night.index]] ** 2
    lowest_from_here = np.minimum.accumulate(variance[::-1])[::-1]

    before, after = variance[:-2], variance[1:-1]
    hours = np.diff(table.begin_s[earlier]) / 3600.0
    is_step = after > MIN_STEP_RATIO * HOURLY_GROWTH_WITHOUT_MOON ** np.minimum(hours, 24.0) * before
    is_step &= lowest_from_here[1:-1] > np.sqrt(before * after)
    return int(earlier[1:][is_step][0]) if is_step.any() else None


def _allow_crowding(night: NightTable) -> Array:
    """Return the factor by which faint stars add more to the variance than in each row, through the field or the seeing."""
    table = night.table
    may_have_grown = ~night.peers.same_field | (night.own(table.star_size) > MIN_WIDENING * table.star_size)
    crowding = np.where(may_have_grown, np.fmax(table.crowding, 1.0), table.crowding)
    return find_growth(night.own(table.crowding), crowding)


def predict_from_rows(night: NightTable) -> Prediction[Array]:
    """Return the background that each row of this field predicts."""
    table = night.table
    longer = find_growth(night.own(table.exposure_time_s), table.exposure_time_s)
    brighter = _allow_sky_growth(night)
    level_e = longer * brighter * np.maximum(table.level_e, table.noise_e)

    # Warm pixels add a variance that grows with the square of the time. Faint stars add more if they are sharper.
    sharper = find_growth(table.fwhm, night.own(table.fwhm))
    noisier = (longer * sharper) ** 2 * _allow_crowding(night)
    variance_at_level = noisier * predict_variance_at_level(night)
    variance = np.fmin(noisier * brighter * table.noise_e**2, variance_at_level)
    return Prediction(level_e, variance, variance_at_level)


def predict_background(night: NightTable, calibs: Mask) -> Prediction[float]:
    """Return the highest values of `predict_from_rows` that are no fault; NaN if no exposure with intact stars has any.

    Only the rows ``calibs``, whose calibs are comparable, count.
    """
    table = night.table
    peers = night.peers
    rows = peers.comparable & calibs & peers.undimmed & night.is_intact
    rows &= table.fwhm * table.noise_e * night.own(table.noise_e) > 0
    if not rows.any():
        return Prediction(math.nan, math.nan, math.nan)

    n_stars = np.where(table.n_star_like > 0, table.n_star_like, math.nan)
    crowding = find_growth(night.own(table.n_star_like), n_stars)
    allowance = np.where(peers.same_field, 1.0, OTHER_FIELD_RATIO * crowding)

    # Each kind of exposure has its own allowances, so the loose predictions of one must not outvote those of another.
    kinds = product((peers.same_field, ~peers.same_field), (peers.similar_length, ~peers.similar_length))
    by_kind = [rows & field & length for field, length in kinds]

    # The last exposures need the smallest allowances for a change of the sky.
    with_recent = by_kind.copy()
    if np.count_nonzero(rows & peers.recent) >= N_LASTING_EXPOSURES:
        with_recent.append(rows & peers.recent)

    def find_lowest(column: Array, groups: list[Mask]) -> float:
        return min(find_best_lasting((allowance * column)[group]) for group in groups if group.any())

    predicted = predict_from_rows(night)
    return Prediction(
        level_e=find_lowest(predicted.level_e, with_recent),
        variance=find_lowest(predicted.variance, with_recent),
        variance_at_level=find_lowest(predicted.variance_at_level, by_kind),
    )
