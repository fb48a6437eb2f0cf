"""An image that consists of strips of a detector's rows, joined without their gaps.

Processing only some rows saves time. The compiled code treats them as the image of a shorter CCD. Results are converted
back: positions are those on the detector, and counts are estimates for all its rows.
"""

from collections.abc import Iterable, MutableMapping
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from payloads.indices import round_to_index
from payloads.measured import Metric
from rapid.definitions.camera.models import Detector
from rapid.definitions.camera.strips import STRIP_ALIGNMENT_ROWS, choose_strips

Array = NDArray[np.float64]


@dataclass(frozen=True)
class RowStrips:
    """The measured rows of a detector.

    Attributes
    ----------
    amp_rows
        The measured rows among the imaging rows of every amp, in read-out order.
    rows
        The detector's row for each row of the image, ascending.
    strip_height, detector_height
        Rows of one strip, and of the whole detector.
    """

    amp_rows: NDArray[np.intp]
    rows: NDArray[np.intp]
    strip_height: int
    detector_height: int

    @classmethod
    def of(cls, detector: Detector, fraction: float) -> "RowStrips | None":
        """Return the strips for a fraction of the rows; None if all rows must be used."""
        strips = choose_strips(detector, fraction)
        if not strips:
            return None
        amp_rows = np.concatenate([np.arange(strip.start, strip.stop) for strip in strips])
        readout_starts = {(amp.trimmed.y1 - 1, -1) if amp.flip_y else (amp.trimmed.y0, 1) for amp in detector.amps}
        rows = np.sort([first + direction * amp_rows for first, direction in readout_starts], axis=None)
        return cls(amp_rows, rows, len(strips[0]), detector.height)

    @property
    def fraction(self) -> float:
        """Fraction of the detector's rows."""
        return len(self.rows) / self.detector_height

    @property
    def starts(self) -> NDArray[np.intp]:
        """The detector's row at which each strip starts."""
        return self.rows[:: self.strip_height]

    def to_detector(self, y_px: Array) -> Array:
        """Convert positions in the image to positions on the detector."""
        row = round_to_index(y_px).clip(0, len(self.rows) - 1)
        return np.asarray(y_px + (self.rows[row] - row))

    def to_image(self, y_px: Array, *, edge_px: float) -> Array:
        """Convert positions on the detector to positions in the image; NaN in gaps and near the edges of strips."""
        strip = (np.searchsorted(self.starts, y_px, side="right") - 1).clip(0)
        row_in_strip = y_px - self.starts[strip]
        is_inside = (row_in_strip >= edge_px) & (row_in_strip <= self.strip_height - 1 - edge_px)
        return np.where(is_inside, strip * self.strip_height + row_in_strip, np.nan)

    def spread_binned(self, binned: NDArray[np.float32]) -> NDArray[np.float32]:
        """Expand the binned image of the strips to the size of the whole detector's, with NaN in the gaps."""
        full_size = np.full((self.detector_height // STRIP_ALIGNMENT_ROWS, binned.shape[1]), np.nan, dtype=np.float32)
        full_size[self.rows[STRIP_ALIGNMENT_ROWS // 2 :: STRIP_ALIGNMENT_ROWS] // STRIP_ALIGNMENT_ROWS] = binned
        return full_size

    def scale_counts(self, metrics: MutableMapping[str, Metric], names: Iterable[str]) -> None:
        """Replace the named metrics, which are counts in the strips, by estimates for all rows."""
        for name in names:
            if isinstance(count := metrics.get(name), int):
                metrics[name] = round(count / self.fraction)
