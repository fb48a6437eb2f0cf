"""The Requests page, with a real job queue and request server, and simulated workers."""

import re
from collections.abc import Callable, Iterator

import httpx
import pytest
from playwright.sync_api import Page, expect
from pydantic import SecretStr

from tests.support.display.request_server_thread import RequestServerThread
from tests.support.display.stage import DAY_OBS, TOKEN
from tests.support.waiting import TIMEOUT_S, wait_until

pytestmark = pytest.mark.browser


@pytest.fixture
def request_server(stage) -> Iterator[RequestServerThread]:
    with RequestServerThread(stage) as server:
        yield server


@pytest.fixture
def url(stage, serve):
    return serve(stage.settings.model_copy(update={"token": SecretStr(TOKEN)}))


@pytest.fixture
def ask(url) -> Callable[..., str]:
    """Post a request as a script would; returns its id."""

    def post(**spec: object) -> str:
        headers = {"Authorization": f"Bearer {TOKEN}", "X-Rapid-User": "script"}
        response = httpx.post(f"{url}/api/requests", json=spec, headers=headers, timeout=TIMEOUT_S)
        assert response.status_code == 202, response.text
        return response.json()["request"]["request_id"]

    return post


@pytest.fixture
def open_requests(open_page, url) -> Callable[..., Page]:
    def make(*, token: str = TOKEN, query: str = "", **options) -> Page:
        page = open_page(f"{url}/requests{query}", **options)
        expect(page.locator("#live")).to_have_text("live")
        if token:
            page.locator("#enter-token").click()
            page.locator("#token-name").fill("ann")
            page.locator("#token").fill(token)
            page.get_by_role("button", name="Continue").click()
            expect(page.locator("#who")).to_contain_text("signed in as ann")
        return page

    return make


def table_row(page, request_id: str):
    return page.locator(f'#requests tr[data-id="{request_id}"]')


def exposure(seq_num: int) -> int:
    return DAY_OBS * 100_000 + seq_num


def take(stage, seq_num: int) -> None:
    stage.post(seq_num)
    stage.finish(sorted(stage.camera.science_ids))
    stage.gather()


def test_the_list_is_empty_without_requests(open_requests):
    page = open_requests(token="")
    expect(page.locator("#requests")).to_contain_text("No requests yet")
    expect(page.locator("#summary")).to_have_text("0 open")


def test_a_request_and_its_result_appear_live(open_requests, stage, request_server, ask):
    page = open_requests(token="")
    page.evaluate("window.untouched = true")
    waiting = ask(select={"exposures": [exposure(1)]}, label="look again")
    expect(table_row(page, waiting)).to_contain_text("look again")
    expect(table_row(page, waiting)).to_contain_text("script (token)")
    expect(table_row(page, waiting).locator(".state")).to_have_text("waiting")
    take(stage, 2)
    done = ask(select={"exposures": [exposure(2)]})
    expect(table_row(page, done).locator(".state")).to_have_text("done")
    expect(table_row(page, done)).to_contain_text("9/9")
    expect(table_row(page, done)).to_contain_text("1 exposure, complete")
    table_row(page, done).get_by_role("button").first.click()
    detail = page.locator("tr.detail")
    expect(detail.get_by_role("link", name="000002")).to_have_attribute("href", f"/exposure/{exposure(2)}")
    expect(detail.get_by_role("link", name="mosaic")).to_be_visible()
    expect(detail).to_contain_text("0.74")
    assert page.url.endswith(f"?id={done}")
    assert page.evaluate("window.untouched")
    page.locator("[data-filter=open]").click()
    expect(page.locator("#requests tr[data-id]")).to_have_count(1)
    expect(page.locator("#summary")).to_contain_text("1 open")
    expect(page.locator("#state-cards")).to_contain_text("Running0Waiting1Done1Failed or timed out0")


def test_a_result_starts_with_its_metrics_and_a_chart_of_its_exposures(open_requests, stage, request_server, ask):
    for seq_num in (1, 2):
        take(stage, seq_num)
    request_id = ask(select={"exposures": [exposure(1), exposure(2)]})
    detail = open_requests(token="", query=f"?id={request_id}").locator("tr.detail")
    expect(detail.locator(".counts b")).to_have_text(["2", "18 of 18"])
    expect(detail.locator("figcaption")).to_contain_text("by exposure: 0.73 to 0.74")


def test_progress_moves_as_jobs_finish(open_requests, stage, request_server, ask):
    take(stage, 1)
    page = open_requests(token="")
    request_id = ask(select={"exposures": [exposure(1)]}, reuse=False, pipeline="quicklook")
    expect(table_row(page, request_id)).to_contain_text("0/9")
    stage.finish([0, 1, 2])
    expect(table_row(page, request_id)).to_contain_text("3/9")
    expect(table_row(page, request_id).locator(".state")).to_have_text("running")


def test_a_request_is_composed_posted_and_cancelled_on_the_page(open_requests, request_server, stage):
    page = open_requests()
    page.locator("label", has_text="next").click()
    page.locator("#q-select-next-n").fill("2")
    page.locator("#q-select-next-image_type").select_option("bias")
    page.locator("#q-label").fill("two biases")
    page.locator("#q-detectors").fill("R22_S11")
    page.locator("#as-json summary").click()
    expect(page.locator("#body")).to_contain_text('"image_type": "bias"')
    page.locator("#send").click()
    expect(page.locator("#form-note")).to_contain_text(re.compile("accepted|waiting"))
    row = page.locator("#requests tr[data-id]")
    expect(row).to_contain_text("two biases")
    expect(row).to_contain_text("next 2 bias · on R22_S11")
    expect(row).to_contain_text("ann (token)")
    row.get_by_role("button", name="Cancel", exact=True).click()
    expect(row.locator(".state")).to_have_text("cancelled")
    expect(row.get_by_role("button", name="Cancel", exact=True)).to_have_count(0)


def test_form_errors_are_shown_at_their_field(open_requests, request_server):
    page = open_requests(may_complain=True)
    page.locator("#form summary", has_text="More").click()
    good = str(exposure(1))
    for path, value, message_part in (
        ("select.exposures", "", "must not be empty"),
        ("select.exposures", "12-x", "select"),
        ("detectors", "R22 & (", "at column"),
        ("deadline_s", "-5", "greater than 0"),
        ("config", "{", "not JSON"),
        ("client_key", "../x", "required format"),
    ):
        page.locator("#q-select-exposures").fill(good)
        page.locator(f'[data-field="{path}"]').locator("input, textarea").fill(value)
        page.locator("#send").click()
        error = page.locator(f'[data-field="{path}"] .error')
        expect(error).to_be_visible()
        if message_part != "select":
            expect(error).to_contain_text(message_part)
        page.locator(f'[data-field="{path}"]').locator("input, textarea").fill("")
    page.locator('#filters [data-filter="open"]').click()
    expect(page.locator("#requests tr[data-id]")).to_have_count(0)


def test_a_page_that_stays_open_follows_the_next_night(stage, serve, open_page):
    stage.put_night(1, day_obs=DAY_OBS - 1)
    url = serve(stage.settings)
    page = open_page(f"{url}/requests")
    numbers = page.locator("#q-select-exposures")
    numbers.fill("7")
    expect(page.locator("#body")).to_contain_text(f"{DAY_OBS - 1}00007")

    take(stage, 1)

    def shows_the_new_night() -> bool:
        numbers.fill("7")
        return str(exposure(7)) in page.locator("#body").text_content()

    wait_until(shows_the_new_night, "the form uses the new night")
    page.locator("#nav-night").click()
    expect(page).to_have_url(f"{url}/night/{DAY_OBS}")


def test_without_a_head_a_request_is_shown_as_waiting(open_requests):
    page = open_requests()
    page.locator("#q-select-exposures").fill(str(exposure(1)))
    page.locator("#send").click()
    expect(page.locator("#form-note")).to_contain_text("It starts as soon as it has been checked")
    expect(page.locator("#requests tr[data-id] .state")).to_have_text("posted")


def test_a_link_opens_the_request_it_names(open_requests, request_server, stage, ask):
    take(stage, 1)
    request_id = ask(select={"exposures": [exposure(1)]}, client_key="night-1")
    page = open_requests(token="", query=f"?id={request_id}")
    expect(page.locator("tr.detail")).to_contain_text("night-1")


def test_the_form_stays_usable_beside_an_expanded_request(open_requests, request_server, ask):
    asked = ask(select={"exposures": [exposure(n) for n in (1, 3, 5, 7, 9)]}, label="clouds, once more")
    page = open_requests(width=1366, height=768)
    expect(table_row(page, asked)).to_contain_text("waiting for 5 exposures")
    assert table_row(page, asked).locator("td").nth(1).bounding_box()["width"] > 130


def test_the_page_fits_a_phone(open_requests, request_server, ask):
    ask(select={"exposures": [exposure(1)]}, label="a label that is long enough to need more than one line on a phone")
    page = open_requests(token="", width=390, height=844)
    expect(page.locator("#requests tr[data-id]")).to_have_count(1)
    assert page.evaluate("document.documentElement.scrollWidth") <= 390


def test_excluded_detectors_in_a_result_are_not_called_missing(open_requests, request_server, stage, ask):
    stage.post(1, excluded={8: "noisy (ann)"})
    stage.finish(range(8))
    stage.gather()
    request_id = ask(select={"exposures": [exposure(1)]})
    page = open_requests(token="", query=f"?id={request_id}")
    expect(table_row(page, request_id)).to_contain_text("1 exposure, complete")
    off = page.locator('tr.detail [data-state="excluded"]')
    expect(off).to_have_text("R22_S22")
    expect(off).to_have_attribute("title", "noisy (ann)")
