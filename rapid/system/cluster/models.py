"""Models of Kubernetes pods and groups, and of their state combined with that of the job queue."""

from datetime import datetime
from enum import StrEnum

from pydantic import Field

from rapid.documents import FrozenModel


class GroupKind(StrEnum):
    """The kind of object that manages a group's pods."""

    DEPLOYMENT = "Deployment"
    STATEFUL_SET = "StatefulSet"


class Group(FrozenModel):
    """The pods of one Deployment or StatefulSet."""

    name: str
    kind: GroupKind
    component: str = Field(description="Role: head, worker, gather, display...")
    image: str
    wanted: int = Field(description="Desired number of pods.")
    ready: int
    updated: int = Field(description="Pods of the newest version.")
    partition: int = Field(default=0, description="For a StatefulSet: first ordinal with the newest version.")
    generation: int = 0
    observed_generation: int = 0
    revision: str = Field(default="", description="For a StatefulSet: its newest version.")
    pools: str = ""
    """The setting ``pools`` of its workers."""
    pinned: str = ""
    """The setting ``pinned`` of its workers."""

    @property
    def is_settled(self) -> bool:
        """Whether all desired pods are ready and have the right version."""
        n_to_update = max(self.wanted - self.partition, 0) if self.kind is GroupKind.STATEFUL_SET else self.wanted
        return self.observed_generation >= self.generation and self.ready == self.wanted and self.updated >= n_to_update


class Pod(FrozenModel):
    """One pod."""

    name: str
    uid: str = ""
    group: str = Field(default="", description="Name of its Deployment or StatefulSet.")
    component: str = ""
    node: str = ""
    phase: str = ""
    is_ready: bool = False
    is_leaving: bool = Field(default=False, description="Whether the pod is terminating.")
    ends_by: datetime | None = Field(default=None, description="Time by which it should have stopped.")
    is_cut_off: bool = Field(default=False, description="Whether it is being evicted because its node is lost.")
    restarts: int = Field(default=0, description="Restarts of its containers.")
    image: str = ""
    revision: str = ""
    started_at: datetime | None = None
    reason: str = Field(default="", description="Why its container waits or ended: CrashLoopBackOff, OOMKilled...")


class PodRow(FrozenModel):
    """A pod, and the state of its worker in the job queue."""

    pod: Pod
    worker_state: str = Field(
        default="",
        description="parked (waiting for a job), busy, idle or silent (no heartbeats); empty if the worker is not registered.",
    )
    jobs: tuple[str, ...] = ()
    pinned: tuple[int, ...] = ()
    heartbeat_age_s: float | None = None

    @property
    def has_problem(self) -> bool:
        """Whether the pod has a problem, or its worker sends no heartbeats."""
        is_silent = self.pod.component == "worker" and self.worker_state in {"", "silent"}
        return bool(self.pod.reason) or not self.pod.is_ready or is_silent


class ClusterStatus(FrozenModel):
    """A snapshot of the cluster and the job queue."""

    namespace: str
    camera: str
    groups: tuple[Group, ...]
    pods: tuple[PodRow, ...]
    strangers: tuple[str, ...] = Field(default=(), description="Registered workers without a pod in the namespace.")
    unowned: tuple[int, ...] = Field(default=(), description="Detectors without a live worker.")
    board_error: str = Field(default="", description="The error, if Redis did not respond.")
