"""Broadcast server-sent events to all connected browsers, which this module calls viewers.

Each event is encoded once, and a slow viewer does not delay the others. A viewer that falls too far behind is
disconnected. Its browser reconnects with the id of its last event, and receives the missed ones from the history. If
those have expired, the page must reload its data.

Sending an event to a thousand viewers takes 0.1 s, which would block the event loop. The streams of viewers without a
login are therefore woken only a few per iteration of the loop, so that other requests can run in between.
"""

import asyncio
import json
from collections import OrderedDict, deque
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any

from rapid.board.dispatch.redis_operation import stream_position

WAKEUPS_PER_ITERATION = 4
"""Number of viewers woken per iteration of the event loop. It is small, because a request needs dozens of iterations."""


@dataclass(frozen=True)
class ServerSentEvent:
    """One server-sent event, encoded when it is created."""

    position: tuple[int, int] | None
    frame: bytes

    @classmethod
    def make(cls, kind: str, data: Any, *, event_id: str = "") -> "ServerSentEvent":
        """Encode a message. Only messages with an ``event_id`` are kept for viewers that reconnect."""
        head = f"id: {event_id}\n" if event_id else ""
        # Compact JSON has no line breaks, so one data line is enough.
        text = json.dumps(data, separators=(",", ":"), ensure_ascii=False)
        frame = f"{head}event: {kind}\ndata: {text}\n\n".encode()
        return cls(position=stream_position(event_id) if event_id else None, frame=frame)


def heartbeat() -> bytes:
    """Return a heartbeat with the server's time.

    It is a named event rather than an SSE comment, because browsers do not pass comments to the page, and the page must
    notice when heartbeats stop.
    """
    return ServerSentEvent.make("heartbeat", {"server_time": datetime.now(UTC).isoformat()}).frame


class _WakeQueue:
    """Sets events in the order in which they were added, `WAKEUPS_PER_ITERATION` per iteration of the event loop."""

    def __init__(self) -> None:
        self._due: OrderedDict[asyncio.Event, None] = OrderedDict()

    def add(self, event: asyncio.Event) -> None:
        if not self._due:
            asyncio.get_running_loop().call_soon(self._wake_some)
        self._due[event] = None

    def _wake_some(self) -> None:
        for _ in range(min(WAKEUPS_PER_ITERATION, len(self._due))):
            self._due.popitem(last=False)[0].set()
        if self._due:
            asyncio.get_running_loop().call_soon(self._wake_some)


class Subscription:
    """The messages for one viewer."""

    def __init__(
        self, missed_events: list[ServerSentEvent], *, limit: int, set_soon: Callable[[asyncio.Event], None]
    ) -> None:
        self._set_soon = set_soon
        self._queue: deque[ServerSentEvent] = deque(missed_events)
        self._limit = max(limit, len(missed_events))
        self._wake = asyncio.Event()
        self.is_closed = False

    def push(self, message: ServerSentEvent) -> None:
        """Queue a message, or end the stream if the viewer is too far behind."""
        if len(self._queue) >= self._limit:
            self._queue.clear()
            self.is_closed = True
        if not self.is_closed:
            self._queue.append(message)
        if 0 < len(self._queue) < self._limit // 2:
            self._set_soon(self._wake)
        else:
            self._wake.set()  # Wake it now, so that throttling never causes a disconnection.

    def close(self) -> None:
        """End the stream after the queued messages are sent."""
        self.is_closed = True
        self._wake.set()

    async def frames(self, *, heartbeat_s: float) -> AsyncIterator[bytes]:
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
            self._wake.clear()
            timer = loop.call_later(
                heartbeat_s, self._set_soon, self._wake
            )  # Throttled, because all heartbeats are due together.
            try:
                await self._wake.wait()
            finally:
                timer.cancel()
            if not self._queue and not self.is_closed:
                yield heartbeat()


class Hub:
    """Distributes events to all viewers of this process, and keeps a history for those that reconnect.

    Parameters
    ----------
    history
        Number of events kept for viewers that reconnect.
    limit
        Maximum number of events by which a viewer may fall behind.
    max_client_connections
        Maximum number of concurrent viewers. By default there is no limit.
    """

    def __init__(self, *, history: int, limit: int, max_client_connections: int | None = None) -> None:
        self._max_viewers = max_client_connections
        self._history: deque[ServerSentEvent] = deque(maxlen=history)
        self._limit = limit
        self._viewers: set[Subscription] = set()
        self._wake_queue = _WakeQueue()
        self._start: tuple[int, int] = (0, 0)
        self._is_closed = False

    @property
    def n_viewers(self) -> int:
        """Number of connected viewers."""
        return len(self._viewers)

    @property
    def is_full(self) -> bool:
        """Whether the limit of viewers is reached."""
        return self._max_viewers is not None and len(self._viewers) >= self._max_viewers

    def start_at(self, event_id: str) -> None:
        """Clear the history. Viewers get the state up to ``event_id`` by loading their page's data."""
        self._history.clear()
        self._start = stream_position(event_id) if event_id else (0, 0)

    def publish(self, message: ServerSentEvent) -> None:
        """Send a message to every viewer. Never blocks."""
        if message.position is not None:
            if len(self._history) == self._history.maxlen:
                self._start = self._history[0].position or self._start
            self._history.append(message)
        for viewer in self._viewers:
            viewer.push(message)

    def missed_since(self, event_id: str) -> list[ServerSentEvent] | None:
        """Return the messages after an id, or `None` if some were already dropped."""
        try:
            position = stream_position(event_id)
        except ValueError:
            return None
        if position < self._start:
            return None
        return [message for message in self._history if message.position is not None and message.position > position]

    @contextmanager
    def subscribe(self, after: str | None, *, is_anonymous: bool = False) -> Iterator[Subscription]:
        """Subscribe a viewer for the duration of a ``with`` block.

        Parameters
        ----------
        after
            Id of the viewer's last message; `None` for a new viewer.
        is_anonymous
            Whether the viewer has no login, in which case its wake-ups are throttled.
        """
        missed_events: list[ServerSentEvent] = []
        if after is not None:
            missed = self.missed_since(after)
            missed_events = (
                missed if missed is not None else [ServerSentEvent.make("reset", {"reason": "too long away"})]
            )
        set_soon = self._wake_queue.add if is_anonymous else asyncio.Event.set
        viewer = Subscription(missed_events, limit=self._limit, set_soon=set_soon)
        if self._is_closed:
            viewer.close()
        self._viewers.add(viewer)
        try:
            yield viewer
        finally:
            self._viewers.discard(viewer)

    def close(self) -> None:
        """End every viewer's stream: the process is about to stop."""
        self._is_closed = True
        for viewer in self._viewers:
            viewer.close()
