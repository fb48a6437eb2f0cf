"""Abort statements on an unresponsive PostgreSQL server, so that a retry can reach the server that has replaced it.

TCP keepalives (`LIBPQ_TIMEOUTS`) detect a server whose machine has died. A frozen server, however, keeps its connections
alive and never responds, so its statements look like slow ones. During a slow statement, a new connection therefore asks
for the server's start time. If there is no response, or if another server responds, the waiting connections are shut down,
which ends their statements with the usual error of a lost connection.

A busy server is not unresponsive. It may refuse the new connection, and its pooler may keep the question in a queue.
"""

import contextlib
import os
import socket
import threading
import time
from collections.abc import Callable, Generator
from functools import cache
from operator import attrgetter
from typing import Any, Self

import psycopg
import structlog
from psycopg import pq
from psycopg.conninfo import make_conninfo

from rapid.stores.results.connection_timeouts import LIBPQ_TIMEOUTS

log = structlog.get_logger()

SLOW_STATEMENT_S = 3.0
"""Duration of a statement after which its server is probed."""

POOLER_QUEUE_TIMEOUT_S = 120.0
"""Maximum wait for the first answer on a connection. It is PgBouncer's default for ``query_wait_timeout``."""


class WatchdogConnection(psycopg.Connection[Any]):
    """A connection that stops waiting if its server is unresponsive."""

    server: tuple[str, object] | None = None
    """Address and start time of its server."""

    @classmethod
    def open(cls, *arguments: Any, **parameters: Any) -> Self:
        """Connect as `psycopg.connect` does, with timeouts unless the parameters have their own."""
        connection = cls.connect(*arguments, **(LIBPQ_TIMEOUTS | parameters))
        try:
            address = make_conninfo(connection.info.dsn, password=connection.info.password or None)
            connection.server = address, _query_start_time(connection)
        except BaseException:
            connection.close()
            raise
        return connection

    def wait(self, gen: Generator[Any, Any, Any], *arguments: Any, **options: Any) -> Any:
        """Wait for a response."""
        with _watchdog.waiting(self):
            return super().wait(gen, *arguments, **options)


def open_psycopg2(driver: Any, *arguments: Any, **parameters: Any) -> Any:
    """Connect with the module ``psycopg2``, which a site's Butler may use, under the same watchdog."""
    connection_class, cursor_class = _make_psycopg2_classes(driver)
    factories = {"connection_factory": connection_class, "cursor_factory": cursor_class}
    connection = driver.connect(*arguments, **(LIBPQ_TIMEOUTS | parameters | factories))
    try:
        address = make_conninfo(**connection.info.dsn_parameters, password=connection.info.password or None)
        connection.server = address, _query_start_time(connection)
    except BaseException:
        connection.close()
        raise
    return connection


@cache
def _make_psycopg2_classes(driver: Any) -> tuple[type, type]:
    """Return subclasses of the driver's connection and cursor. It has no single method that waits, so each is wrapped."""

    def subclass(base: type, names: str, get_connection: Callable[[Any], Any]) -> type:
        def watch(method: Callable[..., Any]) -> Callable[..., Any]:
            def call(self: Any, *arguments: Any, **options: Any) -> Any:
                with _watchdog.waiting(get_connection(self)):
                    return method(self, *arguments, **options)

            return call

        return type(
            base.__name__, (base,), {"server": None} | {name: watch(getattr(base, name)) for name in names.split()}
        )

    return (
        subclass(driver.extensions.connection, "commit rollback", lambda connection: connection),
        subclass(driver.extensions.cursor, "execute executemany fetchone fetchmany fetchall", attrgetter("connection")),
    )


class _Watchdog:
    """The waiting connections of this process, and the thread that checks their servers."""

    def __init__(self) -> None:
        self._waiting_since: dict[WatchdogConnection, float] = {}
        self._lock = threading.Lock()
        self._thread: threading.Thread | None = None

    @contextlib.contextmanager
    def waiting(self, connection: WatchdogConnection) -> Generator[None]:
        with self._lock:
            self._waiting_since[connection] = time.monotonic()
            if self._thread is None or not self._thread.is_alive():
                self._thread = threading.Thread(target=self._check_servers, name="silent-server", daemon=True)
                self._thread.start()
        try:
            yield
        finally:
            with self._lock:
                self._waiting_since.pop(connection, None)

    def _check_servers(self) -> None:
        timer = threading.Event()
        while not timer.wait(1.0):
            with self._lock:
                cutoff = time.monotonic() - SLOW_STATEMENT_S
                servers = {
                    waiting_connection.server
                    for waiting_connection, since in self._waiting_since.items()
                    if waiting_connection.server and since < cutoff
                }
            for server in servers:
                if not _is_responding(*server):
                    log.error("a PostgreSQL server is not responding, so its connections are closed")
                    with self._lock:
                        for connection in self._waiting_since:
                            if connection.server == server:
                                _shut_down(connection)


def _shut_down(connection: psycopg.Connection[Any]) -> None:
    with contextlib.suppress(OSError, psycopg.Error), socket.socket(fileno=os.dup(connection.fileno())) as duplicate:
        duplicate.shutdown(socket.SHUT_RDWR)


def _query_start_time(connection: psycopg.Connection[Any]) -> object:
    """Return when the server started.

    A frozen server accepts no connection, but a pooler in front of it does. Its clients cannot tell that from a queue,
    until they have waited for longer than the pooler lets anybody queue.
    """
    timeout = threading.Timer(POOLER_QUEUE_TIMEOUT_S, _shut_down, (connection,))
    timeout.daemon = True
    timeout.start()
    try:
        cursor = connection.cursor()
        cursor.execute("SELECT pg_postmaster_start_time()")
        started = cursor.fetchone()
        connection.rollback()
    finally:
        timeout.cancel()
    return started


def _is_responding(address: str, start_time: object) -> bool:
    """Return whether the same server answers a new connection. After a failover, the address leads to another one."""
    try:
        connection = psycopg.connect(address)
    except psycopg.errors.ConnectionTimeout:
        return False
    except psycopg.Error:  # A server that has no connection left says so.
        return pq.PGconn.ping(address.encode()) == pq.Ping.OK

    try:
        with contextlib.closing(connection):
            return _query_start_time(connection) == start_time
    except psycopg.Error:
        return False


_watchdog = _Watchdog()
