"""Ordinary nights in which some exposures have a fault, judged in order as the gather does."""

import math
from collections.abc import Callable
from dataclasses import dataclass, replace
from pathlib import Path

import numpy as np

from payloads.verdict.causes import CauseKind
from payloads.verdict.verdict import Verdict
from rapid.definitions.camera.models import Camera
from tests.support.changed_exposures import ChangedExposure, summarise, with_causes
from tests.support.changed_pixels import draw_change, with_detectors
from tests.support.faulty_exposures import FaultyExposure
from tests.support.ordinary_nights import FULL_MOON, NEW_MOON, QUARTER_MOON, ordinary_night
from tests.support.small_field import DetectorMeasurements, small_lsstcam
from tests.support.survey_nights import plan_survey
from tests.support.verdict_series import Series

CAMERAS = ("LSSTCam", "OneCCD")
ONE_CCD = 94
FAULT_FRACTION, N_FIRST_CLEAN = 0.25, 10
STEADY = {"seeing_scatter": 0.0, "airglow_scatter": 0.0, "filters": ["r_57"], "target_fraction": 0.0}


@dataclass(frozen=True)
class JudgedExposure:
    """An exposure of a night, its verdict, and the fraction of the effective exposure time that its fault has cost."""

    what: ChangedExposure
    verdict: Verdict
    loss: float

    @property
    def name(self) -> str:
        return "drift" if any(self.what.exposure.causes.drift_arcsec) else self.what.name

    @property
    def is_fault_free(self) -> bool:
        return self.name == "untouched"

    @property
    def is_reported(self) -> bool:
        return bool(self.verdict.reason)

    @property
    def has_cause_or_action(self) -> bool:
        """Whether a fault is claimed. "Cannot tell" for a field without stars claims none."""
        return bool(self.verdict.causes_to_correct or self.verdict.advice or self.verdict.judgement.is_miss)

    @property
    def misses_limit_by_seeing(self) -> bool:
        """Whether only the seeing is reported, because it exceeds a limit that is set. That is no false alarm."""
        kinds = [cause.kind for cause in self.verdict.causes_to_correct]
        return kinds == [CauseKind.ATMOSPHERE] and not self.verdict.advice


def make_camera(name: str) -> Camera:
    """Return LSSTCam with 25 small CCDs, or its central CCD as a camera whose optics and sky levels are unknown."""
    if name == "LSSTCam":
        return small_lsstcam()
    camera = with_detectors(small_lsstcam(), (ONE_CCD,))
    return Camera(
        **{field: getattr(camera, field) for field in Camera.model_fields} | {"name": name, "has_hexapod": False}
    )


def plan_night(
    camera: str, n: int, *, seed: int, is_steady: bool = False
) -> list[tuple[FaultyExposure, ChangedExposure]]:
    """Return the exposures of a night, each as planned and with its fault. The small telescope stays longer on a field."""
    is_survey = camera == "LSSTCam"
    sky = STEADY | {"exposures_per_field": n} if is_steady else {}
    day_obs = NEW_MOON if is_steady else (QUARTER_MOON, FULL_MOON, NEW_MOON)[seed % 3]
    if is_survey:
        night = plan_survey([{}] * n, seed=seed, day_obs=day_obs, **sky)
    else:
        sky = sky or {"exposures_per_field": 25, "exposures_per_filter": 25, "target_fraction": 0.3}
        night = ordinary_night(n, seed=seed, day_obs=day_obs, detectors=(ONE_CCD,), **sky)
    rng = np.random.default_rng([20270102, seed])
    planned = []
    for index, item in enumerate(night):
        changed = ChangedExposure(seed, item.exposure, (), "", has_catalogue=is_survey)
        has_fault = index >= N_FIRST_CLEAN and rng.random() < FAULT_FRACTION
        planned.append((item, _add_fault(changed, rng) if has_fault else changed))
    return planned


def _add_fault(changed: ChangedExposure, rng: np.random.Generator) -> ChangedExposure:
    choice = rng.random()
    if choice < 0.2:
        offset_um = float(rng.choice((-1, 1)) * rng.uniform(15, 120))
        return replace(changed, exposure=with_causes(changed.exposure, focus_offset_um=offset_um))
    if choice < 0.35:
        length, angle = rng.uniform(0.5, 2.5), rng.uniform(0, math.pi)
        drift = (float(length * math.cos(angle)), float(length * math.sin(angle)))
        return replace(changed, exposure=with_causes(changed.exposure, drift_arcsec=drift))
    return replace(changed, changes=(draw_change(rng),))


def judge_night(
    camera: str,
    night: list[tuple[FaultyExposure, ChangedExposure]],
    measure: Callable[[ChangedExposure], tuple[list[DetectorMeasurements], float]],
    database: Path,
) -> list[JudgedExposure]:
    """Measure and judge the exposures of a night in order. The faulty ones stay in the history."""
    series, judged = Series(make_camera(camera), database), []
    for planned, changed in night:
        rows, relative_depth = measure(changed)
        judged.append(
            JudgedExposure(changed, series.add(summarise(planned, rows, series.camera), rows), 1.0 - relative_depth)
        )
    return judged
