"""Step 4 of the verdict: test for the symptoms of each cause, and report each loss under one name.

The diagnosis chooses the words and the action. It cannot improve the grade: a cause that gives way to another hands its
grade on, and the measured losses are graded without it. Only a declared reason, such as a moving target, excuses a cause.
"""

import math

from payloads.verdict.causes import SHAPE_GROUPS, STAR_GROUPS, CauseGroup, CauseKind, Role
from payloads.verdict.comparison import BaselineComparison
from payloads.verdict.grades import Judgement, find_worst
from payloads.verdict.models import Cause, Evidence
from payloads.verdict.signatures import SIGNATURE_TESTS, Finding

MIN_EXPLAINED_FRACTION = 0.5
"""Fraction of a general cause's loss that more specific causes must have together, in order to replace it."""


def diagnose(comparison: BaselineComparison) -> list[Cause]:
    """Return the causes that the features of an exposure show, with the more specific ones first."""
    findings = [
        _make_cause(kind, signature, min_loss=comparison.thresholds.min_loss)
        for kind in CauseKind
        if kind in SIGNATURE_TESTS and (signature := SIGNATURE_TESTS[kind](comparison)) is not None
    ]
    findings.sort(key=_rank_specificity)
    sweep = next((finding for finding in findings if finding.is_focus_sweep), None)
    causes: list[Cause] = []
    for finding in (finding for finding in findings if finding is not sweep):
        index = _find_replacement(finding, causes)
        if index is None:
            causes.append(finding)
        elif _read_role(causes[index]) is not Role.DECLARED and not voids_measurements(causes[index]):
            causes[index] = causes[index].model_copy(update={"grade": find_worst((causes[index].grade, finding.grade))})
    return causes if sweep is None or any(map(voids_measurements, causes)) else _attribute_to_sweep(causes, sweep)


def _attribute_to_sweep(causes: list[Cause], sweep: Cause) -> list[Cause]:
    """Return the causes with a focus sweep in place of those that widen stars, whose grade and loss it takes over."""
    # Astigmatism elongates defocused stars, so an elongation without further evidence belongs to the sweep too.
    replaced = [
        cause for cause in causes if cause.kind.spec.group is sweep.kind.spec.group or cause.kind is CauseKind.MOTION
    ]
    grade = find_worst(cause.grade for cause in replaced)
    cost = max((cause.cost for cause in replaced if cause.cost is not None), default=None)
    return [
        sweep.model_copy(update={"grade": grade, "cost": cost}),
        *(cause for cause in causes if cause not in replaced),
    ]


def voids_measurements(cause: Cause) -> bool:
    """Return whether a cause says that the exposure is no image of the sky, so that none of its measurements is valid."""
    return _read_role(cause) is Role.NO_IMAGE and cause.grade is not None


def _rank_specificity(cause: Cause) -> tuple[bool, ...]:
    role = _read_role(cause)
    is_consequence = role is Role.CONSEQUENCE
    return (
        not voids_measurements(cause),
        role is not Role.DECLARED,
        role is not Role.SUBSYSTEM,
        is_consequence,
        is_consequence and cause.kind.spec.group is CauseGroup.TRANSPARENCY,  # Noise hides stars, and not the reverse.
        not _is_failure(cause),
    )


def _read_role(cause: Cause) -> Role:
    return cause.kind.spec.messages[cause.variant].role or cause.kind.spec.role


def _is_failure(cause: Cause) -> bool:
    return cause.kind.spec.messages[cause.variant].grade is Judgement.BAD


def _find_replacement(finding: Cause, causes: list[Cause]) -> int | None:
    """Return the index of the cause that is reported instead of a less specific finding; None if there is none."""
    if hiding := [index for index, cause in enumerate(causes) if _hides(cause, finding)]:
        return hiding[0]
    losses = {
        index: cause.cost or float(cause.grade is not None)
        for index, cause in enumerate(causes)
        if _can_account_for(cause, finding)
    }
    total_loss = 1.0 - math.prod(1.0 - loss for loss in losses.values())
    return max(losses, key=losses.__getitem__) if total_loss >= MIN_EXPLAINED_FRACTION * (finding.cost or 1.0) else None


def _hides(cause: Cause, other: Cause) -> bool:
    """Return whether a cause replaces a less specific one of any size, because it excuses it or disturbs its test."""
    spec, other_spec = cause.kind.spec, other.kind.spec
    is_unspecific = _read_role(other) in {Role.GENERAL, Role.CONSEQUENCE}
    is_shape = {spec.group, other_spec.group} <= SHAPE_GROUPS
    if _read_role(cause) is Role.DECLARED:
        hides_stars = _read_role(other) is Role.CONSEQUENCE and other_spec.group in STAR_GROUPS
        return other_spec.group is spec.group or hides_stars or (is_shape and is_unspecific)
    has_failed = _is_failure(cause) or (_read_role(cause) is Role.SUBSYSTEM and cause.grade is Judgement.BAD)
    is_disturbing = has_failed and _read_role(cause) is not Role.CONSEQUENCE
    return voids_measurements(cause) or (is_disturbing and (is_shape or is_unspecific))


def _can_account_for(cause: Cause, other: Cause) -> bool:
    """Return whether the loss of a cause counts towards explaining a less specific one."""
    spec, other_spec = cause.kind.spec, other.kind.spec
    if _read_role(other) is Role.CONSEQUENCE:  # What blurs or dims stars can hide them, but cannot add noise.
        can_add_noise = spec.group not in {*SHAPE_GROUPS, CauseGroup.TRANSPARENCY}
        return cause.is_significant and (other_spec.group in STAR_GROUPS or can_add_noise)
    if _read_role(cause) is Role.SUBSYSTEM:  # The fit of the optics can take any motion for a blur.
        return cause.is_significant and other_spec.group in {spec.group, CauseGroup.IMAGE_QUALITY}
    return cause.is_significant and _read_role(other) is Role.GENERAL and other_spec.group is spec.group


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
