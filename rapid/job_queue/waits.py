"""Read for how long the jobs and the summaries have waited without a success, and which workers have stepped back."""

from pydantic import Field

from rapid.documents import Model
from rapid.job_queue.library import call_function
from rapid.job_queue.redis_operation import RedisOperation


class JobFailure(Model):
    """A worker's failed attempt."""

    id: str = Field(description="The worker's name.")
    host: str = ""
    message: str
    store: str = ""


class Wait(Model):
    """Work that waits."""

    n_items: int
    waited_ms: float = Field(description="Time without a success, less the normal duration of what is running.")


class PoolWait(Wait):
    """The waiting jobs of a pool."""

    pool: str
    n_workers: int = Field(description="Number of workers that take its jobs.")
    is_starting: bool = Field(description="Whether a worker of the pool is starting.")
    error: JobFailure | None = Field(default=None, description="The newest failure during the wait.")


class SummaryWait(Wait):
    """The waiting summaries."""

    unclaimed_ms: float = Field(description="Time for which one has been due while no gather was working.")


class OddWorker(JobFailure):
    """A worker that has repeatedly failed where others succeed, or is much slower than they are."""

    waited_ms: float = Field(description="Time since that was found.")


class Waits(Model):
    """What the job queue knows about the outcome of its work."""

    pools: tuple[PoolWait, ...] = ()
    summaries: SummaryWait | None = None
    odd_workers: tuple[OddWorker, ...] = ()


def read_waits(prefix: str) -> RedisOperation[Waits]:
    """Return the present waits."""
    return Waits.model_validate_json((yield call_function("waits", prefix)))
