"""Limit the number of exposures in progress when a night is played as fast as possible."""

import math
import threading
from collections.abc import Callable

from replay.playing.queue_events import QueueEventFollower
from replay.recording.events import RawsEvent
from replay.recording.models import Recording


class ExposureLimit:
    """Blocks the delivery of raws while too many exposures are being processed.

    Parameters
    ----------
    max_open
        Maximum number of exposures that have started but not finished.
    stall_s
        Timeout of one wait [s]. After it, ``on_timeout`` is called, and the limit is no longer enforced.
    has_failed
        Returns whether the night has failed, so that no wait is of any use.
    """

    def __init__(
        self,
        follower: QueueEventFollower,
        recording: Recording,
        *,
        max_open: int,
        stall_s: float,
        on_timeout: Callable[[], object],
        has_failed: Callable[[], bool],
    ) -> None:
        self._follower = follower
        self._n_expected_raws = _count_on_time_raws(recording)
        self._max_open = max_open
        self._stall_s = stall_s
        self._on_timeout = on_timeout
        self._has_failed = has_failed
        self._begun_exposures: list[int] = []
        self.stalled = threading.Event()

    def __call__(self, exposure: int) -> None:
        """Wait until the next exposure may start."""
        follower = self._follower

        def has_room() -> bool:
            settled = follower.history.settled_detectors
            in_progress = [
                e for e in self._begun_exposures if len(settled.get(e, ())) < self._n_expected_raws.get(e, 0)
            ]
            self._begun_exposures = in_progress
            return len(in_progress) < self._max_open or self._has_failed()

        if not self.stalled.is_set() and not follower.wait_until(has_room, timeout_s=self._stall_s):
            self.stalled.set()
            self._on_timeout()
        self._begun_exposures.append(exposure)


def _count_on_time_raws(recording: Recording) -> dict[int, int]:
    """Return the number of raws of each exposure that arrive before the next exposure."""
    arrivals = [event for event in recording.events if isinstance(event, RawsEvent)]
    first_s: dict[int, float] = {}
    for event in arrivals:
        first_s.setdefault(event.exposure, event.at_s)
    on_time: dict[int, set[str]] = {}
    for event in arrivals:
        later_starts = [at_s for exposure, at_s in first_s.items() if at_s > first_s[event.exposure]]
        if event.at_s < min(later_starts, default=math.inf):
            # Damaged raws are quarantined, so they have no job that ends.
            on_time.setdefault(event.exposure, set()).update(set(event.detectors) - event.quarantined.keys())
    return {exposure: len(detectors) for exposure, detectors in on_time.items()}
