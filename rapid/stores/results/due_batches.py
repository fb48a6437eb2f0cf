"""The work that batches still need, whatever the job queue knows of it.

A summary is due from the transaction that stores a later result. A job that has ended without its raw is due when that
raw returns. The exposures of an exclusion are due when it is undone.
"""

from collections.abc import Collection, Sequence
from typing import Any

import sqlalchemy as sa
from sqlalchemy import BigInteger, Column, DateTime, Integer, String, UniqueConstraint

from rapid.stores.results.models import DetectorResult, ExposureSummary
from rapid.stores.results.schema import BATCH_COLUMNS, camera_table, exposure_summary
from rapid.stores.results.sql import SqlStore, match_record


def _make_batch_columns() -> list[Column[Any]]:
    names = [Column(name, String(64), nullable=False) for name in ("run", "pipeline")]
    return [Column("exposure", BigInteger, nullable=False), *names]


due_summary = camera_table("due_summary", *_make_batch_columns(), sqlite_autoincrement=True)
missed_job = camera_table(
    "missed_job",
    *_make_batch_columns(),
    Column("detector", Integer, nullable=False),
    Column("raw_uri", String(4200), nullable=False),
    UniqueConstraint(*BATCH_COLUMNS, "detector", name="uq_missed_job"),
)
undone_exclusion = camera_table(
    "undone_exclusion", Column("detector", Integer, nullable=False), Column("valid_from", DateTime, nullable=False)
)

_SUMMARY_COLUMNS = [exposure_summary.c[name] for name in BATCH_COLUMNS]
_MARK_IF_SUMMARISED = due_summary.insert().from_select(
    BATCH_COLUMNS,
    sa.select(*_SUMMARY_COLUMNS)
    .where(*(column == sa.bindparam(f"of_{column.name}") for column in _SUMMARY_COLUMNS))
    .limit(1),
)


def mark_summary_due(connection: sa.Connection, result: DetectorResult) -> None:
    """Record that a result is newer than the summary of its batch, if there is one."""
    connection.execute(_MARK_IF_SUMMARISED, {f"of_{name}": getattr(result, name) for name in BATCH_COLUMNS})


class DueBatchStore(SqlStore):
    """Reads and clears the marks. Each is a row with an ``id`` and the columns that identify its work."""

    def list_summaries(self, camera: str) -> Sequence[Any]:
        """Return the marks of a camera's due summaries."""
        return self._fetch(sa.select(due_summary).filter_by(camera=camera))

    def list_marks_of(self, summary: ExposureSummary) -> list[int]:
        """Return the ids of the marks of one batch. A summary of the results that are read afterwards clears them."""
        statement = sa.select(due_summary.c.id).where(match_record(due_summary, summary, BATCH_COLUMNS))
        return [row.id for row in self._fetch(statement)]

    def clear(self, table: sa.Table, mark_ids: Collection[int]) -> None:
        """Delete marks of one of this module's tables."""
        if mark_ids:
            self._change(table.delete().where(table.c.id.in_(mark_ids)))

    def put_missed_job(self, **columns: Any) -> None:
        """Record that a job has ended without its raw."""
        self._upsert(missed_job, [columns], (*BATCH_COLUMNS, "detector"))

    def list_missed_jobs(self, camera: str, **columns: Any) -> Sequence[Any]:
        """Return the marks of the jobs that have ended without their raws, newest exposure first."""
        statement = sa.select(missed_job).filter_by(camera=camera, **columns)
        return self._fetch(statement.order_by(missed_job.c.exposure.desc()))

    def list_undone_exclusions(self, camera: str) -> Sequence[Any]:
        """Return the marks of the exclusions that were undone, and may still apply to stored results."""
        return self._fetch(sa.select(undone_exclusion).filter_by(camera=camera))
