"""The files of a folder are grouped by camera and telescope."""

import numpy as np
import pytest
from astropy.io import fits

from rapid.cli.judge_cameras import sort_by_camera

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
