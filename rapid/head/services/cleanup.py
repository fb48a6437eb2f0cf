"""Run the cleanup of expired and orphaned files while the telescope is idle."""

import asyncio
from datetime import UTC, date, datetime, timedelta
from typing import TYPE_CHECKING

import structlog

from rapid.definitions.exposure.times import as_utc
from rapid.errors import RapidError
from rapid.head.services.protocol import LeaderContext, LeaderService, ServiceSettings

if TYPE_CHECKING:
    from rapid.stores.retention.cleanup import Cleanup
    from rapid.stores.retention.models import DeletableFiles

log = structlog.get_logger()

MIN_IDLE_TIME = timedelta(hours=1)
"""Time without an exposure after which the cleanup may use the disk and the head's processor."""
CLEANUP_INTERVAL_S = 900.0
"""Interval at which the head checks whether there is anything to clean up."""


class IdleCleanup(LeaderService):
    """Leader service that deletes expired files. It works on one night at a time, and stops if exposures arrive."""

    name = "cleanup"

    def __init__(self, context: LeaderContext) -> None:
        if context.settings.make_cleanup is None:
            raise ValueError("no cleanup is configured")
        self._camera, self._results = context.camera, context.results
        self._make_cleanup = context.settings.make_cleanup
        self._state_at_last_cleanup: dict[int, object] = {}
        """Each night's `Cleanup.read_night_signature` at its last full cleanup.

        Its files are listed again only if that changes.
        """
        self._calibs_cleaned_on: date | None = None

    @classmethod
    def is_enabled(cls, settings: ServiceSettings) -> bool:
        """Return whether the stores to clean up are known."""
        return settings.make_cleanup is not None

    async def run(self) -> None:
        """Clean up at intervals, until cancelled."""
        while True:
            await asyncio.sleep(CLEANUP_INTERVAL_S)
            try:
                await self.run_once(datetime.now(UTC))
            except RapidError as error:
                log.warning("The cleanup failed and will be tried again", error=error.message)

    async def run_once(self, now: datetime) -> None:
        """Delete what has expired by now, unless exposures are arriving."""
        cleanup = await asyncio.to_thread(self._make_cleanup, self._results)
        for day_obs in await asyncio.to_thread(cleanup.list_nights):
            if not await asyncio.to_thread(self._is_idle, now):
                return
            await asyncio.to_thread(self._clean_night, cleanup, day_obs, now)
        if self._calibs_cleaned_on != now.date():
            await asyncio.to_thread(lambda: _delete(cleanup, cleanup.find_among_calibs(now), now))
            self._calibs_cleaned_on = now.date()

    def _is_idle(self, now: datetime) -> bool:
        newest_summaries = self._results.last_gathered(self._camera.name, limit=1)
        return not any(
            summary.gathered_at and now - as_utc(summary.gathered_at) < MIN_IDLE_TIME for summary in newest_summaries
        )

    def _clean_night(self, cleanup: "Cleanup", day_obs: int, now: datetime) -> None:
        state = cleanup.read_night_signature(day_obs, now)
        if self._state_at_last_cleanup.get(day_obs) != state and _delete(
            cleanup, cleanup.find_in_night(day_obs, now), now
        ):
            self._state_at_last_cleanup[day_obs] = state


def _delete(cleanup: "Cleanup", file_groups: "list[DeletableFiles]", now: datetime) -> bool:
    """Delete groups of expired files; return True unless a deletion failed or some files are still too recent."""
    is_done = True
    for file_group in file_groups:
        deletion = cleanup.delete(file_group, now)
        details = {"category": file_group.category.value, "day_obs": file_group.day_obs}
        if files := deletion.deleted.files:
            log.info("Files were deleted", n_files=len(files), size_bytes=deletion.deleted.size_bytes, **details)
        if deletion.errors:
            log.warning("Files could not be deleted", error=deletion.errors[0], **details)
        is_done &= not deletion.errors and not file_group.n_recent
    return is_done
