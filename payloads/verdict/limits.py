"""Step 3 of the verdict: compare the graded quantities with their limits.

An exposure that misses a limit set by a site, a program or a header is Usable if it does so by at most 10 %, and Bad
otherwise. If no limit is set for the FWHM or the ellipticity, one is *learned* from the telescope's baseline. A learned
limit is generous, because it marks what any observer would reject and not what one program needs.
"""

import math
import statistics

from payloads.verdict.baselines import Baseline, BaselineQuantity
from payloads.verdict.comparison import MIN_RING_OR_TRAIL_FRACTION, BaselineComparison
from payloads.verdict.grades import Judgement, LimitedQuantity
from payloads.verdict.requirements import Requirement
from payloads.verdict.verdict import Check, NotMeasured, UnmeasuredCode
from rapid.base.text.plurals import pluralize

MAX_USABLE_MISS_FACTOR = 1.1
"""Maximum factor by which a usable exposure may miss a configured limit."""
GOOD_FWHM_RATIO, BAD_FWHM_RATIO = (1.3, 1.6), 1.9
"""Range of the learned limit as a multiple of the usual FWHM, and the multiple above which an exposure is bad."""
MAX_GOOD_FWHM_RATIO = 1.8
"""Maximum learned limit on the FWHM at a high airmass, where worse seeing is expected."""
GOOD_ELLIPTICITY, BAD_ELLIPTICITY = (0.3, 0.35), 0.5
"""Range of the learned limit (axis ratios of 1.36 to 1.44), and the value above which an exposure is bad (1.73)."""
LEARNED_LIMIT_REASON = "No limit is set, so the exposure is compared with {count} from this telescope."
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
) -> Check:
    """Return the check of one quantity against its limit.

    ``source`` explains where the limit comes from. ``bad_limit`` is given only for a limit that was learned from the
    baseline, and is the value beyond which the exposure is bad.

    Examples
    --------
    >>> [make_check(LimitedQuantity.SKY, value, 8.0, "").judgement.value for value in (7.0, 8.5, 9.0, None)]
    ['good', 'usable', 'bad', 'cannot_tell']
    """
    judgement = Judgement.CANNOT_TELL
    if value is not None:
        miss = measure_miss_factor(value, limit, is_upper=name.is_upper)
        max_usable = MAX_USABLE_MISS_FACTOR if bad_limit is None else bad_limit / limit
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
        is_learned=bad_limit is not None,
    )


def check_limits(comparison: BaselineComparison) -> list[Check]:
    """Return the checks of all requirements that apply to an exposure."""
    checks = (
        _check_fwhm(comparison),
        _check_ellipticity(comparison),
        _check_transparency(comparison),
        _check_sky(comparison),
        _check_configured_limit(comparison, LimitedQuantity.USABLE, _measure_usable_area(comparison)),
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
    return make_check(name, value, max(requirement.limit, min_limit), describe_source(requirement), baseline=baseline)


def describe_source(requirement: Requirement) -> str:
    """Return the reason for a limit, with its author."""
    return f"{requirement.reason} ({requirement.source})"


def _describe_baseline(usual: Baseline) -> str:
    return LEARNED_LIMIT_REASON.format(count=pluralize(usual.n, "earlier one")) if usual.n else NO_BASELINE_REASON


def _check_fwhm(comparison: BaselineComparison) -> Check | None:
    """Return the check of the FWHM. A learned limit is derived from the delivered FWHM, then converted to the zenith."""
    psf, zenith_factor, name = comparison.features.psf, comparison.setup.zenith_factor, LimitedQuantity.IMAGE_QUALITY
    value = None if psf is None else psf.fwhm_arcsec.value * zenith_factor
    usual = comparison.long_term_baseline(BaselineQuantity.LOG_FWHM)
    if usual is not None and (series := comparison.equally_defocused_series):
        defocused_fwhm = statistics.median(record.psf.fwhm_arcsec.value for record in series if record.psf)
        usual = usual.model_copy(update={"value": math.log(defocused_fwhm), "n": len(series)})
    baseline = None if usual is None else math.exp(usual.value) * zenith_factor
    if name in comparison.requirements:
        return _check_configured_limit(comparison, name, value, baseline=baseline)
    if usual is None or baseline is None or comparison.setup.is_moving_target:
        return None
    error = 0.0 if psf is None else psf.fwhm_arcsec.error / psf.fwhm_arcsec.value
    ratio = _clip(math.exp(comparison.thresholds.significance * max(usual.scatter, error)), GOOD_FWHM_RATIO)
    airmasses = [record.setup.airmass for record in comparison.comparable_exposures_tonight if record.setup.airmass]
    if comparison.setup.airmass and airmasses:
        seeing_growth = (comparison.setup.airmass / statistics.median(airmasses)) ** 0.6
        ratio = min(ratio * max(seeing_growth, 1.0), MAX_GOOD_FWHM_RATIO)
    bad_ratio = max(BAD_FWHM_RATIO, 1.2 * ratio) * math.exp(error) if psf is None or psf.is_certain else math.inf
    return make_check(
        name, value, baseline * ratio, _describe_baseline(usual), baseline=baseline, bad_limit=baseline * bad_ratio
    )


def _check_ellipticity(comparison: BaselineComparison) -> Check | None:
    psf, name = comparison.features.psf, LimitedQuantity.ELLIPTICITY
    measured, usual = psf.ellipticity if psf else None, comparison.long_term_baseline(BaselineQuantity.ELLIPTICITY)
    value = None if measured is None else measured.value
    is_learned = usual is not None and usual.n > 0 and usual.value < BaselineQuantity.ELLIPTICITY.value.maximum
    baseline = usual.value if usual is not None and is_learned else None
    if name in comparison.requirements:
        return _check_configured_limit(comparison, name, value, baseline=baseline)
    if usual is None or comparison.setup.is_moving_target:
        return None
    error = measured.error if measured else 0.0
    bad_limit = BAD_ELLIPTICITY + error if psf is None or psf.is_certain else math.inf
    limit = _clip(usual.value + comparison.thresholds.significance * max(usual.scatter, error), GOOD_ELLIPTICITY)
    if comparison.features.has_doubtful_psf:
        limit += error
    if defocused_ellipticities := [
        record.psf.ellipticity.value
        for record in comparison.equally_defocused_series
        if record.psf and record.psf.ellipticity
    ]:
        # Coma makes defocused stars lopsided, so only the elongation beyond that of the defocused series counts.
        shift = max(statistics.median(defocused_ellipticities) - usual.value, 0.0)
        limit, bad_limit = limit + shift, bad_limit + shift
    return make_check(name, value, limit, _describe_baseline(usual), baseline=baseline, bad_limit=bad_limit)


def _check_transparency(comparison: BaselineComparison) -> Check | None:
    extinction = comparison.extinction
    value = None if extinction is None else 10.0 ** (-0.4 * extinction.value)
    return _check_configured_limit(
        comparison, LimitedQuantity.TRANSPARENCY, value, baseline=None if value is None else 1.0
    )


def _check_sky(comparison: BaselineComparison) -> Check | None:
    requirement, sky, ratio = (
        comparison.requirements.get(LimitedQuantity.SKY),
        comparison.features.background,
        comparison.sky_over_dark_sky,
    )
    if requirement is None or requirement.moon_margin is None:
        return _check_configured_limit(
            comparison, LimitedQuantity.SKY, comparison.sky_over_tonights_quartile if ratio is None else ratio
        )
    if sky is None or ratio is None:
        return None
    moonlit_limit = requirement.moon_margin * (sky.moon_ratio or 1.0) * (comparison.setup.airmass or 1.0)
    return _check_configured_limit(comparison, LimitedQuantity.SKY, ratio, min_limit=moonlit_limit)


def _measure_usable_area(comparison: BaselineComparison) -> float | None:
    """Return the fraction of the expected field that is usable; None if no detector was expected."""
    electronics = comparison.features.electronics
    if not electronics.n_expected:
        return None
    n_faulty = sum(len(comparison.faulty_amplifiers(fault)) for fault in ("dead", "noisy", "unstable"))
    lost_fraction = n_faulty / max(electronics.n_amplifiers, 1) + sum(
        region.unusable for region in comparison.regions.values()
    )
    return max(
        1.0 - (len(electronics.missing) + min(lost_fraction, 1.0) * electronics.n_results) / electronics.n_expected, 0.0
    )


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
    if (
        features.psf is not None
        and fwhm_limit is None
        and comparison.long_term_baseline(BaselineQuantity.LOG_FWHM) is None
    ):
        unmeasured.append(
            NotMeasured(code="baseline", what="Usual FWHM", why="this telescope has no earlier exposures yet")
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
    if sources is None:
        return (
            "no pipeline has measured stars" if comparison.features.electronics.n_results else "no CCD has a result yet"
        )
    if max(sources.ring_fraction, sources.trail_fraction) >= MIN_RING_OR_TRAIL_FRACTION:
        return "the sources are not point-like"
    return (
        "too few sources are bright, unsaturated and isolated stars" if sources.n_sources else "no stars were detected"
    )


def _explain_missing_flux(comparison: BaselineComparison) -> str:
    photometry, level = comparison.features.photometry, comparison.clear_sky_dimming_mag
    if photometry is not None and level is not None and photometry.dimming_mag.value > level.value:
        return "the comparison with the clear exposures is too uncertain"
    return comparison.features.no_photometry_reason


def _clip(value: float, bounds: tuple[float, float]) -> float:
    return min(max(value, bounds[0]), bounds[1])
