"""Find out which calibs a night had from before, and when it built the others."""

import contextlib
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from functools import cached_property
from itertools import chain

from rapid.coordination.requests.models import PROMPT
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.definitions.exposure.times import as_utc
from rapid.definitions.pipeline.store import name_built_calib
from rapid.errors import NotFoundError
from rapid.head.calibs.decide import CalibSequence
from rapid.head.calibs.planner import BuildPlanner
from rapid.stores.results.models import CalibRecord, CalibState, ExposureSummary
from rapid.stores.results.store import ResultsStore
from replay.recording.input_models import RecordedBuild

END_OF_TIME = datetime(9000, 1, 1, tzinfo=UTC)


def find_ended_sequences(planner: BuildPlanner, summaries: Sequence[ExposureSummary]) -> list[CalibSequence]:
    """Return the calibration sequences that are complete if no further raw arrives."""
    sequences = []
    for day_obs in sorted({summary.day_obs for summary in summaries}):
        night = [summary for summary in summaries if summary.day_obs == day_obs]
        exposures = {summary.exposure for summary in night}
        sequences += planner.find_sequences(night, now=END_OF_TIME, timed_out_exposures=exposures)
    return [sequence for sequence in sequences if sequence.is_complete]


@dataclass(frozen=True)
class _Job:
    """When a raw was processed, and which calibs were applied to it or tried on it."""

    exposure: int
    started_at: datetime
    calib_ids: frozenset[str]


class NightCalibs:
    """The calibs of some exposures.

    Parameters
    ----------
    exposures
        Their ids, in the order of arrival.
    summaries
        Their summaries in the prompt run.
    """

    def __init__(self, planner: BuildPlanner, exposures: Sequence[int], summaries: Sequence[ExposureSummary]) -> None:
        self._planner = planner
        self._summaries = summaries
        self._positions = {exposure: position for position, exposure in enumerate(exposures)}
        self._jobs_by_detector: dict[int, list[_Job]] = {}
        self._used_ids: set[str] = set()
        self._built = read_built_calibs(planner.results, planner.camera.name, self._positions)
        for exposure in exposures:
            self._read_jobs(exposure)

    def _read_jobs(self, exposure: int) -> None:
        for result in self._planner.results.results(exposure, camera=self._planner.camera.name):
            calib_ids = frozenset({*result.provenance.calibs.values(), *result.calib_trials.calib_ids})
            self._used_ids |= calib_ids
            if result.run == PROMPT and result.finished_at and not result.is_build:
                started_at = as_utc(result.finished_at) - timedelta(seconds=result.timings.get("total_s", 0.0))
                self._jobs_by_detector.setdefault(result.detector, []).append(_Job(exposure, started_at, calib_ids))

    @cached_property
    def earlier(self) -> list[CalibRecord]:
        """The calibs that were used or in force, and that a replay cannot build. All are certified, as then."""
        results = self._planner.results
        camera = self._planner.camera.name
        calibs = {}
        for calib_id in sorted(self._used_ids):
            with contextlib.suppress(NotFoundError):  # The Science Pipelines take theirs from a Butler.
                calibs[calib_id] = results.calib(camera, calib_id)

        begin = min(filter(None, (summary.metadata.begin for summary in self._summaries)), default=END_OF_TIME)
        for detector, jobs in self._jobs_by_detector.items():
            first_start = min(job.started_at for job in jobs)
            in_force, _ = results.calibs_in_force(camera, detector, begin)
            calibs |= {calib.calib_id: calib for calib in in_force.values() if as_utc(calib.created_at) < first_start}

        built_ids = {calib.calib_id for calib in self._built}
        earlier = (calib for calib in calibs.values() if calib.calib_id not in built_ids)
        return [calib.model_copy(update={"state": CalibState.CERTIFIED, "retired_at": None}) for calib in earlier]

    def list_builds(self) -> list[RecordedBuild]:
        """Return the builds that have run, and those that were still to come."""
        after: dict[tuple[str, int], int | None] = {}
        for sequence in find_ended_sequences(self._planner, self._summaries):
            after[sequence.key] = None
        for summary in self._summaries:
            if summary.is_build:
                after[name_built_calib(summary.pipeline), summary.exposure] = self._find_last_before(summary)
        return [RecordedBuild(kind=kind, exposure=last, after_exposure=after[kind, last]) for kind, last in after]

    def _list_calibs_of(self, build: ExposureSummary) -> list[CalibRecord]:
        """Return the calib that a build has made for each detector; the first, if it was repeated."""
        inputs = {result.detector: result.provenance.inputs for result in self._planner.results.results_of(build)}
        calibs: dict[int, CalibRecord] = {}
        for calib in self._built:
            if build.pipeline == f"build_{calib.kind}" and _list_offered_inputs(calib) == inputs.get(calib.detector):
                calibs.setdefault(calib.detector, calib)
        return list(calibs.values())

    def _find_last_before(self, build: ExposureSummary) -> int:
        """Return the last exposure to arrive among the inputs of a build, and those that were processed before it."""
        earlier = {build.exposure}
        for calib in self._list_calibs_of(build):
            earlier.update(calib.inputs)
            earlier.update(self._list_processed_before(calib))
        return max(earlier, key=self._positions.__getitem__)

    def _list_processed_before(self, calib: CalibRecord) -> list[int]:
        jobs = self._jobs_by_detector.get(calib.detector, ())
        created_at = as_utc(calib.created_at)
        return [job.exposure for job in jobs if job.started_at < created_at and calib.calib_id not in job.calib_ids]

    def find_late(self) -> dict[str, int]:
        """Return the ids of those `earlier` calibs that came late, each with the last exposure that was processed before."""
        late = {}
        for calib in self.earlier:
            if exposures := self._list_processed_before(calib):
                late[calib.calib_id] = max(exposures, key=self._positions.__getitem__)
        return late

    def list_processed_during_build(self, calib_ids: Collection[str]) -> list[int]:
        """Return the exposures that came after the inputs of some calibs, but lacked them, in the order of arrival."""
        exposures: set[int] = set()
        for calib in self._built:
            if calib.calib_id in calib_ids:
                last_input = max(map(self._positions.__getitem__, calib.inputs))
                exposures.update(one for one in self._list_processed_before(calib) if self._positions[one] > last_input)
        return sorted(exposures, key=self._positions.__getitem__)

    def find_overtaken(self, requested: Iterable[Collection[str]] = ()) -> set[int]:
        """Return the exposures in which a CCD had a new calib, although another CCD or a later exposure lacked it.

        ``requested`` has the ids of the calibs that each request has built. What was processed meanwhile counts too.
        """
        last_before = self.find_late()
        for build in (summary for summary in self._summaries if summary.is_build):
            calib_ids = (calib.calib_id for calib in self._list_calibs_of(build))
            last_before |= dict.fromkeys(calib_ids, self._find_last_before(build))

        overtaken: set[int] = set()
        for requested_ids in requested:
            if lacking := self.list_processed_during_build(requested_ids):
                last_before |= dict.fromkeys(requested_ids, lacking[-1])
                overtaken.update(lacking)

        for job in chain.from_iterable(self._jobs_by_detector.values()):
            for calib_id in job.calib_ids & last_before.keys():
                if self._positions[job.exposure] <= self._positions[last_before[calib_id]]:
                    overtaken.add(job.exposure)
        if self._planner.camera.apply_late_calibs:
            overtaken -= {summary.exposure for summary in self._summaries if summary.is_sky}
        return overtaken


def read_built_calibs(results: ResultsStore, camera: str, exposures: Collection[int]) -> list[CalibRecord]:
    """Return the calibs, in any state, all of whose inputs are among some exposures. The oldest comes first."""
    calibs = {}
    for day_obs in {exposure_id_to_day_obs(exposure) for exposure in exposures}:
        for calib in results.calibs(camera, state=None, near_night=day_obs):
            if calib.inputs and all(exposure in exposures for exposure in calib.inputs):
                calibs[calib.calib_id] = calib
    return sorted(calibs.values(), key=lambda calib: calib.created_at)


def _list_offered_inputs(calib: CalibRecord) -> list[int]:
    """Return the exposures of a calib's build, including the odd ones that it has left out."""
    return calib.provenance.inputs if calib.provenance else calib.inputs
