"""The packaged day of the Auxiliary Telescope runs through `rapid up`, at half the size of its CCD. Faults follow it."""

import contextlib
import json

import cv2
import pytest
import yaml

from rapid.definitions.camera.store import load_camera
from rapid.stores.alerts.store import AlertStore
from rapid.stores.results.store import open_results
from replay.simulated.plan import PACKAGED_PLANS
from tests.support.fork_server import run_rapid
from tests.support.running_day import TIMEOUT_S, run_system
from tests.support.waiting import wait_until

pytestmark = pytest.mark.timeout(2 * TIMEOUT_S)

FAULTS = {
    "loud": {"transparency": 0.2},
    "efocus": {"causes": {"focus_offset_um": 150}},
    "Target lost": {"causes": {"wrong_field": True}},
}


def simulate(folder):
    """Write the raws, and return their truths and the number of those before the first fault."""
    plan = yaml.safe_load((PACKAGED_PLANS / "auxtel_day.yaml").read_text())
    n_ordinary = sum(block.get("n", 2) for block in plan["blocks"])
    spectra = next(block for block in plan["blocks"] if block.get("image_type") == "science") | {"n": 3}
    for fault in FAULTS.values():
        plan["blocks"] += [spectra | {"pause_s": 700}, spectra | fault]

    (folder / "LATISS.yaml").write_text("{base: LATISS, scale_down: 2}")
    (folder / "plan.yaml").write_text(json.dumps(plan | {"camera": "LATISS.yaml"}))
    done = run_rapid("replay", "simulate", "plan.yaml", "--out", "simulated", cwd=folder, timeout=TIMEOUT_S)
    assert done.returncode == 0, done.stderr
    return [json.loads(path.read_text()) for path in sorted(folder.glob("simulated/truth/AT_*.json"))], n_ordinary


def deliver(folder, results, truth):
    for path in folder.glob(f"simulated/raws/*/{truth['obs_id']}/*"):
        path.touch()  # An old file would be taken for archival data, which notifies nobody.
        path.rename(folder / "raws" / path.name)
    wait_until(lambda: results.latest_summary("LATISS", truth["exposure_id"]), truth["obs_id"], timeout_s=TIMEOUT_S)
    return results.latest_summary("LATISS", truth["exposure_id"])


def list_alerts(results):
    alerts = AlertStore(results.engine).of_night(load_camera("LATISS"), 20240904)
    return [alert.problem.text for alert in sorted(alerts, key=lambda alert: alert.begun_at)]


def find_picture(folder, channel, summary):
    pattern = f"tv/auxtel/*/{channel}/{summary.seq_num:06d}/auxtel*"
    wait_until(lambda: list(folder.glob(pattern)), pattern, timeout_s=TIMEOUT_S)
    return cv2.imread(str(next(folder.glob(pattern))))


@pytest.mark.slow("simulates and processes a day")
@pytest.mark.usefixtures("with_plots")
def test_the_day_pages_nobody_and_each_added_fault_gives_one_alert(tmp_path):
    truths, n_ordinary = simulate(tmp_path)
    (tmp_path / "tv").mkdir()
    with (
        run_system(tmp_path, "--camera", "LATISS.yaml", "--rubintv", str(tmp_path / "tv")),
        contextlib.closing(open_results(str(tmp_path / "rapid-data/results.sqlite"))) as results,
    ):
        day = [deliver(tmp_path, results, truth) for truth in truths[:n_ordinary]]
        science = [summary for summary in day if summary.image_type == "science"]
        assert [summary.pipeline for summary in science] == 6 * ["spectrum"] + 2 * ["quicklook"]
        assert [summary.verdict.text for summary in science if summary.verdict.judgement != "good"] == []
        assert [bool(summary.verdict.unchecked) for summary in science[:6]] == [True, False, False, False, True, False]

        assert find_picture(tmp_path, "monitor", science[0]).shape[1] > 1000
        assert find_picture(tmp_path, "specexam", science[0]).any()
        for summary in science[0], next(summary for summary in day if summary.pipeline == "donut"):
            assert find_picture(tmp_path, "imexam", summary).any()
            position = summary.metrics["brightest_x_px_median"], summary.metrics["brightest_y_px_median"]
            assert position == pytest.approx((0.43 * 2032, 150), abs=3)
        assert list_alerts(results) == []

        for truth in truths[n_ordinary:]:
            deliver(tmp_path, results, truth)
        wait_until(lambda: len(list_alerts(results)) >= len(FAULTS), lambda: str(list_alerts(results)))
        alerts = list_alerts(results)

    assert len(alerts) == len(FAULTS), alerts
    for alert, cause in zip(alerts, FAULTS, strict=True):
        assert cause in alert
