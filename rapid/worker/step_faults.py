"""Keep an optional step that hangs, or that ends its process, from costing the other measurements or the night's pace."""

import time
from collections import Counter
from typing import Any

from rapid.job_queue.models import STEP_KEY, Job

MAX_FAULTS = 2
"""Number of such faults in a row after which a step is left out for a while."""

MIN_PAUSE_S, PAUSE_FACTOR = 60.0, 10.0
"""The pause is this many times as long as the last attempt, so that further attempts take a small part of the time."""


class StepFaults:
    """What the parent of the payload processes knows about the optional steps that have cost it a process."""

    def __init__(self) -> None:
        self._n_faults: Counter[str] = Counter()
        self._pauses: dict[str, tuple[float, dict[str, Any]]] = {}

    def prepare(self, job: Job) -> Job:
        """Return a job with the steps that are paused."""
        paused = {step: error for step, (end_s, error) in self._pauses.items() if time.monotonic() < end_s}
        return job.model_copy(update={"paused_steps": paused}) if paused else job

    def record_fault(self, job: Job, step: str, error: dict[str, Any], *, lost_s: float) -> Job:
        """Record that a step has not returned, and return the job that does without it."""
        error = error | {STEP_KEY: step}
        self._n_faults[step] += 1
        if self._n_faults[step] >= MAX_FAULTS:
            message = f"it is left out for a while after this fault in an earlier job: {error.get('message')}"
            end_s = time.monotonic() + max(MIN_PAUSE_S, PAUSE_FACTOR * lost_s)
            self._pauses[step] = end_s, error | {"message": message}
        return job.model_copy(update={"failed_steps": job.failed_steps | {step: error}})

    def record_result(self, timings: dict[str, float]) -> None:
        """Forget the faults of the steps that a job has run to their end."""
        for step in [step for step in self._n_faults if f"{step}_s" in timings]:
            del self._n_faults[step]
            self._pauses.pop(step, None)
