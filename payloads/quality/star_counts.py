"""Count the stars among the detected sources."""

import math
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from payloads.mask import SAT, SUSPECT
from payloads.quality.cores import measure_cores
from payloads.quality.sky import SkyBackground, Sources
from payloads.quality.stars import Stars
from payloads.quantiles import median

N_COMPARED_STARS = 50
COMPACT_WIDTH_RANGE = (0.3, 1.6)
"""Detected width of a compact source, relative to that of the PSF stars. Of a faint one, only the core is detected."""
N_SAMPLED_SOURCES, SAMPLED_SIGMA_PX = 300, 2.5
"""Number of sources whose concentration is measured, and the size of stars above which that number falls with their area."""
WIDTH_TOLERANCE, NOISE_TOLERANCE = 0.03, 0.7
"""Relative excess of a star's `Cores.width_ratio`: a constant, and a term that is divided by the signal-to-noise ratio."""


class StarCounts(NamedTuple):
    """The numbers of compact sources, which include small galaxies and measure the depth, and of stars."""

    n_star_like: int
    n_stars: int


def count_stars(
    image: NDArray[np.float32], mask: NDArray[np.int32] | None, sky: SkyBackground, sources: Sources, psf_stars: Stars
) -> StarCounts:
    """Count the compact sources, and estimate how many sources are saturated or as concentrated as the PSF stars."""
    x, y = psf_stars.x[:N_COMPARED_STARS, None], psf_stars.y[:N_COMPARED_STARS, None]
    of_stars = np.argmin((sources.x - x) ** 2 + (sources.y - y) ** 2, axis=1)
    low_px, high_px = np.multiply(COMPACT_WIDTH_RANGE, median(sources.sigma_px[of_stars]))
    n_star_like = int(np.count_nonzero((sources.sigma_px > low_px) & (sources.sigma_px < high_px)))

    sigma_px = median(psf_stars.sigma_px)
    n_sampled = N_SAMPLED_SOURCES * min(SAMPLED_SIGMA_PX / sigma_px, 1.0) ** 2
    positions = np.column_stack((sources.x, sources.y))
    sample = positions[:: math.ceil(len(sources) / n_sampled)]
    cores = measure_cores(image, mask, sample, sky=sky, sigma_px=sigma_px)
    of_psf = measure_cores(image, None, positions[of_stars[: math.ceil(n_sampled / 10)]], sky=sky, sigma_px=sigma_px)

    noise = (sky.noise or 0.0) * math.sqrt(4.0 * math.pi) * max(sigma_px, 1.0)
    tolerance = WIDTH_TOLERANCE + NOISE_TOLERANCE * noise / np.maximum(cores.flux, 1e-9)
    is_point = cores.width_ratio < (1.0 + tolerance) * median(of_psf.width_ratio)
    is_star = is_point | (cores.mask_bits & (SAT | SUSPECT) != 0)
    return StarCounts(n_star_like, max(round(len(sources) * is_star.mean()), len(psf_stars)))
