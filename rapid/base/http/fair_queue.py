"""Share a server fairly by limiting concurrency, with one queue for each kind of request.

The kind of a request is given by its method and the pattern of its path. Each kind has a few slots (two by default),
and a request runs only while it has a slot. A thousand browser tabs that load the same resource therefore use only two
threads and two database connections, and do not delay requests of other kinds. Authenticated clients have separate
queues, and their requests other than GET never wait. Because all requests share one event loop, a request from a long
queue also waits briefly until the running requests from short queues have finished.
"""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Callable
from contextvars import ContextVar
from weakref import WeakValueDictionary

from starlette.requests import Request
from starlette.responses import JSONResponse
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from rapid.base.http.error_responses import make_error_body
from rapid.base.runtime.backoff import wait_for_event
from rapid.base.runtime.open_files import max_client_connections

MAX_WAIT_S = 15.0
"""Maximum wait for a slot [s]. The web display's pages time out after 20 s, so a later response would be wasted."""

MAX_OPEN_ANONYMOUS_REQUESTS = 4000
"""Maximum number of open unauthenticated requests, including event streams."""

LONG_QUEUE_LENGTH = 30
"""Length at which a queue counts as long, so that requests from shorter queues run first. A few browsers stay below it."""

MAX_YIELD_S = 0.05
"""Maximum time that a request from a long queue waits for those of shorter queues [s], so that it cannot starve."""

HEALTH_CHECK_PATHS = frozenset({"/healthz", "/readyz"})


class _Queue(asyncio.Semaphore):
    """The queue of one kind of request."""

    n_waiting = 0


class _PriorityRequestCounter:
    """Counts the running requests that have priority because they came from a short queue.

    The event ``all_finished`` is set when the last of them has finished.
    """

    def __init__(self) -> None:
        self.n_running = 0
        self.all_finished = asyncio.Event()

    def add(self, change: int) -> None:
        self.n_running += change
        if self.n_running:
            self.all_finished.clear()
        else:
            self.all_finished.set()


class _Slot:
    """The claim of one request on a slot of its queue."""

    def __init__(self, queue: _Queue, priority_requests: _PriorityRequestCounter, *, is_authenticated: bool) -> None:
        self.is_authenticated = is_authenticated
        self.is_held = self._has_priority = False
        self._queue = queue
        self._priority_requests = priority_requests

    async def acquire(self) -> None:
        self._queue.n_waiting += 1
        try:
            self.is_held = await self._queue.acquire()
        finally:
            self._queue.n_waiting -= 1
        self._has_priority = self._queue.n_waiting < LONG_QUEUE_LENGTH
        self._priority_requests.add(self._has_priority)
        await asyncio.sleep(0)  # otherwise requests that never wait would all run in one iteration of the event loop
        if not self._has_priority and self._priority_requests.n_running:
            await wait_for_event(self._priority_requests.all_finished, MAX_YIELD_S)

    def release(self) -> None:
        if self.is_held:
            self.is_held = False
            self._priority_requests.add(-self._has_priority)
            self._queue.release()


_current_slot: ContextVar[_Slot | None] = ContextVar("slot", default=None)


def is_anonymous_request() -> bool:
    """Return whether the running code is handling an unauthenticated request."""
    slot = _current_slot.get()
    return slot is not None and not slot.is_authenticated


@contextlib.asynccontextmanager
async def release_slot() -> AsyncIterator[None]:
    """Release the current request's slot while it only waits, and queue for a slot again afterwards."""
    slot = _current_slot.get()
    if slot is None or not slot.is_held:
        yield
        return
    slot.release()
    yield
    await slot.acquire()


def classify_path(path: str) -> tuple[str, ...]:
    """Return the first segments of a path, with ids and file names blanked, to identify the kind of request.

    Examples
    --------
    >>> classify_path("/api/nights/20261120/csv"), classify_path("/static/js/now.js")
    (('api', 'nights', '', 'csv'), ('static', 'js', ''))
    """
    return tuple(part if part.replace("-", "").isalpha() else "" for part in path.split("/")[1:7])


class FairQueue:
    """ASGI middleware with the queues. A slot is released when the response starts, however slowly the client reads it.

    Parameters
    ----------
    n_slots
        Number of requests of one kind that run concurrently.
    """

    def __init__(
        self, app: ASGIApp, *, is_authenticated: Callable[[Request], bool] = lambda _: False, n_slots: int = 2
    ) -> None:
        self._app = app
        self._is_authenticated = is_authenticated
        self._n_slots = n_slots
        self._max_open_anonymous = min(MAX_OPEN_ANONYMOUS_REQUESTS, max_client_connections())
        self._n_open_anonymous = 0
        self._queues: WeakValueDictionary[tuple[object, ...], _Queue] = WeakValueDictionary()
        self._priority_requests = _PriorityRequestCounter()

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Forward a request once it has a slot."""
        is_queued = (
            scope["type"] == "http" and scope["path"].removeprefix(scope.get("root_path", "")) not in HEALTH_CHECK_PATHS
        )
        is_authenticated = is_queued and self._is_authenticated(Request(scope))
        if not is_queued:
            await self._app(scope, receive, send)
        elif not is_authenticated and self._n_open_anonymous >= self._max_open_anonymous:
            await _make_busy_response(f"{self._max_open_anonymous} unauthenticated requests are open")(
                scope, receive, send
            )
        else:
            self._n_open_anonymous += not is_authenticated
            try:
                await self._queue(scope, receive, send, is_authenticated=is_authenticated)
            finally:
                self._n_open_anonymous -= not is_authenticated

    async def _queue(self, scope: Scope, receive: Receive, send: Send, *, is_authenticated: bool) -> None:
        kind = (
            is_authenticated,
            scope["method"],
            *classify_path(scope["path"].removeprefix(scope.get("root_path", ""))),
        )
        queue = _Queue(self._n_slots)
        if not is_authenticated or scope["method"] == "GET":  # an authenticated change gets a queue of its own
            queue = self._queues.setdefault(kind, queue)
        slot = _Slot(queue, self._priority_requests, is_authenticated=is_authenticated)

        async def release_and_send(message: Message) -> None:
            slot.release()
            await send(message)

        app, token = self._app, _current_slot.set(slot)
        try:
            try:
                async with asyncio.timeout(MAX_WAIT_S):
                    await slot.acquire()
            except TimeoutError:
                app = _make_busy_response(f"other requests of this kind took more than {MAX_WAIT_S:g} s")
            await app(scope, receive, release_and_send)
        finally:
            slot.release()
            _current_slot.reset(token)


def _make_busy_response(reason: str) -> JSONResponse:
    headers = {"Retry-After": "5", "Connection": "close"}  # each open connection uses a file descriptor
    return JSONResponse(make_error_body("busy", f"{reason}; try again later"), status_code=503, headers=headers)
