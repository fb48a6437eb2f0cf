"""Equalise the sky level under the Bayer filters of a one-shot colour camera, so that the sky has no pattern."""

from collections.abc import Mapping
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

BAYER_KEYS = ("BAYERPAT", "COLORTYP", "CFAPATTN", "CFA_PAT", "CFA", "BAYER", "FILTER")
"""Header keys with the order of the filters: RGGB, GBRG, ..."""

CELL_PX = 32
"""Side of the square cells in which the sky level of each colour is measured, in pixels of that colour."""


def has_colour_filters(header: Mapping[str, Any]) -> bool:
    """Return whether a header describes a colour filter array.

    Examples
    --------
    >>> has_colour_filters({"BAYERPAT": "RGGB"}), has_colour_filters({"COLORTYP": "mono"}), has_colour_filters({})
    (True, False, False)
    """
    values = (str(header.get(key) or "").strip().upper() for key in BAYER_KEYS)
    return any(len(pattern) == 4 and set(pattern) == {"R", "G", "B"} for pattern in values)


def grey_sample(image: NDArray[np.float32]) -> NDArray[np.float32]:
    """Return a sample for statistics: the means of the 2x2 Bayer blocks that start in every 16th row.

    Sigma clipping of the original pixels would reject whole colours.

    Examples
    --------
    >>> grey_sample(np.tile(np.float32([[9, 1], [1, 1]]), (9, 1))).tolist()
    [3.0, 3.0]
    """
    height, width = (side // 2 * 2 for side in image.shape)
    colour_planes = [image[row:height:16, column:width:2] for row in (0, 1) for column in (0, 1)]
    return np.asarray(np.mean(colour_planes, axis=0, dtype=np.float32).ravel())


def equalise_colour_levels(image: NDArray[np.float32]) -> None:
    """Subtract the colour of the sky in place, so that the four pixels of a 2x2 Bayer block have the same sky level."""
    height, width = (side // 2 * 2 for side in image.shape)
    colour_planes = [image[row:height:2, column:width:2] for row in (0, 1) for column in (0, 1)]
    cell_grid_size = max(1, width // 2 // CELL_PX), max(1, height // 2 // CELL_PX)
    # The median filter rejects cells with bright stars.
    sky_levels = [
        cv2.medianBlur(cv2.resize(plane, cell_grid_size, interpolation=cv2.INTER_AREA), 5) for plane in colour_planes
    ]
    mean_level = np.mean(sky_levels, axis=0, dtype=np.float32)
    for plane, sky_level in zip(colour_planes, sky_levels, strict=True):
        plane -= cv2.resize(sky_level - mean_level, plane.shape[::-1], interpolation=cv2.INTER_LINEAR)
