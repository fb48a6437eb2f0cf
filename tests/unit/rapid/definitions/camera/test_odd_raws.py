"""A definition inferred from an unusual raw reads its sky level and time, and marks its guesses."""

import json

import numpy as np
import pytest
from astropy.io import fits
from typer.testing import CliRunner

from rapid.cli import app
from tests.support.definitions.presets import BEGIN, SKY_E, make_pixels

DATA_SECTION = "[1:128,1:128]"


def make_image(data=DATA_SECTION, shape=(128, 160), **changes):
    keys = {"INSTRUME": "Odd", "IMAGETYP": "object", "EXPTIME": 30.0, "DATE-OBS": BEGIN, "GAIN": 2.0, "RDNOISE": 4.0}
    keys |= {"DATASEC": data} | {key.replace("_", "-"): value for key, value in changes.items()}
    header = fits.Header({key: value for key, value in keys.items() if value is not None})
    return fits.PrimaryHDU(make_pixels(shape, {data: 2.0}), header)


CASES = {
    "overscan below": ([make_image("[1:128,21:148]", (148, 128))], ""),
    "only TRIMSEC leaves it out": ([make_image(DATASEC="[1:160,1:128]", TRIMSEC=DATA_SECTION)], "outside TRIMSEC"),
    "a preview": ([make_image(), fits.ImageHDU(np.zeros((16, 16), np.uint8))], ""),
    "a mask": ([make_image(), fits.ImageHDU(np.zeros((128, 160), np.uint8), name="MASK")], ""),
    "hours": ([make_image(DATE_OBS=BEGIN[:10], UT=3 + 620 / 3600)], ""),
    "seconds": ([make_image(DATE_OBS=BEGIN[:10], UTC=11_420.0)], ""),
    "blanks in the time": ([make_image(DATE_OBS=BEGIN[:10], UT="03 10 20")], ""),
    "the day first": ([make_image(DATE_OBS="20/11/26", TIME_OBS=BEGIN[11:])], "%d/%m/%y"),
    "a key of its own": ([make_image(DATE_OBS=None, DATE="2026-11-20T03:11:00", OPENED=BEGIN)], "begin: OPENED"),
    "local time": ([make_image(TIMESYS="LOCAL")], "is read as UTC"),
    "another key of the length": ([make_image(EXPTIME=None, INTTIME=30.0)], "exposure_time_s: INTTIME"),
    "an old read noise": ([make_image(RDNOISE=9.0)], "this or the gain is wrong"),
}


@pytest.mark.parametrize("case", CASES)
def test_the_new_definition_reads_its_raw(tmp_path, monkeypatch, case):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("RAPID_CAMERA_PATH", str(tmp_path))
    hdus, question = CASES[case]
    fits.HDUList(hdus).writeto("raw.fits")
    created = CliRunner().invoke(app, ["camera", "new", "raw.fits"])
    assert question in created.stdout
    result = json.loads(CliRunner().invoke(app, ["process", "--camera", str(tmp_path / "Odd.yaml"), "raw.fits"]).stdout)
    assert (result["begin"], result["exposure_time_s"]) == ("2026-11-20T03:10:57", 30.0)
    assert result["metrics"]["image_median_electron"] == pytest.approx(SKY_E, rel=0.01)


def test_a_raw_without_a_time_is_processed_without_one(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    make_image(DATE_OBS=BEGIN[:10]).writeto("raw.fits")
    assert "# begin: KEY" in CliRunner().invoke(app, ["camera", "new", "raw.fits"]).stdout
    result = json.loads(CliRunner().invoke(app, ["process", "--camera", str(tmp_path / "Odd.yaml"), "raw.fits"]).stdout)
    assert (result["file"], result["begin"]) == ("raw.fits", None)
    assert result["metrics"]["image_median_electron"] == pytest.approx(SKY_E, rel=0.01)
