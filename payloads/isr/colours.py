"""Equalise the sky level under the Bayer filters of a one-shot colour camera, so that the sky has no pattern."""

from collections.abc import Mapping
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from payloads.kernel import kernel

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


@kernel(allocates=False)
def _average_rows(image: NDArray[np.float32], means: NDArray[np.float32]) -> None:
    """Average the even and the odd rows in cells of equal height. ``means`` are zeros of shape (2, n_cells, width)."""
    n_pairs, n_cells = image.shape[0] // 2, means.shape[1]
    side = n_pairs / n_cells
    for cell in range(n_cells):
        for pair in range(int(cell * side), min(int((cell + 1) * side) + 1, n_pairs)):
            weight = np.float32((min(pair + 1, (cell + 1) * side) - max(pair, cell * side)) / side)
            for parity in range(2):
                row, mean = image[2 * pair + parity], means[parity, cell]
                for x in range(mean.shape[0]):
                    mean[x] += weight * row[x]


@kernel(allocates=False)
def _subtract_rows(image: NDArray[np.float32], levels: NDArray[np.float32]) -> None:
    """Subtract levels in the form of `_average_rows`, interpolated linearly between the centres of the cells."""
    n_pairs, n_cells = image.shape[0] // 2, levels.shape[1]
    for y in range(2 * n_pairs):
        position = max((y // 2 + 0.5) * n_cells / n_pairs - 0.5, 0.0)
        cell = int(position)
        row, lower, upper = image[y], levels[y % 2, cell], levels[y % 2, min(cell + 1, n_cells - 1)]
        fraction = np.float32(position - cell)
        for x in range(lower.shape[0]):
            row[x] -= lower[x] + fraction * (upper[x] - lower[x])


def equalise_colour_levels(image: NDArray[np.float32]) -> None:
    """Subtract the colour of the sky in place, so that the four pixels of a 2x2 Bayer block have the same sky level."""
    height, width = (side // 2 for side in image.shape)
    if not (height and width):
        return
    n_rows, n_columns = max(1, height // CELL_PX), max(1, width // CELL_PX)
    rows = np.zeros((2, n_rows, 2 * width), np.float32)
    _average_rows(image, rows)
    colour_planes = [rows[row, :, column::2] for row in (0, 1) for column in (0, 1)]
    # The median filter rejects cells with bright stars.
    sky_levels = [
        cv2.medianBlur(cv2.resize(plane, (n_columns, n_rows), interpolation=cv2.INTER_AREA), 5)
        for plane in colour_planes
    ]
    mean_level = np.mean(sky_levels, axis=0, dtype=np.float32)
    for plane, sky_level in zip(colour_planes, sky_levels, strict=True):
        plane[...] = cv2.resize(sky_level - mean_level, (width, n_rows), interpolation=cv2.INTER_LINEAR)
    _subtract_rows(image, rows)
