"""Report the memory use of a worker and its child processes to Redis, for the web display and `rapid status`."""

import asyncio
import contextlib
from collections.abc import Collection

import psutil

from rapid.base.runtime.outage import Outage
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.worker_stats import report_worker

REPORT_INTERVAL_S = 10.0
"""Interval between reports [s]. Memory grows slowly, and at this rate 100 workers make only 10 Redis calls a second."""


def memory_mb() -> float:
    """Return the resident memory of this process and all its descendants [MB].

    Memory-mapped files do not count: all workers of a machine share the mapped calibration files, and the kernel can
    reclaim their pages.
    """
    parent = psutil.Process()
    total = 0
    for process in (parent, *parent.children(recursive=True)):
        with contextlib.suppress(psutil.Error):  # ended meanwhile
            memory = process.memory_info()
            total += memory.rss - getattr(memory, "shared", 0)  # only Linux reports it
    return total / 1e6


async def report_memory(job_queue: AsyncJobQueue, worker_id: str, *, pools: Collection[str] = ()) -> None:
    """Report the memory use, and the worker pools to which the worker belongs, at intervals until cancelled."""
    outage = Outage("memory cannot be reported")
    while True:
        async with outage:
            await job_queue.execute(report_worker, worker_id, memory_mb=memory_mb(), pools=pools)
        await asyncio.sleep(REPORT_INTERVAL_S)
