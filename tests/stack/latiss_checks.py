"""The chart's pipeline for LATISS gives the script ``latiss_ra_align`` its table, with the real ``LatissMonolithTask``.

It needs checkouts of lsst-ts/ts_wep (19937319) and lsst-ts/donut_viz (786f796), and a folder with danish 1. They are newer
than those of wavefront_checks.py, so the task runs in a process of its own.
"""

import os
import subprocess
import sys
from pathlib import Path

import lsst.ip.isr
import numpy as np
import yaml
from lsst.daf.butler import Butler
from lsst.obs.lsst import Latiss

from payloads.focus.pairs import DEFOCUS_PER_FOCUSZ
from payloads.lsst_pipeline.butler_payload import ButlerPipeline, ButlerPipelineConfig
from rapid.definitions.camera.store import load_camera
from rapid.worker.run import RawInput, make_frame
from replay.simulated.night import NightSimulator, directory_sink
from replay.simulated.plan import make_plan
from tests.stack.summit import butler_command
from tests.support.neighbours import needs
from tests.support.paths import ROOT

pytestmark = needs("LATISS_WEP_CHECKOUT", "LATISS_VIZ_CHECKOUT", "LATISS_WEP_PACKAGES")

INTRA, EXTRA = 2026112000001, 2026112000002
PLAN = {
    "camera": "LATISS", "day_obs": 20261120, "seed": 5, "stars_per_detector": 30,
    "blocks": [{"kind": "donut_pair", "physical_filter": "SDSSr_65mm~empty", "defocus_mm": 32.8, "exposure_time_s": 60.0, "sky_e_s": 0.05}],
}  # fmt: skip


def make_repository(folder: Path) -> list[str]:
    """Simulate a pair and ingest it; return its raws."""
    simulator = NightSimulator(make_plan(PLAN), directory_sink(folder / "raws"))
    for exposure in simulator.exposures:
        # The telescope moves its secondary mirror, and the script takes the two exposures one by one.
        header = {"focus_z_mm": exposure.defocus_mm / DEFOCUS_PER_FOCUSZ["LATISS"], "group_index": 1, "group_size": 1}
        list(simulator.take(exposure.model_copy(update=header)))
    simulator.close()

    root, raws = str(folder / "repo"), sorted(map(str, folder.rglob("*.fits")))
    butler_command("create", root)
    butler_command("register-instrument", root, "lsst.obs.lsst.Latiss")
    butler_command("ingest-raws", root, *raws, "--transfer", "direct")
    butler_command("define-visits", root, "LATISS")
    Latiss().writeCameraGeom(Butler.from_config(root, writeable=True), "LATISS/calib")
    butler_command("collection-chain", root, "LATISS/defaults", "LATISS/raw/all", "LATISS/calib")
    return raws


def run_jobs(repository: str, *raws: str) -> None:
    # ts_wep imports this calib of LSSTCam, which our weekly release lacks. The task does not use it.
    vars(lsst.ip.isr).setdefault("IntrinsicZernikes", lsst.ip.isr.IsrCalib)
    values = yaml.safe_load((ROOT / "k8s/chart/values-summit-latiss.yaml").read_text())
    (pipeline,) = yaml.safe_load(values["files"]["pipelines"]["wavefront.yaml"])["pipelines"]
    payload = ButlerPipeline(ButlerPipelineConfig(**pipeline["steps"][0]["config"] | {"repository": repository}))
    for uri in raws:
        payload.run(make_frame(RawInput(uri, Path(uri).read_bytes()), camera=load_camera("LATISS"), calibs={})[0])


def test_the_alignment_script_finds_the_zernikes_of_a_pair(tmp_path) -> None:
    raws, wep = make_repository(tmp_path), os.environ["LATISS_WEP_CHECKOUT"]
    path = os.pathsep.join([f"{wep}/python", os.environ["LATISS_WEP_PACKAGES"], os.environ["PYTHONPATH"]])
    variables = {"PYTHONPATH": path, "TS_WEP_DIR": wep, "DONUT_VIZ_DIR": os.environ["LATISS_VIZ_CHECKOUT"]}
    command = [sys.executable, "-m", __name__, tmp_path / "repo", *raws]
    subprocess.run(command, env=os.environ | variables, check=True, timeout=3000)

    butler = Butler.from_config(tmp_path / "repo", collections=["LATISS/raw/all", "LATISS/quickLook"])
    (ref,) = butler.query_datasets("zernikes", where=f"instrument = 'LATISS' AND visit IN ({INTRA}, {EXTRA})")
    table = butler.get(ref)
    (average,) = table[table["label"] == "average"]
    assert (table.meta["intra"]["visit"], table.meta["extra"]["visit"]) == (INTRA, EXTRA)
    assert np.isfinite([average[term].to_value("nm") for term in ("Z4", "Z7", "Z8")]).all()


if __name__ == "__main__":
    run_jobs(*sys.argv[1:])
