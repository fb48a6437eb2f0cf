"""Measurements in the image viewer, compared with the pipeline's tables, numpy, photutils and astropy."""

import json
import re

import numpy as np
import pytest
from astropy.modeling import fitting, models
from astropy.stats import mad_std
from photutils.aperture import CircularAperture
from photutils.psf import fit_fwhm
from playwright.sync_api import expect

from tests.support.viewer import simulated_night as sky
from tests.support.viewer.helpers import drag, true_offset
from tests.support.viewer.page_reading import (
    find_viewer_centre,
    read_card,
    read_pixel_value,
    read_sky_position,
    save_screenshot,
    wait_until_drawn,
)
from tests.support.viewer.simulated_night import FIELD, STAR

pytestmark = [pytest.mark.browser, pytest.mark.timeout(900)]


@pytest.mark.slow("its fixtures process five exposures and start the low-priority image process")
def test_the_pointer_shows_the_true_pixel_in_electrons_and_counts(night, open_viewer):
    page = open_viewer((300, 120), zoom=8)
    x, y, values = read_pixel_value(page)
    electrons = night.frames[FIELD].image[120, 300]
    assert (x, y) == (300, 120)
    assert values == pytest.approx({"e⁻": electrons, "ADU": electrons / sky.GAIN}, abs=0.06)
    assert read_sky_position(page).separation(sky.make_true_wcs(FIELD).pixel_to_world(x, y)).arcsec < 0.15
    page.keyboard.press("ArrowUp")
    expect(page.locator("#value")).to_contain_text("R22_S11 C02 x 300 y 121")
    page.get_by_role("button", name="raw", exact=True).click()
    wait_until_drawn(page).mouse.move(*find_viewer_centre(page))
    assert read_pixel_value(page)[2]["ADU"] == night.counts[FIELD][120, 300]


def test_a_click_measures_a_star_as_photutils_does_and_does_not_scroll(night, open_viewer):
    page = open_viewer(permissions=["clipboard-read"])
    x, y = find_viewer_centre(page)
    scrolled = page.evaluate("scrollY")
    page.mouse.click(x + 9, y - 7)
    card, light = read_card(page, "Star"), night.frames[FIELD].image - sky.SKY_E
    assert card["R22_S11"] == pytest.approx(STAR, abs=0.06)
    # The Gaussian of photutils is integrated over pixels, while moments include the pixel's variance of 1/12.
    theirs = np.hypot(fit_fwhm(light, xypos=STAR, fit_shape=21)[0], 2.3548 / 12**0.5)
    assert card["FWHM (moments)"][1] == pytest.approx(theirs, rel=0.005)
    assert card["FWHM (profile)"][1] == pytest.approx(2 * 4.5 * (2 ** (1 / 3.5) - 1) ** 0.5, rel=0.01)
    assert card["flux"][0] == pytest.approx(
        CircularAperture(STAR, card["flux"][1]).to_mask().get_values(light).sum(), rel=0.005
    )
    assert card["peak"][1] == round(100 * (card["peak"][0] + sky.SKY_E) / 130_000)
    assert card["from slit"] == pytest.approx(true_offset(sky.SLIT, STAR), abs=0.07)
    assert page.evaluate("scrollY") == scrolled
    save_screenshot(page, "star")

    def copied(name):
        page.get_by_role("button", name=name, exact=True).click()
        return page.evaluate("navigator.clipboard.readText()")

    assert copied("copy from slit") == "offset_radec: {{ra: {}, dec: {}}}".format(*card["from slit"])
    expect(page.get_by_role("button", name="dataId")).to_have_count(0)  # One CCD on one computer has no Butler.
    assert copied("pixel").startswith("go: {ccd: R22_S11, x: 510.")
    expect(page.get_by_role("link", name="Atlas")).to_have_attribute(
        "href", re.compile(r"at=60\.0\d+,-29\.99\d+&file=http%3A")
    )


def test_selecting_a_star_in_the_table_shows_it_with_the_same_values(night, address, open_page):
    page = open_page(f"{address}/exposure/{FIELD}?detector=94")
    stars = night.frames[FIELD].tables["stars"]
    for n in np.flatnonzero(stars["is_psf_star"])[::8]:
        row = page.locator(f"#stars tr[data-star='{n}']")
        expect(row).to_contain_text(re.compile(r"0[34]:\d\d:\d\d\.\d\d"))
        row.click()
        card = read_card(page, "Star")
        expect(page.locator("#mosaic .card")).to_be_in_viewport()
        assert card["R22_S11"] == pytest.approx([stars["x"][n], stars["y"][n]], abs=0.06)
        assert card["FWHM (moments)"][0] == pytest.approx(stars["fwhm_arcsec"][n], abs=0.01)
        assert card["ellipticity"][0] == pytest.approx(np.hypot(stars["e1"][n], stars["e2"][n]), abs=0.002)
        assert card["flux"][0] == pytest.approx(stars["flux_e"][n], rel=0.005)
        page.keyboard.press("Escape")


def test_box_line_and_cuts_agree_with_numpy_and_astropy(night, open_viewer):
    page, image = open_viewer((510, 514)), night.frames[FIELD].image.astype(float)
    for key, title, cut in (
        ("j", "Cut along row 514", image[514, 480:541]),
        ("k", "Cut along column 510", image[484:545, 510]),
    ):
        page.keyboard.press(key)
        theirs = fitting.TRFLSQFitter()(models.Gaussian1D(3e4, 30, 2), np.arange(61), cut - sky.SKY_E)
        assert read_card(page, title)["FWHM"][1] == pytest.approx(theirs.fwhm, rel=0.005)
    save_screenshot(page, "cut")
    for key, title in (
        ("l", "Cut along row"),
        ("h", "Box"),
        ("c", "Cut along column"),
        ("a", "Star"),
        ("e", "Contours"),
    ):
        page.keyboard.press(key)
        read_card(page, title)
    save_screenshot(page, "contours")
    page.keyboard.press("Escape")
    drag(page, "Control", (-200, 120), (40, -84))
    card, box = read_card(page, "Box of 61 . 52"), image[484:536, 460:521]
    assert card["median"] + card["mean"] == pytest.approx(
        [np.median(box), mad_std(box), box.mean(), box.std()], rel=5e-4
    )
    page.keyboard.press("Escape")
    drag(page, "Alt", (-160, 120), (80, -60))
    card, (east, north) = read_card(page, "Line"), true_offset((470, 484), (530, 529))
    assert card["distance"] == pytest.approx([15, 75], abs=0.1)
    assert card["angle"][0] == pytest.approx(np.degrees(np.arctan2(east, north)), abs=0.2)
    save_screenshot(page, "line")
    page.mouse.move(2, 2)
    page.keyboard.press("r")
    expect(page).to_have_url(re.compile("/requests$"))


def test_statistics_and_histograms_match_numpy(open_viewer):
    page, rng = open_viewer(), np.random.default_rng(4)
    for n in (1, 2, 7, 100, 6000, 6001):
        for values in (rng.normal(0, 30, n), rng.poisson(2, n) - 1, rng.lognormal(5, 3, n), np.full(n, -3)):
            good = values.astype(np.float32).astype(float)
            ours = page.evaluate(
                """async (values) => {
                  const { histogram, statisticsOf } = await import("/static/js/viewer/statistics.js");
                  const { sorted, ...found } = statisticsOf(Float32Array.from([NaN, ...JSON.parse(values), Infinity]));
                  return { ...found, counts: histogram(sorted, 20, (value) => value / 4 + 10) };
                }""",
                json.dumps(good.tolist()),
            )
            assert ours.pop("counts") == np.histogram(good, np.arange(-40, 45, 4))[0][:20].tolist()
            theirs = {name: getattr(np, name)(good) for name in ("sum", "mean", "median", "min", "max")}
            assert ours == pytest.approx(theirs | {"n": n, "scatter": mad_std(good), "deviation": good.std()}, rel=1e-5)
