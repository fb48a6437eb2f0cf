"""Word a verdict for `rapid status`, which gives an action only while it should be carried out."""

from datetime import UTC, datetime, timedelta

from payloads.verdict.verdict import Verdict, recall_advice
from rapid.alerts.exposures import AlertExposure
from rapid.definitions.exposure.arrival_stamp import ArrivalStamp
from rapid.definitions.exposure.times import as_utc
from rapid.stores.alerts.night_state import NightState, NightStateStore
from rapid.stores.alerts.store import AlertStore
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.newest import read_latest_summaries, select_newest_summaries
from rapid.stores.results.store import ResultsStore

MAX_ADVICE_AGE = timedelta(hours=1)
"""Time without an image after which the telescope is assumed to be closed."""


def word_verdict(verdict: Verdict, summary: ExposureSummary, results: ResultsStore) -> str:
    """Return the verdict on a summary in one line, with outdated advice in the past tense."""
    if not verdict.all_advice or _is_current(summary, results):
        return verdict.text
    return recall_advice(verdict.description, verdict.all_advice)


def _is_current(summary: ExposureSummary, results: ResultsStore) -> bool:
    now = datetime.now(UTC)
    newest = select_newest_summaries(read_latest_summaries(results, summary.camera), now=now)
    if all(other.exposure != summary.exposure for other in newest):
        return False

    exposure = AlertExposure.from_summary(summary)
    acknowledged = exposure.list_acknowledged(AlertStore(results.engine).list_firing(summary.camera, now=now))
    if acknowledged and acknowledged == exposure.orders:
        return False

    stamp = ArrivalStamp.from_info(summary.info)
    if stamp is not None and stamp.is_archival:
        return False
    if not summary.is_sky:  # Calibrations are taken before the night begins.
        return True

    has_ended = NightStateStore(results.engine).current(summary.camera).state is NightState.ENDED
    return not has_ended and now - as_utc(summary.gathered_at or now) < MAX_ADVICE_AGE
