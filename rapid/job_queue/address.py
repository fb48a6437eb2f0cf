"""Parse the URL of the Redis server, and open a client for it.

``redis://HOST:PORT/DATABASE``
    One server; ``rediss://`` uses TLS, and ``unix://PATH`` a socket. Several comma-separated hosts are nodes of one
    cluster; the first that responds redirects to the node with the job queue.
``redis+sentinel://HOST:PORT,HOST:PORT/SERVICE/DATABASE``
    Sentinels, which name the primary; ``rediss+sentinel://`` uses TLS. User name and password are those of the server.
    Add ``?sentinel_username=NAME&sentinel_password=WORD`` if the Sentinels need a login.
"""

import contextlib
import re
from types import ModuleType
from typing import Any
from urllib.parse import SplitResult, urlsplit

import redis.connection
from redis.backoff import NoBackoff
from redis.credentials import CredentialProvider

from rapid.base.runtime.rotated_logins import read_rotated_url
from rapid.errors import ConfigurationError
from rapid.redaction import remember_url

MAX_CONNECTIONS = 10_000
"""Size of a client's pool. Each waiting call has a connection, and redis-py's default allows only 100."""

SENTINEL_SUFFIX = "+sentinel"
SENTINEL_PORT = 26379
SENTINEL_TIMEOUT_S = 1.0
"""Timeout for each Sentinel [s]. It is short because a command waits meanwhile, and another Sentinel can be tried."""

URL_FORMAT_HINT = (
    "is not a URL like redis://[USER:PASSWORD@]HOST[:PORT][/DATABASE] or redis+sentinel://HOST:PORT,HOST:PORT/SERVICE; "
    "percent-encode special characters in a name or password: # as %23, / as %2F, @ as %40"
)


def _split(url: str) -> SplitResult:
    """Split a URL like `urlsplit`, which in newer Pythons refuses several hosts if one of them is in brackets."""
    hosts = re.split("[/?#]", url.partition("//")[2], maxsplit=1)[0]
    return urlsplit(url.replace(f"//{hosts}", "//", 1))._replace(netloc=hosts)


def parse_redis_url(url: str) -> tuple[str, ...]:
    """Return one URL for each host in a URL; Sentinels stay together.

    Raises
    ------
    ConfigurationError
        Raised if the URL is not valid. The message leaves out the URL, because it may contain a password.
    """
    remember_url(url)
    try:
        parts = _split(url)
        credentials, at_sign, hosts = parts.netloc.rpartition("@")
        if parts.scheme.endswith(SENTINEL_SUFFIX):
            _parse_sentinel_url(parts)
            return (url,)
        urls = tuple(parts._replace(netloc=f"{credentials}{at_sign}{host}").geturl() for host in hosts.split(","))
        urls = urls if hosts else (url,)  # `geturl` would drop the slashes of unix:///PATH.
        for host_url in urls:
            redis.connection.parse_url(host_url)  # type: ignore[no-untyped-call]  # redis-py leaves it without types
    except ValueError:
        raise ConfigurationError("redis", URL_FORMAT_HINT) from None
    return urls


def _name_server(url: str) -> tuple[str, str, str]:
    """Return the scheme, hosts and path of a URL. A login may precede the hosts, or be in the query."""
    parts = _split(url)
    return parts.scheme, parts.netloc.rpartition("@")[2], parts.path


class RotatedLogin(CredentialProvider):
    """Gives each new connection the login that the URL's file has now, because a site may rotate it while roles run.

    Parameters
    ----------
    url
        One of the URLs from `parse_redis_url`.
    prefix
        That of the options with the login, which is ``sentinel_`` for the Sentinels' own.
    """

    def __init__(self, url: str, prefix: str = "") -> None:
        self._url, self._prefix = url, prefix

    def get_credentials(self) -> tuple[str] | tuple[str, str]:
        """Return the password, after the user name if there is one."""
        with contextlib.suppress(ConfigurationError):
            present = parse_redis_url(read_rotated_url("RAPID_REDIS_URL_FILE"))
            self._url = next((url for url in present if _name_server(url) == _name_server(self._url)), self._url)

        parts = _split(self._url)
        is_sentinel = parts.scheme.endswith(SENTINEL_SUFFIX)
        options = _parse_sentinel_url(parts)[2] if is_sentinel else redis.connection.parse_url(self._url)  # type: ignore[no-untyped-call]  # as above
        username, password = options.get(f"{self._prefix}username"), options.get(f"{self._prefix}password", "")
        return (username, password) if username else (password,)

    async def get_credentials_async(self) -> tuple[str] | tuple[str, str]:
        """Return the same as `get_credentials`."""
        return self.get_credentials()


def _rotate_login(options: dict[str, Any], url: str, prefix: str = "") -> dict[str, Any]:
    """Replace a password among a client's options by a provider, and return the options."""
    if options.pop("password", None):
        options.pop("username", None)
        options["credential_provider"] = RotatedLogin(url, prefix)
    return options


def open_client(redis_package: ModuleType, url: str, **options: Any) -> Any:
    """Return a client for a URL of one server, or of Sentinels.

    Parameters
    ----------
    redis_package
        The package `redis` or `redis.asyncio`.
    **options
        Options for the package's client. The client sends each command once, and the caller handles retries.
    """
    options |= {"retry": redis_package.retry.Retry(NoBackoff(), 0), "max_connections": MAX_CONNECTIONS}
    given_url = url
    if "protocol" in options:  # redis-py would let the URL override the caller's RESP version
        url = re.sub(r"(?<=[?&])protocol=\d*&?", "", url)
    parts = _split(url)
    if not parts.scheme.endswith(SENTINEL_SUFFIX):
        client = redis_package.Redis.from_url(url, **options)
        _rotate_login(client.connection_pool.connection_kwargs, given_url)
        return client
    hosts, service, server_options = _parse_sentinel_url(parts)
    tls = {"ssl": True} if parts.scheme.startswith("rediss") else {}
    sentinel_option_names = [name for name in server_options if name.startswith("sentinel_")]
    sentinel_options = {name.removeprefix("sentinel_"): server_options.pop(name) for name in sentinel_option_names}
    sentinel_options |= {
        "socket_timeout": SENTINEL_TIMEOUT_S,
        "socket_connect_timeout": SENTINEL_TIMEOUT_S,
        "retry": options["retry"],
    }
    tls_options = {name: value for name, value in server_options.items() if tls and name.startswith("ssl_")}
    sentinel_options = _rotate_login(tls_options | sentinel_options, given_url, "sentinel_")
    return redis_package.sentinel.Sentinel(hosts, sentinel_kwargs=sentinel_options | tls).master_for(
        service, **_rotate_login(server_options, given_url), **options, **tls
    )


def list_clients(client: Any) -> list[Any]:
    """Return a client from `open_client` and those of its Sentinels, which redis-py does not close with it."""
    manager = getattr(client.connection_pool, "sentinel_manager", None)
    return [client, *(manager.sentinels if manager else ())]


def _parse_sentinel_url(parts: SplitResult) -> tuple[list[tuple[str, int]], str, dict[str, Any]]:
    """Return the Sentinels of a URL, the name of their service, and the connection options for its server."""
    credentials, at_sign, hosts = parts.netloc.rpartition("@")
    service, _, database = parts.path.strip("/").partition("/")
    if parts.scheme not in {"redis" + SENTINEL_SUFFIX, "rediss" + SENTINEL_SUFFIX} or not service:
        raise ValueError(parts.scheme)
    server_url = parts._replace(scheme="redis", netloc=f"{credentials}{at_sign}_", path=f"/{database}").geturl()
    server_options: dict[str, Any] = redis.connection.parse_url(server_url)  # type: ignore[no-untyped-call]  # as above
    del server_options["host"]
    addresses = [urlsplit(f"//{host}") for host in hosts.split(",")]
    return (
        [(address.hostname or "localhost", address.port or SENTINEL_PORT) for address in addresses],
        service,
        server_options,
    )
