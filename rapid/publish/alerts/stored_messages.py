"""The base class of senders that ask the alert store what is due, and send it through an outbox."""

import asyncio
import threading
import uuid
from abc import ABC, abstractmethod
from collections.abc import Callable
from datetime import UTC, datetime
from functools import partial
from typing import ClassVar

from rapid.base.runtime.backoff import wait_for_event
from rapid.base.runtime.outage import Outage
from rapid.base.text.checksums import sha256_hex
from rapid.coordination.publishing.status import DestinationStatus
from rapid.publish.outbox import Outbox

POLL_INTERVAL_S = 15.0
"""Polling interval when no event arrives, and maximum backoff in an outage [s]."""

SHUTDOWN_WAIT_S = 5.0
"""Time for which a shutdown waits for a delivery in progress [s]. An unconfirmed message is sent again after the restart."""

MAX_FAILURES = 10
"""Number of failures, while other messages succeed, after which a message is dropped."""


def short_digest(text: str) -> str:
    """Return the form in which a recipient is stored, because its address may be long or secret."""
    return sha256_hex(text)[:16]


def make_unique_content() -> bytes:
    """Return the content of an outbox message. The outbox skips what it has sent before, but only the store may decide that."""
    return uuid.uuid4().bytes


class StoredMessageSender(ABC):
    """A destination of the publish role, and of its own outbox, which the subclass creates.

    Attributes
    ----------
    name
        Its name among the destinations.
    clock
        Returns the present time, which decides what is due.
    """

    outage_message: ClassVar[str]
    """What is logged while the store is unavailable."""
    outbox: Outbox

    def __init__(self, name: str) -> None:
        self.name = name
        self.clock: Callable[[], datetime] = partial(datetime.now, UTC)
        self._wakeup = asyncio.Event()
        self._store_lock = threading.RLock()
        self._unrecorded_deliveries: list[Callable[[], None]] = []
        """The writes that record deliveries. They wait here in an outage of the store, so that nothing is sent again."""

    @property
    def status(self) -> DestinationStatus:
        """The current state of the receiver."""
        return self.outbox.status

    def _record_deliveries(self) -> None:
        with self._store_lock:
            while self._unrecorded_deliveries:
                self._unrecorded_deliveries[0]()
                del self._unrecorded_deliveries[0]

    @abstractmethod
    async def offer_due(self) -> int:
        """Queue the messages that are due; return their number. Raises `StoreError` in an outage of the store."""

    def remove(self, key: str) -> None:  # noqa: B027 - no subclass needs it
        """Do nothing: messages are never removed."""

    def search_now(self) -> None:
        """Look for new messages."""
        self._wakeup.set()

    async def run(self, stop: asyncio.Event) -> None:
        """Send until ``stop`` is set."""
        await self.outbox.run(stop)

    async def catch_up(self) -> None:
        """Queue the messages that are due until cancelled. This runs only while the role is the leader."""
        outage = Outage(self.outage_message)
        self.outbox.wake()
        while True:
            self._wakeup.clear()
            async with outage:
                await self.offer_due()
                await wait_for_event(self._wakeup, POLL_INTERVAL_S)
