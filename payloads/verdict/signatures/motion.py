"""The signatures of image motion: moving targets, tracking errors, wind shake and jumps of the telescope."""

import math
from dataclasses import replace

from payloads.verdict.baselines import BaselineQuantity, select_comparable
from payloads.verdict.causes import CauseKind
from payloads.verdict.comparison import MIN_RING_OR_TRAIL_FRACTION, BaselineComparison
from payloads.verdict.features.models import MotionSource
from payloads.verdict.features.psf import N_SOURCES_FOR_DOUBLES
from payloads.verdict.formatting import axis_ratio, format_arcsec, format_percent
from payloads.verdict.grades import LimitedQuantity
from payloads.verdict.signatures.blur_measures import (
    find_excess_blur,
)
from payloads.verdict.signatures.finding import Finding, make_evidence, register_signature_test

MIN_DOUBLE_FRACTION, CHANCE_DOUBLES = 0.25, 4.0
"""Minimum fraction of the sources that appear twice, and the additional number of doubles that chance can give."""
MIN_DISPLACED_FRACTION, MIN_DISPLACED_FRACTION_WITHOUT_PSF = 0.2, 0.1
"""Minimum fraction of the starlight in tails or secondary images, and the minimum if that leaves no star to measure."""
MIN_DISPLACED_FWHM = 2.5
"""Distance of displaced light, in units of a measured FWHM, below which the ellipticity describes it."""


def _find_trails(comparison: BaselineComparison) -> Finding | None:
    sources = comparison.features.sources
    if sources is None or sources.trail_fraction < MIN_RING_OR_TRAIL_FRACTION or sources.trail_length_arcsec is None:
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
    if sources is None or (distance := sources.displaced_distance_arcsec) is None or find_double_stars(comparison):
        return None
    fraction, fwhm = sources.displaced_fraction, psf.fwhm_arcsec.value if psf and psf.is_certain else 0.0
    min_fraction = MIN_DISPLACED_FRACTION if fwhm else MIN_DISPLACED_FRACTION_WITHOUT_PSF
    if fraction < min_fraction or distance < MIN_DISPLACED_FWHM * fwhm:
        return None
    return Finding(
        variant="smeared",
        values={"percent": format_percent(fraction), "distance": format_arcsec(distance)},
        evidence=(
            make_evidence("Starlight in tails or secondary images", 100 * fraction, unit="%", digits=0),
            make_evidence("Its distance from the stars", distance, unit="″", digits=1),
        ),
    )


def _find_motion(comparison: BaselineComparison, source: MotionSource) -> Finding | None:
    budget, psf = comparison.budget, comparison.features.psf
    if budget is None or psf is None or budget.motion_source is not source:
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
    ellipticity_requirement = comparison.requirements.get(LimitedQuantity.ELLIPTICITY)
    if not comparison.setup.is_moving_target and (
        ellipticity_requirement is None
        or ellipticity_requirement.limit is not None
        or not ellipticity_requirement.programs
    ):
        return None
    if (trails := _find_trails(comparison)) is not None:
        return trails
    if (smear := _find_smear(comparison)) is not None:
        return Finding(values={"length": smear.values["distance"]}, evidence=smear.evidence)
    motion = _find_motion(comparison, comparison.budget.motion_source) if comparison.budget else None
    if motion is None or not motion.is_significant or motion.size is None:
        return None
    # An even trail of length L has the second moment L² / 12 along its direction.
    length = motion.size.value * math.sqrt(24.0) / 2.355
    return Finding(values={"length": format_arcsec(length)}, evidence=motion.evidence)


@register_signature_test(CauseKind.TRACKING)
def find_tracking_error(comparison: BaselineComparison) -> Finding | None:
    """Find long trails, smeared stars, or an elongation that telemetry shows to be a drift."""
    return _find_trails(comparison) or _find_smear(comparison) or _find_motion(comparison, MotionSource.DRIFT)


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
    previous_exposures = select_comparable(comparison.history.tonight, None)[-2:]  # The filter does not move the mount.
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
    if sources is None or sources.double_distance_arcsec is None:
        return None
    n_per_ccd = min(sources.n_sources / max(comparison.features.electronics.n_results, 1), N_SOURCES_FOR_DOUBLES)
    if sources.double_fraction <= min(MIN_DOUBLE_FRACTION + CHANCE_DOUBLES / max(n_per_ccd, 1.0), 0.5):
        return None
    evidence = make_evidence("Sources with the same companion", 100 * sources.double_fraction, unit="%", digits=0)
    return Finding(values={"distance": format_arcsec(sources.double_distance_arcsec)}, evidence=(evidence,))
