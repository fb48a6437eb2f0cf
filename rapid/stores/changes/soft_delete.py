"""The base of the stores whose rows are never deleted, but marked as ended, with a user and a reason."""

from collections.abc import Mapping
from datetime import datetime
from typing import Any, ClassVar

import sqlalchemy as sa

from rapid.stores.changes.journal import MAX_AUTHOR_LENGTH, ChangeRecorder, JournalStore
from rapid.stores.exclusions.decide import check_reason


def describe_end(*, by: str, now: datetime, reason: str) -> dict[str, Any]:
    """Return the values that mark a row as ended; raises `ExclusionError` if the reason is too long."""
    return {
        "ended_by": by[:MAX_AUTHOR_LENGTH],
        "ended_at": now,
        "end_reason": check_reason(reason) if reason.strip() else None,
    }


class SoftDeleteStore(JournalStore):
    """A store of one table with the columns ``ended_by``, ``ended_at`` and ``end_reason``."""

    table: ClassVar[sa.Table]

    def end_rows(self, change: ChangeRecorder, *conditions: Any, by: str, now: datetime, reason: str) -> list[Any]:
        """Mark the active rows that meet some conditions as ended, and return them."""
        active = (*conditions, self.table.c.ended_at.is_(None))
        rows = change.update(self.table, active, **describe_end(by=by, now=now, reason=reason))
        for row in rows:
            self._mark_nights(change.connection, row._asdict())
        return rows

    def _add_entry(self, change: ChangeRecorder, camera: str, author: str, now: datetime, **values: Any) -> int:
        """Add a row with its author and time, and return its id."""
        row = values | {"camera": camera, "author": author[:MAX_AUTHOR_LENGTH], "created_at": now}
        self._mark_nights(change.connection, row)
        return change.add(self.table, row)

    def revert(
        self, connection: sa.Connection, former: Mapping[int, dict[str, Any]], *, by: str, now: datetime, reason: str
    ) -> None:
        """Give rows their former values, by id, and end those that had none. Raises `RefusedError` for a conflict."""
        for row_id, values in former.items():
            row = connection.execute(sa.select(self.table).filter_by(id=row_id)).one()
            if values:
                self._check_revival(connection, row)
            new_values = values or describe_end(by=by, now=now, reason=reason)
            connection.execute(self.table.update().filter_by(id=row_id).values(new_values))
            self._mark_nights(connection, row._asdict())

    def _check_revival(self, connection: sa.Connection, row: sa.Row[Any]) -> None:
        """Raise `RefusedError` if an ended row cannot be in force again. By default, it can."""

    def _mark_nights(self, connection: sa.Connection, row: Mapping[str, Any]) -> None:
        """Mark the nights whose grades depend on a row that is added, ended or revived. By default, there are none."""
