"""Measure what does not belong into a master: light in a dark, and stars in a flat."""

from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from payloads.gaussian import MAD_TO_SIGMA
from payloads.indices import round_to_index
from payloads.quantiles import median
from payloads.scratch_arrays import empty_scratch_array

N_CELLS = 16
"""Number of cells along each axis of a dark, in which its level is measured."""

N_EDGE_CELLS = 2
"""Number of cells along the edge in which amplifiers glow and the bias settles."""

MAX_DARK_CURRENT_RATIO = 1.5
"""Ratio by which the dark current itself may differ between the upper and the lower quartile of a sensor's area."""

MIN_STAR_CONTRAST = 0.03
"""Minimum height of a star in a flat, as a fraction of the level. It leaves a hole of that depth in every image."""
MIN_STAR_SIGMA = 8.0
STAR_RING_RADII_PX = (12, 32)
"""Distances at which a star must have faded. The second one tells it from the centre of the shadow of a dust grain."""
MAX_STAR_CANDIDATES = 5000
N_BAND_ROWS = 512
"""Number of rows in which stars are searched at a time. The filters of a whole CCD would take 200 MB."""
MIN_RESPONSE = 0.3
"""Response below which a part of a flat is too dark to search for stars."""
MAX_ROW_VARIATION = 0.25
"""Variation along the rows, relative to that of the whole image, below which a pattern follows the rows."""


def measure_uneven_light(dark: NDArray[np.float32]) -> float:
    """Return how much more a dark's level varies across the sensor than dark current does, in the unit of the dark.

    The quartiles ignore the glow of an amplifier, which covers only a corner or an edge. Light reaches much further.

    Examples
    --------
    >>> x = np.arange(640, dtype=np.float32) * np.ones((480, 1), np.float32)
    >>> [round(measure_uneven_light(0.1 + 3 * np.exp(-x / scale_px)), 1) for scale_px in (200, 20)]
    [0.8, 0.0]
    """
    low, high = np.percentile(_measure_cells(dark), (25, 75))
    return max(0.0, float(high - low - (MAX_DARK_CURRENT_RATIO - 1.0) * max(low, 0.0)))


def measure_lit_patch(dark: NDArray[np.float32]) -> float:
    """Return the height of a patch of light within a dark, in its unit. The dark may include the bias.

    Smooth gradients of the bias and the dark current do not count, nor does a glow that is brightest at the edge, nor a
    level that whole rows share, which is from the readout.

    Examples
    --------
    >>> y, x = np.mgrid[:480, :640].astype(np.float32)
    >>> patch, glow = 30 * (np.hypot(x - 300, y - 200) < 100), 300 * np.exp(-np.hypot(x, y) / 100)
    >>> [measure_lit_patch(500 + 0.1 * x + light) > 20 for light in (patch, glow, 300 * (y < 380))]
    [True, False, False]
    """
    levels = _measure_cells(dark)
    if min(dark.shape) < 10 * N_CELLS or not np.isfinite(levels).all():  # Smaller cells show mostly noise.
        return 0.0

    y, x = np.mgrid[:N_CELLS, :N_CELLS].reshape(2, -1)
    terms = np.column_stack((np.ones_like(x), x, y, x * x, x * y, y * y))
    inner = np.s_[N_EDGE_CELLS:-N_EDGE_CELLS, N_EDGE_CELLS:-N_EDGE_CELLS]
    above_plane, above_quadric = (
        levels - (columns @ np.linalg.lstsq(columns, levels.ravel(), rcond=None)[0]).reshape(levels.shape)
        for columns in (terms[:, :3], terms)
    )
    is_in_whole_rows = np.ptp(above_quadric, axis=1).max() < MAX_ROW_VARIATION * np.ptp(above_quadric)
    if is_in_whole_rows or 2 * above_plane[inner].max() < above_plane.max():
        return 0.0
    return float(above_quadric[inner].max() - np.percentile(above_quadric[inner], 25))


def _measure_cells(dark: NDArray[np.float32]) -> NDArray[np.float64]:
    """Return the median level in each cell of a grid, which has fewer cells for a tiny image."""
    bands = np.array_split(dark[:: max(1, len(dark) // 256)], min(N_CELLS, len(dark)))
    n_columns = min(N_CELLS, dark.shape[1])
    return np.array([[median(cell.ravel()) for cell in np.array_split(band, n_columns, axis=1)] for band in bands])


def count_stars(flat: NDArray[np.float32], *, is_colour: bool) -> int:
    """Return the number of compact bright spots in a flat whose level is 1.

    A spot is a local maximum that is brighter than six of eight points on each of two rings around it. Two may be
    as bright, because the stars of twilight flats are often trailed. Single pixels and columns are filtered out, and so
    are the edges of the sensor and the bright rims of specks on it.
    """
    if is_colour:
        height, width = (side // 2 for side in flat.shape)
        flat = flat[: 2 * height, : 2 * width].reshape(height, 2, width, 2).mean(axis=(1, 3))
    smooth = cv2.medianBlur(np.ascontiguousarray(flat), 3, empty_scratch_array(flat.shape, np.float32))
    noise = MAD_TO_SIGMA * float(np.median(np.abs(smooth[::16, 4:] - smooth[::16, :-4]))) / np.sqrt(2.0)
    contrast = max(MIN_STAR_CONTRAST, MIN_STAR_SIGMA * noise)
    centres = np.concatenate([_find_peaks(smooth, top, contrast) for top in range(0, len(smooth), N_BAND_ROWS)])
    x, y = centres[:MAX_STAR_CANDIDATES].T

    angles = np.arange(8)[:, None] * np.pi / 4
    margin_px, (height, width) = STAR_RING_RADII_PX[0], smooth.shape
    is_star = (np.minimum(x, width - 1 - x) >= margin_px) & (np.minimum(y, height - 1 - y) >= margin_px)
    offsets = np.arange(-margin_px // 2, margin_px // 2 + 1)[:, None]
    core_y, core_x = (y + offsets).clip(0, height - 1), (x + offsets).clip(0, width - 1)
    darkest = smooth[core_y[:, None], core_x].min(axis=(0, 1))
    for radius_px in STAR_RING_RADII_PX:
        ring_y = round_to_index(y + radius_px * np.sin(angles)).clip(0, height - 1)
        ring_x = round_to_index(x + radius_px * np.cos(angles)).clip(0, width - 1)
        level = np.sort(smooth[ring_y, ring_x], axis=0)[-3]
        is_star &= (smooth[y, x] > level + contrast) & (darkest > level - contrast) & (level > MIN_RESPONSE)
    return int(np.count_nonzero(is_star))


def _find_peaks(smooth: NDArray[Any], top: int, contrast: float) -> NDArray[np.intp]:
    """Return x and y of the local maxima in the `N_BAND_ROWS` rows from ``top`` on, of shape (n, 2)."""
    side_px = 2 * STAR_RING_RADII_PX[0] + 1
    first_row = max(top - 2 * side_px, 0)
    band = smooth[first_row : top + N_BAND_ROWS + 2 * side_px]

    excess = band - cv2.blur(band, (side_px, side_px))
    is_peak = (band == cv2.dilate(band, np.ones((side_px, side_px), np.uint8))) & (excess > contrast / 2)
    # The median filter gives a peak a flat top, of which one pixel is kept.
    tops = cv2.dilate(is_peak.astype(np.uint8), np.ones((3, 3), np.uint8))
    centroids = cv2.connectedComponentsWithStats(tops)[3][1:] + np.array([0, first_row])
    centres: NDArray[np.intp] = round_to_index(centroids)
    return np.compress((top <= centres[:, 1]) & (centres[:, 1] < top + N_BAND_ROWS), centres, axis=0)
