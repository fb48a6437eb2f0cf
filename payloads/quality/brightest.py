"""List the brightest stars of an image, from which a plate solver recognizes the field.

The measured stars are not suitable: they lack the saturated and blended ones, which are those that a catalogue of bright
stars has.
"""

import cv2
import numpy as np
from numpy.typing import NDArray

from payloads.mask import SAT
from payloads.quality.measure import SIGMA_TO_FWHM, QualityResult
from payloads.quantiles import median

MAX_SOURCES = 200
"""Number of detections that are considered."""

FRAGMENT_RADIUS_SIGMA = 2.0
"""A detection within this many widths of a brighter one is a part of it, such as the rim of a saturated star."""


def list_brightest_stars(
    quality: QualityResult, mask: NDArray[np.int32] | None
) -> tuple[NDArray[np.float64], NDArray[np.float64]]:
    """Return x and y of the brightest detections [px], shape (n,). The image must have a PSF.

    Saturated stars come first, by the size of their cores, and have the centres of those. Measured stars have the positions
    of their adaptive moments, and the others the centroids of their detections.
    """
    sources, stars = quality.sources, quality.stars
    positions, widths_px = (sources.x + 1j * sources.y)[:MAX_SOURCES], sources.sigma_px[:MAX_SOURCES]
    fwhm_px = SIGMA_TO_FWHM * median(stars.sigma_px[stars.is_psf])
    measured = stars.x + 1j * stars.y
    nearest = measured[np.abs(positions[:, None] - measured).argmin(axis=1)]
    positions = np.where(np.abs(nearest - positions) < fwhm_px / 2, nearest, positions)
    if mask is not None and quality.sky.n_saturated_px:
        # The detection leaves out saturated pixels, so it finds only pieces of the rim of such a star.
        centres, areas_px = _find_saturated_cores(mask)
        gaps_px = np.abs(positions[:, None] - centres) - np.sqrt(areas_px / np.pi)
        if len(centres):
            core, is_rim = gaps_px.argmin(axis=1), gaps_px.min(axis=1) < fwhm_px
            order = np.argsort(-np.where(is_rim, areas_px[core], 0), kind="stable")
            positions, widths_px = np.where(is_rim, centres[core], positions)[order], widths_px[order]
    is_near = np.abs(positions[:, None] - positions) <= FRAGMENT_RADIUS_SIGMA * widths_px
    positions = positions[~np.tril(is_near, -1).any(axis=1)]
    return positions.real.copy(), positions.imag.copy()


def _find_saturated_cores(mask: NDArray[np.int32]) -> tuple[NDArray[np.complex128], NDArray[np.int32]]:
    """Return the centres, as x + iy, and the areas of the largest groups of saturated pixels."""
    _, _, statistics, centroids = cv2.connectedComponentsWithStats(((mask & SAT) != 0).view(np.uint8))
    areas_px = np.asarray(statistics[1:, cv2.CC_STAT_AREA], np.int32)  # the first group is the background
    largest = np.argsort(-areas_px, kind="stable")[:MAX_SOURCES]
    return np.asarray(centroids[1:][largest] @ (1, 1j), np.complex128), areas_px[largest]
