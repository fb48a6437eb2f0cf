"""Render a PSF from traced rays, blurred by the atmosphere and by the telescope's motion.

The PSF is not built from second moments, so it is independent of the method of the pipelines that it tests.
"""

import math
from dataclasses import dataclass
from enum import StrEnum
from functools import lru_cache

import numpy as np
from numpy.typing import NDArray

OVERSAMPLING = 4
"""Number of subpixels along the side of a detector pixel."""
WAVELENGTH_M = 620e-9
OUTER_SCALE_M = 25.0
RAD_PER_ARCSEC = math.radians(1.0 / 3600.0)


class Turbulence(StrEnum):
    """A model of atmospheric turbulence. It determines how peaked the PSF is."""

    KOLMOGOROV = "kolmogorov"
    VON_KARMAN = "von_karman"
    """With an outer scale of 25 m."""


@dataclass(frozen=True)
class Motion:
    """The motion of the telescope during an exposure, in the focal plane's axes.

    Attributes
    ----------
    drift_arcsec
        Displacement along x and y, at constant speed.
    shake_arcsec
        Standard deviation of fast jitter along x and y.
    vibration_arcsec
        Direction and standard deviation of a further jitter along one line.
    """

    drift_arcsec: tuple[float, float] = (0.0, 0.0)
    shake_arcsec: tuple[float, float] = (0.0, 0.0)
    vibration_arcsec: tuple[float, float] = (0.0, 0.0)


NO_MOTION = Motion()


@lru_cache(maxsize=256)
def _compute_mtf(turbulence: Turbulence, fwhm_arcsec: float) -> tuple[NDArray[np.float64], NDArray[np.float64]]:
    """Return spatial frequencies [cycles/arcsec] and the atmosphere's modulation transfer function at them.

    The long-exposure transfer function is exp(-D / 2), with the structure function D of the turbulent phase.
    """
    frequencies = np.concatenate(([0.0], np.geomspace(1e-3, 8.0, 600) / fwhm_arcsec))
    if turbulence is Turbulence.KOLMOGOROV:
        # The FWHM is 0.976 times the wavelength over the Fried parameter.
        return frequencies, np.exp(-3.44 * (frequencies * fwhm_arcsec / 0.9759) ** (5 / 3))
    from scipy.special import gamma, kv

    fried_m = 0.9759 * WAVELENGTH_M / (fwhm_arcsec * RAD_PER_ARCSEC)
    for _ in range(8):  # Tokovinin 2002, equation 19
        outer_scale_factor = math.sqrt(max(1.0 - 2.183 * (fried_m / OUTER_SCALE_M) ** 0.356, 0.05))
        fried_m = 0.9759 * WAVELENGTH_M / (fwhm_arcsec * RAD_PER_ARCSEC) * outer_scale_factor
    scaled_separation = 2.0 * math.pi * np.maximum(frequencies / RAD_PER_ARCSEC * WAVELENGTH_M, 1e-9) / OUTER_SCALE_M
    structure = 1.0 - 2 ** (1 / 6) / gamma(5 / 6) * scaled_separation ** (5 / 6) * kv(5 / 6, scaled_separation)
    return frequencies, np.exp(-0.5 * 0.17253 * (OUTER_SCALE_M / fried_m) ** (5 / 3) * structure)


def star_image(
    rays_arcsec: NDArray[np.float32],
    *,
    seeing_arcsec: float,
    pixel_scale_arcsec: float,
    size_px: int,
    air: Turbulence = Turbulence.VON_KARMAN,
    motion: Motion = NO_MOTION,
    e1: float = 0.0,
    e2: float = 0.0,
) -> NDArray[np.float32]:
    """Return the image of a star, oversampled by `OVERSAMPLING` and normalized to a sum of one.

    Parameters
    ----------
    rays_arcsec : ndarray of shape (2, n_rays)
        Positions of the rays, from `replay.simulated.telescope`.
    seeing_arcsec
        Full width at half maximum of the atmosphere's profile.
    size_px
        Side of the image in the detector's pixels.
    e1, e2
        Ellipticity components of the atmosphere's profile.

    Returns
    -------
    image : ndarray of shape (size_px * OVERSAMPLING,) * 2, float32
        Indexed ``[y, x]``, centred between the middle subpixels, in the focal plane's axes.
    """
    n, step = size_px * OVERSAMPLING, pixel_scale_arcsec / OVERSAMPLING
    ky = np.fft.fftfreq(n, step)[:, None]
    kx = np.fft.rfftfreq(n, step)[None, :]
    # A profile that is elongated along x is compressed along x in Fourier space.
    stretched2 = ((1.0 + e1) * kx * kx + 2.0 * e2 * kx * ky + (1.0 - e1) * ky * ky) / math.sqrt(1.0 - e1 * e1 - e2 * e2)
    transfer = np.interp(np.sqrt(stretched2), *_compute_mtf(air, round(seeing_arcsec, 4)), right=0.0)
    x, y = rays_arcsec / step + (n - 1) / 2
    return _taper_edge(blur_rays(x, y, transfer, motion, step_arcsec=step))


def blur_rays(
    x: NDArray[np.floating],
    y: NDArray[np.floating],
    transfer: NDArray[np.inexact],
    motion: Motion,
    *,
    step_arcsec: float,
) -> NDArray[np.float64]:
    """Return the image of rays at positions in subpixels, blurred by the atmosphere's transfer function and by motion."""
    n = len(transfer)
    left, bottom = np.floor(x).astype(np.int64), np.floor(y).astype(np.int64)
    fx, fy = x - left, y - bottom
    light = np.zeros(n * n)
    for dx, dy, weight in ((0, 0, (1 - fx) * (1 - fy)), (1, 0, fx * (1 - fy)), (0, 1, (1 - fx) * fy), (1, 1, fx * fy)):
        light += np.bincount((bottom + dy) % n * n + (left + dx) % n, weight, minlength=n * n)
    kx, ky = np.fft.rfftfreq(n, step_arcsec)[None, :], np.fft.fftfreq(n, step_arcsec)[:, None]
    transform = np.fft.rfft2(light.reshape(n, n)) * transfer
    (drift_x, drift_y), (shake_x, shake_y) = motion.drift_arcsec, motion.shake_arcsec
    if drift_x or drift_y:
        transform = transform * np.sinc(kx * drift_x + ky * drift_y)
    if shake_x or shake_y:
        transform = transform * np.exp(-2.0 * np.pi**2 * ((kx * shake_x) ** 2 + (ky * shake_y) ** 2))
    if any(vibration := motion.vibration_arcsec):
        transform = transform * np.exp(-2.0 * np.pi**2 * (kx * vibration[0] + ky * vibration[1]) ** 2)
    return np.fft.irfft2(transform, s=(n, n))


def _taper_edge(image: NDArray[np.float64]) -> NDArray[np.float32]:
    """Taper the wings to zero on a circle, so that a bright star does not show the edge of its stamp."""
    n = len(image)
    offsets = np.arange(n) - (n - 1) / 2
    is_outside = offsets[:, None] ** 2 + offsets**2 > (n / 2 - 1) ** 2
    edge = max(float(image[0, n // 2]), float(image[n // 2, 0]), 0.0)
    inside = np.where(is_outside, 0.0, np.maximum(image - edge, 0.0))
    return np.asarray(inside / inside.sum(), dtype=np.float32)
