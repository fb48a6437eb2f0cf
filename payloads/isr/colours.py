"""Remove the pattern of a colour sensor's Bayer filters from the background, so that no statistic mixes colours.

The payload ``isr`` does so in the image of the sky itself, and whatever writes that image to a file restores the colours. A
calibration exposure keeps its pattern for the master, and is measured on a copy. `payloads.quality.white_balance` makes the
starlight grey.
"""

from dataclasses import replace
from itertools import product

import cv2
import numpy as np
from numpy.typing import NDArray

from payloads.kernel import kernel
from payloads.plugin import Frame
from payloads.scratch_arrays import empty_scratch_array

COLOUR_STEP = "colours"
"""The name of this correction in `payloads.plugin.Frame.applied`."""
CELL_PX = 32
"""Side of the square cells in which the sky level of each colour is measured, in pixels of that colour."""
MIN_MARGIN_PX = 10
"""Width from which an area of zeros is a margin, and not a sky that was cut off at zero."""


def grey_sample(
    image: NDArray[np.float32], mask: NDArray[np.int32] | None = None, invalid_planes: int = 0
) -> NDArray[np.float32]:
    """Return a sample for statistics: the means of the 2x2 Bayer blocks that start in every 16th row.

    Sigma clipping of the original pixels would reject whole colours. A block is NaN if the mask of one of its
    pixels has any of ``invalid_planes``.

    Examples
    --------
    >>> grey_sample(np.tile(np.float32([[9, 1], [1, 1]]), (9, 1))).tolist()
    [3.0, 3.0]
    """
    height, width = (side // 2 * 2 for side in image.shape)
    colours = [np.s_[row:height:16, column:width:2] for row in (0, 1) for column in (0, 1)]
    means = np.asarray(np.mean([image[colour] for colour in colours], axis=0, dtype=np.float32))
    if mask is not None:
        means[np.any([mask[colour] & invalid_planes for colour in colours], axis=0)] = np.nan
    return means.ravel()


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


def _find_empty_blocks(image: NDArray[np.float32]) -> NDArray[np.bool_] | None:
    """Return the pixels of a margin whose green pixels are all zero; None without one. It has no colour to subtract."""
    ends = slice(MIN_MARGIN_PX), slice(-MIN_MARGIN_PX, None)
    for diagonal in (((0, 0), (1, 1)), ((0, 1), (1, 0))):
        corners = (image[rows, columns] for rows, columns in product(ends, repeat=2))
        if any(not any(corner[row::2, column::2].any() for row, column in diagonal) for corner in corners):
            is_zero = np.logical_and(*(image[row::2, column::2] == 0.0 for row, column in diagonal))
            element = np.ones((MIN_MARGIN_PX // 2,) * 2, np.uint8)
            is_empty = cv2.morphologyEx(is_zero.view(np.uint8), cv2.MORPH_OPEN, element) > 0
            return np.asarray(is_empty.repeat(2, axis=0).repeat(2, axis=1))
    return None


def _subtract_levels(image: NDArray[np.float32], levels: NDArray[np.float32]) -> None:
    """Subtract levels in the form of `_average_rows` in place, except from an empty margin."""
    whole_blocks = image[: len(image) // 2 * 2, : levels.shape[2]]
    margin = _find_empty_blocks(whole_blocks)
    _subtract_rows(image, levels)
    if margin is not None:
        whole_blocks[margin] = 0.0


def equalise_colour_levels(image: NDArray[np.float32]) -> NDArray[np.float32] | None:
    """Subtract the colour of the sky in place, so that the four pixels of a 2x2 Bayer block have the same sky level.

    Return the subtracted levels for `payloads.plugin.Frame.sky_colour`, or None if the image has no whole block.
    """
    height, width = (side // 2 for side in image.shape)
    if not (height and width):
        return None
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
    _subtract_levels(image, rows)
    return rows


def with_sky_colour(frame: Frame) -> Frame:
    """Return a frame as it is written to a file: a copy with the colours that ``isr`` has subtracted, if it has."""
    if frame.sky_colour is None or frame.image is None:
        return frame
    image = frame.image.copy()
    _subtract_levels(image, -frame.sky_colour)
    return replace(frame, image=image, sky_colour=None, applied=[step for step in frame.applied if step != COLOUR_STEP])


def make_grey(image: NDArray[np.float32]) -> NDArray[np.float32]:
    """Return a copy of an image in which all colours have their mean level, and keep their noise. NaN stays as it is."""
    is_blank = np.isfinite(image, out=empty_scratch_array(image.shape, np.bool_))
    np.logical_not(is_blank, out=is_blank)
    grey: NDArray[np.float32] = empty_scratch_array(image.shape, np.float32)
    grey[:] = image
    if is_blank.any():
        grey[is_blank] = 0.0
        for row, column in np.ndindex(2, 2):
            plane, is_missing = grey[row::2, column::2], is_blank[row::2, column::2]
            plane[is_missing] = plane.sum(dtype=np.float64) / max(plane.size - np.count_nonzero(is_missing), 1)
    equalise_colour_levels(grey)
    np.copyto(grey, image, where=is_blank)
    return grey
