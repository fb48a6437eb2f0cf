"""Trace the footprints of the brightest sources, without assuming that they look like stars.

Detection splits a donut, a trail or a very wide star into fragments, and the sizes that it measures depend on the
brightness. A footprint is the connected region above a fixed fraction of a source's peak, so it covers the entire source
and has the same size for bright and faint stars.
Footprints give the size of the stamps, and `payloads.quality.rings` and `payloads.quality.trails` classify them.
"""

import math
from collections.abc import Iterator
from dataclasses import dataclass, replace

import cv2
import numpy as np
from numpy.typing import NDArray

from payloads.indices import round_to_index
from payloads.mask import BAD, NO_DATA, SAT, SUSPECT
from payloads.quality.saturation import select_unsaturated
from payloads.quality.sky import SkyBackground, Sources, sky_level_at
from payloads.quality.spikes import repair_spikes
from payloads.quantiles import median

MAX_TRACED_SOURCES = 100
"""Maximum number of sources that are traced."""
ISOPHOTE_FRACTION = 0.08
"""Isophote of a footprint as a fraction of the peak. The faint side of a lopsided donut is above it."""
MIN_LEVEL_SIGMA = 2.5
"""Minimum isophote in units of the noise, so that noise does not join sources."""
MIN_PEAK_SIGMA = 7.0
"""Minimum peak of a footprint in units of the noise, after smoothing."""
SMOOTH_BELOW_SIGMA = 60.0
"""A source with a lower peak than this, in units of the noise, is smoothed in proportion to its size."""
MIN_SLOPE_SIGMA = 0.2
"""Change of the background across a window, in units of the noise, below which it moves no isophote."""
MIN_CONTRAST = 0.03
"""Minimum peak relative to the local level. The structure of a flat field is weaker."""
MIN_HALF_PX, MAX_HALF_CELLS = 10, 96
"""Minimum half side of the window (cutout) around a source [px], and the half side above which the window is binned."""
MAX_MASKED_FRACTION = 0.2
"""Maximum fraction of bad pixels in a footprint."""
MAX_TOTAL_WINDOW_AREA, SMALL_HALF_PX = 3.0, 48
"""Maximum total area of all windows, in units of the image's area or of a megapixel, whichever is larger. Once that
budget is used up, only windows with a half side of at most `SMALL_HALF_PX` are traced."""
TRUNCATION_FACTOR = 0.88
"""Width of a Gaussian within the isophote, relative to its true width."""


@dataclass(frozen=True)
class Footprint:
    """One source, traced in a window around it.

    Attributes
    ----------
    x, y
        Centroid in the image [px].
    major_px, minor_px, angle_rad
        Standard deviations of the light along its axes, corrected for the isophote as for a Gaussian, and the angle of
        the major axis from +x towards +y.
    pixels : ndarray of shape (rows, columns), float32
        The window without its background, binned by ``bin_factor``. Its binned pixels are called *cells*.
    is_inside : ndarray of the same shape, bool
        The cells of the footprint.
    centre
        Centroid in the window: column and row [cells].
    peak, noise
        Maximum of ``pixels`` in the footprint, and the noise of a cell.
    is_truncated
        Whether the footprint is truncated by the edge of the image.
    """

    x: float
    y: float
    major_px: float
    minor_px: float
    angle_rad: float
    pixels: NDArray[np.float32]
    is_inside: NDArray[np.bool_]
    centre: tuple[float, float]
    bin_factor: int
    peak: float
    noise: float
    is_truncated: bool
    is_saturated: bool

    @property
    def axis_ratio(self) -> float:
        """Length relative to width."""
        return self.major_px / self.minor_px

    @property
    def sigma_px(self) -> float:
        """Geometric mean of the widths along both axes."""
        return math.sqrt(self.major_px * self.minor_px)

    @property
    def flux(self) -> float:
        """Flux within the isophote, in the unit of the image."""
        return float(self.pixels[self.is_inside].sum()) * self.bin_factor**2

    def contains(self, x: NDArray[np.float64], y: NDArray[np.float64]) -> NDArray[np.bool_]:
        """Return which positions of the image lie in the footprint, or in the ellipse that includes its hole."""
        rows = round_to_index((y - self.y) / self.bin_factor + self.centre[1])
        columns = round_to_index((x - self.x) / self.bin_factor + self.centre[0])
        is_near = (rows >= 0) & (rows < self.is_inside.shape[0]) & (columns >= 0) & (columns < self.is_inside.shape[1])
        is_near[is_near] = self.is_inside[rows[is_near], columns[is_near]]
        return np.asarray(is_near | (np.hypot(x - self.x, y - self.y) < self.minor_px))


@dataclass(frozen=True)
class _Window:
    """A binned cutout of the image without its background.

    ``x0`` and ``y0`` give its first pixel. ``is_at_edge`` says which of its `_borders` lie on the image's edge.
    """

    pixels: NDArray[np.float32]
    x0: int
    y0: int
    bin_factor: int
    level: float
    noise: float
    mask_bits: NDArray[np.int32] | None
    is_at_edge: tuple[bool, ...]


def _borders(plane: NDArray[np.generic]) -> tuple[NDArray[np.generic], ...]:
    return plane[0], plane[-1], plane[:, 0], plane[:, -1]


class _Tracer:
    """Traces the sources of one image, within a budget for the number of pixels examined."""

    def __init__(self, image: NDArray[np.float32], mask: NDArray[np.int32] | None, sky: SkyBackground) -> None:
        self._image, self._mask, self._sky = image, mask, sky
        self._level, self._noise = sky.level or 0.0, sky.noise or 0.0
        self._remaining_px = MAX_TOTAL_WINDOW_AREA * max(image.size, 1024**2)

    def _cut_window(self, x: float, y: float, half_side_px: int) -> _Window | None:
        height, width = self._image.shape
        bin_factor = math.ceil(half_side_px / MAX_HALF_CELLS)
        x0, y0 = max(round(x) - half_side_px, 0), max(round(y) - half_side_px, 0)
        x1, y1 = min(round(x) + half_side_px + 1, width), min(round(y) + half_side_px + 1, height)
        columns, rows = (x1 - x0) // bin_factor, (y1 - y0) // bin_factor
        if min(columns, rows) < 5:
            return None
        region = slice(y0, y0 + rows * bin_factor), slice(x0, x0 + columns * bin_factor)
        raw_pixels, mask_bits = self._image[region], None if self._mask is None else self._mask[region]
        self._remaining_px -= raw_pixels.size
        if not np.isfinite(raw_pixels).all():
            raw_pixels = np.where(np.isfinite(raw_pixels), raw_pixels, np.float32(self._level))
        raw_pixels = self._remove_slope(raw_pixels, x0, y0)
        level = median(np.concatenate(_borders(raw_pixels)))
        pixels = repair_spikes(raw_pixels, mask_bits, level=level, noise=self._noise) - np.float32(level)
        if bin_factor > 1:
            pixels = np.asarray(cv2.resize(pixels, (columns, rows), interpolation=cv2.INTER_AREA), dtype=np.float32)
            mask_bits = None if mask_bits is None else mask_bits[::bin_factor, ::bin_factor]
        return _Window(
            pixels,
            x0,
            y0,
            bin_factor,
            level,
            self._noise / bin_factor,
            mask_bits,
            (y0 == 0, y1 == height, x0 == 0, x1 == width),
        )

    def _remove_slope(self, pixels: NDArray[np.float32], x0: int, y0: int) -> NDArray[np.float32]:
        """Return a window without the slope of the sky's map. Only its corners are read, which the source has not raised."""
        height, width = pixels.shape
        x, y = x0 + (width - 1.0) * np.array([0, 1, 0, 1]), y0 + (height - 1.0) * np.array([0, 0, 1, 1])
        lower_left, lower_right, upper_left, upper_right = sky_level_at(self._sky, x, y).tolist()
        across = (lower_right - lower_left + upper_right - upper_left) / 2
        up = (upper_left - lower_left + upper_right - lower_right) / 2
        if abs(across) + abs(up) < MIN_SLOPE_SIGMA * self._noise:
            return pixels
        ramp = across * np.linspace(-0.5, 0.5, width) + up * np.linspace(-0.5, 0.5, height)[:, None]
        return np.asarray(pixels - ramp.astype(np.float32), dtype=np.float32)

    def trace(self, x: float, y: float, search_radius_px: float) -> Footprint | None:
        """Return the footprint of the source within ``search_radius_px`` of a position.

        The result is None if the source is too faint, is largely masked, or fits in no window within the budget.
        """
        half_side_px = max(MIN_HALF_PX, math.ceil(2.5 * search_radius_px))
        while (self._remaining_px > 0 or half_side_px <= SMALL_HALF_PX) and (
            window := self._cut_window(x, y, half_side_px)
        ) is not None:
            column, row = (x - window.x0) / window.bin_factor, (y - window.y0) / window.bin_factor
            search_radius = search_radius_px / window.bin_factor + 1.0
            search_region = tuple(
                slice(max(round(position - search_radius), 0), round(position + search_radius) + 1)
                for position in (row, column)
            )
            if window.pixels[search_region].max() < SMOOTH_BELOW_SIGMA * window.noise:
                smoothing_sigma = max(0.6, half_side_px / window.bin_factor / 24.0)
                smooth = np.asarray(cv2.GaussianBlur(window.pixels, (0, 0), smoothing_sigma), dtype=np.float32)
                window = replace(
                    window, pixels=smooth, noise=window.noise / (2.0 * math.sqrt(math.pi) * smoothing_sigma)
                )
            _, peak, _, (peak_x, peak_y) = cv2.minMaxLoc(window.pixels[search_region])
            if peak <= max(MIN_PEAK_SIGMA * window.noise, MIN_CONTRAST * window.level):
                return None
            is_bright = window.pixels > max(ISOPHOTE_FRACTION * peak, MIN_LEVEL_SIGMA * window.noise)
            labels = cv2.connectedComponents(is_bright.view(np.uint8))[1]
            is_inside = labels == labels[search_region][peak_y, peak_x]
            touches_border = [bool(border.any()) for border in _borders(is_inside)]
            footprint = _measure_footprint(window, is_inside, is_truncated=any(touches_border))
            exceeds_window = any(
                touch and not is_edge for touch, is_edge in zip(touches_border, window.is_at_edge, strict=True)
            )
            # The background is measured on the window's border, which must therefore be well outside the source.
            if not exceeds_window and (3.0 * footprint.minor_px < half_side_px or all(window.is_at_edge)):
                is_masked = window.mask_bits is not None and (
                    np.count_nonzero(window.mask_bits[is_inside] & (BAD | NO_DATA))
                    > MAX_MASKED_FRACTION * is_inside.sum()
                )
                return None if is_masked else footprint
            half_side_px *= 2
        return None


def _measure_footprint(window: _Window, is_inside: NDArray[np.bool_], *, is_truncated: bool) -> Footprint:
    pixels = window.pixels * is_inside
    moments, bin_factor = cv2.moments(pixels), window.bin_factor
    column, row, xx, yy, xy = (moments[name] / moments["m00"] for name in ("m10", "m01", "mu20", "mu02", "mu11"))
    mean, difference = 0.5 * (xx + yy), math.hypot(0.5 * (xx - yy), xy)
    return Footprint(
        x=window.x0 + (column + 0.5) * bin_factor - 0.5,
        y=window.y0 + (row + 0.5) * bin_factor - 0.5,
        major_px=bin_factor * math.sqrt(max(mean + difference, 1.0 / 12.0)) / TRUNCATION_FACTOR,
        minor_px=bin_factor * math.sqrt(max(mean - difference, 1.0 / 12.0)) / TRUNCATION_FACTOR,
        angle_rad=0.5 * math.atan2(2.0 * xy, xx - yy) % math.pi,
        pixels=window.pixels,
        is_inside=is_inside,
        centre=(column, row),
        bin_factor=bin_factor,
        peak=float(pixels.max()),
        noise=window.noise,
        is_truncated=is_truncated,
        is_saturated=window.mask_bits is not None and bool((window.mask_bits[is_inside] & (SAT | SUSPECT)).any()),
    )


def trace_footprints(
    image: NDArray[np.float32], mask: NDArray[np.int32] | None, sky: SkyBackground, sources: Sources
) -> Iterator[Footprint]:
    """Yield the footprints of unsaturated sources, brightest first. Fragments of one source give one footprint."""
    tracer = _Tracer(image, mask, sky)
    sources = select_unsaturated(sources, mask, MAX_TRACED_SOURCES)
    x, y = sources.x, sources.y
    is_done = np.zeros(len(x), dtype=bool)
    centres: list[tuple[float, float]] = []
    for index in range(len(x)):
        if is_done[index]:
            continue
        footprint = tracer.trace(float(x[index]), float(y[index]), 1.5 * float(sources.major_px[index]))
        if footprint is None:
            continue
        is_done |= footprint.contains(x, y)
        # The footprint of a faint source can spread over a bright neighbour that has already been traced.
        is_repeated = bool(centres) and bool(footprint.contains(*np.transpose(centres)).any())
        if not (is_repeated or footprint.is_saturated):
            centres.append((footprint.x, footprint.y))
            yield footprint
