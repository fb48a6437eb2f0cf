"""A large image is searched in blocks that suit its stars, and no stars are lost by that."""

from unittest.mock import Mock

import cv2
import numpy as np
import pytest

from payloads.gaussian import SIGMA_TO_FWHM
from payloads.quality import star_size_probe, streaks
from payloads.quality.measure import QualitySettings, measure_quality
from payloads.quality.overview import make_overview
from payloads.quality.star_size_probe import ProbedStars, probe_stars
from tests.support.small_cameras import make_sky

SHAPE = (1024, 1024)


@pytest.fixture(autouse=True)
def _probe_small_images(monkeypatch):
    monkeypatch.setattr(star_size_probe, "MIN_PROBED_PIXELS", 0)


def make_image(fwhm_px, *, n_stars=200):
    return make_sky(SHAPE, n_stars=n_stars, fwhm_px=fwhm_px).astype(np.float32)


def measure(image, probed):
    settings = QualitySettings(bin_factor=probed.bin_factor)
    quality = measure_quality(
        image, None, pixel_scale_arcsec=1.0, settings=settings, has_compact_stars=probed.are_compact
    )
    return quality, SIGMA_TO_FWHM * np.median(quality.stars.sigma_px[quality.stars.is_psf])


@pytest.mark.parametrize(("fwhm_px", "factor"), [(1.2, 1), (2.0, 1), (3.0, 2), (5.0, 2), (8.0, 4)])
def test_wider_stars_get_larger_blocks_and_the_same_measurements(fwhm_px, factor):
    image = make_image(fwhm_px)
    probed = probe_stars(image, None)
    assert probed.bin_factor == factor

    (binned, binned_fwhm), (plain, plain_fwhm) = measure(image, probed), measure(image, ProbedStars())
    assert binned_fwhm == pytest.approx(plain_fwhm, rel=0.01)
    assert binned.n_stars >= 0.95 * plain.n_stars


@pytest.mark.parametrize(("wisps_e", "factor"), [(0.0, 1), (100.0, 2)])
def test_a_small_image_is_binned_only_if_it_has_a_nebula(monkeypatch, wisps_e, factor):
    monkeypatch.setattr(star_size_probe, "MIN_PROBED_PIXELS", 2 * SHAPE[0] * SHAPE[1])
    wisps = cv2.resize(np.random.default_rng(1).standard_normal((100, 100)), SHAPE, interpolation=cv2.INTER_CUBIC)
    assert probe_stars(make_image(4.0) + np.float32(wisps_e * wisps), None).bin_factor == factor


def test_hot_pixels_do_not_count_but_thin_trails_do():
    image = make_image(3.5)
    image[5::40, 5::40] += 5000.0
    assert probe_stars(image, None).bin_factor == 2
    assert probe_stars(cv2.blur(make_image(1.5), (9, 1)), None).bin_factor == 1


@pytest.mark.parametrize("level", [400.0, 0.0, np.nan])
def test_an_image_without_stars_is_not_binned(level):
    assert probe_stars(make_image(3.5, n_stars=0) * np.float32(level / 400.0), None) == ProbedStars()


def make_knotty_nebula(fwhm_px, level, *, seed=3):
    rng = np.random.default_rng(seed)
    knots = sum(
        cv2.resize(rng.standard_normal((1024 // side,) * 2), SHAPE, interpolation=cv2.INTER_CUBIC) * (side / 256) ** 0.6
        for side in (8, 16, 32, 64, 128, 256)
    )
    return make_image(fwhm_px) + rng.poisson(level * np.exp(0.7 * knots)).astype(np.float32)


@pytest.mark.parametrize(("streak_e", "n_streaks"), [(0.0, 0), (2000.0, 1)])
def test_the_knots_of_a_nebula_propose_no_lines_and_hide_no_streak(monkeypatch, streak_e, n_streaks):
    streak = cv2.line(np.zeros(SHAPE, np.float32), (0, 200), (1023, 700), (streak_e,), 3)
    image = make_knotty_nebula(3.6, 1000.0) + cv2.GaussianBlur(streak, (0, 0), 1.0)
    overview = make_overview(measure(image, probe_stars(image, None))[0].sky, None)
    monkeypatch.setattr(streaks, "_measure_ridge", measure_ridge := Mock(wraps=streaks._measure_ridge))
    assert streaks.find_streaks(overview, image).n == n_streaks
    assert measure_ridge.called is bool(n_streaks)


@pytest.mark.parametrize("fwhm_px", [1.8, 3.6])
@pytest.mark.parametrize("level", [1000.0, 3000.0])
def test_stars_on_a_knotty_nebula_are_found_in_one_search(fwhm_px, level):
    image = make_knotty_nebula(fwhm_px, level)
    quality, measured_px = measure(image, probe_stars(image, None))
    assert quality.sky.is_refined
    assert measured_px == pytest.approx(fwhm_px, rel=0.05)
