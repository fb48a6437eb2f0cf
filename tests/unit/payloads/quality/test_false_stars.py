"""Blank images, and images whose few "stars" are hot pixels or fragments of something else."""

import cv2
import numpy as np
import pytest

from payloads.quality.payload import ImageQuality, QualityConfig
from tests.support.quality.morphology import add_stamp, donut, moffat
from tests.support.quality.quality_images import make_frame, make_sky

SIDE_PX = 960
RADIUS_PX = np.hypot(*np.mgrid[:SIDE_PX, :SIDE_PX] - SIDE_PX / 2)


def measure(light, *, exposure_time_s=30.0):
    frame = make_frame(make_sky(light.shape, level=300.0, stars=light), exposure_time_s=exposure_time_s)
    ImageQuality(QualityConfig()).run(frame)
    return frame.metrics


def make_three_sources(fwhm_px, flux):
    light = np.zeros((SIDE_PX, SIDE_PX))
    for x, y in ((200, 300), (500, 700), (800, 150)):
        add_stamp(light, flux * moffat(fwhm_px, beta=10), x, y)
    return light


def test_clusters_of_hot_pixels_alone_in_a_long_exposure_are_no_stars():
    metrics = measure(make_three_sources(1.5, 3000))
    assert (metrics["is_blank"], metrics["n_psf_stars"], metrics["psf_fwhm_arcsec"]) == (True, 0, None)


def test_a_short_exposure_or_a_small_field_need_not_show_a_star():
    light = make_three_sources(1.5, 3000)
    for metrics in (measure(light, exposure_time_s=2.0), measure(light[:800])):
        assert (metrics["is_blank"], metrics["n_psf_stars"]) == (False, 0)


@pytest.mark.parametrize(
    "make_light",
    [
        pytest.param(lambda: make_three_sources(3.0, 4000), id="three faint stars"),
        pytest.param(
            lambda: cv2.GaussianBlur(5000 * np.sqrt(np.clip(1 - (RADIUS_PX / 30) ** 2, 0, 1)), (0, 0), 1.0),
            id="a planet",
        ),
        pytest.param(lambda: 400 * np.exp(-0.5 * (RADIUS_PX / 130) ** 2), id="a nebula"),
    ],
)
def test_an_image_with_any_target_is_not_blank(make_light):
    assert not measure(make_light())["is_blank"]


def test_rings_that_are_too_faint_to_be_detected_as_sources_are_not_blank():
    light, ring = np.zeros((SIDE_PX, SIDE_PX)), donut(40, seeing=4.0)
    for index in range(9):
        add_stamp(light, 22 * ring / ring.max(), *(180 + 300 * np.array(divmod(index, 3))))
    metrics = measure(light)
    assert metrics["n_sources"] <= 5
    assert (metrics["ring_fraction"], metrics["is_blank"]) == (1.0, False)


@pytest.mark.parametrize(("n_pairs", "has_psf"), [(3, True), (60, False)])
def test_one_star_among_many_unlike_sources_gives_no_psf(n_pairs, has_psf):
    light = add_stamp(np.zeros((SIDE_PX, SIDE_PX)), 200_000 * moffat(3.5), 880, 880)
    for index in range(n_pairs):
        x, y = 60 + 90 * np.array(divmod(index, 8))
        for offset in (0, 9):  # Neighbours exclude each other from the PSF stars.
            add_stamp(light, 50_000 * moffat(3.5), x + offset, y)
    assert (measure(light)["psf_fwhm_arcsec"] is not None) is has_psf


@pytest.mark.parametrize(
    ("fwhm_px", "flux", "n_stars"),
    [(1.5, 3000, 0), (1.5, 100_000, 1), (2.5, 3000, 1)],
    ids=["a cosmic ray", "too bright for one", "too wide for one"],
)
def test_a_lone_narrow_source_in_a_short_exposure_is_a_star_only_if_it_is_bright(fwhm_px, flux, n_stars):
    light = add_stamp(np.zeros((SIDE_PX, SIDE_PX)), flux * moffat(fwhm_px, beta=10), 200, 300)
    assert measure(light, exposure_time_s=1.0)["n_psf_stars"] == n_stars


@pytest.mark.parametrize("peak", [85, 140])
def test_a_lone_ring_is_measured_whole_however_it_is_split_by_the_detection(peak):
    ring = donut(30, hole=0.65, lopsided=0.4, seeing=3.0)
    bright, faint = (add_stamp(np.zeros((SIDE_PX, SIDE_PX)), top * ring / ring.max(), 400, 500) for top in (5000, peak))
    metrics = measure(faint, exposure_time_s=1.0)
    assert (metrics["n_sources"], metrics["n_psf_stars"]) == (1, 1)
    assert metrics["psf_sigma_px"] == pytest.approx(measure(bright)["psf_sigma_px"], rel=0.05)


def test_stars_are_found_if_most_pixels_are_warm():
    rng = np.random.default_rng(1)
    light = rng.exponential(1500.0, (SIDE_PX, SIDE_PX)) * (rng.random((SIDE_PX, SIDE_PX)) < 0.45)
    for index in range(16):
        add_stamp(light, 500_000 * moffat(3.5), *(120 + 240 * np.array(divmod(index, 4))))
    metrics = measure(light)
    assert metrics["n_psf_stars"] >= 8
    assert metrics["psf_sigma_px"] == pytest.approx(1.65, rel=0.15)
