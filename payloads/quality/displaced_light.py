"""Measure the starlight that a motion of the telescope has put beside the stars, whatever path it has taken.

A jump, a slew during a part of the exposure, or an irregular drift gives every star the same pattern of tails and secondary
images, which the stacks of `payloads.quality.star_stack` show. Light that is the same in all directions, from seeing,
defocus or halos, does not count.
"""

import math
from collections.abc import Sequence
from functools import cache
from typing import NamedTuple

import cv2
import numpy as np
from numpy.typing import NDArray

from payloads.gaussian import MAD_TO_SIGMA
from payloads.indices import round_to_index
from payloads.quality.star_stack import MIN_STARS, Cells, StarCutouts, stack
from payloads.quantiles import median, medians

IMAGE_SIGMA, MIN_IMAGE_LEVELS = 5.0, (0.04, 0.1)
"""Level above which any cell counts: in units of the noise, and relative to the peak in the fine and the coarse stack.
Crowding gives less."""
TAIL_SIGMA, MIN_TAIL_LEVEL = 1.0, 0.002
"""The same for the mean of a straight tail that begins at the star."""
MIN_TAIL_CONTRAST = 4.0
"""Minimum light of a tail, relative to the root mean square of that on parallel lines."""
MAX_BEND_RAD, MAX_IMAGE_AREA = 0.15, 0.01
"""Maximum angle between the near and the far part of a tail, and the fraction of the coarse stack that images may fill."""
MIN_CONFIRMED_FRACTION = 0.05
"""Displaced fraction above which it is confirmed that it comes neither from one streak or bad column nor from crowding."""
MAX_CHANCE_RATIO = 0.4
"""Maximum displaced fraction that crowding may give, relative to the measured one."""
MIN_SIGNIFICANCE, MAX_JACKKNIFE_STARS = 2.0, 20
"""Minimum displaced fraction in units of its error, and the number of stars above which no few of them can cause it."""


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


@cache
def _make_grid(half: int) -> tuple[NDArray[np.complex128], NDArray[np.float64], NDArray[np.complex128], Cells, Cells]:
    """Return the offsets and distances of a cutout's cells, and the directions and points of rays, one cell apart."""
    y, x = np.mgrid[-half : half + 1, -half : half + 1]
    directions = np.exp(1j * np.linspace(0.0, np.pi, 3 * half, endpoint=False))
    points = half * (1 + 1j) + np.arange(half + 1)[:, None] * directions
    return x + 1j * y, np.hypot(x, y), directions, points.real.astype(np.float32), points.imag.astype(np.float32)


def _stands_out(
    excess: NDArray[np.floating], positions: NDArray[np.complex128], *, length: int, core_radius: float
) -> bool:
    """Return whether a tail along the real axis is brighter than the lines beside it, unlike stripes or a cluster."""
    is_used = (np.abs(positions.real) > core_radius) & (np.abs(positions.real) <= length + 1)
    lines = round_to_index(np.abs(positions.imag[is_used]))
    means = np.bincount(lines, excess[is_used], minlength=1) / np.maximum(np.bincount(lines, minlength=1), 1)
    beside = means[math.ceil(1.5 * core_radius) + 1 : len(excess) // 2]
    return not len(beside) or bool(means[0] > MIN_TAIL_CONTRAST * np.sqrt(np.mean(beside**2)))


def _find_pattern(
    cells: Cells, inner_radius: float, *, min_level: float, tails: NDArray[np.complex128] | None = None
) -> tuple[NDArray[np.complex128], NDArray[np.float64], NDArray[np.complex128]]:
    """Return the offsets of a stack's cells with displaced light, and that light relative to all within a radius.

    The third value has the directions of the tails that leave the stack. If ``tails`` are given, only their
    continuations and a few images count, because far from the star a cluster can look like either.
    The core of the star is the circle whose radius is its FWHM in the narrowest direction.
    """
    half = len(cells) // 2
    offsets, distances, directions, x, y = _make_grid(half)
    radii = np.arange(half + 1)
    polar = cv2.remap(cells, x[:, :: half // 6], y[:, :: half // 6], cv2.INTER_LINEAR)
    core_radius = min(2.0 * np.interp(0.5, np.minimum.accumulate(polar.min(axis=1))[::-1], radii[::-1]), half - 1)
    round_light = medians(polar)
    # Light that fills a square of three times the star's width is neither a tail nor an image of the star.
    wide_light = cv2.morphologyEx(cells, cv2.MORPH_OPEN, np.ones((2 * round(1.5 * core_radius) + 1,) * 2, np.uint8))
    excess = (cells - np.maximum(np.interp(distances, radii, round_light), wide_light)) * (distances > core_radius)
    sample = excess[::3, ::3][cells[::3, ::3] != 0.0]  # Cells beyond the edges of the image are zero.
    noise = MAD_TO_SIGMA * median(np.abs(np.append(sample, 0.0)))
    is_image = (excess > max(IMAGE_SIGMA * noise, min_level)).view(np.uint8)
    is_displaced = cv2.dilate(is_image, cv2.getStructuringElement(cv2.MORPH_ELLIPSE, (5, 5))) > 0
    # A tail ends where its sum above the level is largest. The limit keeps a distant image from making a tail.
    level = max(TAIL_SIGMA * noise, MIN_TAIL_LEVEL)
    rays = cv2.remap(excess.astype(np.float32), x, y, cv2.INTER_LINEAR)
    sums = np.cumsum((np.minimum(rays, 3.0 * level) - level) * (radii > core_radius)[:, None], axis=0)
    if tails is not None:
        sums *= (np.abs((directions.conj() * tails[:, None]).real) > math.cos(MAX_BEND_RAD)).any(axis=0)
        is_displaced &= is_image.mean() < MAX_IMAGE_AREA
    length, direction = np.unravel_index(np.argmax(sums), sums.shape)
    # A tail that the fine stack has shown needs no further proof. In a noisy stack, any ray has much light.
    has_tail = (
        sums[length, direction] > (IMAGE_SIGMA * level if tails is None else 0.0)
        and IMAGE_SIGMA * noise < 2.0 * min_level
    )
    along_tail = offsets / directions[direction]
    if has_tail and _stands_out(
        np.minimum(excess, 3.0 * level), along_tail, length=int(length), core_radius=core_radius
    ):
        is_displaced |= (distances <= length + 1) & (np.abs(along_tail.imag) <= core_radius)
    inner_flux = max(float(np.maximum(cells[distances <= inner_radius] - round_light[-1], -noise).sum()), 1.0)
    leaving_tails = directions[(sums[-1] > 0.0) & (sums[-1] > sums[2 * half // 3])]
    return offsets[is_displaced], np.maximum(excess[is_displaced], -noise) / inner_flux, leaving_tails


def _measure(stars: StarCutouts, near: Sequence[Cells], far: Sequence[Cells]) -> DisplacedLight:
    """Return the displaced light of the fine cutouts, and that of the coarse ones beyond them."""
    limit_px = (len(near[0]) // 2 - 1) * stars.near_cell_px
    near_offsets, near_light, tails = _find_pattern(
        stack(near), limit_px / stars.near_cell_px, min_level=MIN_IMAGE_LEVELS[0]
    )
    far_offsets, far_light, _ = _find_pattern(
        stack(far), limit_px / stars.far_cell_px, min_level=MIN_IMAGE_LEVELS[1], tails=tails
    )
    near_offsets, far_offsets = near_offsets * stars.near_cell_px, far_offsets * stars.far_cell_px
    is_near, is_far = np.abs(near_offsets) <= limit_px, np.abs(far_offsets) > limit_px
    offsets = np.concatenate((near_offsets[is_near], far_offsets[is_far]))
    light = np.concatenate((near_light[is_near], far_light[is_far]))
    if light.sum() <= 0.0:
        return DisplacedLight(0.0)
    order = np.argsort(np.abs(offsets))
    cumulative = np.cumsum(light[order])
    distance_px = float(np.abs(offsets[order][np.argmax(cumulative >= 0.9 * cumulative[-1])]))
    # The coarse stack alone is better for an image at the limit, which it spreads to both sides.
    displaced = max(cumulative[-1], far_light.sum())
    return DisplacedLight(
        fraction=min(float(displaced / (1.0 + far_light[is_far].sum())), 1.0),
        # The coarse cutouts spread the light by about one cell.
        distance_px=max(distance_px - stars.far_cell_px, min(distance_px, limit_px)),
        angle_rad=0.5 * float(np.angle(light @ offsets**2)),
    )


def _keep_one_per_line(stars: StarCutouts, angle_rad: float) -> list[int]:
    """Return the index of the brightest star on each line in a direction, allowing for an error of the direction."""
    kept: list[int] = []
    for index, position in enumerate(stars.positions):
        offsets = (np.array(stars.positions)[kept] - position) * np.exp(-1j * angle_rad)
        if (np.abs(offsets.imag) > 1.3 * stars.far_cell_px + 0.04 * np.abs(offsets.real)).all():
            kept.append(index)
    return kept


def _estimate_error(stars: StarCutouts) -> float:
    """Return the jackknife error of the displaced fraction. It is large if that rests on the neighbours of a few stars."""
    fractions = []
    for index in range(len(stars.positions)):
        near = stars.near[:index] + stars.near[index + 1 :]
        far = stars.far[:index] + stars.far[index + 1 :]
        fractions.append(_measure(stars, near, far).fraction)
    return float(np.std(fractions)) * math.sqrt(len(fractions) - 1)


def measure_displaced_light(stars: StarCutouts) -> DisplacedLight | None:
    """Return the displaced light that stars have in common; None if a streak or crowding may explain it."""
    light = _measure(stars, stars.near, stars.far)
    if light.fraction < MIN_CONFIRMED_FRACTION:
        return light
    independent = _keep_one_per_line(stars, light.angle_rad)
    if len(independent) < MIN_STARS:
        return None
    scales = stars.near, stars.far
    light = min(light, _measure(stars, *([cutouts[index] for index in independent] for cutouts in scales)))
    # Turning every other cutout destroys a common pattern, and leaves the light that neighbours give by chance.
    chance = _measure(
        stars, *([np.rot90(cells, index % 2) for index, cells in enumerate(cutouts)] for cutouts in scales)
    )
    if chance.fraction >= max(MAX_CHANCE_RATIO * light.fraction, MIN_CONFIRMED_FRACTION):
        return None
    if len(stars.positions) > MAX_JACKKNIFE_STARS:
        return light
    return light if light.fraction >= MIN_SIGNIFICANCE * _estimate_error(stars) else None
