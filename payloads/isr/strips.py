"""Calibrate only some strips of each amplifier's rows, to save time, and decide whether the strips suffice.

The layout is changed to that of a shorter detector, so that the usual code can calibrate the strips.
"""

from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from payloads.isr.inputs import AmpLayout, IsrInputs, IsrPlanes
from payloads.plugin import Frame
from payloads.row_strips import RowStrips
from rapid.definitions.camera.models import Box

MIN_UNUSABLE_FRACTION = 0.1
"""Minimum saturated or bad fraction of an amplifier that stars and defects cannot explain. A single strip that is
completely saturated or bad already exceeds it.
"""


def segment_rows(imaging_box: Box, strips: RowStrips, raw_height: int) -> NDArray[np.intp]:
    """Return the rows of a segment to decode: the strips, and all rows before and after the imaging ones."""
    return np.concatenate(
        (np.arange(imaging_box.y0), imaging_box.y0 + strips.amp_rows, np.arange(imaging_box.y1, raw_height))
    )


def restrict_inputs_to_strips(inputs: IsrInputs, strips: RowStrips) -> IsrInputs:
    """Return the corrections for segments that have only their `segment_rows`."""
    return replace(inputs, layout=_cut_layout(inputs.layout, strips), calib_rows=strips.rows)


def full_frame_reason(frame: Frame, strips: RowStrips, planes: IsrPlanes) -> str | None:
    """Return the reason why all rows must be processed, or None.

    The skipped rows may hide further bias shifts, or the edge of a saturated or dead region.
    """
    if frame.metrics.get("n_bias_shifts"):
        return "bias shifts"
    n_saturated, _, n_bad = planes.flag_counts.T
    unusable_fraction = np.maximum(n_saturated, n_bad) / (len(strips.amp_rows) * frame.detector.amps[0].data.width)
    is_partly_unusable = (
        (unusable_fraction > MIN_UNUSABLE_FRACTION) & (unusable_fraction < 1.0 - MIN_UNUSABLE_FRACTION)
    ).any()
    if is_partly_unusable or any("partly_dead" in amp for amp in frame.amps.values()):
        return "a part of an amp is saturated or empty"
    return None


def _cut_layout(layout: AmpLayout, strips: RowStrips) -> AmpLayout:
    n_skipped = layout.data.height - len(strips.amp_rows)
    placements, bands = layout.placements.copy(), layout.bands.copy()
    placements[:, 1] = np.searchsorted(strips.rows, placements[:, 1])
    bands[:, 0] = np.searchsorted(strips.rows, bands[:, 0])
    return replace(
        layout,
        data=layout.data.model_copy(update={"height": len(strips.amp_rows)}),
        parallel_rows=layout.parallel_rows
        and (layout.parallel_rows[0] - n_skipped, layout.parallel_rows[1] - n_skipped),
        placements=placements,
        bands=bands,
        height=len(strips.rows),
    )
