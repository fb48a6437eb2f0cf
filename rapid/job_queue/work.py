"""Read a snapshot of the work: the workers, and the jobs and summaries that wait. It has facts, and no judgement."""

from pydantic import Field, Json

from rapid.documents import Model
from rapid.job_queue.library import call_function
from rapid.job_queue.redis_operation import RedisOperation


class JobFailure(Model):
    """A worker's failed attempt."""

    id: str = Field(description="The worker's name.")
    host: str = ""
    message: str
    store: str = ""
    at_ms: float = Field(default=0.0, description="The server's time.")


class RunningJob(Model):
    """The job on which a worker works."""

    batch: str
    detector: int
    elapsed_ms: float = Field(description="Real time since its claim.")
    time_limit_ms: float
    is_first: bool = Field(default=False, description="Whether the worker has finished no job of this pipeline yet.")


class WorkerFacts(Model):
    """A worker that has joined the job queue."""

    id: str
    host: str = Field(default="", description="Its node.")
    pools: tuple[str, ...] = ()
    is_pinned: bool = False
    is_active: bool = Field(default=True, description="Whether it takes jobs.")
    is_resting: bool = False
    is_judged: bool = Field(default=True, description="Whether it makes trials, and so can be told to rest.")
    is_new: bool = Field(default=False, description="Whether it waits for the first ruling on it.")
    has_trial: bool = False
    n_jobs: int = 0
    job: RunningJob | None = None
    error: JobFailure | None = Field(default=None, description="Its last job's failure.")


class RetriedJob(Model):
    """A job that is retried because a raw or a store is unavailable."""

    first_ms: float = Field(description="The server's time of its first failure.")
    last: JobFailure


class PoolFacts(Model):
    """The jobs of a pool."""

    name: str
    n_jobs: int = Field(description="Number of jobs that should be worked on.")
    retried: tuple[RetriedJob, ...] = ()


class GatherFacts(Model):
    """A summary that is being made, or is due soon."""

    due_since_ms: float | None = Field(default=None, description="The server's time, once a gather has claimed it.")
    allowed_ms: float | None = Field(default=None, description="The time that its gather has asked for.")
    overdue_ms: float | None = Field(default=None, description="Negative if it is not due yet; None while it is made.")


class OddWorker(Model):
    """A worker that the leading head has named. The record outlasts a restart of either."""

    id: str
    host: str = ""
    source: str = Field(description="The check that fails, or the stage of the jobs.")
    reason: str
    since_ms: float = Field(description="The server's time since which it is odd.")
    left_ms: float | None = Field(default=None, description="The server's time since which it is absent.")


class Work(Model):
    """A snapshot of the work."""

    now_ms: float = Field(default=0.0, description="The job queue's time.")
    server_ms: float = 0.0
    rate: float = Field(default=1.0, description="The speed of the job queue's clock.")
    workers: tuple[WorkerFacts, ...] = ()
    pools: tuple[PoolFacts, ...] = ()
    gathers: tuple[GatherFacts, ...] = ()
    starting: tuple[str, ...] = Field(default=(), description="The name and the pools of each worker that is starting.")
    marks: dict[str, float] = Field(default_factory=dict, description="See ``lua/marks.lua``.")
    mean_durations_ms: dict[str, float] = Field(default_factory=dict, description="Of a job, by pipeline.")
    odd_workers: Json[tuple[OddWorker, ...]] = ()


def read_snapshot(prefix: str) -> RedisOperation[Work]:
    """Return the present snapshot."""
    return Work.model_validate_json((yield call_function("work", prefix)))


def find_pipeline(batch_id: str) -> str:
    """Return the pipeline in the id of a batch."""
    return batch_id.rpartition(".")[2]
