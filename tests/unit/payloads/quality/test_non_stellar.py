"""Cosmic rays and planets are not taken for stars, however few the stars are."""

import numpy as np
import pytest

from tests.support.quality.morphology import (
    IMAGE_SIDE_PX,
    X,
    Y,
    add_stamp,
    blurred,
    donut,
    fwhm_px,
    make_offset_grid,
    make_star_field,
    measure,
    moffat,
)


def make_cosmic_rays(n, seed):
    """Return spots and short tracks that are two or three pixels wide, as in a thick or a front-illuminated CCD."""
    rng, light = np.random.default_rng(seed), np.zeros((IMAGE_SIDE_PX, IMAGE_SIDE_PX))
    x, y = make_offset_grid(15)
    for _ in range(n):
        turned, width = (x + 1j * y) * np.exp(1j * rng.uniform(0, np.pi)), rng.uniform(0.65, 1.0)
        track = np.exp(-0.5 * ((turned.real / (width * rng.uniform(1, 3))) ** 2 + (turned.imag / width) ** 2))
        add_stamp(light, track / track.sum() * rng.uniform(4e3, 2e4), *rng.uniform(20, IMAGE_SIDE_PX - 20, 2))
    return light


@pytest.mark.parametrize("fwhm", [9.0, 16.0])
@pytest.mark.parametrize("seed", range(3))
def test_a_few_wide_stars_are_measured_among_more_cosmic_rays(fwhm, seed):
    stars = make_star_field(moffat(fwhm), [1500, 900, 600, 400, 300])
    assert fwhm_px(measure(stars + make_cosmic_rays(25, seed))) == pytest.approx(fwhm, rel=0.08)


def test_narrow_stars_are_measured_beside_three_equal_galaxies():
    galaxies = make_star_field(moffat(14.0), [900, 800, 700], seed=8)
    stars = make_star_field(moffat(2.2), np.geomspace(9000, 900, 9))
    assert fwhm_px(measure(stars + galaxies + make_cosmic_rays(4, 1))) == pytest.approx(2.2, rel=0.12)


def make_planet(diameter):
    return blurred(np.sqrt(np.clip(1 - np.hypot(X - 300, Y - 300) ** 2 / (diameter / 2) ** 2, 0, 1)) ** 1.8, 2.0) * 2e7


def test_a_planet_is_neither_a_star_nor_a_defocused_one():
    metrics = measure(make_planet(160))
    assert (metrics["n_rings"], metrics["psf_fwhm_arcsec"]) == (0, None)


def test_the_moons_of_a_planet_give_the_psf():
    light = make_planet(160)
    for x in (60, 140, 520):
        add_stamp(light, moffat(4.0) * 1e5, x, 300)
    assert fwhm_px(measure(light)) == pytest.approx(4.0, rel=0.05)


def test_one_defocused_star_of_a_refractor_is_no_planet():
    assert measure(make_star_field(donut(160, hole=0.0), [2000]))["n_rings"] == 1
