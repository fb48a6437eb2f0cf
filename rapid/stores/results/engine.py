"""Open the database of the results store, with its tables at the newest migration.

If several roles start together, one of them migrates the database while the others wait. A migration gives way to the
roles that are running: if a table is in use for long, as during a backup, it releases its locks and tries again.
"""

import os
import socket
import sqlite3
import threading
import time
from importlib.util import find_spec
from pathlib import Path
from typing import Any
from weakref import WeakKeyDictionary

import sqlalchemy as sa
import structlog
from sqlalchemy.exc import DBAPIError, SQLAlchemyError

from rapid.base.runtime.rotated_logins import renew_login
from rapid.errors import ConfigurationError, Store, StoreError
from rapid.stores.results.connection_timeouts import LIBPQ_TIMEOUTS
from rapid.stores.results.migrations import (
    KNOWN_REVISIONS,
    NEWEST_REVISION,
    find_missing_additions,
    migrate,
    version_table,
)
from rapid.stores.results.network_folder import find_network_type
from rapid.stores.results.sql import serialise_json

log = structlog.get_logger()

BUSY_TIMEOUT_S = 30.0
"""Maximum time for which a writer waits for another one before it raises an error."""

BUSY_RETRY_S = 0.02
"""Delay between attempts to switch a file to write-ahead logging, for which SQLite itself does not wait."""

MIGRATION_LOCK = 0x7261706964
"""PostgreSQL advisory lock ("rapid" in ASCII), so that roles that start together migrate one after the other."""

MIGRATION_LOCK_MARGIN_MS = 500
"""Time by which a migration waits longer for a table than the server's ``deadlock_timeout``, which is 1 s by default.

Only after that timeout does PostgreSQL interrupt an autovacuum. Meanwhile, all other users of the table wait too.
"""

MAX_MIGRATION_LOCK_TIMEOUT_MS = 5500
"""Limit of that wait, because a long ``deadlock_timeout`` must not stop the running roles during a backup."""

MIGRATION_PAUSE_S = 4.0
"""Time for which no role tries to migrate after that timeout."""

MIGRATION_POLL_S = 0.5
"""Interval at which a role looks whether another has finished the migration."""

LOCK_CONFLICT_STATES = frozenset({"55P03", "40P01"})
"""The SQLSTATEs of a lock's timeout and of a deadlock."""

READ_ONLY_STATE = "25006"

POOLER_VARIABLE = "RAPID_POOLER_HOST"

_URL_BY_DIALECT: WeakKeyDictionary[Any, str] = WeakKeyDictionary()
"""The URLs of the results stores. A listener of their own would come too late, after that of all engines has connected."""


def open_engine(url: str) -> sa.Engine:
    """Return an engine for a URL; see `rapid.stores.results.store.open_results`."""
    if url == ":memory:":
        url = "sqlite://"  # SQLite's own name for a store in memory, not that of a file
    is_sqlite = "://" not in url or url.startswith("sqlite")
    try:
        parsed = sa.make_url(url) if "://" in url else sa.URL.create("sqlite", database=str(Path(url).absolute()))
        if "@" in (parsed.host or ""):
            raise ConfigurationError(
                "results_url", "percent-encode special characters in the password: @ as %40, / as %2F"
            )
        if parsed.drivername == "postgresql":
            parsed = parsed.set(drivername="postgresql+psycopg")
        if is_sqlite and parsed.database:
            folder = Path(parsed.database).parent
            folder.mkdir(parents=True, exist_ok=True)
            if file_system := find_network_type(folder):
                log.warning(
                    "results store is SQLite on a network file system: use it from one host only, or PostgreSQL",
                    folder=str(folder),
                    file_system=file_system,
                )
        options: dict[str, Any] = (
            {"connect_args": {"timeout": BUSY_TIMEOUT_S}} if is_sqlite else {"pool_pre_ping": True}
        )
        engine = sa.create_engine(parsed, json_serializer=serialise_json, **options)
        if not is_sqlite:
            _URL_BY_DIALECT[engine.dialect] = url
            sa.event.listen(engine, "handle_error", _drop_read_only_connections)
        limit_postgresql_waits(engine)
    except (SQLAlchemyError, ModuleNotFoundError) as error:
        # Leave out the URL: it may contain a password.
        raise ConfigurationError("results_url", f"names no database: {error}") from error
    except OSError as error:
        raise StoreError(f"results store: {error}", store=Store.RESULTS) from error
    if is_sqlite:
        sa.event.listen(engine, "connect", _configure_sqlite)
    try:
        _migrate(engine)
    except (SQLAlchemyError, OSError) as error:
        engine.dispose()
        raise StoreError(f"results store {engine.url!r}: {error}", store=Store.RESULTS) from error
    return engine


def _use_present_login(url: str, parameters: dict[str, Any]) -> None:
    current = sa.make_url(renew_login(url, "RAPID_RESULTS_URL_FILE"))
    if current.password:
        parameters.update(user=current.username, password=current.password)


def _drop_read_only_connections(context: sa.engine.ExceptionContext) -> None:
    """Discard the pool if the server has become a standby, because its address may lead to the new primary by now."""
    if getattr(context.original_exception, "sqlstate", None) == READ_ONLY_STATE:
        context.is_disconnect = True


def limit_postgresql_waits(engine: sa.Engine | type[sa.Engine] = sa.Engine) -> None:
    """Set timeouts on the PostgreSQL connections of an engine; by default of all engines, also those of libraries."""
    if not sa.event.contains(engine, "do_connect", _connect_with_timeouts):
        sa.event.listen(engine, "do_connect", _connect_with_timeouts)


def _connect_with_timeouts(dialect: Any, _record: Any, arguments: Any, parameters: dict[str, Any]) -> Any:
    """Open a PostgreSQL connection with timeouts; None lets SQLAlchemy connect in its usual way."""
    if url := _URL_BY_DIALECT.get(dialect):
        _use_present_login(url, parameters)
    if dialect.driver not in {"psycopg", "psycopg2"}:
        return None
    if pooler := os.environ.get(POOLER_VARIABLE):
        try:
            parameters = _route_to_pooler(parameters, pooler)
        except (OSError, UnicodeError) as error:
            raise dialect.loaded_dbapi.OperationalError(f"cannot find the pooler {pooler}: {error}") from error

    if find_spec("psycopg") is None:  # the watchdog needs it for its probes
        return dialect.connect(*arguments, **(LIBPQ_TIMEOUTS | parameters))
    from rapid.stores.results.silent_server import WatchdogConnection, open_psycopg2  # only PostgreSQL needs the driver

    if dialect.driver == "psycopg2":
        return open_psycopg2(dialect.loaded_dbapi, *arguments, **parameters)
    # Behind PgBouncer the next transaction may use another connection, which lacks our prepared statements.
    return WatchdogConnection.open(*arguments, **({"prepare_threshold": None} | parameters))


def _route_to_pooler(parameters: dict[str, Any], pooler: str) -> dict[str, Any]:
    """Return libpq's parameters with a pooler's present addresses. The host stays, because it selects the password."""
    addresses = [str(entry[4][0]) for entry in socket.getaddrinfo(pooler, None, type=socket.SOCK_STREAM)]
    routed = parameters | {"hostaddr": ",".join(addresses)}
    for name in parameters.keys() & {"host", "port"}:  # libpq needs one for each address.
        first = str(parameters[name]).partition(",")[0]
        routed[name] = ",".join([first] * len(addresses))
    return routed


def _configure_sqlite(connection: Any, _record: Any) -> None:
    # SQLite does not notice damage inside a text. By default, one invalid byte would fail every query that meets its row,
    # as in an outage. Once it is replaced, the reader finds that one document damaged, and goes on with the others.
    connection.text_factory = lambda data: data.decode(errors="replace")
    cursor = connection.cursor()
    for pragma in (f"busy_timeout={int(BUSY_TIMEOUT_S * 1000)}", "journal_mode=WAL", "synchronous=NORMAL"):
        cursor.execute(f"PRAGMA {pragma}")
    cursor.close()


def _read_revision(connection: sa.Connection) -> str | None:
    """Return the database's schema revision; None if it has no tables yet."""
    # Check for the table first: once it exists, no other role removes it.
    if not sa.inspect(connection).has_table(version_table.name):
        return None
    return connection.execute(sa.select(version_table.c.version_num)).scalar()


def _migrate(engine: sa.Engine) -> None:
    """Migrate a database if it needs that. Raise `TimeoutError` if it stays in use for `BUSY_TIMEOUT_S`."""
    deadline_s = time.monotonic() + BUSY_TIMEOUT_S
    timer = threading.Event()
    while time.monotonic() < deadline_s:
        try:
            if _try_migration(engine):
                return
            timer.wait(MIGRATION_POLL_S)
        except DBAPIError as error:
            code = getattr(error.orig, "sqlite_errorcode", 0) & 0xFF  # the higher bits give details
            if code not in {sqlite3.SQLITE_BUSY, sqlite3.SQLITE_LOCKED}:
                raise
            timer.wait(BUSY_RETRY_S)
    raise TimeoutError("the database is locked, perhaps by a backup, so its tables cannot be upgraded yet")


def _try_migration(engine: sa.Engine) -> bool:
    """Return whether the database is at the newest migration now."""
    with engine.connect() as connection:
        revision = _read_revision(connection)
        missing_additions = find_missing_additions(connection)
    if revision == NEWEST_REVISION and not missing_additions:
        return True
    if revision is not None and revision not in KNOWN_REVISIONS:
        engine.dispose()
        raise ConfigurationError("results_url", f"the database is at migration {revision}, newer than this software")

    with engine.begin() as connection:
        if engine.dialect.name == "postgresql":
            return _try_postgresql_migration(connection)
        connection.exec_driver_sql("BEGIN IMMEDIATE")  # The check and the migration must be one transaction.
        _apply_missing_migrations(connection)
    return True


def _try_postgresql_migration(connection: sa.Connection) -> bool:
    # Roles that waited for this lock would occupy all connections of a pooler.
    if not connection.scalar(sa.select(sa.func.pg_try_advisory_xact_lock(MIGRATION_LOCK))):
        return False

    deadlock_timeout_ms = connection.scalar(sa.text("SELECT setting FROM pg_settings WHERE name = 'deadlock_timeout'"))
    lock_timeout_ms = min(int(deadlock_timeout_ms) + MIGRATION_LOCK_MARGIN_MS, MAX_MIGRATION_LOCK_TIMEOUT_MS)
    connection.exec_driver_sql(f"SET LOCAL lock_timeout = {lock_timeout_ms}")
    try:
        with connection.begin_nested():
            _apply_missing_migrations(connection)
    except DBAPIError as error:
        state = getattr(error.orig, "sqlstate", None) or getattr(error.orig, "pgcode", None)
        if state not in LOCK_CONFLICT_STATES:
            raise
        # The tables are free again. The advisory lock is kept, or many starting roles would block them in turn.
        threading.Event().wait(MIGRATION_PAUSE_S)
        return False
    return True


def _apply_missing_migrations(connection: sa.Connection) -> None:
    revision = _read_revision(connection)
    missing_additions = find_missing_additions(connection)
    if revision != NEWEST_REVISION or missing_additions:  # no other role has migrated it meanwhile
        migrate(connection, revision, missing_additions)
