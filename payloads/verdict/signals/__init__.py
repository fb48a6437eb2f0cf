"""The signals of an exposure: its measurements, compared with their peers through the robust estimators.

Only signals read the history. Rules and limits see nothing but the attributes of `Signals`.
"""

import math
from collections.abc import Mapping
from typing import Any

from payloads.verdict.baselines import BaselineQuantity, ExposureHistory
from payloads.verdict.features.models import Features
from payloads.verdict.grades import Factor, LimitedQuantity
from payloads.verdict.peers import NightTable
from payloads.verdict.requirements import RequirementContext, Requirements
from payloads.verdict.signals.blur import BlurSignals
from payloads.verdict.signals.counts import CountSignals
from payloads.verdict.signals.field import FieldSignals
from payloads.verdict.signals.focus import FocusSignals
from payloads.verdict.signals.light import LightSignals
from payloads.verdict.signals.sky import SkySignals
from payloads.verdict.signals.usual import UsualValues
from payloads.verdict.star_shapes import measure_displaced_fraction

__all__ = ["BaselineQuantity", "Signals"]


class Signals:
    """Everything that is known of one exposure.

    Attributes
    ----------
    features, setup
        Its own measurements, as far as they rest on enough light.
    looks_like_spectrum
        Whether its own pixels show a spectrum. The `features` have the kind of its series.
    metrics
        Its metrics, which only a site's own requirements read.
    requirements, metric_requirements, thresholds
        Those that apply to it.
    usual, sky, field, light, focus, blur, counts
        The signals, by subject.
    is_motion_declared
        Whether the header or the series shows a moving target, or the program requires no round stars.
    factors
        The fraction of the effective exposure time that remains after each kind of loss; 1 if it is not measured. They
        come from measurements and baselines alone, so no diagnosis can change them. None is above 1: good seeing does
        not make up for cloud.
    excused
        The factors that are not graded, for a declared reason: a moving target, or a limit on their
        quantity that the site or the exposure has set. That limit then decides alone.
    effective_time
        The product of the other factors.
    """

    def __init__(
        self,
        features: Features,
        history: ExposureHistory,
        requirements: Requirements,
        metrics: Mapping[str, Any] | None = None,
    ) -> None:
        self.setup = features.setup
        self.looks_like_spectrum = features.is_spectrum
        self.metrics = metrics or {}

        purpose = RequirementContext(**{name: getattr(self.setup, name) for name in RequirementContext.model_fields})
        self.requirements = requirements.select(purpose, exposure_limits=self.setup.limits)
        self.metric_requirements = requirements.select_on_metrics(purpose)
        self.thresholds = requirements.thresholds
        on_fwhm = self.requirements.get(LimitedQuantity.IMAGE_QUALITY)

        night = NightTable(features, history, is_any_shape_allowed=self._is_any_shape_allowed())
        self.features, self.is_motion_declared = night.features, night.is_motion_declared
        self.usual = UsualValues(night, self.thresholds)
        self.sky = SkySignals(night, self.usual)
        self.focus = FocusSignals(night, on_fwhm)
        self.field = FieldSignals(night, self.usual, self.sky, self.focus, self.thresholds)
        self.light = LightSignals(night, self.sky, self.field, self.thresholds)
        self.blur = BlurSignals(night, self.usual, self.field, self.focus, on_fwhm)

        self.factors = self._measure_factors()
        self.excused = self._find_excused_factors()
        self.effective_time = math.prod(value for factor, value in self.factors.items() if factor not in self.excused)

        excused_factor = math.prod(self.factors[factor] for factor in self.excused)
        self.counts = CountSignals(night, excused_factor=excused_factor)

    def _is_any_shape_allowed(self) -> bool:
        """Return whether the limit on the ellipticity is lifted for this program or target."""
        on_shape = self.requirements.get(LimitedQuantity.ELLIPTICITY)
        if on_shape is None or on_shape.limit is not None:
            return False
        return bool(on_shape.programs or on_shape.targets)

    def _find_excused_factors(self) -> set[Factor]:
        declared = [name for name, entry in self.requirements.items() if entry.is_declared]
        excused = {factor for factor in Factor if factor.limited_by in declared}
        if self.is_motion_declared:
            excused |= {Factor.BLUR, Factor.CORE}
        return excused

    def _measure_factors(self) -> dict[Factor, float]:
        extinction = self.light.uniform_extinction
        regional_loss = sum(region.loss.value for region in self.field.regions.values())
        unshadowed = (1.0 - self.sky.shadow.deficit) ** 2

        factors = {
            Factor.TRANSPARENCY: 10.0 ** (-0.8 * extinction.value) if extinction else 1.0,
            Factor.BLUR: 1.0 if self.features.has_doubtful_psf else self.blur.ratio**-2,
            Factor.CORE: (1.0 - measure_displaced_fraction(self.features)) ** 2,
            Factor.SKY: self.sky.sky_factor,
            Factor.NOISE: self.sky.noise_factor,
            Factor.AREA: self.field.working_fraction * min(1.0 - regional_loss, unshadowed),
        }
        return {factor: max(min(1.0, value), 0.0) for factor, value in factors.items()}
