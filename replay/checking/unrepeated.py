"""Find the results that the speed of the recorded system has decided, and that a replay has not repeated."""

import math
from collections.abc import Mapping
from dataclasses import dataclass, field

from rapid.coordination.requests.models import PROMPT
from rapid.stores.results.log_schema import night_log
from rapid.stores.results.models import DetectorState
from replay.checking.other_choices import find_free_shedding
from replay.checking.same_requests import ComparableRuns
from replay.recording.events import RequestEvent
from replay.recording.input_models import NightInputs
from replay.recording.models import SHED_ROWS, RecordedSummary, Recording, drop_calib_version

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


def find_unrepeated(expected: Recording, actual: Recording, runs: ComparableRuns) -> Unrepeated:
    """Return what cannot be compared. A decision that the replay has repeated, or must repeat, excuses nothing."""
    recorded, replayed = _index(expected, runs.recorded), _index(actual, runs.replayed)
    inputs = expected.inputs or NightInputs()
    steady_calibs = {
        drop_calib_version(one.calib_id) for one in inputs.calibs if one.calib_id not in inputs.late_calibs
    }
    free_shedding = find_free_shedding(expected, is_paced=actual.is_paced)

    found = Unrepeated()
    regraded = set()
    rechecked = set()
    for batch in recorded.keys() & replayed.keys():
        (then, old_calibs), (now, new_calibs) = recorded[batch], replayed[batch]
        has_other_rows = then.decisions.row_fraction != now.decisions.row_fraction
        other_calibs = {
            name for ccd in old_calibs.keys() & new_calibs.keys() for name in old_calibs[ccd] ^ new_calibs[ccd]
        }
        other_new_calibs = other_calibs - steady_calibs

        if expected.is_live and _list_backlog(then) - _list_backlog(now):
            found.reasons[batch] = UNFINISHED_BACKLOG
        elif then.not_repeatable and has_other_rows and then.exposure in free_shedding:
            found.reasons[batch] = SHED_ROWS
        elif then.has_raced_a_calib and (other_new_calibs or not old_calibs):
            found.reasons[batch] = then.not_repeatable
        elif expected.is_live and then.run != PROMPT and other_new_calibs - _list_calibs_before(expected, then.run):
            found.reasons[batch] = OTHER_NEW_CALIBS

        if then.first_verdict != now.first_verdict:
            regraded.add(then.exposure)
        if then.checks != now.checks:
            rechecked.add(then.exposure)

    found.dependants = _find_peers(expected, found.exposures)
    if expected.is_live:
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


def _list_calibs_before(night: Recording, run: str) -> set[str]:
    """Return the calibs that were certainly in use before the request of a run, and so cannot have raced it."""
    requests = (event for event in night.events if isinstance(event, RequestEvent) and event.run == run)
    request_s = min((request.at_s for request in requests), default=0.0)
    arrivals_s = night.arrivals_s
    finished = {
        (one.exposure, one.run, one.pipeline)
        for one in night.summaries
        if one.run == PROMPT
        and not one.has_raced_a_calib
        and arrivals_s.get(one.exposure, math.inf) + (one.latency_s or math.inf) < request_s
    }
    tables = (table for table in night.results if (table.exposure, table.run, table.pipeline) in finished)
    return {name for table in tables for names in table.read_tried_calibs().values() for name in names}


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
