"""The night's table with a thousand exposures."""

import csv
import re

import httpx
import pytest
from playwright.sync_api import expect
from pydantic import SecretStr

from rapid.stores.nightlog.models import Flag
from rapid.stores.nightlog.store import NightLog
from tests.support.browser import wait_for_story
from tests.support.display.stage import DAY_OBS, TOKEN
from tests.support.waiting import TIMEOUT_S

pytestmark = pytest.mark.browser


def sequence_numbers(page) -> list[int]:
    return [int(text) for text in page.locator("#table tbody tr[data-id] td:first-child a").all_text_contents()]


def test_an_empty_night_says_so(open_page, empty_display):
    page = open_page(f"{empty_display}/night/20261119")
    expect(page.locator("#empty")).to_have_text("No exposure was taken this night")


def test_a_night_fills_live_newest_first_with_file_names_and_missing_start_times(open_page, stage, url, monkeypatch):
    dated_info = stage.info
    monkeypatch.setattr(
        stage,
        "info",
        lambda n, kind: dated_info(n, kind) | {"file_name": f"<b>{n}.fits"} | ({"begin": None} if n > 1 else {}),
    )
    page = open_page(f"{url}/night/{DAY_OBS}")
    expect(page.locator("#live")).to_have_text("live")
    for seq_num in (1, 2):
        stage.post(seq_num)
    expect(page.locator(".undated-note")).to_have_text("1 exposure has no start time in the header and is not plotted.")
    expect(page.locator("#timeline")).to_have_attribute("aria-label", re.compile("^Timeline of 1 exposure from"))
    stage.post(3)
    expect(page.locator("#count")).to_have_text("3")
    expect(page.locator("#table tbody tr[data-id]")).to_have_count(3)
    assert sequence_numbers(page) == [3, 2, 1]
    expect(page.locator("#timeline")).to_have_attribute("aria-label", "Timeline of 3 exposures in their order")
    newest = page.locator("#table tbody tr[data-id]").first
    expect(newest.locator("td.file-name").last).to_have_text("<b>3.fits")
    expect(newest).to_contain_text("no start time")
    exposure_page = httpx.get(f"{url}/exposure/{DAY_OBS}00003", timeout=TIMEOUT_S).text
    assert "<bdi>&lt;b&gt;3.fits</bdi>" in exposure_page
    assert "The header has no usable start time." in exposure_page


@pytest.mark.slow("sixty steps through a thousand rows, in a browser")
def test_a_thousand_exposures_scroll_with_few_rows_in_the_document(open_page, stage, serve):
    stage.put_night(1000, day_obs=20261118)
    stage.put_night(1)
    page = open_page(f"{serve(stage.settings)}/night/20261118")
    expect(page.locator("#count")).to_have_text("1000")
    assert sequence_numbers(page)[0] == 1000
    # Count the rows in the DOM at each step. They determine the cost of a frame, and do not depend on machine load.
    most = page.evaluate(
        """async () => {
          const box = document.querySelector('#scroll');
          let most = 0;
          for (let n = 0; n < 60; n += 1) {
            box.scrollTop += box.scrollHeight / 60;
            await new Promise(requestAnimationFrame);
            await new Promise(requestAnimationFrame);
            most = Math.max(most, document.querySelectorAll('#table tbody tr').length);
          }
          return most;
        }"""
    )
    assert 10 < most < 120
    assert sequence_numbers(page)[0] < 200


def test_numbers_are_filtered_by_range_and_text_by_substring(open_page, stage, serve):
    stage.put_night(60)
    page = open_page(f"{serve(stage.settings)}/night/{DAY_OBS}")
    expect(page.locator("#count")).to_have_text("60")
    page.get_by_label(re.compile("^Filter Seq")).fill("10..12")
    expect(page.locator("#count")).to_have_text("3 of 60")
    assert sequence_numbers(page) == [12, 11, 10]
    page.get_by_label(re.compile("^Filter Filter")).fill("r_57")
    expect(page.locator("#count")).to_have_text("1 of 60")
    assert "f.seq_num=10..12" in page.url
    page.reload()
    expect(page.locator("#count")).to_have_text("1 of 60")
    page.locator("#clear").click()
    expect(page.locator("#count")).to_have_text("60")


def test_a_column_is_sorted_in_both_directions_by_its_header(open_page, stage, serve):
    stage.put_night(17)
    page = open_page(f"{serve(stage.settings)}/night/{DAY_OBS}")
    expect(page.locator("#count")).to_have_text("17")
    wait_for_story(page)
    head = page.locator("#table").get_by_role("button", name=re.compile("^FWHM"))
    by_fwhm = sorted(range(1, 18), key=lambda seq_num: seq_num % 17)
    head.first.click()
    expect(page.locator("#table tbody tr[data-id]").first).to_contain_text("16")
    assert sequence_numbers(page) == by_fwhm[::-1]
    head.first.click()
    expect(page.locator("#table tbody tr[data-id]").first).to_contain_text("17")
    assert sequence_numbers(page) == by_fwhm


def test_a_number_at_the_edge_of_the_table_is_whole_or_hidden(open_page, stage, serve):
    stage.put_night(1)
    columns = "seq_num,verdict,begin,reason,image_type,object_name,exposure_time_s,program,pipeline"
    page = open_page(f"{serve(stage.settings)}/night/{DAY_OBS}?columns={columns}", width=700)
    number = page.locator("tr[data-id] td.num", has_text="30.0")
    expect(number).to_have_count(1)
    scroll = """(box, px) => {
      const cell = [...box.querySelectorAll("td.num")].find((one) => one.textContent === "30.0");
      box.scrollLeft += cell.getBoundingClientRect().right - box.getBoundingClientRect().right + px;
    }"""
    page.locator("#scroll").evaluate(scroll, -25)  # in the middle of its digits
    expect(number).to_have_css("-webkit-text-fill-color", "rgba(0, 0, 0, 0)")
    page.locator("#scroll").evaluate(scroll, 5)
    expect(number).not_to_have_css("-webkit-text-fill-color", "rgba(0, 0, 0, 0)")


def test_the_download_contains_the_visible_rows(open_page, stage, serve, tmp_path):
    stage.put_night(20)
    address = serve(stage.settings)
    page = open_page(f"{address}/night/{DAY_OBS}?f.seq_num=>15")
    expect(page.locator("#count")).to_have_text("5 of 20")
    with page.expect_download() as got:
        page.locator("#csv").click()
    got.value.save_as(tmp_path / "night.csv")
    rows = list(csv.DictReader((tmp_path / "night.csv").read_text().splitlines()))
    assert [int(row["seq_num"]) for row in rows] == [20, 19, 18, 17, 16]
    assert rows[0]["exposure_id"] == f"{DAY_OBS}00020"
    server = list(csv.DictReader(httpx.get(f"{address}/api/nights/{DAY_OBS}/csv", timeout=TIMEOUT_S).text.splitlines()))
    for row in (rows[0], server[-1]):
        assert (row["begin"], row["begin_utc"][11:19]) == ("2026-11-21T03:13:20", "03:12:43")
        assert float(row["n_stars_median"]) > 0  # Not a column of the table, but earlier releases exported it.


def test_a_time_copied_from_a_row_finds_it(open_page, stage, serve):
    stage.put_night(5)
    page = open_page(f"{serve(stage.settings)}/night/{DAY_OBS}")
    expect(page.locator("#count")).to_have_text("5")
    wait_for_story(page)
    page.get_by_label("Filter UTC").fill(page.locator("tr[data-id] td:nth-child(3)").nth(1).text_content())
    expect(page.locator("#count")).to_have_text("1 of 5")
    assert sequence_numbers(page) == [4]


def test_the_keyboard_leads_to_an_exposure(open_page, stage, serve):
    stage.put_night(5)
    page = open_page(f"{serve(stage.settings)}/night/{DAY_OBS}")
    expect(page.locator("#count")).to_have_text("5")
    wait_for_story(page)
    page.keyboard.press("ArrowDown")
    page.keyboard.press("ArrowDown")
    expect(page.locator("tr[aria-selected=true]")).to_contain_text("4")
    page.locator("th[title$='(seq_num)'] button").first.press("Enter")  # On a button, the key activates the button.
    expect(page.locator("th[title$='(seq_num)']")).to_have_attribute("aria-sort", "ascending")
    page.keyboard.press("Enter")
    page.wait_for_url(f"**/exposure/{DAY_OBS}00004")


def test_the_table_of_targets_leads_to_other_nights(open_page, stage, serve):
    stage.put_night(2, day_obs=20261117)
    stage.put_night(3)
    page = open_page(f"{serve(stage.settings)}/night/{DAY_OBS}")
    expect(page.locator("#count")).to_have_text("3")
    page.locator("#nights summary").click()
    expect(page.locator("#season [role=status]")).to_have_text("Minutes over all nights")
    page.locator("#season button").first.click()
    expect(page.locator("#season button").first).to_have_attribute("aria-pressed", "true")
    page.locator("#season a[href='/night/20261117']").click()
    page.wait_for_url("**/night/20261117")
    expect(page.locator("#count")).to_have_text("2")


def test_a_chosen_column_stays_chosen(open_page, stage, serve):
    stage.put_night(2)
    page = open_page(f"{serve(stage.settings)}/night/{DAY_OBS}")
    expect(page.locator("#count")).to_have_text("2")
    assert page.locator("thead th[title=program]").count() == 0
    wait_for_story(page)
    page.locator("#columns").click()
    page.locator("#chooser label[title=program] input").check()
    expect(page.locator("thead th[title=program]")).to_be_visible()
    page.reload()
    expect(page.locator("thead th[title=program]")).to_be_visible()


def test_night_log_flags_are_a_live_column_that_can_be_filtered(open_page, stage, serve):
    stage.put_night(5)
    address = serve(stage.settings.model_copy(update={"token": SecretStr(TOKEN)}))
    log = NightLog(stage.results.engine)
    log.write(
        stage.camera.name, DAY_OBS, author="ann", now=stage.now, exposure_id=DAY_OBS * 100_000 + 2, flag=Flag.JUNK
    )
    page = open_page(f"{address}/night/{DAY_OBS}")
    expect(page.locator("#live")).to_have_text("live")
    expect(page.locator("tr[data-id] .flag")).to_have_text(["junk"])
    body = {"exposure_id": DAY_OBS * 100_000 + 4, "flag": "questionable"}
    response = httpx.post(
        f"{address}/api/log", json=body, headers={"Authorization": f"Bearer {TOKEN}"}, timeout=TIMEOUT_S
    )
    assert response.is_success, response.text
    expect(page.locator("tr[data-id] .flag")).to_have_text(["questionable", "junk"])
    page.get_by_label("Filter Observer flag").fill("junk")
    expect(page.locator("#count")).to_have_text("1 of 5")
    assert sequence_numbers(page) == [2]
    page.get_by_label("Filter Observer flag").fill("-")
    expect(page.locator("#count")).to_have_text("3 of 5")
    assert sequence_numbers(page) == [5, 3, 1]
    assert "f.flag=-" in page.url


def test_a_night_is_found_with_dashes_and_an_invalid_day_is_rejected(empty_display):
    page = {"headers": {"Accept": "text/html"}, "timeout": TIMEOUT_S}
    assert "2026-11-20" in httpx.get(f"{empty_display}/night/2026-11-20", **page).text
    for wrong in ("20261301", "yesterday"):
        response = httpx.get(f"{empty_display}/night/{wrong}", **page)
        assert response.status_code == 404
        assert wrong in response.text
