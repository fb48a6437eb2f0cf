"""Follow the job queue's events, also through outages, and keep their history for the report."""

import contextlib
import threading
import time
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import NamedTuple

from rapid.definitions.exposure.formats import parse_name
from rapid.errors import StoreError
from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import BatchKey, Event, EventKind

MAX_REPEATS = 20
"""Number of times that the same event counts as progress. A role that goes round in circles causes it for ever."""


class Milestone(NamedTuple):
    """A stage that an exposure has reached.

    Attributes
    ----------
    name
        ``posted`` (its jobs are enqueued), ``result`` (a job has finished), ``summary``, ``complete`` (its summary covers
        all detectors) or ``quarantined`` (one of its raws).
    scope
        The pipeline, or for ``quarantined`` the detector; empty for any.
    """

    name: str
    exposure: int
    scope: str = ""


@dataclass
class QueueEventHistory:
    """The history of jobs and exposures, collected from the job queue's events."""

    kinds: Counter[str] = field(default_factory=Counter)
    starts: dict[tuple[str, int], list[tuple[int, str]]] = field(default_factory=dict)
    """By batch and detector, the time [ms] and the worker of each start of the job."""
    ends: dict[tuple[str, int], int] = field(default_factory=dict)
    settled: set[tuple[int, int]] = field(default_factory=set)
    """Exposure and detector of finished and failed jobs."""

    settled_detectors: dict[int, set[int]] = field(default_factory=dict)
    """By exposure, the detectors that need no more processing."""

    milestones: set[Milestone] = field(default_factory=set)
    """The stages that exposures have reached."""

    progress_s: float = field(default_factory=time.monotonic)
    """When the system last did something new [s, monotonic clock]."""
    _repeats: Counter[tuple[object, ...]] = field(default_factory=Counter)

    @property
    def n_redone(self) -> int:
        """Number of times that a job was started again."""
        return sum(len(starts) - 1 for starts in self.starts.values())

    def add_event(self, event: Event) -> None:
        """Record an event."""
        self.kinds[event.kind.value] += 1
        self._record_progress(event)
        self._record_milestones(event)
        if event.kind is EventKind.SUMMARY_READY and event.data.get("is_complete") and event.exposure_id:
            # Include detectors that were excluded, or settled before this follower started.
            self.settled_detectors.setdefault(event.exposure_id, set()).update(range(event.data.get("n_expected") or 0))
        if event.batch_id is None or event.detector is None:
            return
        job = (event.batch_id, event.detector)
        if event.kind is EventKind.JOB_STARTED:
            self.starts.setdefault(job, []).append((event.at_ms, str(event.data.get("worker", ""))))
        elif event.kind in {EventKind.JOB_FINISHED, EventKind.JOB_FAILED}:
            self.ends[job] = event.at_ms
            self.settled.add((event.exposure_id or 0, event.detector))
            self.settled_detectors.setdefault(event.exposure_id or 0, set()).add(event.detector)

    def _record_progress(self, event: Event) -> None:
        if event.batch_id is None:
            return  # Alerts and restarted workers are what a hanging system causes.
        key = event.kind, event.batch_id, event.detector
        self._repeats[key] += 1
        if self._repeats[key] <= MAX_REPEATS:
            self.progress_s = time.monotonic()

    def _record_milestones(self, event: Event) -> None:
        if event.kind is EventKind.RAW_QUARANTINED:
            raw = parse_name(str(event.data.get("uri", "")))
            if raw is not None and raw.exposure_id is not None:
                self.milestones |= {
                    Milestone("quarantined", raw.exposure_id, name) for name in (raw.detector_name or "", "")
                }
            return
        if event.batch_id is None or event.exposure_id is None:
            return
        reached = []
        if event.kind is EventKind.EXPOSURE_POSTED:
            reached = ["posted"]
        elif event.kind is EventKind.JOB_FINISHED:
            reached = ["result"]
        elif event.kind is EventKind.SUMMARY_READY:
            reached = ["summary", "complete"] if event.data.get("is_complete") else ["summary"]
        pipeline = BatchKey.parse(event.batch_id).pipeline
        for name in reached:
            self.milestones |= {Milestone(name, event.exposure_id, scope) for scope in (pipeline, "")}


class QueueEventFollower:
    """Follows the event stream in a thread of its own.

    Parameters
    ----------
    url, instrument
        Address of the job queue; outages of any length are allowed.
    on_event
        Called with every event, in the follower's thread.
    """

    def __init__(self, url: str, instrument: str, *, on_event: Callable[[Event], None] = lambda _event: None) -> None:
        self.history = QueueEventHistory()
        self._on_event = on_event
        self._job_queue = JobQueue(url, instrument, outage_s=600.0)
        self._last_event_id = "0"
        self._stopped = threading.Event()
        self._changed = threading.Condition()
        self._thread = threading.Thread(target=self._follow, name="job queue events", daemon=True)

    def start(self) -> None:
        """Start to listen."""
        self._thread.start()

    def stop(self) -> None:
        """Stop listening."""
        self._stopped.set()
        self._job_queue.close()
        self._thread.join(30)

    def wait_until(self, condition: Callable[[], bool], *, timeout_s: float) -> bool:
        """Wait until a condition holds, and check it after every event; return whether it holds."""
        with self._changed:
            return self._changed.wait_for(condition, timeout=timeout_s)

    def wait_for_event(self, timeout_s: float) -> None:
        """Wait for an event, or until the timeout."""
        with self._changed:
            self._changed.wait(timeout_s)

    def _follow(self) -> None:
        while not self._stopped.is_set():
            events: list[Event] = []
            with contextlib.suppress(StoreError, OSError, ValueError):
                events = self._job_queue.events(self._last_event_id, timeout_s=2.0)
            if self._stopped.is_set():
                return
            with self._changed:
                for event in events:
                    self._last_event_id = event.event_id
                    self.history.add_event(event)
                    self._on_event(event)
                self._changed.notify_all()
