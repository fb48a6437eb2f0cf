"""Monitor the availability of the display's backends: Redis and the stores.

The display checks Redis and the results store itself, and reads the findings about the work of the other roles.
"""

import asyncio
import math
import time
from collections.abc import Awaitable
from datetime import timedelta
from typing import TypeVar

from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.store_probe import PROBE_TIMEOUT_S, StoreProbe
from rapid.coordination.health.findings import FindingKind, HealthFinding, WorkState
from rapid.coordination.health.reader import HealthReader
from rapid.coordination.health.reports import RECEIVER_PREFIX
from rapid.display.live.broadcast import EventBroadcaster, ServerSentEvent
from rapid.display.models import BackendHealth
from rapid.errors import Store, StoreError
from rapid.job_queue.client import AsyncJobQueue
from rapid.stores.results.store import ResultsStore

T = TypeVar("T")

REDIS_BACKEND, RESULTS_BACKEND = Store.REDIS.value, Store.RESULTS.value
"""The names under which the API and the metrics report Redis and the results store."""

CHECK_INTERVAL_S = 2.0
"""Interval and timeout of the health checks. Kubernetes waits 3 s for ``/readyz``."""


class BackendMonitor:
    """Tracks which backends are available, and sends each change to the browsers."""

    def __init__(self, job_queue: AsyncJobQueue, results: ResultsStore, broadcaster: EventBroadcaster) -> None:
        self._health_reader = HealthReader(job_queue.connection.url, job_queue.instrument)
        self._broadcaster = broadcaster
        self.results_probe = StoreProbe(RESULTS_BACKEND, results.ping)
        self.checked_backends: dict[str, BackendHealth] = {}
        self._reported_by_others: dict[str, BackendHealth] = {}
        self._has_head = True
        self._work: WorkState | None = None
        self._work_read_s = -math.inf
        self._redis_check: asyncio.Task[None] | None = None

    @property
    def backends(self) -> list[BackendHealth]:
        """The backends that the display checks itself, and the sources of findings."""
        return list((self.checked_backends | self._reported_by_others).values())

    @property
    def are_up(self) -> bool:
        """Whether all backends that the display checks itself were available at the last check."""
        return {REDIS_BACKEND, RESULTS_BACKEND} <= self.checked_backends.keys() and all(
            backend.is_up for backend in self.checked_backends.values()
        )

    @property
    def recent_work(self) -> WorkState | None:
        """The state of the work, if a check has just read it. With hundreds of workers, each reading is dear."""
        return self._work if time.monotonic() - self._work_read_s < CHECK_INTERVAL_S else None

    async def call(self, name: str, operation: Awaitable[T]) -> T:
        """Await an operation on a backend and record whether it succeeded. A `StoreError` is re-raised."""
        try:
            result = await operation
        except StoreError as error:
            self.record(name, error.message)
            raise
        self.record(name, None)
        return result

    def record(self, name: str, reason: str | None) -> None:
        """Record why a backend is unavailable; None if it is available."""
        previous = self.checked_backends.get(name)
        if previous is None or previous.is_up != (reason is None):
            self.checked_backends[name] = _make_backend_health(name, reason)
            self._broadcast_health()  # Also after the first success, because a browser may have connected before it.

    async def check(self) -> None:
        """Check Redis and the results store, waiting at most `CHECK_INTERVAL_S` for them."""
        if self._redis_check is None or self._redis_check.done():
            self._redis_check = asyncio.create_task(self._check_redis())
        _, error = await asyncio.gather(
            asyncio.wait({self._redis_check}, timeout=CHECK_INTERVAL_S),
            self.results_probe.check(wait_s=CHECK_INTERVAL_S),
        )
        self.record(RESULTS_BACKEND, error)

    async def run(self) -> None:
        """Check at intervals until cancelled."""
        try:
            while True:
                await asyncio.gather(self.check(), asyncio.sleep(CHECK_INTERVAL_S))
        finally:
            if self._redis_check is not None:
                self._redis_check.cancel()
            await self._health_reader.close()

    async def _check_redis(self) -> None:
        health = await self._health_reader.read(timeout_s=PROBE_TIMEOUT_S)
        self._work, self._work_read_s = health.state, time.monotonic()
        self.record(REDIS_BACKEND, None if health.state else health.redis_error)

        reported = {}
        for finding in filter(needs_banner, health.findings):
            earlier = self._reported_by_others.get(finding.source)
            since = earlier.since if earlier else utc_now() - timedelta(seconds=finding.waited_s)
            reported[finding.source] = BackendHealth(
                name=finding.source, is_up=False, since=since, reason=finding.cause, message=finding.text
            )
        has_head = all(finding.kind is not FindingKind.NO_HEAD for finding in health.findings)
        if (reported, has_head) != (self._reported_by_others, self._has_head):
            self._reported_by_others, self._has_head = reported, has_head
            self._broadcast_health()

    def make_event(self, **more: object) -> ServerSentEvent:
        """Return the message with the state of the backends, and whether a head works. Only that raises alerts."""
        sources = [backend.model_dump(mode="json") for backend in self.backends]
        return ServerSentEvent.make("sources", {"sources": sources, "has_head": self._has_head, **more})

    def _broadcast_health(self) -> None:
        self._broadcaster.publish(self.make_event())


def needs_banner(finding: HealthFinding) -> bool:
    """Return whether every page must show a finding. The others have a headline or a stored alert."""
    is_stoppage = finding.kind is FindingKind.STOPPED or finding.source in set(Store)
    return is_stoppage or finding.source.startswith((RECEIVER_PREFIX, "publisher"))


def _make_backend_health(name: str, reason: str | None) -> BackendHealth:
    return BackendHealth(name=name, is_up=reason is None, since=utc_now(), reason=reason)
