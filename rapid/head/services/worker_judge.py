"""Judge the workers whenever something has happened to one, and let the job queue carry out the decision."""

import asyncio
import contextlib
import time
from collections import deque
from collections.abc import Sequence

import structlog

from rapid.coordination.health.reports import ProcessReport, read_reports
from rapid.coordination.health.worker_judge import judge_workers
from rapid.errors import NotFoundError, RefusedError
from rapid.head.services.protocol import LeaderContext, LeaderService
from rapid.job_queue.leadership import read_leader
from rapid.job_queue.outcomes import MAX_OUTCOMES, AttemptOutcome, OutcomeKind, apply_rulings, read_outcomes
from rapid.job_queue.work import read_snapshot

log = structlog.get_logger()

INTERVAL_S = 2.0
"""Time between two judgements while all jobs succeed. It decides how soon a hanging job or a failing check is seen."""

MIN_PAUSE_S = 0.02
MAX_BUSY_FRACTION = 0.1
"""Fraction of the time that judging may take, however many jobs fail."""


class WorkerJudge(LeaderService):
    """Leader service that lets odd workers rest, names them, and repeats the jobs that they have failed."""

    name = "worker judge"

    def __init__(self, context: LeaderContext) -> None:
        super().__init__(context)
        self._outcomes: deque[AttemptOutcome] = deque(maxlen=MAX_OUTCOMES)
        self._position = "0"
        self._reports: Sequence[ProcessReport] = ()
        self._repeated_jobs: set[str] = set()

    async def run(self) -> None:
        """Judge until cancelled."""
        due_s = 0.0
        while True:
            news = await self._read_outcomes(wait_s=due_s - time.monotonic())
            kinds, start_s, pause_s = {outcome.kind for outcome in news}, time.monotonic(), MIN_PAUSE_S
            if start_s >= due_s or OutcomeKind.JOINED in kinds:
                self._reports, due_s = await self._job_queue.execute(read_reports), start_s + INTERVAL_S
            elif kinds <= {OutcomeKind.FINISHED, OutcomeKind.FAILED}:  # A failure says nothing until another succeeds.
                await asyncio.sleep(pause_s)
                continue
            await asyncio.sleep(max(await self.judge() / MAX_BUSY_FRACTION, pause_s))

    async def _read_outcomes(self, *, wait_s: float) -> list[AttemptOutcome]:
        self._position, news = await self._job_queue.execute(read_outcomes, after=self._position, wait_s=max(wait_s, 0))
        self._outcomes += news
        return news

    async def judge(self) -> float:
        """Make one decision and have it carried out; return the processor time that the decision has taken [s]."""
        work, leader = await self._job_queue.execute(read_snapshot), await self._job_queue.execute(read_leader)
        # The outcomes are read last, so that no trial that has ended is given again.
        news = await self._read_outcomes(wait_s=0)
        reported = {report.process for report in self._reports}
        if any(worker.is_new and worker.id not in reported for worker in work.workers) or any(
            outcome.kind is OutcomeKind.JOINED for outcome in news
        ):
            self._reports = await self._job_queue.execute(read_reports)

        start_s = time.thread_time()
        decision = judge_workers(work, list(self._outcomes), self._reports, leader)
        duration_s = time.thread_time() - start_s

        odd_workers = None if decision.odd_workers == work.odd_workers else decision.odd_workers
        if decision.rulings or odd_workers is not None:
            token = self._context.fencing_token
            await self._job_queue.execute(apply_rulings, decision.rulings, odd_workers, fencing_token=token)
        for job_id in set(decision.repeated_jobs) - self._repeated_jobs:
            with contextlib.suppress(
                NotFoundError, RefusedError
            ):  # Somebody has retried or discarded it, or it is too old.
                await self._job_queue.retry_dead_letter(job_id)
                log.info("a job is repeated, because an odd worker has failed it", job_id=job_id)
        self._repeated_jobs = set(decision.repeated_jobs)
        return duration_s
