"""Choose which marked batches to compare next. This module has no I/O or clock.

The schedule only saves work. The marks say what is due, so a new leader starts with an empty one.
"""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum, auto

from rapid.job_queue.models import PROMPT, BatchKey
from rapid.stores.results.due_jobs import DueMark, DueReason

MAX_IN_FLIGHT = 20
"""Maximum number of batches of a lane in the job queue. Their 3800 LSSTCam jobs keep all workers busy."""

FIRST_DELAY_S, MAX_DELAY_S = 5.0, 120.0
"""Range of the time after which a waiting batch is compared again without an event."""


class Lane(Enum):
    """The kinds of work of which only a few batches are enqueued at a time. The night's own afterburners have no limit."""

    REPEATS = auto()
    REQUESTED_AFTERBURNERS = auto()


class Wait(Enum):
    """What a batch that keeps its marks waits for."""

    WORK = auto()
    """Its jobs, its summary, or the results that it needs."""
    ROOM = auto()
    BUILDS = auto()


@dataclass(frozen=True)
class Waiting:
    """Why a batch keeps its marks, the lane in which it is enqueued or wants to be, and the time after which it waits no more."""

    reason: Wait
    lane: Lane | None = None
    max_s: float = field(default=MAX_DELAY_S, compare=False)


@dataclass
class _Entry:
    waiting: Waiting
    last_mark_id: int
    delay_s: float
    until_s: float


def _find_last_change(marks: Sequence[DueMark]) -> int:
    """Return the id of the last mark that no summary is expected to follow."""
    return max((mark.id for mark in marks if mark.reason is not DueReason.RESULT), default=0)


class Schedule:
    """The batches that were compared and still wait."""

    def __init__(self, max_in_flight: int = MAX_IN_FLIGHT) -> None:
        self._max_in_flight = max_in_flight
        self._entries: dict[BatchKey, _Entry] = {}
        self._n_in_flight: Counter[Lane | None] = Counter()

    def has_room(self, lane: Lane | None) -> bool:
        """Return whether another batch may be enqueued in a lane."""
        return lane is None or self._n_in_flight[lane] < self._max_in_flight

    def is_ready(self, key: BatchKey, marks: Sequence[DueMark], *, now_s: float, has_pending_builds: bool) -> bool:
        """Return whether a batch should be compared now."""
        entry = self._entries.get(key)
        if entry is None or entry.last_mark_id < _find_last_change(marks) or entry.until_s <= now_s:
            return True
        if entry.waiting.reason is Wait.ROOM:
            return self.has_room(entry.waiting.lane)
        return entry.waiting.reason is Wait.BUILDS and not has_pending_builds

    def begin(self, key: BatchKey) -> Lane | None:
        """Free the place of a batch while it is compared, and return the lane in which it was enqueued."""
        entry = self._entries.get(key)
        if entry is None or entry.waiting.reason is not Wait.WORK:
            return None
        lane, entry.waiting = entry.waiting.lane, Waiting(Wait.WORK)
        self._n_in_flight[lane] -= 1
        return lane

    def record(self, key: BatchKey, marks: Sequence[DueMark], waiting: Waiting | None, *, now_s: float) -> None:
        """Record the outcome of a comparison; None if the marks were cleared."""
        earlier = self._entries.pop(key, None)
        if waiting is None:
            return
        delay_s = min(2 * earlier.delay_s, MAX_DELAY_S) if earlier else FIRST_DELAY_S
        until_s = now_s + min(delay_s, waiting.max_s) if waiting.reason is Wait.WORK else float("inf")
        self._entries[key] = _Entry(waiting, _find_last_change(marks), delay_s, until_s)
        self._n_in_flight[waiting.lane] += waiting.reason is Wait.WORK

    def wake(self, keys: Iterable[BatchKey]) -> None:
        """Have some batches compared at the next step."""
        for key in keys:
            if entry := self._entries.get(key):
                entry.until_s, entry.delay_s = 0.0, FIRST_DELAY_S / 2

    def wake_requested_runs(self) -> None:
        """Have the batches of campaigns and requests compared at the next step, because one of these has been cancelled."""
        self.wake(key for key in self._entries if key.run != PROMPT)

    def keep_only(self, marked: Mapping[BatchKey, object]) -> None:
        """Forget the batches whose marks somebody else has cleared."""
        for key in self._entries.keys() - marked.keys():
            self.begin(key)
            del self._entries[key]
