"""Record how the real operations of this process advance: which of them wait, and how they have failed.

`rapid.system.role_monitor` publishes the reports, and `rapid.coordination.health.findings` says what they mean.
"""

import threading
import time
from collections.abc import Hashable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from enum import StrEnum
from weakref import WeakSet

from rapid.errors import RapidError
from rapid.redaction import hide_known_secrets

MAX_ERROR_LENGTH = 400
MAX_RETRY_GAP_S = 600.0
"""If an item is remembered for longer than this, it is not retried at once, and so waits between its attempts too."""


class Stage(StrEnum):
    """The stages through which an exposure passes, in their order."""

    START = "start"
    """A role opens its stores."""
    LEADING = "leading"
    """A head prepares and runs its services."""
    LISTING = "listing"
    ENQUEUING = "enqueuing"
    ADMISSION = "admission"
    """The head checks that a raw fits its camera."""
    JOBS = "jobs"
    SUMMARIES = "summaries"
    SETTLING = "settling"
    ALERTS = "alerts"
    """The head evaluates the alert rules."""
    DELIVERY = "delivery"
    PLUGINS = "plugins"
    FILES = "files"
    """A role reads a file of the site again."""
    RECORDS = "records"
    """A role reads stored results."""
    BACKGROUND = "background"
    """Any other task, whose errors are only logged."""


@dataclass(frozen=True)
class StageReport:
    """The item of a stage that has waited longest in one process.

    Attributes
    ----------
    waited_s
        Time from its first attempt until now, or until its last attempt has failed, less any time that it may take.
    source
        The store, destination or plugin that the error is about; empty if that is not known.
    n_items
        Number of items that wait with it.
    """

    stage: str
    waited_s: float
    source: str = ""
    error: str = ""
    n_items: int = 1
    process: str = ""


@dataclass
class _Item:
    first_s: float
    allowed_s: float = 0.0
    ended_s: float | None = None
    """End of the last attempt; None during an attempt."""
    source: str = ""
    error: str = ""


_registry: "WeakSet[StageProgress]" = WeakSet()
_lock = threading.Lock()


def describe_failure(error: Exception | str) -> str:
    """Return an error as one short line without secrets."""
    if isinstance(error, Exception) and not isinstance(error, RapidError):
        error = hide_known_secrets(f"{type(error).__name__}: {error}")
    return str(error).partition("\n")[0][:MAX_ERROR_LENGTH]


class StageProgress:
    """The items of one stage whose attempts are running or have failed. It is thread-safe.

    Parameters
    ----------
    source
        What its errors are about, unless they name a store themselves.
    silence_s
        Time after its last attempt at which a failed item is taken to be gone. If it is infinite, the item waits until
        it succeeds.
    """

    def __init__(self, stage: Stage, source: str = "", *, silence_s: float = 10.0) -> None:
        self.stage, self._source = stage, source
        self._silence_s = silence_s
        self._items: dict[Hashable, _Item] = {}
        with _lock:
            _registry.add(self)

    @contextmanager
    def attempt(self, item: Hashable = None, *, allowed_s: float = 0.0) -> Iterator[None]:
        """Record an attempt and its outcome. It does not count as waiting for the first ``allowed_s``."""
        self.begin(item, allowed_s=allowed_s)
        try:
            yield
        except Exception as error:
            self.fail(error, item)
            raise
        except BaseException:
            self.succeed(item)
            raise
        self.succeed(item)

    def begin(self, item: Hashable = None, *, allowed_s: float = 0.0) -> None:
        """Record the start of an attempt."""
        with _lock:
            state = self._find(item)
            state.allowed_s, state.ended_s = allowed_s, None

    def advance(self, item: Hashable = None) -> None:
        """Record that a long attempt has made a step, so that its wait begins again."""
        with _lock:
            self._items[item] = _Item(time.monotonic())

    def fail(self, error: Exception | str, item: Hashable = None, *, source: str = "", waited_s: float = 0.0) -> None:
        """Record that an attempt has failed. Give ``waited_s`` if the item is known to have waited that long."""
        if isinstance(error, RapidError):
            source = str(error.facts.get("store", source))

        with _lock:
            state = self._find(item)
            state.allowed_s, state.ended_s = 0.0, time.monotonic()
            state.first_s = min(state.first_s, state.ended_s - waited_s)
            state.source, state.error = source, describe_failure(error)

    def succeed(self, item: Hashable = None) -> None:
        """Record that an item no longer waits here."""
        with _lock:
            self._items.pop(item, None)

    def clear(self) -> None:
        """Record that no item waits here."""
        with _lock:
            self._items.clear()

    def close(self) -> None:
        """End the reports, because this process no longer does the work."""
        with _lock:
            _registry.discard(self)

    def _find(self, item: Hashable) -> _Item:
        if item not in self._items or self._is_gone(self._items[item]):
            self._items[item] = _Item(time.monotonic())
        return self._items[item]

    def _is_gone(self, state: _Item) -> bool:
        return state.ended_s is not None and time.monotonic() - state.ended_s > self._silence_s

    def _measure_wait_s(self, state: _Item) -> float:
        if state.ended_s is None or self._silence_s > MAX_RETRY_GAP_S:
            return time.monotonic() - state.first_s
        return state.ended_s - state.first_s

    def report(self) -> StageReport | None:
        """Return the failed item that has waited longest, or else the most overdue one; None if there is no item."""
        with _lock:
            self._items = {key: state for key, state in self._items.items() if not self._is_gone(state)}
            states = [state for state in self._items.values() if state.error] or list(self._items.values())
            if not states:
                return None
            waits_s = [self._measure_wait_s(state) - state.allowed_s * (not state.error) for state in states]
            oldest = states[waits_s.index(max(waits_s))]
            source = (oldest.source or self._source) if oldest.error else ""
            return StageReport(self.stage, round(max(waits_s), 1), source, oldest.error, len(states))


def list_progress() -> list[StageProgress]:
    """Return all records of this process."""
    with _lock:
        return list(_registry)


def list_reports() -> list[StageReport]:
    """Return the present reports of this process."""
    return [report for progress in list_progress() if (report := progress.report())]
