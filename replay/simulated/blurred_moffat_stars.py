"""Draw defocused or trailed Moffat stars, for recordings that specify no turbulence model.

Recordings store random seeds instead of pixels, so the output must never change. This module therefore shares no code
with `replay.simulated.traced_stars`, which draws such stars in newly planned nights and may be improved.
"""

import contextlib
import math
from functools import lru_cache

import numpy as np
from numpy.typing import NDArray

from payloads.focus import zernike
from payloads.focus.optics import OPTICS_BY_CAMERA, intrinsic_zernikes_m
from rapid.definitions.camera.geometry import focal_plane_to_field_angle
from rapid.definitions.camera.models import Camera, Detector
from rapid.errors import PayloadError
from replay.simulated import kernels
from replay.simulated.moffat_stars import MOFFAT_BETA
from replay.simulated.plan import PlannedExposure
from replay.simulated.star_image import OVERSAMPLING, Motion, blur_rays
from replay.simulated.telescope import N_RAYS_ACROSS

J_MAX = 11
"""Highest Noll index of the Zernike terms."""
R_OUTER_M, R_INNER_M = 4.18, 2.5498
"""Outer and inner radius of the pupil, on which the annular Zernikes are defined [m]."""
ARCSEC_PER_RAD = math.degrees(1.0) * 3600.0
FOCUS_STEP_MM = 0.1
"""Step for the numerical derivative of the aberrations with respect to focus. They are linear far beyond it."""
STAMP_ARCSEC = 13.0
MAX_STAMP_PX = 96


@lru_cache(maxsize=1)
def _compute_ray_slopes() -> tuple[NDArray[np.float64], NDArray[np.float64]]:
    """Return each ray's deflection in x and y per micrometre of each Zernike [arcsec], of shape (n_rays, J_MAX + 1)."""
    pupil_axis = (np.arange(N_RAYS_ACROSS) + 0.5) / N_RAYS_ACROSS * 2 * R_OUTER_M - R_OUTER_M
    u, v = np.meshgrid(pupil_axis, pupil_axis)
    radius = np.hypot(u, v)
    inside = (radius <= R_OUTER_M) & (radius >= R_INNER_M)
    u, v = u[inside], v[inside]
    x, y = np.zeros((len(u), J_MAX + 1)), np.zeros((len(u), J_MAX + 1))
    for j in range(4, J_MAX + 1):
        slope_x, slope_y = zernike.gradient([0.0] * j + [1e-6], u, v, r_outer=R_OUTER_M, r_inner=R_INNER_M)
        x[:, j], y[:, j] = slope_x * ARCSEC_PER_RAD, slope_y * ARCSEC_PER_RAD
    return x, y


@lru_cache(maxsize=8)
def _transform_seeing_profile(
    fwhm_arcsec: float, e1: float, e2: float, n: int, step_arcsec: float
) -> NDArray[np.complex128]:
    """Return the Fourier transform of the seeing's Moffat profile on a grid of n subpixels, centred on the first."""
    x = np.fft.fftfreq(n, 1.0 / n)[None, :] * step_arcsec
    y = x.T
    alpha2 = (fwhm_arcsec / 2.0) ** 2 / (2 ** (1 / MOFFAT_BETA) - 1)
    radius2 = ((1.0 - e1) * x * x - 2.0 * e2 * x * y + (1.0 + e1) * y * y) / math.sqrt(1.0 - e1 * e1 - e2 * e2)
    profile = (1.0 + radius2 / alpha2) ** -MOFFAT_BETA
    transform: NDArray[np.complex128] = np.fft.rfft2(profile / profile.sum())
    return transform


@lru_cache(maxsize=2048)
def _radial_terms(camera: str, band: str, radius_deg: float) -> NDArray[np.float64]:
    """Return the aberrations at a field radius and their derivatives per mm of camera and of detector shift [um].

    The result has the shape (3, J_MAX + 1).
    """

    def trace(*, camera_mm: float = 0.0, defocus_mm: float = 0.0) -> NDArray[np.float64]:
        zernikes_m = intrinsic_zernikes_m(
            camera, band=band, defocus_mm=defocus_mm, camera_mm=camera_mm, thx_rad=math.radians(radius_deg), thy_rad=0.0
        )
        return np.array(zernikes_m[: J_MAX + 1]) * 1e6

    nominal = trace()
    return np.stack(
        [
            nominal,
            (trace(camera_mm=FOCUS_STEP_MM) - nominal) / FOCUS_STEP_MM,
            (trace(defocus_mm=FOCUS_STEP_MM) - nominal) / FOCUS_STEP_MM,
        ]
    )


def _paraxial_terms(f_ratio: float) -> NDArray[np.float64]:
    terms = np.zeros((3, J_MAX + 1))
    terms[1:, 4] = 1000.0 * 0.63 / (16.0 * math.sqrt(3.0) * f_ratio**2)  # of an annulus with an obscuration of 0.61
    return terms


def _compute_wavefront(exposure: PlannedExposure, camera: Camera, detector: Detector) -> NDArray[np.float64]:
    """Return the wavefront at a detector's centre, annular Zernikes by Noll index in the focal plane's axes [um]."""
    x_deg, y_deg = (float(angle) for angle in focal_plane_to_field_angle(camera, detector.x_mm, detector.y_mm))
    terms = _paraxial_terms(camera.f_ratio)
    if camera.name in OPTICS_BY_CAMERA and exposure.physical_filter:
        with contextlib.suppress(PayloadError):
            terms = _radial_terms(camera.name, exposure.physical_filter[0], round(math.hypot(x_deg, y_deg), 4))
    causes = exposure.causes
    tilt_x, tilt_y = causes.focus_tilt_um_per_deg
    tilt_mm = (tilt_x * x_deg + tilt_y * y_deg) / 1000.0
    radial = terms[0] + terms[1] * causes.focus_offset_um / 1000.0 + terms[2] * tilt_mm
    phi = math.atan2(y_deg, x_deg)
    zernikes_um = np.zeros(J_MAX + 1)
    zernikes_um[4], zernikes_um[11] = radial[4], radial[11]
    for sine_index, azimuthal_order in ((5, 2), (7, 1), (9, 3)):
        # Noll's even indices are the cosine terms.
        zernikes_um[sine_index] = radial[sine_index + 1] * math.sin(azimuthal_order * phi)
        zernikes_um[sine_index + 1] = radial[sine_index + 1] * math.cos(azimuthal_order * phi)
    coma_x, coma_y, astigmatism = (*exposure.zernikes_um, 0.0, 0.0, 0.0)[:3]
    zernikes_um[6] += astigmatism
    zernikes_um[7] += coma_y
    zernikes_um[8] += coma_x
    return zernikes_um


def add_blurred_moffat_stars(
    image: NDArray[np.float32],
    x: NDArray[np.float64],
    y: NDArray[np.float64],
    flux: NDArray[np.float64],
    *,
    exposure: PlannedExposure,
    camera: Camera,
    detector: Detector,
    seeing_arcsec: float,
) -> None:
    """Add stars to an image of a detector.

    Parameters
    ----------
    image : ndarray of shape (height, width), float32, electron
        Changed in place.
    x, y, flux : ndarrays of shape (n,)
    """
    scale = camera.plate_scale_arcsec_per_mm * detector.pixel_mm
    size = min(MAX_STAMP_PX, max(16, 2 * round(STAMP_ARCSEC / scale / 2)))
    n, step = size * OVERSAMPLING, scale / OVERSAMPLING
    zernikes_um = _compute_wavefront(exposure, camera, detector)
    rays = (slopes @ zernikes_um / step for slopes in _compute_ray_slopes())
    ray_x, ray_y = (positions - positions.mean() + (n - 1) / 2 for positions in rays)
    transfer = _transform_seeing_profile(seeing_arcsec, exposure.e1, exposure.e2, n, step)
    motion = Motion(exposure.causes.drift_arcsec, exposure.causes.shake_arcsec)
    star = blur_rays(ray_x, ray_y, transfer, motion, step_arcsec=step)
    template = np.asarray(star / star.sum(), dtype=np.float32)
    rotated = np.ascontiguousarray(np.rot90(template, k=detector.n_quarter))
    kernels.add_sampled(image, x, y, flux, rotated, OVERSAMPLING)
