"""The other data of version 0.3.0 opens: a camera without a pixel scale, an imported night, and donut stamps."""

import json
import shutil
from pathlib import Path

import pytest

from payloads.focus.joint import fit_sites
from payloads.focus.stamps import from_fits
from tests.compatibility.installation import Installation, open_small_telescope
from tests.compatibility.read_folder import DAY_OBS, run_command

FOLDER = Path(__file__).parent / "data/4b31ace8"


def test_a_night_without_a_pixel_scale_keeps_its_sizes_in_pixels_and_the_observers_grades(tmp_path):
    system = open_small_telescope(shutil.copytree(FOLDER / "small", tmp_path / "small"))
    overrides = json.loads(run_command(system, f"night overrides {DAY_OBS} --json"))
    assert [(override["exposure_id"], override["verdict"], override["text"]) for override in overrides] == [
        (2026112032760, "bad", "Trailed."),
        (2026112033000, "usable", "Satellite."),
    ]
    report = " ".join(run_command(system, f"night report {DAY_OBS}").split())
    assert "6 of 9 exposures were Good, 1 Usable and 2 Bad" in report
    (learned,) = json.loads(run_command(system, "baselines show --json"))["configurations"]
    assert (learned["fwhm"], learned["fwhm_unit"]) == (pytest.approx(3.5, abs=0.1), "px")


def test_an_imported_night_keeps_its_grades_and_its_origin(tmp_path):
    system = Installation(shutil.copytree(FOLDER / "imported", tmp_path / "imported"))
    system.environment["RAPID_CAMERA"] = "LSSTComCam"
    report = " ".join(run_command(system, "night report 20241120").split())
    assert "3 of 7 exposures were Good, 3 Bad and 1 could not be judged" in report
    assert "visit1_quicklook.csv" in report


@pytest.mark.slow("fits a wavefront")
def test_stored_donut_stamps_can_be_fitted():
    extra, intra = (from_fits((FOLDER / f"donuts/R00_{half}.fits").read_bytes()) for half in ("SW0", "SW1"))
    (site,) = fit_sites({"R00": (extra, intra)})[0].sites
    assert site.zernikes_um[0] == pytest.approx(0.296, abs=0.05), "Z4 of a detector that is displaced by 20 µm"
