"""A small copy of an image, for structures that are much larger than stars: streaks and extended targets."""

import math
from dataclasses import dataclass

import cv2
import numpy as np
from numpy.typing import NDArray

from payloads.mask import SAT
from payloads.quality.binning import average_blocks
from payloads.quality.sky import SkyBackground
from payloads.quantiles import median

MIN_SIDE_CELLS = 256
"""Minimum side to which an image is binned. The searches then take about a millisecond."""
STREAK_CELL_PX = 4
"""Side of a cell that holds the width of an ordinary streak."""
DIFFUSE_CELLS = 15
"""Side of the square that light must fill to count as diffuse, in pixels of the overview (*cells*)."""
MAX_PLAUSIBLE_GAIN = 2.0
"""Maximum plausible ratio of the sky level to its variance. Any level above that is treated as unsubtracted bias."""
GRID_SIDE = 24
"""Number of points along each side at which extended light is measured."""
MIN_EXCESS = 0.05
"""Minimum extended light as a fraction of the sky. A quadratic surface follows vignetting more closely than this."""

_Y, _X = np.mgrid[-1 : 1 : GRID_SIDE * 1j, -1 : 1 : GRID_SIDE * 1j].reshape(2, -1)
_QUADRATIC_TERMS = np.column_stack((np.ones_like(_X), _X, _Y, _X**2, _X * _Y, _Y**2))


@dataclass(frozen=True)
class CoarseImage:
    """A coarsely binned image. Each of its pixels, called a *cell*, is ``cell_px`` detector pixels wide.

    Attributes
    ----------
    pixels : ndarray of shape (rows, columns), float32
        The image without its background.
    diffuse : ndarray of the same shape, float32
        The part of ``pixels`` that remains when stars and narrow lines are removed.
    background : ndarray of the same shape, float32
        The background that was subtracted.
    level, noise
        The sky level without a bias that was left in the image, and the noise of a cell.
    mask
        The mask planes at full resolution.
    has_knots
        Whether a nebula has left structure in ``pixels`` that even the finest mesh could not follow.
    """

    pixels: NDArray[np.float32]
    diffuse: NDArray[np.float32]
    background: NDArray[np.float32]
    cell_px: int
    level: float
    noise: float
    mask: NDArray[np.int32] | None
    has_knots: bool = False

    def is_saturated_along(self, start: complex, end: complex) -> bool:
        """Return whether much of a line is saturated; its ends are cells, as column + 1j * row."""
        if self.mask is None:
            return False
        points = (np.linspace(start, end, 32) + 0.5 + 0.5j) * self.cell_px
        rows = points.imag.astype(np.intp)[:, None] + np.arange(-2 * self.cell_px, 2 * self.cell_px + 1)
        mask_values = self.mask[rows.clip(0, len(self.mask) - 1), points.real.astype(np.intp)[:, None]]
        return bool((mask_values & SAT).any(axis=1).mean() > 0.5)


def make_overview(sky: SkyBackground, mask: NDArray[np.int32] | None, *, n_ccds: int = 1) -> CoarseImage | None:
    """Return the overview of an image; None if it has no sky or no noise.

    The small CCDs of a mosaic are binned as their whole field would be, so that a streak is as thin and as clear.
    """
    if sky.level is None or sky.block_noise <= 0.0:
        return None
    side_px = min(sky.subtracted_image.shape)
    in_mosaic = min(side_px * min(math.isqrt(n_ccds), 4) // MIN_SIDE_CELLS, STREAK_CELL_PX // sky.bin_factor)
    factor = max(side_px // MIN_SIDE_CELLS, in_mosaic, 1)
    height, width = (side // factor for side in sky.subtracted_image.shape)
    pixels = average_blocks(sky.subtracted_image, factor)
    if sky.n_bad_px:
        # Masked binned pixels must count as sky. Subtracting them from their cells is faster than copying the image.
        rows, columns = np.divmod(np.flatnonzero(sky.unusable), sky.unusable.shape[1])
        is_used = (rows < height * factor) & (columns < width * factor)
        rows, columns = rows[is_used], columns[is_used]
        values = sky.subtracted_image[rows, columns] / factor**2
        np.subtract.at(pixels.ravel(), rows // factor * width + columns // factor, values)
    square = np.ones((DIFFUSE_CELLS, DIFFUSE_CELLS), dtype=np.uint8)
    diffuse = np.asarray(cv2.morphologyEx(cv2.blur(pixels, (3, 3)), cv2.MORPH_OPEN, square), dtype=np.float32)
    level = min(sky.level, MAX_PLAUSIBLE_GAIN * (sky.noise or math.inf) ** 2)
    background = np.asarray(cv2.resize(sky.level_map, (width, height)), dtype=np.float32)
    cell_px, noise = factor * sky.bin_factor, sky.block_noise / factor
    return CoarseImage(pixels, diffuse, background, cell_px, level, noise, mask, has_knots=sky.is_refined)


def measure_extended_fraction(overview: CoarseImage | None, sky: SkyBackground) -> float | None:
    """Return the fraction of the detector where diffuse light stands above a quadratic surface through the sky.

    The light must exceed the noise of a pixel and `MIN_EXCESS` of the sky. Clusters, galaxies, nebulae and the halos of
    bright stars count, and so does a local glow. The result is None without a sky.
    """
    if overview is None:
        return None
    size = (GRID_SIDE, GRID_SIDE)
    background = cv2.resize(sky.level_map, size) + cv2.resize(overview.diffuse, size, interpolation=cv2.INTER_NEAREST)
    values = np.asarray(background, dtype=np.float64).ravel()
    threshold = max(sky.noise or 0.0, MIN_EXCESS * (sky.level or 0.0))
    if not math.isfinite(threshold + values.sum()):
        return None
    excess = values - median(values)
    for _ in range(3):
        is_sky = excess <= max(median(excess), 0.5 * threshold)
        terms = _QUADRATIC_TERMS[is_sky]
        excess = values - _QUADRATIC_TERMS @ np.linalg.solve(
            terms.T @ terms + 1e-9 * np.eye(6), terms.T @ values[is_sky]
        )
    return float(np.mean(excess > threshold))
