"""Recognise the image of a spectrograph from its pixels, for headers that do not name one.

The trace of a star and the lines of an arc lamp or the sky are parallel, nearly follow an axis of the detector, and all
begin and end together: the image is the product of a spectrum and a profile along the slit. Trails of stars begin at
different places, and are evenly bright, like the streak of a satellite.
"""

import math

import cv2
import numpy as np
from numpy.typing import NDArray

from payloads.gaussian import MAD_TO_SIGMA
from payloads.quantiles import median

SIDE_CELLS, N_BANDS = 384, 24
"""Side to which the image is binned, and the number of bands across the lines in which they are measured."""
EDGE_FRACTION = 0.025
"""Width of the margin that is ignored, relative to the shorter side of the image."""
MAX_SLOPE = 0.15
"""Maximum slope of the lines against an axis of the detector."""
MAX_CURVE_CELLS = 2
"""Maximum distance of a curved line from a straight one."""
MIN_LINE_SIGMA, MIN_EXPLAINED = 10.0, 0.7
"""Minimum height of a line in units of a cell's noise, and the fraction of the fine structure that lines must explain."""
MIN_UNEVENNESS, MAX_TRAILS = 1.2, 4
"""Ratio of the bright to the faint parts of a line below which it is even, and the number of even lines that may be trails."""
MIN_ELONGATION = 4.0
"""Minimum length of the lines relative to their width. In a narrow window, a single star crosses many bands."""
MIN_KURTOSIS = 3.0
"""Minimum kurtosis of the profile across the lines. Lines are few and unequal; the bands of interference have 1.5."""


def _straighten(bands: NDArray[np.float32]) -> NDArray[np.float32]:
    """Return the bands, each shifted to agree with their mean. The image of a long slit is curved."""
    shifted = np.array([np.roll(bands, shift, axis=1) for shift in range(-MAX_CURVE_CELLS, MAX_CURVE_CELLS + 1)])
    return np.asarray(shifted[np.argmax(shifted @ bands.mean(axis=0), axis=0), np.arange(len(bands))])


def _has_spectral_lines(cells: NDArray[np.float32], *, aspect_ratio: float) -> bool:
    """Return whether an image consists of the lines of a spectrograph that run along its columns.

    The ``aspect_ratio`` is the height of a cell relative to its width.
    """
    detail = cells - cv2.GaussianBlur(cells, (0, 0), 6.0, borderType=cv2.BORDER_REPLICATE)
    noise = MAD_TO_SIGMA * median(np.abs(detail[4:] - detail[:-4]).ravel()) / math.sqrt(2.0)
    along, across = np.gradient(cv2.blur(detail, (3, 3)))
    slope = -float(np.sum(along * across) / max(np.sum(across**2), 1e-30))
    if abs(slope) > MAX_SLOPE:
        return False
    shear = np.array([[1.0, -slope, 0.5 * slope * len(cells)], [0.0, 1.0, 0.0]])
    bands = cv2.warpAffine(detail, shear, detail.shape[::-1]).reshape(N_BANDS, -1, SIDE_CELLS).mean(axis=1)
    bands = _straighten(bands)
    brightness, strengths, profiles = np.linalg.svd(bands, full_matrices=False)
    brightness, profile = np.abs(brightness[:, 0]), np.abs(profiles[0])
    height = strengths[0] * brightness.max() * profile.max()
    structure = np.sum(detail**2) - detail.size * noise**2
    if height <= MIN_LINE_SIGMA * noise or strengths[0] ** 2 * SIDE_CELLS / N_BANDS < MIN_EXPLAINED * structure:
        return False
    lit = brightness[brightness > 0.2 * brightness.max()][1:-1]
    if len(lit) < N_BANDS // 4 or len(profile) * np.sum(profile**4) < MIN_KURTOSIS:
        return False
    is_line = profiles[0] * np.sign(profiles[0, np.argmax(profile)]) > 0.2 * profile.max()
    n_lines = int(np.count_nonzero(is_line[1:] & ~is_line[:-1]))
    length_cells, width_cells = len(lit) * SIDE_CELLS / N_BANDS, np.count_nonzero(is_line) / max(n_lines, 1)
    if aspect_ratio * length_cells < MIN_ELONGATION * width_cells:
        return False
    if n_lines == 1 and aspect_ratio < 1.0 / MIN_ELONGATION:
        return False  # One line across a narrow window is a bad column. A single trace runs along the window.
    mean_profile = bands.mean(axis=0)
    if n_lines == 1 and -mean_profile.min() > mean_profile.max():
        return False  # One dark line is the slit in a slit viewer, or a wire.
    faint, bright = np.percentile(lit, (10, 90))
    # The lines of an arc end with the slit. Even lines that cross the whole detector are stars that have drifted through.
    is_arc = n_lines > MAX_TRAILS and len(lit) < N_BANDS - 2
    return bool(bright > MIN_UNEVENNESS * faint or is_arc)


def looks_like_spectrum(image: NDArray[np.float32]) -> bool:
    """Return whether an image shows a spectrum. Hot pixels and bad columns of up to two pixels are ignored."""
    if min(image.shape) < 2 * N_BANDS:
        return False
    step = max(min(image.shape) // (2 * SIDE_CELLS), 1)
    filtered = cv2.medianBlur(np.nan_to_num(image[::step, ::step]), 5)
    # The first and last rows and columns of a sensor often have a level of their own.
    margin = math.ceil(EDGE_FRACTION * min(filtered.shape))
    filtered = filtered[margin:-margin, margin:-margin]
    cells = np.asarray(cv2.resize(filtered, (SIDE_CELLS, SIDE_CELLS), interpolation=cv2.INTER_AREA), dtype=np.float32)
    aspect_ratio = filtered.shape[0] / filtered.shape[1]
    if _has_spectral_lines(cells, aspect_ratio=aspect_ratio):
        return True
    return _has_spectral_lines(np.ascontiguousarray(cells.T), aspect_ratio=1.0 / aspect_ratio)
