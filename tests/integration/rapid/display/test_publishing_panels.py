"""How the pages show the work that follows a summary: publishing, plots, and optional metrics."""

import re
from datetime import UTC, datetime, timedelta

import httpx
import pytest
from playwright.sync_api import expect

from rapid.coordination.publishing.status import DestinationStatus, PublishStatus, SentRow, UndeliveredMessage
from rapid.coordination.publishing.store import put_sent, put_status
from rapid.stores.nightlog.models import Flag
from rapid.stores.nightlog.store import NightLog
from tests.support.display.stage import DAY_OBS, sky_metrics, wait_until_caught_up
from tests.support.waiting import TIMEOUT_S, wait_until

EXPOSURE = DAY_OBS * 100_000 + 1
WHEN = datetime(2026, 11, 21, 4, 0, tzinfo=UTC)


def put_publish_status(stage, *destinations, **fields) -> None:
    status = PublishStatus(
        name="publish.here",
        camera=stage.camera.name,
        at_ms=stage.job_queue.now_ms(),
        destinations=list(destinations),
        **fields,
    )
    stage.job_queue.connection.run(put_status(stage.job_queue.prefix, status))


def publishing(url: str) -> dict | None:
    return httpx.get(f"{url}/api/cluster", timeout=TIMEOUT_S).raise_for_status().json()["publish"]


@pytest.mark.browser
def test_the_cluster_page_shows_the_publishing_status(open_page, stage, url):
    assert publishing(url) is None
    page = open_page(f"{url}/cluster")
    panel = page.locator("section[aria-label=Publishing]")
    expect(panel).to_contain_text("no publishing process is running")
    expect(panel).to_be_hidden()
    dead = UndeliveredMessage(key="lsstcomcam/x/metadata.json", error="refused: no such bucket", failures=6, at=WHEN)
    down = DestinationStatus(
        name="consdb",
        is_up=False,
        down_since=WHEN,
        error="ConsDB does not answer",
        n_waiting=7,
        oldest_s=90.0,
        n_sent=3,
    )
    put_publish_status(
        stage,
        DestinationStatus(name="rubintv", n_sent=12, n_dead=1, last_sent=WHEN, dead=[dead]),
        down,
        behind_s=0.4,
        troubles=["04:00:00 lost a source: away"],
    )
    assert publishing(url)["status"]["destinations"][1]["n_waiting"] == 7
    stage.post(1)  # Any event of the job queue makes the page reload its data.
    rows = page.locator("#publish tbody tr")
    expect(rows).to_have_count(2)
    for text in ("consdb", "down since 04:00:00", "7", "90 s", "ConsDB does not answer"):
        expect(rows.nth(1)).to_contain_text(text)
    expect(rows.nth(0)).to_contain_text("04:00:00")
    expect(page.locator("#publish-note")).to_contain_text("delivery lag 0.4 s")
    expect(page.locator("#publish-dead summary")).to_have_text("1 failed, 1 error")
    page.locator("#publish-dead summary").click()
    expect(page.locator("#publish-dead")).to_contain_text("no such bucket")
    expect(page.locator("#publish-dead")).to_contain_text("lost a source")


@pytest.mark.browser
def test_the_gantt_has_bars_for_plots_and_publishing(open_page, stage, url):
    stage.post(1)
    stage.finish(range(9))
    summary = stage.gather()
    stage.results.add_to_summary(summary, timings={"plots_s": 2.0, "plots_after_s": 0.25})
    ms = int(summary.gathered_at.timestamp() * 1000)
    row = SentRow(
        destination="rubintv", exposure=EXPOSURE, pipeline="quicklook", version=1, begin_ms=ms + 10, end_ms=ms + 400
    )
    stage.job_queue.connection.run(put_sent(stage.job_queue.prefix, DAY_OBS, [row]))
    wait_until_caught_up(url, stage)
    lanes = httpx.get(f"{url}/api/exposures/{EXPOSURE}/timeline", timeout=TIMEOUT_S).raise_for_status().json()["lanes"]
    bars = [bar for lane in lanes if lane["name"] == "gather quicklook v1" for bar in lane["bars"]]
    assert [bar["kind"] for bar in bars] == ["gather", "plots", "publish"]
    assert [bar["name"] for bar in bars][1:] == ["plots", "to rubintv"]
    page = open_page(f"{url}/exposure/{EXPOSURE}")
    for name in ("summary", "plots", "publishing"):
        expect(page.locator("#gantt-legend")).to_contain_text(name)


@pytest.mark.browser
def test_backlog_jobs_do_not_compress_the_timeline_of_the_first_summary(open_page, stage, url):
    stage.post(1)
    first = stage.finish(range(9))
    stage.gather()
    late = first[0].model_copy(update={"detector": 8, "finished_at": datetime.now(UTC) + timedelta(minutes=7)})
    stage.results.put_result(late)
    page = open_page(f"{url}/exposure/{EXPOSURE}")
    page.locator("#more summary").click()
    button = page.locator("#gantt-whole")
    expect(button).to_have_text("show 1 later step")
    narrow = page.locator("#gantt").get_attribute("aria-label")
    button.click()
    expect(button).to_have_text("up to the first summary")
    expect(page.locator("#gantt")).not_to_have_attribute("aria-label", narrow)
    button.click()
    expect(page.locator("#gantt")).to_have_attribute("aria-label", narrow)


@pytest.mark.browser
def test_a_mosaic_states_how_many_detectors_it_contains(open_page, stage, url):
    page = open_page(url)
    stage.post(1, gather_timeout_ms=1)
    stage.finish([0, 1])
    stage.gather()
    expect(page.locator("#mosaic-note")).to_have_text("partial, 2 of 9 CCDs")
    stage.finish([2, 3])
    expect(page.locator("#pipeline .value > span").first).to_have_text("4/9")
    expect(page.locator("#mosaic-note")).to_have_text("partial, 2 of 9 CCDs")
    stage.finish(range(4, 9))
    stage.gather()
    expect(page.locator("#mosaic-note")).to_have_text("")


@pytest.mark.browser
def test_later_work_on_an_exposure_does_not_count_towards_its_latency(open_page, stage, url):
    page = open_page(url)
    stage.post(1, image_type="bias")
    stage.finish(range(9))
    stage.gather()
    row = page.locator("#pipeline .value small")
    expect(row).to_have_text(re.compile(r"processed in \d+\.\d s$"))
    before = row.text_content()
    page.wait_for_timeout(200)  # more than a digit of the text
    stage.post(1, image_type="bias", pipeline="build_bias")
    stage.finish([0])
    address = f"{url}/api/exposures/{EXPOSURE}"
    wait_until(lambda: "build_bias" in httpx.get(address, timeout=TIMEOUT_S).json()["row"]["pipelines"])
    page.reload()
    expect(row).to_have_text(before)


@pytest.mark.browser
def test_mount_motion_is_shown_where_it_is_measured(open_page, stage, url):
    stage.post(1)
    stage.finish(range(9))
    stage.gather()
    page = open_page(url)
    expect(page.locator("#pipeline")).to_contain_text("processed")
    tile = page.locator('[data-tile="mount"]')
    expect(tile).to_be_hidden()
    stage.post(2)
    stage.finish(range(9), metrics=lambda *at: {**sky_metrics(*at), "mount_motion_image_degradation_arcsec": 0.125})
    stage.gather()
    expect(tile).to_be_visible()
    expect(tile.locator(".value")).to_have_text("0.125″")
    page.keyboard.press("ArrowLeft")  # This exposure has no value, but the night has, so the tile stays.
    expect(page.locator("#seq")).to_have_text("000001")
    expect(tile.locator(".value")).to_have_text("—")


def test_a_nights_csv_has_the_flags_of_its_log(stage, url):
    stage.post(1)
    stage.finish(range(9))
    stage.gather()
    log = NightLog(stage.results.engine)
    log.write(
        stage.camera.name, DAY_OBS, author="ann", now=WHEN, text="a satellite", exposure_id=EXPOSURE, flag=Flag.JUNK
    )
    wait_until_caught_up(url, stage)
    text = httpx.get(f"{url}/api/nights/{DAY_OBS}/csv", timeout=TIMEOUT_S).raise_for_status().text
    header, line = text.splitlines()
    actual = dict(zip(header.split(","), line.split(","), strict=True))
    assert (actual["flag"], actual["comments"]) == ("junk", "ann: a satellite")
