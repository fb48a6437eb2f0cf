"""Note in the night log that an exposure was taken again."""

import asyncio

import structlog

from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.lru_cache import LruCache
from rapid.definitions.exposure.models import ExposureInfo
from rapid.errors import BadRecordError, NotFoundError, RefusedError
from rapid.head.batch_tracker import BatchTracker
from rapid.job_queue.models import EventKind
from rapid.stores.nightlog.store import NightLog
from rapid.stores.results.log_schema import SYSTEM_AUTHOR

log = structlog.get_logger()

MAX_REMEMBERED_LOG_ENTRIES = 1000
"""Number of exposures whose night log entry is remembered, so that it can be updated when more raws arrive."""


class RetakeNotes:
    """Writes one entry for each exposure whose raws are replaced."""

    def __init__(self, batches: BatchTracker) -> None:
        self._camera, self._job_queue = batches.camera, batches.job_queue
        self._night_log = NightLog(batches.results.engine)
        self._entries: LruCache[int, tuple[int | None, set[int]]] = LruCache(MAX_REMEMBERED_LOG_ENTRIES)
        """The id of each exposure's entry, and the detectors that it mentions."""

    async def add(self, info: ExposureInfo, detectors: set[int]) -> None:
        """Note that some detectors have new raws."""
        entry_id, noted = self._entries.get(info.exposure_id) or (None, set())
        if detectors <= noted:
            return

        names = [self._camera.by_id[detector].name for detector in detectors | noted]
        detectors_text = names[0] if len(names) == 1 else f"{len(names)} detectors"
        text = f"Retaken under the same id: new raws of {detectors_text} replaced the earlier raws and their results."
        try:
            entry = await asyncio.to_thread(
                self._night_log.write,
                self._camera.name,
                info.day_obs,
                author=SYSTEM_AUTHOR,
                now=utc_now(),
                text=text,
                exposure_id=info.exposure_id,
                replaces=entry_id,
            )
        except (BadRecordError, RefusedError, NotFoundError) as error:
            log.warning("a retake cannot be noted in the night log", exposure_id=info.exposure_id, error=error.message)
            return

        self._entries[info.exposure_id] = entry.id, detectors | noted
        data = {"day_obs": info.day_obs, "exposure_id": info.exposure_id}
        await self._job_queue.publish(EventKind.LOG_CHANGED, data=data)
