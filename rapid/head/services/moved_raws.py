"""Find raws that were moved while their jobs waited, for example into an archive.

A worker that cannot find a raw reports this and retries later. The head then searches for the exposure's raws below the
configured raw directory or bucket, and writes the new URI into the queued job.
"""

import asyncio
import time
from collections.abc import Iterable
from typing import Protocol, runtime_checkable

import structlog

from rapid.board.dispatch.models import BatchKey, Event, EventKind
from rapid.board.dispatch.redo import move_raws
from rapid.errors import NotFoundError, StoreError
from rapid.head.services.protocol import LeaderContext, LeaderService, ServiceSettings
from rapid.outside.arrival.listing import ExposureRaws

log = structlog.get_logger()

MIN_SEARCH_INTERVAL_S = 5.0
"""Minimum interval between searches for one exposure [s], because all its workers report missing raws at once."""

NOT_FOUND_CODE = "not_found"


@runtime_checkable
class RawsByExposure(Protocol):
    """Finds raws by exposure."""

    def exposure(self, exposure_id: int) -> ExposureRaws:
        """Return the raws of an exposure."""
        ...


class MovedRawLocator(LeaderService):
    """Leader service that updates the URIs of moved raws in queued jobs."""

    name = "moved raws"

    def __init__(self, context: LeaderContext) -> None:
        if not isinstance(context.settings.listing, RawsByExposure):
            raise TypeError("the raws cannot be listed by exposure")
        self._camera = context.camera
        self._job_queue = context.job_queue
        self._listing = context.settings.listing
        self._last_search_s_by_exposure: dict[int, float] = {}

    @classmethod
    def is_enabled(cls, settings: ServiceSettings) -> bool:
        """Return whether the raws can be listed by exposure."""
        return isinstance(settings.listing, RawsByExposure)

    async def run(self) -> None:
        """Search for the missing raws of jobs until cancelled."""
        async with self._job_queue.feed.follow(_reports_missing_raw) as follower:
            while True:
                await self._search(await follower.read())

    async def _search(self, events: Iterable[Event]) -> None:
        missing_by_batch: dict[BatchKey, set[int]] = {}
        for event in events:
            if event.batch_id is not None and event.detector is not None:
                missing_by_batch.setdefault(BatchKey.parse(event.batch_id), set()).add(event.detector)
        for batch, detectors in missing_by_batch.items():
            now_s = time.monotonic()
            self._last_search_s_by_exposure = {
                exposure_id: at_s
                for exposure_id, at_s in self._last_search_s_by_exposure.items()
                if now_s - at_s < MIN_SEARCH_INTERVAL_S
            }
            if batch.exposure_id in self._last_search_s_by_exposure:
                continue
            self._last_search_s_by_exposure[batch.exposure_id] = now_s
            try:
                located_raws = await asyncio.to_thread(self._listing.exposure, batch.exposure_id)
            except (StoreError, NotFoundError) as error:
                log.warning("cannot search for missing raws", exposure_id=batch.exposure_id, error=error.message)
                continue
            raws = located_raws.guiders if batch.pipeline == "guider" else located_raws.raws
            if raws:
                n_moved = await move_raws(self._job_queue.connection, self._camera.name, batch, raws)
                log.info(
                    "searched for moved raws", exposure_id=batch.exposure_id, n_missed=len(detectors), n_moved=n_moved
                )


def _reports_missing_raw(event: Event) -> bool:
    return event.kind is EventKind.JOB_RETURNED and event.data.get("code") == NOT_FOUND_CODE and "raw_uri" in event.data
