"""Means of blocks of 4x4 pixels, which the ISR computes while the pixels are in the processor's cache.

The sky measurement and the source detection work on such blocks. Without these means they would have to read the whole
image and its mask again.
"""

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

BLOCK_SIDE_PX = 4
"""Pixels along each side of a block."""


@dataclass(frozen=True)
class SmallBlocks:
    """The block means of an image.

    Attributes
    ----------
    image : ndarray of shape (height, width), float32
        The image they belong to.
    means : ndarray of shape (height // 4, width // 4), float32
        Mean of all pixels of a block.
    flagged : ndarray of the same shape, uint8
        Nonzero if a pixel of the block is bad, saturated or hit by a cosmic ray. The mean of such a block must be
        recomputed from the image and the mask.
    """

    image: NDArray[np.float32]
    means: NDArray[np.float32]
    flagged: NDArray[np.uint8]

    def flag_pixels(self, places: NDArray[np.int64]) -> None:
        """Flag the blocks that contain some pixels. ``places`` has shape (n, 2) and holds their y and x."""
        rows, columns = places.T // BLOCK_SIDE_PX
        is_inside = (rows < self.flagged.shape[0]) & (columns < self.flagged.shape[1])
        self.flagged[rows[is_inside], columns[is_inside]] = 1

    def flag_box(self, x0: int, y0: int, x1: int, y1: int) -> None:
        """Flag the blocks that a box of pixels touches."""
        self.flagged[y0 // BLOCK_SIDE_PX : -(-y1 // BLOCK_SIDE_PX), x0 // BLOCK_SIDE_PX : -(-x1 // BLOCK_SIDE_PX)] = 1
