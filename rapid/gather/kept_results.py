"""Keep invariant I12: new work replaces a stored result only after it has succeeded. This module has no I/O.

The job queue forgets a detector's result as soon as its job is queued again, whoever has asked for that. A summary
therefore also includes the stored results that the queue no longer lists, unless the exposure was taken again.
"""

from collections.abc import Sequence
from datetime import datetime, timedelta

from rapid.board.dispatch.models import GatherJob
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.stores.results.models import (
    NOT_REDONE,
    UNSETTLED,
    DetectorResult,
    DetectorState,
    DetectorStatus,
    ExposureSummary,
)
from rapid.stores.results.provenance import summarise_provenance
from rapid.stores.results.sql import to_naive_utc

MIN_RETAKE_INTERVAL = timedelta(seconds=1)
"""Minimum time between two takes of an exposure. The headers of one take's detectors can differ by less."""


def keep_results(
    gather_job: GatherJob, results: Sequence[DetectorResult], earlier: Sequence[ExposureSummary]
) -> GatherJob:
    """Return a gather job in which every detector with a valid stored result is finished.

    Parameters
    ----------
    earlier
        The earlier versions of the summary.
    """
    begin = StoredMetadata(gather_job.info).begin
    kept = {
        result.detector: result.metrics
        for result in results
        if result.detector not in gather_job.finished and not _is_of_earlier_take(result, begin, earlier)
    }
    statuses = {detector: _describe_kept(gather_job.detectors.get(detector)) for detector in kept}
    return gather_job.model_copy(
        update={
            "expected": gather_job.expected.union(kept),
            "finished": gather_job.finished.union(kept),
            "detectors": gather_job.detectors | statuses,
            "results": gather_job.results | kept,
        }
    )


def _is_of_earlier_take(result: DetectorResult, begin: datetime | None, earlier: Sequence[ExposureSummary]) -> bool:
    """Return whether the exposure had another start before, and the result belongs to that one."""
    result_begin = to_naive_utc(result.begin)
    if begin is None or result_begin is None:
        return False
    earlier_begins = filter(None, (summary.metadata.begin for summary in earlier))
    return any(
        abs(other - begin) >= MIN_RETAKE_INTERVAL and abs(other - result_begin) < abs(begin - result_begin)
        for other in earlier_begins
    )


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
