"""Draw a field with one bright target, as the Auxiliary Telescope sees it: directly, defocused, or through a grating."""

import math

import numpy as np
from numpy.typing import NDArray
from pydantic import Field

from rapid.documents import FiniteFrozenModel
from replay.simulated import kernels

ZERO_POINT_MAG = 23.5
"""Magnitude that gives one electron per second in r."""
OBSCURATION = 0.35
MOFFAT_BETA = 3.5
POSITION = 0.43, 0.075
"""Place of the target for the hologram, as fractions of the CCD's sides."""
ZEROTH_ORDER_FRACTION, FIRST_ORDER_FRACTION = 0.4, 0.27
FIRST_ORDER_RANGE = 0.25, 0.75
"""Distance of 350 and 1050 nm from the zeroth order, for 150 lines per mm at 187 mm, as fractions of the CCD's height."""
TILT_DEG = -0.2
N_SPECTRA = 4
"""Number of the brightest stars whose first order is drawn."""


class StandardStar(FiniteFrozenModel):
    """The bright target of an exposure."""

    magnitude: float = Field(default=8.0, ge=0, le=20, description="Its magnitude.")

    @property
    def rate_e_s(self) -> float:
        """Its flux under a clear sky."""
        return float(10 ** (0.4 * (ZERO_POINT_MAG - self.magnitude)))


def make_psf(fwhm_px: float, donut_radius_px: float) -> NDArray[np.float32]:
    """Return the image of a star in seeing and defocus, with a sum of 1."""
    from scipy.signal import fftconvolve

    half = math.ceil(5 * fwhm_px + donut_radius_px)
    radius = np.hypot(*np.mgrid[-half : half + 1, -half : half + 1])
    psf = (1 + (2 ** (1 / MOFFAT_BETA) - 1) * (2 * radius / fwhm_px) ** 2) ** -MOFFAT_BETA
    if donut_radius_px > 1:
        pupil = (radius <= donut_radius_px) & (radius >= OBSCURATION * donut_radius_px)
        psf = fftconvolve(psf, pupil.astype(float), mode="same").clip(0)
    return np.asarray(psf / psf.sum(), np.float32)


def add_spectra(
    image: NDArray[np.float32],
    x: NDArray[np.float64],
    y: NDArray[np.float64],
    flux_e: NDArray[np.float64],
    psf: NDArray[np.float32],
) -> None:
    """Add the zeroth and the first orders of stars, in place. The filter does not shorten them."""
    kernels.add_templates(image, x, y, ZEROTH_ORDER_FRACTION * flux_e, psf)

    along = np.arange(FIRST_ORDER_RANGE[0] * len(image), FIRST_ORDER_RANGE[1] * len(image), 2.0)
    across = along * math.tan(math.radians(TILT_DEG))
    spectrum = np.interp(np.linspace(0, 1, len(along)), (0, 0.2, 0.35, 0.7, 1), (0, 0.9, 1, 0.5, 0))
    spectrum *= FIRST_ORDER_FRACTION / spectrum.sum()
    for star in np.argsort(-flux_e)[:N_SPECTRA]:
        kernels.add_templates(image, x[star] + across, y[star] + along, flux_e[star] * spectrum, psf)
