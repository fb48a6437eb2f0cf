"""Find the sequences among calibration exposures whose camera software writes no GROUPID header keyword.

A session is a period of a night without a sky image and without a long break. Its exposures of one type and readout mode
(and of one filter, for flats) form a sequence, in whichever order the types were taken. A sequence is complete when
another exposure has followed it, or when the next one is overdue. The functions are pure.
"""

from collections.abc import Collection, Iterable, Iterator
from datetime import UTC, datetime, timedelta

from payloads.measured import as_finite_float
from rapid.definitions.calib_kinds import kinds_built_after
from rapid.definitions.exposure.calib_keys import calib_key
from rapid.definitions.exposure.models import ImageType
from rapid.head.calibs.decide import CalibSequence
from rapid.stores.results.models import ExposureSummary

CALIBRATION_IMAGE_TYPES = frozenset({ImageType.BIAS.value, ImageType.DARK.value, ImageType.FLAT.value})

MIN_UNGROUPED_EXPOSURES = 3
"""Minimum number of exposures in a sequence. If only two disagree, the outlier cannot be identified."""

MAX_LEVEL_RATIO = 1.75
"""Maximum ratio between the levels of flats that are combined. They have equal weights, so faint ones add noise."""

MIN_DARK_TIME_FRACTION = 0.2
"""Minimum ratio of the exposure time of new darks to that of the darks that they replace.

Shorter darks are assumed to be flat darks, which are taken to calibrate flats and not sky images.
"""

SETTLING_TIME = timedelta(seconds=8)
"""Time after the last result of a sequence during which further results are awaited."""

MAX_SESSION_GAP = timedelta(hours=1)
"""A longer time without calibration exposures ends a session."""


def find_ungrouped_sequences(
    summaries: Iterable[ExposureSummary],
    *,
    now: datetime,
    timed_out_exposures: Collection[int] = (),
    day_start_offset: timedelta | None = None,
) -> list[CalibSequence]:
    """Return a night's sequences, complete or not, among the exposures whose headers announce no sequence length.

    Parameters
    ----------
    summaries
        Newest summaries of the whole night, in any order.
    now
        The current time [UTC].
    timed_out_exposures
        Exposures whose missing detectors are no longer awaited.
    day_start_offset
        Time from midnight UTC to the start of the observing day. With it, the night's first calib of each kind, and its
        longest dark, are valid for the whole night: many observers take flats at dusk, and biases and darks at dawn.
    """
    chronological = _sort_by_time(summaries)
    calib_sequences: list[CalibSequence] = []
    longest_dark_time: dict[tuple[str, str], timedelta] = {}
    for session in _split_sessions(chronological):
        session_start = session[0].metadata.begin
        for (kind, key, _), sequence in _group_by_kind(session).items():
            selected = _drop_failed(_select_longest(sequence) if kind == ImageType.DARK.value else sequence)
            selected = _select_similar_levels(selected) if kind == ImageType.FLAT.value else selected
            if len(selected) < MIN_UNGROUPED_EXPOSURES:
                continue
            # Darks for flats are often taken at dusk, and the long ones at dawn.
            dark_time = _exposure_time(selected[0]) if kind == ImageType.DARK.value else timedelta()
            if dark_time < MIN_DARK_TIME_FRACTION * longest_dark_time.get((kind, key), dark_time):
                continue
            is_valid_all_night = (kind, key) not in longest_dark_time or 0.9 * dark_time > longest_dark_time[kind, key]
            if is_valid_all_night:
                longest_dark_time[kind, key] = dark_time
            n_earlier = sum((item.image_type, item.calib_key) == (kind, key) for item in calib_sequences)
            has_ended = all(item.exposure in timed_out_exposures or item.has_ended for item in sequence)
            calib_sequences.extend(
                CalibSequence(
                    image_type=kind,
                    group_id="",
                    physical_filter=selected[0].metadata.physical_filter if kind == ImageType.FLAT.value else None,
                    calib_key=key,
                    exposure_ids=tuple(item.exposure for item in selected),
                    is_complete=has_ended
                    and _has_ended(sequence, is_followed=sequence[-1] is not chronological[-1], now=now),
                    valid_from=_start_of_day(session_start, day_start_offset, n_earlier)
                    if is_valid_all_night
                    else session_start,
                    kind=built_kind,
                )
                for built_kind in kinds_built_after(kind)
            )
    return calib_sequences


def _start_of_day(moment: datetime | None, day_start_offset: timedelta | None, n_earlier: int) -> datetime | None:
    """Return the start of the observing day that contains a time, plus one second for each earlier calib of its kind.

    The offset gives the later calib the later start of validity, whichever of the builds finishes first.
    """
    if moment is None or day_start_offset is None:
        return moment
    offset = timedelta(
        minutes=day_start_offset // timedelta(minutes=1)
    )  # whole minutes: the time is in the calib's name
    return (moment - offset).replace(hour=0, minute=0, second=0, microsecond=0) + offset + timedelta(seconds=n_earlier)


def _sort_by_time(summaries: Iterable[ExposureSummary]) -> list[ExposureSummary]:
    """Return one summary of each exposure, sorted by start time, because sequence numbers may restart."""
    by_exposure: dict[int, ExposureSummary] = {}
    for summary in summaries:
        if summary.pipeline.startswith("build_"):
            continue
        if summary.exposure not in by_exposure or summary.pipeline == summary.image_type:
            by_exposure[summary.exposure] = summary
    return sorted(by_exposure.values(), key=lambda summary: (str(summary.info.get("begin") or ""), summary.exposure))


def _split_sessions(chronological: Iterable[ExposureSummary]) -> Iterator[list[ExposureSummary]]:
    session: list[ExposureSummary] = []
    previous_end: datetime | None = None
    for summary in chronological:
        begin = summary.metadata.begin
        is_after_gap = begin is not None and previous_end is not None and begin - previous_end > MAX_SESSION_GAP
        if session and (is_after_gap or summary.image_type == ImageType.SCIENCE.value):
            yield session
            session = []
        if summary.image_type in CALIBRATION_IMAGE_TYPES and not _has_announced_length(summary):
            session.append(summary)
        previous_end = begin and begin + _exposure_time(summary)
    if session:
        yield session


def _has_announced_length(summary: ExposureSummary) -> bool:
    """Return whether the header gives the size of the exposure's group; `rapid.head.calibs.decide` handles these."""
    return bool(summary.metadata.group_id) and (summary.metadata.group_size or 0) > 0


def _group_by_kind(session: Iterable[ExposureSummary]) -> dict[tuple[str, str, str], list[ExposureSummary]]:
    """Group the exposures that can be combined, by image type, calib lookup key and readout mode."""
    by_kind: dict[tuple[str, str, str], list[ExposureSummary]] = {}
    for summary in session:
        kind = summary.image_type
        by_kind.setdefault((kind, calib_key(kind, summary.metadata), summary.metadata.readout_mode), []).append(summary)
    return by_kind


def _select_longest(darks: list[ExposureSummary]) -> list[ExposureSummary]:
    """Return the darks of the longest exposure time that has enough of them. Shorter ones would add only read noise."""
    for time in sorted(set(map(_exposure_time, darks)), reverse=True):
        similar = [summary for summary in darks if 0.9 * time <= _exposure_time(summary) <= time]
        if len(similar) >= MIN_UNGROUPED_EXPOSURES:
            return similar
    return darks


def _select_similar_levels(flats: list[ExposureSummary]) -> list[ExposureSummary]:
    """Return the subset of flats with similar levels that has the highest total signal.

    Levels differ within a sequence because twilight fades and because test flats are faint.
    """
    level_by_exposure = {
        summary.exposure: as_finite_float(summary.metrics.get("image_median_electron_median")) or 0.0
        for summary in flats
    }
    candidate_sets = [
        [
            summary
            for summary in flats
            if max_level / MAX_LEVEL_RATIO <= level_by_exposure[summary.exposure] <= max_level
        ]
        for max_level in level_by_exposure.values()
    ]
    large_sets = [similar for similar in candidate_sets if len(similar) >= MIN_UNGROUPED_EXPOSURES]
    return max(
        large_sets, key=lambda similar: sum(level_by_exposure[summary.exposure] for summary in similar), default=flats
    )


def _drop_failed(sequence: list[ExposureSummary]) -> list[ExposureSummary]:
    """Return the exposures that passed their verification, so that a flat without light cannot spoil the master.

    Verification compares an exposure with the certified calib. If most exposures fail, that calib is more likely out of
    date than they are bad, so all are returned.
    """
    passed = [summary for summary in sequence if summary.metrics.get("verify_outcome") != "fail"]
    return passed if len(passed) >= MIN_UNGROUPED_EXPOSURES and 2 * len(passed) > len(sequence) else sequence


def _has_ended(sequence: list[ExposureSummary], *, is_followed: bool, now: datetime) -> bool:
    """Return whether no further exposure of a sequence is expected."""
    last_summary_at = max((summary.gathered_at for summary in sequence if summary.gathered_at is not None), default=now)
    last_summary_at = last_summary_at.replace(tzinfo=last_summary_at.tzinfo or UTC)
    if now - last_summary_at < SETTLING_TIME:
        return False
    # For a live sequence, wait for the next exposure from the end of the last one. For archival raws that time is long
    # past, so only `SETTLING_TIME` applies.
    last_begin = sequence[-1].metadata.begin
    ended_at = (
        last_summary_at
        if last_begin is None
        else min(last_summary_at, last_begin.replace(tzinfo=UTC) + _exposure_time(sequence[-1]))
    )
    return is_followed or now - ended_at >= SETTLING_TIME + 1.5 * _exposure_time(sequence[-1])


def _exposure_time(summary: ExposureSummary) -> timedelta:
    return timedelta(seconds=summary.metadata.exposure_time_s or 0.0)
