"""One click confirms or overrides a verdict, and the pages and the report follow."""

import httpx
import pytest
from playwright.sync_api import expect
from pydantic import SecretStr

from payloads.verdict.verdict import Judgement, Verdict
from tests.support.display.headline import blurred
from tests.support.display.sample_night import write_summary
from tests.support.display.stage import make_jpeg
from tests.support.waiting import TIMEOUT_S


@pytest.mark.browser
def test_one_click_overrides_a_verdict_on_every_page_and_in_the_report(open_page, stage, serve):
    for seq_num, verdict in ((1, blurred()), (2, Verdict(judgement=Judgement.GOOD))):
        key = f"{seq_num}/mosaic.v1.jpg"
        stage.products.put(key, make_jpeg(1), content_type="image/jpeg")
        write_summary(stage, seq_num, metrics={}, verdict=verdict, products={"mosaic": key})
    url = serve(stage.settings.model_copy(update={"token": SecretStr("long-secret")}))
    page = open_page(url)
    page.evaluate("sessionStorage.setItem('rapid.token', 'long-secret'); sessionStorage.setItem('rapid.name', 'Ann')")
    page.locator("#observer button[data-mark=bad]").click()
    expect(page.locator("dialog h1")).to_have_text("Exposure 000002 is overridden to Bad")
    page.locator("#why-text").fill("satellite trail")
    page.keyboard.press("Enter")
    expect(page.locator("dialog")).to_have_count(0)
    expect(page.locator("#observer")).to_contain_text("Overridden")

    page.goto(f"{url}/night/20261120")
    chapters = page.locator("#story .chapter")
    expect(chapters).to_have_count(2)
    expect(chapters.last).to_contain_text("03:00 defocus, 1 exposure")
    expect(chapters.last.get_by_role("img")).to_have_js_property("naturalWidth", 160)
    chapters.first.get_by_role("button").click()
    expect(page.locator("#table tbody tr[data-id]")).to_have_count(1)
    expect(page.locator("#table tbody")).to_contain_text("000002")

    report = httpx.get(f"{url}/api/nights/20261120/report", timeout=TIMEOUT_S).json()
    assert report["verdicts"] == {"bad": 2}
    reported = httpx.get(f"{url}/night/20261120/report", timeout=TIMEOUT_S).text
    assert "satellite trail" in reported
    assert reported.count("data:image/jpeg;base64,") == 2
    assert 'href="../../exposure/2026112000002"' in reported  # also below a prefix
    saved = httpx.get(f"{url}/night/20261120/report", params={"download": True}, timeout=TIMEOUT_S).text
    assert f'href="{url}/exposure/2026112000002"' in saved


@pytest.mark.browser
def test_a_second_click_offers_to_retract_the_grade_instead_of_logging_it_again(open_page, stage, serve):
    write_summary(stage, 1, metrics={}, verdict=Verdict(judgement=Judgement.GOOD))
    url = serve(stage.settings.model_copy(update={"token": SecretStr("long-secret")}))
    page = open_page(f"{url}/exposure/2026112000001")
    page.evaluate("sessionStorage.setItem('rapid.token', 'long-secret'); sessionStorage.setItem('rapid.name', 'Ann')")
    for grade in ("usable", "bad"):
        page.locator(f"#observer button[data-mark={grade}]").click()
        page.get_by_role("dialog").get_by_role("button", name="Cancel").click()

    page.locator("#observer button[data-mark=bad][aria-pressed=true]").click()
    page.get_by_role("dialog", name="Retract the grade of exposure 000001?").get_by_role(
        "button", name="Retract"
    ).click()

    expect(page.locator("#observer span")).to_have_text("Your grade")
    log = httpx.get(f"{url}/api/log/20261120", params={"history": True}, timeout=TIMEOUT_S).json()
    assert log["verdicts"] == {}
    assert [entry["verdict"] for entry in log["entries"]] == ["usable", "bad"]


@pytest.mark.browser
def test_a_grade_that_a_flag_overrules_is_not_called_confirmed(open_page, stage, serve):
    write_summary(stage, 1, metrics={}, verdict=blurred())
    url = serve(stage.settings.model_copy(update={"token": SecretStr("long-secret")}))
    for entry in ({"flag": "junk", "text": "a torch"}, {"verdict": "good"}):
        body, headers = {"exposure_id": 2026112000001, **entry}, {"Authorization": "Bearer long-secret"}
        httpx.post(f"{url}/api/log", json=body, headers=headers, timeout=TIMEOUT_S).raise_for_status()

    page = open_page(url)

    expect(page.locator("#observer")).to_contain_text("Overruled")
    expect(page.locator("#verdict")).to_contain_text("a torch")
