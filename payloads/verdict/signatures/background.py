"""The signatures of causes that raise the sky background or its noise."""

import math
import statistics
from dataclasses import replace

from payloads.verdict.baselines import MAD_TO_SIGMA, MIN_BASELINE_EXPOSURES, BaselineQuantity
from payloads.verdict.causes import CauseKind
from payloads.verdict.comparison import BaselineComparison
from payloads.verdict.features.models import Background, Estimate, Features, RegionKind
from payloads.verdict.formatting import format_percent, format_ratio
from payloads.verdict.grades import LimitedQuantity
from payloads.verdict.models import Evidence
from payloads.verdict.signatures.finding import Finding, find_region, make_evidence, register_signature_test
from payloads.verdict.sky_model import predict_twilight_ratio

MIN_TWILIGHT_RATIO = 3.0
"""Background, relative to a dark sky, above which twilight is reported."""
MOON_MODEL_ERROR = 0.2
"""Relative error of the predicted moonlight. Haze scatters more of it."""
MIN_GRADIENT = 0.25
"""Minimum change of the background across a mosaic, as a fraction of its level, for stray light. Moonlight gives less."""
MAX_LIT_CLOUD_RATIO = 4.0
"""Maximum factor by which cloud that is lit by the moon or a town brightens the sky."""
RISING_MOON_DEG = (-5.0, 10.0)
"""Altitudes at which a rising moon brightens the sky faster than the model predicts."""
SKY_STEP_PRIOR, MIN_SKY_STEP = 0.07, 0.03
"""Scatter of the log background at one pointing within minutes: the prior before it is measured, and its lower limit."""
MIN_FLOOD_RATIO = 3.0
"""Sudden rise of the background above which an exposure is not good, if no requirement on the sky applies to it."""
NOISE_PRIOR, MIN_NOISE_SCATTER = 0.06, 0.03
"""Scatter of the log variance of the background: the prior before it is measured, and its lower limit."""
SEVERE_NOISE_RATIO, MIN_DARK_NOISE_RATIO = 3.0, 1.4
"""Ratios of measured to expected noise: the one that makes an exposure bad, and the one at which darks are advised."""


def _measure_sky_ratio(comparison: BaselineComparison) -> float | None:
    return (
        comparison.sky_over_tonights_quartile if comparison.sky_over_dark_sky is None else comparison.sky_over_dark_sky
    )


def _brightness_finding(ratio: float, *evidence: Evidence) -> Finding:
    return Finding(
        values={"ratio": format_ratio(ratio), "growth": format_percent(ratio - 1.0)},
        evidence=(make_evidence("Background relative to the expected one", ratio), *evidence),
        loss=1.0 - 1.0 / max(ratio, 1.0),
        size=Estimate(value=ratio),
        unit="×",
    )


@register_signature_test(CauseKind.TWILIGHT)
def find_twilight(comparison: BaselineComparison) -> Finding | None:
    """Find a bright background while the sun is high enough to cause it."""
    sky, ratio = comparison.features.background, _measure_sky_ratio(comparison)
    if sky is None or ratio is None or sky.sun_altitude_deg is None:
        return None
    moonlit, twilight = sky.moon_ratio or 1.0, predict_twilight_ratio(sky.sun_altitude_deg)
    if not twilight or ratio < 1.5 * moonlit or ratio > 2.0 * moonlit + twilight:
        return None
    finding = _brightness_finding(ratio, make_evidence("Altitude of the sun", sky.sun_altitude_deg, unit="°", digits=1))
    return replace(finding, is_significant=ratio / moonlit >= MIN_TWILIGHT_RATIO)


@register_signature_test(CauseKind.MOON)
def find_moonlight(comparison: BaselineComparison) -> Finding | None:
    """Find a background that the moon explains. Observers expect moonlight, so it is reported only for a missed limit."""
    sky, ratio = comparison.features.background, _measure_sky_ratio(comparison)
    if sky is None or ratio is None or sky.moon_ratio is None or min(sky.moon_ratio, ratio) < 1.5:
        return None
    finding = _brightness_finding(ratio, make_evidence("Prediction for this moon", sky.moon_ratio, digits=1))
    return replace(finding, is_significant=False)


def _is_lit_cloud(comparison: BaselineComparison, ratio: float) -> bool:
    extinction = comparison.extinction
    return ratio < MAX_LIT_CLOUD_RATIO and extinction is not None and extinction.value > 2 * extinction.error


def _find_unexplained_light(comparison: BaselineComparison) -> Finding | None:
    """Find a background above the prediction for a dark sky and the moon, for a camera whose dark sky is known."""
    sky = comparison.features.background
    if sky is None:
        return None
    moon_error = MOON_MODEL_ERROR * (1.0 - 1.0 / (sky.moon_ratio or 1.0))
    deviation = comparison.deviation(BaselineQuantity.LOG_SKY_EXCESS)
    if deviation is None:
        return None
    # Allow for airglow, which grows with the airmass, and for twilight, which is reported as a separate cause.
    twilight = predict_twilight_ratio(sky.sun_altitude_deg) / (sky.moon_ratio or 1.0)
    excess = deviation.excess - math.log(math.sqrt(comparison.setup.airmass or 1.0) + twilight)
    if excess <= 0 or _is_lit_cloud(comparison, math.exp(excess)):
        return None
    is_significant = comparison.is_significant(excess, math.hypot(deviation.error, moon_error))
    return replace(_brightness_finding(math.exp(deviation.excess)), is_significant=is_significant)


def _find_sudden_light(comparison: BaselineComparison) -> Finding | None:
    """Find a background that is higher than at the same pointing minutes ago, and whose noise confirms that."""
    sky = comparison.features.background
    earlier_backgrounds = [
        record.background for record in comparison.recent_identical_exposures if record.background and record.psf
    ]
    if (
        sky is None
        or not earlier_backgrounds
        or min(background.level_e for background in earlier_backgrounds) <= 0
        or not _is_free_of_dawn_and_moonrise(sky, earlier_backgrounds[0])
    ):
        return None
    levels = [math.log(background.level_e) for background in earlier_backgrounds]
    reference = sorted(earlier_backgrounds, key=lambda background: background.level_e)[
        (len(earlier_backgrounds) - 1) // 2
    ]
    ratio = sky.level_e / reference.level_e / max((sky.moon_ratio or 1.0) / (reference.moon_ratio or 1.0), 1.0)
    if ratio <= 1.0 or _is_lit_cloud(comparison, ratio) or not (sky.noise_e and reference.noise_e):
        return None
    if not comparison.is_significant(
        math.log(ratio), _estimate_scatter_with_prior(levels, SKY_STEP_PRIOR, MIN_SKY_STEP)
    ):
        return None
    # Where read noise dominates, or the level includes a bias, the noise gives the loss and the level does not.
    loss = 1.0 - 1.0 / min(ratio, (sky.noise_e / reference.noise_e) ** 2)
    is_flood = loss > 1.0 - 1.0 / MIN_FLOOD_RATIO and not _has_sky_requirement(comparison)
    return replace(_brightness_finding(ratio), variant="flood" if is_flood else "sudden", loss=loss)


def _has_sky_requirement(comparison: BaselineComparison) -> bool:
    """Return whether a requirement decides how bright the sky may be. The packaged one needs the level of a dark sky."""
    requirement = comparison.requirements.get(LimitedQuantity.SKY)
    return requirement is not None and (requirement.moon_margin is None or comparison.sky_over_dark_sky is not None)


def _is_free_of_dawn_and_moonrise(sky: Background, earlier_sky: Background) -> bool:
    """Return whether neither dawn nor moonrise is known to brighten the sky."""
    if sky.moon_altitude_deg is not None and earlier_sky.moon_altitude_deg is not None:
        is_rising = sky.moon_altitude_deg > earlier_sky.moon_altitude_deg
        if (
            is_rising
            and sky.moon_altitude_deg > RISING_MOON_DEG[0]
            and earlier_sky.moon_altitude_deg < RISING_MOON_DEG[1]
        ):
            return False
    sun, earlier_sun = sky.sun_altitude_deg, earlier_sky.sun_altitude_deg
    return sun is None or earlier_sun is None or sun <= earlier_sun or sun < -20.0


def _estimate_scatter_with_prior(values: list[float], prior: float, minimum: float) -> float:
    middle = statistics.median(values)
    measured = MAD_TO_SIGMA * statistics.median(abs(value - middle) for value in values)
    return max(math.hypot(1.5 * measured, prior / math.sqrt(len(values))), minimum)


@register_signature_test(CauseKind.BRIGHT_SKY)
def find_bright_sky(comparison: BaselineComparison) -> Finding | None:
    """Find an even background that neither the sun nor the moon explains."""
    findings = filter(None, (_find_unexplained_light(comparison), _find_sudden_light(comparison)))
    return max(findings, key=lambda finding: finding.is_significant, default=None)


@register_signature_test(CauseKind.STRAY_LIGHT)
def find_stray_light(comparison: BaselineComparison) -> Finding | None:
    """Find unexplained light that is uneven across a mosaic, or extra light in a part of the field."""
    sky, unexplained_light = comparison.features.background, _find_unexplained_light(comparison)
    gradient = sky.gradient if sky else None
    if (
        unexplained_light
        and unexplained_light.is_significant
        and gradient
        and gradient.value > max(MIN_GRADIENT, 3 * gradient.error)
    ):
        evidence = make_evidence("Change across the field", 100 * gradient.value, 100 * gradient.error, "%", digits=0)
        return replace(unexplained_light, variant="gradient", evidence=(*unexplained_light.evidence, evidence))
    is_new = comparison.background_structure_change is not None
    return find_region(comparison, RegionKind.GLOW, "new" if is_new else "or_target")


@register_signature_test(CauseKind.STREAKS)
def find_streak(comparison: BaselineComparison) -> Finding | None:
    """Find the track of a satellite, aircraft or meteor."""
    finding = find_region(comparison, RegionKind.STREAK, "streak")
    return finding and replace(finding, field_location="")


def _measure_excess_variance(features: Features, earlier: Features) -> float | None:
    """Return the log variance of the background, relative to the largest variance that an earlier exposure predicts."""
    sky, earlier_sky = features.background, earlier.background
    if (
        sky is None
        or earlier_sky is None
        or not (sky.noise_e and earlier_sky.noise_e)
        or min(sky.level_e, earlier_sky.level_e) <= 0
    ):
        return None
    # The gain may be wrong and the level may include a bias, so the largest plausible effect of a higher level is assumed.
    variance, rise = earlier_sky.noise_e**2, max(sky.level_e - earlier_sky.level_e, 0.0)
    expected = max(
        variance * (1.0 + rise / earlier_sky.level_e) ** 2,
        variance + 10.0 * rise * (variance < 0.8 * earlier_sky.level_e),
    )
    # Faint stars add to the scatter, and more so if they are sharper.
    if features.psf and earlier.psf:
        expected *= max(earlier.psf.fwhm_arcsec.value / features.psf.fwhm_arcsec.value, 1.0) ** 2
    if features.sources and earlier.sources and earlier.sources.n_sources:
        expected *= max(features.sources.n_sources / earlier.sources.n_sources, 1.0)
    return math.log(sky.noise_e**2 / expected)


def _noise_finding(excess: float) -> Finding:
    ratio = math.exp(excess / 2)
    return Finding(
        values={"ratio": format_ratio(ratio), "growth": format_percent(ratio - 1.0)},
        evidence=(make_evidence("Background scatter relative to the expected one", ratio),),
        loss=1.0 - 1.0 / ratio**2,
    )


@register_signature_test(CauseKind.EXCESS_NOISE)
def find_excess_noise(comparison: BaselineComparison) -> Finding | None:
    """Find more noise than in the last exposures of the same field and length, such as stripes or a warm sensor."""
    features = comparison.features
    excesses = [
        value
        for record in comparison.recent_identical_exposures
        if (value := _measure_excess_variance(features, record)) is not None
    ]
    if not excesses or any(
        comparison.background_structure_change or ()
    ):  # The edges of a shadow or a glow look like noise.
        return None
    excess = statistics.median_low(excesses)
    if not comparison.is_significant(excess, _estimate_scatter_with_prior(excesses, NOISE_PRIOR, MIN_NOISE_SCATTER)):
        return None
    return replace(
        _noise_finding(excess), variant="severe" if excess > 2 * math.log(SEVERE_NOISE_RATIO) else "moderate"
    )


@register_signature_test(CauseKind.MISSING_DARK)
def find_missing_dark(comparison: BaselineComparison) -> Finding | None:
    """Find that the first long exposure without a dark is noisier than shorter ones of the same field predict."""
    setup = comparison.setup
    if setup.corrections is None or "dark" in setup.corrections:
        return None
    series = [record for record in comparison.comparable_exposures_tonight if setup.has_same_pointing(record.setup)]
    if not series or any(
        (record.setup.exposure_time_s or 0.0) > 0.8 * (setup.exposure_time_s or 0.0) for record in series
    ):
        return None
    excesses = [_measure_excess_variance(comparison.features, record) for record in series[-MIN_BASELINE_EXPOSURES:]]
    excess = min((value for value in excesses if value is not None), default=0.0)
    return _noise_finding(excess) if excess > 2 * math.log(MIN_DARK_NOISE_RATIO) else None
