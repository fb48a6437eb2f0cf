"""The rules for a tilted camera, optical aberrations, seeing, and wide stars of unknown cause."""

from dataclasses import replace

from payloads.verdict.causes import CauseKind
from payloads.verdict.estimators import MAX_GOOD_FWHM_RATIO
from payloads.verdict.features.groups.regions import RegionKind
from payloads.verdict.features.groups.stars import BlurBudget
from payloads.verdict.formatting import axis_ratio
from payloads.verdict.rules.blurs import (
    describe_blur,
    describe_contribution,
    describe_widening,
    find_excess_blur,
    keep_excess,
)
from payloads.verdict.rules.finding import Finding, find_region, make_evidence, rule
from payloads.verdict.signals import BaselineQuantity, Signals
from payloads.verdict.star_shapes import MIN_DISPLACED_FRACTION, measure_displaced_fraction

MAX_UNEXPLAINED_FRACTION = 0.5
"""Maximum fraction of the PSF's area that a fit of the optics may leave unexplained."""


@rule(CauseKind.TILT)
def find_tilt(signals: Signals) -> Finding | None:
    """Find a tilt of the camera in the fit of the optics."""
    return find_excess_blur(signals, BaselineQuantity.TILT, "fit")


@rule(CauseKind.ABERRATIONS)
def find_aberrations(signals: Signals) -> Finding | None:
    """Find astigmatism, coma and trefoil in the fit of the optics, from lopsided stars, or from an uneven elongation."""
    budget, psf = signals.blur.budget, signals.features.psf
    if budget and budget.uneven_loss:
        return _find_uneven_elongation(signals, budget)
    finding = find_excess_blur(signals, BaselineQuantity.ABERRATIONS, "fit")
    if not (budget and psf and psf.asymmetry and psf.is_lopsided) or signals.setup.is_defocused:
        return finding
    is_elongated = budget.fraction(budget.motion) > max(map(budget.fraction, (budget.aberrations, budget.focus)))
    if is_elongated or measure_displaced_fraction(signals.features) >= MIN_DISPLACED_FRACTION:
        return finding  # An uneven motion makes stars lopsided too.
    finding = finding or describe_blur("lopsided", budget.fraction(budget.focus or budget.tilt) or None)
    return finding.as_variant(
        "lopsided", make_evidence("Asymmetry of the stars", psf.asymmetry.value, psf.asymmetry.error)
    )


def _find_uneven_elongation(signals: Signals, budget: BlurBudget) -> Finding | None:
    ellipticity = signals.features.psf.ellipticity if signals.features.psf else None
    if budget.aberrations is None or ellipticity is None:
        return None
    evidence = (
        make_evidence("Ellipticity of the typical star", ellipticity.value, ellipticity.error),
        make_evidence("The part that the whole field shares", budget.shared_ellipticity or 0.0),
    )
    finding = describe_contribution("uneven", budget, budget.aberrations, *evidence)
    finding = finding.as_variant("uneven", ratio=axis_ratio(ellipticity.value))
    return keep_excess(signals, finding, signals.blur.uneven_excess)


@rule(CauseKind.ATMOSPHERE)
def find_seeing(signals: Signals) -> Finding | None:
    """Find the seeing, if a fit of the optics or a seeing monitor separates it from the telescope's blur.

    Seeing is not a fault, so it is reported only if it explains a missed limit, or would miss one by itself.
    """
    if (budget := (blur := signals.blur).budget) is None:
        return None
    # A fit takes any round blur for seeing. A sudden one is doubtful, unless the fit has also found a defocus.
    is_sudden = blur.growth.is_significant and budget.focus is None
    if not ((blur.is_fitted and not is_sudden) or blur.is_seeing_confirmed):
        return None
    finding, seeing = describe_contribution("seeing", budget, budget.remainder), budget.remainder.value
    if (monitor := signals.setup.monitor_arcsec) is not None:
        finding = finding.as_variant(
            "seeing", make_evidence("Seeing monitor, at this airmass and band", monitor, unit="″")
        )
    return replace(finding, loss=1.0 - min(blur.usual_seeing / seeing, 1.0) ** 2, is_significant=seeing > blur.limit)


@rule(CauseKind.BLUR)
def find_wide_stars(signals: Signals) -> Finding | None:
    """Find stars that are wider than usual, in the whole field or in a part, for no reason that can be identified."""
    whole_field = _find_wide_stars_in_whole_field(signals)
    if whole_field is not None and _is_focus_ruled_out(signals, whole_field):
        whole_field = whole_field.as_variant("lasting")
    if (region := find_region(signals, RegionKind.BLURRED, "region")) is None:
        return whole_field
    # Only the region can explain a loss of usable area, so that loss counts for it too.
    loss, unusable = region.loss or 0.0, signals.field.regions[RegionKind.BLURRED].unusable
    is_significant = loss >= signals.blur.ordinary_change or unusable >= signals.thresholds.min_loss
    if whole_field and (whole_field.stands_out(signals), whole_field.loss or 0.0) >= (is_significant, loss + unusable):
        return whole_field
    return replace(region, is_significant=is_significant)


def _is_focus_ruled_out(signals: Signals, wide_stars: Finding) -> bool:
    """Return whether active optics or a sweep have left the stars as wide. Finding the sweeps takes time."""
    is_notable = wide_stars.stands_out(signals) or signals.blur.ratio >= MAX_GOOD_FWHM_RATIO
    return signals.blur.is_lasting_with_active_optics or (is_notable and signals.focus.is_as_sharp_as_sweep)


def _find_wide_stars_in_whole_field(signals: Signals) -> Finding | None:
    psf, blur = signals.features.psf, signals.blur
    if psf is None or (budget := psf.budget) is None or blur.is_seeing_confirmed:
        return None
    fwhm = make_evidence("FWHM", psf.fwhm_arcsec.value, psf.fwhm_arcsec.error, "″")
    if blur.is_extreme:
        return describe_blur("extreme", None, fwhm, fwhm=blur.fwhm)
    if blur.growth.is_significant:
        return describe_widening(signals, "field", fwhm)
    if blur.is_fitted:
        unexplained = (budget.undiagnosed_fwhm**2 - budget.remainder.value**2) / budget.total**2
        return describe_blur("limit", unexplained, fwhm) if unexplained > MAX_UNEXPLAINED_FRACTION else None
    # A whole night of wide stars shows no growth, and only the earlier nights or a limit reveal its loss.
    loss = max(budget.remainder.value**2 - blur.usual_seeing**2, 0.0) / budget.total**2
    if blur.growth.excess > 0 and not blur.fwhm > blur.limit:
        widening = describe_widening(signals, "field", fwhm)
        return replace(widening, loss=max(loss, widening.loss or 0.0))
    return replace(describe_blur("limit", loss, fwhm), is_significant=False) if loss else None
