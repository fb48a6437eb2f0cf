"""Make a change once, however often it is sent with the same ``Idempotency-Key`` header, as the IETF's draft describes.

A client whose reply was lost cannot know whether its change was made. It sends it again, and gets the first reply. The
replies are kept in Redis, so that this holds across displays and their restarts.
"""

import contextlib
import hashlib
import json
import re
from collections.abc import Callable

from starlette.requests import ClientDisconnect, Request
from starlette.responses import JSONResponse, Response
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from rapid.base.http.access import Principal
from rapid.base.http.error_responses import make_error_body
from rapid.base.text.checksums import sha256_hex
from rapid.display.receipts import CHANGE_HEADER, OUTCOME_HEADER
from rapid.errors import RapidError, StoreError
from rapid.job_queue.answered_changes import EarlierChange, claim_change, record_reply, release_change
from rapid.job_queue.client import AsyncJobQueue

CHANGING_METHODS = frozenset({"POST", "PUT", "PATCH", "DELETE"})
KEPT_HEADERS = frozenset({"content-type", "location", "etag", CHANGE_HEADER.lower(), OUTCOME_HEADER.lower()})

UNDER_WAY_MESSAGE = "This change has been received, and its outcome is not known yet. Look whether it was made."
REUSED_KEY_MESSAGE = "This Idempotency-Key was used for another request. Nothing was changed."


def digest_key(user: str, key: str) -> str:
    """Return what identifies a user's key. The draft has it in quotes, and most clients send it without.

    Examples
    --------
    >>> digest_key("ann", '"a-1"') == digest_key("ann", "a-1") != digest_key("bob", "a-1")
    True
    """
    if quoted := re.fullmatch(r'"(.*)"', key):
        key = re.sub(r"\\(.)", r"\1", quoted[1])
    return sha256_hex(json.dumps([user, key]))


class RepeatedChanges:
    """ASGI middleware that answers a repeated change with its first reply. Refused changes are not remembered."""

    def __init__(self, app: ASGIApp, *, job_queue: AsyncJobQueue, authenticate: Callable[[Request], Principal]) -> None:
        self._app = app
        self._job_queue = job_queue
        self._authenticate = authenticate

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Forward a request, unless it repeats a change."""
        digest = self._identify(Request(scope)) if scope.get("method") in CHANGING_METHODS else None
        if digest is None:
            await self._app(scope, receive, send)
            return

        request = Request(scope, receive)
        try:
            body = await request.body()
        except ClientDisconnect:
            return
        address = json.dumps([request.method, request.url.path, request.url.query])
        fingerprint, receive = hashlib.sha256(address.encode() + body).hexdigest(), _replay_body(body, receive)
        try:
            earlier = await self._job_queue.execute(claim_change, digest, fingerprint)
        except StoreError:  # Notes and grades must be possible while Redis is unavailable.
            await self._app(scope, receive, send)
            return

        if earlier is None:
            await self._make_change(digest, fingerprint, scope, receive, send)
        else:
            await _make_response(earlier, fingerprint)(scope, receive, send)

    def _identify(self, request: Request) -> str | None:
        if key := request.headers.get("Idempotency-Key"):
            with contextlib.suppress(RapidError):  # The route refuses wrong credentials.
                user = self._authenticate(request)
                return digest_key(user.name, key) if user.may_change else None
        return None

    async def _make_change(self, digest: str, fingerprint: str, scope: Scope, receive: Receive, send: Send) -> None:
        """Forward a change, and record its reply before the client can get it."""
        messages: list[Message] = []

        async def collect(message: Message) -> None:
            messages.append(message)

        try:
            await self._app(scope, receive, collect)
        finally:
            with contextlib.suppress(StoreError):
                if reply := _encode_reply(messages):
                    await self._job_queue.execute(record_reply, digest, fingerprint, reply)
                else:
                    await self._job_queue.execute(release_change, digest)
        for message in messages:
            await send(message)


def _replay_body(body: bytes, receive: Receive) -> Receive:
    """Return a channel that first gives a body that has been read from it."""
    unread: list[Message] = [{"type": "http.request", "body": body, "more_body": False}]

    async def replay() -> Message:
        return unread.pop() if unread else await receive()

    return replay


def _encode_reply(messages: list[Message]) -> bytes | None:
    """Return a reply as it is kept; None if its request has changed nothing."""
    if not messages:
        return None
    start, *parts = messages
    headers = {name.decode(): value.decode() for name, value in start["headers"] if name.decode() in KEPT_HEADERS}
    if start["status"] >= 400 and CHANGE_HEADER.lower() not in headers:
        return None
    body = b"".join(part.get("body", b"") for part in parts).decode()
    return json.dumps({"status_code": start["status"], "headers": headers, "content": body}).encode()


def _make_response(earlier: EarlierChange, fingerprint: str) -> Response:
    if earlier.fingerprint not in {fingerprint, ""}:
        return JSONResponse(make_error_body("key_reused", REUSED_KEY_MESSAGE, "Idempotency-Key"), status_code=422)
    if not earlier.reply:
        return JSONResponse(make_error_body("under_way", UNDER_WAY_MESSAGE), status_code=409)
    return Response(**json.loads(earlier.reply))
