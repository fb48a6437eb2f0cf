"""Give queued jobs the present URIs of raws that were moved, for example into an archive.

Every job starts with the place at which its raw was last seen, whether it is a first attempt, a redo, an afterburner or a
calib build. A worker that does not find the raw there reports this, and retries later.
"""

import asyncio
import time

import structlog

from rapid.board.campaign.plan import Listing
from rapid.board.dispatch.models import BatchKey, Event, EventKind
from rapid.board.dispatch.redo import move_raws
from rapid.definitions.pipeline.store import reads_guider_files
from rapid.errors import NotFoundError, StoreError
from rapid.head.services.protocol import LeaderService, ServiceSettings

log = structlog.get_logger()

MIN_SEARCH_INTERVAL_S = 5.0
"""Minimum interval between searches for one batch [s], because all its workers report missing raws at once."""


class MovedRawsService(LeaderService):
    """Leader service that updates the URIs of moved raws in queued jobs."""

    name = "moved raws"

    @classmethod
    def is_enabled(cls, settings: ServiceSettings) -> bool:
        """Return whether the raws can be listed."""
        return settings.listing is not None

    async def run(self) -> None:
        """Search for the missing raws of jobs until cancelled."""
        searched_s: dict[str, float] = {}
        async with self._job_queue.feed.follow(_reports_missing_raw) as follower:
            while listing := self._context.settings.listing:
                batch_ids = {event.batch_id for event in await follower.read() if event.batch_id}
                now_s = time.monotonic()
                searched_s = {one: at_s for one, at_s in searched_s.items() if now_s - at_s < MIN_SEARCH_INTERVAL_S}
                for batch_id in batch_ids - searched_s.keys():
                    searched_s[batch_id] = time.monotonic()
                    await self._search(listing, BatchKey.parse(batch_id))

    async def _search(self, listing: Listing, batch: BatchKey) -> None:
        try:
            found = await asyncio.to_thread(listing.exposure, batch.exposure_id)
        except (StoreError, NotFoundError) as error:
            log.warning("cannot search for missing raws", exposure_id=batch.exposure_id, error=error.message)
            return
        if raws := found.guiders if reads_guider_files(batch.pipeline) else found.raws:
            n_moved = await self._job_queue.execute(move_raws, batch, raws)
            log.info("searched for moved raws", exposure_id=batch.exposure_id, n_moved=n_moved)


def _reports_missing_raw(event: Event) -> bool:
    is_missing = event.data.get("code") == NotFoundError.code and "raw_uri" in event.data
    return event.kind is EventKind.JOB_RETURNED and is_missing
