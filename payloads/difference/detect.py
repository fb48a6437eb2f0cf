"""Find and measure sources in a difference image."""

import math
from dataclasses import dataclass

import numpy as np
import sep
from numpy.typing import NDArray

from payloads.gaussian import SIGMA_TO_FWHM
from rapid.base.runtime.numbers import clamp

SEP_PIXEL_STACK_SIZE = 2_000_000
"""Size of sep's buffer for pixels above threshold, used only if the default of 300000 overflows. Every call allocates
the buffer, which takes 40 ms at this size.
"""
MAX_DIPOLE_SEPARATION_FWHM = 1.5
"""Two sources of opposite sign closer than this many FWHM are the lobes of one badly subtracted source."""
MIN_DIPOLE_FLUX_RATIO = 0.25
"""Minimum flux of a dipole's weaker lobe, as a fraction of the stronger one's."""


@dataclass(frozen=True)
class DifferenceSources:
    """Sources in a difference image; arrays of shape (n,), most significant first.

    Attributes
    ----------
    x, y
        Peak position of a parabola through the highest pixels [px of the difference].
    height
        Signed height of the peak above zero [unit of the difference].
    error
        Noise at that position, in the same unit.
    snr
        Height divided by error; may be negative.
    size_ratio
        Width relative to that of a star; NaN if it cannot be measured.
    e1, e2
        Ellipticity components from the Gaussian-weighted moments, without correction for the weight.
    is_dipole
        Whether a source of the other sign is next to it.
    """

    x: NDArray[np.float64]
    y: NDArray[np.float64]
    height: NDArray[np.float64]
    error: NDArray[np.float64]
    snr: NDArray[np.float64]
    size_ratio: NDArray[np.float64]
    e1: NDArray[np.float64]
    e2: NDArray[np.float64]
    is_dipole: NDArray[np.bool_]

    def __len__(self) -> int:
        return len(self.x)


def interpolate_peak(image: NDArray[np.float32], x: int, y: int) -> tuple[float, float, float]:
    """Return position and height of the peak of a parabola through a pixel and its neighbours along both axes.

    Examples
    --------
    >>> interpolate_peak(np.array([[0, 1, 0], [1, 2, 1], [0, 1, 0]], np.float32), 1, 1)
    (1.0, 1.0, 2.0)
    """
    height, width = image.shape
    if not (0 < x < width - 1 and 0 < y < height - 1):
        return float(x), float(y), float(image[clamp(y, 0, height - 1), clamp(x, 0, width - 1)])
    central_value = float(image[y, x])
    shifts, height_correction = [], 0.0
    for low, high in (
        (float(image[y, x - 1]), float(image[y, x + 1])),
        (float(image[y - 1, x]), float(image[y + 1, x])),
    ):
        curvature = low + high - 2.0 * central_value
        slope = 0.5 * (high - low)
        shift = -slope / curvature if curvature != 0 else 0.0
        shift = clamp(shift, -0.5, 0.5)
        shifts.append(shift)
        height_correction += slope * shift + 0.5 * curvature * shift * shift
    return x + shifts[0], y + shifts[1], central_value + height_correction


def _weighted_moments(
    image: NDArray[np.float32], x: float, y: float, sigma_px: float, *, sign: float
) -> tuple[float, float, float]:
    """Return the width in units of ``sigma_px``, e1 and e2, from Gaussian-weighted moments; NaN if undefined."""
    half = math.ceil(3.0 * sigma_px)
    cx, cy = round(x), round(y)
    if cx < half or cy < half or cx >= image.shape[1] - half or cy >= image.shape[0] - half:
        return math.nan, math.nan, math.nan
    stamp = image[cy - half : cy + half + 1, cx - half : cx + half + 1].astype(np.float64) * sign
    dy, dx = np.mgrid[-half : half + 1, -half : half + 1].astype(np.float64)
    dx, dy = dx - (x - cx), dy - (y - cy)
    weighted = stamp * np.exp(-0.5 * (dx * dx + dy * dy) / sigma_px**2)
    total = float(weighted.sum())
    if total <= 0:
        return math.nan, math.nan, math.nan
    ixx, iyy, ixy = (float((weighted * term).sum()) / total for term in (dx * dx, dy * dy, dx * dy))
    mean = 0.5 * (ixx + iyy)
    # For a Gaussian, the weight halves the square of the width: 1/m = 1/s^2 + 1/w^2.
    inverse = 1.0 / mean - 1.0 / sigma_px**2 if mean > 0 else 0.0
    if inverse <= 0:
        return math.nan, math.nan, math.nan
    return math.sqrt(1.0 / inverse) / sigma_px, (ixx - iyy) / (2 * mean), ixy / mean


def detect_difference_sources(
    difference: NDArray[np.float32],
    noise: NDArray[np.float32],
    unusable: NDArray[np.bool_],
    *,
    threshold_sigma: float,
    sigma_px: float,
    n_max: int,
) -> tuple[DifferenceSources, bool]:
    """Find significant sources in a difference that is already smoothed.

    Parameters
    ----------
    difference, noise : ndarray of shape (height, width), float32
        The noise is per pixel and includes systematic errors.
    unusable : ndarray of the same shape, bool
        Pixels that are not searched.
    threshold_sigma
        Detection threshold for a single pixel, in units of the noise. No minimum area is needed after the smoothing.
    sigma_px
        Gaussian sigma of a star in the difference.
    n_max
        Maximum number of sources to return. The most significant ones are kept.

    Returns
    -------
    sources, is_complete
        The flag is False if some sources were omitted.
    """
    significance = np.where(unusable, np.float32(0), difference / noise)
    rows: list[tuple[float, ...]] = []
    is_complete = True
    for sign in (1.0, -1.0):
        plane = significance if sign > 0 else -significance
        objects, was_complete = _extract(np.ascontiguousarray(plane), threshold_sigma)
        is_complete &= was_complete
        order = np.argsort(-objects["peak"], kind="stable")
        is_complete &= len(order) <= n_max
        for source in objects[order[:n_max]]:
            px, py = int(source["xpeak"]), int(source["ypeak"])
            positive_cutout = difference[max(py - 1, 0) : py + 2, max(px - 1, 0) : px + 2] * np.float32(sign)
            peak_x, peak_y, peak = interpolate_peak(positive_cutout, px - max(px - 1, 0), py - max(py - 1, 0))
            peak_noise = float(noise[py, px])
            rows.append((peak_x + max(px - 1, 0), peak_y + max(py - 1, 0), sign * peak, peak_noise, peak / peak_noise))
    table = np.array(rows, np.float64).reshape(-1, 5)
    table = table[np.argsort(-table[:, 4], kind="stable")][:n_max]
    shapes = np.array(
        [_weighted_moments(difference, x, y, sigma_px, sign=math.copysign(1.0, h)) for x, y, h, _, _ in table]
    ).reshape(-1, 3)
    x, y, height, error, snr = table.T
    return DifferenceSources(
        x,
        y,
        height,
        error,
        snr,
        shapes[:, 0],
        shapes[:, 1],
        shapes[:, 2],
        _flag_dipoles(x, y, height, SIGMA_TO_FWHM * sigma_px),
    ), is_complete


def _extract(plane: NDArray[np.float32], threshold: float) -> tuple[NDArray[np.void], bool]:
    """Return sep's detections and whether they are complete.

    If sep's buffers overflow, detection is repeated with ten times the threshold, and the list is incomplete.
    """
    options = {"err": None, "minarea": 1, "filter_kernel": None, "deblend_nthresh": 16, "clean": False}
    try:
        return sep.extract(plane, threshold, **options), True
    except Exception as error:
        # sep raises a bare Exception for buffer overflows, which cannot be distinguished otherwise.
        if "full" not in str(error) and "overflow" not in str(error):
            raise
        default_size = sep.get_extract_pixstack()
        sep.set_extract_pixstack(SEP_PIXEL_STACK_SIZE)
        try:
            return sep.extract(plane, 10 * threshold, **{**options, "deblend_cont": 1.0}), False
        finally:
            sep.set_extract_pixstack(default_size)


def _flag_dipoles(
    x: NDArray[np.float64], y: NDArray[np.float64], height: NDArray[np.float64], fwhm_px: float
) -> NDArray[np.bool_]:
    """Flag the sources that have a neighbour of opposite sign and similar flux."""
    near = np.hypot(x[:, None] - x, y[:, None] - y) <= MAX_DIPOLE_SEPARATION_FWHM * fwhm_px
    is_opposite = np.sign(height)[:, None] * np.sign(height) < 0
    amplitude = np.abs(height)
    is_similar = np.minimum(amplitude[:, None], amplitude) >= MIN_DIPOLE_FLUX_RATIO * np.maximum(
        amplitude[:, None], amplitude
    )
    return np.asarray((near & is_opposite & is_similar).any(axis=1))
