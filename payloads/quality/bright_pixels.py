"""Find the pixels that exceed a threshold after smoothing, in one pass that keeps only three smoothed rows."""

from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from payloads.kernel import kernel
from payloads.vectors import N_LANES, is_any, load, prefetch

SMOOTHING_FILTER = np.array([1.0, 2.0, 1.0]) / 4.0
"""Smoothing filter along each axis: about the width of a star in the binned image, as in SExtractor's default."""
SMOOTHING_VARIANCE = 0.5
"""Variance that the filter adds to a source along each axis [square of a pixel]."""
USUAL_MAX_FRACTION = 1 / 16
"""Fraction of the pixels for which there is room at first. With more, the search is repeated."""

_SIDE, _CENTRE = np.float32(SMOOTHING_FILTER[0]), np.float32(SMOOTHING_FILTER[1])


class BrightPixels(NamedTuple):
    """Pixels in the order of the image; arrays of shape (n,).

    Attributes
    ----------
    indices
        Their indices in the image with a border of one pixel.
    levels, values
        Their smoothed and their original values.
    """

    indices: NDArray[np.int64]
    levels: NDArray[np.float32]
    values: NDArray[np.float32]


@kernel(allocates=False)
def _smooth_row(
    row: NDArray[np.float32], unusable: NDArray[np.uint8], padded: NDArray[np.float32], smoothed: NDArray[np.float32]
) -> None:
    """Smooth a row along itself. ``padded`` is longer by a zero at each end."""
    centre, right = padded[1:], padded[2:]
    for x in range(row.shape[0]):
        value = row[x]
        centre[x] = np.float32(0) if unusable[x] else value
    for x in range(row.shape[0]):
        smoothed[x] = _CENTRE * centre[x] + _SIDE * (padded[x] + right[x])


@kernel(allocates=False)
def _search(
    image: NDArray[np.float32],
    unusable: NDArray[np.uint8],
    threshold: np.float32,
    relative_noise: NDArray[np.float32],
    rows: NDArray[np.float32],
    out: BrightPixels,
) -> int:
    """Fill ``out`` as far as it has room, and return the number of all bright pixels.

    ``rows`` has four rows of zeros, which are `N_LANES` longer than those of the image.
    """
    height, width = image.shape
    indices, levels, values = out.indices, out.levels, out.values
    n = 0
    for y in range(-1, height):
        lower, middle, upper = rows[(y + 2) % 3], rows[y % 3], rows[(y + 1) % 3]
        if y + 1 < height:
            _smooth_row(image[y + 1], unusable[y + 1], rows[3], upper)
        else:
            upper[:] = np.float32(0)
        for start in range(0, width if y >= 0 else 0, N_LANES):
            prefetch(image, (y + 2) * width + start)  # so that loading overlaps with computing
            prefetch(unusable, (y + 2) * width + start)
            if not is_any(
                load(middle, start) * _CENTRE + (load(lower, start) + load(upper, start)) * _SIDE > threshold
            ):
                continue
            for x in range(start, min(start + N_LANES, width)):
                level = _CENTRE * middle[x] + _SIDE * (lower[x] + upper[x])
                if level > threshold and (relative_noise.shape[0] == 0 or level > threshold * relative_noise[y, x]):
                    if n < indices.shape[0]:
                        indices[n], levels[n] = (y + 1) * (width + 2) + x + 1, level
                        values[n] = np.float32(0) if unusable[y, x] else image[y, x]
                    n += 1
    return n


def find_bright_pixels(
    image: NDArray[np.float32],
    unusable: NDArray[np.bool_],
    threshold: float,
    relative_noise: NDArray[np.float32] | None,
) -> BrightPixels:
    """Return the pixels above the threshold after smoothing. The parameters are those of `payloads.quality.detect.detect`."""
    image, is_unusable = np.ascontiguousarray(image, np.float32), np.ascontiguousarray(unusable).view(np.uint8)
    noise = np.ascontiguousarray(np.empty((0, 0)) if relative_noise is None else relative_noise, np.float32)
    room = int(USUAL_MAX_FRACTION * image.size)
    while True:
        out = BrightPixels(np.empty(room, np.int64), np.empty(room, np.float32), np.empty(room, np.float32))
        rows = np.zeros((4, image.shape[1] + N_LANES), np.float32)
        n = _search(image, is_unusable, np.float32(threshold), noise, rows, out)
        if n <= room:
            return BrightPixels(out.indices[:n], out.levels[:n], out.values[:n])
        room = n
