"""Count the work that neither finishes nor fails: jobs that are retried for ever, and raws of a camera that has changed."""

from dataclasses import dataclass
from datetime import datetime, timedelta

from rapid.board.dispatch.models import Event, EventKind
from rapid.errors import Retry
from rapid.stores.alerts.models import Reading

MIN_DURATION = timedelta(seconds=90)
"""Time between the first and the last attempt from which a job is stuck. A file server restarts in less."""

MAX_SILENCE = timedelta(minutes=15)
"""Time without an attempt after which a job is taken to be cancelled. It is the time limit of the longest build."""

MAX_DETAIL_LENGTH = 400


@dataclass(frozen=True)
class _Attempts:
    first_at: datetime
    last_at: datetime
    message: str


class StuckJobs:
    """Follows the events of a camera's jobs and raws."""

    def __init__(self) -> None:
        self._attempts: dict[tuple[str | None, int | None], _Attempts] = {}
        self._n_refused = 0
        self._refusal = ""

    def add_event(self, event: Event, now: datetime) -> None:
        """Note a failed attempt of a job, or its end."""
        job = event.batch_id, event.detector
        if event.kind is EventKind.JOB_RETURNED and event.data.get("retry") == Retry.WAIT:
            first_at = self._attempts[job].first_at if job in self._attempts else now
            self._attempts[job] = _Attempts(first_at, now, str(event.data.get("message")))
        elif event.kind in {EventKind.JOB_FINISHED, EventKind.JOB_FAILED}:
            self._attempts.pop(job, None)

    def add_refused_raw(self, reason: str) -> None:
        """Note a new raw that gets no job, because its camera's definition no longer holds."""
        self._n_refused += 1
        self._refusal = reason

    def add_accepted_raw(self) -> None:
        """Note a new raw that fits the definition."""
        self._n_refused = 0

    def measure(self, now: datetime) -> Reading:
        """Return the number of stuck jobs and refused raws, and the newest reason."""
        self._attempts = {job: one for job, one in self._attempts.items() if now - one.last_at < MAX_SILENCE}
        stuck = [one for one in self._attempts.values() if one.last_at - one.first_at >= MIN_DURATION]

        detail = ""
        if self._n_refused:
            detail = self._refusal
        elif stuck:
            detail = max(stuck, key=lambda one: one.first_at).message
        return Reading(at=now, value=len(stuck) + self._n_refused, detail=detail[:MAX_DETAIL_LENGTH])
