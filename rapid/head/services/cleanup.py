"""Run the cleanup of expired and temporary files while the telescope is idle."""

import asyncio
import socket
import time
from datetime import UTC, date, datetime, timedelta
from typing import TYPE_CHECKING

import structlog

from rapid.definitions.exposure.times import as_utc
from rapid.errors import RapidError
from rapid.head.services.protocol import LeaderContext, LeaderService, ServiceSettings
from rapid.stores.retention.clock import ConfirmedClock

if TYPE_CHECKING:
    from rapid.stores.retention.cleanup import Cleanup
    from rapid.stores.retention.models import Survey

log = structlog.get_logger()

MIN_IDLE_TIME = timedelta(hours=1)
"""Time without an exposure after which the cleanup may use the disk and the head's processor."""
CLEANUP_INTERVAL_S = 900.0
"""Interval at which the head checks whether there is anything to clean up."""
ELAPSED_CLOCK = getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC)
"""A monotonic clock that, where there is one, keeps running while the computer is suspended."""


class IdleCleanup(LeaderService):
    """Leader service that deletes expired files. It works on one night at a time, and stops if exposures arrive."""

    name = "cleanup"

    def __init__(self, context: LeaderContext) -> None:
        if context.settings.make_cleanup is None:
            raise ValueError("no cleanup is configured")
        self._camera, self._results = context.camera, context.results
        self._make_cleanup = context.settings.make_cleanup
        self._clock = ConfirmedClock()
        self._state_at_last_cleanup: dict[int, object] = {}
        """Each night's `Cleanup.read_night_signature` at its last full cleanup.

        Its files are listed again only if that changes.
        """
        self._lacks_rows: dict[int, bool] = {}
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

    async def run_once(self, now: datetime, *, elapsed: timedelta | None = None) -> None:
        """Delete what has surely expired, unless exposures are arriving. ``elapsed`` is the time of a monotonic clock."""
        newest_summaries = await asyncio.to_thread(self._results.last_gathered, self._camera.name, limit=1)
        if not newest_summaries:
            return
        elapsed = timedelta(seconds=time.clock_gettime(ELAPSED_CLOCK)) if elapsed is None else elapsed
        confirmed = self._clock.confirm(now, elapsed=elapsed, newest_night=newest_summaries[0].day_obs)
        if confirmed is None:
            log.warning("The system clock has jumped ahead, so the cleanup pauses for a week or until a restart")
            return
        cleanup = await asyncio.to_thread(self._make_cleanup, self._results)
        nights = await asyncio.to_thread(cleanup.list_nights)
        for day_obs in nights:
            if not await asyncio.to_thread(self._is_idle, now):
                return
            await asyncio.to_thread(self._clean_night, cleanup, day_obs, confirmed, now)
        if self._calibs_cleaned_on != confirmed.date():
            lacks_rows = any(self._lacks_rows[day_obs] for day_obs in nights)
            survey = await asyncio.to_thread(cleanup.survey_calibs, confirmed, lacks_rows=lacks_rows)
            await asyncio.to_thread(_carry_out, cleanup, survey, now)
            self._calibs_cleaned_on = confirmed.date()

    def _is_idle(self, now: datetime) -> bool:
        newest_summaries = self._results.last_gathered(self._camera.name, limit=1)
        return not any(
            summary.gathered_at and now - as_utc(summary.gathered_at) < MIN_IDLE_TIME for summary in newest_summaries
        )

    def _clean_night(self, cleanup: "Cleanup", day_obs: int, confirmed: datetime, now: datetime) -> None:
        signature = cleanup.read_night_signature(day_obs, confirmed)
        # Files that were too recent are looked at again on the next day.
        if self._state_at_last_cleanup.get(day_obs) in (signature, (signature, confirmed.date())):
            return
        survey = cleanup.survey_night(day_obs, confirmed)
        self._lacks_rows[day_obs] = survey.lacks_rows
        if _carry_out(cleanup, survey, now):
            has_recent = any(batch.n_recent for batch in survey.batches)
            self._state_at_last_cleanup[day_obs] = (signature, confirmed.date()) if has_recent else signature


def _carry_out(cleanup: "Cleanup", survey: "Survey", now: datetime) -> bool:
    """Delete the files that a survey allows, and log those that it reports; return whether nothing failed."""
    errors = list(survey.errors)
    for batch in survey.batches:
        deletion = cleanup.delete(batch, now, author=f"head on {socket.gethostname()}")
        errors += deletion.errors
        if files := deletion.deleted.files:
            log.info(
                "Files were deleted; `rapid cleanup --history` lists them",
                n_files=len(files),
                size_bytes=deletion.deleted.size_bytes,
                category=batch.category.value,
                day_obs=batch.day_obs,
            )
    if counts := {reason.value: len(files) for reason, files in survey.kept.items()}:
        log.warning("Files are left alone; `rapid cleanup` says why", day_obs=survey.day_obs, **counts)
    if errors:
        log.warning("Files could not be checked or deleted", error=errors[0], day_obs=survey.day_obs)
    return not errors
