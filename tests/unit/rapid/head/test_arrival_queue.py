"""Arrivals are read ahead, and closing the queue stops watching the source."""

import asyncio
from types import SimpleNamespace

from rapid.head.arrival_queue import MAX_QUEUED_ARRIVALS, ArrivalQueue
from tests.support.waiting import TIMEOUT_S


class EndlessSource:
    def __init__(self):
        self.n_read = 0
        self.is_closed = False
        self.queue_filled = asyncio.Event()

    async def arrivals(self):
        try:
            while True:
                self.n_read += 1
                if self.n_read > MAX_QUEUED_ARRIVALS:
                    self.queue_filled.set()
                yield SimpleNamespace(exposure_id=2026112000000 + self.n_read // 2, number=self.n_read)
        finally:
            self.is_closed = True


async def test_reading_begins_at_once_and_ends_while_the_queue_is_full():
    source = EndlessSource()
    queue = ArrivalQueue(source)
    async with asyncio.timeout(TIMEOUT_S):
        await source.queue_filled.wait()
    arrivals = [queue.pending.get_nowait() for _ in range(MAX_QUEUED_ARRIVALS)]
    # The newest exposure first, and the raws of one in their order.
    numbers = range(1, MAX_QUEUED_ARRIVALS + 1)
    assert [arrival.number for arrival in arrivals] == sorted(numbers, key=lambda number: (-(number // 2), number))
    await queue.close()
    assert source.is_closed


async def test_a_queue_closed_at_once_leaves_no_open_file_watcher():
    source = EndlessSource()
    await ArrivalQueue(source).close()
    assert source.is_closed or not source.n_read
