"""The time up to which an unattended cleanup counts retention periods.

A system clock that jumps ahead would make every night expire at once. So its time counts only as far as two other
witnesses confirm it: the dates of the camera's exposures, and the time that has elapsed while this process was running.
"""

from datetime import UTC, datetime, timedelta

MAX_STEP = timedelta(hours=1)
"""Largest step of the system clock that counts as an ordinary correction."""
JUMP_PAUSE = timedelta(days=7)
"""Time for which nothing is deleted after a larger step forwards, so that a wrong clock can be corrected."""
NIGHT_LENGTH = timedelta(days=2)
"""Time from 00:00 UTC on an observing day within which that night ends, at any longitude."""


class ConfirmedClock:
    """Compares successive readings of the system clock with the elapsed time and with the newest night."""

    def __init__(self) -> None:
        self._origin: datetime | None = None
        """The system time at which the elapsed time was zero. It changes only if the clock steps."""
        self._paused_until = timedelta.min
        self._newest_night: tuple[int, timedelta] | None = None
        """The newest night, and the elapsed time when it was first seen."""

    def confirm(self, now: datetime, *, elapsed: timedelta, newest_night: int) -> datetime | None:
        """Return the latest time that has surely been reached; None while a jump of the clock pauses the cleanup.

        Parameters
        ----------
        elapsed
            The reading of a monotonic clock.
        """
        if self._origin is not None and now - elapsed - self._origin > MAX_STEP:
            self._paused_until = elapsed + JUMP_PAUSE
        self._origin = now - elapsed
        if self._newest_night is None or self._newest_night[0] != newest_night:
            self._newest_night = newest_night, elapsed
        if elapsed < self._paused_until:
            return None
        night_begin = datetime.fromisoformat(str(newest_night)).replace(tzinfo=UTC)
        return night_begin + min(now - night_begin, NIGHT_LENGTH + elapsed - self._newest_night[1])
