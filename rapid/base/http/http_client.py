"""An HTTP client with timeouts and size limits, which uses the site's proxy and certificate authorities.

Servers and proxies quote requests in their errors. Show a response only through `HttpResponse.description` or
`HttpResponse.quote`, which leave out the secrets of the request.
"""

import binascii
import contextlib
import json
import time
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import urljoin, urlsplit
from urllib.request import getproxies

import requests
import urllib3
from requests.adapters import HTTPAdapter

from rapid.base.http.site_network import adapt_proxy_variables, make_ssl_context, split_credentials
from rapid.base.runtime.numbers import clamp
from rapid.base.text.plain_text import collapse_whitespace
from rapid.redaction import describe_server, hide_secrets, list_login_secrets, list_url_secrets

CONNECT_TIMEOUT_S = 5.0
READ_TIMEOUT_S = 30.0
RESPONSE_TIMEOUT_S = 120.0
"""Timeout for a whole response [s]. `READ_TIMEOUT_S` limits the wait for each chunk of it."""
MAX_RESPONSE_BYTES = 64 << 20
"""Maximum size of a response. The largest expected one, a day of telescope telemetry, is a tenth of this."""
MAX_RETRY_AFTER_S = 600.0
"""Maximum delay that a server may request with Retry-After [s]."""

MAX_DESCRIPTION_LENGTH = 300
MAX_REDIRECTS = 5

PUBLIC_HEADERS = frozenset({"accept", "content-type", "idempotency-key"})
"""The request headers whose values are not secret."""

RETRYABLE_STATUSES = frozenset({401, 403, 404, 407, 408, 425, 429})
"""Status codes besides 5xx after which a retry may succeed, because the cause is not the data but, for example, an
expired token or a missing database."""


@dataclass(frozen=True)
class HttpResponse:
    """A server's response. ``status`` is 0 if none was received, and ``wait_s`` is its Retry-After delay."""

    status: int
    text: str = field(default="", repr=False)
    wait_s: float | None = None
    body: bytes = field(default=b"", repr=False)
    secrets: tuple[str, ...] = field(default=(), repr=False)
    """The secrets of the request, which ``text`` and ``body`` may contain."""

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
        """The status and the beginning of the body, on one line and without secrets."""
        excerpt = self.quote(self.text)
        return f"{self.status}: {excerpt}" if self.status else excerpt

    def quote(self, text: str) -> str:
        """Return the beginning of a text from this response, on one line and without secrets."""
        # Cut off more only after the secrets are gone, or the beginning of one could remain.
        beginning = collapse_whitespace(text[: 100 * MAX_DESCRIPTION_LENGTH])
        return hide_secrets(beginning, self.secrets)[:MAX_DESCRIPTION_LENGTH]

    def json(self) -> Any:
        """Return the JSON document; None if it is not valid."""
        try:
            return json.loads(self.text)
        except ValueError:
            return None


class _SiteAdapter(HTTPAdapter):
    """Trusts the system's certificate authorities and the site's, where requests alone would trust one file."""

    def build_connection_pool_key_attributes(self, request: Any, verify: Any, cert: Any = None) -> Any:
        host, options = super().build_connection_pool_key_attributes(request, verify, cert)
        return host, {**options, "ssl_context": make_ssl_context()} if host["scheme"] == "https" else options


class _Session(requests.Session):
    """A session that leaves logins and redirects to `HttpClient`.

    requests would replace a login by one from ``.netrc``. After a redirect, it would read a body of any size, drop that of
    a query, and pass secret headers on to another server.
    """

    def __init__(self) -> None:
        super().__init__()
        self.auth = lambda request: request
        self.mount("https://", _SiteAdapter())

    def get_redirect_target(self, resp: requests.Response) -> None:  # noqa: ARG002 - the name is that of requests
        return None


class HttpClient:
    """Sends requests to one server over persistent connections.

    Parameters
    ----------
    follows_redirects
        Whether to follow redirects, which suits queries. A delivery must not, because its POST would become a GET.
        Logins and secret headers are not passed on to another server.
    max_bytes
        Maximum size of a response; `MAX_RESPONSE_BYTES` by default.
    """

    def __init__(
        self,
        *,
        connect_s: float = CONNECT_TIMEOUT_S,
        read_s: float = READ_TIMEOUT_S,
        follows_redirects: bool = False,
        max_bytes: int | None = None,
    ) -> None:
        self._timeout = (connect_s, read_s)
        self._max_redirects = MAX_REDIRECTS if follows_redirects else 0
        self._max_bytes = max_bytes or MAX_RESPONSE_BYTES
        self._session = _Session()

    def post(self, url: str, body: bytes, headers: Mapping[str, str], *, base_url: str = "") -> HttpResponse:
        """Send a POST request; see `request`."""
        return self.request("POST", url, body, headers, base_url=base_url)

    def request(
        self,
        method: str,
        url: str,
        body: bytes | None = None,
        headers: Mapping[str, str] | None = None,
        *,
        base_url: str = "",
    ) -> HttpResponse:
        """Send a request without retries. An unreachable server gives a response with status 0.

        A login in the URL is used unless ``headers`` has an Authorization. ``base_url`` is the part of the URL that the
        site has configured, if the rest is a public route. By default the whole path and query count as secrets.
        """
        secrets = [*list_url_secrets(base_url or url), *_list_header_secrets(headers or {})]
        secrets += [secret for proxy in getproxies().values() for secret in list_url_secrets(proxy)]
        adapt_proxy_variables()
        try:
            url, auth_header = split_credentials(url)
            headers = {**auth_header, **(headers or {})}
            for n_redirects in range(self._max_redirects + 1):
                response = self._session.request(
                    method, url, data=body, headers=headers, timeout=self._timeout, stream=True
                ).raw
                data = _read_body(response, self._max_bytes)
                if n_redirects == self._max_redirects or not (location := response.get_redirect_location()):
                    break
                url, previous_url = urljoin(url, location), url
                if not _is_same_server(previous_url, url):
                    headers = {name: value for name, value in headers.items() if name.lower() in PUBLIC_HEADERS}
                if response.status == 303:  # the result is there; after the other redirects, the service itself is
                    method, body = "GET", None
        except (urllib3.exceptions.HTTPError, OSError, ValueError) as error:
            return HttpResponse(0, hide_secrets(_describe_failure(error), secrets))
        is_redirect = 300 <= response.status < 400
        text = _describe_redirect(response) if is_redirect else data.decode(errors="replace")
        return HttpResponse(response.status, text, _parse_retry_after(response), data, tuple(secrets))


def open_url(url: str, headers: Mapping[str, str], *, timeout_s: float, max_bytes: int | None = None) -> HttpResponse:
    """GET a URL with a connection of its own, following redirects."""
    client = HttpClient(connect_s=timeout_s, read_s=timeout_s, follows_redirects=True, max_bytes=max_bytes)
    return client.request("GET", url, headers=headers)


def _describe_failure(error: BaseException) -> str:
    """Return the cause of a failed request, without the path that the errors around it quote."""
    if isinstance(error, requests.RequestException) and isinstance(error, ValueError):
        # Its text quotes the address, which after a redirect may have a secret that we do not know.
        return f"{type(error).__name__}: the address or a header is not valid for HTTP"
    while isinstance(error, requests.RequestException) and error.args and isinstance(error.args[0], Exception):
        error = error.args[0]
    if isinstance(error, urllib3.exceptions.MaxRetryError) and error.reason:
        error = error.reason
    return f"{type(error).__name__}: {error}"


def _is_same_server(url: str, target: str) -> bool:
    """Return whether a redirect stays on its server. It may go from HTTP to HTTPS on the standard ports."""
    server = describe_server(url)
    return describe_server(target) in {server, server.replace("http:", "https:", urlsplit(url).port is None)}


def _list_header_secrets(headers: Mapping[str, str]) -> list[str]:
    secrets = []
    for name, value in headers.items():
        scheme, _, credentials = value.partition(" ")
        if name.lower() == "authorization" and credentials:
            secrets.append(credentials)
            with contextlib.suppress(ValueError):  # a server may quote the decoded login
                secrets += list_login_secrets(binascii.a2b_base64(credentials).decode()) if scheme == "Basic" else []
        elif name.lower() not in PUBLIC_HEADERS:
            secrets.append(value)
    return secrets


def _read_body(response: urllib3.BaseHTTPResponse, max_bytes: int) -> bytes:
    """Return the body of a response. Raises `OSError` if it is too large or arrives too slowly."""
    data, deadline_s = bytearray(), time.monotonic() + RESPONSE_TIMEOUT_S
    while chunk := response.read1(1 << 16, decode_content=True):
        data += chunk
        if len(data) > max_bytes or time.monotonic() > deadline_s:
            response.close()
            raise OSError(f"the response exceeds the limit of {max_bytes} bytes or {RESPONSE_TIMEOUT_S:g} s")
    response.release_conn()
    return bytes(data)


def is_web_page(text: str) -> bool:
    """Return whether a text is HTML, which the APIs that this client calls never return."""
    return text.lstrip("\ufeff \t\r\n").startswith("<")


def _describe_redirect(response: urllib3.BaseHTTPResponse) -> str:
    """Describe a redirect that is not followed. The path is left out, because it may be the successor of a secret one."""
    location = response.headers.get("Location", "")
    return f"the address redirects to {describe_server(location) if '://' in location else 'another path'}"


def _parse_retry_after(response: urllib3.BaseHTTPResponse) -> float | None:
    """Return the delay that a server requests with Retry-After [s], or None."""
    text = response.headers.get("Retry-After")
    try:
        return clamp(float(text), 0.0, MAX_RETRY_AFTER_S) if text else None
    except ValueError:
        return None  # an HTTP date: use the caller's own backoff
