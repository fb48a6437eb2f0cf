"""What the publish role knows of its own work, for its status in Redis."""

import asyncio
from collections import deque
from collections.abc import Callable, Sequence

from rapid.base.runtime.clock import utc_now
from rapid.coordination.publishing.status import DestinationStatus, PublishStatus, SentRow
from rapid.publish.metrics import PublishMetrics
from rapid.redaction import hide_known_secrets

MAX_PROBLEMS = 20


class PublishReport:
    """Collects the events that the role and its destinations report.

    Attributes
    ----------
    is_due
        Set when the status should be written again.
    list_destinations
        Returns the present state of all destinations.
    count_exposures
        Returns the number of a night's exposures in a mirror.
    """

    def __init__(self, metrics: PublishMetrics | None = None) -> None:
        self.metrics = metrics or PublishMetrics()
        self.is_due = asyncio.Event()
        self.list_destinations: Callable[[], Sequence[DestinationStatus]] = list
        self.count_exposures: Callable[[int], int] = lambda _day_obs: 0
        self._newest_day_obs: int | None = None
        self._latency_s: float | None = None
        self._sent_rows: list[SentRow] = []
        self._problems: deque[str] = deque(maxlen=MAX_PROBLEMS)

    def record_night(self, day_obs: int) -> None:
        """Record that a night is being published."""
        self._newest_day_obs = max(self._newest_day_obs or 0, day_obs)

    def record_published(self, seconds: float) -> None:
        """Record the time from a summary to its row in a mirror."""
        self._latency_s = round(seconds, 3)
        self.metrics.behind.observe(seconds)

    def record_row(self, row: SentRow) -> None:
        """Record that a row was sent."""
        self._sent_rows.append(row)
        self.is_due.set()

    def record_problem(self, text: str) -> None:
        """Record an error that the status shows."""
        self.metrics.unreadable.inc()
        self._problems.appendleft(f"{utc_now():%H:%M:%S} {hide_known_secrets(text)}"[:300])

    def take_sent_rows(self) -> list[SentRow]:
        """Return the rows that were sent since the last call."""
        rows, self._sent_rows = self._sent_rows, []
        return rows

    def make_status(self, name: str, camera: str, *, at_ms: int) -> PublishStatus:
        """Return the role's status."""
        return PublishStatus(
            name=name,
            camera=camera,
            at_ms=at_ms,
            night=self._newest_day_obs,
            n_exposures=self.count_exposures(self._newest_day_obs or 0),
            behind_s=self._latency_s,
            destinations=list(self.list_destinations()),
            troubles=list(self._problems),
        )
