"""Repeat the jobs that have ended without their raws, once these are back, as after a share was mounted again."""

import asyncio
import time
from collections import Counter, defaultdict
from collections.abc import Sequence
from functools import lru_cache
from typing import Any

import structlog

from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.errors import NotFoundError, StoreError
from rapid.head.calibs.late_calibs import MAX_NIGHTS
from rapid.head.services.protocol import LeaderContext, LeaderService
from rapid.job_queue.models import BatchKey
from rapid.outside.arrival.listing import ExposureRaws
from rapid.outside.arrival.raw_locator import RawLocator, list_folders
from rapid.stores.results.due_batches import DueBatchStore, missed_job

log = structlog.get_logger()

MIN_INTERVAL_S = 5.0
MAX_BUSY_FRACTION = 0.02
"""Fraction of the time that searches may take. The raws of a night that was archived never return."""

MAX_REPEATS = 5
"""Number of times that one leader repeats a job. A worker that lacks a mount does not find what the head finds."""


class ReturnedRawsService(LeaderService):
    """Leader service that searches for the raws of missed jobs."""

    name = "returned raws"

    def __init__(self, context: LeaderContext) -> None:
        super().__init__(context)
        self._store = DueBatchStore(context.results.engine)
        self._n_repeats: Counter[str] = Counter()

    async def run(self) -> None:
        """Search until cancelled."""
        while True:
            start_s = time.monotonic()
            found = await asyncio.to_thread(self._search)
            search_s = time.monotonic() - start_s

            for key, uris_by_mark in found.items():
                await self._repeat(key, uris_by_mark)
            await asyncio.sleep(max(MIN_INTERVAL_S, search_s / MAX_BUSY_FRACTION))

    def _search(self) -> dict[BatchKey, dict[Any, str]]:
        """Return the present URIs of the raws that are back, by batch and mark."""
        locator = self._make_locator()
        found: dict[BatchKey, dict[Any, str]] = defaultdict(dict)
        for mark in self._list_recent_marks():
            key = BatchKey(run=mark.run, exposure_id=mark.exposure, pipeline=mark.pipeline)
            if self._n_repeats[key.job_id(mark.detector)] >= MAX_REPEATS:
                continue
            raw = locator.describe_job(mark.exposure, mark.pipeline, mark.detector, mark.raw_uri)
            try:
                if file := locator.locate(raw):
                    found[key][mark] = raw.uri_in(file)
            except (StoreError, NotFoundError):
                continue  # Its store is still away.
        return found

    def _list_recent_marks(self) -> Sequence[Any]:
        """Return the marks of the last nights that have any, and delete the others."""
        marks = self._store.list_missed_jobs(self._camera.name)
        nights = sorted({exposure_id_to_day_obs(mark.exposure) for mark in marks})[-MAX_NIGHTS:]
        recent = [mark for mark in marks if exposure_id_to_day_obs(mark.exposure) >= nights[0]]
        self._store.clear(missed_job, [mark.id for mark in set(marks).difference(recent)])
        return recent

    def _make_locator(self) -> RawLocator:
        raws, listing = self._context.settings.raws, self._context.settings.listing
        if listing is None or list_folders(raws):
            return RawLocator.for_role(self._camera, self._results, raws)
        list_night = lru_cache(maxsize=1)(listing.night)

        def list_exposure(exposure_id: int) -> ExposureRaws:
            return list_night(exposure_id_to_day_obs(exposure_id)).get(exposure_id, ExposureRaws())

        return RawLocator(self._camera, self._results, list_exposure=list_exposure)

    async def _repeat(self, key: BatchKey, uris_by_mark: dict[Any, str]) -> None:
        raws = {mark.detector: uri for mark, uri in uris_by_mark.items()}
        if await self._batches.repeat(key, raws, self._context.registry):
            await asyncio.to_thread(self._store.clear, missed_job, [mark.id for mark in uris_by_mark])
            self._n_repeats.update(key.job_id(detector) for detector in raws)
            log.info("jobs are repeated, because their raws are back", batch=key.id, n_jobs=len(raws))
