"""The signatures of a tilted camera, optical aberrations, seeing, and wide stars of unknown cause."""

import math
from dataclasses import replace

from payloads.verdict.baselines import BaselineQuantity, select_comparable
from payloads.verdict.causes import CauseKind
from payloads.verdict.comparison import BaselineComparison
from payloads.verdict.features.models import Psf, RegionKind
from payloads.verdict.formatting import format_arcsec
from payloads.verdict.grades import LimitedQuantity
from payloads.verdict.signatures.blur_measures import (
    estimate_ordinary_change,
    find_excess_blur,
    is_seeing_confirmed,
    make_blur_finding,
    make_growth_finding,
    measure_fwhm_growth,
)
from payloads.verdict.signatures.finding import Finding, find_region, make_evidence, register_signature_test
from payloads.verdict.star_shapes import MIN_DISPLACED_FRACTION, measure_displaced_fraction

MAX_UNEXPLAINED_FRACTION = 0.5
"""Maximum fraction of the PSF's area that a fit of the optics may leave unexplained."""
EXTREME_FWHMS = ((6.0, 12.0), (12.0, 6.0))
"""Pairs of a FWHM in arcsec and in pixels. One above both values of a pair is unusual for any telescope."""
N_RECENT_EXPOSURES, SEEING_STEP = 10, 0.15
"""Number of exposures among which one with about this FWHM shows that a blur lasts, and the relative tolerance."""
TYPICAL_FRACTION_OF_LIMIT = 0.75
"""Seeing that is assumed to be usual before any is measured, as a fraction of a limit on the FWHM."""


@register_signature_test(CauseKind.TILT)
def find_tilt(comparison: BaselineComparison) -> Finding | None:
    """Find a tilt of the camera in the fit of the optics."""
    return find_excess_blur(comparison, BaselineQuantity.TILT, comparison.budget.tilt if comparison.budget else None)


@register_signature_test(CauseKind.ABERRATIONS)
def find_aberrations(comparison: BaselineComparison) -> Finding | None:
    """Find astigmatism, coma and trefoil in the fit of the optics, or from lopsided stars."""
    budget, psf = comparison.budget, comparison.features.psf
    finding = find_excess_blur(comparison, BaselineQuantity.ABERRATIONS, budget.aberrations if budget else None)
    if not (budget and psf and psf.asymmetry and psf.is_lopsided) or comparison.setup.is_defocused:
        return finding
    evidence = make_evidence("Asymmetry of the stars", psf.asymmetry.value, psf.asymmetry.error)
    is_elongated = budget.fraction(budget.motion) > max(map(budget.fraction, (budget.aberrations, budget.focus)))
    if is_elongated or measure_displaced_fraction(comparison.features) >= MIN_DISPLACED_FRACTION:
        return finding  # An uneven motion makes stars lopsided too.
    lopsided = finding or Finding(evidence=(), loss=budget.fraction(budget.focus or budget.tilt) or None)
    return replace(lopsided, variant="lopsided", evidence=(*lopsided.evidence, evidence))


@register_signature_test(CauseKind.ATMOSPHERE)
def find_seeing(comparison: BaselineComparison) -> Finding | None:
    """Find the seeing, if a fit of the optics or a seeing monitor separates it from the telescope's blur.

    Seeing is not a fault, so it is reported only if it explains a missed limit, or would miss one by itself.
    """
    budget, setup, growth = comparison.budget, comparison.setup, measure_fwhm_growth(comparison)
    # A fit takes any round blur for seeing. A sudden one is doubtful, unless the fit has also found a defocus.
    is_sudden = bool(growth and growth.is_significant and growth.excess > 0 and budget and budget.focus is None)
    if budget is None or not ((budget.is_fitted and not is_sudden) or is_seeing_confirmed(comparison)):
        return None
    usual_seeing = min(_estimate_usual_seeing(comparison), budget.remainder.value)
    finding = make_blur_finding(budget, budget.remainder)
    evidence = list(finding.evidence)
    if setup.monitor_arcsec is not None:
        evidence.append(make_evidence("Seeing monitor, at this airmass and band", setup.monitor_arcsec, unit="″"))
    loss = 1.0 - (usual_seeing / budget.remainder.value) ** 2
    return replace(finding, evidence=evidence, loss=loss, is_significant=budget.remainder.value > comparison.fwhm_limit)


def _estimate_usual_seeing(comparison: BaselineComparison) -> float:
    """Return the usual FWHM without its diagnosed contributions [arcsec]; infinite without a baseline and a limit."""
    usual = comparison.long_term_baseline(BaselineQuantity.LOG_REMAINDER)
    return min(TYPICAL_FRACTION_OF_LIMIT * comparison.fwhm_limit, math.exp(usual.value) if usual else math.inf)


@register_signature_test(CauseKind.BLUR)
def find_wide_stars(comparison: BaselineComparison) -> Finding | None:
    """Find stars that are wider than usual, in the whole field or in a part, for no reason that can be identified."""
    whole_field = _find_wide_stars_in_whole_field(comparison)
    if whole_field is not None and _is_lasting_with_active_optics(comparison):
        whole_field = replace(whole_field, variant="lasting")
    if (region := find_region(comparison, RegionKind.BLURRED, "region")) is None:
        return whole_field
    # Only the region can explain a loss of usable area, so that loss counts for it too.
    loss, unusable = region.loss or 0.0, comparison.regions[RegionKind.BLURRED].unusable
    is_significant = loss >= estimate_ordinary_change(comparison) or unusable >= comparison.thresholds.min_loss
    if whole_field and (whole_field.is_significant, whole_field.loss or 0.0) >= (is_significant, loss + unusable):
        return whole_field
    return replace(region, is_significant=is_significant)


def _is_lasting_with_active_optics(comparison: BaselineComparison) -> bool:
    """Return whether recent stars were about as wide, although a hexapod keeps the focus. A sweep is then advised once."""
    psf = comparison.features.psf
    recent = select_comparable(comparison.select_earlier(comparison.history.tonight), None)[-N_RECENT_EXPOSURES:]
    widest = max((record.psf.fwhm_arcsec.value for record in recent if record.psf), default=0.0)
    return comparison.setup.has_hexapod and psf is not None and widest > (1.0 - SEEING_STEP) * psf.fwhm_arcsec.value


def _is_extreme(comparison: BaselineComparison, psf: Psf) -> bool:
    """Return whether the FWHM is unusual for any telescope, and neither a limit nor an earlier night says that it is not."""
    usual = comparison.expected_fwhm
    ratio = min(usual.value / psf.fwhm_arcsec.value, 1.0) if usual else 1.0
    is_very_wide = any(
        ratio * psf.fwhm_arcsec.value > arcsec and ratio * psf.fwhm_px > px for arcsec, px in EXTREME_FWHMS
    )
    return is_very_wide and not (LimitedQuantity.IMAGE_QUALITY in comparison.requirements or comparison.history.nights)


def _find_wide_stars_in_whole_field(comparison: BaselineComparison) -> Finding | None:
    psf, growth = comparison.features.psf, measure_fwhm_growth(comparison)
    budget = psf.budget if psf else None
    if psf is None or budget is None or is_seeing_confirmed(comparison):
        return None
    fwhm = make_evidence("FWHM", psf.fwhm_arcsec.value, psf.fwhm_arcsec.error, "″")
    if not budget.is_fitted and _is_extreme(comparison, psf):
        return Finding(variant="extreme", values={"fwhm": format_arcsec(psf.fwhm_arcsec.value)}, evidence=(fwhm,))
    grown = make_growth_finding(comparison, growth, fwhm) if growth is not None and growth.excess > 0 else None
    if grown is not None and grown.is_significant:
        return grown
    if budget.is_fitted:
        unexplained = (budget.undiagnosed_fwhm**2 - budget.remainder.value**2) / budget.total**2
        is_large = unexplained > MAX_UNEXPLAINED_FRACTION
        return Finding(variant="limit", evidence=(fwhm,), loss=unexplained) if is_large else None
    # A whole night of wide stars shows no growth, and only the earlier nights or a limit reveal its loss.
    loss = max(budget.remainder.value**2 - _estimate_usual_seeing(comparison) ** 2, 0.0) / budget.total**2
    if grown is not None:
        return replace(grown, loss=max(loss, grown.loss or 0.0))
    return Finding(variant="limit", evidence=(fwhm,), loss=loss, is_significant=False) if loss else None
