"""Choose the binning of the search for sources in a large image from the width of its stars.

A few cutouts are searched for bright peaks. A block is narrower than all but a quarter of them, so
that binning loses no star, and leaves stars wider than hot pixels.
"""

from typing import NamedTuple

import cv2
import numpy as np
from numpy.typing import NDArray

from payloads.mask import SAT
from payloads.quality.background_mesh import clipped_scatter
from payloads.quality.sky import UNDETECTABLE_PLANES

MIN_PROBED_PIXELS = 6_000_000
"""Size of an image below which its search takes too little time to be worth the probe, unless its centre has a nebula."""
CUTOUT_PX, CUTOUT_CENTRES = 384, ((0.5, 0.5), (0.25, 0.25), (0.75, 0.75), (0.25, 0.75), (0.75, 0.25))
"""Side of the cutouts, and their places as fractions of the image's height and width."""
MIN_PEAK_SIGMA, MIN_PEAKS = 20.0, 8
"""Minimum height of a peak in units of the noise, and the number of peaks from which their width is known."""
MIN_PEAK_TO_STRUCTURE = 10.0
"""Minimum height of a peak relative to the scatter of its cutout about the sky. The knots of a nebula are lower."""
MAX_SMOOTH_STRUCTURE = 2.0
"""That scatter, in units of the noise, above which knots may widen the stars on them. The largest blocks are then not used."""
SKY_DISTANCE_PX = 8
"""Distance from a peak at which the sky is read. It is short, so that a nebula does not widen the stars on it."""
MAX_HOT_PIXEL_RATIO = 0.1
"""Level of a peak's four neighbours, relative to its own, below which it is a single pixel and not even a sharp star."""
FACTORS, MIN_SHOULDER_RATIOS = (2, 4), (0.62, 0.72)
"""The sides of a block, and the least level of a star half a block from its peak: that of a FWHM of 2.5 and of 6 px."""


class ProbedStars(NamedTuple):
    """The largest side of a block that the stars allow [px], and whether they may be too narrow for the largest."""

    bin_factor: int = 1
    are_compact: bool = False


def probe_stars(image: NDArray[np.float32], mask: NDArray[np.int32] | None) -> ProbedStars:
    """Return what the bright peaks of an image say about its stars; nothing if they are too few."""
    if min(image.shape) < 2 * CUTOUT_PX:
        return ProbedStars()

    shoulders, is_smooth = np.empty((len(FACTORS), 0)), True
    for centre in CUTOUT_CENTRES:
        starts = (round(fraction * side) - CUTOUT_PX // 2 for fraction, side in zip(centre, image.shape, strict=True))
        region = tuple(slice(start, start + CUTOUT_PX) for start in starts)
        of_cutout, is_cutout_smooth = _measure_shoulders(image[region], None if mask is None else mask[region])
        shoulders, is_smooth = np.hstack([shoulders, of_cutout]), is_smooth and is_cutout_smooth
        if is_smooth and image.size < MIN_PROBED_PIXELS:
            return ProbedStars()
        if shoulders.shape[1] >= 2 * MIN_PEAKS:
            break
    if shoulders.shape[1] < MIN_PEAKS:
        return ProbedStars()

    are_wide_enough = np.logical_and.accumulate(np.quantile(shoulders, 0.25, axis=1) >= MIN_SHOULDER_RATIOS)
    are_wide_enough[-1] &= is_smooth
    return ProbedStars((1, *FACTORS)[np.count_nonzero(are_wide_enough)], are_compact=not are_wide_enough[-1])


def _measure_shoulders(cutout: NDArray[np.float32], mask: NDArray[np.int32] | None) -> tuple[NDArray[np.float64], bool]:
    """Return the relative level of each peak along its narrower axis, half of each of the `FACTORS` away from it.

    The second value says whether the sky is smooth.
    """
    cutout = np.nan_to_num(cutout, posinf=0.0, neginf=0.0)
    curvature = np.asarray(np.diff(cutout[::8], n=2), np.float32)  # The slopes of a nebula cancel in it.
    noise = clipped_scatter(curvature.ravel()) / np.sqrt(6.0)
    d = SKY_DISTANCE_PX
    inner = cutout[d:-d, d:-d]
    sides = cutout[: -2 * d, d:-d], cutout[2 * d :, d:-d], cutout[d:-d, : -2 * d], cutout[d:-d, 2 * d :]
    sky = np.asarray((sides[0] + sides[1] + sides[2] + sides[3]) / 4, np.float32)
    structure = clipped_scatter((inner - sky)[::4, ::4].ravel())
    min_height = max(MIN_PEAK_SIGMA * noise, MIN_PEAK_TO_STRUCTURE * structure)

    is_highest = cutout == cv2.dilate(cutout, np.ones((5, 5), np.uint8))
    if mask is not None:
        is_highest &= mask & (UNDETECTABLE_PLANES | SAT) == 0
    rows, columns = np.nonzero(is_highest[d:-d, d:-d] & (inner - sky > (min_height or np.inf)))
    levels, rows, columns = sky[rows, columns], rows + d, columns + d

    def read_pair(dy: int, dx: int) -> NDArray[np.float64]:
        pair = (cutout[rows + dy, columns + dx] + cutout[rows - dy, columns - dx]) / 2
        return np.asarray((pair - levels) / (cutout[rows, columns] - levels), np.float64)

    is_star = read_pair(0, 1) + read_pair(1, 0) > 2 * MAX_HOT_PIXEL_RATIO
    shoulders = [np.minimum(read_pair(0, factor // 2), read_pair(factor // 2, 0))[is_star] for factor in FACTORS]
    return np.array(shoulders), bool(structure <= MAX_SMOOTH_STRUCTURE * noise)
