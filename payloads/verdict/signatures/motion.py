"""The signatures of image motion: moving targets, tracking errors, wind shake and jumps of the telescope."""

import math
from dataclasses import replace

from payloads.gaussian import SIGMA_TO_FWHM
from payloads.verdict.baselines import BaselineQuantity, select_comparable
from payloads.verdict.causes import CauseKind
from payloads.verdict.comparison import BaselineComparison
from payloads.verdict.features.models import BlurBudget, MotionSource
from payloads.verdict.formatting import axis_ratio, format_arcsec, format_percent
from payloads.verdict.grades import Judgement
from payloads.verdict.signatures.blur_measures import (
    find_excess_blur,
)
from payloads.verdict.signatures.finding import Finding, make_evidence, register_signature_test
from payloads.verdict.star_shapes import MIN_DISPLACED_FRACTION, has_doubles, has_trails, measure_displaced_fraction

FAILED_DISPLACED_FRACTION = 0.2
"""Fraction of the starlight in tails or secondary images that is a failure."""
MAX_HIDDEN_MOTION = 2.0
"""Maximum motion in the telemetry, in units of the measured FWHM, that can be a part of that FWHM."""


def _find_trails(comparison: BaselineComparison) -> Finding | None:
    sources = comparison.features.sources
    if sources is None or not has_trails(comparison.features) or sources.trail_length_arcsec is None:
        return None
    return Finding(
        variant="trails",
        values={"length": format_arcsec(sources.trail_length_arcsec)},
        evidence=(
            make_evidence("Length of the trails", sources.trail_length_arcsec, unit="″", digits=1),
            make_evidence("Bright sources that are trails", 100 * sources.trail_fraction, unit="%", digits=0),
        ),
    )


def _find_smear(comparison: BaselineComparison) -> Finding | None:
    """Find tails or secondary images that all stars have in common, and that no other measurement describes."""
    sources, psf = comparison.features.sources, comparison.features.psf
    fraction = measure_displaced_fraction(comparison.features)
    distance = sources and sources.displaced_distance_arcsec
    if not distance or fraction < MIN_DISPLACED_FRACTION or has_doubles(comparison.features):
        return None
    is_failure = fraction >= FAILED_DISPLACED_FRACTION or not (psf and psf.is_certain)
    return Finding(
        variant="smeared" if is_failure else "tails",
        loss=max(1.0 - (1.0 - fraction) ** 2, float(is_failure)),
        values={"percent": format_percent(fraction), "distance": format_arcsec(distance)},
        evidence=(
            make_evidence("Starlight in tails or secondary images", 100 * fraction, unit="%", digits=0),
            make_evidence("Its distance from the stars", distance, unit="″", digits=1),
        ),
    )


def _has_excursion(budget: BlurBudget | None) -> bool:
    """Return whether the telemetry shows more motion than the stars' cores could hide. A shake would have widened them."""
    return budget is not None and budget.motion is not None and budget.motion.value > MAX_HIDDEN_MOTION * budget.total


def _find_excursion(comparison: BaselineComparison) -> Finding | None:
    """Find that the mount has left its track for a part of the exposure. It is a failure if the cores have lost light."""
    budget, extinction = comparison.budget, comparison.extinction
    if budget is None or budget.motion is None or not _has_excursion(budget):
        return None
    remaining = 10.0 ** (-0.4 * extinction.value) if extinction else 1.0
    remaining *= 1.0 - measure_displaced_fraction(comparison.features)
    return Finding(
        variant="excursion" if remaining < 1.0 - MIN_DISPLACED_FRACTION else "brief",
        evidence=(make_evidence("Motion in the telemetry, as a FWHM", budget.motion.value, unit="″"),),
    )


def _find_motion(comparison: BaselineComparison, source: MotionSource) -> Finding | None:
    budget, psf = comparison.budget, comparison.features.psf
    if budget is None or psf is None or budget.motion_source is not source or _has_excursion(budget):
        return None
    finding = find_excess_blur(comparison, BaselineQuantity.MOTION, budget.motion)
    if finding is None or psf.ellipticity is None:
        return finding
    return replace(
        finding,
        values=finding.values | {"ratio": f"{axis_ratio(psf.ellipticity.value):.2f}"},
        evidence=(*finding.evidence, make_evidence("Ellipticity", psf.ellipticity.value, psf.ellipticity.error)),
    )


@register_signature_test(CauseKind.MOVING_TARGET)
def find_moving_target(comparison: BaselineComparison) -> Finding | None:
    """Find trailed stars where the header says that the telescope follows a moving target, or no shape is required."""
    if not comparison.is_motion_declared:
        return None
    if (trails := _find_trails(comparison)) is not None:
        return trails
    if (smear := _find_smear(comparison)) is not None:
        return Finding(values={"length": smear.values["distance"]}, evidence=smear.evidence)
    motion = _find_motion(comparison, comparison.budget.motion_source) if comparison.budget else None
    if motion is None or not motion.is_significant or motion.size is None:
        return None
    # An even trail of length L has the second moment L² / 12 along its direction.
    length = motion.size.value * math.sqrt(24.0) / SIGMA_TO_FWHM
    return Finding(values={"length": format_arcsec(length)}, evidence=motion.evidence)


@register_signature_test(CauseKind.TRACKING)
def find_tracking_error(comparison: BaselineComparison) -> Finding | None:
    """Find long trails, smeared stars, or a drift or an excursion in the telemetry."""
    findings = (
        _find_trails(comparison),
        _find_smear(comparison),
        _find_excursion(comparison),
        _find_motion(comparison, MotionSource.DRIFT),
    )
    messages = CauseKind.TRACKING.spec.messages
    failures = {name for name, message in messages.items() if message.grade is Judgement.BAD}
    return max(filter(None, findings), key=lambda item: (item.variant in failures, item.is_significant), default=None)


@register_signature_test(CauseKind.WIND_SHAKE)
def find_wind_shake(comparison: BaselineComparison) -> Finding | None:
    """Find a motion that the encoders or the guide stars show to be shaking."""
    return _find_motion(comparison, MotionSource.SHAKE)


@register_signature_test(CauseKind.MOTION)
def find_elongation(comparison: BaselineComparison) -> Finding | None:
    """Find elongated stars without telemetry. An action is advised only if the last two exposures were elongated too."""
    finding = _find_motion(comparison, MotionSource.UNKNOWN)
    deviation = comparison.deviation(BaselineQuantity.MOTION)
    if finding is None or deviation is None:
        return finding
    # The filter does not move the mount.
    previous_exposures = select_comparable(comparison.select_earlier(comparison.history.tonight), None)[-2:]
    previous_motions = [BaselineQuantity.MOTION.value.read(record) or 0.0 for record in previous_exposures]
    is_persistent = (
        len(previous_motions) == 2 and min(previous_motions) > deviation.baseline.value + deviation.excess / 2
    )
    is_persistent &= finding.is_significant or deviation.value > BaselineQuantity.MOTION.value.maximum
    if comparison.features.has_doubtful_psf and not is_persistent:
        return replace(finding, variant="unconfirmed")
    return replace(finding, variant="persistent" if is_persistent else "once")


@register_signature_test(CauseKind.DOUBLE_STARS)
def find_double_stars(comparison: BaselineComparison) -> Finding | None:
    """Find that most stars have a companion at the same distance and direction."""
    sources = comparison.features.sources
    if sources is None or sources.double_distance_arcsec is None or not has_doubles(comparison.features):
        return None
    evidence = make_evidence("Sources with the same companion", 100 * sources.double_fraction, unit="%", digits=0)
    parts = "the hexapods and the mount" if comparison.setup.has_hexapod else "the mount"
    return Finding(
        values={"distance": format_arcsec(sources.double_distance_arcsec), "parts": parts}, evidence=(evidence,)
    )
