"""Masters that Siril and ccdproc have written give the true sky. PixInsight is not free, so its files are imitated."""

import os
import shutil
import subprocess
import warnings

import ccdproc
import numpy as np
import pytest
from astropy import units
from astropy.io import fits

from tests.support.definitions.xisf_files import make_keyword, make_xisf
from tests.support.head.small_night import SHAPE, SmallNight, assert_calibrated

SIRIL_SCRIPT = """requires 1.0.0
cd BIAS
convert bias -out=../work
cd ../DARK
convert dark -out=../work
cd ../FLAT
convert flat -out=../work
cd ../work
stack bias rej 3 3 -nonorm
stack dark rej 3 3 -nonorm
{calibrate} flat -bias=bias_stacked
stack pp_flat rej 3 3 -norm=mul
"""


def take_calibrations(folder, **options) -> dict[str, list]:
    """Write biases, darks and flats, each into a folder that is named after its type."""
    folder.mkdir()
    nights = {kind: SmallNight(folder / kind, **options) for kind in ("BIAS", "DARK", "FLAT")}
    return {"bias": nights["BIAS"].biases(), "dark": nights["DARK"].darks(), "flat": nights["FLAT"].flats()}


@pytest.mark.skipif(not shutil.which("siril-cli"), reason="needs Siril")
@pytest.mark.parametrize("kinds", [("bias", "dark", "flat"), ("dark", "flat")])
def test_masters_of_siril(tmp_path, small_night, judge, kinds):
    take_calibrations(folder := tmp_path / "siril")
    environment = os.environ | {"HOME": str(folder)}

    def run_siril(*arguments):
        command = ["siril-cli", *arguments]
        return subprocess.run(command, env=environment, check=True, capture_output=True, text=True, timeout=120).stdout

    is_old = " 1.0." in run_siril("--version")
    (folder / "masters.ssf").write_text(SIRIL_SCRIPT.format(calibrate="preprocess" if is_old else "calibrate"))
    run_siril("-d", str(folder), "-s", str(folder / "masters.ssf"))
    for kind in kinds:
        shutil.copy(next(folder.glob(f"work/*{kind}_stacked.fit")), small_night.folder)
    small_night.light()
    small_night.light("shorter", 5, 40.0)
    judged = judge()
    assert judged.exposures["light"].calibs == kinds
    assert {exposure.verdict.judgement for name, exposure in judged.exposures.items() if "stacked" in name} == {"good"}
    assert_calibrated(judged.calibrate("light").image)
    if "bias" in kinds:
        assert_calibrated(judged.calibrate("shorter").image)
    else:
        assert judged.reasons("shorter", "dark") == ["exposure_time"]


@pytest.mark.parametrize("overscan_px", [0, 32], ids=["as the raws", "trimmed"])
def test_masters_of_ccdproc(tmp_path, judge, overscan_px):
    def read(path):
        ccd = ccdproc.CCDData.read(path, unit="adu")
        if overscan_px:
            ccd = ccdproc.subtract_overscan(ccd, overscan=ccd[:, SHAPE[1] :], median=True)
            ccd = ccdproc.gain_correct(ccdproc.trim_image(ccd[:, : SHAPE[1]]), 1.0 * units.electron / units.adu)
        return ccd

    paths = take_calibrations(tmp_path / "ccdproc", overscan_px=overscan_px)
    night = SmallNight(tmp_path / "raws", overscan_px=overscan_px)
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")  # astropy's, on dates without a WCS
        masters = {"bias": ccdproc.combine([read(path) for path in paths["bias"]])}
        for kind, scale in (("dark", None), ("flat", lambda pixels: 1 / np.ma.median(pixels))):
            inputs = [ccdproc.subtract_bias(read(path), masters["bias"]) for path in paths[kind]]
            masters[kind] = ccdproc.combine(inputs, scale=scale)
        for kind, master in masters.items():
            master.write(night.folder / f"combined_{kind}.fits")
    night.light(time_s=60.0)
    judged = judge()
    assert (judged.exposures["light"].calibs, judged.notes) == (("bias", "dark", "flat"), [])
    assert_calibrated(judged.calibrate("light").image)


def test_masters_with_few_keywords_and_no_date(tmp_path, small_night, judge):
    paths = take_calibrations(tmp_path / "pixinsight")
    means = {kind: np.mean([fits.getdata(path) for path in paths[kind]], axis=0) for kind in paths}
    for kind, time_s, counts in (
        ("Bias", 0.0, means["bias"]),
        ("Dark", 120.0, (means["dark"] - means["bias"]).clip(0)),
        ("Flat", 2.0, means["flat"] - means["bias"]),
    ):
        header = fits.Header({"INSTRUME": "Small", "IMAGETYP": f"Master {kind}", "EXPTIME": time_s, "FILTER": "L"})
        fits.writeto(small_night.folder / f"master{kind}_BIN-1.fits", (counts / 65535).astype(np.float32), header)
    small_night.light()
    assert_calibrated(judge().calibrate("light").image)


def test_masters_in_xisf_without_the_name_of_the_camera(tmp_path, small_night, judge):
    paths = take_calibrations(tmp_path / "pixinsight")
    means = {kind: np.mean([fits.getdata(path) for path in paths[kind]], axis=0) / 65535 for kind in paths}
    history = '<FITSKeyword name="HISTORY" value="" comment="ImageIntegration.numberOfImages: 3"/>'
    for index, (pixels, time_s, children, attributes) in enumerate(
        (
            (means["bias"], 0.0, make_keyword("IMAGETYP", "'BIAS'") + history, {}),
            (means["dark"] - means["bias"] + 0.002, 120.0, "", {"imageType": "MasterDark", "offset": "0.002"}),
            (means["flat"] - means["bias"], 2.0, make_keyword("IMAGETYP", "'FLAT'"), {"imageType": "MasterFlat"}),
        )
    ):
        keywords = children + make_keyword("EXPTIME", time_s) + make_keyword("FILTER", "'L'")
        layout = {"geometry": f"{SHAPE[1]}:{SHAPE[0]}:1", "sampleFormat": "Float32", "bounds": "0:1"}
        content = make_xisf(pixels.astype("<f4").tobytes(), keywords, **layout, **attributes)
        (small_night.folder / f"integration{index}.xisf").write_bytes(content)
    small_night.light()
    judged = judge()
    assert judged.exposures["light"].calibs == ("bias", "dark", "flat")
    assert_calibrated(judged.calibrate("light").image)


@pytest.mark.parametrize("added_adu", [100, 0], ids=["added", "only inherited"])
def test_the_pedestal_of_a_master_is_subtracted(tmp_path, small_night, judge, added_adu):
    paths = take_calibrations(tmp_path / "maxim")
    means = {kind: np.mean([fits.getdata(path) for path in paths[kind]], axis=0) for kind in paths}
    header = fits.getheader(paths["dark"][0])
    header.update(CALSTAT="BM", PEDESTAL=-100)
    dark = means["dark"] - means["bias"] + added_adu
    fits.writeto(small_night.folder / "master_dark.fits", dark.astype(np.float32), header)
    small_night.biases()
    small_night.flats()
    small_night.light()
    assert_calibrated(judge().calibrate("light").image)
