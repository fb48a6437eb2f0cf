"""Compare the graded quantities with their limits.

An exposure that misses a limit is Usable up to its ``bad_limit``, by default 10 % further, and Bad beyond that. If no limit
is set for the FWHM or the ellipticity, one is *learned* from the telescope's baseline. It marks what any observer would
reject, and not what one program needs. The effective exposure time combines all losses, also those without a limit.
"""

import math

from payloads.measured import as_finite_float, find_metric
from payloads.verdict.estimators import BAD_FWHM_RATIO, MAX_GOOD_FWHM_RATIO, MIN_BASELINE_EXPOSURES, Baseline
from payloads.verdict.features.models import Features
from payloads.verdict.formatting import count_decimals, format_names
from payloads.verdict.grades import MAX_USABLE_MISS_FACTOR, Judgement, LimitedQuantity
from payloads.verdict.requirements import Requirement
from payloads.verdict.signals import BaselineQuantity, Signals
from payloads.verdict.star_shapes import has_rings, has_trails
from payloads.verdict.verdict import Check, NotMeasured, UnmeasuredCode
from rapid.base.runtime.numbers import clamp
from rapid.base.text.known_names import find_closest
from rapid.base.text.plurals import pluralize
from rapid.definitions.metrics import describe
from rapid.image_files.xisf_files import FULL_SCALE_ADU

CHECK_DECIMALS = 4
"""Number of decimals with which a check stores its numbers."""
GOOD_ELLIPTICITY, BAD_ELLIPTICITY = (0.3, 0.35), 0.5
"""Range of the learned limit (axis ratios of 1.36 to 1.44), and the value above which an exposure is bad (1.73)."""
LEARNED_LIMIT_REASON = "Until you set a limit, a default applies, which takes account of {count} other exposures."
FEW_EXPOSURES_REASON = "Until you set a limit, a default applies, which takes account of one or two other exposures."
NO_BASELINE_REASON = "Until you set a limit or there are other exposures, this one catches only an obvious fault."
LACKING_SUFFIX = ":lacking"
"""Appended to the name of a limited metric, it names the text that lists the CCDs without a value for it."""
MIN_TYPO_SIMILARITY = 0.8
"""Similarity from which a measured metric is suggested in place of a missing one."""


def measure_miss_factor(value: float, limit: float, *, is_upper: bool) -> float:
    """Return the factor by which a limit is missed. Up to 1, the requirement is met."""
    larger, smaller = (value, limit) if is_upper else (limit, value)
    return larger / smaller if smaller > 0 else math.inf


def _grade(value: float | None, limit: float, bad_limit: float | None, *, is_upper: bool) -> Judgement:
    if value is None:
        return Judgement.CANNOT_TELL
    sign = 1.0 if is_upper else -1.0
    if sign * value <= sign * limit:
        return Judgement.GOOD
    if bad_limit is None:
        is_usable = measure_miss_factor(value, limit, is_upper=is_upper) <= MAX_USABLE_MISS_FACTOR
    else:
        is_usable = sign * value <= sign * bad_limit
    return Judgement.USABLE if is_usable else Judgement.BAD


def make_check(
    name: LimitedQuantity,
    value: float | None,
    limit: float,
    source: str,
    *,
    baseline: float | None = None,
    bad_limit: float | None = None,
    learned_from: Baseline | None = None,
) -> Check:
    """Return the check of one quantity against its limit.

    ``source`` explains where the limit comes from. ``bad_limit`` is the value beyond which the exposure is bad.

    Examples
    --------
    >>> [make_check(LimitedQuantity.SKY, value, 8.0, "").judgement.value for value in (7.0, 8.5, 9.0, None)]
    ['good', 'usable', 'bad', 'cannot_tell']
    """
    return Check(
        requirement=name.value,
        title=name.label,
        value=None if value is None else round(value, CHECK_DECIMALS),
        limit=round(limit, CHECK_DECIMALS),
        is_upper=name.is_upper,
        unit=name.unit,
        judgement=_grade(value, limit, bad_limit, is_upper=name.is_upper),
        source=source,
        baseline=None if baseline is None else round(baseline, CHECK_DECIMALS),
        is_learned=learned_from is not None,
        has_few_peers=learned_from is not None and 0 < learned_from.n < MIN_BASELINE_EXPOSURES,
    )


def check_limits(signals: Signals) -> list[Check]:
    """Return the checks of all requirements that apply to an exposure."""
    transparency, fwhm = signals.light.transparency, _check_fwhm(signals)
    checks = (
        fwhm and fwhm.model_copy(update={"unit": signals.setup.size_unit}),
        _check_ellipticity(signals),
        _check_set_limit(signals, LimitedQuantity.TRANSPARENCY, transparency, None if transparency is None else 1.0),
        _check_sky(signals),
        _check_set_limit(signals, LimitedQuantity.USABLE, signals.field.usable_fraction),
        _check_effective_time(signals),
    )
    on_metrics = (_check_metric(signals, entry) for entry in find_nearest_limits(signals).values())
    return [check for check in (*checks, *on_metrics) if check is not None]


def read_limitable_values(signals: Signals) -> dict[LimitedQuantity, float]:
    """Return the values that a limit would be compared with, for the measured quantities that an observer can limit."""
    ellipticity = signals.features.psf and signals.features.psf.ellipticity
    values = {
        LimitedQuantity.IMAGE_QUALITY: signals.blur.fwhm * signals.setup.zenith_factor,
        LimitedQuantity.ELLIPTICITY: ellipticity.value if ellipticity else None,
        LimitedQuantity.TRANSPARENCY: signals.light.transparency,
        LimitedQuantity.SKY: signals.sky.ratio,
    }
    return {name: number for name, value in values.items() if (number := as_finite_float(value)) is not None}


def find_nearest_limits(signals: Signals) -> dict[str, Requirement]:
    """Return the requirement on each metric. Of a maximum and a minimum, it is the one that is nearer to the value."""

    def measure_distance(entry: Requirement) -> float:
        return abs((_read_number(signals, entry.require) or 0.0) - (entry.limit or 0.0))

    farthest_first = sorted(signals.metric_requirements, key=measure_distance, reverse=True)
    return {entry.require: entry for entry in farthest_first}


def _read_number(signals: Signals, metric: str) -> float | None:
    value = find_metric(signals.metrics, metric)
    return float(value) if isinstance(value, bool) else as_finite_float(value)


def _check_metric(signals: Signals, entry: Requirement) -> Check:
    description = describe(entry.require)
    value = _read_number(signals, entry.require)
    limit = entry.limit or 0.0
    return Check(
        requirement=entry.require,
        title=entry.title or description.title,
        value=value,
        limit=limit,
        is_upper=entry.is_upper,
        unit=description.symbol,
        decimals=count_decimals(value, limit, description.decimals or 0),
        judgement=_grade(value, limit, entry.bad_limit, is_upper=entry.is_upper),
        source=entry.explanation,
    )


def _check_set_limit(
    signals: Signals, name: LimitedQuantity, value: float | None, baseline: float | None = None, min_limit: float = 0.0
) -> Check | None:
    requirement = signals.requirements.get(name)
    if requirement is None or requirement.limit is None:
        return None
    limit, source = max(requirement.limit, min_limit), requirement.explanation
    bad_limit = requirement.bad_limit and requirement.bad_limit * limit / requirement.limit
    return make_check(name, as_finite_float(value), limit, source, baseline=baseline, bad_limit=bad_limit)


def _find_lowest_packaged_limit(signals: Signals, name: LimitedQuantity, usual: float | None) -> float:
    """Return the lowest packaged limit that the telescope's usual value meets. A site's own limit never yields."""
    yields = signals.usual.is_established and not signals.requirements[name].is_declared
    return MAX_USABLE_MISS_FACTOR * usual if usual and yields else 0.0


def _describe_baseline(usual: Baseline) -> str:
    if usual.n >= MIN_BASELINE_EXPOSURES:
        return LEARNED_LIMIT_REASON.format(count=usual.n)
    return FEW_EXPOSURES_REASON if usual.n else NO_BASELINE_REASON


def _check_fwhm(signals: Signals) -> Check | None:
    """Return the check of the FWHM. A learned limit is derived from the delivered FWHM, then converted to the zenith."""
    name, zenith_factor, usual = LimitedQuantity.IMAGE_QUALITY, signals.setup.zenith_factor, signals.blur.expected_fwhm
    value, baseline = as_finite_float(signals.blur.fwhm * zenith_factor), usual.value * zenith_factor if usual else None
    if name in signals.requirements:
        learned = signals.usual.long_term(BaselineQuantity.LOG_ZENITH_FWHM)
        lowest = _find_lowest_packaged_limit(signals, name, math.exp(learned.value) if learned else None)
        return _check_set_limit(signals, name, value, baseline, lowest)
    if usual is None or baseline is None or signals.is_motion_declared:
        return None
    bad_limit = math.inf if signals.features.has_doubtful_psf else baseline * BAD_FWHM_RATIO
    limit, source = baseline * MAX_GOOD_FWHM_RATIO, _describe_baseline(usual)
    return make_check(name, value, limit, source, baseline=baseline, bad_limit=bad_limit, learned_from=usual)


def _check_ellipticity(signals: Signals) -> Check | None:
    name, measured = LimitedQuantity.ELLIPTICITY, signals.features.psf and signals.features.psf.ellipticity
    value, error = (measured.value, measured.error) if measured else (None, 0.0)
    usual = signals.usual.long_term(BaselineQuantity.ELLIPTICITY)
    baseline = usual.value if usual and usual.n and usual.value < BaselineQuantity.ELLIPTICITY.value.maximum else None
    if name in signals.requirements:
        return _check_set_limit(signals, name, value, baseline, _find_lowest_packaged_limit(signals, name, baseline))
    if usual is None or signals.features.setup.is_moving_target:
        return None
    limit = usual.value + signals.thresholds.significance * max(usual.scatter, error)
    # Coma makes defocused stars lopsided, so only the elongation beyond that of the defocused series counts.
    shift = max(0.0, signals.focus.steady_ellipticity - usual.value)
    limit = clamp(limit, GOOD_ELLIPTICITY[0], GOOD_ELLIPTICITY[1]) + shift
    bad_limit = BAD_ELLIPTICITY + error + shift
    if signals.features.has_doubtful_psf:
        limit, bad_limit = limit + error, math.inf
    source = _describe_baseline(usual)
    return make_check(name, value, limit, source, baseline=baseline, bad_limit=bad_limit, learned_from=usual)


def _check_sky(signals: Signals) -> Check | None:
    name, sky = LimitedQuantity.SKY, signals.sky
    if (margin := signals.requirements[name].moon_margin if name in signals.requirements else None) is None:
        return _check_set_limit(signals, name, sky.ratio)
    moonlit_limit = margin * sky.moonlit * (signals.setup.airmass or 1.0)
    return _check_set_limit(signals, name, sky.ratio, min_limit=moonlit_limit) if sky.is_dark_sky_known else None


def _check_effective_time(signals: Signals) -> Check | None:
    value = signals.effective_time if signals.features.background or signals.features.psf else None
    check = _check_set_limit(signals, LimitedQuantity.EFFECTIVE_TIME, value)
    if check is None or not check.judgement.is_miss:
        return None if signals.counts.is_starless else check  # Without stars, nothing shows that no light was lost.
    return check.model_copy(update={"factors": {name.value: round(part, 3) for name, part in signals.factors.items()}})


def list_unmeasured(signals: Signals) -> list[NotMeasured]:
    """Return the quantities that were not measured, each with the reason."""
    features, electronics, unmeasured = signals.features, signals.features.electronics, []
    on_fwhm, on_flux = map(signals.requirements.get, (LimitedQuantity.IMAGE_QUALITY, LimitedQuantity.TRANSPARENCY))
    if electronics.n_pending:
        reason = f"{electronics.n_pending} of {electronics.n_expected} have no result yet"
        unmeasured.append((UnmeasuredCode.PENDING_DETECTORS.value, "Remaining CCDs", reason))
    has_steady_rings = has_rings(features) and signals.focus.is_steady  # Their diameter stands for the FWHM.
    if features.psf is None and not has_steady_rings and (on_fwhm is None or on_fwhm.limit is not None):
        unmeasured.append((LimitedQuantity.IMAGE_QUALITY, "FWHM", _explain_missing_psf(signals)))
    if features.is_spectrum and features.spectrum is None:
        unmeasured.append((UnmeasuredCode.SPECTRUM, "Spectrum", "its pipeline measures stars"))
    if features.sources and features.sources.outliers:
        reason = "no other CCD shows such rings, trails or double images, so they are probably bleeds or blends"
        unmeasured.append(("outliers", f"Star shapes on {format_names(features.sources.outliers)}", reason))
    if signals.counts.are_unconfirmed:
        reason = "the sources may be cosmic rays: no other exposure shows them"
        unmeasured.append((UnmeasuredCode.RECURRENCE, "Recurrence of the stars", reason))
    needs_usual_fwhm = on_fwhm is None and not (signals.focus.is_declared or signals.setup.is_defocused)
    if features.psf is not None and needs_usual_fwhm and signals.blur.expected_fwhm is None:
        unmeasured.append((UnmeasuredCode.BASELINE, "Usual FWHM", "this telescope has no other exposures in focus yet"))
    if signals.light.extinction is None and on_flux is not None and on_flux.limit is not None:
        unmeasured.append((UnmeasuredCode.TRANSPARENCY, "Transparency", _explain_missing_flux(signals)))
    if features.psf is not None and features.setup.monitor_arcsec is None:
        unmeasured.append(("seeing_monitor", "Seeing monitor", "neither the header nor the site's monitor has a value"))
    for metric, entry in find_nearest_limits(signals).items():
        title = entry.title or describe(metric).title
        if _read_number(signals, metric) is None:
            unmeasured.append((UnmeasuredCode.METRIC, title, _explain_missing_metric(signals, metric)))
        elif ccds := signals.metrics.get(metric + LACKING_SUFFIX):
            unmeasured.append((UnmeasuredCode.METRIC, f"{title} on {ccds}", f"the metric {metric} has no value there"))
    return [NotMeasured(code=code, what=what, why=why) for code, what, why in unmeasured]


def list_guesses(features: Features) -> list[NotMeasured]:
    """Return what has been assumed about the values of the pixels."""
    guesses = {}
    if scale := features.setup.assumed_scale:
        unit = "fractions of the 16-bit range" if scale == FULL_SCALE_ADU else "counts per second"
        guesses["Scale of the pixels"] = f"the pixel values are taken for {unit}"
    if features.background and not features.background.is_level_known:
        guesses["Level of the sky"] = "the sky was subtracted or is far below the noise, so it is taken from the noise"
    return [NotMeasured(code=UnmeasuredCode.PIXEL_VALUES, what=what, why=why) for what, why in guesses.items()]


def describe_sampled_planes(features: Features) -> list[NotMeasured]:
    """Return the note on a cube that says how many of its planes were measured; nothing for another raw."""
    n_planes, n_measured = features.setup.n_planes, features.setup.n_measured_planes
    if not (n_planes and n_measured):
        return []
    why = f"{n_measured:.0f} of its {n_planes:.0f} planes were measured, and the most typical one is graded"
    return [NotMeasured(code=UnmeasuredCode.PLANES, what="Grades of the other planes", why=why)]


def _explain_missing_metric(signals: Signals, metric: str) -> str:
    if find_metric(signals.metrics, metric) is not None:
        return f"the metric {metric} is not a number"
    measured = {name.removesuffix("_median") for name in signals.metrics if not name.endswith("_scatter")}
    is_known = metric in measured or describe(metric).description
    closest = None if is_known else find_closest(metric, measured, cutoff=MIN_TYPO_SIMILARITY)
    return f"the metric {metric} was not measured" + (f", and may be a misspelling of {closest}" if closest else "")


def _explain_missing_psf(signals: Signals) -> str:
    if (features := signals.features).is_spectrum:
        if not signals.looks_like_spectrum:
            return "it was taken among spectra or arcs, and shows no star field"
        return "this is a spectrum or an arc, not a star field"
    if features.spectrum is not None:
        return "the spectrum is missing, cut off, too faint or saturated"
    if (sources := features.sources) is None:
        if not features.electronics.has_details:
            return "there are no measurements of stars"
        return "no pipeline has measured stars" if features.electronics.n_results else "no CCD has a result yet"
    if signals.counts.is_in_series_of_darks:
        return "it may be a dark: it has no image type, and its series shows nothing but warm pixels and cosmic rays"
    if signals.counts.has_lost_light and sources.n_stars:
        return "too little light is left to measure the stars"
    if signals.counts.are_too_sharp:
        return "the sources are far sharper than this camera's stars, and may be cosmic rays"
    if has_rings(features) or has_trails(features):
        return "the sources are not point-like"
    if sources.n_star_like:
        return f"the image has {pluralize(sources.n_star_like, 'star')}, but none is bright, unsaturated and isolated"
    if sources.n_sources:
        n_sources = pluralize(sources.n_sources, "source")
        if signals.counts.is_in_series_of_stars:
            return f"the image has {n_sources}, but none can be measured as a star"
        return f"this does not look like a star field: the image has {n_sources}, but none has the shape of a star"
    return "no stars were detected"


def _explain_missing_flux(signals: Signals) -> str:
    if signals.light.is_too_uncertain:
        return "the comparison with the clear exposures is too uncertain"
    return signals.features.no_photometry_reason
