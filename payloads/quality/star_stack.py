"""Stack the brightest stars. The stack keeps what they have in common, and loses neighbours, galaxies and streaks.

Each star is cut out twice: finely for its nearest surroundings, and coarsely for long, faint tails. A *cell* is one pixel
of a cutout. Positions are complex numbers, column + 1j * row, in pixels of the image.
"""

import math
from collections.abc import Iterator, Sequence
from typing import NamedTuple

import cv2
import numpy as np
from numpy.typing import NDArray

from payloads.isr.sorting import average_ranks
from payloads.mask import SAT, SUSPECT
from payloads.quality.binning import average_blocks
from payloads.quality.cores import replace_non_finite
from payloads.quality.sky import SkyBackground, Sources, sky_level_at
from payloads.quantiles import medians

Cells = NDArray[np.float32]

MIN_STARS, MAX_STARS = 3, 9
"""Numbers of stars in a stack."""
CANDIDATES_PER_STAR = 4.4
"""Number of brightest unsaturated sources among which the stars are chosen, for each that is wanted."""
MIN_RELATIVE_HEIGHT, BRIGHT_PEAK_SIGMA = 0.5, 100.0
"""A further star must reach this fraction of the third highest peak, or this multiple of the noise. Fainter ones would
only add noise to a quartile."""
MAX_GLOW = 0.04
"""Maximum level around a star, relative to its height. The stars in a cluster's core share its clumps, like second images."""
NEAR_FWHM = 6.0
"""Half side of the fine cutouts [FWHM]. Closer peaks are often parts of one source."""
FAR_CELL_FWHM, FAR_HALF_CELLS = 1.5, 48
"""Side of a cell of the coarse cutouts [FWHM], and their half side."""

_SMOOTHING = np.array([0.25, 0.5, 0.25], dtype=np.float32)


class StarCutouts(NamedTuple):
    """Square cutouts of the same stars, brightest first, each with a height of 1.

    Each is added to its own point reflection, which makes it independent of which of a star's two images is the peak.
    """

    positions: list[complex]
    near: list[Cells]
    far: list[Cells]
    near_cell_px: float
    far_cell_px: float


def _measure_peaks(
    sky: SkyBackground, sources: Sources, mask: NDArray[np.int32] | None, *, fwhm_px: float, side: int
) -> Iterator[tuple[complex, float, bool]]:
    """Yield the peak of each source, its mean height in a square of ``side`` blocks, and whether it is saturated."""
    plane, block_px = sky.subtracted_image, sky.bin_factor
    for x, y, major_px in zip(sources.x.tolist(), sources.y.tolist(), sources.major_px.tolist(), strict=True):
        radius = math.ceil(min(major_px, 3.0 * NEAR_FWHM * fwhm_px) / block_px) + side // 2
        x0, y0 = max(int(x / block_px) - radius, 0), max(int(y / block_px) - radius, 0)
        surroundings = plane[y0 : y0 + 2 * radius + 1, x0 : x0 + 2 * radius + 1]
        if surroundings.size:
            _, height, _, (column, row) = cv2.minMaxLoc(
                cv2.blur(surroundings, (side, side)) if side > 1 else surroundings
            )
            peak = block_px * complex(x0 + column + 0.5, y0 + row + 0.5) - (0.5 + 0.5j)
            core = _around(peak, side * block_px)
            yield peak, height, mask is not None and bool(np.count_nonzero(mask[core] & (SAT | SUSPECT)))


def _find_peaks(
    sky: SkyBackground, sources: Sources, mask: NDArray[np.int32] | None, *, fwhm_px: float, n_max: int
) -> list[complex]:
    """Return the highest unsaturated peaks that are well apart and on a dark sky, highest first."""
    plane, block_px = sky.subtracted_image, sky.bin_factor
    side = 2 * round(0.25 * fwhm_px / block_px) + 1
    # A cluster of hot pixels or a cosmic ray is narrower than the stars, and would cut their light out of the stack.
    sources = sources.select(np.flatnonzero(sources.sigma_px > 0.3 * fwhm_px))

    heights: dict[complex, float] = {}
    saturated: list[complex] = []
    for peak, height, is_saturated in _measure_peaks(sky, sources, mask, fwhm_px=fwhm_px, side=side):
        surroundings = plane[_around(peak / block_px, NEAR_FWHM * fwhm_px / block_px)]
        if is_saturated:
            saturated.append(peak)
        elif 2 * np.count_nonzero(surroundings < MAX_GLOW * height) > surroundings.size:  # quicker than the median
            heights[peak] = height
        if len(heights) >= CANDIDATES_PER_STAR * n_max:
            break

    chosen = np.array(saturated, dtype=np.complex128)
    peaks: list[complex] = []
    for peak in sorted(heights, key=heights.__getitem__, reverse=True):
        third_height = heights[peaks[MIN_STARS - 1]] if len(peaks) >= MIN_STARS else 0.0
        min_height = min(MIN_RELATIVE_HEIGHT * third_height, BRIGHT_PEAK_SIGMA * sky.block_noise / side)
        if heights[peak] <= min_height or len(peaks) == n_max:
            break
        if (np.abs(chosen - peak) >= NEAR_FWHM * fwhm_px).all():
            chosen = np.append(chosen, peak)
            # In a corner, two quadrants of the folded cutout are empty, which would make a diagonal pattern.
            to_sides = [min(at, block_px * n - at) for at, n in zip((peak.imag, peak.real), plane.shape, strict=True)]
            if min(to_sides) > fwhm_px and max(to_sides) > NEAR_FWHM * fwhm_px:
                peaks.append(peak)
    return peaks


def _around(position: complex, radius: float) -> tuple[slice, slice]:
    rows = slice(max(round(position.imag - radius), 0), round(position.imag + radius) + 1)
    columns = slice(max(round(position.real - radius), 0), round(position.real + radius) + 1)
    return rows, columns


def _resample(plane: Cells, centre: complex, step: float, half_cells: int) -> Cells:
    """Return a square of points around a position, with zeros outside the plane."""
    matrix = np.array([[step, 0.0, centre.real - step * half_cells], [0.0, step, centre.imag - step * half_cells]])
    flags = cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP
    return np.asarray(cv2.warpAffine(plane, matrix, (2 * half_cells + 1,) * 2, flags=flags), dtype=np.float32)


def _fold(cutout: Cells) -> Cells:
    folded = cutout + np.asarray(cv2.flip(cutout, -1), dtype=np.float32)
    return folded / np.float32(max(float(folded[len(folded) // 2, len(folded) // 2]), 1e-30))


def _cut_near(image: Cells, level: float, peak: complex, fwhm_px: float, half_cells: int) -> tuple[complex, Cells]:
    """Return the exact position of a peak, and its fine cutout."""
    region = _around(peak, (NEAR_FWHM + 1.0) * fwhm_px)
    corner, step = complex(region[1].start, region[0].start), NEAR_FWHM * fwhm_px / half_cells
    pixels = replace_non_finite(image[region] - np.float32(level))
    window = np.asarray(cv2.GaussianBlur(pixels, (0, 0), 0.5 * step), np.float32)
    core = _resample(window, peak - corner, 0.1 * fwhm_px, 10)
    moments = cv2.moments(np.maximum(core - 0.5 * core.max(), 0.0))
    if moments["m00"] > 0.0:
        peak += 0.1 * fwhm_px * (complex(moments["m10"], moments["m01"]) / moments["m00"] - (10 + 10j))
    return peak, _fold(_resample(window, peak - corner, step, half_cells))


def cut_out_stars(
    image: Cells,
    mask: NDArray[np.int32] | None,
    sky: SkyBackground,
    sources: Sources,
    *,
    fwhm_px: float,
    n_max: int = MAX_STARS,
) -> StarCutouts | None:
    """Return the cutouts of the brightest unsaturated stars; None if there are too few.

    Parameters
    ----------
    image : ndarray of shape (height, width), float32
        The image on which ``sky`` was measured.
    fwhm_px
        Approximate width of the sources in their narrowest direction.
    """
    peaks = _find_peaks(sky, sources, mask, fwhm_px=fwhm_px, n_max=n_max)
    factor = math.ceil(FAR_CELL_FWHM * fwhm_px / sky.bin_factor - 0.25) or 1
    height, width = (side // factor for side in sky.subtracted_image.shape)
    if len(peaks) < MIN_STARS or min(height, width) < 2.0 * NEAR_FWHM:
        return None
    levels, half_cells = sky_level_at(sky, np.real(peaks), np.imag(peaks)), round(3 * NEAR_FWHM)
    positions, near = zip(
        *(_cut_near(image, level, peak, fwhm_px, half_cells) for peak, level in zip(peaks, levels, strict=True)),
        strict=True,
    )
    cell_px, row_step = factor * sky.bin_factor, max(height // 64, 1)
    centres = [(at + 0.5 + 0.5j) / cell_px - (0.5 + 0.5j) for at in positions]
    regions = (_around(centre, FAR_HALF_CELLS + 3) for centre in centres)  # smoothing and interpolation need a margin
    needed = [(columns.start, rows.start, columns.stop, rows.stop) for rows, columns in regions]
    needed += [(0, row, width, row + 1) for row in range(0, height, row_step)]
    binned = average_blocks(sky.subtracted_image, factor, needed=needed)
    binned -= medians(np.ascontiguousarray(binned[::row_step].T)).astype(np.float32)  # bad columns
    plane = np.asarray(cv2.sepFilter2D(binned, -1, _SMOOTHING, _SMOOTHING), np.float32)
    far = [_fold(_resample(plane, centre, 1.0, FAR_HALF_CELLS)) for centre in centres]
    return StarCutouts(list(positions), list(near), far, NEAR_FWHM * fwhm_px / half_cells, cell_px)


def stack(cutouts: Sequence[Cells]) -> Cells:
    """Return the lower quartile of folded cutouts, which is the light that three quarters of them have."""
    n_rows, rank = len(cutouts[0]) // 2 + 1, (len(cutouts) - 1) // 4
    halves = np.array([cutout[:n_rows] for cutout in cutouts], np.float32).reshape(1, len(cutouts), -1)
    half = average_ranks(halves, rank, rank + 1)[0].reshape(n_rows, -1)
    return np.concatenate((half, half[-2::-1, ::-1]))
