"""The findings that the rules for focus, motion, optics and seeing share."""

from dataclasses import replace

from payloads.verdict.features.models import BlurBudget, Estimate
from payloads.verdict.models import Evidence
from payloads.verdict.rules.finding import Finding, make_evidence
from payloads.verdict.signals import BaselineQuantity, Signals


def describe_contribution(variant: str, budget: BlurBudget, blur: Estimate, *evidence: Evidence) -> Finding:
    """Return the finding for one contribution to the FWHM. Its loss is its fraction of the PSF's area."""
    evidence = (*evidence, make_evidence("Contribution to the FWHM", blur.value, blur.error, "″"))
    return Finding(variant, evidence, {"blur": blur.value}, loss=budget.fraction(blur), size=blur, unit="″")


def find_excess_blur(signals: Signals, quantity: BaselineQuantity, variant: str) -> Finding | None:
    """Return the contribution of a motion, a tilt or aberrations, with the part of its loss that is above the baseline."""
    if (budget := signals.blur.budget) is None or (blur := getattr(budget, quantity.name.lower())) is None:
        return None
    finding, excess = describe_contribution(variant, budget, blur), signals.blur.measure_excess(quantity, blur)
    return replace(finding, is_significant=False) if excess is None else replace(finding, loss=excess)


def describe_widening(signals: Signals, variant: str, *evidence: Evidence) -> Finding:
    """Return the finding for a growth of the FWHM. Its loss is the fraction of the PSF's area that is new."""
    growth, widening = signals.blur.growth, signals.blur.widening
    reference = "that of the last exposures" if growth.is_from_series else "its usual value"
    what = f"FWHM relative to {reference}{' in this night' if widening.is_within_night else ''}"
    return Finding(
        variant,
        (make_evidence(what, widening.ratio, widening.ratio * growth.error), *evidence),
        {"growth": widening.ratio - 1.0, "reference": reference},
        loss=widening.area_fraction,
        is_significant=growth.is_significant,
        size=Estimate(value=widening.blur),
        unit="″",
    )
