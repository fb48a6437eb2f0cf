"""Measure the inner and outer edge of a donut, sector by sector."""

import math
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from payloads.gaussian import MAD_TO_SIGMA
from payloads.kernel import kernel
from payloads.quantiles import median, medians

N_SECTORS = 36
"""Number of angular sectors. Sectors of 10 degrees resolve the ring's ellipticity and still have enough signal."""
N_ITERATIONS, MIN_SHIFT_PX = 4, 0.1
"""Maximum number of recentrings, and the shift below which they end. The first moves the centre by pixels."""
MIN_CLEAN_EDGE_SIGMA = 3.0
"""Half the brightness of a ring, in units of a bin's noise, above which noise makes no false edges."""
MIN_SECTORS = 18
"""With fewer than half of the sectors, centre, radius and ellipticity cannot be separated."""

_ANGLES = (np.arange(N_SECTORS) + 0.5) / N_SECTORS * 2.0 * math.pi - math.pi
_EDGE_TERMS = np.column_stack([np.ones(N_SECTORS), *(wave(n * _ANGLES) for n in (1, 2) for wave in (np.cos, np.sin))])


@dataclass(frozen=True)
class Annulus:
    """A measured ring.

    Attributes
    ----------
    x, y
        Centre of the outer edge in the stamp [px].
    outer_radius_px, outer_radius_error_px
        Radius at which the light falls to half the ring's brightness, mean over position angle; and its standard error.
    inner_radius_px
        Radius of the central hole, defined in the same way; None if no hole is visible.
    e1, e2
        Distortion (a^2-b^2)/(a^2+b^2) of the outer edge, along the pixel axes and at 45 degrees.
    n_sectors
        Number of good sectors, of 36.
    """

    x: float
    y: float
    outer_radius_px: float
    outer_radius_error_px: float
    inner_radius_px: float | None
    e1: float
    e2: float
    n_sectors: int


@kernel(allocates=False)
def _sum_sectors(
    stamp: NDArray[np.float64], x: float, y: float, total: NDArray[np.float64], count: NDArray[np.float64]
) -> None:
    """Add the pixels of each sector and ring of 1 px to ``total``, and their numbers to ``count``."""
    n_sectors, n_radii = total.shape
    sector, start_x, start_y, end_x, end_y = 0, 0.0, 0.0, 0.0, 0.0
    for row in range(stamp.shape[0]):
        for column in range(stamp.shape[1]):
            value = stamp[row, column]
            dx, dy = column - x, row - y
            ring = int(math.sqrt(dx * dx + dy * dy))
            if ring < n_radii and math.isfinite(value):
                # The angle is expensive, and most pixels lie between the same borders as the previous one.
                if not start_x * dy - start_y * dx > 0.0 > end_x * dy - end_y * dx:
                    sector = int((math.atan2(dy, dx) + math.pi) / (2.0 * math.pi) * n_sectors) % n_sectors
                    start, end = 2.0 * math.pi * sector / n_sectors, 2.0 * math.pi * (sector + 1) / n_sectors
                    start_x, start_y, end_x, end_y = -math.cos(start), -math.sin(start), -math.cos(end), -math.sin(end)
                total[sector, ring] += value
                count[sector, ring] += 1.0


def _sector_profiles(
    stamp: NDArray[np.float64], x: float, y: float, n_radii: int
) -> tuple[NDArray[np.float64], NDArray[np.float64]]:
    """Return mean value and pixel count, of shape (N_SECTORS, n_radii), radii in steps of 1 px.

    Rings without a pixel are interpolated. A sector without any pixel is NaN.
    """
    total, count = np.zeros((2, N_SECTORS, n_radii))
    _sum_sectors(stamp, x, y, total, count)
    # The sectors are interpolated in one line, so each is first extended to both of its ends.
    has_pixels, sectors = count > 0, np.arange(N_SECTORS)
    mean = np.divide(total, count, out=np.full_like(total, np.nan), where=has_pixels)
    mean[:, 0] = mean[sectors, has_pixels.argmax(axis=1)]
    mean[:, -1] = mean[sectors, -1 - has_pixels[:, ::-1].argmax(axis=1)]
    has_pixels[:, [0, -1]] = True
    mean[~has_pixels] = np.interp(np.flatnonzero(~has_pixels), np.flatnonzero(has_pixels), mean[has_pixels])
    return mean, count


def _find_crossings(
    profiles: NDArray[np.float64], levels: NDArray[np.float64], starts: NDArray[np.intp], *, is_noisy: bool
) -> NDArray[np.float64]:
    """Return the radius [px] at which each profile falls below its level, from its start on; NaN if it never does.

    Noise gives a faint ring several crossings, of which the first lies too far inside. The one that best divides the bright
    bins from the dark ones is then taken. In a bright ring, the later crossings belong to a neighbour.
    """
    values, next_values, levels = profiles[:, :-1], profiles[:, 1:], levels[:, None]
    is_crossing = (next_values < levels) & (levels <= values) & (np.arange(values.shape[1]) >= starts[:, None])
    sectors = np.flatnonzero(is_crossing.any(axis=1))
    k = is_crossing[sectors].argmax(axis=1)
    if is_noisy:
        balance = np.cumsum(np.minimum(values - levels, levels), axis=1)
        k = np.where(is_crossing, balance, -np.inf)[sectors].argmax(axis=1)
    radii = np.full(len(profiles), np.nan)
    # Bin k has radii k to k+1, so its value belongs to the middle.
    radii[sectors] = k + 0.5 + (values - levels)[sectors, k] / (values - next_values)[sectors, k]
    return radii


def _smooth(profiles: NDArray[np.float64]) -> NDArray[np.float64]:
    smooth = 0.5 * profiles
    smooth[:, 1:] += 0.25 * profiles[:, :-1]
    smooth[:, :-1] += 0.25 * profiles[:, 1:]
    return smooth


def _fit_edge(radius: NDArray[np.float64]) -> tuple[NDArray[np.float64], float, NDArray[np.bool_]] | None:
    """Fit r(t) = R + dx cos(t) + dy sin(t) + c cos(2t) + s sin(2t) to an edge, clipping sectors beyond 4 robust sigmas."""
    keep = np.isfinite(radius)
    if np.count_nonzero(keep) < MIN_SECTORS:
        return None
    # Start from the median, so that a neighbour's ring in some sectors does not bias the first fit.
    typical = median(radius[keep])
    keep &= np.abs(radius - typical) < 0.3 * typical
    coefficients = np.zeros(5)
    rms = 0.0
    for _ in range(4):
        if np.count_nonzero(keep) < MIN_SECTORS:
            return None
        coefficients, *_ = np.linalg.lstsq(_EDGE_TERMS[keep], radius[keep], rcond=None)
        residual = radius - _EDGE_TERMS @ coefficients
        rms = max(MAD_TO_SIGMA * median(np.abs(residual[keep])), 0.02)
        inliers = np.abs(residual) < 4.0 * rms
        if (inliers == keep).all():
            break
        keep = inliers
    return coefficients, rms, keep


def measure_annulus(
    stamp: NDArray[np.float64],
    x: float,
    y: float,
    radius_px: float,
    *,
    noise: float,
    min_edge_snr: float = 3.0,
) -> Annulus | None:
    """Measure the edges of a ring.

    Parameters
    ----------
    stamp : ndarray of shape (height, width), float64
        Background subtracted; NaN marks a pixel to ignore. Must be larger than the ring.
    x, y, radius_px
        First guess of centre and outer radius, good to a quarter of the radius [px].
    noise
        Noise of a pixel of empty sky, in the unit of the stamp.
    min_edge_snr
        Sectors with a lower S/N of the ring are left out.

    Returns
    -------
    annulus
        None if too few sectors have an edge.

    Notes
    -----
    In each sector, the edge is where the mean profile falls through half of the ring's own brightness. Blurring by
    the atmosphere (1.2 arcsec) moves that point by 0.1 px in a ring 1.5 mm out of focus, and by 0.3 px at 0.5 mm.
    Vignetting and uneven illumination of the pupil do not move it. Centre, radius and ellipticity come from a linear
    fit to the 36 radii, with repeated recentring.
    """
    n_radii = math.ceil(1.5 * radius_px) + 2
    for _ in range(N_ITERATIONS):
        mean, count = _sector_profiles(stamp, x, y, n_radii)
        low, high = int(0.68 * radius_px), max(int(0.92 * radius_px), int(0.68 * radius_px) + 1)
        ring_level = medians(mean[:, low:high])
        n_ring_pixels = count[:, low:high].sum(axis=1)
        is_detected = (ring_level > 0.0) & (
            (n_ring_pixels == 0) | (ring_level * np.sqrt(n_ring_pixels) >= min_edge_snr * noise)
        )
        peak_radii = low + np.argmax(mean[:, low:high], axis=1)
        profiles, levels = _smooth(mean), np.where(is_detected, 0.5 * ring_level, np.nan)
        bin_noise = noise / math.sqrt(2.0 * math.pi * radius_px / N_SECTORS)
        is_noisy = 0.5 * median(np.nan_to_num(ring_level)) < MIN_CLEAN_EDGE_SIGMA * bin_noise
        fit = _fit_edge(_find_crossings(profiles, levels, peak_radii, is_noisy=is_noisy))
        if fit is None:
            return None
        coefficients, rms, keep = fit
        x, y, radius_px = x + coefficients[1], y + coefficients[2], float(coefficients[0])
        if not 2.0 < radius_px < n_radii or not (0 <= x < stamp.shape[1] and 0 <= y < stamp.shape[0]):
            return None
        if math.hypot(coefficients[1], coefficients[2]) < MIN_SHIFT_PX:
            break
    inner_edge_radii = n_radii - _find_crossings(profiles[:, ::-1], levels, n_radii - 1 - peak_radii, is_noisy=is_noisy)
    n_good = int(np.count_nonzero(keep))
    inner_radii = inner_edge_radii[np.isfinite(inner_edge_radii) & (inner_edge_radii > 1.5)]
    return Annulus(
        x=float(x),
        y=float(y),
        outer_radius_px=radius_px,
        outer_radius_error_px=rms / math.sqrt(n_good),
        inner_radius_px=median(inner_radii) if len(inner_radii) >= MIN_SECTORS else None,
        e1=2.0 * float(coefficients[3]) / radius_px,
        e2=2.0 * float(coefficients[4]) / radius_px,
        n_sectors=n_good,
    )
