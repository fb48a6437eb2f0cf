"""Distinguish the results of an exposure's science detectors from those of its wavefront sensors and guiders."""

from collections.abc import Iterable

from rapid.definitions.camera.models import DetectorPurpose
from rapid.definitions.camera.store import load_camera
from rapid.errors import NotFoundError
from rapid.stores.results.models import ExposureSummary


def has_science_detectors(camera: str, detectors: Iterable[int]) -> bool:
    """Whether a batch has a science detector. If its detectors are unknown, it is assumed to have one."""
    try:
        by_id = load_camera(camera).by_id
    except NotFoundError:
        return True
    purposes = {by_id[number].purpose for number in detectors if number in by_id}
    return not purposes or DetectorPurpose.SCIENCE in purposes


def is_science_summary(summary: ExposureSummary) -> bool:
    """Whether a summary is for the science detectors. Wavefront sensors and guiders have separate summaries."""
    return has_science_detectors(summary.camera, summary.detectors)
