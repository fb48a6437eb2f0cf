"""Measure the starlight that a motion of the telescope has put beside the stars, whatever path it has taken.

A jump, a slew during a part of the exposure, or an irregular drift gives every star the same pattern of tails and secondary
images. A stack of cutouts around the brightest peaks keeps that pattern, and loses neighbours, galaxies and streaks.
Light that is the same in all directions, from seeing, defocus or halos, does not count.

A *cell* is one pixel of the image after it has been binned to about half the width of a star.
"""

import math
from typing import NamedTuple

import cv2
import numpy as np
from numpy.typing import NDArray

from payloads.mask import SAT, SUSPECT
from payloads.quality.kernels import MAD_TO_SIGMA
from payloads.quality.sky import SkyBackground, Sources
from payloads.quantiles import median, medians

CELLS_PER_FWHM = 2.0
HALF_SIDE = 40
"""Half side of a cutout [cells]."""
N_CANDIDATES = 40
"""Number of brightest sources among which the peaks are chosen."""
MIN_PEAKS, MAX_PEAKS = 3, 9
MIN_PEAK_DISTANCE = 12.0
"""Minimum distance between two peaks [cells]. Closer ones are often parts of one source."""
CORE_FWHM = 1.0
"""Radius of a star's core, in units of its FWHM in the narrowest direction."""
BRIGHT_PEAK_SIGMA = 30.0
"""Height of a peak, in units of the noise, below which it is used only if there are too few higher ones."""
THRESHOLD_SIGMA, MIN_LEVEL = 4.0, 0.02
"""Level above which a cell of the stack counts: in units of its noise, and relative to the peak. Crowding gives less."""
MAX_PATTERN_WIDTH = 11
"""Side of a square that neither a tail nor an image of a star can fill [cells]. Wider light is background."""
MIN_CONFIRMED_FRACTION = 0.05
"""Displaced fraction above which it is confirmed that it comes neither from one streak or bad column nor from crowding."""
MAX_CHANCE_RATIO = 0.4
"""Maximum displaced fraction that crowding may give, relative to the measured one."""

_Y, _X = np.mgrid[-HALF_SIDE : HALF_SIDE + 1, -HALF_SIDE : HALF_SIDE + 1]
_OFFSETS = _X + 1j * _Y
_DISTANCES = np.abs(_OFFSETS)
_RADII = np.arange(0.0, HALF_SIDE + 0.1, 0.5)
_POLAR = HALF_SIDE * (1 + 1j) + _RADII[:, None] * np.exp(1j * np.pi * np.arange(12) / 12)
_POLAR_X, _POLAR_Y = _POLAR.real.astype(np.float32), _POLAR.imag.astype(np.float32)
_SMOOTHING = np.array([0.25, 0.5, 0.25], dtype=np.float32)


class DisplacedLight(NamedTuple):
    """The light of a typical star that is outside its core, in some directions only.

    Attributes
    ----------
    fraction
        Its fraction of the star's flux.
    distance_px
        Distance from the core within which nine tenths of it lie. The pattern may continue beyond the cutouts.
    angle_rad
        Its main direction from +x towards +y.
    """

    fraction: float
    distance_px: float = 0.0
    angle_rad: float = 0.0


def _cut(plane: NDArray[np.float32], centre: complex) -> NDArray[np.float32]:
    """Return the square around a cell, with zeros outside the plane."""
    cutout = np.zeros(_OFFSETS.shape, dtype=np.float32)
    x0, y0 = int(centre.real) - HALF_SIDE, int(centre.imag) - HALF_SIDE
    inside = plane[max(y0, 0) : y0 + len(cutout), max(x0, 0) : x0 + len(cutout)]
    cutout[max(-y0, 0) :, max(-x0, 0) :][: inside.shape[0], : inside.shape[1]] = inside
    return cutout


def _is_in_corner(peak: complex, plane: NDArray[np.float32]) -> bool:
    """Return whether two quadrants of a peak's folded cutout are mostly empty, which would make a diagonal pattern."""
    height, width = plane.shape
    return bool(max(min(peak.real, width - peak.real), min(peak.imag, height - peak.imag)) < HALF_SIDE / 2)


def _find_peaks(
    plane: NDArray[np.float32], sources: Sources, mask: NDArray[np.int32] | None, cell_px: int, noise: float
) -> list[complex]:
    """Return the cells of the highest unsaturated peaks that are well apart, as column + 1j * row, highest first."""
    heights: dict[complex, float] = {}
    for x, y, major_px in zip(sources.x[:N_CANDIDATES], sources.y, sources.major_px, strict=False):
        radius = min(math.ceil(major_px / cell_px), HALF_SIDE)
        x0, y0 = max(int(x / cell_px) - radius, 0), max(int(y / cell_px) - radius, 0)
        surroundings = plane[y0 : y0 + 2 * radius + 1, x0 : x0 + 2 * radius + 1]
        if surroundings.size:
            _, height, _, (column, row) = cv2.minMaxLoc(surroundings)
            heights[complex(x0 + column, y0 + row)] = height
    chosen: list[complex] = []
    peaks: list[complex] = []
    for peak in sorted(heights, key=heights.__getitem__, reverse=True):
        min_height = BRIGHT_PEAK_SIGMA * noise if len(peaks) >= MIN_PEAKS else 0.0
        if heights[peak] <= min_height or len(peaks) == MAX_PEAKS:
            break
        if all(abs(peak - other) >= MIN_PEAK_DISTANCE for other in chosen):
            chosen.append(peak)
            x0, y0 = int(peak.real) * cell_px, int(peak.imag) * cell_px
            is_saturated = mask is not None and (mask[y0 : y0 + cell_px, x0 : x0 + cell_px] & (SAT | SUSPECT)).any()
            if not is_saturated and not _is_in_corner(peak, plane):
                peaks.append(peak)
    return peaks


def _fold(plane: NDArray[np.float32], peak: complex) -> NDArray[np.float32]:
    """Return the smoothed cutout of a peak, added to its own point reflection and scaled to a height of 1.

    The reflection makes the result independent of which of a star's two images is the peak.
    """
    cutout = np.asarray(cv2.sepFilter2D(_cut(plane, peak), -1, _SMOOTHING, _SMOOTHING), dtype=np.float32)
    cutout += cutout[::-1, ::-1]
    return cutout / np.float32(max(float(cutout[HALF_SIDE, HALF_SIDE]), 1e-30))


def _stack(cutouts: list[NDArray[np.float32]]) -> NDArray[np.float32]:
    """Return the lower quartile of folded cutouts, which is the light that three quarters of them have."""
    half = np.sort(np.stack([cutout[: HALF_SIDE + 1] for cutout in cutouts], axis=-1))[..., (len(cutouts) - 1) // 4]
    return np.concatenate((half, half[-2::-1, ::-1]))


def _measure_stack(stack: NDArray[np.float32], cell_px: int) -> DisplacedLight:
    polar = np.asarray(cv2.remap(stack, _POLAR_X, _POLAR_Y, cv2.INTER_LINEAR))
    half_width = np.interp(0.5, np.minimum.accumulate(polar.min(axis=1))[::-1], _RADII[::-1])
    is_core = 2.0 * CORE_FWHM * half_width >= _DISTANCES
    round_light = np.interp(_DISTANCES, _RADII, medians(polar))
    noise = MAD_TO_SIGMA * median(np.abs(stack - round_light)[::3, ::3])
    wide_light = cv2.morphologyEx(stack, cv2.MORPH_OPEN, np.ones((MAX_PATTERN_WIDTH,) * 2, dtype=np.uint8))
    excess = stack - np.maximum(np.maximum(round_light, wide_light), 0.0)
    is_displaced = (excess > max(THRESHOLD_SIGMA * noise, MIN_LEVEL)) & ~is_core
    displaced, offsets = excess[is_displaced], _OFFSETS[is_displaced]
    if not len(displaced):
        return DisplacedLight(0.0)
    order = np.argsort(np.abs(offsets))
    cumulative = np.cumsum(displaced[order])
    core_flux = max(float(stack[is_core].sum()), 1.0)
    return DisplacedLight(
        fraction=float(cumulative[-1] / (cumulative[-1] + core_flux)),
        distance_px=cell_px * float(np.abs(offsets[order][np.searchsorted(cumulative, 0.9 * cumulative[-1])])),
        angle_rad=0.5 * float(np.angle(displaced @ offsets**2)),
    )


def _keep_one_per_line(peaks: list[complex], angle_rad: float) -> list[complex]:
    """Return the highest peak on each line in a direction, allowing for an error of the direction."""
    kept: list[complex] = []
    for peak in peaks:
        offsets = (np.array(kept, dtype=complex) - peak) * np.exp(-1j * angle_rad)
        if (np.abs(offsets.imag) > 2.0 * CELLS_PER_FWHM + 0.04 * np.abs(offsets.real)).all():
            kept.append(peak)
    return kept


def measure_displaced_light(
    sky: SkyBackground, sources: Sources, mask: NDArray[np.int32] | None, *, fwhm_px: float
) -> DisplacedLight | None:
    """Return the displaced light that the brightest sources have in common; None if there are too few of them.

    Parameters
    ----------
    fwhm_px
        Approximate width of the sources in their narrowest direction.
    """
    factor = max(round(fwhm_px / CELLS_PER_FWHM / sky.bin_factor), 1)
    plane, cell_px = sky.subtracted_image, factor * sky.bin_factor
    height, width = (side // factor for side in plane.shape)
    if len(sources) < MIN_PEAKS or min(height, width) < HALF_SIDE:
        return None
    if factor > 1:
        cropped = plane[: height * factor, : width * factor]
        plane = np.asarray(cv2.resize(cropped, (width, height), interpolation=cv2.INTER_AREA), dtype=np.float32)
    peaks = _find_peaks(plane, sources, mask, cell_px, sky.block_noise / factor)
    if len(peaks) < MIN_PEAKS:
        return None
    cutouts = {peak: _fold(plane, peak) for peak in peaks}
    light = _measure_stack(_stack(list(cutouts.values())), cell_px)
    if light.fraction < MIN_CONFIRMED_FRACTION:
        return light
    independent = [cutouts[peak] for peak in _keep_one_per_line(peaks, light.angle_rad)]
    if len(independent) < MIN_PEAKS:
        return None
    # Turning every other cutout destroys a common pattern, and leaves the light that neighbours give by chance.
    turned = [np.rot90(cutout, index % 2) for index, cutout in enumerate(cutouts.values())]
    chance_fraction = _measure_stack(_stack(turned), cell_px).fraction
    light = min(light, _measure_stack(_stack(independent), cell_px))
    return light if chance_fraction < MAX_CHANCE_RATIO * light.fraction else None
