"""Compute the moments of star images in the model of `payloads.verdict.optics`.

The verdict on a focal plane waits for a fit that evaluates many thousands of stars, so the loops are kernels.
"""

import math
from dataclasses import dataclass

import numpy as np

from payloads.kernel import kernel
from payloads.verdict.optics import KOLMOGOROV_FRACTIONS, SEEING_SIGMAS, VON_KARMAN_FRACTIONS, Array

N_SUMS = 11
"""Number of the sums of `_add_moments`."""


@dataclass(frozen=True)
class StarMoments:
    """Moments of star images, weighted by Gaussians as `payloads.quality` does.

    Attributes
    ----------
    size, e1, e2
        Ratio of the squared widths of image and weight, and elongation beyond that of the weight. The weight has the
        moments of a measured star: if that star is this one, they are 1, 0 and 0.
    coma_x, coma_y, trefoil_x, trefoil_y, kurtosis
        Higher moments in units of the weight's width.
    """

    size: Array
    e1: Array
    e2: Array
    coma_x: Array
    coma_y: Array
    trefoil_x: Array
    trefoil_y: Array
    kurtosis: Array


@kernel(allocates=False, fastmath={"reassoc"})
def _whiten_rays(shift_x: Array, shift_y: Array, light: Array, whitening: Array, rays: Array) -> None:
    """Fill ``rays`` with their x and y from the star's centre of light, in units of the weight."""
    centre_x = centre_y = 0.0
    for ray in range(len(light)):
        centre_x += light[ray] * shift_x[ray]
        centre_y += light[ray] * shift_y[ray]

    u, v, w = whitening[0], whitening[1], whitening[2]
    for ray in range(len(light)):
        x, y = shift_x[ray] - centre_x, shift_y[ray] - centre_y
        rays[0, ray] = u * x + w * y
        rays[1, ray] = w * x + v * y


@kernel(allocates=False, error_model="numpy")
def _invert_variance(seeing_variance: float, blur: Array, whitening: Array, inverse: Array) -> None:
    """Add the weight's variance to that of a Gaussian in its units, and fill in the inverse as xx, yy, xy."""
    u, v, w = whitening[0], whitening[1], whitening[2]
    xx, yy, xy = blur[0] + seeing_variance, blur[1] + seeing_variance, blur[2]
    a = 1 + u * u * xx + 2 * u * w * xy + w * w * yy
    b = 1 + w * w * xx + 2 * v * w * xy + v * v * yy
    c = u * w * xx + (u * v + w * w) * xy + v * w * yy
    determinant = a * b - c * c
    inverse[0], inverse[1], inverse[2] = b / determinant, a / determinant, -c / determinant


@kernel
def _weigh_rays(
    shifts: Array, light: Array, seeing_variances: Array, blur: Array, whitening: Array
) -> tuple[Array, Array, Array]:
    """Return each star's whitened rays, the inverse variance of each Gaussian, and the log weight of each ray in it."""
    _, n_points, n_sets, n_rays = shifts.shape
    n_gaussians = seeing_variances.shape[1]
    rays = np.empty((n_sets, n_points, 2, n_rays))
    inverses = np.empty((n_sets, n_points, n_gaussians, 3))
    log_weights = np.empty((n_sets, n_points, n_gaussians, n_rays))
    for index in range(n_sets):
        for point in range(n_points):
            matrix, star_rays = whitening[index, point], rays[index, point]
            _whiten_rays(shifts[0, point, index], shifts[1, point, index], light[point], matrix, star_rays)
            for gaussian in range(n_gaussians):
                inverse = inverses[index, point, gaussian]
                _invert_variance(seeing_variances[index, gaussian], blur[index], matrix, inverse)
                a, b, c = inverse[0], inverse[1], inverse[2]
                for ray in range(n_rays):
                    x, y = star_rays[0, ray], star_rays[1, ray]
                    log_weights[index, point, gaussian, ray] = -0.5 * (a * x * x + b * y * y) - c * x * y
    return rays, inverses, log_weights


@kernel(allocates=False, fastmath={"reassoc"})
def _add_moments(rays: Array, light: Array, weights: Array, inverse: Array, fraction: float, sums: Array) -> None:
    """Add the weighted flux and moments of one Gaussian of the seeing, in the order in which `star_moments` names them."""
    # Weight times Gaussian is a Gaussian about (x, y), with the variances p, q and the covariance r.
    a, b, c = inverse[0], inverse[1], inverse[2]
    p, q, r = 1 - a, 1 - b, -c
    flux = sum_x = sum_y = xx = yy = xy = xxx = xxy = xyy = yyy = fourth = 0.0
    for ray in range(len(light)):
        x = a * rays[0, ray] + c * rays[1, ray]
        y = c * rays[0, ray] + b * rays[1, ray]
        weight = light[ray] * weights[ray]
        flux += weight
        sum_x += weight * x
        sum_y += weight * y
        xx += weight * x * x
        yy += weight * y * y
        xy += weight * x * y
        xxx += weight * x * x * x
        xxy += weight * x * x * y
        xyy += weight * y * y * x
        yyy += weight * y * y * y
        fourth += weight * (x * x + y * y) ** 2
    fourth += (6 * p + 2 * q) * xx + (6 * q + 2 * p) * yy + 8 * r * xy
    fourth += (3 * p * p + 3 * q * q + 2 * p * q + 4 * r * r) * flux

    scale = fraction * math.sqrt(a * b - c * c)
    sums[0] += scale * flux
    sums[1] += scale * sum_x
    sums[2] += scale * sum_y
    sums[3] += scale * (xx + p * flux)
    sums[4] += scale * (yy + q * flux)
    sums[5] += scale * (xy + r * flux)
    sums[6] += scale * (xxx + xyy + (3 * p + q) * sum_x + 2 * r * sum_y)
    sums[7] += scale * (yyy + xxy + (3 * q + p) * sum_y + 2 * r * sum_x)
    sums[8] += scale * (xxx - 3 * xyy + 3 * (p - q) * sum_x - 6 * r * sum_y)
    sums[9] += scale * (3 * xxy - yyy + 3 * (p - q) * sum_y + 6 * r * sum_x)
    sums[10] += scale * fourth


@kernel(allocates=False)
def _sum_moments(rays: Array, light: Array, weights: Array, inverses: Array, fractions: Array, sums: Array) -> None:
    """Add the moments of all Gaussians of all stars to ``sums``, of shape (N_SUMS, n_sets, n_points)."""
    n_sets, n_points, n_gaussians, _ = weights.shape
    for index in range(n_sets):
        for point in range(n_points):
            for gaussian in range(n_gaussians):
                _add_moments(
                    rays[index, point],
                    light[point],
                    weights[index, point, gaussian],
                    inverses[index, point, gaussian],
                    fractions[index, gaussian],
                    sums[:, index, point],
                )


def star_moments(
    shifts: Array, light: Array, *, seeing_arcsec: Array, outer_scale: Array, blur: Array, whitening: Array
) -> StarMoments:
    """Return the moments for some sets of parameters at some points of the field, of shape (n_sets, n_points).

    Parameters
    ----------
    shifts : ndarray of shape (2, n_points, n_sets, n_rays)
        Where the rays land [arcsec].
    light : ndarray of shape (n_points, n_rays)
    seeing_arcsec : ndarray of shape (n_sets,)
    outer_scale : ndarray of shape (n_sets,)
        Kind of turbulence: 0 for Kolmogorov's, 1 for von Karman's with an outer scale of 25 m.
    blur : ndarray of shape (n_sets, 3)
        Further variance by pixel and motion, as xx, yy, xy [arcsec^2].
    whitening : ndarray of shape (n_sets, n_points, 3) or (n_points, 3)
        The weight, from `payloads.verdict.optics.whitening_matrix`.
    """
    shape = len(seeing_arcsec), len(light)
    shifts, light, blur = (np.ascontiguousarray(array) for array in (shifts, light, blur))
    seeing_variances = (SEEING_SIGMAS * seeing_arcsec[:, None]) ** 2
    fractions = KOLMOGOROV_FRACTIONS + outer_scale[:, None] * (VON_KARMAN_FRACTIONS - KOLMOGOROV_FRACTIONS)

    rays, inverses, log_weights = _weigh_rays(shifts, light, seeing_variances, blur, np.full((*shape, 3), whitening))
    weights = np.exp(log_weights, out=log_weights)  # Unlike a kernel, NumPy has vector instructions for this.
    sums = np.zeros((N_SUMS, *shape))
    _sum_moments(rays, light, weights, inverses, fractions, sums)
    centre_x, centre_y, xx, yy, xy, coma_x, coma_y, trefoil_x, trefoil_y, fourth = sums[1:] / sums[0]

    size_x, size_y = xx - centre_x**2, yy - centre_y**2
    half = np.clip((size_x + size_y) / 2, 0.01, 0.99)  # a half if image and weight are equally wide
    stretch = 1 / (2 * half * (1 - half))
    # A measured star's weight has its own centre and width; to first order that changes the higher moments as follows.
    return StarMoments(
        size=half / (1 - half),
        e1=stretch * (size_x - size_y),
        e2=stretch * 2 * (xy - centre_x * centre_y),
        coma_x=coma_x - 2 * centre_x,
        coma_y=coma_y - 2 * centre_y,
        trefoil_x=trefoil_x,
        trefoil_y=trefoil_y,
        kurtosis=fourth / (2 * half) ** 2,
    )


def load_kernels() -> None:
    """Load or compile the kernels, so that the first verdict does not wait for them."""
    star_moments(
        np.zeros((2, 1, 1, 1)),
        np.ones((1, 1)),
        seeing_arcsec=np.ones(1),
        outer_scale=np.zeros(1),
        blur=np.zeros((1, 3)),
        whitening=np.array([[1.0, 1.0, 0.0]]),
    )
