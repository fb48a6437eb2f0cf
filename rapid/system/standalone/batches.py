"""Run the jobs of a batch (one pipeline on all detectors of an exposure) in child processes, without the job queue."""

import asyncio
import os
from collections.abc import Mapping

from rapid.base.runtime.line_process import has_secrets
from rapid.base.runtime.standby import can_fork, fork_standbys, release_standbys
from rapid.definitions.exposure.expected_detectors import awaited_detectors
from rapid.definitions.pipeline.store import default_pipeline_registry, load_pipeline
from rapid.documents import from_attributes
from rapid.errors import RapidError, Retry
from rapid.head.batch_plans import plan_batches
from rapid.head.batch_specs import make_batch_spec
from rapid.job_queue.models import PROMPT, BatchKey, BatchSpec, GatherJob, Job
from rapid.stores.results.models import DetectorState, DetectorStatus, GatherReason, Scalar
from rapid.stores.results.store import ResultsStore
from rapid.system.shared_modules import PAYLOAD_MODULES, load_shared_modules
from rapid.system.standalone.exposures import FileExposure
from rapid.worker.messages import ChildSettings
from rapid.worker.process import PayloadChild

JobOutcomes = Mapping[int, dict[str, Scalar] | RapidError]
"""The metrics of each detector's job, or its error."""


class JobFailedError(RapidError):
    """A payload could not process a raw."""

    def __init__(self, message: str, *, code: str, is_permanent: bool) -> None:
        super().__init__(message)
        self.code = code  # type: ignore[misc]  # the code of the error in the payload process
        self.is_permanent = is_permanent


def is_permanent(error: RapidError) -> bool:
    """Return whether a job would fail in the same way again."""
    return isinstance(error, JobFailedError) and error.is_permanent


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


class JobPool:
    """Payload processes that run jobs in the order of their submission. A job that crashes or hangs does not affect the others.

    Attributes
    ----------
    crc32s
        The checksums that the processes have reported, by the URI of the raw.
    """

    def __init__(self, settings: ChildSettings, results: ResultsStore, *, n_processes: int) -> None:
        self._results = results
        self._children = [PayloadChild(settings) for _ in range(n_processes)]
        self.crc32s: dict[str, int] = {}
        self._idle = list(self._children)
        self._slots = asyncio.Semaphore(n_processes)

    async def run(self, batch: BatchSpec) -> JobOutcomes:
        """Run the jobs of a batch and store their results."""
        outcomes = await asyncio.gather(*(self._run_job(batch, detector) for detector in batch.raws))
        return dict(zip(batch.raws, outcomes, strict=True))

    async def close(self) -> None:
        """End the processes."""
        await asyncio.gather(*(child.kill() for child in self._children))
        release_standbys()

    async def _run_job(self, batch: BatchSpec, detector: int) -> dict[str, Scalar] | RapidError:
        async with self._slots:
            child = self._idle.pop()
            try:
                if child.pid is None:
                    await child.start()
                response = await child.run(_make_job(batch, detector), timeout_s=batch.time_limit_ms / 1000)
            except RapidError as error:
                return error
            finally:
                self._idle.append(child)
        if response.result is None:
            details = response.error or {}
            return JobFailedError(
                str(details.get("message")),
                code=str(details.get("code")),
                is_permanent=details.get("retry") == Retry.NEVER,
            )
        if response.raw_crc32 is not None:
            self.crc32s[batch.raws[detector]] = response.raw_crc32
        await asyncio.to_thread(self._results.put_result, response.result)
        return response.result.metrics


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
            return DetectorStatus(state=DetectorState.FAILED, reason=error.message)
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
