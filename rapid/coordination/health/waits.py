"""Measure for how long the jobs and the summaries have waited without a success. Pure functions."""

import math
from dataclasses import dataclass

from rapid.definitions.pipeline.models import CALIB_BUILD_PREFIX
from rapid.job_queue.work import JobFailure, PoolFacts, Work, WorkerFacts, find_pipeline

USUAL_DURATIONS = 3
"""A job may take this many times the mean of its pipeline."""

RETRY_GAP_MS = 45_000
"""A job without an attempt for this long only waits for its turn. The longest backoff is two thirds of it."""

FAILURE_GAP_MS = 900_000
"""Time after its last failure at which a series of them has ended. The Lua code has it too."""

DEFAULT_GATHER_MS = 300_000
"""Time allowed for a summary whose gather does not name one."""


@dataclass(frozen=True, kw_only=True)
class Wait:
    """Work that waits. ``waited_ms`` is the time without a success, less the normal duration of what is running."""

    n_items: int
    waited_ms: float


@dataclass(frozen=True, kw_only=True)
class PoolWait(Wait):
    """The waiting jobs of a pool, with the number of workers that take them, and the newest failure during the wait."""

    pool: str
    n_workers: int
    is_starting: bool
    error: JobFailure | None = None


@dataclass(frozen=True, kw_only=True)
class SummaryWait(Wait):
    """The waiting summaries. ``unclaimed_ms`` is the time for which one has been due while no gather was working."""

    unclaimed_ms: float


@dataclass(frozen=True)
class Waits:
    """All work that waits, including that which was given up since the last success."""

    pools: tuple[PoolWait, ...] = ()
    summaries: SummaryWait | None = None


def measure_waits(work: Work) -> Waits:
    """Return the waits in a snapshot of the work."""
    return Waits(tuple(filter(None, (_measure_pool(work, pool) for pool in work.pools))), _measure_summaries(work))


def _measure_since_ms(work: Work, since_ms: float) -> float:
    """Return the time since a moment, or since the last step of the server's clock if that is shorter."""
    return max(work.server_ms - max(since_ms, work.marks.get("_stepped_ms", 0.0)), 0.0)


def _measure_failures(work: Work, suffix: str) -> tuple[float, float]:
    """Return the time from the first to the last failure since a success, and the server's time of the first."""
    first_ms, last_ms = work.marks.get(f"_failing_ms{suffix}"), work.marks.get(f"_failed_ms{suffix}", 0.0)
    if first_ms is None or work.server_ms - last_ms >= FAILURE_GAP_MS:
        return 0.0, math.inf
    return last_ms - first_ms, first_ms


def _find_allowed_ms(work: Work, worker: WorkerFacts) -> float:
    """Return the time that a worker's present job normally takes.

    Nothing is known of a build, or of a worker's first job of a pipeline, which may compile code.
    """
    if (job := worker.job) is None:
        return 0.0
    pipeline = find_pipeline(job.batch)
    if worker.error is None and (job.is_first or pipeline.startswith(CALIB_BUILD_PREFIX)):
        return job.time_limit_ms
    return min(USUAL_DURATIONS * work.mean_durations_ms.get(pipeline, 0.0) / work.rate, job.time_limit_ms)


def _measure_pool(work: Work, pool: PoolFacts) -> PoolWait | None:
    suffixes = [name.removeprefix("_failing_ms") for name in work.marks if name.startswith(f"_failing_ms:{pool.name}:")]
    failing_ms, first_failure_ms = max((_measure_failures(work, suffix) for suffix in suffixes), default=(0, math.inf))
    if not pool.n_jobs and failing_ms <= 0:
        return None

    workers = [worker for worker in work.workers if worker.is_active and pool.name in worker.pools]
    since_ms = work.marks.get(f"_since:{pool.name}", work.server_ms)
    allowed_ms = max((_find_allowed_ms(work, worker) for worker in workers), default=0.0)
    waited_ms = max(_measure_since_ms(work, since_ms) - allowed_ms if pool.n_jobs else 0.0, failing_ms)
    errors = (one.error for one in workers if one.error and one.error.at_ms >= min(since_ms, first_failure_ms))
    n_items, error = max(pool.n_jobs, 1), max(errors, key=lambda failure: failure.at_ms, default=None)

    # Jobs that are retried wait whether or not others succeed.
    if retried := [job for job in pool.retried if work.server_ms - job.last.at_ms < RETRY_GAP_MS]:
        oldest = min(retried, key=lambda job: job.first_ms)
        if (retried_ms := _measure_since_ms(work, oldest.first_ms)) > waited_ms:
            n_items, waited_ms, error = len(retried), retried_ms, oldest.last

    return PoolWait(
        n_items=n_items,
        waited_ms=waited_ms,
        error=error,
        pool=pool.name,
        n_workers=len(workers),
        is_starting=any(pool.name in entry.partition(" ")[2].split(",") for entry in work.starting),
    )


def _measure_summaries(work: Work) -> SummaryWait | None:
    waiting = [one for one in work.gathers if one.due_since_ms or one.overdue_ms is None or one.overdue_ms >= 0]
    running = [one for one in waiting if one.overdue_ms is None]
    failing_ms, _ = _measure_failures(work, "")
    if not waiting and failing_ms <= 0:
        return None

    waited_ms = 0.0
    if waiting:
        due_ms = min(one.due_since_ms or work.server_ms - (one.overdue_ms or 0.0) for one in waiting)
        summarised_ms = work.marks.get("_summarised_ms", 0.0)
        since_ms = max(due_ms, summarised_ms) if summarised_ms <= work.server_ms else due_ms
        allowed = (DEFAULT_GATHER_MS if one.allowed_ms is None else one.allowed_ms for one in running)
        waited_ms = _measure_since_ms(work, since_ms) - max(allowed, default=0.0)

    unclaimed_ms = 0.0 if running else max([0.0, *(one.overdue_ms or 0.0 for one in waiting)])
    return SummaryWait(n_items=max(len(waiting), 1), waited_ms=max(waited_ms, failing_ms), unclaimed_ms=unclaimed_ms)
