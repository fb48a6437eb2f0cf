"""Recognise a donut that overlaps another star's donut.

Detection merges overlapping donuts into one source, and the wavefront fit mistakes the neighbour's light for coma: 10 % of
the flux at 100 px changes Z7 by 0.2 um, while chi-squared hardly grows. The neighbour is therefore searched for directly,
as light beside the ring that the ring's own wings do not explain.
"""

import math
from typing import TYPE_CHECKING

import numpy as np
from numpy.typing import NDArray

from payloads.focus.annulus import Annulus
from payloads.quantiles import median
from rapid.base.runtime.lazy_modules import lazy_module

if TYPE_CHECKING:
    import cv2
else:  # every worker loads this module, and few measure donuts
    cv2 = lazy_module("cv2")

MAX_NEIGHBOUR_FRACTION = 0.02
"""Maximum surface brightness of a neighbour, relative to the ring. The bias of coma grows in proportion to it."""

MIN_NEIGHBOUR_SIGMA = 6.0
"""Minimum significance of a neighbour. It allows for the many positions tried, and for the noise of the median filter."""

EDGE_FRACTION = 0.3
"""Fraction of the ring's brightness that defines its outline, which vignetting and aberrations deform."""

MAX_OUTLINE_RADII = 1.2
"""Maximum extent of the ring's own outline, in units of its radius. Bright pixels beyond it belong to a neighbour."""

MARGIN_RADII = 0.08
"""Width of the ignored zone around the outline, where the edge falls steeply, in units of the radius."""

SEARCH_RADII = 1.5
"""Radius of the searched area, which is about the stamp of the wavefront fit."""

BOX_RADII = (0.2, 0.5)
"""Sides of the averaging boxes. The small one finds the crescent of a close neighbour, the large one a faint neighbour."""


def is_blended(stamp: NDArray[np.float64], annulus: Annulus, *, noise: float) -> bool:
    """Return whether another source overlaps or touches a donut.

    Parameters
    ----------
    stamp : ndarray of shape (height, width), float64
        Background subtracted; NaN marks a pixel to ignore.
    annulus
        The donut, in the coordinates of the stamp.
    noise
        Noise of a pixel of empty sky, in the unit of the stamp.

    Notes
    -----
    A neighbour closer than about a quarter of the radius hides under the ring and is not found.
    """
    radius_px, is_good = annulus.outer_radius_px, np.isfinite(stamp)
    # The median removes cosmic rays and hot columns.
    image = cv2.medianBlur(np.where(is_good, stamp, 0.0).astype(np.float32), 5)
    grid_y, grid_x = np.ogrid[: stamp.shape[0], : stamp.shape[1]]
    dx, dy = (grid_x - annulus.x).astype(np.float32), (grid_y - annulus.y).astype(np.float32)
    squared_px = np.maximum(dx**2 + dy**2, 1e-6)
    radii = np.sqrt(squared_px) / radius_px
    ring_level = median(image[(radii > 0.68) & (radii < 0.92)])
    # An astigmatic donut is elliptical. Use elliptical radii, so that its long axis is not mistaken for a neighbour.
    elliptical_radii = radii / (1.0 + (0.5 * annulus.e1 * (dx**2 - dy**2) + annulus.e2 * dx * dy) / squared_px)
    is_in_donut = (elliptical_radii < 0.9) | (
        (image > EDGE_FRACTION * ring_level) & (elliptical_radii < MAX_OUTLINE_RADII)
    )
    distance_px = cv2.distanceTransform((~is_in_donut).astype(np.uint8), cv2.DIST_L2, 5)
    is_searched = is_good & (distance_px > max(MARGIN_RADII * radius_px, 3.0)) & (radii < SEARCH_RADII)
    if not is_searched.any():
        return False

    # The wings depend mainly on the distance from the outline. Coma makes them up to twice as bright on one side.
    distance_bins, values = (0.5 * distance_px[is_searched]).astype(np.int16), image[is_searched]
    groups = np.split(values[np.argsort(distance_bins, kind="stable")], np.cumsum(np.bincount(distance_bins))[:-1])
    wings = np.minimum.accumulate(
        [max(np.sort(group)[len(group) // 2], 0.0) if len(group) else np.inf for group in groups]
    )
    excess = np.zeros_like(image)
    excess[is_searched] = values - 2.0 * wings[distance_bins]

    for box_radii in BOX_RADII:
        side = max(math.ceil(box_radii * radius_px), 3)
        total, count = (
            cv2.boxFilter(plane, -1, (side, side), normalize=False, borderType=cv2.BORDER_CONSTANT)
            for plane in (excess, is_searched.astype(np.float32))
        )
        limit = np.maximum(MAX_NEIGHBOUR_FRACTION * ring_level * count, MIN_NEIGHBOUR_SIGMA * noise * np.sqrt(count))
        if ((count >= 0.4 * side**2) & (total > limit)).any():
            return True
    return False
