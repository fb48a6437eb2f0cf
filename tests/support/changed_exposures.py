"""Judge exposures whose pixels or headers were changed at random, and compare with their true loss of effective exposure time."""

from dataclasses import dataclass, field
from typing import Any

import numpy as np

from payloads.verdict.verdict import Verdict
from rapid.definitions.camera.models import Camera, Detector
from replay.simulated.plan import NightPlan, PlannedExposure
from replay.simulated.render import StarTruth
from replay.simulated.traced_stars import render_psf
from tests.support.assessed_verdicts import make_exposure_summary
from tests.support.changed_pixels import (
    Change,
    FieldCoordinates,
    bin_to_ccd_pixels,
    change_raw,
    draw_change,
    with_detectors,
)
from tests.support.faulty_exposures import DARK_SKY_E_S, MIN_SHAKE_ARCSEC, STARS_PER_DETECTOR, FaultyExposure
from tests.support.small_field import DetectorMeasurements, SmallField, small_lsstcam
from tests.support.verdict_series import Series

CENTRAL_RAFTS = ("R11", "R12", "R13", "R21", "R22", "R23", "R31", "R32", "R33")
UNTOUCHED_FRACTION = 0.3
DEFOCUSED_FRACTION = 0.1
"""Fraction of the changed exposures in which defocus replaces the first pixel change."""
N_BASELINE_EXPOSURES = 7
"""Number of untouched exposures from which the baselines are learned."""
CHANGE_ORDER = ("veil", "cloud", "double", "trail", "blur", "dim", "glow", "saturated", "unread")
DEPTH_WITH_WRONG_HEADER = {"pointing": 0.0, "exposure_time": 0.25}
"""The fraction of the effective exposure time that remains with a wrong header: another field, or half the light."""


@dataclass
class ChangedExposure:
    """One exposure to take.

    Attributes
    ----------
    changes
        Empty for an untouched exposure.
    header
        What is wrong in the header; empty if nothing is.
    """

    seed: int
    exposure: PlannedExposure
    changes: tuple[Change, ...]
    header: str
    has_catalogue: bool

    @property
    def name(self) -> str:
        defocus = "defocus" if self.exposure.causes.focus_offset_um else ""
        return "+".join(filter(None, (*(change.kind for change in self.changes), defocus, self.header))) or "untouched"

    def before(self, index: int) -> PlannedExposure:
        """Return one of the untouched exposures that precede this one."""
        seq_num = 90_000 + index
        fields = {"exposure_id": self.exposure.day_obs * 100_000 + seq_num, "seq_num": seq_num, "e1": 0.0, "e2": 0.0}
        nominal = min((0.55, 0.7, 0.9), key=lambda seeing: abs(seeing - self.exposure.seeing_arcsec))
        return with_causes(self.exposure, wrong_field=False, focus_offset_um=0.0, drift_arcsec=(0.0, 0.0)).model_copy(
            update=fields | {"seeing_arcsec": nominal}
        )

    @property
    def in_header(self) -> PlannedExposure:
        """The exposure as its header describes it."""
        if self.header == "exposure_time":
            return self.exposure.model_copy(update={"exposure_time_s": 2 * self.exposure.exposure_time_s})
        return self.exposure


@dataclass
class Outcome:
    """The verdict on an exposure, and its true loss."""

    what: ChangedExposure
    verdict: Verdict
    lost: float

    @property
    def is_hidden(self) -> bool:
        """Whether more than a tenth of the effective exposure time was lost, and the verdict reports nothing."""
        return self.lost > 0.1 and not self.verdict.reason

    @property
    def is_false_alarm(self) -> bool:
        """Whether an untouched exposure is anything but plainly good."""
        return self.what.name == "untouched" and not self.verdict.is_plain


def _select_detectors(n: int) -> tuple[int, ...]:
    all_detectors = small_lsstcam().detectors
    if n == 1:
        return tuple(d.id for d in all_detectors if d.raft == "R22")
    return tuple(d.id for d in all_detectors if n > len(CENTRAL_RAFTS) or (d.raft in CENTRAL_RAFTS and d.slot == "S11"))


def draw_changed_exposure(seed: int) -> ChangedExposure:
    """Return the exposure of a seed."""
    rng = np.random.default_rng([20270101, seed])
    detector_ids = _select_detectors(int(rng.choice((1, 9, 25), p=(0.5, 0.35, 0.15))))
    n = 0 if rng.random() < UNTOUCHED_FRACTION else int(rng.choice((1, 2), p=(0.7, 0.3)))
    header = str(rng.choice(list(DEPTH_WITH_WRONG_HEADER))) if n and rng.random() < 0.1 else ""
    # Changes of the stars come before those of the sky, whose level they need.
    changes = tuple(
        sorted((draw_change(rng) for _ in range(n - bool(header))), key=lambda item: CHANGE_ORDER.index(item.kind))
    )
    exposure = _plan(detector_ids, seed, rng)
    has_catalogue, focus_um = bool(rng.random() < 0.5), 0.0
    if changes and rng.random() < DEFOCUSED_FRACTION:
        changes, focus_um = changes[1:], float(rng.choice((-1, 1)) * rng.uniform(15, 120))
    exposure = with_causes(exposure, wrong_field=header == "pointing", focus_offset_um=focus_um)
    return ChangedExposure(seed, exposure, changes, header, has_catalogue)


def make_untouched(n_detectors: int) -> ChangedExposure:
    """Return an exposure without faults, with a catalogue."""
    return ChangedExposure(
        0, _plan(_select_detectors(n_detectors), 1, np.random.default_rng(6)), (), "", has_catalogue=True
    )


def with_causes(exposure: PlannedExposure, **causes: Any) -> PlannedExposure:
    """Return the exposure with another state of the telescope."""
    return exposure.model_copy(update={"causes": exposure.causes.model_copy(update=causes)})


def _plan(detector_ids: tuple[int, ...], seed: int, rng: np.random.Generator) -> PlannedExposure:
    """Plan an exposure under one of a few sky conditions, so that the preceding exposures can be reused."""
    seeing, sky = float(rng.choice((0.55, 0.7, 0.9))), float(rng.choice((0.9, 1.5)))
    plan = NightPlan.model_validate(
        {
            "camera": "LSSTCam",
            "day_obs": 20261110,
            "seed": 1,
            "first_seq_num": 1 + seed % 80_000,
            "stars_per_detector": STARS_PER_DETECTOR,
            "detectors": sorted(detector_ids),
            "blocks": [
                {
                    "kind": "science",
                    "n": 1,
                    "physical_filter": "r_57",
                    "seeing_arcsec": seeing,
                    "sky_e_s": DARK_SKY_E_S * sky,
                    "causes": {"shake_arcsec": (MIN_SHAKE_ARCSEC, MIN_SHAKE_ARCSEC)},
                }
            ],
        }
    )
    return plan.exposures()[0]


@dataclass
class MeasuredExposure:
    """The measurements of an exposure, the untouched series before it, and the fraction of its depth that is left."""

    rows: list[DetectorMeasurements]
    series: Series
    left: float


@dataclass
class Telescope:
    """Takes exposures and measures them."""

    sky: SmallField
    _series: dict[str, Series] = field(default_factory=dict)

    def measure(self, changed_exposure: ChangedExposure) -> tuple[list[DetectorMeasurements], float]:
        """Take an exposure; return its measurements and the fraction of its effective exposure time that is left."""
        coordinates = FieldCoordinates(
            tuple(self.sky.camera.by_id[number] for number in changed_exposure.exposure.detectors)
        )
        left = []

        def change(stack: np.ndarray, stars: StarTruth | None, detector: Detector) -> np.ndarray:
            changed, depth = change_raw(stack, stars, detector, changed_exposure.changes, coordinates)
            left.append(depth)
            return changed

        rows = self.sky.measure(
            changed_exposure.exposure,
            change=change if changed_exposure.changes else None,
            header=changed_exposure.in_header,
            has_catalogue=changed_exposure.has_catalogue,
            camera=with_detectors(self.sky.camera, changed_exposure.exposure.detectors),
        )
        pixel_depth = np.array(left).prod(axis=1).mean(axis=(1, 2)) if left else 1.0
        optics_depth = [
            _relative_depth_from_optics(changed_exposure.exposure, self.sky.camera, detector)
            for detector in coordinates.detectors
        ]
        return rows, float(np.mean(pixel_depth * np.array(optics_depth))) * DEPTH_WITH_WRONG_HEADER.get(
            changed_exposure.header, 1.0
        )

    def take(self, changed_exposure: ChangedExposure) -> MeasuredExposure:
        """Take an exposure, and the untouched ones before it."""
        camera = with_detectors(self.sky.camera, changed_exposure.exposure.detectors)
        key = changed_exposure.before(0).model_dump_json(include={"detectors", "seeing_arcsec", "level_e"}) + str(
            changed_exposure.has_catalogue
        )
        if key not in self._series:
            self._series[key] = Series(camera, self.sky.folder / f"series{len(self._series)}.sqlite")
            for earlier in map(changed_exposure.before, range(N_BASELINE_EXPOSURES)):
                rows = self.sky.measure(earlier, has_catalogue=changed_exposure.has_catalogue, camera=camera)
                self._series[key].add(summarise(FaultyExposure(earlier, ()), rows, camera), rows)
        rows, left = self.measure(changed_exposure)
        return MeasuredExposure(rows, self._series[key], left)


def _relative_depth_from_optics(exposure: PlannedExposure, camera: Camera, detector: Detector) -> float:
    """Return the noise-equivalent area of the PSF without defocus and drift, relative to that with them."""
    if not exposure.causes.focus_offset_um and not any(exposure.causes.drift_arcsec):
        return 1.0
    blurred, sharp = (
        bin_to_ccd_pixels(render_psf(item, camera, detector))
        for item in (exposure, with_causes(exposure, focus_offset_um=0.0, drift_arcsec=(0.0, 0.0)))
    )
    return float((blurred**2).sum() / (sharp**2).sum())


def judge_changed_exposure(changed_exposure: ChangedExposure, taken: MeasuredExposure) -> Outcome:
    """Judge an exposure as a gather does."""
    verdict = taken.series.try_next(
        summarise(FaultyExposure(changed_exposure.in_header, ()), taken.rows, taken.series.camera), taken.rows
    )
    return Outcome(changed_exposure, verdict, 1.0 - taken.left)


def summarise(exposure: FaultyExposure, rows: list[DetectorMeasurements], camera: Camera) -> Any:
    """Return the summary of an exposure of a camera that has only some of the detectors."""
    summary = make_exposure_summary(exposure, rows)
    summary.detectors = {number: item for number, item in summary.detectors.items() if number in camera.by_id}
    return summary


def name_first_cause(verdict: Verdict) -> str | None:
    """Return the kind and variant of the first reported cause, such as ``focus.move``; None without any."""
    return next((f"{cause.kind}.{cause.variant}" for cause in verdict.causes_to_correct), None)
