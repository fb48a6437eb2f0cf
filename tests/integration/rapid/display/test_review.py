"""Reviewing a night: grades for many exposures, limits that are dragged or suggested, and the command for grades."""

import re
from datetime import UTC, datetime

import httpx
import pytest
from playwright.sync_api import expect
from typer.testing import CliRunner

from payloads.verdict.verdict import Judgement, LimitedQuantity
from rapid.cli import app
from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import BatchKey, BatchSpec, EventKind
from rapid.stores.nightlog.store import NightLog
from rapid.stores.results.observer_limits import ObserverLimitStore
from rapid.stores.results.settling_lease import SettlingLease
from tests.support.display.review import FIRST, expose, read_grades
from tests.support.display.review import stage as stage
from tests.support.display.review import url as url
from tests.support.display.sample_night import write_summary
from tests.support.display.stage import DAY_OBS, TOKEN
from tests.support.waiting import TIMEOUT_S


def accept_limit(stage):
    limits = ObserverLimitStore(stage.results.engine)
    limits.accept("LATISS", DAY_OBS, LimitedQuantity.IMAGE_QUALITY, 1.1, author="observer", now=datetime.now(UTC))


def count_bad(url):
    return httpx.get(f"{url}/api/nights/{DAY_OBS}/report", timeout=TIMEOUT_S).json()["verdicts"].get("bad", 0)


@pytest.mark.browser
def test_keys_grade_and_undo_and_a_suggested_limit_applies_only_when_accepted(open_page, stage, url):
    page = open_page(f"{url}/night/{DAY_OBS}#token={TOKEN}", width=1366, height=768)
    outcome = page.locator("#review output")
    expect(page.locator("#count")).to_have_text("12")
    for key in ("ArrowDown", "u", "Shift+ArrowDown", "Shift+ArrowDown", "b"):
        page.keyboard.press(key)
    expect(outcome).to_have_text(f"Graded 3 exposures of {DAY_OBS} Bad.")
    assert read_grades(stage) == {12: "usable", 11: "bad", 10: "bad", 9: "bad"}
    page.keyboard.press("ArrowUp")
    page.keyboard.press("=")
    expect(outcome).to_have_text("4 selected")
    page.keyboard.press("g")
    expect(outcome).to_have_text(f"Graded 4 exposures of {DAY_OBS} Good.")
    for _ in range(3):
        page.keyboard.press("z")
    expect(outcome).to_have_text(f"Undone: Graded exposure 000012 of {DAY_OBS} Usable.")
    assert read_grades(stage) == {}

    page.keyboard.press("i")
    cards = page.locator(".star-card button")
    cards.nth(1).click()
    cards.nth(3).click(modifiers=["Shift"])
    page.keyboard.press("b")
    expect(page.locator(".star-card[data-mark=bad]")).to_have_count(3)
    expect(page.locator("#limit-suggestion")).to_contain_text(
        re.compile("FWHM.* would make 1 Bad: 4 of 12 exposures would be Bad, 3 now")
    )
    assert {entry.author for entry in NightLog(stage.results.engine).entries("LATISS")} == {"ann (token)"}
    assert count_bad(url) == 3
    page.get_by_role("button", name="Try it").click()
    page.get_by_role("button", name="Apply from this night on").click()
    expect(page.locator("#limit-notes")).to_contain_text("Limit of ann: FWHM (zenith, 500 nm) at most")
    expect(page.locator("#limit-suggestion")).to_have_count(0)
    assert count_bad(url) == 4
    assert expose(stage, 13, 1.21).judgement == "bad"
    page.get_by_role("button", name="Remove").click()
    expect(page.locator("#limit-suggestion")).to_be_visible()
    assert expose(stage, 14, 1.21).judgement == "good"


@pytest.mark.browser
def test_a_key_grades_the_outlined_star_and_undo_outlasts_the_page(open_page, stage, url):
    page = open_page(f"{url}/night/{DAY_OBS}?view=stars#token={TOKEN}", width=1366, height=768)
    expect(page.locator("#count")).to_have_text("12")
    page.locator(".star-card button").nth(1).click()
    for key in ("ArrowRight", "b", "x", "ArrowRight", "ArrowRight", "x", "u"):
        page.keyboard.press(key)
    expect(page.locator("#review output")).to_have_text(f"Graded 2 exposures of {DAY_OBS} Usable.")
    assert read_grades(stage) == {10: "bad", 9: "usable", 7: "usable"}

    page.reload()
    page.get_by_role("button", name="Undo").click()
    expect(page.locator("#review output")).to_have_text(f"Undone: Graded 2 exposures of {DAY_OBS} Usable.")
    assert read_grades(stage) == {10: "bad"}


@pytest.mark.browser
def test_a_phone_shows_cloud_the_measured_fwhm_and_the_whole_season(open_page, stage, serve):
    expose(stage, 13, 1.2, dimming=0.75, zenith_factor=0.8)
    page = open_page(f"{serve(stage.settings)}/night/{DAY_OBS}?view=stars", width=390, height=760)
    card = page.locator(f".star-card[data-id='{FIRST + 13}']")
    expect(card.locator("button")).to_have_attribute("data-light", "50 % light")
    page.locator("#limit-open").click()
    expect(card.locator(".mark")).to_have_text("1.15″")  # as measured, and not at the zenith
    page.locator("#nights summary").click()
    expect(page.locator("#season table")).to_be_in_viewport(ratio=1)


@pytest.mark.browser
def test_each_key_after_a_click_grades_another_star(open_page, stage, url):
    page = open_page(f"{url}/night/{DAY_OBS}?view=stars#token={TOKEN}", width=1366, height=768)
    expect(page.locator("#count")).to_have_text("12")  # Rows with new hindsight can arrive before the whole night.
    page.locator(".star-card button").nth(1).click()
    for _ in range(5):
        page.keyboard.press("b")
    expect(page.locator("#review output")).to_have_text(f"Graded exposure 000007 of {DAY_OBS} Bad.")
    assert read_grades(stage) == dict.fromkeys(range(7, 12), "bad")


@pytest.mark.browser
def test_the_page_shows_unsaved_grades_and_asks_before_it_is_left(open_page, stage, url):
    page = open_page(f"{url}/night/{DAY_OBS}#token={TOKEN}", width=1366, height=768)
    may_leave = "dispatchEvent(new Event('beforeunload', {cancelable: true}))"
    expect(page.locator("#count")).to_have_text("12")
    page.evaluate("""() => {
        const send = fetch;
        const failure = new Promise((_, reject) => { window.fail = () => reject(new Error("no connection")); });
        let firstKey;  // The page sends a change again under the same key.
        window.fetch = (address, options) => {
            const key = new Headers(options?.headers).get("Idempotency-Key");
            firstKey ??= key;
            return key && key === firstKey && !window.isMended ? failure : send(address, options);
        };
    }""")
    for key in ("ArrowDown", "b", "b"):
        page.keyboard.press(key)
    expect(page.locator("#review output")).to_have_text("Saving 2 changes…")
    assert not page.evaluate(may_leave)

    page.evaluate("fail()")
    expect(page.locator("#review output")).to_have_text(
        f"Graded exposure 000011 of {DAY_OBS} Bad. · ✕ Grade again: 000012"
    )
    page.evaluate("window.isMended = true")
    for key in ("ArrowUp", "ArrowUp", "b"):
        page.keyboard.press(key)
    expect(page.locator("#review output")).to_have_text(f"Graded exposure 000012 of {DAY_OBS} Bad.")
    assert page.evaluate(may_leave)
    assert read_grades(stage) == {12: "bad", 11: "bad"}


@pytest.mark.browser
def test_now_gets_new_hindsight_without_asking(open_page, stage, serve, monkeypatch):
    monkeypatch.setattr("rapid.display.live.summaries.POLL_S", 0.05)
    page = open_page(serve(stage.settings))
    expect(page.locator("#last-hour")).to_contain_text("12 Good")
    accept_limit(stage)
    with JobQueue(stage.settings.redis_url, "LATISS") as job_queue:
        job_queue.publish(EventKind.LOG_CHANGED, data={"what": "graded", "day_obs": DAY_OBS - 1})
    expect(page.locator("#verdict")).to_have_attribute("data-mark", "bad")
    expect(page.locator("#last-hour")).to_contain_text("4 Bad")


@pytest.mark.browser
def test_a_past_night_gets_new_hindsight_after_a_grade(open_page, stage, serve):
    summary = write_summary(stage, 13)
    with JobQueue(stage.settings.redis_url, "LATISS") as job_queue:
        key = BatchKey(exposure_id=summary.exposure + 100_000, pipeline="quicklook")
        job_queue.post(BatchSpec(key=key, expected={0}, camera="LATISS", image_type="science"))
        page = open_page(f"{serve(stage.settings)}/night/{DAY_OBS}")
        expect(page.locator("#count")).to_have_text("13")
        accept_limit(stage)
        job_queue.publish(EventKind.LOG_CHANGED, data={"what": "graded", "day_obs": DAY_OBS})
    expect(page.locator("td.grade [data-mark=bad]")).to_have_count(4)


@pytest.mark.browser
def test_a_page_shows_the_stored_grades_while_another_process_renews_them(open_page, stage, url, monkeypatch):
    assert count_bad(url) == 0
    monkeypatch.setattr("rapid.stores.results.settling_lease.LEASE_S", 3600.0)
    monkeypatch.setattr("rapid.display.live.summaries.EXPORT_TIMEOUT_S", 0.1)
    lease = SettlingLease(stage.results.engine, "LATISS")
    assert lease.acquire()
    accept_limit(stage)
    page = open_page(f"{url}/night/{DAY_OBS}")
    expect(page.locator("#renewing")).to_be_visible()
    now_page = open_page(url)
    expect(now_page.locator("#renewing")).to_be_visible()
    expect(page.locator("td.grade [data-mark^=good]")).to_have_count(12)
    assert httpx.get(f"{url}/api/nights/{DAY_OBS}/csv", timeout=TIMEOUT_S).status_code == 503

    lease.release()
    expect(page.locator("td.grade [data-mark=bad]")).to_have_count(4)
    expect(page.locator("#renewing")).to_be_hidden()
    expect(now_page.locator("#renewing")).to_be_hidden()
    expect(now_page.locator("#last-hour")).to_contain_text("4 Bad")


def test_the_fault_report_has_the_verdict_with_hindsight_and_the_observers_grade(stage, url):
    accept_limit(stage)
    log = NightLog(stage.results.engine)
    log.grade("LATISS", {FIRST + 11: None}, Judgement.USABLE, author="observer", now=datetime.now(UTC), text="rare")
    text = httpx.get(f"{url}/api/exposures/{FIRST + 11}/evidence/report", timeout=TIMEOUT_S).json()["text"]
    assert "Graded Usable by observer: rare\nComputed verdict: Bad" in text
    assert "Missed limit: FWHM" in text
    assert text.lower().count("since") <= 1


@pytest.mark.browser
def test_a_dragged_limit_rejects_as_many_as_it_said_and_shift_selects_a_period(open_page, url):
    page = open_page(f"{url}/night/{DAY_OBS}#token={TOKEN}", width=1366, height=768)
    expect(page.locator("#count")).to_have_text("12")
    page.locator("#limit-open").click()
    effect = page.locator("#limit-trial output")
    expect(effect).to_contain_text(re.compile("[12] of 12 exposures would be Bad, 0 now"))
    box = page.locator("#timeline").bounding_box()

    def drag(start, end):
        page.mouse.move(box["x"] + start[0] * box["width"], box["y"] + start[1] * box["height"])
        page.mouse.down()
        page.mouse.move(box["x"] + end[0] * box["width"], box["y"] + end[1] * box["height"], steps=3)
        page.mouse.up()

    drag((0.5, 0.45), (0.5, 0.62))
    expect(effect).to_contain_text("4 of 12 exposures would be Bad, 0 now")
    expect(page.locator("tr[data-rejected]")).to_have_count(4)
    assert count_bad(url) == 0
    page.get_by_role("button", name="Apply from this night on").click()
    expect(page.locator("#limit-trial")).to_be_hidden()
    expect(page.locator("td.grade [data-mark=bad]")).to_have_count(4)
    assert count_bad(url) == 4
    page.keyboard.down("Shift")
    drag((0.04, 0.5), (0.26, 0.5))
    expect(page.locator("#review output")).to_have_text("3 selected")


@pytest.mark.browser
def test_the_back_button_shows_the_grades_of_a_new_limit(open_page, url):
    page = open_page(f"{url}/night/{DAY_OBS}#token={TOKEN}", width=1366, height=768)
    expect(page.locator("#count")).to_have_text("12")
    bad = page.locator("td.grade [data-mark=bad]")
    page.locator("#limit-open").click()
    expect(page.locator("#limit-trial output")).to_contain_text(re.compile("[12] of 12 exposures would be Bad, 0 now"))
    page.get_by_role("button", name="Apply from this night on").click()
    expect(bad.first).to_be_visible()

    page.locator("tbody a").first.click()
    page.wait_for_url(lambda address: "/night/" not in address)
    page.go_back()
    expect(bad).to_have_count(count_bad(url))
    # Replayed events also correct the grades of a live night, but not those of an earlier one.
    request = page.evaluate("url => performance.getEntriesByName(url)[0].toJSON()", f"{url}/api/nights/{DAY_OBS}")
    assert request["transferSize"] > 0, "the night came from the browser's cache"


def test_wrong_grades_and_limits_are_refused_whole(stage, url):
    with httpx.Client(headers={"Authorization": f"Bearer {TOKEN}"}, timeout=TIMEOUT_S) as client:
        night = f"{url}/api/nights/{DAY_OBS}"
        grades = {"exposure_ids": [FIRST + 1, FIRST + 99], "verdict": "bad"}
        assert client.post(f"{night}/grades", json=grades).status_code == 404
        for requirement, limit in (("transparency", 80), ("usable", 0.5), ("image_quality", 0)):
            assert client.post(f"{night}/limits", json={"requirement": requirement, "limit": limit}).is_client_error
        assert client.get(f"{night}/limits").json() == {"accepted": [], "suggestion": None}
    assert read_grades(stage) == {}


def test_a_command_sets_grades_that_the_status_shows_and_removes_them(stage):
    settings = stage.settings
    env = {"RAPID_CAMERA": "LATISS", "RAPID_REDIS_URL": settings.redis_url, "RAPID_RESULTS_URL": settings.results_url}

    def run(*arguments):
        return CliRunner().invoke(app, arguments, env=env)

    assert (
        f"Graded 3 exposures of {DAY_OBS} Bad" in run("night", "grade", "bad", "9..11", "--reason", "too soft").output
    )
    assert re.search("Graded Bad by .+: too soft\nComputed verdict: Good", run("status", str(FIRST + 9)).output)
    assert run("night", "grade", "bad", "1", str(FIRST + 99)).exit_code != 0
    for unknown in ("45", "45..50"):
        assert "put its date first" in str(run("night", "grade", "bad", unknown).exception)
    assert "of 2 exposures" in run("night", "grade", "computed", "10..12").output
    assert read_grades(stage) == {9: "bad"}


def test_the_plain_status_has_the_grades_of_the_pages(stage, url):
    settings = stage.settings
    env = {"RAPID_CAMERA": "LATISS", "RAPID_REDIS_URL": settings.redis_url, "RAPID_RESULTS_URL": settings.results_url}
    with JobQueue(settings.redis_url, "LATISS") as job_queue:
        key, verdict = BatchKey(exposure_id=FIRST + 13, pipeline="quicklook"), expose(stage, 13, 1.25).to_stored()
        job_queue.post(BatchSpec(key=key, expected={0}, camera="LATISS", image_type="science"))
        job_queue.publish(
            EventKind.SUMMARY_READY, batch=key, data={"verdict": verdict, "image_type": "science", "version": 1}
        )
    accept_limit(stage)
    CliRunner().invoke(app, ["night", "grade", "usable", "13", "--reason", "a rare field"], env=env)
    shown = CliRunner().invoke(app, ["status"], env=env).output
    assert re.search("Graded Usable by .+: a rare field\nComputed verdict: Bad", shown)
    assert len(re.findall(r"FWHM \d", shown)) == 1
    assert httpx.get(f"{url}/api/nights/{DAY_OBS}/last-hour", timeout=TIMEOUT_S).json()["text"] in shown


@pytest.mark.browser
def test_the_question_for_a_name_does_not_take_the_keys_that_grade(open_page, stage, url):
    page = open_page(f"{url}/alerts", width=1366, height=768)
    page.goto(f"{url}/night/{DAY_OBS}#token={TOKEN}")
    expect(page.locator("#count")).to_have_text("12")
    for key in ("ArrowDown", "b", "b", "b"):
        page.keyboard.press(key)
    expect(page.locator("#review output")).to_contain_text(f"of {DAY_OBS} Bad")
    assert list(read_grades(stage).values()) == ["bad"] * 3

    name_button = page.get_by_role("button", name="Give your name")
    name_button.click()
    page.locator("#token-name").fill("Night observer")
    page.keyboard.press("Enter")
    expect(name_button).to_be_hidden()
    page.keyboard.press("u")
    expect(page.locator("#review output")).to_contain_text(f"of {DAY_OBS} Usable")
    authors = sorted(entry.author for entry in NightLog(stage.results.engine).entries("LATISS"))
    assert authors == ["Night observer (token)", "observer", "observer", "observer"]


@pytest.mark.browser
def test_a_double_click_saves_once_and_a_wrong_token_is_named(open_page, stage, url):
    page = open_page(f"{url}/log/{DAY_OBS}", may_complain=True)
    page.locator("#enter-token").click()
    for token in ("wrong", TOKEN):
        page.locator("#token-name").fill("ann")
        page.locator("#token").fill(token)
        page.keyboard.press("Enter")
        expect(page.get_by_text("signed in" if token == TOKEN else "This is not a token")).to_be_visible()

    saved = page.evaluate(
        """async (dayObs) => {
          const { change } = await import(document.querySelector("script[type=module]").src.replace(/pages.*/, "shared/access.js"));
          const save = (text) => change("POST", "/api/log", { day_obs: dayObs, text });
          return [...(await Promise.all([save("wind"), save("wind")])), await save("cloud"), await save("wind")];
        }""",
        DAY_OBS,
    )
    assert [entry.text for entry in NightLog(stage.results.engine).entries("LATISS")] == ["wind", "cloud", "wind"]
    assert saved[0] == saved[1]
