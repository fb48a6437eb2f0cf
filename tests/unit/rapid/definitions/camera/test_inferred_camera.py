"""The camera of a folder is inferred from the headers of its raws."""

import math

import erfa
import numpy as np
import pytest
from astropy.coordinates import Angle
from astropy.io import fits
from astropy.time import Time

from rapid.cli.camera.new import infer_camera
from rapid.cli.up.camera import find_folder_camera
from rapid.definitions.camera.store import load_camera, load_guesses
from rapid.errors import ConfigurationError, NotFoundError
from tests.support.raws import make_raw, raw_name

HEADER = {"INSTRUME": "Small", "IMAGETYP": "LIGHT", "EXPTIME": 10.0, "DATE-OBS": "2025-06-02T03:08:23", "RA": 240.55}
HEADER |= {"DEC": 28.17, "SITELAT": 32.78, "SITELONG": -105.82, "XPIXSZ": 9.0, "FOCALLEN": 2000.0}
WCS_KEYS = {"CTYPE1": "RA---TAN", "CD1_1": -1.4 / 3600, "CD2_2": 1.4 / 3600}
NO_OPTICS = {"FOCALLEN": None}
LOIS_KEYS = NO_OPTICS | {"LOISVERS": "5.0", "PIXSCAL": 0.327, "CCDSUM": "3 3"}


def write_raw(path, dtype=np.uint16, **keys):
    path.parent.mkdir(parents=True, exist_ok=True)
    header = {key: value for key, value in (HEADER | keys).items() if value is not None}
    fits.PrimaryHDU(np.full((40, 60), 500, dtype), fits.Header(header)).writeto(path)


@pytest.mark.parametrize(
    "site",
    [
        pytest.param({}, id="east is positive"),
        pytest.param({"SITELONG": 105.82}, id="west is positive"),
        pytest.param({"SITELAT": math.radians(32.78), "SITELONG": math.radians(-105.82)}, id="radians"),
    ],
)
def test_the_sky_settles_the_site(tmp_path, site):
    write_raw(tmp_path / "night/a.fits", **site)
    inferred = infer_camera([tmp_path / "night"], tmp_path / "cameras")
    assert (inferred.camera.latitude_deg, inferred.camera.longitude_deg) == pytest.approx((32.78, -105.82))
    assert inferred.question is None


@pytest.mark.parametrize(
    ("keys", "pixel_arcsec", "is_asked"),
    [
        pytest.param({}, 0.928, False, id="focal length"),
        pytest.param({"FOCALLEN": None, "IM_SCALE": 5.21}, 5.21, False, id="a key of its own"),
        pytest.param(WCS_KEYS | {"SECPIX": 1.4}, 1.4, False, id="a reducer that the focal length ignores"),
        pytest.param(WCS_KEYS, 1.4, True, id="one against one"),
        pytest.param({"FOCALLEN": None, "PLTSCALE": 67.2}, 0.6048, False, id="plate scale"),
        pytest.param({"FOCALLEN": None, "FOCRATIO": 8.0, "APTDIA": 250.0}, 0.928, False, id="focal ratio and aperture"),
        pytest.param({"XPIXSZ": None}, 1.0, True, id="a focal length without a pixel size"),
        pytest.param({"SECPIX": 0.5}, 1.0, True, id="a conflict that nothing decides"),
        pytest.param({"SECPIX": 0.464, "XBINNING": 2}, 0.928, False, id="a key for unbinned pixels"),
        pytest.param({"XPIXSZ": None, "PIXSIZE": 9.0, "BINX": 3}, 2.785, False, id="the size of an unbinned pixel"),
        pytest.param(LOIS_KEYS, 0.981, False, id="the unbinned scale of LOIS"),
        pytest.param({"FOCALLEN": None, "SECPIX": 0.39, "SECPIXX": 1.17}, 1.17, False, id="the binned one of two keys"),
        pytest.param(NO_OPTICS | {"CTYPE1": "RA---TAN", "CD1_2": 1e-4, "CD2_1": -1e-4}, 0.36, False, id="no diagonal"),
        pytest.param(NO_OPTICS | {"CUNIT1": "arcsec", "CDELT1": 0.2, "CDELT2": 0.2}, 0.2, False, id="a WCS in arcsec"),
        pytest.param(NO_OPTICS | {"CTYPE1": "LINEAR", "CDELT1": 0.015, "CDELT2": 0.015}, 1.0, True, id="a WCS in mm"),
        pytest.param({"FOCALLEN": None}, 1.0, True, id="unknown"),
    ],
)
def test_the_forms_of_the_pixel_scale_are_compared(tmp_path, keys, pixel_arcsec, is_asked):
    write_raw(tmp_path / "night/a.fits", **keys)
    inferred = infer_camera([tmp_path / "night"], tmp_path / "cameras")
    assert inferred.camera.pixel_scale_arcsec == pytest.approx(pixel_arcsec, rel=1e-3)
    assert (inferred.question or "").startswith("What is the pixel scale") is is_asked


@pytest.mark.parametrize("answer", ["pixel_arcsec: 0.7", "pixel_arcsec: null\nplate_scale_arcsec_per_mm: 77.778"])
def test_an_unknown_pixel_scale_stays_unknown_until_the_user_gives_it(tmp_path, answer):
    write_raw(tmp_path / "night/a.fits", FOCALLEN=None)
    inferred = infer_camera([tmp_path / "night"], tmp_path / "cameras")
    assert not inferred.camera.has_pixel_scale
    assert "sizes in pixels" in inferred.question
    (tmp_path / "Edited.yaml").write_text(inferred.path.read_text().replace("pixel_arcsec: null", answer))
    edited = load_camera(str(tmp_path / "Edited.yaml"))
    assert (edited.has_pixel_scale, round(edited.pixel_scale_arcsec, 3)) == (True, 0.7)


def write_without_site(folder, declinations_deg, key):
    """Write exposures of Sutherland (32.38 S, 20.81 E) at an hour angle of -1 h, with the airmass and ST or HA."""
    for hour, dec_deg in enumerate(declinations_deg):
        begin = Time(f"2013-07-13T0{hour}:30:00")
        sidereal_deg = math.degrees(erfa.gmst82(begin.jd1, begin.jd2)) + 20.81
        ra_deg = (sidereal_deg + 15.0) % 360.0
        zenith_distance = erfa.seps(*np.radians([sidereal_deg, -32.38, ra_deg, dec_deg]))
        clock = "1:00:00 E" if key == "HA" else Angle(sidereal_deg % 360.0, "deg").to_string("hour", sep=":")
        keys = {
            "DATE-OBS": begin.isot,
            "RA": ra_deg,
            "DEC": dec_deg,
            "AIRMASS": 1 / math.cos(zenith_distance),
            key: clock,
        }
        write_raw(folder / f"{hour}.fits", SITELAT=None, SITELONG=None, **keys)


@pytest.mark.parametrize("key", ["ST", "HA"])
def test_the_site_is_derived_from_several_pointings(tmp_path, key):
    write_without_site(tmp_path / "night", [0.5, -70.0], key)
    camera = infer_camera([tmp_path / "night"], tmp_path / "cameras").camera
    assert (camera.latitude_deg, camera.longitude_deg) == pytest.approx((-32.38, 20.81), abs=0.4)


def test_a_pointing_that_fits_two_latitudes_gives_only_the_change_of_the_night(tmp_path):
    write_without_site(tmp_path / "night", [0.5], "ST")
    camera = infer_camera([tmp_path / "night"], tmp_path / "cameras").camera
    assert (camera.latitude_deg, camera.longitude_deg, camera.night_turns_utc_h) == (0.0, 0.0, 10.6)


def test_other_cameras_copies_and_broken_files_do_not_matter(tmp_path):
    write_raw(tmp_path / "night/a_guider.fits", INSTRUME="Guide")
    write_raw(tmp_path / "night/light/1.fits")
    for number in range(2):
        write_raw(tmp_path / f"night/process/pp_{number}.fits", np.float32, CALSTAT="BDF", FOCALLEN=500.0)
    (tmp_path / "night/broken.fits").write_text("no FITS")
    camera = infer_camera([tmp_path / "night"], tmp_path / "cameras").camera
    assert (camera.name, round(camera.pixel_scale_arcsec, 2)) == ("Small", 0.93)


def test_neither_a_busy_guide_camera_nor_a_recycle_bin_decides_the_camera(tmp_path):
    write_raw(tmp_path / "night/light.fits", EXPTIME=300.0)
    for number in range(5):
        write_raw(tmp_path / f"night/guide_{number}.fits", INSTRUME="Guide", EXPTIME=2.0)
        write_raw(tmp_path / f"night/#recycle/{number}.fits", INSTRUME="Sold", EXPTIME=300.0)
    assert infer_camera([tmp_path / "night"], tmp_path / "cameras").camera.name == "Small"


def test_the_next_start_keeps_the_edits_of_the_user(tmp_path, capsys):
    write_raw(tmp_path / "night/a.fits")
    path = tmp_path / "data/cameras/Small.yaml"
    assert find_folder_camera(tmp_path / "night", tmp_path / "data") == str(path)
    assert "f_ratio" in capsys.readouterr().out
    (guess,) = (guess for guess in load_guesses(str(path))[1] if guess.key == "f_ratio")
    lines = path.read_text().splitlines()
    lines[guess.line - 1] = "f_ratio: 8"
    path.write_text("\n".join(lines))
    assert find_folder_camera(tmp_path / "night", tmp_path / "data") == str(path)
    assert "f_ratio" not in capsys.readouterr().out


def test_a_packaged_camera_needs_no_file(tmp_path):
    (tmp_path / raw_name(1, "R22_S11")).write_bytes(make_raw(1, "R22", "S11"))
    inferred = infer_camera([tmp_path], tmp_path / "cameras")
    assert (inferred.camera.name, inferred.path) == ("LSSTCam", None)


def test_raws_without_a_date_have_a_camera_but_an_empty_folder_has_none(tmp_path):
    with pytest.raises(NotFoundError):
        infer_camera([tmp_path], tmp_path / "cameras")
    write_raw(tmp_path / "night/a.fits", **{"DATE-OBS": None})
    assert load_camera(find_folder_camera(tmp_path / "night", tmp_path / "data")).name == "Small"


def test_a_folder_with_only_unsupported_images_is_refused_with_the_cause(tmp_path):
    for number in range(3):
        (tmp_path / f"IMG_{number}.CR2").touch()
    with pytest.raises(ConfigurationError, match=r"3 images, but no raw: files that end in \.cr2 are not read"):
        find_folder_camera(tmp_path, tmp_path / "data")
