"""Make a provisional verdict from an exposure's first CCDs, to show until the results of all CCDs are combined.

The first CCD finishes seconds before the last one, so the observer can react that much earlier. CCDs that are still
being processed count neither as missing nor as unilluminated.
"""

from dataclasses import dataclass
from typing import Any

from payloads.focal_plane.sky_angles import moon_metrics
from payloads.focal_plane.statistics import focal_plane_metrics
from payloads.verdict.features.inputs import PlainDetector
from payloads.verdict.judge import judge
from payloads.verdict.requirements import Requirements
from payloads.verdict.verdict import Verdict
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.models import is_on_sky
from rapid.display.live.exposure_state import LiveBatch
from rapid.stores.results.models import UNSETTLED, DetectorState, DetectorStatus

CCD_GROWTH_FACTOR_FOR_UPDATE = 2
"""The verdict is recomputed when the number of finished CCDs has grown by this factor: eight times for 189 CCDs."""


@dataclass
class _PartialSummary:
    """A summary of the finished CCDs, as `payloads.verdict.judge` reads it."""

    image_type: str
    metrics: dict[str, Any]
    info: dict[str, Any]
    control: dict[str, Any]
    detectors: dict[int, DetectorStatus]
    is_build: bool = False


def count_ccds_if_verdict_due(batch: LiveBatch) -> int:
    """Return the number of finished CCDs if a new provisional verdict is due, otherwise 0."""
    if batch.summary is not None or batch.is_calib_build or not is_on_sky(batch.image_type, batch.info):
        return 0
    n_finished = sum(
        detector_status.state is DetectorState.FINISHED for detector_status in batch.detector_statuses.values()
    )
    is_due = n_finished >= CCD_GROWTH_FACTOR_FOR_UPDATE * batch.n_provisional_ccds or (
        batch.is_settled and n_finished > batch.n_provisional_ccds
    )
    return n_finished if is_due else 0


def make_provisional_verdict(batch: LiveBatch, camera: Camera, requirements: Requirements) -> Verdict | None:
    """Return the verdict on the finished CCDs of a batch; None if their stars were not measured."""
    first_results = [
        PlainDetector(detector_status.detector, dict(detector_status.metrics))
        for detector_status in batch.detector_statuses.values()
        if detector_status.state is DetectorState.FINISHED and detector_status.detector in camera.by_id
    ]
    if not any("n_psf_stars" in row.metrics for row in first_results):
        return None  # The pipeline does not detect stars.
    statuses = {
        detector_id: DetectorStatus(
            state=DetectorState.QUEUED if detector_status.state in UNSETTLED else detector_status.state
        )
        for detector_id, detector_status in batch.detector_statuses.items()
    }
    metrics = focal_plane_metrics({row.detector: row.metrics for row in first_results}) | moon_metrics(
        batch.info, camera
    )
    # Omit the CCD selection from the operators' settings, so that CCDs whose raws have not arrived do not count as missing.
    control_settings = {"requirements": batch.control.get("requirements")}
    return judge(
        _PartialSummary(batch.image_type, metrics, batch.info, control_settings, statuses),
        camera,
        first_results,
        requirements=requirements,
        is_provisional=True,
    )
