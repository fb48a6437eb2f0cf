"""Report the work that waits in the shared stores: jobs and due nights. No single worker or gather sees that whole."""

import asyncio
import math
import time
from collections.abc import Sequence
from contextlib import closing

from rapid.base.runtime.progress import Progress, Stage
from rapid.base.runtime.tasks import run_until_first_ends
from rapid.board.health.findings import describe_due_night
from rapid.errors import Retry
from rapid.head.alerts.settings import AlertSettings
from rapid.head.services.protocol import LeaderContext, LeaderService
from rapid.job_queue.models import Event, EventKind, JobQueueStatus
from rapid.job_queue.worker_stats import count_starting_workers
from rapid.stores.results.due import DueStage, DueStore

MAX_RETRY_GAP_S = 900.0
"""Time without an attempt after which a job is taken to be cancelled. It is the time limit of the longest build."""

MAX_STANDSTILL_S = 900.0
"""Time without a finished pass after which all due nights count as stuck. A busy gather needs minutes for a long night."""

FOLLOWED_EVENTS = frozenset({EventKind.JOB_RETURNED, EventKind.JOB_FINISHED, EventKind.JOB_FAILED})


class WaitingJobs:
    """Follows the jobs that are retried for ever, and the pools in which no job is taken."""

    def __init__(self) -> None:
        self.retries = Progress(Stage.JOBS, silence_s=MAX_RETRY_GAP_S)
        self.pools = Progress(Stage.JOBS, silence_s=math.inf)
        self._stalled_pools: set[str] = set()

    def add_event(self, event: Event) -> None:
        """Record a failed attempt of a job, or its end."""
        job = event.batch_id, event.detector
        if event.kind is not EventKind.JOB_RETURNED:
            self.retries.succeed(job)
        elif event.data.get("retry") == Retry.WAIT:
            self.retries.fail(str(event.data.get("message")), job, source=str(event.data.get("store") or ""))

    def add_status(self, status: JobQueueStatus, *, starting_pools: set[str]) -> None:
        """Record the pools that have jobs of the newest exposure, but no worker that is busy or starting."""
        if not (status.running or status.delayed or any(queue.current + queue.backlog for queue in status.queues)):
            self.retries.clear()  # They were discarded, or have expired.

        workers = [worker for worker in status.workers if worker.state != "silent"]
        served = {pool for worker in workers for pool in worker.pools.split(",")}
        busy = {pool for worker in workers if worker.jobs for pool in worker.pools.split(",")}
        stalled = {queue.pool for queue in status.queues if queue.current} - busy - starting_pools
        for pool in stalled:
            reason = f"no worker of pool {pool} is ready; start one with `rapid worker --pools {pool}`"
            self.pools.fail(f"no worker of pool {pool} takes them" if pool in served else reason, pool)
        for pool in self._stalled_pools - stalled:
            self.pools.succeed(pool)
        self._stalled_pools = stalled

    def close(self) -> None:
        """End the reports."""
        self.retries.close()
        self.pools.close()


class WaitingNights:
    """Follows the nights that stay due. A long queue that moves, as after an upgrade, is no fault."""

    def __init__(self) -> None:
        self.progress = Progress(Stage.SETTLING, silence_s=math.inf)
        self._oldest_marks: set[int] = set()
        self._advanced_s = 0.0
        self._stuck_nights: set[int] = set()

    def add_marks(self, due: Sequence[DueStage], *, now_s: float) -> None:
        """Record the nights whose pass has failed or does not come."""
        reasons = {marks.stage.night.day_obs: marks.error for marks in due if marks.error}
        waiting = [marks for marks in due if not marks.error]

        oldest_marks = {marks.first_id for marks in waiting}
        if not (self._oldest_marks and self._oldest_marks <= oldest_marks):
            self._advanced_s = now_s
        self._oldest_marks = oldest_marks
        if now_s - self._advanced_s > MAX_STANDSTILL_S:
            reasons = {marks.stage.night.day_obs: "no gather is renewing them" for marks in waiting} | reasons

        for day_obs, reason in reasons.items():
            self.progress.fail(describe_due_night(day_obs, reason), day_obs)
        for day_obs in self._stuck_nights - reasons.keys():
            self.progress.succeed(day_obs)
        self._stuck_nights = set(reasons)


class WaitingWorkService(LeaderService):
    """Leader service that feeds `WaitingJobs` and `WaitingNights`."""

    name = "waiting work"

    def __init__(self, context: LeaderContext) -> None:
        super().__init__(context)
        self._interval_s = (context.settings.alerts or AlertSettings).measure_interval_s

    async def run(self) -> None:
        """Report until cancelled."""
        jobs, nights = WaitingJobs(), WaitingNights()
        with closing(jobs), closing(nights.progress):
            await run_until_first_ends(self._follow_jobs(jobs), self._read_pools(jobs), self._read_nights(nights))

    async def _follow_jobs(self, jobs: WaitingJobs) -> None:
        async with self._job_queue.feed.follow(lambda event: event.kind in FOLLOWED_EVENTS) as subscription:
            while True:
                for event in await subscription.read():
                    jobs.add_event(event)

    async def _read_pools(self, jobs: WaitingJobs) -> None:
        while True:
            status, starting_pools = await self._job_queue.status(), set()
            for pool in (queue.pool for queue in status.queues if queue.current):
                count = count_starting_workers(self._job_queue.prefix, pool=pool, now_ms=status.now_ms)
                if await self._job_queue.connection.run(count):
                    starting_pools.add(pool)
            jobs.add_status(status, starting_pools=starting_pools)
            await asyncio.sleep(self._interval_s)

    async def _read_nights(self, nights: WaitingNights) -> None:
        reading = Progress(Stage.BACKGROUND)
        while True:
            with reading.attempt():
                due = await asyncio.to_thread(DueStore(self._results.engine).list_due, self._camera.name)
            nights.add_marks(due, now_s=time.monotonic())
            await asyncio.sleep(self._interval_s)
