"""Recognise an edge bleed: the charge of a bright star that has reached the serial register, and floods the first rows.

It spills into the overscan of these rows, and through crosstalk into that of the other amplifiers.
"""

from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

from payloads.mask import MIN_BLEED_LEVEL, SAT
from rapid.definitions.camera.models import Amp

MIN_WIDTH_PX = 4
"""Number of full pixels in a row that a hot column does not give."""
FIRST_ROW = 10
"""The first row that the dim border of a CCD does not affect."""
MAX_HEIGHT_FRACTION = 0.25
"""Fraction of an amplifier's rows that an edge bleed can disturb. `lsst.ip.isr` masks 350 of 2002."""


def count_flooded_rows(image: NDArray[np.float32], mask: NDArray[np.int32], amps: Sequence[Amp]) -> int:
    """Return the number of first rows in which a step of the overscan may be an edge bleed, and no fault of the bias."""
    if any(_has_edge_bleed(image, mask, amp) for amp in amps):
        return round(MAX_HEIGHT_FRACTION * amps[0].data.height)
    return 0


def _has_edge_bleed(image: NDArray[np.float32], mask: NDArray[np.int32], amp: Amp) -> bool:
    """Return whether an amplifier has full pixels beside its serial register."""
    row = -1 - FIRST_ROW if amp.flip_y else FIRST_ROW
    pixels, bits = (plane[amp.trimmed.slices][row] for plane in (image, mask))
    # An overscan that is full has been subtracted from the row, and has made the other pixels negative.
    is_full = (np.abs(pixels) > MIN_BLEED_LEVEL * amp.saturation * amp.gain) | (bits & SAT != 0)
    return bool(np.count_nonzero(is_full) >= MIN_WIDTH_PX)
