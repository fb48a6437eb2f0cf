"""The Focus, Calibrations, Cluster and Log pages in a browser. Their numbers are checked against the stores."""

import asyncio
import re
import threading
from collections.abc import Iterator

import httpx
import pytest
from playwright.sync_api import Page, expect
from pydantic import SecretStr

from rapid.head.services.cluster_commands import ClusterCommandRunner
from rapid.head.services.protocol import LeaderContext
from rapid.job_queue.client import AsyncJobQueue
from rapid.stores.nightlog.store import NightLog
from rapid.stores.results.cluster_commands.models import SupervisorRecord
from rapid.stores.results.cluster_commands.store import ClusterCommandStore
from rapid.stores.results.features import FeatureStore
from tests.support.display.sample_night import (
    write_bias,
    write_sample_night,
    write_summary,
    write_sweep_point,
)
from tests.support.display.stage import DAY_OBS, TOKEN, Stage, serve_display
from tests.support.features import make_features
from tests.support.waiting import TIMEOUT_S

pytestmark = pytest.mark.browser

EXPOSURE = DAY_OBS * 100_000


@pytest.fixture(scope="module")
def shared_stage(shared_stage):
    write_sample_night(shared_stage)
    return shared_stage


@pytest.fixture
def url(stage: Stage, serve):
    write_sample_night(stage)
    return serve(stage.settings.model_copy(update={"token": SecretStr(TOKEN)}))


@pytest.fixture
def log(stage: Stage) -> NightLog:
    return NightLog(stage.results.engine)


@pytest.fixture
def order_runner(stage: Stage) -> Iterator[None]:
    """Run the head's service for operator commands in its own thread."""
    ready, ended = threading.Event(), threading.Event()
    state: dict[str, object] = {}

    async def main() -> None:
        state["stop"] = (asyncio.get_running_loop(), asyncio.current_task())
        async with asyncio.timeout(TIMEOUT_S):
            job_queue = AsyncJobQueue(stage.settings.redis_url, stage.camera.name)
            try:
                await job_queue.load_lua_functions()
                ready.set()
                await ClusterCommandRunner(
                    LeaderContext(stage.camera, job_queue, stage.results), poll_interval_s=1.0
                ).run()
            finally:
                await job_queue.close()

    def run() -> None:
        try:
            asyncio.run(main())
        except asyncio.CancelledError:
            pass
        finally:
            ready.set()
            ended.set()

    threading.Thread(target=run, daemon=True).start()
    assert ready.wait(TIMEOUT_S)
    yield
    loop, task = state["stop"]  # type: ignore[misc]
    loop.call_soon_threadsafe(task.cancel)
    assert ended.wait(TIMEOUT_S)


def open_and_wait(open_page, address: str, **options) -> Page:
    page = open_page(address, **options)
    expect(page.locator("#live")).to_have_text("live")
    return page


def give_token(page: Page, token: str = TOKEN, *, name: str = "ann") -> None:
    page.locator("#token-name").fill(name)
    page.locator("#token").fill(token)
    page.get_by_role("button", name="Continue").click()


# ---- focus ---------------------------------------------------------------------------------------


def test_the_focus_page_shows_the_stored_best_focus_and_zernikes(open_page, shared_url):
    page = open_and_wait(open_page, f"{shared_url}/focus/{DAY_OBS}")
    expect(page.locator("#sweep-facts")).to_contain_text("0.0200 ± 0.0015 mm")
    expect(page.locator("#sweep-facts")).to_contain_text("0.70 ″")
    expect(page.locator("#sweep")).to_have_attribute("data-points", "5")
    expect(page.locator("#front-facts")).to_contain_text("5.3 ± 0.5 µm")
    expect(page.locator("#sites tbody tr")).to_have_count(5)
    expect(page.locator("#sites tbody tr").nth(1)).to_contain_text("R00")
    expect(page.locator("#history")).to_have_attribute("data-points", "2")


def test_a_new_sweep_point_appears_without_a_reload(open_page, stage, url):
    page = open_and_wait(open_page, f"{url}/focus")
    expect(page.locator("#sweep")).to_have_attribute("data-points", "5")
    key = stage.post(20, [3], image_type="focus")
    stage.finish([3])
    job = stage.job_queue.next_gather("gather-1", timeout_s=TIMEOUT_S)
    assert job is not None
    write_sweep_point(stage, 20, 0.14, has_fit=True)
    stage.job_queue.complete_gather(job, {"day_obs": DAY_OBS, "products": {}})
    expect(page.locator("#sweep")).to_have_attribute("data-points", "6")
    assert key.exposure_id == EXPOSURE + 20


def test_the_focus_page_gives_sizes_in_pixels_without_a_pixel_scale(
    open_page, make_stage, serve, tmp_path, monkeypatch
):
    (tmp_path / "Unscaled.yaml").write_text("name: Unscaled\nbase: LSSTComCam\nhas_pixel_scale: false\n")
    monkeypatch.setenv("RAPID_CAMERA_PATH", str(tmp_path))
    stage = make_stage("Unscaled")
    write_sample_night(stage)
    page = open_and_wait(open_page, f"{serve(stage.settings)}/focus/{DAY_OBS}")
    expect(page.locator("#sweep-facts")).to_contain_text("0.70 px")
    expect(page.locator("#sweep-facts")).not_to_contain_text("″")


def test_a_telescope_with_a_focuser_gets_advice_and_no_wavefront_panels(open_page, make_stage, serve):
    stage = make_stage("LATISS")
    for index, (z_mm, fwhm) in enumerate([(1.5, 2.0)] * 4 + [(1.7, 3.2)] * 2):
        summary = write_summary(stage, index + 1)
        features = make_features(index, fwhm=fwhm, setup={"focus_position_mm": z_mm, "temperature_c": 9.0 - index})
        FeatureStore(stage.results.engine).put(summary, features)
    page = open_and_wait(open_page, f"{serve(stage.settings)}/focus/{DAY_OBS}")
    expect(page.locator("main .panel:visible > header h2")).to_have_text(
        ["Return the focuser to 1.500 mm.", "FWHM by position", "FWHM by temperature"]
    )
    expect(page.locator("#by-position")).to_have_attribute("data-points", "6")


def test_a_night_without_focus_says_so(open_page, shared_url):
    page = open_and_wait(open_page, f"{shared_url}/focus/20261119")
    expect(page.locator("main .panel:visible")).to_have_text([re.compile("No focus sweep this night")])


# ---- calibrations --------------------------------------------------------------------------------


def test_failing_amps_are_named_and_what_was_not_measured_looks_different(open_page, shared_url):
    page = open_and_wait(open_page, f"{shared_url}/calibrations")
    expect(page.locator("#subjects tbody tr")).to_have_count(2)
    expect(page.locator("#failing")).to_contain_text("R22_S00 C03 deviation from the expected noise")
    expect(page.locator("#plane")).to_have_attribute("aria-label", re.compile("1 fail"))
    page.goto(f"{shared_url}/calibrations?detector=0")
    noise = page.locator("#detail tbody tr", has_text="expected noise")
    expect(noise.locator('td[data-outcome="fail"]')).to_have_text("✕ 12.50")
    expect(noise.locator('td[data-outcome="not_measured"]')).to_have_text("– —")
    expect(noise.locator('td[data-outcome="pass"]').first).to_have_text("5.50")


def test_the_problems_and_the_failing_amp_are_in_view(open_page, shared_url):
    page = open_and_wait(open_page, f"{shared_url}/calibrations?detector=0")
    page.set_viewport_size({"width": 1280, "height": 800})
    assert page.locator("#subjects td.wrap", has_text="amplifier").bounding_box()["width"] > 400
    expect(page.locator("#detail thead th").nth(3)).to_have_text("C03")
    expect(page.locator("#detail tbody tr").first).to_contain_text("expected noise")


def test_a_slow_answer_does_not_show_another_exposures_tests(open_page, shared_url):
    page = open_and_wait(open_page, f"{shared_url}/calibrations")
    expect(page.locator("#failing")).to_contain_text("C03")
    held = []
    page.route(f"**/matrix/{EXPOSURE + 11}/*", lambda route: held.append(route))
    rows = page.locator("#subjects tbody button")
    with page.expect_request(f"**/matrix/{EXPOSURE + 11}/*"):
        rows.last.click()
    with page.expect_event("requestfailed", lambda request: f"/matrix/{EXPOSURE + 11}/" in request.url):
        rows.first.click()  # This cancels the request that is held.
    expect(page.locator("#plane-note")).not_to_contain_text("reading")
    expect(page.locator("#failing")).to_contain_text("C03")


def test_the_build_suggests_no_failed_exposure(open_page, shared_url):
    page = open_and_wait(open_page, f"{shared_url}/calibrations")
    expect(page.locator("#subjects tbody tr")).to_have_count(2)
    page.locator("#build").click()
    expect(page.locator("#order-exposures")).to_have_value("000011")


def test_another_exposure_and_test_can_be_selected_by_url(open_page, shared_url):
    page = open_and_wait(open_page, f"{shared_url}/calibrations?of={EXPOSURE + 11}:bias")
    expect(page.locator("#failing")).to_contain_text("No amplifier failed.")
    page.locator("#test").select_option("MEAN")
    expect(page.locator("#plane")).to_have_attribute("aria-label", re.compile("9 pass"))
    page.keyboard.press("z")
    expect(page.locator("#zoom")).to_have_attribute("aria-pressed", "true")


def test_calibrations_of_an_earlier_night_are_shown_with_its_date(open_page, shared_url):
    page = open_and_wait(open_page, f"{shared_url}/calibrations?day=20261119")
    expect(page.locator("#day")).to_have_text("2026-11-19")
    expect(page.locator("#day")).to_have_attribute("href", "/night/20261119")


def test_a_bias_that_arrives_joins_the_list(open_page, stage, url):
    page = open_and_wait(open_page, f"{url}/calibrations")
    expect(page.locator("#subjects tbody tr")).to_have_count(2)
    stage.post(21, [3], image_type="bias", pipeline="bias")
    stage.finish([3])
    job = stage.job_queue.next_gather("gather-1", timeout_s=TIMEOUT_S)
    assert job is not None
    write_bias(stage, 21, is_bad=False)
    stage.job_queue.complete_gather(job, {"day_obs": DAY_OBS, "products": {}})
    expect(page.locator("#subjects tbody tr")).to_have_count(3)


# ---- the cluster ---------------------------------------------------------------------------------


def test_workers_are_shown_on_the_focal_plane_and_in_the_table(open_page, stage, url):
    page = open_and_wait(open_page, f"{url}/cluster")
    stage.post(30)
    stage.take(3)
    row = page.locator("#workers tr", has_text="worker-3")
    expect(row).to_contain_text("busy")
    expect(row).to_contain_text("quicklook.003")
    expect(row).to_contain_text("R22_S10")
    # Every worker is pinned, so the other detectors have no worker.
    expect(page.locator("#plane")).to_have_attribute("aria-label", re.compile("1 busy, 8 missing|8 missing, 1 busy"))
    stage.finish([4])
    expect(page.locator("#latencies")).to_contain_text("one CCD")


def test_a_failed_job_is_retried_and_the_log_names_the_user(open_page, stage, url, order_runner):
    stage.post(31, [4])
    stage.fail(4, "bad column")
    page = open_and_wait(
        open_page, f"{url}/cluster", may_complain=True
    )  # The browser logs the 401 that prompts for the token.
    row = page.locator("#letters tr", has_text="bad column")
    row.get_by_role("button", name="Retry").click()
    page.locator("#order-reason").fill("was the network")
    page.locator("#order-go").click()
    give_token(page)
    expect(page.locator("#orders")).to_contain_text("queued again (was the network)")
    expect(page.locator("#orders")).to_contain_text("ann")
    expect(page.locator("#letters")).to_contain_text("No job has failed")
    assert stage.take(4).attempt >= 1


def test_commands_need_a_token(open_page, stage, url):
    stage.post(32, [4])
    stage.fail(4, "bad column")
    page = open_and_wait(open_page, f"{url}/cluster", may_complain=True)
    page.get_by_role("button", name="Discard").click()
    page.locator("#order-go").click()
    page.locator("dialog:has([type=password])").get_by_role("button", name="Cancel").click()
    expect(page.locator("dialog:has(#order-go) .error")).to_contain_text("require a token")
    assert len(stage.job_queue.dead_letters(10)) == 1
    assert ClusterCommandStore(stage.results.engine).recent(stage.camera.name) == []


def test_impossible_commands_are_rejected_with_their_field(stage, url, log):
    store = ClusterCommandStore(stage.results.engine)
    store.put_supervisor(
        stage.camera.name, SupervisorRecord(name="vm:/d", host="vm", n_workers=2, max_workers=4, seen_at=stage.now)
    )
    head = {"Authorization": f"Bearer {TOKEN}"}
    with httpx.Client(base_url=url, headers=head, timeout=TIMEOUT_S) as client:

        def order(**body: object) -> tuple[int, str | None]:
            response = client.post("/api/cluster/orders", json=body)
            return response.status_code, response.json().get("error", {}).get("field")

        assert order(kind="scale", target="vm:/d", value=5) == (422, "value")
        assert order(kind="scale", target="elsewhere", value=2) == (404, None)
        assert order(kind="retry", target="prompt.1.quicklook.001") == (404, None)
        assert order(kind="restart_worker", target="nobody") == (404, None)
        assert order(kind="restart_workers", target="no pool") == (422, "target")
        assert order(kind="explode") == (422, "kind")
        assert order(kind="scale", target="vm:/d", value=4) == (202, None)
    assert [item.target for item in store.recent(stage.camera.name)] == ["vm:/d"]


# ---- the night log -------------------------------------------------------------------------------


def test_a_comment_is_seen_by_another_viewer_at_once(open_page, stage, url, log):
    writer = open_and_wait(
        open_page, f"{url}/log/{DAY_OBS}", may_complain=True
    )  # The browser logs the 401 that prompts for the token.
    reader = open_and_wait(open_page, f"{url}/log/{DAY_OBS}")
    expect(reader.locator("#entries")).to_contain_text("No entries for this night yet")
    writer.locator("#comment-text").fill("trail through R22_S11\n<b>bold</b>")
    writer.locator("#comment-seq").fill("2")
    writer.locator("#comment-flag").select_option("questionable")
    writer.get_by_role("button", name="Save").click()
    give_token(writer)
    entry = reader.locator("article")
    expect(entry).to_contain_text("<b>bold</b>")
    expect(entry).to_contain_text("000002")
    expect(entry.locator(".flag")).to_have_text("questionable")
    (stored,) = log.entries(stage.camera.name, day_obs=DAY_OBS)
    assert (stored.exposure_id, stored.author) == (EXPOSURE + 2, "ann (token)")
    writer.get_by_role("button", name="Retract the entry").click()
    expect(reader.locator("#entries")).to_contain_text("No entries for this night yet")
    reader.locator("#with-history").click()
    expect(reader.locator("article")).to_contain_text("retracted by ann")


def test_a_note_on_an_unknown_exposure_is_saved_only_when_it_is_confirmed(open_page, stage, url, log):
    page = open_and_wait(open_page, f"{url}/log/{DAY_OBS}", may_complain=True)  # The browser logs the 401 and the 422.
    page.locator("#comment-text").fill("shutter stuck")
    page.locator("#comment-seq").fill("221")
    page.get_by_role("button", name="Save", exact=True).click()
    give_token(page)
    expect(page.locator("#comment-form")).to_contain_text("the nearest exposure is")
    expect(page.locator("#comment-form")).not_to_contain_text("force")
    assert log.entries(stage.camera.name, day_obs=DAY_OBS) == []

    page.locator("#comment-seq").fill("222")  # Another number needs its own confirmation.
    page.get_by_role("button", name="Save", exact=True).click()
    page.get_by_role("button", name="Save anyway").click()

    expect(page.locator("#entries")).to_contain_text("no results yet")
    expect(page.get_by_role("button", name="Save", exact=True)).to_be_visible()
    assert [entry.exposure_id for entry in log.entries(stage.camera.name, day_obs=DAY_OBS)] == [EXPOSURE + 222]


def test_an_entry_stays_with_its_night_when_a_new_night_begins(open_page, stage, url, log):
    page = open_and_wait(
        open_page, f"{url}/log", may_complain=True
    )  # The browser logs the 401 that prompts for the token.
    page.locator("#comment-seq").fill("1")
    stage.post(100_001)  # exposure 1 of the next day
    expect(page.locator("#comment-form")).to_contain_text("2026-11-21 has begun. This entry still goes to 2026-11-20")
    expect(page.locator("#day")).to_have_text("2026-11-20")
    page.locator("#comment-flag").select_option("junk")
    page.locator("#comment-text").fill("shutter open")
    page.get_by_role("button", name="Save").click()
    give_token(page)
    expect(page.locator("#day")).to_have_text("2026-11-21")
    assert [entry.exposure_id for entry in log.entries(stage.camera.name, day_obs=DAY_OBS)] == [EXPOSURE + 1]
    stage.post(200_001)
    expect(page.locator("#day")).to_have_text("2026-11-22")


def test_a_comment_appears_on_the_page_of_its_exposure(open_page, stage, url, log):
    page = open_and_wait(
        open_page, f"{url}/exposure/{EXPOSURE + 2}", may_complain=True
    )  # The browser logs the 401 that prompts for the token.
    comments = page.locator("#comments")
    expect(comments).to_contain_text("none")
    comments.locator("summary").click()
    page.locator("#comment-text").fill("out of focus")
    page.locator("#comment-flag").select_option("junk")
    page.get_by_role("button", name="Save").click()
    give_token(page, name="José Μαρία 100%")
    expect(comments.locator("article")).to_contain_text("out of focus")
    expect(comments.locator("article")).to_contain_text("junk")
    (stored,) = log.entries(stage.camera.name, exposure_id=EXPOSURE + 2)
    assert stored.author == "José Μαρία 100% (token)"
    assert stored.flag is not None
    assert stored.flag.value == "junk"


def test_the_log_is_exported_and_in_the_report(stage, url, log):
    log.write(stage.camera.name, DAY_OBS, author="ann", now=stage.now, text="a, b", exposure_id=EXPOSURE + 1)
    with httpx.Client(base_url=url, timeout=TIMEOUT_S) as client:
        csv = client.get(f"/api/log/{DAY_OBS}/csv")
        assert csv.headers["content-type"].startswith("text/csv")
        assert '"a, b"' in csv.text
        report = client.get(f"/api/nights/{DAY_OBS}/report").json()
        assert [entry["text"] for entry in report["comments"]] == ["a, b"]
        assert report["n_exposures"] == 10
        page = client.get(f"/night/{DAY_OBS}/report")
        assert "a, b" in page.text
        assert f"/exposure/{EXPOSURE + 1}" in page.text
        kept = client.get(f"/night/{DAY_OBS}/report", params={"download": True})
        assert "attachment" in kept.headers["content-disposition"]


def test_an_invalid_entry_is_rejected_at_its_field(shared_url):
    with httpx.Client(base_url=shared_url, headers={"Authorization": f"Bearer {TOKEN}"}, timeout=TIMEOUT_S) as client:

        def write(**body: object) -> tuple[int, str]:
            response = client.post("/api/log", json=body)
            return response.status_code, response.json().get("error", {}).get("field")

        assert write(text="x") == (422, "exposure_id")
        assert write(day_obs=DAY_OBS) == (422, "text")
        assert write(day_obs=DAY_OBS, flag="junk") == (422, "flag")
        assert write(day_obs=20261119, exposure_id=EXPOSURE + 1, text="x") == (422, "day_obs")
        assert write(exposure_id=EXPOSURE + 1, flag="bad") == (422, "flag")
        assert write(exposure_id=EXPOSURE + 1, text="x", replaces=99)[0] == 404
        assert client.delete("/api/log/99").status_code == 404
    assert (
        httpx.post(f"{shared_url}/api/log", json={"day_obs": DAY_OBS, "text": "x"}, timeout=TIMEOUT_S).status_code
        == 401
    )


# ---- all of them ---------------------------------------------------------------------------------


def test_keyboard_shortcuts_switch_between_pages(open_page, shared_url):
    page = open_and_wait(open_page, f"{shared_url}/cluster")
    for key, path in (("f", "**/focus*/**"), ("v", "**/calibrations"), ("s", "**/cluster")):
        page.keyboard.press(key)
        page.wait_for_url(path if key != "f" else re.compile(r"/focus"))
        expect(page.locator("#live")).to_have_text("live")


def test_an_empty_store_has_empty_pages(open_page, make_stage, serve):
    stage = make_stage("LATISS")
    address = serve(stage.settings)
    for path, message_part in (
        ("/focus", "No focus sweep this night"),
        ("/calibrations", "No calibration exposures this night"),
        ("/cluster", "No worker is running"),
        ("/log", "There is no night yet."),
    ):
        page = open_and_wait(open_page, address + path)
        expect(page.locator("main")).to_contain_text(message_part)
    write_summary(stage, 1)  # The stores still work.


# ---- a lost connection ---------------------------------------------------------------------------


def test_a_lost_connection_dims_every_page_then_they_catch_up_without_a_reload(open_page, stage, log):
    write_sample_night(stage)
    paths = (f"/focus/{DAY_OBS}", "/calibrations", "/cluster", f"/log/{DAY_OBS}")
    with serve_display(stage.settings) as address:
        pages = [open_and_wait(open_page, address + path, may_complain=True) for path in paths]
        focus, calibrations, cluster, night_log = pages
        expect(focus.locator("#sweep")).to_have_attribute("data-points", "5")
        expect(calibrations.locator("#subjects tbody tr")).to_have_count(2)
        expect(night_log.locator("#entries")).to_contain_text("No entries for this night yet")
        for page in pages:
            page.evaluate("window.untouched = true")
    for page in pages:
        expect(page.locator("#lost")).to_contain_text(re.compile(r"Connection lost since \d\d:\d\d:\d\d UTC"))
        expect(page.locator("main")).to_have_css("opacity", "0.45")
        expect(page.locator("#live")).to_have_text("offline")
    # The pages get no event for this change. They see it when they reload their data.
    write_sweep_point(stage, 20, 0.14, has_fit=True)
    write_bias(stage, 21, is_bad=False)
    stage.post(22)
    stage.take(3)
    log.write(stage.camera.name, DAY_OBS, author="ann", now=stage.now, text="clouds came in")
    with serve_display(stage.settings, port=int(address.rsplit(":", 1)[1])):
        for page in pages:
            expect(page.locator("#lost")).to_be_hidden()
            expect(page.locator("main")).to_have_css("opacity", "1")
            expect(page.locator("#live")).to_have_text("live")
        expect(focus.locator("#sweep")).to_have_attribute("data-points", "6")
        expect(calibrations.locator("#subjects tbody tr")).to_have_count(3)
        expect(cluster.locator("#workers tr", has_text="worker-3")).to_contain_text("busy")
        expect(night_log.locator("article")).to_contain_text("clouds came in")
        assert all(page.evaluate("window.untouched") for page in pages), "a page was reloaded"
