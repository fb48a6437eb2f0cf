"""What people are told of a mosaic's scripted calibrations, and what each of its CCDs gets."""

from contextlib import closing
from types import SimpleNamespace

import pytest

from rapid.alerts.past import try_rules
from rapid.alerts.site_file import load_alerts
from rapid.coordination.requests.calibs import verify_calibs
from rapid.coordination.requests.verify import make_calib_answer
from rapid.display.api.calibrations.readiness import describe_readiness
from rapid.head.requests.build_calib import list_missing_detectors
from rapid.stores.results.store import open_results
from rapid.system.camera import load_and_register_camera
from replay.simulated.fits_writer import raw_bytes
from replay.simulated.night import primary_header
from replay.simulated.plan import NightPlan
from replay.simulated.render import Renderer
from tests.support.judged_folder import judge_folder

BIASES = {"kind": "bias", "n": 3}
FLATS = {"kind": "flat", "n": 3, "physical_filter": "r_57", "level_e": 25_000}
DAYS = {
    20260601: [BIASES, {"kind": "dark", "n": 2, "exposure_time_s": 1}, FLATS],
    20260602: [FLATS | {"causes": {"shade": 0.06}}],
    20260603: [FLATS | {"causes": {"shade": 0.3}}],
}
LOST_RAW = 2026060100003, "R10_S12"


@pytest.fixture(scope="module")
def days(tmp_path_factory):
    """Yield the camera and the results of a healthy day, a day with slightly shaded flats, and one with a deep shade."""
    folder = tmp_path_factory.mktemp("days")
    (folder / "raws").mkdir()
    (folder / "LSSTCam.yaml").write_text("{base: LSSTCam, only: [R22_S11, R10_S12], scale_down: 6}")
    with pytest.MonkeyPatch.context() as monkeypatch:
        monkeypatch.setenv("RAPID_CAMERA_PATH", "")
        camera = load_and_register_camera(str(folder / "LSSTCam.yaml"))
        renderer = Renderer(camera, 1)
        for day_obs, blocks in DAYS.items():
            plan = NightPlan(camera="LSSTCam", day_obs=day_obs, with_real_sensors=True, blocks=blocks)
            for exposure in plan.exposures():
                for ccd in (ccd for ccd in camera.detectors if (exposure.exposure_id, ccd.name) != LOST_RAW):
                    data = raw_bytes(primary_header(exposure, camera, ccd), renderer.render(exposure, ccd)[0], ccd)
                    (folder / f"raws/{exposure.obs_id}_{ccd.name}.fits").write_bytes(data)
        judge_folder(folder / "raws", folder)
        with closing(open_results(str(folder / "results.sqlite"))) as results:
            yield camera, results


def list_alerts(days, day_obs: int) -> list[tuple[str, str]]:
    camera, results = days
    rules = [rule for rule in load_alerts(None).alerts if rule.image_types]
    trials = try_rules(rules, results, camera, day_obs, telemetry=lambda *_: [])
    return [(rule.severity, alert.text) for rule in rules for alert in trials[rule.name].calls]


@pytest.mark.slow("its fixture processes three days")
def test_hits_hot_columns_dim_edges_and_short_darks_fail_nothing(days):
    calibs = [calib for calib in days[1].calibs("LSSTCam", state=None) if calib.inputs[0] < 2026060200000]
    assert [calib.status for calib in calibs] == 8 * ["certified"]
    assert list_alerts(days, 20260601) == []


def test_a_ccd_that_lacks_the_last_exposure_gets_a_master_of_the_same_set(days):
    camera, results = days
    biases = results.calibs("LSSTCam", kind="bias")
    assert sorted(len(bias.inputs) for bias in biases) == [2, 3]
    assert len({bias.valid_from for bias in biases}) == 1
    assert all(one.outcome.is_success for one in verify_calibs(results, camera, [bias.calib_id for bias in biases]))


def test_a_script_is_not_told_passed_while_a_ccd_is_missing_unless_that_is_excluded(days):
    camera, results = days
    lost = camera.by_name["R10_S12"].id
    built = results.results(LOST_RAW[0], camera="LSSTCam", pipeline="build_bias", detector=94)
    build = SimpleNamespace(requested_detectors={94, lost}, excluded={lost: "no usable input"}, unfinished_reasons={})
    for excluded in ({}, {lost: "no power"}):
        exposure = SimpleNamespace(detectors_without_raw={}, unfinished_reasons={}, excluded=excluded)
        missing, waived = list_missing_detectors(build, [exposure], camera)
        answer = make_calib_answer("bias", inputs=(), built=built, not_built=missing, unusable=waived)
        assert (answer.passed, list(answer.not_tested)) == (bool(excluded), ["R10_S12"])


@pytest.mark.parametrize(
    ("day_obs", "severity", "words", "readiness"),
    [
        (20260602, "warning", "The new master flat is unlike the one in use", "each exposure compares it"),
        (20260603, "serious", "Shaded or unevenly lit flat", "may not be ready"),
    ],
)
def test_a_surprising_series_gives_one_alert(days, day_obs, severity, words, readiness):
    (alert,) = list_alerts(days, day_obs)
    assert (alert[0], words in alert[1]) == (severity, True), alert
    summaries = days[1].summaries("LSSTCam", day_obs=day_obs)
    assert readiness in describe_readiness(
        summaries, days[0], masters=days[1].list_calib_keys("LSSTCam"), unconfirmed_kinds=["flat"]
    )
