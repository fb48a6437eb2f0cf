"""Express the surface of best focus for people and programs, and say whether its tilt matters."""

import math
from collections.abc import Iterable, Sequence

import numpy as np

from payloads.focus.advice import MIN_HARMFUL_DEPTHS
from payloads.focus.surface import FocusSite, SurfaceFit, fit_focus_surface
from payloads.focus.surface_models import FocusPart, FocusSurface, TiltEffect
from payloads.quality.psf_regions import REGIONS_PER_SIDE, MeasuredCcd, read_samples
from rapid.base.runtime.iterables import group_by
from rapid.definitions.camera.geometry import corners_mm, detector_to_focal_plane
from rapid.definitions.camera.models import Camera, Detector
from rapid.errors import PayloadError

FALSE_TILT_PROBABILITY = 0.003
"""Probability with which the noise of a level plane passes for a tilt."""

MIN_DOF = 10
"""Degrees of freedom that the errors have at least, because the scatter within the sites enters them too."""

UPPER_LIMIT_SIGMA = 2.0
"""Number of errors by which a tilt that was not detected may exceed the measured one."""

_ROWS, _COLUMNS = ("bottom", "", "top"), ("left", "", "right")


def measure_focus_surface(
    exposures: Sequence[tuple[int, float, Iterable[MeasuredCcd]]], camera: Camera
) -> FocusSurface | None:
    """Return the surface of best focus of a sweep; None if it has no bracketed minimum, or stars in too few places.

    Parameters
    ----------
    exposures
        The id of each, its position of the focuser [mm], and the results of its CCDs.
    camera
        In the readout mode of the sweep.
    """
    focuser = camera.headers.focus
    unit, unit_mm = (focuser.unit_name, focuser.unit_mm) if focuser and focuser.unit != "mm" else ("µm", 1e-3)
    positions = [position_mm / unit_mm for _, position_mm, _ in exposures]
    try:
        fit = fit_focus_surface(positions, [read_samples(ccds, camera) for _, _, ccds in exposures])
    except (PayloadError, np.linalg.LinAlgError):
        return None
    return _describe_fit(fit, camera, unit, [exposure_id for exposure_id, _, _ in exposures])


def _describe_fit(fit: SurfaceFit, camera: Camera, unit: str, exposures: list[int]) -> FocusSurface:
    corners = np.concatenate([corners_mm(camera.by_id[detector]) for detector in camera.science_ids])
    centre = (corners.min(axis=0) + corners.max(axis=0)) / 2.0

    # The definition's origin need not be the middle of the field, so the terms are moved there.
    n_terms = len(fit.terms)
    shift = np.array(
        [[1.0, *centre, centre @ centre], [0, 1, 0, 2 * centre[0]], [0, 0, 1, 2 * centre[1]], [0, 0, 0, 1]]
    )
    shift = shift[:n_terms, :n_terms]
    terms, covariance = shift @ fit.terms, shift @ fit.covariance @ shift.T
    errors = np.sqrt(np.diag(covariance) + (fit.scale_error * terms) ** 2)

    tilt, tilt_covariance = terms[1:3], covariance[1:3, 1:3]
    across = corners[np.argmax(corners @ tilt)] - corners[np.argmin(corners @ tilt)]
    span = float(across @ tilt)
    span_error = math.hypot(math.sqrt(across @ tilt_covariance @ across), fit.scale_error * span)

    n_dof = max(fit.n_dof, MIN_DOF)
    chi2 = float(tilt @ np.linalg.solve(tilt_covariance, tilt))
    is_tilted = (1.0 + chi2 / n_dof) ** (-n_dof / 2.0) < FALSE_TILT_PROBABILITY  # the F test for two terms

    harmful_span = 2.0 * MIN_HARMFUL_DEPTHS * fit.curve.depth_mm
    effect = TiltEffect.MATTERS if span >= harmful_span else TiltEffect.NEGLIGIBLE
    if not is_tilted and span + UPPER_LIMIT_SIGMA * span_error >= harmful_span:
        effect = TiltEffect.UNCERTAIN

    has_curvature = n_terms > 3
    surface = FocusSurface(
        unit=unit,
        tilt_x=terms[1],
        tilt_x_error=errors[1],
        tilt_y=terms[2],
        tilt_y_error=errors[2],
        tilt_span=span,
        tilt_span_error=span_error,
        is_tilted=is_tilted,
        curvature=terms[3] if has_curvature else None,
        curvature_error=errors[3] if has_curvature else None,
        curvature_span=terms[3] * np.sum((corners - centre) ** 2, axis=1).max() if has_curvature else None,
        depth=fit.curve.depth_mm,
        tilt_effect=effect,
        parts=_list_parts(fit, camera, zero=terms[0]),
        exposures=exposures,
        note="",
    )
    return surface.model_copy(update={"note": _describe_in_words(surface)})


def _list_parts(fit: SurfaceFit, camera: Camera, *, zero: float) -> list[FocusPart]:
    """Return the CCDs of a mosaic, or the regions of a single CCD, each with the best focus at its centre."""
    is_mosaic = len(camera.science_ids) > 1

    def evaluate(x_mm: float, y_mm: float) -> float:
        return float(np.array([1.0, x_mm, y_mm, x_mm**2 + y_mm**2])[: len(fit.terms)] @ fit.terms)

    def describe(sites: Sequence[FocusSite]) -> FocusPart:
        detector = camera.by_id[sites[0].detector]
        name, x_mm, y_mm = _locate(detector, None if is_mosaic else sites[0].region)
        width_mm, height_mm = (side / (1 if is_mosaic else REGIONS_PER_SIDE) for side in detector.focal_plane_size_mm)
        weights = np.array([site.error**-2 for site in sites])
        residual = np.average([site.offset - evaluate(site.x_mm, site.y_mm) for site in sites], weights=weights)
        offset = evaluate(x_mm, y_mm) + residual - zero
        error = math.hypot(weights.sum() ** -0.5, fit.scale_error * offset)
        return FocusPart(
            name=name, x_mm=x_mm, y_mm=y_mm, width_mm=width_mm, height_mm=height_mm, offset=offset, error=error
        )

    groups = group_by(fit.sites, lambda site: site.detector if is_mosaic else site.region or 0)
    return [describe(groups[key]) for key in sorted(groups)]


def _locate(detector: Detector, region: int | None) -> tuple[str, float, float]:
    """Return the name and the centre of a CCD or of one of its regions."""
    if region is None:
        return detector.name, detector.x_mm, detector.y_mm
    row, column = divmod(region, REGIONS_PER_SIDE)
    x_px = (column + 0.5) * detector.width / REGIONS_PER_SIDE - 0.5
    y_px = (row + 0.5) * detector.height / REGIONS_PER_SIDE - 0.5
    x_mm, y_mm = map(float, detector_to_focal_plane(detector, x_px, y_px))

    width_mm, height_mm = detector.focal_plane_size_mm
    column = 1 + round(REGIONS_PER_SIDE * (x_mm - detector.x_mm) / width_mm)
    row = 1 + round(REGIONS_PER_SIDE * (y_mm - detector.y_mm) / height_mm)
    return f"{_ROWS[row]} {_COLUMNS[column]}".strip() or "centre", x_mm, y_mm


def format_with_error(value: float, error: float, *, sign: str = "+") -> str:
    """Return a value with its error, rounded so that the error keeps two digits.

    Examples
    --------
    >>> format_with_error(-5.987, 0.234), format_with_error(1234.5, 150.0, sign="")
    ('−5.99 ± 0.23', '1234 ± 150')
    """
    decimals = max(1 - math.floor(math.log10(error)), 0) if error > 0 else 2
    return f"{value:{sign}z.{decimals}f} ± {error:.{decimals}f}".replace("-", "−")


def _describe_in_words(surface: FocusSurface) -> str:
    unit = surface.unit
    tilt = (
        f"{format_with_error(surface.tilt_x, surface.tilt_x_error)} {unit}/mm in x and "
        f"{format_with_error(surface.tilt_y, surface.tilt_y_error)} {unit}/mm in y, or "
        f"{format_with_error(surface.tilt_span, surface.tilt_span_error, sign='')} {unit} from edge to edge"
    )
    first = f"The focal plane is tilted by {tilt}." if surface.is_tilted else f"No tilt was detected ({tilt})."

    depth = f"the depth of focus of ±{float(f'{surface.depth:.2g}'):g} {unit}"
    widening = math.hypot(1.0, surface.tilt_span / 2.0 / surface.depth) - 1.0
    second = {
        TiltEffect.MATTERS: f"That matters beside {depth}: it widens the stars at the edge by {100 * widening:.0f} %.",
        TiltEffect.NEGLIGIBLE: f"That is negligible beside {depth}.",
        TiltEffect.UNCERTAIN: f"A sweep with more stars or positions could tell whether it matters beside {depth}.",
    }[surface.tilt_effect]

    curvature, error, span = surface.curvature, surface.curvature_error, surface.curvature_span
    if curvature is None or error is None or span is None or abs(curvature) < 3.0 * error:
        return f"{first} {second}"
    corners = format_with_error(span, abs(span * error / curvature))
    return (
        f"{first} {second} The field is curved: best focus in the corners differs by {corners} {unit} from the centre."
    )
