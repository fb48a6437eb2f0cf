"""Open the database of the results store, with its tables at the newest migration.

If several roles start together, one of them migrates the database while the others wait.
"""

import sqlite3
import threading
import time
from collections.abc import Callable
from importlib.util import find_spec
from pathlib import Path
from typing import Any

import sqlalchemy as sa
import structlog
from sqlalchemy.exc import DBAPIError, SQLAlchemyError

from rapid.errors import ConfigurationError, StoreError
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
        limit_postgresql_waits(engine)
    except (SQLAlchemyError, ModuleNotFoundError) as error:
        # Leave out the URL: it may contain a password.
        raise ConfigurationError("results_url", f"names no database: {error}") from error
    except OSError as error:
        raise StoreError(f"results store: {error}") from error
    if is_sqlite:
        sa.event.listen(engine, "connect", _configure_sqlite)
    try:
        _retry_busy(lambda: _migrate(engine))
    except (SQLAlchemyError, OSError) as error:
        engine.dispose()
        raise StoreError(f"results store {engine.url!r}: {error}") from error
    return engine


def limit_postgresql_waits(engine: sa.Engine | type[sa.Engine] = sa.Engine) -> None:
    """Set timeouts on the PostgreSQL connections of an engine; by default of all engines, also those of libraries."""
    if not sa.event.contains(engine, "do_connect", _connect_with_timeouts):
        sa.event.listen(engine, "do_connect", _connect_with_timeouts)


def _connect_with_timeouts(dialect: Any, _record: Any, arguments: Any, parameters: dict[str, Any]) -> Any:
    """Open a PostgreSQL connection with timeouts; None lets SQLAlchemy connect in its usual way."""
    if dialect.driver not in {"psycopg", "psycopg2"}:
        return None
    if find_spec("psycopg") is None:  # the watchdog needs it for its probes
        return dialect.connect(*arguments, **(LIBPQ_TIMEOUTS | parameters))
    from rapid.stores.results.silent_server import WatchdogConnection, open_psycopg2  # only PostgreSQL needs the driver

    if dialect.driver == "psycopg2":
        return open_psycopg2(dialect.loaded_dbapi, *arguments, **parameters)
    # Behind PgBouncer the next transaction may use another connection, which lacks our prepared statements.
    return WatchdogConnection.open(*arguments, **({"prepare_threshold": None} | parameters))


def _configure_sqlite(connection: Any, _record: Any) -> None:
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
    with engine.connect() as connection:
        revision = _read_revision(connection)
        missing_additions = find_missing_additions(connection)
    if revision == NEWEST_REVISION and not missing_additions:
        return
    if revision is not None and revision not in KNOWN_REVISIONS:
        engine.dispose()
        raise ConfigurationError("results_url", f"the database is at migration {revision}, newer than this software")
    with engine.begin() as connection:
        if engine.dialect.name == "postgresql":
            connection.execute(sa.select(sa.func.pg_advisory_xact_lock(MIGRATION_LOCK)))
        else:
            # The check and the migration must be one transaction.
            connection.exec_driver_sql("BEGIN IMMEDIATE")
        revision = _read_revision(connection)
        missing_additions = find_missing_additions(connection)
        if revision != NEWEST_REVISION or missing_additions:  # no other role has migrated it meanwhile
            migrate(connection, revision, missing_additions)


def _retry_busy(action: Callable[[], None]) -> None:
    """Repeat an action while another process switches the file to write-ahead logging."""
    deadline = time.monotonic() + BUSY_TIMEOUT_S
    timer = threading.Event()
    while True:
        try:
            action()
        except DBAPIError as error:
            code = getattr(error.orig, "sqlite_errorcode", 0) & 0xFF  # the higher bits give details
            if code not in {sqlite3.SQLITE_BUSY, sqlite3.SQLITE_LOCKED} or time.monotonic() > deadline:
                raise
            timer.wait(BUSY_RETRY_S)
        else:
            return
