"""The packaged day of LSSTCam runs through `rapid up`, with the quick look of the summit's values."""

import contextlib
import json
from itertools import groupby

import pytest
import yaml

from rapid.definitions.camera.store import load_camera
from rapid.rubin.butler.calib_import import CalibFollower
from rapid.stores.alerts.store import AlertStore
from rapid.stores.calibs.store import CalibStore
from rapid.stores.results.store import open_results
from replay.simulated.plan import PACKAGED_PLANS, NightPlan
from tests.support.fork_server import run_rapid
from tests.support.observatory_calibs import certify_observatory_calibs
from tests.support.paths import ROOT
from tests.support.running_day import TIMEOUT_S, run_system
from tests.support.waiting import wait_until

SUMMIT_VALUES = ROOT / "k8s/chart/values-summit.yaml"

pytestmark = pytest.mark.timeout(2 * TIMEOUT_S)


class Day:
    """A simulated day, whose raws are handed to a running system."""

    def __init__(self, folder, **camera_changes):
        self.folder = folder
        self.plan = yaml.safe_load((PACKAGED_PLANS / "lsstcam_day.yaml").read_text())
        camera = yaml.safe_load((PACKAGED_PLANS / self.plan["camera"]).read_text()) | camera_changes
        (folder / "LSSTCam.yaml").write_text(json.dumps(camera))
        (folder / "rapid.yaml").write_text(f"camera: LSSTCam.yaml\npipeline_path: {folder / 'pipelines'}\n")

        quicklook = yaml.safe_load(yaml.safe_load(SUMMIT_VALUES.read_text())["files"]["pipelines"]["quicklook.yaml"])
        quicklook["pipelines"][0]["steps"][0]["config"]["reference_catalogue"] = str(folder / "simulated/catalogue")
        (folder / "pipelines").mkdir()
        (folder / "pipelines/quicklook.yaml").write_text(json.dumps(quicklook))

    def find_block(self, **values):
        return next(block for block in self.plan["blocks"] if values.items() <= block.items())

    @contextlib.contextmanager
    def play(self, *, with_imported_calibs=False):
        (self.folder / "plan.yaml").write_text(json.dumps(self.plan | {"camera": "LSSTCam.yaml"}))
        done = run_rapid("replay", "simulate", "plan.yaml", "--out", "simulated", cwd=self.folder, timeout=TIMEOUT_S)
        assert done.returncode == 0, done.stderr
        with (
            run_system(self.folder),
            contextlib.closing(open_results(str(self.folder / "rapid-data/results.sqlite"))) as self.results,
        ):
            if with_imported_calibs:
                self._import_calibs()
            truths = [json.loads(path.read_text()) for path in sorted(self.folder.glob("simulated/truth/MC_*.json"))]
            for _, step in groupby(truths, lambda truth: truth["sees_sky"] and truth["exposure_id"]):
                self._deliver(list(step))
            yield

    def _import_calibs(self):
        camera = load_camera(str(self.folder / "LSSTCam.yaml"))
        plan = NightPlan.model_validate(self.plan | {"camera": str(self.folder / "LSSTCam.yaml")})
        certify_observatory_calibs(self.folder / "repo", camera, plan)
        store = CalibStore(self.folder / "rapid-data/calibs", self.results)
        CalibFollower(str(self.folder / "repo"), "calib", camera, store, self.results).update(plan.exposures()[0].begin)

    def _deliver(self, truths):
        """Deliver an exposure of the sky, guiders first, or a series of calibrations. Wait for the verdicts and masters."""
        for truth in truths:
            files = self.folder.glob(f"simulated/raws/*/{truth['obs_id']}/*")
            for path in sorted(files, key=lambda path: "guider" not in path.name):
                path.touch()  # An old file would be taken for archival data, which notifies nobody.
                path.rename(self.folder / "raws" / path.name)
                if "guider" in path.name:
                    self._wait_for(truth, "guider")
        for truth in truths:
            self._wait_for(truth, "quicklook" if truth["sees_sky"] else truth["image_type"])
        last_of_series = {
            (truth["reason"], truth["image_type"]): truth for truth in truths if "daily" in truth.get("reason", "")
        }
        for (reason, image_type), truth in last_of_series.items():
            self._wait_for(truth, "build_ptc" if reason == "daily_ptc" else f"build_{image_type}")

    def _wait_for(self, truth, pipeline):
        def has_ended():
            summary = self.results.latest_summary("LSSTCam", truth["exposure_id"], pipeline=pipeline)
            return summary is not None and summary.has_ended

        wait_until(has_ended, f"{pipeline} of {truth['obs_id']}", timeout_s=TIMEOUT_S, interval_s=0.2)

    def list_summaries(self, purpose):
        summaries = self.results.summaries("LSSTCam", limit=None)
        return [summary for summary in summaries if summary.verdict and summary.purpose == purpose]

    def list_alerts(self):
        alerts = AlertStore(self.results.engine).of_night(load_camera("LSSTCam"), self.plan["day_obs"])
        return [alert.problem for alert in sorted(alerts, key=lambda alert: alert.begun_at)]


def write_defect_limits(folder, scale_down):
    """Scale the packaged limits. Dim edges and bad columns keep their width in pixels, so they cover more of a small CCD."""
    packaged = yaml.safe_load((ROOT / "payloads/verification/data/thresholds.yaml").read_text())["thresholds"]
    limits = [entry for entry in packaged if entry["test"] == "FRACTION"]
    for entry in limits:
        entry["warn"]["high"] *= scale_down
    path = folder / "thresholds.yaml"
    path.write_text(yaml.safe_dump({"thresholds": limits}))
    return path


@pytest.mark.slow("simulates and processes 150 raws")
@pytest.mark.parametrize("scale_down", [2, pytest.param(1, marks=pytest.mark.full_size)])
def test_an_ordinary_day_is_graded_and_calibrated_and_pages_nobody(tmp_path, monkeypatch, scale_down):
    if scale_down > 1:
        monkeypatch.setenv("RAPID_THRESHOLDS", str(write_defect_limits(tmp_path, scale_down)))
    day = Day(tmp_path, scale_down=scale_down)
    with day.play(with_imported_calibs=True):
        visits, calibrations = day.list_summaries("science"), day.list_summaries("calibration")
        calibs = day.results.calibs("LSSTCam", state=None)
        experiments = {
            summary.exposure for summary in day.list_summaries("test") + day.list_summaries("transfer_curve")
        }
        alerts = day.list_alerts()
        ccds = [result for visit in visits for result in day.results.results_of(visit)]

    imported_ids = {calib.calib_id for calib in calibs if calib.is_from_observatory}
    for ccd in ccds:
        assert {ccd.provenance.calibs[kind] for kind in ("flat", "defects")} <= imported_ids
        assert "calib_problem" not in ccd.metrics
        assert ccd.metrics["transparency"] == pytest.approx(1.0, abs=0.1), ccd.detector_name
    assert len(visits) == 8
    for visit in visits:
        assert visit.metadata.focus_z_mm < -1.5
        assert visit.verdict.judgement == "good", visit.verdict.text
        assert visit.metrics["n_astrometry_stars_median"] > 25
        assert visit.metrics["transparency_median"] == pytest.approx(1.0, abs=0.1)
    assert [summary.verdict.text for summary in calibrations if summary.verdict.judgement != "good"] == []
    assert {calib.state_reason for calib in calibs if calib.state != "certified"} == set()
    for kind in ("bias", "dark", "flat", "ptc"):
        assert len({calib.detector for calib in calibs if calib.kind == kind}) == 3
    assert all(experiments.isdisjoint(calib.inputs) for calib in calibs if calib.kind == "flat")
    assert [alert.text for alert in alerts] == []


@pytest.mark.slow("simulates and processes a day")
def test_each_fault_that_is_added_to_the_day_gives_one_alert_with_its_cause(tmp_path):
    day = Day(tmp_path, only=["R22_S11", "R03_S11"], scale_down=2)
    blocks = day.plan["blocks"]
    visit, alignment = day.find_block(field="ddf"), day.find_block(field="alignment")
    recovery = visit | {"pause_s": 700}
    dead_amp = {"causes": {"dead_amps": {"R22_S11": ["C13"]}}}
    day.plan["blocks"] = [
        *(block for block in blocks if block.get("reason") in {"daily_bias_dark", "daily_flat"}),
        *(alignment | {"causes": {"focus_offset_um": offset_um}} for offset_um in (60, 160, 260)),
        recovery,
        visit | {"transparency": 0.2},
        recovery,
        visit | {"n": 1},
        visit | {"causes": {"dome_vignetting": 1}},
        recovery,
        visit | dead_amp,
        *(block | dead_amp for block in blocks if block["program"] == "BLOCK-T664"),
    ]
    with day.play():
        wait_until(lambda: len(day.list_alerts()) >= 4, lambda: str(day.list_alerts()))
        alerts = day.list_alerts()

    assert len(alerts) == 4, [alert.text for alert in alerts]
    for alert, cause in zip(alerts, ("Defocus", "loud", "dome blocks", "R22_S11 C13"), strict=True):
        assert cause in alert.text
        assert alert.severity == "serious"
