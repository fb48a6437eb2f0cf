"""Distinguish the results of an exposure's science detectors from those of its wavefront sensors and guiders."""

from collections.abc import Collection

from rapid.definitions.camera.store import load_camera
from rapid.errors import NotFoundError
from rapid.stores.results.models import ExposureSummary


def has_science_detectors(camera: str, detectors: Collection[int]) -> bool:
    """Whether a batch has a science detector. If its detectors are unknown, it is assumed to have one."""
    try:
        definition = load_camera(camera)
    except NotFoundError:
        return True
    return not definition.science_ids.isdisjoint(detectors) or definition.by_id.keys().isdisjoint(detectors)


def is_science_summary(summary: ExposureSummary) -> bool:
    """Whether a summary is for the science detectors. Wavefront sensors and guiders have separate summaries."""
    return has_science_detectors(summary.camera, summary.detectors)
