"""Convert real time to the time of the job queue's clock, which runs faster or is paused during a replay.

Arrivals of raws are stamped with real time; control changes and decisions are stamped with the job queue's clock. Every
queue event has both times, in its id and in ``at_ms``. Between two events the clock is assumed to run at a constant rate.
"""

import math
from bisect import bisect_right

MIN_SAMPLE_SPACING_MS = 250
"""Minimum spacing of stored samples. Redundant ones are dropped, because a night has a million events."""

OFFSET_TOLERANCE_MS = 5
"""Tolerance for treating the offset between the clocks as constant. They are read one after the other, in whole ms."""

MIN_SLOPE_SPAN_MS = 2000
"""Minimum time span for measuring the rate before the first event or after the last one."""

CLOCK_TOLERANCE_S = 2.0
"""Differences between the clocks below this count as zero."""


class NightTime:
    """Converts real time to the job queue's time, by interpolation between samples of both clocks."""

    def __init__(self) -> None:
        self._real_ms: list[float] = []
        self._queue_ms: list[float] = []

    def add(self, real_ms: float, queue_ms: float) -> None:
        """Record the job queue's time at a real time [ms since the epoch], in any order."""
        real_samples, queue_samples = self._real_ms, self._queue_ms
        if real_samples and real_ms < real_samples[-1]:
            index = bisect_right(real_samples, real_ms)
            real_samples.insert(index, real_ms)
            queue_samples.insert(index, queue_ms)
            return
        if len(real_samples) > 1 and self._is_redundant(real_ms, queue_ms):
            real_samples.pop()
            queue_samples.pop()
        real_samples.append(real_ms)
        queue_samples.append(queue_ms)

    def _is_redundant(self, real_ms: float, queue_ms: float) -> bool:
        """Return whether the newest sample can be interpolated from its neighbours."""
        (older_real, newer_real), (older_queue, newer_queue) = self._real_ms[-2:], self._queue_ms[-2:]
        if real_ms - older_real < MIN_SAMPLE_SPACING_MS:
            return True
        offsets = {
            round((queue_time - real) / OFFSET_TOLERANCE_MS)
            for real, queue_time in ((older_real, older_queue), (newer_real, newer_queue), (real_ms, queue_ms))
        }
        return len(offsets) == 1

    @property
    def differs_from_real_time(self) -> bool:
        """Whether the job queue's clock ever differed from real time."""
        pairs = zip(self._real_ms, self._queue_ms, strict=True)
        return any(abs(queue_time - real) > CLOCK_TOLERANCE_S * 1000 for real, queue_time in pairs)

    @property
    def first_sample_s(self) -> float:
        """Real time of the first sample [s since the epoch]; minus infinity without samples."""
        return self._real_ms[0] / 1000 if self._real_ms else -math.inf

    def to_queue_time_s(self, real_s: float) -> float:
        """Return the job queue's time at a real time [s since the epoch]; the same time if there are no samples."""
        real_samples, queue_samples = self._real_ms, self._queue_ms
        if not real_samples:
            return real_s
        real_ms = real_s * 1000
        index = bisect_right(real_samples, real_ms)
        if index == 0:
            return (queue_samples[0] - (real_samples[0] - real_ms) * self._slope(at_start=True)) / 1000
        if index == len(real_samples):
            return (queue_samples[-1] + (real_ms - real_samples[-1]) * self._slope(at_start=False)) / 1000
        before, after = real_samples[index - 1], real_samples[index]
        fraction = (real_ms - before) / (after - before) if after > before else 1.0
        return (queue_samples[index - 1] + fraction * (queue_samples[index] - queue_samples[index - 1])) / 1000

    def _slope(self, *, at_start: bool) -> float:
        """Return the rate for extrapolation: that at the start or end of the samples, or 1 if their span is short."""
        real_samples, queue_samples = self._real_ms, self._queue_ms
        indices = range(1, len(real_samples)) if at_start else range(len(real_samples) - 2, -1, -1)
        end = 0 if at_start else -1
        for index in indices:
            span_ms = abs(real_samples[index] - real_samples[end])
            if span_ms >= MIN_SLOPE_SPAN_MS:
                return max((queue_samples[index] - queue_samples[end]) / (real_samples[index] - real_samples[end]), 0.0)
        return 1.0
