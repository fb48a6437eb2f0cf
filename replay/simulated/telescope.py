"""Trace the rays of a star through the optical prescription of the simulated telescope.

The package batoid traces mirrors, lenses and all vignetting edges, including defocus and mirror figure errors. Without
it, or for a camera whose optics it does not know, the telescope is an ideal one with an annular pupil.
"""

import math
from dataclasses import dataclass
from functools import lru_cache
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.focus import zernike
from payloads.focus.optics import OPTICS_BY_CAMERA, WAVELENGTH_M
from rapid.definitions.camera.geometry import focal_plane_to_field_angle
from rapid.definitions.camera.models import Camera, Detector
from replay.simulated.plan import PlannedExposure

Array = NDArray[np.float64]
Rays = NDArray[np.float32]

N_RAYS_ACROSS = 72
"""Number of rays across the pupil. At a blur of two arcseconds they land less than a quarter pixel apart."""
R_OUTER_M, R_INNER_M, FOCAL_LENGTH_M = 4.18, 2.5498, 10.31
WAVEFRONT_TO_SURFACE = 0.52
"""Surface height of the primary mirror per unit of wavefront error. Reflection doubles it, at a slight angle."""
BEST_FOCUS_UM = {"LSSTCam": -1.0, "LSSTComCam": 5.0}
"""Camera position with the sharpest stars over the field, relative to that in the prescription [um]."""


@dataclass(frozen=True)
class OpticalState:
    """The optical state of a telescope.

    Attributes
    ----------
    focus_um
        Offset from best focus at this position in the field.
    wavefront_um, mirror_um
        Field-independent aberrations as annular Zernikes, and the figure error of the mirror M1M3 as circular
        Zernikes. Both are (Noll index, coefficient) pairs in the focal plane's axes.
    """

    camera: str
    band: str
    f_ratio: float
    focal_length_um: float
    focus_um: float = 0.0
    wavefront_um: tuple[tuple[int, float], ...] = ()
    mirror_um: tuple[tuple[int, float], ...] = ()


def trace_star_rays(exposure: PlannedExposure, camera: Camera, detector: Detector) -> Rays:
    """Return the positions of a star's rays about their centroid [arcsec], shape (2, n_rays), in focal-plane axes."""
    x_deg, y_deg = (float(angle) for angle in focal_plane_to_field_angle(camera, detector.x_mm, detector.y_mm))
    causes = exposure.causes
    tilt_x, tilt_y = causes.focus_tilt_um_per_deg
    defocus_um = (exposure.focus_z_mm - exposure.best_focus_mm) * 1000.0 + causes.focus_offset_um
    coma_x, coma_y, astigmatism = (*exposure.zernikes_um, 0.0, 0.0, 0.0)[:3]
    coma_x, coma_y = coma_x + causes.coma_um[0], coma_y + causes.coma_um[1]
    state = OpticalState(
        camera=camera.name,
        band=(exposure.physical_filter or "r")[0],
        f_ratio=camera.f_ratio,
        focal_length_um=1000 / math.radians(camera.plate_scale_arcsec_per_mm / 3600),
        focus_um=round(defocus_um + tilt_x * x_deg + tilt_y * y_deg, 1),
        wavefront_um=tuple((j, um) for j, um in ((6, astigmatism), (7, coma_y), (8, coma_x)) if um),
        mirror_um=tuple(sorted(causes.mirror_um.items())),
    )
    if camera.name not in OPTICS_BY_CAMERA:
        x_deg = y_deg = 0.0  # an ideal telescope is the same everywhere
    rays, pupil_m = _trace_rays(state, round(x_deg, 4), round(y_deg, 4))
    if exposure.as_built is None:
        return rays
    # These aberrations are small and differ in every exposure, so their slopes are added to the cached rays.
    terms = tuple(exposure.as_built.wavefront_um(x_deg, y_deg).items())
    return rays + _centre_rays(*_compute_slopes(terms, *pupil_m))


def _compute_slopes(terms: tuple[tuple[int, float], ...], u_m: NDArray[Any], v_m: NDArray[Any]) -> tuple[Array, Array]:
    """Return the deflections [rad] of the rays through points of the pupil by a wavefront of annular Zernikes [um]."""
    return zernike.gradient(_make_coefficients(terms, 1.0), u_m, v_m, r_outer=R_OUTER_M, r_inner=R_INNER_M)


@lru_cache(maxsize=1024)
def _trace_rays(state: OpticalState, x_deg: float, y_deg: float) -> tuple[Rays, Array]:
    """Return the rays of a star at a field angle as `trace_star_rays` does, and their positions in the pupil [m]."""
    optic = _build_optic(state)
    if optic is None:
        return _ideal_rays(state)
    import batoid

    # The camera's axes are the focal plane's with x and y exchanged.
    rays = batoid.RayVector.asGrid(
        optic=optic,
        theta_x=math.radians(y_deg),
        theta_y=math.radians(x_deg),
        projection="gnomonic",
        nx=N_RAYS_ACROSS,
        wavelength=WAVELENGTH_M[state.band],
    )
    at_pupil = optic.stopSurface.interact(rays.copy())
    optic.trace(rays)
    is_transmitted = ~rays.vignetted & ~rays.failed
    pupil_m = np.array([at_pupil.y[is_transmitted], at_pupil.x[is_transmitted]])
    return _centre_rays(rays.y[is_transmitted] / FOCAL_LENGTH_M, rays.x[is_transmitted] / FOCAL_LENGTH_M), pupil_m


def _centre_rays(x_rad: NDArray[Any], y_rad: NDArray[Any]) -> Rays:
    rays = np.degrees([x_rad, y_rad]) * 3600.0
    return np.asarray(rays - rays.mean(axis=1, keepdims=True), dtype=np.float32)


@lru_cache(maxsize=64)
def _build_optic(state: OpticalState) -> Any | None:
    """Return the batoid model of the telescope; None if there is none."""
    if state.camera not in OPTICS_BY_CAMERA or state.band not in WAVELENGTH_M:
        return None
    try:
        import batoid
    except ImportError:
        return None
    prescription_file, _, camera_optic_name = OPTICS_BY_CAMERA[state.camera]
    shift_m = (state.focus_um + BEST_FOCUS_UM[state.camera]) * 1e-6
    optic = _load_prescription(prescription_file.format(band=state.band)).withGloballyShiftedOptic(
        camera_optic_name, [0.0, 0.0, shift_m]
    )
    for mirror, terms, r_inner, factor in (
        ("M1", state.wavefront_um, R_INNER_M, WAVEFRONT_TO_SURFACE),
        ("M1", state.mirror_um, 0.0, 1.0),
        ("M3", state.mirror_um, 0.0, 1.0),
    ):
        if terms:
            shape = batoid.Zernike(
                _make_coefficients(_exchange_axes(terms), factor), R_outer=R_OUTER_M, R_inner=r_inner
            )
            optic = optic.withPerturbedSurface(mirror, shape)
    return optic


@lru_cache(maxsize=12)
def _load_prescription(file: str) -> Any:
    import batoid

    return batoid.Optic.fromYaml(file)


def _make_coefficients(terms: tuple[tuple[int, float], ...], factor: float) -> list[float]:
    coefficients = [0.0] * (max(j for j, _ in terms) + 1)
    for j, um in terms:
        coefficients[j] += um * factor * 1e-6
    return coefficients


def _exchange_axes(terms: tuple[tuple[int, float], ...]) -> tuple[tuple[int, float], ...]:
    """Return Zernikes with x and y exchanged."""
    exchanged = []
    for j, um in terms:
        n, m = zernike.noll_to_orders(j)
        # cos(m phi) and sin(m phi) at 90 degrees - phi.
        if m % 2:
            other = next(k for k in range(j - 1, j + 2) if k != j and zernike.noll_to_orders(k) == (n, -m))
            exchanged.append((other, um if (abs(m) - 1) % 4 == 0 else -um))
        else:
            keeps_sign = m == 0 or (m > 0) == (abs(m) % 4 == 0)
            exchanged.append((j, um if keeps_sign else -um))
    return tuple(exchanged)


def _ideal_rays(state: OpticalState) -> tuple[Rays, Array]:
    """Return the rays of a telescope without intrinsic aberrations, and their positions in the pupil [m]."""
    pupil_axis = (np.arange(N_RAYS_ACROSS) + 0.5) / N_RAYS_ACROSS * 2 * R_OUTER_M - R_OUTER_M
    u, v = np.meshgrid(pupil_axis, pupil_axis)
    inside = (np.hypot(u, v) <= R_OUTER_M) & (np.hypot(u, v) >= R_INNER_M)
    u, v = u[inside], v[inside]
    # An aplanatic beam: a ray's angle grows with its distance from the axis.
    slope = 1.0 / (2.0 * state.f_ratio * R_OUTER_M)
    x, y = (axis * slope * state.focus_um / state.focal_length_um for axis in (u, v))
    terms = state.wavefront_um + tuple((j, 2.0 * um) for j, um in state.mirror_um)
    if terms:
        slope_x, slope_y = _compute_slopes(terms, u, v)
        x, y = x + slope_x, y + slope_y
    return _centre_rays(x, y), np.array([u, v])
