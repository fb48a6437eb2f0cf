"""The signals of starlight: how much fainter the stars are than under a clear sky, which is learned from other exposures."""

import math
from datetime import datetime
from functools import cached_property

import numpy as np

from payloads.verdict.estimators import (
    MIN_BASELINE_EXPOSURES,
    N_LASTING_EXPOSURES,
    Array,
    Baseline,
    find_clear_level,
    find_median,
    find_quantile,
)
from payloads.verdict.features.groups.photometry import CATALOGUE_SYSTEM
from payloads.verdict.features.groups.record import Estimate
from payloads.verdict.features.groups.regions import RegionKind
from payloads.verdict.peers import CLEARLY_FAINTER_MAG, MAX_RECENT_S, NightTable
from payloads.verdict.requirements import Thresholds
from payloads.verdict.signals.earlier_nights import N_THROUGHPUT_NIGHTS, find_throughput_decline
from payloads.verdict.signals.expected_background import find_growth
from payloads.verdict.signals.field import FieldSignals
from payloads.verdict.signals.sky import SkySignals
from payloads.verdict.sky_model import EXTINCTION_ERROR, predict_extinction_mag
from payloads.verdict.star_shapes import measure_displaced_fraction
from payloads.verdict.table import Mask

THROUGHPUT_PRIOR_MAG, MAX_THROUGHPUT_OFFSET_MAG = 0.055, 0.25
"""Uncertainty of a predicted zero point, and the largest offset from it that one night's exposures can establish."""
CLEAR_PRIOR_MAG, MIN_CLEAR_SCATTER_MAG = 0.03, 0.015
"""Scatter of the zero point under a clear sky: the prior before it is measured, and its lower limit."""
MAX_DIMMING_ERROR_MAG = 0.12
"""Maximum error of an insignificant extinction. With a larger one, or with twice that value, it counts as not measured."""
MAX_STAR_SCATTER_MAG, MIN_COUNTED_STARS = 0.2, 4
"""Scatter between exposures that one star can have, among warm pixels or on a nebula. It falls with the root of their
number, of which at least this many are assumed."""
SHARPER_ERROR_MAG, WIDER_ERROR_MAG = 0.15, 0.05
"""Error of an extinction per unit change of the log FWHM since the clear exposures.

The aperture shrinks with the FWHM but the wings of stars do not, so that better seeing can look like thin cloud.
"""
IMPORTED_WIDER_ERROR_MAG = 0.2
"""The same for the zero points of other pipelines. Those that Rubin publishes fall by 0.1 to 0.3 mag."""
NOISIER_ERROR_MAG = 0.15
"""Error of an extinction per unit of the log noise that the clear exposures have beyond what their sky level explains.

Hot pixels and particle hits add flux to every aperture, but not to the median background.
"""
MIN_NEARBY_CLOUD_MAG = 0.4
"""Extinction of a neighbouring exposure from which its cloud may have hidden all stars of this one."""
MIN_PATCHY_RANGE_MAG, MIN_PATCHY_RATIO = 0.3, 0.3
"""Minimum range of the extinction across a mosaic, absolute and relative to the median. Vignetting causes less."""


class LightSignals:
    """The flux of an exposure's stars.

    Attributes
    ----------
    clear_level
        The value of `Photometry.dimming_mag` that it would have under a clear sky; None if that is unknown.
    extinction
        The dimming of the median star relative to that [mag], without the light that a motion has displaced; None if it
        is too uncertain.
    filter_step_mag
        The light that a filter takes which no header names, relative to the field's brightest night; otherwise 0.
    uniform_extinction
        The same in the unaffected part of the field, to which the losses of regions are relative.
    """

    def __init__(self, night: NightTable, sky: SkySignals, field: FieldSignals, thresholds: Thresholds) -> None:
        self._night = night
        self._sky = sky
        self._field = field
        self._thresholds = thresholds
        self._rows = night.peers.same_setup & night.peers.same_system
        self.filter_step_mag = night.own(night.table.filter_step_mag)

        photometry = night.features.photometry
        self.has_catalogue = photometry is not None and photometry.system == CATALOGUE_SYSTEM
        self.clear_level = self._find_clear_level() if photometry else None
        self.extinction = self._measure_extinction(self.clear_level) if self.clear_level else None

        self.uniform_extinction = self.extinction
        if photometry and self.extinction and not field.is_even:
            in_best_region = self.extinction.value + photometry.best_region_mag
            self.uniform_extinction = Estimate(value=in_best_region, error=self.extinction.error)

    def _find_clear_level(self) -> Baseline | None:
        table = self._night.table
        intact = self._rows & self._night.is_intact
        values = table.dimming_mag[intact]
        errors = table.dimming_error_mag[intact]
        if self.has_catalogue:
            return self._learn_throughput(values, errors)

        n_earlier = int(np.count_nonzero(intact & self._night.peers.earlier))
        level = find_clear_level(values, errors, own_mag=self._night.own(table.dimming_mag), n_earlier=n_earlier)
        return level and _with_clear_scatter(level)

    def _learn_throughput(self, values: Array, errors: Array) -> Baseline:
        """Return the offset from the predicted zero point, from the recent nights and the dimmings of this one."""
        nights = [night.clear_dimming for night in self._night.nights_in_setup if night.clear_dimming]
        nights = nights[-N_THROUGHPUT_NIGHTS:]
        levels = np.array([night.value for night in nights])

        established = find_clear_level(levels, np.zeros(len(levels)))
        centre = established.value if established and established.n > 1 else 0.0

        # Each earlier night counts as a few exposures without an error.
        earlier = np.repeat(levels, [min(night.n, MIN_BASELINE_EXPOSURES) for night in nights])
        values = np.append(earlier, values)
        errors = np.append(np.zeros(len(earlier)), errors)

        is_plausible = np.abs(values - centre) <= MAX_THROUGHPUT_OFFSET_MAG
        level = find_clear_level(values[is_plausible], errors[is_plausible])
        if level is None:
            return Baseline(value=centre, scatter=THROUGHPUT_PRIOR_MAG)
        return _with_clear_scatter(level)

    def _measure_extinction(self, level: Baseline) -> Estimate | None:
        table = self._night.table
        own = self._night.own
        clear = self._rows & (np.abs(table.dimming_mag - level.value) <= 2 * level.scatter)
        value = own(table.dimming_mag) - level.value
        error = math.hypot(
            own(table.dimming_error_mag),
            level.scatter,
            self._estimate_airmass_error(clear),
            self._estimate_aperture_error(clear),
        )
        is_coarse = error > MAX_DIMMING_ERROR_MAG or value > 2.0 * MAX_DIMMING_ERROR_MAG
        error = math.hypot(error, 0.0 if self.has_catalogue else self._measure_series_scatter(level))

        is_new_clearest = not self.has_catalogue and value < -CLEARLY_FAINTER_MAG  # The others were cloudy.
        is_uncertain = is_coarse and not self._thresholds.is_significant(abs(value), error)
        if is_new_clearest or is_uncertain:
            return None

        moved_mag = -2.5 * math.log10(max(1.0 - measure_displaced_fraction(self._night.features), 0.01))
        return Estimate(value=min(value, max(value - moved_mag, 0.0)), error=error)

    def _measure_series_scatter(self, level: Baseline) -> float:
        """Return the scatter of those exposures of the series that may be clear."""
        night = self._night
        may_be_clear = self._rows & night.is_intact & (night.table.dimming_mag < level.value + MIN_NEARBY_CLOUD_MAG)
        dimming_mag = np.where(may_be_clear, night.table.dimming_mag, math.nan)
        n_stars = max(MIN_COUNTED_STARS, night.own(night.table.n_stars))
        return night.measure_scatter(dimming_mag, maximum=MAX_STAR_SCATTER_MAG / math.sqrt(n_stars))

    def _estimate_aperture_error(self, clear: Mask) -> float:
        """Return the error from a FWHM or a noise that differs from that of the clear exposures."""
        table = self._night.table
        own = self._night.own
        widening = math.log(own(table.fwhm) / find_median(table.fwhm[clear]))
        if self.has_catalogue:  # The scatter of its clear level is that of many FWHMs, and includes our own errors.
            is_imported = self._night.features.setup.corrections is None
            return max(0.0, widening * IMPORTED_WIDER_ERROR_MAG) if is_imported else 0.0

        noise_ratios = table.noise_e / own(table.noise_e) / np.sqrt(find_growth(table.sky_e, own(table.sky_e)))
        rows = clear & self._night.peers.equal_length & (table.includes_offset == 0) & (table.is_level_known == 1)
        noise_error = NOISIER_ERROR_MAG * math.log(find_median(noise_ratios[rows]))
        return max(0.0, -widening * SHARPER_ERROR_MAG, widening * WIDER_ERROR_MAG, noise_error)

    def _estimate_airmass_error(self, clear: Mask) -> float:
        """Return the error from assuming a typical extinction between the exposure and the clear ones."""
        table = self._night.table
        setup = self._night.features.setup
        per_airmass = predict_extinction_mag(setup.wavelength_nm)
        if setup.airmass is not None:
            return EXTINCTION_ERROR * per_airmass * abs(setup.airmass - find_median(table.airmass[clear], default=1.2))

        # Without an airmass, assume that it changes by up to a third per hour from the nearest clear exposure.
        hours = find_quantile(np.abs(table.begin_s[clear] - self._night.own(table.begin_s)), 0.0) / 3600.0
        if math.isnan(hours):
            hours = 1.0
        return per_airmass * min(hours, 1.5) / 3.0

    @property
    def is_too_uncertain(self) -> bool:
        """Whether the stars are fainter than under a clear sky, but there is no `extinction`, because noise explains it."""
        level = self.clear_level
        is_fainter = level is not None and self._night.own(self._night.table.dimming_mag) > level.value
        return is_fainter and self.extinction is None

    @property
    def transparency(self) -> float | None:
        """The flux of the median star relative to a clear sky."""
        return None if self.extinction is None else 10.0 ** (-0.4 * self.extinction.value)

    @cached_property
    def is_hidden_by_cloud(self) -> bool:
        """Whether the stars are gone, and the last or the next exposure that shows some is dimmed by cloud."""
        night = self._night
        return (night.has_lost_light or night.own(night.table.n_stars) == 0) and self.has_cloudy_neighbour

    @property
    def has_cloudy_neighbour(self) -> bool:
        """Whether cloud dims a near exposure before or after this one, or both of them however far they are."""
        night = self._night
        table = night.table
        is_near = np.abs(table.begin_s - night.own(table.begin_s)) <= MAX_RECENT_S
        measured = np.flatnonzero(night.peers.tonight & np.isfinite(table.dimming_mag))
        neighbours = [*measured[measured < night.index][-1:], *measured[measured > night.index][:1]]
        cloudy = [index for index in neighbours if table.measure_extinction(index) > MIN_NEARBY_CLOUD_MAG]
        return len(cloudy) == 2 or bool(is_near[cloudy].any())

    @cached_property
    def is_cloud_uneven(self) -> bool:
        """Whether parts of the field are darker or brighter under a thick cloud, which then explains that too.

        Even the best part must be dimmed, or else the neighbouring exposures. A dome or a lamp leaves those as they were.
        """
        kinds = self._field.regions.keys() - {RegionKind.STREAK}
        has_patches = bool(kinds & {RegionKind.DIMMED, RegionKind.GLOW}) or any(self._sky.shadow)
        if self.extinction is None or self.uniform_extinction is None or RegionKind.SHADOW in kinds or not has_patches:
            return False

        is_dimmed_everywhere = self._thresholds.stands_out(self.uniform_extinction)
        return self.extinction.value > MIN_NEARBY_CLOUD_MAG and (is_dimmed_everywhere or self.has_cloudy_neighbour)

    @property
    def patchy_range(self) -> tuple[float, float] | None:
        """The range of a significant extinction [mag], if it varies across the field and no shadow explains that."""
        extinction = self.extinction
        photometry = self._night.features.photometry
        if extinction is None or photometry is None or RegionKind.SHADOW in self._field.regions:
            return None

        low, high = photometry.range_mag
        is_even = high - low <= max(MIN_PATCHY_RANGE_MAG, MIN_PATCHY_RATIO * extinction.value)
        if is_even or not self._thresholds.stands_out(extinction):
            return None
        return max(extinction.value + low, 0.0), max(extinction.value + high, 0.0)

    @cached_property
    def sky_over_clear_sky(self) -> float:
        """An upper limit on the background relative to that of the clear exposures, or else to a dark sky and the moon.

        The clear exposures that are nearest in time count, and only those of the same field if there are any.
        """
        night = self._night
        rows = self._find_clear_backgrounds()
        if not rows.any():
            return self._sky.over_dark_sky / math.sqrt(self._sky.moonlit)  # The moon's model may be far too high.

        quantile = 0.5
        if (rows & night.peers.same_field).any():
            rows &= night.peers.same_field
            quantile = 1.0

        distances = np.abs(np.flatnonzero(rows) - night.index)
        nearest = np.argsort(distances, kind="stable")[:N_LASTING_EXPOSURES]
        return find_quantile(self._compare_backgrounds()[rows][nearest], quantile)

    def _find_clear_backgrounds(self) -> Mask:
        """Return the clear exposures whose background can be compared with this one."""
        if self.clear_level is None:
            return np.zeros_like(self._rows)

        night = self._night
        rows = self._rows & night.peers.same_calibs & night.peers.equal_length
        rows &= night.table.dimming_mag < self.clear_level.value + 3 * self.clear_level.scatter
        rows &= np.isfinite(night.table.level_e + night.own(night.table.level_e))
        return rows

    def _compare_backgrounds(self) -> Array:
        """Return an upper limit on the background relative to that of each row, under the same moon and airmass."""
        table = self._night.table
        own = self._night.own

        # The bias brings the ratio of the levels closer to 1, and the read noise that of the variances.
        level_ratio = np.nan_to_num(own(table.level_e) / table.sky_e, nan=1.0)
        is_level_unknown = table.is_level_known * own(table.is_level_known) == 0
        level_ratio[is_level_unknown] = 1.0
        needs_noise = (table.includes_offset == 1) | is_level_unknown
        variance_ratio = np.where(needs_noise, (own(table.noise_e) / table.noise_e) ** 2, math.nan)

        from_moon = find_growth(table.moon_ratio, own(table.moon_ratio))
        from_airmass = np.sqrt(find_growth(table.airmass, own(table.airmass)))
        return np.fmin(level_ratio, variance_ratio) * (from_moon * from_airmass)

    @property
    def throughput_decline(self) -> tuple[float, datetime] | None:
        """The decline of the clear-sky zero point [mag] and its start, for the night's first exposure in a filter.

        The run of nights with the highest throughput is taken as the state after the last cleaning of the mirrors. It is
        compared with the clearest of the recent nights, so that cloudy nights do not look like a decline.
        """
        peers = self._night.peers
        is_first = not np.isfinite(self._night.table.dimming_mag[peers.comparable & peers.earlier]).any()
        if not (self.has_catalogue and is_first):
            return None
        return find_throughput_decline(self._night.nights_in_setup)


def _with_clear_scatter(level: Baseline) -> Baseline:
    scatter = max(math.hypot(1.3 * level.scatter, CLEAR_PRIOR_MAG / level.n), MIN_CLEAR_SCATTER_MAG)
    return Baseline(value=level.value, scatter=scatter, n=level.n)
