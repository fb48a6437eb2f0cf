"""Raws of instruments with a preset are processed as they come, with right electrons, times and filters.

Pixels and values are simulated, and the CCDs are small. Names and forms of the keys follow these sources, whose files are
not part of this project:

* Sinistro: mef_raw_test_frame.fits of LCOGT/neoexchange at 700b405d (GPL 3)
* GMOS: N20220915S0113.fits.header of opencadc/gem2caom2 at b6fd47e (AGPL 3)
* MegaCam: 2463796o.fits.header of opencadc/cfht2caom2 at 8d763ef (AGPL 3)
* ALFOSC: test/ALAb170110.fits of jkrogager/PyNOT at a3d35139 (MIT)
* ZWO: a whole header of N.I.N.A. 1.10 in tests/sample_headers.py of bcolyn/PhotonFinder at a42a24de (MIT)
* QHY: a whole header of N.I.N.A. 2.0 in the source of mawinkler/astrolive (MIT)
* SBIG: a whole header of MaxIm DL 6.05 in a script of the GitHub user guitar79 (licence unknown)
* Canon: no whole header, but one that INDI wrote for another camera, with the name of INDI's Canon driver
"""

import json

import numpy as np
import pytest
from astropy.io import fits
from typer.testing import CliRunner

from rapid.cli import app
from rapid.cli.camera.new import camera_from_preset, write_new_camera
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.reader import read_info
from tests.support.definitions.presets import BEGIN, SKY_E, make_pixels


def make_amp(**keys):
    return fits.ImageHDU(make_pixels((64, 96), {keys["DATASEC"]: keys["GAIN"]}), fits.Header(keys))


def make_primary(instrument, pixels=None, *, date=BEGIN, **keys):
    return fits.PrimaryHDU(pixels, fits.Header({"INSTRUME": instrument, "DATE-OBS": date, "EXPTIME": 30.0, **keys}))


def sinistro():
    yield make_primary("fa05", OBSTYPE="EXPOSE", FILTER="rp", FILTER1="air", FILTER2="rp", GAIN=0.0, CCDSUM="2 2")
    for n, section in enumerate(("[1:128,256:129]", "[1:128,1:128]", "[256:129,1:128]", "[256:129,256:129]")):
        yield make_amp(DATASEC="[1:64,1:64]", BIASSEC="[72:92,1:64]", DETSEC=section, GAIN=6.0 + 0.2 * n)


def gmos():
    times = {"date": BEGIN[:10], "TIME-OBS": "03:10:16.2", "UTSTART": BEGIN[11:]}
    yield make_primary("GMOS-N", OBSTYPE="OBJECT", FILTER1="open1-6", FILTER2="r_G0303", **times)
    for n in range(6):
        data, scan = ("[33:96,1:64]", "[1:32,1:64]") if n % 2 else ("[1:64,1:64]", "[65:96,1:64]")
        section = f"[{64 * n + 1}:{64 * n + 64},1:64]"
        yield make_amp(DATASEC=data, BIASSEC=scan, DETSEC=section, GAIN=1.8 + 0.1 * n, CCDNAME=f"BI1{n // 2}-20-4k-1")


def megacam():
    yield make_primary(
        "MegaPrime", date=BEGIN[:10], SHUTOPEN=BEGIN, OBSTYPE="OBJECT", FILTER="r.MP9602", EXPNUM=2400001
    )
    left, right = "[33:96,1:64]", "[97:160,1:64]"
    keys = {"DSECA": left, "DSECB": right, "BSECA": "[1:32,1:96]", "BSECB": "[161:192,1:96]", "BIASSEC": "[0:0,0:0]"}
    for n, section in enumerate(("[128:1,140:77]", "[1:128,1:64]")):
        amp_keys = {"DETSEC": section, "DATASEC": "[33:160,1:64]", "CCDNAME": f"834{n}-7-5", "GAINA": 1.5, "GAINB": 1.7}
        yield fits.CompImageHDU(make_pixels((96, 192), {left: 1.5, right: 1.7}), fits.Header(keys | amp_keys))


def alfosc():
    wheels = {"ALFLTNM": "Open", "FAFLTNM": "r'_SDSS  618_148", "FBFLTNM": "Open"}
    yield make_primary(
        "ALFOSC_FASU", IMAGETYP="OBJECT", DETWIN1="[   1:2148, 801: 928]", DETXBIN=2, DETYBIN=2, **wheels
    )
    pixels = make_pixels((64, 1074), {"[26:1049,1:64]": 0.16}, bias_adu=10_000, dtype=np.uint32)
    yield fits.ImageHDU(pixels, fits.Header({"GAIN": 0.16, "RDNOISE": 4.3, "CCDNAME": "CCD14"}))


def without_overscan(gain):
    return make_pixels((128, 128), {"[1:128,1:128]": gain}, bias_adu=0.0)


def alfosc_window():
    """Its BIASSEC is that of the whole CCD; only the last rows see no light."""
    yield make_primary("ALFOSC_FASU", IMAGETYP="OBJECT", DETWIN1="[851:1250,   1:2102]", ALFLTNM="Open", GROUPID="N/A")
    pixels = make_pixels((2102, 400), {"[1:400,1:2064]": 0.33}, bias_adu=10_000, dtype=np.uint32)
    yield fits.ImageHDU(pixels, fits.Header({"GAIN": 0.33, "RDNOISE": 4.2, "BIASSEC": "[3:52,1:2102]"}))


def qhy():
    """GAIN is a camera setting, and no key gives electrons per ADU."""
    keys = {"IMAGETYP": "LIGHT", "GAIN": 26, "XPIXSZ": 3.76, "FOCALLEN": 1200.0, "BAYERPAT": "RGGB", "FOCUSSZ": 0.0}
    yield make_primary("QHY268C", without_overscan(1.0), SWCREATE="N.I.N.A. 2.0.0.2044", **keys)


def canon():
    keys = {"FRAME": "Light", "PIXSIZE1": 4.3, "FOCALLEN": 400.0, "ISOSPEED": 800, "BAYERPAT": "RGGB"}
    yield make_primary("Canon DSLR EOS 600D", without_overscan(1.0), date=f"{BEGIN}.000Z", **keys)


def zwo():
    keys = {"IMAGETYP": "LIGHT", "GAIN": 120, "EGAIN": 1.1, "XPIXSZ": 4.63, "FOCALLEN": 400.0}
    yield make_primary("ZWO ASI294MM Pro", 4 * without_overscan(1.1), SWCREATE="N.I.N.A. 1.10.2.90", **keys)


def sbig():
    keys = {"IMAGETYP": "Light frame", "EGAIN": 0.38, "XPIXSZ": 10.8, "XBINNING": 2, "FOCALLEN": 910.0, "FILTER": "R"}
    yield make_primary("SBIG STF-8300 CCD Camera", without_overscan(0.38), SWCREATE="MaxIm DL Version 6.05", **keys)


@pytest.mark.parametrize(
    ("instrument", "turns", "pixel_arcsec", "physical_filter", "band"),
    [
        (sinistro, [0], 0.778, "rp", "r"),
        (gmos, [0, 0, 0], 0.0807, "r_G0303", "r"),
        (megacam, [2, 0], 0.187, "r.MP9602", "r"),
        (alfosc, [0], 0.4276, "r'_SDSS 618_148", "r"),
        (alfosc_window, [0], 0.2138, "empty", "white"),
        (qhy, [0], 0.6463, None, None),
        (canon, [0], 2.217, None, None),
        (zwo, [0], 2.388, None, None),
        (sbig, [0], 2.448, "R", None),
    ],
)
def test_a_raw_is_processed_without_a_definition(tmp_path, instrument, turns, pixel_arcsec, physical_filter, band):
    raw = tmp_path / "raw.fits"
    fits.HDUList(list(instrument())).writeto(raw)
    done = CliRunner().invoke(app, ["process", str(raw)])
    assert done.exit_code == 0, done.output
    assert "guessed parity" in done.stderr
    results = [json.loads(line) for line in done.stdout.splitlines()]
    assert len(results) == len(turns)
    for result in results:
        assert (result["image_type"], result["physical_filter"]) == ("science", physical_filter)
        assert result["begin"] == "2026-11-20T03:10:57"  # TAI
        assert all(amp["image_median_electron"] == pytest.approx(SKY_E, rel=0.01) for amp in result["amps"].values())
    camera, _ = camera_from_preset(raw)
    assert [item.n_quarter for item in camera.detectors] == turns
    assert camera.pixel_scale_arcsec == pytest.approx(pixel_arcsec, rel=1e-3)
    assert read_info(raw.read_bytes(), uri=str(raw), camera=camera)[0].band == band


def test_a_new_camera_takes_a_name_and_is_found_by_its_instrument(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("RAPID_CAMERA_PATH", str(tmp_path))
    make_primary("ATIK 460EX", without_overscan(1.0), IMAGETYP="LIGHT").writeto("raw.fits")
    assert "`rapid camera new" in CliRunner().invoke(app, ["process", "raw.fits"]).stdout
    assert CliRunner().invoke(app, ["camera", "new", "--name", "../up", "raw.fits"]).exit_code != 0
    assert CliRunner().invoke(app, ["camera", "new", "--name", "MyCam", "raw.fits"]).exit_code == 0
    for option in ([], ["--camera", "MyCam.yaml"]):
        assert json.loads(CliRunner().invoke(app, ["process", *option, "raw.fits"]).stdout)["camera"] == "MyCam"


def test_scale_site_and_electrons_stay_right_when_pixel_size_and_gain_setting_change(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    keys = {
        "IMAGETYP": "LIGHT",
        "PIXSCALE": 0.214,
        "OBSGEO-X": 5327396.0,
        "OBSGEO-Y": -1719170.5,
        "OBSGEO-Z": 3051490.8,
    }
    for name, gain in (("first.fits", 0.78), ("other.fits", 0.25)):
        make_primary("Settable", without_overscan(gain), EGAIN=gain, **keys).writeto(name)
    path, _ = write_new_camera([tmp_path / "first.fits"])
    corrected = tmp_path / "corrected.yaml"
    corrected.write_text(path.read_text().replace("pixel_mm: 0.005", "pixel_mm: 0.015"))
    camera = load_camera(str(corrected))
    assert (camera.detectors[0].pixel_mm, camera.pixel_scale_arcsec) == pytest.approx((0.015, 0.214))
    assert (camera.latitude_deg, camera.longitude_deg) == pytest.approx((28.757, -17.885), abs=0.01)
    done = CliRunner().invoke(app, ["process", "--camera", str(corrected), "other.fits"])
    assert json.loads(done.stdout)["metrics"]["sky_level_e"] == pytest.approx(SKY_E, rel=0.01)


@pytest.mark.parametrize("colours", [[[1.0]], [[0.5, 1.0], [1.0, 0.3]]], ids=["mono", "colour"])
def test_a_whole_folder_gives_more_values_than_its_first_file(tmp_path, monkeypatch, colours):
    monkeypatch.chdir(tmp_path)
    rng, gain, full_adu = np.random.default_rng(2), 0.4, 16_383
    response = np.tile(colours, (300 // len(colours),) * 2) * rng.normal(1.0, 0.02, (300, 300))

    def take(name, image_type, light_e, *, size=300, **keys):
        counts = (rng.poisson(light_e * response) + rng.normal(0.0, 3.0, response.shape)) / gain + 500.0
        counts[40:45, 40:45] *= 100 if image_type == "LIGHT" else 1
        pixels = np.rint(np.minimum(counts, full_adu)).astype(np.uint16)[:size, :size]
        date = f"{BEGIN[:-2]}{len(list(tmp_path.iterdir())):02d}"
        make_primary("Folder", pixels, date=date, IMAGETYP=image_type, **keys).writeto(name)

    take("a binned.fits", "LIGHT", 100.0, size=150)
    for n in range(5):
        take(f"bias{n}.fits", "BIAS", 0.0)
        take(f"flat{n}.fits", "FLAT", 4000.0 - 300.0 * n, FILTER="R")
    take("m31.fits", "LIGHT", 100.0, FILTER="Ha 7nm", FOCALLEN=1000.0, FOCTEMP=3.5, FOC_ENC=10_400, SITELAT=48.0)
    done = CliRunner().invoke(app, ["camera", "new", *sorted(path.name for path in tmp_path.iterdir())])
    assert done.stdout.rstrip().endswith("rapid process m31.fits")
    camera = load_camera(str(tmp_path / "Folder.yaml"))
    (amp,) = camera.detectors[0].amps
    assert (amp.gain, amp.read_noise, amp.saturation) == pytest.approx((gain, 3.0, full_adu), rel=0.04)
    assert (camera.latitude_deg, camera.headers.focus.keys, set(camera.filters)) == (
        48.0,
        ("FOC_ENC",),
        {"R", "Ha 7nm"},
    )
