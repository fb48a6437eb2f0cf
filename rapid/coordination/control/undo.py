"""Decide how a change of the control state is undone. This module has no I/O."""

from collections.abc import Sequence
from datetime import UTC, datetime
from typing import Any

from rapid.base.text.people import name_person
from rapid.coordination.control.models import ControlChange
from rapid.coordination.control.rules import as_patch
from rapid.errors import NotFoundError
from rapid.stores.changes.models import CannotUndoError, Change, LaterChangeError

ID_PREFIX = "control-"
"""A change of the control state has this prefix and its version as its id."""


def find_undoings(newest_first: Sequence[ControlChange]) -> dict[int, ControlChange]:
    """Return the changes that have undone others and still hold, by the version that each has undone."""
    undoings: dict[int, ControlChange] = {}
    for change in newest_first:
        if change.undoes is not None and change.version not in undoings:
            undoings[change.undoes] = change
    return undoings


def make_undo_patch(version: int, newest_first: Sequence[ControlChange]) -> dict[str, Any]:
    """Return the patch that gives the fields of a change their former values.

    Raises
    ------
    NotFoundError
        Raised if the log lacks that version.
    CannotUndoError
        Raised if it is undone already, or if one of its fields has been changed since.
    """
    if (change := next((one for one in newest_first if one.version == version), None)) is None:
        raise NotFoundError("change", f"{ID_PREFIX}{version}")
    undoings = find_undoings(newest_first)
    if version in undoings:
        raise CannotUndoError(f"{name_person(undoings[version].changed_by)} has already undone this change.")

    for later in (one for one in newest_first if one.version > version and one.version not in undoings):
        cancels_later_change = later.undoes is not None and later.undoes > version
        if not cancels_later_change and not later.after.keys().isdisjoint(change.after):
            later_id = f"{ID_PREFIX}{later.version}"
            raise LaterChangeError(later_id, name_person(later.changed_by), describe_fields(later.after))
    return as_patch(change.before)


def describe_fields(values: dict[str, Any]) -> str:
    """Return a sentence on some new values.

    Examples
    --------
    >>> describe_fields({"pattern": "minimal", "timeouts.gather_s": None})
    'Set pattern to minimal, and removed timeouts.gather_s.'
    """
    parts = (f"removed {path}" if value is None else f"set {path} to {value}" for path, value in values.items())
    text = ", and ".join(parts)
    return f"{text[:1].upper()}{text[1:]}."


def list_control_changes(newest_first: Sequence[ControlChange]) -> list[Change]:
    """Return the entries of the control log in the form of all other changes."""
    undoings = find_undoings(newest_first)
    return [
        Change(
            id=f"{ID_PREFIX}{change.version}",
            author=change.changed_by,
            created_at=_read_time(change),
            description=describe_fields(change.after),
            undone_by=undoings[change.version].changed_by if change.version in undoings else None,
            undone_at=_read_time(undoings[change.version]) if change.version in undoings else None,
        )
        for change in newest_first
    ]


def _read_time(change: ControlChange) -> datetime:
    return datetime.fromtimestamp(change.changed_ms / 1000, UTC)
