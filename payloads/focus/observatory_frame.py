"""Convert a fitted wavefront to the conventions of the observatory's active optics.

Our fit gives deviations from the perfect telescope in the camera coordinate system (CCS), as the ``_deviation`` columns of
the observatory's wavefront pipeline ``ts_wep`` do. The observatory's database ConsDB stores the total wavefront in the
optical coordinate system (OCS), which does not turn with the rotator.
"""

import math
from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.focal_plane.sky_angles import find_zenith_direction
from payloads.focus import zernike
from payloads.focus.joint_documents import JointReport, SiteWavefront
from payloads.focus.optics import intrinsic_zernikes_m
from rapid.base.runtime.numbers import wrap_to_180_deg
from rapid.definitions.camera.models import Camera, Detector, DetectorPurpose


def find_site_detector(camera: Camera, site: SiteWavefront) -> Detector:
    """Return the detector under which a field position's wavefront is stored; for a corner, the extra-focal half."""
    for detector in camera.detectors:
        if detector.raft == site.name and detector.purpose is DetectorPurpose.WAVEFRONT and detector.z_mm < 0:
            return detector
    return camera.by_name[site.name]


def intrinsic_zernikes_um(report: JointReport, site: SiteWavefront) -> NDArray[np.float64]:
    """Return the Zernikes of the perfect telescope at a site, for the terms of the report."""
    angles = {"thx_rad": math.radians(site.thx_deg), "thy_rad": math.radians(site.thy_deg)}
    return 1e6 * np.array(intrinsic_zernikes_m(report.optics, band=report.band, defocus_mm=0.0, **angles))[report.noll]


def physical_rotator_deg(info: Mapping[str, Any], camera: Camera) -> float | None:
    """Return the angle of the Simonyi telescope's rotator, in [-180, 180); None if the header lacks the pointing.

    As in ``donut_viz``, it is the parallactic angle minus the camera's position angle on the sky, minus 90 degrees.
    """
    zenith_deg = find_zenith_direction(info, camera)
    return None if zenith_deg is None else wrap_to_180_deg(camera.parity * zenith_deg - 90.0)


def rotate_to_optical_axes(
    noll: Sequence[int], zernikes: NDArray[np.float64], *, rotator_deg: float
) -> NDArray[np.float64]:
    """Rotate Zernikes from the camera's axes to those of the optics.

    Examples
    --------
    >>> rotate_to_optical_axes([7, 8], np.array([0.0, 1.0]), rotator_deg=90.0).round(6) + 0.0  # x of the camera is y
    array([1., 0.])
    """
    rotation = zernike.rotation_matrix(max(noll), -math.radians(rotator_deg))
    return zernikes @ rotation[np.ix_(noll, noll)]
