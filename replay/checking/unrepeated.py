"""Find the results that the speed of the recorded system has decided, and that a replay has not repeated."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from rapid.board.control.models import ControlState
from rapid.board.requests.models import PROMPT
from rapid.definitions.exposure.models import ImageType
from rapid.stores.results.log_schema import night_log
from rapid.stores.results.models import DetectorState
from replay.checking.same_requests import ComparableRuns
from replay.recording.events import ControlEvent, FaultEvent, RawsEvent
from replay.recording.input_models import NightInputs
from replay.recording.models import RecordedSummary, Recording, drop_calib_version

Batch = tuple[int, str, str]
"""Exposure, name of the run, pipeline."""

UNFINISHED_BACKLOG = "the recorded system had not finished its backlog"
OTHER_NEW_CALIBS = "a calib was certified around the time of the request"

_BACKLOG_STATES = (DetectorState.SUPERSEDED, DetectorState.QUEUED, DetectorState.RUNNING)


@dataclass
class Unrepeated:
    """What a comparison leaves out."""

    reasons: dict[Batch, str] = field(default_factory=dict)
    """Why the values of some batches may differ."""

    dependants: set[int] = field(default_factory=set)
    """The exposures whose verdicts and fits may rest on those values, or on a reference that observers have rejected since.

    Their own measurements are compared.
    """

    has_other_verdicts: bool = False
    """Whether any of these verdicts differs, so that the alerts may differ too."""

    @property
    def exposures(self) -> set[int]:
        """The exposures whose prompt summaries may differ."""
        return self.dependants | {exposure for exposure, run, _ in self.reasons if run == PROMPT}


def is_live(night: Recording) -> bool:
    """Return whether the results are those of a site's own system, and not of a replay, which measures its machine."""
    return night.inputs is not None and night.manifest.loop_s is None


def find_unrepeated(expected: Recording, actual: Recording, runs: ComparableRuns) -> Unrepeated:
    """Return what cannot be compared. A decision that the replay has repeated excuses nothing."""
    recorded, replayed = _index(expected, runs.recorded), _index(actual, runs.replayed)
    inputs = expected.inputs or NightInputs()
    steady_calibs = {
        drop_calib_version(one.calib_id) for one in inputs.calibs if one.calib_id not in inputs.late_calibs
    }

    found = Unrepeated()
    regraded = set()
    rechecked = set()
    for batch in recorded.keys() & replayed.keys():
        (then, old_calibs), (now, new_calibs) = recorded[batch], replayed[batch]
        has_same_rows = then.control.get("row_fraction") == now.control.get("row_fraction")
        is_repeated = has_same_rows and bool(old_calibs) and old_calibs == new_calibs
        other_calibs = {
            name for ccd in old_calibs.keys() & new_calibs.keys() for name in old_calibs[ccd] ^ new_calibs[ccd]
        }

        if is_live(expected) and _list_backlog(then) - _list_backlog(now):
            found.reasons[batch] = UNFINISHED_BACKLOG
        elif then.not_repeatable and not is_repeated:
            found.reasons[batch] = then.not_repeatable
        elif is_live(expected) and then.run != PROMPT and other_calibs - steady_calibs:
            found.reasons[batch] = OTHER_NEW_CALIBS

        if then.first_verdict != now.first_verdict:
            regraded.add(then.exposure)
        if then.checks != now.checks:
            rechecked.add(then.exposure)

    found.dependants = _find_peers(expected, found.exposures)
    if is_live(expected):
        found.dependants |= rechecked & _find_measured_before_grades(expected)
    found.has_other_verdicts = bool(regraded & found.exposures)
    return found


def _index(night: Recording, runs: Mapping[str, str]) -> dict[Batch, tuple[RecordedSummary, dict[int, set[str]]]]:
    """Return the summary of each batch, and the calibs of its detectors."""
    calibs = {(one.exposure, one.run, one.pipeline): one.read_tried_calibs() for one in night.results}
    return {
        (one.exposure, runs[one.run], one.pipeline): (one, calibs.get((one.exposure, one.run, one.pipeline), {}))
        for one in night.summaries
        if one.run in runs
    }


def _list_backlog(summary: RecordedSummary) -> set[int]:
    return {detector for state in _BACKLOG_STATES for detector in summary.not_finished.get(state, ())}


def _find_peers(night: Recording, exposures: set[int]) -> set[int]:
    """Return the other images of the sky in the filters of some exposures. They share sweeps, pairs and references."""
    on_sky = [planned for planned in night.exposures.values() if not planned.image_type.is_calibration]
    filters = {planned.physical_filter for planned in on_sky if planned.exposure_id in exposures}
    return {planned.exposure_id for planned in on_sky if planned.physical_filter in filters} - exposures


def _find_measured_before_grades(night: Recording) -> set[int]:
    """Return the exposures that came between a peer and an observer's grade of it. A replay has that from the start."""
    arrivals_s = night.arrivals_s
    exposures = set()
    for at_s, entry in night.list_entries(night_log.name):
        peers = _find_peers(night, {entry["exposure"]})
        exposures |= {peer for peer in peers if peer > entry["exposure"] and arrivals_s.get(peer, at_s) < at_s}
    return exposures


def find_other_choices(expected: Recording, actual: Recording) -> set[int]:
    """Return the exposures whose CCDs were selected in another situation, which the speed of a night can explain."""
    replayed = {(one.exposure, one.pipeline): one.control for one in actual.summaries if one.run == PROMPT}
    patterns = dict(_list_patterns_in_force(expected))

    exposures = set()
    for summary in expected.summaries:
        now = replayed.get((summary.exposure, summary.pipeline))
        if summary.run != PROMPT or now is None:
            continue
        changed = {name for name in summary.control | now if summary.control.get(name) != now.get(name)}

        has_raced_a_change = "pattern" in changed and patterns.get(summary.exposure) != summary.control.get("pattern")
        has_raced_a_request = "guaranteed" in changed and is_live(expected)
        has_other_phase = changed >= {"phase", "visit"}  # It follows the number of exposures that the head has seen.
        if has_raced_a_change or has_raced_a_request or has_other_phase or "shed_to" in changed or _is_guessed(summary):
            exposures.add(summary.exposure)
    return exposures


def _list_patterns_in_force(night: Recording) -> Iterator[tuple[int, str]]:
    """Yield the pattern at each exposure's arrival, if a replay can wait for the head before each change."""
    arrivals = [event for event in night.events if isinstance(event, RawsEvent)]
    changes = [event for event in night.events if isinstance(event, ControlEvent) and "pattern" in event.change]
    is_within_exposure = any(
        0 < 1000 * (change.at_s - raws.at_s) <= max(raws.after_ms, default=0) for change in changes for raws in arrivals
    )
    if is_within_exposure or any(isinstance(event, FaultEvent) for event in night.events):
        return

    pattern = ControlState().pattern
    for event in night.events:
        if isinstance(event, ControlEvent):
            pattern = event.change.get("pattern", pattern)
        elif isinstance(event, RawsEvent):
            yield event.exposure, pattern


def _is_guessed(summary: RecordedSummary) -> bool:
    """Return whether an earlier release has recorded CCDs as deferred that its head never defers."""
    is_never_deferred = DetectorState.EXCLUDED in summary.not_finished or summary.image_type == ImageType.CWFS
    is_partial = summary.control.get("pattern") != "all" or "shed_to" in summary.control
    return "backlog" not in summary.control and is_never_deferred and is_partial
