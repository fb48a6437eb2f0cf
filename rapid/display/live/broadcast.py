"""Broadcast server-sent events to all connected browsers.

Each event is encoded once, and a slow browser does not delay the others. A browser that falls too far behind is
disconnected. It reconnects with the id of its last event, and receives the missed ones from the history. If those have
expired, the page must reload its data.

Sending an event to a thousand browsers takes 0.1 s, which would block the event loop. The streams of browsers without a
login are therefore woken only a few per iteration of the loop, so that other requests can run in between.
"""

import asyncio
import json
import time
from collections import OrderedDict, deque
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from typing import Any

from rapid.base.runtime.clock import utc_now
from rapid.job_queue.redis_operation import stream_position

WAKEUPS_PER_ITERATION = 4
"""Number of browsers woken per iteration of the event loop. It is small, because a request needs dozens of iterations."""

REVISION_DELAY_S = 0.1
"""Time within which changes are announced together."""

MAX_HISTORY_BYTES = 16_000_000
"""Maximum size of the events that are kept, all of which a browser may get at once. A visit of LSSTCam has about 1 MB."""


@dataclass(frozen=True)
class ServerSentEvent:
    """One server-sent event, encoded when it is created."""

    position: tuple[int, int] | None
    """The event id as a pair that sorts in stream order; None for an event without an id."""
    frame: bytes
    """The bytes to send."""
    is_news: bool = True
    """Whether it may change what a panel shows. The mere progress of jobs does not."""
    is_repeated: bool = False
    """Whether it has the position of the event before it, so that a browser with that id may have missed it."""

    @classmethod
    def make(cls, kind: str, data: Any, *, event_id: str = "", is_news: bool = True) -> "ServerSentEvent":
        """Encode a message. Only messages with an ``event_id`` are kept for browsers that reconnect."""
        id_line = f"id: {event_id}\n" if event_id else ""
        # Compact JSON has no line breaks, so one data line is enough.
        text = json.dumps(data, separators=(",", ":"), ensure_ascii=False)
        frame = f"{id_line}event: {kind}\ndata: {text}\n\n".encode()
        return cls(position=stream_position(event_id) if event_id else None, frame=frame, is_news=is_news)


def heartbeat(revision: int) -> bytes:
    """Return a heartbeat with the server's time and the `EventBroadcaster.revision`.

    It is a named event rather than an SSE comment, because browsers do not pass comments to the page, and the page must
    notice when heartbeats stop.
    """
    return ServerSentEvent.make("heartbeat", {"server_time": utc_now().isoformat(), "revision": revision}).frame


class _WakeQueue:
    """Sets `asyncio.Event` objects in order of arrival, at most `WAKEUPS_PER_ITERATION` per event loop iteration."""

    def __init__(self) -> None:
        self._pending_events: OrderedDict[asyncio.Event, None] = OrderedDict()

    def add(self, event: asyncio.Event) -> None:
        if not self._pending_events:
            asyncio.get_running_loop().call_soon(self._wake_some)
        self._pending_events[event] = None

    def _wake_some(self) -> None:
        for _ in range(min(WAKEUPS_PER_ITERATION, len(self._pending_events))):
            self._pending_events.popitem(last=False)[0].set()
        if self._pending_events:
            asyncio.get_running_loop().call_soon(self._wake_some)


class BrowserSubscription:
    """The messages for one browser."""

    def __init__(
        self,
        missed_events: list[ServerSentEvent],
        *,
        max_queued_events: int,
        schedule_wakeup: Callable[[asyncio.Event], None],
    ) -> None:
        self._schedule_wakeup = schedule_wakeup
        self._queue: deque[ServerSentEvent] = deque(missed_events)
        self._max_queued_events = max(max_queued_events, len(missed_events))
        self._wakeup_event = asyncio.Event()
        self.is_closed = False

    def push(self, message: ServerSentEvent) -> None:
        """Queue a message, or end the stream if the browser is too far behind."""
        if len(self._queue) >= self._max_queued_events:
            self._queue.clear()
            self.is_closed = True
        if not self.is_closed:
            self._queue.append(message)
        if 0 < len(self._queue) < self._max_queued_events // 2:
            self._schedule_wakeup(self._wakeup_event)
        else:
            self._wakeup_event.set()  # Wake it now, so that throttling never causes a disconnection.

    def take_repeated(self) -> bytes:
        """Return the first of the missed messages, which have no id, and remove them from the queue."""
        frames = []
        while self._queue and self._queue[0].is_repeated:
            frames.append(self._queue.popleft().frame)
        return b"".join(frames)

    def close(self) -> None:
        """End the stream after the queued messages are sent."""
        self.is_closed = True
        self._wakeup_event.set()

    async def frames(self, *, heartbeat_s: float, get_revision: Callable[[], int] = int) -> AsyncIterator[bytes]:
        """Yield bytes to send until closed, with a heartbeat after each silence of ``heartbeat_s``."""
        loop = asyncio.get_running_loop()
        while True:
            if self._queue:
                frame = b"".join(message.frame for message in self._queue)
                self._queue.clear()
                yield frame
                continue
            if self.is_closed:
                return
            self._wakeup_event.clear()
            # The wake-up is throttled, because the heartbeats of all browsers are due at the same time.
            timer = loop.call_later(heartbeat_s, self._schedule_wakeup, self._wakeup_event)
            try:
                await self._wakeup_event.wait()
            finally:
                timer.cancel()
            if not self._queue and not self.is_closed:
                yield heartbeat(get_revision())


class EventBroadcaster:
    """Distributes events to all browsers of this process, and keeps a history for those that reconnect.

    Parameters
    ----------
    history_length
        Number of events kept for browsers that reconnect.
    max_queued_events
        Maximum number of events by which a browser may fall behind.
    max_browsers
        Maximum number of concurrent browsers. By default there is no limit.
    """

    def __init__(self, *, history_length: int, max_queued_events: int, max_browsers: int | None = None) -> None:
        self._max_browsers = max_browsers
        self._history: deque[ServerSentEvent] = deque()
        self._history_length, self._history_bytes = history_length, 0
        self._max_queued_events = max_queued_events
        self._subscriptions: set[BrowserSubscription] = set()
        self._wake_queue = _WakeQueue()
        self._history_start: tuple[int, int] = (0, 0)
        self._is_closed = False
        self.revision = time.time_ns() // 1000
        """It grows with every change, also across a restart. A page loads its panels again when it does."""
        self._is_revision_due = False

    @property
    def n_browsers(self) -> int:
        """Number of connected browsers."""
        return len(self._subscriptions)

    @property
    def is_full(self) -> bool:
        """Whether the limit of browsers is reached."""
        return self._max_browsers is not None and len(self._subscriptions) >= self._max_browsers

    def start_at(self, event_id: str) -> None:
        """Clear the history, and begin it after ``event_id``. Browsers get earlier changes by loading their page's data."""
        self._history.clear()
        self._history_bytes = 0
        self._history_start = stream_position(event_id) if event_id else (0, 0)

    def publish(self, message: ServerSentEvent, *, is_kept: bool = False) -> None:
        """Send a message to every browser. Never blocks.

        Parameters
        ----------
        is_kept
            Whether a message without an id is repeated for browsers that connect later. It must be harmless to get it twice.
        """
        if message.position is None and is_kept:
            newest = self._history[-1].position if self._history else None
            message = replace(message, position=newest or self._history_start, is_repeated=True)
        if message.position is not None:
            self._history.append(message)
            self._history_bytes += len(message.frame)
        while len(self._history) > self._history_length or self._history_bytes > MAX_HISTORY_BYTES:
            oldest = self._history.popleft()
            self._history_bytes -= len(oldest.frame)
            self._history_start = oldest.position or self._history_start
        for subscription in self._subscriptions:
            subscription.push(message)
        if message.is_news:
            self.raise_revision()

    def raise_revision(self) -> None:
        """Record that something has changed. The browsers hear of it shortly, and once for a burst of changes."""
        self.revision += 1
        if self._subscriptions and not self._is_revision_due:
            self._is_revision_due = True
            asyncio.get_running_loop().call_later(REVISION_DELAY_S, self._send_revision)

    def _send_revision(self) -> None:
        self._is_revision_due = False
        self.publish(ServerSentEvent.make("revision", {"revision": self.revision}, is_news=False))

    def missed_since(self, event_id: str) -> list[ServerSentEvent] | None:
        """Return the messages after an id, or `None` if some were already dropped."""
        try:
            position = stream_position(event_id)
        except ValueError:
            return None
        if position < self._history_start:
            return None
        return [
            message
            for message in self._history
            if message.position
            and (message.position > position or (message.position == position and message.is_repeated))
        ]

    @contextmanager
    def subscribe(self, after: str | None, *, is_anonymous: bool = False) -> Iterator[BrowserSubscription]:
        """Subscribe a browser for the duration of a ``with`` block.

        Parameters
        ----------
        after
            Id of the browser's last message; `None` for a new browser.
        is_anonymous
            Whether the browser has no login, in which case its wake-ups are throttled.
        """
        missed_events: list[ServerSentEvent] = []
        if after is not None:
            missed = self.missed_since(after)
            missed_events = (
                missed if missed is not None else [ServerSentEvent.make("reset", {"reason": "too long away"})]
            )
        schedule_wakeup = self._wake_queue.add if is_anonymous else asyncio.Event.set
        subscription = BrowserSubscription(
            missed_events, max_queued_events=self._max_queued_events, schedule_wakeup=schedule_wakeup
        )
        if self._is_closed:
            subscription.close()
        self._subscriptions.add(subscription)
        try:
            yield subscription
        finally:
            self._subscriptions.discard(subscription)

    def close(self) -> None:
        """End every browser's stream: the process is about to stop."""
        self._is_closed = True
        for subscription in self._subscriptions:
            subscription.close()
