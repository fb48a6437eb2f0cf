"""The signals of the sky background: its level, its noise and its unevenness."""

import math
from functools import cached_property
from typing import NamedTuple

import numpy as np

from payloads.verdict.baselines import BaselineQuantity
from payloads.verdict.estimators import (
    MIN_BASELINE_EXPOSURES,
    find_best_lasting,
    find_median,
    find_quantile,
    list_measured,
)
from payloads.verdict.features.groups.background import Background
from payloads.verdict.peers import NightTable
from payloads.verdict.signals.earlier_nights import find_usual_sky_excess
from payloads.verdict.signals.expected_background import find_growth, predict_background, predict_variance_at_level
from payloads.verdict.signals.usual import UsualValues
from payloads.verdict.sky_model import predict_twilight_ratio
from payloads.verdict.table import Mask

MIN_NEW_DEFICIT, MIN_UNEVENNESS_GROWTH = 0.005, 2.5
"""How much the background must differ from earlier exposures of the field: the increase of its deficit that shows a
shadow, and the growth factor of its excess that shows stray light."""
MIN_UNEVENNESS, DEFICIT_MARGIN = 0.01, 1.3
"""Minimum unevenness that is assumed for any background, as a fraction of its level; and the factor by which a pointing
drift or a darker sky can raise the deficit that an extended target causes."""
PATTERN_CHANGE = 0.2
"""Change of the mean pattern of bias and dark between exposures, in units of a pixel's noise."""
MAX_SHADOWED_SKY_RATIO = 2.0
"""Maximum level of the darker areas, relative to the brighter ones before, for a shadow. Above it, light was added."""
STEADY_SKY_TOLERANCE, OTHER_FIELD_TOLERANCE = 0.04, 0.1
"""For a shadow that only the background shows: the maximum rise of the rest, and its maximum change in a new field."""
MOON_MODEL_ERROR = 0.2
"""Relative error of the predicted moonlight. Haze scatters more of it."""
BRIGHT_TWILIGHT_DEG = (-12.0, -3.0)
"""Altitudes of the sun between which twilight at least doubles the sky. Stars under a higher sun mean a wrong clock."""
MAX_TWILIGHT_CHANGE = 1.5
"""Factor by which haze or the scatter of the measurement may raise the variance of the sky while twilight fades."""
BACKGROUND_SCATTER = 0.07
"""Scatter of the log level and of the log variance of the background about their predictions."""
MAX_VARIANCE_SCATTER = 0.15
"""Scatter of the log variance between exposures that the sensor and the measurement can give."""
MAX_READ_NOISE_E = 30.0
MAX_SHORTER_RATIO = 0.8
"""Maximum relative length of an exposure that counts as shorter."""


class UnevenChange(NamedTuple):
    """Whether a part of the background has become brighter, and whether a part has become darker."""

    is_brighter: bool
    is_darker: bool


class Shadow(NamedTuple):
    """The fractions of the background, and of the usable field, that a shadow has taken."""

    deficit: float = 0.0
    dark_fraction: float = 0.0


class SkySignals:
    """The background of an exposure, compared with a dark sky and with its peers. An unknown number is NaN.

    Attributes
    ----------
    moonlit, twilight
        The predicted background with the moon, and the most that twilight adds, relative to a dark sky.
    min_twilight_ratio
        The least factor by which the sun has brightened the sky, if no measurement shows how dark it can be; otherwise 1.
    new_speckled_fraction
        The fraction of single bright pixels, if like exposures have far fewer; otherwise 0.
    level_ratio
        The level relative to the highest one that is no fault.
    sky_factor, noise_factor
        The fractions of the effective exposure time that remain after the loss to a brighter background, and to a
        variance beyond what its level explains.
    """

    def __init__(self, night: NightTable, usual: UsualValues) -> None:
        self._night = night
        self._usual = usual
        table = night.table
        sky = night.features.background or Background(level_e=0.0)
        self.level_e = night.own(table.level_e)
        self.can_show_shadow = night.features.background is None or (sky.shows_sky and not sky.includes_offset)

        self.new_speckled_fraction = sky.speckled_fraction if table.is_speckled[night.index] else 0.0
        self.moonlit = sky.moon_ratio or 1.0
        self.sun_altitude_deg = night.own(table.sun_altitude_deg)
        self.twilight = predict_twilight_ratio(sky.sun_altitude_deg)
        self.min_twilight_ratio = self._predict_twilight()

        # A flat leaves the level as it is, so an exposure whose stray light has made its flat unfit can be compared.
        same_calibs_except_flat = table.corrections_except_flat == night.own(table.corrections_except_flat)
        expected = predict_background(night, same_calibs_except_flat)
        variance = night.own(table.noise_e) ** 2
        self.level_ratio = self.level_e / expected.level_e if sky.is_level_known else variance / expected.variance

        # Twilight adds to all of the variance except the read noise.
        variance_at_night = min(variance, MAX_READ_NOISE_E**2 + variance / self.min_twilight_ratio)
        variance_from_level = min(variance, expected.variance_at_level)
        self.sky_factor = min(1.0, expected.variance / variance_from_level, variance_at_night / variance)

        if (same_calibs_except_flat != night.peers.same_calibs).any():  # A flat does change the noise.
            expected = predict_background(night, night.peers.same_calibs)
        self.noise_factor = min(1.0, expected.variance_at_level / variance)

    def _predict_twilight(self) -> float:
        """Return the least that twilight has brightened the sky, if neither a dark sky nor the night has been seen yet."""
        lowest_deg, highest_deg = BRIGHT_TWILIGHT_DEG
        is_bright = lowest_deg < self.sun_altitude_deg < highest_deg
        has_seen_night = (self._night.table.sun_altitude_deg[self._night.peers.comparable] < lowest_deg).any()
        if has_seen_night or self.is_dark_sky_known or not is_bright:
            return 1.0
        return 1.0 + predict_twilight_ratio(self.sun_altitude_deg) / predict_twilight_ratio(lowest_deg)

    @cached_property
    def variance_scatter(self) -> float:
        """The scatter of the log variance within the exposure's series."""
        return self._night.measure_scatter(2.0 * np.log(self._night.table.noise_e), maximum=MAX_VARIANCE_SCATTER)

    @cached_property
    def over_dark_sky(self) -> float:
        """The level relative to a dark sky. After several nights, the darker of them replace the configured level."""
        table = self._night.table
        over_configured = self._night.own(table.level_without_stars_e / table.dark_level_e)
        return over_configured / math.exp(find_usual_sky_excess(self._night.nights_in_setup))

    @property
    def is_dark_sky_known(self) -> bool:
        """Whether the level of a dark sky is known for this camera and filter."""
        return not math.isnan(self.over_dark_sky)

    @cached_property
    def ratio(self) -> float:
        """The level relative to a dark sky, or else to the lower quartile of this night's equally long exposures."""
        if self.is_dark_sky_known:
            return self.over_dark_sky
        table = self._night.table
        peers = self._night.peers
        rows = peers.comparable & peers.same_calibs & peers.undimmed & peers.equal_length & (table.fwhm > 0)
        lower_quartile = find_quantile(table.level_e[rows], 0.25)
        if lower_quartile in table.sky_e[rows]:
            return self.level_e / lower_quartile
        if self._night.own(table.is_level_known) == 0:
            return (self._night.own(table.noise_e) / find_quantile(table.noise_e[rows], 0.25)) ** 2
        return math.nan

    @property
    def brightening(self) -> float:
        """The `ratio`, or that of the variances if it is larger. A level that includes the bias hardly rises."""
        return self.ratio if self.is_dark_sky_known else max(self.ratio, 1.0 / self.sky_factor)

    @cached_property
    def is_twilight(self) -> bool:
        """Whether the sky is brighter than the moon explains, and the sun is high enough to cause that.

        Twilight is not the cause if the field has just had a much darker sky under a higher sun.
        """
        night = self._night
        table = self._night.table
        sunnier = night.peers.recent & (table.sun_altitude_deg >= self.sun_altitude_deg)
        if night.own(table.noise_e) ** 2 > MAX_TWILIGHT_CHANGE * find_quantile(table.noise_e[sunnier], 0.0) ** 2:
            return False

        can_sun_explain = self.twilight > 0 and self.brightening <= 2 * self.moonlit + self.twilight
        return can_sun_explain and self.ratio > self.moonlit

    @cached_property
    def unexplained(self) -> tuple[float, float, float]:
        """The log level above the usual one for this moon; the same without airglow and twilight; and its error."""
        deviation = self._usual.deviation(BaselineQuantity.LOG_SKY_EXCESS)
        allowance = math.sqrt(self._night.features.setup.airmass or 1.0) + self.twilight / self.moonlit
        return deviation.excess, deviation.excess - math.log(allowance), math.hypot(deviation.error, self.moon_error)

    @property
    def moon_error(self) -> float:
        """The error of the log level that is predicted for this moon."""
        return MOON_MODEL_ERROR * (1.0 - 1.0 / self.moonlit)

    @cached_property
    def noise_over_shorter(self) -> float:
        """The noise relative to what the last shorter exposures of the field predict."""
        night = self._night
        table = self._night.table
        series = night.peers.comparable & night.peers.earlier & night.peers.same_field
        series &= table.exposure_time_s <= MAX_SHORTER_RATIO * night.own(table.exposure_time_s)
        variance = find_quantile(predict_variance_at_level(night)[series][-MIN_BASELINE_EXPOSURES:], 1.0)
        return night.own(table.noise_e) / math.sqrt(variance)

    @cached_property
    def has_added_light(self) -> bool:
        """Whether an uneven background has more light than the recent exposures. Stripes are uneven too, but add none."""
        table = self._night.table
        own = self._night.own
        recent = list_measured(table.level_e[self._night.peers.recent])[-MIN_BASELINE_EXPOSURES:]
        return own(table.floor_e) + own(table.excess_e) / 2 > min(recent, default=math.inf)

    @cached_property
    def uneven_change(self) -> UnevenChange | None:
        """Whether a part of the background has become brighter, and darker; None without other exposures of the field.

        The unevenness of those is attributed to an extended target, which scales with the exposure time, or to
        vignetting, which scales with the background. The larger of the two predictions is used.
        """
        table = self._night.table
        peers = self._night.peers
        own = self._night.own
        rows = peers.same_setup & peers.same_field & peers.undimmed
        rows &= table.fwhm * table.floor_e * own(table.floor_e) > 0
        if not rows.any():
            return None

        is_darker = self._has_darker_part(rows)
        # Beside a shadow on most of the field, the rest stands out although it has gained no light.
        has_only_faded = is_darker and own(table.floor_e) + own(table.excess_e) < find_quantile(table.floor_e[rows], 0)
        return UnevenChange(is_brighter=self._has_brighter_part(rows) and not has_only_faded, is_darker=is_darker)

    def _has_brighter_part(self, rows: Mask) -> bool:
        table = self._night.table
        own = self._night.own
        time_s = np.nan_to_num(table.exposure_time_s, nan=1.0)
        scale = np.maximum(own(time_s) / time_s, own(table.floor_e) / table.floor_e)

        expected_e = np.maximum(table.excess_e, MIN_UNEVENNESS * table.floor_e) * scale
        return own(table.excess_e) > MIN_UNEVENNESS_GROWTH * find_best_lasting(expected_e[rows])

    def _has_darker_part(self, rows: Mask) -> bool:
        table = self._night.table
        own = self._night.own

        # A pattern of the bias or the dark keeps its size while the sky falls, and changes by a part of the noise.
        deficits = table.deficit * find_growth(table.ceiling_e, own(table.ceiling_e))
        min_change = max(MIN_NEW_DEFICIT, PATTERN_CHANGE * own(table.noise_e) / own(table.ceiling_e))
        is_less_even = own(table.deficit) > DEFICIT_MARGIN * find_best_lasting(deficits[rows]) + min_change

        time_s = np.nan_to_num(table.exposure_time_s, nan=1.0)
        ceilings_e = table.ceiling_e * find_growth(own(time_s), time_s)
        return is_less_even and own(table.floor_e) < MAX_SHADOWED_SKY_RATIO * find_quantile(ceilings_e[rows], 1.0)

    @cached_property
    def shadow(self) -> Shadow:
        """What a new shadow has taken. It needs no stars."""
        table = self._night.table
        peers = self._night.peers
        own = self._night.own
        rows = peers.repeats
        if self.uneven_change is None:
            rows = peers.comparable & peers.earlier & peers.equal_length & peers.same_calibs
        rows = rows & (table.floor_e * table.sky_e > 0)
        if rows.sum() < MIN_BASELINE_EXPOSURES:
            return Shadow()

        growth = own(table.ceiling_e) / find_median(table.ceiling_e[rows], n_last=MIN_BASELINE_EXPOSURES)
        deficit = own(table.deficit) - find_best_lasting(table.deficit[rows])
        dark_fraction = own(table.dark_fraction) - find_best_lasting(table.dark_fraction[rows])

        if self.uneven_change is None:  # A target would have raised the brighter part above the sky of other fields.
            is_shadow = dark_fraction > 0 and abs(growth - 1.0) < OTHER_FIELD_TOLERANCE
        else:
            is_shadow = self.uneven_change.is_darker and growth <= 1.0 + STEADY_SKY_TOLERANCE
        return Shadow(max(deficit, 0.0), max(dark_fraction, 0.0)) if is_shadow else Shadow()
