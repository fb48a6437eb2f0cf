"""The command, the page and `--write-images` give the same calibrated pixels of a mosaic, level and in their places."""

import io
import json
import re

import httpx
import numpy as np
import pytest
from astropy.io import fits
from astropy.wcs import WCS

from tests.support.fork_server import ForkedProcess, run_rapid
from tests.support.installation import open_installation
from tests.support.traced_stars import GAP_PX, Rig
from tests.support.waiting import wait_until

RIG = Rig((0.0, 0.0), shape=(2, 2), side_px=300, n_stars=20)
SIDE = 2 * RIG.side_px + GAP_PX


def assemble(hdus, suffix=""):
    mosaic = np.full((SIDE, SIDE), np.nan)
    for name in (hdu.name for hdu in hdus[1:] if "CALIBS" in hdu.header):
        x0, x1, y0, y1 = map(int, re.findall(r"\d+", hdus[name + suffix].header["DETSEC"]))
        mosaic[y0 - 1 : y1, x0 - 1 : x1] = hdus[name + suffix].data
    return mosaic


def test_an_exposure_is_one_level_file_that_its_sections_put_together(tmp_path):
    system, rng, raws = open_installation(tmp_path, "Traced"), np.random.default_rng(0), tmp_path / "raws"
    system.environment["RAPID_BUILD_CALIBS"] = "true"
    response = np.kron([[0.85, 1.0], [1.0, 1.2]], np.ones((SIDE // 2, SIDE // 2)))
    for number in range(5):
        RIG.write(raws / f"bias_{number}.fits", number, 0 * response, rng, IMAGETYP="BIAS", EXPTIME=0.0)
        RIG.write(raws / f"flat_{number}.fits", number + 5, 20000 * response, rng, IMAGETYP="FLAT", EXPTIME=3.0)
    sky = RIG.trace(0.0, 2.0, np.ones_like, rng)
    RIG.write(raws / "sky.fits", 12, sky * response, rng, OBJECT="M 13", OBSERVER="Ada", ROTATANG=0.0)
    assert run_rapid("camera", "new", raws, cwd=tmp_path / "cameras").returncode == 0
    path = tmp_path / "sky.fits"

    def has_all_flats():
        options = ("-o", path, "--mask", "--variance")
        if run_rapid("export", "sky.fits", *options, env=system.environment).returncode:
            return False
        with fits.open(path) as hdus:
            return sum("FLATSCAL" in hdu.header for hdu in hdus) == 4

    with system.running(popen=ForkedProcess) as url:
        wait_until(has_all_flats, timeout_s=180)
        assert has_all_flats()  # Again, because the last build may have ended during the export.
        exposure = fits.getval(path, "EXPID")
        sent = httpx.get(f"{url}/api/exposures/{exposure}/image.fits?variance=true", timeout=120).content
        single = httpx.get(f"{url}/api/exposures/{exposure}/detectors/0/image.fits", timeout=120).content
    lines = system.rapid(
        "process", raws / "sky.fits", "--calibs", tmp_path / "data", "--write-images", tmp_path / "out"
    )
    written = json.loads(lines.splitlines()[0])["products"]["image"]

    with fits.open(path) as hdus, fits.open(io.BytesIO(sent)) as sent_hdus:
        hdus.verify("exception")
        mosaic, first = assemble(hdus), hdus[1]
        assert [hdus[0].header[key] for key in ("OBSERVER", "DATE-OBS")] == ["Ada", "2026-06-15T03:08:00"]
        assert set(json.loads(first.header["CALIBS"])) >= {"bias", "flat"}
        assert np.nanstd((mosaic - sky) / np.sqrt(assemble(hdus, "_VARIANCE"))) == pytest.approx(1.0, abs=0.15)
        assert [np.median(hdu.data) for hdu in hdus[1::3]] == pytest.approx([np.median(sky)] * 4, rel=0.01)
        assert WCS(first.header, key="F", fix=False).pixel_to_world_values(0, 0)[0] == pytest.approx(-1.5975)
        np.testing.assert_array_equal(assemble(sent_hdus), mosaic)
        np.testing.assert_array_equal(fits.getdata(io.BytesIO(single)), first.data)
        np.testing.assert_allclose(fits.getdata(written), first.data, rtol=1e-5)

    (raws / "sky.fits").unlink()
    failed = run_rapid("export", exposure, "-o", tmp_path / "gone.fits", env=system.environment)
    assert (failed.returncode, "its raw is missing" in failed.stderr, (tmp_path / "gone.fits").exists()) == (
        1,
        True,
        False,
    )


def test_the_files_of_a_colour_sensor_keep_the_colours_of_the_sky_and_of_a_nebula(tmp_path):
    system, rng, raw = open_installation(tmp_path, "Traced"), np.random.default_rng(0), tmp_path / "raws" / "sky.fits"
    rig = Rig((0.0, 0.0), side_px=400, n_stars=40)
    sky = rig.trace(0.0, 2.0, np.ones_like, rng)
    sky[::2, ::2] += 400 + 300 * np.exp(-(np.linspace(-2, 2, 200) ** 2))
    sky[1::2, 1::2] -= 150
    rig.write(raw, 0, sky, rng, BAYERPAT="RGGB")
    assert run_rapid("camera", "new", raw, cwd=tmp_path / "cameras").returncode == 0
    path = tmp_path / "sky.fits"

    with system.running(popen=ForkedProcess) as url:
        wait_until(lambda: not run_rapid("export", "sky.fits", "-o", path, env=system.environment).returncode)
        address = f"{url}/api/exposures/{fits.getval(path, 'EXPID')}"
        sent = [
            httpx.get(f"{address}/{name}", timeout=120).content for name in ("image.fits", "detectors/0/image.fits")
        ]
    lines = system.rapid("process", raw, "--write-images", tmp_path / "out")
    written = json.loads(lines.splitlines()[0])["products"]["image"]

    for file in (path, written, *map(io.BytesIO, sent)):
        pixels, header = fits.getdata(file, header=True)
        assert np.std(pixels - fits.getdata(raw)) < 10  # A few pixels are interpolated.
        assert (header["BAYERPAT"], "colours" in header["APPLIED"]) == ("RGGB", False)
