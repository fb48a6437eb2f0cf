"""Split the FWHM into its contributions, keeping only those that the measurements clearly show.

For a telescope whose design is known, `payloads.verdict.image_quality` fits focus, tilt, aberrations and motion to the shapes
of stars across the field. For any other telescope, only the elongation is separated from the rest.
"""

import math
from dataclasses import replace

from payloads.quality.psf_regions import ShapePattern
from payloads.verdict.contributions import AuxiliaryMeasurements, FwhmContribution, FwhmContributions
from payloads.verdict.features.groups.record import Estimate, round_estimate
from payloads.verdict.features.groups.stars import BlurBudget, FocusOffset, MotionSource
from payloads.verdict.formatting import axis_ratio

MIN_AREA_FRACTION = 0.06
"""Minimum fraction of the PSF's area (the squared FWHM) for a contribution to count as detected."""
MIN_DETECTION_SIGMA = 3.0
MIN_FOCUS_TO_ABERRATIONS = 0.5
"""Minimum ratio of the squared blurs from defocus and from aberrations. Below it, only donuts give a focus offset."""
MIN_DEFOCUS_UM = 25.0
"""Minimum focus offset that counts as a defocus. Active optics leave about a third of it, and correct it by themselves."""
MIN_FOCUS_ERROR_UM = 5.0
"""Minimum error of a focus offset from the shapes of stars: the systematic error of the model for images in focus."""
SMEARED_FOCUS_ERROR = 0.25
"""Relative error of a focus offset if motion widens the stars as much as the atmosphere does."""
MAX_FOCUS_ERROR_UM, MAX_RELATIVE_FOCUS_ERROR = 15.0, 0.15
"""A focus offset is good enough for a correction if its error is below either of these."""
MAX_REDUCED_CHI2 = 5.0
"""Maximum reduced chi-squared of an acceptable fit. Trails or a glow in a part of the field can imitate defocus."""
TRAIL_ELLIPTICITY = 0.55
"""Ellipticity above which a star is a trail, about twice as long as it is wide."""
MIN_TELEMETRY_RATIO = 0.5
"""Minimum ratio of the motion in the telemetry to the motion in the stars for the telemetry to explain it."""
GAUSSIAN_KURTOSIS = 2.0


def split_elongation(
    fwhm_arcsec: float,
    ellipticity: Estimate | None,
    auxiliary: AuxiliaryMeasurements,
    pattern: ShapePattern | None = None,
) -> BlurBudget:
    """Return the budget for unknown optics, in which only the elongation is explained.

    The part that the whole field shares is attributed to motion. If it has a ``pattern``, the rest is that of the optics.
    """
    whole = FwhmContribution(fwhm_arcsec, 0.0)
    if ellipticity is None or ellipticity.value <= 0:
        return _add_motion(fwhm_arcsec, whole, None, auxiliary, is_motion_subtracted=False)

    blur = _elongation_as_blur(fwhm_arcsec, ellipticity.value, ellipticity.error)
    if pattern is None:
        return _add_motion(fwhm_arcsec, whole, blur, auxiliary, is_motion_subtracted=False)

    motion, optics = (
        FwhmContribution(blur.fwhm_arcsec * math.sqrt(fraction), blur.error_arcsec)
        for fraction in (pattern.shared_fraction, 1.0 - pattern.shared_fraction)
    )
    rest = FwhmContribution(math.sqrt(fwhm_arcsec**2 - optics.fwhm_arcsec**2), 0.0)
    budget = _add_motion(
        fwhm_arcsec, rest, motion if motion.fwhm_arcsec else None, auxiliary, is_motion_subtracted=False
    )
    uneven_loss = max((optics.fwhm_arcsec / fwhm_arcsec) ** 2, 1.0 - pattern.size_ratio**-2)
    return budget.model_copy(
        update={
            "aberrations": _to_estimate(optics),
            "uneven_loss": round(uneven_loss, 3),
            "shared_ellipticity": round(pattern.shared_fraction * ellipticity.value, 4),
        }
    )


def interpret_fit(
    contributions: FwhmContributions, auxiliary: AuxiliaryMeasurements, *, has_trails: bool, is_lopsided: bool = False
) -> BlurBudget:
    """Return the budget from a fit of the optics. ``has_trails`` says whether some CCDs show trails or doubles."""
    contributions = _assign_asymmetry(contributions) if is_lopsided else contributions
    contributions = _assign_elongation(contributions, has_donuts=auxiliary.focus_um is not None)
    motion = contributions.motion if _is_detected(contributions.motion, contributions) else None
    budget = _add_motion(
        contributions.total_arcsec, contributions.atmosphere, motion, auxiliary, is_motion_subtracted=True
    )
    is_focus_ambiguous = auxiliary.focus_um is None and _is_focus_ambiguous(contributions)
    is_offset = is_lopsided or abs(contributions.focus_um) > max(
        MIN_DETECTION_SIGMA * contributions.focus_error_um, MIN_DEFOCUS_UM
    )
    is_defocused = is_offset and not is_focus_ambiguous
    is_good_fit = contributions.n_dof <= 0 or contributions.chi2 <= MAX_REDUCED_CHI2 * contributions.n_dof
    detected = {
        name: _to_estimate(contribution)
        for name, contribution in (
            ("focus", contributions.focus),
            ("tilt", contributions.tilt),
            ("aberrations", contributions.aberrations),
        )
        if _is_detected(contribution, contributions) and (name != "focus" or is_defocused)
    }
    return budget.model_copy(
        update={
            **detected,
            "is_fitted": True,
            "focus_offset": None
            if is_focus_ambiguous
            else _find_focus_offset(contributions, has_donuts=auxiliary.focus_um is not None),
            "is_fit_suspect": (has_trails or not is_good_fit) and contributions.kurtosis > GAUSSIAN_KURTOSIS,
        }
    )


def _find_focus_offset(contributions: FwhmContributions, *, has_donuts: bool) -> FocusOffset:
    error = contributions.focus_error_um
    if not has_donuts:
        # Astigmatism elongates defocused stars too, so only the certain part of the motion counts.
        motion_arcsec = max(contributions.motion.fwhm_arcsec - contributions.motion.error_arcsec, 0.0)
        smear = min(motion_arcsec / max(contributions.atmosphere.fwhm_arcsec, 1e-3), 2.0) ** 2
        error = math.hypot(error, MIN_FOCUS_ERROR_UM, SMEARED_FOCUS_ERROR * smear * contributions.focus_um)
    is_good_fit = contributions.chi2 <= MAX_REDUCED_CHI2 * max(contributions.n_dof, 1)
    max_error = max(MAX_FOCUS_ERROR_UM, MAX_RELATIVE_FOCUS_ERROR * abs(contributions.focus_um))
    return FocusOffset(
        um=Estimate(value=round(contributions.focus_um, 2), error=round(error, 2)),
        is_side_known=contributions.is_side_known,
        is_reliable=has_donuts or (is_good_fit and error <= max_error),
        is_from_donuts=has_donuts,
    )


def _add_motion(
    total: float,
    remainder: FwhmContribution,
    motion: FwhmContribution | None,
    auxiliary: AuxiliaryMeasurements,
    *,
    is_motion_subtracted: bool,
) -> BlurBudget:
    """Return a budget with the motion that stars or telemetry show.

    Parameters
    ----------
    is_motion_subtracted
        Whether ``motion`` has already been subtracted from ``remainder``. Any further motion that only telemetry shows
        is always subtracted here, because isotropic shaking looks like seeing in the image.
    """
    motion_in_stars = motion.fwhm_arcsec if motion else 0.0
    candidates = [(auxiliary.mount_fwhm_arcsec or 0.0, MotionSource.SHAKE)]
    if (guide_star := auxiliary.guide_star) is not None:
        candidates.insert(
            0,
            max((guide_star.drift_fwhm_arcsec, MotionSource.DRIFT), (guide_star.shake_fwhm_arcsec, MotionSource.SHAKE)),
        )
    # Encoders record shaking but not a drift relative to the sky. If they show no motion, the cause must be a drift.
    motion_source = MotionSource.UNKNOWN if auxiliary.mount_fwhm_arcsec is None else MotionSource.DRIFT
    for blur, candidate in candidates:
        if blur**2 > MIN_AREA_FRACTION * total**2 and blur > MIN_TELEMETRY_RATIO * motion_in_stars:
            motion, motion_source = FwhmContribution(max(blur, motion_in_stars), 0.1 * blur), candidate
            break
    extra_motion_squared = (motion.fwhm_arcsec**2 if motion else 0.0) - (
        motion_in_stars**2 if is_motion_subtracted else 0.0
    )
    if extra_motion_squared > total**2:  # The cores of stars cannot hold that motion, so it has left tails beside them.
        extra_motion_squared = 0.0
    remainder_fwhm = math.sqrt(max(remainder.fwhm_arcsec**2 - extra_motion_squared, 0.01 * total**2))
    return BlurBudget(
        total=round(total, 4),
        remainder=_to_estimate(FwhmContribution(remainder_fwhm, remainder.error_arcsec)),
        motion=None if motion is None else _to_estimate(motion),
        motion_source=motion_source,
    )


def _elongation_as_blur(fwhm_arcsec: float, ellipticity: float, error: float) -> FwhmContribution:
    blur = fwhm_arcsec * math.sqrt(1.0 - 1.0 / axis_ratio(ellipticity))
    return FwhmContribution(blur, 0.5 * blur * error / max(ellipticity, 1e-3))


def _assign_asymmetry(contributions: FwhmContributions) -> FwhmContributions:
    """Assign lopsided stars to the largest contribution of the optics, if the fit cannot separate those from each other.

    The atmosphere cannot make stars lopsided, so their sum is certain. The error of the focus offset stays as it is.
    """
    parts = {"focus": contributions.focus, "aberrations": contributions.aberrations}
    if any(_is_detected(part, contributions) for part in (*parts.values(), contributions.tilt, contributions.motion)):
        return contributions
    name = max(parts, key=lambda name: parts[name].fwhm_arcsec)
    parts[name] = FwhmContribution(parts[name].fwhm_arcsec, SMEARED_FOCUS_ERROR * parts[name].fwhm_arcsec)
    return replace(contributions, focus=parts["focus"], aberrations=parts["aberrations"])


def _assign_elongation(contributions: FwhmContributions, *, has_donuts: bool) -> FwhmContributions:
    """Assign an elongation that nothing else explains to motion. Defocused astigmatism looks alike, but is rarer."""
    motion = _elongation_as_blur(contributions.total_arcsec, contributions.elongation, contributions.elongation_error)
    if contributions.elongation > TRAIL_ELLIPTICITY and _is_detected(contributions.motion, contributions):
        return _split_trails(contributions, motion.fwhm_arcsec, has_donuts=has_donuts)
    is_explained = _is_detected(contributions.motion, contributions) or _is_detected(
        contributions.aberrations, contributions
    )
    if is_explained or contributions.elongation < max(
        MIN_DETECTION_SIGMA * contributions.elongation_error, MIN_AREA_FRACTION
    ):
        return contributions
    if _is_detected(contributions.focus, contributions):  # Defocus alone elongates stars that are off the axis.
        maximum = math.hypot(contributions.motion.fwhm_arcsec, contributions.aberrations.fwhm_arcsec)
        scale = min(maximum / motion.fwhm_arcsec, 1.0)
        motion = FwhmContribution(scale * motion.fwhm_arcsec, scale * motion.error_arcsec)
    return replace(contributions, motion=motion)


def _split_trails(contributions: FwhmContributions, motion_arcsec: float, *, has_donuts: bool) -> FwhmContributions:
    """Split the FWHM of trails by their length and width, because the fit mistakes their flat profiles for aberrations."""
    trail_width_squared, no_blur = contributions.total_arcsec**2 - motion_arcsec**2, FwhmContribution(0.0, 0.0)
    focus = (
        contributions.focus
        if has_donuts or contributions.aberrations.fwhm_arcsec < contributions.focus.fwhm_arcsec
        else no_blur
    )
    return replace(
        contributions,
        motion=replace(contributions.motion, fwhm_arcsec=motion_arcsec),
        atmosphere=replace(
            contributions.atmosphere, fwhm_arcsec=math.sqrt(max(trail_width_squared - focus.fwhm_arcsec**2, 0.0))
        ),
        focus=focus,
        tilt=no_blur,
        aberrations=no_blur,
    )


def _is_focus_ambiguous(contributions: FwhmContributions) -> bool:
    """Return whether strong aberrations could imitate the defocus. Only donuts can then separate the two."""
    is_small = contributions.focus.fwhm_arcsec**2 < MIN_FOCUS_TO_ABERRATIONS * contributions.aberrations.fwhm_arcsec**2
    return is_small and _is_detected(contributions.aberrations, contributions)


def _is_detected(contribution: FwhmContribution, contributions: FwhmContributions) -> bool:
    is_significant = contribution.fwhm_arcsec > MIN_DETECTION_SIGMA * contribution.error_arcsec
    return is_significant and contribution.fwhm_arcsec**2 > MIN_AREA_FRACTION * contributions.total_arcsec**2


def _to_estimate(contribution: FwhmContribution) -> Estimate:
    return round_estimate(contribution.fwhm_arcsec, contribution.error_arcsec)
