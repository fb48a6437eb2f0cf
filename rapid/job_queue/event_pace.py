"""Throttle readers of the event stream, so that they read the job events of a whole focal plane in batches.

Waking up for each event would cost more than handling it.
"""

import asyncio
from collections.abc import Sequence

from rapid.job_queue.models import Event, EventKind

JOB_EVENTS = frozenset({EventKind.JOB_STARTED, EventKind.JOB_FINISHED})
MAX_UNTHROTTLED_EVENTS = 40
"""Number of consecutive job events read before throttling starts. A small camera's exposure stays below it."""
N_EVENTS_WHEN_BEHIND = 200
"""Number of events in one read at which a reader counts as behind and must not pause."""
PAUSE_S = 0.25
"""The pause between reads [s]. Summarizing a whole focal plane takes about as long, so it hardly delays a summary."""


class EventThrottle:
    """The throttle of one reader."""

    def __init__(self) -> None:
        self._n_consecutive_job_events = 0

    def needs_pause(self, events: Sequence[Event]) -> bool:
        """Count the events of one read; return whether the next read should wait."""
        has_only_job_events = bool(events) and all(event.kind in JOB_EVENTS for event in events)
        self._n_consecutive_job_events = self._n_consecutive_job_events + len(events) if has_only_job_events else 0
        return self._n_consecutive_job_events > MAX_UNTHROTTLED_EVENTS and len(events) < N_EVENTS_WHEN_BEHIND

    async def after(self, events: Sequence[Event]) -> None:
        """Pause, if needed, after the events of one read were handled."""
        if self.needs_pause(events):
            await asyncio.sleep(PAUSE_S)
