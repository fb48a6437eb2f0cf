"""Which of two flats an image of the sky supports, whatever its gradient."""

import numpy as np
import pytest

from payloads.isr.calib_check import find_calib_problems
from payloads.isr.calib_difference import CalibDifference
from payloads.isr.pixel_sample import SampledCalibs, SampleGrid

GRID = SampleGrid(np.arange(192), np.arange(512), cell_width=8)
Y, X = np.indices(GRID.shape) / np.reshape(GRID.shape, (2, 1, 1)) - 0.5
POSITIONS = X + 1j * Y


def make_slope(change: complex) -> np.ndarray:
    return 1 + change.real * X + change.imag * Y


def make_response(centre: complex = 0, dust: tuple[complex, ...] = (0.1j,)) -> np.ndarray:
    response = 1 - 0.45 * np.abs(POSITIONS - centre) ** 2
    for position in dust:
        response = response * (1 - 0.05 * (np.abs(np.abs(POSITIONS - position) - 0.03) < 0.015))
    return response


def as_flat(response: np.ndarray, random: np.random.Generator) -> SampledCalibs:
    flat = response / response.mean() * random.normal(1, 0.003, X.shape)
    return SampledCalibs(np.ones(X.shape, np.float32), None, None, flat.astype(np.float32))


def observe(true: np.ndarray, gradient: complex, random: np.random.Generator, sky_e: float = 2000.0) -> np.ndarray:
    scene = sky_e * make_slope(gradient)
    for x, y in random.uniform(-0.5, 0.5, (20, 2)):
        scene += random.lognormal(7, 1) * np.exp(-((X - x) ** 2 + (Y - y) ** 2) / 0.006**2)
    return random.poisson(scene * true).astype(np.float32)


def is_new_vetoed(old, new, true, gradient: complex, random: np.random.Generator, sky_e: float = 2000.0) -> bool:
    old_flat, new_flat = as_flat(old, random), as_flat(new, random)
    difference = CalibDifference.between(GRID, "flat", new=new_flat, old=old_flat)
    image = old_flat.calibrate(observe(true, gradient, random, sky_e))
    return difference.is_shown_by(image, level_tolerance_e=0.0) is False


def draw_direction(random: np.random.Generator) -> complex:
    return np.exp(2j * np.pi * random.random())


@pytest.mark.parametrize("gradient", [0.04, 0.06, 0.1])
def test_a_gradient_that_cancels_the_tilt_does_not_veto_the_flat_of_a_turned_camera(gradient):
    old, new = make_response(), make_response(centre=-gradient, dust=(0.3, -0.2 - 0.2j))
    assert not is_new_vetoed(old, new, new, gradient + 0j, np.random.default_rng(1))


@pytest.mark.parametrize("gradient", [0.0, 0.04, 0.1])
def test_dew_is_vetoed_under_any_gradient(gradient):
    random, sound = np.random.default_rng(2), make_response()
    dewed = sound * (1 - 0.08 * np.exp(-(np.abs(POSITIONS - 0.1) ** 2) / 0.25**2))
    assert all(is_new_vetoed(sound, dewed, sound, gradient * draw_direction(random), random) for _ in range(3))


@pytest.mark.parametrize(
    ("tilt", "gradient", "is_vetoed"),
    [(0.05, 0.005, True), (0.1, 0.015, True), (0.3, 0.08, True), (0.1, 0.1, False), (0.05, 0.08, False)],
)
def test_an_unevenly_lit_flat_loses_under_an_even_sky_and_a_turned_gradient_changes_nothing(tilt, gradient, is_vetoed):
    random, sound = np.random.default_rng(3), make_response()
    uneven = sound * make_slope(tilt + 0j)
    assert {is_new_vetoed(sound, uneven, sound, gradient * turn, random) for turn in (1 + 0j, 1j, -1 + 0j)} == {
        is_vetoed
    }


@pytest.mark.parametrize(("tilt", "is_in_optics", "is_refused"), [(0.11, True, False), (0.3, False, True)])
def test_the_only_flat_is_refused_for_a_tilt_that_no_gradient_explains(tilt, is_in_optics, is_refused):
    random, flat = np.random.default_rng(4), make_slope(tilt + 0j)
    for gradient in (-0.1 + 0j, 0.1 + 0j):
        counts = observe(flat if is_in_optics else 1.0, gradient, random, sky_e=20_000.0)
        problems = find_calib_problems(GRID, counts, as_flat(flat, random), dark_includes_bias=False)
        assert any(problem.is_refused for problem in problems) == is_refused
