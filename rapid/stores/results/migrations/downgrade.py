"""Bring a database back to the revision of an earlier release. Like an upgrade, this continues after an interruption."""

import contextlib
import inspect
from collections.abc import Callable

import sqlalchemy as sa
from alembic import command
from alembic.script import ScriptDirectory

from rapid.errors import ConfigurationError
from rapid.stores.results.migrations import RELEASE_REVISIONS
from rapid.stores.results.migrations.progress import UnfinishedError, describe_positions
from rapid.stores.results.migrations.upgrade import MIGRATION_LOCK, claim_file, configure_alembic, read_checked_progress
from rapid.stores.results.sessions import list_other_roles

LOCK_TIMEOUT_MS = 10_000
"""Time for which PostgreSQL waits for a table that is in use."""


def list_losses(engine: sa.Engine, release: str) -> list[str]:
    """Return what going back to a release loses, for each revision that it undoes."""
    target, revision = _find_revision(release), read_checked_progress(engine).revision
    if revision is None or revision <= target:
        return []
    scripts = ScriptDirectory.from_config(configure_alembic(None)).iterate_revisions(revision, target)
    return [f"Revision {script.revision}: {inspect.getdoc(script.module.downgrade)}" for script in scripts]


def downgrade(engine: sa.Engine, release: str, *, report: Callable[[str], None]) -> None:
    """Undo all revisions after that of a release. An SQLite file is first copied to ``NAME.REVISION.backup``.

    Raises
    ------
    TimeoutError, sqlite3.OperationalError
        Raised if another program uses the database.
    """
    target = _find_revision(release)
    while (progress := read_checked_progress(engine)).revision and progress.revision > target:
        with engine.connect() as connection:
            positions = list(describe_positions(connection, progress))
        report("; ".join([f"undoing revision {progress.revision}", *positions]))
        if engine.dialect.name == "sqlite":
            claim_file(engine, progress.revision, saves_copy=not progress.positions)
        with engine.begin() as connection, contextlib.suppress(UnfinishedError):
            _lock(connection)
            command.downgrade(configure_alembic(connection), target)


def _find_revision(release: str) -> str:
    if release not in RELEASE_REVISIONS:
        raise ConfigurationError("back_to", f"cannot go back to {release}, only to {', '.join(RELEASE_REVISIONS)}")
    return RELEASE_REVISIONS[release]


def _lock(connection: sa.Connection) -> None:
    if connection.dialect.name == "sqlite":
        connection.exec_driver_sql("BEGIN IMMEDIATE")
        return
    connection.exec_driver_sql(f"SET LOCAL lock_timeout = {LOCK_TIMEOUT_MS}")
    connection.execute(sa.select(sa.func.pg_advisory_xact_lock(MIGRATION_LOCK)))
    if sessions := list_other_roles(connection):
        raise TimeoutError(f"stop all roles first; it is used by {', '.join(sessions)}")
