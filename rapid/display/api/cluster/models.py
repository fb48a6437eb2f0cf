"""Response models for the Cluster page."""

from datetime import datetime
from enum import StrEnum

from pydantic import Field

from rapid.coordination.publishing.status import PublishStatus
from rapid.documents import NoExtraFieldsModel
from rapid.stores.results.cluster_commands.models import ClusterCommand, SupervisorRecord


class WorkerCondition(StrEnum):
    """The condition of a worker, as the Cluster page shows it."""

    FREE = "free"
    """Idle and waiting for a job."""

    BUSY = "busy"
    QUEUED = "queued"
    """Between two jobs, while jobs are waiting for the detectors that the worker is pinned (dedicated) to."""

    RESTARTING = "restarting"
    """Asked to restart its child process that runs the science code, which has not happened yet."""

    RESTING = "resting"
    """It takes no job, because it has failed where others succeed, or is much slower."""

    MISSING = "missing"
    """The worker sends no heartbeats. For a detector: all workers are pinned to other detectors."""


class RunningJobView(NoExtraFieldsModel):
    """A job that a worker is running."""

    job_id: str
    run: str
    exposure_id: int
    detector: int
    detector_name: str
    pipeline: str


class WorkerView(NoExtraFieldsModel):
    """One worker."""

    worker_id: str
    condition: WorkerCondition
    jobs: list[RunningJobView]
    pools: list[str]
    pinned: list[int] = Field(description="Process only these detectors; empty if it processes any.")
    host: str
    heartbeat_age_s: float = Field(description="Time since its last heartbeat.")
    memory_mb: float | None = Field(
        default=None, description="Resident memory of the worker and its child process that runs the science code."
    )
    since_s: float | None = Field(default=None, description="Time since it claimed its job.")


class DetectorWorkers(NoExtraFieldsModel):
    """The workers of one detector, for the focal-plane map."""

    detector: int
    condition: WorkerCondition
    workers: list[str] = Field(description="Workers pinned to it or processing it now.")
    job_id: str | None = None


class QueueView(NoExtraFieldsModel):
    """The waiting jobs of one worker pool."""

    pool: str
    current: int = Field(description="Jobs of the newest exposure.")
    backlog: int = Field(description="Jobs of older exposures.")
    free_workers: int
    oldest_exposure: int | None = Field(default=None, description="Sort key of the exposure that has waited longest.")


class LatencyStatistics(NoExtraFieldsModel):
    """The median, 99th percentile and maximum of one latency."""

    name: str = Field(description="Pipeline, or the measured quantity.")
    step: str = Field(
        description="wait (enqueued to started), run (started to finished) or total (enqueued to summary)."
    )
    n: int
    p50_s: float
    p99_s: float
    max_s: float


class DeadLetterView(NoExtraFieldsModel):
    """A job that failed on every attempt."""

    job_id: str
    exposure_id: int
    detector: int | None
    detector_name: str | None
    pipeline: str
    code: str
    message: str
    traceback: str | None = None
    attempts: int
    at: datetime = Field(description="Time of the last failure, UTC.")


class PublishView(NoExtraFieldsModel):
    """The status of the publish role, the process that sends results to external systems."""

    status: PublishStatus = Field(description="Latest status from the role.")
    age_s: float = Field(description="Age of that status, by the Redis server's clock [s].")


class ClusterView(NoExtraFieldsModel):
    """The current state of the cluster."""

    as_of: datetime = Field(description="Time of the Redis server, UTC.")
    mode: str = Field(description="Worker mode: waiting, consuming, preempting.")
    leader: str = Field(description="The active head process, which enqueues jobs; empty if none is elected.")
    running: int = Field(description="Number of running jobs.")
    delayed: int = Field(description="Number of jobs that wait to be retried after an error.")
    gathers_due: int = Field(description="Number of summaries that wait to be made.")
    gathers_running: int = Field(description="Number of summaries that are being made.")
    n_dead_letters: int = Field(description="Number of jobs that failed on every attempt.")
    viewers: int = Field(description="Number of connections to this display's event stream.")
    odd_processes: list[str] = Field(description="A message for each process that does not work like the others.")
    workers: list[WorkerView]
    detectors: list[DetectorWorkers] = Field(description="Only detectors with a pinned or active worker.")
    queues: list[QueueView]
    latencies: list[LatencyStatistics] = Field(description="LatencyTracker from the recent events of the job queue.")
    dead_letters: list[DeadLetterView] = Field(description="Failed jobs, newest first, at most 100.")
    publish: PublishView | None = Field(default=None, description="Null if no publish role runs.")
    counters: dict[str, int]
    supervisors: list[SupervisorRecord] = Field(description="Supervisors that can change their number of workers.")
    orders: list[ClusterCommand] = Field(description="Recent operator commands, newest first.")
