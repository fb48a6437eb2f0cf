"""Fit the change of a wavefront over the field: each pupil term is a sum of field terms (double Zernikes).

A *site* is a field position at which the wavefront was measured. The four corner wavefront sensors are enough for the mean
and the tilt. An intra- and an extra-focal exposure of the whole focal plane also give the second order.
"""

import math
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from payloads.focus import zernike

FIELD_RADIUS_DEG = 1.75
"""Radius at which the field terms are normalised: the edge of the LSST field."""
MIN_SITES = {6: 10, 3: 4, 1: 1}
"""Maps a number of field terms to the minimum number of sites. The extra sites allow the scatter to be measured."""
MIN_SINGULAR_VALUE = 1e-3
"""Minimum singular value of the field basis. Sites on a line, for example, cannot constrain the tilt across it."""


@dataclass(frozen=True)
class FieldFit:
    """A wavefront over the field.

    Attributes
    ----------
    coefficients_um, errors_um : ndarray of shape (n_field, n_pupil), float64
        Row k - 1 belongs to the field Zernike of Noll index k (1: mean, 2 and 3: tilt along x and y, 4 to 6: second
        order), on a circle of `FIELD_RADIUS_DEG`. The errors are propagated from those of the sites, and inflated if
        the reduced chi-squared exceeds 1.
    rms_um : ndarray of shape (n_pupil,), float64
        Scatter of the sites about the fit; NaN if there are too few sites.
    """

    coefficients_um: NDArray[np.float64]
    errors_um: NDArray[np.float64]
    rms_um: NDArray[np.float64]


def field_basis(thx_deg: NDArray[np.float64], thy_deg: NDArray[np.float64], n_terms: int) -> NDArray[np.float64]:
    """Return the field Zernikes 1 to ``n_terms`` at field angles, of shape (n, n_terms)."""
    terms = [zernike.evaluate(j, thx_deg, thy_deg, r_outer=FIELD_RADIUS_DEG) for j in range(1, n_terms + 1)]
    return np.stack(terms, axis=-1)


def fit_field(
    thx_deg: NDArray[np.float64],
    thy_deg: NDArray[np.float64],
    zernikes_um: NDArray[np.float64],
    errors_um: NDArray[np.float64],
) -> FieldFit:
    """Fit every pupil term over the field, with as many field terms as the sites allow.

    Parameters
    ----------
    thx_deg, thy_deg : ndarray of shape (n,), float64
        Field angles of the sites.
    zernikes_um, errors_um : ndarray of shape (n, n_pupil), float64
        Wavefront of each site and its standard errors.

    Raises
    ------
    ValueError
        Raised if there is no site.
    """
    n = len(thx_deg)
    if n == 0:
        raise ValueError("a field fit needs a site")
    n_terms = next(terms for terms, min_sites in MIN_SITES.items() if n >= min_sites)
    basis = field_basis(thx_deg, thy_deg, n_terms)
    while n_terms > 1 and np.linalg.svd(basis, compute_uv=False)[-1] < MIN_SINGULAR_VALUE * math.sqrt(n):
        n_terms = 3 if n_terms == 6 else 1
        basis = field_basis(thx_deg, thy_deg, n_terms)
    n_pupil = zernikes_um.shape[1]
    coefficients = np.empty((n_terms, n_pupil))
    errors = np.empty((n_terms, n_pupil))
    rms = np.full(n_pupil, np.nan)
    for k in range(n_pupil):
        weight = 1.0 / np.maximum(errors_um[:, k], 1e-4)
        inverse = np.linalg.inv((basis * weight[:, None] ** 2).T @ basis)
        coefficients[:, k] = inverse @ (basis.T @ (weight**2 * zernikes_um[:, k]))
        residual = zernikes_um[:, k] - basis @ coefficients[:, k]
        inflation = 1.0
        if n > n_terms:
            rms[k] = math.sqrt(float((residual**2).sum()) / (n - n_terms))
            inflation = max(1.0, float(((weight * residual) ** 2).sum()) / (n - n_terms))
        errors[:, k] = np.sqrt(inflation * np.diag(inverse))
    return FieldFit(coefficients, errors, rms)
