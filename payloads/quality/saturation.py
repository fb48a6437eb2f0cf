"""Keep saturated stars and their bleeds out of the measurements of shapes."""

import numpy as np
from numpy.typing import NDArray

from payloads.mask import MIN_BLEED_LEVEL, NOT_FOR_STATISTICS, SAT, SUSPECT
from payloads.quality.sky import Sources

BLEED_ROWS = 16
"""Number of rows along which the edge of a bleed must be straight and sharp. Only every such row is searched."""
MAX_OUTSIDE, PLATEAU_TOLERANCE = 1 / 3, 0.15
"""Maximum level beside that edge, and the variation within a bleed, relative to its level. Optics draw no such edge."""
MAX_BRIGHT_FRACTION = 0.05
"""Fraction of bright pixels above which they are the sky or a target, and a sharp edge is a defect."""
CORE_PX = np.arange(-2, 3)


def flag_bleeds(image: NDArray[np.float32], mask: NDArray[np.int32], saturation: float) -> float | None:
    """Find bleeds below the nominal saturation, and flag all pixels near their level as suspect.

    The full well of a CCD changes with its voltages, so the camera's definition may be too high.

    Returns
    -------
    level
        The level of the lowest bleeds, in the unit of the image and of ``saturation``; None if all are flagged already.
    """
    is_bright = image[:-BLEED_ROWS:BLEED_ROWS, 1:-1] > MIN_BLEED_LEVEL * saturation
    candidates = np.flatnonzero(is_bright)
    if not 0 < len(candidates) < MAX_BRIGHT_FRACTION * is_bright.size:
        return None

    bands, columns = np.divmod(candidates, is_bright.shape[1])
    rows = BLEED_ROWS * bands + np.arange(0, BLEED_ROWS + 1, BLEED_ROWS // 4)[:, None]
    left, edge, right = (image[rows, columns + shift] for shift in range(3))
    levels = edge[0]
    with np.errstate(invalid="ignore"):
        deviation = np.maximum(np.abs(edge - levels), np.abs(np.maximum(left, right) - levels))

    is_edge = (deviation < PLATEAU_TOLERANCE * levels) & (np.minimum(left, right) < MAX_OUTSIDE * levels)
    is_unflagged = mask[rows, columns + 1] & (NOT_FOR_STATISTICS | SUSPECT) == 0
    levels = levels[(is_edge & is_unflagged).all(axis=0)]
    if not len(levels):
        return None

    level = float(levels.min())
    mask.flat[np.flatnonzero(image > (1.0 - PLATEAU_TOLERANCE) * level)] |= SUSPECT
    return level


def is_saturated(mask: NDArray[np.int32], x: NDArray[np.float64], y: NDArray[np.float64]) -> NDArray[np.bool_]:
    """Return which positions are within two pixels of a saturated or suspect one."""
    rows = (np.rint(y).astype(np.intp)[:, None, None] + CORE_PX[:, None]).clip(0, mask.shape[0] - 1)
    columns = (np.rint(x).astype(np.intp)[:, None, None] + CORE_PX).clip(0, mask.shape[1] - 1)
    return np.asarray((mask[rows, columns] & (SAT | SUSPECT)).any(axis=(1, 2)))


def select_unsaturated(sources: Sources, mask: NDArray[np.int32] | None, n_max: int) -> Sources:
    """Return the brightest unsaturated sources. In the Milky Way, thousands of brighter ones can be saturated."""
    indices = np.arange(len(sources))
    if mask is None:
        return sources.select(indices[:n_max])

    selected = indices[:0]
    for start in range(0, len(sources), 2 * n_max):
        batch = indices[start : start + 2 * n_max]
        selected = np.append(selected, batch[~is_saturated(mask, sources.x[batch], sources.y[batch])])
        if len(selected) >= n_max:
            break
    return sources.select(selected[:n_max])
