"""The signatures of causes that change the shape of stars: focus, optics, motion and seeing."""

import math
import statistics
from dataclasses import replace

from payloads.verdict.baselines import MIN_EXPOSURES, Quantity
from payloads.verdict.causes import CauseKind
from payloads.verdict.comparison import MIN_RING_OR_TRAIL_FRACTION, Comparison, Deviation
from payloads.verdict.contributions import MONITOR_ERROR
from payloads.verdict.features.blur_budget import GAUSSIAN_KURTOSIS
from payloads.verdict.features.models import BlurBudget, Estimate, MotionSource, RegionKind
from payloads.verdict.features.psf import N_SOURCES_FOR_DOUBLES
from payloads.verdict.formatting import axis_ratio, format_arcsec, format_percent
from payloads.verdict.grades import Require
from payloads.verdict.models import Evidence
from payloads.verdict.signatures.finding import Finding, detects, find_region, make_evidence

MAX_HEXAPOD_MOVE_UM = 300.0
"""Maximum move of the hexapod that is advised. Beyond it, a sweep finds the focus in steps."""
MIN_EXPLAINED_GROWTH = 0.3
"""Minimum fraction of a sudden blur that defocus must explain for a hexapod move to be advised.

The fit attributes a part of any round blur to defocus.
"""
MIN_DOUBLE_FRACTION, CHANCE_DOUBLES = 0.25, 4.0
"""Minimum fraction of the sources that appear twice, and the additional number of doubles that chance can give."""
MAX_USUAL_FWHM_RATIO = 1.3
"""Maximum FWHM, relative to the usual one, up to which disc-shaped or ring-shaped stars count as normal."""
MAX_ROUND_MOTION = 0.17
"""Maximum fraction of the PSF's area from motion for stars to count as round: an axis ratio of 1.2."""
MIN_SWEEP_LOSS = 0.3
"""Loss of effective exposure time above which a focus sweep is worth its time."""
MAX_UNEXPLAINED_FRACTION = 0.5
"""Maximum fraction of the PSF's area that a fit of the optics may leave unexplained."""
EXTREME_FWHM_ARCSEC, EXTREME_FWHM_PX = 6.0, 12.0
"""A FWHM above both of these is unusual for any telescope, even one without a baseline."""
TYPICAL_FRACTION_OF_LIMIT = 0.75
"""Seeing that is assumed to be usual before any is measured, as a fraction of a limit on the FWHM."""
FIT_DISTURBING_REGIONS = frozenset({RegionKind.SHADOW, RegionKind.GLOW, RegionKind.EMPTY, RegionKind.SATURATED})


def _blur_finding(budget: BlurBudget, blur: Estimate, *evidence: Evidence) -> Finding:
    return Finding(
        values={"blur": format_arcsec(blur.value)},
        evidence=(*evidence, make_evidence("Contribution to the FWHM", blur.value, blur.error, "″")),
        loss=budget.fraction(blur),
        size=blur,
        unit="″",
    )


def _find_excess_blur(comparison: Comparison, quantity: Quantity, blur: Estimate | None) -> Finding | None:
    """Return a contribution to the FWHM, with the part of its loss that is above the baseline."""
    if comparison.budget is None or blur is None:
        return None
    finding = _blur_finding(comparison.budget, blur)
    error = 2 * (finding.loss or 0.0) * blur.error / max(blur.value, 1e-6)
    # The fit has already tested its contributions against their errors.
    deviation = comparison.deviation(quantity, error=0.0 if comparison.budget.is_fitted else error)
    if deviation is None or not (deviation.is_significant and deviation.excess > 0):
        return replace(finding, is_significant=False)
    return replace(finding, loss=deviation.excess / (1.0 - deviation.baseline.value))


def _measure_fwhm_growth(comparison: Comparison) -> Deviation | None:
    """Return the change of the unexplained log FWHM, as delivered or at the zenith, whichever is less significant."""
    psf = comparison.features.psf
    error = 0.0 if psf is None else psf.fwhm_arcsec.error / psf.fwhm_arcsec.value
    delivered = comparison.deviation(Quantity.LOG_REMAINDER, error=error)
    zenith = comparison.deviation(Quantity.LOG_ZENITH_REMAINDER, error=error)
    if delivered is None or zenith is None or comparison.budget is None:
        return None
    return min(delivered, zenith, key=lambda deviation: deviation.excess / deviation.error)


def _growth_finding(comparison: Comparison, growth: Deviation, *evidence: Evidence) -> Finding:
    loss = max(1.0 - math.exp(-2.0 * growth.excess), 0.0)
    remainder = comparison.budget.undiagnosed if comparison.budget else 0.0
    ratio = math.exp(growth.excess)
    return Finding(
        values={"growth": format_percent(ratio - 1.0)},
        evidence=(make_evidence("FWHM relative to its usual value", ratio, ratio * growth.error), *evidence),
        loss=loss,
        is_significant=growth.is_significant and growth.excess > 0,
        size=Estimate(value=remainder * math.sqrt(loss)),
        unit="″",
    )


def _is_seeing_confirmed(comparison: Comparison) -> bool:
    """Return whether a seeing monitor accounts for the unexplained FWHM, or for its growth."""
    monitor, budget = comparison.setup.monitor_arcsec, comparison.budget
    if monitor is None or budget is None:
        return False
    growth = _measure_fwhm_growth(comparison)
    earlier = [record.setup.monitor_arcsec for record in comparison.comparable_tonight if record.setup.monitor_arcsec]
    has_grown = (
        bool(earlier) and growth is not None and math.log(monitor / statistics.median(earlier)) > growth.excess / 2
    )
    return has_grown or monitor > (1.0 - MONITOR_ERROR) * budget.remainder.value


@detects(CauseKind.FOCUS)
def find_defocus(comparison: Comparison) -> Finding | None:
    """Find defocus from the fit of the optics, from rings, or from a change of the stars that seeing cannot cause."""
    if comparison.setup.is_defocused:
        return None
    return _find_fitted_defocus(comparison) or _find_rings(comparison) or _find_new_defocus(comparison)


def _find_fitted_defocus(comparison: Comparison) -> Finding | None:
    budget = comparison.budget
    if budget is None or budget.focus is None or (offset := budget.focus_offset) is None:
        return None
    growth = _measure_fwhm_growth(comparison)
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
    finding = _blur_finding(budget, budget.focus, evidence)
    values = {"move": f"{-offset.um.value:+.0f}".replace("-", "−"), "offset": f"{abs(offset.um.value):.0f}"}
    return replace(finding, variant=variant, values=finding.values | values)


def _find_rings(comparison: Comparison) -> Finding | None:
    sources = comparison.features.sources
    if sources is None or sources.ring_fraction < MIN_RING_OR_TRAIL_FRACTION or sources.ring_diameter_arcsec is None:
        return None
    return (
        None
        if _has_usual_size(comparison)
        else _describe_rings(sources.ring_fraction, sources.ring_diameter_arcsec, variant="rings")
    )


def _has_usual_size(comparison: Comparison) -> bool:
    """Return whether the stars are no wider than in the better exposures. Some telescopes always have flat-topped stars."""
    psf, usual = comparison.features.psf, comparison.long_term_baseline(Quantity.LOG_FWHM)
    if psf is None or usual is None:
        return False
    earlier = [record for record in comparison.comparable_tonight if record.psf]
    widths = sorted(record.psf.fwhm_arcsec.value for record in earlier if record.psf)
    if len(widths) >= MIN_EXPOSURES:
        return psf.fwhm_arcsec.value < MAX_USUAL_FWHM_RATIO * min(widths[len(widths) // 4], math.exp(usual.value))
    had_rings = any(record.sources and record.sources.ring_fraction >= MIN_RING_OR_TRAIL_FRACTION for record in earlier)
    return not had_rings and psf.fwhm_arcsec.value < MAX_USUAL_FWHM_RATIO * math.exp(usual.value)


def _describe_rings(fraction: float, diameter_arcsec: float, *, variant: str) -> Finding:
    return Finding(
        variant=variant,
        values={"diameter": format_arcsec(diameter_arcsec)},
        evidence=(
            make_evidence("Bright sources that are discs or rings", 100 * fraction, unit="%", digits=0),
            make_evidence("Their diameter", diameter_arcsec, unit="″", digits=1),
        ),
    )


def _find_new_defocus(comparison: Comparison) -> Finding | None:
    """Find wider stars after a move of the focuser, or stars that are both wider and flatter.

    Worse seeing also widens stars, but does not flatten their profile.
    """
    growth, psf = _measure_fwhm_growth(comparison), comparison.features.psf
    if growth is None or psf is None or psf.budget is None or psf.budget.is_fitted or not psf.is_certain:
        return None
    if _is_seeing_confirmed(comparison):
        return None
    if growth.is_significant and growth.excess > 0 and _has_focuser_moved(comparison):
        return replace(_growth_finding(comparison, growth), variant="focuser")
    kurtosis = comparison.deviation(Quantity.KURTOSIS, error=psf.kurtosis.error) if psf.kurtosis else None
    if kurtosis is None or psf.budget.fraction(psf.budget.motion) > MAX_ROUND_MOTION:  # Trails have flat tops too.
        return None
    # Better seeing also flattens the profile, because the optics then dominate it, but it makes stars narrower.
    flattening_sigma, widening_sigma = -kurtosis.excess / kurtosis.error, growth.excess / growth.error
    threshold = comparison.thresholds.significance
    is_jointly_significant = (
        min(flattening_sigma, widening_sigma) > threshold / 2
        and flattening_sigma + widening_sigma > math.sqrt(2.0) * threshold
    )
    if not is_jointly_significant and not (flattening_sigma > threshold and widening_sigma > -0.5):
        return None
    finding = _growth_finding(
        comparison,
        growth,
        make_evidence("Kurtosis of the PSF", kurtosis.value, kurtosis.error),
        make_evidence("Its usual value", kurtosis.baseline.value),
    )
    if finding.is_significant and kurtosis.is_significant and (finding.loss or 0.0) >= MIN_SWEEP_LOSS:
        return replace(finding, variant="flatter")
    # Fourth cumulants add, and that of a Gaussian is zero. This gives the fraction of the PSF's area that is new.
    usual_excess_kurtosis = max(kurtosis.baseline.value - GAUSSIAN_KURTOSIS, 0.1)
    new_fraction = 1.0 - math.sqrt(max(1.0 + kurtosis.excess / usual_excess_kurtosis, 0.25))
    loss = (
        finding.loss
        if finding.is_significant
        else min(new_fraction, 1.0 - math.exp(-2.0 * (growth.excess + growth.error)))
    )
    return replace(finding, variant="slight", loss=loss, is_significant=True)


def _has_focuser_moved(comparison: Comparison) -> bool:
    """Return whether a manual focuser has left its recent position. An automatic one always moves, and is ignored."""
    positions = [record.setup.focus_position_mm for record in comparison.comparable_tonight[-10:]]
    usual_position, setup = statistics.mode(positions) if positions else None, comparison.setup
    is_manual = (
        not setup.has_hexapod and usual_position is not None and 2 * positions.count(usual_position) > len(positions)
    )
    return is_manual and setup.focus_position_mm not in {None, usual_position}


@detects(CauseKind.DELIBERATE_DEFOCUS)
def find_deliberate_defocus(comparison: Comparison) -> Finding | None:
    """Find a series of exposures of one target that have all been equally defocused."""
    sources = comparison.features.sources
    if sources is None or sources.ring_diameter_arcsec is None or not comparison.equally_defocused_series:
        return None
    limit = comparison.requirements.get(Require.IMAGE_QUALITY)
    if limit is not None and limit.limit is not None and limit.limit < sources.ring_diameter_arcsec / 2:
        return None  # The site wants sharper stars than these.
    return _describe_rings(sources.ring_fraction, sources.ring_diameter_arcsec, variant="steady")


@detects(CauseKind.TILT)
def find_tilt(comparison: Comparison) -> Finding | None:
    """Find a tilt of the camera in the fit of the optics."""
    return _find_excess_blur(comparison, Quantity.TILT, comparison.budget.tilt if comparison.budget else None)


@detects(CauseKind.ABERRATIONS)
def find_aberrations(comparison: Comparison) -> Finding | None:
    """Find astigmatism, coma and trefoil in the fit of the optics."""
    budget = comparison.budget
    return _find_excess_blur(comparison, Quantity.ABERRATIONS, budget.aberrations if budget else None)


def _find_trails(comparison: Comparison) -> Finding | None:
    sources = comparison.features.sources
    if sources is None or sources.trail_fraction < MIN_RING_OR_TRAIL_FRACTION or sources.trail_length_arcsec is None:
        return None
    return Finding(
        variant="trails",
        values={"length": format_arcsec(sources.trail_length_arcsec)},
        evidence=(
            make_evidence("Length of the trails", sources.trail_length_arcsec, unit="″", digits=1),
            make_evidence("Bright sources that are trails", 100 * sources.trail_fraction, unit="%", digits=0),
        ),
    )


def _find_motion(comparison: Comparison, source: MotionSource) -> Finding | None:
    budget, psf = comparison.budget, comparison.features.psf
    if budget is None or psf is None or budget.motion_source is not source:
        return None
    finding = _find_excess_blur(comparison, Quantity.MOTION, budget.motion)
    if finding is None or psf.ellipticity is None:
        return finding
    return replace(
        finding,
        values=finding.values | {"ratio": f"{axis_ratio(psf.ellipticity.value):.2f}"},
        evidence=(*finding.evidence, make_evidence("Ellipticity", psf.ellipticity.value, psf.ellipticity.error)),
    )


@detects(CauseKind.MOVING_TARGET)
def find_moving_target(comparison: Comparison) -> Finding | None:
    """Find trailed stars where the header says that the telescope follows a moving target, or no shape is required."""
    ellipticity_requirement = comparison.requirements.get(Require.ELLIPTICITY)
    if not comparison.setup.is_moving_target and (
        ellipticity_requirement is None
        or ellipticity_requirement.limit is not None
        or not ellipticity_requirement.programs
    ):
        return None
    if (trails := _find_trails(comparison)) is not None:
        return trails
    motion = _find_motion(comparison, comparison.budget.motion_source) if comparison.budget else None
    if motion is None or not motion.is_significant or motion.size is None:
        return None
    # An even trail of length L has the second moment L² / 12 along its direction.
    length = motion.size.value * math.sqrt(24.0) / 2.355
    return Finding(values={"length": format_arcsec(length)}, evidence=motion.evidence)


@detects(CauseKind.TRACKING)
def find_tracking_error(comparison: Comparison) -> Finding | None:
    """Find long trails, or an elongation that telemetry shows to be a drift."""
    return _find_trails(comparison) or _find_motion(comparison, MotionSource.DRIFT)


@detects(CauseKind.WIND_SHAKE)
def find_wind_shake(comparison: Comparison) -> Finding | None:
    """Find a motion that the encoders or the guide stars show to be shaking."""
    return _find_motion(comparison, MotionSource.SHAKE)


@detects(CauseKind.MOTION)
def find_elongation(comparison: Comparison) -> Finding | None:
    """Find elongated stars without telemetry. An action is advised only if the last two exposures were elongated too."""
    finding = _find_motion(comparison, MotionSource.UNKNOWN)
    deviation = comparison.deviation(Quantity.MOTION)
    if finding is None or deviation is None:
        return finding
    previous_motions = [Quantity.MOTION.value.read(record) or 0.0 for record in comparison.comparable_tonight[-2:]]
    is_persistent = (
        len(previous_motions) == 2 and min(previous_motions) > deviation.baseline.value + deviation.excess / 2
    )
    is_persistent &= finding.is_significant or deviation.value > Quantity.MOTION.value.maximum
    return replace(finding, variant="persistent" if is_persistent else "once")


@detects(CauseKind.DOUBLE_STARS)
def find_double_stars(comparison: Comparison) -> Finding | None:
    """Find that most stars have a companion at the same distance and direction."""
    sources = comparison.features.sources
    if sources is None or sources.double_distance_arcsec is None:
        return None
    n_per_ccd = min(sources.n_sources / max(comparison.features.electronics.n_results, 1), N_SOURCES_FOR_DOUBLES)
    if sources.double_fraction <= min(MIN_DOUBLE_FRACTION + CHANCE_DOUBLES / max(n_per_ccd, 1.0), 0.5):
        return None
    evidence = make_evidence("Sources with the same companion", 100 * sources.double_fraction, unit="%", digits=0)
    return Finding(values={"distance": format_arcsec(sources.double_distance_arcsec)}, evidence=(evidence,))


@detects(CauseKind.ATMOSPHERE)
def find_seeing(comparison: Comparison) -> Finding | None:
    """Find the seeing, if a fit of the optics or a seeing monitor separates it from the telescope's blur.

    Seeing is not a fault, so it is reported only if it explains a missed limit, or would miss one by itself.
    """
    budget, setup = comparison.budget, comparison.setup
    if budget is None or not (budget.is_fitted or _is_seeing_confirmed(comparison)):
        return None
    usual, fwhm_requirement = (
        comparison.long_term_baseline(Quantity.LOG_REMAINDER),
        comparison.requirements.get(Require.IMAGE_QUALITY),
    )
    usual_seeing = math.exp(usual.value) if usual else budget.remainder.value
    fwhm_limit = (fwhm_requirement.limit or math.inf) / setup.zenith_factor if fwhm_requirement else math.inf
    usual_seeing = min(usual_seeing, TYPICAL_FRACTION_OF_LIMIT * fwhm_limit)
    finding = _blur_finding(budget, budget.remainder)
    evidence = list(finding.evidence)
    if setup.monitor_arcsec is not None:
        evidence.append(make_evidence("Seeing monitor, at this airmass and band", setup.monitor_arcsec, unit="″"))
    loss = max(1.0 - (usual_seeing / budget.remainder.value) ** 2, 0.0)
    return replace(finding, evidence=evidence, loss=loss, is_significant=budget.remainder.value > fwhm_limit)


@detects(CauseKind.BLUR)
def find_wide_stars(comparison: Comparison) -> Finding | None:
    """Find stars that are wider than usual, in the whole field or in a part, for no reason that can be identified."""
    findings = (_find_wide_stars_in_whole_field(comparison), find_region(comparison, RegionKind.BLURRED, "region"))
    return max(filter(None, findings), key=lambda finding: (finding.is_significant, finding.loss or 0.0), default=None)


def _find_wide_stars_in_whole_field(comparison: Comparison) -> Finding | None:
    psf, growth = comparison.features.psf, _measure_fwhm_growth(comparison)
    budget = psf.budget if psf else None
    if psf is None or budget is None or _is_seeing_confirmed(comparison):
        return None
    fwhm = make_evidence("FWHM", psf.fwhm_arcsec.value, psf.fwhm_arcsec.error, "″")
    if growth is not None and growth.excess > 0 and (growth.is_significant or not budget.is_fitted):
        return _growth_finding(comparison, growth, fwhm)
    if budget.is_fitted:
        unexplained = (budget.undiagnosed**2 - budget.remainder.value**2) / budget.total**2
        is_large = unexplained > MAX_UNEXPLAINED_FRACTION
        return Finding(variant="limit", evidence=(fwhm,), loss=unexplained) if is_large else None
    has_limit = Require.IMAGE_QUALITY in comparison.requirements
    if (
        growth is None
        and not has_limit
        and psf.fwhm_arcsec.value > EXTREME_FWHM_ARCSEC
        and psf.fwhm_px > EXTREME_FWHM_PX
    ):
        return Finding(variant="extreme", values={"fwhm": format_arcsec(psf.fwhm_arcsec.value)}, evidence=(fwhm,))
    fwhm_requirement = comparison.requirements.get(Require.IMAGE_QUALITY)
    fwhm_limit = (fwhm_requirement.limit or math.inf) / comparison.setup.zenith_factor if fwhm_requirement else math.inf
    loss = max(1.0 - (TYPICAL_FRACTION_OF_LIMIT * fwhm_limit / budget.remainder.value) ** 2, 0.0)
    return Finding(variant="limit", evidence=(fwhm,), loss=loss, is_significant=False) if loss else None
