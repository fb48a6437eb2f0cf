"""The signatures of causes that raise the sky background or its noise."""

import math
from dataclasses import replace

from payloads.verdict.baselines import MIN_BASELINE_EXPOSURES, BaselineQuantity
from payloads.verdict.causes import CauseKind
from payloads.verdict.comparison import BaselineComparison
from payloads.verdict.effective_time import measure_time_factors
from payloads.verdict.expected_background import predict_variance_at_level
from payloads.verdict.features.models import Estimate, RegionKind
from payloads.verdict.formatting import format_percent, format_ratio
from payloads.verdict.models import Evidence
from payloads.verdict.signatures.finding import Finding, find_region, make_evidence, register_signature_test
from payloads.verdict.sky_model import predict_twilight_ratio
from payloads.verdict.star_shapes import has_trails

MIN_TWILIGHT_RATIO = 3.0
"""Background, relative to a dark sky, above which twilight is reported."""
MOON_MODEL_ERROR = 0.2
"""Relative error of the predicted moonlight. Haze scatters more of it."""
MIN_GRADIENT = 0.25
"""Minimum change of the background across a mosaic, as a fraction of its level, for stray light. Moonlight gives less."""
MAX_LIT_CLOUD_RATIO = 4.0
"""Maximum factor by which cloud that is lit by the moon or a town brightens the sky."""
BACKGROUND_SCATTER = 0.07
"""Scatter of the log level and of the log variance of the background about their predictions."""
MIN_DARK_NOISE_RATIO = 1.4
"""Ratio of measured to expected noise at which darks are advised."""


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
    sky, ratio = comparison.features.background, comparison.sky_ratio
    if sky is None or ratio is None or sky.sun_altitude_deg is None:
        return None
    moonlit, twilight = sky.moon_ratio or 1.0, predict_twilight_ratio(sky.sun_altitude_deg)
    if not twilight or ratio <= moonlit or ratio > 2.0 * moonlit + twilight:
        return None
    finding = _brightness_finding(ratio, make_evidence("Altitude of the sun", sky.sun_altitude_deg, unit="°", digits=1))
    loss = 1.0 - measure_time_factors(comparison).sky if comparison.sky_over_dark_sky is None else finding.loss
    return replace(finding, loss=loss, is_significant=ratio / moonlit >= MIN_TWILIGHT_RATIO)


@register_signature_test(CauseKind.MOON)
def find_moonlight(comparison: BaselineComparison) -> Finding | None:
    """Find a background that the moon explains. Observers expect moonlight, so it is reported only for a missed limit."""
    sky, ratio = comparison.features.background, comparison.sky_ratio
    if sky is None or ratio is None or sky.moon_ratio is None or min(sky.moon_ratio, ratio) < 1.5:
        return None
    finding = _brightness_finding(ratio, make_evidence("Prediction for this moon", sky.moon_ratio, digits=1))
    return replace(finding, is_significant=False)


def _is_lit_cloud(comparison: BaselineComparison, ratio: float) -> bool:
    extinction = comparison.extinction
    return ratio < MAX_LIT_CLOUD_RATIO and extinction is not None and extinction.value > 2 * extinction.error


def _find_unexplained_light(comparison: BaselineComparison) -> Finding | None:
    """Find a background above the prediction for a dark sky and the moon, for a camera whose dark sky is known."""
    sky, deviation = comparison.features.background, comparison.deviation(BaselineQuantity.LOG_SKY_EXCESS)
    if sky is None or deviation is None:
        return None
    moon_error = MOON_MODEL_ERROR * (1.0 - 1.0 / (sky.moon_ratio or 1.0))
    # Allow for airglow, which grows with the airmass, and for twilight, which is reported as a separate cause.
    twilight = predict_twilight_ratio(sky.sun_altitude_deg) / (sky.moon_ratio or 1.0)
    excess = deviation.excess - math.log(math.sqrt(comparison.setup.airmass or 1.0) + twilight)
    if excess <= 0 or _is_lit_cloud(comparison, math.exp(excess)):
        return None
    is_significant = comparison.is_significant(excess, math.hypot(deviation.error, moon_error))
    return replace(_brightness_finding(math.exp(deviation.excess)), is_significant=is_significant)


def _find_sudden_light(comparison: BaselineComparison) -> Finding | None:
    """Find a background that is higher than this night's other exposures predict, and whose noise confirms that."""
    sky, expected, loss = (
        comparison.features.background,
        comparison.expected_background,
        1.0 - measure_time_factors(comparison).sky,
    )
    if sky is None or expected is None or not loss:
        return None
    # Where read noise dominates, or the level includes a bias, the noise gives the loss and the level does not.
    ratio = max(sky.level_e / expected.level_e, 1.0 / (1.0 - loss))
    is_lit_cloud = _is_lit_cloud(comparison, ratio)
    is_significant = comparison.is_significant(math.log(max(sky.level_e / expected.level_e, 1.0)), BACKGROUND_SCATTER)
    return replace(
        _brightness_finding(ratio),
        variant="lit_cloud" if _is_lit_cloud(comparison, 1.0) else "sudden",
        loss=loss,
        is_significant=(is_significant or loss > 0.5) and not is_lit_cloud,
    )


@register_signature_test(CauseKind.BRIGHT_SKY)
def find_bright_sky(comparison: BaselineComparison) -> Finding | None:
    """Find an even background that neither the sun nor the moon explains."""
    sudden_light = None if find_twilight(comparison) else _find_sudden_light(comparison)
    findings = filter(None, (_find_unexplained_light(comparison), sudden_light))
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
    finding = find_region(comparison, RegionKind.GLOW, "new" if is_new else "or_target")
    levels = [record.background.level_e for record in comparison.recent_identical_exposures if record.background]
    if finding is None or sky is None or sky.structure is None or not levels:
        return finding
    # Uneven light raises the scatter more than the median level explains. Stripes are uneven too, but add no light.
    factors, is_added = (
        measure_time_factors(comparison),
        sky.structure.floor_e + sky.structure.excess_e / 2 > min(levels[-3:]),
    )
    return replace(finding, loss=max(finding.loss or 0.0, is_added * (1.0 - factors.sky * factors.noise)))


@register_signature_test(CauseKind.STREAKS)
def find_streak(comparison: BaselineComparison) -> Finding | None:
    """Find the track of a satellite, aircraft or meteor."""
    finding = find_region(comparison, RegionKind.STREAK, "streak")
    return None if finding is None or has_trails(comparison.features) else replace(finding, field_location="")


def _noise_finding(ratio: float) -> Finding:
    return Finding(
        values={"ratio": format_ratio(ratio), "growth": format_percent(ratio - 1.0)},
        evidence=(make_evidence("Background scatter relative to the expected one", ratio),),
        loss=1.0 - 1.0 / ratio**2,
    )


@register_signature_test(CauseKind.EXCESS_NOISE)
def find_excess_noise(comparison: BaselineComparison) -> Finding | None:
    """Find more noise than the sky level and the night's other exposures explain, such as stripes or a warm sensor."""
    ratio = measure_time_factors(comparison).noise ** -0.5
    if ratio <= 1.0:
        return None
    is_significant = comparison.is_significant(2.0 * math.log(ratio), BACKGROUND_SCATTER)
    return replace(
        _noise_finding(ratio), variant="severe" if ratio > 2.0 else "moderate", is_significant=is_significant
    )


@register_signature_test(CauseKind.MISSING_DARK)
def find_missing_dark(comparison: BaselineComparison) -> Finding | None:
    """Find that the first long exposure without a dark is noisier than shorter ones of the same field predict."""
    setup, sky = comparison.setup, comparison.features.background
    if (
        setup.corrections is None
        or "dark" in setup.corrections
        or setup.calib_problem
        or sky is None
        or not sky.noise_e
    ):
        return None
    earlier = comparison.select_earlier(comparison.comparable_exposures_tonight)
    as_long = (
        record for record in earlier if (record.setup.exposure_time_s or 0.0) > 0.8 * (setup.exposure_time_s or 0.0)
    )
    if any(setup.has_same_pointing(record.setup) for record in as_long):
        return None
    series = [record for record in earlier if setup.has_same_pointing(record.setup)]
    backgrounds = [
        record.background
        for record in series[-MIN_BASELINE_EXPOSURES:]
        if record.background and record.background.noise_e
    ]
    variance = max((predict_variance_at_level(sky, other) for other in backgrounds), default=math.inf)
    ratio = sky.noise_e / math.sqrt(variance)
    return _noise_finding(ratio) if ratio > MIN_DARK_NOISE_RATIO else None
