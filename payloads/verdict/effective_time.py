"""Measure the effective exposure time: the time that would reach the same depth under the usual conditions.

For faint stars it is proportional to transparency² × core fraction² × area / (FWHM² × variance of the background). The
factors come from measurements and baselines alone, so no diagnosis can change them. None is above 1: good seeing does not
make up for cloud.
"""

import math
from typing import NamedTuple

from payloads.verdict.comparison import BaselineComparison
from payloads.verdict.grades import LimitedQuantity
from payloads.verdict.star_shapes import measure_displaced_fraction


class TimeFactors(NamedTuple):
    """The fractions of the effective exposure time that remain after each kind of loss; 1 if it is not measured.

    Attributes
    ----------
    transparency, blur, core
        The losses of starlight to extinction, to a wider PSF, and to tails or secondary images.
    sky, noise
        The losses to a brighter background, and to a variance beyond what its level explains.
    area
        The loss in parts of the field.
    """

    transparency: float
    blur: float
    core: float
    sky: float
    noise: float
    area: float


def measure_time_factors(comparison: BaselineComparison) -> TimeFactors:
    """Return all measured losses of an exposure."""
    features, extinction = comparison.features, comparison.uniform_extinction
    usual_fwhm, expected = comparison.expected_fwhm, comparison.expected_background
    blur = sky = noise = 1.0
    if features.psf and usual_fwhm and not features.has_doubtful_psf:
        blur = (usual_fwhm.value / features.psf.fwhm_arcsec.value) ** 2
    if expected and features.background and features.background.noise_e:
        variance = features.background.noise_e**2
        sky, noise = (
            expected.variance / min(variance, expected.variance_at_level),
            expected.variance_at_level / variance,
        )
    regional_loss = sum(region.loss.value for region in comparison.regions.values())
    shadow = comparison.background_shadow
    factors = (
        10.0 ** (-0.8 * extinction.value) if extinction else 1.0,
        blur,
        (1.0 - measure_displaced_fraction(features)) ** 2,
        sky,
        noise,
        comparison.working_fraction * min(1.0 - regional_loss, (1.0 - shadow.deficit) ** 2),
    )
    return TimeFactors(*(min(max(factor, 0.0), 1.0) for factor in factors))


def measure_effective_time(comparison: BaselineComparison) -> tuple[float, float]:
    """Return the fraction of the effective exposure time that remains after the faults, and after the excused losses.

    A loss is excused only for a declared reason: a moving target, or a limit on its quantity that the site or the exposure
    has set. That limit then decides alone.
    """
    factors = measure_time_factors(comparison)._asdict()
    declared = {name for name, entry in comparison.requirements.items() if entry.is_declared}
    is_excused = {
        "transparency": LimitedQuantity.TRANSPARENCY in declared,
        "blur": LimitedQuantity.IMAGE_QUALITY in declared or comparison.is_motion_declared,
        "core": comparison.is_motion_declared,
        "sky": LimitedQuantity.SKY in declared,
        "noise": False,
        "area": LimitedQuantity.USABLE in declared,
    }
    after_faults = math.prod(factor for name, factor in factors.items() if not is_excused[name])
    return after_faults, math.prod(factor for name, factor in factors.items() if is_excused[name])
