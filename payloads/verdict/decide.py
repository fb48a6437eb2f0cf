"""Combine the checks and the causes of an exposure into its verdict. Pure functions."""

from collections.abc import Collection, Iterable, Sequence
from datetime import datetime

from payloads.verdict.causes import SHAPE_GROUPS, CauseGroup
from payloads.verdict.grades import Judgement, LimitedQuantity, find_worst
from payloads.verdict.limits import measure_miss_factor
from payloads.verdict.models import Cause
from payloads.verdict.precedence import rank_causes
from payloads.verdict.sentences import describe_miss
from payloads.verdict.verdict import (
    Check,
    NotMeasured,
    UnmeasuredCode,
    Verdict,
    capitalise,
    describe_since,
    find_explanation,
)


def decide_verdict(
    checks: Iterable[Check],
    causes: Iterable[Cause],
    *,
    fwhm_arcsec: float | None = None,
    not_measured: Iterable[NotMeasured] = (),
    declared: Collection[str] = (),
) -> Verdict:
    """Return the verdict on an exposure of the sky.

    The grade is the worst among those of the checks and those of the causes (`Cause.grade`). The reason names the cause
    of that grade, and the action is that cause's.

    Parameters
    ----------
    causes
        The largest loss first.
    fwhm_arcsec
        The delivered FWHM, not converted to the zenith.
    declared
        The quantities whose limits a user has set. One that decides the grade is always named.
    """
    checks = sorted(checks, key=_rank_check)
    causes = list(causes)
    not_measured = tuple(not_measured)

    missed = [check for check in checks if check.judgement.is_miss]
    judgement = _find_worst_grade(missed, causes, not_measured)

    implied = _find_implied_misses(missed, causes)
    ranked_causes = rank_causes(causes, judgement, missed, implied)
    shown_checks = _drop_implied_checks(checks, implied, ranked_causes, judgement)
    verdict = Verdict(judgement=judgement, causes=ranked_causes, checks=shown_checks, not_measured=not_measured)

    main_cause = next(iter(verdict.causes_to_correct), None)
    reason = _describe_reason(verdict, main_cause, fwhm_arcsec=fwhm_arcsec, declared=declared)
    advice = main_cause.advice if main_cause else ""
    return verdict.model_copy(update={"reason": reason, "advice": advice})


def _find_worst_grade(
    missed: Sequence[Check], causes: Sequence[Cause], not_measured: Sequence[NotMeasured]
) -> Judgement:
    """Return the grade of an exposure. Without a FWHM of confirmed stars, it cannot be Good."""
    grades = [cause.grade for cause in causes]
    grades += [check.judgement for check in missed]
    if _find_unmeasured(not_measured, LimitedQuantity.IMAGE_QUALITY):
        grades.append(Judgement.CANNOT_TELL)
    if _find_unmeasured(not_measured, UnmeasuredCode.RECURRENCE):
        grades.append(Judgement.USABLE)
    return find_worst(grades) or Judgement.GOOD


def _find_unmeasured(not_measured: Sequence[NotMeasured], code: str) -> NotMeasured | None:
    return next((entry for entry in not_measured if entry.code == code), None)


def _find_implied_misses(missed: Sequence[Check], causes: Sequence[Cause]) -> list[Check]:
    """Return the miss of the effective exposure time, if one of the losses that it includes is graded as badly."""
    other_grades = [cause.grade for cause in causes]
    other_grades += [check.judgement for check in missed if not (_is_total(check) or check.is_on_metric)]
    totals = filter(_is_total, missed)
    return [check for check in totals if find_worst([check.judgement, *other_grades]) in other_grades]


def _drop_implied_checks(
    checks: Sequence[Check], implied: Sequence[Check], ranked_causes: Sequence[Cause], judgement: Judgement
) -> list[Check]:
    """Return the checks that are shown. An implied one stays if nothing else shows why the first cause leads."""
    shown = [check for check in checks if check not in implied]
    if not ranked_causes:
        return shown

    leading = ranked_causes[0]
    decisive = [check for check in shown if check.judgement is judgement]
    if leading.grade is judgement or any(leading.explains(check.requirement) for check in decisive):
        return shown
    return [check for check in checks if check in shown or check.judgement is judgement]


def _describe_reason(
    verdict: Verdict, main_cause: Cause | None, *, fwhm_arcsec: float | None, declared: Collection[str]
) -> str:
    """Return the main cause, followed by the missed limits that are needed to understand the grade."""
    sentences = []
    if main_cause is not None:
        sentences.append(f"{capitalise(main_cause.text)}.")

    needs_numbers = main_cause is None or not _is_graded_by_itself(main_cause)
    for check in verdict.checks:
        if not check.judgement.is_miss:
            continue
        is_declared = check.requirement in declared
        decides_grade = check.judgement is verdict.judgement
        has_no_other_cause = find_explanation(check, verdict.causes) in (None, main_cause)
        if (needs_numbers and has_no_other_cause) or (is_declared and decides_grade):
            sentences.append(describe_miss(check, fwhm_arcsec, is_declared=is_declared))

    missing_fwhm = _find_unmeasured(verdict.not_measured, LimitedQuantity.IMAGE_QUALITY)
    if needs_numbers and missing_fwhm and verdict.judgement is Judgement.CANNOT_TELL:
        sentences.append(f"{capitalise(missing_fwhm.why)}. The FWHM could not be measured.")

    recurrence = _find_unmeasured(verdict.not_measured, UnmeasuredCode.RECURRENCE)
    if recurrence and verdict.judgement is Judgement.USABLE:
        sentences.append(f"{capitalise(recurrence.why)}.")
    if planes := _find_unmeasured(verdict.not_measured, UnmeasuredCode.PLANES):
        sentences.append(f"{capitalise(planes.why)}.")
    return " ".join(sentences)


def _is_graded_by_itself(cause: Cause) -> bool:
    """Return whether a cause has a grade that it did not take over from a finding that it replaced."""
    message = cause.kind.spec.messages.get(cause.variant)
    return cause.grade is not None and (message is None or message.grade is not None)


def _is_total(check: Check) -> bool:
    return check.requirement == LimitedQuantity.EFFECTIVE_TIME


def _rank_check(check: Check) -> tuple[bool, bool, bool, float]:
    """Return a key that sorts by grade, then single losses before their total, and then the largest miss first."""
    miss = 0.0
    if check.value is not None:
        miss = measure_miss_factor(check.value, check.limit, is_upper=check.is_upper)
    return check.judgement is not Judgement.BAD, check.judgement is not Judgement.USABLE, _is_total(check), -miss


def list_warnings(verdict: Verdict) -> list[Cause]:
    """Return the notes on a Good exposure that only serve to have the stars' shape or the sky corrected in time."""
    if verdict.judgement is not Judgement.GOOD:
        return []
    groups = {*SHAPE_GROUPS, CauseGroup.SKY_BACKGROUND}
    return [cause for cause in verdict.causes_to_correct if cause.is_actionable and cause.kind.spec.group in groups]


def drop_late_warnings(verdict: Verdict, live: Verdict) -> Verdict:
    """Return a verdict with hindsight without those `list_warnings` that nobody could have been given in time."""
    timely = {cause.kind for cause in live.causes_to_correct}
    late = [cause for cause in list_warnings(verdict) if cause.kind not in timely]
    if not late:
        return verdict

    causes = [cause for cause in verdict.causes if cause not in late]
    causes += [cause.model_copy(update={"is_significant": False}) for cause in late]
    return decide_verdict(verdict.checks, causes, not_measured=verdict.not_measured)


def add_cause_start_time(
    verdict: Verdict, begin: datetime | None, previous: Verdict | None, previous_begin: datetime | None
) -> Verdict:
    """Return the verdict with the time since which its main cause has lasted, if the previous exposure had it too.

    Parameters
    ----------
    begin, previous_begin
        The starts of the two exposures, UTC.
    """
    if begin is None or previous is None or not (verdict.judgement.is_miss and previous.judgement.is_miss):
        return verdict
    since = previous.since or previous_begin
    if since is None or not (verdict.main_cause and previous.main_cause):
        return verdict
    if verdict.causes_to_correct[0].name != previous.causes_to_correct[0].name:
        return verdict
    return verdict.model_copy(update={"since": since, "reason": verdict.reason + describe_since(since)})
