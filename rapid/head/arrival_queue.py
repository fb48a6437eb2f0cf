"""Buffer arriving raws in the background, so that a newly elected head collects them while it starts its services."""

import asyncio
import contextlib
import itertools
from collections.abc import AsyncGenerator, AsyncIterator
from typing import Any, Protocol

from rapid.base.runtime.tasks import cancel
from rapid.definitions.exposure.ids import chronological_key
from rapid.errors import StoreError
from rapid.outside.arrival.models import Arrival

MAX_WAITING_RAWS = 1000
"""Maximum number of raws that wait to be enqueued: five exposures of LSSTCam. Each keeps 10 kB of header in memory."""

MAX_QUEUED_ARRIVALS = 64
"""Maximum number of arrivals that were read but not yet added to an exposure."""


class HeadSource(Protocol):
    """Reports the raw files that arrive in a directory or bucket; only the method that the head uses is declared."""

    def arrivals(self) -> AsyncIterator[Arrival]:
        """Yield arrivals, starting with the existing raws."""
        ...


class _NewestFirstQueue(asyncio.PriorityQueue[Any]):
    """A queue that returns the arrivals of the newest exposure first, because thousands of old raws may be waiting."""

    def __init__(self, maxsize: int) -> None:
        super().__init__(maxsize)
        self._counter = itertools.count()

    def _put(self, item: Any) -> None:
        super()._put((-chronological_key(item.exposure_id or 0), next(self._counter), item))

    def _get(self) -> Any:
        return super()._get()[2]


class ArrivalQueue:
    """Buffers the raws that a `HeadSource` reports. Reading starts on construction and ends with `close`.

    Attributes
    ----------
    pending
        The arrivals that were read and not yet consumed, newest exposure first.
    """

    def __init__(self, raw_source: HeadSource) -> None:
        self.pending: asyncio.Queue[Arrival] = _NewestFirstQueue(maxsize=MAX_QUEUED_ARRIVALS)
        self._raw_source = raw_source
        self._reader_task = asyncio.create_task(self._read_arrivals())

    async def _read_arrivals(self) -> None:
        arrivals = self._raw_source.arrivals()
        try:
            async for arrival in arrivals:
                await self.pending.put(arrival)
        finally:
            # If this task is cancelled while the queue is full, the generator must be closed explicitly.
            if isinstance(arrivals, AsyncGenerator):
                await arrivals.aclose()

    async def read_burst(self, batch_wait_s: float) -> list[Arrival]:
        """Return the next arrival and those within ``batch_wait_s`` of it, so that they are enqueued together."""
        first_arrival = asyncio.create_task(self.pending.get())
        try:
            await asyncio.wait({first_arrival, self._reader_task}, return_when=asyncio.FIRST_COMPLETED)
        finally:
            if not first_arrival.done():
                first_arrival.cancel()
        if not first_arrival.done():
            await self._reader_task  # raises the error that ended it
            raise StoreError("the source of raws has ended")
        arrivals = [first_arrival.result()]
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(batch_wait_s):
                while len(arrivals) < MAX_WAITING_RAWS:
                    arrivals.append(await self.pending.get())
        return arrivals

    async def close(self) -> None:
        """Stop reading arrivals."""
        await cancel(self._reader_task)
