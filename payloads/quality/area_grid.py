"""The 4 x 4 grid of equal regions (*areas*) into which each CCD is divided, numbered row by row from the lower left.

It imports only NumPy, because the grading of exposures also uses it, in processes that do not load numba.
"""

import math

import numpy as np
from numpy.typing import NDArray

from payloads.quantiles import median_by_group

Array = NDArray[np.float64]

AREAS_PER_SIDE = 4
"""Areas along each side of a CCD."""
N_AREAS = AREAS_PER_SIDE**2
MIN_SCENERY_FRACTION = 1 / 3
"""Fraction of the field in diffuse light from which the edges of clouds, trees or spectra can pass for a few stars."""
MIN_STARS_PER_AREA = 3
"""Minimum number of stars for the flux or FWHM of an area."""
MIN_DETECTABLE_SNR = 30.0
"""Minimum expected signal-to-noise ratio at which a reference star must be detected."""
MIN_CORE_FRACTION = 5.0 / MIN_DETECTABLE_SNR
"""Minimum core flux, as a fraction of the expected one, that noise cannot produce."""
DETECTION_THRESHOLD_RANGE, DETECTION_THRESHOLD_SIGMA = (0.55, 0.8), 6.0
"""Threshold of the core flux, relative to the surrounding stars, below which a star counts as partly detected.

The threshold is `DETECTION_THRESHOLD_SIGMA` standard deviations below 1, clipped to this range. The scatter comes
from noise, colours and catalogue errors.
"""
MATCH_RADIUS_ARCSEC = 2.0
"""Maximum distance of a detected star from its expected position, unless the PSF is wider."""
BLEND_RADIUS_FWHM = 3.0
"""Distance, in FWHM, within which a star may be blended with a brighter one."""
EDGE_MARGIN_PX = 10
"""Distance from a CCD's edge within which no star is expected."""

_ROW, _COLUMN = np.divmod(np.arange(N_AREAS), AREAS_PER_SIDE)
ARE_AREAS_ADJACENT = (np.abs(_ROW[:, None] - _ROW) <= 1) & (np.abs(_COLUMN[:, None] - _COLUMN) <= 1)
"""Whether two areas touch, or are the same; of shape (N_AREAS, N_AREAS)."""


def find_area(
    x_px: Array, y_px: Array, shape: tuple[int, int] | tuple[Array, Array], *, edge_px: float = 0.0
) -> NDArray[np.intp]:
    """Return the area index of each position on an image; -1 outside it, or within ``edge_px`` of its edge.

    Examples
    --------
    >>> find_area(np.array([0.0, 99.0, 120.0]), np.array([0.0, 99.0, 0.0]), (100, 100)).tolist()
    [0, 15, -1]
    """
    x, y = np.asarray(x_px) + 0.5, np.asarray(y_px) + 0.5
    inside = (x >= edge_px) & (x < shape[1] - edge_px) & (y >= edge_px) & (y < shape[0] - edge_px)
    area = np.floor(y * AREAS_PER_SIDE / shape[0]) * AREAS_PER_SIDE + np.floor(x * AREAS_PER_SIDE / shape[1])
    return np.where(inside, area, -1).astype(np.intp)


def median_by_area(values: Array, area: NDArray[np.integer], n_detectors: int = 1) -> Array:
    """Return the median of the stars in each area. The areas of several detectors are numbered consecutively.

    An area with too few stars also uses those of its neighbours. The result is NaN if these are still too few.

    Examples
    --------
    >>> median_by_area(np.array([1.0, 2.0, 3.0]), np.array([0, 0, 0]))[[0, 1, 2]].tolist()
    [2.0, 2.0, nan]
    """
    is_valid = np.isfinite(values) & (area >= 0)
    values, area, n_areas = values[is_valid], area[is_valid], n_detectors * N_AREAS
    detector, own_area = np.divmod(area, N_AREAS)
    has_too_few = (np.bincount(area, minlength=n_areas) < MIN_STARS_PER_AREA).reshape(-1, N_AREAS)
    is_used = ARE_AREAS_ADJACENT[own_area] & has_too_few[detector]
    is_used[np.arange(len(area)), own_area] = True
    star, using_area = np.nonzero(is_used)
    return median_by_group(values[star], N_AREAS * detector[star] + using_area, n_areas, min_size=MIN_STARS_PER_AREA)


def is_isolated(positions: Array, *, width: float) -> NDArray[np.bool_]:
    """Return which stars have no brighter neighbour to blend with.

    ``positions`` has shape (n, 2), brightest first. ``width`` is the FWHM of the PSF, in the same unit.
    """
    return np.asarray(
        ~np.tril(squared_distances(positions, positions) <= (BLEND_RADIUS_FWHM * width) ** 2, k=-1).any(axis=1)
    )


def squared_distances(positions: Array, other_positions: Array) -> Array:
    """Return the squared distances, of shape (n, m), between positions of shapes (n, 2) and (m, 2)."""
    return (positions[:, :1] - other_positions[:, 0]) ** 2 + (positions[:, 1:] - other_positions[:, 1]) ** 2


def count_expected_stars(
    area: NDArray[np.intp], *, light: Array, core: Array, n_detectors: int = 1
) -> dict[str, list[float | None]]:
    """Count the expected and detected stars in each area of a CCD, and return these columns of results.

    The columns are ``light`` and ``core`` (median flux ratios), ``n_expected``, ``n_found`` and ``n_smeared``. A star is
    *smeared* if its flux has spread out of its core; it counts as partly detected.

    Parameters
    ----------
    area : ndarray of shape (n,)
        Area of each star that must be visible, by a catalogue or an earlier exposure.
    light, core : ndarray of shape (n,)
        The total flux and the core flux of each star, as ratios to the expected flux; 0 for a missing star. Stars
        whose ``core`` is NaN are ignored.
    n_detectors
        Number of CCDs, whose areas are then numbered and returned consecutively.
    """
    is_expected = np.isfinite(core)
    area, light, core = area[is_expected], light[is_expected], core[is_expected]
    is_visible = core > MIN_CORE_FRACTION
    median_core = median_by_area(core[is_visible], area[is_visible], n_detectors)
    relative_core = is_visible * core / np.fmin(median_core, 1.0)[area]
    detector, n_areas = area // N_AREAS, n_detectors * N_AREAS
    scatter = 1.48 * median_by_group(np.abs(relative_core - 1.0), detector, n_detectors)[detector]
    detection_weight = np.where(
        relative_core > np.clip(1.0 - DETECTION_THRESHOLD_SIGMA * scatter, *DETECTION_THRESHOLD_RANGE),
        1.0,
        relative_core**2,
    )
    is_smeared = is_visible & (detection_weight < 1.0) & ~(DETECTION_THRESHOLD_RANGE[1] * light < core)
    return {
        "n_smeared": to_column(np.bincount(area[is_smeared], minlength=n_areas)),
        "light": to_column(median_by_area(light, area, n_detectors)),
        "core": to_column(median_core),
        "n_expected": to_column(np.bincount(area, minlength=n_areas)),
        "n_found": to_column(np.bincount(area, detection_weight, minlength=n_areas), 1),
    }


def to_column(values: NDArray[np.number], digits: int = 3) -> list[float | None]:
    """Return numbers as they are stored: rounded, and None for NaN."""
    return [value if math.isfinite(value) else None for value in values.astype(np.float64).round(digits).tolist()]
