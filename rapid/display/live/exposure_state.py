"""The state of an exposure in memory: for each pipeline that runs on it, the status and metrics of every detector."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any

from payloads.verdict.verdict import Verdict
from rapid.definitions.exposure.models import is_on_sky
from rapid.definitions.exposure.stored_control import StoredControl
from rapid.definitions.pipeline.store import is_calib_build_pipeline, main_pipeline
from rapid.display.models import LiveDetectorStatus
from rapid.stores.results.models import SETTLED, ExposureSummary

NO_PIPELINE = ""
"""Placeholder for the pipeline name of an exposure that has no readable file, and therefore no pipeline."""


@dataclass
class LiveBatch:
    """The state of one batch: all jobs of one pipeline on one exposure."""

    pipeline: str
    image_type: str = "unknown"
    info: dict[str, Any] = field(default_factory=dict)
    """The exposure's metadata from its FITS headers."""
    detector_statuses: dict[int, LiveDetectorStatus] = field(default_factory=dict)
    summary: ExposureSummary | None = None
    control: Mapping[str, Any] = field(default_factory=dict)
    """The operators' settings, such as the CCD selection, that applied when the batch was enqueued."""
    provisional_verdict: Verdict | None = None
    """The provisional verdict from the first CCDs, shown until there is a summary."""
    n_provisional_ccds: int = 0
    """Number of CCDs that the provisional verdict is based on."""

    def has_outlived(self, summary: ExposureSummary) -> bool:
        """Return whether it has a later summary, or has begun again for raws that have changed since this one."""
        is_of_earlier_raws = summary.decisions.raw_revision < StoredControl(self.control).raw_revision
        return is_of_earlier_raws or (self.summary is not None and self.summary.version > summary.version)

    def set_control(self, control: Mapping[str, Any]) -> None:
        """Record the settings of the batch. If it has begun again for changed raws, its earlier outcome is forgotten."""
        if StoredControl(control).raw_revision > StoredControl(self.control).raw_revision:
            self.detector_statuses.clear()
            self.summary, self.provisional_verdict, self.n_provisional_ccds = None, None, 0
        self.control = control or self.control

    @property
    def is_settled(self) -> bool:
        """Whether every expected detector has reached a final state."""
        return all(detector_status.state in SETTLED for detector_status in self.detector_statuses.values())

    @property
    def is_sky(self) -> bool:
        """Whether the exposure is of the sky. Its header decides until there is a summary."""
        return is_on_sky(self.image_type, self.info) if self.summary is None else self.summary.is_sky

    @property
    def is_calib_build(self) -> bool:
        """Whether the pipeline combines several exposures into a master calib."""
        return is_calib_build_pipeline(self.pipeline)


@dataclass
class LiveExposure:
    """An exposure and its batches, by pipeline."""

    exposure_id: int
    batches: dict[str, LiveBatch] = field(default_factory=dict)
    first_seen: datetime | None = None
    updated: datetime | None = None
    clock_epoch: int = 0
    """The epoch of the camera's clock; see `rapid.definitions.exposure.arrival_stamp.ArrivalStamp`."""

    def batch(self, pipeline: str) -> LiveBatch:
        """Return a pipeline's batch; create it if necessary."""
        if pipeline != NO_PIPELINE:
            self.batches.pop(NO_PIPELINE, None)
        return self.batches.setdefault(pipeline, LiveBatch(pipeline))

    @property
    def main_batch(self) -> LiveBatch:
        """The batch of the main pipeline, usually the quick look, whose metrics and verdict represent the exposure."""
        return self.batches[main_pipeline({name: _count_detectors(batch) for name, batch in self.batches.items()})]


def _count_detectors(batch: LiveBatch) -> int:
    return (
        batch.summary.n_expected
        if batch.summary is not None and not batch.detector_statuses
        else len(batch.detector_statuses)
    )
