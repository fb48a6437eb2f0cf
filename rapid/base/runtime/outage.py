"""Retry with backoff during an outage, and log only its start and its end.

This is for long-running tasks that use a store (Redis, a database or a disk) that may be unreachable, full or
refusing access::

    outage = Outage("cannot read events")
    while True:
        async with outage:
            events = await job_queue.events(last_event_id)
            ...
"""

import asyncio
import time
from collections import defaultdict
from types import TracebackType
from typing import TYPE_CHECKING
from weakref import WeakSet

from rapid.base.runtime.backoff import backoff_delays, wait_for_event
from rapid.base.runtime.lazy_modules import lazy_module
from rapid.base.runtime.progress import Stage, StageProgress
from rapid.errors import RapidError, StoreError

if TYPE_CHECKING:
    import structlog
else:
    structlog = lazy_module("structlog")  # one-off commands do not need the logger

INITIAL_BACKOFF_S = 0.5
MAX_BACKOFF_S = 2.0
"""Maximum backoff [s], and so the longest time until a process notices the end of an outage.

It is short because each exposure passes through three processes (head, worker and gather), whose delays add up.
"""

MAX_ATTEMPT_S = 10.0
"""Time after which an attempt that has not failed is taken to work, because many tasks wait for events in theirs."""

RESET_AFTER_S = 60.0
"""Time without errors after which the next error starts a new outage, even if no attempt has completed."""


_ongoing_outages: defaultdict[str, "WeakSet[Outage]"] = defaultdict(WeakSet)
"""The ongoing outages, by log message, so that several tasks of one kind log the same outage only once."""


class Outage:
    """Tracks a store's outages for one task. As a context manager, it catches a `StoreError` and backs off.

    Parameters
    ----------
    what
        Constant log message that says what fails during an outage.
    stop
        Event that interrupts the backoff.
    errors
        The error class that counts as an outage, for a task that can also fail in other ways.
    first_s, longest_s
        The initial and the maximum backoff [s].
    stage
        The stage of the work that the outage holds up.

    Attributes
    ----------
    n_failed
        Number of consecutive failed attempts.
    progress
        The record of these failures for the findings.
    """

    def __init__(
        self,
        what: str,
        *,
        stop: asyncio.Event | None = None,
        errors: type[RapidError] = StoreError,
        first_s: float = INITIAL_BACKOFF_S,
        longest_s: float = MAX_BACKOFF_S,
        stage: Stage = Stage.BACKGROUND,
    ) -> None:
        self.n_failed = 0
        self.progress = StageProgress(stage, silence_s=max(MAX_ATTEMPT_S, 2 * longest_s))
        self._message = what
        self._stop = stop or asyncio.Event()
        self._errors = errors
        self._backoff_range_s = first_s, longest_s
        self._delays = backoff_delays(first_s, longest_s)
        self._started_s = self._last_backoff_s = 0.0

    def record_success(self) -> None:
        """Record a success, which ends the outage and resets the backoff."""
        if self.n_failed:
            self.progress.succeed()
            lasted_s = round(self._last_backoff_s - self._started_s, 1)
            _ongoing_outages[self._message].discard(self)
            if not self._is_logged_elsewhere():
                structlog.get_logger().info(
                    "works again", trouble=self._message, lasted_s=lasted_s, n_attempts=self.n_failed
                )
            self._delays = backoff_delays(*self._backoff_range_s)
            self.n_failed = 0

    async def back_off(self, error: RapidError) -> None:
        """Record a failure, and wait before the next attempt."""
        if time.monotonic() - self._last_backoff_s > RESET_AFTER_S:
            self.record_success()
        if not self.n_failed:
            self._started_s = self._last_backoff_s = time.monotonic()
            if not self._is_logged_elsewhere():
                structlog.get_logger().warning(self._message, error=error.message)
            _ongoing_outages[self._message].add(self)
        self.n_failed += 1
        self.progress.fail(error, waited_s=time.monotonic() - self._started_s)
        await wait_for_event(self._stop, next(self._delays))
        self._last_backoff_s = time.monotonic()

    def _is_logged_elsewhere(self) -> bool:
        # A cancelled task leaves its outage registered for a while, so only recently active ones count.
        return any(
            time.monotonic() - other._last_backoff_s < RESET_AFTER_S
            for other in _ongoing_outages[self._message]
            if other is not self
        )

    async def __aenter__(self) -> None:
        """Start an attempt."""

    async def __aexit__(
        self, _kind: type[BaseException] | None, error: BaseException | None, _trace: TracebackType | None
    ) -> bool:
        if error is None:
            self.record_success()
        if not isinstance(error, self._errors):
            return False
        await self.back_off(error)
        return True
