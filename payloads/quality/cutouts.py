"""Cut stars out of an image, for people to judge their shape."""

import numpy as np
from numpy.typing import NDArray

from payloads.quantiles import median

N_PER_SIDE = 3
SIDE_IN_FWHM = 4.0
"""Side of a cutout in units of the FWHM, so that donuts and trails fit."""
MIN_HALF_SIDE_PX, MAX_HALF_SIDE_PX = 9, 48


def choose_half_side(fwhm_px: float) -> int:
    """Return the number of pixels on each side of a cutout's centre.

    Examples
    --------
    >>> choose_half_side(2.0), choose_half_side(6.0), choose_half_side(80.0)
    (9, 12, 48)
    """
    return int(np.clip(round(SIDE_IN_FWHM * fwhm_px / 2), MIN_HALF_SIDE_PX, MAX_HALF_SIDE_PX))


def cut_star(image: NDArray[np.float32], x: float, y: float, half_side_px: int) -> NDArray[np.uint8]:
    """Return a star as grey levels. The scale is linear from the sky to the star's peak."""
    top, left = round(y) - half_side_px, round(x) - half_side_px
    side = 2 * half_side_px + 1
    patch = np.array(image[top : top + side, left : left + side], dtype=float)
    is_finite = np.isfinite(patch)
    patch = np.where(is_finite, patch - median(patch[is_finite]), 0.0)
    core = slice(side // 4, side - side // 4)  # find the peak here, so that a brighter star near the edge is ignored
    levels = (patch / patch[core, core].max(initial=1e-9)).clip(0.0, 1.0)
    return np.asarray(np.rint(255 * levels), np.uint8)


def draw_cutouts(image: NDArray[np.float32], x: NDArray[np.float64], y: NDArray[np.float64], fwhm_px: float) -> bytes:
    """Return a grid of the first nine stars that lie well within an image, as a PGM file, which needs no encoder."""
    half = choose_half_side(fwhm_px)
    is_inside = (np.minimum(x, y) > half) & (x < image.shape[1] - half - 1) & (y < image.shape[0] - half - 1)
    grid = np.zeros((N_PER_SIDE, 2 * half + 1, N_PER_SIDE, 2 * half + 1), np.uint8)
    for (row, column), star in zip(np.ndindex(N_PER_SIDE, N_PER_SIDE), np.flatnonzero(is_inside), strict=False):
        grid[row, :, column] = cut_star(image, x[star], y[star], half)[::-1]
    return b"P5 %d %d 255\n" % ((N_PER_SIDE * (2 * half + 1),) * 2) + grid.tobytes()
