"""Statistics of workers for users: memory, restarts and times. The job queue's decisions do not depend on them."""

import json
from collections.abc import Collection

from pydantic import Field

from rapid.documents import FrozenModel
from rapid.job_queue.library import call_function, function_name
from rapid.job_queue.redis_operation import Command, RedisOperation

STARTING_MS = 30_000
"""Time after its last report for which a worker that has not claimed yet counts as starting. The Lua code has it too."""


class WorkerStats(FrozenModel):
    """The statistics of one worker."""

    is_restarting: bool = Field(default=False, description="A restart was requested and is not complete.")
    memory_mb: float | None = Field(default=None, description="Resident memory of the worker and its child processes.")
    n_own: int = Field(default=0, description="Number of queued jobs that are meant for this worker.")
    since_ms: int | None = Field(default=None, description="Redis time at which it claimed its first job.")


def report_worker(
    prefix: str, worker_id: str, *, memory_mb: float, pools: Collection[str] = ()
) -> RedisOperation[bool]:
    """Report a worker's memory use, and return whether the worker is registered with the job queue.

    Parameters
    ----------
    pools
        Pools of the worker. Until its first claim, it is listed as starting.
    """
    is_registered = yield call_function("tell_worker", prefix, worker_id, round(memory_mb, 1), ",".join(pools))
    return bool(is_registered)


def count_starting_workers(prefix: str, *, pool: str, now_ms: int) -> RedisOperation[int]:
    """Return the number of starting workers of a pool, which have not claimed a job yet.

    Parameters
    ----------
    now_ms
        The current time on the job queue's clock.
    """
    starting = yield Command(("ZRANGEBYSCORE", f"{prefix}starting", now_ms - STARTING_MS, "+inf"))
    return sum(pool in member.decode().partition(" ")[2].split(",") for member in starting)


def read_worker_stats(prefix: str) -> RedisOperation[dict[str, WorkerStats]]:
    """Return the statistics of each worker, by its id."""
    reply = yield Command(("FCALL_RO", function_name("worker_facts"), 1, prefix))
    return {name: WorkerStats.model_validate(fields) for name, fields in json.loads(reply).items()}
