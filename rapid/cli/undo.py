"""`rapid undo`: list people's changes, or undo one."""

import re
from typing import Annotated

import typer

from rapid.base.text.plain_text import one_line
from rapid.cli.options import AsJson
from rapid.cli.output import print_list, print_note
from rapid.cli.stores import LiveStores, Stores, whoami
from rapid.errors import BadRequestError, StoreError

N_LISTED = 20


def undo(
    stores: LiveStores,
    change_id: Annotated[
        str | None, typer.Argument(metavar="CHANGE", help="The id of the change; without it, the newest are listed.")
    ] = None,
    reason: Annotated[str, typer.Option(help="Reason, which is recorded in the history.")] = "",
    as_json: AsJson = False,
) -> None:
    """Undo a grade, a note, a flag, a limit, an exclusion or a change of the control state.

    Example: rapid undo

    It restores exactly what was there, whether the change was made on a page or by a command.
    """
    from rapid.cli.control import open_control_store
    from rapid.coordination.control.undo import ID_PREFIX
    from rapid.stores.changes.models import CHANGE_ID_PATTERN, take_receipt
    from rapid.stores.changes.undo import UndoStore

    if change_id is None:
        _print_changes(stores, as_json=as_json)
        return
    if not re.fullmatch(CHANGE_ID_PATTERN, change_id):
        raise BadRequestError("CHANGE", "must be an id that `rapid undo` lists, such as 17 or control-8")

    with take_receipt() as receipt:
        if change_id.startswith(ID_PREFIX):
            version = int(change_id.removeprefix(ID_PREFIX))
            open_control_store(stores).undo(version, by=whoami(), door="cli", reason=reason)
        else:
            store = UndoStore(stores.results.engine)
            store.undo(stores.camera.name, int(change_id), by=whoami(), now=stores.now, reason=reason)
            stores.notify("log_changed", what="undone")
            stores.notify("exclusion_changed", what="undone", names=[])
    print(one_line(receipt.outcome))


def _print_changes(stores: Stores, *, as_json: bool) -> None:
    from rapid.cli.control import open_control_store
    from rapid.coordination.control.undo import list_control_changes
    from rapid.stores.changes.journal import JournalStore

    changes = JournalStore(stores.results.engine).list_changes(stores.camera.name, limit=N_LISTED)
    try:
        changes += [] if stores.is_stopped else list_control_changes(open_control_store(stores).history(N_LISTED))
    except StoreError as error:
        print_note(f"the changes of the control state are missing: {error.message}")
    print_list(
        sorted(changes, key=lambda change: change.created_at, reverse=True)[:N_LISTED],
        lambda change: one_line(
            f"{change.id:>10}  {change.created_at:%Y-%m-%d %H:%M}  {change.author}: {change.description}"
            + (f" (undone by {change.undone_by})" if change.undone_by else "")
        ),
        as_json=as_json,
        if_empty="nothing has been changed",
    )
