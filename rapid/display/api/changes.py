"""HTTP routes that list people's changes, and undo one by its id."""

import asyncio
from typing import Annotated

from fastapi import APIRouter, Path, Query

from rapid.base.http.access import Author
from rapid.base.runtime.clock import utc_now
from rapid.coordination.control.store import MAX_LOG_ENTRIES, AsyncControlStore
from rapid.coordination.control.undo import ID_PREFIX, list_control_changes
from rapid.display.api.control import DEFAULT_SOURCE, SourceHeader
from rapid.display.api.nightlog import name_observer
from rapid.display.live.reader import EventReader
from rapid.job_queue.models import EventKind
from rapid.stores.changes.models import CHANGE_ID_PATTERN, Change
from rapid.stores.changes.undo import UndoStore
from rapid.stores.exclusions.models import MAX_REASON_LENGTH

ChangeId = Annotated[str, Path(pattern=CHANGE_ID_PATTERN, description="The header `Rapid-Change` of its reply.")]


def change_routes(reader: EventReader, control: AsyncControlStore) -> APIRouter:
    """Return the routes below ``/api/changes``."""
    router = APIRouter(tags=["changes"])
    camera, store = reader.camera.name, UndoStore(reader.results.engine)

    @router.get("/api/changes", summary="The newest changes")
    async def list_changes(limit: Annotated[int, Query(ge=1, le=MAX_LOG_ENTRIES)] = 50) -> list[Change]:
        """Return the changes of the night log, the limits, the exclusions and the control state, newest first."""
        changes = await reader.query_results(lambda: store.list_changes(camera, limit=limit))
        changes += list_control_changes(await control.history(limit))
        return sorted(changes, key=lambda change: change.created_at, reverse=True)[:limit]

    @router.post("/api/changes/{change_id}/undo", status_code=204, summary="Undo a change")
    async def undo(
        change_id: ChangeId,
        user: Author,
        reason: Annotated[str, Query(max_length=MAX_REASON_LENGTH, description="Reason, for the history.")] = "",
        source: SourceHeader = None,
    ) -> None:
        """Restore exactly what was there before a change. If a later change builds on it, 409 names that one."""
        if change_id.startswith(ID_PREFIX):
            version = int(change_id.removeprefix(ID_PREFIX))
            await control.undo(version, by=user.name, door=source or DEFAULT_SOURCE, reason=reason)
            return
        await asyncio.to_thread(
            store.undo, camera, int(change_id), by=name_observer(user), now=utc_now(), reason=reason
        )
        await reader.announce(EventKind.LOG_CHANGED, "log", {"what": "undone"})
        await reader.announce(EventKind.EXCLUSION_CHANGED, "exclusions", {"what": "undone", "names": []})

    return router
