"""Using the image viewer with a keyboard, on a phone, and through links."""

import re

import pytest
from playwright.sync_api import expect

from tests.support.display.accessibility import axe_source, violations
from tests.support.viewer import simulated_night as sky
from tests.support.viewer.page_reading import (
    find_viewer_centre,
    read_card,
    save_screenshot,
    wait_until_drawn,
)
from tests.support.viewer.simulated_night import FIELD, STAR

pytestmark = [pytest.mark.browser, pytest.mark.timeout(900)]


def test_the_viewer_keeps_the_keyboard_focus_across_exposures(open_viewer):
    page = open_viewer()
    page.keyboard.press("ArrowRight")
    expect(page).to_have_url(re.compile(f"{sky.NO_ANGLE}#"))
    expect(wait_until_drawn(page).locator("#value")).to_contain_text(re.compile("x 51[01] +y 51[34]"))
    page.keyboard.press("r")
    assert read_card(page, "Star")["R22_S11"] == pytest.approx(STAR, abs=0.06)
    view = page.url.partition("#")[2]
    page.get_by_text("more ▾", exact=True).click()
    page.get_by_role("button", name="Older exposure").click()
    expect(page).to_have_url(re.compile(re.escape(f"{FIELD}#{view}")))
    wait_until_drawn(page)


def test_an_invalid_url_parameter_is_reported_and_the_others_apply(open_viewer):
    page = open_viewer(more="&correction=rwa&levels=5,1&grid=1&marks=x;94,1,2")
    expect(page.locator("#address")).to_contain_text("the nearest is raw")
    expect(page.get_by_role("button", name="grid", exact=True)).to_have_attribute("aria-pressed", "true")


def test_on_a_phone_a_tap_opens_a_sheet_a_pinch_zooms_and_a_long_press_marks(open_viewer):
    page = open_viewer(width=390, height=800, has_touch=True, is_mobile=True, may_complain=True)
    x, y = find_viewer_centre(page)
    page.touchscreen.tap(x, y)
    assert read_card(page, "Star")["this pixel"][0] > 20_000
    sheet = page.locator("#mosaic .card").bounding_box()
    assert (sheet["width"], sheet["y"] + sheet["height"]) == pytest.approx((390, 800))
    save_screenshot(page, "phone")
    page.get_by_role("button", name="Close (Esc)").tap()
    fingers = page.context.new_cdp_session(page)
    for kind, offsets in (("Start", (-30, 30)), ("Move", (-60, 60)), ("End", ()), ("Start", (0,))):
        points = [{"x": x + offset, "y": y} for offset in offsets]
        fingers.send("Input.dispatchTouchEvent", {"type": f"touch{kind}", "touchPoints": points})
    expect(page).to_have_url(re.compile(r",8&window=[^&]+&marks=94,"))


def test_on_a_phone_in_landscape_everything_fits_and_the_star_stays_visible(open_viewer):
    page = open_viewer(width=780, height=360, has_touch=True, is_mobile=True, more="&large=1")
    x, y = find_viewer_centre(page)
    page.touchscreen.tap(x, y)
    read_card(page, "Star")
    expect(page).not_to_have_url(re.compile("view=-1.2,"))
    assert page.locator("#mosaic .card").bounding_box()["x"] >= 390
    expect(page.locator("#histogram")).to_be_in_viewport(ratio=1)
    save_screenshot(page, "phone_on_its_side")


def test_the_keyboard_alone_measures_and_both_themes_are_accessible(open_viewer):
    page = open_viewer(reduced_motion="reduce", may_complain=True)
    page.mouse.move(2, 2)
    page.get_by_role("button", name="Fill the window").focus()
    for key in ("Tab", "d", "Shift+ArrowLeft", "d"):
        wait_until_drawn(page).keyboard.press(key)
    assert read_card(page, "Line")["distance"][1] == 10
    for key in ("Shift+ArrowRight", "r"):
        wait_until_drawn(page).keyboard.press(key)
    read_card(page, "Star")
    page.evaluate(axe_source())
    assert violations(page) == []
    page.keyboard.press("t")
    page.get_by_text("more ▾", exact=True).click()
    save_screenshot(page, "light")
    assert violations(page) == []
    page.keyboard.press("?")
    expect(page.locator("dialog h2")).to_have_text(["In the image viewer", "Elsewhere"])


def test_the_link_of_a_view_keeps_its_star(open_viewer, open_page):
    page = open_viewer()
    page.keyboard.press("r")
    card = read_card(page, "Star")
    expect(page).to_have_url(re.compile("star=94,"))
    assert read_card(open_page(page.url), "Star")["FWHM (moments)"] == card["FWHM (moments)"]
