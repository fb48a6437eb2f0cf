"""The features of a slitless spectrum."""

import math

from pydantic import Field

from payloads.verdict.features.groups.record import Estimate, StoredRecord

MAX_SATURATED_ROWS = 0.02
"""Maximum fraction of a first order's rows with a saturated pixel."""


class SpectrumFeatures(StoredRecord):
    """The first order of the brightest slitless spectrum."""

    across_px: float | None = Field(default=None, description="Position of the trace; None if there is none.")
    along_px: float | None = Field(default=None, description="Position of the zeroth order along the dispersion.")
    rate_e_s: Estimate | None = Field(default=None, description="Rate per row in the brightest part.")
    saturated_fraction: float = 0.0
    length_px: float = 0.0
    is_cut_off: bool = Field(default=False, description="Whether much of it is beyond an edge of the CCD.")

    @property
    def is_found(self) -> bool:
        """Whether the image has a trace."""
        return self.across_px is not None

    @property
    def is_saturated(self) -> bool:
        """Whether more of it is saturated than a star or a hot pixel on the trace explains."""
        return self.saturated_fraction > MAX_SATURATED_ROWS

    def measure_distance_px(self, other: "SpectrumFeatures") -> float:
        """Return the distance to another spectrum, along the axes on which both have a position."""
        pairs = (self.across_px, other.across_px), (self.along_px, other.along_px)
        return math.hypot(*(own - theirs for own, theirs in pairs if own is not None and theirs is not None))
