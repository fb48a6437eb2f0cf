"""The base class of senders that ask the alert store what is due, and send it through an outbox."""

import asyncio
from abc import ABC, abstractmethod
from collections.abc import Callable
from datetime import UTC, datetime
from functools import partial
from typing import ClassVar

from rapid.base.runtime.backoff import wait_for_event
from rapid.base.runtime.outage import Outage
from rapid.publish.outbox import Outbox
from rapid.stores.results.models import ExposureSummary

POLL_INTERVAL_S = 15.0
"""Polling interval when no event arrives, and maximum backoff in an outage [s]."""

SHUTDOWN_WAIT_S = 5.0
"""Time for which a shutdown waits for a delivery in progress [s]. An unconfirmed message is sent again after the restart."""

MAX_FAILURES = 10
"""Number of failures, while other messages succeed, after which a message is dropped."""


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

    @abstractmethod
    async def offer_due(self) -> int:
        """Queue the messages that are due; return their number. Raises `StoreError` in an outage of the store."""

    def put(self, summary: ExposureSummary) -> None:  # noqa: B027 - no subclass needs it
        """Ignore a new summary, because only the store says what is due."""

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
