"""Count the nights that stay due. A long queue that moves, as after an upgrade, is no fault."""

from collections.abc import Sequence
from datetime import datetime, timedelta

from rapid.stores.alerts.models import Reading
from rapid.stores.results.due import DueStage

MAX_STANDSTILL = timedelta(minutes=15)
"""Time without a finished pass after which all due nights count as stuck. A busy gather needs minutes for a long night."""


class StuckNights:
    """Follows the marks of a camera's nights."""

    def __init__(self) -> None:
        self._oldest_marks: set[int] = set()
        self._progress_at: datetime | None = None

    def measure(self, due: Sequence[DueStage], now: datetime) -> Reading:
        """Return the number of nights whose pass has failed or does not come, and the reason for the newest one."""
        reasons = {marks.stage.night.day_obs: marks.error for marks in due if marks.error}
        waiting = [marks for marks in due if not marks.error]

        oldest_marks = {marks.first_id for marks in waiting}
        is_standing = bool(self._oldest_marks) and self._oldest_marks <= oldest_marks
        self._oldest_marks = oldest_marks
        if self._progress_at is None or not is_standing:
            self._progress_at = now
        if now - self._progress_at > MAX_STANDSTILL:
            reasons = {marks.stage.night.day_obs: "no gather is renewing them" for marks in waiting} | reasons

        if not reasons:
            return Reading(at=now, value=0)
        day_obs, reason = max(reasons.items())
        return Reading(at=now, value=len(reasons), detail=f"{day_obs}: {reason.splitlines()[0][:200]}")
