"""Models of Kubernetes pods and workloads, and of their state combined with that of the job queue.

The field names are those of ``rapid cluster status --json``, in which a workload is called a ``group``.
"""

from datetime import datetime
from enum import StrEnum

from pydantic import ConfigDict, Field

from rapid.documents import FrozenModel


class WorkloadKind(StrEnum):
    """The kind of a workload."""

    DEPLOYMENT = "Deployment"
    STATEFUL_SET = "StatefulSet"


class Workload(FrozenModel):
    """A Deployment or StatefulSet, with the numbers of its pods."""

    model_config = ConfigDict(serialize_by_alias=True)

    name: str
    kind: WorkloadKind
    component: str = Field(description="Role: head, worker, gather, display...")
    image: str
    n_desired: int = Field(serialization_alias="wanted", description="Desired number of pods.")
    ready: int = Field(description="Number of pods that are ready.")
    updated: int = Field(description="Pods of the newest version.")
    partition: int = Field(default=0, description="For a StatefulSet: first ordinal with the newest version.")
    generation: int = 0
    observed_generation: int = 0
    revision: str = Field(default="", description="For a StatefulSet: its newest version.")
    former_revision: str = Field(default="", description="For a StatefulSet: the last version that all its pods had.")
    formats: str = Field(default="", description="The formats of the stores that its newest version uses.")
    pools: str = ""
    """The setting ``pools`` of its workers: the pools whose jobs they run."""
    pinned: str = ""
    """The setting ``pinned`` of its workers: the detectors that are assigned to each."""

    @property
    def is_status_current(self) -> bool:
        """Whether its controller has seen its present specification."""
        return self.observed_generation >= self.generation

    @property
    def is_settled(self) -> bool:
        """Whether all desired pods are ready and have the right version."""
        n_to_update = (
            max(self.n_desired - self.partition, 0) if self.kind is WorkloadKind.STATEFUL_SET else self.n_desired
        )
        return self.is_status_current and self.ready == self.n_desired and self.updated >= n_to_update


class Pod(FrozenModel):
    """One pod."""

    model_config = ConfigDict(serialize_by_alias=True)

    name: str
    uid: str = ""
    group: str = Field(default="", description="Name of its Deployment or StatefulSet.")
    component: str = ""
    node: str = ""
    phase: str = ""
    is_ready: bool = False
    is_terminating: bool = Field(
        default=False, serialization_alias="is_leaving", description="Whether the pod is terminating."
    )
    termination_deadline: datetime | None = Field(
        default=None, serialization_alias="ends_by", description="Time by which it should have stopped."
    )
    is_node_unreachable: bool = Field(
        default=False,
        serialization_alias="is_cut_off",
        description="Whether it is being evicted because its node is lost.",
    )
    restarts: int = Field(default=0, description="Restarts of its containers.")
    image: str = ""
    template_hash: str = ""
    revision: str = ""
    formats: str = Field(default="", description="The formats of the stores that its version uses.")
    started_at: datetime | None = None
    reason: str = Field(default="", description="Why its container waits or ended: CrashLoopBackOff, OOMKilled...")

    @property
    def ordinal(self) -> int:
        """Its number in a StatefulSet; 0 for another pod."""
        suffix = self.name.rpartition("-")[2]
        return int(suffix) if suffix.isdigit() else 0


class PodWithWorker(FrozenModel):
    """A pod, and the state of its worker in the job queue."""

    pod: Pod
    worker_state: str = Field(
        default="",
        description="parked (waiting for a job), busy, idle or silent (no heartbeats); empty if the worker is not registered.",
    )
    jobs: tuple[str, ...] = Field(default=(), description="Ids of the jobs that the worker is running.")
    pinned: tuple[int, ...] = Field(default=(), description="The detectors that are assigned to the worker.")
    heartbeat_age_s: float | None = None

    @property
    def has_problem(self) -> bool:
        """Whether the pod has a problem, or its worker sends no heartbeats."""
        lacks_heartbeats = self.pod.component == "worker" and self.worker_state in {"", "silent"}
        return bool(self.pod.reason) or not self.pod.is_ready or lacks_heartbeats


class ClusterStatus(FrozenModel):
    """A snapshot of the cluster and the job queue."""

    namespace: str
    camera: str
    groups: tuple[Workload, ...]
    pods: tuple[PodWithWorker, ...]
    strangers: tuple[str, ...] = Field(default=(), description="Registered workers without a pod in the namespace.")
    unowned: tuple[int, ...] = Field(default=(), description="Detectors without a live worker.")
    board_error: str = Field(default="", description="The error, if Redis did not respond.")
