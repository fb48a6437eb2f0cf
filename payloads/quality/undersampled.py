"""Measure stars that are less than two pixels wide.

The adaptive moments of such a star collapse if it is centred on a pixel, which leaves only the wider stars and the
galaxies. They converge on a smoothed image, where the wings make a star up to a third too wide. So the stars are found
on that image, and their common size is fitted to the original pixels.
"""

from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from payloads.indices import round_to_index
from payloads.quality.cores import replace_non_finite
from payloads.quality.morphology import Morphology
from payloads.quality.star_search import StarSearch
from payloads.quality.stars import UNDERSAMPLED_PX, Stars
from payloads.quantiles import median

RESOLVED_SIGMA_PX = 0.8
"""Size from which the moments of a star converge wherever it falls within a pixel."""
MAX_SMOOTHED_SIGMA_PX = 0.95
"""Size that an undersampled star can appear to have on the smoothed image."""
N_FITTED_STARS = 20
OFFSETS_PX = np.arange(-3, 4)
VARIANCE_FACTORS = np.geomspace(0.3, 1.1, 66)
"""The factors on the second moments that are tried, in steps of 1 % of the size."""


def _measure_size(stars: Stars) -> float:
    return median(stars.sigma_px[stars.is_psf]) if stars.is_psf.any() else 0.0


def search_undersampled(search: StarSearch, morphology: Morphology, found: Stars) -> tuple[Stars, int] | None:
    """Return the result of the search on a smoothed image; None if the stars that were ``found`` without it are right."""
    n_found = np.count_nonzero(found.is_psf)
    are_resolved = _measure_size(found) >= RESOLVED_SIGMA_PX
    has_sharp_sources = 0.0 < morphology.minor_px < UNDERSAMPLED_PX
    may_have_missed = n_found < search.min_psf_stars and search.sky.bin_factor == 1
    if not (has_sharp_sources or may_have_missed or (n_found and not are_resolved)):
        return None

    stars, half_size_px = search.smoothed().run(morphology)
    has_no_more = are_resolved and np.count_nonzero(stars.is_psf) <= n_found
    if has_no_more or not 0.0 < _measure_size(stars) < MAX_SMOOTHED_SIGMA_PX:
        return None
    return stars, half_size_px


def fit_common_size(image: NDArray[np.float32], stars: Stars) -> Stars:
    """Scale the moments of the PSF stars, so that Gaussians with these moments fit the pixels best."""
    fitted = stars.select(stars.is_psf & (np.cumsum(stars.is_psf) <= N_FITTED_STARS))
    x, y, ixx, iyy, ixy, background = np.array(
        [fitted.x, fitted.y, fitted.ixx, fitted.iyy, fitted.ixy, fitted.background]
    )[:, :, None, None]
    columns = (round_to_index(x) + OFFSETS_PX).clip(0, image.shape[1] - 1)
    rows = (round_to_index(y) + OFFSETS_PX[:, None]).clip(0, image.shape[0] - 1)
    pixels = replace_non_finite(image[rows, columns]) - background

    dx, dy = columns - x, rows - y
    distance_squared = (iyy * dx**2 + ixx * dy**2 - 2.0 * ixy * dx * dy) / (ixx * iyy - ixy**2)
    models = np.exp(-0.5 * distance_squared / VARIANCE_FACTORS[:, None, None, None])
    explained = (models * pixels).sum(axis=(2, 3)) ** 2 / (models**2).sum(axis=(2, 3))

    factor = np.where(stars.is_psf, median(VARIANCE_FACTORS[explained.argmax(axis=0)]), 1.0)
    return replace(stars, ixx=factor * stars.ixx, iyy=factor * stars.iyy, ixy=factor * stars.ixy)
