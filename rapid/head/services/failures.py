"""Copy failed jobs (dead letters) from the job queue to the results store, so that no failure goes unrecorded.

A worker records the final failure of its own job. But if workers die or disconnect too often during a job, the job
queue itself gives up, and no worker records that. The leader therefore compares the dead letters with the results store
after its election and after each final failure. Writing a failure is idempotent.
"""

import asyncio
import contextlib
from datetime import UTC, datetime

import structlog

from rapid.base.runtime.outage import Outage
from rapid.errors import RapidError
from rapid.head.services.protocol import LeaderContext, LeaderService
from rapid.job_queue.models import STEP_KEY, DeadLetter, Event, EventKind

log = structlog.get_logger()

RECHECK_PERIOD_MS = 600_000
"""Recorded failures that are this much older than the newest one are not checked again by a new leader [ms]."""

MAX_DEAD_LETTERS = 5000
"""Number of dead letters to read, which is all that Redis keeps."""

FOLLOWED_EVENTS = frozenset({EventKind.JOB_FAILED, EventKind.JOB_FINISHED})


class FailureRecorder(LeaderService):
    """Leader service that records failed jobs in the results store."""

    name = "failures"

    def __init__(self, context: LeaderContext) -> None:
        super().__init__(context)
        self._recorded_job_ids: set[str] = set()
        self._retried_job_ids: set[str] = set()
        self._checked_job_ids: set[str] = set()

    async def run(self) -> None:
        """Record failures, now and whenever a job fails; remove those of successful retries."""
        async with self._job_queue.feed.follow(lambda event: event.kind in FOLLOWED_EVENTS) as follower:
            failures = await asyncio.to_thread(self._results.failures, self._camera.name, limit=MAX_DEAD_LETTERS)
            self._recorded_job_ids = {str(row["job_id"]) for row in failures}
            await self._record_new_failures()
            outage = Outage("failures cannot be recorded")
            events: list[Event] = []
            while True:
                events = events or await follower.read()
                async with outage:
                    if any(event.kind is EventKind.JOB_FAILED for event in events):
                        await self._record_new_failures()
                    for event in events:
                        await self._remove_failure_if_finished(event)
                    events = []

    async def _record_new_failures(self) -> None:
        dead_letters = await self._job_queue.dead_letters(MAX_DEAD_LETTERS)
        since_ms = max((dead_letter.at_ms for dead_letter in dead_letters), default=0) - RECHECK_PERIOD_MS
        for dead_letter in dead_letters:
            # A worker records a failure without checking whether an earlier attempt stored a result. A recent failure
            # is therefore checked once here, even if it is already recorded.
            is_recorded = dead_letter.job_id in self._recorded_job_ids and (
                dead_letter.job_id in self._checked_job_ids or dead_letter.at_ms < since_ms
            )
            if dead_letter.detector is None or is_recorded or STEP_KEY in dead_letter.error:
                continue  # The failure of a summary is not recorded, and a result records that of its own step.
            self._checked_job_ids.add(dead_letter.job_id)
            if await self._has_result(dead_letter) and dead_letter.job_id not in self._retried_job_ids:
                # The worker stored the result but could not report it. Retry only once, so that a job that ends like
                # this every time is recorded as failed.
                self._retried_job_ids.add(dead_letter.job_id)
                with contextlib.suppress(RapidError):
                    await self._job_queue.retry_dead_letter(dead_letter.job_id)
                    log.info("retrying a failed job whose result is stored", job_id=dead_letter.job_id)
                    continue
            await asyncio.to_thread(self._store_failure, dead_letter, dead_letter.detector)
            self._recorded_job_ids.add(dead_letter.job_id)
            log.warning("job failed permanently", job_id=dead_letter.job_id, code=dead_letter.error.get("code"))

    async def _has_result(self, dead_letter: DeadLetter) -> bool:
        batch = dead_letter.batch
        finished_by_pipeline = await asyncio.to_thread(
            self._results.finished_detectors, self._camera.name, batch.exposure_id, run=batch.run
        )
        return dead_letter.detector in finished_by_pipeline.get(batch.pipeline, frozenset())

    def _store_failure(self, dead_letter: DeadLetter, detector: int) -> None:
        self._results.put_failure(
            job_id=dead_letter.job_id,
            camera=self._camera.name,
            exposure=dead_letter.batch.exposure_id,
            detector=detector,
            pipeline=dead_letter.batch.pipeline,
            attempts=dead_letter.attempts,
            error={**dead_letter.error, "raw_uri": dead_letter.raw_uri},
            failed_at=datetime.fromtimestamp(dead_letter.at_ms / 1000, UTC),
        )

    async def _remove_failure_if_finished(self, event: Event) -> None:
        if event.kind is not EventKind.JOB_FINISHED or event.batch_id is None or event.detector is None:
            return
        job_id = f"{event.batch_id}.{event.detector:03d}"
        if job_id in self._recorded_job_ids:
            self._recorded_job_ids.discard(job_id)
            await asyncio.to_thread(self._results.forget_failure, job_id)
