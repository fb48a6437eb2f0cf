"""What the publish role needs of the parts that send."""

import asyncio
from abc import ABC, abstractmethod
from typing import Protocol

from rapid.coordination.publishing.status import DestinationStatus

__all__ = ["DestinationStatus", "Mirror"]


class RowSink(Protocol):
    """A destination that finds undelivered summaries itself; see `rapid.publish.delivery`."""

    name: str

    async def run(self, stop: asyncio.Event) -> None:
        """Send until ``stop`` is set."""
        ...

    async def catch_up(self) -> None:
        """Queue undelivered results until cancelled. This is started each time the role becomes the leader."""
        ...

    def search_now(self) -> None:
        """Search for new results now."""
        ...

    @property
    def status(self) -> DestinationStatus:
        """The current state of the destination."""
        ...


class Mirror(ABC):
    """A destination that holds whole nights, such as a site's tables. It follows the events and compares by itself.

    Attributes
    ----------
    ready
        An event to set once it has read the stored nights. The role waits for it unless its adapter is guarded.
    """

    name: str

    def __init__(self) -> None:
        self.ready = asyncio.Event()

    @property
    @abstractmethod
    def status(self) -> DestinationStatus:
        """The current state of the destination."""

    @abstractmethod
    async def run(self, stop: asyncio.Event) -> None:
        """Send until ``stop`` is set."""

    @abstractmethod
    async def catch_up(self) -> None:
        """Queue what the destination lacks, until cancelled. This is started each time the role becomes the leader."""

    @abstractmethod
    async def drain(self, timeout_s: float) -> bool:
        """Wait until the waiting messages are sent; return whether they are. The role calls this before it stops."""

    @abstractmethod
    async def list_pending(self) -> list[str]:
        """Return a phrase for each thing that remains to be done. A replay waits until there is none."""

    def search_now(self) -> None:  # noqa: B027 - optional for subclasses
        """Take note that there is a new result."""


class SendQueue(Protocol):
    """Messages that wait to be sent, such as a `rapid.publish.outbox.Outbox`."""

    @property
    def status(self) -> DestinationStatus:
        """The current state of the destination."""
        ...

    async def run(self, stop: asyncio.Event) -> None:
        """Send until ``stop`` is set."""
        ...

    async def drain(self, timeout_s: float) -> object:
        """Wait until the waiting messages are sent."""
        ...
