"""Access control for HTTP requests that change something.

Reading needs no authentication. A change needs either a token, which is compared in constant time, or a user name from
an authenticating proxy, whose header is trusted only from that proxy's address. If neither is configured, every change
is refused. With a proxy that has scopes, changes can be limited to the users who have one.
Clients that can take credentials only from a URL pass the token as the password: ``http://NAME:TOKEN@host``.

No CORS headers are sent, so pages of other sites cannot read the responses. A change that is authenticated by the proxy
or by basic authentication must come from a same-origin page, because browsers also attach those credentials to forms of
other sites (cross-site request forgery). A server on loopback answers only to local and configured host names, because
another site can make its own name point to loopback (DNS rebinding).
"""

import base64
import hashlib
import hmac
import ipaddress
import re
import socket
from dataclasses import dataclass
from typing import Annotated, Any
from urllib.parse import unquote, urlsplit

import structlog
from fastapi import APIRouter, Depends, Request, Security
from fastapi.security import HTTPAuthorizationCredentials, HTTPBearer
from pydantic import BaseModel, Field, SecretStr
from starlette.exceptions import HTTPException

from rapid.base.http.error_responses import ErrorResponse, ForbiddenError, UnauthorizedError
from rapid.base.http.scopes import TOKEN_HEADER, ScopeCheck
from rapid.base.http.site_network import is_loopback
from rapid.base.text.people import UNNAMED_TOKEN
from rapid.documents import FrozenModel
from rapid.errors import (
    ConfigurationError,
)

log = structlog.get_logger()


MIN_TOKEN_LENGTH = 8
"""Minimum length of a token. A shorter one is probably an empty line or a placeholder."""

ANONYMOUS = "anonymous"

USER_HEADER = "X-Rapid-User"
"""Header in which users of a shared token can give their name, plain or RFC 8187 encoded. It is logged unverified."""

_HEADER_NAME = re.compile(r"[A-Za-z][A-Za-z0-9-]{0,63}")
_UNPRINTABLE = re.compile(r"[\x00-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]")

_bearer = HTTPBearer(auto_error=False, description="The installation's token. Not needed behind its auth proxy.")


class AccessSettings(FrozenModel):
    """Settings of tokens and the proxy."""

    token: SecretStr | None = Field(default=None, description="Token, or several, one per line: name, space, token.")
    proxy_header: str = Field(default="", description="Header with the user name from an auth proxy; empty for none.")
    proxy_scope: dict[str, str] = Field(
        default_factory=dict, description="Scope for changes and URL of its check, or none."
    )
    trusted_proxies: str = Field(
        default="", description="Addresses or networks of that proxy, comma separated: 10.0.3.7, 10.1.0.0/16."
    )
    hosts: str = Field(
        default="", description="Host names under which browsers reach the web display, comma separated."
    )
    host: str = Field(default="", description="Address on which the server listens; empty if that is unknown.")


@dataclass(frozen=True, slots=True)
class Principal:
    """The identity of the client that sent a request.

    Attributes
    ----------
    name
        The name for the audit log.
    method
        The authentication method: ``token``, ``login`` (a token as basic-auth password), ``proxy`` or ``anonymous``.
    """

    name: str
    method: str

    @property
    def may_change(self) -> bool:
        """Whether the client may make changes."""
        return self.method != ANONYMOUS


class AccessView(BaseModel):
    """The identity and permissions of a client."""

    principal: str = Field(description="Name of the caller.")
    may_change: bool = Field(description="Whether this caller may make changes.")
    ways: list[str] = Field(description="Configured authentication methods: token, proxy.")


class Access:
    """Authenticates clients, and refuses unauthorized changes.

    Raises
    ------
    ConfigurationError
        Raised for a token that is too short, an invalid header name, a proxy header without the proxy's addresses, or
        an invalid address.

    Examples
    --------
    As a dependency of a route: ``principal: Annotated[Principal, Depends(access.may_change)]``.
    """

    def __init__(self, settings: AccessSettings | None = None) -> None:
        settings = settings or AccessSettings()
        self._token_digests = _read_token_digests(settings.token)
        self._proxy_header = settings.proxy_header.strip()
        if self._proxy_header and not _HEADER_NAME.fullmatch(self._proxy_header):
            raise ConfigurationError("proxy_header", f"{self._proxy_header!r} is not a header name")
        self._trusted_proxy_networks = _read_networks(settings.trusted_proxies)
        self._allowed_hosts = frozenset(name.strip().lower() for name in settings.hosts.split(",") if name.strip())
        self._checks_all_hosts = bool(self._allowed_hosts) or (bool(settings.host) and is_loopback(settings.host))
        if self._proxy_header and not self._trusted_proxy_networks:
            raise ConfigurationError(
                "trusted_proxies", f"must name the proxy's addresses, or anybody could send {self._proxy_header}"
            )
        self._scope_check = ScopeCheck(settings.proxy_scope) if settings.proxy_scope else None

    @property
    def auth_methods(self) -> list[str]:
        """The configured authentication methods: ``token``, ``proxy``, both or neither."""
        return (["token"] if self._token_digests else []) + (["proxy"] if self._proxy_header else [])

    def authenticate(self, request: Request) -> Principal:
        """Return the identity of the client that sent a request.

        Raises
        ------
        UnauthorizedError
            Raised if the given credentials are wrong.
        """
        # Check the proxy first, because some proxies forward a bearer token of their own.
        name = self._user_name_from_proxy(request)
        if name:
            return Principal(name, "proxy")
        if "authorization" not in request.headers:
            return Principal(ANONYMOUS, ANONYMOUS)
        is_basic_auth, user_name, secret = _parse_credentials(request)
        if not secret:
            raise UnauthorizedError("the Authorization header must be: Bearer TOKEN")
        owner = self._find_token_owner(secret)
        if owner is None:
            log.warning("wrong token", client=request.client.host if request.client else "", path=request.url.path)
            raise UnauthorizedError("wrong token")
        user_name = user_name if is_basic_auth else request.headers.get(USER_HEADER, "")
        user_name = _sanitize_name(re.sub("^UTF-8''(.*)", lambda match: unquote(match[1]), user_name))
        return Principal(f"{user_name} ({owner})" if user_name else owner, "login" if is_basic_auth else "token")

    def may_change(
        self, request: Request, _: Annotated[HTTPAuthorizationCredentials | None, Security(_bearer)] = None
    ) -> Principal:
        """Return the client's identity if it may make changes. Every route that changes something depends on this.

        Raises
        ------
        UnauthorizedError
            Raised if credentials are missing or wrong.
        ForbiddenError
            Raised if neither token nor proxy is configured, if a page of another site sent the request, or if the
            user lacks the scope.
        StoreError
            Raised if the scope cannot be checked.
        """
        if not self.auth_methods:
            raise ForbiddenError(
                "changes are disabled: no token is configured. Set RAPID_TOKEN to a secret of your choice "
                "(or `token:` in the settings file, or RAPID_TOKEN_FILE), restart, and sign in with it"
            )
        principal = self.authenticate(request)
        if not principal.may_change:
            raise UnauthorizedError("a change needs a token: send the header Authorization: Bearer TOKEN")
        if principal.method == "proxy" and (self._checks_all_hosts or _bypasses_proxy(request)):
            self._check_host(request)
        if principal.method in {"proxy", "login"} and _is_cross_site(request):
            raise ForbiddenError("this request was sent by a page of another site")
        if scope := self._find_missing_scope(principal, request):
            raise ForbiddenError(f"{principal.name} may only view: a change needs the scope {scope}")
        return principal

    def is_authenticated(self, request: Request) -> bool:
        """Return whether the client is authenticated: it has a valid token, or a user name from the proxy."""
        return self._has_token(request) or bool(self._user_name_from_proxy(request))

    async def check_host(self, request: Request) -> None:
        """Raise `ForbiddenError` for an unknown host name without a token, on loopback or if names are configured."""
        if self._checks_all_hosts and not self._has_token(request):
            self._check_host(request)

    def routes(self) -> APIRouter:
        """Return a router with ``GET /api/access``, which reports the client's permissions."""
        router = APIRouter()

        responses: dict[int | str, Any] = {401: {"description": "The token is wrong.", "model": ErrorResponse}}

        @router.get("/api/access", tags=["system"], summary="What you may do here", responses=responses)
        def access(
            request: Request, _: Annotated[HTTPAuthorizationCredentials | None, Security(_bearer)] = None
        ) -> AccessView:
            """Return the client's name and permissions. An invalid token is an error."""
            principal = self.authenticate(request)
            may_change = principal.may_change and not self._find_missing_scope(principal, request)
            return AccessView(principal=principal.name, may_change=may_change, ways=self.auth_methods)

        return router

    def _find_missing_scope(self, principal: Principal, request: Request) -> str:
        """Return the scope for changes if a user of the proxy lacks it; otherwise an empty string."""
        check = self._scope_check
        if check is None or principal.method != "proxy":
            return ""
        return "" if check.is_granted(principal.name, request.headers.get(TOKEN_HEADER, "")) else check.scope

    def _has_token(self, request: Request) -> bool:
        secret = extract_secret(request)
        return bool(secret) and self._find_token_owner(secret) is not None

    def _check_host(self, request: Request) -> None:
        """Refuse a request whose Host or X-Forwarded-Host header is not a configured host name of the web display.

        With DNS rebinding, a page of another site could otherwise pass as same-origin.
        """
        for header in ("host", "x-forwarded-host"):
            name = re.sub(r":\d+$", "", request.headers.get(header, "")).lower()
            if name and name not in self._allowed_hosts and not _is_local_host(name):
                raise ForbiddenError(
                    f"{_sanitize_name(name)} is not a known host name of this display; if it is correct, add it to RAPID_HOSTS"
                )

    def _find_token_owner(self, secret: str) -> str | None:
        # The digests have equal length and every token is compared, so the response time reveals nothing.
        digest = hashlib.sha256(secret.encode()).digest()
        owners = [owner for owner, token_digest in self._token_digests if hmac.compare_digest(token_digest, digest)]
        return owners[0] if owners else None

    def _user_name_from_proxy(self, request: Request) -> str:
        if not self._proxy_header or request.client is None:
            return ""
        names = request.headers.getlist(self._proxy_header)
        if not names:
            return ""
        try:
            address: Any = ipaddress.ip_address(request.client.host)
        except ValueError:
            return ""
        if isinstance(address, ipaddress.IPv6Address) and address.ipv4_mapped is not None:
            address = address.ipv4_mapped
        if not any(address in network for network in self._trusted_proxy_networks):
            log.warning("proxy header from an address that is not trusted", client=request.client.host)
            return ""
        # The proxy sets the header once. A second one was sent by the client and may be forged, so trust neither.
        return _sanitize_name(names[0]) if len(names) == 1 else ""


def _read_token_digests(secret: SecretStr | None) -> list[tuple[str, bytes]]:
    tokens: list[tuple[str, bytes]] = []
    for line in secret.get_secret_value().splitlines() if secret is not None else []:
        fields = line.split()
        if not fields or line.lstrip().startswith("#"):
            continue
        if len(fields) > 2:
            raise ConfigurationError("token", "a line must be a token, or a name and a token")
        if len(fields[-1]) < MIN_TOKEN_LENGTH:
            raise ConfigurationError("token", f"a token must have at least {MIN_TOKEN_LENGTH} characters")
        tokens.append(
            (
                _sanitize_name(fields[0]) if len(fields) == 2 else UNNAMED_TOKEN,
                hashlib.sha256(fields[-1].encode()).digest(),
            )
        )
    if secret is not None and not tokens and secret.get_secret_value():
        raise ConfigurationError("token", "contains no token")
    return tokens


def extract_secret(request: Request) -> str:
    """Return a request's bearer token or basic-auth password; empty if it has neither."""
    return _parse_credentials(request)[2]


def make_wrong_secret_error(request: Request, body: bytes) -> HTTPException:
    """Return the error for an S3 bucket notification that lacks the shared secret.

    The secret is sent as credentials or in the notification's field ``opaqueData``. A request with neither gets a 401
    authentication challenge, because Amazon SNS sends its password only in reply to such a challenge.
    """
    message = "neither opaqueData nor the header Authorization has the agreed secret"
    if extract_secret(request) or b'"opaqueData"' in body:
        return HTTPException(403, message)
    return HTTPException(401, message, headers={"WWW-Authenticate": 'Basic realm="rapid"'})


def _parse_credentials(request: Request) -> tuple[bool, str, str]:
    """Return whether a request uses basic authentication, its user name, and its password or token."""
    scheme, _, secret = request.headers.get("authorization", "").partition(" ")
    if scheme.lower() != "basic":
        return False, "", secret.strip() if scheme.lower() == "bearer" else ""
    try:
        name, _, password = base64.b64decode(secret, validate=True).decode().partition(":")
    except ValueError:
        return True, "", ""
    return True, name, password


def _read_networks(text: str) -> list[Any]:
    networks = []
    for part in filter(None, (part.strip() for part in text.split(","))):
        try:
            networks.append(ipaddress.ip_network(part, strict=False))
        except ValueError as error:
            raise ConfigurationError("trusted_proxies", f"{part!r} is not an address or network") from error
    return networks


def _sanitize_name(name: str) -> str:
    """Return a name for a log: printable, on one line, of limited length."""
    return _UNPRINTABLE.sub("", name).strip()[:64]


def _is_local_host(host: str) -> bool:
    """Return whether a host cannot belong to another site, because it is an IP address or this machine's name."""
    try:
        ipaddress.ip_address(host.strip("[]"))
    except ValueError:
        machine = socket.gethostname().lower()
        return host.removesuffix(".") in {"localhost", machine, f"{machine}.local"} or host.endswith(".localhost")
    return True


def _bypasses_proxy(request: Request) -> bool:
    """Return whether a browser on this machine calls the server's port directly, instead of through a local proxy."""
    address, port = request.scope.get("server") or ("", 0)
    is_local = request.client is not None and request.client.host == address
    return is_local and request.headers.get("origin", "").endswith(f":{port}")


def _is_cross_site(request: Request) -> bool:
    """Return whether a browser marks a request as cross-site. Other clients do not send these headers."""
    fetch_site = request.headers.get("sec-fetch-site")
    if fetch_site is not None:
        return fetch_site not in {"same-origin", "none"}
    origin = request.headers.get("origin")
    if origin is None:
        return False
    # The origin "null", from a page without a URL, has no host. Missing headers are allowed.
    hosts = {request.headers.get("host"), request.headers.get("x-forwarded-host")} - {None, ""}
    try:
        return urlsplit(origin).netloc not in hosts
    except ValueError:  # a malformed URL
        return True


def _authorize(
    request: Request, _: Annotated[HTTPAuthorizationCredentials | None, Security(_bearer)] = None
) -> Principal:
    access: Access = request.app.state.access
    return access.may_change(request)


Author = Annotated[Principal, Depends(_authorize)]
"""The parameter of a route that makes a change. It applies `Access.may_change` of the application's ``state.access``."""
