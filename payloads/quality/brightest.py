"""List the brightest stars of an image, from which a plate solver recognizes the field.

The measured stars are not suitable: they lack the saturated and blended ones, which are those that a catalogue of bright
stars has.
"""

import cv2
import numpy as np
from numpy.typing import NDArray

from payloads.gaussian import MAD_TO_SIGMA, SIGMA_TO_FWHM
from payloads.mask import SAT
from payloads.quality.measure import QualityResult
from payloads.quantiles import median

MAX_SOURCES = 200
"""Number of detections that are considered."""

FRAGMENT_RADIUS_SIGMA = 2.0
"""A detection within this many widths of a brighter one is a part of it, such as the rim of a saturated star."""

MIN_SOURCES = 40
"""A list with fewer detections is completed with faint peaks. A solver needs about this many stars to find a pattern."""

PEAK_SIGMA = 4.0
"""Minimum height of a faint peak, in units of the noise of the smoothed image. A solver tolerates some false ones."""


def list_brightest_stars(
    quality: QualityResult, image: NDArray[np.float32], mask: NDArray[np.int32] | None
) -> tuple[NDArray[np.float64], NDArray[np.float64]]:
    """Return x and y of the brightest detections [px], shape (n,). The image must have a PSF.

    Saturated stars come first, by the size of their cores, and have the centres of those. Measured stars have the positions
    of their adaptive moments, and the others the centroids of their detections. Faint peaks complete a short list.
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
    if len(positions) < MIN_SOURCES:
        peaks = _find_peaks(image, fwhm_px / SIGMA_TO_FWHM)
        is_new = np.abs(peaks[:, None] - positions).min(axis=1, initial=np.inf) > 2.0 * fwhm_px
        positions = np.concatenate([positions, peaks[is_new]])[:MIN_SOURCES]
    return positions.real.copy(), positions.imag.copy()


def _find_peaks(image: NDArray[np.float32], sigma_px: float) -> NDArray[np.complex128]:
    """Return the highest peaks of an image that is smoothed with the stars' width, as x + iy, highest first."""
    factor = max(1, int(sigma_px))
    height, width = (length // factor for length in image.shape)
    finite = np.nan_to_num(image[: height * factor, : width * factor], nan=float(np.nanmedian(image[::8, ::8])))
    # The median removes hot pixels, which would outshine faint stars.
    binned = cv2.resize(cv2.medianBlur(finite, 3), (width, height), interpolation=cv2.INTER_AREA)
    narrow, wide = (cv2.GaussianBlur(binned, (0, 0), multiple * sigma_px / factor) for multiple in (1.0, 4.0))
    excess = np.asarray(narrow - wide, np.float32)
    noise = MAD_TO_SIGMA * float(np.median(np.abs(excess[::3, ::3])))
    is_peak = (excess > PEAK_SIGMA * noise) & (excess == cv2.dilate(excess, np.ones((7, 7), np.uint8)))
    y, x = np.nonzero(is_peak[3:-3, 3:-3])
    order = np.argsort(-excess[y + 3, x + 3], kind="stable")[:MAX_SOURCES]
    return np.asarray((x[order] + 3.5 + 1j * (y[order] + 3.5)) * factor - (0.5 + 0.5j), np.complex128)


def _find_saturated_cores(mask: NDArray[np.int32]) -> tuple[NDArray[np.complex128], NDArray[np.int32]]:
    """Return the centres, as x + iy, and the areas of the largest groups of saturated pixels."""
    _, _, statistics, centroids = cv2.connectedComponentsWithStats(((mask & SAT) != 0).view(np.uint8))
    areas_px = np.asarray(statistics[1:, cv2.CC_STAT_AREA], np.int32)  # the first group is the background
    largest = np.argsort(-areas_px, kind="stable")[:MAX_SOURCES]
    return np.asarray(centroids[1:][largest] @ (1, 1j), np.complex128), areas_px[largest]
