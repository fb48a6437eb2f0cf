"""Explain the causes and missed requirements in an exposure's verdict, with advice and troubleshooting links."""

from collections.abc import Mapping
from functools import lru_cache

from payloads.verdict.causes import CauseKind
from payloads.verdict.verdict import Judgement, LimitedQuantity, Verdict
from rapid.definitions.metrics import describe
from rapid.display.models import Explanation

SHUTTER_EXPLANATION = Explanation(
    kind="shutter", title="Shutter", meaning="The shutter was not open for the whole exposure."
)
"""An extra entry, so that the setting ``troubleshooting`` accepts the key "shutter". No verdict has this cause, because
verdicts report a shutter fault as lost flux."""


@lru_cache(maxsize=1)
def explanations() -> dict[str, Explanation]:
    """Return the explanations of all causes and requirements, by their names."""
    causes = [Explanation(kind=kind.value, title=kind.spec.title, meaning=kind.spec.meaning) for kind in CauseKind]
    requirements = [Explanation(kind=name.value, title=name.label, meaning=name.meaning) for name in LimitedQuantity]
    return {explanation.kind: explanation for explanation in (*causes, *requirements, SHUTTER_EXPLANATION)}


def explain(verdict: Verdict, troubleshooting_urls: Mapping[str, str]) -> list[Explanation]:
    """Explain each cause of a verdict and each requirement that it misses, with the advice for actionable causes.

    Parameters
    ----------
    troubleshooting_urls
        URLs of the site's troubleshooting pages, by kind of cause.
    """
    site_limit = explanations()[CauseKind.SITE_LIMIT]
    of_metrics = {
        check.requirement: Explanation(
            kind=check.requirement,
            title=check.title,
            meaning=describe(check.requirement).description or site_limit.meaning,
            link=troubleshooting_urls.get(site_limit.kind, ""),
        )
        for check in verdict.checks
        if check.is_on_metric
    }
    known = explanations() | of_metrics

    missed_requirements = [check.requirement for check in verdict.checks if check.judgement is not Judgement.GOOD]
    cause_names = [cause.name for cause in verdict.causes]
    advice_by_cause = {cause.name: cause.advice for cause in verdict.causes_to_correct}
    minor_kinds = cause_names - advice_by_cause.keys()
    return [
        known[kind].model_copy(
            update={
                "link": troubleshooting_urls.get(kind, known[kind].link),
                "todo": advice_by_cause.get(kind, ""),
                "is_minor": kind in minor_kinds,
            }
        )
        for kind in dict.fromkeys(cause_names + missed_requirements)
    ]
