"""Limit the size of request bodies."""

from collections.abc import Callable
from typing import ClassVar

from fastapi import Request
from starlette.exceptions import HTTPException
from starlette.requests import ClientDisconnect
from starlette.types import ASGIApp, Message, Receive, Scope, Send

MAX_BODY_BYTES = 1024 * 1024
"""Maximum size of a request body. Ten thousand exposure ids with all their fields need a quarter of this."""

MAX_ANONYMOUS_BODY_BYTES = 64 * 1024
"""Maximum body size without authentication. Validating a megabyte of invalid fields would delay all other requests."""


async def read_request_body(request: Request, limit: int) -> bytes:
    """Return the body of a request; one with more than ``limit`` bytes is refused before all of it is read."""
    body = bytearray()
    try:
        async for chunk in request.stream():
            body += chunk
            if len(body) > limit:
                raise HTTPException(413, f"the body may have at most {limit} bytes")
    except ClientDisconnect:
        raise HTTPException(400, "the body is incomplete") from None
    return bytes(body)


class BodySizeLimit:
    """ASGI middleware that refuses bodies larger than a limit, even if they have no Content-Length header.

    The callback ``applies`` returns whether the limit is enforced for the current request.
    """

    status: ClassVar[int] = 413

    def __init__(
        self, app: ASGIApp, *, max_bytes: int = MAX_BODY_BYTES, applies: Callable[[], bool] = lambda: True
    ) -> None:
        self._applies = applies
        self._app = app
        self._max_bytes = max_bytes

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Forward a request, counting the bytes of its body."""
        if scope["type"] != "http" or not self._applies():
            await self._app(scope, receive, send)
            return
        received = 0

        async def receive_counted() -> Message:
            nonlocal received
            message = await receive()
            received += len(message.get("body", b""))
            if received > self._max_bytes:
                raise self._make_too_large_error()
            return message

        async def receive_refused() -> Message:
            raise self._make_too_large_error()

        content_length = dict(scope["headers"]).get(b"content-length", b"0")
        is_too_large = content_length.isdigit() and int(content_length[:20]) > self._max_bytes
        # Refuse it only when the body is read, so that the response has the usual error format.
        await self._app(scope, receive_refused if is_too_large else receive_counted, send)

    def _make_too_large_error(self) -> HTTPException:
        return HTTPException(self.status, f"the body is larger than {self._max_bytes} bytes", {"Connection": "close"})
