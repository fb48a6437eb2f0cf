"""Spectra are graded from their pixels, and against the earlier ones of their target."""

from functools import cache

import numpy as np
import pytest

from payloads.focal_plane.statistics import focal_plane_metrics
from payloads.mask import SAT
from payloads.spectrum.payload import SpectrumQuickLook
from payloads.verdict.baselines import ExposureHistory
from payloads.verdict.features.groups.spectrum import MAX_SATURATED_ROWS
from payloads.verdict.features.inputs import PlainDetector, ReferenceExposure
from payloads.verdict.judge import choose_judge, judge_features
from payloads.verdict.requirements import load_requirements
from rapid.alerts.blind_spots import GRADE, find_blind_spots
from rapid.alerts.cause_groups import find_main_group
from rapid.definitions.camera.purposes import Purpose
from rapid.definitions.camera.store import load_camera
from rapid.stores.results.models import DetectorState, DetectorStatus
from replay.simulated.bleeds import spill_column
from replay.simulated.standard_star import add_spectra, make_psf
from tests.support.quality.spectrum import make_frame
from tests.support.records import make_summary

CAMERA = load_camera("LATISS")
FULL_WELL_E = 132_000


def measure(seq_num, *, flux_e=2e7, fwhm_px=11.0, donut_px=0.0, x=300.0, y=150.0, hot_column_e=0.0):
    image = np.random.default_rng(seq_num).normal(10, 8, (2000, 900)).astype(np.float32)
    add_spectra(image, np.array([x]), np.array([y]), np.array([flux_e]), make_psf(fwhm_px, donut_px))
    image[:, 700:703] += hot_column_e
    for column in np.flatnonzero(image.max(axis=0) > FULL_WELL_E):
        spill_column(image[:, column], FULL_WELL_E)

    frame = make_frame(image)
    frame.info = frame.info.model_copy(update={"exposure_time_s": 30.0})
    frame.unit = "electron"
    frame.mask = np.where(image > 0.99 * FULL_WELL_E, SAT, 0).astype(np.int32)
    SpectrumQuickLook(SpectrumQuickLook.Config()).run(frame)
    return frame.metrics


def extract(seq_num, metrics, earlier=(), target="HD 1", *, image_type="science", offset_arcsec=0.0):
    fields = {
        "pipeline": "spectrum",
        "image_type": image_type,
        "metrics": focal_plane_metrics({0: metrics}),
        "info": {
            "physical_filter": "empty~holo4_003",
            "airmass": 1.1,
            "exposure_time_s": 30.0,
            "object_name": target,
            "ra_deg": 265.7,
            "dec_deg": -40.3 + offset_arcsec / 3600,
        },
        "control": {},
        "detectors": {0: DetectorStatus(state=DetectorState.FINISHED)},
    }
    summary = make_summary(seq_num).model_copy(update=fields)
    references = [ReferenceExposure(features, (), {}) for features in earlier]
    judge = choose_judge(summary, CAMERA)
    return judge.extract(summary, CAMERA, [PlainDetector(0, metrics)], load_requirements(), references=references)


@cache
def observe_clear_spectra():
    night = []
    for seq_num in 1, 2, 3:
        night.append(extract(seq_num, measure(seq_num), night))
    return tuple(night)


def list_causes(verdict):
    return [f"{cause.kind.value}.{cause.variant}" for cause in verdict.causes if cause.is_significant]


def judge_next(target="HD 1", **changes):
    night = observe_clear_spectra()
    return judge_features(extract(4, measure(4, **changes), night, target), ExposureHistory(tonight=night))


@pytest.mark.parametrize(
    ("changes", "cause"),
    [
        ({"flux_e": 1e7}, "clouds.thick"),
        ({"fwhm_px": 26.0}, "blur.field"),
        ({"donut_px": 25.0}, "focus.flat"),
        ({"flux_e": 1e7, "x": 650.0}, "wrong_field.spectrum"),
        ({"x": 2.0}, "wrong_field.cut_off"),
        ({"y": 1100.0}, "wrong_field.cut_off"),
        ({"flux_e": 0.0, "hot_column_e": 5000.0}, "no_stars.spectrum"),
        ({"flux_e": 1.5e5, "target": "HD 2"}, "no_stars.faint_spectrum"),
        ({"flux_e": 6e9, "target": "HD 2"}, "overexposed.spectrum"),
    ],
)
def test_a_spoiled_spectrum_is_bad_for_one_reason(changes, cause):
    verdict = judge_next(**changes)
    assert verdict.judgement == "bad"
    assert list_causes(verdict) == [cause]
    assert verdict.advice
    assert (find_main_group(verdict) == "target_lost") == cause.startswith(("wrong_field", "no_stars"))


@pytest.mark.parametrize(
    "changes",
    [{"x": 650.0}, {"fwhm_px": 8.0}, {"hot_column_e": 5000.0}, {"target": "hd1"}],
    ids=["moved", "sharper", "hot columns", "name spelled otherwise"],
)
def test_a_harmless_change_leaves_it_good(changes):
    verdict = judge_next(**changes)
    assert (verdict.judgement, list_causes(verdict), verdict.unchecked) == ("good", [], ())


@pytest.mark.parametrize(
    ("header", "is_lost"),
    [({}, True), ({"offset_arcsec": 5.0}, True), ({"offset_arcsec": 50.0}, False), ({"image_type": "acq"}, False)],
)
def test_a_dimmed_spectrum_in_another_place_is_lost_unless_its_header_explains_the_move(header, is_lost):
    night = observe_clear_spectra()
    features = extract(4, measure(4, flux_e=1.45e7, x=800.0), night, **header)
    assert ("wrong_field.spectrum" in list_causes(judge_features(features, ExposureHistory(tonight=night)))) is is_lost


@pytest.mark.parametrize("flux_e", [1e6, 8e8], ids=["fainter", "zeroth order bleeds"])
def test_the_first_spectrum_of_a_target_says_that_cloud_was_not_checked(flux_e):
    verdict = judge_next(target="HD 2", flux_e=flux_e)
    assert (verdict.judgement, verdict.unchecked) == ("good", ("clouds",))


def test_a_result_without_a_rate_stays_ungraded_and_counts_as_blindness():
    features = extract(1, {"spectrum_found": True, "spectrum_trace_px": 300.0})
    verdict = judge_features(features, ExposureHistory())
    assert verdict.judgement == "cannot_tell"
    assert find_blind_spots(make_summary(1, verdict=verdict).model_copy(update={"pipeline": "spectrum"}))[GRADE]


@pytest.mark.parametrize(("sun_altitude_deg", "grade"), [(40.0, "cannot_tell"), (-40.0, "bad")])
def test_the_blank_image_of_a_checkout_is_no_fault_by_day(sun_altitude_deg, grade):
    features = extract(1, measure(1, flux_e=0.0))
    changes = {
        "setup": features.setup.model_copy(update={"purpose": Purpose.ENGINEERING}),
        "background": features.background.model_copy(update={"sun_altitude_deg": sun_altitude_deg}),
    }
    assert judge_features(features.model_copy(update=changes), ExposureHistory()).judgement == grade


def measure_unflagged(*, peak_ratio, level_fraction, bleeds=False, dispersion="y", fwhm_px=11.0, donut_px=0.0):
    """Return the saturated fraction of a first order whose peak is a multiple of a full well below the nominal one."""
    rng = np.random.default_rng(1)
    image = np.zeros((2000, 1400), np.float32)
    add_spectra(image, np.array([300.0]), np.array([150.0]), np.array([1e7]), make_psf(fwhm_px, donut_px))
    amps = make_frame(image).detector.amps
    full_well_e = level_fraction * np.median([amp.saturation * amp.gain for amp in amps])
    image = rng.poisson(100 + image.clip(0) * peak_ratio * full_well_e / image[400:].max()).astype(np.float32)
    for column in np.flatnonzero(image.max(axis=0) > full_well_e) if bleeds else ():
        spill_column(image[:, column], full_well_e)
    image = (image.clip(max=full_well_e) / rng.normal(1, 0.005, image.shape)).astype(np.float32)

    frame = make_frame(image if dispersion == "y" else np.ascontiguousarray(image.T))
    frame.unit = "electron"
    frame.mask = np.zeros(frame.image.shape, np.int32)
    SpectrumQuickLook(SpectrumQuickLook.Config(dispersion=dispersion)).run(frame)
    return frame.metrics["spectrum_saturated_fraction"]


@pytest.mark.slow("measures 30 spectra")
@pytest.mark.parametrize("level_fraction", [0.99, 0.5])
@pytest.mark.parametrize(
    "options", [{}, {"bleeds": True}, {"dispersion": "x"}, {"fwhm_px": 6.0}, {"fwhm_px": 20.0}], ids=str
)
def test_saturation_below_the_nominal_level_is_found_in_the_pixels(level_fraction, options):
    for peak_ratio in 1.4, 5.0, 20.0:
        assert measure_unflagged(peak_ratio=peak_ratio, level_fraction=level_fraction, **options) > MAX_SATURATED_ROWS


@pytest.mark.parametrize(
    "options",
    [
        {},
        {"fwhm_px": 6.0},
        {"fwhm_px": 20.0},
        {"donut_px": 30.0},
        {"fwhm_px": 6.0, "donut_px": 50.0},
        {"fwhm_px": 8.0, "donut_px": 11.0},
    ],
    ids=str,
)
def test_a_bright_or_defocused_first_order_is_not_saturated(options):
    assert measure_unflagged(peak_ratio=0.8, level_fraction=0.99, **options) < MAX_SATURATED_ROWS
