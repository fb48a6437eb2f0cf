"""Compute the latencies of jobs and exposures from the job queue's events, without I/O."""

import math
from collections import deque
from collections.abc import Iterable

from rapid.base.runtime.lru_cache import LruCache
from rapid.display.api.cluster.models import LatencyStatistics
from rapid.job_queue.models import BatchKey, Event, EventKind

MAX_SAMPLES = 2000
"""Number of samples kept per latency: enough for 20 above the 99th percentile, and few enough to cover only minutes."""

MAX_TRACKED_JOBS = 20_000
"""Maximum number of unfinished batches and jobs that are tracked. The event stream holds fewer events than this."""


class LatencyTracker:
    """Collects the waiting time, run time and total latency of each pipeline."""

    def __init__(self) -> None:
        self.last_event_id = "0-0"
        """Id of the last processed event."""
        self._enqueued_ms: LruCache[str, int] = LruCache(MAX_TRACKED_JOBS)
        self._started_ms: LruCache[tuple[str, int], int] = LruCache(MAX_TRACKED_JOBS)
        self._samples: dict[tuple[str, str], deque[float]] = {}

    def add_events(self, events: Iterable[Event]) -> None:
        """Process events, in order."""
        for event in events:
            self.last_event_id = event.event_id
            if event.batch_id is not None:
                self._add_event(event, event.batch_id)

    def compute_statistics(self) -> list[LatencyStatistics]:
        """Return median, 99th percentile and maximum by pipeline, in the order of a job's steps."""
        steps = ("wait", "run", "total")
        statistics = []
        for name, step in sorted(self._samples, key=lambda key: (key[0], steps.index(key[1]))):
            samples = sorted(self._samples[name, step])
            statistics.append(
                LatencyStatistics(
                    name=name,
                    step=step,
                    n=len(samples),
                    p50_s=percentile(samples, 50.0),
                    p99_s=percentile(samples, 99.0),
                    max_s=samples[-1],
                )
            )
        return statistics

    def _add_event(self, event: Event, batch_id: str) -> None:
        pipeline = BatchKey.parse(batch_id).pipeline
        detector = -1 if event.detector is None else event.detector
        if event.kind is EventKind.EXPOSURE_POSTED:
            # A batch (all jobs of one pipeline on one exposure) is enqueued again when more raw files arrive.
            # Keep the first time, because the observer has been waiting since then.
            self._enqueued_ms.setdefault(batch_id, event.at_ms)
        elif event.kind is EventKind.JOB_STARTED:
            self._add_sample(pipeline, "wait", self._enqueued_ms.get(batch_id), event.at_ms)
            self._started_ms[batch_id, detector] = event.at_ms
        elif event.kind in {EventKind.JOB_FINISHED, EventKind.JOB_FAILED}:
            self._add_sample(pipeline, "run", self._started_ms.pop((batch_id, detector), None), event.at_ms)
        elif event.kind is EventKind.JOB_RETURNED:
            self._started_ms.pop((batch_id, detector), None)  # An interrupted job would bias the run time.
        elif event.kind is EventKind.SUMMARY_READY and event.data.get("version") == 1:
            self._add_sample(pipeline, "total", self._enqueued_ms.get(batch_id), event.at_ms)

    def _add_sample(self, pipeline: str, step: str, start_ms: int | None, end_ms: int) -> None:
        if start_ms is not None and end_ms >= start_ms:
            self._samples.setdefault((pipeline, step), deque(maxlen=MAX_SAMPLES)).append((end_ms - start_ms) / 1000)


def percentile(values: list[float], percent: float) -> float:
    """Return a percentile of sorted values, by the nearest-rank method.

    Examples
    --------
    >>> percentile([1.0, 2.0, 3.0, 4.0], 50.0), percentile([1.0, 2.0], 99.0)
    (2.0, 2.0)
    """
    return values[max(math.ceil(percent / 100 * len(values)) - 1, 0)]
