"""No number of cosmic rays and hot pixels passes for stars, while sparse, faint and undersampled stars do."""

import cv2
import numpy as np
import pytest

from payloads.verdict.grades import Judgement
from tests.support.quality.morphology import X, Y, donut, make_star_field, measure
from tests.support.quality.morphology import make_star_field as place_stars
from tests.support.quality.moved_telescope import PEAKS, make_line
from tests.support.quality.star_evidence import (
    COLUMNS,
    HITS,
    ROWS,
    SIDE_PX,
    draw_spot,
    measure_light,
    read_fwhm,
    scatter,
)
from tests.support.simple_verdicts import judge_metrics


def grade(quality):
    """Return the grade of an exposure that is perfect if its sources are stars."""
    metrics = {"n_psf_stars": int(quality.stars.is_psf.sum()), "stars_may_be_hits": quality.may_be_hits}
    return judge_metrics(psf_fwhm_arcsec=0.9 if quality.has_psf else None, **metrics).judgement


@pytest.mark.parametrize("kind", HITS)
@pytest.mark.parametrize("n_hits", [0, 1, 3, 6, 12, 40, 150, 400, 1000])
@pytest.mark.slow("measures frames with up to a thousand hits")
def test_a_frame_without_stars_is_never_good(kind, n_hits):
    rng = np.random.default_rng(n_hits)
    light = scatter(rng, [HITS[kind](rng) for _ in range(n_hits)])
    assert not measure_light(light, 0.4).has_psf

    coarse = measure_light(light, 3.0)
    assert grade(coarse) is not Judgement.GOOD
    assert not (kind == "hot" and coarse.has_psf), "hot pixels recur, so another exposure would confirm them"


@pytest.mark.parametrize("seed", range(4))
def test_crossing_tracks_are_no_certain_star(seed):
    rng = np.random.default_rng(seed)
    angles = np.pi * (rng.random() + np.arange(3) / 3)
    offsets = (COLUMNS + 1j * ROWS)[..., None] * np.exp(-1j * angles) - 1j * rng.uniform(-1, 1, 3)
    tracks = 500.0 * (np.abs(offsets) < 3.5) * np.exp(-0.5 * (offsets.imag / 0.6) ** 2)
    assert grade(measure_light(scatter(rng, [tracks.sum(axis=2)]), 0.8)) is not Judgement.GOOD
    assert measure_light(scatter(rng, [tracks.sum() * draw_spot(rng, 3.5)]), 0.8).has_psf


@pytest.mark.parametrize("kind", HITS)
def test_a_few_stars_are_found_among_many_hits(kind):
    rng = np.random.default_rng(1)
    stars = [30_000 * draw_spot(rng, 2.8) for _ in range(4)]
    quality = measure_light(scatter(rng, stars + [HITS[kind](rng) for _ in range(60)]), 1.0)
    assert read_fwhm(quality) == pytest.approx(2.8, rel=0.1)


@pytest.mark.parametrize("fwhm_px", [1.2, 1.5, 1.9])
@pytest.mark.parametrize("fluxes", [np.full(6, 40_000), 20_000 / np.arange(1, 30)], ids=["bright", "faint"])
def test_undersampled_stars_are_stars(fwhm_px, fluxes):
    rng = np.random.default_rng(2)
    light = scatter(rng, [flux * draw_spot(rng, fwhm_px) for flux in fluxes])
    assert read_fwhm(measure_light(light, 3.0)) == pytest.approx(fwhm_px, rel=0.1)


@pytest.mark.parametrize("fwhm_px", [1.2, 1.5, 1.8, 2.1])
@pytest.mark.parametrize("n_stars", [4, 30])
@pytest.mark.parametrize("n_galaxies", [0, 2])
def test_faint_sharp_stars_are_kept_and_no_galaxy_stands_in_for_them(fwhm_px, n_stars, n_galaxies):
    rng = np.random.default_rng(5)
    stars = [flux * draw_spot(rng, fwhm_px) for flux in np.geomspace(6000, 2000, n_stars)]
    galaxies = [200_000 * draw_spot(rng, 6.0, 4.0) for _ in range(n_galaxies)]
    quality = measure_light(scatter(rng, stars + galaxies), 2.5)
    assert read_fwhm(quality) == pytest.approx(fwhm_px, rel=0.12)
    assert grade(quality) in {Judgement.GOOD, Judgement.USABLE}


@pytest.mark.parametrize("angle_deg", [0, 1.5, 12, 88, 90])
def test_faint_trails_among_cosmic_rays_are_found_in_any_direction(angle_deg):
    rng = np.random.default_rng(3)
    light = sum(make_line(at, 600 - at, angle_deg, rng.uniform(50, 140)) for at in (70, 190, 260, 410, 520))
    light[:SIDE_PX, :SIDE_PX] += scatter(rng, [HITS["round"](rng) for _ in range(12)])
    metrics = measure(light)
    assert metrics["trail_fraction"] > 0.5
    assert abs(np.sin(np.radians(metrics["trail_angle_deg"] - angle_deg))) < 0.03


@pytest.mark.parametrize("length_px", [15, 40, 120])
def test_cosmic_rays_do_not_outvote_short_trails(length_px):
    rng = np.random.default_rng(4)
    light = np.zeros((SIDE_PX, SIDE_PX))
    for row in range(50, 480, 80):
        column = rng.integers(60, 330)
        light[row, column : column + length_px] = rng.uniform(400, 2500)
    light = cv2.GaussianBlur(light, (0, 0), 1.0) + scatter(rng, [HITS["round"](rng) for _ in range(12)])
    assert measure(light)["trail_fraction"] > 0.5


@pytest.mark.parametrize("kind", ["round", "mixed"])
@pytest.mark.parametrize("n_hits", [12, 60, 200])
def test_hits_do_not_outvote_a_few_defocused_stars(kind, n_hits):
    rng = np.random.default_rng(0)
    light = place_stars(donut(30), [900, 600, 400, 300])
    light[:SIDE_PX, :SIDE_PX] += scatter(rng, [HITS[kind](rng) for _ in range(n_hits)])
    assert measure(light)["ring_fraction"] > 0.5


@pytest.mark.parametrize(
    "light",
    [100.0 * (X % 130 == 50), 900.0 * (X % 130 // 2 == 25), 100.0 * (Y % 130 == 50), 40 + 40 * np.sin(Y / 4)],
    ids=["columns", "double columns", "rows", "banding"],
)
def test_lines_of_the_detector_are_no_trails(light):
    assert not measure(light)["n_trails"]


def test_hollow_ovals_are_rings():
    radius = np.hypot(COLUMNS / 10, ROWS / 5.5)
    oval = cv2.GaussianBlur(np.pad(1.0 * ((radius > 0.45) & (radius < 1)), 4), (0, 0), 1.1)
    assert measure(make_star_field(oval, PEAKS))["ring_fraction"] > 0.5
