"""Interfaces of the destinations of summaries, other than RubinTV's bucket."""

import asyncio
from typing import Protocol

from rapid.board.publishing.status import DestinationStatus
from rapid.stores.results.models import ExposureSummary


class RowSink(Protocol):
    """A destination that is handed every new summary, usually to store it as a table row."""

    name: str

    async def run(self, stop: asyncio.Event) -> None:
        """Send until ``stop`` is set."""
        ...

    def put(self, summary: ExposureSummary) -> None:
        """Queue a summary without blocking."""
        ...

    @property
    def status(self) -> DestinationStatus:
        """The current state of the destination."""
        ...


class CatchingUpSink(RowSink, Protocol):
    """A destination that finds undelivered summaries itself; see `rapid.publish.delivery`."""

    async def catch_up(self) -> None:
        """Queue undelivered results until cancelled. This is started each time the role becomes the leader."""
        ...

    def search_now(self) -> None:
        """Search for missed results now."""
        ...
