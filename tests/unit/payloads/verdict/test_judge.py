"""The verdict on a summary: made with it, stored with it, and made again when more is known."""

import pytest
from structlog.testing import capture_logs

from payloads.verdict.judge import judge
from payloads.verdict.verdict import Judgement
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.models import ImageType
from rapid.gather.verdict import add_verdict
from rapid.judging.verdicts import judge_summary
from rapid.stores.products.store import open_products
from rapid.stores.results.models import DetectorState, DetectorStatus
from rapid.stores.results.store import open_results
from tests.support.records import make_result
from tests.support.settling import settle
from tests.support.verdict.judge import SCIENCE, SEQ_NUM, SHAPE, store_exposure


@pytest.fixture
def results(tmp_path):
    store = open_results(str(tmp_path / "results.sqlite"))
    yield store
    store.close()


def test_a_summary_is_stored_with_its_verdict(results):
    summary, rows = store_exposure(results)
    add_verdict(summary, results, rows)
    results.put_summary(summary)
    stored = results.latest_summary(summary.camera, summary.exposure)
    assert stored.verdict.judgement is Judgement.GOOD
    assert stored.verdict == summary.verdict
    assert {gap.code for gap in stored.verdict.not_measured} == {"transparency", "seeing_monitor"}
    assert abs(stored.metrics["star_focus_offset_um"]) < 3 * stored.metrics["star_focus_offset_error_um"]


def test_an_old_summary_is_judged_when_it_is_read(results):
    summary, _ = store_exposure(results, fwhm=1.9)
    results.put_summary(summary)
    stored = results.latest_summary(summary.camera, summary.exposure)
    assert stored.verdict is None
    assert judge_summary(stored, results).judgement is Judgement.BAD


def test_wavefronts_that_come_later_name_the_side_of_focus(results, tmp_path):
    summary, rows = store_exposure(results, fwhm=1.5, psf_kurtosis=1.95)
    # The stars are round across the field, so no band is given: its optical design would predict elongated stars.
    summary = summary.model_copy(update={"info": {}})
    for row in rows:
        results.put_result(row)
    add_verdict(summary, results, rows)
    results.put_summary(summary)
    beside, _ = store_exposure(results, pipeline="wavefront")
    offset = {"wavefront_focus_offset_um": 82.0, "wavefront_focus_offset_error_um": 3.0}
    beside = beside.model_copy(
        update={"metrics": offset, "detectors": {191: DetectorStatus(state=DetectorState.FINISHED)}}
    )
    add_verdict(beside, results, ())
    assert beside.verdict is None
    results.put_summary(beside)
    settle(results, open_products(str(tmp_path / "products")), camera=summary.camera)
    judged = results.same_summary(summary)
    assert judged.verdict.advice.startswith("Move the camera hexapod by −")
    assert all(evidence_item.error != 0.0 for cause in judged.verdict.causes for evidence_item in cause.evidence)


def test_what_nobody_foresaw_leaves_the_verdict_open(results, monkeypatch):
    summary, rows = store_exposure(results)

    def fail(*_args, **_facts):
        raise ZeroDivisionError("a number nobody foresaw")

    monkeypatch.setattr("rapid.judging.series.assess_features", fail)
    with capture_logs() as logs:
        add_verdict(summary, results, rows)
    assert any(entry.get("exc_info") for entry in logs)
    assert summary.verdict.judgement is Judgement.CANNOT_TELL
    assert "nobody foresaw" in summary.verdict.not_measured[0].why


@pytest.mark.parametrize(
    ("outcome", "judgement"),
    [("pass", "good"), ("warn", "usable"), ("fail", "bad"), ("not_measured", "cannot_tell")],
)
def test_a_calibration_is_judged_by_its_verification(results, outcome, judgement):
    summary, _ = store_exposure(results)
    rows = {
        "verify_outcome": outcome,
        "verify_n_amps": 16,
        "verify_n_failed_amps": 2,
        "verify_failures": "R22_S11 C00 NOISE",
    }
    summary = summary.model_copy(update={"image_type": ImageType.BIAS.value, "metrics": rows})
    verdict = judge(summary, load_camera("LSSTCam"))
    assert verdict.judgement.value == judgement
    assert ("C00" in str(verdict.causes)) == (judgement in {"usable", "bad"})


@pytest.mark.parametrize(("n_ready", "judgement"), [(2, "cannot_tell"), (len(SCIENCE), "bad")])
def test_missing_stars_count_only_when_enough_ccds_are_ready(results, n_ready, judgement):
    summary, rows = store_exposure(results)
    queued = dict.fromkeys(SCIENCE[n_ready:], DetectorStatus(state=DetectorState.QUEUED))
    summary = summary.model_copy(update={"metrics": {}, "detectors": summary.detectors | queued})
    blurred = {"n_psf_stars": 0, "n_sources": 90, "sky_level_e": 1000.0}
    ready_rows = [row.model_copy(update={"metrics": blurred}) for row in rows[:n_ready]]
    assert judge(summary, load_camera("LSSTCam"), ready_rows).judgement.value == judgement


@pytest.mark.parametrize(
    ("level_e", "test", "advice"),
    [(1.0, "LEVEL", "unlit"), (1e5, "SATURATED", "saturated"), (2e4, "NOISE", "electronics")],
)
def test_a_flat_with_the_wrong_light_is_no_fault_of_its_amps(results, level_e, test, advice):
    rows = {
        "verify_outcome": "fail",
        "verify_n_amps": 16,
        "verify_n_failed_amps": 16,
        "verify_failures": f"C00 {test}",
    }
    summary = store_exposure(results)[0].model_copy(
        update={"image_type": "flat", "metrics": rows | {"image_median_electron_median": level_e}}
    )
    assert judge(summary, load_camera("LSSTCam")).causes[0].variant == advice


@pytest.mark.parametrize(("band", "dark_e_s", "ratio"), [("r", 32.95, 10.0), ("g", 15.45, 25.0)])
def test_a_full_moon_at_sixty_degrees_is_no_fault(results, band, dark_e_s, ratio):
    summary, rows = store_exposure(results, sky_level_e=30 * dark_e_s * ratio)
    summary.info |= {"band": band, "physical_filter": band}
    moon = {"moon_separation_deg": 60, "moon_illuminated_fraction": 1.0, "moon_altitude_deg": 50.0}
    verdict = judge(summary, load_camera("LSSTCam"), rows, auxiliary=moon)
    assert (verdict.judgement, verdict.reason) == ("good", "")


def test_a_warning_names_its_test(results):
    summary, _ = store_exposure(results)
    rows = {"verify_outcome": "warn", "verify_n_amps": 144, "verify_warnings": "BIAS_SHIFTS 3, NOISE 1"}
    summary = summary.model_copy(update={"image_type": ImageType.BIAS.value, "metrics": rows})
    assert judge(summary, load_camera("LSSTCam")).text == "Usable. The test “bias shifts” gave 3 warnings."


@pytest.mark.parametrize("shed", [{"shed_level": 0}, {"shed_level": 1, "shed_to": "all"}], ids=["all rows", "strips"])
def test_ccds_that_were_not_read_out_are_missing(results, shed):
    summary, rows = store_exposure(results)
    summary = summary.model_copy(update={"control": {"pattern": "all", **shed}})
    verdict = judge(summary, load_camera("LSSTCam"), rows)
    assert verdict.judgement is Judgement.BAD
    assert verdict.causes[0].text == f"Missing CCDs: {188 - len(SCIENCE)} of 188 not read out"


@pytest.mark.parametrize(("state", "advice"), [("waiting", "not_arrived"), ("failed", "not_processed")])
def test_the_advice_on_missing_ccds_depends_on_the_reason(results, state, advice):
    summary, rows = store_exposure(results)
    lost = dict.fromkeys(SCIENCE[:20], DetectorStatus(state=state))
    summary = summary.model_copy(update={"detectors": summary.detectors | lost})
    verdict = judge(summary, load_camera("LSSTCam"), rows[20:])
    assert verdict.main_cause == "missing_detectors"
    assert verdict.causes[0].variant == advice


@pytest.mark.parametrize("hole", [None, float("nan"), float("inf"), "text", True])
def test_a_number_that_is_none_does_no_harm(results, hole):
    summary, rows = store_exposure(results, psf_e1=hole, transparency=hole, sky_level_e=hole)
    assert judge(summary, load_camera("LSSTCam"), rows).judgement is Judgement.GOOD


def judge_camera_without_requirements(results, camera, **metrics):
    """Judge an exposure of a camera that no requirement names."""
    summary, _ = store_exposure(results, **metrics)
    numbers = sorted(camera.science_ids)
    state = {number: DetectorStatus(state=DetectorState.FINISHED) for number in numbers}
    summary = summary.model_copy(update={"camera": camera.name, "detectors": state})
    shape = SHAPE | {"sky_level_e": 1000.0} | metrics
    rows = [make_result(SEQ_NUM, number, camera=camera.name, metrics=dict(shape)) for number in numbers]
    return judge(summary, camera, rows)


def test_large_pixels_are_no_bad_seeing(results):
    camera = load_camera("TestCam205")
    rows = judge_camera_without_requirements(results, camera, fwhm=5.4, psf_fwhm_arcsec=5.4)
    assert rows.judgement is Judgement.GOOD
    assert "baseline" in {gap.code for gap in rows.not_measured}


def test_few_stars_on_small_ccds_are_still_stars(results):
    """A few of 189 CCDs have enough stars for a shape: the seeing is known, and nobody may say that there are none."""
    camera = load_camera("TestCam205")
    summary, _ = store_exposure(results, fwhm=5.4)
    numbers = sorted(camera.science_ids)
    summary = summary.model_copy(
        update={
            "camera": camera.name,
            "detectors": {number: DetectorStatus(state=DetectorState.FINISHED) for number in numbers},
        }
    )
    sparse = {"n_sources": 9, "n_psf_stars": 0, "psf_fwhm_arcsec": None, "sky_level_e": 880.0}
    rows = [
        make_result(SEQ_NUM, number, camera=camera.name, metrics=SHAPE | sparse | known)
        for index, number in enumerate(numbers)
        for known in ({"n_psf_stars": 4, "psf_fwhm_arcsec": 5.4} if index < 8 else {},)
    ]
    computed_verdict = judge(summary, camera, rows)
    assert computed_verdict.judgement is Judgement.GOOD, computed_verdict.text


@pytest.mark.parametrize(
    ("n_sources", "sky_e", "reason"),
    [
        pytest.param(0, 600.0, "No stars: thick cloud, or far out of focus.", id="an empty sky"),
        pytest.param(90, 600.0, "No stars: thick cloud, or far out of focus.", id="blurred stars"),
        pytest.param(
            0, 3.0, "No light from the sky: the dome, a cover or the shutter may be closed.", id="a closed cover"
        ),
        pytest.param(
            90,
            3.0,
            "No light from the sky: the dome, a cover or the shutter may be closed.",
            id="a closed cover and hot pixels",
        ),
    ],
)
def test_without_psf_shapes_the_cause_is_found_from_sources_and_sky(results, n_sources, sky_e, reason):
    summary, rows = store_exposure(
        results, fwhm=None, psf_fwhm_arcsec=None, n_psf_stars=0, n_sources=n_sources, sky_level_e=sky_e
    )
    assert judge(summary, load_camera("LSSTCam"), rows).reason == reason


@pytest.mark.parametrize(
    ("drift", "jitter", "cause"),
    [
        pytest.param(2.4, 0.06, "tracking", id="a drift"),
        pytest.param(0.0, 0.5, "wind_shake", id="a shake, round like the seeing"),
        pytest.param(0.0, 0.06, "atmosphere", id="the air alone"),
    ],
)
def test_guide_stars_distinguish_a_drift_from_wind(results, drift, jitter, cause):
    summary, rows = store_exposure(results, fwhm=1.5)
    star = {
        "guider_jitter_x_arcsec_median": jitter,
        "guider_jitter_y_arcsec_median": jitter,
        "guider_motion_fwhm_arcsec_median": 2.3548 * (drift**2 / 24 + jitter**2) ** 0.5,
    }
    verdict = judge(summary, load_camera("LSSTCam"), rows, auxiliary=star)
    assert verdict.judgement is Judgement.USABLE
    assert verdict.main_cause == cause, verdict.text


def test_amps_whose_bias_jumps_are_named(results):
    summary, rows = store_exposure(results)
    steady = {"read_noise_electron": 5.5, "image_median_electron": 600.0, "n_bias_shifts": 0}
    for index, row in enumerate(rows):
        jumping = {"n_bias_shifts": 4, "bias_shift_adu": 25.0} if index < 3 else {}
        row.amps = {f"C{amp:02}": steady | jumping for amp in range(16)}
    verdict = judge(summary, load_camera("LSSTCam"), rows)
    assert verdict.judgement is Judgement.USABLE
    assert verdict.reason.startswith("Unstable bias in 48 amplifiers: R01_S00 C00–C15, R01_S22 C00–C15")
