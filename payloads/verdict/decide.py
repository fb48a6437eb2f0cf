"""Combine the checks and the causes of an exposure into its verdict. Pure functions."""

from collections.abc import Iterable, Mapping
from datetime import datetime

from payloads.verdict.causes import CauseKind
from payloads.verdict.grades import SEVERITY, Judgement, LimitedQuantity, find_worst
from payloads.verdict.limits import make_check, measure_miss_factor
from payloads.verdict.models import Cause
from payloads.verdict.precedence import rank_causes
from payloads.verdict.sentences import describe_miss
from payloads.verdict.verdict import Check, NotMeasured, Verdict, find_explanation

REQUEST_LIMIT_SOURCE = "The exposure asked for it. (the request)"
"""The `Check.source` of a limit that was given in a processing request."""
MISSED_LIMIT_ADVICE = "Repeat the exposure in better conditions, or relax the limit. Nothing else is wrong."


def decide_verdict(
    checks: Iterable[Check],
    causes: Iterable[Cause],
    *,
    fwhm_arcsec: float | None = None,
    not_measured: Iterable[NotMeasured] = (),
) -> Verdict:
    """Return the verdict on an exposure of the sky.

    The grade is the worst among those of the checks and those of the hard failures (`Cause.grade`). The reason names the
    cause that costs the most effective exposure time among those that explain the grade, and the action is that cause's.

    Parameters
    ----------
    fwhm_arcsec
        The delivered FWHM, not converted to the zenith.
    """
    checks, causes, unmeasured = sorted(checks, key=_rank_check), list(causes), tuple(not_measured)
    all_checks = checks
    # The effective exposure time includes the other losses, so a miss is listed only if they do not give the grade.
    others = find_worst(
        [
            *(check.judgement for check in checks if check.judgement.is_miss and not _is_total(check)),
            *(cause.grade for cause in causes),
        ]
    )
    checks = [
        check
        for check in checks
        if not (_is_total(check) and check.judgement.is_miss and find_worst((others, check.judgement)) is others)
    ]
    failed_checks = [check for check in checks if check.judgement.is_miss]
    unmeasured_fwhm = next((entry for entry in unmeasured if entry.code == LimitedQuantity.IMAGE_QUALITY), None)
    grades = [check.judgement for check in failed_checks] + [cause.grade for cause in causes if cause.grade is not None]
    judgement = max([Judgement.CANNOT_TELL if unmeasured_fwhm else Judgement.GOOD, *grades], key=SEVERITY.index)
    explanations = [find_explanation(check, causes) for check in failed_checks]

    # The cause of a missed effective exposure time explains the grade too, also if that check is not listed.
    deciding = [check for check in all_checks if check.judgement.is_miss and check.judgement is judgement]
    verdict = Verdict(
        judgement=judgement, causes=rank_causes(causes, failed_checks, deciding), checks=checks, not_measured=unmeasured
    )
    reported_causes = verdict.causes_to_correct
    main_cause = reported_causes[0] if reported_causes else None
    sentences = [] if main_cause is None else [f"{main_cause.text[:1].upper()}{main_cause.text[1:]}."]
    if main_cause is None or not _is_graded_by_itself(main_cause):
        pairs = zip(failed_checks, explanations, strict=True)
        described_checks = [check for check, explanation in pairs if explanation is None or explanation == main_cause]
        sentences += [describe_miss(check, fwhm_arcsec) for check in described_checks]
        if unmeasured_fwhm is not None and judgement is Judgement.CANNOT_TELL:
            sentences.append(
                f"{unmeasured_fwhm.why[:1].upper()}{unmeasured_fwhm.why[1:]}. The FWHM could not be measured."
            )
    advice = main_cause.advice if main_cause else ""
    return verdict.model_copy(update={"reason": " ".join(sentences), "advice": advice})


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
    decided = decide_verdict(checks.values(), causes, fwhm_arcsec=fwhm_arcsec, not_measured=verdict.not_measured)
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
    return verdict.model_copy(update={"since": since, "reason": f"{verdict.reason} Since {since:%H:%M} UTC."})
