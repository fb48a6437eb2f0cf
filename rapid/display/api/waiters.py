"""Let HTTP clients wait for requests (long polling and event streams).

A waiting client holds no connection to Redis, because the reader of the event stream wakes those whose request has
changed. Any number of waiting notebooks therefore takes no resources from the web pages and other clients.
"""

import asyncio
import contextlib
from collections import Counter, defaultdict
from collections.abc import Iterator

from rapid.base.http.fair_queue import is_anonymous_request, release_slot
from rapid.base.runtime.backoff import wait_for_event
from rapid.coordination.requests.models import RequestChange, RequestRecord
from rapid.coordination.requests.store import AsyncRequestQueue
from rapid.errors import NotFoundError, RapidError, Retry, StoreError

MAX_WAITERS = 1000
"""Maximum number of waiting clients. Authenticated and unauthenticated ones are counted separately."""

MAX_CONCURRENT_READS = 8
"""Maximum number of streams that read from Redis concurrently, because one event can wake all of them."""

RECHECK_INTERVAL_S = 15.0
"""Time after which a request is read again without an event, because Redis may have lost the event."""


class TooManyWaitersError(RapidError):
    """Too many clients are waiting."""

    code = "too_many_waiters"
    retry = Retry.LATER


class WaitingClients:
    """The waiting clients, by request."""

    def __init__(self, limit: int = MAX_WAITERS) -> None:
        self._limit = limit
        self._n_waiting: Counter[bool] = Counter()
        self._read_slots = asyncio.Semaphore(MAX_CONCURRENT_READS)
        self._events: defaultdict[str, set[asyncio.Event]] = defaultdict(set)

    def wake(self, request_id: str | None = None) -> None:
        """Wake the clients that wait for a request; None wakes all."""
        for events in self._events.values() if request_id is None else (self._events.get(request_id, ()),):
            for event in events:
                event.set()

    @contextlib.contextmanager
    def subscribe(self, request_id: str) -> Iterator[asyncio.Event]:
        """Yield an event that is set at each change of a request. Raises `TooManyWaitersError`."""
        is_anonymous = is_anonymous_request()
        if self._n_waiting[is_anonymous] >= self._limit:
            raise TooManyWaitersError(f"{self._limit} other calls are waiting")
        event = asyncio.Event()
        self._n_waiting[is_anonymous] += 1
        self._events[request_id].add(event)
        try:
            yield event
        finally:
            self._n_waiting[is_anonymous] -= 1
            self._events[request_id].discard(event)
            if not self._events[request_id]:
                del self._events[request_id]

    async def wait(
        self,
        request_queue: AsyncRequestQueue,
        record: RequestRecord,
        *,
        timeout_s: float,
        after_version: int | None = None,
    ) -> RequestRecord:
        """Return a request once it has ended, or has changed after a version, or as it is after the timeout."""
        with self.subscribe(record.request_id) as changed, contextlib.suppress(TimeoutError):
            async with asyncio.timeout(timeout_s):
                while True:
                    changed.clear()
                    # Redis may be unavailable, or may lack the request until the head has restored it.
                    with contextlib.suppress(StoreError, NotFoundError):
                        record = await request_queue.read(record.request_id)
                    if record.state.is_final or (after_version is not None and record.version > after_version):
                        break
                    async with release_slot():
                        await wait_for_event(changed, RECHECK_INTERVAL_S)
        return record

    async def changes(
        self, request_queue: AsyncRequestQueue, request_id: str, after: str
    ) -> list[tuple[str, RequestChange]]:
        """Return a request's changes after an entry; none while Redis is unavailable. Raises `NotFoundError`."""
        async with self._read_slots:
            with contextlib.suppress(StoreError):
                await request_queue.read(request_id)
                return await request_queue.changes(request_id, after, timeout_s=0.0)
        return []
