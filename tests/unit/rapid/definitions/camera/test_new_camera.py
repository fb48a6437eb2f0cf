"""A new camera is inferred from its raws, and values that they lack are marked as guesses."""

import numpy as np
import pytest
from astropy.io import fits

from rapid.cli.camera.new import write_new_camera
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.reader import read_info
from rapid.errors import NotFitsError, RefusedError, WrongCameraError

HEADER = {
    "INSTRUME": "ZWO ASI1600MM", "SWCREATE": "N.I.N.A. 3.1", "IMAGETYP": "LIGHT", "DATE-OBS": "2026-11-20T22:15:03", "XPIXSZ": 3.8,
    "FOCALLEN": 1000.0, "APTDIA": 200.0, "SITELAT": "48 12 00", "SITELONG": 11.5, "SITEELEV": 500.0, "EGAIN": 0.5, "READNOIS": 1.7,
    "EXPTIME": 30.0,
}  # fmt: skip


@pytest.fixture
def write_raw(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def write(name, **header):
        hdu = fits.PrimaryHDU(np.zeros((60, 80), np.uint16), fits.Header(list(header.items())))
        hdu.writeto(tmp_path / name)
        return tmp_path / name

    return write


def test_a_complete_header_leaves_only_the_saturation_level_to_guess(write_raw):
    raws = [write_raw("M31_1.fits", **HEADER, FILTER="r"), write_raw("M31_2.fits", **HEADER, FILTER="g")]
    path, questions = write_new_camera(raws)
    camera = load_camera(str(path.resolve()))
    assert [question.split(":")[0] for question in questions] == ["parity", "saturation_e"]
    assert (camera.name, camera.filters, camera.f_ratio, camera.latitude_deg) == ("ZWOASI1600MM", ("g", "r"), 5.0, 48.2)
    assert camera.pixel_scale_arcsec == pytest.approx(0.7838, abs=1e-4)
    assert (camera.detectors[0].width, camera.detectors[0].amps[0].gain) == (80, 0.5)
    info, _ = read_info(raws[0].read_bytes(), uri=str(raws[0]), camera=camera)
    assert info.exposure_id == 2026112039663, "seconds since noon at 11.5 degrees east"


def test_an_unknown_key_for_the_type_or_the_filter_is_marked_as_a_guess(write_raw):
    keys = {**HEADER, "INSTRUME": "WFC", "WFFBAND": "r"}
    del keys["IMAGETYP"]
    path, questions = write_new_camera([write_raw("a.fits", **keys), write_raw("b.fits", **keys)])
    assert [question.split(":")[0] for question in questions] == [
        "# image_type",
        "physical_filter",
        "parity",
        "saturation_e",
    ]
    info, _ = read_info((path.parent / "a.fits").read_bytes(), uri="a.fits", camera=load_camera(str(path.resolve())))
    assert info.physical_filter == "r"


def test_the_overscan_follows_from_the_section_and_the_rest_is_guessed(write_raw):
    path, questions = write_new_camera([write_raw("a.fits", INSTRUME="STE3 CCD", TRIMSEC="[ 9: 72, 1: 60]")])
    amp = load_camera(str(path.resolve())).detectors[0].amps[0]
    assert (amp.data.x0, amp.data.width, amp.serial_overscan.width) == (8, 64, 8)
    assert {"pixel_mm", "pixel_arcsec", "gain"} <= {question.split(":")[0] for question in questions}


@pytest.mark.parametrize(
    ("sky", "parity"),
    [
        ({"CTYPE1": "RA---TAN", "CD1_1": -2e-4, "CD1_2": 0.0, "CD2_1": 0.0, "CD2_2": 2e-4}, -1),
        ({"CTYPE1": "RA---TPV", "CD1_1": 0.0, "CD1_2": 7e-5, "CD2_1": -7e-5, "CD2_2": 0.0}, 1),
        ({"CTYPE1": "DEC--TAN", "CD1_1": 2e-4, "CD1_2": 0.0, "CD2_1": 0.0, "CD2_2": 2e-4}, -1),
        ({"CTYPE1": "RA---TAN", "CDELT1": -2e-4, "CDELT2": 2e-4, "CROTA2": 30.0}, -1),
        (
            {
                "CTYPE1": "RA---TAN",
                "CDELT1": 2e-4,
                "CDELT2": 2e-4,
                "PC1_1": 0.0,
                "PC1_2": 1.0,
                "PC2_1": 1.0,
                "PC2_2": 0.0,
            },
            -1,
        ),
    ],
    ids=["north up, east left", "turned by 90 deg", "axes swapped", "rotation", "matrix and steps"],
)
def test_the_wcs_gives_the_parity(write_raw, sky, parity):
    path, questions = write_new_camera([write_raw("a.fits", **HEADER, **sky)])
    assert load_camera(str(path.resolve())).parity == parity
    assert not [question for question in questions if question.startswith("parity")]


def test_eso_headers_give_the_amp_and_the_site(write_raw):
    keys = {"DET OUT1 PRSCX": 8, "DET OUT1 OVSCX": 12, "DET OUT1 CONAD": 1.2, "DET OUT1 RON": 9.8, "TEL GEOLON": -70.7}
    path, questions = write_new_camera(
        [write_raw("a.fits", INSTRUME="EFOSC", **{f"HIERARCH ESO {key}": value for key, value in keys.items()})]
    )
    camera = load_camera(str(path.resolve()))
    amp = camera.detectors[0].amps[0]
    assert (amp.data.x0, amp.data.width, amp.serial_overscan.width, amp.gain, amp.read_noise) == (8, 60, 12, 1.2, 9.8)
    assert camera.longitude_deg == -70.7
    assert not {"gain", "read_noise", "longitude_deg"} & {question.split(":")[0] for question in questions}


def test_a_definition_is_not_overwritten_and_cameras_are_not_mixed(write_raw, tmp_path):
    raw, other = write_raw("a.fits", INSTRUME="One"), write_raw("b.fits", INSTRUME="Two")
    write_new_camera([raw])
    with pytest.raises(RefusedError, match=r"One\.yaml already exists"):
        write_new_camera([raw])
    with pytest.raises(WrongCameraError, match="One, Two"):
        write_new_camera([raw, other])
    (tmp_path / "c.fits").write_text("no raw")
    with pytest.raises(NotFitsError, match=r"c\.fits: not FITS"):
        write_new_camera([tmp_path / "c.fits"])
