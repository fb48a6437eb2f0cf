"""Comparing two exposures in the image viewer, by blinking or side by side."""

import io
import re

import numpy as np
import pytest
from PIL import Image
from playwright.sync_api import expect

from rapid.definitions.exposure.ids import N_SEQ_NUMS
from tests.support.browser import HeldRequest
from tests.support.viewer import simulated_night as sky
from tests.support.viewer.helpers import read_colours
from tests.support.viewer.page_reading import (
    save_screenshot,
    wait_until_drawn,
)
from tests.support.viewer.simulated_night import BEFORE, FIELD, NO_ANGLE

pytestmark = [pytest.mark.browser, pytest.mark.timeout(900)]


@pytest.mark.parametrize(
    ("exposure_id", "more"), [(FIELD, "&blink=template&correction=raw"), (BEFORE, "&correction=calibrated")]
)
def test_blinking_with_an_image_that_lacks_the_processing_stage_keeps_the_current_image(open_viewer, exposure_id, more):
    page = open_viewer(exposure_id=exposure_id, more=more)
    own = read_colours(page)
    page.evaluate(
        """() => {
          const { prototype } = CanvasRenderingContext2D, { fillText } = prototype;
          window.drawn = [];
          prototype.fillText = function (text, ...place) { drawn.push(text); fillText.call(this, text, ...place); };
        }"""
    )
    page.keyboard.down("b")
    page.wait_for_function("() => drawn.some((text) => text.endsWith('blinking the corrected images'))")
    assert np.array_equal(read_colours(page), own)


@pytest.mark.parametrize("other", ["previous", "3", "template"])
def test_blinking_keeps_a_star_in_place_despite_dither_rotation_and_a_wrong_header(open_viewer, other):
    page = open_viewer((510, 514), more=f"&blink={other}")
    own = read_colours(page)
    page.keyboard.down("b")
    if other != "template":
        x, y = (round(float(item)) for item in sky.pixel_in(BEFORE, 510, 514))
        expect(page.locator("#value")).to_contain_text(re.compile(rf"x ({x - 1}|{x}|{x + 1}) +y ({y - 1}|{y}|{y + 1})"))
    shown = read_colours(page)
    save_screenshot(page, f"blink_{other}")
    assert 0.9 < np.corrcoef(own.ravel(), shown.ravel())[0, 1] < 0.999
    assert shown.mean() == pytest.approx(own.mean(), rel=0.05)
    page.keyboard.up("b")
    assert np.array_equal(read_colours(page), own)


def test_blinking_matches_the_sky_level_of_a_darker_frame(open_viewer):
    page = open_viewer((300, 120), more="&blink=1")  # the bias has no sky at all
    own = read_colours(page)
    page.keyboard.down("b")
    expect(page.locator("#value")).to_have_text(re.compile(r"(?<![\d.])[−-]?\d{1,2}\.\d+ e⁻"))
    other = read_colours(page)
    assert not np.array_equal(other, own)
    assert np.median(other) == pytest.approx(np.median(own), abs=12)


def read_middle(page, selector: str) -> np.ndarray:
    """Return the grey values of the middle of a picture."""
    shot = Image.open(io.BytesIO(wait_until_drawn(page).locator(selector).screenshot())).convert("L")
    return np.asarray(shot, float)[shot.height // 2 - 60 :, shot.width // 2 - 60 :][:120, :120].ravel()


def correlate_middles(page) -> float:
    """Return the correlation of the middles of two pictures that stand side by side."""
    return np.corrcoef(read_middle(page, ".pixels"), read_middle(page, "#mosaic .beside"))[0, 1]


def split_and_read_label(page) -> str:
    """Show the previous exposure beside the picture, and return its label once everything has loaded."""
    page.get_by_role("button", name="split", exact=True).click()
    beside = page.locator("#mosaic .beside")
    expect(beside).to_have_attribute("aria-label", re.compile(f"{BEFORE % N_SEQ_NUMS:06d}, aligned"))
    wait_until_drawn(page)
    return beside.get_attribute("aria-label")


def test_two_frames_stand_side_by_side_with_the_same_star_in_the_middle(open_viewer):
    page = open_viewer((510, 514))
    page.get_by_role("button", name="split", exact=True).click()
    beside = page.locator("#mosaic .beside")
    expect(beside).to_have_attribute(
        "aria-label", re.compile(f"{BEFORE % N_SEQ_NUMS:06d}, aligned on the sky by stars")
    )
    assert 0.9 < correlate_middles(page) < 0.999
    assert "split=1" in page.url


def test_a_frame_without_stars_is_aligned_by_its_header(open_viewer):
    def forget_stars(route):
        details = route.fetch().json()
        route.fulfill(json=details | {"stars": {}})

    page = open_viewer((510, 514))
    page.route(re.compile(rf"/api/exposures/{BEFORE}/detectors/\d+/picture"), forget_stars)
    label = split_and_read_label(page)
    save_screenshot(page, "split_without_stars")
    assert np.ptp(read_middle(page, "#mosaic .beside")) > 20, "the second picture is blank"
    assert label.endswith("aligned on the sky by headers")


def test_the_viewer_is_busy_until_the_second_frame_can_be_drawn(open_viewer):
    page = open_viewer()
    details = HeldRequest(page, re.compile(f"/api/exposures/{BEFORE}/detectors/94/picture"))
    page.get_by_role("button", name="split", exact=True).click()
    expect(page.locator("#mosaic .beside")).to_have_attribute(
        "aria-label", re.compile(f"{BEFORE % N_SEQ_NUMS:06d}, aligned")
    )
    # Timers fire in order, so the viewer's shorter pause after its last frame ends first.
    page.evaluate("() => new Promise((done) => setTimeout(done, 500))")
    assert page.locator("#mosaic").get_attribute("aria-busy") == "true"
    details.release()
    wait_until_drawn(page)


@pytest.mark.parametrize("choice", ["previous", "template"])
def test_a_link_opens_two_frames_side_by_side(open_viewer, choice):
    page = open_viewer(more=f"&split=1&blink={choice}")
    name = f"{BEFORE % N_SEQ_NUMS:06d}" if choice == "previous" else choice
    expect(page.locator("#mosaic .beside")).to_have_attribute("aria-label", re.compile(f"Second image: {name}"))


def forget_north(route):
    """Give an exposure a wrong, assumed north, and displace it by 20 pixels, which only its stars can reveal."""
    picture = route.fetch().json()
    for ccd in picture["detectors"]:
        ccd["is_angle_known"] = False
        ccd["x_mm"] += 20 * ccd["pixel_mm"]
        ccd["sky"] |= {name: [-value for value in ccd["sky"][name]] for name in ("east", "north")}
    route.fulfill(json=picture)


@pytest.mark.parametrize("n_failures", [0, 1], ids=["at once", "after a failed request"])
def test_a_frame_whose_north_is_only_assumed_is_aligned_by_its_stars(open_viewer, n_failures):
    page = open_viewer(more="&blink=next", may_complain=bool(n_failures))
    page.route(re.compile(f"/api/exposures/{NO_ANGLE}/picture$"), forget_north)
    if n_failures:
        stars = re.compile(rf"/api/exposures/{NO_ANGLE}/detectors/\d+/picture")
        page.route(stars, lambda route: route.fulfill(status=503), times=n_failures)
    page.get_by_role("button", name="split", exact=True).click()
    beside = page.locator("#mosaic .beside")
    expect(beside).to_have_attribute("aria-label", re.compile(f"{NO_ANGLE % N_SEQ_NUMS:06d}, aligned by stars"))
    assert correlate_middles(page) > 0.9


def test_a_rotated_frame_whose_north_is_only_assumed_is_aligned_by_pixel(open_viewer):
    page = open_viewer()
    page.route(re.compile(f"/api/exposures/{BEFORE}/picture$"), forget_north)
    assert split_and_read_label(page).endswith("aligned by pixel")


def test_the_last_good_exposure_of_the_target_can_be_compared(address, open_page):
    def grade_as_good(route):
        rows = route.fetch().json()
        for row in rows["exposures"]:
            row["headline"]["mark"] = "good"
        route.fulfill(json=rows)

    page = wait_until_drawn(open_page(f"{address}/exposure/{FIELD}#blink=good"))
    page.route(re.compile(r"/api/nights/\d+$"), grade_as_good)
    page.get_by_role("button", name="split", exact=True).click()
    expect(page.locator("#mosaic .beside")).to_have_attribute(
        "aria-label", re.compile(f"{BEFORE % N_SEQ_NUMS:06d}, aligned")
    )
