"""Choose the exposure whose verdict applies, and say whether that verdict is still current. Pure functions."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from payloads.verdict.current import Currency
from payloads.verdict.grades import Judgement
from rapid.coordination.health.findings import ABSENT_ROLES, FindingKind, HealthFinding
from rapid.coordination.verdicts.last_image import LastImage
from rapid.job_queue.models import JobQueueStatus
from rapid.stores.alerts.night_state import NightState
from rapid.stores.results.models import SETTLED, ExposureSummary

SCIENCE_POOL = "science"
"""Name of the worker pool that processes new images."""

MAX_USUAL_WAIT = timedelta(seconds=15)
"""A verdict usually takes a few seconds, and the last one must not lose its colour with each exposure."""

VERDICT_TIMEOUT = timedelta(minutes=2)
"""Time after which the next verdict is overdue, counted from its exposure's arrival or from the last verdict."""

MAX_PAUSE = timedelta(minutes=10)
"""After a longer pause, the last verdict is outdated. Its action must not return with the next exposure."""

STOPPING_KINDS = frozenset({FindingKind.SHARED_STORE, FindingKind.NO_HEAD, FindingKind.STOPPED, FindingKind.NO_GATHER})
"""Stuck jobs are not among them: they may belong to another pipeline, and otherwise their exposures are seen to wait."""


@dataclass(frozen=True)
class Arrival:
    """The progress of an exposure.

    Attributes
    ----------
    arrived_at, judged_at
        When it was enqueued, and when it first had a final verdict, UTC; None if unknown, or not yet.
    has_failed
        Whether its processing has ended without a verdict.
    version
        That of its summary; 0 without one.
    """

    exposure_id: int
    arrived_at: datetime | None
    judged_at: datetime | None = None
    has_failed: bool = False
    exposure_time_s: float = 0.0
    is_sky: bool = True
    version: int = 0


@dataclass(frozen=True)
class NewestVerdict:
    """Which verdict of a camera applies, and how current it is.

    Attributes
    ----------
    exposure_id
        The exposure whose verdict applies; None in an empty night.
    later_ids
        The exposures that have arrived since, and have no final verdict yet.
    is_outdated
        Whether its advice must no longer be followed.
    stoppage
        Why a new exposure would get no verdict; empty if it would get one, or if that is not known.
    """

    exposure_id: int | None = None
    later_ids: tuple[int, ...] = ()
    currency: Currency = Currency.CURRENT
    note: str = ""
    is_outdated: bool = False
    stoppage: str = ""


def has_final_verdict(summary: ExposureSummary) -> bool:
    """Return whether a summary has a verdict that awaits none of the selected CCDs."""
    verdict = summary.verdict
    if verdict is None or verdict.is_provisional or (summary.detectors and not summary.n_finished):
        return False
    if summary.is_sky or verdict.judgement is not Judgement.CANNOT_TELL:
        return True

    # The verification of a calibration is incomplete until the last CCD is there.
    return all(status.state in SETTLED for status in summary.detectors.values())


def find_stoppage(status: JobQueueStatus, findings: Iterable[HealthFinding]) -> str:
    """Return a sentence on why a new exposure would get no verdict; empty if it would get one."""
    causes = [finding.cause for finding in findings if finding.kind in STOPPING_KINDS]
    if not any(SCIENCE_POOL in worker.pools.split(",") and worker.state != "silent" for worker in status.workers):
        causes.append(ABSENT_ROLES["worker"][0])
    return next(iter(causes), "")


def choose_current_exposure(newest_first: Iterable[Arrival], *, now: datetime) -> list[Arrival]:
    """Return the exposure whose verdict applies, followed by the later ones; nothing in an empty night.

    That is the newest one with a final verdict, unless the next verdict is overdue. Then it is the newest exposure.
    """
    seen: list[Arrival] = []
    for arrival in newest_first:
        if arrival.judged_at is not None and (not seen or _still_applies(arrival.judged_at, seen[-1], now=now)):
            return [arrival, *reversed(seen)]
        seen.append(arrival)
        if arrival.judged_at is not None or arrival.has_failed:
            break
    return seen[:1]


def _still_applies(judged_at: datetime, next_exposure: Arrival, *, now: datetime) -> bool:
    arrived_at = next_exposure.arrived_at or now
    if (arrived_at - judged_at - MAX_PAUSE).total_seconds() > next_exposure.exposure_time_s:
        return False
    return now - max(arrived_at, judged_at) <= VERDICT_TIMEOUT


def judge_currency(
    chosen: Sequence[Arrival], last: LastImage | None, *, stoppage: str | None, night_state: NightState, now: datetime
) -> NewestVerdict:
    """Return how current the verdict is that applies.

    Parameters
    ----------
    chosen
        From `choose_current_exposure`.
    last
        The newest image.
    stoppage
        From `find_stoppage`; None if no head has said so.
    """
    if not chosen:
        if stoppage is None:
            return NewestVerdict(currency=Currency.UNKNOWN, note="No updates.")
        empty = Currency.STOPPED if stoppage else Currency.QUIET
        return NewestVerdict(currency=empty, note="There is no exposure yet.", stoppage=stoppage)
    current, *later = chosen
    is_archival = last is not None and last.is_archival
    is_over = night_state is NightState.ENDED or (last is not None and now >= last.quiet_at)
    is_outdated = is_archival or (is_over and current.is_sky)  # Calibrations are taken before the night begins.

    currency, note = Currency.CURRENT, ""
    if stoppage is None:
        currency, note = Currency.UNKNOWN, "No updates."
    elif any(stoppage or now - (arrival.arrived_at or now) > MAX_USUAL_WAIT for arrival in later):
        subject = "A newer exposure is" if len(later) == 1 else f"{len(later)} newer exposures are"
        currency, note = Currency.WAITING, f"{subject} waiting."
    elif stoppage:
        currency, note = Currency.STOPPED, "The processing has stopped."
    elif is_archival or is_over:
        currency, note = Currency.QUIET, "No further image is expected."
    elif night_state is NightState.PAUSED and (current.is_sky or (last is not None and now >= last.late_at)):
        currency, note = Currency.PAUSED, "The night is paused."
    elif last is not None and now >= last.late_at and night_state is NightState.OBSERVING:
        currency, note = Currency.LATE, "The next image is overdue."
    later_ids = tuple(arrival.exposure_id for arrival in later)
    return NewestVerdict(current.exposure_id, later_ids, currency, note, is_outdated, stoppage or "")
