"""Models of commands to the cluster, and of the supervisors that start workers."""

import re
from datetime import datetime
from enum import StrEnum

from pydantic import Field

from rapid.documents import FrozenModel
from rapid.errors import FieldError

MAX_TARGET_LENGTH = 200
MAX_REASON_LENGTH = 500
MAX_WORKERS = 1024
"""Upper limit, above the number of cores of any site; each supervisor has a lower limit of its own."""

_POOL_NAME = re.compile(r"[A-Za-z0-9_-]*")


class CommandError(FieldError):
    """A command is not valid; ``field`` names the wrong field."""

    code = "bad_order"


class CommandKind(StrEnum):
    """The kinds of commands."""

    RESTART_WORKERS = "restart_workers"
    """Target: a pool, or empty for all. Workers finish their job first, or return it to the queue after a timeout."""

    RESTART_WORKER = "restart_worker"
    """Target: a worker."""

    RETRY = "retry"
    """Target: a failed job, which is queued again."""

    DISCARD = "discard"
    """Target: a failed job, which is dropped."""

    SCALE = "scale"
    """Target: a supervisor. Value: its new number of workers, not counting dedicated pools."""


class CommandState(StrEnum):
    """The progress of a command."""

    WAITING = "waiting"
    DONE = "done"
    FAILED = "failed"
    EXPIRED = "expired"
    """No process executed it in time: there is no active head, or the supervisor is gone."""


class CommandSpec(FrozenModel):
    """The contents of a new command."""

    kind: CommandKind
    target: str = Field(
        default="", max_length=MAX_TARGET_LENGTH, description="Pool, worker, job or supervisor; see the kind."
    )
    value: int | None = Field(default=None, ge=1, le=MAX_WORKERS, description="Number of workers, for scale.")
    reason: str = Field(default="", max_length=MAX_REASON_LENGTH, description="Reason, for the log.")


def check_command(spec: CommandSpec) -> None:
    """Refuse a command with a missing or superfluous field.

    Raises
    ------
    CommandError
        Raised if a field is missing or superfluous; the error names it.
    """
    if spec.kind is CommandKind.RESTART_WORKERS:
        if not _POOL_NAME.fullmatch(spec.target):
            raise CommandError("target", f"{spec.target!r} is not a pool")
    elif not spec.target:
        raise CommandError("target", f"{spec.kind.value} needs one")
    if spec.kind is CommandKind.SCALE and spec.value is None:
        raise CommandError("value", "give the number of workers")
    if spec.kind is not CommandKind.SCALE and spec.value is not None:
        raise CommandError("value", f"{spec.kind.value} takes none")


class ClusterCommand(CommandSpec):
    """A command in the log."""

    id: int
    camera: str
    author: str
    created_at: datetime = Field(description="UTC.")
    state: CommandState
    outcome: str = Field(default="", description="The outcome, in a sentence.")
    ended_at: datetime | None = Field(default=None, description="UTC.")


class SupervisorRecord(FrozenModel):
    """A process that starts workers, with an adjustable number."""

    name: str = Field(description="Host and folder; unique among the camera's supervisors.")
    host: str
    n_workers: int = Field(description="Number of workers that it runs or will run, without dedicated pools.")
    max_workers: int = Field(description="Maximum number of workers that it starts.")
    seen_at: datetime = Field(description="Last heartbeat, UTC.")
