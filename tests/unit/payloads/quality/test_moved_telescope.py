"""Stars that a motion of the telescope has smeared along any path, and the images that must not be taken for them."""

import numpy as np
import pytest

from payloads.mask import SAT
from payloads.quality.measure import measure_quality
from payloads.quality.star_stack import MAX_STARS, cut_out_stars
from tests.support.quality.morphology import (
    IMAGE_SIDE_PX,
    SCALE,
    X,
    Y,
    add_stamp,
    blurred,
    donut,
    make_star_field,
    measure,
    moffat,
)
from tests.support.quality.moved_telescope import FWHM_PX, PEAKS, make_line

TIME = np.linspace(0.0, 1.0, 1000)
DIAGONAL = np.exp(0.6j)


def smear(path_px):
    """Return the image of a star that has moved along a path, given as x + 1j * y at equal intervals."""
    half = int(np.abs(path_px).max() + 4 * FWHM_PX)
    edges = np.arange(-half - 0.5, half + 1)
    return blurred(np.histogram2d(path_px.imag, path_px.real, bins=(edges, edges))[0], FWHM_PX)


def scatter_stars(stamp, peaks, *, seed=4):
    rng, light = np.random.default_rng(seed), np.zeros((IMAGE_SIDE_PX, IMAGE_SIDE_PX))
    for peak in peaks:
        add_stamp(light, stamp * peak / stamp.max(), *rng.uniform(10, IMAGE_SIDE_PX - 10, 2))
    return light


@pytest.mark.parametrize(
    ("path_px", "fraction", "distance_px"),
    [
        pytest.param(np.clip(2 * TIME - 1, 0, 1) * 40 * DIAGONAL, 0.42, 36, id="a slew in the second half"),
        pytest.param(np.clip(2 * TIME - 1, 0, 1) * 40j, 0.42, 36, id="the same along the columns"),
        pytest.param((TIME > 0.6) * 25 * DIAGONAL, 0.4, 25, id="a jump"),
        pytest.param((TIME > 0.5) * 20 + (TIME > 0.75) * 25j, 0.5, 32, id="two jumps"),
    ],
)
def test_the_light_beside_the_stars_is_measured_whatever_the_path(path_px, fraction, distance_px):
    """The first pixels of a tail are within the star's core, and do not count."""
    metrics = measure(make_star_field(smear(path_px), PEAKS))
    assert metrics["displaced_flux_fraction"] == pytest.approx(fraction, abs=0.1)
    assert metrics["displaced_flux_distance_arcsec"] == pytest.approx(distance_px * SCALE, rel=0.2)


def test_many_saturated_stars_leave_a_full_stack_of_unsaturated_ones():
    light = scatter_stars(moffat(FWHM_PX), [*np.full(60, 40_000.0), *np.full(20, 8000.0)])
    image = (light + np.random.default_rng(1).normal(500.0, 20.0, light.shape)).astype(np.float32)
    mask = np.where(image > 20_000.0, SAT, 0).astype(np.int32)
    quality = measure_quality(image, mask, pixel_scale_arcsec=SCALE)
    stars = cut_out_stars(image, mask, quality.sky, quality.sources, fwhm_px=FWHM_PX)
    assert len(stars.positions) == MAX_STARS


def test_the_stars_in_the_core_of_a_cluster_are_left_out_of_the_stack():
    core = 300 + 300j
    glow = 2000 * np.exp(-(np.abs(X + 1j * Y - core) ** 2) / 40**2)
    light = scatter_stars(moffat(FWHM_PX), np.full(12, 3000.0)) + glow
    for angle in range(6):
        position = core + 30 * np.exp(1j * angle)
        add_stamp(light, 9000 * moffat(FWHM_PX) / moffat(FWHM_PX).max(), position.real, position.imag)
    image = (light + np.random.default_rng(1).normal(500.0, 20.0, light.shape)).astype(np.float32)
    quality = measure_quality(image, None, pixel_scale_arcsec=SCALE)
    stars = cut_out_stars(image, None, quality.sky, quality.sources, fwhm_px=FWHM_PX)
    assert np.abs(np.array(stars.positions) - core).min() > 40


def test_images_that_almost_touch_are_displaced_light_although_they_leave_no_isolated_star():
    metrics = measure(make_star_field(smear((TIME > 0.55) * 2.2 * FWHM_PX * DIAGONAL), PEAKS))
    assert metrics["displaced_flux_fraction"] > 0.2


@pytest.mark.parametrize(
    "make_light",
    [
        pytest.param(lambda: make_star_field(moffat(FWHM_PX, beta=1.8, half=50), PEAKS), id="halos"),
        pytest.param(lambda: make_star_field(moffat(FWHM_PX, axis_ratio=1.4, angle=0.5), PEAKS), id="mild elongation"),
        pytest.param(lambda: make_star_field(donut(30, lopsided=0.7), PEAKS / 4), id="lopsided donuts"),
        pytest.param(lambda: scatter_stars(moffat(FWHM_PX), np.full(1500, 2000.0)), id="a crowd of equal stars"),
        pytest.param(
            lambda: scatter_stars(moffat(FWHM_PX), [500, 400]) + make_line(0, 100, 30, 3000) * (1.2 + np.cos(X / 9)),
            id="a flashing streak beside two stars",
        ),
    ],
)
def test_a_steady_telescope_gives_no_displaced_light_and_no_doubles(make_light):
    metrics = measure(make_light())
    assert (metrics["displaced_flux_fraction"] or 0.0) < 0.1
    assert not metrics["double_part"]


@pytest.mark.parametrize(("relative_flux", "is_double"), [(0.8, True), (0.05, False)], ids=["a jump", "a reflection"])
def test_second_images_are_found_at_any_distance(relative_flux, is_double):
    light = scatter_stars(moffat(FWHM_PX), np.geomspace(2000, 20_000, 40))
    metrics = measure(light + relative_flux * np.roll(light, (40, 170), axis=(0, 1)))
    assert (metrics["double_part"] > 0.5) is is_double
    assert metrics["double_distance_arcsec"] == (
        pytest.approx(np.hypot(40, 170) * SCALE, rel=0.01) if is_double else None
    )


@pytest.mark.parametrize("angle_deg", [0.5, 35.0])
def test_parallel_lines_without_stars_are_trails(angle_deg):
    metrics = measure(sum(make_line(300, y, angle_deg, 900) for y in (170, 290, 440)))
    assert (metrics["n_trails"], metrics["trail_fraction"], metrics["n_streaks"]) == (3, 1.0, 0)
    assert metrics["trail_angle_deg"] == pytest.approx(angle_deg, abs=1)


@pytest.mark.parametrize(("n_lines", "n_stars"), [(2, 1), (3, 6)])
def test_parallel_lines_beside_stars_are_streaks(n_lines, n_stars):
    light = sum(make_line(300, 280 + 40 * index, 10.0, 900) for index in range(n_lines))
    for index in range(n_stars):
        add_stamp(light, 60_000 * moffat(FWHM_PX), 80 + 85 * index, 90)
    metrics = measure(light)
    assert (metrics["n_trails"], metrics["n_streaks"]) == (0, n_lines)


@pytest.mark.parametrize(("x", "is_measured"), [(8, False), (300, True)], ids=["in a corner", "at an edge"])
def test_a_source_in_a_corner_is_not_among_the_three_that_are_needed(x, is_measured):
    light = np.zeros((IMAGE_SIDE_PX, IMAGE_SIDE_PX))
    for position in ((x, 12), (200, 400), (450, 250)):
        add_stamp(light, 50_000 * moffat(FWHM_PX), *position)
    assert (measure(light)["displaced_flux_fraction"] is not None) is is_measured


@pytest.mark.parametrize(
    ("path_fwhm", "fraction", "distance_fwhm"),
    [
        pytest.param(np.clip(4 * TIME - 3, 0, 1) * 10, 0.22, 9, id="a quarter in 10 FWHM"),
        pytest.param(np.clip(2.5 * TIME - 1.5, 0, 1) * 60, 0.39, 54, id="two fifths in 60 FWHM"),
        pytest.param((TIME > 0.75) * 1.6, 0.2, 2, id="a quarter at 1.6 FWHM"),
    ],
)
def test_a_faint_tail_of_a_sharp_core_is_found(path_fwhm, fraction, distance_fwhm):
    stamp, light = smear(path_fwhm * FWHM_PX * DIAGONAL), np.zeros((IMAGE_SIDE_PX, IMAGE_SIDE_PX))
    positions = (50, 60), (330, 40), (120, 250), (400, 210), (70, 430), (290, 380)  # The tails end within the image.
    for position, flux in zip(positions, np.geomspace(1e5, 1e6, 6), strict=True):
        add_stamp(light, flux * stamp, *position)
    metrics = measure(light)
    assert metrics["displaced_flux_fraction"] == pytest.approx(fraction, abs=0.07)
    assert metrics["displaced_flux_distance_arcsec"] == pytest.approx(distance_fwhm * FWHM_PX * SCALE, rel=0.25)


@pytest.mark.slow("measures many images")
@pytest.mark.parametrize("seed", range(12))
def test_a_line_through_a_cluster_is_no_tail(seed):
    rng, light, star = np.random.default_rng(seed), np.zeros((IMAGE_SIDE_PX, IMAGE_SIDE_PX)), moffat(FWHM_PX)
    for x, y in rng.normal(IMAGE_SIDE_PX / 2, (130, 45), (300, 2)).clip(10, IMAGE_SIDE_PX - 10):
        add_stamp(light, 10 ** rng.uniform(4.0, 5.0) * star, x, y)
    assert (measure(light)["displaced_flux_fraction"] or 0.0) < 0.1
