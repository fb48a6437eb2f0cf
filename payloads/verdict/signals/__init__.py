"""The signals of an exposure: its measurements, compared with their peers through the robust estimators.

Only signals read the history. Rules and limits see nothing but the attributes of `Signals`.
"""

import math
from typing import NamedTuple

from payloads.verdict.baselines import BaselineQuantity, ExposureHistory
from payloads.verdict.features.models import Features
from payloads.verdict.grades import LimitedQuantity
from payloads.verdict.peers import Night
from payloads.verdict.requirements import RequirementContext, Requirements
from payloads.verdict.signals.blur import BlurSignals
from payloads.verdict.signals.counts import CountSignals
from payloads.verdict.signals.field import FieldSignals
from payloads.verdict.signals.focus import FocusSignals
from payloads.verdict.signals.light import LightSignals
from payloads.verdict.signals.sky import SkySignals
from payloads.verdict.signals.usual import UsualValues
from payloads.verdict.star_shapes import measure_displaced_fraction

__all__ = ["BaselineQuantity", "Signals", "TimeFactors"]


class TimeFactors(NamedTuple):
    """The fractions of the effective exposure time that remain after each kind of loss; 1 if it is not measured.

    For faint stars that time is proportional to transparency² × core fraction² × area / (FWHM² × variance of the
    background). The factors come from measurements and baselines alone, so no diagnosis can change them. None is above
    1: good seeing does not make up for cloud.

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


class Signals:
    """Everything that is known of one exposure.

    Attributes
    ----------
    features, setup
        Its own measurements.
    requirements, thresholds
        Those that apply to it.
    usual, sky, field, light, focus, blur, counts
        The signals, by subject.
    is_motion_declared
        Whether the header says that the telescope follows a moving target, or the program requires no round stars.
    excused
        The names of the `factors` that are not graded, for a declared reason: a moving target, or a limit on their
        quantity that the site or the exposure has set. That limit then decides alone.
    effective_time
        The product of the other factors.
    """

    def __init__(self, features: Features, history: ExposureHistory, requirements: Requirements) -> None:
        self.features, self.setup, self.thresholds = features, features.setup, requirements.thresholds
        purpose = RequirementContext(**{name: getattr(self.setup, name) for name in RequirementContext.model_fields})
        self.requirements = requirements.select(purpose, exposure_limits=self.setup.limits)
        night, on_fwhm = Night(features, history), self.requirements.get(LimitedQuantity.IMAGE_QUALITY)
        self.usual = UsualValues(night, self.thresholds)
        self.sky = SkySignals(night, self.usual)
        self.field = FieldSignals(night, self.usual, self.sky, self.thresholds)
        self.light = LightSignals(night, self.sky, self.field, self.thresholds)
        self.focus = FocusSignals(night, on_fwhm)
        self.blur = BlurSignals(night, self.usual, self.field, self.focus, on_fwhm)
        on_shape = self.requirements.get(LimitedQuantity.ELLIPTICITY)
        is_any_shape_allowed = on_shape and on_shape.limit is None and (on_shape.programs or on_shape.targets)
        self.is_motion_declared = self.setup.is_moving_target or bool(is_any_shape_allowed)
        self.factors = self._measure_factors()
        self.excused = {
            _FACTOR_BY_LIMIT[name]
            for name, entry in self.requirements.items()
            if entry.is_declared and name in _FACTOR_BY_LIMIT
        }
        self.excused |= {"blur", "core"} if self.is_motion_declared else set()
        factors = self.factors._asdict()
        self.effective_time = math.prod(factor for name, factor in factors.items() if name not in self.excused)
        self.counts = CountSignals(night, excused_factor=math.prod(factors[name] for name in self.excused))

    def _measure_factors(self) -> TimeFactors:
        extinction, usual_fwhm = self.light.uniform_extinction, self.blur.expected_fwhm
        regional_loss = sum(region.loss.value for region in self.field.regions.values())
        factors = (
            10.0 ** (-0.8 * extinction.value) if extinction else 1.0,
            (usual_fwhm.value / self.blur.fwhm) ** 2 if usual_fwhm and not self.features.has_doubtful_psf else 1.0,
            (1.0 - measure_displaced_fraction(self.features)) ** 2,
            self.sky.sky_factor,
            self.sky.noise_factor,
            self.field.working_fraction * min(1.0 - regional_loss, (1.0 - self.sky.shadow[0]) ** 2),
        )
        return TimeFactors(*(max(min(1.0, factor), 0.0) for factor in factors))


_FACTOR_BY_LIMIT = {
    LimitedQuantity.TRANSPARENCY: "transparency",
    LimitedQuantity.IMAGE_QUALITY: "blur",
    LimitedQuantity.SKY: "sky",
    LimitedQuantity.USABLE: "area",
}
