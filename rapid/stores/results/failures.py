"""Quarantined raws and failed jobs in the results store."""

from datetime import datetime
from typing import Any

import sqlalchemy as sa

from rapid.base.text.json_text import replace_non_finite
from rapid.errors import NOT_A_RAW_CODES
from rapid.stores.results import schema
from rapid.stores.results.models import MAX_REASON_LENGTH, QuarantineRecord
from rapid.stores.results.sql import SqlStore, match_night, match_values, record_to_row, to_naive_utc


class FailureStore(SqlStore):
    """The part of `rapid.stores.results.store.ResultsStore` that keeps quarantined raws and failed jobs."""

    def put_quarantine(self, record: QuarantineRecord) -> None:
        """Record a raw that could not be read; only the newest reason for a URI is kept."""
        row = record_to_row(schema.quarantine, record, reason=record.reason[:MAX_REASON_LENGTH])
        self._upsert(schema.quarantine, [row], ("camera", "uri"))

    def quarantined(
        self, camera: str, *, limit: int | None = 200, day_obs: int | None = None, are_errors: bool | None = None
    ) -> list[QuarantineRecord]:
        """Return quarantined raws, newest first. ``day_obs`` restricts them to the exposures of one night.

        ``are_errors`` selects unusable raws (True), or files of other cameras, processed copies and stacks (False).
        """
        table = schema.quarantine
        statement = sa.select(table).where(table.c.camera == camera)
        if are_errors is not None:
            is_other = table.c.code.in_(sorted(NOT_A_RAW_CODES))
            statement = statement.where(~is_other if are_errors else is_other)
        if day_obs is not None:
            statement = statement.where(match_night(table.c.exposure, day_obs))
        statement = statement.order_by(table.c.quarantined_at.desc()).limit(limit)
        return self._fetch_records(QuarantineRecord, statement)

    def release_quarantine(self, camera: str, uri: str) -> None:
        """Remove a raw from quarantine after a readable file has arrived under the same name."""
        table = schema.quarantine
        self._change(table.delete().where(table.c.camera == camera, table.c.uri == uri))

    def put_failure(
        self,
        *,
        job_id: str,
        camera: str,
        exposure: int,
        detector: int,
        pipeline: str,
        attempts: int,
        error: dict[str, Any],
        failed_at: datetime,
    ) -> None:
        """Record a failed job."""
        row = {
            "job_id": job_id,
            "camera": camera,
            "exposure": exposure,
            "detector": detector,
            "pipeline": pipeline,
            "code": str(error.get("code", "unknown"))[:64],
            "message": str(error.get("message", ""))[:4000],
            "attempts": attempts,
            "failed_at": to_naive_utc(failed_at),
            "document": replace_non_finite(error),
        }
        self._upsert(schema.failure, [row], ("job_id",))

    def failures(
        self, camera: str, *, exposure: int | None = None, day_obs: int | None = None, limit: int | None = 200
    ) -> list[dict[str, Any]]:
        """Return failed jobs, newest first: the row's columns and the error document."""
        table = schema.failure
        conditions = match_values((table.c.camera, camera), (table.c.exposure, exposure))
        if day_obs is not None:
            conditions.append(match_night(table.c.exposure, day_obs))
        rows = self._fetch(sa.select(table).where(*conditions).order_by(table.c.failed_at.desc()).limit(limit))
        return [{name: value for name, value in row._mapping.items() if name != "id"} for row in rows]

    def forget_failure(self, job_id: str) -> None:
        """Remove a failure after its job was retried with success or discarded."""
        table = schema.failure
        self._change(table.delete().where(table.c.job_id == job_id))
