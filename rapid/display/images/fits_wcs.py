"""Write a detector's WCS as FITS cards, with its distortion.

The distortion is written as TPV. Readers would apply SIP to the alternative WCS of the focal plane too.
"""

from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.astrometry.projections import project

TOLERANCE_PX = 0.001
"""The polynomial gets the lowest degree that leaves no larger residual."""

FIRST_TPV_TERMS = (0, 1, 4, 7, 12, 17, 24, 31)
"""The number of the first coefficient of each degree. The gaps are those of the radial terms."""


def make_wcs_cards(grid: NDArray[np.float64]) -> dict[str, Any]:
    """Return the cards of a TAN or TPV projection through some points.

    Parameters
    ----------
    grid : ndarray of shape (n, 4)
        x and y [px], right ascension and declination [deg]. The point in the middle becomes the tangent point.
    """
    x0, y0, ra_deg, dec_deg = grid[len(grid) // 2].tolist()
    offsets_px = grid[:, :2] - (x0, y0)
    plane_deg = project(grid[:, 2], grid[:, 3], centre_ra_deg=ra_deg, centre_dec_deg=dec_deg) / 3600
    matrix = np.linalg.lstsq(offsets_px, plane_deg, rcond=None)[0].T
    linear_deg = offsets_px @ matrix.T
    tolerance_deg = TOLERANCE_PX * float(np.sqrt(abs(np.linalg.det(matrix))))
    is_linear = np.abs(plane_deg - linear_deg).max() < tolerance_deg

    cards: dict[str, Any] = {"RADESYS": "ICRS"}
    for axis, (name, centre_deg, centre_px) in enumerate((("RA--", ra_deg, x0), ("DEC-", dec_deg, y0)), 1):
        cards |= {f"CTYPE{axis}": f"{name}-{'TAN' if is_linear else 'TPV'}", f"CUNIT{axis}": "deg"}
        cards |= {f"CRVAL{axis}": centre_deg, f"CRPIX{axis}": centre_px + 1}
        cards |= {f"CD{axis}_{column}": value for column, value in enumerate(matrix[axis - 1].tolist(), 1)}
        if not is_linear:
            own, other = linear_deg[:, axis - 1], linear_deg[:, 2 - axis]
            terms = _fit_polynomial(own, other, plane_deg[:, axis - 1], tolerance_deg)
            cards |= {f"PV{axis}_{number}": value for number, value in terms.items()}
    return cards


def _fit_polynomial(
    own: NDArray[np.float64], other: NDArray[np.float64], wanted: NDArray[np.float64], tolerance: float
) -> dict[int, float]:
    """Return the TPV coefficients of one axis by their numbers. ``own`` is the coordinate along that axis."""
    columns: dict[int, NDArray[np.float64]] = {}
    for degree, first in enumerate(FIRST_TPV_TERMS):
        columns |= {first + power: own ** (degree - power) * other**power for power in range(degree + 1)}
        design = np.column_stack(list(columns.values()))
        scales = np.abs(design).max(axis=0)
        coefficients = np.linalg.lstsq(design / scales, wanted, rcond=None)[0] / scales
        if np.abs(design @ coefficients - wanted).max() < tolerance:
            break
    return dict(zip(columns, coefficients.tolist(), strict=True))
