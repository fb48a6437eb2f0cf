"""Decide when a calibration sequence is complete, and which calib to build next. Pure functions."""

from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime

from rapid.definitions.calib_kinds import calib_kind, kinds_built_after
from rapid.definitions.exposure.models import ImageType
from rapid.stores.results.models import ExposureSummary

SEQUENCE_TYPES = frozenset({ImageType.BIAS.value, ImageType.DARK.value, ImageType.FLAT.value, ImageType.SPOT.value})
"""Image types from which calibs are built."""

MIN_RAMP_EXPOSURE_TIMES = 4
"""Minimum number of exposure times, with two flats each, in a flat ramp (a photon transfer curve, for gains)."""

MIN_SEQUENCE_LENGTH = 2
"""Minimum number of exposures in a sequence. Outlier rejection and comparisons need more than one."""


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
        Only for exposures without a GROUPID: the start of the calib's validity [TAI]. It is the start of the calibration
        session or of the observing day, so that the calib also applies to exposures that were taken before it.
    is_master
        Whether its only exposure is a master that another program has combined.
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

    def __post_init__(self) -> None:
        if not self.kind:
            object.__setattr__(self, "kind", self.image_type)

    @property
    def key(self) -> tuple[str, int]:
        """Kind and last exposure, which identify the build."""
        return self.kind, self.exposure_ids[-1]


def _group_sequences(summaries: Iterable[ExposureSummary]) -> dict[tuple[str, str, str | None], list[ExposureSummary]]:
    """Return the calibration exposures of a night by type, GROUPID and filter, in order, each once."""
    sequences: dict[tuple[str, str, str | None], dict[int, ExposureSummary]] = {}
    for summary in sorted(summaries, key=lambda summary: summary.exposure):
        kind = summary.image_type
        pipelines = {"quicklook"} if kind == ImageType.SPOT.value else {kind}
        if kind not in SEQUENCE_TYPES or summary.pipeline not in pipelines:
            continue
        group_id = summary.metadata.group_id or ""
        if not group_id or summary.metadata.is_master:
            continue
        # The GROUPID header may differ for each image of a sequence; each group then has one exposure.
        filter_name = summary.metadata.physical_filter if kind in {"flat", "spot"} else None
        sequences.setdefault((kind, group_id, filter_name), {})[summary.exposure] = summary
    return {key: list(group.values()) for key, group in sequences.items()}


def _is_ramp(flats: Sequence[ExposureSummary]) -> bool:
    """Return whether flats form a ramp: several exposure times, each with a pair of flats."""
    n_flats_by_time = Counter(round(summary.metadata.exposure_time_s or 0.0, 3) for summary in flats)
    return sum(n >= MIN_SEQUENCE_LENGTH for n in n_flats_by_time.values()) >= MIN_RAMP_EXPOSURE_TIMES


def find_grouped_sequences(
    summaries: Iterable[ExposureSummary], *, timed_out_exposures: Collection[int] = ()
) -> list[CalibSequence]:
    """Return the possible builds from a night's calibration sequences, complete or not.

    A sequence has one GROUPID header value. It is complete when as many exposures as its MAXINDEX header announces have
    summaries in which every detector has a final state. An unreadable raw therefore does not prevent the calibs of the
    other detectors. Pairs of flats at several exposure times give linearity and gains, but no master flat. Spot exposures
    give crosstalk. The newest complete darks and the first complete flats after them give the defects.

    Parameters
    ----------
    summaries
        Newest summaries of the night's calibration exposures, in any order.
    timed_out_exposures
        Exposures whose missing detectors are no longer awaited.
    """
    sequences: list[CalibSequence] = []
    for (image_type, group_id, filter_name), sequence_summaries in _group_sequences(summaries).items():
        announced_size = max((summary.metadata.group_size or 0 for summary in sequence_summaries), default=0)
        has_ended = all(summary.exposure in timed_out_exposures or summary.has_ended for summary in sequence_summaries)
        is_complete = announced_size >= MIN_SEQUENCE_LENGTH and len(sequence_summaries) >= announced_size and has_ended
        kinds = kinds_built_after(
            "ramp" if image_type == ImageType.FLAT.value and _is_ramp(sequence_summaries) else image_type
        )
        sequences += [
            CalibSequence(
                image_type=image_type,
                group_id=group_id,
                physical_filter=filter_name,
                exposure_ids=tuple(summary.exposure for summary in sequence_summaries),
                is_complete=is_complete,
                kind=kind,
            )
            for kind in kinds
        ]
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
    complete_sequences = [sequence for sequence in sequences if sequence.is_complete]
    due_builds = []
    for sequence in complete_sequences:
        if sequence.key in is_finished_by_build:
            continue
        if any(exposure_id < sequence.exposure_ids[0] for exposure_id in exposures_without_summary):
            continue
        is_blocked = any(
            not is_finished_by_build.get(other.key, False)
            for other in complete_sequences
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
