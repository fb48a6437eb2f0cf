"""The display shows a fault, holds still, and keeps track of who is looking at what."""

import csv
import re
from datetime import UTC, datetime

import httpx
import pytest
from playwright.sync_api import expect

from payloads.verdict.verdict import Judgement, Verdict
from rapid.stores.alerts.models import Order, Resolution
from rapid.stores.alerts.store import AlertStore
from rapid.stores.nightlog.store import NightLog
from tests.support.alerts.orders import make_defocus
from tests.support.display.alert_bar import BAD, raise_alerts
from tests.support.display.review import FIRST, expose, read_grades
from tests.support.display.review import stage as stage
from tests.support.display.review import url as url
from tests.support.display.stage import DAY_OBS, TOKEN
from tests.support.display.verdict_on_pages import gather

pytestmark = pytest.mark.browser


READ_COLOURS = """async ([good, bad]) => {
  const { ColourScale } = await import("/static/js/shared/colours.js");
  const { findLimit } = await import("/static/js/shared/limit_scale.js");
  const read = async (id) => {
    const { row } = await (await fetch(`/api/exposures/${id}`)).json();
    const value = row.metrics.psf_fwhm_arcsec_median;
    const scale = new ColourScale([value], { limit: findLimit(row, "psf_fwhm_arcsec") });
    return [row.headline.mark, scale.at(scale.fraction(value))];
  };
  return [await read(good), await read(bad)];
}"""


@pytest.mark.parametrize("width", [390, 1920])
def test_an_alert_moves_no_button_and_has_the_words_of_the_banner(open_page, stage, url, width):
    page = open_page(url, width=width)
    expect(page.locator("#night-state button")).to_be_visible()
    button = page.locator("#verdict")
    top = button.bounding_box()["y"]
    long_text = BAD.model_copy(update={"key": "disk", "text": "The disk is nearly full. " * 12})
    for problem, words in ((BAD.model_copy(update={"title": "Defocus"}), "Defocus"), (long_text, "The disk")):
        raise_alerts(stage, problem)
        expect(page.locator("#alerts")).to_contain_text(words)
        expect(page.get_by_role("button", name="Acknowledge")).to_be_in_viewport(ratio=1)
        assert button.bounding_box()["y"] == top


def test_the_button_of_a_cause_does_not_move_the_others(open_page, url):
    add_button = """(node) => {
      const top = () => document.querySelector("#verdict-details").getBoundingClientRect().top;
      const before = top();
      node.innerHTML = "<button>Copy correction</button>";
      return top() - before;
    }"""
    assert open_page(url).locator("#verdict-actions").evaluate(add_button) == 0


def test_the_banner_gives_no_order_that_was_acknowledged(open_page, stage, url):
    def defocus(seq_num, move_um):
        verdict = make_defocus(move_um)
        stage.post(seq_num)
        stage.finish([0])
        gather(stage, verdict)
        expect(page.locator("#seq")).to_contain_text(str(seq_num))
        (action,) = verdict.actions
        changes = {"text": f"Defocus. Action: {action.text}", "action": action.text, "exposure_id": FIRST + seq_num}
        return BAD.model_copy(update=changes | {"orders": (Order(**dict(action)),)})

    stage.pretend_to_run()
    page = open_page(f"{url}/#token={TOKEN}")
    advice, notes = page.locator("#verdict .advice"), page.locator("#verdict-missing")
    raise_alerts(stage, defocus(13, 60))
    expect(advice).to_contain_text("+60 µm")
    page.locator("#alerts").get_by_role("button", name="Acknowledge").click()
    expect(advice).to_be_empty()

    repeated = defocus(14, 61)  # The alert follows a moment later, or not at all if the exposure is Usable.
    expect(notes).to_contain_text("Already acknowledged: “Move the camera hexapod by +60 µm.”")
    raise_alerts(stage, repeated)
    expect(advice).to_be_empty()

    raise_alerts(stage, repeated.as_history().model_copy(update={"is_recovering": True}))  # It is ahead of the page.
    expect(page.locator("#alerts")).to_contain_text("Recovering")
    expect(advice).to_be_empty()

    after_move = repeated.orders[0].model_copy(update={"carried_out_in": FIRST + 14})
    raise_alerts(stage, repeated.model_copy(update={"orders": (after_move,)}))
    expect(advice).to_contain_text("+61 µm")
    expect(page.locator("#alerts")).to_have_attribute("data-state", "serious")

    defocus(15, 90)
    expect(advice).to_contain_text("+90 µm")


def test_the_log_of_the_next_night_points_to_an_unsolved_problem_until_an_exposure_is_good(stage, serve):
    expose(stage, 13, 2.3)
    url = serve(stage.settings)
    store, now = AlertStore(stage.results.engine), datetime.now(UTC)
    store.reconcile("LATISS", [BAD], now=now, day_obs=DAY_OBS)
    store.reconcile("LATISS", [], now=now, resolutions={BAD.key: Resolution.NOT_OBSERVING})
    assert "are not good" in httpx.get(f"{url}/handover/{DAY_OBS + 1}").text

    changes = {"day_obs": DAY_OBS + 1, "exposure": FIRST + 100_001, "verdict": Verdict(judgement="good")}
    stage.results.put_summary(stage.results.latest_summary("LATISS", FIRST + 1).model_copy(update=changes))
    assert "are not good" not in httpx.get(f"{url}/handover/{DAY_OBS + 1}").text


def test_a_bad_exposure_has_another_colour_than_a_good_one(open_page, stage, serve):
    expose(stage, 13, 2.3)
    page = open_page(serve(stage.settings))
    (good, (good_red, *_)), (bad, (bad_red, *_)) = page.evaluate(READ_COLOURS, [FIRST + 2, FIRST + 13])
    assert (good, bad) == ("good", "bad")
    assert bad_red - good_red > 120


def test_undo_returns_to_its_frame_even_before_the_grade_is_saved(open_page, stage, url):
    page = open_page(f"{url}/night/{DAY_OBS}#token={TOKEN}")
    expect(page.locator("#count")).to_have_text("12")
    for key in ("ArrowDown", "b", "z", "u"):
        page.keyboard.press(key)
    expect(page.locator("#review output")).to_have_text(f"Graded exposure 000012 of {DAY_OBS} Usable.")
    assert read_grades(stage) == {12: "usable"}

    expect(page.locator("tbody tr").first).to_contain_text("observer override")
    with page.expect_download() as download:
        page.locator("#csv").click()
    first_row = next(csv.DictReader(download.value.path().read_text().splitlines()))
    assert (first_row["verdict"], first_row["grade"]) == ("good", "usable")


def test_a_link_signs_in_an_open_tab_and_signing_out_forgets_the_name(open_page, url):
    page = open_page(f"{url}/log")
    for name in ("Ann", "Ben"):
        expect(page.locator("#who")).to_contain_text("read only")
        page.goto(f"{url}/log#token={TOKEN}")
        expect(page.locator("#who")).to_contain_text("signed in")
        page.locator("#comment-text").fill(f"The note of {name}.")
        page.get_by_role("button", name="Save").click()
        page.locator("#token-name").fill(name)
        page.locator("#token-name").press("Enter")
        expect(page.locator("#entries article", has_text=f"The note of {name}.").locator("b")).to_have_text(name)
        expect(page.locator("#who b")).to_have_text(name)
        page.get_by_role("button", name="Sign out").click()


def test_the_log_shows_a_note_once_and_grades_without_one_are_folded(open_page, stage, url):
    log, now = NightLog(stage.results.engine), datetime.now(UTC)
    log.grade("LATISS", {FIRST + 1: None}, Judgement.BAD, author="ann", now=now, text="The dome leaks.")
    log.grade("LATISS", dict.fromkeys(range(FIRST + 2, FIRST + 7)), Judgement.USABLE, author="ann", now=now)
    page = open_page(f"{url}/log/{DAY_OBS}")
    expect(page.locator("#grades summary")).to_have_text("5 grades without a note")
    assert page.locator("main").inner_text().count("The dome leaks.") == 1
    expect(page.locator("#handover-notes")).to_contain_text("The notes of this night are in the log below.")
    expect(page.locator("#entries article:visible")).to_have_count(1)


@pytest.mark.parametrize(("calibs", "label"), [({}, "no flat"), ({"flat": "flat-1"}, "corrected")])
def test_an_image_without_a_flat_says_so(open_page, stage, url, calibs, label):
    result = stage.make_detector_result(0, FIRST + 12, "quicklook")
    provenance = result.provenance.model_copy(update={"calibs": calibs})
    stage.results.put_result(result.model_copy(update={"provenance": provenance}))
    page = open_page("about:blank", may_complain=True)
    with page.expect_response(f"**/api/exposures/{FIRST + 12}/detectors/0"):
        page.goto(url)
    expect(page.locator("#kinds button").first).to_have_text(label)


def test_a_tile_with_a_learned_limit_does_not_deny_it(open_page, stage, serve):
    expose(stage, 13, 1.0, camera="mine")
    page = open_page(serve(stage.settings))
    expect(page.locator("#seq")).to_contain_text("13")
    page.locator(".tile", has_text="Ellipticity").click()
    expect(page.get_by_role("tooltip")).to_contain_text(re.compile(r"at most 0\.3\d*Until you set a limit"))


def test_the_handover_gives_the_observers_grade_of_an_exposure_that_an_alert_quotes(stage, serve):
    expose(stage, 13, 2.3)
    url = serve(stage.settings)
    store, now = AlertStore(stage.results.engine), datetime.now(UTC)
    store.reconcile("LATISS", [BAD.model_copy(update={"exposure_id": FIRST + 13})], now=now, day_obs=DAY_OBS)
    assert "An observer has graded" not in httpx.get(f"{url}/handover/{DAY_OBS}").text

    NightLog(stage.results.engine).grade("LATISS", {FIRST + 13: Judgement.BAD}, Judgement.USABLE, author="ann", now=now)
    sentence = "An observer has graded this exposure Usable."
    assert sentence in httpx.get(f"{url}/handover/{DAY_OBS}").text

    store.reconcile("LATISS", [], now=now, resolutions={BAD.key: Resolution.NOT_OBSERVING})
    for path in (f"/handover/{DAY_OBS}", f"/handover/{DAY_OBS + 1}", f"/night/{DAY_OBS}/report"):
        assert sentence in httpx.get(url + path).text


def test_a_note_on_an_exposure_without_results_has_a_warning_until_they_come(open_page, stage, url):
    NightLog(stage.results.engine).write(
        "LATISS", DAY_OBS, author="ann", now=datetime.now(UTC), exposure_id=FIRST + 12, text="Known."
    )
    body, headers = {"exposure_id": FIRST + 13, "text": "Early.", "force": True}, {"Authorization": f"Bearer {TOKEN}"}
    httpx.post(f"{url}/api/log", json=body, headers=headers).raise_for_status()
    warning = "no results yet; check the number"
    page = open_page(f"{url}/log/{DAY_OBS}")
    expect(page.locator("#entries article", has_text=warning)).to_have_text([re.compile("Early")])
    for path in (f"/handover/{DAY_OBS + 1}", f"/night/{DAY_OBS}/report"):
        assert warning in httpx.get(url + path).text

    stage.post(13)
    stage.finish([0])
    gather(stage, Verdict(judgement="good"))
    expect(page.locator("#entries")).not_to_contain_text(warning)
