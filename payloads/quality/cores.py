"""Measure the flux in the cores of stars.

The square of this flux is proportional to the effective exposure time at a star's position. It falls whether the star
is dimmed, blurred, trailed, doubled or missing, and it can be measured where a shape cannot.
"""

import math
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from payloads.indices import round_to_index
from payloads.quality.area_grid import Array
from payloads.quality.sky import SkyBackground, sky_level_at

STAMP_HALF_SIZE_SIGMA = 3.5
"""Half side of a stamp, in units of a star's sigma."""
WIDE_WEIGHT_RATIO = 1.7
"""Width of the second Gaussian weight relative to the first. With it, the core flux times `Cores.width_ratio` squared
hardly depends on a star's width, and so estimates the total flux."""
HALO_RINGS, SKY_RINGS = (3.5, 4.5, 5.5, 6.5, 7.5), (13.0, 14.0, 15.0)
"""Radii [FWHM] of the rings, each one FWHM wide, that sample a star's halo and the sky around it."""
N_RING_SAMPLES = 64


@dataclass(frozen=True)
class Cores:
    """Cores of stars, arrays of shape (n,).

    Attributes
    ----------
    flux
        Total flux of a Gaussian star with this core [unit of the image].
    width_ratio
        Ratio of the flux under the wide Gaussian weight to the core flux; it grows with the star's width.
    mask_bits
        The bitwise OR of the mask in the core.
    """

    flux: Array
    width_ratio: Array
    mask_bits: NDArray[np.int32]


def replace_non_finite(pixels: NDArray[np.float32]) -> NDArray[np.float32]:
    """Return the same as `numpy.nan_to_num`, which takes long even if all pixels are finite."""
    return pixels if np.isfinite(pixels).all() else np.nan_to_num(pixels)


def measure_cores(
    image: NDArray[np.float32], mask: NDArray[np.int32] | None, positions: Array, *, sky: SkyBackground, sigma_px: float
) -> Cores:
    """Return the Gaussian-weighted flux at positions of shape (n, 2), which may be off by a pixel."""
    sigma_px = max(sigma_px, 1.0)
    half_side_px = math.ceil(STAMP_HALF_SIZE_SIGMA * sigma_px)
    offsets = np.arange(-half_side_px, half_side_px + 1)
    x, y = positions[:, :1], positions[:, 1:]
    columns, rows = round_to_index(x) + offsets, round_to_index(y) + offsets
    height, width = image.shape
    flat_indices = (width * rows.clip(0, height - 1))[:, :, None] + columns.clip(0, width - 1)[:, None, :]
    stamps = replace_non_finite(image.take(flat_indices)) - sky_level_at(sky, x[:, 0], y[:, 0])[:, None, None]
    flux = np.zeros(len(positions))
    for _ in range(2):  # the first round finds the centre
        weight_x, weight_y = (np.exp(-0.5 * (offset / sigma_px) ** 2) for offset in (columns - x, rows - y))
        by_column = (weight_y[:, None] @ stamps)[:, 0] * weight_x
        by_row = (stamps @ weight_x[..., None])[..., 0] * weight_y
        flux = by_column.sum(axis=1)
        # The weighted centroid lies half way between the star and the weight's centre, so its offset is doubled.
        centroid_scale = 2.0 / np.maximum(flux, 1e-9)[:, None]
        x = x + (centroid_scale * (by_column * (columns - x)).sum(axis=1, keepdims=True)).clip(-1.5, 1.5)
        y = y + (centroid_scale * (by_row * (rows - y)).sum(axis=1, keepdims=True)).clip(-1.5, 1.5)
    weight_x, weight_y = (
        np.exp(-0.5 * (offset / (WIDE_WEIGHT_RATIO * sigma_px)) ** 2) for offset in (columns - x, rows - y)
    )
    width_ratio = (weight_y[:, None] @ stamps @ weight_x[..., None])[:, 0, 0] / np.maximum(flux, 1e-9)
    if mask is None:
        return Cores(2.0 * flux, width_ratio, np.zeros(len(positions), np.int32))
    core_slice = slice(half_side_px // 2, -(half_side_px // 2))
    return Cores(
        2.0 * flux, width_ratio, np.bitwise_or.reduce(mask.take(flat_indices[:, core_slice, core_slice]), axis=(1, 2))
    )


def measure_halo(
    image: NDArray[np.float32], positions: Array, flux: Array, *, fwhm_px: float, noise: float
) -> tuple[float, float]:
    """Return the flux in the halos of bright stars relative to that in their cores, and its error.

    Dew and frost scatter light from the core into the halo. Cloud scatters it over degrees, and so leaves no halo.

    Parameters
    ----------
    positions, flux : ndarray of shapes (n, 2) and (n,)
        Pixels of the stars, and the flux in their cores [unit of the image].
    noise
        Noise of one sky pixel.
    """
    ring_offsets = (
        fwhm_px
        * np.array([*HALO_RINGS, *SKY_RINGS])[:, None]
        * np.exp(2j * np.pi * np.arange(N_RING_SAMPLES) / N_RING_SAMPLES)
    )
    columns, rows = (
        round_to_index(positions[:, axis, None, None] + offset).clip(0, image.shape[1 - axis] - 1)
        for axis, offset in enumerate((ring_offsets.real, ring_offsets.imag))
    )
    # A median ignores neighbours.
    levels = np.sort(replace_non_finite(image[rows, columns]), axis=2)[:, :, N_RING_SAMPLES // 2]
    n_rings, area_px = len(HALO_RINGS), 2.0 * math.pi * fwhm_px**2 * np.array(HALO_RINGS)
    halo = (levels[:, :n_rings] - levels[:, n_rings:].mean(axis=1, keepdims=True)) @ area_px
    error = 1.25 * noise * math.sqrt((area_px @ area_px + area_px.sum() ** 2 / len(SKY_RINGS)) / N_RING_SAMPLES)
    sum_of_squared_flux = max(float(flux @ flux), 1e-9)
    return float(halo @ flux) / sum_of_squared_flux, error / math.sqrt(sum_of_squared_flux)
