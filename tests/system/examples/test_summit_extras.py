"""The example of a site's package, with an afterburner that reads another exposure, a focal-plane step and an analysis."""

import contextlib
import json
import os
import shutil
import tomllib
from pathlib import Path

import numpy as np
import pytest
from astropy.io import fits

from rapid.base.runtime import plugins
from rapid.client.frames import process
from rapid.definitions import metrics
from rapid.definitions.camera.store import load_camera
from rapid.definitions.pipeline import store as pipeline_store
from rapid.reports.page import IllustratedReport, render_reports
from rapid.reports.report import night_report
from rapid.rubin.rubintv.channels import load_catalogue
from rapid.stores.products.store import open_products
from rapid.stores.results.store import open_results, open_results_in
from replay.playing.recorded_site import serve_folder
from replay.pytest_plugin import play_night
from tests.support.fleet import CAMERA, open_fleet
from tests.support.fork_server import run_rapid
from tests.support.night import make_plan, take_all
from tests.support.waiting import wait_until

pytestmark = [pytest.mark.slow("it runs the roles as processes"), pytest.mark.timeout(600)]

EXAMPLE = Path(__file__).parents[3] / "docs/examples/summit_extras"
PERSISTENCE_ADU = {2: 200, 3: 500}


def install(folder: Path) -> Path:
    """Lay the package out as pip would."""
    shutil.copytree(EXAMPLE / "summit_extras", folder / "summit_extras")
    project = tomllib.loads((EXAMPLE / "pyproject.toml").read_text())["project"]
    (info := folder / "summit_extras-1.0.dist-info").mkdir()
    (info / "METADATA").write_text(f"Metadata-Version: 2.1\nName: {project['name']}\nVersion: {project['version']}\n")
    groups = project["entry-points"].items()
    lines = [line for group, names in groups for line in (f"[{group}]", *(f"{n} = {v}" for n, v in names.items()))]
    (info / "entry_points.txt").write_text("\n".join(lines))
    return folder


def forget_definitions() -> None:
    for module in (plugins, pipeline_store, metrics):
        for function in vars(module).values():
            if hasattr(function, "cache_clear"):
                function.cache_clear()


@pytest.fixture
def package(tmp_path, monkeypatch):
    folder = install(tmp_path / "installed")
    monkeypatch.syspath_prepend(str(folder))
    monkeypatch.setenv("PYTHONPATH", str(folder), prepend=os.pathsep)
    forget_definitions()
    yield folder / "summit_extras"
    forget_definitions()


def play(folder, monkeypatch):
    shaken = {"kind": "science", "n": 1, "physical_filter": "r_57", "causes": {"shake_arcsec": [0.3, 0.4]}}
    plan = [{"kind": "science", "n": 2, "physical_filter": "r_57"}, shaken]
    return play_night(folder, monkeypatch, plan=plan, telemetry=True)


def test_the_plot_and_the_report_have_the_wind_and_broken_parts_change_no_verdict(package, tmp_path, monkeypatch):
    night = play(tmp_path / "sound", monkeypatch)
    camera = load_camera(night.recording.manifest.camera)
    with open_results_in(night.folder / "data") as results:
        summaries = results.summaries(camera.name)[::-1]
        products = open_products(str(night.folder / "data/products"))
        page = render_reports([IllustratedReport.read(night_report(camera, results, 20261120), products)])
    assert [summary.metrics["wind_m_per_s"] for summary in summaries][::2] == pytest.approx([4.0, 14.0], abs=1.5)
    assert all(products.get(summary.products["psf_panel"]).startswith(b"\x89PNG") for summary in summaries)
    assert load_catalogue(camera.name).cameras[0].channels["psf_panel"].products == ("psf_panel",)
    assert len(night.metric("fwhm_excess_arcsec")) == 27
    assert "m/s in 3 exposures." in page
    assert 'alt="FWHM against the wind"' in page

    faults = {"persistence": "if not frame.inputs:", "psf_panel": "if not fwhms:", "wind": 'if not table["exposure"]:'}
    for name, line in faults.items():
        (package / f"{name}.py").write_text((package / f"{name}.py").read_text().replace(line, "if mistyped:"))
    broken = play(tmp_path / "broken", monkeypatch)
    assert [one.first_verdict for one in broken.summaries] == [one.first_verdict for one in night.summaries]
    assert "mistyped" in broken.describe_failures()
    with open_results_in(broken.folder / "data") as results:
        summary, products = results.summaries(camera.name)[0], open_products(str(broken.folder / "data/products"))
        assert all("mistyped" in summary.metrics[f"{step}_note"] for step in ("persistence", "psf_panel"))
        assert b"psf_panel.py" in products.get(summary.products["psf_panel_traceback"])
        assert "mistyped" in night_report(camera, results, 20261120).analyses[0].error


def test_a_recording_has_the_telemetry_that_its_night_has_read(package, tmp_path, monkeypatch):
    night = play(tmp_path / "live", monkeypatch)
    telemetry = tmp_path / "live-definitions/telemetry"
    environment = os.environ | {
        "RAPID_DATA": str(night.folder / "data"),
        "RAPID_CAMERA": night.recording.manifest.camera,
        "RAPID_TELEMETRY": json.dumps(serve_folder(telemetry, {})),
    }
    arguments = ("--from-results", 20261120, "--raws", night.folder / "raws", "--out", tmp_path / "recording")
    recorded = run_rapid("replay", "record", *arguments, env=environment)
    assert recorded.returncode == 0, recorded.stderr
    shutil.rmtree(telemetry)

    replayed = play_night(tmp_path / "replay", monkeypatch, recording=tmp_path / "recording")
    replayed.assert_matches()
    with open_results_in(replayed.folder / "data") as results:
        camera = load_camera(night.recording.manifest.camera)
        assert "m/s in 3 exposures." in night_report(camera, results, 20261120).analyses[0].text
        shaken = results.summaries(camera.name)[0].metrics
    assert shaken["wind_m_per_s"] == pytest.approx(14.0, abs=1.5)
    assert shaken["mount_motion_image_degradation_arcsec"] == pytest.approx(0.5, rel=0.1)


def add_saturated_stars(folder: Path) -> dict[int, Path]:
    """Give each raw a saturated patch at a place of its own, and its remnant in the next raw."""
    raws = dict(enumerate(sorted(folder.rglob("*.fits")), start=1))
    for number, path in raws.items():
        with fits.open(path, mode="update") as hdus:
            pixels = hdus[1].data
            pixels[20 * number : 20 * number + 10, 12:22] = 2**18 - 1
            pixels[20 * number - 20 : 20 * number - 10, 12:22] += PERSISTENCE_ADU.get(number, 0)
    return raws


def test_the_persistence_depends_neither_on_the_order_of_arrival_nor_on_restarts(tmp_path, monkeypatch):
    with open_fleet(tmp_path, monkeypatch, only="[R22_S11]") as fleet:
        ids = take_all(make_plan([{"kind": "science", "n": 3, "physical_filter": "r_57"}]), tmp_path / "staged")
        raws = add_saturated_stars(tmp_path / "staged")
        gain = process(raws[1], "quicklook", until="isr", camera=CAMERA).detector.amps[0].gain
        fleet.environment["PYTHONPATH"] = str(install(tmp_path / "installed"))
        impatient = "pipelines: [{name: quicklook, extends: quicklook, needs: {exposures: previous, wait_s: 1}}]"
        fleet.write("pipelines/site.yaml", impatient)
        for name in ("head", "gather", "worker-a", "worker-b"):
            fleet.start(name)
        fleet.wait_until_started()

        def wait_for_input(number: int, previous: int | None) -> float | None:
            wanted = [f"{ids[previous - 1]}/94"] if previous else []

            def find():
                with contextlib.closing(open_results(str(tmp_path / "data/results.sqlite"))) as results:
                    found = results.results(ids[number - 1], camera=CAMERA)
                return [
                    one for one in found if (after := one.provenance.afterburner) and [*after.read_results] == wanted
                ]

            return wait_until(find, f"{number} with {wanted}", timeout_s=120, interval_s=0.2)[0].metrics[
                "persistence_electron"
            ]

        raws[3].rename(fleet.raws / raws[3].name)
        assert wait_for_input(3, None) is None
        raws[1].rename(fleet.raws / raws[1].name)
        assert abs(wait_for_input(3, 1)) < 0.3 * gain * PERSISTENCE_ADU[2]

        fleet.kill("head")
        raws[2].rename(fleet.raws / raws[2].name)
        fleet.start("head")
        measured = [wait_for_input(number, number - 1) for number in PERSISTENCE_ADU]
        assert measured == pytest.approx(gain * np.array([*PERSISTENCE_ADU.values()]), rel=0.2)

        assert "The longest parts: " in fleet.run("status", str(ids[1]))
        trend = fleet.run("calib", "trend", "persistence_electron", "-d", "R22_S11", "--image-type", "science")
        assert "R22_S11: persistence_electron" in trend
        frame = process(fleet.raws / raws[1].name, "quicklook", calibs=tmp_path / "data", camera=CAMERA)
        assert frame.metrics["psf_fwhm_arcsec"] == pytest.approx(
            fleet.wait_for_summary(ids[0]).metrics["psf_fwhm_arcsec_median"]
        )
