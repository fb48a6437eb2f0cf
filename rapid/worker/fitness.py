"""Find out whether a worker is fit for work: report what its child has loaded, and make the trials of a resting worker."""

import asyncio
import contextlib
import time
from collections.abc import Sequence

import structlog

from rapid.base.runtime.store_probe import StoreProbe, find_unavailable
from rapid.coordination.health.oddities import RETRY_AFTER_S, list_failures
from rapid.coordination.health.self_check import SelfCheck
from rapid.definitions.pipeline_kinds import JobKind
from rapid.errors import RapidError, Retry
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.models import Job, WorkerSpec
from rapid.job_queue.outcomes import is_resting
from rapid.worker.children import PayloadChildren
from rapid.worker.process import ChildDiedError

log = structlog.get_logger()

RECORD_INTERVAL_S = 2.0

HANDOVER_INTERVAL_S = 2.5


class WorkerFitness:
    """The checks that only a worker makes."""

    def __init__(
        self,
        worker_id: str,
        job_queue: AsyncJobQueue,
        children: PayloadChildren,
        self_check: SelfCheck,
        probes: Sequence[StoreProbe],
    ) -> None:
        self._id, self._job_queue = worker_id, job_queue
        self._children, self._self_check, self._probes = children, self_check, probes
        self._restarted_s = time.monotonic()

    def record_child(self) -> None:
        """Record the definitions of the present child, and which pipelines it can build."""
        if (child := self._children.active) is not None:
            self._self_check.definitions = child.greeting.definitions
            self._self_check.code = child.greeting.code
            for name, error in child.greeting.build_errors.items():
                self._self_check.record(f"pipeline {name}", error)

    async def follow_child(self) -> None:
        """Keep that record up to date, until cancelled."""
        while True:
            await asyncio.sleep(RECORD_INTERVAL_S)
            self.record_child()

    async def reload_if_resting(self) -> None:
        """While the worker rests, replace its child from time to time. A new one sees repaired files and packages."""
        if time.monotonic() - self._restarted_s > RETRY_AFTER_S and await self._is_resting():
            await self._children.restart()
            self._restarted_s = time.monotonic()
            self.record_child()

    async def _is_resting(self) -> bool:
        with contextlib.suppress(RapidError):
            return await self._job_queue.execute(is_resting, self._id)
        return False

    async def make_trial(self, job: Job) -> None:
        """Repeat a job that another worker has finished, and report the outcome."""
        error, duration_s = await self._try(job) if job.batch.job_kind is JobKind.RAW else ("", None)
        log.info("trial ended", job_id=job.job_id, error=error, total_s=duration_s)
        await self._job_queue.end_trial(self._id, error=error, duration_s=duration_s)

    async def _try(self, job: Job) -> tuple[str, float | None]:
        if store_error := await find_unavailable(self._probes):
            return store_error.message, None
        try:
            child = await self._children.get_ready_child()
            begin_s = time.monotonic()
            error = (await child.run(job, timeout_s=job.time_limit_ms / 1000)).error
        except ChildDiedError as death:
            error = death.to_dict()
        else:
            if error is None:
                return "", time.monotonic() - begin_s

        if error.get("retry") == Retry.IGNORE:  # Its raw has been archived.
            return "", None
        await self._children.kill_active()  # A new child sees repaired files and packages.
        return str(error.get("message") or error.get("code")), None


async def hand_over_pins(spec: WorkerSpec, job_queue: AsyncJobQueue, self_check: SelfCheck) -> None:
    """Rest until cancelled, while a pinned worker cannot start. Otherwise no other pinned worker would take its jobs."""
    while spec.pinned:
        await asyncio.sleep(HANDOVER_INTERVAL_S)
        if any(list_failures([self_check.make_report()])):
            with contextlib.suppress(RapidError):
                await job_queue.claim_many(spec, 0, timeout_s=0)
