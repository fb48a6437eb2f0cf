"""Decide for each series what its images show: stars, spectra, or an object that the telescope follows.

One image only casts a vote. Thick cloud leaves nothing but the pattern of the sensor, which can look like a spectrum, and
the lines of an arc can look like doubled stars. An exposure that departs from its series has lost something, and is graded
for that loss. A *series* is the exposures of one night with the same target, length, filter and readout mode.
"""

from collections import Counter
from collections.abc import Callable, Hashable, Sequence
from enum import Enum, auto
from typing import NamedTuple

from payloads.verdict.estimators import MIN_BASELINE_EXPOSURES
from payloads.verdict.features.models import Features
from payloads.verdict.identity_cache import cache_by_identity
from payloads.verdict.star_shapes import has_rings, has_trails
from rapid.base.runtime.iterables import group_by

FEW_SOURCES = 12
"""Number of sources that dust, hot pixels or the pieces of a spectrum can give."""
MAX_ROUND_ELLIPTICITY = 0.35
"""Ellipticity up to which sources cannot be the lines of a spectrum."""


class ImageKind(Enum):
    """What the images of a series show."""

    STARS = auto()
    SPECTRA = auto()
    TRACKED_OBJECT = auto()


class _Vote(Enum):
    """What one image shows. Rings, trails and elongated spots may be stars, or the lines of an arc."""

    ROUND_STARS = auto()
    MISSHAPEN_STARS = auto()
    SOURCE_AMONG_TRAILS = auto()
    SPECTRUM = auto()
    TOO_LITTLE = auto()


class _Ballot(NamedTuple):
    """The vote of an exposure, and the groups in which it counts."""

    vote: _Vote
    series: Hashable
    setup: Hashable


def _has_round_stars(record: Features) -> bool:
    ellipticity = record.psf.ellipticity if record.psf else None
    is_elongated = ellipticity is not None and ellipticity.value > MAX_ROUND_ELLIPTICITY
    return record.has_certain_stars and not (is_elongated or has_rings(record))


def _vote(record: Features) -> _Vote:
    psf, sources = record.psf, record.sources
    if record.is_spectrum and record.spectrum is None:
        return _Vote.SPECTRUM
    if sources is None or record.spectrum is not None:  # If its pipeline measures spectra, there is nothing to decide.
        return _Vote.TOO_LITTLE
    if has_trails(record):
        return _Vote.SOURCE_AMONG_TRAILS if sources.n_untrailed else _Vote.MISSHAPEN_STARS

    are_certain = psf is not None and psf.is_certain and not psf.may_be_hits
    if are_certain and (sources.is_recognised or sources.n_stars >= FEW_SOURCES):
        return _Vote.ROUND_STARS if _has_round_stars(record) else _Vote.MISSHAPEN_STARS
    return _Vote.MISSHAPEN_STARS if has_rings(record) else _Vote.TOO_LITTLE


@cache_by_identity
def _read_ballot(record: Features) -> _Ballot:
    setup = record.day_obs, record.setup.configuration
    return _Ballot(_vote(record), (setup, record.setup.target, record.setup.exposure_time_s), setup)


def _count_votes(ballots: Sequence[_Ballot], key: Callable[[_Ballot], Hashable]) -> dict[Hashable, Counter[_Vote]]:
    return {name: Counter(ballot.vote for ballot in group) for name, group in group_by(ballots, key).items()}


def _elect(series: Counter[_Vote], setup: Counter[_Vote]) -> ImageKind | None:
    """Return the kind of a series. A spectrograph never shows round stars, so one such vote outweighs the others.

    Arcs have their own target and length. So all exposures with the setup decide on a series that is in doubt.
    """
    n_tracked = series[_Vote.SOURCE_AMONG_TRAILS]
    if n_tracked >= MIN_BASELINE_EXPOSURES and 2 * n_tracked > series.total():
        return ImageKind.TRACKED_OBJECT
    if series[_Vote.ROUND_STARS]:
        return ImageKind.STARS

    n_stars = setup[_Vote.ROUND_STARS] + setup[_Vote.MISSHAPEN_STARS] + setup[_Vote.SOURCE_AMONG_TRAILS]
    has_only_spectra = series[_Vote.SPECTRUM] and not series[_Vote.MISSHAPEN_STARS] + n_tracked
    if has_only_spectra or setup[_Vote.SPECTRUM] >= max(n_stars, 1):
        return ImageKind.SPECTRA
    return ImageKind.STARS if setup[_Vote.ROUND_STARS] or series[_Vote.SPECTRUM] else None


def decide_kinds(records: Sequence[Features]) -> list[ImageKind | None]:
    """Return the kind of the series of each exposure; None where no exposure shows it."""
    ballots = list(map(_read_ballot, records))
    by_series = _count_votes(ballots, lambda ballot: ballot.series)
    by_setup = _count_votes(ballots, lambda ballot: ballot.setup)
    setups = {ballot.series: ballot.setup for ballot in ballots}
    kinds = {series: _elect(by_series[series], by_setup[setup]) for series, setup in setups.items()}
    return [kinds[ballot.series] for ballot in ballots]


def conform_to_kind(record: Features, kind: ImageKind | None) -> Features:
    """Return the features of an exposure as those of an image of its series' kind."""
    if record.spectrum is not None or record.sources is None:
        return record
    if kind is ImageKind.SPECTRA and (record.is_spectrum or not _has_round_stars(record)):
        return _as_spectrum(record)
    if kind is ImageKind.TRACKED_OBJECT:
        return _as_tracked_object(record)
    return _as_stars(record) if record.is_spectrum else record


@cache_by_identity
def _as_stars(record: Features) -> Features:
    return record.model_copy(update={"is_spectrum": False})


@cache_by_identity
def _as_tracked_object(record: Features) -> Features:
    setup = record.setup.model_copy(update={"is_moving_target": True})
    return record.model_copy(update={"is_spectrum": False, "setup": setup})


@cache_by_identity
def _as_spectrum(record: Features) -> Features:
    """Return a record without what was measured as if on a field of stars. A blank one keeps its lack of sources."""
    is_blank = record.sources is not None and record.sources.is_blank and not record.is_spectrum
    unmeasured = dict.fromkeys(("psf", "photometry", "background"))
    sources = record.sources if is_blank else None
    return record.model_copy(update={**unmeasured, "is_spectrum": True, "sources": sources, "regions": {}})
