"""Remove our expired Butler datasets while the telescope is idle. The publisher does it, because heads have no Butler."""

import asyncio
import contextlib
import threading
from collections.abc import Callable, Generator
from datetime import UTC, date, datetime, timedelta

import structlog

from rapid.base.runtime.threads import in_thread
from rapid.errors import RapidError
from rapid.stores.results.store import ResultsStore
from rapid.stores.retention.cleanup import Cleanup
from rapid.stores.retention.clock import ConfirmedClock
from rapid.stores.retention.models import Survey
from rapid.stores.retention.unattended import CLEANUP_INTERVAL_S, carry_out, is_idle, read_elapsed

log = structlog.get_logger()


class ButlerExpiry:
    """Works through the expired datasets once a day, one exposure at a time, and stops if exposures arrive.

    Parameters
    ----------
    survey
        Yields the surveys of all repositories at a time.
    may_delete
        Whether this process is the active publisher.
    """

    def __init__(
        self,
        cleanup: Cleanup,
        results: ResultsStore,
        survey: Callable[[datetime], Generator[Survey]],
        *,
        may_delete: Callable[[], bool],
    ) -> None:
        self._cleanup, self._results, self._survey, self._may_delete = cleanup, results, survey, may_delete
        self._clock = ConfirmedClock()
        self._finished_on: date | None = None
        self._is_cancelled = threading.Event()

    async def run(self) -> None:
        """Clean up at intervals, until cancelled."""
        try:
            while True:
                await asyncio.sleep(CLEANUP_INTERVAL_S)
                try:
                    await in_thread(lambda: self.run_once(datetime.now(UTC), elapsed=read_elapsed()))
                except RapidError as error:
                    log.warning("The expiry of Butler datasets failed and will be tried again", error=error.message)
        finally:
            self._is_cancelled.set()

    def run_once(self, now: datetime, *, elapsed: timedelta) -> None:
        """Delete what has surely expired. ``elapsed`` is the time of a monotonic clock."""
        newest_summaries = self._results.last_gathered(self._cleanup.camera.name, limit=1)
        if not newest_summaries:
            return
        confirmed = self._clock.confirm(now, elapsed=elapsed, newest_night=newest_summaries[0].day_obs)
        if confirmed is None or self._finished_on == confirmed.date() or not self._may_continue(now):
            return
        is_finished = True
        with contextlib.closing(self._survey(confirmed)) as surveys:
            for survey in surveys:
                if not self._may_continue(now):
                    return
                is_finished &= carry_out(self._cleanup, survey, now, role="publish")
        self._finished_on = confirmed.date() if is_finished else None

    def _may_continue(self, now: datetime) -> bool:
        is_active = self._may_delete() and not self._is_cancelled.is_set()
        return is_active and is_idle(self._results, self._cleanup.camera.name, now)
