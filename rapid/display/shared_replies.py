"""Answer the pages that load their panels again after a change: once for all of them, and without a body if it is the same."""

import asyncio
import hashlib
import time
from dataclasses import dataclass

from starlette.datastructures import Headers, MutableHeaders
from starlette.responses import Response
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from rapid.display.live.broadcast import EventBroadcaster

FOLLOWS_HEADER = "Rapid-Follows"
"""A page sends it with the requests that a new revision has caused."""

SHARED_FOR_S = 1.0
"""Time for which a reply is shared. The requests of all pages come within it, and some replies depend on the time."""


def _is_shared(path: str) -> bool:
    """Return whether a path is that of a document. The event stream never ends, and files can be large."""
    return not path.endswith("/events") and "." not in path


@dataclass(frozen=True)
class _SharedReply:
    revision: int
    messages: "asyncio.Task[list[Message]]"
    begun_s: float

    def is_valid(self, revision: int) -> bool:
        is_recent = not self.messages.done() or time.monotonic() - self.begun_s < SHARED_FOR_S
        return revision == self.revision and is_recent


class SharedReplies:
    """ASGI middleware for the requests with `FOLLOWS_HEADER`. Equal requests in one revision share their reply."""

    def __init__(self, app: ASGIApp, *, broadcaster: EventBroadcaster) -> None:
        self._app = app
        self._broadcaster = broadcaster
        self._replies: dict[tuple[object, ...], _SharedReply] = {}

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Forward a request, unless an equal one has just been answered."""
        headers = Headers(scope=scope) if scope["type"] == "http" else Headers()
        if FOLLOWS_HEADER not in headers or scope["method"] != "GET" or not _is_shared(scope["path"]):
            await self._app(scope, receive, send)
            return

        revision = self._broadcaster.revision
        self._replies = {key: reply for key, reply in self._replies.items() if reply.is_valid(revision)}
        # The check of the host name depends on these headers.
        key = scope["path"], scope["query_string"], *map(headers.get, ("host", "x-forwarded-host", "authorization"))
        if key not in self._replies:
            self._replies[key] = _SharedReply(revision, asyncio.create_task(self._answer(scope)), time.monotonic())

        start, *parts = await asyncio.shield(self._replies[key].messages)
        if (etag := Headers(raw=start["headers"]).get("etag")) and etag == headers.get("if-none-match"):
            await Response(status_code=304, headers={"ETag": etag})(scope, receive, send)
            return
        for message in ({**start, "headers": list(start["headers"])}, *parts):
            await send(dict(message))  # The outer middleware changes what it gets.

    async def _answer(self, scope: Scope) -> list[Message]:
        """Return the messages of a reply. It does not depend on the connection of the page that has asked first."""
        messages: list[Message] = []
        incoming: asyncio.Queue[Message] = asyncio.Queue()
        incoming.put_nowait({"type": "http.request"})

        async def collect(message: Message) -> None:
            messages.append(message)

        unconditional = [(name, value) for name, value in scope["headers"] if name != b"if-none-match"]
        await self._app({**scope, "headers": unconditional}, incoming.get, collect)
        start, *parts = messages
        if start["status"] == 200:
            digest = hashlib.sha256(b"".join(part.get("body", b"") for part in parts)).hexdigest()[:32]
            MutableHeaders(scope=start).setdefault("ETag", f'W/"{digest}"')
        return messages
