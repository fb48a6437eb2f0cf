"""The measurements of several exposures as one table, with a column for each quantity and NaN for missing values.

Units and order are settled here, so that nothing above this module converts or sorts. So is what each series shows, and
whether an exposure has lost nearly all its light: what was measured on the remains is left out, and nothing is compared
with that exposure.
"""

import math
from collections.abc import Callable, Hashable, Iterable
from functools import cached_property
from itertools import count
from operator import attrgetter

import numpy as np
from numpy.typing import NDArray

from payloads.gaussian import MAX_HIT_FWHM_PX, MAX_ROUGH_STAR_PX
from payloads.verdict.estimators import (
    CLEAR_WIDTH_MAG,
    MAX_GOOD_FWHM_RATIO,
    MIN_BASELINE_EXPOSURES,
    N_LASTING_EXPOSURES,
    Array,
    find_clear_level,
    find_median,
    find_quantile,
)
from payloads.verdict.features.groups.background import find_speckle_limit
from payloads.verdict.features.groups.photometry import CATALOGUE_SYSTEM, MIN_OTHER_FILTER_MAG
from payloads.verdict.features.groups.record import Estimate
from payloads.verdict.features.groups.regions import RegionKind
from payloads.verdict.features.groups.setup import Units
from payloads.verdict.features.groups.stars import SourceFeatures
from payloads.verdict.features.models import Features
from payloads.verdict.features.units import convert_features
from payloads.verdict.features.wrong_clock import distrust_wrong_clocks
from payloads.verdict.fixed_sources import find_fixed_systems
from payloads.verdict.identity_cache import cache_by_identity
from payloads.verdict.image_kinds import FEW_SOURCES, conform_to_kind, decide_kinds
from payloads.verdict.star_shapes import has_rings, has_trails, is_out_of_focus, read_round_kurtosis, read_star_size
from payloads.verdict.unnamed_filters import FluxSeries, find_filter_steps

Mask = NDArray[np.bool_]
Reader = Callable[[Features], Estimate | float | None]

MAX_DAMAGED_FRACTION, MAX_INTACT_STAR_LOSS = 0.1, 0.2
"""Saturated or empty fraction of the field, and loss from degraded stars, above which the photometry may be biased."""
LOST_LIGHT_MAG = 2.5
"""Extinction above which an exposure has lost nearly all its light: nine tenths of it."""
LOST_STAR_FRACTION, MIN_USUAL_STARS = 0.4, 4
"""Fraction of a field's usual stars below which they count as lost, and the number of stars that it must usually have."""
MIN_SHARPNESS_RATIO = 0.65
"""FWHM, relative to that of the sharpest confirmed stars, that a change of the seeing does not reach."""
MAX_NOISE_RATIO = 1.2
"""Noise, relative to that of another exposure, up to which the same faint speckles stand out."""

_READERS: list[Reader] = []
_NUMBERS: dict[Hashable, int] = {}
_UNUSED_NUMBERS = count()


class Column:
    """A column of `ExposureTable`.

    Parameters
    ----------
    source
        The dotted name of a field of `Features`, or a function of them. An `Estimate` gives its value.
    is_positive
        Whether a value that is not positive counts as missing.
    """

    def __init__(self, source: str | Reader, *, is_positive: bool = False) -> None:
        self._index = len(_READERS)
        read = _make_reader(source) if isinstance(source, str) else source
        _READERS.append(
            (lambda record: value if (value := _to_float(read(record))) > 0 else None) if is_positive else read
        )

    def __get__(self, table: "ExposureTable", _owner: type) -> Array:
        return table.columns[self._index]


def _make_reader(dotted_name: str) -> Reader:
    group_name, _, name = dotted_name.rpartition(".")
    if not group_name:
        return attrgetter(name)
    read_group = _make_reader(group_name)
    return lambda record: None if (group := read_group(record)) is None else getattr(group, name)


def _to_float(value: Estimate | float | None) -> float:
    return math.nan if value is None else value.value if isinstance(value, Estimate) else float(value)


@cache_by_identity
def _read_row(record: Features) -> Array:
    return np.array([_to_float(read(record)) for read in _READERS])


@cache_by_identity
def _read_units(record: Features) -> Units:
    return record.setup.units


def _number(label: Hashable) -> int:
    """Return a number for a label, so that a column can show which rows have the same one."""
    return _NUMBERS.setdefault(label, next(_UNUSED_NUMBERS))


def _read_blur_fraction(name: str) -> Reader:
    def read(record: Features) -> float | None:
        budget = record.psf.budget if record.psf else None
        return None if budget is None else budget.fraction(getattr(budget, name))

    return read


def _read_faded_loss(record: Features) -> float | None:
    faded, glow = record.photometry.faded if record.photometry else None, record.regions.get(RegionKind.GLOW)
    return None if faded is None else max(faded.loss.value, glow.star_loss if glow else 0.0)


def _make_loss_column(kind: RegionKind) -> Column:
    """Return the fraction of the effective exposure time that is lost to a kind of region; without stars, unknown."""
    return Column(lambda record: record.regions[kind].loss if kind in record.regions else 0.0 if record.psf else None)


def _is_damaged_apart_from_motion(record: Features) -> bool:
    regions = (record.regions.get(kind) for kind in (RegionKind.SATURATED, RegionKind.EMPTY))
    has_lost_pixels = sum(region.loss.value for region in regions if region) > MAX_DAMAGED_FRACTION
    return has_lost_pixels or record.uneven_star_loss > MAX_INTACT_STAR_LOSS


def _is_damaged(record: Features) -> bool:
    return _is_damaged_apart_from_motion(record) or record.star_loss > MAX_INTACT_STAR_LOSS


@cache_by_identity
def _leave_out_stars(record: Features) -> Features:
    """Return a record without the shapes of its sources, and without fluxes that are relative to no other exposure."""
    shapes = ("ring_fraction", "trail_fraction", "double_fraction", "displaced_fraction")
    sources = record.sources and record.sources.model_copy(update={"arcs": None, **dict.fromkeys(shapes, 0.0)})
    photometry = record.photometry if record.has_tied_photometry else None
    photometry = photometry and photometry.model_copy(update={"faded": None})
    regions = {kind: region for kind, region in record.regions.items() if kind is not RegionKind.BLURRED}
    return record.model_copy(update={"psf": None, "sources": sources, "photometry": photometry, "regions": regions})


@cache_by_identity
def _leave_out_sources(record: Features) -> Features:
    """Return a record whose sources are a pattern of the sensor as that of an image without any."""
    sources = SourceFeatures(n_sources=0, n_stars=0, is_blank=True)
    return _leave_out_stars(record).model_copy(update={"sources": sources, "photometry": None})


class ExposureTable:
    """Exposures of one camera in the order of their arrival, as they would have been measured in any given ``units``.

    The modules of `payloads.verdict.features.groups` describe the quantities. A condition is 1 where it holds.

    Attributes
    ----------
    kinds
        What the series of each row shows; see `payloads.verdict.image_kinds`.
    has_lost_light
        The rows that have lost nearly all their light.
    filter_step_mag
        The light that a filter takes which no header names; see `payloads.verdict.unnamed_filters`.
    is_speckled
        The rows with far more single bright pixels than an exposure that would have shown them as well.
    is_too_sharp
        The rows whose "stars" are probably cosmic rays, although their own pixels do not show that.
    is_valid
        The rows with which others can be compared: they show stars, are meant to be in focus, and have the filter and
        the exposure time that their header names.
    """

    configuration = Column(lambda record: _number(record.setup.configuration))
    corrections = Column(lambda record: _number(record.setup.corrections))
    corrections_except_flat = Column(lambda record: _number(frozenset(record.setup.corrections or ()) - {"flat"}))
    day_obs = Column("day_obs")
    has_filter_name = Column(lambda record: bool(record.setup.physical_filter))
    begin_s = Column(lambda record: record.setup.begin.timestamp() if record.setup.begin else None)
    exposure_time_s = Column("setup.exposure_time_s", is_positive=True)
    airmass = Column("setup.airmass", is_positive=True)
    zenith_factor = Column("setup.zenith_factor")
    monitor = Column("setup.monitor_arcsec", is_positive=True)
    is_for_focus = Column("setup.is_defocused")
    is_routine = Column("setup.is_routine")
    has_wrong_filter = Column("has_wrong_filter")
    is_damaged = Column(_is_damaged)
    is_damaged_apart_from_motion = Column(_is_damaged_apart_from_motion)

    fwhm = Column("psf.fwhm_arcsec", is_positive=True)
    fwhm_px = Column("psf.fwhm_px")
    remainder = Column("psf.budget.undiagnosed_fwhm", is_positive=True)
    ellipticity = Column("psf.ellipticity")
    kurtosis = Column("psf.kurtosis")
    round_kurtosis = Column(lambda record: read_round_kurtosis(record.psf))
    halo = Column("psf.halo")
    motion_fraction = Column(_read_blur_fraction("motion"))
    tilt_fraction = Column(_read_blur_fraction("tilt"))
    aberrations_fraction = Column(_read_blur_fraction("aberrations"))
    uneven_loss = Column("psf.budget.uneven_loss")
    star_size = Column(read_star_size)
    is_out_of_focus = Column(is_out_of_focus)
    has_rings, has_trails = Column(has_rings), Column(has_trails)
    has_doubtful_psf, may_be_hits = Column("has_doubtful_psf"), Column("psf.may_be_hits")

    n_ccds = Column("electronics.n_measured", is_positive=True)
    n_sources = Column("sources.n_sources")
    n_stars = Column("sources.n_stars")
    n_star_like = Column("sources.n_star_like")
    n_known = Column("sources.n_known", is_positive=True)
    is_recognised = Column("sources.is_recognised")
    system = Column("photometry.system")
    is_tied = Column("has_tied_photometry")
    dimming_mag = Column("photometry.dimming_mag")
    dimming_error_mag = Column("photometry.dimming_mag.error")
    has_streak = Column(lambda record: RegionKind.STREAK in record.regions)
    faded_loss = Column(_read_faded_loss)
    saturated_loss, empty_loss = _make_loss_column(RegionKind.SATURATED), _make_loss_column(RegionKind.EMPTY)
    shadow_loss, glow_loss = _make_loss_column(RegionKind.SHADOW), _make_loss_column(RegionKind.GLOW)
    blurred_loss, dimmed_loss = _make_loss_column(RegionKind.BLURRED), _make_loss_column(RegionKind.DIMMED)
    starless_loss = _make_loss_column(RegionKind.STARLESS)

    level_e = Column("background.level_e")
    noise_e = Column("background.noise_e", is_positive=True)
    level_without_stars_e = Column("background.level_without_stars_e")
    speckled_fraction = Column("background.speckled_fraction")
    crowding = Column("background.crowding")
    dark_level_e = Column("background.dark_level_e", is_positive=True)
    moon_ratio = Column("background.moon_ratio", is_positive=True)
    sun_altitude_deg = Column("background.sun_altitude_deg")
    is_level_known = Column("background.is_level_known")
    shows_sky = Column("background.shows_sky")
    includes_offset = Column("background.includes_offset")
    floor_e = Column("background.structure.floor_e", is_positive=True)
    excess_e = Column("background.structure.excess_e")
    ceiling_e = Column("background.structure.ceiling_e")
    deficit = Column("background.structure.deficit")
    dark_fraction = Column("background.structure.dark_fraction")

    def __init__(self, records: Iterable[Features], units: Units | None = None) -> None:
        ordered = sorted(records, key=attrgetter("position"))
        if units and set(map(_read_units, ordered)) != {units}:
            ordered = [convert_features(record, units) for record in ordered]
        if fixed := find_fixed_systems(ordered):
            ordered = [
                _leave_out_sources(one) if one.photometry and one.photometry.system in fixed else one for one in ordered
            ]
        self.kinds = decide_kinds(ordered)
        self._read(distrust_wrong_clocks(list(map(conform_to_kind, ordered, self.kinds))))
        self.is_speckled = self._find_speckled()
        self._is_mislabelled = self._find_mislabelled()
        self.filter_step_mag = self._find_filter_steps()

        is_starless = (self.n_stars + self.n_star_like + self.has_rings + self.has_trails) == 0
        is_lost = (
            self._find_dimmed() | self._find_remains(~is_starless) | (is_starless & (self.n_sources < FEW_SOURCES))
        )
        self.has_lost_light: Mask = is_lost & (self.has_trails == 0)
        self.is_valid: Mask = (
            ~self.has_lost_light
            & ~is_starless
            & (self.is_routine == 1)
            & (self.has_wrong_filter == 0)
            & ~self._is_mislabelled
            & ~self.is_speckled
        )

        self.is_too_sharp = self._find_too_sharp() & (self.has_trails == 0)
        self.is_valid &= ~self.is_too_sharp
        has_false_stars = self.has_lost_light | self.is_too_sharp
        if has_false_stars.any():
            pairs = zip(self.records, has_false_stars.tolist(), strict=True)
            self._read([_leave_out_stars(record) if is_false else record for record, is_false in pairs])

    def _read(self, records: list[Features]) -> None:
        self.records = records
        self.columns = list(np.array(list(map(_read_row, records))).reshape(-1, len(_READERS)).T)

    def _find_speckled(self) -> Mask:
        is_speckled = self.speckled_fraction > find_speckle_limit(0.0)
        for index in np.flatnonzero(is_speckled):
            is_alike = (self.configuration == self.configuration[index]) & (self.corrections == self.corrections[index])
            is_alike &= (self.exposure_time_s == self.exposure_time_s[index]) & (self.day_obs == self.day_obs[index])
            is_as_sensitive = is_alike & (self.noise_e < MAX_NOISE_RATIO * self.noise_e[index])
            lowest = find_quantile(self.speckled_fraction[is_as_sensitive], 0.0)
            is_speckled[index] = self.speckled_fraction[index] > find_speckle_limit(lowest)
        return is_speckled

    def _find_mislabelled(self) -> Mask:
        """Return the first exposures of fields that are far brighter than those which follow at once, and are steady.

        Cloud neither comes in one step nor stays constant, and it does not dim the sky exactly as much as the stars.
        """
        is_mislabelled = np.zeros(len(self.records), dtype=np.bool_)
        for system in set(self.system[self.dimming_mag > MIN_OTHER_FILTER_MAG].tolist()) - {CATALOGUE_SYSTEM}:
            rows = np.flatnonzero(self.system == system)
            first, following = rows[0], rows[1 : N_LASTING_EXPOSURES + 1]
            if self.is_tied[first] or not self.dimming_mag[rows[1:]].min() > MIN_OTHER_FILTER_MAG:
                continue

            following = following[[self.records[row].day_obs == self.records[first].day_obs for row in following]]
            dimming_mag = self.dimming_mag[following]
            is_steady = len(following) >= MIN_BASELINE_EXPOSURES and np.ptp(dimming_mag) < CLEAR_WIDTH_MAG

            sky_rate = np.where(self.includes_offset == 1, math.nan, self.sky_e / self.exposure_time_s)
            sky_mag = 2.5 * np.log10(sky_rate[first] / sky_rate[following])
            is_scaled = len(following) > 0 and (np.abs(sky_mag - dimming_mag) < CLEAR_WIDTH_MAG).all()
            is_mislabelled[first] = is_steady or is_scaled
        return is_mislabelled

    def _find_filter_steps(self) -> Array:
        steps_mag = np.zeros(len(self.records))
        is_unnamed = (self.has_filter_name == 0) & np.isfinite(self.dimming_mag) & ~self._is_mislabelled
        if len(set(self.day_obs[is_unnamed].tolist())) < 2:
            return steps_mag

        sky_mag = -2.5 * np.log10(self.noise_e**2 / self.exposure_time_s)
        sky_rate = (
            np.where((self.includes_offset == 0) & (self.level_e > 0), self.sky_e, math.nan) / self.exposure_time_s
        )
        moonless_sky_mag = -2.5 * np.log10(sky_rate / self.moon_ratio)
        for system in set(self.system[is_unnamed].tolist()) - {CATALOGUE_SYSTEM}:
            rows = is_unnamed & (self.system == system)
            columns = (self.day_obs, self.begin_s, self.dimming_mag, self.dimming_error_mag, sky_mag, moonless_sky_mag)
            steps_mag[rows] = find_filter_steps(FluxSeries(*(column[rows] for column in columns)))
        return steps_mag

    def share_reference(self, index: int) -> Mask:
        """Return the rows whose fluxes can be compared with those of one row."""
        return np.asarray((self.system == self.system[index]) & (self.filter_step_mag == self.filter_step_mag[index]))

    def _find_dimmed(self) -> Mask:
        """Return the rows whose stars are more than `LOST_LIGHT_MAG` fainter than under a clear sky."""
        is_dimmed = self.dimming_mag > min(0.0, find_quantile(self.dimming_mag, 0.0)) + LOST_LIGHT_MAG
        suspects = {
            (self.system[index], self.filter_step_mag[index]): int(index) for index in np.flatnonzero(is_dimmed)
        }
        for index in suspects.values():
            rows = self.share_reference(index)
            is_dimmed[rows] = self.dimming_mag[rows] > self._find_clear_dimming(index) + LOST_LIGHT_MAG
        return is_dimmed

    def _find_clear_dimming(self, index: int) -> float:
        if self.system[index] == CATALOGUE_SYSTEM:
            return 0.0
        rows = self.share_reference(index) & ~self._is_mislabelled
        clear = find_clear_level(self.dimming_mag[rows], self.dimming_error_mag[rows])
        return clear.value if clear else 0.0

    def measure_extinction(self, index: int) -> float:
        """Return roughly how much fainter the stars of a row are than under a clear sky [mag]."""
        return float(self.dimming_mag[index]) - self._find_clear_dimming(index)

    def _find_too_sharp(self) -> Mask:
        """Return the rows whose sources may be hits, match no other exposure, and are far sharper than all matched stars."""
        is_narrow = self.fwhm_px < np.where(self.may_be_hits == 1, MAX_ROUGH_STAR_PX, MAX_HIT_FWHM_PX)
        is_suspect: Mask = is_narrow & (self.has_doubtful_psf == 1) & (self.is_for_focus == 0)
        if not is_suspect.any():
            return is_suspect

        sharpest = find_quantile(self.fwhm[(self.is_tied == 1) & (self.is_out_of_focus == 0)], 0.0)
        return is_suspect & ~self._is_matched & (self.fwhm < MIN_SHARPNESS_RATIO * sharpest)

    @property
    def _is_matched(self) -> Mask:
        """The rows whose stars are those of the catalogue or of another row, which may be a later one."""
        return np.isin(self.system, self.system[self.is_tied == 1])

    def _find_remains(self, rows: Mask) -> Mask:
        """Return those rows that have only a few unmatched sources, although no blur hides the stars of their field."""
        has_few: Mask = rows & ~self._is_matched & (self.n_stars < FEW_SOURCES)
        has_few &= self.n_stars < LOST_STAR_FRACTION * find_quantile(self.n_stars, 1.0)
        for index in np.flatnonzero(has_few):
            field = rows & (self.configuration == self.configuration[index])
            field[field] = list(map(self.records[index].is_as_deep_in_field, self.select(field)))
            n_usual, size = find_quantile(self.n_stars[field], 0.75), find_median(self.star_size[field & ~has_few])
            is_sparse = n_usual >= MIN_USUAL_STARS and self.n_stars[index] < LOST_STAR_FRACTION * n_usual
            has_like_rings = self.has_rings[index] and self.has_rings[field & ~has_few].any()
            has_usual_rings = has_like_rings and self.n_sources[index] >= LOST_STAR_FRACTION * n_usual
            has_few[index] = (
                is_sparse and not has_usual_rings and not self.star_size[index] > MAX_GOOD_FWHM_RATIO * size
            )
        return has_few

    @cached_property
    def rows_by_configuration(self) -> dict[tuple[str, str], Mask]:
        """The rows of each filter and readout mode."""
        numbers, firsts = np.unique(self.configuration, return_index=True)
        return {
            self.records[first].setup.configuration: self.configuration == number
            for number, first in zip(numbers, firsts, strict=True)
        }

    def where(self, condition: Callable[[Features], object]) -> Mask:
        """Return the rows whose features meet a condition."""
        return np.array([bool(condition(record)) for record in self.records], dtype=np.bool_)

    def select(self, rows: Mask) -> list[Features]:
        """Return the features of some rows."""
        return [self.records[index] for index in np.flatnonzero(rows).tolist()]

    @property
    def sky_e(self) -> Array:
        """The level of the background where it is that of the sky, and not the wandering of the bias."""
        return np.where(self.shows_sky == 1, self.level_e, math.nan)
