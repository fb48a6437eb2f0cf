"""The rules for accidental and deliberate defocus, and for its slow drift."""

import math
from dataclasses import replace

from payloads.focus.advice import MIN_WRONG_MOVE_GROWTH, FocusAction
from payloads.focus.points import FocuserUnit
from payloads.focus.sweep import MIN_SWEEP_POINTS
from payloads.verdict.causes import CauseKind
from payloads.verdict.features.blur_budget import GAUSSIAN_KURTOSIS
from payloads.verdict.features.groups.regions import RegionKind
from payloads.verdict.grades import Factor
from payloads.verdict.models import OPEN_SIDE_LABEL, Evidence
from payloads.verdict.rules.blurs import describe_blur, describe_contribution, describe_widening
from payloads.verdict.rules.finding import Finding, make_evidence, make_percentage, rule
from payloads.verdict.signals import Signals
from payloads.verdict.star_shapes import has_flat_tops, has_rings, is_out_of_focus, read_star_size

MAX_HEXAPOD_MOVE_UM = 300.0
"""Maximum move of the hexapod that is advised. Beyond it, a sweep finds the focus in steps."""
MIN_EXPLAINED_GROWTH = 0.3
"""Minimum fraction of a sudden blur that defocus must explain for a hexapod move to be advised.

The fit attributes a part of any round blur to defocus.
"""
MIN_SWEEP_LOSS = 0.3
"""Loss of effective exposure time above which a focus sweep is worth its time."""
MIN_MOVE_STEPS = 1.5
"""Distance from best focus, in the smallest steps of the focuser, that rounding alone can give."""
MAX_TILT_FRACTION = 0.5
"""Fraction of the PSF's area from a fitted tilt above which rings are attributed to the tilt. A sweep would not help."""
FIT_DISTURBING_REGIONS = frozenset({RegionKind.SHADOW, RegionKind.GLOW, RegionKind.EMPTY, RegionKind.SATURATED})


@rule(CauseKind.FOCUS)
def find_defocus(signals: Signals) -> Finding | None:
    """Find defocus from the fit of the optics, the focuser's position, rings, or a change that seeing cannot cause."""
    if signals.setup.is_defocused:
        return None
    rings, flat_tops = _find_rings(signals), _find_flat_tops(signals)
    if measured := _find_fitted_defocus(signals) or _find_wrong_position(signals, rings):
        return measured
    if (rings or flat_tops) and signals.focus.is_steady and signals.focus.sweep is None:
        return _describe_size(signals, "steady")
    return rings or flat_tops or _find_new_defocus(signals)


def _find_fitted_defocus(signals: Signals) -> Finding | None:
    budget, growth = signals.blur.budget, signals.blur.growth
    if budget is None or budget.focus is None or (offset := budget.focus_offset) is None:
        return None
    fraction, offset_um = budget.fraction(budget.focus), offset.um.value
    is_minor = growth.is_significant and fraction < MIN_EXPLAINED_GROWTH * (1.0 - math.exp(-2.0 * growth.excess))
    is_fit_sound = offset.is_reliable and not is_minor and FIT_DISTURBING_REGIONS.isdisjoint(signals.field.regions)
    what = f"Focus offset from {'donuts' if offset.is_from_donuts else 'the shapes of stars'}"
    variant, evidence = "uncertain", Evidence(what=what, value="too uncertain for a correction")
    if offset.is_from_donuts or is_fit_sound:
        variant, value = ("move", offset_um) if offset.is_side_known else ("side_unknown", abs(offset_um))
        evidence = make_evidence(what, value, offset.um.error, "µm", digits=0)
    if abs(offset_um) > MAX_HEXAPOD_MOVE_UM or not signals.setup.has_hexapod:
        variant = "sweep"
    finding = describe_contribution(variant, budget, budget.focus, evidence)
    finding = finding.as_variant(variant, move=-offset_um, offset=abs(offset_um))
    is_significant = offset.is_from_donuts or fraction > signals.blur.ordinary_change
    return replace(finding, is_significant=is_significant, has_free_remedy=variant == "move")


def _find_rings(signals: Signals) -> Finding | None:
    budget = signals.blur.budget
    is_tilted = budget is not None and budget.fraction(budget.tilt) > MAX_TILT_FRACTION
    is_defocused = has_rings(signals.features) and not is_tilted and not signals.blur.has_usual_size
    return _describe_size(signals, "rings") if is_defocused else None


def _describe_size(signals: Signals, variant: str) -> Finding | None:
    size, sources = read_star_size(signals.features), signals.features.sources
    if size is None or sources is None:
        return None
    rings = make_percentage("Bright sources that are discs or rings", sources.ring_fraction)
    return Finding(variant, [rings, make_evidence("Their diameter", size, unit="″", digits=1)], {"diameter": size})


def _find_flat_tops(signals: Signals) -> Finding | None:
    """Find round stars that are flatter than seeing can make them, unless their FWHM is usual or a limit decides on it."""
    kurtosis, blur = signals.features.psf.kurtosis if signals.features.psf else None, signals.blur
    if kurtosis is None or not has_flat_tops(signals.features):
        return None

    is_wide_trace = signals.features.spectrum is not None and blur.fwhm > blur.limit  # A trace never shows rings.
    if (blur.has_limit or blur.has_usual_size) and not is_wide_trace:
        return None
    evidence = make_evidence("Kurtosis of the PSF", kurtosis.value, kurtosis.error)
    return describe_blur("flat", 1.0 - signals.factors[Factor.BLUR] or None, evidence, fwhm=blur.fwhm)


def _find_new_defocus(signals: Signals) -> Finding | None:
    """Find stars that are both wider and flatter. Worse seeing also widens stars, but does not flatten their profile."""
    growth, kurtosis, threshold = signals.blur.growth, signals.blur.flattening, signals.thresholds.significance
    # Better seeing also flattens the profile, because the optics then dominate it, but it makes stars narrower.
    flatter, wider = -kurtosis.sigma, growth.sigma
    is_jointly_significant = min(flatter, wider) > threshold / 2 and flatter + wider > math.sqrt(2.0) * threshold
    if not (is_jointly_significant or (flatter > threshold and wider > -0.5)) or signals.blur.is_seeing_confirmed:
        return None
    evidence = make_evidence("Kurtosis of the PSF", kurtosis.value, kurtosis.error)
    finding = describe_widening(signals, "slight", evidence, make_evidence("Its usual value", kurtosis.usual))
    if finding.stands_out(signals):
        is_clear = flatter > threshold and (finding.loss or 0.0) >= MIN_SWEEP_LOSS
        return finding.as_variant("flatter") if is_clear else finding
    # Fourth cumulants add under convolution, and that of a Gaussian is zero. This gives the area of a new Gaussian blur.
    loss = 1.0 - math.sqrt(max(1.0 + kurtosis.excess / max(kurtosis.usual - GAUSSIAN_KURTOSIS, 0.1), 0.25))
    loss = min(loss, 1.0 - math.exp(-2.0 * (growth.excess + growth.error)))
    return replace(finding, loss=loss, sigma=max(flatter, (flatter + wider) / math.sqrt(2.0)))


def _find_wrong_position(signals: Signals, rings: Finding | None) -> Finding | None:
    """Find wide stars while the focuser is away from a better position, which the night's exposures have shown."""
    advice, unit = signals.focus.advice, signals.focus.unit
    if not advice or advice.position is None or advice.current_position is None:
        return None
    is_flatter = advice.is_unconfirmed and -signals.blur.flattening.sigma > signals.thresholds.significance
    if advice.action is not FocusAction.MOVE and not is_flatter:
        return None
    if abs(advice.position - advice.current_position) <= max(advice.error or 0.0, MIN_MOVE_STEPS * unit.resolution):
        return None
    expected = unit.format(advice.position, advice.error)
    values = {
        "position": unit.format(advice.position),
        "expected": expected,
        "current": unit.format(advice.current_position),
    }
    evidence = _describe_position(unit, advice.position, advice.error)
    if rings is not None:
        return rings.as_variant("focuser_rings", evidence, **values)
    if (ratio := advice.growth) is None or not (advice.is_after_wrong_move or ratio >= MIN_WRONG_MOVE_GROWTH):
        return None
    if signals.focus.is_sharp_here_later(signals.blur.fwhm / ratio):
        return None
    variant = "focuser" if advice.is_after_wrong_move else "expected"
    finding = describe_blur(variant, 1.0 - 1.0 / ratio**2, make_evidence("FWHM relative to that in focus", ratio))
    return replace(finding.as_variant(variant, evidence, growth=ratio - 1.0, **values), has_free_remedy=True)


def _describe_position(unit: FocuserUnit, position: float, error: float | None) -> Evidence:
    """Return the best position as evidence, from which the action takes its value."""
    error = error and unit.round_error(error)
    return Evidence(what="Best position of the focuser", value=unit.round(position), error=error, unit=unit.name)


@rule(CauseKind.DELIBERATE_DEFOCUS)
def find_deliberate_defocus(signals: Signals) -> Finding | None:
    """Find a focus sweep, or a defocus that the header, the site's limit on the FWHM or an observer has declared."""
    if (sweep := signals.focus.sweep) is None:
        is_declared = is_out_of_focus(signals.features) and signals.focus.is_declared and not signals.setup.is_defocused
        return _describe_size(signals, "steady") if is_declared else None
    unit, best = signals.focus.unit, sweep.best
    point = next(point for point in sweep.points if point.exposure_id == signals.features.exposure_id)
    values = {"current": unit.format(point.position), "side": sweep.open_side, "result": "no best focus yet"}
    evidence = [make_evidence("Exposures in the sweep", len(sweep.points), digits=0)]
    if best is not None:
        evidence.append(_describe_position(unit, best.best_focus_mm, best.total_error_mm))
        values["result"] = f"best focus is at {unit.format(best.best_focus_mm, best.total_error_mm)}"
        values["position"] = unit.format(best.best_focus_mm)
    is_last = point is sweep.points[-1] and not signals.setup.is_sweep_unfinished
    if not is_last or len(sweep.points) < MIN_SWEEP_POINTS:
        variant = "sweep"
    elif best is not None:
        variant = "sweep_best"
    elif sweep.points[-2].announces_more:  # This exposure does not, so the sweep has ended.
        variant = "sweep_short"
    else:
        variant = "sweep_open"
    if variant in {"sweep_short", "sweep_open"} and sweep.open_side in {"higher", "lower"}:
        evidence.append(Evidence(what=OPEN_SIDE_LABEL, value=sweep.open_side))
    return Finding(variant, evidence, values)


@rule(CauseKind.FOCUS_DRIFT)
def find_focus_drift(signals: Signals) -> Finding | None:
    """Find that the FWHM has grown gradually since it was last usual, without a focus sweep in between."""
    if (since := signals.blur.drift_start) is None:
        return None
    ratio = signals.blur.ratio
    evidence = make_evidence("FWHM relative to its usual value", ratio)
    return describe_blur("night", 1.0 - 1.0 / ratio**2, evidence, growth=ratio - 1.0, since=since)
