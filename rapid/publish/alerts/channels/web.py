"""The base class of channels that deliver by HTTP."""

import re
from dataclasses import replace
from typing import Any

from pydantic import Field, field_validator

from rapid.alerts.messages import Message, ReportMessage
from rapid.alerts.receivers import Receiver
from rapid.base.http.http_client import HttpClient, HttpResponse
from rapid.base.text.json_text import encode_json
from rapid.errors import RefusedError, StoreError

_HTML = re.compile(r"<(!doctype html|html|head|body|form|script|meta|title|h1|p|div)[\s>]", re.IGNORECASE)

OUTAGE_STATUSES = frozenset({0, 401, 404, 407, 429})
"""The failures that have nothing to do with a message's contents, besides redirects. 0 means that no response came."""

_HEADER_NAME = re.compile(r"[A-Za-z0-9_-]+")


class WebReceiver(Receiver):
    """A receiver that is called by HTTP, with the site's proxy and certificate authorities."""

    headers: dict[str, str] = Field(default_factory=dict, repr=False, description="Additional HTTP headers.")
    accept_html: bool = Field(default=False, description="Accept an HTML response as success.")

    @field_validator("headers", mode="before")
    @classmethod
    def _check_form_of_headers(cls, headers: object) -> object:
        """Check the form of the headers. The usual errors would quote them."""
        if not (isinstance(headers, dict) and all(_HEADER_NAME.fullmatch(str(name)) for name in headers)):
            raise ValueError("must be a mapping like {Authorization: Bearer TOKEN}, with a space after the colon")
        if not all(isinstance(value, str) for value in headers.values()):
            raise ValueError("must have a text for each header; put a number in quotes")
        return headers

    def model_post_init(self, context: Any) -> None:
        """Validate the headers, without including their values, which are often secrets, in the error message."""
        super().model_post_init(context)
        for name, value in self.headers.items():
            if not (value.isascii() and value.isprintable()):
                raise ValueError(f"the header {name} must be one line of ASCII text")

    def post(self, url: str, document: Any, message: Message | ReportMessage) -> HttpResponse:
        """Post a document as JSON. Raises the same errors as `Receiver.send`."""
        return self.request("POST", url, encode_json(document), message)

    def request(self, method: str, url: str, body: bytes | None, message: Message | ReportMessage) -> HttpResponse:
        """Make one request, and return the response if it confirms the delivery. Raises like `Receiver.send`."""
        defaults = {"Content-Type": "application/json", "Idempotency-Key": message.id}
        headers = {name.title(): value for name, value in (*defaults.items(), *self.headers.items())}
        # The client knows the secrets of the request. Those in the body must be hidden too before a response is cut off.
        response = HttpClient().request(method, url, body, headers)
        response = replace(response, secrets=(*response.secrets, *self.secrets))
        if not response.is_ok:
            is_outage = response.status in OUTAGE_STATUSES or 300 <= response.status < 400
            error_class = StoreError if response.is_retryable else RefusedError
            raise error_class(response.description, wait_s=response.wait_s, is_outage=is_outage)
        if response.is_html and _HTML.search(response.text) and not self.accept_html:
            raise StoreError(
                "the response is a web page, probably the login page of a proxy. If the service itself responds with "
                "HTML, set `accept_html: true`.",
                is_outage=True,
            )
        return response
