"""Verdicts for the observers' pages."""

from payloads.verdict.models import Cause, CauseKind, Evidence
from payloads.verdict.verdict import Check, Judgement, Verdict


def make_verdict(kind: CauseKind | None, fwhm: float, transparency: float, **fields) -> Verdict:
    def check(name, value, limit, *, is_upper):
        judgement = Judgement.BAD if (value > limit) is is_upper else Judgement.GOOD
        return Check(requirement=name, title=name, value=value, limit=limit, is_upper=is_upper, judgement=judgement)

    checks = check("image_quality", fwhm, 1.2, is_upper=True), check("transparency", transparency, 0.75, is_upper=False)
    if kind is None:
        return Verdict(judgement=Judgement.GOOD, checks=checks)
    cause = Cause(kind=kind, text=kind.value, evidence=(Evidence(what="size", value=1.0),), **fields)
    reason = "A reason of the usual length, since 05:53 UTC: FWHM 1.65″ (limit 1.10″), 1.3″ of it from defocus."
    return Verdict(judgement=Judgement.BAD, reason=reason, advice="Do this.", causes=(cause,), checks=checks)
