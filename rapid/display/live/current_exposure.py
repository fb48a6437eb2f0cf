"""Choose the exposure that *Now* shows, and whose action is to be carried out: the newest one with a final verdict."""

from collections.abc import Iterable
from datetime import datetime, timedelta

from payloads.verdict.verdict import Judgement
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.definitions.exposure.times import as_utc
from rapid.display.live.exposure_state import LiveBatch, LiveExposure
from rapid.stores.results.models import SETTLED, DetectorState, ExposureSummary

VERDICT_TIMEOUT = timedelta(minutes=2)
"""Time after which the next verdict is overdue, counted from its exposure's arrival or from the last verdict."""

MAX_PAUSE = timedelta(minutes=10)
"""After a longer pause, the last verdict is outdated. Its action must not return with the next exposure."""


def has_final_verdict(summary: ExposureSummary) -> bool:
    """Return whether a summary has a verdict that awaits none of the selected CCDs."""
    verdict = summary.verdict
    if verdict is None or verdict.is_provisional or (summary.detectors and not summary.n_finished):
        return False
    if summary.is_sky or verdict.judgement is not Judgement.CANNOT_TELL:
        return True

    # The verification of a calibration is incomplete until the last CCD is there.
    return all(status.state in SETTLED for status in summary.detectors.values())


def choose_current_exposure(newest_first: Iterable[LiveExposure], *, now: datetime) -> int | None:
    """Return the id of the exposure whose final verdict stays; None if the newest exposure must be shown instead."""
    next_exposure = None
    for exposure in newest_first:
        batch = exposure.main_batch
        if batch.judged_at is not None:
            still_applies = next_exposure is None or _still_applies(as_utc(batch.judged_at), next_exposure, now=now)
            return exposure.exposure_id if still_applies else None
        if _has_ended_without_verdict(batch):
            return None
        next_exposure = exposure
    return None


def _still_applies(judged_at: datetime, next_exposure: LiveExposure, *, now: datetime) -> bool:
    arrived_at = as_utc(next_exposure.first_seen or now)
    exposure_time_s = StoredMetadata(next_exposure.main_batch.info).exposure_time_s or 0.0
    if (arrived_at - judged_at - MAX_PAUSE).total_seconds() > exposure_time_s:
        return False
    return now - max(arrived_at, judged_at) <= VERDICT_TIMEOUT


def _has_ended_without_verdict(batch: LiveBatch) -> bool:
    if batch.summary is not None and batch.summary.n_finished:
        return batch.summary.verdict is None

    states = {status.state for status in batch.detector_statuses.values()}
    has_failures = bool(states & {DetectorState.FAILED, DetectorState.QUARANTINED})
    return has_failures and batch.is_settled and DetectorState.FINISHED not in states
