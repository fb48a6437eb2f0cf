"""Open the database of the results store, with its tables at the newest revision."""

import contextlib
import os
import shutil
import socket
import sqlite3
import tempfile
import weakref
from collections.abc import Callable
from importlib.util import find_spec
from pathlib import Path
from typing import Any
from weakref import WeakKeyDictionary

import sqlalchemy as sa
import structlog
from sqlalchemy.exc import SQLAlchemyError

from rapid.base.runtime.rotated_logins import renew_login
from rapid.errors import ConfigurationError, Store, StoreError
from rapid.stores.results.connection_timeouts import LIBPQ_TIMEOUTS
from rapid.stores.results.location import copy_database, find_database, find_read_only_database
from rapid.stores.results.migrations import NEWEST_REVISION
from rapid.stores.results.migrations.progress import read_revision
from rapid.stores.results.migrations.upgrade import upgrade
from rapid.stores.results.network_folder import find_network_type
from rapid.stores.results.sessions import name_session
from rapid.stores.results.sql import serialise_json

log = structlog.get_logger()

BUSY_TIMEOUT_S = 30.0
"""Maximum time for which a writer waits for another one before it raises an error."""

MAX_COPIED_BYTES = 2**30
"""Size up to which an older SQLite file is read through a migrated copy. A larger one would fill the temporary folder."""

NEEDS_MIGRATION = (
    "the results store is that of an earlier version, and has not been changed; stop its roles and run `rapid migrate`"
)

READ_ONLY_STATE = "25006"

POOLER_VARIABLE = "RAPID_POOLER_HOST"

_URL_BY_DIALECT: WeakKeyDictionary[Any, str] = WeakKeyDictionary()
"""The URLs of the results stores. A listener of their own would come too late, after that of all engines has connected."""


def open_engine(url: str) -> sa.Engine:
    """Return an engine for a URL; see `rapid.stores.results.store.open_results`."""
    if url == ":memory:":
        url = "sqlite://"  # SQLite's own name for a store in memory, not that of a file
    if (file := find_read_only_database(url)) is not None:
        engine = _create_engine(url)
        if _is_up_to_date(engine):
            return engine
        engine.dispose()
        return _open_upgraded_copy(file)

    engine = _create_engine(url)
    if not _is_older(engine):
        _migrate(engine)  # This creates the tables of an empty database, and refuses a newer one.
        return engine
    engine.dispose()
    file = find_database(url)
    if file is None or file.stat().st_size > MAX_COPIED_BYTES:
        raise ConfigurationError("results_url", NEEDS_MIGRATION)
    copy = _open_upgraded_copy(file)
    sa.event.listen(copy, "handle_error", _advise_migration)
    return copy


def migrate_store(url: str) -> None:
    """Migrate the results store if an earlier version has written it. Only an upgrade may call this.

    An SQLite file is first copied to ``NAME.REVISION.backup``. A read-only one stays as it is.
    """
    if find_read_only_database(url) is None and needs_migration(url):
        engine = _create_engine(url)
        _migrate(engine)
        engine.dispose()


def take_store_back(url: str, release: str, *, report: Callable[[str], None], dry_run: bool = False) -> None:
    """Report what is lost if the results store goes back to the schema of an earlier release, and take it there."""
    from rapid.stores.results.migrations.downgrade import downgrade, list_losses  # It imports Alembic, which is slow.

    engine = _create_engine(url)
    try:
        for loss in list_losses(engine, release):
            report(loss)
        if not dry_run:
            downgrade(engine, release, report=report)
    except (SQLAlchemyError, sqlite3.Error, OSError) as error:
        advice = "; stop all roles first" if getattr(error, "sqlite_errorcode", None) == sqlite3.SQLITE_BUSY else ""
        raise StoreError(f"results store {engine.url!r}: {error}{advice}", store=Store.RESULTS) from error
    finally:
        engine.dispose()


def needs_migration(url: str) -> bool:
    """Return whether a database has the tables of an older version, without changing them; raises `StoreError`."""
    return (read_store_revision(url) or NEWEST_REVISION) < NEWEST_REVISION


def read_store_revision(url: str) -> str | None:
    """Return the revision of a database without changing it; None if it has no tables. Raises `StoreError`."""
    engine = _create_engine(url)
    revision = _read_revision(engine)
    engine.dispose()
    return revision


def _is_older(engine: sa.Engine) -> bool:
    return (_read_revision(engine) or NEWEST_REVISION) < NEWEST_REVISION


def _read_revision(engine: sa.Engine) -> str | None:
    try:
        with engine.connect() as connection:
            revision = read_revision(connection)
    except (SQLAlchemyError, OSError) as error:
        engine.dispose()
        raise StoreError(f"results store {engine.url!r}: {error}", store=Store.RESULTS) from error
    return revision


def _is_up_to_date(engine: sa.Engine) -> bool:
    """Return whether a database can be read as it is. SQLite cannot if it may not create its files beside it."""
    with contextlib.suppress(SQLAlchemyError), engine.connect() as connection:
        return read_revision(connection) == NEWEST_REVISION
    return False


def _open_upgraded_copy(file: Path) -> sa.Engine:
    """Return an engine for a temporary copy of a file. It refuses writes, which would be lost."""
    folder = Path(tempfile.mkdtemp(prefix="rapid-results-"))
    engine = _create_engine(str(folder / file.name))
    weakref.finalize(engine, shutil.rmtree, folder, ignore_errors=True)
    copy_database(file, folder)
    _migrate(engine, saves_copy=False)
    engine.dispose()
    sa.event.listen(engine, "connect", lambda connection, _record: connection.execute("PRAGMA query_only=ON"))
    return engine


def _advise_migration(context: sa.engine.ExceptionContext) -> None:
    if getattr(context.original_exception, "sqlite_errorcode", None) == sqlite3.SQLITE_READONLY:
        raise ConfigurationError("results_url", NEEDS_MIGRATION)


def _migrate(engine: sa.Engine, *, saves_copy: bool = True) -> None:
    try:
        upgrade(engine, saves_copy=saves_copy)
    except (SQLAlchemyError, sqlite3.Error, OSError) as error:
        engine.dispose()
        raise StoreError(f"results store {engine.url!r}: {error}", store=Store.RESULTS) from error
    except ConfigurationError:
        engine.dispose()
        raise


def _create_engine(url: str) -> sa.Engine:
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
            folder = Path(parsed.database.removeprefix("file:")).parent
            folder.mkdir(mode=0o700, parents=True, exist_ok=True)  # The store has observers' notes.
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
    parameters = parameters | {"application_name": name_session(parameters.get("application_name"))}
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
