"""The time of each target over all nights."""

import asyncio
import time

from fastapi import APIRouter

from payloads.night.season import Season, add_up_season
from rapid.display.live.reader import EventReader
from rapid.reports.keepers import GradedNights

MAX_JUDGING_S = 1.0
"""Time after which a request begins to judge no further night."""


def target_routes(reader: EventReader, graded: GradedNights) -> APIRouter:
    """Return the route of the targets."""
    router = APIRouter(tags=["night log"])
    one_at_a_time = asyncio.Lock()

    def read_season() -> Season:
        nights = graded.read_all()
        deadline_s = time.monotonic() + MAX_JUDGING_S
        for day_obs, night in graded.judge([day for day, cached in nights.items() if cached is None]):
            nights[day_obs] = night
            if time.monotonic() > deadline_s:
                break
        return add_up_season({day: night.counted if night else None for day, night in nights.items()}, reader.camera)

    @router.get("/api/targets", summary="The time of each target over all nights")
    async def targets() -> Season:
        """Return the time by target, filter and grade. Ask again while a night's ``targets`` are null."""
        async with one_at_a_time:
            return await reader.query_results(read_season)

    return router
