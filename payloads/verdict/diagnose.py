"""Step 4 of the verdict: test for the symptoms of each cause, and drop the causes that another one explains."""

from payloads.verdict.causes import CauseKind
from payloads.verdict.comparison import BaselineComparison
from payloads.verdict.grades import Judgement
from payloads.verdict.models import Cause, Evidence
from payloads.verdict.signatures import SIGNATURE_TESTS, Finding


def diagnose(comparison: BaselineComparison) -> list[Cause]:
    """Return the causes that the features of an exposure show, in the order of `CauseKind`."""
    causes = [
        _make_cause(kind, finding, min_loss=comparison.thresholds.min_loss)
        for kind in CauseKind
        if kind in SIGNATURE_TESTS and (finding := SIGNATURE_TESTS[kind](comparison)) is not None
    ]
    # Two passes: a cause that is itself suppressed by another one must not suppress further causes.
    causes = _drop_suppressed(causes, suppressors=_drop_suppressed(causes, suppressors=causes))
    invalidating_causes = [cause for cause in causes if cause.grade is not None and cause.kind.spec.voids_measurements]
    return invalidating_causes[:1] or causes


def _drop_suppressed(causes: list[Cause], *, suppressors: list[Cause]) -> list[Cause]:
    significant = [cause for cause in suppressors if cause.is_significant]
    names = {name for cause in significant for name in (cause.kind.value, f"{cause.kind}.{cause.variant}")}
    return [cause for cause in causes if names.isdisjoint(cause.kind.spec.suppressed_by)]


def _make_cause(kind: CauseKind, finding: Finding, *, min_loss: float) -> Cause:
    spec = kind.spec
    variant = finding.variant or next(iter(spec.messages))
    message = spec.messages[variant]
    loss = 1.0 if message.grade is Judgement.BAD and finding.loss is None else finding.loss
    loss = None if loss is None else round(min(max(loss, 0.0), 1.0), 3)
    has_reportable_loss = spec.is_always_reported or loss is None or loss >= min_loss
    evidence = list(finding.evidence)
    if loss is not None:
        error = round(100 * finding.loss_error, 1) or None
        evidence.append(Evidence(what="Effective exposure time lost", value=round(100 * loss), error=error, unit="%"))
    template_values = {"place": f" {finding.field_location}" if finding.field_location else ""} | finding.values
    return Cause(
        kind=kind,
        variant=variant,
        size=None if finding.size is None else round(finding.size.value, 3),
        error=None if finding.size is None else round(finding.size.error, 3),
        unit=finding.unit,
        text=message.text.format(**template_values),
        advice=message.action.format(**template_values),
        evidence=tuple(evidence),
        cost=loss,
        cost_error=round(finding.loss_error, 3),
        place=finding.field_location,
        components=finding.components,
        is_significant=message.grade is not None or (finding.is_significant and has_reportable_loss),
        grade=message.grade,
    )
