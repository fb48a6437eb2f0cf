"""The HTTP server of a role. It serves the web display and the health endpoints."""

import contextlib
import logging
from collections.abc import Callable, Iterator
from socket import AF_INET, AF_INET6, SO_REUSEADDR, SOL_SOCKET, socket
from typing import Any

import uvicorn

from rapid.base.http.connection_limits import LimitedConnection
from rapid.base.runtime.open_files import raise_file_limit
from rapid.errors import ConfigurationError

ACCEPT_BATCH_SIZE = 16
"""Number of connections accepted per iteration of the event loop.

Refusing a connection takes several iterations, during which it keeps its file descriptor. Eight times this number of
descriptors is therefore kept free. Otherwise a burst of a thousand connections would exhaust them.
"""

LISTEN_BACKLOG = 4096
"""Length of the listen backlog. It is large because all open browser tabs may reconnect at the same moment."""


WARNING_INTERVAL_S = 10.0
"""Interval within which an identical warning is logged only once [s]. Uvicorn warns of each refused connection."""


class _NoRepeatedWarnings(logging.Filter):
    def __init__(self) -> None:
        super().__init__()
        self._last_message_and_interval: tuple[object, float] = (None, 0.0)

    def filter(self, record: logging.LogRecord) -> bool:
        """Return whether to log a record."""
        previous = self._last_message_and_interval
        self._last_message_and_interval = (record.msg, record.created // WARNING_INTERVAL_S)
        return record.levelno != logging.WARNING or previous != self._last_message_and_interval


_WARNING_FILTER = _NoRepeatedWarnings()


def check_port(setting: str, host: str, port: int) -> None:
    """Check that a server can listen on a host and port.

    Raises
    ------
    ConfigurationError
        Raised, naming the setting, if another program has the port or this machine has no such address.
    """
    with socket(AF_INET6 if ":" in host else AF_INET) as test_socket:
        # Set the same option as the server, so that a connection in TIME_WAIT does not block the port.
        test_socket.setsockopt(SOL_SOCKET, SO_REUSEADDR, 1)
        try:
            test_socket.bind((host, port))
        except OSError as error:
            raise ConfigurationError(setting, f"cannot listen on {host}:{port}: {error.strerror}") from None


class HttpServer(uvicorn.Server):
    """A uvicorn server that leaves signals to the role and ignores X-Forwarded headers.

    `rapid.base.http.access` trusts a proxy by the address of the connection. By default, uvicorn would let any program
    on this machine replace that address with an X-Forwarded-For header.

    Parameters
    ----------
    ready
        Called once the server is listening.
    close
        Called before the server shuts down, to end streaming responses.
    **options
        Options of `uvicorn.Config`.
    """

    def __init__(
        self,
        app: Any,
        *,
        ready: Callable[[], None] = lambda: None,
        close: Callable[[], object] = lambda: None,
        **options: Any,
    ) -> None:
        options = {
            "backlog": ACCEPT_BATCH_SIZE,
            "limit_concurrency": max(raise_file_limit() - 8 * ACCEPT_BATCH_SIZE, 4 * ACCEPT_BATCH_SIZE),
        } | options
        options |= {"http": LimitedConnection, "ws": "none"}
        super().__init__(uvicorn.Config(app, access_log=False, server_header=False, proxy_headers=False, **options))
        logging.getLogger("uvicorn.error").addFilter(_WARNING_FILTER)
        self._on_ready = ready
        self._before_shutdown = close

    async def startup(self, sockets: list[socket] | None = None) -> None:
        """Start the server, then call the ``ready`` callback."""
        await super().startup(sockets=sockets)
        if self.started:
            # asyncio uses one number for both the accept batch and the listen backlog, so enlarge the backlog here.
            # If it overflows, the kernel drops connection attempts, and clients repeat them only seconds later.
            for listener in (server_socket for server in self.servers for server_socket in server.sockets):
                with listener.dup() as duplicate:
                    duplicate.listen(LISTEN_BACKLOG)
            self._on_ready()

    async def shutdown(self, sockets: list[socket] | None = None) -> None:
        """End streaming responses, then stop the server."""
        self._before_shutdown()
        await super().shutdown(sockets=sockets)

    @contextlib.contextmanager
    def capture_signals(self) -> Iterator[None]:
        """Install no signal handlers, because the role has its own."""
        yield
