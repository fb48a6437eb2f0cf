"""Apply the physical effects of faults to an image, and compute the effective exposure time that they leave.

The effective exposure time is that for a faint star: it is proportional to the square of the star's flux, divided by the
noise-equivalent area of its image and by the variance of the background. It is averaged over the detector.
"""

import math
from dataclasses import dataclass, field

import numpy as np
from numpy.typing import NDArray
from scipy import fft, signal

from replay.injection.raw_file import DetectorPixels, Image
from replay.injection.scene import ImageParts, moffat

Map = float | NDArray[np.floating]
"""One value for all pixels, or an array that broadcasts to the shape of the detector."""
Kernel = NDArray[np.floating]
"""A square array with an odd side and a sum of 1."""


@dataclass(frozen=True)
class Effects:
    """What happens to the light and the counts of one detector; nothing by default.

    Attributes
    ----------
    kernel
        How the light of a point is spread.
    star_factor, sky_factor
        The fractions of the starlight and of the sky that arrive.
    light_e
        Additional light.
    read_variance
        Additional variance of every pixel, also in the overscans [electron^2].
    pickup_e
        Interference in the imaging pixels.
    rolled_fraction
        The fraction of the rows that is moved from the end of the readout to its start.
    is_repeated
        Whether the counts are those of the previous exposure.
    """

    kernel: Kernel = field(default_factory=lambda: np.ones((1, 1)))
    star_factor: Map = 1.0
    sky_factor: Map = 1.0
    light_e: Map = 0.0
    read_variance: float = 0.0
    pickup_e: Map = 0.0
    rolled_fraction: float = 0.0
    is_repeated: bool = False

    def __add__(self, other: "Effects") -> "Effects":
        """Return the effects of two faults together."""
        return Effects(
            signal.fftconvolve(self.kernel, other.kernel),
            self.star_factor * other.star_factor,
            self.sky_factor * other.sky_factor,
            self.light_e + other.light_e,
            self.read_variance + other.read_variance,
            self.pickup_e + other.pickup_e,
            self.rolled_fraction + other.rolled_fraction,
            self.is_repeated or other.is_repeated,
        )


def radii(half_side_px: float) -> NDArray[np.floating]:
    """Return the distance of each pixel of a square from its central pixel."""
    offsets = np.arange(-math.ceil(half_side_px), math.ceil(half_side_px) + 1)
    return np.hypot(offsets[:, None], offsets)


def remaining_fraction(effects: Effects, scene: ImageParts, fwhm_px: float) -> float:
    """Return the fraction of the effective exposure time that remains; 0 if the pixels are not where or when they belong."""
    if effects.rolled_fraction or effects.is_repeated:
        return 0.0
    star = moffat(radii(5.0 * fwhm_px), fwhm_px)
    sharpness = np.sum(signal.fftconvolve(star, effects.kernel) ** 2) / np.sum(star**2)
    sky_variance = effects.sky_factor * (scene.variance - scene.read_variance) + effects.light_e
    variance = sky_variance + scene.read_variance + effects.read_variance + np.mean(np.square(effects.pickup_e))
    return float(sharpness * np.mean(effects.star_factor**2 * scene.variance / variance))


def _spread_sources(scene: ImageParts, kernel: Kernel, rng: np.random.Generator) -> tuple[Image, Map]:
    """Return the convolved sources, and the variance of their photons that the convolution has averaged away.

    The convolution also smooths the noise of the sky within the footprints. Noise with the missing power spectrum is
    added, so that the sum is white again, and has the original variance at every binning.
    """
    if kernel.size == 1:
        return scene.sources, 0.0
    half, (height, width) = len(kernel) // 2, scene.sources.shape
    shape = fft.next_fast_len(height + 2 * half, real=True), fft.next_fast_len(width + 2 * half, real=True)

    def transfer(weights: Kernel) -> NDArray[np.complex64]:
        padded = np.zeros(shape, dtype=np.float32)
        padded[: len(weights), : len(weights)] = weights
        return fft.rfft2(np.roll(padded, (-half, -half), axis=(0, 1)))

    sources, response = fft.rfft2(scene.sources, shape), transfer(kernel)
    white = math.sqrt(scene.variance) * scene.footprints * rng.standard_normal((height, width), dtype=np.float32)
    refill = fft.rfft2(white, shape) * np.sqrt(np.maximum(1.0 - np.abs(response) ** 2, 0.0))
    spread = fft.irfft2(sources * response + refill, shape)[:height, :width]
    photons = fft.irfft2(sources * (response - transfer(kernel**2)), shape)[:height, :width]
    return np.asarray(spread, dtype=np.float32), np.maximum(photons, 0.0)


def render(effects: Effects, scene: ImageParts, rng: np.random.Generator) -> Image:
    """Return the image with the effects [electron]. Its noise is that which the changed light would have had."""
    stars, sky = effects.star_factor, effects.sky_factor
    sources, lost_variance = _spread_sources(scene, effects.kernel, rng)
    # The recorded noise is scaled with the light that carries it, and new noise makes up the difference.
    kept_variance = scene.variance * np.where(scene.footprints, np.square(stars), np.square(sky))
    variance = scene.read_variance + sky * (scene.variance - scene.read_variance) + effects.light_e - kept_variance
    variance = variance + stars * (1.0 - stars) * np.maximum(sources, 0.0) * scene.footprints + stars**2 * lost_variance
    new_noise = np.sqrt(np.maximum(variance, 0.0)) * rng.standard_normal(sources.shape, dtype=np.float32)
    light = sky * (scene.sky + scene.noise) + stars * sources + effects.light_e
    return np.asarray(scene.fixed + light + new_noise + effects.pickup_e, dtype=np.float32)


def apply_effects(effects: Effects, scene: ImageParts, pixels: DetectorPixels, rng: np.random.Generator) -> None:
    """Change the counts of a detector in place. The caller supplies the counts of a repeated readout."""
    image = render(effects, scene, rng)
    for amp, segment, counts in pixels.imaging_pixels():
        region = amp.trimmed.slices
        # A full well stays full, so the counts end where the brightest recorded ones do if those are saturated.
        ceiling = max(float(np.nanmax(counts)), amp.saturation + float(np.median(scene.fixed[region])) / amp.gain)
        is_empty = scene.is_empty[region]
        recorded = counts[is_empty]
        counts[...] = np.minimum(image[region] / amp.gain, ceiling)
        if effects.read_variance:
            segment[...] += rng.normal(0.0, math.sqrt(effects.read_variance) / amp.gain, segment.shape)
        counts[is_empty] = recorded
        segment[...] = np.roll(segment, round(effects.rolled_fraction * len(segment)), axis=0)
