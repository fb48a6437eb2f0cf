"""Tests of when the demo takes its next exposure, and of checking its verdicts against the truth."""

import numpy as np
import pytest

from payloads.verdict.models import Cause, CauseKind, Evidence
from payloads.verdict.verdict import Judgement, Verdict
from rapid.definitions.camera.store import load_camera
from replay.demo import MAX_EXPOSURES_IN_PROGRESS, NIGHTS, may_expose, write_binned_camera
from replay.demo_truth import CLEAR, CLOUD, DEAD_AMPS, DEFOCUS, correct_focus, expect_verdicts, find_mismatches
from replay.playing.progress import ExposureProgress, NightProgress
from replay.simulated.plan import load_plan
from replay.simulated.render import Renderer
from replay.simulated.telescope import trace_star_rays


def make_progress(*, n_complete: int, n_open: int, n_built: int = 0, n_building: int = 0) -> NightProgress:
    exposures = {n: ExposureProgress(9) for n in range(n_complete + n_open + 1)}
    for n in range(n_complete + n_open):
        exposures[n].n_delivered = 9
        if n < n_complete:
            exposures[n].batches, exposures[n].complete_s = {"quicklook": True}, 1.0
    builds = dict.fromkeys(range(n_built), True) | dict.fromkeys(range(10, 10 + n_building))
    return NightProgress(exposures, builds)


@pytest.mark.parametrize(
    ("progress", "n_required_builds", "expected"),
    [
        pytest.param({"n_complete": 0, "n_open": 0}, 0, True, id="the first one at once"),
        pytest.param({"n_complete": 0, "n_open": 1}, 0, False, id="the second one when the first image is complete"),
        pytest.param({"n_complete": 1, "n_open": MAX_EXPOSURES_IN_PROGRESS - 1}, 0, True, id="then some at a time"),
        pytest.param(
            {"n_complete": 1, "n_open": MAX_EXPOSURES_IN_PROGRESS},
            0,
            False,
            id="not more than the system keeps up with",
        ),
        pytest.param(
            {"n_complete": 9, "n_open": 0, "n_built": 2, "n_building": 1}, 3, False, id="sky waits for calibs"
        ),
        pytest.param({"n_complete": 9, "n_open": 0, "n_built": 3, "n_building": 1}, 3, True, id="but not for defects"),
    ],
)
def test_the_next_exposure_waits_for_processing_and_calibs(progress, n_required_builds, expected):
    assert may_expose(make_progress(**progress), n_required_builds=n_required_builds) is expected


def make_bad_verdict(kind: CauseKind) -> Verdict:
    return Verdict(judgement=Judgement.BAD, causes=(Cause(kind=kind, text="", evidence=(Evidence(what="", value=1),)),))


def test_every_exposure_of_the_demo_night_is_checked():
    exposures = load_plan(NIGHTS / "demo.yaml").exposures()
    expected = expect_verdicts(exposures, load_camera("LSSTComCam"), include_clear=True)
    assert (
        list(expected.values())
        == [CLEAR] * 6 + [CLOUD] * 3 + [CLEAR] * 2 + [DEFOCUS] * 2 + [CLEAR] * 2 + [DEAD_AMPS] * 2
    )


def test_a_fault_is_not_expected_to_be_found_without_a_baseline():
    exposures = load_plan(NIGHTS / "demo.yaml").exposures()
    assert expect_verdicts(exposures[8:13], load_camera("LSSTComCam"), include_clear=False) == {}


@pytest.mark.parametrize(
    ("expectation", "verdict", "n_mismatches"),
    [
        (CLOUD, make_bad_verdict(CauseKind.PATCHY_CLOUDS), 0),
        (CLOUD, make_bad_verdict(CauseKind.FOCUS), 1),
        (DEFOCUS, Verdict(judgement=Judgement.GOOD), 1),
        (CLEAR, Verdict(judgement=Judgement.GOOD), 0),
        (CLEAR, make_bad_verdict(CauseKind.CLOUDS), 1),
        (CLEAR, None, 1),
    ],
)
def test_grade_and_cause_must_match_the_truth(expectation, verdict, n_mismatches):
    assert len(find_mismatches({2026061400007: expectation}, {2026061400007: verdict})) == n_mismatches


def test_the_error_of_a_focus_correction_remains_in_the_image():
    planned = load_plan(NIGHTS / "demo.yaml").exposures()[-1]
    taken = correct_focus(planned, drift_um=130.0, move_um=-100.0)
    assert taken.focus_z_mm - taken.best_focus_mm == pytest.approx(0.030)


def test_the_drift_of_the_small_telescope_blurs_stars_as_its_focal_ratio_says():
    plan = load_plan(NIGHTS / "small_demo.yaml")
    camera, worst = load_camera(plan.camera), max(plan.exposures(), key=lambda one: one.causes.focus_offset_um)
    diameter_arcsec = 2 * trace_star_rays(worst, camera, camera.detectors[0])[0].max()
    assert diameter_arcsec == pytest.approx(0.48 / 6.8 * 60, rel=0.03)  # [mm] over the focal ratio, at 60″ per mm


@pytest.mark.slow("renders a CCD")
def test_the_flat_with_which_a_demo_begins_removes_the_patchwork_of_the_amplifiers(tmp_path):
    plan = load_plan(NIGHTS / "demo.yaml").model_copy(update={"camera": str(write_binned_camera(tmp_path))})
    camera, flat = load_camera(plan.camera), next(one for one in plan.exposures() if one.image_type == "flat")
    renderer, detector = Renderer(camera, plan.seed), camera.detectors[0]
    (_, master), (counts, _) = renderer.render_masters(flat, detector), renderer.render(flat, detector)

    levels, responses = [], []
    for amp, pixels, truth in zip(detector.amps, counts, renderer.get_truth(detector).amps, strict=True):
        levels.append(amp.gain * (np.median(pixels[amp.data.slices]) - truth.bias_level_adu))
        responses.append(np.median(master[amp.trimmed.slices]))
    assert np.std(np.log(levels)) > 0.005
    assert np.std(np.log(np.divide(levels, responses))) < 0.001
