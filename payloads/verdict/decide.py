"""Combine the checks and the causes of an exposure into its verdict. Pure functions."""

from collections.abc import Collection, Iterable, Mapping
from datetime import datetime

from payloads.verdict.causes import CauseKind
from payloads.verdict.grades import Judgement, LimitedQuantity, find_worst
from payloads.verdict.limits import make_check, measure_miss_factor
from payloads.verdict.models import Cause
from payloads.verdict.precedence import rank_causes
from payloads.verdict.sentences import describe_miss
from payloads.verdict.verdict import Check, NotMeasured, Verdict, capitalise, describe_since, find_explanation

REQUEST_LIMIT_SOURCE = "The exposure asked for it. (the request)"
"""The `Check.source` of a limit that was given in a processing request."""
MISSED_LIMIT_ADVICE = "Repeat the exposure in better conditions, or relax the limit. Nothing else is wrong."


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
    checks, causes, unmeasured = sorted(checks, key=_rank_check), list(causes), tuple(not_measured)
    missed = [check for check in checks if check.judgement.is_miss]
    grades = [*(check.judgement for check in missed if not _is_total(check)), *(cause.grade for cause in causes)]
    no_fwhm = next((entry for entry in unmeasured if entry.code == LimitedQuantity.IMAGE_QUALITY), None)
    judgement = (
        find_worst([Judgement.CANNOT_TELL if no_fwhm else None, *grades, *(check.judgement for check in missed)])
        or Judgement.GOOD
    )
    # The effective exposure time includes the other losses, so a miss is listed only if they do not give its grade.
    implied = [check for check in missed if _is_total(check) and find_worst([check.judgement, *grades]) in grades]
    ranked = rank_causes(causes, judgement, missed, implied)
    decisive = [check for check in missed if check.judgement is judgement and check not in implied]
    if ranked and ranked[0].grade is not judgement and not any(ranked[0].explains(one.requirement) for one in decisive):
        implied = [check for check in implied if check.judgement is not judgement]  # It is why this cause leads.
    checks, missed = ([check for check in group if check not in implied] for group in (checks, missed))
    verdict = Verdict(judgement=judgement, causes=ranked, checks=checks, not_measured=unmeasured)
    main_cause = next(iter(verdict.causes_to_correct), None)
    sentences = [] if main_cause is None else [f"{capitalise(main_cause.text)}."]
    needs_numbers = main_cause is None or not _is_graded_by_itself(main_cause)
    for check in missed:
        is_declared = check.requirement in declared
        is_explained = needs_numbers and find_explanation(check, verdict.causes) in (None, main_cause)
        if is_explained or (is_declared and check.judgement is judgement):
            sentences.append(describe_miss(check, fwhm_arcsec, is_declared=is_declared))
    if needs_numbers and no_fwhm is not None and judgement is Judgement.CANNOT_TELL:
        sentences.append(f"{capitalise(no_fwhm.why)}. The FWHM could not be measured.")
    return verdict.model_copy(update={"reason": " ".join(sentences), "advice": main_cause.advice if main_cause else ""})


def _is_graded_by_itself(cause: Cause) -> bool:
    """Return whether a cause has a grade that it did not take over from a finding that it replaced."""
    message = cause.kind.spec.messages.get(cause.variant)
    return cause.grade is not None and (message is None or message.grade is not None)


def _is_total(check: Check) -> bool:
    return check.requirement == LimitedQuantity.EFFECTIVE_TIME


def _rank_check(check: Check) -> tuple[bool, bool, bool, float]:
    miss = 0.0 if check.value is None else measure_miss_factor(check.value, check.limit, is_upper=check.is_upper)
    return check.judgement is not Judgement.BAD, check.judgement is not Judgement.USABLE, _is_total(check), -miss


def regrade_with_limits(
    verdict: Verdict,
    limits: Mapping[LimitedQuantity, float],
    *,
    fwhm_arcsec: float | None,
    zenith_arcsec: float | None = None,
) -> Verdict:
    """Return the verdict on the same exposure with the limits of a request.

    Parameters
    ----------
    fwhm_arcsec, zenith_arcsec
        The delivered FWHM, and the FWHM at the zenith for a verdict that has no check of it.
    """
    if not limits or not verdict.checks:
        return verdict
    checks = {LimitedQuantity(check.requirement): check for check in verdict.checks}
    # Seeing is significant only relative to a limit on the FWHM, so a new limit resets its significance.
    causes = [
        cause.model_copy(update={"is_significant": False})
        if cause.kind is CauseKind.ATMOSPHERE and LimitedQuantity.IMAGE_QUALITY in limits
        else cause
        for cause in verdict.causes
    ]
    # If a request sets its own limit on a quantity that missed the site's, that loss is declared as acceptable.
    total = checks.pop(LimitedQuantity.EFFECTIVE_TIME, None)
    if total is not None and (
        LimitedQuantity.EFFECTIVE_TIME in limits
        or not any(checks[name].judgement.is_miss for name in limits.keys() & checks.keys())
    ):
        checks[LimitedQuantity.EFFECTIVE_TIME] = total
    for name, limit in limits.items():
        unchecked = (zenith_arcsec or fwhm_arcsec) if name is LimitedQuantity.IMAGE_QUALITY else None
        value, baseline = (checks[name].value, checks[name].baseline) if name in checks else (unchecked, None)
        checks[name] = make_check(name, value, limit, REQUEST_LIMIT_SOURCE, baseline=baseline)
    decided = decide_verdict(
        checks.values(), causes, fwhm_arcsec=fwhm_arcsec, not_measured=verdict.not_measured, declared=limits.keys()
    )
    if decided.judgement is Judgement.BAD and not decided.causes_to_correct:
        return decided.model_copy(update={"advice": MISSED_LIMIT_ADVICE})
    return decided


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
    if since is None or verdict.main_cause is None or verdict.main_cause != previous.main_cause:
        return verdict
    return verdict.model_copy(update={"since": since, "reason": verdict.reason + describe_since(since)})
