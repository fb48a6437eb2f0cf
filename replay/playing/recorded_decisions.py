"""Make a replay repeat what the speed of the recorded system has decided: its shedding, and which CCDs got a new calib."""

from collections.abc import Collection, Iterator, Mapping
from typing import Any

from rapid.coordination.control.models import SheddingPolicy
from rapid.definitions.exposure.models import ImageType
from rapid.definitions.exposure.times import as_utc
from rapid.definitions.pipeline.store import is_calib_build_pipeline
from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import PROMPT, BatchKey
from rapid.job_queue.redo import redo
from rapid.stores.results.models import CalibRecord
from rapid.stores.results.schema import exposure_exclusion
from rapid.stores.results.store import ResultsStore
from replay.recording.events import ControlEvent, RawsEvent
from replay.recording.models import Recording, ResultTable, drop_calib_version
from replay.stalls import with_progress

NO_SHEDDING: Mapping[str, Any] = {"enabled": False}

IMPOSSIBLE_CADENCE_S = 1e-6
"""A cadence with which the head takes the last step of its ladder on any machine."""


def plan_shedding(night: Recording) -> dict[int, Mapping[str, Any]]:
    """Return for each exposure a policy under which the head sheds as much as the recorded one, whatever its load.

    A simulated night that sets its own policy gets none.
    """
    changes = [event.change for event in night.events if isinstance(event, ControlEvent)]
    if night.inputs is None and any("shedding" in change for change in changes):
        return {}
    shed = {
        one.exposure: one.control for one in night.summaries if one.run == PROMPT and one.decisions.shed_to is not None
    }

    policies: dict[int, Mapping[str, Any]] = {}
    ladder = list(SheddingPolicy().ladder)
    for event in night.events:
        if isinstance(event, ControlEvent):
            ladder = (event.change.get("shedding") or {}).get("ladder", ladder)
        elif isinstance(event, RawsEvent):
            policies.setdefault(event.exposure, _make_policy(shed.get(event.exposure), ladder))
    return policies


def _make_policy(control: Mapping[str, Any] | None, ladder: list[str]) -> Mapping[str, Any]:
    if control is None:
        return NO_SHEDDING

    last_step = control["shed_to"]
    steps = [last_step]  # If that is the pattern itself, only rows were shed.
    if last_step != control["pattern"] and last_step in ladder:
        steps = ladder[: ladder.index(last_step) + 1]
    return {"enabled": True, "cadence_s": IMPOSSIBLE_CADENCE_S, "ladder": steps}


def list_late_exclusions(night: Recording) -> list[tuple[float, dict[str, Any]]]:
    """Return the times and rows of those exclusions of calibration exposures that came too late for a build."""
    arrivals_s = night.arrivals_s
    automatic = night.inputs is not None and night.inputs.values.get("build_calibs", True)
    builds = [
        one for one in night.summaries if automatic and one.run == PROMPT and is_calib_build_pipeline(one.pipeline)
    ]

    late = []
    for at_s, row in night.list_entries(exposure_exclusion.name):
        excluded = night.exposures.get(row["exposure"])
        if excluded is None or not excluded.image_type.is_calibration:
            continue
        build = next((one for one in builds if one.exposure >= excluded.exposure_id), None)
        if build is None or arrivals_s[build.exposure] + (build.latency_s or 0.0) < at_s:
            late.append((at_s, row))
    return late


class OvertakenJobs:
    """Runs those jobs again that the recorded system ran after a new calib, but the replay before it.

    A replay makes a calib after the last exposure that lacked it. On a busy machine, other CCDs of that exposure, and
    earlier exposures from the backlog, have had it already.
    """

    def __init__(self, night: Recording, job_queue: JobQueue, results: ResultsStore) -> None:
        self._camera = night.camera()
        self._job_queue = job_queue
        self._results = results
        self._known_ids: set[str] = set()

        prompt = [table for table in night.results if table.run == PROMPT and night.inputs is not None]
        self._tables = [table for table in prompt if not is_calib_build_pipeline(table.pipeline)]

    def requeue(self, exposures: Collection[int]) -> bool:
        """Enqueue the jobs of some exposures that lack a new calib, and return whether there are any.

        The system must be idle.
        """
        calibs = self._results.calibs(self._camera.name, state=None)
        new = {drop_calib_version(calib.calib_id): calib for calib in calibs if calib.calib_id not in self._known_ids}
        self._known_ids.update(calib.calib_id for calib in calibs)

        has_requeued = False
        for table in with_progress(self._tables):
            if new and table.exposure in exposures and (raws := dict(self._list_raws(table, new))):
                self._job_queue.execute(
                    redo, BatchKey(run=PROMPT, exposure_id=table.exposure, pipeline=table.pipeline), raws
                )
                has_requeued = True
        return has_requeued

    def _list_raws(self, table: ResultTable, new: Mapping[str, CalibRecord]) -> Iterator[tuple[int, str]]:
        recorded = table.read_tried_calibs()
        for result in self._results.results(
            table.exposure, camera=self._camera.name, run=PROMPT, pipeline=table.pipeline
        ):
            is_left_to_head = self._camera.apply_late_calibs and ImageType(result.image_type).is_sky
            if is_left_to_head or result.finished_at is None:
                continue
            wanted = [new[name] for name in recorded.get(result.detector, ()) if name in new]
            if any(as_utc(calib.created_at) > as_utc(result.finished_at) for calib in wanted):
                yield result.detector, result.provenance.raw
