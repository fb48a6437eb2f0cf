"""Recognise stars that have moved during the exposure: their trails share one direction and one length."""

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from payloads.quality.footprints import TRUNCATION_FACTOR, Footprint
from payloads.quality.overview import CoarseImage
from payloads.quality.stars import Stars
from payloads.quality.streaks import MAX_LINES, MAX_NEAR_AXIS_SLOPE, Line, find_lines_along_axes
from payloads.quantiles import median, medians

MIN_AXIS_RATIO = 2.5
"""Minimum length of a trail relative to its width. The ellipticity of the PSF describes shorter ones."""
MIN_TRAILS, MIN_FRACTION = 3, 0.25
"""Minimum number of trails, and their minimum fraction of the sources. Fewer may be galaxies aligned by chance."""
MAX_ANGLE_DIFFERENCE_RAD = math.radians(10.0)
MAX_LENGTH_RATIO = 1.3
"""Maximum ratio between the lengths of two trails of one movement."""
MAX_SLIT_SPREAD = 0.1
"""Maximum scatter of the images of a slit along their direction, relative to their length."""
MIN_EVENNESS = 0.3
"""Minimum brightness along the middle of a trail relative to its maximum. A double star has a deeper gap."""
ALONG_COLUMNS_RAD = math.radians(2.0)
"""Angle within which a line follows the columns, like a bad column."""
MIN_WIDTH_PX = 0.6
"""Minimum standard deviation across a line that follows the columns, for it to count as a trail [px]."""
POINT_AXIS_RATIO, POINT_WIDTH_RANGE = 1.5, (0.7, 1.5)
"""Maximum axis ratio of an untrailed source, and the range of its width relative to that of the trails."""
MAX_HIT_WIDTH_PX = 1.0
"""Maximum standard deviation across the footprint of a cosmic ray, with the smoothing of faint footprints [px]."""
POINT_SIGMA = 15.0
"""Minimum peak of an untrailed source in units of the noise. A fainter one may be a bright spot of a faint trail."""


@dataclass(frozen=True)
class Trails:
    """The trailed stars of an image. Length, width, angle and ``n_points`` are None without trails.

    Attributes
    ----------
    fraction
        Their fraction of the bright sources that are not blends; None without any source.
    length_px
        Distance that the stars moved. It is a lower limit if all trails leave the image.
    width_px
        Standard deviation across a trail; None if the trails are too long to be traced.
    angle_rad
        Direction from +x towards +y, from 0 to pi.
    n_points
        Number of untrailed sources, such as a moving target that the telescope follows.
    """

    n: int = 0
    fraction: float | None = None
    length_px: float | None = None
    width_px: float | None = None
    angle_rad: float | None = None
    n_points: int | None = None


def _are_abreast(centres: NDArray[np.complex128], angle_rad: float, length_px: float, *, extent_px: float) -> bool:
    """Return whether parallel lines begin and end together, as those of an arc lamp do. Stars are scattered.

    The trails of stars do so only if they cross the whole image, which is ``extent_px`` long in their direction.
    """
    axis_rad = 0.5 * math.pi * round(2.0 * angle_rad / math.pi)
    follows_axis = abs(angle_rad - axis_rad) < MAX_NEAR_AXIS_SLOPE

    # A spectrum may be turned as a whole, or only its slit.
    along_px = (centres * np.exp(-1j * np.array([[angle_rad], [axis_rad]]))).real
    spread_px = np.percentile(np.abs(along_px - medians(along_px)[:, None]), 75, axis=1).min()
    ends_inside = length_px < (1.0 - 2 * MAX_SLIT_SPREAD) * extent_px
    return bool(len(centres) >= MIN_TRAILS and follows_axis and ends_inside and spread_px < MAX_SLIT_SPREAD * length_px)


def _is_trail(footprint: Footprint) -> bool:
    if footprint.axis_ratio < MIN_AXIS_RATIO:
        return False
    follows_columns = abs(footprint.angle_rad - 0.5 * math.pi) < ALONG_COLUMNS_RAD
    if follows_columns and (footprint.is_truncated or footprint.minor_px < MIN_WIDTH_PX):
        return False
    rows, columns = np.nonzero(footprint.is_inside)
    distance_along = columns * math.cos(footprint.angle_rad) + rows * math.sin(footprint.angle_rad)
    distance_along -= distance_along.min()
    n_bins = int(np.clip(distance_along.max() / 1.5, 3, 12))
    ridge = np.zeros(n_bins)
    np.maximum.at(
        ridge,
        (distance_along * n_bins / (distance_along.max() + 1e-6)).astype(np.intp),
        footprint.pixels[rows, columns],
    )
    return bool(ridge[n_bins // 4 : n_bins - n_bins // 4].min() >= MIN_EVENNESS * ridge.max())


def count_untrailed_sources(footprints: Iterable[Footprint], trails: Trails) -> int:
    """Return how many footprints are round and as narrow as the trails."""
    width_px = trails.width_px or math.inf
    return sum(
        footprint.axis_ratio < POINT_AXIS_RATIO
        and POINT_WIDTH_RANGE[0] < footprint.sigma_px / width_px < POINT_WIDTH_RANGE[1]
        and footprint.peak > POINT_SIGMA * footprint.noise
        and not footprint.is_truncated
        for footprint in footprints
    )


def find_long_trails(
    streaks: Sequence[Line], stars: Stars, overview: CoarseImage | None, image: NDArray[np.float32], *, drift_px: float
) -> Trails | None:
    """Return the trails of stars that are too long to be traced; None if stars outnumber the parallel lines.

    Parameters
    ----------
    stars
        The measured sources. A PSF star that is long, or lies on a line, is a bright spot of a trail and is not counted.
    drift_px
        Distance that the sky turns during the exposure; infinite if that is unknown.
    """
    is_point = stars.is_psf & (stars.major_px**2 < MIN_AXIS_RATIO * stars.sigma_px**2)
    points = (stars.x + 1j * stars.y)[is_point]

    lines = list(streaks)
    if overview is not None and len(points) <= MAX_LINES:
        lines = find_lines_along_axes(overview, image, known=streaks)
    if len(lines) < 2:
        return None

    phasors = np.exp(2j * np.angle([line.span for line in lines]))
    is_parallel = np.abs(np.angle(phasors[:, None] / phasors)) < 2.0 * MAX_ANGLE_DIFFERENCE_RAD
    group = np.flatnonzero(is_parallel[np.argmax(is_parallel.sum(axis=1))])

    n_stars = sum(not any(line.is_near(point) for line in lines) for point in points)
    # An aircraft has two lights, so two lines are trails only if there is no star at all.
    min_lines = max(MIN_TRAILS, n_stars + 1) if n_stars else 2
    if len(group) < min_lines:
        return None

    length_px = max(abs(lines[index].span) for index in group)
    angle_rad = 0.5 * float(np.angle(phasors[group].sum())) % math.pi
    centres = np.array([lines[index].start + lines[index].span / 2 for index in group])
    extent_px = image.shape[int(abs(math.cos(angle_rad)) > abs(math.sin(angle_rad)))]
    can_stars_cross = drift_px > extent_px
    if _are_abreast(centres, angle_rad, length_px, extent_px=extent_px if can_stars_cross else math.inf):
        return Trails(fraction=0.0)
    return Trails(len(group), len(group) / (len(group) + n_stars), length_px, angle_rad=angle_rad)


def find_trails(footprints: list[Footprint]) -> Trails:
    """Return the largest group of long footprints with a common direction and length; ``n_points`` is not counted."""
    if not footprints:
        return Trails()
    candidates = [footprint for footprint in footprints if _is_trail(footprint)]
    if len(candidates) < MIN_TRAILS:
        return Trails(fraction=0.0)
    # A uniform line of length L adds L^2 / 12 to the variance. The isophote hardly shortens a line, so the footprint's
    # correction for truncation is undone.
    lengths = TRUNCATION_FACTOR * np.sqrt([12.0 * (trail.major_px**2 - trail.minor_px**2) for trail in candidates])
    phasors = np.exp(2j * np.array([trail.angle_rad for trail in candidates]))
    is_truncated = np.array([trail.is_truncated for trail in candidates])
    is_alike = np.abs(np.angle(phasors[:, None] / phasors)) < 2.0 * MAX_ANGLE_DIFFERENCE_RAD
    log_ratio = np.log(lengths / lengths[:, None])
    is_alike &= (log_ratio < math.log(MAX_LENGTH_RATIO)) & (is_truncated | (log_ratio > -math.log(MAX_LENGTH_RATIO)))
    is_in_group = is_alike[np.argmax(is_alike.sum(axis=1))]
    n = int(is_in_group.sum())
    members = [trail for trail, is_member in zip(candidates, is_in_group, strict=True) if is_member]
    width_px = median(np.array([trail.minor_px for trail in members]))

    # An untrailed star is as wide as a trail. Cosmic rays and hot pixels are narrower, and no evidence against trails.
    min_star_px = min(POINT_WIDTH_RANGE[0] * width_px, MAX_HIT_WIDTH_PX)
    sources = [footprint for footprint in footprints if footprint.minor_px >= min_star_px]
    if n < max(MIN_TRAILS, MIN_FRACTION * len(sources)):
        return Trails(fraction=0.0)

    # Nor are other sources that are at least as long, which are overlapping trails or galaxies.
    shortest_trail_px = min(trail.major_px for trail in members)
    n_counted = n + sum(source.major_px < shortest_trail_px for source in sources)
    complete_lengths = lengths[is_in_group & ~is_truncated]
    length_px = median(complete_lengths) if len(complete_lengths) else float(lengths[is_in_group].max())
    angle_rad = 0.5 * float(np.angle(phasors[is_in_group].sum())) % math.pi

    centres = np.array([complex(trail.x, trail.y) for trail in members if not trail.is_truncated])
    if len(centres) and _are_abreast(centres, angle_rad, length_px, extent_px=math.inf):
        return Trails(fraction=0.0)
    return Trails(n=n, fraction=n / n_counted, length_px=length_px, width_px=width_px, angle_rad=angle_rad)
