"""Track the progress of a night from the deliveries and the job queue's events."""

import time
from dataclasses import dataclass, field

from rapid.job_queue.models import BatchKey, Event, EventKind


@dataclass
class ExposureProgress:
    """The progress of one planned exposure, from the delivery of its raws to its complete summaries."""

    n_detectors: int
    n_delivered: int = 0
    finished: set[int] = field(default_factory=set)
    """Detectors with a result of any pipeline."""

    batches: dict[str, bool] = field(default_factory=dict)
    """By pipeline: whether its summary is complete."""

    delivered_s: float | None = None
    complete_s: float | None = None
    """Time of the first complete summary, which is that of the quick look."""

    @property
    def is_complete(self) -> bool:
        """Whether every pipeline that runs on it has a complete summary."""
        return bool(self.batches) and all(self.batches.values())


@dataclass
class NightProgress:
    """The progress of a night."""

    exposures: dict[int, ExposureProgress]
    builds: dict[str, bool | None] = field(default_factory=dict)
    """For each batch that builds master calibs: whether it has built all of them; None while it runs."""

    begin_s: float = field(default_factory=time.monotonic)

    def elapsed_s(self) -> float:
        """Seconds since the night started."""
        return time.monotonic() - self.begin_s

    def delivered(self, exposure_id: int) -> None:
        """Record the delivery of a raw."""
        exposure = self.exposures[exposure_id]
        exposure.n_delivered += 1
        if exposure.n_delivered == exposure.n_detectors:
            exposure.delivered_s = self.elapsed_s()

    def add_event(self, event: Event) -> None:
        """Record an event of the job queue."""
        if event.batch_id is None:
            return
        key = BatchKey.parse(event.batch_id)
        exposure = self.exposures.get(key.exposure_id)
        if key.is_build:
            if event.kind is EventKind.EXPOSURE_POSTED:
                self.builds.setdefault(event.batch_id, None)
            elif event.kind is EventKind.SUMMARY_READY:
                self.builds[event.batch_id] = bool(event.data.get("is_complete"))
            return
        if exposure is None:
            return
        if event.kind is EventKind.EXPOSURE_POSTED:
            exposure.batches.setdefault(key.pipeline, False)
        elif event.kind is EventKind.JOB_FINISHED and event.detector is not None:
            exposure.finished.add(event.detector)
        elif event.kind is EventKind.SUMMARY_READY and event.data.get("is_complete"):
            exposure.batches[key.pipeline] = True
            exposure.complete_s = exposure.complete_s or self.elapsed_s()

    @property
    def n_complete(self) -> int:
        """Exposures with a complete summary."""
        return sum(exposure.is_complete for exposure in self.exposures.values())

    @property
    def n_open(self) -> int:
        """Exposures with delivered raws and without a complete summary."""
        return sum(exposure.n_delivered > 0 and exposure.complete_s is None for exposure in self.exposures.values())

    @property
    def n_finished(self) -> int:
        """Number of detectors with a result, over all exposures."""
        return sum(len(exposure.finished) for exposure in self.exposures.values())

    @property
    def n_detectors(self) -> int:
        """Detectors of the whole night."""
        return sum(exposure.n_detectors for exposure in self.exposures.values())

    @property
    def n_built(self) -> int:
        """Calib builds that have ended."""
        return sum(outcome is not None for outcome in self.builds.values())
