"""Model the PSF of an aberrated and vignetted telescope, fast enough for fits.

The image is described by the numbers that `payloads.quality` measures: adaptive second moments, third moments, kurtosis.
They are computed from rays through the illuminated part of the pupil. Each ray is blurred by the atmosphere, which is
modelled as a sum of Gaussians. The moments of Gaussians have closed forms, so no image needs to be rendered.
`payloads.verdict.star_moments` evaluates them.
"""

import math
from dataclasses import dataclass
from functools import lru_cache
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.gaussian import SIGMA_TO_FWHM
from rapid.base.text.yaml_text import parse_yaml

Array = NDArray[np.float64]

DATA = Path(__file__).parent / "data" / "design_aberrations.yaml"
TERMS = (4, 5, 6, 7, 8, 9, 10, 11, 14, 18, 19)
"""Noll indices of the wavefront terms used here: focus, astigmatism, coma, trefoil, spherical aberration, quadrafoil, and
trefoil of the next order."""
ODD_PARTNERS = {6: (5, 2), 8: (7, 1), 10: (9, 3)}
"""For each even term, its odd partner and their azimuthal order."""
R_OUTER_M, R_INNER_M = 4.18, 2.5498
N_RADII, N_ANGLES = 3, 16
"""Number of rays per direction, at Gauss points of the illuminated pupil, and number of directions."""
ANGLES = (np.arange(N_ANGLES) + 0.5) * 2 * math.pi / N_ANGLES
"""Directions in the pupil, measured from the detector's direction in the field."""
FOCUS_TERM_UM_PER_UM = 0.0159
"""Focus term per micrometre of defocus for an f/1.23 telescope, used for cameras missing in the table."""

SEEING_SIGMAS = np.array([0.3180, 0.4349, 0.7395, 1.9908])
"""Sigmas of the Gaussians whose sum is the seeing profile, in units of its FWHM."""
KOLMOGOROV_FRACTIONS = np.array([0.0892, 0.6465, 0.2163, 0.0480])
VON_KARMAN_FRACTIONS = np.array([0.1033, 0.5298, 0.2988, 0.0681])
"""Flux fractions of these Gaussians, for turbulence without an outer scale and with one of 25 m.

They are fitted to galsim's profiles. Adaptive widths and kurtosis agree to 0.001.
"""
SEEING_KURTOSIS = 2.11
"""Kurtosis of the seeing profile alone: 2.09 without an outer scale, 2.13 with one of 25 m."""


@lru_cache(maxsize=1)
def _load_design_tables() -> dict[str, Any]:
    tables: dict[str, Any] = parse_yaml(DATA.read_text(encoding="utf-8"))["cameras"]
    return tables


def has_optical_design(camera: str) -> bool:
    """Return whether the optical design of a camera's telescope is known, in any band."""
    return camera in _load_design_tables()


def has_optical_design_in_band(camera: str, band: str | None) -> bool:
    """Return whether the design's aberrations are known in this band. They distinguish the two sides of focus."""
    return band in _load_design_tables().get(camera, {}).get("bands", {})


def compute_ray_slopes(x: Array, y: Array) -> Array:
    """Return the shifts of rays [arcsec] by a micrometre of each term, of shape (2, n_terms, *x.shape).

    The formulae are written out here, because importing galsim, which also has them, would dominate the start-up time of
    the process that computes verdicts.
    """
    e = (R_INNER_M / R_OUTER_M) ** 2
    x, y = x / R_OUTER_M, y / R_OUTER_M
    focus, spherical = 4 * math.sqrt(3) / (1 - e), 12 * math.sqrt(5) / (1 - e) ** 2 * (2 * (x * x + y * y) - 1 - e)
    astigmatism, trefoil = 2 * math.sqrt(6 / (1 + e + e**2)), 3 * math.sqrt(8 / (1 + e + e**2 + e**3))
    c = 0.8 * (1 - e**5) / (1 - e**4)
    power = (1 - e**6) / 6 - 2 * c * (1 - e**5) / 5 + c * c * (1 - e**4) / 4
    outer, ring = math.sqrt(2 * (1 - e) / power), x * x + y * y - c
    cosine, sine = 2 * x * (x * x - 3 * y * y), 2 * y * (3 * x * x - y * y)
    quadrafoil = 4 * math.sqrt(10 / (1 + e + e**2 + e**3 + e**4))
    coma = 3 * math.sqrt(8 * (1 + e) / (1 + 4 * e + e**2)) / (1 - e)
    gradients = [  # of the annular Zernikes in `TERMS`, coma without its tilt
        (focus * x, focus * y),
        (astigmatism * y, astigmatism * x),
        (astigmatism * x, -astigmatism * y),
        (coma * 2 * x * y, coma * (x * x + 3 * y * y)),
        (coma * (3 * x * x + y * y), coma * 2 * x * y),
        (trefoil * 2 * x * y, trefoil * (x * x - y * y)),
        (trefoil * (x * x - y * y), -trefoil * 2 * x * y),
        (spherical * x, spherical * y),
        (quadrafoil * (x**3 - 3 * x * y * y), quadrafoil * (y**3 - 3 * x * x * y)),
        (outer * (x * cosine + 3 * ring * (x * x - y * y)), outer * (y * cosine - 6 * ring * x * y)),
        (outer * (x * sine + 6 * ring * x * y), outer * (y * sine + 3 * ring * (x * x - y * y))),
    ]
    return np.array(gradients).swapaxes(0, 1) * math.degrees(1e-6 / R_OUTER_M) * 3600.0


@dataclass(frozen=True)
class Telescope:
    """The perfect telescope as seen from points of the field, with the camera at its best focus.

    Attributes
    ----------
    design : ndarray of shape (n_points, n_terms)
        Wavefront of the optical design [um].
    camera_shift : ndarray of shape (n_points, n_terms)
        Change of the wavefront per micrometre by which the camera is beyond focus.
    slopes : ndarray of shape (2, n_points, n_terms, n_rays)
        Shifts of rays along x and y [arcsec] per micrometre of each term.
    light : ndarray of shape (n_points, n_rays)
        Flux fraction of each ray; the sum is one, or zero where none arrives.
    """

    design: Array
    camera_shift: Array
    slopes: Array
    light: Array

    @classmethod
    def at_field_angles(cls, camera: str, band: str | None, x_deg: Array, y_deg: Array) -> "Telescope":
        """Return the telescope of a camera; one without aberrations or vignetting if it is not in the table."""
        n = len(x_deg)
        radius, phi = np.hypot(x_deg, y_deg), np.arctan2(y_deg, x_deg)
        design, shift = np.zeros((n, len(TERMS))), np.zeros((n, len(TERMS)))
        inner, outer = np.full((n, N_ANGLES), R_INNER_M), np.full((n, N_ANGLES), R_OUTER_M)
        shift[:, 0] = FOCUS_TERM_UM_PER_UM
        if has_optical_design_in_band(camera, band):
            table = _load_design_tables()[camera]
            nodes = table["field_radius_deg"]
            for zernikes, rows in ((design, table["bands"][band]), (shift, table["camera_shift"])):
                for j, row in rows.items():
                    at_radius = np.interp(radius, nodes, row)
                    odd, n_fold = ODD_PARTNERS.get(j, (j, 0))
                    zernikes[:, TERMS.index(j)] = at_radius * np.cos(n_fold * phi)
                    if odd != j:
                        zernikes[:, TERMS.index(odd)] = at_radius * np.sin(n_fold * phi)
            shift /= 1000.0  # The table gives the change per millimetre.
            for edge, rows in ((inner, table["inner"]), (outer, table["outer"])):
                half = np.array([np.interp(radius, nodes, column) for column in zip(*rows, strict=True)]).T
                edge[:] = np.concatenate((half, half[:, ::-1]), axis=1)
        points, weights = np.polynomial.legendre.leggauss(N_RADII)
        area = np.maximum(outer**2 - inner**2, 0.0)
        ray_radius = np.sqrt(inner[:, :, None] ** 2 + area[:, :, None] * (points + 1) / 2).reshape(n, -1)
        angle = np.repeat(phi[:, None] + ANGLES, N_RADII, axis=1)
        light = (area[:, :, None] * weights).reshape(n, -1)
        slopes = compute_ray_slopes(ray_radius * np.cos(angle), ray_radius * np.sin(angle)).transpose(0, 2, 1, 3)
        return cls(design, shift, slopes, light / np.maximum(light.sum(axis=1, keepdims=True), 1e-9))


def whitening_matrix(width2: Array, e1: Array, e2: Array) -> Array:
    """Return the matrices of shape (..., 3), as xx, yy, xy, that make stars round with unit variance.

    Parameters
    ----------
    width2
        Trace of the second moments, as a squared full width: FWHM^2 / sqrt(1 - e^2).
    """
    half = width2 / SIGMA_TO_FWHM**2
    xx, yy, xy = half * (1 + e1), half * (1 - e1), half * e2
    root = np.sqrt(np.maximum(xx * yy - xy * xy, 1e-12))
    scale = np.sqrt(xx + yy + 2 * root) * root
    return np.stack(((yy + root) / scale, (xx + root) / scale, -xy / scale), axis=-1)
