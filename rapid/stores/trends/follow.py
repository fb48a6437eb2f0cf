"""Keep the trends and their alarms up to date in the background of the gather role.

A search for changes in the trends starts when a calibration exposure is complete. One search also runs at the start, for
exposures that came while the role was down. A search includes all new exposures, so twenty biases need only one search.
"""

import asyncio
import contextlib
from typing import Any

import sqlalchemy as sa
import structlog

from rapid.base.runtime.backoff import wait_for_event
from rapid.base.runtime.tasks import run_unless_set
from rapid.errors import StoreError
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.trend_schema import TRENDED_IMAGE_TYPES

log = structlog.get_logger()

INTERVAL_S = 30.0
"""Interval between two searches. Changes over days are not urgent, and a search of a focal plane takes seconds."""

RETRY_S = 60.0
"""Delay before the next attempt if the results store is unavailable."""


class TrendFollower:
    """Searches the trends for changes as new summaries are made.

    The gather role calls an instance after each summary: add it to the role's steps, and run `run` alongside the role.

    Parameters
    ----------
    interval_s
        Minimum time between two searches, and before the first one.
    """

    def __init__(self, engine: sa.Engine, camera: str, *, interval_s: float = INTERVAL_S) -> None:
        self._engine = engine
        self._camera = camera
        self._interval_s = interval_s
        self._wake = asyncio.Event()
        self._loop: asyncio.AbstractEventLoop | None = None

    def __call__(self, summary: ExposureSummary, _results: Any, _products: Any) -> None:
        """Signal that an exposure is complete. It is called from a thread of the gather role."""
        if summary.image_type in TRENDED_IMAGE_TYPES and self._loop is not None:
            with contextlib.suppress(RuntimeError):  # the loop is closing: the next start searches again
                self._loop.call_soon_threadsafe(self._wake.set)

    async def run(self, stop: asyncio.Event) -> None:
        """Search whenever there are new exposures, until ``stop`` is set; a running search is finished first."""
        self._loop = asyncio.get_running_loop()
        # Results that arrived while no gather ran can wait until the role has started.
        wait_s: float | None = self._interval_s
        while not stop.is_set():
            await run_unless_set(stop, work=wait_for_event(self._wake, wait_s))
            if stop.is_set():
                return
            self._wake.clear()
            wait_s = None
            try:
                await asyncio.to_thread(self._search, stop)
            except StoreError as error:
                log.warning("trend search postponed: the results store is unavailable", error=error.message)
                wait_s = RETRY_S
            except Exception as error:
                # An error in the trend search must not stop the gather role.
                log.exception("the search for changes in trends failed", error=str(error))
            await wait_for_event(stop, self._interval_s)

    def _search(self, stop: asyncio.Event) -> None:
        # Imported here, because compiled kernels take a second to load and the gather role should start fast.
        from rapid.stores.trends.search import TrendSearch

        TrendSearch(self._engine).run(self._camera, should_stop=stop.is_set)
