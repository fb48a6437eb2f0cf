"""Choose the binning of the search for sources in a large image from the width of its stars.

A few cutouts are searched for bright peaks. A block is narrower than all but a quarter of them, so
that binning loses no star, and leaves stars wider than hot pixels.
"""

import math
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
        cutout = np.nan_to_num(image[region], posinf=0.0, neginf=0.0)
        noise, structure = _measure_noise_and_structure(cutout)
        is_smooth = is_smooth and structure <= MAX_SMOOTH_STRUCTURE * noise
        if is_smooth and image.size < MIN_PROBED_PIXELS:
            return ProbedStars()

        min_height = max(MIN_PEAK_SIGMA * noise, MIN_PEAK_TO_STRUCTURE * structure)
        shoulders = np.hstack(
            [shoulders, _measure_shoulders(cutout, None if mask is None else mask[region], min_height)]
        )
        if shoulders.shape[1] >= 2 * MIN_PEAKS:
            break
    if shoulders.shape[1] < MIN_PEAKS:
        return ProbedStars()

    are_wide_enough = np.logical_and.accumulate(np.quantile(shoulders, 0.25, axis=1) >= MIN_SHOULDER_RATIOS)
    are_wide_enough[-1] &= is_smooth
    return ProbedStars((1, *FACTORS)[np.count_nonzero(are_wide_enough)], are_compact=not are_wide_enough[-1])


def _read_with_sky(cutout: NDArray[np.float32], *, step: int = 1) -> tuple[NDArray[np.float32], NDArray[np.float32]]:
    """Return every ``step``-th pixel along both axes, without a margin of `SKY_DISTANCE_PX`, and the sky around each."""
    d = SKY_DISTANCE_PX
    before, middle, after = slice(None, -2 * d, step), slice(d, -d, step), slice(2 * d, None, step)
    sky = (cutout[before, middle] + cutout[after, middle] + cutout[middle, before] + cutout[middle, after]) / 4
    return cutout[middle, middle], np.asarray(sky, np.float32)


def _measure_noise_and_structure(cutout: NDArray[np.float32]) -> tuple[float, float]:
    """Return the noise of a pixel, and the scatter of the pixels about the sky around them."""
    curvature = np.asarray(np.diff(cutout[::8], n=2), np.float32)  # The slopes of a nebula cancel in it.
    pixels, sky = _read_with_sky(cutout, step=4)
    return clipped_scatter(curvature.ravel()) / math.sqrt(6.0), clipped_scatter((pixels - sky).ravel())


def _measure_shoulders(
    cutout: NDArray[np.float32], mask: NDArray[np.int32] | None, min_height: float
) -> NDArray[np.float64]:
    """Return the relative level of each peak along its narrower axis, half of each of the `FACTORS` away from it."""
    d = SKY_DISTANCE_PX
    inner, sky = _read_with_sky(cutout)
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
    return np.array(shoulders)
