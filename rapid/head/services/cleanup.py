"""Run the cleanup of expired and temporary files while the telescope is idle."""

import asyncio
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING

import structlog

from rapid.errors import RapidError
from rapid.head.services.protocol import LeaderContext, LeaderService, ServiceSettings
from rapid.stores.retention.clock import ConfirmedClock
from rapid.stores.retention.unattended import CLEANUP_INTERVAL_S, carry_out, is_idle, read_elapsed

if TYPE_CHECKING:
    from rapid.stores.retention.cleanup import Cleanup

log = structlog.get_logger()


class IdleCleanup(LeaderService):
    """Leader service that deletes expired files. It works on one night at a time, and stops if exposures arrive."""

    name = "cleanup"

    def __init__(self, context: LeaderContext) -> None:
        if context.settings.make_cleanup is None:
            raise ValueError("no cleanup is configured")
        super().__init__(context)
        self._make_cleanup = context.settings.make_cleanup
        self._clock = ConfirmedClock()
        self._state_at_last_cleanup: dict[int, object] = {}
        """Each night's `Cleanup.read_night_signature` at its last full cleanup.

        Its files are listed again only if that changes.
        """
        self._checked_on: dict[int, int] = {}
        """The observing day on which each night was last checked. Once a day suffices, because periods are whole days."""
        self._lacks_rows: dict[int, bool] = {}
        self._calibs_cleaned_on: int | None = None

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
        elapsed = read_elapsed() if elapsed is None else elapsed
        confirmed = self._clock.confirm(now, elapsed=elapsed, newest_night=newest_summaries[0].day_obs)
        if confirmed is None:
            log.warning("The system clock has jumped ahead, so the cleanup pauses for a week or until a restart")
            return
        cleanup = await asyncio.to_thread(self._make_cleanup, self._results)
        nights = await asyncio.to_thread(cleanup.list_nights)
        today = self._camera.day_obs_at(confirmed)
        for day_obs in nights:
            if self._checked_on.get(day_obs) == today:
                continue
            if not await asyncio.to_thread(is_idle, self._results, self._camera.name, now):
                return
            if await asyncio.to_thread(self._clean_night, cleanup, day_obs, confirmed, now):
                self._checked_on[day_obs] = today
        if self._calibs_cleaned_on != today:
            lacks_rows = any(self._lacks_rows[day_obs] for day_obs in nights)
            survey = await asyncio.to_thread(cleanup.survey_calibs, confirmed, lacks_rows=lacks_rows)
            await asyncio.to_thread(carry_out, cleanup, survey, now, role="head")
            self._calibs_cleaned_on = today

    def _clean_night(self, cleanup: "Cleanup", day_obs: int, confirmed: datetime, now: datetime) -> bool:
        """Clean up a night if it has changed, and return whether nothing failed."""
        signature = cleanup.read_night_signature(day_obs, confirmed)
        if self._state_at_last_cleanup.get(day_obs) == signature:
            return True
        surveys = cleanup.survey_night(day_obs, confirmed), cleanup.survey_details(day_obs, confirmed)
        self._lacks_rows[day_obs] = surveys[0].lacks_rows
        successes = [carry_out(cleanup, survey, now, role="head") for survey in surveys]
        has_recent_files = any(batch.n_recent for survey in surveys for batch in survey.batches)
        if all(successes) and not has_recent_files:
            self._state_at_last_cleanup[day_obs] = signature
        return all(successes)
