"""Process the past exposures of an exclusion again once it is undone, so that their verdicts no longer rely on it."""

import asyncio
import time
from collections.abc import Mapping, Sequence
from datetime import UTC
from typing import Any

import structlog

from rapid.base.runtime.mappings import drop_keys, select_keys
from rapid.definitions.pipeline.store import reads_guider_files
from rapid.head.batch_tracker import StoredBatch
from rapid.head.services.protocol import LeaderContext, LeaderService
from rapid.job_queue.models import BatchKey
from rapid.job_queue.redo import remove_outdated_batch
from rapid.outside.arrival.listing import ExposureRaws
from rapid.stores.exclusions.decide import AMPS_KEY
from rapid.stores.results.due_batches import DueBatchStore, undone_exclusion
from rapid.stores.results.models import DetectorState, ExposureSummary
from rapid.stores.results.night import iter_summaries

log = structlog.get_logger()

POLL_INTERVAL_S = 2.0
LAST_SEARCH_AFTER_S = 300.0
"""Time after which exposures that were in progress when an exclusion was undone have their summaries [s]."""

SEARCH_INTERVAL_S = 20.0
"""Time between the searches for those exposures [s]."""

BUSY_STATES = frozenset({DetectorState.QUEUED, DetectorState.RUNNING})


class UndoneExclusionService(LeaderService):
    """Leader service that repeats the jobs which an undone exclusion has left out or masked."""

    name = "undone exclusions"

    def __init__(self, context: LeaderContext) -> None:
        super().__init__(context)
        self._store = DueBatchStore(context.results.engine)

    async def run(self) -> None:
        """Work off the marks until cancelled."""
        while True:
            if marks := await self._list_marks():
                await self._work_off(marks)
            else:
                await asyncio.sleep(POLL_INTERVAL_S)

    async def _list_marks(self) -> Sequence[Any]:
        return await asyncio.to_thread(self._store.list_undone_exclusions, self._camera.name)

    async def _work_off(self, marks: Sequence[Any]) -> None:
        """Repeat the exposures of some marks and delete these, or return as soon as there are further marks."""
        first_night = min(self._camera.day_obs_at(mark.valid_from.replace(tzinfo=UTC)) for mark in marks)
        nights = [
            night
            for night in await asyncio.to_thread(self._results.list_days, self._camera.name)
            if night >= first_night
        ]
        detectors, start_s = {mark.detector for mark in marks}, time.monotonic()

        busy_nights = [night for night in nights if await self._repeat_night(night, detectors)]
        searched_s = time.monotonic()
        while busy_nights or searched_s < start_s + LAST_SEARCH_AFTER_S:
            await asyncio.sleep(POLL_INTERVAL_S)
            if len(await self._list_marks()) > len(marks):
                return
            if time.monotonic() >= searched_s + SEARCH_INTERVAL_S:
                newest = (await asyncio.to_thread(self._results.list_days, self._camera.name))[:1]
                busy_nights = [night for night in {*newest, *busy_nights} if await self._repeat_night(night, detectors)]
                searched_s = time.monotonic()
        await asyncio.to_thread(self._store.clear, undone_exclusion, [mark.id for mark in marks])

    async def _repeat_night(self, day_obs: int, detectors: set[int]) -> bool:
        """Repeat the batches of a night that need it; return whether one has jobs in progress and must wait."""
        summaries = await asyncio.to_thread(
            lambda: [
                summary
                for summary in iter_summaries(self._results, self._camera.name, day_obs=day_obs)
                if not summary.is_build and detectors & self._list_left_out(summary).keys()
            ]
        )
        listing = self._context.settings.listing
        raws = await asyncio.to_thread(listing.night, day_obs) if listing and summaries else {}

        is_busy = False
        for summary in summaries:
            key = BatchKey(run=summary.run, exposure_id=summary.exposure, pipeline=summary.pipeline)
            included = await self._find_included(summary) & detectors
            state = await self._job_queue.state(key) if included else None
            if state and any(status.state in BUSY_STATES for status in state.detectors.values()):
                is_busy = True
            elif included:
                await self._repeat(key, included, self._find_raws(key, raws))
        return is_busy

    def _list_left_out(self, summary: ExposureSummary) -> dict[int, frozenset[str] | None]:
        """Return the excluded amps of each detector that has any in a summary; None stands for the whole detector."""
        amps = {
            self._camera.by_name[name].id: frozenset(reasons)
            for name, reasons in summary.info.get(AMPS_KEY, {}).items()
            if name in self._camera.by_name
        }
        whole = (detector for detector, status in summary.detectors.items() if status.state is DetectorState.EXCLUDED)
        return {**select_keys(amps, summary.detectors), **dict.fromkeys(whole)}

    async def _find_included(self, summary: ExposureSummary) -> set[int]:
        """Return the detectors of which a summary leaves out more than is excluded now."""
        exclusions = await self._batches.excluded_at(summary.metadata.begin)
        return {
            detector
            for detector, amps in self._list_left_out(summary).items()
            if detector not in exclusions.detectors
            and (amps is None or amps.difference(exclusions.amps.get(self._camera.by_id[detector].name, ())))
        }

    def _find_raws(self, key: BatchKey, listed: Mapping[int, ExposureRaws]) -> dict[int, str]:
        is_guider = reads_guider_files(key.pipeline)
        found = listed.get(key.exposure_id, ExposureRaws())
        arrived = exposure.uris if (exposure := self._context.exposures.find(key.exposure_id)) else {}
        uris = {detector: uri for (detector, is_guider_file), uri in arrived.items() if is_guider_file == is_guider}
        return uris | (found.guiders if is_guider else found.raws)

    async def _repeat(self, key: BatchKey, included: set[int], raws: dict[int, str]) -> None:
        """Replace a batch by one that includes some detectors. One that was not read out then counts as missing."""
        stored, pipeline = await self._batches.load_stored(key), self._context.registry.get(key.pipeline)
        included -= stored.results.keys() - raws.keys()
        if not (stored.summary and pipeline and raws and included):
            return  # The raws are gone, and so the results stay as they are.

        version = await self._job_queue.execute(
            remove_outdated_batch, key, n_kept=len(stored.results.keys() - included)
        )
        summary = stored.summary
        deferred = {number for number, status in summary.detectors.items() if status.state is DetectorState.SUPERSEDED}
        exclusions = await self._batches.excluded_at(stored.begin)
        names = {self._camera.by_id[detector].name for detector in included}
        amps = drop_keys(summary.info.get(AMPS_KEY, {}), names) | select_keys(exclusions.amps, names)
        # The excluded amps of all detectors are one setting, with which all results of a summary must agree.
        repeated = included | deferred | (stored.results.keys() if amps != summary.info.get(AMPS_KEY, {}) else set())
        changes = {
            "detectors": drop_keys(summary.detectors, included),
            "info": summary.info | {AMPS_KEY: amps},
            "version": max(version, summary.version),
        }
        changed = StoredBatch(stored.results, summary.model_copy(update=changes))
        await self._batches.enqueue_again(key, pipeline, changed, raws=select_keys(raws, repeated))
        log.info("a batch is repeated, because an exclusion was undone", batch=key.id, n_detectors=len(included))
