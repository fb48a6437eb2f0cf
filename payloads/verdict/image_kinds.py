"""Decide for each series what its images show: stars, spectra, flats, darks, or an object that the telescope follows.

One image only casts a vote. Thick cloud leaves nothing but the pattern of the sensor, which can look like a spectrum, and
the lines of an arc can look like doubled stars. An exposure that departs from its series has lost something, and is graded
for that loss. A *series* is the exposures of one night with the same target, length, filter and readout mode.
"""

from collections import Counter
from collections.abc import Callable, Hashable, Sequence
from enum import Enum, IntEnum, auto
from typing import NamedTuple

from payloads.gaussian import MAX_HIT_FWHM_PX
from payloads.quality.area_grid import MIN_SCENERY_FRACTION
from payloads.verdict.estimators import MIN_BASELINE_EXPOSURES
from payloads.verdict.features.groups.stars import SourceFeatures
from payloads.verdict.features.models import Features
from payloads.verdict.identity_cache import cache_by_identity
from payloads.verdict.star_shapes import has_rings, has_trails
from rapid.base.runtime.iterables import group_by
from rapid.definitions.exposure.models import ImageType

FEW_SOURCES = 12
"""Number of sources that dust, hot pixels or the pieces of a spectrum can give."""
MAX_ROUND_ELLIPTICITY = 0.35
"""Ellipticity up to which sources cannot be the lines of a spectrum."""
FLAT_LEVEL_E, FLAT_SIGNAL_TO_NOISE = 4000.0, 20.0
"""Minimum level of a flat, absolute and relative to the scatter of its pixels."""
MAX_FLAT_DETECTIONS = 30
"""Number of detections per CCD above which an image shows more than the dust and defects of a flat."""


class ImageKind(Enum):
    """What the images of a series show.

    A series ``AMONG_SPECTRA`` is from a spectrograph, but has no recognised spectrum itself. It may show faint lines.
    A series of ``DARKS`` has no image type, and shows nothing but warm pixels and hits. Thick cloud can look the same.
    """

    STARS = auto()
    SPECTRA = auto()
    AMONG_SPECTRA = auto()
    FLATS = auto()
    DARKS = auto()
    TRACKED_OBJECT = auto()


class _Vote(IntEnum):
    """What one image shows. Rings, trails and elongated spots may be stars, or the lines of an arc."""

    ROUND_STARS = auto()
    MISSHAPEN_STARS = auto()
    SOURCE_AMONG_TRAILS = auto()
    SPECTRUM = auto()
    FLAT = auto()
    DARK = auto()
    TOO_LITTLE = auto()


class _Ballot(NamedTuple):
    """The vote of an exposure, and the groups in which it counts."""

    vote: _Vote
    may_be_dark: bool
    series: Hashable
    setup: Hashable
    night: int


def _has_round_stars(record: Features) -> bool:
    ellipticity = record.psf.ellipticity if record.psf else None
    is_elongated = ellipticity is not None and ellipticity.value > MAX_ROUND_ELLIPTICITY
    return record.has_certain_stars and not (is_elongated or has_rings(record))


def is_lit_like_flat(record: Features) -> bool:
    """Return whether an image is as bright as a flat."""
    sky = record.background
    return sky is not None and sky.level_e >= max(FLAT_LEVEL_E, FLAT_SIGNAL_TO_NOISE * (sky.noise_e or 0.0))


def _is_smooth(record: Features) -> bool:
    if (sources := record.sources) is None or sources.n_stars or sources.extended_fraction >= MIN_SCENERY_FRACTION:
        return False
    has_shapes = max(sources.ring_fraction, sources.trail_fraction, sources.displaced_fraction) > 0
    return not has_shapes and sources.n_sources <= MAX_FLAT_DETECTIONS * record.electronics.n_results


def _may_be_dark(record: Features) -> bool:
    """Return whether an image has no type, many warm pixels, and no source that is wider than a hit or known."""
    psf, sources, sky = record.psf, record.sources, record.background
    if record.setup.image_type != ImageType.UNKNOWN or sources is None or sky is None or not sky.speckled_fraction:
        return False
    has_shapes = has_rings(record) or has_trails(record) or sources.extended_fraction >= MIN_SCENERY_FRACTION
    are_hits = psf is None or psf.fwhm_px < MAX_HIT_FWHM_PX or record.may_show_only_hits
    return are_hits and not (has_shapes or sources.is_recognised or record.is_spectrum)


def _vote(record: Features) -> _Vote:
    psf, sources = record.psf, record.sources
    if record.is_spectrum and record.spectrum is None:
        return _Vote.SPECTRUM
    if sources is None or record.spectrum is not None:  # If its pipeline measures spectra, there is nothing to decide.
        return _Vote.TOO_LITTLE
    if is_lit_like_flat(record) and _is_smooth(record):
        return _Vote.FLAT
    if has_trails(record):
        return _Vote.SOURCE_AMONG_TRAILS if sources.n_untrailed else _Vote.MISSHAPEN_STARS

    are_certain = psf is not None and psf.is_certain and not psf.may_be_hits
    if are_certain and (sources.is_recognised or sources.n_stars >= FEW_SOURCES):
        return _Vote.ROUND_STARS if _has_round_stars(record) else _Vote.MISSHAPEN_STARS
    return _Vote.MISSHAPEN_STARS if has_rings(record) else _Vote.TOO_LITTLE


@cache_by_identity
def _read_ballot(record: Features) -> _Ballot:
    setup = record.day_obs, record.setup.configuration
    series = setup, record.setup.target, record.setup.exposure_time_s
    return _Ballot(_vote(record), _may_be_dark(record), series, setup, record.day_obs)


def _count_votes(ballots: Sequence[_Ballot], key: Callable[[_Ballot], Hashable]) -> dict[Hashable, Counter[_Vote]]:
    return {name: _count_group(group) for name, group in group_by(ballots, key).items()}


def _count_group(ballots: Sequence[_Ballot]) -> Counter[_Vote]:
    """Return the votes of a group. Clusters of warm pixels can pass for sharp stars, but only stars recur."""
    if len(ballots) > 1 and all(ballot.may_be_dark for ballot in ballots):
        return Counter({_Vote.DARK: len(ballots)})
    return Counter(ballot.vote for ballot in ballots)


def _count_stars(votes: Counter[_Vote]) -> int:
    return votes[_Vote.ROUND_STARS] + votes[_Vote.MISSHAPEN_STARS] + votes[_Vote.SOURCE_AMONG_TRAILS]


def _has_mostly_spectra(votes: Counter[_Vote]) -> bool:
    return votes[_Vote.SPECTRUM] >= max(_count_stars(votes), 1)


def _elect(series: Counter[_Vote], setup: Counter[_Vote], night: Counter[_Vote]) -> ImageKind | None:
    """Return the kind of a series. Neither a spectrograph nor a flat shows round stars, so one such vote outweighs all.

    Arcs have their own target and length, and often their own window. So all exposures with the setup decide on a series
    that is in doubt, and those of the whole night if none of them shows round stars.
    """
    n_tracked = series[_Vote.SOURCE_AMONG_TRAILS]
    if n_tracked >= MIN_BASELINE_EXPOSURES and 2 * n_tracked > series.total():
        return ImageKind.TRACKED_OBJECT
    if (series[_Vote.DARK] or setup[_Vote.DARK]) and not night[_Vote.SPECTRUM]:
        return ImageKind.DARKS
    if series[_Vote.ROUND_STARS]:
        return ImageKind.STARS

    has_only_spectra = series[_Vote.SPECTRUM] and not _count_stars(series)
    if has_only_spectra or _has_mostly_spectra(setup) or (_has_mostly_spectra(night) and not night[_Vote.ROUND_STARS]):
        return ImageKind.SPECTRA if series[_Vote.SPECTRUM] else ImageKind.AMONG_SPECTRA
    if series[_Vote.FLAT] > _count_stars(series) + series[_Vote.SPECTRUM]:
        return ImageKind.FLATS
    return ImageKind.STARS if setup[_Vote.ROUND_STARS] or series[_Vote.SPECTRUM] else None


def decide_kinds(records: Sequence[Features]) -> list[ImageKind | None]:
    """Return the kind of the series of each exposure; None where no exposure shows it."""
    ballots = list(map(_read_ballot, records))
    by_series = _count_votes(ballots, lambda ballot: ballot.series)
    by_setup = _count_votes(ballots, lambda ballot: ballot.setup)
    by_night = _count_votes(ballots, lambda ballot: ballot.night)
    kinds = {
        series: _elect(by_series[series], by_setup[ballot.setup], by_night[ballot.night])
        for series, ballot in {ballot.series: ballot for ballot in ballots}.items()
    }
    return [kinds[ballot.series] for ballot in ballots]


def conform_to_kind(record: Features, kind: ImageKind | None) -> Features:
    """Return the features of an exposure as those of an image of its series' kind."""
    if record.spectrum is not None or record.sources is None:
        return record
    if kind is ImageKind.SPECTRA and (record.is_spectrum or not _has_round_stars(record)):
        return _as_spectrum(record)
    if kind is ImageKind.AMONG_SPECTRA and not _has_round_stars(record):
        return _as_unmeasured(record)
    if kind is ImageKind.DARKS:
        return _as_dark(record)
    if kind is ImageKind.TRACKED_OBJECT:
        return _as_tracked_object(record)
    return _as_stars(record) if record.is_spectrum else record


@cache_by_identity
def _as_stars(record: Features) -> Features:
    return record.model_copy(update={"is_spectrum": False})


@cache_by_identity
def _as_dark(record: Features) -> Features:
    sources = SourceFeatures(n_sources=0, n_stars=0)
    return record.model_copy(update={"sources": sources, "psf": None, "photometry": None, "regions": {}})


@cache_by_identity
def _as_tracked_object(record: Features) -> Features:
    setup = record.setup.model_copy(update={"is_moving_target": True})
    return record.model_copy(update={"is_spectrum": False, "setup": setup})


@cache_by_identity
def _as_unmeasured(record: Features) -> Features:
    """Return a record of a spectrograph without what was measured as if on a field of stars."""
    unmeasured = dict.fromkeys(("psf", "photometry", "background", "sources"))
    return record.model_copy(update={**unmeasured, "is_spectrum": True, "regions": {}})


@cache_by_identity
def _as_spectrum(record: Features) -> Features:
    """Return a record of a series of spectra. A blank one has lost its spectrum, so it keeps its lack of sources."""
    is_blank = record.sources is not None and record.sources.is_blank and not record.is_spectrum
    return _as_unmeasured(record).model_copy(update={"sources": record.sources if is_blank else None})
