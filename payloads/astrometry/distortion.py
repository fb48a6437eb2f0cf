"""Fit a polynomial to the distortion of a WCS (such as its SIP or TPV terms) that an affine transform cannot describe."""

from dataclasses import dataclass

import numpy as np
from numpy.typing import ArrayLike, NDArray

from rapid.definitions.camera.models import Detector

TOLERANCE_ARCSEC = 0.01
"""Maximum residual of the fit. If all offsets are smaller than this before the fit, the distortion is neglected."""
MAX_DEGREE = 7
MIN_POINTS_PER_TERM = 1.5
"""Minimum number of points for each term of the polynomial."""
MAX_NORMALISED_COORDINATE = 1.1
"""Maximum distance from the detector's centre, in half widths. Positions are clipped to it, as polynomials diverge."""


@dataclass(frozen=True)
class Distortion:
    """Position offsets on one detector, as a polynomial of the pixel coordinates, which are scaled to the range -1 to 1.

    Attributes
    ----------
    powers : ndarray of shape (n_terms, 2)
        Powers of x and y.
    coefficients : ndarray of shape (n_terms, 2)
        The coefficient of each term, for the x and the y component of the offset.
    """

    detector: Detector
    powers: NDArray[np.int64]
    coefficients: NDArray[np.float64]

    def offsets_at(self, x_px: ArrayLike, y_px: ArrayLike) -> NDArray[np.float64]:
        """Return the offsets at pixels, shape (n, 2)."""
        return np.asarray(_design_matrix(self.detector, x_px, y_px, self.powers) @ self.coefficients)


def _design_matrix(
    detector: Detector, x_px: ArrayLike, y_px: ArrayLike, powers: NDArray[np.int64]
) -> NDArray[np.float64]:
    u, v = (
        np.clip(
            2 * np.ravel(np.asarray(pixels, np.float64)) / max(size - 1, 1) - 1,
            -MAX_NORMALISED_COORDINATE,
            MAX_NORMALISED_COORDINATE,
        )[:, None]
        for pixels, size in ((x_px, detector.width), (y_px, detector.height))
    )
    return np.asarray(u ** powers[:, 0] * v ** powers[:, 1])


def fit_distortion(
    detector: Detector, x_px: ArrayLike, y_px: ArrayLike, offsets: NDArray[np.float64], *, unit_arcsec: float
) -> Distortion | None:
    """Return the polynomial of lowest degree that fits the offsets within tolerance; None if they are negligible or too few.

    Parameters
    ----------
    offsets : ndarray of shape (n, 2)
    unit_arcsec
        Size of the offsets' unit on the sky.
    """
    distortion, residuals = None, offsets
    for degree in range(2, MAX_DEGREE + 1):
        powers = np.array([(p, q) for p in range(degree + 1) for q in range(degree + 1 - p)])
        if np.abs(residuals).max() * unit_arcsec < TOLERANCE_ARCSEC or MIN_POINTS_PER_TERM * len(powers) > len(offsets):
            break
        terms = _design_matrix(detector, x_px, y_px, powers)
        distortion = Distortion(
            detector, powers, np.asarray(np.linalg.lstsq(terms, offsets, rcond=None)[0], np.float64)
        )
        residuals = offsets - terms @ distortion.coefficients
    return distortion
