"""The history of the control state (the settings that operators change at run time, such as which CCDs are processed).

It is kept in SQL, so that the state can be recovered if Redis loses its data.
"""

from collections.abc import Sequence
from typing import Any

import sqlalchemy as sa
from pydantic import Field

from rapid.base.text.json_text import replace_non_finite
from rapid.documents import FrozenModel
from rapid.stores.results import schema
from rapid.stores.results.sql import SqlStore


class ControlChangeRecord(FrozenModel):
    """One change, and the whole state after it."""

    camera: str
    version: int
    changed_ms: int = Field(description="Time of the change, in milliseconds since 1970.")
    changed_by: str
    door: str = Field(description="The interface through which the change was made, such as http.")
    reason: str = ""
    change: dict[str, Any] = Field(description="The changed fields by dotted path, in `before` and `after`.")
    state: dict[str, Any] = Field(description="The whole state, as JSON.")


class ControlLog(SqlStore):
    """Changes of the control states of all cameras."""

    def put(self, records: Sequence[ControlChangeRecord]) -> None:
        """Write changes; they replace existing ones of the same camera and version."""
        rows = [replace_non_finite(record.model_dump(mode="json")) for record in records]
        self._upsert(schema.control_change, rows, ("camera", "version"))

    def changes(self, camera: str, *, limit: int = 500) -> list[ControlChangeRecord]:
        """Return the newest changes of a camera's control state, newest first."""
        table = schema.control_change
        statement = sa.select(table).where(table.c.camera == camera).order_by(table.c.version.desc()).limit(limit)
        return self._fetch_records(ControlChangeRecord, statement)
