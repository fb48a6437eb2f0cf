"""The files of a folder are grouped by camera and telescope."""

import numpy as np
import pytest
from astropy.io import fits

from rapid.cli.camera.new import find_raws, infer_camera
from rapid.cli.judge.cameras import sort_by_camera
from rapid.cli.judge.notes import describe_missing_metadata
from rapid.outside.arrival.decide import FileKind
from rapid.outside.arrival.inspect_file import inspect_file
from rapid.outside.arrival.link_folders import update_links

HEADER = {"INSTRUME": "Kite 16", "IMAGETYP": "Light Frame", "EXPTIME": 60.0, "XPIXSZ": 9.0, "YPIXSZ": 9.0}
SOLVED_ARCSEC = 206.265 * 9.0 / 4000.0
SOLVED = {"FOCALLEN": 4000.0, "CTYPE1": "RA---TAN", "CDELT1": -SOLVED_ARCSEC / 3600, "CDELT2": SOLVED_ARCSEC / 3600}


@pytest.mark.parametrize(("nominal_mm", "n_cameras"), [(4500.0, 1), (6300.0, 2)])
def test_an_unsolved_file_with_a_nominal_focal_length_joins_the_solved_ones(
    tmp_path, monkeypatch, nominal_mm, n_cameras
):
    monkeypatch.setenv("RAPID_CAMERA_PATH", "")  # The inferred cameras are registered in this variable.
    pixels = np.random.default_rng(1).poisson(1000, (64, 64)).astype(np.uint16)
    for minute, cards in enumerate(({"FOCALLEN": nominal_mm}, SOLVED)):
        header = fits.Header(HEADER | cards | {"DATE-OBS": f"2026-11-20T22:0{minute}:00"})
        fits.writeto(tmp_path / f"{minute}.fits", pixels, header)
    cameras, problems = sort_by_camera(sorted(tmp_path.glob("*.fits")), tmp_path / "cameras", camera=None)
    assert (len(cameras), problems) == (n_cameras, [])
    assert cameras[-1].camera.pixel_scale_arcsec == pytest.approx(SOLVED_ARCSEC, rel=1e-3)


def write_series(folder, *cards_of_files):
    for minute, cards in enumerate(cards_of_files):
        header = fits.Header(HEADER | {"FOCALLEN": 800.0, "DATE-OBS": f"2026-11-20T22:0{minute}:00"} | cards)
        pixels = np.random.default_rng(minute).poisson(1000, (64, 64)).astype(np.uint16)
        fits.writeto(folder / f"{minute}.fits", pixels, header)
    return sorted(folder.glob("*.fits"))


@pytest.mark.parametrize(
    ("cards", "difference"),
    [
        ({"TELESCOP": "West", "CAMERAID": "A"}, "TELESCOP is"),
        ({"TELESCOP": "East", "CAMERAID": "B"}, "CAMERAID is"),
        ({"TELESCOP": "EAST"}, None),
        ({}, None),
    ],
)
def test_judge_and_the_live_system_tell_the_same_rigs_apart(tmp_path, monkeypatch, cards, difference):
    monkeypatch.setenv("RAPID_CAMERA_PATH", "")
    other, newest = write_series(tmp_path, cards, {"TELESCOP": "East", "CAMERAID": "A"})
    camera = infer_camera([tmp_path], tmp_path / "live").camera
    problems = [inspect_file(str(path), kind=FileKind.RAW, camera=camera).problem for path in (other, newest)]
    cameras, _ = sort_by_camera([other, newest], tmp_path / "cameras", camera=None)
    notes = [note for note in describe_missing_metadata(cameras) if "judged apart" in note]
    assert problems[1] is None
    if difference:
        assert (len(cameras), difference in problems[0].message, difference in notes[0]) == (2, True, True)
    else:
        assert (len(cameras), problems[0], notes) == (1, None, [])


def test_links_are_not_read_in_place_of_their_raws(tmp_path):
    (lights := tmp_path / "night" / "lights").mkdir(parents=True)
    (elsewhere,), raws = write_series(tmp_path, {}), write_series(lights, {}, {})
    update_links([str(raws[1]), str(elsewhere)], keepers := lights.with_name("keepers"))
    (latest := lights.with_name("latest.fits")).symlink_to(raws[0])
    assert find_raws([lights.parent]) == find_raws([latest, *keepers.glob("1.fits"), *raws]) == raws
    assert find_raws([keepers]) == [keepers / "0.fits", keepers / "1.fits"]
