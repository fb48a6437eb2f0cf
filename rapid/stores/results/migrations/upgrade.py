"""Bring a database to the newest revision, in transactions of which each leaves a state that can be resumed.

If several roles start together, they take turns, and none goes on before the last revision is finished. If a table is in
use for long, as during a backup, a migration releases its locks and tries again.
"""

import contextlib
import random
import shutil
import sqlite3
import threading
import time
from pathlib import Path
from typing import TYPE_CHECKING

import sqlalchemy as sa
import structlog
from sqlalchemy.exc import DBAPIError

from rapid import __version__
from rapid.errors import ConfigurationError
from rapid.stores.results.migrations import METADATA, NEWEST_REVISION, OLDEST_REVISION
from rapid.stores.results.migrations.progress import (
    MigrationProgress,
    UnfinishedError,
    progress_table,
    read_progress,
    read_revision,
    version_table,
)
from rapid.stores.results.sessions import list_other_versions

if TYPE_CHECKING:
    from alembic.config import Config

log = structlog.get_logger()

STALL_TIMEOUT_S = 30.0
"""Time without any progress after which a process stops waiting for a migration."""

PAGES_PER_REPORT = 250_000
"""Number of SQLite's pages, about a gigabyte, after which the progress of a copy is logged."""

RETRY_S = 0.2
"""Longest delay between two attempts to lock the database."""

MIGRATION_LOCK = 0x7261706964
"""PostgreSQL advisory lock ("rapid" in ASCII), so that roles that start together migrate one after the other."""

LOCK_MARGIN_MS = 500
"""Time by which a migration waits longer for a table than the server's ``deadlock_timeout``, which is 1 s by default.

Only after that timeout does PostgreSQL interrupt an autovacuum. Meanwhile, all other users of the table wait too.
"""

MAX_LOCK_TIMEOUT_MS = 5500
"""Limit of that wait, because a long ``deadlock_timeout`` must not stop other readers during a backup."""

LOCK_PAUSE_S = 4.0
"""Time for which no role tries to migrate after that timeout."""

LOCK_CONFLICT_STATES = frozenset({"55P03", "40P01"})
"""The SQLSTATEs of a lock's timeout and of a deadlock."""

DROPPED_TABLE_STATE = "42P01"
"""The SQLSTATE with which the progress cannot be read if another process has just finished the migration."""

READ_ONLY_STATES = frozenset({"25006", "42501"})
"""The SQLSTATEs of a read-only server and of a missing privilege."""

_alembic_lock = threading.Lock()
"""Alembic keeps the running migration in global variables."""


class InUseError(Exception):
    """Programs that may be roles of another version are connected to the database."""


def upgrade(engine: sa.Engine, *, saves_copy: bool = True) -> None:
    """Create the tables of an empty database, or migrate those of an older one.

    Parameters
    ----------
    saves_copy
        Whether to copy an SQLite file first, to ``NAME.REVISION.backup``.

    Raises
    ------
    ConfigurationError
        Raised if the database is newer than this software, or is older and cannot be written.
    TimeoutError
        Raised if it stays in use by another program.
    """
    seen, users, deadline_s = None, "", time.monotonic() + STALL_TIMEOUT_S
    while time.monotonic() < deadline_s:
        progress, has_worked = seen, False
        try:
            progress = read_checked_progress(engine)
            if progress.revision == NEWEST_REVISION:
                return
            if engine.dialect.name == "sqlite" and progress.revision and not progress.positions:
                claim_file(engine, progress.revision, saves_copy=saves_copy)
            has_worked = _take_turn(engine)
        except (DBAPIError, sqlite3.Error) as error:
            _raise_unless_busy(error, progress)
        except InUseError as error:
            users = f" ({error})"

        if has_worked or progress != seen:
            deadline_s = time.monotonic() + STALL_TIMEOUT_S
        seen = progress
        if not has_worked:
            threading.Event().wait(random.uniform(0, RETRY_S))  # noqa: S311 - it only keeps waiting roles out of step
    raise TimeoutError(
        f"it cannot be upgraded while another program uses it{users}: "
        "stop the roles of the earlier version, or let a backup end"
    )


def read_checked_progress(engine: sa.Engine) -> MigrationProgress:
    """Return how far a database has been migrated; raises `ConfigurationError` if this version cannot migrate it."""
    with engine.connect() as connection:
        revision = read_revision(connection)
        if revision is None or revision == NEWEST_REVISION:
            return MigrationProgress(revision)
        if revision > NEWEST_REVISION:
            raise ConfigurationError(
                "results_url",
                f"a newer version has upgraded the database to revision {revision}, and version {__version__} knows "
                f"only {NEWEST_REVISION}; install that version, or restore the backup from before the upgrade",
            )
        if revision < OLDEST_REVISION:
            raise ConfigurationError(
                "results_url", f"the database is at revision {revision}, which no release has used"
            )
        return read_progress(connection)


def _raise_unless_busy(error: DBAPIError | sqlite3.Error, progress: MigrationProgress | None) -> None:
    """Raise an error again, unless another attempt can succeed."""
    cause = error.orig if isinstance(error, DBAPIError) else error
    code = getattr(cause, "sqlite_errorcode", 0) & 0xFF  # The higher bits give details.
    state = _get_sqlstate(cause)
    if state in READ_ONLY_STATES and progress is not None and progress.revision is not None:
        raise ConfigurationError(
            "results_url",
            f"the database is at revision {progress.revision}, and this account cannot upgrade it to {NEWEST_REVISION}; "
            "run `rapid migrate` with an account that may change its tables",
        ) from error
    has_finished = "migration_progress" in str(cause) and (state == DROPPED_TABLE_STATE or code == sqlite3.SQLITE_ERROR)
    if code not in {sqlite3.SQLITE_BUSY, sqlite3.SQLITE_LOCKED} and not has_finished:
        raise error


def _get_sqlstate(error: BaseException | None) -> str | None:
    return getattr(error, "sqlstate", None) or getattr(error, "pgcode", None)


def claim_file(engine: sa.Engine, revision: str, *, saves_copy: bool) -> None:
    """Make sure that no other program has an SQLite file open, and save a copy of it.

    The roles of an earlier version would go on to write their own forms, which nothing would convert any more.
    """
    engine.dispose()
    with engine.connect() as connection:
        file = Path(connection.exec_driver_sql("PRAGMA database_list").one().file)
    engine.dispose()

    with contextlib.closing(sqlite3.connect(file, timeout=0, isolation_level=None)) as source:
        source.executescript("PRAGMA locking_mode=EXCLUSIVE; BEGIN EXCLUSIVE; COMMIT")  # The lock stays until the end.
        if saves_copy and source.execute("SELECT version_num FROM alembic_version").fetchone() == (revision,):
            _save_copy(source, file, file.with_name(f"{file.name}.{revision}.backup"))


def _save_copy(source: sqlite3.Connection, file: Path, copy: Path) -> None:
    def report(_status: int, n_left: int, n_pages: int) -> None:
        if n_left:
            log.info("saving a copy of the results store", copy=str(copy), done=f"{1 - n_left / n_pages:.0%}")

    unfinished = copy.with_name(f".{copy.name}")
    try:
        unfinished.write_bytes(b"")
        shutil.copymode(file, unfinished)
        with contextlib.closing(sqlite3.connect(unfinished)) as target:
            source.backup(target, pages=PAGES_PER_REPORT, progress=report)
        unfinished.replace(copy)
    except (OSError, sqlite3.Error) as error:
        raise OSError(f"it was not upgraded, because its copy {copy} could not be saved: {error}") from error
    finally:
        unfinished.unlink(missing_ok=True)


def _take_turn(engine: sa.Engine) -> bool:
    """Do one transaction of the migration. Return False if another process has the database or one of its tables."""
    with engine.begin() as connection:
        if engine.dialect.name == "postgresql":
            return _take_postgresql_turn(connection)
        connection.exec_driver_sql("BEGIN IMMEDIATE")  # The check and the migration must be one transaction.
        _advance(connection)
    return True


def _take_postgresql_turn(connection: sa.Connection) -> bool:
    # Roles that waited for this lock would occupy all connections of a pooler.
    if not connection.scalar(sa.select(sa.func.pg_try_advisory_xact_lock(MIGRATION_LOCK))):
        return False
    if read_revision(connection) not in {None, NEWEST_REVISION} and (sessions := list_other_versions(connection)):
        raise InUseError(", ".join(sessions))

    deadlock_timeout_ms = connection.scalar(sa.text("SELECT setting FROM pg_settings WHERE name = 'deadlock_timeout'"))
    lock_timeout_ms = min(int(deadlock_timeout_ms) + LOCK_MARGIN_MS, MAX_LOCK_TIMEOUT_MS)
    connection.exec_driver_sql(f"SET LOCAL lock_timeout = {lock_timeout_ms}")
    try:
        with connection.begin_nested():
            _advance(connection)
    except DBAPIError as error:
        if _get_sqlstate(error.orig) not in LOCK_CONFLICT_STATES:
            raise
        # The tables are free again. The advisory lock is kept, or many starting roles would block them in turn.
        threading.Event().wait(LOCK_PAUSE_S)
        return False
    return True


def _advance(connection: sa.Connection) -> None:
    """Create the tables, or apply revisions until one of them has used up the transaction."""
    revision = read_revision(connection)
    if revision is None:
        METADATA.create_all(connection)
        version_table.create(connection, checkfirst=True)
        connection.execute(version_table.insert().values(version_num=NEWEST_REVISION))
    elif revision < NEWEST_REVISION:  # No other role has finished it meanwhile.
        from alembic import command  # The import takes half a second.

        with _alembic_lock, contextlib.suppress(UnfinishedError):
            command.upgrade(configure_alembic(connection), NEWEST_REVISION)
            progress_table.drop(connection, checkfirst=True)  # An interrupted way back may have left it.


def configure_alembic(connection: sa.Connection | None) -> "Config":
    """Return the configuration with which Alembic finds the revisions, and applies them in a connection's transaction."""
    from alembic.config import Config

    config = Config(attributes={"connection": connection})
    config.set_main_option("script_location", __package__ + ":")
    return config
