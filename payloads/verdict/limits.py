"""Step 3 of the verdict: compare the graded quantities with their limits.

An exposure that misses a limit is Usable up to its ``bad_limit``, by default 10 % further, and Bad beyond that. If no limit
is set for the FWHM or the ellipticity, one is *learned* from the telescope's baseline. It marks what any observer would
reject, and not what one program needs. The effective exposure time combines all losses, also those without a limit.
"""

import math
import statistics

from payloads.verdict.baselines import (
    BAD_FWHM_RATIO,
    MAX_GOOD_FWHM_RATIO,
    MIN_BASELINE_EXPOSURES,
    MIN_ESTABLISHED_NIGHTS,
    Baseline,
    BaselineQuantity,
)
from payloads.verdict.comparison import BaselineComparison
from payloads.verdict.effective_time import measure_effective_time, measure_time_factors
from payloads.verdict.features.models import Electronics
from payloads.verdict.grades import Judgement, LimitedQuantity
from payloads.verdict.requirements import Requirement
from payloads.verdict.star_shapes import has_rings, has_trails
from payloads.verdict.verdict import Check, NotMeasured, UnmeasuredCode
from rapid.base.text.plurals import pluralize

MAX_USABLE_MISS_FACTOR = 1.1
"""Maximum factor by which a usable exposure may miss a configured limit."""
GOOD_ELLIPTICITY, BAD_ELLIPTICITY = (0.3, 0.35), 0.5
"""Range of the learned limit (axis ratios of 1.36 to 1.44), and the value above which an exposure is bad (1.73)."""
LEARNED_LIMIT_REASON = "No limit is set, so the exposure is compared with {count} others from this telescope."
FEW_EXPOSURES_REASON = "No limit is set, and this telescope has only one or two other exposures to compare with."
NO_BASELINE_REASON = "No limit is set, and this telescope has no earlier exposures yet. Only an obvious fault counts."


def measure_miss_factor(value: float, limit: float, *, is_upper: bool) -> float:
    """Return the factor by which a limit is missed. Up to 1, the requirement is met."""
    if is_upper:
        return value / limit
    return limit / value if value > 0 else math.inf


def make_check(
    name: LimitedQuantity,
    value: float | None,
    limit: float,
    source: str,
    *,
    baseline: float | None = None,
    bad_limit: float | None = None,
    is_learned: bool = False,
) -> Check:
    """Return the check of one quantity against its limit.

    ``source`` explains where the limit comes from. ``bad_limit`` is the value beyond which the exposure is bad.

    Examples
    --------
    >>> [make_check(LimitedQuantity.SKY, value, 8.0, "").judgement.value for value in (7.0, 8.5, 9.0, None)]
    ['good', 'usable', 'bad', 'cannot_tell']
    """
    judgement = Judgement.CANNOT_TELL
    if value is not None:
        miss = measure_miss_factor(value, limit, is_upper=name.is_upper)
        max_usable = (
            MAX_USABLE_MISS_FACTOR
            if bad_limit is None
            else measure_miss_factor(bad_limit, limit, is_upper=name.is_upper)
        )
        judgement = Judgement.GOOD if miss <= 1.0 else Judgement.USABLE if miss <= max_usable else Judgement.BAD
    return Check(
        requirement=name.value,
        title=name.label,
        value=None if value is None else round(value, 4),
        limit=round(limit, 4),
        is_upper=name.is_upper,
        unit=name.unit,
        judgement=judgement,
        source=source,
        baseline=None if baseline is None else round(baseline, 4),
        is_learned=is_learned,
    )


def check_limits(comparison: BaselineComparison) -> list[Check]:
    """Return the checks of all requirements that apply to an exposure."""
    checks = (
        _check_fwhm(comparison),
        _check_ellipticity(comparison),
        _check_transparency(comparison),
        _check_sky(comparison),
        _check_configured_limit(comparison, LimitedQuantity.USABLE, _measure_usable_area(comparison)),
        _check_effective_time(comparison),
    )
    return [check for check in checks if check is not None]


def _check_configured_limit(
    comparison: BaselineComparison,
    name: LimitedQuantity,
    value: float | None,
    *,
    baseline: float | None = None,
    min_limit: float = 0.0,
) -> Check | None:
    requirement = comparison.requirements.get(name)
    if requirement is None or requirement.limit is None:
        return None
    limit = max(requirement.limit, min_limit)
    bad_limit = requirement.bad_limit and requirement.bad_limit * limit / requirement.limit
    return make_check(name, value, limit, describe_source(requirement), baseline=baseline, bad_limit=bad_limit)


def _find_lowest_packaged_limit(comparison: BaselineComparison, name: LimitedQuantity, usual: float | None) -> float:
    """Return the lowest packaged limit that the telescope's usual value meets. A site's own limit never yields."""
    n_nights = len({night.day_obs for night in comparison.history.nights})
    is_established = n_nights >= MIN_ESTABLISHED_NIGHTS and not comparison.requirements[name].is_declared
    return MAX_USABLE_MISS_FACTOR * usual if usual and is_established else 0.0


def describe_source(requirement: Requirement) -> str:
    """Return the reason for a limit, with its author."""
    return f"{requirement.reason} ({requirement.source})"


def _describe_baseline(usual: Baseline) -> str:
    if usual.n >= MIN_BASELINE_EXPOSURES:
        return LEARNED_LIMIT_REASON.format(count=usual.n)
    return FEW_EXPOSURES_REASON if usual.n else NO_BASELINE_REASON


def _check_fwhm(comparison: BaselineComparison) -> Check | None:
    """Return the check of the FWHM. A learned limit is derived from the delivered FWHM, then converted to the zenith."""
    psf, zenith_factor, name = comparison.features.psf, comparison.setup.zenith_factor, LimitedQuantity.IMAGE_QUALITY
    value, usual = None if psf is None else psf.fwhm_arcsec.value * zenith_factor, comparison.expected_fwhm
    baseline = None if usual is None else usual.value * zenith_factor
    if name in comparison.requirements:
        learned = comparison.long_term_baseline(BaselineQuantity.LOG_ZENITH_FWHM)
        lowest = _find_lowest_packaged_limit(comparison, name, math.exp(learned.value) if learned else None)
        return _check_configured_limit(comparison, name, value, baseline=baseline, min_limit=lowest)
    if usual is None or baseline is None or comparison.is_motion_declared:
        return None
    bad_limit = math.inf if comparison.features.has_doubtful_psf else baseline * BAD_FWHM_RATIO
    limit, source = baseline * MAX_GOOD_FWHM_RATIO, _describe_baseline(usual)
    return make_check(name, value, limit, source, baseline=baseline, bad_limit=bad_limit, is_learned=True)


def _check_ellipticity(comparison: BaselineComparison) -> Check | None:
    psf, name = comparison.features.psf, LimitedQuantity.ELLIPTICITY
    measured, usual = psf.ellipticity if psf else None, comparison.long_term_baseline(BaselineQuantity.ELLIPTICITY)
    value = None if measured is None else measured.value
    is_learned = usual is not None and usual.n > 0 and usual.value < BaselineQuantity.ELLIPTICITY.value.maximum
    baseline = usual.value if usual is not None and is_learned else None
    if name in comparison.requirements:
        lowest = _find_lowest_packaged_limit(comparison, name, baseline)
        return _check_configured_limit(comparison, name, value, baseline=baseline, min_limit=lowest)
    if usual is None or comparison.setup.is_moving_target:
        return None
    error = measured.error if measured else 0.0
    bad_limit = math.inf if comparison.features.has_doubtful_psf else BAD_ELLIPTICITY + error
    limit = usual.value + comparison.thresholds.significance * max(usual.scatter, error)
    limit = min(max(limit, GOOD_ELLIPTICITY[0]), GOOD_ELLIPTICITY[1]) + error * comparison.features.has_doubtful_psf
    if defocused_ellipticities := [
        record.psf.ellipticity.value
        for record in comparison.equally_defocused_series
        if record.psf and record.psf.ellipticity
    ]:
        # Coma makes defocused stars lopsided, so only the elongation beyond that of the defocused series counts.
        shift = max(statistics.median(defocused_ellipticities) - usual.value, 0.0)
        limit, bad_limit = limit + shift, bad_limit + shift
    return make_check(
        name, value, limit, _describe_baseline(usual), baseline=baseline, bad_limit=bad_limit, is_learned=True
    )


def _check_transparency(comparison: BaselineComparison) -> Check | None:
    extinction = comparison.extinction
    value = None if extinction is None else 10.0 ** (-0.4 * extinction.value)
    return _check_configured_limit(
        comparison, LimitedQuantity.TRANSPARENCY, value, baseline=None if value is None else 1.0
    )


def _check_sky(comparison: BaselineComparison) -> Check | None:
    requirement, sky = comparison.requirements.get(LimitedQuantity.SKY), comparison.features.background
    if requirement is None or requirement.moon_margin is None:
        return _check_configured_limit(comparison, LimitedQuantity.SKY, comparison.sky_ratio)
    ratio = comparison.sky_over_dark_sky
    if sky is None or ratio is None:
        return None
    moonlit_limit = requirement.moon_margin * (sky.moon_ratio or 1.0) * (comparison.setup.airmass or 1.0)
    return _check_configured_limit(comparison, LimitedQuantity.SKY, ratio, min_limit=moonlit_limit)


def _check_effective_time(comparison: BaselineComparison) -> Check | None:
    is_measured = comparison.features.background or comparison.features.psf
    value = measure_effective_time(comparison)[0] if is_measured else None
    check = _check_configured_limit(comparison, LimitedQuantity.EFFECTIVE_TIME, value)
    if check is None or not check.judgement.is_miss:
        return check
    factors = {name: round(factor, 3) for name, factor in measure_time_factors(comparison)._asdict().items()}
    return check.model_copy(update={"factors": factors})


def _has_detector_details(electronics: Electronics) -> bool:
    """Return whether any detector has a result, is awaited or is missing. An imported visit may have only medians."""
    return bool(electronics.n_results or electronics.n_pending or electronics.missing)


def _measure_usable_area(comparison: BaselineComparison) -> float | None:
    """Return the fraction of the expected field that is usable; None if nothing is known of any detector."""
    electronics = comparison.features.electronics
    if not electronics.n_expected or not _has_detector_details(electronics):
        return None
    unusable = sum(region.unusable for region in comparison.regions.values())
    unusable = min(max(unusable, comparison.background_shadow.dark_fraction), 1.0)
    return max(comparison.working_fraction - unusable * electronics.n_results / electronics.n_expected, 0.0)


def list_unmeasured(comparison: BaselineComparison) -> list[NotMeasured]:
    """Return the quantities that were not measured, each with the reason."""
    features, electronics = comparison.features, comparison.features.electronics
    unmeasured = []
    if electronics.n_pending:
        reason = f"{electronics.n_pending} of {electronics.n_expected} have no result yet"
        unmeasured.append(NotMeasured(code=UnmeasuredCode.PENDING_DETECTORS, what="Remaining CCDs", why=reason))
    fwhm_limit = comparison.requirements.get(LimitedQuantity.IMAGE_QUALITY)
    needs_fwhm = fwhm_limit is None or fwhm_limit.limit is not None
    if features.psf is None and needs_fwhm:
        unmeasured.append(
            NotMeasured(code=LimitedQuantity.IMAGE_QUALITY, what="FWHM", why=_explain_missing_psf(comparison))
        )
    if features.psf is not None and fwhm_limit is None and comparison.expected_fwhm is None:
        unmeasured.append(
            NotMeasured(code="baseline", what="Usual FWHM", why="this telescope has no other exposures in focus yet")
        )
    transparency_limit = comparison.requirements.get(LimitedQuantity.TRANSPARENCY)
    if comparison.extinction is None and transparency_limit is not None and transparency_limit.limit is not None:
        unmeasured.append(
            NotMeasured(code=UnmeasuredCode.TRANSPARENCY, what="Transparency", why=_explain_missing_flux(comparison))
        )
    if features.psf is not None and features.setup.monitor_arcsec is None:
        reason = "neither the header nor the site's monitor has a value"
        unmeasured.append(NotMeasured(code="seeing_monitor", what="Seeing monitor", why=reason))
    return unmeasured


def _explain_missing_psf(comparison: BaselineComparison) -> str:
    sources = comparison.features.sources
    if comparison.features.is_spectrum:
        return "this is a spectrum or an arc, not a star field"
    if sources is None and not _has_detector_details(comparison.features.electronics):
        return "there are no measurements of stars"
    if sources is None:
        return (
            "no pipeline has measured stars" if comparison.features.electronics.n_results else "no CCD has a result yet"
        )
    if has_rings(comparison.features) or has_trails(comparison.features):
        return "the sources are not point-like"
    if sources.n_star_like:
        return f"the image has {pluralize(sources.n_star_like, 'star')}, but none is bright, unsaturated and isolated"
    if sources.n_sources:
        return f"the image has {pluralize(sources.n_sources, 'source')}, but none has the shape of a star"
    return "no stars were detected"


def _explain_missing_flux(comparison: BaselineComparison) -> str:
    photometry, level = comparison.features.photometry, comparison.clear_sky_dimming_mag
    if photometry is not None and level is not None and photometry.dimming_mag.value > level.value:
        return "the comparison with the clear exposures is too uncertain"
    return comparison.features.no_photometry_reason
