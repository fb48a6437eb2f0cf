"""How the image viewer draws an image: stretch, masks, smoothing and orientation."""

import re

import numpy as np
import pytest
from astropy.visualization import ZScaleInterval
from PIL import Image
from playwright.sync_api import expect
from scipy.ndimage import gaussian_filter

from tests.support.viewer import simulated_night as sky
from tests.support.viewer.helpers import drag, read_colours
from tests.support.viewer.page_reading import (
    find_viewer_centre,
    read_card,
    read_sky_position,
    save_screenshot,
    wait_until_drawn,
)
from tests.support.viewer.simulated_night import BEFORE, BIAS, FIELD, FLAT

pytestmark = [pytest.mark.browser, pytest.mark.timeout(900)]


@pytest.mark.parametrize(
    ("name", "exposure_id", "pixel", "zoom", "more", "title"),
    [
        ("galaxy", FIELD, sky.GALAXY, 2, "&colours=viridis&smooth=2", "Wider than a star"),
        ("saturated", FIELD, sky.SATURATED, 3, "&mask=1", "Saturated star"),
        ("crowded", FIELD, sky.CLUSTER, 1.2, "&grid=1&north=1&stars=1", "Star|Wider"),
        ("flat", FLAT, (400, 500), 0.5, "", "Box"),
        ("bias", BIAS, (400, 400), 0.5, "&correction=raw", "Box"),
    ],
)
def test_each_image_type_has_contrast_and_a_measurement_card(open_viewer, name, exposure_id, pixel, zoom, more, title):
    page = open_viewer(pixel, zoom=zoom, exposure_id=exposure_id, more=more)
    colours = read_colours(page)
    assert colours[..., 1].std() > 10
    assert name != "saturated" or colours[5, 60, 1] > colours[5, 60, 0] + 100, "the bleed trail is green"
    page.keyboard.press("r")
    read_card(page, title)
    save_screenshot(page, name)


def test_mask_planes_are_switched_one_by_one(open_viewer):
    page = open_viewer(sky.SATURATED, zoom=3)

    def is_trail_green_after(action, plane):
        page.locator("#viewer-menu summary").click()
        getattr(page.locator(f"#mask-planes [value={plane}]"), action)()
        page.locator("#viewer-menu summary").click()
        red, green, _ = read_colours(page)[5, 60]
        return green > red + 100

    assert not is_trail_green_after("check", "CR")
    assert is_trail_green_after("check", "SAT")
    expect(page).to_have_url(re.compile("hide=BAD,INTRP,EDGE,"))
    assert not is_trail_green_after("uncheck", "SAT")


@pytest.mark.parametrize("sigma", [1, 4])
def test_smoothing_matches_scipy_at_edges_and_beside_missing_pixels(open_viewer, sigma):
    page, margin, rng = open_viewer(), int(np.ceil(2.5 * sigma)), np.random.default_rng(3)
    edge, corner = [np.s_[:, :3]], [np.s_[-margin:], np.s_[:, -margin:]]
    for height, width in ((41, 34), (44, 40), (2 * margin + 1, 31), (30, 2 * margin + 3)):
        for missing in ([], edge, corner, [np.s_[:, 4], np.s_[2]], [*edge, np.s_[height // 2, width // 2]]):
            values = rng.normal(900, 30, (height, width))
            for pixels in missing:
                values[pixels] = np.nan
            ours = page.evaluate(
                """async ([values, width, height, sigma]) => {
                  const { smooth } = await import("/static/js/viewer/smoothing.js");
                  return [...smooth({ width, height, values: Float32Array.from(values) }, sigma).values];
                }""",
                [values.ravel().tolist(), width, height, sigma],
            )
            planes = np.nan_to_num(values), 1.0 * (values > 0)
            sums, weights = (gaussian_filter(item, sigma, radius=margin) for item in planes)
            inner = np.s_[margin:-margin, margin:-margin]
            assert ours == pytest.approx((sums[inner] / weights[inner]).ravel(), abs=1e-3)


def test_smoothing_matches_scipy_across_tile_borders(night, open_viewer):
    page = open_viewer((511.5, 255.5), zoom=1, more="&levels=870,960&curve=linear&smooth=4&large=1", height=380)
    page.get_by_text("more ▾", exact=True).click()
    for sigma, (x, y) in ((1, (512, 256)), (2, (512, 256)), (2, (512, 455))):
        page.get_by_role("combobox", name="Smooth").select_option(str(sigma))
        page.evaluate(f"location.hash += '&view={x - 512},{500 - y},1'")
        shown = np.array(
            wait_until_drawn(page)
            .locator("#mosaic .pixels")
            .evaluate(
                """(canvas) => {
                  const copy = new OffscreenCanvas(100, 100).getContext("2d");
                  copy.drawImage(canvas, 50 - (canvas.width >> 1), 50 - (canvas.height >> 1));
                  return [...copy.getImageData(0, 0, 100, 100).data.filter((_, n) => n % 4 === 0)];
                }"""
            )
        ).reshape(100, 100)[::-1]
        theirs = gaussian_filter(night.frames[FIELD].image, sigma, radius=int(np.ceil(2.5 * sigma)))
        greys = 255 * np.clip((theirs - 870) / 90, 0, 1)
        # The centre of an odd-sized canvas lies within a pixel, and tiles overlap by a fraction of one.
        positions = [np.s_[y - 50 + v : y + 50 + v, x - 50 + u : x + 50 + u] for u in (-1, 0, 1) for v in (-1, 0, 1)]
        assert np.min([np.abs(shown - greys[position]) for position in positions], axis=0).max() < 1.5


def test_north_is_up_and_east_is_left(open_viewer):
    page = open_viewer(zoom=1)
    page.keyboard.press("o")
    x, y = find_viewer_centre(wait_until_drawn(page))
    centre = read_sky_position(page)
    page.mouse.move(x - 200, y - 100)
    assert [
        angle.arcsec for angle in centre.spherical_offsets_to(read_sky_position(wait_until_drawn(page)))
    ] == pytest.approx([40, 20], abs=0.3)


def test_a_manual_stretch_shows_the_core_and_the_view_survives_reload_and_navigation(open_viewer):
    page = open_viewer(more="&levels=800,2000&correction=overscan")
    assert (read_colours(page)[..., 0] == 255).sum() > 1000
    drag(page, "Shift", (0, -100), (0, 110))
    before = read_colours(page)
    assert (before[..., 0] == 255).sum() == 0
    view = page.url.partition("#")[2]
    page.reload()
    assert np.abs(read_colours(page) - before).max() <= 1
    page.keyboard.press("ArrowLeft")
    expect(page).to_have_url(re.compile(re.escape(f"{BEFORE}#{view}")))
    wait_until_drawn(page).locator("#histogram").click(position={"x": 8, "y": 9})
    assert not wait_until_drawn(page).url.endswith(view)
    page.get_by_role("button", name="auto", exact=True).click()
    expect(page).not_to_have_url(re.compile("levels"))
    with page.expect_download() as saved:
        page.keyboard.press("s")
    with Image.open(saved.value.path()) as picture:
        assert picture.format == "PNG"
        assert picture.height > page.locator("#mosaic").bounding_box()["height"] + 40


def test_zscale_gives_the_limits_of_astropy(open_viewer):
    rng = np.random.default_rng(3)
    values = np.sort(np.concatenate([rng.normal(900, 30, 940), 900 + 10 ** rng.uniform(2, 4.5, 60)]))
    page = open_viewer(more="&curve=zscale")
    limits = page.evaluate("async (v) => (await import('/static/js/viewer/zscale.js')).zscale(v)", values.tolist())
    assert limits == pytest.approx(ZScaleInterval().get_limits(values), abs=1.0)
    assert 700 < float(page.locator("#level-low").input_value()) < sky.SKY_E
    assert sky.SKY_E < float(page.locator("#level-high").input_value()) < 1500
