"""Wide stars, few stars, hot pixels, galaxies, rings, trails and streaks on images with a known truth."""

import cv2
import numpy as np
import pytest

from payloads.mask import CR, SAT
from tests.support.quality.morphology import (
    IMAGE_SIDE_PX,
    PEAKS,
    SCALE,
    STARS,
    X,
    Y,
    add_stamp,
    blurred,
    donut,
    draw_line,
    fwhm_px,
    hot_pixels,
    make_offset_grid,
    make_star_field,
    measure,
    moffat,
    run_quality,
)
from tests.support.quality.quality_images import make_sky


def trail(length, angle_deg, *, seeing=3.0):
    x, y = make_offset_grid(int(length / 2 + 4 * seeing))
    turned = (x + 1j * y) * np.exp(-1j * np.radians(angle_deg))
    return blurred(np.clip(1 - abs(turned.imag), 0, 1) * np.clip(length / 2 + 0.5 - abs(turned.real), 0, 1), seeing)


def make_crowded_field(n, *, spread, seed=4):
    rng, points = np.random.default_rng(seed), np.zeros((IMAGE_SIDE_PX, IMAGE_SIDE_PX))
    x, y = rng.normal(IMAGE_SIDE_PX / 2, spread, (2, n)).astype(int) % IMAGE_SIDE_PX
    np.add.at(points, (y, x), 2000 * (1 + rng.pareto(1.2, n)).clip(0, 300))
    return cv2.filter2D(points, -1, moffat(4.0))


@pytest.mark.parametrize("fwhm", [3.0, 7.0, 12.0, 20.0])
def test_stars_of_any_width_among_hot_pixels_have_their_width_and_their_whole_flux(fwhm):
    stamp = moffat(fwhm)
    fluxes = np.array([3e6, 2e6, 1e6, *[110 / stamp.max()] * 6])
    frame = run_quality(
        make_sky(
            (IMAGE_SIDE_PX, IMAGE_SIDE_PX),
            level=300.0,
            stars=make_star_field(stamp, fluxes * stamp.max()) + hot_pixels(400),
        )
    )
    assert fwhm_px(frame.metrics) == pytest.approx(fwhm, rel=0.06)
    assert 3 <= frame.metrics["n_sources"] <= 12
    assert frame.areas["star_mag"][:3] == pytest.approx(-2.5 * np.log10(fluxes[:3] / 30), abs=0.04)
    assert frame.metrics["ring_fraction"] == frame.metrics["trail_fraction"] == 0


@pytest.mark.parametrize("beta", [2.5, 50.0], ids=["Moffat", "Gaussian"])
def test_the_half_flux_radius_is_that_of_the_profile(beta):
    metrics = measure(make_star_field(moffat(6.0, beta, half=60), PEAKS))
    expected = 3.0 * np.sqrt((2 ** (1 / (beta - 1)) - 1) / (2 ** (1 / beta) - 1))
    assert metrics["psf_hfr_px"] == pytest.approx(expected, rel=0.03)
    assert metrics["psf_hfr_arcsec"] == pytest.approx(expected * SCALE, rel=0.03)


def test_a_star_under_masked_hot_pixels_is_measured():
    image = make_sky(
        (IMAGE_SIDE_PX, IMAGE_SIDE_PX),
        stars=add_stamp(np.zeros((IMAGE_SIDE_PX, IMAGE_SIDE_PX)), 1e6 * moffat(10.0), 300, 300),
    )
    mask = np.zeros(image.shape, np.int32)
    image[303, 296], mask[303, 296] = 5e4, CR
    assert fwhm_px(run_quality(image, mask).metrics) == pytest.approx(10.0, rel=0.03)


def test_galaxies_that_outnumber_the_stars_do_not_set_the_fwhm():
    rng, light = np.random.default_rng(6), np.zeros((IMAGE_SIDE_PX, IMAGE_SIDE_PX))
    for cell in range(100):
        size, ratio = (1.0, 1.0) if cell % 5 == 0 else (rng.uniform(1.15, 1.8), rng.uniform(1.0, 1.3))
        stamp = moffat(3.0 * size, axis_ratio=ratio, angle=rng.uniform(0, np.pi))
        add_stamp(light, 10 ** rng.uniform(4.3, 5.3) * stamp, 50 + 55 * (cell % 10), 50 + 55 * (cell // 10))
    assert fwhm_px(measure(light)) == pytest.approx(3.0, rel=0.05)


def test_a_galaxy_has_no_magnitude_in_the_list_of_stars():
    areas = run_quality(
        make_sky((IMAGE_SIDE_PX, IMAGE_SIDE_PX), stars=add_stamp(STARS.copy(), 1e6 * moffat(7.0), 300, 300))
    ).areas
    assert (areas["star_x"][0], areas["star_mag"][0]) == (pytest.approx(300, abs=1), None)
    assert None not in areas["star_mag"][1:10]


def test_one_star_beside_a_ring_nebula_gives_the_width_and_no_defocus():
    light = add_stamp(
        add_stamp(np.zeros((IMAGE_SIDE_PX, IMAGE_SIDE_PX)), 3e6 * donut(30, seeing=4.0), 300, 300),
        4e4 * moffat(4.0),
        100,
        450,
    )
    metrics = measure(light)
    assert (metrics["n_psf_stars"], metrics["n_rings"]) == (1, 0)
    assert fwhm_px(metrics) == pytest.approx(4.0, rel=0.05)


@pytest.mark.parametrize("fwhm", [1.2, 3.0])
def test_stars_on_a_clipped_sky_without_noise_are_measured(fwhm):
    light = make_star_field(moffat(fwhm), np.geomspace(200, 20, 25))
    metrics = run_quality(
        np.rint(make_sky((IMAGE_SIDE_PX, IMAGE_SIDE_PX), level=0.0, read_noise=0.25, stars=0 * light) + light).clip(0)
        + 10
    ).metrics
    assert metrics["n_sources"] == 25
    assert fwhm_px(metrics) == pytest.approx(fwhm, abs=0.25)


def dusty_flat():
    light = 2e4 * (1 - 0.2 * ((X - 300) ** 2 + (Y - 280) ** 2) / 300**2) * (1 - make_star_field(donut(40), [0.06] * 9))
    light[100:400, 200:202] *= 1.5
    light[:, -1] *= 2
    return light + hot_pixels(100)


@pytest.mark.parametrize("make", [dusty_flat, lambda: hot_pixels(6000)], ids=["dusty flat", "dark"])
def test_an_image_without_stars_has_no_psf_rings_trails_or_streaks(make):
    metrics = measure(make())
    assert metrics["psf_fwhm_arcsec"] is None
    assert not any(metrics[name] for name in ("n_psf_stars", "n_rings", "n_trails", "n_streaks", "double_part"))


@pytest.mark.parametrize(
    ("diameter", "shape", "peaks"),
    [
        pytest.param(9, {}, PEAKS, id="small"),
        pytest.param(14, {"hole": 0.0}, PEAKS, id="discs"),
        pytest.param(24, {"lopsided": 0.7}, PEAKS, id="lopsided"),
        pytest.param(40, {"seeing": 4.0}, [35] * 9, id="faint"),
        pytest.param(75, {"seeing": 4.0}, [5e4], id="one bright"),
        pytest.param(260, {"seeing": 5.0}, [2000], id="one of half the image"),
    ],
)
def test_defocused_stars_are_rings_of_their_diameter(diameter, shape, peaks):
    metrics = measure(make_star_field(donut(diameter, **shape), peaks))
    assert metrics["ring_fraction"] > 0.7
    assert metrics["ring_diameter_px"] == pytest.approx(diameter, rel=0.12)
    assert not metrics["double_part"]
    assert not metrics["n_trails"]


@pytest.mark.parametrize("is_masked", [True, False], ids=["masked", "below the stated limit"])
def test_saturated_stars_are_not_rings(is_masked):
    image = make_sky(
        (IMAGE_SIDE_PX, IMAGE_SIDE_PX), stars=make_star_field(moffat(5.0, 6.0), np.geomspace(3e6, 500, 16))
    )
    metrics = run_quality(image.clip(0, 6e4), np.where(is_masked & (image > 6e4), SAT, 0).astype(np.int32)).metrics
    assert metrics["ring_fraction"] == 0
    assert fwhm_px(metrics) == pytest.approx(5.0, rel=0.1)


@pytest.mark.parametrize(("length", "angle_deg"), [(14, 0), (20, 77), (60, 90), (115, 150)])
def test_trails_have_their_length_and_direction(length, angle_deg):
    metrics = measure(make_star_field(trail(length, angle_deg), PEAKS[::2]))
    assert metrics["trail_fraction"] > 0.7
    assert metrics["trail_length_arcsec"] == pytest.approx(length * SCALE, rel=0.08)
    assert (metrics["trail_angle_deg"] - angle_deg + 90) % 180 == pytest.approx(90, abs=2)
    assert [metrics[name] for name in ("n_point_sources", "n_rings", "n_streaks")] == [0, 0, 0]
    assert not metrics["double_part"]


def test_short_trails_are_elongated_stars():
    metrics = measure(make_star_field(trail(7, 30), PEAKS))
    assert metrics["trail_fraction"] == 0
    assert metrics["psf_e"] > 0.4


def test_a_tracked_target_among_trails_is_a_point_source():
    assert (
        measure(add_stamp(make_star_field(trail(30, 20), PEAKS), 1e4 * moffat(3.0), 300, 300))["n_point_sources"] == 1
    )


@pytest.mark.parametrize("distance", [9, 25])
def test_doubled_stars_are_neither_trails_nor_rings(distance):
    metrics = measure(STARS + 0.8 * np.roll(STARS, distance, axis=1))
    assert metrics["double_part"] > 0.7
    assert metrics["n_trails"] == metrics["n_rings"] == 0


@pytest.mark.parametrize("spread", [70, 1000], ids=["cluster", "Milky Way"])
def test_a_crowded_field_has_no_doubles_trails_rings_or_streaks(spread):
    metrics = measure(make_crowded_field(3000, spread=spread))
    assert [metrics[name] for name in ("double_part", "n_trails", "n_rings", "n_streaks")] == [0, 0, 0, 0]
    assert fwhm_px(metrics) == pytest.approx(4.0, rel=0.06)
    assert (metrics["extended_fraction"] > 0.05) == (spread < 100)


@pytest.mark.parametrize(
    ("lines", "n"),
    [
        pytest.param([((0, 100), (600, 420), 60)], 1, id="faint"),
        pytest.param([((150, 200), (400, 330), 500)], 1, id="ends inside"),
        pytest.param([((0, 500), (600, 100), 3000, 8.0)], 1, id="wide"),
        pytest.param([((0, 100), (600, 420), 300), ((100, 600), (300, 0), 300)], 2, id="two that cross"),
    ],
)
def test_streaks_are_counted_and_mapped(lines, n):
    frame = run_quality(
        make_sky((IMAGE_SIDE_PX, IMAGE_SIDE_PX), level=300.0, stars=STARS + sum(draw_line(*ends) for ends in lines))
    )
    assert frame.metrics["n_streaks"] == n
    assert 0.001 < np.mean(frame.areas["streaked"]) < 0.15
    assert fwhm_px(frame.metrics) == pytest.approx(4.0, rel=0.05)


def test_a_streak_is_found_where_it_crosses_a_cluster():
    assert measure(make_crowded_field(1500, spread=45) + draw_line((0, 130), (600, 520), 800))["n_streaks"] == 1


def test_overlapping_rings_do_not_lower_the_fraction():
    rings = make_star_field(donut(20), PEAKS)
    pairs = rings * (X < 350)
    assert measure(rings + np.roll(pairs, 16, axis=0))["ring_fraction"] > 0.8


def spiked_star():
    spikes = draw_line((0, 0), (600, 600), 1.0) + draw_line((0, 600), (600, 0), 1.0)
    return add_stamp(spikes * 3e4 / (1 + np.hypot(X - 300, Y - 300) / 15) ** 1.5, 3e7 * moffat(4.0, half=80), 300, 300)


@pytest.mark.parametrize(
    "make",
    [
        spiked_star,
        lambda: add_stamp(
            np.zeros((IMAGE_SIDE_PX, IMAGE_SIDE_PX)), 2e7 * moffat(40, 2.0, half=280, axis_ratio=9, angle=0.6), 300, 300
        ),
        lambda: draw_line((250, 0), (250, 600), 5000),
    ],
    ids=["diffraction spikes", "edge-on galaxy", "bad column"],
)
def test_other_lines_are_not_streaks(make):
    metrics = measure(STARS + make())
    assert metrics["n_streaks"] == metrics["n_trails"] == 0


def test_a_nebula_is_extended_light_and_vignetting_is_not():
    r2 = (X - 300) ** 2 + (Y - 300) ** 2
    assert measure(STARS + 2000 * (1 - 0.3 * r2 / 424**2))["extended_fraction"] == 0
    assert 0.08 < measure(STARS + 400 * np.exp(-0.5 * r2 / 55**2))["extended_fraction"] < 0.2


@pytest.mark.parametrize("seed", range(12))
@pytest.mark.parametrize(("across", "along"), [(Y, X), (X, Y)], ids=["rows", "columns"])
def test_the_glow_along_the_boundary_of_two_amplifiers_is_not_a_streak(seed, across, along):
    band = 400.0 * np.exp(-0.5 * ((across - 300) / 7.0) ** 2) * (np.abs(along - 300) < 150)
    assert measure(STARS + band, seed=seed)["n_streaks"] == 0
