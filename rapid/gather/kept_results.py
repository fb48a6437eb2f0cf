"""Keep invariant I12: new work replaces a stored result only after it has succeeded. This module has no I/O.

The job queue forgets a detector's result as soon as its job is queued again, whoever has asked for that. A summary
therefore also includes the stored results that the queue no longer lists. Those of an earlier take are not stored any more.
"""

from collections.abc import Sequence

from rapid.definitions.exposure.times import as_utc
from rapid.job_queue.models import GatherJob
from rapid.stores.results.models import (
    NOT_REDONE,
    UNSETTLED,
    DetectorResult,
    DetectorState,
    DetectorStatus,
    ExposureSummary,
)
from rapid.stores.results.provenance import summarise_provenance


def keep_results(gather_job: GatherJob, results: Sequence[DetectorResult]) -> GatherJob:
    """Return a gather job in which every detector with a stored result is finished."""
    kept = {result.detector for result in results} - gather_job.finished
    statuses = {detector: _describe_kept(gather_job.detectors.get(detector)) for detector in sorted(kept)}
    return gather_job.model_copy(
        update={
            "expected": gather_job.expected.union(kept),
            "finished": gather_job.finished.union(kept),
            "detectors": gather_job.detectors | statuses,
        }
    )


def keep_marks(gather_job: GatherJob, results: Sequence[DetectorResult], previous: ExposureSummary) -> GatherJob:
    """Return a gather job in which kept results are still marked. A batch that was restored lists them as finished."""
    statuses = {
        result.detector: previous.detectors[result.detector]
        for result in results
        if result.detector in previous.not_redone.keys() & gather_job.finished
        if result.finished_at and previous.gathered_at and as_utc(result.finished_at) < as_utc(previous.gathered_at)
    }
    return gather_job.model_copy(update={"detectors": gather_job.detectors | statuses})


def _describe_kept(new_job: DetectorStatus | None) -> DetectorStatus:
    """Return the status of a detector that keeps its result. It has a reason once the new job has ended."""
    if new_job is None or new_job.state in UNSETTLED:
        return DetectorStatus(state=DetectorState.FINISHED)
    reason = f"{NOT_REDONE}: {new_job.reason or new_job.state.value}"
    return DetectorStatus(state=DetectorState.FINISHED, reason=reason)


def find_unchanged(
    summary: ExposureSummary, results: Sequence[DetectorResult], earlier: Sequence[ExposureSummary]
) -> ExposureSummary | None:
    """Return the first of the earlier versions that has a final verdict on the same results as a new summary."""
    provenance = summarise_provenance(summary.pipeline, results, software_version="", host="")
    compared = {"results", "config_hashes", "calibs", "raws_sha256", "inputs"}
    for other in earlier:
        is_provisional = other.verdict is not None and other.verdict.is_provisional
        if is_provisional or other.provenance is None or _list_states(other) != _list_states(summary):
            continue
        if other.provenance.model_dump(include=compared) == provenance.model_dump(include=compared):
            return other
    return None


def _list_states(summary: ExposureSummary) -> dict[int, DetectorState]:
    return {detector: status.state for detector, status in summary.detectors.items()}
