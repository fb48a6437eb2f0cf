"""Undo a change: give its rows their former values, and end those that it has added."""

from collections.abc import Mapping
from datetime import UTC, datetime
from typing import Any

import sqlalchemy as sa

from rapid.base.runtime.iterables import group_by
from rapid.base.text.people import name_person
from rapid.errors import NotFoundError, RefusedError
from rapid.stores.changes.journal import (
    CHANGE_LOCK,
    MAX_AUTHOR_LENGTH,
    JournalStore,
    row_to_change,
    select_changes_in_force,
)
from rapid.stores.changes.models import CannotUndoError, Change, LaterChangeError, get_receipt
from rapid.stores.exclusions.bad_exposures import BadExposureStore
from rapid.stores.exclusions.rule_store import RuleStore
from rapid.stores.exclusions.store import ExclusionStore
from rapid.stores.nightlog.store import NightLog
from rapid.stores.results.journal_schema import changed_row, user_change
from rapid.stores.results.observer_input import ForgettingStore
from rapid.stores.results.observer_limits import ObserverLimitStore

STORES = (NightLog, ObserverLimitStore, ExclusionStore, BadExposureStore, RuleStore, ForgettingStore)
_STORE_BY_TABLE = {store.table.name: store for store in STORES}


class UndoStore(JournalStore):
    """Undoes the changes of all `STORES`."""

    def undo(self, camera: str, change_id: int, *, by: str, now: datetime, reason: str = "") -> Change:
        """Undo a change in one transaction, and return it.

        Raises
        ------
        NotFoundError
            Raised if the camera has no such change.
        CannotUndoError
            Raised if it is undone already, or if a later change builds on it or conflicts with the former state.
        """
        by, undone_at = by[:MAX_AUTHOR_LENGTH], now.astimezone(UTC).replace(tzinfo=None)
        with self._begin("cannot undo the change") as connection:
            self._lock(connection, CHANGE_LOCK)
            change = connection.execute(sa.select(user_change).filter_by(camera=camera, id=change_id)).first()
            if change is None:
                raise NotFoundError("change", change_id, owner=camera)
            if change.undone_at is not None:
                raise CannotUndoError(f"{name_person(change.undone_by)} has already undone this change.")

            touched = connection.execute(sa.select(changed_row).filter_by(change=change_id)).all()
            for table_name, rows in group_by(touched, lambda row: row.table_name).items():
                _refuse_if_changed_later(connection, table_name, change_id)
                store = _STORE_BY_TABLE[table_name](self.engine)
                former = {row.row_id: _parse_values(store.table, row.former_values) for row in rows}
                try:
                    store.revert(connection, former, by=by, now=undone_at, reason=reason)
                except RefusedError as error:
                    raise CannotUndoError(f"This change cannot be undone, because {error.message}") from error
            connection.execute(user_change.update().filter_by(id=change_id).values(undone_by=by, undone_at=undone_at))
        get_receipt().outcome = f"Undone: {change.description}"
        return row_to_change(change).model_copy(update={"undone_by": by, "undone_at": now})


def _refuse_if_changed_later(connection: sa.Connection, table_name: str, change_id: int) -> None:
    own = changed_row.alias("own")
    own_ids = sa.select(own.c.row_id).where(own.c.change == change_id, own.c.table_name == table_name)
    query = select_changes_in_force(table_name).where(user_change.c.id > change_id, changed_row.c.row_id.in_(own_ids))
    if later := connection.execute(query.order_by(user_change.c.id.desc()).limit(1)).first():
        raise LaterChangeError(str(later.id), name_person(later.author), later.description)


def _parse_values(table: sa.Table, stored: Mapping[str, Any]) -> dict[str, Any]:
    return {
        name: datetime.fromisoformat(value) if value and isinstance(table.c[name].type, sa.DateTime) else value
        for name, value in stored.items()
    }
