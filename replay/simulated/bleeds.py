"""Bleeds: the charge above a pixel's full well spills along its column, and from there into the serial register."""

import numpy as np
from numpy.typing import NDArray
from pydantic import Field

from rapid.definitions.camera.models import Amp, Detector
from rapid.documents import FiniteFrozenModel

EDGE_BLEED_HEIGHT = 0.15
"""Fraction of an amplifier's rows that an edge bleed floods. `lsst.ip.isr` masks 350 of the 2002 rows of an e2v CCD."""
OVERSCAN_FRACTION = 0.005
"""Assumed fraction of the full well that is left in the serial overscan of these rows."""


class Bleeds(FiniteFrozenModel):
    """How saturated stars bleed."""

    full_well: float = Field(
        default=1.0, ge=0.1, le=1, description="Level of the bleeds, as a fraction of the camera's saturation level."
    )
    edge_amps: tuple[str, ...] = Field(
        default=(), description="Amplifiers of each CCD in which a bleed floods the first rows and their overscan."
    )


def spill_column(column: NDArray[np.float32], full_well_e: float) -> None:
    """Move the excess charge of a column to the nearest pixels with room, half each way. At the ends it is drained."""
    half_excess = 0.5 * np.maximum(column - full_well_e, 0.0).astype(np.float64)
    np.minimum(column, full_well_e, out=column)

    for pixels, excess in ((column, half_excess), (column[::-1], half_excess[::-1])):
        # The charge that moves on is the running sum of excess minus room, restarted wherever it falls to zero.
        balance = np.cumsum(excess - (full_well_e - pixels))
        moving = balance - np.minimum(np.minimum.accumulate(balance), 0.0)
        pixels[:] = pixels + excess - np.diff(moving, prepend=0.0)


def add_bleeds(signal_e: NDArray[np.float32], detector: Detector, bleeds: Bleeds) -> None:
    """Let the columns of an assembled image bleed, in place. No charge crosses from one amplifier to another."""
    for amp in detector.amps:
        full_well_e = bleeds.full_well * amp.saturation * amp.gain
        pixels = signal_e[amp.trimmed.slices]
        for x in np.flatnonzero(pixels.max(axis=0) > full_well_e):
            spill_column(pixels[:, x], full_well_e)


def add_edge_bleed(segment_adu: NDArray[np.int32], amp: Amp, bleeds: Bleeds) -> None:
    """Flood the first rows of a raw segment from its middle column on, in place."""
    full_well_adu = bleeds.full_well * amp.saturation
    rows = segment_adu[amp.data.y0 : amp.data.y0 + round(EDGE_BLEED_HEIGHT * amp.data.height)]
    rows[:, amp.data.x0 + amp.data.width // 2 : amp.data.x1] = np.median(rows) + full_well_adu
    rows[:, amp.data.x1 :] += round(OVERSCAN_FRACTION * full_well_adu)
