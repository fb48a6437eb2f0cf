"""Choose the kind of measurement for an image: stars, donuts, spectra or none."""

from collections.abc import Mapping
from enum import StrEnum
from typing import Any

from payloads.focus.pairs import DEFOCUS_PER_FOCUSZ
from rapid.definitions.camera.models import Camera, Detector, DetectorPurpose
from rapid.definitions.exposure.dispersers import is_dispersed
from rapid.definitions.exposure.header_values import HeaderValues
from rapid.definitions.exposure.models import ExposureInfo, ImageType

DONUT_DIAMETER_PX = 50.0
"""Minimum diameter at which a defocused star is measured as a donut, with a central hole."""


class MeasurementMode(StrEnum):
    """The kind of measurement for an image."""

    PHOTO = "photo"
    """Imaging of point sources in focus."""

    DONUT = "donut"
    """Far out of focus."""

    SPECTRUM = "spectrum"
    """A spectrum or an arc: only the sky is measured."""

    SKIP = "skip"
    """No sky in the image."""


def donuts_are_expected(info: ExposureInfo, camera: Camera, detector: Detector) -> bool:
    """Return whether the stars were deliberately defocused into donuts.

    This is False for cameras whose focus value in the header has an arbitrary zero point.
    """
    # A secondary mirror's position includes the night's focus corrections, which can be as large as a donut's offset.
    if camera.headers.focus is not None or camera.name in DEFOCUS_PER_FOCUSZ:
        return False
    return expected_donut_diameter_px(info, camera, detector) > DONUT_DIAMETER_PX


def commanded_defocus_um(info: ExposureInfo, detector: Detector) -> float | None:
    """Return the commanded and built-in defocus [um]; positive beyond focus (extra-focal); None if unknown.

    Notes
    -----
    The header key FOCUSZ is the camera's offset in the direction of the incoming light: positive is beyond focus. The
    heights of the wavefront sensors' halves have the opposite sign: the halves SW0, at -1.5 mm, are extra-focal. Where
    FOCUSZ moves the secondary mirror, it is converted to the defocus at the detector.
    """
    height_mm = detector.z_mm if detector.purpose is DetectorPurpose.WAVEFRONT else 0.0
    total_mm = (info.focus_z_mm or 0.0) * DEFOCUS_PER_FOCUSZ.get(info.camera, 1.0) - height_mm
    return total_mm * 1000.0 if total_mm else None


def expected_donut_diameter_px(info: ExposureInfo, camera: Camera, detector: Detector) -> float:
    """Return the diameter of a star due to the commanded defocus, in paraxial approximation; 0 if unknown."""
    return abs(commanded_defocus_um(info, detector) or 0.0) / 1000.0 / camera.f_ratio / detector.pixel_mm


def choose_mode(
    info: ExposureInfo, camera: Camera, detector: Detector, header: Mapping[str, Any] | None = None
) -> MeasurementMode:
    """Return the kind of measurement for an image, from its headers alone."""
    if info.image_type.is_calibration:
        return MeasurementMode.SKIP
    if is_dispersed(HeaderValues(header or {}), info.physical_filter):
        return MeasurementMode.SPECTRUM
    if info.image_type is ImageType.CWFS or donuts_are_expected(info, camera, detector):
        return MeasurementMode.DONUT
    return MeasurementMode.PHOTO
