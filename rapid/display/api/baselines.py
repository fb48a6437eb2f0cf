"""What the verdict has learned. Forgetting a field or a night requires an access token."""

import asyncio
from typing import Annotated

from fastapi import APIRouter, Path, Query
from pydantic import Field

from rapid.base.http.access import Author
from rapid.base.runtime.clock import utc_now
from rapid.display.live.reader import EventReader
from rapid.documents import NoExtraFieldsModel
from rapid.errors import BadRequestError
from rapid.job_queue.models import EventKind
from rapid.stores.exclusions.models import MAX_NAME_LENGTH, MAX_REASON_LENGTH
from rapid.stores.results.learned import LearnedStore
from rapid.stores.results.learned_models import Learned
from rapid.stores.results.observer_input import Forgetting, ForgettingStore


class ForgetRequest(NoExtraFieldsModel):
    """Either a field or a night to forget."""

    field: str | None = Field(
        default=None,
        max_length=MAX_NAME_LENGTH,
        coerce_numbers_to_str=True,
        description="A target's name, for all filters; or the id of any exposure of one field.",
    )
    night: int | None = Field(default=None, ge=19900101, le=99991231, description="An observing day.")
    reason: str = Field(default="", max_length=MAX_REASON_LENGTH)


def baseline_routes(reader: EventReader) -> APIRouter:
    """Return the routes of the baselines."""
    router = APIRouter(tags=["baselines"])
    camera, settings, engine = reader.camera.name, reader.settings, reader.results.engine

    async def announce(entry: Forgetting) -> Forgetting:
        await reader.announce(EventKind.LOG_CHANGED, "log", {"what": "baselines"})
        return entry

    @router.get("/api/baselines", summary="What the verdict has learned")
    async def baselines(
        target: Annotated[
            str, Query(max_length=MAX_NAME_LENGTH, description="A name or a part of it; `|` separates alternatives.")
        ] = "",
    ) -> Learned:
        """Return the usual values of each filter, the clear level of each field, and what has been forgotten."""
        return await reader.query_results(lambda: LearnedStore(engine, camera, run=settings.run).read(target=target))

    @router.post("/api/baselines/forgotten", status_code=201, summary="Forget a field or a night")
    async def forget(request: ForgetRequest, user: Author) -> Forgetting:
        """Forget the usual values learned from a field or a night. Nothing is deleted."""
        if (request.field is None) == (request.night is None):
            raise BadRequestError("field", "give either a field or a night")

        def store_change() -> Forgetting:
            store, now = LearnedStore(engine, camera, run=settings.run), utc_now()
            if request.night is not None:
                return store.forget_night(request.night, author=user.name, now=now, reason=request.reason)
            return store.forget_field(request.field or "", author=user.name, now=now, reason=request.reason)

        return await announce(await asyncio.to_thread(store_change))

    @router.delete("/api/baselines/forgotten/{forgetting_id}", summary="Restore a field or a night")
    async def undo(
        forgetting_id: Annotated[int, Path(gt=0, le=2**53, description="The id of an entry in `forgotten`.")],
        user: Author,
    ) -> Forgetting:
        """Learn from a forgotten field or night again. The entry stays in the history."""
        store = ForgettingStore(engine)
        return await announce(await asyncio.to_thread(store.undo, camera, forgetting_id, by=user.name, now=utc_now()))

    return router
