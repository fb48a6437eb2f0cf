"""The Now page of a single-CCD camera, with its star stamps and FWHM map."""

import re

import httpx
import numpy as np
import pytest
from playwright.sync_api import expect

from tests.support.viewer import simulated_night as sky
from tests.support.viewer.page_reading import (
    read_card,
)
from tests.support.viewer.simulated_night import FIELD

pytestmark = [pytest.mark.browser, pytest.mark.timeout(900)]


def test_now_shows_one_ccd_as_a_large_sharp_image_with_stars_and_a_map(address, open_page):
    page = open_page(f"{address}/?exposure={FIELD}", width=1366, height=768)
    image = page.locator(f"#mosaic img[src*='{FIELD}/detectors']")
    expect(image).to_have_js_property("naturalWidth", sky.WIDTH)
    assert image.bounding_box()["height"] > 450
    expect(page.locator("#plane")).to_be_hidden()
    page.locator("#evidence-kinds").get_by_role("button", name="FWHM").click()
    expect(page.locator("#evidence-view canvas[role=img]")).to_have_attribute(
        "aria-label", re.compile(r"FWHM 0\.\d\d( to [01]\.\d\d)?″")
    )
    page.get_by_role("button", name="Stars", exact=True).click()
    expect(page.locator(".stamps a").first).to_be_visible()
    page.locator(".stamps a").first.click()
    assert read_card(page, "Star")["FWHM (moments)"][0] == pytest.approx(0.9, abs=0.2)


def test_night_has_a_grid_of_stars_at_one_scale(address, open_page):
    page = open_page(f"{address}/night/{FIELD // 100_000}?view=stars", width=1366, height=768)
    expect(page.locator(f".star-card[data-id='{FIELD}'] canvas")).to_be_visible()
    expect(page.locator(".star-card button", has_text="…")).to_have_count(0)
    assert len(set(page.locator(".star-card canvas").evaluate_all("all => all.map((one) => one.width)"))) == 1


def test_stamps_are_centred_on_stars_in_their_ninth_of_the_field(address):
    stamps = httpx.get(f"{address}/api/exposures/{FIELD}/evidence/stamps", timeout=300).json()["stamps"]
    assert len(stamps) >= 7
    for stamp in stamps:
        assert (stamp["column"], 2 - stamp["row"]) == (3 * stamp["x"] // sky.WIDTH, 3 * stamp["y"] // sky.HEIGHT)
        pixels = np.array(stamp["pixels"])
        assert pixels[len(pixels) // 2, len(pixels) // 2] > 200
