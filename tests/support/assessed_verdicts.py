"""Compare the verdict on an exposure with injected faults with the truth."""

import math
import re
from collections.abc import Iterable
from dataclasses import dataclass, field
from types import SimpleNamespace
from typing import Any

import numpy as np

from payloads.quality.bands import find_band, standardise_fwhm
from payloads.verdict.grades import SEVERITY
from payloads.verdict.judge import judge
from payloads.verdict.limits import make_check, measure_miss_factor
from payloads.verdict.models import CauseKind
from payloads.verdict.requirements import LimitedQuantity, RequirementContext, load_requirements
from payloads.verdict.verdict import Judgement, Verdict
from rapid.gather.decide import focal_plane_metrics
from rapid.stores.results.models import DetectorState, DetectorStatus
from replay.simulated.causes import stray_light_at, transparency_at
from replay.simulated.plan import PlannedExposure
from tests.support.faulty_exposures import BLURRING_CAUSES, FaultyExposure, true_shape, without_cause
from tests.support.small_field import DetectorMeasurements, small_lsstcam

NEAR_LIMIT_FRACTION = 0.05
"""Relative distance from a limit within which a verdict is not counted."""
MIN_LEADING_FRACTION = 0.05
"""Minimum fraction of the PSF's area for a cause to be named first. The verdict's threshold is a measured 7 %."""
MIN_EFFECT_RATIO = 0.8
"""Minimum ratio between the effects of two causes for either to be accepted."""
FATAL_CAUSES = {CauseKind.COVER_CLOSED, CauseKind.WRONG_FIELD, CauseKind.WRONG_FILTER}


@dataclass
class AssessedVerdict:
    """One exposure's verdict beside the truth.

    Attributes
    ----------
    accepted
        The causes that count as a correct main cause. Empty for a good exposure.
    """

    case: FaultyExposure
    verdict: Verdict
    judgement: Judgement
    accepted: set[CauseKind]
    is_near_limit: bool
    misses: dict[LimitedQuantity, float] = field(default_factory=dict)

    @property
    def main(self) -> CauseKind | None:
        """The cause that the verdict names; None if it names none."""
        return (
            self.verdict.causes[0].kind
            if self.verdict.judgement is not Judgement.GOOD and self.verdict.causes
            else None
        )

    @property
    def is_right(self) -> bool:
        """Whether the verdict is the true one."""
        return self.verdict.judgement is self.judgement

    @property
    def names_right_cause(self) -> bool:
        """Whether the main cause is an accepted one. That is also true if nothing is wrong or nothing was reported."""
        return Judgement.GOOD in {self.judgement, self.verdict.judgement} or self.main in self.accepted

    @property
    def focus_error_um(self) -> float | None:
        """The error of the focus offset that the verdict gives [um], or None if it gives none."""
        for cause in self.verdict.causes:
            if cause.kind is CauseKind.FOCUS and isinstance(value := cause.evidence[0].value, int | float):
                true_offset_um = self.case.exposure.causes.focus_offset_um
                return abs(value - (true_offset_um if "hexapod" in cause.advice else abs(true_offset_um)))
        return None

    @property
    def lost(self) -> float:
        """The fraction of the effective exposure time that cloud and a wider PSF have cost."""
        exposure = self.case.exposure
        light = min(exposure.transparency * exposure.causes.light_factor, 1.0)
        return (
            1.0
            - (light * true_shape(_remove_telescope_blur(exposure), every=2)[0] / true_shape(exposure, every=2)[0]) ** 2
        )

    @property
    def width_after_move(self) -> float | None:
        """Width of the stars after the advised move of the hexapod, relative to before; None without such advice."""
        move = re.search(r"hexapod by ([+-]\d+)", self.verdict.text.replace("−", "-"))
        if move is None:
            return None
        exposure = self.case.exposure
        moved = exposure.causes.model_copy(update={"focus_offset_um": exposure.causes.focus_offset_um + int(move[1])})
        return true_shape(exposure.model_copy(update={"causes": moved}), every=2)[0] / true_shape(exposure, every=2)[0]


def make_exposure_summary(case: FaultyExposure, measurements: Iterable[DetectorMeasurements]) -> Any:
    """Return the summary that a gather would make of the measurements."""
    exposure, rows = case.exposure, {item.detector: item.metrics for item in measurements}
    airmass = 1.0 / math.sin(math.radians(exposure.elevation_deg))
    band = find_band(None, exposure.physical_filter)
    info = {
        "physical_filter": exposure.physical_filter,
        "band": band,
        "begin": exposure.begin,
        "ra_deg": exposure.ra_deg,
        "dec_deg": exposure.dec_deg,
        "object_name": exposure.object_name,
        "airmass": airmass,
        "exposure_time_s": exposure.exposure_time_s,
        "seeing_arcsec": standardise_fwhm(case.monitor_arcsec, airmass=airmass, band=band)
        if case.monitor_arcsec
        else None,
    }
    state = {
        number: DetectorState.FINISHED if number in rows else DetectorState.WAITING for number in small_lsstcam().by_id
    }
    return SimpleNamespace(
        image_type="science",
        metrics={**focal_plane_metrics(rows), **case.mount, **case.guider, **case.sun_and_moon},
        info=info,
        control={},
        is_build=False,
        verdict=None,
        detectors={number: DetectorStatus(state=item) for number, item in state.items()},
    )


def _remove_telescope_blur(exposure: PlannedExposure) -> PlannedExposure:
    """Return the exposure with the atmosphere alone."""
    for kind in BLURRING_CAUSES:
        exposure = without_cause(exposure, kind)
    return exposure


def _fwhm_contributions(case: FaultyExposure, limit: float) -> dict[CauseKind, float]:
    """Return what each cause adds to the squared FWHM. The atmosphere counts if it exceeds the limit or is alone."""
    exposure = case.exposure
    width = true_shape(exposure, every=4)[0]
    added = {
        kind: width**2 - true_shape(without_cause(exposure, kind), every=4)[0] ** 2
        for kind in case.injected
        if kind in BLURRING_CAUSES
    }
    atmosphere = true_shape(_remove_telescope_blur(exposure), every=4)[0]
    if atmosphere > limit or not added:
        added[CauseKind.ATMOSPHERE] = atmosphere**2
    return added


def _effect_sizes(case: FaultyExposure, name: LimitedQuantity, limit: float) -> dict[CauseKind, float]:
    """Return the size of the causes that explain a missed requirement, in any unit."""
    causes, camera = case.exposure.causes, small_lsstcam()
    if name is LimitedQuantity.IMAGE_QUALITY:
        return _fwhm_contributions(case, limit)
    if name is LimitedQuantity.ELLIPTICITY:
        total_ellipticity = true_shape(case.exposure, every=4)[1]
        return {
            kind: total_ellipticity - true_shape(without_cause(case.exposure, kind), every=4)[1]
            for kind in case.injected
            if kind in BLURRING_CAUSES
        }
    if name is LimitedQuantity.USABLE:
        return {
            CauseKind.DEAD_AMPS: float(len(causes.dead_amps)),
            CauseKind.NOISY_AMPS: float(len(causes.noisy_amps)),
            CauseKind.UNSTABLE_BIAS: float(len(causes.jumping_amps)),
            CauseKind.MISSING_DETECTORS: float(len(camera.detectors) - len(case.exposure.detectors)),
        }
    return {kind: 1.0 for kind in case.injected if name in kind.spec.explains}


def assess(case: FaultyExposure, measurements: list[DetectorMeasurements]) -> AssessedVerdict:
    """Judge an exposure, and work out the correct grade and causes."""
    exposure, camera = case.exposure, small_lsstcam()
    summary = make_exposure_summary(case, measurements)
    verdict = judge(summary, camera, measurements)
    assert verdict is not None
    requirements = load_requirements()
    required = requirements.select(RequirementContext(camera="LSSTCam", image_type="science", band="r"))
    width, elongation = true_shape(exposure)
    zenith_fwhm = standardise_fwhm(width, airmass=summary.info["airmass"], band="r")
    causes = exposure.causes
    bad_detectors = (
        set(causes.dead_amps)
        | set(causes.noisy_amps)
        | set(causes.jumping_amps)
        | (set(camera.by_id) - set(exposure.detectors))
    )
    seed = exposure.field_seed
    light = [
        causes.light_factor * transparency_at(exposure.transparency, causes, camera, d, seed=seed)
        for d in camera.detectors
    ]
    stray = np.median([stray_light_at(causes, camera, d) for d in camera.detectors])
    sky = causes.light_factor * exposure.level_e / exposure.exposure_time_s + float(stray)
    values = {
        LimitedQuantity.IMAGE_QUALITY: zenith_fwhm,
        LimitedQuantity.ELLIPTICITY: elongation,
        LimitedQuantity.TRANSPARENCY: float(np.median(light)),
        LimitedQuantity.SKY: sky / requirements.dark_sky_e_s["LSSTCam"]["r"],
        LimitedQuantity.USABLE: 1.0 - len(bad_detectors) / len(camera.detectors),
    }
    fatal = FATAL_CAUSES.intersection(case.injected)
    # The limit on the sky follows the moon.
    limits = {name: entry.limit for name, entry in required.items() if name in values}
    limits |= {
        LimitedQuantity(check.requirement): check.limit
        for check in verdict.checks
        if check.requirement == LimitedQuantity.SKY
    }
    grades = [
        make_check(name, values[name], limit, "", bad_limit=required[name].bad_limit).judgement
        for name, limit in limits.items()
    ]
    judgement = Judgement.BAD if fatal else max(grades, key=SEVERITY.index)
    misses = {name: measure_miss_factor(values[name], limit, is_upper=name.is_upper) for name, limit in limits.items()}
    accepted = set(fatal)
    worst = max(misses.values())
    if not fatal and worst > 1.0:
        for name, miss in misses.items():
            if miss > 1.0:
                effects = _effect_sizes(case, name, float(required[name].limit or 1) * width / float(zenith_fwhm or 1))
                largest = max(effects.values(), default=0.0)
                accepted |= {kind for kind, size in effects.items() if size > MIN_EFFECT_RATIO * largest}
    if accepted and not fatal:
        # The verdict names the largest loss first, which need not belong to the requirement that is missed most.
        widening = _fwhm_contributions(case, math.inf)
        accepted |= {kind for kind in BLURRING_CAUSES if widening.get(kind, 0.0) > MIN_LEADING_FRACTION * width**2}
        accepted |= {CauseKind.STRAY_LIGHT, CauseKind.LIGHT_MISSING} & set(case.injected)
        if not (case.mount or case.guider) and accepted & {CauseKind.TRACKING, CauseKind.WIND_SHAKE}:
            accepted = accepted - {CauseKind.TRACKING, CauseKind.WIND_SHAKE} | {CauseKind.MOTION}
    is_near_limit = not fatal and abs(worst - 1.0) < NEAR_LIMIT_FRACTION
    return AssessedVerdict(case, verdict, judgement, accepted, is_near_limit, misses)
