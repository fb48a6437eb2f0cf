"""The copy of the processing requests in the results database, from which they are restored if Redis loses its data."""

from typing import Any

import sqlalchemy as sa

from rapid.coordination.requests.models import RequestRecord
from rapid.stores.results import schema
from rapid.stores.results.sql import SqlStore, cast_to_text, record_to_row

ARCHIVE_RETENTION_MS = 400 * 86_400_000
"""Retention of ended requests: a little over a year, so that those of the last season can be looked up."""


class RequestArchive(SqlStore):
    """The accepted requests of all cameras. Methods block; an asyncio role calls them through `asyncio.to_thread`."""

    def put(self, record: RequestRecord) -> None:
        """Write a record; it replaces the older one of the request."""
        client_key = record.spec.client_key if record.spec else None
        row = record_to_row(schema.request, record, client_key=client_key, is_open=not record.state.is_final)
        self._upsert(schema.request, [row], ("camera", "request_id"))

    def get(self, camera: str, request_id: str) -> RequestRecord | None:
        """Return a record, or None."""
        return self._select_newest(camera, schema.request.c.request_id == request_id)

    def open_records(self, camera: str) -> list[RequestRecord]:
        """Return the requests that have not ended, oldest first."""
        return self._select(camera, schema.request.c.is_open)[::-1]

    def by_client_key(self, camera: str, client_key: str, *, since_ms: int) -> RequestRecord | None:
        """Return the newest request with a client key submitted since a time, or None."""
        columns = schema.request.c
        return self._select_newest(camera, columns.client_key == client_key, columns.created_ms >= since_ms)

    def by_run(self, camera: str, run: str) -> RequestRecord | None:
        """Return a request whose results are stored under a run's name, or None."""
        return self._select_newest(camera, schema.request.c.run == run)

    def runs(self, camera: str) -> list[str]:
        """Return the names of the runs that requests have made, newest first."""
        columns = schema.request.c
        newest = sa.func.max(columns.created_ms)
        statement = (
            sa.select(columns.run)
            .where(columns.camera == camera, columns.run != "")
            .group_by(columns.run)
            .order_by(newest.desc())
        )
        return [row.run for row in self._fetch(statement)]

    def recent(self, camera: str, limit: int) -> list[RequestRecord]:
        """Return requests, newest first."""
        return self._select(camera, limit=limit)

    def list_ended_ids(self, camera: str, limit: int) -> list[str]:
        """Return the ids of the requests that have ended, newest first."""
        columns = schema.request.c
        ended = sa.select(columns.request_id).where(columns.camera == camera, ~columns.is_open)
        newest = ended.order_by(columns.created_ms.desc(), columns.id.desc()).limit(limit)
        return [row.request_id for row in self._fetch(newest)]

    def campaigns(self, camera: str, limit: int) -> list[RequestRecord]:
        """Return the requests that select a campaign, newest first."""
        campaign = schema.request.c.document[("spec", "select", "campaign")]
        return self._select(camera, campaign.as_string().is_not(None), limit=limit)

    def forget_before(self, camera: str, created_ms: int) -> int:
        """Remove ended requests that were submitted before a time, except reports of analyses; return their number."""
        table = schema.request
        is_old = (table.c.created_ms < created_ms) & table.c.document["spec", "analysis"].as_string().is_(None)
        with self._begin() as connection:
            result = connection.execute(table.delete().where(table.c.camera == camera, ~table.c.is_open, is_old))
            return int(result.rowcount)

    def _select(self, camera: str, *conditions: Any, limit: int = 10_000) -> list[RequestRecord]:
        columns = schema.request.c
        statement = (
            sa.select(cast_to_text(columns.document))
            .where(columns.camera == camera, *conditions)
            .order_by(columns.created_ms.desc(), columns.id.desc())
            .limit(limit)
        )
        return [RequestRecord.model_validate_json(row.document) for row in self._fetch(statement)]

    def _select_newest(self, camera: str, *conditions: Any) -> RequestRecord | None:
        return next(iter(self._select(camera, *conditions, limit=1)), None)
