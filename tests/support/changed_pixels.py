"""Random changes to the pixels of raws, of any strength and position, for which no rule was written.

A change acts on the detected light or on the counts, in a random region of the field. The true loss of effective exposure
time follows from the change itself: the relative depth is transmission^2 x (original FWHM / changed FWHM)^2, averaged
over the field.
"""

import math
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from rapid.definitions.camera.models import Camera, Detector
from replay.simulated.render import StarTruth
from replay.simulated.star_image import OVERSAMPLING

Image = NDArray[np.float32]
Region = Callable[[Image, Image], Image]
"""Returns the weight of a change, from 0 to 1, at field coordinates from -1 to 1."""


@dataclass(frozen=True)
class Change:
    """One change of the pixels.

    Attributes
    ----------
    kind
        ``dim``, ``cloud`` (the stars only), ``glow``, ``veil``, ``double``, ``trail``, ``blur``, ``dew``, ``unread`` or ``saturated``.
    region
        Where it acts.
    strength
        The transmission (dim, cloud), the added light in units of the sky (glow), the fraction of stars removed (veil),
        the Gaussian sigma in pixels (blur), or the fraction of the flux in the second image (double) or halo (dew).
    shift_px
        The offset of a double image, the length and direction of a trail, or the radius of a halo.
    """

    kind: str
    region: Region
    strength: float
    shift_px: tuple[float, float] = (0.0, 0.0)
    seed: int = 0

    def relative_depth(self, weight: Image, star: Image) -> Image:
        """Return the relative effective exposure time where the change acts with a weight."""
        if self.kind in {"dim", "cloud"}:
            return (1.0 - weight * (1.0 - self.strength)) ** 2
        if self.kind in {"unread", "saturated"}:
            return 1.0 - (weight > 0.5)
        if self.kind in {"glow", "veil"}:
            return np.ones_like(weight)
        return 1.0 - weight * (1.0 - self.sharpness(star))

    def sharpness(self, star: Image) -> float:
        """Return the noise-equivalent area of a star, relative to that after convolution with the change's kernel."""
        star = np.pad(star, len(self.kernel()) // 2)
        return float((cv2.filter2D(star, -1, self.kernel()) ** 2).sum() / (star**2).sum())

    def kernel(self) -> Image:
        """Return the convolution kernel of the change."""
        radius = 1 + math.ceil(max(abs(self.shift_px[0]), abs(self.shift_px[1]), 3 * self.strength))
        kernel = np.zeros((2 * radius + 1, 2 * radius + 1), np.float32)
        if self.kind == "blur":
            kernel[radius, radius] = 1.0
            return cv2.GaussianBlur(kernel, (0, 0), self.strength)
        if self.kind == "dew":
            kernel[radius, radius] = 1.0
            return (1.0 - self.strength) * kernel + self.strength * cv2.GaussianBlur(kernel, (0, 0), radius / 3)
        if self.kind == "double":
            kernel[radius, radius] = 1.0 - self.strength
            kernel[radius + round(self.shift_px[1]), radius + round(self.shift_px[0])] += self.strength
            return kernel
        n = 2 * radius + 1
        for along in np.linspace(-0.5, 0.5, n):
            kernel[round(radius + along * self.shift_px[1]), round(radius + along * self.shift_px[0])] += 1.0 / n
        return kernel


def draw_region(rng: np.random.Generator) -> Region:
    """Return a random part of the field."""
    kind = rng.choice(("all", "side", "disc", "band"), p=(0.3, 0.35, 0.2, 0.15))
    angle, edge = rng.uniform(0, 2 * math.pi), float(rng.choice((0.005, 0.05, 0.3)))
    cos, sin = math.cos(angle), math.sin(angle)
    at, radius = rng.uniform(-0.7, 0.7), rng.uniform(0.3, 0.9)

    def soft(inside: Image) -> Image:
        return np.clip(0.5 + inside / edge, 0.0, 1.0).astype(np.float32)

    regions: dict[str, Region] = {
        "all": lambda u, v: np.ones_like(u + v),
        "side": lambda u, v: soft(cos * u + sin * v - at),
        "disc": lambda u, v: soft(radius - np.hypot(u - 0.5 * cos, v - 0.5 * sin)),
        "band": lambda u, v: soft(0.4 * radius - np.abs(cos * u + sin * v - at)),
    }
    return regions[str(kind)]


KINDS = ("dim", "cloud", "glow", "veil", "double", "trail", "blur", "unread", "saturated")


def draw_change(rng: np.random.Generator) -> Change:
    """Return a random change."""
    kind = str(rng.choice(KINDS))
    region = draw_region(rng)
    angle = rng.uniform(0, 2 * math.pi)
    length = float(math.exp(rng.uniform(math.log(4), math.log(60)))) if kind in {"double", "trail"} else 0.0
    strength = {
        "dim": rng.uniform(0.05, 0.95),
        "cloud": rng.uniform(0.05, 0.95),
        "glow": math.exp(rng.uniform(math.log(0.3), math.log(30))),
        "veil": rng.uniform(0.1, 0.95),
        "double": rng.uniform(0.15, 0.85),
        "blur": rng.uniform(0.8, 4.0),
    }.get(kind, 0.0)
    shift = (length * math.cos(angle), length * math.sin(angle))
    return Change(kind, region, float(strength), shift, int(rng.integers(1 << 31)))


@dataclass
class FieldCoordinates:
    """The coordinates of pixels in the field of some CCDs, normalised to the range from -1 to 1."""

    detectors: tuple[Detector, ...]
    reach_mm: float = field(init=False)

    def __post_init__(self) -> None:
        self.reach_mm = max(
            max(abs(d.x_mm) + d.focal_plane_size_mm[0] / 2, abs(d.y_mm) + d.focal_plane_size_mm[1] / 2)
            for d in self.detectors
        )
        if len(self.detectors) == 1:
            self.reach_mm = max(self.detectors[0].focal_plane_size_mm) / 2

    def of(self, detector: Detector) -> tuple[Image, Image]:
        """Return the coordinates u and v of a detector's pixels. Its rotation is ignored, because regions are random."""
        x_mm, y_mm = (0.0, 0.0) if len(self.detectors) == 1 else (detector.x_mm, detector.y_mm)
        x = x_mm + detector.pixel_mm * (np.arange(detector.width) - detector.width / 2)
        y = y_mm + detector.pixel_mm * (np.arange(detector.height) - detector.height / 2)
        return (x[None, :] / self.reach_mm).astype(np.float32), (y[:, None] / self.reach_mm).astype(np.float32)


def change_raw(
    stack: NDArray[np.int32],
    stars: StarTruth,
    detector: Detector,
    changes: tuple[Change, ...],
    coordinates: FieldCoordinates,
) -> tuple[NDArray[np.int32], list[Image]]:
    """Return a raw's changed counts, and for each change a coarse map of the relative effective exposure time."""
    u, v = coordinates.of(detector)
    bias = [np.median(stack[n, : amp.data.y1, amp.data.x1 + 4 :]) for n, amp in enumerate(detector.amps)]
    image = np.zeros((detector.height, detector.width), np.float32)
    for counts, amp, level in zip(stack, detector.amps, bias, strict=True):
        image[_trimmed_slices(amp)] = _flip_amp((counts[_data_slices(amp)] - level) * amp.gain, amp)
    star = bin_to_ccd_pixels(stars.image)
    depths, saturated = [], np.zeros(image.shape, dtype=bool)
    unread = np.zeros(image.shape, dtype=bool)
    sky = float(np.median(image))
    for change in changes:
        rng = np.random.default_rng([change.seed, detector.id])
        weight = np.broadcast_to(change.region(u, v), image.shape).astype(np.float32)
        depths.append(change.relative_depth(weight[2::4, 2::4], star))
        noise = np.zeros_like(image)
        if change.kind == "dim":
            transmission = 1.0 - weight * (1.0 - change.strength)
            noise = np.sqrt(np.maximum(image, 0) * (transmission - transmission**2))
            image = image * transmission
        elif change.kind == "cloud":
            transmission = 1.0 - weight * (1.0 - change.strength)
            noise, image = np.sqrt(sky * (1.0 - transmission**2)), sky + (image - sky) * transmission
        elif change.kind == "glow":
            added = weight * change.strength * sky
            noise, image = np.sqrt(added), image + added
        elif change.kind == "veil":
            depths[-1] *= 1.0 - _remove_stars(image, stars, weight, change.strength, sky, rng)
        elif change.kind == "unread":
            unread |= weight > 0.5
        elif change.kind == "saturated":
            saturated |= weight > 0.5
        elif change.kind in {"double", "trail", "blur", "dew"}:
            kernel = change.kernel()
            convolved = cv2.filter2D(image, -1, kernel)
            noise = weight * np.sqrt(max(sky, 0.0) * (1.0 - float((kernel**2).sum())))
            image = image * (1 - weight) + convolved * weight
        if noise.any():
            image = image + noise * rng.standard_normal(image.shape, dtype=np.float32)
    changed = stack.copy()
    for n, (amp, level) in enumerate(zip(detector.amps, bias, strict=True)):
        counts = np.rint(_flip_amp(image[_trimmed_slices(amp)], amp) / amp.gain + level)
        counts = np.clip(counts, 0, (1 << 18) - 1).astype(np.int32)
        counts[_flip_amp(saturated[_trimmed_slices(amp)], amp)] = (1 << 18) - 1
        counts[_flip_amp(unread[_trimmed_slices(amp)], amp)] = 0
        changed[n][_data_slices(amp)] = counts
    return changed, depths


def bin_to_ccd_pixels(star: Image) -> Image:
    """Bin an oversampled star image to the pixels of the CCD."""
    return cv2.resize(star, None, fx=1 / OVERSAMPLING, fy=1 / OVERSAMPLING, interpolation=cv2.INTER_AREA)


def _trimmed_slices(amp: Any) -> tuple[slice, slice]:
    return slice(amp.trimmed.y0, amp.trimmed.y1), slice(amp.trimmed.x0, amp.trimmed.x1)


def _data_slices(amp: Any) -> tuple[slice, slice]:
    return slice(amp.data.y0, amp.data.y1), slice(amp.data.x0, amp.data.x1)


def _flip_amp(pixels: NDArray[Any], amp: Any) -> NDArray[Any]:
    """Flip an amplifier's pixels between readout order and detector orientation."""
    pixels = pixels[:, ::-1] if amp.flip_x else pixels
    return pixels[::-1] if amp.flip_y else pixels


def _remove_stars(
    image: Image, stars: StarTruth, weight: Image, fraction: float, sky: float, rng: np.random.Generator
) -> float:
    """Replace some stars by sky, in place, and return the fraction of stars that were removed."""
    height, width = image.shape
    is_hidden = np.zeros(len(stars.x), dtype=bool)
    for x, y in zip(np.rint(stars.x).astype(int), np.rint(stars.y).astype(int), strict=True):
        inside = 0 <= x < width and 0 <= y < height
        if inside and rng.random() < fraction * weight[y, x]:
            rows, columns = slice(max(y - 14, 0), y + 15), slice(max(x - 14, 0), x + 15)
            image[rows, columns] = rng.normal(sky, math.sqrt(max(sky, 1.0)), image[rows, columns].shape)
            is_hidden |= (np.abs(stars.x - x) < 14) & (np.abs(stars.y - y) < 14)
    return float(is_hidden.mean())


def with_detectors(camera: Camera, numbers: tuple[int, ...]) -> Camera:
    """Return the camera with some of its detectors only."""
    kept = tuple(d for d in camera.detectors if d.id in numbers)
    fields = {name: getattr(camera, name) for name in type(camera).model_fields}
    return type(camera)(**fields | {"detectors": kept, "witness_detector": kept[0].id})
