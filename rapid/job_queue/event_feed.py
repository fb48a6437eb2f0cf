"""Read the job queue's event stream once for all tasks of a process, across outages, and wake only interested tasks."""

import asyncio
import contextlib
from collections import deque
from collections.abc import AsyncIterator, Callable
from typing import Protocol

from rapid.base.runtime.backoff import wait_for_event
from rapid.base.runtime.outage import Outage
from rapid.base.runtime.tasks import cancel
from rapid.errors import StoreError
from rapid.job_queue.event_pace import EventThrottle
from rapid.job_queue.models import Event

EVENT_READ_TIMEOUT_S = 30.0
"""Default timeout of a wait for events [s]."""

RECOVERY_READ_TIMEOUT_S = 1.0
"""Timeout of the first wait after an outage [s]. It is short because only a reply shows that the outage is over."""

MAX_UNREAD = 20_000
"""Maximum number of unread events of a subscriber, enough for a hundred LSSTCam exposures. Older ones are dropped."""


class EventSource(Protocol):
    """The part of `rapid.job_queue.client.AsyncJobQueue` that reads the event stream."""

    async def last_event_id(self) -> str:
        """Return the id of the newest event."""
        ...

    async def events(self, after_id: str, *, timeout_s: float) -> list[Event]:
        """Wait for the events after an id; return an empty list after the timeout."""
        ...


class EventSubscription:
    """A subscription of one task, which holds its unread events."""

    def __init__(self, event_filter: Callable[[Event], bool], on_gap: Callable[[], None]) -> None:
        self.on_gap = on_gap
        self._event_filter = event_filter
        self._unread: deque[Event] = deque(maxlen=MAX_UNREAD)
        self._has_events = asyncio.Event()
        self._error: Exception | None = None

    async def read(self, timeout_s: float = EVENT_READ_TIMEOUT_S) -> list[Event]:
        """Return the unread events, oldest first; wait for one if necessary. Empty after the timeout."""
        await wait_for_event(self._has_events, timeout_s)
        if self._error is not None:
            raise self._error
        events = list(self._unread)
        self._unread.clear()
        self._has_events.clear()
        return events

    def add(self, events: list[Event]) -> None:
        """Buffer those events that pass the subscription's filter."""
        if matching_events := [event for event in events if self._event_filter(event)]:
            if len(self._unread) + len(matching_events) > MAX_UNREAD:
                self.on_gap()
            self._unread.extend(matching_events)
            self._has_events.set()

    def fail(self, error: Exception) -> None:
        """Let `read` raise the error that ended the reader."""
        self._error = error
        self._has_events.set()


class EventFeed:
    """The single reader of the event stream. It runs as long as it has subscribers."""

    def __init__(self, event_source: EventSource) -> None:
        self._event_source = event_source
        self._subscriptions: set[EventSubscription] = set()
        self._reader: asyncio.Task[None] | None = None
        self._start_lock = asyncio.Lock()

    @contextlib.asynccontextmanager
    async def follow(
        self, event_filter: Callable[[Event], bool], *, on_gap: Callable[[], None] = lambda: None
    ) -> AsyncIterator[EventSubscription]:
        """Subscribe to events within a context. Read any initial state inside it, so that no change is missed.

        Parameters
        ----------
        on_gap
            Called if events may have been lost, for example because Redis came back from an outage without its stream.

        Raises
        ------
        StoreError
            Raised on entry if Redis is unavailable.
        """
        subscription = EventSubscription(event_filter, on_gap)
        self._subscriptions.add(subscription)
        try:
            async with self._start_lock:
                if self._reader is None or self._reader.done():
                    self._reader = asyncio.create_task(self._read(await self._event_source.last_event_id()))
            yield subscription
        finally:
            self._subscriptions.remove(subscription)
            if not self._subscriptions:
                reader, self._reader = self._reader, None
                await cancel(reader)

    async def _read(self, last_id: str) -> None:
        outage, throttle = Outage("cannot read the event stream"), EventThrottle()
        try:
            while True:
                try:
                    events = await self._event_source.events(
                        last_id, timeout_s=RECOVERY_READ_TIMEOUT_S if outage.n_failed else EVENT_READ_TIMEOUT_S
                    )
                except StoreError as error:
                    await outage.back_off(error)
                    for subscription in self._subscriptions:
                        subscription.on_gap()
                    continue
                outage.record_success()
                last_id = events[-1].event_id if events else last_id
                for subscription in self._subscriptions:
                    subscription.add(events)
                await throttle.after(events)
        except Exception as error:  # noqa: BLE001 - raised to every subscriber
            for subscription in self._subscriptions:
                subscription.fail(error)
