"""Run the jobs of a batch in child processes, without the job queue."""

import asyncio
import contextlib
import os
import time
from collections.abc import AsyncIterator, Mapping, Sequence

from rapid.base.runtime.line_process import has_secrets
from rapid.base.runtime.standby import can_fork, fork_standbys, release_standbys
from rapid.base.runtime.tasks import cancel
from rapid.definitions.exposure.expected_detectors import awaited_detectors
from rapid.definitions.pipeline.store import default_pipeline_registry, load_pipeline
from rapid.documents import from_attributes
from rapid.errors import RapidError
from rapid.head.batch_plans import plan_batches
from rapid.head.batch_specs import make_batch_spec
from rapid.job_queue.failed_jobs import is_software_failure
from rapid.job_queue.models import PROMPT, BatchKey, BatchSpec, GatherJob, Job
from rapid.stores.results.models import DetectorState, DetectorStatus, GatherReason, Scalar
from rapid.stores.results.store import ResultsStore
from rapid.system.shared_modules import PAYLOAD_MODULES, load_shared_modules
from rapid.system.standalone.exposures import FileExposure
from rapid.system.standalone.job_cache import JobCache, JobInputs
from rapid.worker.messages import ChildReply, ChildSettings
from rapid.worker.process import ChildDiedError, PayloadChild
from rapid.worker.step_faults import StepFaults

MIN_JOBS_PER_PROCESS = 4
"""Minimum number of jobs for each additional payload process, because starting one takes as long as several jobs."""

JobOutcomes = Mapping[int, dict[str, Scalar] | RapidError]
"""The metrics of each detector's job, or its error."""


class JobFailedError(RapidError):
    """A payload could not process a raw."""

    def __init__(self, message: str, *, code: str) -> None:
        super().__init__(message)
        self.code = code  # type: ignore[misc]  # the code of the error in the payload process


def plan_exposure(exposure: FileExposure) -> list[BatchSpec]:
    """Return the batches of an exposure. The one with all detectors is last, because its verdict uses the others."""
    camera, info = exposure.camera, exposure.info
    expected = awaited_detectors(camera, read_out_names=exposure.read_out)
    plans = plan_batches(exposure.raws.values(), camera=camera, registry=default_pipeline_registry(), expected=expected)
    main_plan = next((plan for plan in plans if plan.expected >= expected), plans[0])
    # Science and wavefront sensors can have the same pipeline, and then share a batch.
    pipelines = sorted({plan.pipeline: None for plan in plans}, key=lambda pipeline: pipeline == main_plan.pipeline)
    return [
        make_batch_spec(
            BatchKey(run=PROMPT, exposure_id=info.exposure_id, pipeline=pipeline),
            load_pipeline(pipeline),
            camera=camera.name,
            image_type=info.image_type.value,
            expected=frozenset(detector for plan in pipeline_plans for detector in plan.expected),
            raws={detector: uri for plan in pipeline_plans for detector, uri in plan.raws.items()},
            info=info.to_stored(),
            time_limit_ms=pipeline_plans[0].time_limit_ms,
        )
        for pipeline in pipelines
        if (pipeline_plans := [plan for plan in plans if plan.pipeline == pipeline])
    ]


def fork_payload_processes(n_processes: int) -> None:
    """Load once what all payload processes need, and fork them for a `JobPool`. Call this before a store is opened."""
    if not n_processes or not can_fork() or has_secrets(os.environ):
        return
    load_shared_modules(PAYLOAD_MODULES)
    default_pipeline_registry()
    fork_standbys(n_processes)


def count_processes(n_jobs: int, *, n_workers: int) -> int:
    """Return the number of payload processes that are worth starting for some jobs."""
    return min(n_workers, 1 + n_jobs // MIN_JOBS_PER_PROCESS) if n_jobs else 0


class JobPool:
    """Payload processes that run jobs in the order of their submission. A job that crashes or hangs does not affect the others.

    Parameters
    ----------
    n_workers
        Maximum number of processes. They are started as the jobs call for them.
    cache
        The results of earlier runs; None runs all jobs.
    """

    def __init__(
        self, settings: ChildSettings, results: ResultsStore, *, n_workers: int, cache: JobCache | None = None
    ) -> None:
        self._settings, self._results, self._n_workers, self._cache = settings, results, n_workers, cache
        self._children: list[PayloadChild] = []
        self._idle: list[PayloadChild] = []
        self._slots = asyncio.Semaphore(0)
        self._step_faults = StepFaults()
        self._n_jobs = 0

    @contextlib.asynccontextmanager
    async def submit(self, batches: Sequence[BatchSpec]) -> AsyncIterator[dict[BatchKey, "asyncio.Task[JobOutcomes]"]]:
        """Start the jobs of some batches, which store their results. Those that remain at the end are cancelled."""
        jobs = self._cache.describe_jobs(batches) if self._cache else []
        inputs = {(job.batch.key, job.detector): job for job in jobs}
        tasks = {batch.key: asyncio.create_task(self._run_batch(batch, inputs)) for batch in batches}
        try:
            yield tasks
        finally:
            await cancel(*tasks.values())

    async def close(self) -> None:
        """End the processes."""
        await asyncio.gather(*(child.kill() for child in self._children))
        release_standbys()

    async def _run_batch(self, batch: BatchSpec, inputs: Mapping[tuple[BatchKey, int], JobInputs]) -> JobOutcomes:
        jobs = (self._get_outcome(batch, detector, inputs.get((batch.key, detector))) for detector in batch.raws)
        return dict(zip(batch.raws, await asyncio.gather(*jobs), strict=True))

    async def _get_outcome(
        self, batch: BatchSpec, detector: int, inputs: JobInputs | None
    ) -> dict[str, Scalar] | RapidError:
        if self._cache and inputs and (result := self._cache.recall(inputs)):
            self._results.put_result(result)
            return result.metrics
        try:
            reply = await self.run_job(batch, detector)
        except RapidError as error:
            return error
        if reply.result is None:
            details = reply.error or {}
            return JobFailedError(str(details.get("message")), code=str(details.get("code")))
        await asyncio.to_thread(self._results.put_result, reply.result)
        if self._cache and inputs and not reply.step_errors:
            self._cache.keep(inputs, reply.result, reply.raw_crc32)
        return reply.result.metrics

    async def run_job(self, batch: BatchSpec, detector: int) -> ChildReply:
        """Run one job in the next free process. Raises `RapidError` if that process fails."""
        self._n_jobs += 1
        if len(self._children) < count_processes(self._n_jobs, n_workers=self._n_workers):
            self._children.append(PayloadChild(self._settings))
            self._idle.insert(0, self._children[-1])
            self._slots.release()

        async with self._slots:
            child = self._idle.pop()
            try:
                return await self._run_in_child(child, self._step_faults.prepare(_make_job(batch, detector)))
            finally:
                self._idle.append(child)

    async def _run_in_child(self, child: PayloadChild, job: Job) -> ChildReply:
        if child.pid is None:
            await child.start()
        begin_s = time.monotonic()
        try:
            reply = await child.run(job, timeout_s=job.time_limit_ms / 1000)
        except ChildDiedError as error:
            if not (step := child.running_step):
                raise
            without_step = self._step_faults.record_fault(job, step, error.to_dict(), lost_s=time.monotonic() - begin_s)
            return await self._run_in_child(child, without_step)
        self._step_faults.record_result(reply.result.timings if reply.result else {})
        return reply


def _make_job(batch: BatchSpec, detector: int) -> Job:
    """Return a job like those from the job queue. It has no lease, so its fencing token and its times are constants."""
    return from_attributes(
        Job,
        batch,
        job_id=f"{batch.key.id}.{detector:03d}",
        batch=batch.key,
        detector=detector,
        raw_uri=batch.raws[detector],
        attempt=1,
        token=1,
        lease_ms=batch.time_limit_ms,
        posted_ms=0,
        claimed_ms=0,
    )


def make_gather_job(batch: BatchSpec, outcomes: JobOutcomes, quarantined: Mapping[int, str]) -> GatherJob:
    """Return the job that combines a batch's results into its final summary. No further raws will arrive."""
    metrics = {detector: outcome for detector, outcome in outcomes.items() if isinstance(outcome, dict)}

    def status(detector: int) -> DetectorStatus:
        if detector in metrics:
            return DetectorStatus(state=DetectorState.FINISHED)
        if isinstance(error := outcomes.get(detector), RapidError):
            return DetectorStatus(
                state=DetectorState.FAILED, reason=error.message, is_software_failure=is_software_failure(error.code)
            )
        if detector in batch.excluded:
            return DetectorStatus(state=DetectorState.EXCLUDED, reason=batch.excluded[detector])
        if detector in quarantined:
            return DetectorStatus(state=DetectorState.QUARANTINED, reason=quarantined[detector])
        return DetectorStatus(state=DetectorState.WAITING)

    detectors = {detector: status(detector) for detector in sorted(batch.expected)}
    has_missing_raws = any(detector.state is DetectorState.WAITING for detector in detectors.values())
    return GatherJob(
        batch=batch.key,
        camera=batch.camera,
        image_type=batch.image_type,
        reason=GatherReason.REGATHER if has_missing_raws else GatherReason.COMPLETE,
        expected=batch.expected,
        finished=frozenset(metrics),
        detectors=detectors,
        results=metrics,
        info=batch.info,
        version=1,
        token=1,
        lease_ms=0,
        posted_ms=0,
        due_ms=0,
    )
