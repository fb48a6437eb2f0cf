"""Find the sequences among calibration exposures whose camera software writes no GROUPID header keyword.

A session is a period of a night without a sky image and without a long break. Its exposures of one type and readout mode
form a sequence, in whichever order the types were taken. Darks must also agree in exposure time and temperature, and flats
in filter, telescope and rotator angle. A sequence is complete when another exposure has followed it, or when the next one is
overdue at its own pace. The functions are pure.
"""

from collections.abc import Callable, Collection, Hashable, Iterable, Iterator
from datetime import datetime, timedelta

from payloads.measured import get_number
from rapid.base.runtime.mappings import get_text
from rapid.definitions.calib_kinds import kinds_built_after
from rapid.definitions.camera.purposes import Purpose
from rapid.definitions.exposure.calib_conditions import (
    ROTATOR_TOLERANCE_DEG,
    TIME_TOLERANCE,
    CalibConditions,
    angle_between_deg,
)
from rapid.definitions.exposure.calib_keys import calib_key
from rapid.definitions.exposure.models import ImageType
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.head.calibs.decide import CalibSequence, has_announced_size
from rapid.head.calibs.open_sequences import find_end_time, get_exposure_time
from rapid.stores.results.models import ExposureSummary

CALIBRATION_IMAGE_TYPES = frozenset({ImageType.BIAS.value, ImageType.DARK.value, ImageType.FLAT.value})

MIN_UNGROUPED_EXPOSURES = 3
"""Minimum number of exposures in a sequence. If only two disagree, the outlier cannot be identified."""

MAX_LEVEL_RATIO = 1.75
"""Maximum ratio between the levels of flats that are combined. They have equal weights, so faint ones add noise."""

MAX_TEMPERATURE_GAP_C = 3.0
"""A larger gap between the sensor temperatures of darks separates them into sequences."""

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
        Time from midnight UTC to the start of the observing day. With it, the night's first calib of each series is valid
        for the whole night: many observers take flats at dusk, and biases and darks at dawn.
    """
    chronological = _sort_by_time(summaries)
    calib_sequences: list[CalibSequence] = []
    seen_series: set[tuple[str, str]] = set()
    for session in _split_sessions(chronological):
        session_start = session[0].metadata.begin
        for sequence in _split_session(session):
            selected = _select_inputs(sequence)
            if not selected:
                continue
            kind, metadata = selected[-1].image_type, selected[-1].metadata
            series = kind, CalibConditions.of(metadata).key(kind)
            valid_from = session_start if series in seen_series else _start_of_day(session_start, day_start_offset)
            seen_series.add(series)
            ends_at = find_end_time(sequence, is_followed=_is_followed(sequence, session, chronological[-1]), now=now)
            is_processed = all(item.exposure in timed_out_exposures or item.has_ended for item in sequence)
            calib_sequences.extend(
                CalibSequence(
                    image_type=kind,
                    group_id="",
                    physical_filter=metadata.physical_filter if kind == ImageType.FLAT.value else None,
                    calib_key=calib_key(kind, metadata),
                    exposure_ids=tuple(item.exposure for item in selected),
                    is_complete=is_processed and (metadata.is_master or ends_at <= now),
                    ends_at=ends_at,
                    valid_from=valid_from,
                    kind=built_kind,
                    is_master=metadata.is_master,
                )
                for built_kind in kinds_built_after(kind)
            )
    return calib_sequences


def _is_followed(sequence: list[ExposureSummary], session: list[ExposureSummary], newest: ExposureSummary) -> bool:
    """Return whether a later exposure shows that a sequence is over. One that takes turns with others may go on."""
    ids = [summary.exposure for summary in session]
    takes_turns = ids.index(sequence[-1].exposure) - ids.index(sequence[0].exposure) >= len(sequence)
    return newest is not (session[-1] if takes_turns else sequence[-1])


def _start_of_day(moment: datetime | None, day_start_offset: timedelta | None) -> datetime | None:
    """Return the start of the observing day that contains a time, in whole minutes because it is in the calib's name."""
    if moment is None or day_start_offset is None:
        return moment
    offset = timedelta(minutes=day_start_offset // timedelta(minutes=1))
    return (moment - offset).replace(hour=0, minute=0, second=0, microsecond=0) + offset


def _sort_by_time(summaries: Iterable[ExposureSummary]) -> list[ExposureSummary]:
    """Return one summary of each exposure, sorted by start time, because sequence numbers may restart."""
    by_exposure: dict[int, ExposureSummary] = {}
    for summary in summaries:
        if summary.is_build:
            continue
        if summary.exposure not in by_exposure or summary.pipeline == summary.image_type:
            by_exposure[summary.exposure] = summary
    return sorted(by_exposure.values(), key=lambda summary: (get_text(summary.info, "begin"), summary.exposure))


def _split_sessions(chronological: Iterable[ExposureSummary]) -> Iterator[list[ExposureSummary]]:
    session: list[ExposureSummary] = []
    previous_end: datetime | None = None
    for summary in chronological:
        begin = summary.metadata.begin
        is_after_gap = begin is not None and previous_end is not None and begin - previous_end > MAX_SESSION_GAP
        if session and (is_after_gap or summary.image_type == ImageType.SCIENCE.value):
            yield session
            session = []
        if _is_ungrouped_calibration(summary):
            session.append(summary)
        previous_end = begin and begin + get_exposure_time(summary)
    if session:
        yield session


def _is_ungrouped_calibration(summary: ExposureSummary) -> bool:
    is_for_master = summary.image_type in CALIBRATION_IMAGE_TYPES and summary.purpose is Purpose.CALIBRATION
    is_erased = summary.image_type in summary.metadata.applied_calibs  # such as a dark from which a dark was subtracted
    return is_for_master and not is_erased and not has_announced_size(summary)


def _split_session(session: Iterable[ExposureSummary]) -> Iterator[list[ExposureSummary]]:
    """Yield the groups of exposures that can be combined, each in time order. A master is a group by itself."""
    groups: dict[Hashable, list[ExposureSummary]] = {}
    for summary in session:
        kind, metadata = summary.image_type, summary.metadata
        set_up = kind, calib_key(kind, metadata), metadata.readout_mode, metadata.row_order, metadata.applied_calibs
        groups.setdefault(summary.exposure if metadata.is_master else set_up, []).append(summary)
    for group in groups.values():
        if group[0].image_type == ImageType.DARK.value:
            for darks in _split_by_time(group):
                yield from _split_at_gaps(darks, _are_temperatures_close)
        elif group[0].image_type == ImageType.FLAT.value:
            yield from _split_at_gaps(group, _have_same_light_path)
        else:
            yield group


def _split_by_time(darks: list[ExposureSummary]) -> Iterator[list[ExposureSummary]]:
    """Yield the darks of each exposure time, the longest first."""
    while darks:
        shortest = (1.0 - TIME_TOLERANCE) * max(map(get_exposure_time, darks))
        yield [dark for dark in darks if get_exposure_time(dark) >= shortest]
        darks = [dark for dark in darks if get_exposure_time(dark) < shortest]


def _split_at_gaps(
    exposures: list[ExposureSummary], are_close: Callable[[StoredMetadata, StoredMetadata], bool]
) -> list[list[ExposureSummary]]:
    """Return groups in which each exposure is close to an earlier one, so that a slow drift does not divide them.

    If no group is large enough, the value has changed throughout, and the exposures stay together.
    """
    groups: list[list[ExposureSummary]] = []
    for exposure in exposures:
        near = (group for group in groups if any(are_close(exposure.metadata, other.metadata) for other in group[::-1]))
        if (group := next(near, None)) is None:
            groups.append([exposure])
        else:
            group.append(exposure)
    return groups if max(map(len, groups)) >= MIN_UNGROUPED_EXPOSURES else [exposures]


def _are_temperatures_close(first: StoredMetadata, second: StoredMetadata) -> bool:
    first_c, second_c = first.sensor_temperature_c, second.sensor_temperature_c
    return first_c is None or second_c is None or abs(first_c - second_c) <= MAX_TEMPERATURE_GAP_C


def _have_same_light_path(first: StoredMetadata, second: StoredMetadata) -> bool:
    if angle_between_deg(first.rotator_position_deg, second.rotator_position_deg) > ROTATOR_TOLERANCE_DEG:
        return False
    return not CalibConditions.of(first).count_telescope_differences(CalibConditions.of(second))


def _select_inputs(sequence: list[ExposureSummary]) -> list[ExposureSummary]:
    """Return the exposures from which a sequence's calib is built; none if there are too few."""
    if sequence[0].metadata.is_master:
        return sequence
    # A session can include test exposures, and a spoiled series with its repetition. If hardly any exposure passes, the
    # camera may have changed, and the admission of their master decides.
    passed = [summary for summary in sequence if summary.metrics.get("verify_outcome") != "fail"]
    selected = passed if len(passed) >= MIN_UNGROUPED_EXPOSURES else sequence
    if sequence[0].image_type == ImageType.FLAT.value:
        selected = _select_similar_levels(selected)
    return selected if len(selected) >= MIN_UNGROUPED_EXPOSURES else []


def _select_similar_levels(flats: list[ExposureSummary]) -> list[ExposureSummary]:
    """Return the subset of flats with similar levels that has the highest total signal.

    Levels differ within a sequence because twilight fades and because test flats are faint.
    """
    level_by_exposure = {
        summary.exposure: get_number(summary.metrics, "image_median_electron_median") or 0.0 for summary in flats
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
