"""Separate a recorded image into the sky, the sources, the detector's own pattern, and noise.

A fault of the telescope moves or dims only light, so hot pixels and read noise must be told from it. Nothing here uses
the payload ``quality``, so that the true loss of a fault is independent of the measurements that are tested.
"""

import math
from dataclasses import dataclass

import cv2
import numpy as np
import sep
from numpy.typing import NDArray
from scipy import ndimage
from scipy.stats import median_abs_deviation

from replay.injection.raw_file import DetectorPixels, Image

MOFFAT_BETA = 3.5
"""Exponent of the Moffat profile that stands for a star; real stars have 2.5 to 4.5."""
ALPHA_PER_FWHM = 0.5 / math.sqrt(2.0 ** (1.0 / MOFFAT_BETA) - 1.0)
SKY_CELL_PX = 128
MIN_STARS, MAX_STARS = 3, 20
"""Numbers of bright sources from which the FWHM is taken."""
SPIKE_RATIO = 0.15
"""A pixel belongs to the detector if its neighbours have less than this fraction of its signal. Those of a star with a
FWHM of 1.3 pixels have 0.19."""


@dataclass(frozen=True)
class ImageParts:
    """The parts of one detector's image. Images have the shape of the detector, and are in electrons.

    Attributes
    ----------
    sky
        The smooth background.
    sources
        The light above the sky, within ``footprints``. Saturated cores are extrapolated.
    noise
        What remains when sky, sources and ``fixed`` are subtracted.
    fixed
        The bias level, hot pixels and bright columns.
    variance, read_variance
        The variance of a pixel of the sky, and the part of it that does not come from photons [electron^2].
    is_empty
        The pixels that are blank or zero, such as the margin of an aligned image.
    fwhm_px
        None if there are too few stars.
    """

    sky: Image
    sources: Image
    footprints: NDArray[np.bool_]
    noise: Image
    fixed: Image
    variance: float
    read_variance: float
    is_empty: NDArray[np.bool_]
    fwhm_px: float | None


def moffat(radius_px: NDArray[np.floating], fwhm_px: float) -> NDArray[np.floating]:
    """Return the profile of a star with a peak of 1."""
    return (1.0 + (radius_px / (ALPHA_PER_FWHM * fwhm_px)) ** 2) ** -MOFFAT_BETA


def separate(pixels: DetectorPixels, bias: DetectorPixels | None = None) -> ImageParts:
    """Return the parts of a detector's image.

    Parameters
    ----------
    bias
        A bias exposure, for a camera without an overscan. Without both, the level of the sky follows from its noise.
    """
    shape = pixels.detector.height, pixels.detector.width
    image, zero = np.zeros(shape, dtype=np.float32), np.zeros(shape, dtype=np.float32)
    is_saturated = np.zeros(shape, dtype=bool)
    for index, (amp, segment, counts) in enumerate(pixels.imaging_pixels()):
        overscan, level = amp.serial_overscan or amp.parallel_overscan, 0.0
        if overscan:
            level = float(np.nanmedian(segment[overscan.slices]))
        elif bias:
            level = float(np.nanmedian(bias.segments[index]))
        image[amp.trimmed.slices], zero[amp.trimmed.slices] = amp.gain * counts, amp.gain * level
        is_saturated[amp.trimmed.slices] = counts >= 0.98 * min(pixels.max_adu, level + amp.saturation)
    is_empty = ~np.isfinite(image) | (image == 0.0)
    image = np.where(is_empty, np.float32(0.0), image - zero)
    sky = sep.Background(image, mask=is_empty, bw=SKY_CELL_PX, bh=SKY_CELL_PX).back()
    signal = np.where(is_empty, np.float32(0.0), image - sky)
    variance = _measure_variance(signal, is_empty)
    level = float(np.median(sky))
    read_variance = max(variance - max(level, 0.0), min(pixels.amps[0].read_noise ** 2, variance))
    if not zero.any():
        zero += max(level - (variance - read_variance), 0.0)
        sky -= zero
    spikes = _find_spikes(signal, math.sqrt(variance))
    signal -= spikes
    fwhm_px = _measure_fwhm(signal, is_saturated, math.sqrt(variance))
    footprints = _find_footprints(signal, fwhm_px or 3.0) & ~is_empty
    sources = signal * footprints
    noise = signal - sources
    if fwhm_px:
        sources *= _saturation_factors(is_saturated, fwhm_px)
    return ImageParts(sky, sources, footprints, noise, zero + spikes, variance, read_variance, is_empty, fwhm_px)


def _measure_variance(signal: Image, is_empty: NDArray[np.bool_]) -> float:
    """Return the variance of a pixel, from differences of pixels that are two apart, and so have the same colour."""
    differences = (signal[::3, 2:] - signal[::3, :-2])[~is_empty[::3, 2:] & ~is_empty[::3, :-2]]
    if not differences.size:
        return 0.0
    # The median alone is too coarse if the noise is only a few digital steps.
    limit = 4.0 * float(median_abs_deviation(differences, scale="normal")) or np.inf
    return 0.5 * float(np.mean(differences[np.abs(differences) <= limit] ** 2))


def _find_spikes(signal: Image, noise: float) -> Image:
    """Return the signal of what is one pixel wide in x or y: hot pixels, bright columns and cosmic rays."""
    beside = np.minimum(*(ndimage.correlate1d(signal, [0.5, 0.0, 0.5], axis=axis) for axis in (0, 1)))
    is_spike = (signal - beside > 5.0 * noise) & (beside < SPIKE_RATIO * signal)
    return np.asarray((signal - beside) * is_spike, dtype=np.float32)


def _measure_fwhm(signal: Image, is_saturated: NDArray[np.bool_], noise: float) -> float | None:
    """Return the FWHM of the Moffat profile whose core is as large as those of the bright, unsaturated sources."""
    labels, n = ndimage.label(cv2.blur(signal, (3, 3)) > 2.0 * noise)
    inside = labels > 0
    values = signal[inside].astype(np.float64)
    areas, squares, fourths, n_saturated = (
        np.bincount(labels[inside], weights, minlength=n + 1)
        for weights in (None, values**2, values**4, is_saturated[inside])
    )
    stars = np.flatnonzero((squares > (30.0 * noise) ** 2) & (n_saturated == 0) & (areas > 9))
    if len(stars) < MIN_STARS:
        return None
    stars = stars[np.argsort(-squares[stars])[:MAX_STARS]]
    # This area hardly depends on the wings, which the threshold cuts off.
    core_area = float(np.median(squares[stars] ** 2 / fourths[stars]))
    area_per_alpha_squared = math.pi * (4.0 * MOFFAT_BETA - 1.0) / (2.0 * MOFFAT_BETA - 1.0) ** 2
    return math.sqrt(core_area / area_per_alpha_squared) / ALPHA_PER_FWHM


def _find_footprints(signal: Image, fwhm_px: float) -> NDArray[np.bool_]:
    """Return the pixels of all sources that a matched filter finds, and those within 1.5 FWHM of them."""
    smoothed = cv2.GaussianBlur(signal, (0, 0), 0.5 * fwhm_px)
    is_source = smoothed > 3.0 * median_abs_deviation(smoothed[::3, ::3], axis=None, scale="normal")
    disc = cv2.getStructuringElement(cv2.MORPH_ELLIPSE, (2 * math.ceil(1.5 * fwhm_px) + 1,) * 2)
    return cv2.dilate(is_source.astype(np.uint8), disc) > 0


def _saturation_factors(is_saturated: NDArray[np.bool_], fwhm_px: float) -> Image:
    """Return by how much saturated pixels were brighter than recorded. Without this, a dimmed star has a flat top."""
    factors = np.ones(is_saturated.shape, dtype=np.float32)
    labels, _ = ndimage.label(is_saturated)
    for label, box in enumerate(ndimage.find_objects(labels), start=1):
        inside = labels[box] == label
        depth = ndimage.distance_transform_edt(np.pad(inside, 1))[1:-1, 1:-1][inside] - 0.5
        radius = depth.max(keepdims=True)
        # Larger saturated areas are no stars.
        factors[box][inside] = np.minimum(moffat(radius - depth, fwhm_px) / moffat(radius, fwhm_px), 100.0)
    return factors
