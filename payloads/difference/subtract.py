"""Subtract a template from an image, and compute the noise of the difference."""

import math
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray
from scipy import ndimage

from payloads.difference.detect import interpolate_peak
from payloads.difference.kernels import BAD, GOOD, NO_DATA, SATURATED, fill_bad_pixels
from payloads.difference.match import (
    MAX_KERNEL_RADIUS_PX,
    STAMP_RADIUS_FWHM,
    KernelFit,
    convolve,
    fit_kernel,
    gaussian,
    separate_kernel,
    smooth,
    truncation_radius,
)
from payloads.difference.planes import FILL_RADIUS_PX, BinnedPlanes
from payloads.gaussian import SIGMA_TO_FWHM
from payloads.indices import round_to_index
from payloads.quality.stars import measure_moments
from payloads.quantiles import median, robust_scatter

MAX_BAD_WEIGHT = 0.1
"""A smoothed pixel is not searched for sources if bad pixels have more than this fraction of its weight."""
SATURATED_RADIUS_FWHM = 2.0
"""Pixels within this many FWHM of a saturated pixel are not searched."""
MIN_SMOOTHING_PX = 0.8
"""Minimum Gaussian sigma of the first smoothing, which avoids undersampling."""
MIN_STAR_RESIDUAL = 0.01
"""Minimum assumed error of a template, as a fraction of its flux. It is doubled if fewer than 5 stars are bright."""
N_FIT_STARS = 60
BRIGHT_SNR = 100.0
"""Stars above this S/N measure the quality of the subtraction, because their photon noise is small."""
NOISE_SAMPLE_STEP_PX = 3


@dataclass(frozen=True)
class KernelStars:
    """Stars of the image for the fit of the kernel, arrays of shape (n,), brightest first.

    Attributes
    ----------
    x, y
        Pixels of the binned image.
    flux, snr
        Total flux [unit of the image], and signal over noise.
    """

    x: NDArray[np.float64]
    y: NDArray[np.float64]
    flux: NDArray[np.float64]
    snr: NDArray[np.float64]


@dataclass(frozen=True)
class DifferenceImage:
    """An image minus its template, both with stars of width ``sigma_px``.

    Attributes
    ----------
    image, noise : ndarray of shape (height, width), float32
        In the unit of the image. The noise is per pixel and includes the residuals of stars.
    unusable : ndarray of the same shape, bool
        Pixels without a template, bad or saturated pixels, edges.
    peak_fraction
        Ratio of a star's peak height to its flux.
    noise_ratio
        Ratio of the background scatter to the value expected from the variances; 1 if they are right.
    star_residual
        Assumed error of the template, as a fraction of its flux.
    """

    image: NDArray[np.float32]
    noise: NDArray[np.float32]
    unusable: NDArray[np.bool_]
    fit: KernelFit
    sigma_px: float
    peak_fraction: float
    noise_ratio: float
    sky_noise: float
    star_residual: float


def measure_star_sigma(image: NDArray[np.float32], stars: KernelStars, guess_px: float) -> float | None:
    """Return the median Gaussian sigma of stars in a background-subtracted image [px], or None if none is
    measurable.
    """
    half = max(6, math.ceil(5.0 * guess_px))
    height, width = image.shape
    inside = (stars.x >= half) & (stars.y >= half) & (stars.x < width - half - 1) & (stars.y < height - half - 1)
    x, y = stars.x[inside], stars.y[inside]
    moments = measure_moments(
        image, None, x, y, half_size_px=half, guess_sigma_px=max(guess_px, 0.7), level=np.zeros(len(x))
    )
    return median(moments.sigma_px) if len(moments) else None


def subtract_template(
    planes: BinnedPlanes,
    template: NDArray[np.float32],
    template_variance: NDArray[np.float32],
    template_quality: NDArray[np.uint8],
    stars: KernelStars,
    *,
    guess_sigma_px: float,
    min_stars: int,
) -> DifferenceImage | str:
    """Subtract a template.

    Parameters
    ----------
    planes
        The image.
    template, template_variance, template_quality : ndarray of the shape of the image
        Resampled to the image's pixels. Bad pixels of the template are filled in place.
    guess_sigma_px
        Approximate Gaussian sigma of a star.

    Returns
    -------
    difference
        The difference, or the reason why none could be made.

    Notes
    -----
    The image is convolved with a Gaussian ``g`` as wide as its stars (wider if the template's stars are still wider), the
    template with the fitted kernel ``K``. Variance: ``g^2 * variance + sum(K^2) * template variance``, times the
    square of ``noise_ratio`` if that is above 1. The fraction ``star_residual`` of the template's light is added.
    """
    fill_bad_pixels(template, template_quality, FILL_RADIUS_PX)
    sigma = measure_star_sigma(planes.image, stars, guess_sigma_px)
    template_sigma = measure_star_sigma(template, stars, guess_sigma_px)
    if sigma is None or template_sigma is None:
        return "no star could be measured in image and template"
    # Smooth enough that the image's stars become wider than the template's, even if the template's seeing was worse.
    smoothing_sigma = math.sqrt(max(sigma**2, 1.2 * template_sigma**2 - sigma**2, MIN_SMOOTHING_PX**2))
    total_sigma = math.hypot(sigma, smoothing_sigma)
    smoothed = smooth(planes.image, smoothing_sigma)
    profile = gaussian(smoothing_sigma, truncation_radius(smoothing_sigma))
    squared = profile * profile
    variance = convolve(planes.variance, [(squared, squared)])
    stamp_half_px = max(4, math.ceil(STAMP_RADIUS_FWHM * SIGMA_TO_FWHM * total_sigma))
    fit_star_indices = _choose_stars(
        stars, planes.quality, template_quality, stamp_half_px, stamp_half_px + MAX_KERNEL_RADIUS_PX
    )
    x, y = round_to_index(stars.x[fit_star_indices]), round_to_index(stars.y[fit_star_indices])
    fit = fit_kernel(
        smoothed,
        template,
        x,
        y,
        sigma_px=math.sqrt(max(total_sigma**2 - template_sigma**2, 0.0)),
        half_px=stamp_half_px,
        noise_variance=float(np.median(variance)),
        min_stars=min_stars,
    )
    if fit is None:
        return f"too few stars to match the template to ({len(fit_star_indices)})"
    matched_template = convolve(template, separate_kernel(fit.kernel))
    difference = smoothed - matched_template
    del smoothed
    variance += np.float32(fit.power) * template_variance
    unusable = _flag_unusable(planes.quality, template_quality, fit, smoothing_sigma, SIGMA_TO_FWHM * total_sigma)
    noise = np.sqrt(np.maximum(variance, np.float32(1e-20)))
    residual = _estimate_residual(fit, stars.snr[fit_star_indices])
    template_peak = ndimage.maximum_filter(matched_template, size=2 * round(total_sigma) + 1)
    np.maximum(template_peak, 0, out=template_peak)
    is_sky = (~unusable & (template_peak < 2.0 * noise))[::NOISE_SAMPLE_STEP_PX, ::NOISE_SAMPLE_STEP_PX]
    normalised_sky_residuals = (
        difference[::NOISE_SAMPLE_STEP_PX, ::NOISE_SAMPLE_STEP_PX]
        / noise[::NOISE_SAMPLE_STEP_PX, ::NOISE_SAMPLE_STEP_PX]
    )[is_sky]
    noise_ratio = robust_scatter(normalised_sky_residuals) if len(normalised_sky_residuals) > 100 else 1.0
    sky_noise = (
        float(np.median(noise[::NOISE_SAMPLE_STEP_PX, ::NOISE_SAMPLE_STEP_PX][is_sky]))
        if is_sky.any()
        else float(np.median(noise))
    )
    noise *= np.float32(max(noise_ratio, 1.0))
    noise = np.hypot(noise, np.float32(residual) * template_peak)
    return DifferenceImage(
        difference,
        noise,
        unusable,
        fit,
        total_sigma,
        _peak_fraction(matched_template, stars, fit_star_indices, x, y),
        noise_ratio,
        sky_noise * max(noise_ratio, 1.0),
        residual,
    )


def _choose_stars(
    stars: KernelStars, quality: NDArray[np.uint8], template_quality: NDArray[np.uint8], half_px: int, border_px: int
) -> NDArray[np.intp]:
    """Return the stars with complete stamps and good pixels in their cores."""
    height, width = quality.shape
    chosen = []
    core = max(half_px // 2, 2)
    for i, (x, y) in enumerate(zip(stars.x, stars.y, strict=True)):
        cx, cy = round(float(x)), round(float(y))
        if not (border_px <= cx < width - border_px and border_px <= cy < height - border_px):
            continue
        inner = np.s_[cy - core : cy + core + 1, cx - core : cx + core + 1]
        outer = np.s_[cy - half_px : cy + half_px + 1, cx - half_px : cx + half_px + 1]
        if (quality[inner] != GOOD).any() or (template_quality[inner] != GOOD).any():
            continue
        if max(np.max(quality[outer]), np.max(template_quality[outer])) >= SATURATED:
            continue
        chosen.append(i)
        if len(chosen) == N_FIT_STARS:
            break
    return np.array(chosen, dtype=np.intp)


def _flag_unusable(
    quality: NDArray[np.uint8],
    template_quality: NDArray[np.uint8],
    fit: KernelFit,
    smoothing_px: float,
    fwhm_px: float,
) -> NDArray[np.bool_]:
    """Return the pixels that are not searched."""
    bad = smooth((quality != GOOD).astype(np.float32), smoothing_px) > MAX_BAD_WEIGHT
    kernel_sigma_px = max(math.sqrt(1.0 / (4.0 * math.pi * max(fit.power / fit.scale**2, 1e-6))), MIN_SMOOTHING_PX)
    bad |= smooth((template_quality != GOOD).astype(np.float32), kernel_sigma_px) > MAX_BAD_WEIGHT
    bad |= template_quality == NO_DATA
    worst_quality = np.maximum(quality, np.where(template_quality == NO_DATA, np.uint8(BAD), template_quality))
    saturated = worst_quality >= SATURATED
    if saturated.any():
        bad |= ndimage.maximum_filter(saturated, size=2 * math.ceil(SATURATED_RADIUS_FWHM * fwhm_px) + 1)
    edge = len(fit.kernel) // 2 + 1
    bad[:edge], bad[-edge:], bad[:, :edge], bad[:, -edge:] = True, True, True, True
    return bad


def _estimate_residual(fit: KernelFit, snr: NDArray[np.float64]) -> float:
    """Return the fraction of a star's flux that remains after subtraction: the 90th percentile of bright stars."""
    bright = fit.used & (snr >= BRIGHT_SNR)
    if np.count_nonzero(bright) < 5:
        return 2.0 * MIN_STAR_RESIDUAL
    return max(MIN_STAR_RESIDUAL, float(np.percentile(fit.residual_fraction[bright], 90.0)))


def _peak_fraction(
    matched: NDArray[np.float32],
    stars: KernelStars,
    chosen: NDArray[np.intp],
    x: NDArray[np.int64],
    y: NDArray[np.int64],
) -> float:
    """Return the median ratio of peak height to flux of the stars that were used to fit the kernel."""
    heights = np.array([interpolate_peak(matched, int(px), int(py))[2] for px, py in zip(x, y, strict=True)])
    flux = stars.flux[chosen]
    return median(heights[flux > 0] / flux[flux > 0])
