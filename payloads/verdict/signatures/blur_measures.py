"""Measurements of blur that the signatures of focus, motion, optics and seeing share."""

import math
import statistics
from dataclasses import replace
from functools import lru_cache
from operator import attrgetter

from payloads.gaussian import MAD_TO_SIGMA
from payloads.verdict.baselines import Baseline, BaselineQuantity, summarise_tonight_alone
from payloads.verdict.comparison import BaselineComparison, Deviation
from payloads.verdict.contributions import MONITOR_ERROR
from payloads.verdict.features.models import BlurBudget, Estimate
from payloads.verdict.formatting import format_arcsec, format_percent
from payloads.verdict.models import Evidence
from payloads.verdict.signatures.finding import Finding, make_evidence

N_LAST_EXPOSURES = 3
"""Number of recent exposures whose median FWHM predicts the next one. One faulty exposure does not change the median."""
ORDINARY_CHANGE_FACTOR, MAX_ORDINARY_CHANGE = 2.5, 0.3
"""Largest ordinary growth of one fitted contribution: relative to the usual sum of all of them, and to the PSF's area."""
MIN_EXPOSURES_FOR_RESIDUALS = 6
"""Number of exposures that show what active optics ordinarily leave. It changes only within minutes."""
MIN_JUMP_SCATTER = 0.125
"""Minimum scatter of the log FWHM about that prediction: that of a seeing which changes by 10 % per exposure."""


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
    if deviation is None or not (deviation.is_significant and deviation.excess > estimate_ordinary_change(comparison)):
        return replace(finding, is_significant=False)
    return replace(finding, loss=deviation.excess / (1.0 - deviation.baseline.value))


def estimate_ordinary_change(comparison: BaselineComparison) -> float:
    """Return by how much of the PSF's area a fitted contribution can grow without any fault.

    What active optics and mount leave differs in every exposure, and a fit divides it differently among its terms. Each
    term can therefore take more than their usual sum, although it is mostly too small to be detected.
    """
    if not (comparison.budget and comparison.budget.is_fitted):
        return 0.0
    quantities = (BaselineQuantity.MOTION, BaselineQuantity.TILT, BaselineQuantity.ABERRATIONS)
    deviations = list(filter(None, map(comparison.deviation, quantities)))
    if any(deviation.baseline.n < MIN_EXPOSURES_FOR_RESIDUALS for deviation in deviations):
        return MAX_ORDINARY_CHANGE
    usual_sum = sum(max(deviation.baseline.value, 0.0) for deviation in deviations)
    return min(ORDINARY_CHANGE_FACTOR * usual_sum, MAX_ORDINARY_CHANGE)


def measure_fwhm_growth(comparison: BaselineComparison) -> Deviation | None:
    """Return the growth of the unexplained log FWHM over the night's usual value or the last exposures.

    The more significant of the two is returned. The growth over the night counts as delivered or at the zenith,
    whichever is less significant.
    """
    psf = comparison.features.psf
    error = 0.0 if psf is None else psf.fwhm_arcsec.error / psf.fwhm_arcsec.value
    delivered = comparison.deviation(BaselineQuantity.LOG_REMAINDER, error=error)
    zenith = comparison.deviation(BaselineQuantity.LOG_ZENITH_REMAINDER, error=error)
    if delivered is None or zenith is None or comparison.budget is None:
        return None
    growth = min(delivered, zenith, key=attrgetter("sigma"))
    jump = None if comparison.budget.is_fitted else _measure_fwhm_jump(comparison)
    return max(filter(None, (growth, jump)), key=attrgetter("sigma"))


@lru_cache(maxsize=1)  # Several tests ask for it.
def _measure_fwhm_jump(comparison: BaselineComparison) -> Deviation | None:
    """Return the change of the unexplained log FWHM since the last exposures of the field; None without enough of them.

    The seeing drifts over minutes, so its scatter over a night overstates its change between two exposures. The
    scatter of the series includes the error of a measurement, which is mostly the same for the same stars.
    """
    read = BaselineQuantity.LOG_REMAINDER.value.read
    series = [value for record in comparison.recent_identical_exposures if (value := read(record)) is not None]
    if len(series) < 2 or (value := read(comparison.features)) is None:
        return None
    predictions = [statistics.median(series[max(end - N_LAST_EXPOSURES, 0) : end]) for end in range(1, len(series) + 1)]
    misses = [abs(measured - predicted) for measured, predicted in zip(series[1:], predictions, strict=False)]
    scatter = max(MAD_TO_SIGMA * statistics.median(misses), MIN_JUMP_SCATTER)
    baseline = Baseline(value=predictions[-1], scatter=scatter, n=len(series))
    return comparison.compare(value, baseline, error=0.0, is_from_series=True)


def _measure_fwhm_ratio(comparison: BaselineComparison, growth: Deviation) -> float:
    """Return the whole FWHM relative to that of the exposures with which its growth was measured."""
    psf, over_night = comparison.features.psf, comparison.deviation(BaselineQuantity.LOG_FWHM)
    widths = [record.psf.fwhm_arcsec.value for record in comparison.recent_identical_exposures if record.psf]
    if psf is not None and growth.is_from_series and widths:
        return psf.fwhm_arcsec.value / statistics.median(widths[-N_LAST_EXPOSURES:])
    return math.exp(over_night.excess) if over_night else 1.0


def make_growth_finding(comparison: BaselineComparison, growth: Deviation, *evidence: Evidence) -> Finding:
    """Return a finding for a growth of the log FWHM. Its loss is the fraction of the PSF's area that is new."""
    budget = comparison.budget
    remainder, total = (budget.undiagnosed_fwhm, budget.total) if budget else (1.0, 1.0)
    added_variance = remainder**2 * (1.0 - math.exp(-2.0 * growth.excess))
    # Observers see the whole FWHM, which other contributions may have raised too.
    ratio = max(total / math.sqrt(total**2 - added_variance), _measure_fwhm_ratio(comparison, growth))
    reference = "that of the last exposures" if growth.is_from_series else "its usual value"
    tonight = summarise_tonight_alone(BaselineQuantity.LOG_REMAINDER, comparison.features, comparison.history)
    period = " in this night" if tonight is not None and not growth.is_from_series else ""
    return Finding(
        values={"growth": format_percent(ratio - 1.0), "reference": reference},
        evidence=(make_evidence(f"FWHM relative to {reference}{period}", ratio, ratio * growth.error), *evidence),
        loss=max(added_variance, 0.0) / total**2,
        is_significant=growth.is_significant and growth.excess > 0,
        size=Estimate(value=math.sqrt(max(added_variance, 0.0))),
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
