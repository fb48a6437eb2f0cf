"""The signatures of accidental and deliberate defocus."""

import math
import statistics
from dataclasses import replace

from payloads.verdict.baselines import MIN_EXPOSURES, Quantity
from payloads.verdict.causes import CauseKind
from payloads.verdict.comparison import MIN_RING_OR_TRAIL_FRACTION, Comparison
from payloads.verdict.features.blur_budget import GAUSSIAN_KURTOSIS
from payloads.verdict.features.models import RegionKind
from payloads.verdict.formatting import format_arcsec
from payloads.verdict.grades import Require
from payloads.verdict.models import Evidence
from payloads.verdict.signatures.blur_measures import (
    is_seeing_confirmed,
    make_blur_finding,
    make_growth_finding,
    measure_fwhm_growth,
)
from payloads.verdict.signatures.finding import Finding, detects, make_evidence

MAX_HEXAPOD_MOVE_UM = 300.0
"""Maximum move of the hexapod that is advised. Beyond it, a sweep finds the focus in steps."""
MIN_EXPLAINED_GROWTH = 0.3
"""Minimum fraction of a sudden blur that defocus must explain for a hexapod move to be advised.

The fit attributes a part of any round blur to defocus.
"""
MAX_USUAL_FWHM_RATIO = 1.3
"""Maximum FWHM, relative to the usual one, up to which disc-shaped or ring-shaped stars count as normal."""
MAX_ROUND_MOTION = 0.17
"""Maximum fraction of the PSF's area from motion for stars to count as round: an axis ratio of 1.2."""
MIN_SWEEP_LOSS = 0.3
"""Loss of effective exposure time above which a focus sweep is worth its time."""
FIT_DISTURBING_REGIONS = frozenset({RegionKind.SHADOW, RegionKind.GLOW, RegionKind.EMPTY, RegionKind.SATURATED})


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
    growth, psf = measure_fwhm_growth(comparison), comparison.features.psf
    if growth is None or psf is None or psf.budget is None or psf.budget.is_fitted or not psf.is_certain:
        return None
    if is_seeing_confirmed(comparison):
        return None
    if growth.is_significant and growth.excess > 0 and _has_focuser_moved(comparison):
        return replace(make_growth_finding(comparison, growth), variant="focuser")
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
    finding = make_growth_finding(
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
