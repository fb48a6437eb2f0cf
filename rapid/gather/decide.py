"""Compute the contents of a focal-plane summary from the detectors' results, without I/O.

The job queue decides when a summary is due: when every detector has a final state, or after a timeout.
"""

from payloads.focal_plane.statistics import focal_plane_metrics
from rapid.definitions.exposure.ids import exposure_id_to_day_obs, exposure_id_to_seq_num
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.job_queue.models import GatherJob
from rapid.stores.results.models import DetectorState, ExposureSummary, GatherReason

COMPLETE_STATES = frozenset({DetectorState.FINISHED, DetectorState.EXCLUDED, DetectorState.SUPERSEDED})
"""Detector states that do not make a summary incomplete."""


NOT_EXPECTED_STATES = frozenset({DetectorState.EXCLUDED, DetectorState.SUPERSEDED})
"""States of the detectors from which no result is expected."""


def summarise(gather_job: GatherJob, *, run: str) -> ExposureSummary:
    """Return the summary for a gather job, without its products."""
    # Excluded detectors and superseded ones (postponed in favour of newer exposures) do not count as missing. Any other
    # detector without a result makes the summary partial, and the summary records why.
    info = dict(gather_job.info)
    expected = {
        detector for detector, status in gather_job.detectors.items() if status.state not in NOT_EXPECTED_STATES
    }
    is_complete = all(status.state in COMPLETE_STATES for status in gather_job.detectors.values())
    metadata = StoredMetadata(info)
    return ExposureSummary(
        run=run,
        camera=gather_job.camera,
        exposure=gather_job.batch.exposure_id,
        day_obs=metadata.day_obs or exposure_id_to_day_obs(gather_job.batch.exposure_id),
        seq_num=metadata.seq_num or exposure_id_to_seq_num(gather_job.batch.exposure_id),
        pipeline=gather_job.batch.pipeline,
        image_type=gather_job.image_type,
        version=gather_job.version,
        reason=gather_job.reason,
        token=gather_job.token,
        n_finished=len(gather_job.finished),
        n_expected=len(expected | gather_job.finished),
        is_complete=is_complete,
        detectors=gather_job.detectors,
        metrics=focal_plane_metrics(
            {detector: gather_job.results.get(detector, {}) for detector in gather_job.finished}
        ),
        info=info,
        control=dict(gather_job.control),
    )


def is_waiting_for_raws(summary: ExposureSummary) -> bool:
    """Return whether another summary must follow: this one timed out with raws missing, and its verdict is provisional."""
    is_provisional = summary.verdict is not None and summary.verdict.is_provisional
    return is_provisional and summary.reason is GatherReason.TIMEOUT and bool(summary.not_arrived)
