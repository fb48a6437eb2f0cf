"""The marks of the batches that may need work again, whatever the job queue knows of them.

Whatever changes an input adds a mark in its own transaction. The leading head compares the wanted inputs of a marked
batch with the stored ones, and deletes the marks only once they agree (`rapid.head.due`).
"""

from collections.abc import Collection, Iterable, Mapping
from enum import StrEnum
from typing import Any, NamedTuple

import sqlalchemy as sa
from sqlalchemy import JSON, BigInteger, Column, Index, Integer, String

from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.stores.results import schema
from rapid.stores.results.models import IMPORTED_PIPELINE, DetectorResult, ExposureSummary
from rapid.stores.results.schema import BATCH_COLUMNS, camera_table
from rapid.stores.results.sql import SqlStore, match_record

PROMPT = "prompt"


class DueReason(StrEnum):
    """Why a mark was made."""

    CALIBS = "calibs"
    """A calib of its night has changed, which may serve that night, a few earlier ones and all later ones."""
    EXCLUSIONS = "exclusions"
    """An exclusion has changed, which may cover its night and all later ones."""
    NIGHT = "night"
    """The batches of one night have yet to get their marks."""
    INPUTS = "inputs"
    """An input of a batch may have changed."""
    SUMMARY = "summary"
    """A batch has a new summary. Its jobs may have begun before an input changed, and other batches may read it."""
    RESULT = "result"
    """A batch has a result that is newer than its summary."""
    REPEAT = "repeat"
    """A job must run again, although its recorded inputs may be the same."""
    MISSING_RAW = "missing_raw"
    """A job has ended without its raw. It is not due until that returns."""
    TRIED = "tried"
    """The differences for which a batch was last enqueued. They are not due again."""


DORMANT_REASONS = frozenset({DueReason.MISSING_RAW, DueReason.TRIED})
"""The reasons of the marks that are not due."""

job_due = camera_table(
    "job_due",
    Column("reason", String(16), nullable=False),
    Column("day_obs", Integer, nullable=False),
    Column("run", String(64), nullable=False),
    Column("exposure", BigInteger, nullable=True),  # Null if the mark is for whole nights, as is the pipeline.
    Column("pipeline", String(64), nullable=True),
    Column("detector", Integer, nullable=True),
    Column("details", JSON, nullable=True),
    Index("ix_job_due_reason", "camera", "reason"),
    Index("ix_job_due_batch", "camera", "exposure"),
    sqlite_autoincrement=True,  # The ids tell marks apart, and must not be used again.
)

_DUE = job_due.c
_SUMMARY = schema.exposure_summary.c
_ADD_MARK = job_due.insert()
_MARK_COLUMNS = (*BATCH_COLUMNS, "day_obs", "reason")
_MARK_IF_SUMMARISED = _ADD_MARK.from_select(
    _MARK_COLUMNS,
    sa.select(*(_SUMMARY[name] for name in _MARK_COLUMNS[:-1]), sa.literal(DueReason.RESULT.value))
    .where(*(_SUMMARY[name] == sa.bindparam(f"of_{name}") for name in BATCH_COLUMNS))
    .limit(1),
)
_IS_DUE = _DUE.reason.in_(sorted(reason.value for reason in set(DueReason) - DORMANT_REASONS))
_DUE_MARKS = sa.select(job_due).where(_DUE.camera == sa.bindparam("camera"), _IS_DUE).order_by(_DUE.id)


class DueMark(NamedTuple):
    """A row of ``job_due``. A mark for whole nights has the exposure 0."""

    id: int
    reason: DueReason
    day_obs: int
    run: str
    exposure: int
    pipeline: str
    detector: int | None
    details: Mapping[str, Any]


def make_mark(
    camera: str,
    reason: DueReason,
    *,
    run: str,
    exposure: int,
    pipeline: str,
    detector: int | None = None,
    **details: Any,
) -> dict[str, Any]:
    """Return the row of a mark for a batch, or for one of its jobs."""
    batch = {"camera": camera, "run": run, "exposure": exposure, "pipeline": pipeline, "detector": detector}
    return batch | {"reason": reason.value, "day_obs": exposure_id_to_day_obs(exposure), "details": details}


def mark_result(connection: sa.Connection, result: DetectorResult) -> None:
    """Record that a result is newer than the summary of its batch, if there is one."""
    connection.execute(_MARK_IF_SUMMARISED, {f"of_{name}": getattr(result, name) for name in BATCH_COLUMNS})


def mark_new_summary(connection: sa.Connection, summary: ExposureSummary) -> None:
    """Record that a batch has a new summary. Imported measurements have no jobs."""
    if summary.pipeline != IMPORTED_PIPELINE:
        row = {name: getattr(summary, name) for name in _MARK_COLUMNS[:-1]}
        connection.execute(_ADD_MARK, row | {"reason": DueReason.SUMMARY.value})


def mark_nights(connection: sa.Connection, camera: str, reason: DueReason, day_obs: int) -> None:
    """Record that a calib or an exclusion has changed, from a night on."""
    connection.execute(_ADD_MARK, {"camera": camera, "run": PROMPT, "reason": reason.value, "day_obs": day_obs})


def mark_users_of_calib(connection: sa.Connection, calib_id: str) -> None:
    """Mark the batches of the run ``prompt`` that have used a calib."""
    results, uses, names = schema.detector_result.c, schema.result_calib.c, schema.calib_name.c
    users = sa.select(uses.result).join(schema.calib_name, names.id == uses.calib).where(names.calib_id == calib_id)
    batches = sa.select(*(results[name] for name in _MARK_COLUMNS[:-1]), sa.literal(DueReason.INPUTS.value))
    connection.execute(
        _ADD_MARK.from_select(_MARK_COLUMNS, batches.where(results.id.in_(users), results.run == PROMPT))
    )


def _read_mark(row: Any) -> DueMark:
    batch = row.run, row.exposure or 0, row.pipeline or ""
    return DueMark(row.id, DueReason(row.reason), row.day_obs, *batch, row.detector, row.details or {})


class DueJobStore(SqlStore):
    """Reads, adds and clears the marks."""

    def list_due(self, camera: str) -> list[DueMark]:
        """Return the marks that are due, oldest first."""
        return [_read_mark(row) for row in self._fetch(_DUE_MARKS, {"camera": camera})]

    def list_marks(self, camera: str, reason: DueReason, **columns: Any) -> list[DueMark]:
        """Return the marks that have a reason, and some values of other columns, oldest first."""
        statement = sa.select(job_due).filter_by(camera=camera, reason=reason.value, **columns)
        return [_read_mark(row) for row in self._fetch(statement.order_by(_DUE.id))]

    def list_dormant(self, camera: str, *, run: str, exposure: int) -> list[DueMark]:
        """Return the marks of an exposure that are not due, oldest first."""
        statement = sa.select(job_due).filter_by(camera=camera, run=run, exposure=exposure).where(~_IS_DUE)
        return [_read_mark(row) for row in self._fetch(statement.order_by(_DUE.id))]

    def list_result_marks(self, summary: ExposureSummary) -> list[int]:
        """Return the ids of the marks that a summary of the results which are read afterwards clears."""
        statement = sa.select(_DUE.id).where(match_record(job_due, summary, BATCH_COLUMNS))
        return [row.id for row in self._fetch(statement.filter_by(reason=DueReason.RESULT.value))]

    def replace(self, mark_ids: Collection[int], rows: Iterable[Mapping[str, Any]] = ()) -> None:
        """Delete some marks and add those of `make_mark`, in one transaction."""
        added = list(rows)
        if not (mark_ids or added):
            return
        with self._begin("cannot write job_due") as connection:
            _delete(connection, mark_ids)
            if added:
                connection.execute(_ADD_MARK, added)

    def put_missing_raw(self, camera: str, raw_uri: str, **job: Any) -> None:
        """Record that a job has ended without its raw. The keywords are its run, exposure, pipeline and detector."""
        with self._begin("cannot write job_due") as connection:
            connection.execute(job_due.delete().filter_by(camera=camera, reason=DueReason.MISSING_RAW.value, **job))
            connection.execute(_ADD_MARK, make_mark(camera, DueReason.MISSING_RAW, raw_uri=raw_uri, **job))

    def split_into_nights(self, camera: str, mark_ids: Collection[int], days: Iterable[int]) -> None:
        """Replace marks for several nights by one for each night that has none."""
        row = {"camera": camera, "run": PROMPT, "reason": DueReason.NIGHT.value}
        with self._begin("cannot write job_due") as connection:
            _delete(connection, mark_ids)
            marked = set(connection.scalars(sa.select(_DUE.day_obs).filter_by(**row)))
            if rows := [row | {"day_obs": day_obs} for day_obs in sorted(set(days) - marked)]:
                connection.execute(_ADD_MARK, rows)

    def split_into_batches(self, camera: str, night: DueMark) -> None:
        """Replace the mark of a night by one for each of its batches."""
        batches = sa.select(*(_SUMMARY[name] for name in _MARK_COLUMNS[:-1]), sa.literal(DueReason.INPUTS.value))
        batches = batches.where(_SUMMARY.camera == camera, _SUMMARY.day_obs == night.day_obs, _SUMMARY.newest)
        batches = batches.where(_SUMMARY.run == night.run, _SUMMARY.pipeline != IMPORTED_PIPELINE)
        with self._begin("cannot write job_due") as connection:
            _delete(connection, [night.id])
            connection.execute(_ADD_MARK.from_select(_MARK_COLUMNS, batches))


def _delete(connection: sa.Connection, mark_ids: Collection[int]) -> None:
    if mark_ids:
        connection.execute(job_due.delete().where(_DUE.id == sa.bindparam("mark")), [{"mark": one} for one in mark_ids])
