"""PSF-match a template to an exposure. One convolution corrects for seeing, PSF shape, small shifts and flux scale.

The method of Alard & Lupton (1998, ApJ 503, 325): the kernel is a sum of Gaussians times polynomials, fitted by least squares
to stamps around stars. One kernel is used for the whole detector. First, the exposure is smoothed by a Gaussian as wide
as its own stars. That is the matched filter for point sources, and the template then never needs sharpening, whichever
of the two had better seeing.
"""

import math
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from payloads.difference.kernels import convolve_separable
from payloads.quantiles import median
from rapid.base.runtime.numbers import clamp

Kernel = list[tuple[NDArray[np.float32], NDArray[np.float32]]]
"""A kernel as a sum of separable terms. Each term is a pair of 1-D profiles, along y and along x."""

BASIS_WIDTHS = (0.6, 1.0, 1.8)
"""Widths of the basis Gaussians, in units of the kernel width that would match two Gaussian PSFs."""
BASIS_DEGREES = (4, 3, 2)
"""Degree of the polynomial that multiplies each basis Gaussian."""
REDUCED_BASIS_DEGREES = (2, 2, 0)
MIN_STARS_FOR_FULL_DEGREES = 15
"""Minimum number of stars for the full polynomial degrees. With fewer, `REDUCED_BASIS_DEGREES` are used."""
MIN_SIGMA_PX = 0.8
"""Minimum Gaussian sigma of the kernel. A narrower Gaussian would be undersampled."""
MAX_KERNEL_RADIUS_PX = 14
STAMP_RADIUS_FWHM = 2.0
N_ITERATIONS = 3
CLIP_FACTOR = 3.0
"""Stars whose chi-squared exceeds this multiple of the median are rejected as variable or contaminated."""
ERROR_FLOOR_FRACTION = 0.01
"""Assumed fraction of a star's flux that no kernel can fit, so that bright stars do not dominate."""
MIN_SINGULAR_VALUE_RATIO = 1e-4


def gaussian(sigma_px: float, radius_px: int, power: int = 0) -> NDArray[np.float32]:
    """Return a Gaussian of unit sum, times a power of the distance in units of its width."""
    x = np.arange(-radius_px, radius_px + 1)
    profile = np.exp(-0.5 * (x / sigma_px) ** 2)
    return np.asarray(profile / profile.sum() * (x / sigma_px) ** power, np.float32)


def truncation_radius(sigma_px: float) -> int:
    """Return the radius at which a Gaussian is truncated: 3.5 sigma, where it has 2e-3 of its peak."""
    return max(1, math.ceil(3.5 * sigma_px))


def convolve(image: NDArray[np.float32], kernel: Kernel) -> NDArray[np.float32]:
    """Return an image convolved with a kernel; zero outside the edges."""
    out = np.zeros_like(image)
    for along_y, along_x in kernel:
        line = np.empty(image.shape[1] + len(along_x) - 1, np.float32)
        convolve_separable(image, along_y, along_x, line, out)
    return out


def smooth(image: NDArray[np.float32], sigma_px: float) -> NDArray[np.float32]:
    """Return an image convolved with a round Gaussian of unit sum."""
    profile = gaussian(sigma_px, truncation_radius(sigma_px))
    return convolve(image, [(profile, profile)])


def make_basis(sigma_px: float, degrees: tuple[int, ...]) -> Kernel:
    """Return the basis functions of the kernel, all of the same size."""
    widest = max(width for width, degree in zip(BASIS_WIDTHS, degrees, strict=True) if degree >= 0) * sigma_px
    radius = clamp(math.ceil(3.0 * widest), 3, MAX_KERNEL_RADIUS_PX)
    return [
        (gaussian(width * sigma_px, radius, q), gaussian(width * sigma_px, radius, p))
        for width, degree in zip(BASIS_WIDTHS, degrees, strict=True)
        for p in range(degree + 1)
        for q in range(degree + 1 - p)
    ]


def separate_kernel(kernel: NDArray[np.float64]) -> Kernel:
    """Decompose a kernel into a few separable terms by SVD, which makes the convolution five times faster."""
    u, s, v = np.linalg.svd(kernel)
    n = max(1, int(np.count_nonzero(s > MIN_SINGULAR_VALUE_RATIO * s[0])))
    sqrt_singular_values = np.sqrt(s[:n])
    return [
        (
            np.asarray(u[:, i] * sqrt_singular_values[i], np.float32),
            np.asarray(v[i] * sqrt_singular_values[i], np.float32),
        )
        for i in range(n)
    ]


@dataclass(frozen=True)
class KernelFit:
    """A kernel that converts the template to the smoothed image.

    Attributes
    ----------
    kernel : ndarray of shape (2r + 1, 2r + 1), float64
    scale
        The sum of the kernel, which is the ratio of the flux in the image to that in the template.
    power
        Sum of the squared kernel values. Convolution multiplies the variance of uncorrelated noise by this factor.
    used : ndarray of shape (n,), bool
        Stars used in the last fit.
    residual_fraction : ndarray of shape (n,), float64
        Maximum residual in a star's core, as a fraction of the star's peak.
    """

    kernel: NDArray[np.float64]
    scale: float
    power: float
    used: NDArray[np.bool_]
    residual_fraction: NDArray[np.float64]


def cut_stamps(
    image: NDArray[np.float32], x: NDArray[np.int64], y: NDArray[np.int64], half_px: int
) -> NDArray[np.float32]:
    """Return stamps around positions at least ``half_px`` from every edge, shape (n, 2h + 1, 2h + 1)."""
    size = 2 * half_px + 1
    stamps = np.empty((len(x), size, size), np.float32)
    for i, (cx, cy) in enumerate(zip(x, y, strict=True)):
        stamps[i] = image[cy - half_px : cy + half_px + 1, cx - half_px : cx + half_px + 1]
    return stamps


def fit_kernel(
    smoothed: NDArray[np.float32],
    template: NDArray[np.float32],
    x: NDArray[np.int64],
    y: NDArray[np.int64],
    *,
    sigma_px: float,
    half_px: int,
    noise_variance: float,
    min_stars: int,
) -> KernelFit | None:
    """Fit the kernel to stars.

    Parameters
    ----------
    smoothed, template : ndarray of shape (height, width), float32
        Image and template on the same pixels, without sky.
    x, y : ndarray of shape (n,), int64
        Stars' central pixels, at least ``half_px`` and the basis' radius from every edge.
    sigma_px
        Width of the Gaussian that would convert the template to the image, if both were Gaussian.
    half_px
        Half size of the stamps.
    noise_variance
        Variance of the sky background in the smoothed image.
    min_stars
        Minimum number of stars for a fit.

    Returns
    -------
    fit
        None if there are too few stars, or if the sum of the kernel is not positive.

    Notes
    -----
    Every stamp has its own sky level. Stars with large residuals are left out, in at most two rounds.
    """
    if len(x) < min_stars:
        return None
    basis = make_basis(
        max(sigma_px, MIN_SIGMA_PX), BASIS_DEGREES if len(x) >= MIN_STARS_FOR_FULL_DEGREES else REDUCED_BASIS_DEGREES
    )
    radius = len(basis[0][0]) // 2
    size = 2 * half_px + 1
    target = cut_stamps(smoothed, x, y, half_px).astype(np.float64)
    stamps = cut_stamps(template, x, y, half_px + radius)
    # All stamps are combined to one image, which is convolved in one step; pixels near the borders are cut off.
    padded_size = stamps.shape[1]
    stamp_strip = np.ascontiguousarray(stamps.transpose(1, 0, 2).reshape(padded_size, -1))
    design = np.empty((len(x), size * size, len(basis)))
    for k, component in enumerate(basis):
        convolved = convolve(stamp_strip, [component]).reshape(padded_size, len(x), padded_size).transpose(1, 0, 2)
        design[:, :, k] = convolved[:, radius : radius + size, radius : radius + size].reshape(len(x), -1)
    data = target.reshape(len(x), -1)
    core = _core_mask(size, half_px / STAMP_RADIUS_FWHM)
    weight = 1.0 / (noise_variance + (ERROR_FLOOR_FRACTION * np.maximum(data, 0.0)) ** 2)
    normalised_weight = weight / weight.sum(axis=1, keepdims=True)
    data = data - np.sum(normalised_weight * data, axis=1, keepdims=True)
    design -= np.sum(normalised_weight[:, :, None] * design, axis=1, keepdims=True)
    peak = np.maximum(target.reshape(len(x), -1)[:, core].max(axis=1), 1e-30)
    normal = np.einsum("npk,np,npl->nkl", design, weight, design, optimize=True)
    rhs = np.einsum("npk,np,np->nk", design, weight, data, optimize=True)
    is_used = np.ones(len(x), dtype=bool)
    coefficients = np.zeros(len(basis))
    residual = np.zeros(len(x))
    for iteration in range(N_ITERATIONS):
        coefficients = _solve(normal[is_used].sum(axis=0), rhs[is_used].sum(axis=0))
        residuals = data - design @ coefficients
        chi2 = np.mean(weight * residuals**2, axis=1)
        residual = np.abs(residuals[:, core]).max(axis=1) / peak
        is_inlier = chi2 <= CLIP_FACTOR * max(median(chi2[is_used]), 1.0)
        if iteration == N_ITERATIONS - 1 or (is_inlier == is_used).all() or np.count_nonzero(is_inlier) < min_stars:
            break
        is_used = is_inlier
    kernel = sum(
        (
            c * np.outer(along_y.astype(np.float64), along_x)
            for c, (along_y, along_x) in zip(coefficients, basis, strict=True)
        ),
        start=np.zeros((2 * radius + 1, 2 * radius + 1)),
    )
    scale = float(kernel.sum())
    if not (math.isfinite(scale) and scale > 0):
        return None
    return KernelFit(kernel, scale, float(np.sum(kernel**2)), is_used, residual)


def _core_mask(size: int, radius_px: float) -> NDArray[np.bool_]:
    y, x = np.mgrid[:size, :size] - size // 2
    return np.asarray((x * x + y * y <= radius_px**2).ravel())


def _solve(normal: NDArray[np.float64], rhs: NDArray[np.float64]) -> NDArray[np.float64]:
    """Solve nearly degenerate normal equations, after scaling their diagonal to 1."""
    size = np.sqrt(np.maximum(np.diag(normal), 1e-300))
    solution = np.linalg.lstsq(normal / np.outer(size, size), rhs / size, rcond=1e-9)[0]
    return np.asarray(solution / size)
