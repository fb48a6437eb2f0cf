"""The Control page as an operator uses it, with a real job queue, control state and exclusions."""

import re
from collections.abc import Callable

import httpx
import pytest
from playwright.sync_api import Page, expect
from pydantic import SecretStr

from rapid.coordination.control.store import ControlStore
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.stores.exclusions.store import ExclusionStore
from tests.support.browser import HeldRequest
from tests.support.display.stage import TOKEN
from tests.support.waiting import TIMEOUT_S, wait_until

pytestmark = pytest.mark.browser


@pytest.fixture
def url(stage, serve):
    return serve(stage.settings.model_copy(update={"token": SecretStr(TOKEN)}))


@pytest.fixture
def control(stage):
    return ControlStore(stage.job_queue.connection, stage.camera, default_pipeline_registry())


@pytest.fixture
def exclusions(stage):
    return ExclusionStore(stage.results.engine)


@pytest.fixture
def open_control(open_page, url) -> Callable[..., Page]:
    def make(*, token: str = TOKEN, **options) -> Page:
        page = open_page(url + "/control", **options)
        expect(page.locator("#live")).to_have_text("live")
        expect(page.locator("#tools-preview")).not_to_be_empty()  # The settings and their pattern have loaded.
        if token:
            give_token(page, token)
        return page

    return make


def give_token(page, token=TOKEN):
    page.locator("#enter-token").click()
    page.locator("#token-name").fill("ann")
    page.locator("#token").fill(token)
    page.get_by_role("button", name="Continue").click()


def read_plane_label(page, text: str) -> None:
    expect(page.locator("#plane")).to_have_attribute("aria-label", re.compile(text))


def centre(page, stage, name: str) -> tuple[float, float]:
    """Return where a detector is on the screen, found by hovering as a person would."""
    box = page.locator("#plane").bounding_box()
    positions = stage.camera.detectors
    halves = [(p, p.focal_plane_size_mm[0] / 2, p.focal_plane_size_mm[1] / 2) for p in positions]
    x0, x1 = min(p.x_mm - w for p, w, _ in halves), max(p.x_mm + w for p, w, _ in halves)
    y0, y1 = min(p.y_mm - h for p, _, h in halves), max(p.y_mm + h for p, _, h in halves)
    scale = min((box["width"] - 8) / (x1 - x0), (box["height"] - 8) / (y1 - y0))
    position = stage.camera.by_name[name]
    x = box["x"] + box["width"] / 2 + (position.x_mm - (x0 + x1) / 2) * scale
    y = box["y"] + box["height"] / 2 - (position.y_mm - (y0 + y1) / 2) * scale
    page.mouse.move(x, y)
    expect(page.locator("#plane")).to_have_attribute("data-detector", name)
    return x, y


def click_detector(page, stage, name: str) -> None:
    page.mouse.click(*centre(page, stage, name))


def field(page, path: str):
    return page.locator(f'[data-field="{path}"]')


def exclude_as_another_user(url: str, detector: int) -> None:
    body, headers = {"targets": [detector], "reason": "noisy"}, {"Authorization": f"Bearer {TOKEN}"}
    httpx.post(f"{url}/api/exclusions", json=body, headers=headers, timeout=TIMEOUT_S).raise_for_status()


def test_the_page_shows_the_active_settings_and_their_author(open_control, control):
    control.change({"pattern": "R22_S11,R22_S00", "visit_mode": "alternating"}, by="bob", door="cli", reason="cirrus")
    page = open_control(token="")
    expect(page.locator("#in-force")).to_contain_text("version 1 set by bob")
    expect(page.locator("#in-force")).to_contain_text("cirrus")
    expect(page.locator("#f-pattern")).to_have_value("R22_S11,R22_S00")
    expect(field(page, "visit_mode").get_by_role("radio", name="alternating", exact=True)).to_be_checked()
    read_plane_label(page, "2 selected")
    log = page.locator("#log tbody tr")
    expect(log).to_have_count(1)
    expect(log.first).to_contain_text("pattern all → R22_S11,R22_S00")
    expect(page.locator("#who")).to_contain_text("read only")


def test_a_change_is_previewed_applied_with_the_token_and_read_back(open_control, control):
    page = open_control()
    expect(page.locator("#who")).to_contain_text("signed in as ann")
    page.locator("#f-pattern").fill("ccd_checkerboard")
    read_plane_label(page, "5 selected|4 selected")
    page.locator("#phases button").nth(1).click()
    expect(page.locator("#plane-note")).to_contain_text("of 9 science CCDs")
    field(page, "worker_mode").locator("label", has_text="preempting").click()
    page.get_by_text("Pipelines by image type").click()
    field(page, "pipelines.science").locator("select").select_option("donut")
    page.locator("summary", has_text="Timeouts").click()
    field(page, "timeouts.gather_s").locator("input").fill("8")
    diff = page.locator("#diff li")
    expect(diff).to_have_count(4)
    expect(diff.first).to_contain_text("pattern all → ccd_checkerboard")
    assert control.read().version == 0, "nothing changes before it is applied"
    page.locator("#reason").fill("clouds")
    page.locator("#apply").click()
    expect(page.locator("#form-note")).to_contain_text("Applied")
    actual = control.read()
    assert (actual.state.pattern, actual.state.worker_mode.value) == ("ccd_checkerboard", "preempting")
    assert (actual.state.pipelines, actual.state.timeouts.gather_s) == ({"science": "donut"}, 8.0)
    assert (actual.changed_by, actual.reason) == ("ann (token)", "clouds")
    expect(page.locator("#in-force")).to_contain_text("version 1 set by ann (token)")
    expect(page.locator("#log tbody tr").first).to_contain_text("clouds")
    expect(diff).to_have_count(0)
    expect(page.locator("#apply")).to_be_disabled()


def test_the_token_is_asked_for_when_it_is_needed_and_kept_for_the_tab(open_control, control):
    page = open_control(token="", may_complain=True)
    page.locator("#f-pattern").fill("minimal")
    page.locator("#apply").click()
    page.locator("#token").fill("a-wrong-token-it-is")
    page.get_by_role("button", name="Continue").click()
    expect(page.locator("#token-error")).to_have_text("wrong token")
    page.locator("#token").fill(TOKEN)
    page.get_by_role("button", name="Continue").click()
    expect(page.locator("#form-note")).to_contain_text("Applied")
    assert control.read().state.pattern == "minimal"
    page.reload()
    expect(page.locator("#who > span")).to_have_text("signed in")
    page.get_by_role("button", name="Sign out").click()
    expect(page.locator("#who")).to_contain_text("read only")


def test_without_a_token_nothing_is_changed(open_control, control):
    page = open_control(token="", may_complain=True)
    page.locator("#f-pattern").fill("minimal")
    page.locator("#apply").click()
    page.get_by_role("button", name="Cancel").click()
    expect(page.locator("#form-error")).to_contain_text("Nothing was changed")
    assert control.read().version == 0


def test_an_invalid_pattern_is_reported_at_the_field_while_it_is_typed(open_control):
    page = open_control(may_complain=True)
    page.locator("#f-pattern").fill("ccd_checkerboard & (e2v")
    error = field(page, "pattern").locator(".error")
    expect(error).to_contain_text("at column")
    expect(page.locator("#apply")).to_be_disabled()
    read_plane_label(page, "0 selected")
    page.locator("#f-pattern").fill("R22_S11")
    expect(error).to_be_hidden()
    read_plane_label(page, "1 selected")
    expect(page.locator("#apply")).to_be_enabled()


def test_a_rejected_change_is_shown_at_its_field_and_changes_nothing(open_control, control):
    page = open_control(may_complain=True)
    for summary in ("Timeouts", "Load shedding", "Guaranteed"):
        page.locator("summary", has_text=summary).click()
    for path, value, message_part in (
        ("timeouts.gather_s", "-1", "greater than 0"),
        ("timeouts.regather_s", "soon", "number"),
        ("shedding.ladder", "minimal, no_such_pattern", "no_such_pattern"),
        ("witness_detector", "4000", "no detector 4000"),
        ("guaranteed", "12", "No exposure is called 12"),
    ):
        field(page, path).locator("input").fill(value)
        page.locator("#apply").click()
        expect(field(page, path).locator(".error")).to_contain_text(message_part)
        expect(field(page, path).locator("input")).to_have_attribute("aria-invalid", "true")
        page.locator("#discard").click()
        expect(field(page, path).locator(".error")).to_be_hidden()
    assert control.read().version == 0


def test_the_second_of_two_concurrent_operators_gets_a_conflict(open_control, control):
    page = open_control(may_complain=True)
    page.locator("#f-pattern").fill("R22_S11")
    page.route("**/api/control", lambda route: route.continue_() if route.request.method != "GET" else route.abort())
    control.change({"worker_mode": "waiting"}, by="bob", door="cli")
    page.locator("#apply").click()
    expect(page.locator("#form-error")).to_contain_text("Another user has changed")
    assert control.read().state.pattern == "all"
    page.unroute("**/api/control")
    control.change({"witness_detector": 5}, by="bob", door="cli")
    expect(page.locator("#in-force")).to_contain_text("version 2 set by bob")
    expect(page.locator("#f-pattern")).to_have_value("R22_S11")  # the draft is kept
    page.locator("#apply").click()
    expect(page.locator("#in-force")).to_contain_text("version 3 set by ann")
    assert control.read().state.worker_mode.value == "waiting"


def test_text_that_is_typed_before_the_settings_load_is_kept(open_control):
    page = open_control(token="")
    settings = HeldRequest(page, "**/api/control")
    page.reload(wait_until="domcontentloaded")
    page.locator("#f-pattern").fill("R22_S11")
    settings.release()
    expect(page.locator("#diff")).to_have_text("pattern all → R22_S11")


def test_a_drawing_follows_the_pattern_until_the_first_stroke(open_control, stage):
    page = open_control(token="")
    page.locator("button[data-mode=draw]").click()
    page.locator("#f-pattern").fill("R22_S11")
    read_plane_label(page, "1 selected")
    click_detector(page, stage, "R22_S00")
    with page.expect_response("**/api/patterns?expression=all*"):
        page.locator("#f-pattern").fill("all")
    page.locator("#modes [data-mode=preview]").click()
    read_plane_label(page, "9 selected")
    page.locator("#modes [data-mode=draw]").click()
    read_plane_label(page, "2 selected")


def test_a_pattern_is_drawn_by_clicking_and_dragging_saved_and_used(open_control, control, stage):
    page = open_control()
    page.locator("button[data-mode=draw]").click()
    read_plane_label(page, "9 selected")
    page.locator("#draw-none").click()
    expect(page.locator("#save")).to_be_disabled()
    click_detector(page, stage, "R22_S11")
    read_plane_label(page, "1 selected")
    page.mouse.move(*centre(page, stage, "R22_S00"))
    page.mouse.down()
    page.mouse.move(*centre(page, stage, "R22_S02"), steps=2)
    page.mouse.up()
    read_plane_label(page, "4 selected")
    expect(page.locator("#expression")).to_have_text("0-2,4")
    page.mouse.click(*centre(page, stage, "R22_S01"))
    read_plane_label(page, "3 selected")
    page.locator("#save-name").fill("my_corner")
    page.locator("#save-use").click()
    expect(page.locator("#f-pattern")).to_have_value("my_corner")
    actual = control.read().state
    assert (actual.pattern, actual.patterns) == ("my_corner", {"my_corner": "0,2,4"})
    read_plane_label(page, "3 selected")
    expect(page.locator("#saved")).to_contain_text("my_corner")


def test_whole_rafts_can_be_drawn(open_page, make_stage, serve):
    stage = make_stage("LSSTCam")
    page = open_page(serve(stage.settings) + "/control")
    expect(page.locator("#f-pattern")).to_have_value("all")
    page.locator("button[data-mode=draw]").click()
    page.locator("#draw-none").click()
    page.locator("#by-raft").click()
    click_detector(page, stage, "R22_S20")
    read_plane_label(page, "9 selected")
    expect(page.locator("#expression")).to_have_text("R22")
    page.locator("#by-detector").click()
    page.keyboard.down("Shift")
    click_detector(page, stage, "R12_S20")
    page.keyboard.up("Shift")
    read_plane_label(page, "18 selected")
    click_detector(page, stage, "R22_S11")
    read_plane_label(page, "17 selected")
    page.locator("#draw-invert").click()
    read_plane_label(page, "172 selected")


def test_a_pattern_is_drawn_with_the_keyboard(open_control):
    page = open_control(token="")
    page.keyboard.press("d")
    page.locator("#draw-none").click()
    page.locator("#plane").focus()
    page.keyboard.press("ArrowRight")
    page.keyboard.press("Space")
    page.keyboard.press("ArrowUp")
    page.keyboard.press("Space")
    read_plane_label(page, "2 selected")
    page.keyboard.press("Space")
    read_plane_label(page, "1 selected")


def test_an_invalid_pattern_name_is_rejected_at_the_field(open_control, control):
    page = open_control(may_complain=True)
    page.locator("button[data-mode=draw]").click()
    for name, message_part in (
        ("", "needed"),
        ("all", "built-in pattern"),
        ("../x", "lower-case letters"),
        ("R22", "lower-case letters"),
    ):
        page.locator("#save-name").fill(name)
        page.locator("#save").click()
        expect(page.locator("#save-error")).to_contain_text(message_part)
    assert control.read().version == 0


def test_a_saved_pattern_is_applied_and_deleted_by_a_click(open_control, control):
    control.change({"patterns": {"corner": "R22_S00"}}, by="bob", door="cli")
    page = open_control(may_complain=True)
    page.locator("#saved").get_by_role("button", name="corner", exact=True).click()
    read_plane_label(page, "1 selected")
    page.locator("#apply").click()
    expect(page.locator("#in-force")).to_contain_text("version 2")
    page.get_by_role("button", name="Delete corner").click()
    expect(page.locator(".failure")).to_contain_text("in use")
    control.change({"pattern": "all"}, by="bob", door="cli")
    expect(page.locator("#f-pattern")).to_have_value("all")
    page.get_by_role("button", name="Delete corner").click()
    expect(page.locator("#saved")).to_be_hidden()
    assert control.read().state.patterns == {}


def test_a_detector_is_excluded_with_a_reason_and_included_again(open_control, exclusions, stage):
    page = open_control()
    click_detector(page, stage, "R22_S11")
    expect(page.locator("#chosen")).to_contain_text("R22_S11")
    page.locator("#x-apply").click()
    expect(page.locator('#exclude-form [data-field="reason"] .error')).to_contain_text("give a reason")
    page.locator("#x-reason").fill("noisy since the power cut" + ", and so are its neighbours" * 9)
    page.locator("#x-apply").click()
    read_plane_label(page, "1 excluded")
    row = page.locator("#off tbody tr")
    expect(row).to_contain_text("noisy since the power cut")
    (made,) = exclusions.history(stage.camera.name)
    assert (made.name, made.author) == ("R22_S11", "ann (token)")
    page.set_viewport_size({"width": 1200, "height": 800})
    button = row.get_by_role("button", name="Include")
    expect(button).to_be_visible()
    assert page.evaluate(  # in one step, because the table may be drawn again at any time
        """() => {
          const one = [...document.querySelectorAll("#off button")].find((each) => each.textContent.includes("Include"));
          return one.getBoundingClientRect().right <= one.closest(".panel").getBoundingClientRect().right;
        }"""
    ), "the button is cut off"
    button.click()
    page.locator("#end-reason").fill("board replaced")
    page.get_by_role("dialog").get_by_role("button", name="Include").click()
    read_plane_label(page, "0 excluded")
    (ended,) = exclusions.history(stage.camera.name)
    assert (ended.ended_by, ended.end_reason) == ("ann (token)", "board replaced")
    page.locator("#off-history").click()
    expect(row).to_contain_text("ended: board replaced")


def test_nothing_is_covered_on_a_laptop(open_control, url, stage):
    exclude_as_another_user(url, 4)
    page = open_control(token="", width=1366, height=768)
    page.locator("#modes").get_by_text("Exclude").click()
    click_detector(page, stage, "R22_S21")
    expect(page.locator("#chosen")).to_contain_text("R22_S21")
    for element in (page.locator("section.log h2"), page.locator("#off td", has_text="no end")):
        element.evaluate("one => one.scrollIntoView({block: 'center'})")
        assert element.evaluate(
            """one => {
              const { x, y, width, height } = one.getBoundingClientRect();
              return one.contains(document.elementFromPoint(x + width / 2, y + height / 2));
            }"""
        )


def test_several_detectors_or_one_amplifier_are_excluded(open_control, exclusions, stage):
    page = open_control(may_complain=True)
    page.keyboard.press("x")
    for name in ("R22_S00", "R22_S01"):
        click_detector(page, stage, name)
    expect(page.locator("#x-amp option:checked")).to_have_text("2 whole CCDs")
    page.locator("#x-reason").fill("warm")
    page.locator("#x-from").fill("20261120")
    page.locator("#x-to").fill("whenever")
    page.locator("#x-apply").click()
    expect(page.locator('#exclude-form [data-field="valid_to"] .error')).to_contain_text("neither an ISO time")
    assert exclusions.history(stage.camera.name) == []
    page.locator("#x-to").fill("2090-01-01")
    page.locator("#x-apply").click()
    expect(page.locator("#off .state")).to_have_text(["R22_S00, R22_S01"])
    expect(page.locator("#chosen")).to_contain_text("Click CCDs")
    click_detector(page, stage, "R22_S22")
    page.locator("#x-amp").select_option("C05")
    page.locator("#x-reason").fill("dead")
    page.locator("#x-apply").click()
    expect(page.locator("#off tbody tr")).to_have_count(2)
    assert {item.name for item in exclusions.history(stage.camera.name)} == {"R22_S00", "R22_S01", "R22_S22/C05"}
    centre(page, stage, "R22_S22")
    expect(page.locator(".tip")).to_contain_text("amplifier C05 excluded: dead (ann)")


def test_an_exclusion_by_another_user_appears_without_a_reload(open_control, url):
    page = open_control(token="")
    exclude_as_another_user(url, 4)
    read_plane_label(page, "1 excluded")
    expect(page.locator("#plane-note")).to_contain_text("1 of them excluded")
    expect(page.locator("#off tbody tr")).to_contain_text("R22_S11")


def test_new_data_keeps_the_chosen_amplifier_and_the_error_in_the_form(open_control, exclusions, stage, url):
    page = open_control()
    click_detector(page, stage, "R22_S22")
    page.locator("#x-amp").select_option("C05")
    page.locator("#x-apply").click()
    with page.expect_response("**/api/exclusions"):
        stage.post(1)  # Each new exposure makes the page load the exclusions again.
    exclude_as_another_user(url, 4)
    expect(page.locator("#off tbody tr")).to_contain_text("R22_S11")
    assert page.locator("#x-amp").input_value() == "C05"
    assert "give a reason" in field(page.locator("#exclude-form"), "reason").inner_text()
    page.locator("#x-reason").fill("dead")
    page.locator("#x-apply").click()
    expect(page.locator("#off tbody tr")).to_have_count(2)
    assert {item.name for item in exclusions.history(stage.camera.name)} == {"R22_S11", "R22_S22/C05"}


@pytest.mark.parametrize("is_released", [True, False], ids=["released", "held"])
def test_new_data_waits_for_the_end_of_a_click_but_only_for_a_second(open_control, url, is_released):
    exclude_as_another_user(url, 4)
    page = open_control(token="")
    page.clock.pause_at("2100-01-01")
    page.reload()  # From now on, no timer of the page fires by itself.
    rows = page.locator("#off tbody tr")
    expect(rows).to_contain_text("R22_S11")
    expect(page.locator("#who")).to_contain_text("read only")
    reload = HeldRequest(page, "**/api/exclusions")
    exclude_as_another_user(url, 5)
    wait_until(lambda: page.clock.run_for(100) or reload.is_made(), "the page has asked for the exclusions")
    rows.get_by_role("button", name="Include").hover()
    page.mouse.down()
    with page.expect_request_finished(lambda request: request.url.endswith("/api/exclusions")):
        reload.release()
    page.evaluate("fetch('/api/access').then((response) => response.json())")  # The page gets time to draw.
    assert rows.count() == 1
    if is_released:
        page.mouse.up()
        expect(page.get_by_role("dialog")).to_contain_text("Include R22_S11 again?")
    page.clock.run_for(1 if is_released else 1000)
    expect(rows).to_have_count(2)


def test_where_no_token_is_configured_the_page_says_so(open_page, stage, serve):
    page = open_page(serve(stage.settings) + "/control", may_complain=True)
    expect(page.locator("#who")).to_contain_text("this display has no token")
    page.locator("#f-pattern").fill("minimal")
    page.locator("#apply").click()
    expect(page.locator("#form-error")).to_contain_text("changes are disabled")


@pytest.mark.parametrize("camera", ["LSSTCam", "LATISS"])
def test_the_page_fits_a_phone(open_page, make_stage, serve, camera):
    stage = make_stage(camera)
    page = open_page(serve(stage.settings) + "/control", width=390, height=844)
    expect(page.locator("#f-pattern")).to_have_value("all")
    read_plane_label(page, f"{len(stage.camera.science_ids)} selected")
    assert page.evaluate("document.documentElement.scrollWidth") <= 390


def test_a_drawing_replaces_the_pattern_in_use_only_after_a_question(open_control, control, stage):
    page = open_control()

    def draw(name: str) -> None:
        page.locator("button[data-mode=draw]").click()
        page.locator("#draw-none").click()
        click_detector(page, stage, name)
        page.locator("#save-name").fill("mine")

    page.locator("input[value=alternating]").check()
    draw("R22_S00")
    page.locator("#save-use").click()
    expect(page.locator("#f-pattern")).to_have_value("mine")
    expect(page.locator("#diff")).to_contain_text("alternating")  # Another edit is still pending.

    draw("R22_S11")
    page.locator("#save").click()
    expect(page.get_by_role("dialog")).to_contain_text("It is in use")
    page.get_by_role("button", name="Cancel").click()
    assert control.read().state.patterns == {"mine": "0"}

    page.locator("#save").click()
    page.get_by_role("button", name="Replace").click()
    expect(page.locator("#form-note")).to_have_text("mine is saved")
    assert control.read().state.patterns == {"mine": "4"}
