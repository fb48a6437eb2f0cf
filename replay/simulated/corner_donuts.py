"""Draw ray-traced, vignetted donuts on the corner wavefront sensors of a sky image.

Far off the axis a donut is not a plain ring. If the packages batoid and danish are installed and know the camera's
optics, the model of the wavefront fit draws each star of a corner sensor with the exposure's aberrations.
Otherwise the corner sensors show the same kind of image as the other sensors.
"""

import math
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.focus.donut_model import DonutModel, make_parameters
from payloads.focus.optics import OPTICS_BY_CAMERA, intrinsic_zernikes_m
from rapid.definitions.camera.geometry import detector_to_focal_plane, focal_plane_to_field_angle
from rapid.definitions.camera.models import Camera, Detector, DetectorPurpose
from rapid.errors import PayloadError
from replay.simulated.extended_sources import add_stamp
from replay.simulated.plan import PlannedExposure


def has_corner_donuts(exposure: PlannedExposure, camera: Camera, detector: Detector) -> bool:
    """Return whether a detector gets donuts: it is a wavefront sensor with known optics, and the camera is in focus."""
    if detector.purpose is not DetectorPurpose.WAVEFRONT or not detector.z_mm or exposure.defocus_mm:
        return False
    if camera.name not in OPTICS_BY_CAMERA or exposure.physical_filter is None:
        return False
    try:
        intrinsic_zernikes_m(camera.name, band=exposure.physical_filter[0], defocus_mm=0.0, thx_rad=0.0, thy_rad=0.0)
    except PayloadError:
        return False
    return True


def add_corner_donuts(
    image: NDArray[np.float32],
    x: NDArray[Any],
    y: NDArray[Any],
    flux: NDArray[Any],
    *,
    exposure: PlannedExposure,
    camera: Camera,
    detector: Detector,
    fwhm_arcsec: float,
) -> None:
    """Add donuts of given flux, centred on whole pixels.

    Parameters
    ----------
    image : ndarray of shape (height, width), float32, electron
        Changed in place.
    x, y, flux : ndarrays of shape (n,)
    """
    coma_x, coma_y, astigmatism = (*exposure.zernikes_um, 0.0, 0.0, 0.0)[:3]
    # Z4 to Z8 in the camera's axes. A plan uses focal-plane axes, which swap x and y.
    zernikes_um = [0.0, 0.0, -astigmatism, coma_x, coma_y]
    fwhm_px = fwhm_arcsec / (camera.plate_scale_arcsec_per_mm * detector.pixel_mm)
    defocus_mm = -detector.z_mm
    if exposure.as_built is not None and exposure.as_built.has_real_camera:
        defocus_mm += exposure.causes.focus_offset_um / 1000.0
    half_size_px = math.ceil(1.35 * abs(defocus_mm) / math.sqrt(4 * camera.f_ratio**2 - 1) / detector.pixel_mm)
    for star_x, star_y, star_flux in zip(x, y, flux, strict=True):
        x_deg, y_deg = focal_plane_to_field_angle(camera, *detector_to_focal_plane(detector, star_x, star_y))
        model = DonutModel(
            camera.name,
            band=str(exposure.physical_filter)[0],
            defocus_mm=defocus_mm,
            thx_rad=math.radians(float(y_deg)),
            thy_rad=math.radians(float(x_deg)),
            size_px=2 * half_size_px + 1,
            pixel_m=detector.pixel_mm * 1e-3,
        )
        donut = np.maximum(model.draw(make_parameters(float(star_flux), fwhm_px, zernikes_um)), 0.0)
        stamp = np.rot90(donut.T, k=detector.n_quarter).astype(np.float32)
        add_stamp(image, stamp, round(float(star_x)) - half_size_px, round(float(star_y)) - half_size_px)
