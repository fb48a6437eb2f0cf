"""Reprocess sky images that arrived before their calibs.

The newest image never waits for a calib. An image is therefore processed without its calibs if the head starts on a
folder that already has a whole night's raws (the newest go first), or if the biases are taken on a later day. Once the
calibs exist, its jobs run again as backlog, and a new summary follows.
"""

import asyncio
from collections.abc import Iterable, Sequence

import structlog

from rapid.base.runtime.lru_cache import LruCache
from rapid.coordination.requests.models import PROMPT
from rapid.definitions.calib_admission import COMPARED_KINDS
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.definitions.exposure.models import is_on_sky
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.definitions.pipeline.models import PipelineRegistry
from rapid.definitions.pipeline.store import find_pipeline_kind
from rapid.definitions.pipeline_kinds import JobKind, PipelineKind
from rapid.head.batch_tracker import BatchTracker, StoredBatch
from rapid.job_queue.models import BatchKey, Event, EventKind
from rapid.stores.calibs.chooser import CalibChooser
from rapid.stores.results.due_batches import DueBatchStore
from rapid.stores.results.models import DetectorState
from rapid.stores.results.night import iter_summaries

log = structlog.get_logger()

MAX_ACTIVE_BATCHES = 20
"""Maximum number of reprocessed batches in the job queue at a time."""

ACTIVE_STATES = frozenset({DetectorState.QUEUED, DetectorState.RUNNING})

MAX_CHECKED_BATCHES = 100
"""Maximum number of batches that are checked at a time, so that builds are not delayed."""

MAX_NIGHTS = 30
"""Maximum number of nights that are reprocessed automatically. Older ones need a reprocessing campaign."""

MAX_EARLIER_NIGHTS = 7
"""Number of nights before that of a new calib which are checked. They get it if they have none that is closer in time."""


class LateCalibReprocessor:
    """Enqueues the prompt jobs of images again when better calibs have become available."""

    def __init__(self, batches: BatchTracker, pipelines: PipelineRegistry) -> None:
        self._camera = batches.camera
        self._job_queue = batches.job_queue
        self._results = batches.results
        self._chooser = CalibChooser(batches.results)
        self._due = DueBatchStore(batches.results.engine)
        self._pipelines = pipelines
        self._batches = batches
        self._first_night_to_check: int | None = None
        self._unchecked_batches: set[BatchKey] = set()
        self._active_batches: set[BatchKey] = set()
        self._tried_calib_ids: LruCache[BatchKey, tuple[set[str], set[str]]] = LruCache(10_000)
        """The late and the applied calibs at each batch's last rerun. A pipeline that ignores calibs is rerun only once."""

    @property
    def has_more_work(self) -> bool:
        """Whether batches wait to be checked or queued."""
        return bool(self._unchecked_batches) or self._first_night_to_check is not None

    def check_from(self, day_obs: int) -> None:
        """Schedule a check of the images of a night, of a few earlier ones and of all later ones."""
        self._first_night_to_check = min(day_obs, self._first_night_to_check or day_obs)

    def check_users_of_lost_calibs(self, keys: Iterable[BatchKey]) -> None:
        """Schedule a check of some batches of any age and image type, whose masters have lost their series."""
        self._unchecked_batches.update(keys)

    def record_events(self, events: Iterable[Event]) -> None:
        """Schedule checks after new calibs, and after new summaries, whose jobs may have begun before a calib was ready."""
        for event in events:
            if event.kind is not EventKind.SUMMARY_READY or event.batch_id is None:
                continue
            key = BatchKey.parse(event.batch_id)
            if key.is_build:
                self.check_from(exposure_id_to_day_obs(key.exposure_id))
            elif is_prompt_sky_batch(key, str(event.data.get("image_type"))):
                self._unchecked_batches.add(key)

    async def advance(self) -> None:
        """Check the next batches, newest first, and queue those that lack a calib."""
        if self._first_night_to_check is not None:
            self._unchecked_batches |= await asyncio.to_thread(self._list_sky_batches, self._first_night_to_check)
            self._first_night_to_check = None
        if not self._unchecked_batches:
            return
        for key in list(self._active_batches):
            state = await self._job_queue.state(key)
            if state is None or not any(status.state in ACTIVE_STATES for status in state.detectors.values()):
                self._active_batches.discard(key)
        waiting = sorted(self._unchecked_batches - self._active_batches, key=lambda key: key.exposure_id, reverse=True)
        for key in waiting[:MAX_CHECKED_BATCHES]:
            if len(self._active_batches) < MAX_ACTIVE_BATCHES:
                await self.requeue_if_calibs_late(key)
                self._unchecked_batches.discard(key)

    def _list_sky_batches(self, first_night: int) -> set[BatchKey]:
        name = self._camera.name
        nights = self._results.nights(name)[:MAX_NIGHTS]
        first_night = min(select_earlier_nights(nights, first_night), default=first_night)
        return {
            key
            for day_obs, _ in nights
            if day_obs >= first_night
            for summary in iter_summaries(self._results, name, day_obs=day_obs)
            if is_prompt_sky_batch(
                key := BatchKey(run=PROMPT, exposure_id=summary.exposure, pipeline=summary.pipeline), summary.image_type
            )
        }

    async def requeue_if_calibs_late(self, key: BatchKey) -> None:
        """Queue the detectors of a batch that lack a calib."""
        stored_batch = await self._batches.load_stored(key)
        late_calibs_by_detector = await asyncio.to_thread(self._find_late_calibs, key, stored_batch)
        late_ids = {calib for calibs in late_calibs_by_detector.values() for calib in calibs}
        applied_ids = {calib for result in stored_batch.results.values() for calib in result.provenance.calibs.values()}
        if not late_ids or self._tried_calib_ids.get(key) == (late_ids, applied_ids):
            return
        raws = {detector: stored_batch.results[detector].provenance.raw for detector in late_calibs_by_detector}
        if not await self._batches.repeat(key, raws, self._pipelines):
            return  # The summary that is to come triggers another check.
        self._tried_calib_ids[key] = late_ids, applied_ids
        self._active_batches.add(key)
        log.info(
            "reprocessing an image, because its calibs have changed",
            batch=key.id,
            calibs=sorted(late_ids)[:10],
        )

    def _find_late_calibs(self, key: BatchKey, stored_batch: StoredBatch) -> dict[int, list[str]]:
        """Return the calibs that the results of a batch lack, by detector."""
        self._chooser.refresh()
        late_calibs_by_detector: dict[int, list[str]] = {}
        missed_jobs = self._due.list_missed_jobs(self._camera.name, exposure=key.exposure_id, pipeline=key.pipeline)
        without_raws = {mark.detector for mark in missed_jobs}
        for result in stored_batch.results.values():
            if result.detector in without_raws:
                continue  # It is repeated when its raw returns.
            if lost := self._results.list_lost_calibs(result.provenance.calibs.values()):
                late_calibs_by_detector[result.detector] = lost
            if not is_prompt_sky_batch(key, result.image_type):
                continue
            info = stored_batch.summary.info if stored_batch.summary else {"physical_filter": result.physical_filter}
            metadata = StoredMetadata({**info, "begin": result.begin})
            for kind in COMPARED_KINDS:
                for record in self._chooser.find_newer_candidates(result, metadata, kind):
                    late_calibs_by_detector.setdefault(result.detector, []).append(record.calib_id)
        return late_calibs_by_detector


def select_earlier_nights(nights: Sequence[tuple[int, int]], day_obs: int) -> list[int]:
    """Return the nights before a calib's own that may need it, from those of `ResultsStore.nights` (the newest first)."""
    return [night for night, _ in nights if night < day_obs][:MAX_EARLIER_NIGHTS]


def is_prompt_sky_batch(key: BatchKey, image_type: str) -> bool:
    """Return whether a batch has the prompt results of a sky image."""
    if find_pipeline_kind(key.pipeline) is PipelineKind.SUPPLEMENT:
        return False  # The observatory's tasks take their calibs from its repository.
    return key.run == PROMPT and key.job_kind is JobKind.RAW and is_on_sky(image_type, {})
