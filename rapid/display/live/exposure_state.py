"""The state of an exposure in memory: one batch per pipeline, each with one cell (state and metrics) per detector."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any

from payloads.verdict.verdict import Verdict
from rapid.definitions.pipeline.models import is_calib_build_pipeline
from rapid.definitions.pipeline.store import main_pipeline
from rapid.display.models import DetectorCell
from rapid.stores.results.models import SETTLED, ExposureSummary

NO_PIPELINE = ""
"""Placeholder for the pipeline name of an exposure that has no readable file, and therefore no pipeline."""


@dataclass
class LiveBatch:
    """One pipeline's batch of an exposure."""

    pipeline: str
    image_type: str = "unknown"
    info: dict[str, Any] = field(default_factory=dict)
    cells: dict[int, DetectorCell] = field(default_factory=dict)
    summary: ExposureSummary | None = None
    control: Mapping[str, Any] = field(default_factory=dict)
    """The control settings that applied when the batch was enqueued."""
    provisional_verdict: Verdict | None = None
    """The provisional verdict from the first CCDs, shown until there is a summary."""
    n_provisional_ccds: int = 0
    """Number of CCDs that the provisional verdict is based on."""

    @property
    def is_settled(self) -> bool:
        """Whether every expected detector has reached a final state."""
        return all(cell.state in SETTLED for cell in self.cells.values())

    @property
    def is_build(self) -> bool:
        """Whether this builds a calib from several exposures."""
        return is_calib_build_pipeline(self.pipeline)


@dataclass
class LiveExposure:
    """An exposure and its batches, by pipeline."""

    exposure_id: int
    batches: dict[str, LiveBatch] = field(default_factory=dict)
    first_seen: datetime | None = None
    updated: datetime | None = None

    def batch(self, pipeline: str) -> LiveBatch:
        """Return a pipeline's batch; create it if necessary."""
        if pipeline != NO_PIPELINE:
            self.batches.pop(NO_PIPELINE, None)
        return self.batches.setdefault(pipeline, LiveBatch(pipeline))

    @property
    def main(self) -> LiveBatch:
        """The batch whose metrics and verdict represent the exposure."""
        return self.batches[main_pipeline({name: _count_detectors(batch) for name, batch in self.batches.items()})]


def _count_detectors(batch: LiveBatch) -> int:
    return batch.summary.n_expected if batch.summary is not None and not batch.cells else len(batch.cells)
