"""Measurements of blur that the signatures of focus, motion, optics and seeing share."""

import math
import statistics
from dataclasses import replace
from itertools import pairwise

from payloads.verdict.baselines import MAD_TO_SIGMA, BaselineQuantity
from payloads.verdict.comparison import BaselineComparison, Deviation
from payloads.verdict.contributions import MONITOR_ERROR
from payloads.verdict.features.models import BlurBudget, Estimate
from payloads.verdict.formatting import format_arcsec, format_percent
from payloads.verdict.models import Evidence
from payloads.verdict.signatures.finding import Finding, make_evidence

MIN_FWHM_JUMP = math.log(1.5)
"""Growth of the log FWHM between two exposures of a field that is reported even if the night's seeing varies as much."""


def make_blur_finding(budget: BlurBudget, blur: Estimate, *evidence: Evidence) -> Finding:
    """Return a finding for one contribution to the FWHM. Its loss is its fraction of the PSF's area."""
    return Finding(
        values={"blur": format_arcsec(blur.value)},
        evidence=(*evidence, make_evidence("Contribution to the FWHM", blur.value, blur.error, "″")),
        loss=budget.fraction(blur),
        size=blur,
        unit="″",
    )


def find_excess_blur(
    comparison: BaselineComparison, quantity: BaselineQuantity, blur: Estimate | None
) -> Finding | None:
    """Return a contribution to the FWHM, with the part of its loss that is above the baseline."""
    if comparison.budget is None or blur is None:
        return None
    finding = make_blur_finding(comparison.budget, blur)
    error = 2 * (finding.loss or 0.0) * blur.error / max(blur.value, 1e-6)
    # The fit has already tested its contributions against their errors.
    deviation = comparison.deviation(quantity, error=0.0 if comparison.budget.is_fitted else error)
    if deviation is None or not (deviation.is_significant and deviation.excess > 0):
        return replace(finding, is_significant=False)
    return replace(finding, loss=deviation.excess / (1.0 - deviation.baseline.value))


def measure_fwhm_growth(comparison: BaselineComparison) -> Deviation | None:
    """Return the change of the unexplained log FWHM, as delivered or at the zenith, whichever is less significant."""
    psf = comparison.features.psf
    error = 0.0 if psf is None else psf.fwhm_arcsec.error / psf.fwhm_arcsec.value
    delivered = comparison.deviation(BaselineQuantity.LOG_REMAINDER, error=error)
    zenith = comparison.deviation(BaselineQuantity.LOG_ZENITH_REMAINDER, error=error)
    if delivered is None or zenith is None or comparison.budget is None:
        return None
    growth = min(delivered, zenith, key=lambda deviation: deviation.excess / deviation.error)
    return replace(growth, is_significant=True) if growth.excess > 0 and _has_fwhm_jumped(comparison) else growth


def _has_fwhm_jumped(comparison: BaselineComparison) -> bool:
    """Return whether the FWHM has grown far more since the last exposure of the field than it usually does in one step.

    The seeing drifts over minutes, so its scatter over a night overstates its change between two exposures.
    """
    read = BaselineQuantity.LOG_REMAINDER.value.read
    records = (*comparison.recent_identical_exposures, comparison.features)
    log_fwhms = [value for record in records if (value := read(record)) is not None]
    if len(log_fwhms) < 3 or comparison.budget is None or comparison.budget.is_fitted:
        return False
    *earlier_steps, step = (second - first for first, second in pairwise(log_fwhms))
    scatter = MAD_TO_SIGMA * statistics.median(map(abs, earlier_steps))
    return step > MIN_FWHM_JUMP and comparison.is_significant(step, scatter)


def make_growth_finding(comparison: BaselineComparison, growth: Deviation, *evidence: Evidence) -> Finding:
    """Return a finding for a growth of the log FWHM. Its loss is the fraction of the PSF's area that is new."""
    loss = max(1.0 - math.exp(-2.0 * growth.excess), 0.0)
    remainder = comparison.budget.undiagnosed_fwhm if comparison.budget else 0.0
    ratio = math.exp(growth.excess)
    return Finding(
        values={"growth": format_percent(ratio - 1.0)},
        evidence=(make_evidence("FWHM relative to its usual value", ratio, ratio * growth.error), *evidence),
        loss=loss,
        is_significant=growth.is_significant and growth.excess > 0,
        size=Estimate(value=remainder * math.sqrt(loss)),
        unit="″",
    )


def is_seeing_confirmed(comparison: BaselineComparison) -> bool:
    """Return whether a seeing monitor accounts for the unexplained FWHM, or for its growth."""
    monitor, budget = comparison.setup.monitor_arcsec, comparison.budget
    if monitor is None or budget is None:
        return False
    growth = measure_fwhm_growth(comparison)
    earlier = [
        record.setup.monitor_arcsec for record in comparison.comparable_exposures_tonight if record.setup.monitor_arcsec
    ]
    has_grown = (
        bool(earlier) and growth is not None and math.log(monitor / statistics.median(earlier)) > growth.excess / 2
    )
    return has_grown or monitor > (1.0 - MONITOR_ERROR) * budget.remainder.value
