"""Run the jobs of a batch (one pipeline on all detectors of an exposure) in child processes, without the job queue."""

import asyncio
import os
from collections.abc import Mapping

from rapid.base.runtime.line_process import has_secrets
from rapid.base.runtime.standby import can_fork, fork_standbys, release_standbys
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.documents import from_attributes
from rapid.errors import RapidError
from rapid.job_queue.models import BatchSpec, GatherJob, Job
from rapid.stores.results.models import DetectorState, DetectorStatus, GatherReason, Scalar
from rapid.stores.results.store import ResultsStore
from rapid.system.shared_modules import PAYLOAD_MODULES, load_shared_modules
from rapid.worker.messages import ChildSettings
from rapid.worker.process import PayloadChild

JobOutcomes = Mapping[int, dict[str, Scalar] | RapidError]
"""The metrics of each detector's job, or its error."""


class JobFailedError(RapidError):
    """A payload could not process a raw."""

    def __init__(self, message: str, *, code: str) -> None:
        super().__init__(message)
        self.code = code  # type: ignore[misc]  # the code of the error in the payload process


def fork_payload_processes(n_processes: int) -> None:
    """Load once what all payload processes need, and fork them for a `JobPool`. Call this before a store is opened."""
    if not can_fork() or has_secrets(os.environ):
        return
    load_shared_modules(PAYLOAD_MODULES)
    default_pipeline_registry()
    fork_standbys(n_processes)


class JobPool:
    """Payload processes that run jobs in the order of their submission. A job that crashes or hangs does not affect the others."""

    def __init__(self, settings: ChildSettings, results: ResultsStore, *, n_processes: int) -> None:
        self._results = results
        self._children = [PayloadChild(settings) for _ in range(n_processes)]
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
            return JobFailedError(str(details.get("message")), code=str(details.get("code")))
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
