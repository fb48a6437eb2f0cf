"""The findings that the rules for focus, motion, optics and seeing share."""

import math
from dataclasses import replace

from payloads.verdict.features.groups.record import Estimate
from payloads.verdict.features.groups.stars import BlurBudget
from payloads.verdict.grades import Factor
from payloads.verdict.models import Evidence
from payloads.verdict.rules.finding import Finding, make_evidence
from payloads.verdict.signals import BaselineQuantity, Signals

MIN_GRADED_RATIO = 1.1
"""FWHM relative to the usual one above which a sentence quotes that ratio, however the growth was found."""


def describe_blur(
    variant: str, loss: float | None, *evidence: Evidence, size: Estimate | None = None, **values: object
) -> Finding:
    """Return the finding for a cause that widens the stars of the whole field, by ``size`` if that is known."""
    return Finding(variant, evidence, values, loss=loss, factors=[Factor.BLUR], size=size, unit="″" if size else "")


def describe_contribution(variant: str, budget: BlurBudget, blur: Estimate, *evidence: Evidence) -> Finding:
    """Return the finding for one contribution to the FWHM. Its loss is its fraction of the PSF's area."""
    evidence = (*evidence, make_evidence("Contribution to the FWHM", blur.value, blur.error, "″"))
    return describe_blur(variant, budget.fraction(blur), *evidence, size=blur, blur=blur.value)


def find_excess_blur(signals: Signals, quantity: BaselineQuantity, variant: str) -> Finding | None:
    """Return the contribution of a motion, a tilt or aberrations, with the part of its loss that is above the baseline."""
    if (budget := signals.blur.budget) is None or (blur := getattr(budget, quantity.name.lower())) is None:
        return None
    finding = describe_contribution(variant, budget, blur)
    return keep_excess(signals, finding, signals.blur.measure_excess(quantity, blur))


def keep_excess(signals: Signals, finding: Finding, excess: Estimate | None) -> Finding:
    """Return the finding for a contribution to the FWHM, with only that part of its loss which is above the usual one."""
    if excess is not None:
        of_excess = replace(finding, loss=excess.value, sigma=excess.value / excess.error)
        if of_excess.stands_out(signals):
            return of_excess
    # An ordinary contribution is a part of the usual FWHM, so it has no share of the loss.
    return replace(finding, is_significant=False, factors=())


def describe_widening(signals: Signals, variant: str, *evidence: Evidence) -> Finding:
    """Return the finding for a growth of the FWHM. Its loss is the fraction of the PSF's area that is new."""
    blur, growth = signals.blur, signals.blur.growth
    ratio, reference = blur.ratio, "its usual value"
    if not ratio >= min(MIN_GRADED_RATIO, math.exp(growth.excess)):  # It has grown only since sharper exposures.
        ratio = math.exp(growth.excess)
        reference = f"that of {'the last' if growth.is_from_series else 'other'} exposures"
    evidence = (make_evidence(f"FWHM relative to {reference}", ratio, ratio * growth.error), *evidence)
    loss, size = (blur.added_blur / blur.fwhm) ** 2, Estimate(value=blur.added_blur)
    finding = describe_blur(variant, loss, *evidence, size=size, growth=ratio - 1.0, reference=reference)
    return replace(finding, sigma=growth.sigma)
