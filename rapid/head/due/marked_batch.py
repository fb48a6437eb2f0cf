"""Read what a marked batch needs from the results store. Everything here blocks, and runs in a thread."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import datetime, timedelta

from rapid.coordination.inputs.differences import Difference, Input, StoredInputs
from rapid.coordination.inputs.needed import Neighbourhood, identify_results
from rapid.coordination.requests.archive import RequestArchive
from rapid.coordination.requests.models import RequestRecord, RequestState
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.times import as_utc
from rapid.definitions.pipeline.code import make_settings_checksum, name_focal_plane_stage
from rapid.definitions.pipeline.declarations import Needs
from rapid.definitions.pipeline.models import AFTERBURNER_SUFFIX, Pipeline, PipelineRegistry
from rapid.head.due.attempts import Attempts
from rapid.job_queue.models import PROMPT, BatchKey
from rapid.stores.calibs.chooser import CalibChooser
from rapid.stores.results.due_jobs import DueJobStore, DueMark, DueReason
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.recent_results import RecentResults
from rapid.stores.results.store import ResultsStore


@dataclass
class Stage:
    """The work that a batch, or its afterburner, still needs.

    Attributes
    ----------
    attempt_marks
        The marks that store what was tried for it.
    not_before
        The time until which it waits for the other frames that it needs.
    """

    key: BatchKey
    pipeline: Pipeline
    differences: list[Difference]
    attempt_marks: Sequence[DueMark]
    not_before: datetime | None = None

    @property
    def attempts(self) -> Attempts:
        """What was tried for it."""
        return Attempts(**self.attempt_marks[-1].details) if self.attempt_marks else Attempts()


@dataclass
class MarkedBatch:
    """A stored batch with the work that it needs.

    Attributes
    ----------
    request
        The request whose run it belongs to; None in the run ``prompt``, or if that is no longer known.
    returned_raws
        The present URIs of the raws that were gone, by detector.
    """

    stored: StoredInputs
    jobs: Stage
    afterburner: Stage | None
    request: RequestRecord | None
    returned_raws: dict[int, str] = field(default_factory=dict)

    @property
    def needs_nothing(self) -> bool:
        """Whether it is current, and has no record of attempts that could be cleared."""
        return not any(stage and (stage.differences or stage.attempt_marks) for stage in (self.jobs, self.afterburner))

    @property
    def config(self) -> dict[str, dict[str, object]]:
        """The settings that its request has changed, by payload."""
        return dict(self.request.spec.config) if self.request and self.request.spec else {}

    @property
    def is_called_off(self) -> bool:
        """Whether it needs no afterburner any more, because its pipeline has none, or its request was ended."""
        if self.stored.pipeline.after is None:
            return True
        if self.jobs.key.run == PROMPT:
            return False
        return self.request is None or self.request.state in {
            RequestState.CANCELLED,
            RequestState.EXPIRED,
            RequestState.REFUSED,
        }


class MarkedBatchReader:
    """Compares the marked batches of one camera."""

    def __init__(self, results: ResultsStore, camera: Camera, registry: PipelineRegistry) -> None:
        # A batch is compared several times until it is current, and once more as the neighbour of the next one.
        self._results = RecentResults(results.engine)
        self._camera, self._registry = camera, registry
        self._marks = DueJobStore(results.engine)
        self._chooser = CalibChooser(results)

    def read(self, key: BatchKey, marks: Sequence[DueMark]) -> MarkedBatch | None:
        """Return the work that a batch needs; None if it has no summary, or its pipeline is no longer defined."""
        camera, pipeline = self._camera.name, self._registry.get(key.pipeline)
        summary = self._results.latest_summary(camera, key.exposure_id, pipeline=key.pipeline, run=key.run)
        if summary is None or pipeline is None:
            return None

        self._chooser.refresh()
        stored = StoredInputs(self._results, self._camera, self._chooser, summary, pipeline)
        dormant = self._marks.list_dormant(camera, run=key.run, exposure=key.exposure_id)
        jobs = Stage(key, pipeline, [], _select_marks(dormant, key, DueReason.TRIED))
        jobs.differences += _list_requested(stored, marks) + self._list_later_results(summary, marks)
        if key.run == PROMPT:
            without_raws = {mark.detector for mark in _select_marks(dormant, key, DueReason.MISSING_RAW)}
            differences = stored.list_differences(trusts_summary=not (jobs.differences or jobs.attempt_marks))
            jobs.differences += [one for one in differences if self._is_repeated_unasked(one, without_raws)]

        afterburner, after_key = None, key.model_copy(update={"pipeline": pipeline.name + AFTERBURNER_SUFFIX})
        attempt_marks = _select_marks(dormant, after_key, DueReason.TRIED)
        if pipeline.after and (key.run == PROMPT or pipeline.after_runs == "every"):
            afterburner = Stage(after_key, pipeline.after, [], attempt_marks)
            self._compare_afterburner(afterburner, stored)
        elif attempt_marks:  # It has been removed since it was enqueued.
            afterburner = Stage(after_key, pipeline, [], attempt_marks)

        request = None if key.run == PROMPT else RequestArchive(self._results.engine).by_run(camera, key.run)
        returned = {
            mark.detector: uri for mark in marks if (uri := mark.details.get("raw_uri")) and mark.detector is not None
        }
        return MarkedBatch(stored, jobs, afterburner, request, returned)

    def list_readers(self, key: BatchKey) -> list[BatchKey]:
        """Return the other batches whose afterburners may read the results of one."""
        return Neighbourhood(self._results, self._camera, self._registry, key).list_readers()

    def _list_later_results(self, summary: ExposureSummary, marks: Sequence[DueMark]) -> list[Difference]:
        """Return the summary that later results call for, unless a gather has cleared their marks since they were listed."""
        listed = {mark.id for mark in marks if mark.reason is DueReason.RESULT}
        remaining = listed and listed.intersection(self._marks.list_result_marks(summary))
        return [Difference(Input.RESULT, None, str(max(remaining)))] if remaining else []

    def _compare_afterburner(self, stage: Stage, stored: StoredInputs) -> None:
        summary, pipeline = stored.summary, stored.pipeline
        if pipeline.afterburner:
            stage.differences += _list_missing_afterburners(stored)
        if pipeline.needs:
            neighbourhood = Neighbourhood(self._results, self._camera, self._registry, stored.key)
            stage.differences += _list_changed_needs(stored, pipeline.needs, neighbourhood)
            if stage.differences and summary.gathered_at and neighbourhood.expects_more(pipeline.needs, summary):
                stage.not_before = as_utc(summary.gathered_at) + timedelta(seconds=pipeline.needs.wait_s)

        has_steps_to_run = pipeline.steps_after_verdict and summary.n_finished
        if (
            has_steps_to_run
            and summary.provenance
            and name_focal_plane_stage(stage.key.pipeline) not in summary.provenance.code
        ):
            stage.differences.append(Difference(Input.RESULT, None, f"steps {summary.version}"))

    def _is_repeated_unasked(self, difference: Difference, without_raws: set[int | None]) -> bool:
        if difference.kind is Input.EXCLUSION:
            return True
        if difference.detector in without_raws:
            return False  # It is compared again when its raw returns.
        return difference.kind is Input.LOST_CALIB or (
            difference.kind is Input.LATE_CALIB and self._camera.apply_late_calibs
        )


def _select_marks(marks: Sequence[DueMark], key: BatchKey, reason: DueReason) -> list[DueMark]:
    return [mark for mark in marks if (mark.pipeline, mark.reason) == (key.pipeline, reason)]


def _list_requested(stored: StoredInputs, marks: Sequence[DueMark]) -> list[Difference]:
    """Return the jobs that are to run whatever their inputs are."""
    summary, differences = stored.summary, []
    has_succeeded = summary.finished - summary.not_redone.keys()
    for mark in marks:
        is_obsolete = "raw_uri" in mark.details and mark.detector in has_succeeded  # Its raw has arrived once more.
        if mark.reason is DueReason.REPEAT and not is_obsolete and mark.detector not in summary.set_aside:
            differences.append(Difference(Input.REQUEST, mark.detector, str(mark.id)))
    return differences


def _list_missing_afterburners(stored: StoredInputs) -> list[Difference]:
    summary = stored.summary
    if summary.n_afterburned >= summary.n_finished:
        return []
    counted = [result for detector, result in stored.results.items() if detector not in summary.set_aside]
    differences = [
        Difference(Input.RESULT, result.detector, str(result.finished_at))
        for result in counted
        if result.provenance.afterburner is None
    ]
    if summary.n_afterburned < len(counted) - len(differences):
        differences.append(Difference(Input.RESULT, None, str(len(differences))))
    return differences


def _list_changed_needs(stored: StoredInputs, needs: Needs, neighbourhood: Neighbourhood) -> list[Difference]:
    differences = []
    for detector, result in stored.results.items():
        if (afterburner := result.provenance.afterburner) and detector not in stored.summary.set_aside:
            wanted = identify_results(neighbourhood.list_needed(needs, detector, reads_all=True))
            if wanted != afterburner.read_results:
                differences.append(Difference(Input.RESULT, detector, make_settings_checksum(wanted)))
    return differences
