"""Only the current verdict has a colour, and the handover and the report serve the next observer."""

import re
from datetime import UTC, datetime

import pytest
from playwright.sync_api import expect
from pydantic import SecretStr

from payloads.verdict.verdict import Verdict
from rapid.display.settings import Tolerance
from rapid.stores.nightlog.store import NightLog
from tests.support.display.headline import blurred
from tests.support.display.stage import DAY_OBS, TOKEN, serve_display
from tests.support.display.verdict_on_pages import gather

pytestmark = pytest.mark.browser

GOOD = Verdict(judgement="good")


def expose(stage, seq_num: int, verdict: Verdict) -> None:
    stage.post(seq_num)
    stage.finish(range(9))
    gather(stage, verdict)


def read_colour(page) -> str:
    return page.locator("#verdict .word").evaluate("word => getComputedStyle(word).color")


@pytest.fixture
def page(open_page, stage, serve):
    """Return *Now* after two Good exposures, with a clock that the test can advance."""
    stage.pretend_to_run()
    url = serve(stage.settings.model_copy(update={"token": SecretStr(TOKEN)}))
    page = open_page("about:blank")
    page.clock.install()
    page.add_init_script("sessionStorage.setItem('rapid.name', 'ann')")
    page.goto(f"{url}/#token={TOKEN}")
    for seq_num in (1, 2):
        expose(stage, seq_num, GOOD)
        expect(page.locator("#seq")).to_have_text(f"00000{seq_num}")
    expect(page.locator("#verdict .word")).to_have_text("Good")
    return page


def test_an_earlier_exposure_is_history_beside_the_newest_action_until_nobody_looks(page, stage):
    green = read_colour(page)
    page.keyboard.press("ArrowLeft")
    expect(page.locator("#seq")).to_have_text("000001")
    expose(stage, 3, blurred())

    expect(page.locator("#verdict-currency")).to_have_text(f"Now Bad. {blurred().advice} Earlier exposure.")
    expect(page).to_have_title(re.compile("^✕ Bad"))
    assert read_colour(page) != green

    page.clock.fast_forward(61_000)
    expect(page.locator("#seq")).to_have_text("000003")
    expect(page.locator("#verdict-currency")).to_be_empty()


def test_a_grade_fades_and_gives_its_age_while_exposures_wait(page, stage):
    green = read_colour(page)
    stage.post(3)
    expect(page.locator("#verdict-currency")).to_have_text(re.compile(r"A newer exposure is waiting\. .* \d+ s old"))
    expect(page).to_have_title(re.compile("^◐ Waiting"))
    assert read_colour(page) != green

    stage.finish(range(9))
    gather(stage, GOOD)
    expect(page.locator("#verdict-currency")).to_be_empty()
    assert read_colour(page) == green


def test_a_grade_fades_and_gives_its_age_without_a_connection(open_page, stage):
    stage.pretend_to_run()
    with serve_display(stage.settings) as url:
        page = open_page(url, may_complain=True)
        expose(stage, 1, GOOD)
        expect(page.locator("#verdict .word")).to_have_text("Good")
        green = read_colour(page)
    expect(page.locator("#verdict-currency")).to_have_text(re.compile(r"No connection\. This verdict is \d+ s old"))
    assert read_colour(page) != green


def test_a_tile_out_of_tolerance_has_the_colour_of_the_banner(open_page, stage, serve):
    tolerances = {"sky": Tolerance(high=0.1, reason="a dark sky", set_by="Ann", since="2026-11-01")}
    page = open_page(serve(stage.settings.model_copy(update={"tolerances": tolerances})))
    for seq_num, (verdict, text) in enumerate([(GOOD, "out of tolerance"), (blurred(), "✕ out of tolerance")], 1):
        expose(stage, seq_num, verdict)
        expect(page.locator("[data-tile=sky] .note")).to_have_text(text)
        expect(page.locator("[data-tile=sky]")).to_have_attribute("data-state", "missed" if verdict is GOOD else "bad")


def test_the_focal_plane_appears_only_with_an_odd_ccd_or_on_request(page, stage):
    image = page.locator(".mosaic").bounding_box()
    for seq_num, odd_fwhm in ((3, 0.85), (4, 1.3), (5, 0.8)):
        stage.post(seq_num)
        stage.finish(range(9), metrics=lambda ccd, _, odd=odd_fwhm: {"psf_fwhm_arcsec": odd if ccd == 4 else 0.8})
        gather(stage, GOOD)
        expect(page.locator("#seq")).to_have_text(f"00000{seq_num}")
        expect(page.locator("#plane")).to_be_visible(visible=odd_fwhm > 1)
        assert page.locator(".mosaic").bounding_box() == image

    page.get_by_role("button", name="Focal plane").click()
    expect(page.locator("#plane")).to_be_visible()


def test_a_key_grades_the_exposure_and_no_check_is_claimed(page):
    expect(page.locator("#verdict .reason")).to_have_text("No fault was found.")
    page.keyboard.press("b")
    expect(page.locator("#verdict .word")).to_have_text("Bad (observer override)")


def test_the_tiles_of_a_phone_hold_still(page, stage):
    page.set_viewport_size({"width": 390, "height": 844})
    before = page.locator("#tiles").bounding_box()["y"]
    expose(stage, 3, blurred())
    expect(page.locator("#verdict .word")).to_have_text("Bad")
    assert page.locator("#tiles").bounding_box()["y"] == before


@pytest.mark.parametrize(("values", "is_patterned"), [([0.24, 0.33, 0.42], True), ([0.29, 0.30, 0.31], False)])
def test_a_map_beyond_its_limit_is_pink_and_shows_only_a_real_pattern(page, values, is_patterned):
    colours = page.evaluate(
        """async values => {
          const { ColourScale } = await import("/static/js/shared/colours.js");
          const scale = new ColourScale(values, { better: "larger", limit: 0.75 });
          return values.map(value => scale.at(scale.fraction(value)));
        }""",
        values,
    )
    assert all(red > green for red, green, _ in colours)
    assert (colours[0][1] - colours[-1][1] > 100) is is_patterned


def test_the_log_has_the_last_nights_notes_newest_first_and_no_empty_card(open_page, stage, url):
    stage.put_night(2, day_obs=DAY_OBS - 2)
    stage.put_night(2, day_obs=DAY_OBS - 1)
    night_log = NightLog(stage.results.engine)
    for day_obs, text in ((DAY_OBS - 2, "Old."), (DAY_OBS - 1, "First."), (DAY_OBS - 1, "Second.")):
        night_log.write(stage.camera.name, day_obs, author="ann", now=datetime.now(UTC), text=text)
    stage.post(1, image_type="bias")

    page = open_page(f"{url}/log")
    expect(page.locator(".handover-note")).to_have_text([re.compile("Second.$"), re.compile("First.$")])
    expect(page.locator("#handover section")).to_have_count(1)


def test_the_report_obeys_the_red_light(open_page, stage, url):
    stage.put_night(2)
    page = open_page(url)
    page.evaluate("localStorage.setItem('rapid.red', 'true')")
    page.goto(f"{url}/night/{DAY_OBS}/report")
    expect(page.locator("html")).to_have_css("filter", re.compile("feColorMatrix"))
    expect(page.locator("body")).to_have_css("background-color", "rgb(14, 17, 22)")
