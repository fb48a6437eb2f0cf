"""The measurements of several exposures as one table, with a column for each quantity and NaN for missing values.

Units and order are settled here, so that nothing above this module converts or sorts.
"""

import math
from collections.abc import Callable, Iterable
from operator import attrgetter

import numpy as np
from numpy.typing import NDArray

from payloads.verdict.features.models import Estimate, Features, RegionKind, Units
from payloads.verdict.features.units import convert_features
from payloads.verdict.identity_cache import cache_by_identity
from payloads.verdict.star_shapes import is_out_of_focus, read_round_kurtosis, read_star_size

Array = NDArray[np.float64]
Mask = NDArray[np.bool_]
Reader = Callable[[Features], Estimate | float | None]

MAX_DAMAGED_FRACTION, MAX_INTACT_STAR_LOSS = 0.1, 0.2
"""Saturated or empty fraction of the field, and loss from degraded stars, above which the photometry may be biased."""

_READERS: list[Reader] = []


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


def _read_blur_fraction(name: str) -> Reader:
    def read(record: Features) -> float | None:
        budget = record.psf.budget if record.psf else None
        return None if budget is None else budget.fraction(getattr(budget, name))

    return read


def _read_faded_loss(record: Features) -> float | None:
    faded, glow = record.photometry.faded if record.photometry else None, record.regions.get(RegionKind.GLOW)
    return None if faded is None else max(faded.loss.value, glow.star_loss if glow else 0.0)


def _is_damaged(record: Features) -> bool:
    regions = (record.regions.get(kind) for kind in (RegionKind.SATURATED, RegionKind.EMPTY))
    has_lost_pixels = sum(region.loss.value for region in regions if region) > MAX_DAMAGED_FRACTION
    return has_lost_pixels or record.star_loss > MAX_INTACT_STAR_LOSS


class ExposureTable:
    """Exposures of one camera in the order of their arrival, as they would have been measured in the same ``units``.

    `payloads.verdict.features.models` describes the quantities. A condition is 1 where it holds.
    """

    begin_s = Column(lambda record: record.setup.begin.timestamp() if record.setup.begin else None)
    exposure_time_s = Column("setup.exposure_time_s", is_positive=True)
    airmass = Column("setup.airmass", is_positive=True)
    zenith_factor = Column("setup.zenith_factor")
    monitor = Column("setup.monitor_arcsec", is_positive=True)
    is_for_focus = Column("setup.is_defocused")
    has_wrong_filter = Column("has_wrong_filter")
    is_damaged = Column(_is_damaged)

    fwhm = Column("psf.fwhm_arcsec", is_positive=True)
    remainder = Column("psf.budget.undiagnosed_fwhm", is_positive=True)
    ellipticity = Column("psf.ellipticity")
    kurtosis = Column("psf.kurtosis")
    round_kurtosis = Column(lambda record: read_round_kurtosis(record.psf))
    halo = Column("psf.halo")
    motion_fraction = Column(_read_blur_fraction("motion"))
    tilt_fraction = Column(_read_blur_fraction("tilt"))
    aberrations_fraction = Column(_read_blur_fraction("aberrations"))
    star_size = Column(read_star_size)
    is_out_of_focus = Column(is_out_of_focus)
    has_doubtful_psf = Column("has_doubtful_psf")

    n_ccds = Column("electronics.n_results", is_positive=True)
    n_sources = Column("sources.n_sources")
    n_stars = Column("sources.n_stars")
    n_star_like = Column("sources.n_star_like")
    n_known = Column("sources.n_known", is_positive=True)
    is_recognised = Column("sources.is_recognised")
    system = Column("photometry.system")
    dimming_mag = Column("photometry.dimming_mag")
    dimming_error_mag = Column("photometry.dimming_mag.error")
    faded_loss = Column(_read_faded_loss)

    level_e = Column("background.level_e")
    noise_e = Column("background.noise_e", is_positive=True)
    dark_level_e = Column("background.dark_level_e", is_positive=True)
    moon_ratio = Column("background.moon_ratio", is_positive=True)
    sun_altitude_deg = Column("background.sun_altitude_deg")
    shows_sky = Column("background.shows_sky")
    includes_offset = Column("background.includes_offset")
    floor_e = Column("background.structure.floor_e", is_positive=True)
    excess_e = Column("background.structure.excess_e")
    ceiling_e = Column("background.structure.ceiling_e")
    deficit = Column("background.structure.deficit")
    dark_fraction = Column("background.structure.dark_fraction")

    def __init__(self, records: Iterable[Features], units: Units) -> None:
        self.records = [convert_features(record, units) for record in sorted(records, key=attrgetter("position"))]
        self.columns = list(np.array(list(map(_read_row, self.records))).reshape(-1, len(_READERS)).T)

    def where(self, condition: Callable[[Features], object]) -> Mask:
        """Return the rows whose features meet a condition."""
        return np.array([bool(condition(record)) for record in self.records], dtype=np.bool_)

    def select(self, rows: Mask) -> list[Features]:
        """Return the features of some rows."""
        return [self.records[index] for index in np.flatnonzero(rows).tolist()]

    def read_region_loss(self, kind: RegionKind) -> Array:
        """Return the fraction of the effective exposure time that is lost to a kind of region."""
        losses = np.array(
            [record.regions[kind].loss.value if kind in record.regions else math.nan for record in self.records]
        )
        return np.where(np.isnan(losses) & (self.fwhm > 0), 0.0, losses)

    @property
    def is_valid(self) -> Mask:
        """The rows that can be compared with others: they are meant to be in focus, and have the filter of their header."""
        return np.asarray(self.is_for_focus + self.has_wrong_filter == 0)

    @property
    def sky_e(self) -> Array:
        """The level of the background where it is that of the sky, and not the wandering of the bias."""
        return np.where(self.shows_sky == 1, self.level_e, math.nan)
