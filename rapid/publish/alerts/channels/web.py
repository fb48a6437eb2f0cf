"""The base class of channels that deliver by HTTP."""

import json
import re
from typing import Annotated, Any

from pydantic import Field

from rapid.base.http.http_client import HttpClient, HttpResponse
from rapid.errors import RefusedError, StoreError
from rapid.stores.alerts.messages import Message
from rapid.stores.alerts.receivers import Receiver

_HTML = re.compile(r"<(!doctype html|html|head|body|form|script|meta|title|h1|p|div)[\s>]", re.IGNORECASE)

HeaderName = Annotated[str, Field(pattern=r"^[A-Za-z0-9_-]+$")]


class WebReceiver(Receiver):
    """A receiver that is called by HTTP, with the site's proxy and certificate authorities."""

    headers: dict[HeaderName, str] = Field(default_factory=dict, repr=False, description="Additional HTTP headers.")
    accept_html: bool = Field(default=False, description="Accept an HTML response as success.")

    def model_post_init(self, context: Any) -> None:
        """Validate the headers, without including their values, which are often secrets, in the error message."""
        super().model_post_init(context)
        for name, value in self.headers.items():
            if not (value.isascii() and value.isprintable()):
                raise ValueError(f"the header {name} must be one line of ASCII text")

    def post(self, url: str, document: Any, message: Message) -> HttpResponse:
        """Post a document as JSON. Raises the same errors as `Receiver.send`."""
        return self.request("POST", url, json.dumps(document).encode(), message)

    def request(self, method: str, url: str, body: bytes | None, message: Message) -> HttpResponse:
        """Make one request, and return the response if it confirms the delivery. Raises like `Receiver.send`."""
        defaults = {"Content-Type": "application/json", "Idempotency-Key": message.id}
        headers = {name.title(): value for name, value in (*defaults.items(), *self.headers.items())}
        response = HttpClient().request(method, url, body, headers)
        if not response.is_ok:
            raise (StoreError if response.is_retryable else RefusedError)(response.description, wait_s=response.wait_s)
        if response.is_html and _HTML.search(response.text) and not self.accept_html:
            raise StoreError(
                "the response is a web page, probably the login page of a proxy. If the service itself responds with "
                "HTML, set `accept_html: true`."
            )
        return response
