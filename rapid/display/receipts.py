"""Say in the headers of a reply what its change did, and by which id it is undone."""

from urllib.parse import quote

from starlette.datastructures import MutableHeaders
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from rapid.stores.changes.models import take_receipt

CHANGE_HEADER = "Rapid-Change"
OUTCOME_HEADER = "Rapid-Outcome"

MAX_OUTCOME_LENGTH = 300
"""Proxies refuse a reply whose headers exceed a few kilobytes."""


class Receipts:
    """ASGI middleware that adds the headers. The outcome is percent-encoded, because a header can only have ASCII."""

    def __init__(self, app: ASGIApp) -> None:
        self._app = app

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Forward a request."""
        with take_receipt() as receipt:

            async def add_headers(message: Message) -> None:
                if message["type"] == "http.response.start" and receipt.outcome:
                    headers = MutableHeaders(scope=message)
                    outcome = receipt.outcome[:MAX_OUTCOME_LENGTH]
                    outcome += "…" if outcome != receipt.outcome else ""
                    headers[OUTCOME_HEADER] = quote(outcome, safe=" ,:/", errors="replace")
                    if receipt.change_id:
                        headers[CHANGE_HEADER] = receipt.change_id
                await send(message)

            await self._app(scope, receive, add_headers)
