"""Fit a tilted, curved surface to a metric over the focal plane.

These are pure functions of the detectors' metrics. A tilt in FWHM indicates a tilted camera, and a curvature in FWHM
indicates a wrong spacing of the corrector lenses. A gradient of the zero point indicates clouds or a wrong flat.
"""

import math
from collections.abc import Mapping
from dataclasses import dataclass

import numpy as np
from numpy.typing import ArrayLike, NDArray

from payloads.measured import Metric, get_number
from payloads.quantiles import robust_scatter
from rapid.definitions.camera.geometry import focal_plane_to_field_angle
from rapid.definitions.camera.models import Camera

CLIP_SIGMA = 4.0
"""Detectors farther from the surface than this many robust standard deviations are left out of the fit."""
MIN_DEGREES_OF_FREEDOM = 2
"""Minimum number of detectors in excess of the fitted terms. With fewer, the errors are meaningless."""


@dataclass(frozen=True)
class Surface:
    """A fitted surface ``centre + tilt_x x + tilt_y y + curvature r^2``, x, y and r in degrees from the boresight.

    Attributes
    ----------
    centre, tilt_x, tilt_y, curvature
        In the fitted unit, per degree, and per square degree; ``curvature`` is None if there are too few detectors.
    centre_error, tilt_x_error, tilt_y_error, curvature_error
        One standard deviation, from the scatter about the surface.
    scatter
        Root mean square about the surface.
    n
        Detectors used.
    """

    centre: float
    tilt_x: float
    tilt_y: float
    curvature: float | None
    centre_error: float
    tilt_x_error: float
    tilt_y_error: float
    curvature_error: float | None
    scatter: float
    n: int


def fit_surface(x_deg: ArrayLike, y_deg: ArrayLike, values: ArrayLike) -> Surface | None:
    """Fit a surface to values at positions in the field.

    Parameters
    ----------
    x_deg, y_deg, values : array_like of shape (n,)
        NaN marks a value to ignore. Outliers are clipped.

    Returns
    -------
    Surface or None
        None if there are too few positions, or if all are on a line.
    """
    x, y, v = (np.asarray(array, dtype=np.float64) for array in (x_deg, y_deg, values))
    good = np.isfinite(x) & np.isfinite(y) & np.isfinite(v)
    x, y, v = x[good], y[good], v[good]
    terms_with_curvature = np.column_stack((np.ones_like(x), x, y, x * x + y * y))
    for terms in (terms_with_curvature, terms_with_curvature[:, :3]):
        surface = _fit(terms, v)
        if surface is not None:
            coefficients, errors, scatter, n = surface
            has_curvature = len(coefficients) == 4
            return Surface(
                centre=float(coefficients[0]),
                tilt_x=float(coefficients[1]),
                tilt_y=float(coefficients[2]),
                curvature=float(coefficients[3]) if has_curvature else None,
                centre_error=float(errors[0]),
                tilt_x_error=float(errors[1]),
                tilt_y_error=float(errors[2]),
                curvature_error=float(errors[3]) if has_curvature else None,
                scatter=scatter,
                n=n,
            )
    return None


def _fit(
    terms: NDArray[np.float64], values: NDArray[np.float64]
) -> tuple[NDArray[np.float64], NDArray[np.float64], float, int] | None:
    n_terms = terms.shape[1]
    keep = np.ones(len(values), dtype=bool)
    # Normalise every column, so that rank and inverse do not depend on the field's size.
    norm = np.sqrt((terms**2).sum(axis=0))
    if len(values) < n_terms + MIN_DEGREES_OF_FREEDOM or not (norm > 0).all():
        return None
    scaled = terms / norm
    for _ in range(5):
        if np.linalg.matrix_rank(scaled[keep], tol=1e-6) < n_terms:
            return None
        solution = np.linalg.lstsq(scaled[keep], values[keep], rcond=None)[0]
        residual = values - scaled @ solution
        sigma = robust_scatter(residual[keep])
        is_inlier = np.abs(residual) <= max(CLIP_SIGMA * sigma, 1e-9 * float(np.abs(values).max()))
        if (is_inlier == keep).all() or np.count_nonzero(is_inlier) < n_terms + MIN_DEGREES_OF_FREEDOM:
            break
        keep = is_inlier
    n = int(np.count_nonzero(keep))
    scatter = math.sqrt(float((residual[keep] ** 2).sum()) / (n - n_terms))
    errors = scatter * np.sqrt(np.diag(np.linalg.inv(scaled[keep].T @ scaled[keep])))
    return solution / norm, errors / norm, scatter, n


def field_metrics(camera: Camera, metrics: Mapping[int, Mapping[str, Metric]]) -> dict[str, Metric]:
    """Return the fitted surfaces of FWHM and zero point as metrics of a summary; those without a fit are left out.

    Parameters
    ----------
    metrics
        Metrics by detector number. Guiders and wavefront sensors are ignored.
    """
    summary: dict[str, Metric] = {}
    if (fwhm := _fit_metric(camera, metrics, "psf_fwhm_arcsec")) is not None:
        summary |= _surface_metrics(fwhm, "fwhm_field", "arcsec")
    if (zero_point := _fit_metric(camera, metrics, "zero_point_mag")) is not None:
        summary |= _surface_metrics(zero_point, "zero_point_field", "mag")
    return summary


def _fit_metric(camera: Camera, metrics: Mapping[int, Mapping[str, Metric]], key: str) -> Surface | None:
    science = [camera.by_id[detector_id] for detector_id in metrics if detector_id in camera.science_ids]
    values = np.array([get_number(metrics[detector.id], key) for detector in science], dtype=np.float64)
    x_mm, y_mm = np.reshape([(detector.x_mm, detector.y_mm) for detector in science], (-1, 2)).T
    return fit_surface(*focal_plane_to_field_angle(camera, x_mm, y_mm), values) if np.isfinite(values).any() else None


def _surface_metrics(surface: Surface, prefix: str, unit: str) -> dict[str, Metric]:
    summary: dict[str, Metric] = {
        f"{prefix}_centre_{unit}": surface.centre,
        f"{prefix}_centre_error_{unit}": surface.centre_error,
        f"{prefix}_tilt_x_{unit}_per_deg": surface.tilt_x,
        f"{prefix}_tilt_x_error_{unit}_per_deg": surface.tilt_x_error,
        f"{prefix}_tilt_y_{unit}_per_deg": surface.tilt_y,
        f"{prefix}_tilt_y_error_{unit}_per_deg": surface.tilt_y_error,
        f"{prefix}_scatter_{unit}": surface.scatter,
        f"n_detectors_{prefix}": surface.n,
    }
    if surface.curvature is not None:
        summary[f"{prefix}_curvature_{unit}_per_deg2"] = surface.curvature
        summary[f"{prefix}_curvature_error_{unit}_per_deg2"] = surface.curvature_error
    return summary
