"""The rules for image motion: moving targets, tracking errors, wind shake and jumps of the telescope."""

import math

from payloads.gaussian import SIGMA_TO_FWHM
from payloads.verdict.causes import CauseKind
from payloads.verdict.features.groups.stars import MotionSource
from payloads.verdict.formatting import axis_ratio
from payloads.verdict.grades import Factor
from payloads.verdict.rules.blurs import find_excess_blur
from payloads.verdict.rules.finding import Finding, make_evidence, make_percentage, rule
from payloads.verdict.signals import BaselineQuantity, Signals
from payloads.verdict.star_shapes import MIN_DISPLACED_FRACTION, has_doubles, has_trails, measure_displaced_fraction

FAILED_DISPLACED_FRACTION = 0.2
"""Fraction of the starlight in tails or secondary images that is a failure."""
SIDEREAL_TOLERANCE = 0.15
"""Relative tolerance on the drift of a mount at rest. Headers have its position from a few seconds before or after."""
MAX_HIDDEN_MOTION = 2.0
"""Maximum motion in the telemetry, in units of the measured FWHM, that can be a part of that FWHM."""


def _find_trails(signals: Signals) -> Finding | None:
    sources = signals.features.sources
    if sources is None or not has_trails(signals.features) or (length := sources.trail_length_arcsec) is None:
        return None
    trails = make_percentage("Bright sources that are trails", sources.trail_fraction)
    return Finding(
        "trails", [make_evidence("Length of the trails", length, unit="″", digits=1), trails], {"length": length}
    )


def _find_stopped_mount(signals: Signals) -> Finding | None:
    """Find that the header shows a telescope at rest, whose trails are too faint or too few to be recognised."""
    has_stars = signals.features.psf is not None and not signals.features.has_doubtful_psf
    if has_stars or not signals.counts.has_enough_ccds or not signals.counts.continues_series:
        return None
    rate = signals.field.sidereal_drift
    if not abs(rate - 1.0) < SIDEREAL_TOLERANCE:
        return None
    return Finding("stopped", [make_evidence("Change of the right ascension, relative to the sky's rotation", rate)])


def _find_smear(signals: Signals) -> Finding | None:
    """Find tails or secondary images that all stars have in common, and that no other measurement describes."""
    features, fraction = signals.features, measure_displaced_fraction(signals.features)
    distance = features.sources and features.sources.displaced_distance_arcsec
    if not distance or fraction < MIN_DISPLACED_FRACTION or has_doubles(features):
        return None
    is_failure = fraction >= FAILED_DISPLACED_FRACTION or not (features.psf and features.psf.is_certain)
    evidence = (
        make_percentage("Starlight in tails or secondary images", fraction),
        make_evidence("Its distance from the stars", distance, unit="″", digits=1),
    )
    variant, loss = ("smeared", 1.0) if is_failure else ("tails", 1.0 - signals.factors[Factor.CORE])
    return Finding(variant, evidence, {"fraction": fraction, "length": distance}, loss=loss, factors=[Factor.CORE])


def _find_excursion(signals: Signals) -> Finding | None:
    """Find more motion in the telemetry than the stars' cores could hide. It is a failure if the cores have lost light."""
    budget = signals.blur.budget
    if budget is None or budget.motion is None or budget.motion.value <= MAX_HIDDEN_MOTION * budget.total:
        return None
    remaining = (signals.light.transparency or 1.0) * (1.0 - measure_displaced_fraction(signals.features))
    evidence = make_evidence("Motion in the telemetry, as a FWHM", budget.motion.value, unit="″")
    return Finding("excursion" if remaining < 1.0 - MIN_DISPLACED_FRACTION else "brief", [evidence])


def _find_motion(signals: Signals, variant: str, *sources: MotionSource) -> Finding | None:
    budget, ellipticity = signals.blur.budget, signals.features.psf.ellipticity if signals.features.psf else None
    if budget is None or budget.motion_source not in sources or _find_excursion(signals):
        return None
    if (finding := find_excess_blur(signals, BaselineQuantity.MOTION, variant)) is None or ellipticity is None:
        return finding
    if (shared := budget.shared_ellipticity) is not None:
        evidence = make_evidence("Ellipticity that the whole field shares", shared, ellipticity.error)
        return finding.as_variant(variant, evidence, ratio=axis_ratio(shared))
    evidence = make_evidence("Ellipticity", ellipticity.value, ellipticity.error)
    return finding.as_variant(variant, evidence, ratio=axis_ratio(ellipticity.value))


@rule(CauseKind.MOVING_TARGET)
def find_moving_target(signals: Signals) -> Finding | None:
    """Find trailed stars where the header or the series shows that the telescope follows a moving target, or no shape is required."""
    if not signals.is_motion_declared:
        return None
    is_inferred = signals.features.setup.is_moving_target and not signals.setup.is_moving_target
    variant = "followed" if is_inferred else "trails"
    if trails := _find_trails(signals) or _find_smear(signals):
        return Finding(variant, trails.evidence, trails.values)
    if (motion := _find_motion(signals, "trails", *MotionSource)) and motion.is_significant and motion.size:
        # An even trail of length L has the second moment L² / 12 along its direction.
        return Finding(variant, motion.evidence, {"length": motion.size.value * math.sqrt(24.0) / SIGMA_TO_FWHM})
    return None


@rule(CauseKind.TRACKING)
def find_tracking_error(signals: Signals) -> Finding | None:
    """Find long trails, smeared stars, or a drift or an excursion in the telemetry."""
    smear, excursion = _find_smear(signals), _find_excursion(signals)
    if smear and excursion and (smear.variant, excursion.variant) == ("tails", "excursion"):
        smear = None  # Faint tails are only a part of the light that the cores have lost.
    failure = _find_trails(signals) or _find_stopped_mount(signals)
    return failure or smear or excursion or _find_motion(signals, "drift", MotionSource.DRIFT)


@rule(CauseKind.WIND_SHAKE)
def find_wind_shake(signals: Signals) -> Finding | None:
    """Find a motion that the encoders or the guide stars show to be shaking."""
    return _find_motion(signals, "shake", MotionSource.SHAKE)


@rule(CauseKind.MOTION)
def find_elongation(signals: Signals) -> Finding | None:
    """Find elongated stars without telemetry. An action is advised only if the last two exposures were elongated too."""
    finding = _find_motion(signals, "once", MotionSource.UNKNOWN)
    if finding is None:
        return None
    if signals.features.has_doubtful_psf:  # A galaxy is just as elongated in every exposure.
        ellipticity = signals.features.psf.ellipticity if signals.features.psf else None
        is_round = ellipticity is not None and ellipticity.value <= BaselineQuantity.ELLIPTICITY.value.maximum
        return None if is_round and not finding.is_significant else finding.as_variant("unconfirmed")

    is_persistent = signals.blur.is_elongation_persistent(is_significant=finding.is_significant)
    if is_persistent and signals.blur.is_elongation_constant:
        return finding.as_variant("in_focus" if signals.focus.is_as_sharp_as_sweep else "constant")
    if finding.is_significant and signals.blur.is_wide_and_flat:
        return finding.as_variant("oval")
    if is_persistent:
        return finding.as_variant("persistent")
    return finding


@rule(CauseKind.DOUBLE_STARS)
def find_double_stars(signals: Signals) -> Finding | None:
    """Find that most stars have a companion at the same distance and direction."""
    if (sources := signals.features.sources) is None or not has_doubles(signals.features):
        return None
    parts = "the hexapods and the mount" if signals.setup.has_hexapod else "the mount"
    evidence = make_percentage("Sources with the same companion", sources.double_fraction)
    return Finding("jump", [evidence], {"distance": sources.double_distance_arcsec, "parts": parts})
