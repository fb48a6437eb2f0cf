"""Recognise hot pixels and cosmic rays that the ISR has not masked.

Without a master dark they outnumber the stars. The optics spread a star along both axes, but these *spikes* are one
pixel wide along at least one axis.
"""

import cv2
import numpy as np
from numpy.typing import NDArray

from payloads.kernel import kernel
from payloads.mask import CR
from payloads.quality.kernels import prefetch_square
from payloads.quality.sky import NO_MASK, SkyBackground, Sources, sky_level_at

MIN_PEAK_SIGMA = 8.0
"""Minimum height of a spike above the sky. In fainter sources, noise can hide the neighbours' light."""
MAX_NEIGHBOUR_FRACTION = 0.1
"""Maximum sum of two opposite neighbours relative to the peak. A star with a FWHM of one pixel has 0.125 or more."""
NOISE_ALLOWANCE = 2.8
"""Allowance for the noise of that sum, in units of a pixel's noise: two standard deviations."""
MAX_WIDTH_BLOCKS = 1.1
"""Maximum detected width of a spike along its shorter axis [binned pixels]. Smoothing alone gives 0.7."""
MAX_PEAK_EXCESS = 1.5
"""Maximum excess of a star's peak over the median of its 3 x 3 pixels, relative to that median, from a FWHM of 1.8 px."""
EDGE_PX = 2.0
"""Minimum distance of a source from the edge of the image."""
NEIGHBOURS = np.array([[0, 1, 0], [1, 0, 1], [0, 1, 0]], dtype=np.uint8)


@kernel(allocates=False)
def mark_spikes(
    image: NDArray[np.float32],
    mask: NDArray[np.int32],
    x_px: NDArray[np.float64],
    y_px: NDArray[np.float64],
    levels: NDArray[np.float64],
    search_radius_px: int,
    noise: float,
    is_spike: NDArray[np.bool_],
) -> None:
    """Test whether the brightest pixel near each position is sharper than any star along a row or a column.

    Parameters
    ----------
    mask : ndarray of the image's shape, or of shape (0, 0), int32
    x_px, y_px, levels : ndarray of shape (n,)
        Positions, and the sky level at each.
    search_radius_px
        Half side of the square that is searched for the brightest pixel.
    noise
        Noise of one sky pixel.
    is_spike : ndarray of shape (n,), bool
        Written.
    """
    height, width = image.shape
    has_mask = mask.shape[0] > 0
    for source in range(x_px.shape[0]):
        upcoming = min(source + 3, x_px.shape[0] - 1)
        prefetch_square(image, x_px[upcoming], y_px[upcoming], search_radius_px + 1)
        column, row = int(x_px[source] + 0.5), int(y_px[source] + 0.5)
        peak, peak_x, peak_y = -np.inf, 0, 0
        for y in range(max(1, row - search_radius_px), min(height - 1, row + search_radius_px + 1)):
            for x in range(max(1, column - search_radius_px), min(width - 1, column + search_radius_px + 1)):
                if image[y, x] > peak:
                    peak, peak_x, peak_y = image[y, x], x, y
        level = levels[source]
        is_spike[source] = False
        if peak - level > MIN_PEAK_SIGMA * noise:
            row_neighbour_sum = image[peak_y, peak_x - 1] + image[peak_y, peak_x + 1] - 2.0 * level
            column_neighbour_sum = image[peak_y - 1, peak_x] + image[peak_y + 1, peak_x] - 2.0 * level
            limit = MAX_NEIGHBOUR_FRACTION * (peak - level) + NOISE_ALLOWANCE * noise
            # If the brightest pixel is masked as a cosmic ray, the source is the remainder of that cosmic ray.
            is_spike[source] = min(row_neighbour_sum, column_neighbour_sum) < limit or (
                has_mask and (mask[peak_y, peak_x] & CR) != 0
            )


def is_narrow(sources: Sources, sky: SkyBackground) -> NDArray[np.bool_]:
    """Return which detections are no wider than a hot pixel or a cosmic ray. Faint and undersampled stars are among them."""
    return np.asarray(sources.sigma_px**2 < MAX_WIDTH_BLOCKS * sky.bin_factor * sources.major_px)


def find_spikes(
    sources: Sources, image: NDArray[np.float32], mask: NDArray[np.int32] | None, sky: SkyBackground
) -> NDArray[np.bool_]:
    """Return which detections are hot pixels, cosmic rays, or bright rows or columns at the edge."""
    narrow_indices = np.flatnonzero(is_narrow(sources, sky))
    x, y, is_spike = sources.x[narrow_indices], sources.y[narrow_indices], np.zeros(len(narrow_indices), dtype=bool)
    mask_bits, search_radius_px = NO_MASK if mask is None else mask, max(2, sky.bin_factor // 2)
    mark_spikes(image, mask_bits, x, y, sky_level_at(sky, x, y), search_radius_px, float(sky.noise or 0.0), is_spike)
    height, width = image.shape
    keep = np.minimum.reduce((sources.x, sources.y, width - 1 - sources.x, height - 1 - sources.y)) > EDGE_PX
    keep[narrow_indices[is_spike]] = False
    return np.asarray(~keep)


def repair_warm_pixels(image: NDArray[np.float32], *, level: float, noise: float) -> NDArray[np.float32]:
    """Return a copy of an image without any pixel that is sharper than a well-sampled star, also on top of one."""
    smooth = cv2.medianBlur(image, 3)
    allowed_excess = MAX_PEAK_EXCESS * np.maximum(smooth - np.float32(level), 0.0) + NOISE_ALLOWANCE * noise
    return np.where(image - smooth > allowed_excess, smooth, image).astype(np.float32, copy=False)


def repair_spikes(
    image: NDArray[np.float32], mask: NDArray[np.int32] | None, *, level: float, noise: float
) -> NDArray[np.float32]:
    """Return a copy of an image in which masked cosmic rays and single hot pixels have the median of their neighbours."""
    smooth = cv2.medianBlur(image, 3)
    neighbour_level = cv2.dilate(image, NEIGHBOURS) - np.float32(level)
    is_spike = image - np.float32(level) > np.maximum(neighbour_level / MAX_NEIGHBOUR_FRACTION, MIN_PEAK_SIGMA * noise)
    if mask is not None:
        is_spike |= (mask & CR) != 0
    return np.where(is_spike, smooth, image).astype(np.float32, copy=False)
