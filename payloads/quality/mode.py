"""Choose the kind of measurement for an image: stars, donuts, spectra or none."""

from collections.abc import Mapping
from enum import StrEnum
from typing import Any

from payloads.focus.pairs import DEFOCUS_PER_FOCUSZ
from payloads.measured import Metric, get_number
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


def choose_mode(info: ExposureInfo, detector: Detector, header: Mapping[str, Any] | None = None) -> MeasurementMode:
    """Return the kind of measurement that is tried first. Between stars and donuts, the image has the last word."""
    if info.image_type.is_calibration:
        return MeasurementMode.SKIP
    if is_dispersed(HeaderValues(header or {}), info.physical_filter):
        return MeasurementMode.SPECTRUM
    if info.image_type is ImageType.CWFS or (detector.purpose is DetectorPurpose.WAVEFRONT and detector.z_mm):
        return MeasurementMode.DONUT
    return MeasurementMode.PHOTO


def may_show_donuts(metrics: Mapping[str, Metric], camera: Camera) -> bool:
    """Return whether the measurement of stars has found large rings, or sources without any star.

    Only a telescope with wavefront sensing has a use for donuts. For the others, the metrics of rings are enough.
    """
    if not (camera.has_hexapod or camera.name in DEFOCUS_PER_FOCUSZ):
        return False
    has_large_rings = (get_number(metrics, "ring_diameter_px") or 0.0) > DONUT_DIAMETER_PX
    has_only_other_sources = bool(metrics.get("n_sources")) and not metrics.get("n_psf_stars")
    return has_large_rings or has_only_other_sources
