"""One definition reads raws of any binning and window, and calibs are matched to the mode."""

import re

import numpy as np
import pytest
from astropy.io import fits

from rapid.cli.camera.new import infer_camera
from rapid.definitions.camera.readout_modes import camera_in_mode
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.calib_keys import calib_key
from rapid.definitions.exposure.reader import read_info
from rapid.errors import UnlikeCameraError
from rapid.worker.run import PipelineRunner, RawInput
from tests.support.small_cameras import FWHM_PX, make_sky

HEADER = {"INSTRUME": "Modes", "IMAGETYP": "LIGHT", "EXPTIME": 30.0, "FILTER": "R", "DATE-OBS": "2026-11-21T03:00:00"}
HEADER |= {"XPIXSZ": 9.0, "FOCALLEN": 2000.0, "EGAIN": 1.0, "GAIN": 100, "OFFSET": 50, "SET-TEMP": -20.0}
HEADER |= {"XBINNING": 1, "YBINNING": 1, "XORGSUBF": 0, "YORGSUBF": 0}
BINNING_KEYS = {"XBINNING": 2, "YBINNING": 2, "XPIXSZ": 18.0}
SKY = make_sky((400, 600), fwhm_px=2 * FWHM_PX, n_stars=40)
SKY_BINNED = SKY.reshape(200, 2, 300, 2).sum(axis=(1, 3))


def make_wcs(pixel_arcsec):
    return {"CTYPE1": "RA---TAN", "CTYPE2": "DEC--TAN", "CD1_1": -pixel_arcsec / 3600, "CD2_2": pixel_arcsec / 3600}


def write_raw(path, electrons, *, overscan=None, **keys):
    """Write a raw; ``overscan`` is the side of 32 unbinned columns without light."""
    if overscan:
        n, (height, width) = 32 // keys.get("XBINNING", 1), electrons.shape
        blank = np.random.default_rng(1).normal(0, 3, (height, n))
        electrons = 1000 + np.hstack([blank, electrons] if overscan == "left" else [electrons, blank])
        data, bias = ((n + 1, n + width), (1, n)) if overscan == "left" else ((1, width), (width + 1, width + n))
        keys |= {"DATASEC": f"[{data[0]}:{data[1]},1:{height}]", "BIASSEC": f"[{bias[0]}:{bias[1]},1:{height}]"}
    fits.PrimaryHDU(np.rint(electrons).astype(np.uint16), fits.Header(HEADER | keys)).writeto(path)
    return path


@pytest.mark.parametrize("overscan", [None, "right", "left"])
def test_binned_and_windowed_frames_have_the_seeing_and_sky_of_full_frames(tmp_path, overscan):
    full_frame = write_raw(tmp_path / "whole.fits", SKY, overscan=overscan)
    camera, runner = infer_camera([full_frame], tmp_path / "cameras").camera, PipelineRunner()
    binned = write_raw(tmp_path / "binned.fits", SKY_BINNED, overscan=overscan, **BINNING_KEYS)
    window = write_raw(tmp_path / "window.fits", SKY[100:, 200:], overscan=overscan, XORGSUBF=200, YORGSUBF=100)
    runs = [runner.run(RawInput(str(path), path.read_bytes()), camera=camera) for path in (full_frame, binned, window)]
    assert [(run.frame.detector.height, run.frame.detector.width) for run in runs] == [
        (400, 600),
        (200, 300),
        (300, 400),
    ]
    fwhm_arcsec = 2 * FWHM_PX * camera.pixel_scale_arcsec
    assert [run.result.metrics["psf_fwhm_arcsec"] for run in runs] == pytest.approx([fwhm_arcsec] * 3, rel=0.06)
    assert [run.result.metrics["sky_level_e"] for run in runs] == pytest.approx([400, 1600, 400], rel=0.02)
    assert (runs[2].frame.detector.x_mm, runs[2].frame.detector.y_mm) == pytest.approx((0.9, 0.45))


@pytest.mark.parametrize(
    ("before", "after", "mode", "ratio"),
    [
        pytest.param({}, {"FOCALLEN": 1000.0}, "focal1000mm", 2.0, id="half the focal length"),
        pytest.param({}, {"FOCALLEN": 1600.0}, "focal1600mm", 1.25, id="a reducer"),
        pytest.param({}, {"FOCALLEN": 1987.3}, "", 1.0, id="a measured focal length"),
        pytest.param({}, {"FOCALLEN": 0.0}, "", 1.0, id="none"),
        pytest.param({"FOCALLEN": 0.0, "SECPIX": 0.9}, {"SECPIX": 1.8}, "scale1.8", 2.0, id="another pixel scale"),
        pytest.param({"FOCALLEN": 1856.383}, {"XPIXSZ": 4.5}, "scale0.5", 0.5, id="another sensor of the same name"),
        pytest.param({"FOCALLEN": 0.0} | make_wcs(0.9), make_wcs(1.8), "scale1.8", 2.0, id="only the WCS tells"),
    ],
)
def test_another_telescope_has_its_own_pixel_scale_and_the_same_bias(tmp_path, before, after, mode, ratio):
    camera = infer_camera([write_raw(tmp_path / "first.fits", SKY, **before)], tmp_path / "cameras").camera
    path = write_raw(tmp_path / "second.fits", SKY, **before | after)
    info = read_info(path.read_bytes(), uri=str(path), camera=camera)[0]
    assert (info.readout_mode, calib_key("bias", info)) == (mode, "")
    assert camera_in_mode(camera, mode).pixel_scale_arcsec == pytest.approx(ratio * camera.pixel_scale_arcsec, rel=1e-4)


@pytest.mark.parametrize(("plate_scale", "mode"), [("103.1324", "focal1000mm"), ("129", "")], ids=["inferred", "typed"])
def test_a_definition_without_optics_notices_another_telescope_unless_its_scale_was_typed(tmp_path, plate_scale, mode):
    inferred = infer_camera([write_raw(tmp_path / "first.fits", SKY)], tmp_path / "cameras")
    text, n_removed = re.subn(r", optics: \{.*?\}", "", inferred.path.read_text())
    assert (n_removed, text.count("103.1324")) == (1, 1)
    (definition := tmp_path / inferred.path.name).write_text(text.replace("103.1324", plate_scale))
    path = write_raw(tmp_path / "second.fits", SKY, FOCALLEN=1000.0)
    assert read_info(path.read_bytes(), uri=str(path), camera=load_camera(str(definition)))[0].readout_mode == mode


def test_rectangular_binning_is_refused_with_the_reason(tmp_path):
    camera = infer_camera([write_raw(tmp_path / "whole.fits", SKY)], tmp_path / "cameras").camera
    path = write_raw(tmp_path / "rows.fits", SKY[::2], YBINNING=2)
    with pytest.raises(UnlikeCameraError, match="600 x 200 pixels"):
        PipelineRunner().run(RawInput(str(path), path.read_bytes()), camera=camera)


@pytest.mark.parametrize(
    ("keys", "bias", "dark", "flat"),
    [
        ({"CCD-TEMP": -19.2}, "", "", "R"),
        ({"GAIN": 200}, "[gain200]", "[gain200]", "R"),
        ({"OFFSET": 10}, "[offset10]", "[offset10]", "R"),
        ({"SET-TEMP": -10.0}, "", "[-10C]", "R"),
        ({"CCD-TEMP": 4.1}, "", "[5C]", "R"),
        ({"XORGSUBF": 8}, "[at8x0]", "[at8x0]", "R [at8x0]"),
    ],
)
def test_each_kind_of_calib_depends_on_its_part_of_the_mode(tmp_path, keys, bias, dark, flat):
    camera = infer_camera([write_raw(tmp_path / "whole.fits", SKY)], tmp_path / "cameras").camera
    path = write_raw(tmp_path / "other.fits", SKY, **keys)
    info = read_info(path.read_bytes(), uri=str(path), camera=camera)[0]
    assert [calib_key(kind, info) for kind in ("bias", "dark", "flat")] == [bias, dark, flat]
