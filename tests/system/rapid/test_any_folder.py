"""`rapid up FOLDER` on a folder as observers have it: several readout modes, a fast series, and files of other programs."""

import json
import re
import signal

import httpx
import numpy as np
import pytest
from typer.testing import CliRunner

from payloads.verdict.verdict import Judgement
from rapid.cli import app
from rapid.stores.nightlog.store import NightLog
from rapid.stores.results.store import open_results
from tests.support.fork_server import RAPID, ForkedProcess, run_rapid
from tests.support.small_cameras import make_sky
from tests.support.system.any_folder import DUSK, write
from tests.support.waiting import TIMEOUT_S, wait_until

BINNED = {"XBINNING": 2, "YBINNING": 2, "XPIXSZ": 18.0}


@pytest.mark.slow("starts all roles")
def test_an_empty_folder_has_a_page_that_gives_way_to_the_display(tmp_path):
    (tmp_path / "night").mkdir()
    log = tmp_path / "up.log"
    with log.open("w") as output:
        command = [*RAPID, "up", "night", "--port", "0", "--workers", "1", "--redis", ""]
        system = ForkedProcess(command, cwd=tmp_path, stdout=output, stderr=output)
    try:
        wait_until(lambda: "waiting for the first raw" in log.read_text() or system.poll() is not None)
        url = re.search(r"http://127\.0\.0\.1:\d+", log.read_text())[0]
        assert "Waiting for the first image" in httpx.get(url, timeout=TIMEOUT_S).text
        status = CliRunner().invoke(app, ["status", "--data", str(tmp_path / "rapid-data")])
        assert f"waits for the first raw in {tmp_path / 'night'}" in str(status.exception)
        write(tmp_path / "night/light.fits", 600, "LIGHT", make_sky((300, 400), fwhm_px=5.0, n_stars=30))
        wait_until(lambda: "Ctrl-C" in log.read_text() or system.poll() is not None)
        assert "Small" in httpx.get(url, timeout=TIMEOUT_S, follow_redirects=True).text
    finally:
        system.send_signal(signal.SIGINT)
        system.wait(120)


@pytest.mark.slow("starts all roles, and waits for the end of two series of biases")
def test_a_mixed_folder_needs_no_set_up(tmp_path):
    raws, log = tmp_path / "night", tmp_path / "up.log"
    for number in range(4):
        write(raws / f"bias_{number}.fits", number / 10, "BIAS", np.zeros((300, 400)))
        write(raws / f"bias_binned_{number}.fits", 5 + number / 10, "BIAS", np.zeros((150, 200)), **BINNED)
    sky = make_sky((300, 400), fwhm_px=5.0, n_stars=30)
    write(raws / "light.fits", 600, "LIGHT", sky)
    write(raws / "light_binned.fits", 700, "LIGHT", sky.reshape(150, 2, 200, 2).sum(axis=(1, 3)), **BINNED)
    write(raws / "guider.fits", 650, "LIGHT", sky, INSTRUME="Guide")
    write(raws / "calibrated/light.fits", 600, "LIGHT", sky / 2, CALSTAT="BDF")
    with log.open("w") as output:
        command = [*RAPID, "up", "night", "--port", "0", "--workers", "1", "--redis", ""]
        system = ForkedProcess(command, cwd=tmp_path, stdout=output, stderr=output)
    try:
        wait_until(lambda: "Ctrl-C" in log.read_text() or system.poll() is not None)
        url = re.search(r"http://127\.0\.0\.1:\d+", log.read_text())[0]

        def rows():
            night = httpx.get(f"{url}/api/nights/20261120", timeout=TIMEOUT_S).json()
            return {row["file_name"]: row for row in night.get("exposures", ())}

        def sky_levels():
            return [rows().get(name, {}).get("metrics", {}).get("sky_level_e_median") for name in lights]

        lights = ("light.fits", "light_binned.fits")
        # Each level is right only after the bias of its own mode has removed the offset.
        wait_until(lambda: sky_levels() == pytest.approx([400, 1600], rel=0.03))
        night, cluster = rows(), httpx.get(f"{url}/cluster", timeout=TIMEOUT_S).text
        binned = httpx.get(f"{url}/api/exposures/{night[lights[1]]['exposure_id']}/picture", timeout=TIMEOUT_S).json()
        listed = httpx.get(f"{url}/api/quarantine", timeout=TIMEOUT_S).json()
    finally:
        system.send_signal(signal.SIGINT)
        system.wait(120)
    assert len(night) == 10
    fwhms = [night[name]["metrics"]["psf_fwhm_arcsec_median"] for name in lights]
    assert fwhms[1] == pytest.approx(fwhms[0], rel=0.08)
    assert binned["detectors"][0]["width"] == 200
    assert listed["records"] == []
    assert sorted(record["code"] for record in listed["other_files"]) == ["raw_processed_copy", "raw_wrong_camera"]
    assert "Guessed values" in cluster

    results = open_results(str(tmp_path / "rapid-data/results.sqlite"))
    for name, grade in zip(lights, (Judgement.GOOD, Judgement.BAD), strict=True):
        override = {"exposure_id": night[name]["exposure_id"], "verdict": grade}
        NightLog(results.engine).write("Small", 20261120, author="Observer", now=DUSK, **override)
    results.close()
    for _ in range(2):  # links that exist are no obstacle
        process = run_rapid("night", "keep", "--camera", "Small", "--link", "keepers", "--json", cwd=tmp_path)
        process.check_returncode()
    assert [exposure["files"] for exposure in json.loads(process.stdout)] == [[str(raws / "light.fits")]]
    assert [link.readlink() for link in (tmp_path / "keepers").glob("[!.]*")] == [raws / "light.fits"]
    judged = run_rapid("night", "judge", "--camera", "Small", cwd=tmp_path).stdout
    assert re.findall(r"(?m)^(\S+\.fits) ", judged) == list(lights)
    assert judged.endswith("in the night of 20261120.\n")
    assert run_rapid("night", "report", "--camera", "Small", cwd=tmp_path).stdout.startswith(
        "Small 20261120: 10 exposures"
    )
    assert "Observer" in run_rapid("night", "log", "--camera", "Small", cwd=tmp_path).stdout
