"""Draw Moffat stars, for telescopes that cannot be ray-traced and for recordings that specify no turbulence model.

Recordings store random seeds instead of pixels, so the output must never change.
"""

import numpy as np
from numpy.typing import NDArray

from rapid.definitions.camera.models import Camera, Detector
from replay.simulated import kernels
from replay.simulated.plan import PlannedExposure

MOFFAT_BETA = 3.5
"""Moffat index, for wings like those of the atmosphere."""
FOCUS_BLUR_ARCSEC_PER_UM = 0.0112
"""Growth of the FWHM with defocus, added in quadrature, for LSST's obscured f/1.23 beam."""


def compute_psf(exposure: PlannedExposure, detector: Detector, camera: Camera) -> tuple[float, float, float]:
    """Return FWHM [arcsec], e1 and e2 of stars on a CCD.

    The FWHM combines seeing and defocus in quadrature, and varies slowly over the field.
    """
    field_radius_mm = max(float(np.hypot(other.x_mm, other.y_mm)) for other in camera.detectors) + 1.0
    u, v = detector.x_mm / field_radius_mm, detector.y_mm / field_radius_mm
    # A donut's defocus is rendered ray by ray; only the atmosphere blurs its edges.
    defocus_um = 0.0 if exposure.defocus_mm else (exposure.focus_z_mm - exposure.best_focus_mm) * 1000.0 + 6.0 * u
    fwhm = np.hypot(exposure.seeing_arcsec * (1 + 0.04 * (u * u + v * v)), FOCUS_BLUR_ARCSEC_PER_UM * defocus_um)
    return float(fwhm), exposure.e1 + 0.02 * u * v, exposure.e2 + 0.01 * (u * u - v * v)


def add_moffat_stars(
    image: NDArray[np.float32],
    x: NDArray[np.float64],
    y: NDArray[np.float64],
    flux: NDArray[np.float64],
    *,
    fwhm_px: float,
    e1: float,
    e2: float,
) -> None:
    """Add stars to an image, in place."""
    alpha = fwhm_px / (2 * np.sqrt(2 ** (1 / MOFFAT_BETA) - 1))
    radius = np.clip(fwhm_px * (2.5 + 0.8 * np.log10(np.maximum(flux, 10) / 10)), 4, 60).astype(np.int64)
    n = len(x)
    x, y = np.ascontiguousarray(x), np.ascontiguousarray(y)  # Numba would compile the kernel again for strided arrays.
    kernels.add_stars(image, x, y, flux, np.full(n, alpha), np.full(n, e1), np.full(n, e2), MOFFAT_BETA, radius)
