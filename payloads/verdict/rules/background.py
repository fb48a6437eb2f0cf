"""The rules for causes that raise the sky background or its noise."""

import math
from dataclasses import replace

from payloads.verdict.causes import CauseKind
from payloads.verdict.features.groups.record import Estimate
from payloads.verdict.features.groups.regions import RegionKind
from payloads.verdict.grades import Factor
from payloads.verdict.models import Evidence
from payloads.verdict.rules.finding import Finding, find_region, make_evidence, make_percentage, rule
from payloads.verdict.signals import Signals
from payloads.verdict.signals.sky import BACKGROUND_SCATTER
from payloads.verdict.star_shapes import has_trails

NIGHT_SKY_SCATTER = 0.35
"""Scatter of the log background at night, from airglow, zodiacal light and the airmass."""
MIN_MOONLIGHT_RATIO = 1.5
"""Background, relative to a dark sky, above which the moon can be a cause."""
MIN_GRADIENT = 0.25
"""Minimum change of the background across a mosaic, as a fraction of its level, for stray light. Moonlight gives less."""
MAX_LIT_CLOUD_RATIO = 4.0
"""Maximum factor by which cloud that is lit by the moon or a town brightens the sky."""
MAX_GOOD_LEVEL_RATIO = 3.0
"""Rise of the level beyond all allowances above which an exposure is not Good, even if its scatter has hardly grown.

That scatter is then mostly from warm pixels or crowding, which calibration removes, unlike the noise of the new light.
"""
MIN_DARK_NOISE_RATIO = 1.4
"""Ratio of measured to expected noise at which darks are advised."""


def _describe_brightness(variant: str, ratio: float, *evidence: Evidence) -> Finding:
    evidence = (make_evidence("Background relative to the expected one", ratio), *evidence)
    loss, size = 1.0 - 1.0 / max(ratio, 1.0), Estimate(value=ratio)
    return Finding(variant, evidence, {"ratio": ratio}, loss=loss, factors=[Factor.SKY], size=size, unit="×")


@rule(CauseKind.TWILIGHT)
def find_twilight(signals: Signals) -> Finding | None:
    """Find a bright background while the sun is high enough to cause it."""
    sky, loss = signals.sky, 1.0 - signals.factors[Factor.SKY]
    sun = make_evidence("Altitude of the sun", sky.sun_altitude_deg, unit="°", digits=1) if sky.twilight else None
    if sun and loss and sky.min_twilight_ratio > max(1.0, sky.ratio):
        # No darker sky has been measured, so the ratio is only that of a model, and the message does not quote it.
        minimum = make_evidence("Minimum brightening that the sun's altitude predicts", sky.min_twilight_ratio)
        return Finding(
            "predicted", (sun, minimum), {"depression": -sky.sun_altitude_deg}, loss=loss, factors=[Factor.SKY]
        )
    if not (sun and sky.is_twilight):
        return None
    finding = _describe_brightness("sun", sky.brightening, sun)
    sigma = math.log(sky.ratio / sky.moonlit) / math.hypot(NIGHT_SKY_SCATTER, sky.moon_error)
    return replace(finding, loss=finding.loss if sky.is_dark_sky_known else loss, sigma=sigma)


@rule(CauseKind.MOON)
def find_moonlight(signals: Signals) -> Finding | None:
    """Find a background that the moon explains. Observers expect moonlight, so it is reported only for a missed limit."""
    if signals.sky.moonlit >= MIN_MOONLIGHT_RATIO and signals.sky.ratio >= MIN_MOONLIGHT_RATIO:
        evidence = make_evidence("Prediction for this moon", signals.sky.moonlit, digits=1)
        return replace(_describe_brightness("moon", signals.sky.ratio, evidence), is_significant=False)
    return None


def _is_cloudy(signals: Signals) -> bool:
    extinction = signals.light.extinction
    if extinction is None or extinction.value <= extinction.error:
        return False
    return extinction.value > 2 * extinction.error or signals.light.has_cloudy_neighbour


def _find_unexplained_light(signals: Signals) -> Finding | None:
    """Find a background above the prediction for a dark sky and the moon, for a camera whose dark sky is known."""
    excess, unexplained, error = signals.sky.unexplained
    if not unexplained > 0 or (_is_cloudy(signals) and math.exp(unexplained) < MAX_LIT_CLOUD_RATIO):
        return None
    return replace(_describe_brightness("unexplained", math.exp(excess)), sigma=unexplained / error)


def _find_sudden_light(signals: Signals) -> Finding | None:
    """Find a background that is higher than this night's other exposures predict, and whose noise confirms that."""
    if (
        not (loss := 1.0 - signals.factors[Factor.SKY])
        or signals.sky.is_twilight
        or signals.sky.min_twilight_ratio > 1.0
    ):
        return None
    # Where read noise dominates, or the level includes a bias, the noise gives the loss and the level does not.
    level_ratio = max(signals.sky.level_ratio, 1.0)
    ratio, is_cloudy = max(level_ratio, 1.0 / signals.factors[Factor.SKY]), _is_cloudy(signals)
    sigma = math.log(ratio if loss > 0.5 else level_ratio) / BACKGROUND_SCATTER
    is_significant = not (is_cloudy and ratio < MAX_LIT_CLOUD_RATIO)

    variant = "sudden"
    if is_cloudy:
        variant = "lit_cloud"
    elif level_ratio > MAX_GOOD_LEVEL_RATIO and signals.thresholds.min_loss < loss < 0.5:
        variant = "sudden" if Factor.SKY in signals.excused else "flooded"
    return replace(_describe_brightness(variant, ratio), loss=loss, sigma=sigma, is_significant=is_significant)


@rule(CauseKind.BRIGHT_SKY)
def find_bright_sky(signals: Signals) -> Finding | None:
    """Find an even background that neither the sun nor the moon explains."""
    if signals.light.is_hidden_by_cloud:
        return None
    findings = filter(None, (_find_unexplained_light(signals), _find_sudden_light(signals)))
    return max(findings, key=lambda finding: finding.stands_out(signals), default=None)


@rule(CauseKind.STRAY_LIGHT)
def find_stray_light(signals: Signals) -> Finding | None:
    """Find unexplained light that is uneven across a mosaic, or extra light in a part of the field."""
    if signals.light.is_hidden_by_cloud or signals.light.is_cloud_uneven:
        return None
    gradient = signals.features.background and signals.features.background.gradient
    is_uneven = gradient and gradient.value > MIN_GRADIENT and signals.thresholds.stands_out(gradient)
    if gradient and is_uneven and (light := _find_unexplained_light(signals)) and light.stands_out(signals):
        evidence = make_evidence("Change across the field", 100 * gradient.value, 100 * gradient.error, "%", digits=0)
        return light.as_variant("gradient", evidence)
    if (finding := find_region(signals, RegionKind.GLOW, "new")) is None:
        return None
    # Uneven light raises the scatter more than the median level explains.
    added_loss = (
        1.0 - signals.factors[Factor.SKY] * signals.factors[Factor.NOISE] if signals.sky.has_added_light else 0.0
    )
    variant = "or_target" if signals.sky.uneven_change is None else "new"
    factors = [Factor.AREA, Factor.SKY, Factor.NOISE] if added_loss else finding.factors
    return replace(finding, variant=variant, loss=max(finding.loss or 0.0, added_loss), factors=factors)


@rule(CauseKind.STREAKS)
def find_streak(signals: Signals) -> Finding | None:
    """Find the track of a satellite, aircraft or meteor."""
    finding = find_region(signals, RegionKind.STREAK, "streak")
    return None if finding is None or has_trails(signals.features) else replace(finding, place="")


def _describe_noise(variant: str, ratio: float) -> Finding:
    evidence = make_evidence("Background scatter relative to the expected one", ratio)
    values = {"ratio": ratio, "growth": ratio - 1.0}
    return Finding(variant, [evidence], values, loss=1.0 - 1.0 / ratio**2, factors=[Factor.NOISE])


@rule(CauseKind.EXCESS_NOISE)
def find_excess_noise(signals: Signals) -> Finding | None:
    """Find more noise than the sky level and the night's other exposures explain, such as stripes or a warm sensor."""
    if fraction := signals.sky.new_speckled_fraction:
        return Finding("speckled", [make_percentage("Single bright pixels", fraction)], {"fraction": fraction})
    if (ratio := signals.factors[Factor.NOISE] ** -0.5) <= 1.0:
        return None
    return _describe_noise("severe" if ratio > 2.0 else "moderate", ratio)


@rule(CauseKind.MISSING_DARK)
def find_missing_dark(signals: Signals) -> Finding | None:
    """Find that a long exposure without a dark is noisier than shorter ones of the same field predict."""
    corrections = signals.setup.corrections
    if corrections is None or "dark" in corrections or signals.setup.calib_problem:
        return None
    return _describe_noise("long", ratio) if (ratio := signals.sky.noise_over_shorter) > MIN_DARK_NOISE_RATIO else None
