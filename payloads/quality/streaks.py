"""Find the streaks of aircraft, satellites and meteors: long, straight, narrow and evenly bright lines.

A Hough transform proposes lines, and the profiles along and across each line decide. Chains of stars and diffraction
spikes are not even, galaxies and nebulae are not narrow, and bleed trails and bad columns follow the columns.

A *cell* is one pixel of the binned `CoarseImage`, and positions in it are complex numbers, column + 1j * row. The *height*
of a line is its brightness above its surroundings.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

import cv2
import numpy as np
from numpy.typing import NDArray

from payloads.quality.overview import CoarseImage
from payloads.quantiles import median, medians

LINE_SIGMA = 2.5
"""Threshold for the cells of a line, in units of their noise."""
MIN_CONTRAST = 0.01
"""Minimum height of a streak as a fraction of the sky, if it is as long as the detector; a shorter one needs more in
proportion. Fringes and the structure of a flat field are weaker."""
MIN_LENGTH_FRACTION, MIN_LENGTH_PX = 0.25, 150
"""Minimum length as a fraction of the detector's shorter side, and in pixels."""
MAX_AXIS_SLOPE = 0.04
"""Maximum slope of a line that follows the detector's axes, like bleed trails, bad columns and amplifier edges."""
ROW_CONTRAST, ROW_SIGMA = 0.5, 10.0
"""Minimum height of a streak along the rows, as a fraction of the sky and in units of the noise."""
MIN_FRAGMENT_LENGTH, MIN_FRAGMENT_ASPECT = 0.15, 6.0
"""Minimum length of a streak's fragment relative to the shortest streak, and minimum ratio of its length² to its area."""
MAX_LINES = 24
"""Maximum number of proposed lines that are tested."""
MAX_SAMPLES = 30_000
"""Maximum number of points along a line; OpenCV cannot interpolate at many more."""
N_SEGMENTS = 12
"""Number of segments of a line whose heights are compared."""
SEGMENT_HEIGHT_RANGE = (0.45, 2.2)
"""Range of a segment's height relative to the median. One segment may be below it, and two above because of stars."""
HALF_WIDTHS = (3, 6, 12)
"""Distances from a line [cells] at which its light must have ended; the smallest one that fits is used."""
MIN_ASPECT = 10.0
"""Minimum length of a streak relative to that distance."""
MAX_SIDE_LIGHT = 0.25
"""Maximum light at that distance above the light at twice the distance, relative to the height."""
MAX_STEP = 0.5
"""Maximum difference between the two sides of a line relative to its height. With more, it is an edge and not a line."""
SPIKE_STAR_RATIO, SPIKE_FADING = 30.0, 1.4
"""A line is a diffraction spike if it points at a star that is `SPIKE_STAR_RATIO` times brighter than the line, and its near
third is `SPIKE_FADING` times brighter than its far third."""
MAX_NEAR_AXIS_SLOPE = 0.15
"""Slope against an axis up to which the search for streaks may have discarded a short line."""
SHOULDER_RANGE = (0.05, 0.8)
"""Range of heights, relative to its ridge, that a line of starlight has on both sides. Bad columns end abruptly."""
MIN_KNOT_RATIO, KNOT_CELLS = 2.0, 25
"""Height of a line on a nebula relative to the mean amplitude of the knots, and the side of the square that gives this."""


class Line(NamedTuple):
    """A straight line from ``start`` to ``start + span``, whose light ends at ``half_width`` on each side."""

    start: complex
    span: complex
    half_width: float

    def is_near(self, point: complex) -> bool:
        """Return whether a point lies on the line or on its continuation."""
        return abs(((point - self.start) * abs(self.span) / self.span).imag) < 2 * self.half_width


@dataclass(frozen=True)
class Streaks:
    """The streaks of an image.

    Attributes
    ----------
    pixel_mask
        A binned map of the pixels that they cover; a single cell if there is no streak.
    lines
        The streaks, longest first, in pixels of the detector.
    """

    pixel_mask: NDArray[np.bool_] = field(default_factory=lambda: np.zeros((1, 1), dtype=bool))
    lines: tuple[Line, ...] = ()

    @property
    def n(self) -> int:
        """The number of streaks."""
        return len(self.lines)


def _sample(plane: NDArray[np.float32], points: NDArray[np.complexfloating]) -> NDArray[np.float32]:
    columns, rows = points.real.astype(np.float32), points.imag.astype(np.float32)
    return np.asarray(cv2.remap(plane, columns, rows, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE), np.float32)


def _propose_lines(is_bright: NDArray[np.uint8], min_length: float) -> list[tuple[complex, complex]]:
    """Return the ends of straight runs of bright cells, longest first."""
    n_groups, labels = cv2.connectedComponents(is_bright)
    cells = np.flatnonzero(is_bright.view(np.bool_))
    group = np.asarray(labels).ravel()[cells]
    rows, columns = np.divmod(cells, is_bright.shape[1])
    n, *sums = (np.bincount(group, values, n_groups) for values in (None, rows, columns, rows**2 + columns**2))
    n = np.maximum(n, 1)
    length_squared = 12.0 * (sums[2] / n - (sums[0] / n) ** 2 - (sums[1] / n) ** 2)
    # Leaving out the stars saves most of the Hough transform's time. Noise may have broken a faint streak into fragments.
    is_fragment = (length_squared > (MIN_FRAGMENT_LENGTH * min_length) ** 2) & (
        length_squared > MIN_FRAGMENT_ASPECT * n
    )
    is_fragment |= length_squared > min_length**2  # a streak that crosses a cluster or a halo
    if np.sqrt(length_squared[is_fragment]).sum() < 0.5 * min_length:
        return []
    fragment_mask = np.zeros_like(is_bright)
    fragment_mask.ravel()[cells[is_fragment[group]]] = 1
    max_gap = 0.15 * min_length
    lines = cv2.HoughLinesP(
        fragment_mask, 1, np.pi / 360, round(min_length / 2), minLineLength=min_length, maxLineGap=max_gap
    )
    endpoints = [] if lines is None else np.asarray(lines).reshape(-1, 4).tolist()
    return sorted(
        ((complex(x0, y0), complex(x1, y1)) for x0, y0, x1, y1 in endpoints), key=lambda line: -abs(line[1] - line[0])
    )


def _measure_ridge(overview: CoarseImage, start: complex, end: complex) -> tuple[int, NDArray[np.float32]] | None:
    """Return the half width of a narrow, even line and the height of each of its segments; None for anything else."""
    length = abs(end - start)
    contrast = MIN_CONTRAST * max(1.0, min(overview.pixels.shape) / length)
    max_offset = 2 * HALF_WIDTHS[-1]
    along = np.linspace(start, end, N_SEGMENTS * math.ceil(length / N_SEGMENTS))
    cross_sections = _sample(
        overview.pixels, along + 1j * (end - start) / length * np.arange(-max_offset, max_offset + 1)[:, None]
    )
    profiles = medians(cross_sections.reshape(len(cross_sections), N_SEGMENTS, -1))
    for half_width in (half_width for half_width in HALF_WIDTHS if length > MIN_ASPECT * half_width):
        core = slice(max_offset - half_width // 2, max_offset + half_width // 2 + 1)
        side_level = np.maximum(profiles[max_offset - half_width], profiles[max_offset + half_width])
        heights = profiles[core].max(axis=0) - side_level
        height = median(heights)
        outer_level = np.maximum(profiles[max_offset - 2 * half_width], profiles[max_offset + 2 * half_width])
        # The maximum over a wider core is raised more by noise.
        if height < max((1.5 + 0.25 * half_width) * overview.noise, contrast * overview.level):
            continue
        step = abs(median(profiles[max_offset - half_width] - profiles[max_offset + half_width]))
        is_narrow = median(side_level - outer_level) < MAX_SIDE_LIGHT * height and step < MAX_STEP * height
        is_even = (
            np.count_nonzero(heights < SEGMENT_HEIGHT_RANGE[0] * height) <= 1
            and np.count_nonzero(heights > SEGMENT_HEIGHT_RANGE[1] * height) <= 2
        )
        is_unbroken = (
            np.mean(
                cross_sections[core].max(axis=0) - np.repeat(side_level, len(along) // N_SEGMENTS)
                > SEGMENT_HEIGHT_RANGE[0] * height
            )
            > 0.85
        )
        if is_narrow and is_even and is_unbroken:
            return half_width, heights
    return None


def _is_artefact(
    overview: CoarseImage, start: complex, end: complex, half_width: int, heights: NDArray[np.float32]
) -> bool:
    """Return whether a line is a bad row or column, a bias ramp, an edge, or a bright star's spike or bleed trail."""
    span, height = end - start, median(heights)
    # A line that is found within a wide band can cross it diagonally.
    if abs(span.real) <= MAX_AXIS_SLOPE * abs(span.imag) + half_width // 2:
        return True
    follows_rows = abs(span.imag) <= MAX_AXIS_SLOPE * abs(span.real) + half_width
    is_weak = height < max(ROW_CONTRAST * overview.level, ROW_SIGMA * overview.noise)
    if follows_rows and (is_weak or half_width > HALF_WIDTHS[0] or overview.is_saturated_along(start, end)):
        return True

    # Without its background, the bright side of an edge, such as a horizon, is a ridge.
    sides = start + span / 2 + 1j * span / abs(span) * np.array([[-half_width, half_width]])
    if np.ptp(_sample(overview.background, sides)) > height:
        return True

    fractions = np.linspace(-1.0, 2.0, min(3 * math.ceil(abs(span)), MAX_SAMPLES))
    line_profile = _sample(overview.pixels, (start + span * fractions)[None, :])[0]
    if line_profile.max() < SPIKE_STAR_RATIO * height:
        return False
    distances = np.abs((np.arange(N_SEGMENTS) + 0.5) / N_SEGMENTS - fractions[np.argmax(line_profile)])
    near, _, far = np.split(heights[np.argsort(distances)], 3)
    return median(near) > SPIKE_FADING * median(far)


def _has_soft_edges(image: NDArray[np.float32], line: Line) -> bool:
    """Return whether the optics have drawn a line that nearly follows an axis, rather than the detector."""
    across = 1j if abs(line.span.real) > abs(line.span.imag) else 1.0
    reach = math.ceil(2 * line.half_width)
    n_soft = 0
    for fraction in (np.arange(N_SEGMENTS) + 0.5) / N_SEGMENTS:
        # Whole pixels are sampled, because interpolation would soften any edge.
        centre = np.round(line.start + fraction * line.span)
        points = centre + across * (np.arange(-reach, reach + 1)[:, None] + 1j * np.arange(-16, 17))
        profile = medians(_sample(image, points))
        profile -= median(profile)

        ridge = int(np.argmax(profile))
        low, high = np.multiply(SHOULDER_RANGE, profile[ridge])
        low = max(low, 2.0 * median(np.abs(profile)))
        shoulders = [side[np.argmax(side < high)] for side in (profile[ridge:], profile[ridge::-1])]
        n_soft += min(shoulders) > low
    return 2 * n_soft > N_SEGMENTS


def _mark_bright(overview: CoarseImage, narrow_features: NDArray[np.float32]) -> NDArray[np.bool_]:
    """Return the cells that may be on a line. The features have a median of zero."""
    is_bright = narrow_features > max(LINE_SIGMA * overview.noise, MIN_CONTRAST * overview.level)
    if overview.has_knots:  # They would fill the Hough transform with lines, which takes longer than all else.
        is_bright &= narrow_features > MIN_KNOT_RATIO * cv2.blur(np.abs(narrow_features), (KNOT_CELLS, KNOT_CELLS))
    return is_bright


def _find_min_length(overview: CoarseImage) -> float:
    return max(MIN_LENGTH_FRACTION * int(min(overview.pixels.shape)), MIN_LENGTH_PX / overview.cell_px)


def find_lines_along_axes(overview: CoarseImage, image: NDArray[np.float32], *, known: Sequence[Line]) -> list[Line]:
    """Return the known lines, and the lines of starlight along rows or columns, which `find_streaks` discards.

    Most cameras are aligned with the sky, so this is the direction in which stars trail when the mount stops.
    """
    narrow_features = overview.pixels - overview.diffuse
    is_bright = _mark_bright(overview, narrow_features - np.float32(median(narrow_features[::4, ::4].ravel())))

    lines = list(known)
    px = overview.cell_px
    for start, end in _propose_lines(is_bright.view(np.uint8), _find_min_length(overview))[: 2 * MAX_LINES]:
        span = end - start
        follows_axis = min(abs(span.real), abs(span.imag)) <= MAX_NEAR_AXIS_SLOPE * abs(span)
        is_known = any(line.is_near(px * start) and line.is_near(px * end) for line in lines)
        if is_known or not follows_axis or overview.is_saturated_along(start, end):
            continue

        ridge = _measure_ridge(overview, start, end)
        if ridge is None:
            continue
        line = Line(px * start, px * span, px * ridge[0])
        if _has_soft_edges(image, line):
            lines.append(line)
    return lines


def find_streaks(
    overview: CoarseImage | None, image: NDArray[np.float32], *, trail_angle_rad: float | None = None
) -> Streaks:
    """Find the streaks of an image.

    Parameters
    ----------
    overview
        The binned image; None if it has no sky.
    image
        Its pixels. A line along their rows is a streak only if it has the soft edges that the optics draw.
    trail_angle_rad
        Direction of the stars' trails, if they are trailed. Lines in that direction are not streaks.
    """
    if overview is None:
        return Streaks()
    narrow_features = overview.pixels - overview.diffuse
    # Subtract the column medians in each half of the detector. This removes bad columns and amplifier edges, which
    # would slow the search. It also removes the bias of the diffuse light, whose minimum filter follows noise dips.
    for half_image in np.array_split(narrow_features, min(2, len(narrow_features))):
        half_image -= medians(half_image[::4].T)
    is_bright = _mark_bright(overview, narrow_features)
    min_length = _find_min_length(overview)
    lines = [
        (start, end)
        for start, end in _propose_lines(is_bright.view(np.uint8), min_length)
        if abs((end - start).real) > MAX_AXIS_SLOPE * abs((end - start).imag)
        and (trail_angle_rad is None or abs(math.sin(float(np.angle(end - start)) - trail_angle_rad)) > 0.1)
    ]
    streaks: list[Line] = []
    px = overview.cell_px
    streak_mask = np.zeros(is_bright.shape, dtype=np.uint8)
    for start, end in lines[:MAX_LINES]:
        ridge = _measure_ridge(overview, start, end)
        if ridge is None or _is_artefact(overview, start, end, *ridge):
            continue
        follows_rows = abs((end - start).imag) <= MAX_AXIS_SLOPE * abs((end - start).real) + ridge[0]
        if follows_rows and not _has_soft_edges(image, Line(px * start, px * (end - start), px * ridge[0])):
            continue
        cv2.line(
            streak_mask, (round(start.real), round(start.imag)), (round(end.real), round(end.imag)), (1,), 2 * ridge[0]
        )
        if not any(streak.is_near(start) and streak.is_near(end) for streak in streaks):
            streaks.append(Line(start, end - start, ridge[0]))
    scaled = tuple(Line(px * start, px * span, px * half_width) for start, span, half_width in streaks)
    return Streaks(is_bright & (streak_mask > 0), scaled) if streaks else Streaks()
