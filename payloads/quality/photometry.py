"""Measure aperture fluxes of stars."""

from dataclasses import dataclass

import numpy as np
import sep
from numpy.typing import NDArray

from payloads.quality.stars import Stars
from payloads.quantiles import median

MAG_PER_LN = 2.5 / np.log(10.0)
"""Magnitudes per unit of natural logarithm."""
N_HFR_STARS = 12
"""Number of brightest stars whose half-flux radius is measured."""
HFR_RADII = np.array([0.7, 1.0, 1.2, 1.4, 1.7, 2.2, 3.0])
"""Radii of the curve of growth in units of a star's width. A Gaussian has half of its flux within 1.18."""


@dataclass(frozen=True)
class Fluxes:
    """Aperture photometry of n sources; arrays of shape (n,), float64.

    Attributes
    ----------
    flux, error
        Flux above the local background in the aperture, and its noise [electron].
    snr
        Optimal signal-to-noise ratio for a Gaussian of the source's size, as used for magnitude limits.
    """

    flux: NDArray[np.float64]
    error: NDArray[np.float64]
    snr: NDArray[np.float64]


def measure_fluxes(
    image: NDArray[np.float32], stars: Stars, *, radius_px: float, pixel_noise: float, gain: float = 1.0
) -> Fluxes:
    """Measure stars in a circular aperture, each with its local background.

    Parameters
    ----------
    image : ndarray of shape (height, width), float32
        With its sky; C-contiguous, native byte order. Not modified.
    radius_px
        Radius of the aperture; exact overlap of pixels and circle.
    pixel_noise
        Noise of one sky pixel, unit of the image.
    gain
        Electron per unit of the image.
    """
    if len(stars) == 0:
        return Fluxes(np.zeros(0), np.zeros(0), np.zeros(0))
    total, _, _ = sep.sum_circle(image, stars.x, stars.y, radius_px, subpix=0)
    area = np.pi * radius_px**2
    flux = (total - area * stars.background) * gain
    noise = pixel_noise * gain
    signal = np.maximum(flux, 0.0)
    error = np.sqrt(signal + area * noise**2)
    optimal_noise = np.sqrt(signal + 4.0 * np.pi * stars.sigma_px**2 * noise**2)
    snr = np.where(optimal_noise > 0.0, flux / np.maximum(optimal_noise, 1e-30), 0.0)
    return Fluxes(flux, error, snr)


def measure_half_flux_radius(image: NDArray[np.float32], stars: Stars, total_flux: NDArray[np.float64]) -> float | None:
    """Return the median radius [px] that contains half of the flux of the brightest stars; None without any flux.

    Parameters
    ----------
    image : ndarray of shape (height, width), float32
        With its sky; C-contiguous, native byte order. Not modified.
    stars
        Brightest first.
    total_flux : ndarray of shape (n,)
        In the unit of the image, including the light outside the aperture.
    """
    star_indices = np.flatnonzero(total_flux > 0.0)[:N_HFR_STARS]
    if not len(star_indices):
        return None
    radii = stars.sigma_px[star_indices, None] * HFR_RADII
    x, y = (np.repeat(position[star_indices], len(HFR_RADII)) for position in (stars.x, stars.y))
    sums = sep.sum_circle(image, x, y, radii.ravel(), subpix=0)[0].reshape(radii.shape)
    growth = (sums - np.pi * radii**2 * stars.background[star_indices, None]) / total_flux[star_indices, None]
    growth = np.maximum.accumulate(np.nan_to_num(growth), axis=1)
    return median(np.array([np.interp(0.5, curve, radius) for curve, radius in zip(growth, radii, strict=True)]))
