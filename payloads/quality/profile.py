"""Fit the profile of stacked stars: width at half maximum, and fraction of the light in an aperture."""

import math
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from payloads.indices import round_to_index
from payloads.quality.kernels import cut_stamp
from payloads.quality.sky import NO_MASK
from payloads.quality.stars import STAR_REJECT_PLANES, Stars
from payloads.quantiles import median

N_STARS = 24
"""Number of stacked stars: some 5000 pixels; more would not change the result."""
MAX_STEPS = 200
RELATIVE_TOLERANCE = 1e-10
"""The fit ends when a step reduces the squared residuals by less than this fraction."""
ABSOLUTE_TOLERANCE = 1e-12
"""Absolute tolerance of the fit as a fraction of the squared values, for an image without noise."""
MIN_DAMPING = 1e-9
"""Minimum damping. It is far above rounding errors, so that the equations of a step always have a solution.

For a Gaussian, the scale and the index are degenerate.
"""
MAX_LOG = 50.0
"""Upper limit of logarithms, so that exponentials stay finite."""
FIT_RADIUS_SIGMA = 3.0
"""Radius of the fit in adaptive sigmas: about 1.3 FWHM, which includes core and shoulders but not the wings."""
MIN_WING_BETA = 2.0
"""Minimum index with which the wings are extrapolated. A sharp core on a halo fits an index near 1, whose total diverges."""


@dataclass(frozen=True)
class StackedProfile:
    """A Moffat profile: its full width at half maximum [px], pixel included, and its index."""

    fwhm_px: float
    beta: float

    def enclosed_fraction(self, radius_px: float) -> float:
        """Return the fraction of a star's light within a radius.

        Examples
        --------
        >>> round(StackedProfile(4.0, 3.5).enclosed_fraction(8.0), 4)
        0.9768
        """
        alpha_squared, beta = self._get_integrable_shape()
        return 1.0 - math.pow(1.0 + radius_px**2 / alpha_squared, 1.0 - beta)

    @property
    def effective_area_px2(self) -> float:
        """The square of the profile's sum divided by the sum of its squares: the area whose noise limits a PSF flux.

        Examples
        --------
        For a Gaussian, it is 2.266 times the square of the FWHM.

        >>> round(StackedProfile(1.0, 1e6).effective_area_px2, 3)
        2.266
        """
        alpha_squared, beta = self._get_integrable_shape()
        return math.pi * alpha_squared * (2.0 * beta - 1.0) / (beta - 1.0) ** 2

    def _get_integrable_shape(self) -> tuple[float, float]:
        """Return the squared scale [px^2] and the index of the profile with which the wings are extrapolated."""
        beta = max(self.beta, MIN_WING_BETA)
        return (0.5 * self.fwhm_px) ** 2 / math.expm1(math.log(2.0) / beta), beta


def _fit_moffat(radius_squared: NDArray[np.float64], values: NDArray[np.float64]) -> NDArray[np.float64] | None:
    """Fit a Moffat profile of height p[0], squared scale exp(p[1]) and index exp(p[2]); None if the fit fails.

    The method is Levenberg-Marquardt. The initial values are close to the solution, so a few steps suffice.
    """
    p: NDArray[np.float64] = np.array([1.0, math.log(8.0), math.log(3.5)])
    step: NDArray[np.float64] = np.zeros(3)
    damping, best_loss = 1e-3, math.inf
    jacobian = np.empty((3, len(values)))
    normal_matrix, gradient = np.eye(3), np.zeros(3)
    sum_of_squares = float(values @ values)
    for _ in range(MAX_STEPS):
        trial = p + step
        beta, scaled = math.exp(min(trial[2], MAX_LOG)), radius_squared * math.exp(min(-trial[1], MAX_LOG))
        log_term = np.log1p(scaled)
        shape = np.exp(-beta * log_term)
        profile = trial[0] * shape
        residuals = profile - values
        loss = float(residuals @ residuals)
        if not loss <= best_loss:
            damping *= 10.0
        else:
            is_done = best_loss - loss <= RELATIVE_TOLERANCE * loss + ABSOLUTE_TOLERANCE * sum_of_squares
            p, best_loss, damping = trial, loss, max(0.1 * damping, MIN_DAMPING)
            if is_done:
                return p
            jacobian[0] = shape
            np.multiply(profile * beta, scaled / (1.0 + scaled), out=jacobian[1])
            np.multiply(profile * -beta, log_term, out=jacobian[2])
            normal_matrix, gradient = jacobian @ jacobian.T, jacobian @ residuals
        diagonal = np.diag(np.maximum(normal_matrix.diagonal(), 1e-12))
        step = np.asarray(-np.linalg.solve(normal_matrix + damping * diagonal, gradient), dtype=np.float64)
        if not np.isfinite(step).all():
            return None
    return None


def _cut_stamps(
    image: NDArray[np.float32], mask: NDArray[np.int32], stars: Stars, half_size_px: int
) -> tuple[NDArray[np.intp], NDArray[np.float32], NDArray[np.float64], NDArray[np.float64]]:
    """Return the indices of the brightest stars that have a stamp, the sky-subtracted stamps, and their pixels' offsets
    from the star in x and y.
    """
    size = 2 * half_size_px + 1
    x0, y0 = (round_to_index(position[:N_STARS]) - half_size_px for position in (stars.x, stars.y))
    is_inside = (x0 >= 0) & (y0 >= 0) & (x0 + size <= image.shape[1]) & (y0 + size <= image.shape[0])
    stamps, annulus_level = np.empty((len(x0), size, size), dtype=np.float32), np.full(len(x0), np.nan)
    for k in np.flatnonzero(is_inside):
        _, annulus_level[k] = cut_stamp(
            image, mask, STAR_REJECT_PLANES, int(x0[k]), int(y0[k]), 0.0, 0.75 * half_size_px, stamps[k]
        )
    star_indices, steps = np.flatnonzero(np.isfinite(annulus_level)), np.arange(size)
    # Same sky level as for the moments.
    sky_offset = (annulus_level[star_indices] - stars.background[star_indices]).astype(np.float32)
    dx = steps - (stars.x[star_indices] - x0[star_indices])[:, None]
    dy = steps - (stars.y[star_indices] - y0[star_indices])[:, None]
    return star_indices, stamps[star_indices] + sky_offset[:, None, None], dx[:, None, :], dy[:, :, None]


def measure_profile(
    image: NDArray[np.float32], mask: NDArray[np.int32] | None, stars: Stars, *, half_size_px: int
) -> StackedProfile | None:
    """Return the stacked profile of the brightest stars.

    Parameters
    ----------
    stars
        The stars of the stellar locus (the PSF stars), brightest first.

    Returns
    -------
    profile
        The profile, with the geometric mean of the widths over all position angles; None if the fit fails.

    Notes
    -----
    Pixels of the brightest stars, each at its elliptical radius from the adaptive moments and in units of its star's
    flux, are fitted with one Moffat profile; the width follows from its two shape parameters. For a Gaussian it is
    2.355 sigma; for the Moffat of a seeing disk (beta 2.5-4) it is 5-10 % below that, as the adaptive weight
    reaches into the wings.
    """
    star_indices, stamps, dx, dy = _cut_stamps(image, NO_MASK if mask is None else mask, stars, half_size_px)
    ixx, iyy, ixy = (moment[star_indices, None, None] for moment in (stars.ixx, stars.iyy, stars.ixy))
    det = ixx * iyy - ixy**2
    radius_squared = (iyy / det * dx**2 + ixx / det * dy**2) - 2.0 * ixy / det * dx * dy
    weighted_flux = (np.exp(-0.5 * radius_squared) * stamps).sum(axis=(1, 2), keepdims=True)
    is_fitted = (radius_squared < FIT_RADIUS_SIGMA**2) & (weighted_flux > 0.0)
    if not is_fitted.any():
        return None
    # Divide by the amplitude of the adaptive Gaussian, so that all profiles have the same height.
    values = stamps * (math.pi * np.sqrt(det) / np.where(weighted_flux > 0.0, weighted_flux, 1.0))
    # Ordinary least squares preserves the peak. A robust loss is unnecessary, because the stars are isolated.
    moffat = _fit_moffat(radius_squared[is_fitted], values[is_fitted])
    if moffat is None:
        return None
    _, log_alpha2, log_beta = moffat
    hwhm_squared = math.exp(log_alpha2) * math.expm1(math.log(2.0) * math.exp(-log_beta))
    fwhm_px = 2.0 * math.sqrt(hwhm_squared) * median(stars.sigma_px[:N_STARS])
    return StackedProfile(fwhm_px, math.exp(log_beta)) if 0.0 < fwhm_px < 2 * half_size_px + 1 else None
