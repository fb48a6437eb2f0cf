"""The messages of the job queue.

A *batch* is all jobs of one pipeline on one exposure, and a *job* is one detector of a batch. A *gather* combines the
results of a batch into a summary. To *post* a batch is to enqueue it. A *lease* is a process's temporary claim on a job
or gather. Ids are readable and deterministic, so enqueuing the same batch again repeats nothing:

* batch ``prompt.2026112000012.quicklook``  (run, exposure id, pipeline)
* job   ``prompt.2026112000012.quicklook.094``
"""

from enum import StrEnum
from typing import Any

from pydantic import Field, computed_field, field_validator

from rapid.definitions.pipeline.records import JobKindMixin
from rapid.documents import FrozenModel
from rapid.stores.results.models import DetectorStatus, GatherReason, Scalar

NAME_PATTERN = r"^[A-Za-z0-9_-]+$"

PROMPT = "prompt"
"""The name of the run in which the night's exposures are regularly processed."""


STEP_KEY = "step"
"""The entry of an error that names the optional step which has failed. Its job has a result nevertheless."""

WITHDRAWN_KEY = "is_withdrawn"
"""Marks the event ``products_added`` of a batch that was for a wrong image type, and whose results are deleted."""


class BatchKey(JobKindMixin, FrozenModel):
    """Identity of a batch."""

    run: str = Field(default=PROMPT, pattern=NAME_PATTERN)
    exposure_id: int = Field(gt=0)
    pipeline: str = Field(pattern=NAME_PATTERN)

    @property
    def id(self) -> str:
        """Readable, deterministic id."""
        return f"{self.run}.{self.exposure_id}.{self.pipeline}"

    @classmethod
    def parse(cls, batch_id: str) -> "BatchKey":
        """Parse a batch id.

        Raises
        ------
        ValueError
            Raised if the text is not a batch id.
        """
        run, exposure_id, pipeline = batch_id.split(".")
        return cls(run=run, exposure_id=int(exposure_id), pipeline=pipeline)

    def job_id(self, detector: int) -> str:
        """Return the id of a detector's job."""
        return f"{self.id}.{detector:03d}"


class Priority(StrEnum):
    """The priority class of a job: current for the newest exposure, else backlog. Newer exposures always go first."""

    CURRENT = "current"
    BACKLOG = "backlog"


class WorkerMode(StrEnum):
    """Which jobs workers take.

    Waiting workers take only current jobs, and consuming ones also take backlog. Preempting workers do too, but kill a
    backlog job when a current one arrives. An afterburner gives way in every mode.
    """

    WAITING = "waiting"
    CONSUMING = "consuming"
    PREEMPTING = "preempting"

    @classmethod
    def _missing_(cls, value: object) -> "WorkerMode | None":
        # The earlier Rapid Analysis software at Rubin writes the modes in upper case, and calls PREEMPTING "MURDEROUS".
        if isinstance(value, str):
            text = value.lower()
            if text == "murderous":
                return cls.PREEMPTING
            return next((mode for mode in cls if mode.value == text), None)
        return None


class BatchSpec(FrozenModel):
    """A batch to post, with all its settings."""

    key: BatchKey
    camera: str
    image_type: str
    expected: frozenset[int] = Field(description="Detectors this batch expects; an empty set is complete at once.")
    raws: dict[int, str] = Field(
        default_factory=dict, description="URI of the raw, for each detector whose raw has arrived."
    )
    excluded: dict[int, str] = Field(default_factory=dict, description="Excluded detectors, with the reason.")
    superseded: dict[int, str] = Field(
        default_factory=dict,
        description="Detectors that are deferred to the backlog, with the reason. The gather does not wait for them.",
    )
    priority: Priority = Priority.CURRENT
    pool: str = Field(default="science", pattern=NAME_PATTERN, description="Which worker group may take the jobs.")
    info: dict[str, Any] = Field(default_factory=dict, description="ExposureInfo fields for gather and display.")
    config: dict[str, Any] = Field(default_factory=dict, description="Per-payload config overrides.")
    inputs: tuple[int, ...] = Field(
        default=(), description="Exposures to combine, if the jobs build a master calibration."
    )
    control: dict[str, Any] = Field(default_factory=dict, description="The operators' settings when it was enqueued.")
    finished: dict[int, dict[str, Scalar]] = Field(
        default_factory=dict,
        description="Detectors whose results are already stored: they are not processed again.",
    )
    version: int = Field(default=0, ge=0, description="Number of summaries already stored, if it is resubmitted.")
    summary_finished: int | None = Field(
        default=None,
        ge=0,
        description="Number of detectors in the newest stored summary; all of `finished` if left out.",
    )
    order: int | None = Field(
        default=None, ge=0, description="Sorts the queues, newest last; the exposure's time if left out."
    )
    is_urgent: bool = Field(default=False, description="Whether its jobs also go before those of the next exposures.")
    renews_info: bool = Field(default=False, description="Whether ``info`` replaces that of an existing batch.")
    is_expected_final: bool = Field(
        default=True, description="False while the expected set may still grow: such a batch is never complete."
    )
    deadline_ms: int = Field(default=120_000, gt=0, description="Time from enqueuing until a gather is forced.")
    ttl_ms: int | None = Field(
        default=None,
        gt=0,
        description="Time that Redis keeps the batch after its last change; the job queue's default if left out.",
    )
    gather_timeout_ms: int = Field(default=5_000, gt=0, description="Time from the first result to the gather.")
    regather_timeout_ms: int = Field(
        default=45_000, gt=0, description="Time from the first result to a second gather, for late results."
    )
    max_attempts: int = Field(default=3, gt=0)
    retry_backoff_ms: int = Field(
        default=1_000, ge=0, description="Base of the retry delay: after n failures, the delay is n squared times this."
    )
    time_limit_ms: int = Field(default=120_000, gt=0, description="Timeout of one attempt of a job.")


class WorkerSpec(FrozenModel):
    """The description with which a worker registers with the job queue."""

    worker_id: str = Field(pattern=r"^[A-Za-z0-9_.-]+$")
    pools: tuple[str, ...] = ("science",)
    pinned: frozenset[int] = Field(default=frozenset(), description="If given, the only detectors it takes.")
    host: str = Field(default="", description="Its node. A failed job prefers a worker on another.")
    is_judged: bool = Field(default=False, description="Whether it makes trials, so that the head can let it rest.")


class Job(FrozenModel):
    """A claimed job, with the lease on it."""

    job_id: str
    batch: BatchKey
    detector: int
    raw_uri: str
    camera: str
    image_type: str
    priority: Priority
    attempt: int = Field(ge=1)
    token: int = Field(description="Id of this lease: a completion with an older one is refused.")
    lease_ms: int = Field(gt=0, description="Duration of the lease; it must be renewed within this time.")
    time_limit_ms: int
    posted_ms: int = Field(description="Redis time at which it was enqueued.")
    claimed_ms: int = Field(description="Redis time of the claim.")
    clock_offset_s: float = Field(
        default=0.0, description="The worker's `rapid.base.runtime.clock.Clock`, for its child."
    )
    config: dict[str, Any] = Field(default_factory=dict)
    inputs: tuple[int, ...] = ()
    mode: WorkerMode = Field(default=WorkerMode.CONSUMING, description="Worker mode at the time of the claim.")
    failed_steps: dict[str, dict[str, Any]] = Field(
        default_factory=dict,
        description="For the worker's child: the errors of the optional steps that it must leave out.",
    )
    paused_steps: dict[str, dict[str, Any]] = Field(
        default_factory=dict, description="The same for those that it runs only to retry their failure."
    )

    @property
    def is_trial(self) -> bool:
        """Whether it only tests a resting worker. Another worker has finished it, so nothing may be stored."""
        return self.token == 0


class GatherJob(FrozenModel):
    """A claimed gather: the batch, the reason, and the state of the batch at that moment."""

    batch: BatchKey
    camera: str
    image_type: str
    reason: GatherReason
    version: int = Field(ge=1)
    token: int
    lease_ms: int
    expected: frozenset[int]
    finished: frozenset[int]
    detectors: dict[int, DetectorStatus]
    results: dict[int, dict[str, Scalar]] = Field(
        default_factory=dict, description="The metrics that the jobs reported, by detector. A trimmed batch lacks them."
    )
    info: dict[str, Any] = Field(default_factory=dict)
    control: dict[str, Any] = Field(default_factory=dict, description="The operators' settings when it was enqueued.")
    posted_ms: int
    first_result_ms: int | None = None
    last_result_ms: int | None = None
    due_ms: int


class EventKind(StrEnum):
    """Kinds of events on the stream that displays follow."""

    EXPOSURE_POSTED = "exposure_posted"
    JOB_STARTED = "job_started"
    JOB_FINISHED = "job_finished"
    JOB_FAILED = "job_failed"
    JOB_RETURNED = "job_returned"
    """The lease was lost, released or pre-empted, and the job is queued again."""

    SUMMARY_READY = "summary_ready"
    PRODUCTS_ADDED = "products_added"
    """Plots that are drawn after a summary, a revised verdict, or a night's movie. The summary's version does not change."""

    RAW_QUARANTINED = "raw_quarantined"
    CALIB_CERTIFIED = "calib_certified"
    CONTROL_CHANGED = "control_changed"
    REQUEST_CHANGED = "request_changed"
    EXCLUSION_CHANGED = "exclusion_changed"
    LOG_CHANGED = "log_changed"
    """An observer has added or removed a comment or a flag."""

    ALERT_CHANGED = "alert_changed"
    """An alert, a silence or the state of the night has changed."""

    POSITION_MARKED = "position_marked"
    """An observer has marked a position in an image."""

    CLUSTER_CHANGED = "cluster_changed"
    """A command about workers or failed jobs was given or executed."""

    WORKER_JOINED = "worker_joined"
    WORKER_LEFT = "worker_left"


class PoolLoad(FrozenModel):
    """The work ahead of a new exposure in a pool."""

    workers: int = Field(description="Workers of the pool that send heartbeats.")
    running_current: int
    running_backlog: int
    queued_current: int
    job_s: float | None = Field(default=None, description="Running mean of a job's duration [s]; None if none ran yet.")


class Event(FrozenModel):
    """One entry of the event stream."""

    event_id: str = Field(
        default="", description="Stream id; pass it back to resume after it. Shared by events of one entry."
    )
    kind: EventKind
    at_ms: int = Field(description="Redis time.")
    batch_id: str | None = None
    exposure_id: int | None = None
    detector: int | None = None
    data: dict[str, Any] = Field(default_factory=dict)


class WorkerCommand(StrEnum):
    """Commands that the job queue sends to a worker."""

    PREEMPT = "preempt"
    """Give up a backlog job, because a current job is waiting."""

    RESTART = "restart"
    """Restart the payload processes."""


class WorkerInstruction(FrozenModel):
    """A command to a worker, and the job that it concerns."""

    order: WorkerCommand
    job_id: str = Field(default="", description="Job to give up; empty if the command is for the worker itself.")
    token: int = Field(default=0, description="Token of that job's lease; a command for an older lease is ignored.")


class Heartbeat(FrozenModel):
    """The reply to a heartbeat."""

    lost: frozenset[str] = Field(
        default=frozenset(), description="Jobs whose lease another worker holds now: abandon them."
    )
    preempt: bool = Field(default=False, description="A current job waits for this worker: give up the backlog job.")
    mode: WorkerMode
    lease_ms: int = Field(default=0, description="Time until the leases end, in real time [ms].")

    @property
    def held(self) -> bool:
        """Whether the worker still has the leases of all its jobs."""
        return not self.lost


class JobQueueTime(FrozenModel):
    """The job queue's clock, which times leases, gathers and the interval between exposures."""

    now_ms: int = Field(description="Since the Unix epoch, unless the clock was moved.")
    rate: float = Field(
        default=1.0, description="Clock seconds per real second: more than 1 in a fast replay, 0 if it is stopped."
    )


class Completion(FrozenModel):
    """The reply to the completion of one or several jobs."""

    following: tuple[Job, ...] = Field(default=(), description="The worker's next jobs, leased to it.")
    refused: frozenset[str] = Field(
        default=frozenset(), description="Jobs whose lease was lost: their results do not count."
    )


class PostReceipt(FrozenModel):
    """The reply to enqueuing a batch."""

    created: bool = Field(description="False if it was already there.")
    queued: int = Field(description="Jobs enqueued by this call.")
    started: int = Field(default=0, description="Of these, jobs handed to waiting workers at once.")
    unexpected: tuple[int, ...] = Field(default=(), description="Detectors with a raw that the batch does not expect.")
    priority: Priority


class BatchState(FrozenModel):
    """The state of a batch at one moment."""

    key: BatchKey
    camera: str
    image_type: str
    priority: Priority
    pool: str
    version: int = Field(description="Gathers completed.")
    gathering: bool
    changed: bool = Field(description="Whether the finished detectors have changed since the last summary.")
    is_expected_final: bool = True
    expected: frozenset[int]
    finished: frozenset[int]
    detectors: dict[int, DetectorStatus]
    metrics: dict[int, dict[str, Scalar]] = Field(default_factory=dict, description="A trimmed batch lacks them.")
    info: dict[str, Any] = Field(default_factory=dict)
    control: dict[str, Any] = Field(default_factory=dict, description="The operators' settings when it was enqueued.")
    posted_ms: int
    first_result_ms: int | None = None
    last_result_ms: int | None = None


class DeadLetter(FrozenModel):
    """A job or gather that has failed permanently."""

    job_id: str = Field(description="Id of the job; for a gather, its batch id followed by ``.gather``.")
    error: dict[str, Any] = Field(description="code, message, traceback and details of the last attempt.")
    attempts: int
    at_ms: int
    raw_uri: str = ""
    spec: dict[str, Any] = Field(default_factory=dict, description="Its inputs: camera, image type, config, control.")

    @property
    def batch(self) -> BatchKey:
        """Batch of the job."""
        return BatchKey.parse(self.job_id.rpartition(".")[0])

    @property
    def detector(self) -> int | None:
        """Detector of the job; None for a gather."""
        id_suffix = self.job_id.rpartition(".")[2]
        return None if id_suffix == "gather" else int(id_suffix)


class QueueDepth(FrozenModel):
    """The numbers of queued jobs (``current``, ``backlog``) and of idle workers (``parked``) in a pool."""

    pool: str
    current: int
    backlog: int
    parked: int
    oldest: int | None = Field(default=None, description="Sort key of the oldest queued exposure.")


class WorkerState(FrozenModel):
    """The job queue's record of a worker."""

    worker_id: str
    state: str = Field(
        description="parked (waits for a job), busy, idle (between two calls), silent (heartbeat overdue), resting."
    )
    jobs: tuple[str, ...] = Field(default=(), description="Claimed jobs; more than one only if they are short.")
    seen_ms: int = Field(description="Redis time of its last heartbeat or other call.")
    pools: str = ""
    pinned: str = Field(default="", description="The only detectors that it takes, comma separated; empty for any.")
    host: str = ""

    @computed_field  # type: ignore[prop-decorator]
    @property
    def job_id(self) -> str:
        """The worker's first job; empty if it has none."""
        return self.jobs[0] if self.jobs else ""

    @field_validator("jobs", mode="before")
    @classmethod
    def _split_job_ids(cls, jobs: object) -> object:
        return tuple(jobs.split()) if isinstance(jobs, str) else jobs


class JobQueueStatus(FrozenModel):
    """A snapshot of the job queue."""

    now_ms: int
    mode: WorkerMode
    queues: tuple[QueueDepth, ...] = ()
    workers: tuple[WorkerState, ...] = ()
    running: int
    delayed: int = Field(description="Number of jobs that wait for a retry.")
    gathers_due: int
    gathers_running: int
    dead_letters: int
    leader: str = ""
    leader_until_ms: int = 0
    counters: dict[str, int] = Field(default_factory=dict)
