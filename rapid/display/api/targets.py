"""The time of each target over all nights."""

import asyncio
from concurrent.futures import Future
from typing import Annotated, Literal

from fastapi import APIRouter, Query

from payloads.night.season import Season, add_up_season
from payloads.night.targets import CountedExposure
from rapid.base.http.fair_queue import release_slot
from rapid.definitions.exposure.identifier_fields import AS_DAY
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.definitions.exposure.target_names import normalise_target, select_targets
from rapid.display.live.reader import EventReader
from rapid.display.live.summaries import PAGE_TIMEOUT_S, read_stored_summaries, wait_for_settling
from rapid.reports.keepers import GradedNight


def target_routes(reader: EventReader) -> APIRouter:
    """Return the route of the targets."""
    router = APIRouter(tags=["night log"])
    one_at_a_time = asyncio.Lock()
    hindsight = reader.hindsight
    settling: Future[None] | None = None

    def read_night(day_obs: int, *, is_settled: bool) -> list[CountedExposure] | None:
        night = hindsight.name_night(day_obs)
        document = hindsight.store.read_document(night, "grades")
        if (not is_settled or document is None) and hindsight.store.is_due(night):
            return None
        return GradedNight(document).counted if document else []

    @router.get("/api/targets", summary="The time of each target over all nights")
    async def targets() -> Season:
        """Return the time by target, filter and grade. Ask again while a night's ``targets`` are null."""
        nonlocal settling
        days = frozenset(await reader.query_results(lambda: reader.results.list_days(reader.camera.name)))
        if settling is None or settling.done():
            settling = hindsight.settle(days, waits=True)
        async with release_slot():
            is_settled = await wait_for_settling(settling, PAGE_TIMEOUT_S)
        async with one_at_a_time:
            return await reader.query_results(
                lambda: add_up_season({day: read_night(day, is_settled=is_settled) for day in days}, reader.camera)
            )

    @router.get("/api/targets/key", summary="The key of a target's name")
    async def target_key(name: Annotated[str, Query(max_length=200)]) -> str:
        """Return the key that all spellings of a name share. A night's rows have theirs in `target_keys`."""
        return normalise_target(name)

    @router.get("/api/targets/selection", summary="The targets of a night that a filter selects")
    async def selection(
        day_obs: Annotated[int, Query(ge=19900101, le=99991231), AS_DAY],
        text: Annotated[str, Query(max_length=200, description="A name or a part of it, with `|` and `!`.")],
        column: Literal["object_name", "program"] = "object_name",
    ) -> list[str]:
        """Return their keys. A night's rows have theirs in `target_keys`."""
        if day_obs == reader.night.day_obs:
            infos = [exposure.main_batch.info for exposure in reader.night.exposures.values()]
        else:
            infos = [summary.info for summary in await read_stored_summaries(reader, day_obs)]
        return sorted(select_targets(text, (getattr(StoredMetadata(info), column) for info in infos)))

    return router
