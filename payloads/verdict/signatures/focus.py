"""The signatures of accidental and deliberate defocus."""

import math
import statistics
from dataclasses import replace
from operator import attrgetter

from payloads.focus.advice import MIN_WRONG_MOVE_GROWTH, FocusAction, advise
from payloads.focus.learning import learn_focus_model
from payloads.focus.night import NightFocus
from payloads.focus.sweep import MIN_SWEEP_POINTS
from payloads.verdict.baselines import MAX_GOOD_FWHM_RATIO, BaselineQuantity, learn_series_baseline
from payloads.verdict.causes import CauseKind
from payloads.verdict.comparison import BaselineComparison, Deviation
from payloads.verdict.effective_time import measure_time_factors
from payloads.verdict.features.blur_budget import GAUSSIAN_KURTOSIS
from payloads.verdict.features.models import Psf, RegionKind
from payloads.verdict.focus_points import read_focus_points, read_focuser_unit
from payloads.verdict.formatting import format_arcsec, format_percent
from payloads.verdict.grades import LimitedQuantity
from payloads.verdict.models import Evidence
from payloads.verdict.signatures.blur_measures import (
    estimate_ordinary_change,
    is_seeing_confirmed,
    make_blur_finding,
    make_growth_finding,
    measure_fwhm_growth,
)
from payloads.verdict.signatures.finding import Finding, make_evidence, register_signature_test
from payloads.verdict.star_shapes import has_flat_tops, has_rings, is_out_of_focus, read_round_kurtosis, read_star_size

MAX_HEXAPOD_MOVE_UM = 300.0
"""Maximum move of the hexapod that is advised. Beyond it, a sweep finds the focus in steps."""
MIN_EXPLAINED_GROWTH = 0.3
"""Minimum fraction of a sudden blur that defocus must explain for a hexapod move to be advised.

The fit attributes a part of any round blur to defocus.
"""
MIN_SWEEP_LOSS = 0.3
"""Loss of effective exposure time above which a focus sweep is worth its time."""
MAX_TILT_FRACTION = 0.5
"""Fraction of the PSF's area from a fitted tilt above which rings are attributed to the tilt. A sweep would not help."""
MIN_SERIES_LENGTH = 5
"""Minimum number of earlier exposures of a field from which the scatter of their kurtosis is estimated."""
SERIES_ERROR_FRACTION = 0.3
"""Fraction of the kurtosis error that remains between exposures of one field, because they measure the same stars."""
KURTOSIS_SEEING_ERROR = 0.12
"""Change of the kurtosis that the seeing can cause, per unit change of the log FWHM. Its sign depends on the telescope."""
FIT_DISTURBING_REGIONS = frozenset({RegionKind.SHADOW, RegionKind.GLOW, RegionKind.EMPTY, RegionKind.SATURATED})


@register_signature_test(CauseKind.FOCUS)
def find_defocus(comparison: BaselineComparison) -> Finding | None:
    """Find defocus from the fit of the optics, the focuser's position, rings, or a change that seeing cannot cause."""
    if comparison.setup.is_defocused:
        return None
    rings, flat_tops, fitted = _find_rings(comparison), _find_flat_tops(comparison), _find_fitted_defocus(comparison)
    if fitted is not None:
        return fitted
    if (wrong_position := _find_wrong_position(comparison, rings)) is not None:
        return wrong_position
    if (rings or flat_tops) and comparison.equally_defocused_series and _find_sweep(comparison) is None:
        return _describe_size(comparison, variant="steady")
    return rings or flat_tops or _find_new_defocus(comparison)


def _find_fitted_defocus(comparison: BaselineComparison) -> Finding | None:
    budget = comparison.budget
    if budget is None or budget.focus is None or (offset := budget.focus_offset) is None:
        return None
    growth = measure_fwhm_growth(comparison)
    is_fit_unreliable = not FIT_DISTURBING_REGIONS.isdisjoint(comparison.regions)
    if growth is not None and growth.is_significant:
        is_fit_unreliable |= budget.fraction(budget.focus) < MIN_EXPLAINED_GROWTH * (
            1.0 - math.exp(-2.0 * growth.excess)
        )
    is_reliable = offset.is_from_donuts or (offset.is_reliable and not is_fit_unreliable)
    what = f"Focus offset from {'donuts' if offset.is_from_donuts else 'the shapes of stars'}"
    evidence = Evidence(what=what, value="too uncertain for a correction")
    if is_reliable:
        value = offset.um.value if offset.is_side_known else abs(offset.um.value)
        evidence = make_evidence(what, value, offset.um.error, "µm", digits=0)
    variant = "uncertain" if not is_reliable else "move" if offset.is_side_known else "side_unknown"
    if abs(offset.um.value) > MAX_HEXAPOD_MOVE_UM or not comparison.setup.has_hexapod:
        variant = "sweep"
    finding = make_blur_finding(budget, budget.focus, evidence)
    values = {"move": f"{-offset.um.value:+.0f}".replace("-", "−"), "offset": f"{abs(offset.um.value):.0f}"}
    is_significant = offset.is_from_donuts or (finding.loss or 0.0) > estimate_ordinary_change(comparison)
    return replace(finding, variant=variant, values=finding.values | values, is_significant=is_significant)


def _find_rings(comparison: BaselineComparison) -> Finding | None:
    budget = comparison.budget
    is_tilted = budget is not None and budget.fraction(budget.tilt) > MAX_TILT_FRACTION
    if not has_rings(comparison.features) or is_tilted or _has_usual_size(comparison):
        return None
    return _describe_size(comparison, variant="rings")


def _has_usual_size(comparison: BaselineComparison) -> bool:
    """Return whether the FWHM is close to that of exposures in focus. Some telescopes often have flat-topped stars."""
    psf, usual = comparison.features.psf, comparison.long_term_baseline(BaselineQuantity.LOG_FWHM)
    return bool(psf and usual and psf.fwhm_arcsec.value < MAX_GOOD_FWHM_RATIO * math.exp(usual.value))


def _describe_size(comparison: BaselineComparison, *, variant: str) -> Finding | None:
    size, sources = read_star_size(comparison.features), comparison.features.sources
    if size is None or sources is None:
        return None
    return Finding(
        variant=variant,
        values={"diameter": format_arcsec(size)},
        evidence=(
            make_evidence("Bright sources that are discs or rings", 100 * sources.ring_fraction, unit="%", digits=0),
            make_evidence("Their diameter", size, unit="″", digits=1),
        ),
    )


def _find_new_defocus(comparison: BaselineComparison) -> Finding | None:
    """Find stars that are both wider and flatter.

    Worse seeing also widens stars, but does not flatten their profile.
    """
    growth, psf = measure_fwhm_growth(comparison), comparison.features.psf
    if growth is None or psf is None or psf.budget is None or psf.budget.is_fitted or not psf.is_certain:
        return None
    if is_seeing_confirmed(comparison):
        return None
    kurtosis = _measure_flattening(comparison, psf)
    if kurtosis is None:
        return None
    # Better seeing also flattens the profile, because the optics then dominate it, but it makes stars narrower.
    flattening_sigma, widening_sigma = -kurtosis.sigma, growth.sigma
    threshold = comparison.thresholds.significance
    is_jointly_significant = (
        min(flattening_sigma, widening_sigma) > threshold / 2
        and flattening_sigma + widening_sigma > math.sqrt(2.0) * threshold
    )
    if not is_jointly_significant and not (flattening_sigma > threshold and widening_sigma > -0.5):
        return None
    finding = make_growth_finding(
        comparison,
        growth,
        make_evidence("Kurtosis of the PSF", kurtosis.value, kurtosis.error),
        make_evidence("Its usual value", kurtosis.baseline.value),
    )
    if finding.is_significant and kurtosis.is_significant and (finding.loss or 0.0) >= MIN_SWEEP_LOSS:
        return replace(finding, variant="flatter")
    max_loss = 1.0 - math.exp(-2.0 * (growth.excess + growth.error))
    loss = min(_estimate_loss_from_kurtosis(kurtosis.value, kurtosis.baseline.value), max_loss)
    return replace(
        finding, variant="slight", loss=finding.loss if finding.is_significant else loss, is_significant=True
    )


def _find_flat_tops(comparison: BaselineComparison) -> Finding | None:
    """Find round stars that are flatter than seeing can make them, unless their FWHM is usual or a limit decides on it."""
    psf = comparison.features.psf
    if psf is None or (kurtosis := psf.kurtosis) is None or not has_flat_tops(comparison.features):
        return None
    if LimitedQuantity.IMAGE_QUALITY in comparison.requirements or _has_usual_size(comparison):
        return None
    evidence = make_evidence("Kurtosis of the PSF", kurtosis.value, kurtosis.error)
    loss = 1.0 - measure_time_factors(comparison).blur or None
    return Finding(
        variant="flat", values={"fwhm": format_arcsec(psf.fwhm_arcsec.value)}, evidence=(evidence,), loss=loss
    )


def _measure_flattening(comparison: BaselineComparison, psf: Psf) -> Deviation | None:
    """Return the change of the kurtosis over the night or within the field's series, whichever is the clearer decrease.

    Exposures of one field have the same stars and the same background, so their kurtosis scatters less.
    """
    kurtosis = read_round_kurtosis(psf)
    if kurtosis is None:
        return None
    deviations = [comparison.deviation(BaselineQuantity.KURTOSIS, error=kurtosis.error)]
    series = [
        (record.psf.fwhm_arcsec.value, earlier.value)
        for record in comparison.recent_identical_exposures
        if record.psf and (earlier := read_round_kurtosis(record.psf))
    ]
    if len(series) >= MIN_SERIES_LENGTH:
        fwhms, values = zip(*series, strict=True)
        baseline = learn_series_baseline(values)
        seeing_error = KURTOSIS_SEEING_ERROR * math.log(psf.fwhm_arcsec.value / statistics.median(fwhms))
        scatter = max(baseline.scatter, BaselineQuantity.KURTOSIS.value.min_scatter)
        error = math.hypot(scatter, SERIES_ERROR_FRACTION * kurtosis.error, seeing_error)
        deviations.append(comparison.compare(kurtosis.value, baseline, error=error, is_from_series=True))
    return min(filter(None, deviations), key=attrgetter("sigma"), default=None)


def _estimate_loss_from_kurtosis(kurtosis: float, usual: float) -> float:
    """Return the fraction of the PSF's area that a new Gaussian blur must add to lower the kurtosis from its usual value.

    Fourth cumulants add under convolution, and that of a Gaussian is zero.
    """
    usual_excess_kurtosis = max(usual - GAUSSIAN_KURTOSIS, 0.1)
    return 1.0 - math.sqrt(max(1.0 + (kurtosis - usual) / usual_excess_kurtosis, 0.25))


def _find_wrong_position(comparison: BaselineComparison, rings: Finding | None) -> Finding | None:
    """Find wide stars while the focuser is away from a better position, which the night's exposures have shown."""
    if comparison.setup.has_hexapod or not comparison.focus.ends_with(comparison.features.exposure_id):
        return None
    unit = read_focuser_unit(comparison.setup)
    advice = advise(comparison.focus, learn_focus_model([comparison.focus]), unit)
    if advice.action is not FocusAction.MOVE or advice.position is None or advice.current_position is None:
        return None
    values = {
        "position": unit.format(advice.position),
        "expected": unit.format(advice.position, advice.error),
        "current": unit.format(advice.current_position),
    }
    evidence = Evidence(what="Best position of the focuser", value=values["expected"])
    if rings is not None:
        return replace(
            rings, variant="focuser_rings", values=rings.values | values, evidence=(*rings.evidence, evidence)
        )
    if advice.growth is None or not (advice.is_after_wrong_move or advice.growth >= MIN_WRONG_MOVE_GROWTH):
        return None
    return Finding(
        variant="focuser" if advice.is_after_wrong_move else "expected",
        values=values | {"growth": format_percent(advice.growth - 1.0)},
        evidence=(make_evidence("FWHM relative to that in focus", advice.growth), evidence),
        loss=1.0 - 1.0 / advice.growth**2,
    )


@register_signature_test(CauseKind.DELIBERATE_DEFOCUS)
def find_deliberate_defocus(comparison: BaselineComparison) -> Finding | None:
    """Find a focus sweep, or a defocus that the header, the site's limit on the FWHM or an observer has declared."""
    if (sweep := _find_sweep(comparison)) is not None:
        return sweep
    is_declared = is_out_of_focus(comparison.features) and comparison.is_defocus_declared
    return _describe_size(comparison, variant="steady") if is_declared and not comparison.setup.is_defocused else None


def _find_sweep(comparison: BaselineComparison) -> Finding | None:
    """Find that the exposure is a part of a focus sweep. Only the last exposure of the sweep has an action."""
    features, setup = comparison.features, comparison.setup
    if setup.focus_position_mm is None or (setup.is_defocused and setup.focuser_unit is None):
        return None  # A labelled sweep of a hexapod has its result in the metrics, where the observatory's scripts read it.
    later = [record for record in comparison.history.tonight if record.position > features.position]
    earlier = comparison.select_earlier(comparison.history.tonight)
    night = NightFocus(read_focus_points([*earlier, features, *later], setup)) if later else comparison.focus
    if (sweep := night.sweep_by_exposure.get(features.exposure_id)) is None:
        return None
    unit, best = read_focuser_unit(setup), sweep.best
    point = next(point for point in sweep.points if point.exposure_id == features.exposure_id)
    values = {"current": unit.format(point.position), "side": sweep.open_side, "result": "no best focus yet"}
    if best is not None:
        values["result"] = f"best focus is at {unit.format(best.best_focus_mm, best.total_error_mm)}"
        values["position"] = unit.format(best.best_focus_mm)
    has_action = point is sweep.points[-1] and len(sweep.points) >= MIN_SWEEP_POINTS
    return Finding(
        variant="sweep" if not has_action else "sweep_open" if best is None else "sweep_best",
        values=values,
        evidence=(make_evidence("Exposures in the sweep", len(sweep.points), digits=0),),
    )
