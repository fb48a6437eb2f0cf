"""Record a change in the transaction that makes it."""

from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from datetime import datetime
from typing import Any

import sqlalchemy as sa

from rapid.stores.changes.models import Change, get_receipt
from rapid.stores.results.journal_schema import changed_row, user_change
from rapid.stores.results.log_schema import SYSTEM_AUTHOR
from rapid.stores.results.sql import JsonText, SqlStore, add_row, row_to_fields, with_naive_times

CHANGE_LOCK = 0x6368616E
"""PostgreSQL advisory lock ("chan" in ASCII). Changes are made one at a time, so that their checks still hold at the end."""

MAX_AUTHOR_LENGTH = 200


class ChangeRecorder:
    """Adds and updates rows in a transaction, and remembers what was there.

    Attributes
    ----------
    description
        What the change does, as a sentence. The store must set it.
    """

    def __init__(self, connection: sa.Connection) -> None:
        self.connection = connection
        self.description = ""
        self._former_values: dict[tuple[str, int], dict[str, Any]] = {}

    @property
    def is_empty(self) -> bool:
        """Whether no row was touched."""
        return not self._former_values

    def add(self, table: sa.Table, row: Mapping[str, Any]) -> int:
        """Add a row, and return its id."""
        row_id = add_row(self.connection, table, with_naive_times(row))
        self._former_values[table.name, row_id] = {}
        return row_id

    def update(self, table: sa.Table, conditions: Iterable[Any], **values: Any) -> list[sa.Row[Any]]:
        """Give new values to the rows that meet some conditions, and return these rows as they were."""
        conditions = list(conditions)
        rows = list(self.connection.execute(sa.select(table).where(*conditions).order_by(table.c.id)))
        self.connection.execute(table.update().where(*conditions).values(with_naive_times(values)))
        for row in rows:
            self._former_values.setdefault((table.name, row.id), {name: getattr(row, name) for name in values})
        return rows

    def store_rows(self, change_id: int) -> None:
        """Record the touched rows as a part of a change."""
        rows = [
            {"change": change_id, "table_name": name, "row_id": row_id, "former_values": JsonText.of(values)}
            for (name, row_id), values in self._former_values.items()
        ]
        if rows:
            self.connection.execute(changed_row.insert(), rows)


class JournalStore(SqlStore):
    """The base class of the stores whose changes can be undone."""

    @contextmanager
    def _record(self, camera: str, author: str, now: datetime) -> Iterator[ChangeRecorder]:
        """Open the transaction of a change. After an error, nothing has changed."""
        with self._begin("cannot store the change") as connection:
            self._lock(connection, CHANGE_LOCK)
            recorder = ChangeRecorder(connection)
            yield recorder
            change_id = None
            if not recorder.is_empty and author != SYSTEM_AUTHOR:
                row = {"camera": camera, "author": author[:MAX_AUTHOR_LENGTH], "created_at": now}
                row |= {"description": recorder.description}
                change_id = add_row(connection, user_change, with_naive_times(row))
                recorder.store_rows(change_id)
        receipt = get_receipt()
        receipt.change_id = str(change_id or "")
        receipt.outcome = "Nothing has changed." if recorder.is_empty else recorder.description

    def list_changes(self, camera: str, *, limit: int) -> list[Change]:
        """Return the newest changes, newest first."""
        query = sa.select(user_change).filter_by(camera=camera).order_by(user_change.c.id.desc()).limit(limit)
        return [row_to_change(row) for row in self._fetch(query)]

    def find_last_changes(self, table: sa.Table, row_ids: Iterable[int]) -> dict[int, int]:
        """Return the id of the last change of each of some rows, unless all its changes are undone or predate the journal."""
        query = select_changes_in_force(table.name).where(changed_row.c.row_id.in_(list(row_ids)))
        return {row.row_id: row.id for row in self._fetch(query.order_by(user_change.c.id))}


def select_changes_in_force(table_name: str) -> sa.Select[Any]:
    """Return a query for the changes of a table that are not undone, once for each ``row_id`` that they have touched."""
    query = sa.select(user_change, changed_row.c.row_id).join(changed_row, changed_row.c.change == user_change.c.id)
    return query.where(changed_row.c.table_name == table_name, user_change.c.undone_at.is_(None))


def row_to_change(row: sa.Row[Any]) -> Change:
    """Return the change in a row of ``user_change``."""
    fields = row_to_fields(row) | {"id": str(row.id)}
    return Change.model_validate({name: fields[name] for name in Change.model_fields})
