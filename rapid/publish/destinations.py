"""Interfaces of the destinations of summaries, other than RubinTV's bucket."""

import asyncio
from typing import Protocol

from rapid.coordination.publishing.status import DestinationStatus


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
