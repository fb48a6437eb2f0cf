"""Crowding and bleeds are no faults, and hide none. Galaxies are not counted as stars."""

from functools import cache

import cv2
import numpy as np
import pytest

from payloads.quality.payload import ImageQuality, QualityConfig
from replay.simulated.bleeds import spill_column
from tests.support.quality.quality_images import make_frame, make_sky

SIDE_PX = 1400
FULL_WELL_E = 120_000.0
"""It is below the nominal one, so that nothing is flagged as saturated."""
MAGNITUDES = range(10, 25, 2)
BULGE_COUNTS = np.array([1.5, 13, 130, 1500, 13_000, 90_000, 350_000, 700_000])
"""The stars on a CCD of LSSTCam that are brighter than these magnitudes."""
Y, X = np.mgrid[-40:41, -40:41]
RADIUS = np.hypot(X, Y)
SEEING = (1 + (RADIUS / 4.9) ** 2) ** -3.5
BLURS = {
    "none": RADIUS == 0,
    "ring_fraction": (RADIUS > 9) & (RADIUS < 15),
    "trail_fraction": (X == 0) & (np.abs(Y) < 20),
    "double_part": (RADIUS == 0) + 0.5 * ((X == 20) & (Y == 15)),
}


def draw(rng, fluxes, blur):
    points = np.zeros((SIDE_PX, SIDE_PX), np.float32)
    np.add.at(points, tuple(rng.integers(0, SIDE_PX, (2, len(fluxes)))), fluxes)
    psf = cv2.filter2D(1.0 * blur, -1, SEEING)
    return cv2.filter2D(points, -1, psf / psf.sum())


def measure(light):
    image = make_sky(light.shape, stars=light)
    for x in np.flatnonzero(image.max(axis=0) > FULL_WELL_E):
        spill_column(image[:, x], FULL_WELL_E)
    frame = make_frame(image)
    ImageQuality(QualityConfig()).run(frame)
    return frame.metrics


@cache
def measure_bulge(blur):
    rng = np.random.default_rng(7)
    ranks = rng.uniform(0, BULGE_COUNTS[-1], round(BULGE_COUNTS[-1] * (SIDE_PX / 4000) ** 2))
    magnitudes = np.interp(np.log(ranks), np.log(BULGE_COUNTS), MAGNITUDES)
    return measure(draw(rng, 30 * 10 ** (0.4 * (28.5 - magnitudes)), BLURS[blur]))


def test_the_bulge_has_round_stars_and_the_noise_of_its_photons():
    metrics = measure_bulge("none")
    assert metrics["bleed_level_e"] == pytest.approx(FULL_WELL_E, rel=0.15)
    assert metrics["psf_fwhm_arcsec"] == pytest.approx(1.02, rel=0.06)
    assert [metrics[name] for name in ("ring_fraction", "trail_fraction", "double_part", "n_streaks")] == [0] * 4
    assert metrics["displaced_flux_fraction"] < 0.05
    assert 1 < metrics["sky_noise_e"] ** 2 / metrics["sky_crowding"] / metrics["sky_level_e"] < 2


@pytest.mark.parametrize("fault", ["ring_fraction", "trail_fraction", "double_part"])
def test_a_fault_is_found_in_the_bulge(fault):
    assert measure_bulge(fault)[fault] > 0.5


def test_a_jump_in_the_bulge_has_its_length_and_short_bleeds_are_no_trails():
    metrics = measure_bulge("double_part")
    assert metrics["double_distance_arcsec"] == pytest.approx(5.0, abs=0.2)
    assert metrics["bleed_level_e"] == pytest.approx(FULL_WELL_E)
    assert metrics["n_trails"] == 0


@pytest.mark.parametrize("period_px", [3, 40])
def test_stripes_are_no_crowding(period_px):
    rows, _ = np.indices((SIDE_PX, SIDE_PX))
    assert "sky_crowding" not in measure(200 * np.sin(2 * np.pi * rows / period_px))


def test_galaxies_are_not_counted_as_stars():
    rng = np.random.default_rng(8)
    light = draw(rng, np.geomspace(6000, 1e6, 60), BLURS["none"])
    for half_light_px in (1.5, 2.5, 4.0):
        light += draw(rng, np.geomspace(8000, 1e5, 70), np.exp(-1.68 * RADIUS / half_light_px))
    metrics = measure(light)
    assert metrics["n_star_like"] > 200
    assert metrics["n_stars"] == pytest.approx(60, rel=0.15)
