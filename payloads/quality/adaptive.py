"""Compiled measurement of a star's adaptive moments, with the Gaussian weight that fits its image best.

The method is that of `galsim.hsm`, but without a copy of the stamp. Tests compare the two.
"""

import math
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.kernel import kernel
from payloads.quality.kernels import cut_stamp, prefetch_square, weighted_moments
from payloads.vectors import N_LANES, broadcast, load, maximum, maximum_lane

TOLERANCE = 1e-6
"""The iteration ends when the centroid [sigma] and the moments [sigma^2] change by less than this."""
MAX_ITERATIONS = 200
N_FULL_STEPS = 30
"""Number of iterations after which the steps of the moments are halved.

The weighted moments of a thin ring hardly depend on the weight, so full steps are twice too large and oscillate.
"""
WEIGHT_RADIUS_SQUARED = 25.0
"""Squared radius at which the Gaussian weight is truncated [sigma^2]."""
MAX_MOMENT_PX2 = 8000.0
"""Maximum second moment of a star [px^2]."""
MAX_STEP = 0.25
"""Maximum change of the centroid [sigma] or a moment [sigma^2] in one step, to keep the iteration stable."""


@kernel(allocates=False)
def _sum_weighted(
    stamp: NDArray[np.float32], x0: float, y0: float, ixx: float, iyy: float, ixy: float, sums: NDArray[np.float64]
) -> None:
    """Fill ``sums`` with the sums of the weighted image times 1, x, y, xx, yy, xy, about the weight's centre (x0, y0).

    Along a row the weight's logarithm is a parabola, so each weight is the previous one times a factor, and each factor
    is the previous one times a constant. This needs two exponentials per row instead of one per pixel.
    """
    det = ixx * iyy - ixy * ixy
    pxx, pyy, pxy = iyy / det, ixx / det, -ixy / det
    height, width = stamp.shape
    sums[:] = 0.0
    factor_ratio = math.exp(-pxx)
    half_height = math.sqrt(WEIGHT_RADIUS_SQUARED * iyy)
    for y in range(max(0, math.ceil(y0 - half_height)), min(height - 1, math.floor(y0 + half_height)) + 1):
        dy = y - y0
        chord_centre = x0 - pxy * dy / pxx
        half_chord_squared = (WEIGHT_RADIUS_SQUARED - (pyy - pxy * pxy / pxx) * dy * dy) / pxx
        if half_chord_squared <= 0.0:
            continue
        first = max(0, math.ceil(chord_centre - math.sqrt(half_chord_squared)))
        last = min(width - 1, math.floor(chord_centre + math.sqrt(half_chord_squared)))
        dx = first - x0
        weight = math.exp(-0.5 * ((pxx * dx + 2.0 * pxy * dy) * dx + pyy * dy * dy))
        factor = math.exp(-0.5 * (pxx * (2.0 * dx + 1.0) + 2.0 * pxy * dy))
        s0 = s1 = s2 = 0.0
        for x in range(first, last + 1):
            dx = x - x0
            flux = weight * stamp[y, x]
            s0 += flux
            s1 += flux * dx
            s2 += flux * dx * dx
            weight *= factor
            factor *= factor_ratio
        sums[0] += s0
        sums[1] += s1
        sums[2] += s0 * dy
        sums[3] += s2
        sums[4] += s0 * dy * dy
        sums[5] += s1 * dy


@kernel(allocates=False)
def _clip(value: float, maximum: float) -> float:
    return min(max(value, -maximum), maximum)


@kernel
def fit_adaptive_moments(
    stamp: NDArray[np.float32], x: float, y: float, sigma: float
) -> tuple[bool, float, float, float, float, float]:
    """Find the Gaussian whose centroid and moments equal those of the image weighted with it.

    Parameters
    ----------
    stamp : ndarray of shape (height, width), float32
        Background subtracted.
    x, y, sigma
        Initial values: centre in the stamp, and width [px].

    Returns
    -------
    has_converged
        Whether the iteration converged, with positive flux and positive definite moments.
    x, y
        Centroid in the stamp [px].
    ixx, iyy, ixy
        Second moments [px^2].

    Notes
    -----
    C. Hirata & U. Seljak 2003, MNRAS 343, 459, section 2.1; G. Bernstein & M. Jarvis 2002, AJ 123, 583. A weight with
    the shape of a Gaussian image halves its moments. Each step therefore adds a multiple of the difference between the
    weighted moments and half of the weight's moments.
    """
    ixx, iyy, ixy = sigma * sigma, sigma * sigma, 0.0
    sums = np.empty(6, dtype=np.float64)
    for iteration in range(MAX_ITERATIONS):
        _sum_weighted(stamp, x, y, ixx, iyy, ixy, sums)
        flux = sums[0]
        if not flux > 0.0:
            break
        # The square of the shorter axis limits the steps.
        minor_variance = 0.5 * (ixx + iyy - math.sqrt((ixx - iyy) ** 2 + 4.0 * ixy * ixy))
        minor_sigma = math.sqrt(minor_variance)
        dx = _clip(2.0 * sums[1] / flux, MAX_STEP * minor_sigma)
        dy = _clip(2.0 * sums[2] / flux, MAX_STEP * minor_sigma)
        step_factor = 4.0 if iteration < N_FULL_STEPS else 2.0
        dxx = _clip(step_factor * (sums[3] / flux - 0.5 * ixx), MAX_STEP * minor_variance)
        dyy = _clip(step_factor * (sums[4] / flux - 0.5 * iyy), MAX_STEP * minor_variance)
        dxy = _clip(step_factor * (sums[5] / flux - 0.5 * ixy), MAX_STEP * minor_variance)
        x += dx
        y += dy
        ixx += dxx
        iyy += dyy
        ixy += dxy
        if not (ixx > 0.0 and iyy > 0.0 and ixx * iyy > ixy * ixy) or max(ixx, iyy) > MAX_MOMENT_PX2:
            break
        if (
            max(abs(dx), abs(dy)) < TOLERANCE * minor_sigma
            and max(abs(dxx), abs(dyy), abs(dxy)) < TOLERANCE * minor_variance
        ):
            return True, x, y, ixx, iyy, ixy
    return False, x, y, ixx, iyy, ixy


@kernel(allocates=False)
def _find_peak(stamp: NDArray[np.float32]) -> Any:
    """Return the maximum of a contiguous stamp."""
    pixels, n_in_vectors = stamp.reshape(stamp.size), stamp.size // N_LANES * N_LANES
    peaks = broadcast(pixels[0])
    for index in range(0, n_in_vectors, N_LANES):
        peaks = maximum(peaks, load(pixels, index))
    for index in range(n_in_vectors, stamp.size):
        peaks = maximum(peaks, pixels[index])
    return maximum_lane(peaks)


@kernel
def measure_stamps(
    image: NDArray[np.float32],
    mask: NDArray[np.int32],
    reject_bits: int,
    x_px: NDArray[np.float64],
    y_px: NDArray[np.float64],
    levels: NDArray[np.float64],
    half_size_px: int,
    guess_sigma_px: float,
    limits: NDArray[np.float64],
    rows: NDArray[np.float64],
) -> int:
    """Measure stars one after the other; see `payloads.quality.stars.measure_moments`.

    Parameters
    ----------
    limits : ndarray of shape (4,), float64
        Radius of the core [px]; inner radius of the background annulus [px]; and the two terms of the maximum
        difference between the annulus and ``levels``, the sky map at each star: one for noise, and one for the star's
        wings as a fraction of its peak.
    rows : ndarray of shape (n, 16), float64
        Output, one row per measured star: x, y, background, peak, ixx, iyy, ixy, and the nine higher moments.

    Returns
    -------
    n
        Number of measured stars.
    """
    core_px, annulus_px, annulus_noise, wing_fraction = limits[0], limits[1], limits[2], limits[3]
    size = 2 * half_size_px + 1
    stamp_centre = float(half_size_px)
    stamp = np.empty((size, size), dtype=np.float32)
    n = 0
    for star in range(x_px.shape[0]):
        prefetch_square(image, x_px[star], y_px[star], half_size_px)
        prefetch_square(mask, x_px[star], y_px[star], half_size_px)
        x0, y0 = int(np.rint(x_px[star])) - half_size_px, int(np.rint(y_px[star])) - half_size_px
        n_bad, background = cut_stamp(image, mask, reject_bits, x0, y0, core_px, annulus_px, stamp)
        if n_bad > 0 or not math.isfinite(background):
            continue
        peak = _find_peak(stamp)
        annulus_excess = background - levels[star]
        if abs(annulus_excess) <= annulus_noise + wing_fraction * peak:
            for j in range(size):
                for i in range(size):
                    stamp[j, i] += np.float32(annulus_excess)
            background = levels[star]
            peak += np.float32(annulus_excess)
        has_converged, x, y, ixx, iyy, ixy = fit_adaptive_moments(stamp, stamp_centre, stamp_centre, guess_sigma_px)
        if not has_converged or math.hypot(x - half_size_px, y - half_size_px) > core_px:
            continue
        if (ixx * iyy - ixy * ixy) ** 0.25 > half_size_px / 2.0:
            continue
        higher_moments = weighted_moments(stamp, x, y, ixx, iyy, ixy)
        row = rows[n]
        row[0], row[1], row[2], row[3] = x0 + x, y0 + y, background, peak
        row[4], row[5], row[6] = ixx, iyy, ixy
        is_finite = True
        for moment in range(higher_moments.shape[0]):
            row[7 + moment] = higher_moments[moment]
            is_finite = is_finite and math.isfinite(higher_moments[moment])
        n += is_finite
    return n
