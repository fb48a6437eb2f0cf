"""What the roles and the commands give to an adapter."""

from collections.abc import Awaitable, Callable, Iterable, Sized
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any, Protocol

if TYPE_CHECKING:
    from rapid.definitions.camera.models import Camera
    from rapid.job_queue.client import AsyncJobQueue
    from rapid.publish.destinations import SendQueue
    from rapid.publish.report import PublishReport
    from rapid.stores.results.store import ResultsStore


@dataclass(frozen=True)
class RoleContext:
    """The camera of a role, and its open stores."""

    camera: "Camera"
    results: "ResultsStore"
    job_queue: "AsyncJobQueue"


@dataclass(frozen=True)
class LeadingHead(RoleContext):
    """The head that leads. ``resign()`` ends its term, after which any head starts afresh."""

    resign: Callable[[], None]


@dataclass(frozen=True)
class PublishContext(RoleContext):
    """A publish role.

    Attributes
    ----------
    is_active
        Returns whether this role publishes. Otherwise it stands by, and must write nothing.
    report
        The role's status and its Prometheus metrics.
    """

    is_active: Callable[[], bool]
    report: "PublishReport"


@dataclass(frozen=True)
class NightSender:
    """What ``rapid publish --night`` needs to send a past night.

    Attributes
    ----------
    queue
        The messages that wait.
    offer
        Queues the messages of a night, and returns the ids of its exposures. None for a queue that another one fills.
    """

    queue: "SendQueue"
    offer: Callable[[int], Awaitable[Sized]] | None = None


class Recorder(Protocol):
    """Keeps what the destinations of a replay send, so that it can be compared with the recording.

    Attributes
    ----------
    url
        A server at which every request succeeds. The first part of a path must be the destination's name.
    folder
        JSON files are read from ``folder / "files" / NAME``, where NAME is that of the destination.
    """

    url: str
    folder: Path

    def add_rows(self, destination: str, rows: Iterable[tuple[str, str, Any]]) -> None:
        """Keep rows, each with the name of its table, its own name, and its content as JSON."""
        ...

    def add_message(self, destination: str, body: bytes) -> None:
        """Keep the body of a message."""
        ...
