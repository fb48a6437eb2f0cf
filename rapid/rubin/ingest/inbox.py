"""The in-memory queue of an ingest process: new files, and files that wait for a retry."""

import asyncio
import heapq
import itertools
from collections import deque

from rapid.base.runtime.backoff import wait_for_event
from rapid.ingest.models import IngestItem


class IngestQueue:
    """The queue of files to ingest. Use it from one event loop only.

    Parameters
    ----------
    limit
        Maximum number of files in the queue. When it is reached, `put` waits.
    """

    def __init__(self, limit: int = 5_000) -> None:
        self._limit = limit
        self._ready: deque[IngestItem] = deque()
        self._delayed: list[tuple[float, int, IngestItem]] = []
        self._tiebreakers = itertools.count()
        self._changed = asyncio.Event()
        self._has_room = asyncio.Event()
        self._has_room.set()

    def __len__(self) -> int:
        return len(self._ready) + len(self._delayed)

    @property
    def oldest_arrival_s(self) -> float | None:
        """Arrival time of the oldest waiting file, monotonic clock."""
        waiting = [item.arrived_s for item in self._ready] + [entry[2].arrived_s for entry in self._delayed]
        return min(waiting, default=None)

    async def put(self, item: IngestItem) -> None:
        """Add a file; wait until there is room."""
        while len(self) >= self._limit:
            self._has_room.clear()
            await self._has_room.wait()
        self._ready.append(item)
        self._changed.set()

    def put_back(self, item: IngestItem, delay_s: float = 0.0) -> None:
        """Return a file to the queue. `take` returns it again after the delay."""
        if delay_s <= 0.0:
            self._ready.appendleft(item)
        else:
            due = asyncio.get_running_loop().time() + delay_s
            heapq.heappush(self._delayed, (due, next(self._tiebreakers), item))
        self._changed.set()

    async def take(self, limit: int, *, linger_s: float, timeout_s: float) -> list[IngestItem]:
        """Wait for files and return them; an empty list after the timeout.

        Parameters
        ----------
        linger_s
            Time to wait for more files after the first [s]. One transaction for many files costs little more than for one.
        """
        loop = asyncio.get_running_loop()
        deadline = loop.time() + timeout_s
        while not self._promote_due() and loop.time() < deadline:
            await self._wait(min([deadline, *(entry[0] for entry in self._delayed[:1])]) - loop.time())
        linger_until = loop.time() + linger_s
        while self._ready and self._promote_due() < limit and loop.time() < linger_until:
            await self._wait(linger_until - loop.time())
        items = [self._ready.popleft() for _ in range(min(limit, len(self._ready)))]
        if len(self) < self._limit:
            self._has_room.set()
        return items

    def _promote_due(self) -> int:
        """Move the files whose retry is due to the ready queue, and return the number of ready files."""
        now = asyncio.get_running_loop().time()
        while self._delayed and self._delayed[0][0] <= now:
            self._ready.append(heapq.heappop(self._delayed)[2])
        return len(self._ready)

    async def _wait(self, timeout_s: float) -> None:
        # There is no `await` between the check for files and this line, so that no change is missed.
        self._changed.clear()
        await wait_for_event(self._changed, max(timeout_s, 0.001))
