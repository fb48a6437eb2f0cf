"""Correct the sky positions of stored tables that were measured with the wrong camera parity.

Such tables carry no flag, and none is needed: the pixel and sky positions of three stars show which parity was assumed.
"""

from collections.abc import Mapping
from typing import Any

import erfa
import numpy as np
from numpy.typing import NDArray

from payloads.astrometry.projections import pixels_to_field_angle
from rapid.definitions.camera.models import Camera, Detector

POSITION_COLUMNS = ("x", "y", "ra_deg", "dec_deg")
PLACED_BY_WCS_COLUMN = "is_placed_by_wcs"
"""Column that marks tables whose positions come from the raw's WCS. These do not depend on the camera's parity."""
MIN_SINGULAR_VALUE_RATIO = 1e-11
"""Minimum ratio of the smallest to the largest singular value of the fit. Below it, the stars count as lying on a line.

Rounding errors alone give 1e-15, and stars spread over a CCD of a few arcminutes give 1e-7.
"""


def correct_positions(table: Mapping[str, Any], camera: Camera, detector: Detector) -> Mapping[str, Any]:
    """Return a table with ``ra_deg`` and ``dec_deg`` corrected for the camera's parity.

    Parameters
    ----------
    table
        Lists of equal length by column, as from payload ``quality`` or ``difference``.

    Returns
    -------
    table
        The same object if its positions are right, if it has none, or if its stars are fewer than three or on a line.
    """
    if PLACED_BY_WCS_COLUMN in table or any(not isinstance(table.get(name), list) for name in POSITION_COLUMNS):
        return table
    rows = np.array(
        [[np.nan if value is None else value for value in table[name]] for name in POSITION_COLUMNS], np.float64
    )
    x_px, y_px, ra, dec = rows
    vectors = _pixel_directions(camera, detector, x_px, y_px)
    is_valid = np.asarray(np.isfinite(rows).all(axis=0))
    if np.count_nonzero(is_valid) < 3:
        return table
    directions = erfa.s2c(np.radians(ra[is_valid]), np.radians(dec[is_valid]))
    left, singular_values, right = np.linalg.svd(directions.T @ vectors[is_valid])
    rotation = left @ right
    # The map from the focal plane's (x, y, boresight) to the sky is a rotation for parity 1, and a reflection for -1.
    if (
        singular_values[2] < MIN_SINGULAR_VALUE_RATIO * singular_values[0]
        or np.linalg.det(rotation) * camera.parity > 0
    ):
        return table
    x, y, z = rotation @ (vectors * (-1.0, 1.0, 1.0)).T
    positions = {"ra_deg": np.degrees(np.arctan2(y, x)) % 360.0, "dec_deg": np.degrees(np.arctan2(z, np.hypot(x, y)))}
    return {
        **table,
        **{
            name: [float(value) if has_position else None for value, has_position in zip(values, is_valid, strict=True)]
            for name, values in positions.items()
        },
    }


def _pixel_directions(
    camera: Camera, detector: Detector, x_px: NDArray[np.float64], y_px: NDArray[np.float64]
) -> NDArray[np.float64]:
    """Return unit vectors of pixels, shape (n, 3), along the focal plane's x, y and the boresight."""
    x_deg, y_deg = pixels_to_field_angle(camera, detector, x_px, y_px)
    angles = np.column_stack((np.radians(x_deg), np.radians(y_deg), np.ones(len(x_deg))))
    return np.asarray(angles / np.linalg.norm(angles, axis=1)[:, None])
