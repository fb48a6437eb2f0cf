"""Decode the results of a focal plane while they arrive, so that its verdict waits only for the last few.

This only fills a cache. A summary is the same without it, and any gather may make it.
"""

import asyncio
from collections.abc import Iterable, Iterator

from rapid.base.runtime.lru_cache import LruCache
from rapid.base.runtime.outage import Outage
from rapid.coordination.requests.models import PROMPT
from rapid.definitions.pipeline_kinds import JobKind
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.models import BatchKey, Event, EventKind
from rapid.job_queue.replies import parse_key
from rapid.stores.results.recent_results import RecentResults

MIN_RESULTS_PER_READ = 16
"""Number of new results at which they are read. For fewer, the query would cost more than the decoding."""

MAX_BATCHES = 8
"""Number of batches whose unread results are remembered."""


class UnreadResults:
    """Collects the finished detectors of each batch of prompt processing, until they are worth a query."""

    def __init__(self) -> None:
        self._detectors: LruCache[str, set[int]] = LruCache(MAX_BATCHES)

    def add(self, events: Iterable[Event]) -> Iterator[tuple[BatchKey, set[int]]]:
        """Add events of finished jobs, and yield the detectors that should be read now."""
        for event in events:
            if event.batch_id is not None and event.detector is not None:
                self._detectors.fetch(event.batch_id, set).add(event.detector)
        for batch_id, detectors in list(self._detectors.items()):
            if len(detectors) >= MIN_RESULTS_PER_READ:
                del self._detectors[batch_id]
                key = parse_key(batch_id)
                if key.run == PROMPT and key.job_kind is not JobKind.AFTERBURNER:
                    yield key, detectors


async def decode_arriving_results(camera: str, job_queue: AsyncJobQueue, results: RecentResults) -> None:
    """Decode results as their jobs finish, until cancelled."""
    outage, unread = Outage("results cannot be read ahead of their summary"), UnreadResults()
    while True:
        async with outage, job_queue.feed.follow(lambda event: event.kind is EventKind.JOB_FINISHED) as follower:
            while True:
                for key, detectors in unread.add(await follower.read()):
                    await asyncio.to_thread(
                        results.preload,
                        camera,
                        key.exposure_id,
                        run=key.run,
                        pipeline=key.pipeline,
                        detectors=detectors,
                    )
                    outage.record_success()
