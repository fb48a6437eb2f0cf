"""Draw faint galaxies, the aureoles of bright stars, and extended targets.

Targets are defined in the focal plane, so they continue from one detector to the next.
"""

import math

import numpy as np
from numpy.typing import NDArray
from scipy import fft

from rapid.definitions.camera.geometry import detector_to_focal_plane, focal_plane_to_detector
from rapid.definitions.camera.models import Detector
from replay.simulated.scene import Target, TargetKind
from replay.simulated.truth import make_rng

Array = NDArray[np.float64]

GALAXY_MAGNITUDES = (18.5, 22.5)
GALAXY_RADIUS_ARCSEC = 0.7
"""Median half-light radius of faint galaxies."""
EXPONENTIAL_HALF_LIGHT = 1.678
"""Half-light radius of an exponential disc in units of its scale length."""
MAX_GALAXY_HALF_SIZE_PX = 48
BRIGHT_STAR_MAGNITUDES = (10.5, 15.5)
AUREOLE_FRACTION, AUREOLE_CORE_ARCSEC = 0.05, 4.0
"""Fraction of a star's light that is scattered into wings which fall as the cube of the radius, and their core radius."""
MIN_AUREOLE_E = 0.5
"""Level at which an aureole is cut off [electron/px]."""
GRID_SIZE = 512
"""Maximum number of points along a detector's side at which diffuse light is computed; it is interpolated between them."""
CLUSTER_CORE_FRACTION = 0.3
"""Core radius of a globular cluster as a fraction of its radius."""
CLUSTER_DENSITY_RATIO = 30.0
"""Central density of a cluster's resolved stars as a multiple of the density of field stars."""


def draw_magnitudes(rng: np.random.Generator, n: int, limits: tuple[float, float], *, slope: float) -> Array:
    """Return magnitudes between two limits whose counts follow dlog(N)/dm = ``slope``."""
    return np.log10(rng.uniform(10 ** (slope * limits[0]), 10 ** (slope * limits[1]), n)) / slope


def _deproject_disc(x: Array, y: Array, angle: float, axis_ratio: float) -> tuple[Array, Array]:
    """Return coordinates in which an inclined disc is round."""
    cos, sin = math.cos(angle), math.sin(angle)
    return x * cos + y * sin, (y * cos - x * sin) / axis_ratio


def add_stamp(image: NDArray[np.float32], stamp: NDArray[np.floating], left: int, bottom: int) -> None:
    """Add the part of a stamp that falls on the image."""
    y0, y1 = max(0, bottom), min(image.shape[0], bottom + stamp.shape[0])
    x0, x1 = max(0, left), min(image.shape[1], left + stamp.shape[1])
    if y0 < y1 and x0 < x1:
        image[y0:y1, x0:x1] += stamp[y0 - bottom : y1 - bottom, x0 - left : x1 - left]


def add_galaxies(
    image: NDArray[np.float32],
    x: Array,
    y: Array,
    flux_e: Array,
    *,
    psf: NDArray[np.float32],
    pixel_scale_arcsec: float,
    rng: np.random.Generator,
) -> None:
    """Add inclined exponential discs, convolved with the PSF and centred on the nearest pixel, to an image in place.

    Parameters
    ----------
    x, y, flux_e : ndarrays of shape (n,)
        Positions on the image [px] and fluxes [electron].
    psf : ndarray of shape (m, m)
        The image of a star of unit flux, centred on the middle pixel.
    rng
        Source of the sizes and shapes.
    """
    for column, row, flux in zip(np.rint(x).astype(int), np.rint(y).astype(int), flux_e, strict=True):
        scale_px = GALAXY_RADIUS_ARCSEC * rng.lognormal(0.0, 0.45) / EXPONENTIAL_HALF_LIGHT / pixel_scale_arcsec
        half_size = min(math.ceil(7 * scale_px), MAX_GALAXY_HALF_SIZE_PX)
        offsets = np.arange(-half_size, half_size + 1, dtype=np.float64)
        radius = np.hypot(
            *_deproject_disc(offsets[None, :], offsets[:, None], rng.uniform(0, math.pi), rng.uniform(0.3, 1))
        )
        disc = np.exp(-radius / scale_px)
        stamp = np.maximum(_convolve(disc * (flux / disc.sum()), psf), 0.0)
        add_stamp(image, stamp, column - len(stamp) // 2, row - len(stamp) // 2)


def _convolve(image: Array, kernel: NDArray[np.float32]) -> Array:
    """Return the full convolution. Importing `scipy.signal` for it would delay the demo's first picture by seconds."""
    height, width = np.add(image.shape, kernel.shape) - 1
    padded = [fft.next_fast_len(side, real=True) for side in (height, width)]
    product = fft.rfft2(image, padded) * fft.rfft2(kernel, padded)
    return fft.irfft2(product, padded)[:height, :width]


def add_aureoles(image: NDArray[np.float32], x: Array, y: Array, flux_e: Array, *, pixel_scale_arcsec: float) -> None:
    """Add the wide wings of stars at x, y [px] with the given total fluxes to an image in place."""
    core_px = AUREOLE_CORE_ARCSEC / pixel_scale_arcsec
    for column, row, flux in zip(x, y, flux_e, strict=True):
        amplitude = AUREOLE_FRACTION * flux * core_px / (2 * math.pi)
        reach = (amplitude / MIN_AUREOLE_E) ** (1 / 3)
        rows, columns = (
            slice(max(int(centre - reach), 0), min(int(centre + reach) + 1, size))
            for centre, size in zip((row, column), image.shape, strict=True)
        )
        grid_y, grid_x = np.ogrid[rows, columns]
        distance2 = core_px**2 + (grid_x - column) ** 2 + (grid_y - row) ** 2
        image[rows, columns] += np.maximum(amplitude / (distance2 * np.sqrt(distance2)) - MIN_AUREOLE_E, 0.0)


def _nebula(x: Array, y: Array, rng: np.random.Generator) -> Array:
    """Return a glow with filaments and dark lanes: a sum of waves of many lengths, under a Gaussian envelope."""
    structure = np.zeros_like(x)
    for wavenumber in np.geomspace(2.0, 40.0, 16):
        angle, phase = rng.uniform(0, 2 * math.pi, 2)
        structure += np.sin(wavenumber * (x * math.cos(angle) + y * math.sin(angle)) + phase) / wavenumber**0.6
    return np.exp(0.6 * structure - (x * x + y * y))


def _spiral_galaxy(x: Array, y: Array, rng: np.random.Generator) -> Array:
    """Return a bulge and an inclined disc with two arms."""
    major, minor = _deproject_disc(x, y, rng.uniform(0, math.pi), rng.uniform(0.3, 0.9))
    radius = np.hypot(major, minor)
    arms = 1.0 + 0.6 * np.tanh(5 * radius) * np.cos(2 * np.arctan2(minor, major) - 5 * np.log(radius + 0.05))
    return np.asarray(0.6 * np.exp(-np.hypot(x, y) / 0.08) + 0.4 * np.exp(-radius / 0.35) * arms)


def _cluster_glow(x: Array, y: Array, _rng: np.random.Generator) -> Array:
    """Return the light of unresolved stars, with a Plummer profile."""
    return (1.0 + (x * x + y * y) / CLUSTER_CORE_FRACTION**2) ** -2


PROFILES = {TargetKind.NEBULA: _nebula, TargetKind.GALAXY: _spiral_galaxy, TargetKind.GLOBULAR_CLUSTER: _cluster_glow}
"""Surface brightness relative to ``peak_e_s``, as a function of the offset from the centre in units of the radius."""


def diffuse_light(target: Target, detector: Detector, *, field_seed: int) -> NDArray[np.float32]:
    """Return a target's diffuse light on a detector [electron/px/s], of shape (height, width)."""
    import cv2

    columns, rows = (
        (np.arange(min(size, GRID_SIZE)) + 0.5) * size / min(size, GRID_SIZE) - 0.5
        for size in (detector.width, detector.height)
    )
    x_mm, y_mm = detector_to_focal_plane(detector, *np.meshgrid(columns, rows))
    x, y = (x_mm - target.x_mm) / target.radius_mm, (y_mm - target.y_mm) / target.radius_mm
    coarse = (target.peak_e_s * PROFILES[target.kind](x, y, make_rng(field_seed, 0, 7))).astype(np.float32)
    return np.asarray(cv2.resize(coarse, (detector.width, detector.height)), dtype=np.float32)


def cluster_stars(
    target: Target, detector: Detector, *, field_seed: int, stars_per_detector: int
) -> tuple[Array, Array, Array]:
    """Return x, y [px] and magnitude of a target's resolved stars on a detector. Only a globular cluster has any."""
    rng = make_rng(field_seed, 0, 8)
    core_mm = CLUSTER_CORE_FRACTION * target.radius_mm
    n_in_core = (
        CLUSTER_DENSITY_RATIO * stars_per_detector * math.pi * core_mm**2 / math.prod(detector.focal_plane_size_mm)
    )
    n = round(n_in_core) if target.kind is TargetKind.GLOBULAR_CLUSTER else 0
    enclosed, angle = rng.uniform(0, 0.99, n), rng.uniform(0, 2 * math.pi, n)
    radius_mm = core_mm * np.sqrt(enclosed / (1.0 - enclosed))
    x, y = focal_plane_to_detector(
        detector, target.x_mm + radius_mm * np.cos(angle), target.y_mm + radius_mm * np.sin(angle)
    )
    magnitude = draw_magnitudes(rng, n, (16.5, 22.5), slope=0.3)
    inside = (x >= 0) & (x < detector.width) & (y >= 0) & (y < detector.height)
    return x[inside], y[inside], magnitude[inside]
