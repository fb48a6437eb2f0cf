"""A mosaic that writes a file for each CCD is inferred from its raws.

The keys of Hyper Suprime-Cam follow tests/data/fitsheader-hsc.yaml of lsst/astro_metadata_translator (BSD).
"""

import json

import numpy as np
import pytest
from astropy.io import fits

from rapid.cli.camera import new
from rapid.definitions.camera.store import load_camera
from tests.support.environment import make_clean_environment
from tests.support.fork_server import run_rapid

PLACES = {50: (0, 0), 51: (1, 0), 52: (2, 0), 58: (0, 1), 59: (1, 1), 60: (2, 1)}
SIDE, PITCH = 128, 140


def describe_subaru(ccd, exposure):
    sign = -1 if ccd == 60 else 1
    x, y = (SIDE / 2 - sign * PITCH * place for place in PLACES[ccd])
    keys = {
        "INSTRUME": "Hyper Suprime-Cam", "DATA-TYP": "OBJECT", "FILTER01": "HSC-i", "DET-ID": ccd,
        "TELESCOP": "Subaru", "DATE-OBS": "2026-11-20", "UT-STR": f"06:1{exposure}:55.908", "EXP-ID": f"HSCA90402{exposure}00",
        "CTYPE1": "RA---TAN", "CTYPE2": "DEC--TAN", "CRPIX1": x, "CRPIX2": y, "CRVAL1": 320.7, "CRVAL2": 0.5,
        "CD1_1": 0.0, "CD1_2": sign * 4.7e-5, "CD2_1": -sign * 4.7e-5, "CD2_2": 0.0,
    }  # fmt: skip
    for amp, (data, overscan) in enumerate((((1, 56), (57, 64)), ((73, 128), (65, 72))), start=1):
        for part, limits in (("EF{}1", data), ("OS{}1", overscan), ("EF{}2", (1, SIDE))):
            keys |= {"T_" + part.format(f"{end}{amp}"): limit for end, limit in zip(("MN", "MX"), limits, strict=True)}
        keys[f"T_GAIN{amp}"] = 3.0 + amp / 10
    return keys


def describe_other(ccd, exposure, **keys):
    return {"INSTRUME": "SixCam", "IMAGETYP": "object", "DATE-OBS": f"2026-11-20T06:1{exposure}:00", **keys} | (
        {} if "CCDNAME" in keys else {"CHIPID": ccd}
    )


def describe_with_sections(ccd, exposure):
    x, y = (PITCH * place for place in PLACES[ccd])
    section = f"[{x + 1}:{x + SIDE},{y + 1}:{y + SIDE}]"
    return describe_other(ccd, exposure, CCDNAME=f"N{ccd}", EXPNUM=700 + exposure, DETSEC=section)


def write_raws(folder, describe):
    for ccd in PLACES:
        for exposure in range(3):
            pixels = np.random.default_rng([ccd, exposure]).normal(1000, 10, (SIDE, SIDE)).astype(np.uint16)
            header = fits.Header(describe(ccd, exposure) | {"EXPTIME": 30.0})
            fits.PrimaryHDU(pixels, header).writeto(folder / f"image{exposure}x{ccd}.fits")


def infer(folder):
    inferred = new.infer_camera([folder], folder / "cameras")
    assert inferred.is_readable, inferred.question
    return load_camera(str(inferred.path)), inferred.path.read_text()


@pytest.mark.parametrize("describe", [describe_subaru, describe_with_sections])
def test_the_ccds_get_the_positions_of_their_headers(tmp_path, monkeypatch, describe):
    monkeypatch.setattr(new, "MAX_HEADERS_READ", 9)
    write_raws(tmp_path, describe)
    camera, text = infer(tmp_path)

    pitch_mm = PITCH * camera.detectors[0].pixel_mm
    places = [(detector.x_mm / pitch_mm + 1, detector.y_mm / pitch_mm + 0.5) for detector in camera.detectors]
    np.testing.assert_allclose(places, list(PLACES.values()), atol=0.01)
    assert "grid" not in text


def test_the_amplifiers_and_turns_of_hyper_suprime_cam_are_read(tmp_path):
    write_raws(tmp_path, describe_subaru)
    camera, _ = infer(tmp_path)

    assert [detector.n_quarter for detector in camera.detectors] == [0, 0, 0, 0, 0, 2]
    assert [amp.gain for amp in camera.by_id[59].amps] == [3.1, 3.2]


def test_the_early_raws_of_hyper_suprime_cam_name_only_the_telescope(tmp_path):
    write_raws(tmp_path, lambda *place: describe_subaru(*place) | {"INSTRUME": None})
    camera, text = infer(tmp_path)

    assert (len(camera.detectors), camera.detectors[0].pixel_mm, camera.elevation_m) == (len(PLACES), 0.015, 4139)
    assert "image_type" not in text


def test_without_positions_the_ccds_are_put_on_a_grid(tmp_path):
    write_raws(tmp_path, describe_other)
    camera, text = infer(tmp_path)

    assert len({(detector.x_mm, detector.y_mm) for detector in camera.detectors}) == len(PLACES)
    assert "the headers give none, so they are placed on a grid" in text


def test_a_single_file_of_a_mosaic_gets_a_warning(tmp_path):
    write_raws(tmp_path, describe_subaru)
    _, guesses = new.write_new_camera([tmp_path / "image0x50.fits"], tmp_path)
    assert any("one CCD of a mosaic" in line for line in guesses)


def test_arms_with_different_filters_are_no_mosaic(tmp_path):
    write_raws(tmp_path, lambda ccd, exposure: describe_other(ccd, exposure, FILTER=f"F{ccd}"))
    assert len(infer(tmp_path)[0].detectors) == 1


@pytest.mark.slow("processes eighteen raws")
@pytest.mark.parametrize("describe", [describe_subaru, describe_other, describe_with_sections])
def test_the_files_of_an_exposure_get_one_verdict(tmp_path, describe):
    write_raws(tmp_path, describe)
    result = run_rapid("judge", ".", "--json", "--workers", "1", cwd=tmp_path, env=make_clean_environment())
    assert [bool(row["verdict"]) for row in json.loads(result.stdout)] == [True] * 3, result.stderr
