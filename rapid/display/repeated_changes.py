"""Make a change once, however often it is sent with the same ``Idempotency-Key`` header.

A client whose reply was lost cannot know whether its change was made. It sends it again, and gets the first reply. The
replies are kept in Redis, so that this holds across displays and their restarts.
"""

import contextlib
import json
from collections.abc import Callable

from starlette.requests import Request
from starlette.responses import JSONResponse, Response
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from rapid.base.http.error_responses import make_error_body
from rapid.base.text.checksums import sha256_hex
from rapid.errors import StoreError
from rapid.job_queue.answered_changes import UNDER_WAY, claim_change, record_reply, release_change
from rapid.job_queue.client import AsyncJobQueue

CHANGING_METHODS = frozenset({"POST", "PUT", "PATCH", "DELETE"})
KEPT_HEADERS = frozenset({b"content-type", b"location", b"etag"})

UNDER_WAY_MESSAGE = "This change has been received, and its outcome is not known yet. Look whether it was made."


class RepeatedChanges:
    """ASGI middleware that answers a repeated change with its first reply. Refused changes are not remembered."""

    def __init__(self, app: ASGIApp, *, job_queue: AsyncJobQueue, is_authenticated: Callable[[Request], bool]) -> None:
        self._app = app
        self._job_queue = job_queue
        self._is_authenticated = is_authenticated

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Forward a request, unless it repeats a change."""
        digest = self._identify(Request(scope)) if scope.get("method") in CHANGING_METHODS else None
        earlier = None
        try:
            earlier = await self._job_queue.execute(claim_change, digest) if digest else None
        except StoreError:
            digest = None  # Notes and grades must be possible while Redis is unavailable.

        if earlier is not None:
            await _make_response(earlier)(scope, receive, send)
        elif digest is None:
            await self._app(scope, receive, send)
        else:
            await self._make_change(digest, scope, receive, send)

    def _identify(self, request: Request) -> str | None:
        key = request.headers.get("Idempotency-Key")
        if not key or not self._is_authenticated(request):
            return None
        return sha256_hex(json.dumps([key, request.method, request.url.path, request.url.query]))

    async def _make_change(self, digest: str, scope: Scope, receive: Receive, send: Send) -> None:
        """Forward a change, and record its reply before the client can get it."""
        messages: list[Message] = []

        async def collect(message: Message) -> None:
            messages.append(message)

        await self._app(scope, receive, collect)
        start, *parts = messages
        with contextlib.suppress(StoreError):
            if start["status"] < 400:
                headers = {name.decode(): value.decode() for name, value in start["headers"] if name in KEPT_HEADERS}
                body = b"".join(part.get("body", b"") for part in parts).decode()
                reply = json.dumps({"status_code": start["status"], "headers": headers, "content": body})
                await self._job_queue.execute(record_reply, digest, reply.encode())
            else:
                await self._job_queue.execute(release_change, digest)
        for message in messages:
            await send(message)


def _make_response(reply: bytes) -> Response:
    if reply == UNDER_WAY:
        return JSONResponse(make_error_body("under_way", UNDER_WAY_MESSAGE), status_code=409)
    return Response(**json.loads(reply))
