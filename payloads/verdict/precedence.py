"""Decide which findings are reported, and which of them leads. No other module weighs one cause against another.

Precedence chooses the words and the action. It cannot improve the grade: a cause that gives way to another hands its
grade on, and the measured losses are graded without it. Only a declared reason, such as a moving target, excuses a cause.
"""

import math
from collections.abc import Sequence

from payloads.verdict.causes import SHAPE_GROUPS, STAR_GROUPS, CauseGroup, CauseKind, Role
from payloads.verdict.grades import Factor, Judgement, LimitedQuantity, find_worst
from payloads.verdict.models import Cause
from payloads.verdict.rules import RULES, Finding
from payloads.verdict.signals import Signals
from payloads.verdict.significance import MAX_LOSS, Standing, weigh_finding
from payloads.verdict.verdict import Check, find_explanation
from rapid.base.runtime.numbers import clamp

MIN_EXPLAINED_FRACTION = 0.5
"""Fraction of a general cause's loss that more specific causes must have together, in order to replace it."""
MIN_HIDING_LOSS = 0.84
"""Loss to a bright sky that hides 60 % of the stars, whose number grows with the square root of the effective time.

If they are gone under a darker sky, it is the cloud that hides them which is lit.
"""
MIN_PROVISIONAL_FRACTION = 0.25
"""Fraction of an exposure's loss that a cause needs to be named in a provisional verdict."""
UNKNOWN_CLAIM = 0.5
"""The loss that is assumed for a finding without an estimate."""


class Diagnosis:
    """A finding, together with those that it replaces.

    Attributes
    ----------
    grade
        The best grade that they allow.
    loss, claims
        The rule's estimate of its loss, and the estimates of all of them for each kind of graded loss.
    cost
        Its share of the graded loss, which is what is shown; None if it has none.
    is_significant, is_worth_action
        Whether it is reported even if it explains no missed requirement, and whether its action is advised with it.
    """

    def __init__(self, kind: CauseKind, finding: Finding, standing: Standing) -> None:
        self.kind = kind
        self.finding = finding
        self.message = kind.spec.messages[finding.variant]
        self.group = kind.spec.group
        self.role = self.message.role or kind.spec.role
        self.grade = self.message.grade
        self.is_failure = self.grade is Judgement.BAD

        self.loss: float | None = None
        self.cost: float | None = None
        if self.is_failure:
            self.loss = self.cost = 1.0
        if finding.loss is not None:
            self.loss = round(clamp(finding.loss, 0.0, 1.0), 3)

        claim = UNKNOWN_CLAIM if self.loss is None else self.loss
        self.claims = dict.fromkeys(finding.factors, claim)

        self.is_significant = self.grade is not None or standing >= Standing.NOTE
        self.is_worth_action = standing is not Standing.NOTE  # An ordinary one is reported only for a miss.

    def take_over(self, other: "Diagnosis") -> None:
        """Take over the grade and the losses of a finding that it replaces. A declared cause excuses the grade."""
        if self.role is not Role.DECLARED and not self.voids_measurements:
            self.grade = find_worst((self.grade, other.grade))
        for factor, claim in other.claims.items():
            self.claims[factor] = max(claim, self.claims.get(factor, 0.0))

    @property
    def voids_measurements(self) -> bool:
        """Whether it says that the exposure is no image of the sky, so that none of its measurements is valid."""
        return self.role is Role.NO_IMAGE and self.grade is not None

    def rank_specificity(self) -> tuple[int, bool]:
        """Return a key that sorts the more specific findings first."""
        if self.voids_measurements:
            rank = 0
        elif self.role is Role.DECLARED:
            rank = 1
        elif self.role is Role.SUBSYSTEM:
            rank = 2
        elif self.role is not Role.CONSEQUENCE:
            rank = 3
        elif self.group is not CauseGroup.TRANSPARENCY:  # Noise hides stars, and not the reverse.
            rank = 4
        else:
            rank = 5
        return rank, not self.is_failure

    def hides(self, other: "Diagnosis") -> bool:
        """Return whether it replaces a less specific finding of any size, because it excuses it or disturbs its test."""
        is_unspecific = other.role in {Role.GENERAL, Role.CONSEQUENCE}
        is_shape = {self.group, other.group} <= SHAPE_GROUPS
        if self.role is Role.DECLARED:
            hides_stars = other.role is Role.CONSEQUENCE and other.group in STAR_GROUPS
            return other.group is self.group or hides_stars or (is_shape and is_unspecific)

        has_failed = self.is_failure or (self.role is Role.SUBSYSTEM and self.grade is Judgement.BAD)
        is_disturbing = has_failed and self.role is not Role.CONSEQUENCE
        return self.voids_measurements or (is_disturbing and (is_shape or is_unspecific))

    def can_account_for(self, other: "Diagnosis") -> bool:
        """Return whether its loss counts towards explaining a less specific finding."""
        is_brightness = self.claims.keys() == {Factor.SKY}
        has_lost_stars = other.is_failure and other.group in STAR_GROUPS
        if is_brightness and has_lost_stars and (self.loss or 0.0) < MIN_HIDING_LOSS:
            return False

        if other.role is Role.CONSEQUENCE:  # What blurs or dims stars can hide them, but cannot add noise.
            return other.group in STAR_GROUPS or self.group not in {*SHAPE_GROUPS, CauseGroup.TRANSPARENCY}
        if self.role is Role.SUBSYSTEM:  # The fit of the optics can take any motion for a blur.
            return other.group in {self.group, CauseGroup.IMAGE_QUALITY}
        return other.role is Role.GENERAL and other.group is self.group


def diagnose(signals: Signals, checks: Sequence[Check], *, is_provisional: bool = False) -> list[Diagnosis]:
    """Apply the rules, and return the findings that no more specific one replaces, the largest loss first."""
    candidates = _apply_rules(signals)
    sweep = next((candidate for candidate in candidates if candidate.role is Role.SWEEP), None)

    kept = _keep_most_specific([candidate for candidate in candidates if candidate is not sweep])
    if sweep is not None:
        kept = _merge_into_sweep(sweep, kept)

    _share_out_losses(kept, signals, checks)
    missed = {check.requirement for check in checks if check.judgement.is_miss}
    for diagnosis in kept:
        explains_a_miss = not missed.isdisjoint((*diagnosis.kind.spec.explains, *diagnosis.message.explains))
        diagnosis.is_worth_action |= explains_a_miss or diagnosis.grade is not None
    if is_provisional:
        kept = _drop_minor(kept, signals, checks)
    return sorted(kept, key=lambda diagnosis: -_weigh(diagnosis, min_loss=signals.thresholds.min_loss))


def _weigh(diagnosis: Diagnosis, *, min_loss: float) -> float:
    """Return the loss by which findings are sorted. A declared cause has no estimate, but outweighs a negligible one."""
    return max(diagnosis.cost or 0.0, diagnosis.loss or 0.0, min_loss if diagnosis.role is Role.DECLARED else 0.0)


def _drop_minor(diagnoses: list[Diagnosis], signals: Signals, checks: Sequence[Check]) -> list[Diagnosis]:
    """Leave out the findings that are too small to explain a miss. Its true cause may show only with all CCDs."""
    missed = [check for check in checks if check.judgement.is_miss]
    if not missed:
        return diagnoses

    remaining = signals.effective_time
    for check in missed:  # Without a baseline, only its limit shows the loss to wide stars.
        if check.requirement == LimitedQuantity.IMAGE_QUALITY and check.value:
            remaining = min(remaining, (check.limit / check.value) ** 2)

    min_loss = MIN_PROVISIONAL_FRACTION * (1.0 - remaining)
    return [one for one in diagnoses if one.grade is not None or one.loss is None or one.loss >= min_loss]


def _apply_rules(signals: Signals) -> list[Diagnosis]:
    candidates = []
    for kind in CauseKind:
        if kind not in RULES:
            continue
        finding = RULES[kind](signals)
        if finding is not None:
            candidates.append(Diagnosis(kind, finding, weigh_finding(kind, finding, signals)))
    return candidates


def _keep_most_specific(candidates: Sequence[Diagnosis]) -> list[Diagnosis]:
    """Return the findings that remain when each has taken over the less specific ones that it replaces."""
    kept: list[Diagnosis] = []
    for candidate in sorted(candidates, key=Diagnosis.rank_specificity):
        replacement = _find_replacement(candidate, kept)
        if replacement is None:
            kept.append(candidate)
        else:
            replacement.take_over(candidate)
    return kept


def _merge_into_sweep(sweep: Diagnosis, diagnoses: list[Diagnosis]) -> list[Diagnosis]:
    """Return the findings with a focus sweep in place of those that it causes, unless there is no image of the sky."""
    if any(diagnosis.voids_measurements for diagnosis in diagnoses):
        return diagnoses

    kept = [sweep]
    for diagnosis in diagnoses:
        # Astigmatism elongates defocused stars, so an elongation without further evidence belongs to the sweep too.
        if diagnosis.group is sweep.group or diagnosis.kind is CauseKind.MOTION:
            sweep.take_over(diagnosis)
        else:
            kept.append(diagnosis)
    return kept


def _share_out_losses(diagnoses: Sequence[Diagnosis], signals: Signals, checks: Sequence[Check]) -> None:
    """Set the cost of each finding to its share of the graded losses. A failure keeps the whole cost."""
    missed = {check.requirement for check in checks if check.judgement.is_miss}
    for factor, remaining in signals.factors.items():
        is_within_declared_limit = factor in signals.excused and factor.limited_by not in missed
        if is_within_declared_limit:
            continue
        claimants = [diagnosis for diagnosis in diagnoses if diagnosis.claims.get(factor) and not diagnosis.is_failure]
        _share_out(factor, remaining, claimants)


def _share_out(factor: Factor, remaining: float, diagnoses: Sequence[Diagnosis]) -> None:
    """Divide one factor of the effective exposure time among its causes, in proportion to their own estimates."""
    weights = [-math.log(1.0 - min(diagnosis.claims[factor], MAX_LOSS)) for diagnosis in diagnoses]
    remaining = max(remaining, 1.0 - MAX_LOSS)

    total_weight = sum(weights)
    if factor is Factor.AREA:
        # Each part of the field has its own measured loss, so none is blamed for that of another part.
        total_weight = max(total_weight, -math.log(remaining))

    for diagnosis, weight in zip(diagnoses, weights, strict=True):
        left_by_other_factors = 1.0 - (diagnosis.cost or 0.0)
        left_by_this_factor = remaining ** (weight / total_weight)
        cost = 1.0 - left_by_other_factors * left_by_this_factor
        diagnosis.cost = cost or None


def _find_replacement(candidate: Diagnosis, kept: list[Diagnosis]) -> Diagnosis | None:
    """Return the finding that is reported instead of a less specific one; None if there is none."""
    for other in kept:
        if other.hides(candidate):
            return other

    accounting = [other for other in kept if other.is_significant and other.can_account_for(candidate)]
    explained_loss = 1.0 - math.prod(1.0 - _assume_loss(other) for other in accounting)
    if explained_loss >= MIN_EXPLAINED_FRACTION * (candidate.loss or 1.0):
        return max(accounting, key=_assume_loss)
    return None


def _assume_loss(diagnosis: Diagnosis) -> float:
    """Return the loss that a finding can explain. Without an estimate, that is everything if it has a grade."""
    return diagnosis.loss or float(diagnosis.grade is not None)


def rank_causes(
    causes: Sequence[Cause], judgement: Judgement, missed: Sequence[Check], unlisted: Sequence[Check]
) -> list[Cause]:
    """Return the causes, given with the largest loss first, in the order in which they are reported.

    Failures come first. Then come the reasons for the grade, the causes of other missed limits, and the notes. A missed
    limit that the verdict leaves ``unlisted`` counts only for a significant cause.
    """
    explains_a_miss = []
    explains_the_grade = []
    for check in missed:
        explanation = find_explanation(check, causes)
        if explanation is None or (check in unlisted and not explanation.is_significant):
            continue
        explains_a_miss.append(explanation)
        if check.judgement is judgement:
            explains_the_grade.append(explanation)

    def rank(cause: Cause) -> tuple[int, int]:
        if cause.grade in {Judgement.BAD, Judgement.CANNOT_TELL}:
            return 0, list(CauseKind).index(cause.kind)
        if cause in explains_the_grade or cause.grade is judgement:
            return 1, 0
        if cause in explains_a_miss or cause.grade is not None:
            return 2, 0
        if cause.is_significant:
            return 3, 0
        return 4, 0

    return sorted(causes, key=rank)
