"""Track one star through the stamps of a guider, which are the small images that it reads out during an exposure."""

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from payloads.quantiles import robust_scatter

MAX_ITERATIONS = 60
MAX_CANDIDATES = 8
TOLERANCE_PX = 1e-4
"""The iteration stops when centroid and width change by less than this [px]."""
APERTURE_SIGMA = 3.0
"""Radius of the aperture in units of the star's sigma. It contains 99 percent of a Gaussian's flux."""


@dataclass(frozen=True)
class StarPosition:
    """The star in one stamp.

    Attributes
    ----------
    x_px, y_px
        Centroid; origin at the centre of the first pixel.
    sigma_px
        Width of the Gaussian weight that fits the star best.
    ellipticity
        ``(a² - b²) / (a² + b²)`` of its second moments.
    flux_adu
        Background-subtracted flux within three sigma.
    snr
        S/N of that flux, counting only the noise of the background.
    """

    x_px: float
    y_px: float
    sigma_px: float
    ellipticity: float
    flux_adu: float
    snr: float


def measure_background(stamp: NDArray[np.float32]) -> tuple[float, float]:
    """Return the level and scatter of a stamp's background [ADU], as the median and the scaled MAD."""
    level = float(np.median(stamp))
    return level, robust_scatter(stamp, level)


def subtract_column_bias(stamps: NDArray[np.float32]) -> NDArray[np.float32]:
    """Return stamps of shape (n, ny, nx) without the bias of each column, which is far higher in the first few.

    It is measured in the darker half of the rows, so that a star does not raise it.
    """
    mean = stamps.mean(axis=0)
    darker_rows = np.argsort(mean.sum(axis=1))[: max(len(mean) // 2, 1)]
    return np.asarray(stamps - np.median(mean[darker_rows], axis=0), dtype=np.float32)


def find_star(
    stamps: NDArray[np.float32], *, threshold_sigma: float = 5.0, blur_px: float = 1.5
) -> tuple[float, float] | None:
    """Return the position of the brightest star of a series that the edge does not cut; None if there is none.

    Parameters
    ----------
    stamps : ndarray of shape (n, ny, nx), float32, ADU
    threshold_sigma
        Minimum height of the star's smoothed peak in the mean stamp, in robust standard deviations.

    Notes
    -----
    The search uses the mean of the stamps, which also shows stars that are too faint in single ones. Cosmic rays are
    removed first, by taking the pixelwise minimum of consecutive stamps, and hot pixels by a median filter.
    """
    from scipy import ndimage  # imported late: every worker loads this module, but few process guiders

    without_cosmic_rays = stamps if len(stamps) < 3 else np.minimum(stamps[1:], stamps[:-1])
    mean = np.asarray(without_cosmic_rays.mean(axis=0), dtype=np.float32)
    blurred = ndimage.gaussian_filter(ndimage.median_filter(mean - float(np.median(mean)), 3, mode="mirror"), blur_px)
    level, scatter = measure_background(blurred)
    is_peak = (blurred == ndimage.maximum_filter(blurred, 5)) & (blurred > level + threshold_sigma * scatter)
    peaks = np.argwhere(is_peak)[np.argsort(-blurred[is_peak])][:MAX_CANDIDATES]

    some_stamps = [*stamps[:: max(len(stamps) // 4, 1)], mean]
    for y, x in peaks.tolist():
        if any(measure_star(stamp, (x, y)) for stamp in some_stamps):
            return float(x), float(y)
    return None


def measure_star(
    stamp: NDArray[np.float32],
    approximate_position: tuple[float, float],
    *,
    sigma_px: float = 2.0,
    reach_px: float = 12.0,
) -> StarPosition | None:
    """Measure the star in one stamp.

    Parameters
    ----------
    stamp : ndarray of shape (ny, nx), float32, ADU
        Not modified.
    approximate_position
        Approximate position, x and y [px].
    reach_px
        Maximum distance from that position.

    Returns
    -------
    star
        None if there is no star: the moments do not converge, move too far away, or the edge cuts it.

    Notes
    -----
    Uses adaptive Gaussian moments (Bernstein & Jarvis 2002, section 3) with a round weight. If the weight is as wide as
    a Gaussian star, the weighted variance and offset are half of the true ones, so each step doubles the measured values.
    """
    level, scatter = measure_background(stamp)
    signal = stamp.astype(np.float64) - level
    ys, xs = np.indices(stamp.shape, dtype=np.float64)
    x, y, variance = approximate_position[0], approximate_position[1], sigma_px**2
    max_variance = (min(stamp.shape) / 4.0) ** 2
    mxx = myy = mxy = 0.0
    for _ in range(MAX_ITERATIONS):
        dx, dy = xs - x, ys - y
        weighted = np.exp(-0.5 * (dx * dx + dy * dy) / variance) * signal
        total = float(weighted.sum())
        if total <= 0:
            return None
        step_x, step_y = 2.0 * float((weighted * dx).sum()) / total, 2.0 * float((weighted * dy).sum()) / total
        mxx = 2.0 * float((weighted * dx * dx).sum()) / total
        myy = 2.0 * float((weighted * dy * dy).sum()) / total
        mxy = 2.0 * float((weighted * dx * dy).sum()) / total
        new_variance = 0.5 * (mxx + myy)
        if not 0.25 < new_variance < max_variance:
            return None
        x, y = x + step_x, y + step_y
        change = abs(np.sqrt(new_variance) - np.sqrt(variance))
        variance = new_variance
        if np.hypot(x - approximate_position[0], y - approximate_position[1]) > reach_px:
            return None
        if max(abs(step_x), abs(step_y), change) < TOLERANCE_PX:
            break
    else:
        return None
    sigma = float(np.sqrt(variance))
    inside = (xs - x) ** 2 + (ys - y) ** 2 <= (APERTURE_SIGMA * sigma) ** 2
    flux = float(signal[inside].sum())
    noise = scatter * float(np.sqrt(inside.sum()))
    distance_to_edge = min(x, y, stamp.shape[1] - 1 - x, stamp.shape[0] - 1 - y)
    if flux <= 0 or distance_to_edge < (APERTURE_SIGMA - 1.0) * sigma:
        return None
    return StarPosition(
        x, y, sigma, float(np.hypot(mxx - myy, 2.0 * mxy) / (mxx + myy)), flux, flux / noise if noise > 0 else np.inf
    )


def fit_line(time_s: NDArray[np.float64], values: NDArray[np.float64]) -> tuple[float, NDArray[np.float64]]:
    """Return the slope of values in time, and the residuals from a straight line.

    Parameters
    ----------
    time_s, values : ndarray of shape (n,), float64
        At least two, at different times; otherwise the slope is 0.
    """
    centred = time_s - time_s.mean()
    spread = float((centred**2).sum())
    slope = float((centred * (values - values.mean())).sum() / spread) if spread > 0 else 0.0
    return slope, values - values.mean() - slope * centred
