"""The equal areas into which each CCD is divided, row by row from the lower left. Needs only numpy, because verdicts use it too."""

import math

import numpy as np
from numpy.typing import NDArray

from payloads.quantiles import median

Array = NDArray[np.float64]

N_SIDE = 4
"""Areas along each side of a CCD."""
N_AREAS = N_SIDE**2
MIN_STARS = 3
"""Least number of stars for the light or width of an area."""
SURE_SNR = 30.0
"""Expected signal-to-noise ratio from which a known star must be found."""
LEAST_CORE = 5.0 / SURE_SNR
"""Light in a star's core, as a part of the expected, that noise cannot give."""
FOUND_CORE, N_SCATTERS = (0.55, 0.8), 6.0
"""Limit of that light, relative to the stars around, below which a star is found only in part: so many scatters below 1,
within these bounds. The scatter comes from noise, colours and errors of the catalogue."""
NEAR_ARCSEC = 2.0
"""Largest distance of a found star from its expected place, unless stars are wider."""
MERGING = 3.0
"""Distance, in widths, within which a star may not be found beside a brighter one."""
EDGE_PX = 10
"""Distance from a CCD's edge within which no star is expected."""

_ROW, _COLUMN = np.divmod(np.arange(N_AREAS), N_SIDE)
NEIGHBOURS = (np.abs(_ROW[:, None] - _ROW) <= 1) & (np.abs(_COLUMN[:, None] - _COLUMN) <= 1)
"""Whether two areas touch, or are the same; of shape (N_AREAS, N_AREAS)."""


def area_of(x_px: Array, y_px: Array, shape: tuple[int, int], *, edge_px: float = 0.0) -> NDArray[np.intp]:
    """Return the area of each place on an image; -1 outside, or within ``edge_px`` of its edge.

    Examples
    --------
    >>> area_of(np.array([0.0, 99.0, 120.0]), np.array([0.0, 99.0, 0.0]), (100, 100)).tolist()
    [0, 15, -1]
    """
    x, y = np.asarray(x_px) + 0.5, np.asarray(y_px) + 0.5
    inside = (x >= edge_px) & (x < shape[1] - edge_px) & (y >= edge_px) & (y < shape[0] - edge_px)
    area = np.floor(y * N_SIDE / shape[0]) * N_SIDE + np.floor(x * N_SIDE / shape[1])
    return np.where(inside, area, -1).astype(np.intp)


def median_by_area(values: Array, area: NDArray[np.integer]) -> Array:
    """Return the median of the stars in each area, with those of its neighbours if it has few; NaN if these are few too.

    Examples
    --------
    >>> median_by_area(np.array([1.0, 2.0, 3.0]), np.array([0, 0, 0]))[[0, 1, 2]].tolist()
    [2.0, 2.0, nan]
    """
    counts = np.isfinite(values) & (area >= 0)
    values, area = values[counts], area[counts]
    if len(values) < MIN_STARS:
        return np.full(N_AREAS, np.nan)
    every = np.arange(N_AREAS)
    is_own = every[:, None] == area
    is_used = np.where(is_own.sum(axis=1, keepdims=True) >= MIN_STARS, is_own, NEIGHBOURS[:, area])
    n, ordered = is_used.sum(axis=1), np.sort(np.where(is_used, values, np.nan), axis=1)
    return np.where(n >= MIN_STARS, (ordered[every, (n - 1) // 2] + ordered[every, n // 2]) / 2, np.nan)


def is_single(places: Array, *, width: float) -> NDArray[np.bool_]:
    """Return which stars have no brighter neighbour to merge with; ``places`` has shape (n, 2), brightest first."""
    return np.asarray(~np.tril(squared_distances(places, places) <= (MERGING * width) ** 2, k=-1).any(axis=1))


def squared_distances(places: Array, others: Array) -> Array:
    """Return the squared distances, of shape (n, m), between places of shapes (n, 2) and (m, 2)."""
    return np.asarray((places[:, :1] - others[:, 0]) ** 2 + (places[:, 1:] - others[:, 1]) ** 2)


def tally_known_stars(area: NDArray[np.intp], *, light: Array, core: Array) -> dict[str, list[float | None]]:
    """Return the columns ``light``, ``core``, ``n_expected``, ``n_found`` and ``n_smeared`` of a CCD's areas.

    A smeared star is found only in part, because its light has left its core.

    Parameters
    ----------
    area : ndarray of shape (n,)
        Area of each star that must be visible, by a catalogue or an earlier exposure.
    light, core : ndarray of shape (n,)
        All its light, and that in its core, relative to the CCD's usual star. NaN if not measured; the core of a missing
        star is 0.
    """
    is_expected = np.isfinite(core)
    area, light, core = area[is_expected], light[is_expected], core[is_expected]
    is_visible = core > LEAST_CORE
    usual = median_by_area(core[is_visible], area[is_visible])
    relative = is_visible * core / np.fmin(usual, 1.0)[area]
    scatter = 1.48 * median(np.abs(relative - 1.0)) if len(area) else 0.0
    found = np.where(relative > np.clip(1.0 - N_SCATTERS * scatter, *FOUND_CORE), 1.0, relative**2)
    is_smeared = is_visible & (found < 1.0) & ~(FOUND_CORE[1] * light < core)
    return {
        "n_smeared": to_column(np.bincount(area[is_smeared], minlength=N_AREAS)),
        "light": to_column(median_by_area(light, area)),
        "core": to_column(usual),
        "n_expected": to_column(np.bincount(area, minlength=N_AREAS)),
        "n_found": to_column(np.bincount(area, found, minlength=N_AREAS), 1),
    }


def to_column(values: NDArray[np.number], digits: int = 3) -> list[float | None]:
    """Return numbers as they are stored: rounded, and None for NaN."""
    return [value if math.isfinite(value) else None for value in np.round(values.astype(np.float64), digits).tolist()]
