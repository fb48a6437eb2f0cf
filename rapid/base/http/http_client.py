"""An HTTP client with timeouts and size limits, which uses the site's proxy and certificate authorities."""

import json
import time
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

import urllib3

from rapid.base.http.site_network import find_proxy, make_ssl_context, split_credentials
from rapid.base.text.plain_text import strip_credentials

CONNECT_TIMEOUT_S = 5.0
READ_TIMEOUT_S = 30.0
RESPONSE_TIMEOUT_S = 120.0
"""Timeout for a whole response [s]. `READ_TIMEOUT_S` limits the wait for each chunk of it."""
MAX_RESPONSE_BYTES = 64 << 20
"""Maximum size of a response. The largest expected one, a day of telescope telemetry, is a tenth of this."""
MAX_RETRY_AFTER_S = 600.0
"""Maximum delay that a server may request with Retry-After [s]."""

MAX_DESCRIPTION_LENGTH = 300

RETRYABLE_STATUSES = frozenset({401, 403, 404, 407, 408, 425, 429})
"""Status codes besides 5xx after which a retry may succeed, because the cause is not the data but, for example, an
expired token or a missing database."""


@dataclass(frozen=True)
class HttpResponse:
    """A server's response. ``status`` is 0 if none was received, and ``wait_s`` is its Retry-After delay."""

    status: int
    text: str = ""
    wait_s: float | None = None

    @property
    def is_ok(self) -> bool:
        """Whether the request succeeded."""
        return 200 <= self.status < 300

    @property
    def is_retryable(self) -> bool:
        """Whether the same request may succeed later."""
        is_transient = (
            self.status == 0 or 300 <= self.status < 400 or self.status >= 500 or self.status in RETRYABLE_STATUSES
        )
        return is_transient or (self.is_html and self.status != 413)

    @property
    def is_html(self) -> bool:
        """Whether an HTML page came instead of the server's response, for example a proxy's login page."""
        return is_web_page(self.text)

    @property
    def description(self) -> str:
        """The status and the beginning of the body, on one line."""
        excerpt = " ".join(self.text.split())[:MAX_DESCRIPTION_LENGTH]
        return f"{self.status}: {excerpt}" if self.status else excerpt

    def json(self) -> Any:
        """Return the JSON document; None if it is not valid."""
        try:
            return json.loads(self.text)
        except ValueError:
            return None


class HttpClient:
    """Sends requests to one server over persistent connections."""

    def __init__(self, *, connect_s: float = CONNECT_TIMEOUT_S, read_s: float = READ_TIMEOUT_S) -> None:
        self._timeout = urllib3.Timeout(connect=connect_s, read=read_s)
        self._pools: dict[tuple[str | None, bool], urllib3.PoolManager] = {}

    def _choose_pool(self, url: str) -> urllib3.PoolManager:
        proxy = find_proxy(url)
        # Loading the CA certificates takes tens of milliseconds, so it is skipped for plain HTTP.
        uses_tls = any(address.lower().startswith("https:") for address in (url, proxy or ""))
        if (proxy, uses_tls) not in self._pools:
            options: dict[str, Any] = {"maxsize": 2, "timeout": self._timeout, "retries": False}
            options |= {"ssl_context": make_ssl_context()} if uses_tls else {}
            if proxy is None:
                self._pools[proxy, uses_tls] = urllib3.PoolManager(**options)
            else:
                address, auth_header = split_credentials(proxy, "Proxy-Authorization")
                self._pools[proxy, uses_tls] = urllib3.ProxyManager(
                    address, proxy_headers=auth_header, proxy_ssl_context=options.get("ssl_context"), **options
                )
        return self._pools[proxy, uses_tls]

    def post(self, url: str, body: bytes, headers: Mapping[str, str]) -> HttpResponse:
        """Send a POST request without retries. An unreachable server gives a response with status 0."""
        return self.request("POST", url, body, headers)

    def request(
        self, method: str, url: str, body: bytes | None = None, headers: Mapping[str, str] | None = None
    ) -> HttpResponse:
        """Send a request without retries. Credentials in the URL are used unless ``headers`` has an Authorization."""
        try:
            url, auth_header = split_credentials(url)
            response = self._choose_pool(url).request(
                method,
                url,
                body=body,
                headers={**auth_header, **(headers or {})},
                redirect=False,
                preload_content=False,
            )
            text = read_body(response).decode(errors="replace")
        except (urllib3.exceptions.HTTPError, OSError, ValueError) as error:
            return HttpResponse(0, f"{type(error).__name__}: {error}")
        if 300 <= response.status < 400:
            text = describe_redirect(response)
        return HttpResponse(response.status, text, parse_retry_after(response))


def read_body(response: urllib3.BaseHTTPResponse) -> bytes:
    """Return the body of a response. Raises `OSError` if it is too large or arrives too slowly."""
    data, deadline_s = bytearray(), time.monotonic() + RESPONSE_TIMEOUT_S
    while chunk := response.read1(1 << 16, decode_content=True):
        data += chunk
        if len(data) > MAX_RESPONSE_BYTES or time.monotonic() > deadline_s:
            response.close()
            raise OSError(f"the response exceeds the limit of {MAX_RESPONSE_BYTES} bytes or {RESPONSE_TIMEOUT_S:g} s")
    response.release_conn()
    return bytes(data)


def is_web_page(text: str) -> bool:
    """Return whether a text is HTML, which the APIs that this client calls never return."""
    return text.lstrip("\ufeff \t\r\n").startswith("<")


def describe_redirect(response: urllib3.BaseHTTPResponse) -> str:
    """Describe a redirect. Redirects are not followed, because a POST would become a GET or leak its token."""
    return (
        f"the address redirects to {strip_credentials(response.headers.get('Location', 'nowhere')).partition('?')[0]}"
    )


def parse_retry_after(response: urllib3.BaseHTTPResponse) -> float | None:
    """Return the delay that a server requests with Retry-After [s], or None."""
    text = response.headers.get("Retry-After")
    try:
        return min(max(float(text), 0.0), MAX_RETRY_AFTER_S) if text else None
    except ValueError:
        return None  # an HTTP date: use the caller's own backoff
