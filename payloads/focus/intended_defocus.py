"""Work out the defocus at which a single image of donuts was meant to be taken.

No header has it: FOCUSZ is a position, and the position of focus is unknown. The type and the reason give the side of
focus, and the size of the donuts decides between the possible distances.
"""

import math

from payloads.focus.pairs import DEFOCUS_PER_FOCUSZ, FocusSide, focus_side
from rapid.definitions.camera.models import Camera, Detector, DetectorPurpose
from rapid.definitions.exposure.models import ExposureInfo

HEXAPOD_DEFOCUS_MM = 1.5
"""The defocus of a pair in Rubin's scripts, which is also that of the corner sensors."""

DEFOCUS_TOLERANCE = 0.2
"""Largest relative difference between an intended and a measured defocus."""


def get_sensor_defocus_mm(detector: Detector) -> float:
    """Return the built-in defocus, positive beyond focus. The halves SW0, at a height of -1.5 mm, are extra-focal."""
    return -detector.z_mm if detector.purpose is DetectorPurpose.WAVEFRONT else 0.0


def find_camera_defocus_mm(info: ExposureInfo, camera: Camera, *, measured_mm: float | None = None) -> float:
    """Return the intended defocus of the whole camera, positive beyond focus; 0 if it is meant to be in focus.

    Parameters
    ----------
    measured_mm
        The defocus that the donuts of a science CCD show, without a sign. Without it, the result is a first guess.
    """
    side = focus_side(vars(info), camera=camera.name)
    if side is None:
        return 0.0
    sign = -1.0 if side is FocusSide.INTRA else 1.0

    # FOCUSZ is the defocus only where focus happens to be near zero, as for LATISS.
    distances_mm = [abs((info.focus_z_mm or 0.0) * DEFOCUS_PER_FOCUSZ.get(camera.name, 1.0))]
    if camera.has_hexapod:
        distances_mm.insert(0, HEXAPOD_DEFOCUS_MM)
    if measured_mm is None:
        return sign * distances_mm[0]

    confirmed = (
        distance for distance in distances_mm if math.isclose(distance, measured_mm, rel_tol=DEFOCUS_TOLERANCE)
    )
    return sign * next(confirmed, measured_mm)
