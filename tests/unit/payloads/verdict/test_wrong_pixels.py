"""Each CCD must show its own part of the sky, now."""

import json

import numpy as np
import pytest
from astropy.io import fits
from scipy import ndimage

from tests.support.ccd_faults import CAMERA_CAUSES, CHANGES, Field, write_night
from tests.support.environment import make_clean_environment
from tests.support.fork_server import run_rapid
from tests.support.verdict.lsstcam_rows import SCIENCE, judge_after, make_rows

UNMATCHED = {"n_astrometry_stars": 0, "transparency": None} | dict.fromkeys(
    ("pointing_offset_ra_arcsec", "pointing_offset_dec_arcsec")
)


@pytest.mark.parametrize("n_ccds", [2, 120])
@pytest.mark.parametrize(("change", "variant"), [(UNMATCHED, "foreign"), ({"seam_row_px": 500}, "shifted")])
def test_ccds_with_other_stars_are_named_and_unusable(change, variant, n_ccds):
    changes = {
        detector: change | {"seam_column_px": detector} if "seam_row_px" in change else change
        for detector in SCIENCE[:n_ccds]
    }
    causes, area = judge_after(make_rows(9, changes), 0)

    assert causes.keys() == {"wrong_pixels"}
    assert (causes["wrong_pixels"].variant, len(causes["wrong_pixels"].components)) == (variant, n_ccds)
    assert area == pytest.approx(1 - n_ccds / 189, abs=0.003)


def test_a_ccd_that_matches_in_another_place_is_shifted():
    causes, _ = judge_after(make_rows(9, {94: {"pointing_offset_ra_arcsec": 9.0}}), 0)
    assert causes["wrong_pixels"].components == ("R22_S11",)


def test_a_ccd_that_repeats_earlier_pixels_is_named():
    rows = make_rows(9)
    rows[0] = make_rows(1)[0]
    cause = judge_after(rows, 4)[0]["wrong_pixels"]
    assert (cause.variant, cause.components) == ("repeated", ("R01_S00",))


@pytest.mark.parametrize(
    "excuse",
    [
        {"n_psf_stars": 20},
        {"n_catalogue_stars": 3},
        {"psf_fwhm_arcsec": 2.0},
        {"sky_angle_note": "The angle is wrong."},
    ],
)
def test_a_clouded_sparse_or_blurred_ccd_is_not_accused(excuse):
    assert "wrong_pixels" not in judge_after(make_rows(9, dict.fromkeys(SCIENCE[:5], UNMATCHED | excuse)), 0)[0]


def test_a_ccd_is_not_accused_if_the_catalogue_is_so_shallow_that_the_others_barely_match():
    shallow = {"n_catalogue_stars": 14, "n_astrometry_stars": 6}
    changes = dict.fromkeys(SCIENCE, shallow) | dict.fromkeys(SCIENCE[::9], shallow | UNMATCHED)
    assert "wrong_pixels" not in judge_after(make_rows(9, changes), 0)[0]


def draw_frames(n):
    rng = np.random.default_rng(1)
    stars = np.zeros((600, 600))
    stars[tuple(rng.integers(0, 600, (2, 250)))] = 10 ** rng.uniform(3.7, 5, 250)
    light = 1000 + ndimage.gaussian_filter(stars, 1.4)
    return [fits.PrimaryHDU(rng.poisson(light).astype(np.float32), fits.Header({"EXPTIME": 30.0})) for _ in range(n)]


@pytest.mark.slow("processes nine CCDs")
def test_a_catalogue_is_learned_from_all_ccds_of_a_file(tmp_path):
    write_night(draw_frames(1), tmp_path, (3, 3), Field.NEW)
    environment = make_clean_environment() | {"RAPID_CAMERA_PATH": str(tmp_path)}
    run_rapid("camera", "new", "00.fits", cwd=tmp_path, env=environment)
    done = run_rapid("catalogue", "learn", "00.fits", "--into", "own", cwd=tmp_path, env=environment)
    assert "stars in 9 raws" in done.stdout, done.stderr


@pytest.mark.slow("judges a night of a mosaic")
@pytest.mark.parametrize("field", [Field.REPEATED, Field.DITHERED])
def test_every_fault_in_the_pixels_of_a_repeated_field_gets_its_cause(tmp_path, field):
    changes = write_night(draw_frames(5), tmp_path, (3, 3), field)
    done = run_rapid("judge", ".", "--json", "--workers", "1", cwd=tmp_path, env=make_clean_environment())

    for row, change in zip(json.loads(done.stdout), changes.values(), strict=True):
        kinds = {cause["kind"] for cause in row["verdict"]["causes"] if cause["is_significant"]}
        right = CHANGES[change][1]
        assert kinds == {right} if right else kinds.isdisjoint(CAMERA_CAUSES), (change, row["cause"])
