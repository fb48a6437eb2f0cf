"""Decide when a calibration sequence is complete, and which calib to build next. Pure functions."""

from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from hashlib import blake2b
from itertools import zip_longest

from payloads.measured import get_number
from rapid.definitions.calib_kinds import calib_kind, kinds_built_after
from rapid.definitions.camera.purposes import Purpose
from rapid.definitions.exposure.models import ImageType
from rapid.head.calibs.open_sequences import find_end_time
from rapid.stores.results.models import ExposureSummary

SEQUENCE_TYPES = frozenset({ImageType.BIAS.value, ImageType.DARK.value, ImageType.FLAT.value, ImageType.SPOT.value})
"""Image types from which calibs are built."""

MIN_RAMP_EXPOSURE_TIMES = 4
"""Minimum number of exposure times, with two flats each, in a flat ramp (a photon transfer curve, for gains)."""

MIN_SEQUENCE_LENGTH = 2
"""Minimum number of exposures in a sequence. Outlier rejection and comparisons need more than one."""

SCRIPT_PAUSE = timedelta(seconds=60)
"""Time by which a script's next exposure may come later than any before. A transfer curve has times of 1 to 65 s."""

MAX_LAMP_CHANGE = 1.15
"""Largest ratio between the count rates of flats that a steady lamp and a nonlinear amplifier explain."""


@dataclass(frozen=True)
class CalibSequence:
    """Calibration exposures that were taken as one sequence.

    Attributes
    ----------
    exposure_ids
        Exposure ids, in order.
    is_complete
        Whether the sequence is complete: all its exposures have summaries in which every detector has a final state.
    kind
        The kind of calib to build from the sequence; defaults to the image type.
    calib_key
        Only for exposures without a GROUPID: the key (filter and readout mode) under which the calib is registered.
        See `rapid.definitions.exposure.calib_keys`.
    valid_from
        The start of the calib's validity [TAI], if it also applies to exposures that were taken before it. For exposures
        without a GROUPID, it is the start of the calibration session or of the observing day.
    is_master
        Whether its only exposure is a master that another program has combined.
    revisions
        The revision of each exposure's raws, with which its summary was made.
    limited_detectors
        The detectors that are excluded from some of its exposures, wholly or in part.
    ends_at
        If no header announces its length: the time from which no further exposure is expected [UTC].
    """

    image_type: str
    group_id: str
    physical_filter: str | None
    exposure_ids: tuple[int, ...]
    is_complete: bool
    kind: str = ""
    valid_from: datetime | None = None
    calib_key: str = ""
    is_master: bool = False
    ends_at: datetime | None = None
    revisions: tuple[int, ...] = ()
    limited_detectors: frozenset[int] = frozenset()

    def __post_init__(self) -> None:
        if not self.kind:
            object.__setattr__(self, "kind", self.image_type)

    @property
    def key(self) -> tuple[str, int]:
        """Kind and last exposure, which identify the build."""
        return self.kind, self.exposure_ids[-1]

    @property
    def signature(self) -> str:
        """A digest of its exposures and their revisions. A build that was enqueued with another one is out of date."""
        return make_digest(zip_longest(self.exposure_ids, self.revisions, fillvalue=0))


def make_digest(values: Iterable[object]) -> str:
    """Return a short text that stands for a set of values."""
    return blake2b(repr(sorted(map(str, values))).encode(), digest_size=8).hexdigest()


def has_announced_size(summary: ExposureSummary) -> bool:
    """Return whether the header says how many exposures the series has."""
    series = summary.series
    return series is not None and series.size is not None and not summary.metadata.is_master


def _get_filter(summary: ExposureSummary) -> str | None:
    return summary.metadata.physical_filter if summary.image_type in {"flat", "spot"} else None


def _group_sequences(summaries: Iterable[ExposureSummary]) -> list[list[ExposureSummary]]:
    """Return the calibration exposures of a night by type, series, filter and purpose, in order, each once."""
    sequences: dict[tuple[str, str, str | None, Purpose], dict[int, ExposureSummary]] = {}
    for summary in sorted(summaries, key=lambda summary: summary.exposure):
        kind = summary.image_type
        pipeline = "quicklook" if kind == ImageType.SPOT.value else kind
        if kind not in SEQUENCE_TYPES or summary.pipeline != pipeline or summary.metadata.is_master:
            continue
        if summary.series is not None and summary.purpose in {Purpose.CALIBRATION, Purpose.TRANSFER_CURVE}:
            key = kind, summary.series.name, _get_filter(summary), summary.purpose
            sequences.setdefault(key, {})[summary.exposure] = summary
    return [list(group.values()) for group in sequences.values()]


def _get_requested_time_s(flat: ExposureSummary) -> float:
    """Return the time that both flats of a pair share. The measured ones differ by a millisecond."""
    return round(get_number(flat.info, "requested_time_s") or flat.metadata.exposure_time_s or 0.0, 3)


def _is_ramp(flats: Sequence[ExposureSummary]) -> bool:
    """Return whether flats form a ramp: several exposure times, each with a pair of flats."""
    n_flats_by_time = Counter(map(_get_requested_time_s, flats))
    return sum(n >= MIN_SEQUENCE_LENGTH for n in n_flats_by_time.values()) >= MIN_RAMP_EXPOSURE_TIMES


def _has_steady_lamp(flats: Sequence[ExposureSummary]) -> bool:
    """Return whether the level grows with the time. Flats near the highest level are left out, as they may saturate."""
    levels = [get_number(flat.metrics, "image_median_electron_median") or 0.0 for flat in flats]
    rates = [
        level / time_s
        for level, time_s in zip(levels, map(_get_requested_time_s, flats), strict=True)
        if time_s and 0.0 < level < 0.75 * max(levels)
    ]
    return not rates or max(rates) <= MAX_LAMP_CHANGE * min(rates)


def _choose_kinds(members: Sequence[ExposureSummary]) -> list[str]:
    """Return the kinds of calibs that a sequence gives."""
    first = members[0]
    if first.image_type == ImageType.FLAT.value and _is_ramp(members):
        return [kind for kind in kinds_built_after("ramp") if kind != "linearity" or _has_steady_lamp(members)]
    return kinds_built_after(first.image_type) if first.purpose is Purpose.CALIBRATION else []


def _describe_builds(
    members: list[ExposureSummary], *, is_followed: bool, now: datetime, timed_out_exposures: Collection[int]
) -> list[CalibSequence]:
    """Return the possible builds from one sequence."""
    first = members[0]
    kinds = _choose_kinds(members)
    is_processed = all(summary.exposure in timed_out_exposures or summary.has_ended for summary in members)

    ends_at = None
    if announced_size := max(summary.series.size or 0 for summary in members if summary.series):
        is_over = len(members) >= announced_size
    elif len(members) >= MIN_SEQUENCE_LENGTH:
        ends_at = find_end_time(members, is_followed=is_followed, now=now, pause=SCRIPT_PAUSE)
        is_over = ends_at <= now
    else:
        is_over = False

    sequence = CalibSequence(
        image_type=first.image_type,
        group_id=first.series.name if first.series else "",
        physical_filter=_get_filter(first),
        exposure_ids=tuple(summary.exposure for summary in members),
        is_complete=is_over and is_processed,
        ends_at=ends_at,
    )
    return [replace(sequence, kind=kind) for kind in kinds]


def find_grouped_sequences(
    summaries: Sequence[ExposureSummary], *, now: datetime, timed_out_exposures: Collection[int] = ()
) -> list[CalibSequence]:
    """Return the possible builds from a night's calibration sequences, complete or not.

    A sequence is over when it has as many exposures as its headers announce. If they announce none, it is over when another
    exposure has followed, or when the next one is overdue. It is complete once every detector has a final state, so an
    unreadable raw does not prevent the calibs of the other detectors. Pairs of flats at several exposure times give
    linearity and gains, but no master flat. Spot exposures give crosstalk. The newest complete darks and the first complete
    flats after them give the defects.

    Parameters
    ----------
    summaries
        Newest summaries of the night's exposures, in any order.
    now
        The current time [UTC].
    timed_out_exposures
        Exposures whose missing detectors are no longer awaited.
    """
    graded_ids = {summary.exposure for summary in summaries if summary.verdict is not None}
    sequences: list[CalibSequence] = []
    for members in _group_sequences(summaries):
        is_followed = members[-1].exposure + 1 in graded_ids
        sequences += _describe_builds(
            members, is_followed=is_followed, now=now, timed_out_exposures=timed_out_exposures
        )
    darks = [group for group in sequences if group.kind == "dark" and group.is_complete]
    if darks:
        dark = max(darks, key=lambda group: group.exposure_ids[-1])
        flats = [
            candidate
            for candidate in sequences
            if candidate.kind == "flat" and candidate.is_complete and candidate.exposure_ids[0] > dark.exposure_ids[-1]
        ]
        if flats:
            flat = min(flats, key=lambda group: group.exposure_ids[-1])
            exposure_ids = dark.exposure_ids + flat.exposure_ids
            sequences += [
                replace(flat, exposure_ids=exposure_ids, kind=kind) for kind in kinds_built_after("darks_and_flats")
            ]
    return sequences


def choose_builds(
    sequences: Iterable[CalibSequence],
    is_finished_by_build: Mapping[tuple[str, int], bool],
    *,
    exposures_without_summary: Collection[int] = (),
) -> list[CalibSequence]:
    """Return the calibs to build now.

    Parameters
    ----------
    sequences
        The result of `find_grouped_sequences`.
    is_finished_by_build
        Whether each build that was already enqueued has finished, by its `CalibSequence.key`.
    exposures_without_summary
        Calibration exposures whose jobs are enqueued but that have no summary yet.

    Notes
    -----
    A dark waits for a bias build in progress, a flat for bias and dark, and so on (`CalibKind.needs`); otherwise it would be
    built without them. Because the newest exposures go first, a flat may be complete before the biases are processed.
    So a sequence also waits until earlier calibration exposures have summaries. This wait is limited, because every
    exposure gets a summary by its deadline at the latest.
    """
    sequences = list(sequences)
    complete_sequences = [sequence for sequence in sequences if sequence.is_complete]
    # In a backlog, a script's biases are processed after its flats, and so are the last to settle.
    settling = [
        sequence for sequence in sequences if sequence.ends_at and sequence.group_id and not sequence.is_complete
    ]
    due_builds = []
    for sequence in complete_sequences:
        if sequence.key in is_finished_by_build:
            continue
        # An exposure among those of a sequence of unknown length, or right after them, may belong to it.
        last_awaited = (
            sequence.exposure_ids[-1] + 1 if sequence.ends_at and sequence.group_id else sequence.exposure_ids[0] - 1
        )
        if any(exposure_id <= last_awaited for exposure_id in exposures_without_summary):
            continue
        is_blocked = any(
            not is_finished_by_build.get(other.key, False)
            for other in complete_sequences + settling
            if other.kind in calib_kind(sequence.kind).needs
            and (
                other.valid_from <= sequence.valid_from
                if other.valid_from and sequence.valid_from
                else other.exposure_ids[-1] <= sequence.exposure_ids[-1]
            )
        )
        if not is_blocked:
            due_builds.append(sequence)
    return due_builds
