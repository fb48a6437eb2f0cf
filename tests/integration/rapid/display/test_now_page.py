"""The Now page, which stays open all night, as an observer sees it."""

import math
import re

import pytest
from playwright.sync_api import expect

from payloads.focal_plane.sky_angles import find_zenith_direction
from rapid.job_queue.models import EventKind
from rapid.stores.results.models import DetectorState, DetectorStatus, QuarantineRecord
from tests.support.display.sample_night import write_summary
from tests.support.display.stage import DAY_OBS, serve_display
from tests.support.waiting import TIMEOUT_S, wait_until

SEQ_NUM_PATTERN = re.compile(r"^\d{6}$")
POINTING = {"azimuth_deg": 119.0, "elevation_deg": 68.0, "rotator_angle_deg": 20.0}


def read_plane_label(page, text: str) -> None:
    expect(page.locator("#plane")).to_have_attribute("aria-label", re.compile(text))


def tile(page, name: str):
    return page.locator(f"[data-tile={name}] .value span")


@pytest.mark.browser
def test_an_empty_night_says_so_with_dashes_and_no_error(open_page, empty_display):
    page = open_page(empty_display)
    expect(page.locator("#live")).to_have_text("live")
    expect(tile(page, "seeing")).to_have_text("—")
    expect(page.locator("#age")).to_have_text("no image yet")
    expect(page.locator("#mosaic")).to_contain_text("No exposure has been taken tonight")


@pytest.mark.browser
def test_the_page_fills_in_detector_by_detector(open_page, stage, url):
    page = open_page(url)
    stage.post(1)
    expect(page.locator("#seq")).to_have_text("000001")
    read_plane_label(page, "9 queued")
    for n in range(1, 10):
        stage.finish([n - 1])
        expect(page.locator("#pipeline .value > span").first).to_have_text(f"{n}/9")
        read_plane_label(page, f"{n} finished")
    stage.gather()
    expect(page.locator("#pipeline")).to_contain_text("processed")


@pytest.mark.browser
def test_the_numbers_on_the_page_are_those_of_the_store(open_page, stage, url):
    stage.post(1)
    stage.finish(range(9))
    summary = stage.gather()
    page = open_page(url)
    stored = stage.results.latest_summary(stage.camera.name, summary.exposure)
    assert stored is not None
    expect(tile(page, "seeing")).to_have_text(f"{stored.metrics['psf_fwhm_arcsec_median']:.2f}")
    sky = stored.metrics["sky_level_e_median"]
    expect(tile(page, "sky")).to_have_text(str(math.floor(sky + 0.5)))  # a browser rounds halves up
    expect(page.locator("[data-tile=mount]")).to_be_hidden()  # This metric is not measured in the test.
    page.keyboard.press("d")
    result = next(r for r in stage.results.results(summary.exposure) if r.detector == stage.camera.witness_detector)
    page.keyboard.press("ArrowUp")
    page.keyboard.press("ArrowDown")
    expect(page.locator(".tip")).to_contain_text(f"{result.metrics['psf_fwhm_arcsec']:.2f} ″")


@pytest.mark.browser
def test_a_tile_shows_the_preliminary_median_and_the_number_of_ccds(open_page, stage, url):
    page = open_page(url)
    stage.post(1)
    stage.finish([0, 1, 2])
    expect(page.locator("[data-tile=seeing] .note")).to_contain_text("from 3 CCDs so far")
    expect(tile(page, "seeing")).to_have_text("0.73")


@pytest.mark.browser
def test_partial_results_name_the_missing_detectors_and_why(open_page, stage, url):
    page = open_page(url)
    stage.post(1, gather_timeout_ms=1, excluded={8: "noisy amp, switched off by Ann"})
    stage.finish([0, 1, 2, 3, 4, 5])
    stage.fail(6, "the raw has no overscan")
    stage.gather()
    pipeline = page.locator("#pipeline")
    expect(pipeline).to_contain_text("6/8")
    expect(pipeline).to_contain_text("partly processed")
    failed = pipeline.locator(".missing a", has_text=stage.camera.by_id[6].name)
    expect(failed).to_have_attribute("title", re.compile("failed: .*no overscan"))
    expect(pipeline.locator(".missing a", has_text=stage.camera.by_id[7].name)).to_have_attribute(
        "data-state", "queued"
    )
    expect(page.locator("#legend")).to_contain_text("excluded")
    read_plane_label(page, "1 excluded")
    expect(page.locator("#mosaic-note")).to_have_text("partial, 6 of 8 CCDs")


@pytest.mark.browser
def test_a_transient_error_is_shown_while_the_detector_waits(open_page, stage, url):
    page = open_page(url)
    stage.post(1, [0])
    error = {"code": "store_unavailable", "message": "No space left on device", "retry": "later"}
    stage.job_queue.fail(stage.take(0), error)
    expect(page.locator("#verdict")).to_contain_text("1 CCD is not processed yet")
    expect(page.locator("#verdict")).to_contain_text("No space left on device")


@pytest.mark.browser
def test_an_exposure_without_a_readable_file_appears_and_one_good_raw_brings_it_back(open_page, stage, url):
    page = open_page(url)
    stage.post(1)
    stage.finish(range(9))
    stage.gather()
    expect(page.locator("#seq")).to_have_text("000001")
    for detector in range(9):
        quarantine(stage, 2, detector)
    expect(page.locator("#seq")).to_have_text("000002")
    expect(page.locator("#verdict")).to_contain_text("Not processed")
    expect(page.locator("#verdict")).to_contain_text("9 CCDs have files that cannot be read")
    page.reload()
    expect(page.locator("#pipeline .value > span").first).to_have_text("0/9")
    stage.post(2, arrived=[0])
    stage.finish([0])
    expect(page.locator("#pipeline .value > span").first).to_have_text("1/9")
    expect(page.locator("#verdict")).not_to_contain_text("cannot be read")


HOLD_REPLIES = """
window.held = [];
const fetchAtOnce = window.fetch;
window.fetch = async (url, options) => {
  const response = await fetchAtOnce(url, options);
  if (!/api.exposures.[0-9]+$/.test(url)) return response;
  const view = await response.json();
  await new Promise((deliver) => held.push(deliver));
  return { ok: true, json: async () => view };
};
"""
"""A script that keeps each reply with an exposure until the test calls its function in ``held``."""


@pytest.mark.browser
def test_a_slow_reply_undoes_neither_newer_results_nor_a_newer_exposure(open_page, stage, url):
    stage.post(1)
    stage.post(2)
    page = open_page(url)
    page.add_init_script(HOLD_REPLIES)
    expect(page.locator("#seq")).to_have_text("000002")
    page.reload()
    expect(page.locator("#night-note")).to_have_text("2 exposures")
    progress = page.locator("#pipeline .value > span").first

    page.keyboard.press("ArrowLeft")
    wait_until(lambda: page.evaluate("held.length"))
    stage.finish([0, 0, 1])  # The second job of detector 0 is that of the first exposure.
    expect(progress).to_have_text("2/9")
    page.evaluate("held.pop()()")
    expect(page.locator("#seq")).to_have_text("000001")
    expect(progress).to_have_text("1/9")

    page.keyboard.press("l")
    wait_until(lambda: page.evaluate("held.length"))
    stage.post(3)
    expect(page.locator("#seq")).to_have_text("000003")
    page.evaluate("held.shift()(); new Promise((resolve) => setTimeout(resolve))")
    assert page.locator("#seq").text_content() == "000003"


def quarantine(stage, seq_num: int, detector: int) -> None:
    """Quarantine a raw as the head does."""
    fields = {"uri": f"/raws/{seq_num}-{detector}.fits", "code": "raw_truncated", "reason": "ends early"}
    record = QuarantineRecord(
        camera=stage.camera.name,
        exposure=DAY_OBS * 100_000 + seq_num,
        detector=detector,
        quarantined_at=stage.now,
        **fields,
    )
    stage.results.put_quarantine(record)
    stage.job_queue.publish(EventKind.RAW_QUARANTINED, data=fields)


@pytest.mark.browser
def test_a_regather_replaces_numbers_and_mosaic_without_reload(open_page, stage, url):
    page = open_page(url)
    page.evaluate("window.untouched = true")
    stage.post(1, gather_timeout_ms=1)
    stage.finish([0, 1, 2])
    first = stage.gather()
    expect(page.locator("#mosaic img")).to_have_attribute("src", re.compile(first.products["mosaic"]))
    stage.finish([3, 4, 5, 6, 7, 8])
    second = stage.gather()
    assert second.version == 2
    expect(page.locator("#mosaic img")).to_have_attribute("src", re.compile(second.products["mosaic"]))
    expect(page.locator("#pipeline")).to_contain_text("processed")
    assert page.evaluate("window.untouched")


@pytest.mark.browser
def test_the_page_follows_the_newest_unless_the_user_stepped_back(open_page, stage, url):
    page = open_page(url)
    for seq_num in (1, 2):
        stage.post(seq_num)
        stage.finish(range(9))
        stage.gather()
    expect(page.locator("#seq")).to_have_text("000002")
    page.keyboard.press("ArrowLeft")
    expect(page.locator("#seq")).to_have_text("000001")
    expect(page.locator("#live")).to_have_text("not live")
    stage.post(3)
    expect(page.locator("#night-note")).to_have_text("3 exposures")
    expect(page.locator("#seq")).to_have_text("000001")
    page.keyboard.press("l")
    expect(page.locator("#seq")).to_have_text("000003")
    expect(page.locator("#live")).to_have_text("live")


@pytest.mark.browser
def test_an_exposure_of_an_earlier_night_is_shown_with_its_night_until_the_user_returns_to_live(open_page, stage, url):
    stage.put_night(3)
    stage.post(100_001)  # exposure 1 of the next day
    page = open_page(f"{url}/?exposure=2026112000003")
    expect(page.locator("#night-note")).to_have_text("3 exposures")
    page.keyboard.press("ArrowLeft")
    expect(page.locator("#seq")).to_have_text("000002")
    page.keyboard.press("l")
    expect(page.locator("#day")).to_have_text("2026-11-21")
    expect(page.locator("#night-note")).to_have_text("1 exposure")
    assert page.url == f"{url}/"


@pytest.mark.browser
def test_an_older_exposure_that_finishes_late_does_not_replace_the_newest(open_page, stage, url):
    page = open_page(url)
    stage.post(1)
    stage.post(2)
    expect(page.locator("#seq")).to_have_text("000002")
    stage.finish([0])  # Jobs of exposure 2, the newest.
    stage.finish([0])  # Jobs of exposure 1.
    expect(page.locator("#pipeline .value > span").first).to_have_text("1/9")
    expect(page.locator("#seq")).to_have_text("000002")


@pytest.mark.browser
def test_a_lost_connection_dims_the_page_and_says_since_when_then_catches_up(open_page, stage):
    with serve_display(stage.settings) as url:
        page = open_page(url, may_complain=True)
        page.evaluate("window.untouched = true")
        stage.post(1)
        expect(page.locator("#seq")).to_have_text("000001")
    expect(page.locator("#lost")).to_be_visible()
    expect(page.locator("#lost")).to_contain_text(re.compile(r"Connection lost since \d\d:\d\d:\d\d UTC"))
    expect(page.locator("main")).to_have_css("opacity", "0.45")
    stage.finish(range(9))
    stage.gather()
    stage.post(2)
    with serve_display(stage.settings, port=int(url.rsplit(":", 1)[1])):
        expect(page.locator("#lost")).to_be_hidden()
        expect(page.locator("#seq")).to_have_text("000002")
        expect(page.locator("#night-note")).to_have_text("2 exposures")
        expect(page.locator("main")).to_have_css("opacity", "1")
        page.keyboard.press("ArrowLeft")
        expect(page.locator("#pipeline")).to_contain_text("9/9")
        assert page.evaluate("window.untouched"), "the page was reloaded"


@pytest.mark.browser
@pytest.mark.parametrize("camera", ["LSSTCam", "LSSTComCam"])
def test_every_mosaic_camera_is_drawn_from_its_definition(open_page, make_stage, serve, camera):
    stage = make_stage(camera)
    detectors = [detector.id for detector in stage.camera.detectors]
    key = stage.post(1, detectors)
    stage.finish(detectors)
    stage.gather()
    page = open_page(serve(stage.settings))
    read_plane_label(page, f"{len(detectors)} finished")
    expect(page.locator("#pipeline .value > span").first).to_have_text(f"{len(detectors)}/{len(detectors)}")
    witness = stage.camera.by_id[stage.camera.witness_detector]
    page.keyboard.press("d")
    expect(page.locator(".tip")).to_contain_text(witness.name)
    page.keyboard.press("Enter")
    page.wait_for_url(f"**/exposure/{key.exposure_id}?detector={witness.id}")
    expect(page.locator("#detail h1")).to_contain_text(witness.name)


@pytest.mark.browser
def test_the_metric_can_be_changed_by_menu_and_key(open_page, stage, url):
    stage.post(1)
    stage.finish(range(9))
    page = open_page(url)
    expect(page.locator("#metric")).to_have_value("psf_fwhm_arcsec")
    page.keyboard.press("m")
    expect(page.locator("#metric")).not_to_have_value("psf_fwhm_arcsec")
    chosen = page.locator("#metric").input_value()
    title = page.locator(f"#metric option[value={chosen}]").inner_text().split(" [")[0]
    read_plane_label(page, re.escape(title))


@pytest.mark.browser
def test_a_calibration_exposure_has_its_own_tiles(open_page, stage, url):
    page = open_page(url)
    stage.post(1, image_type="bias", pipeline="calib_check")
    stage.finish(range(9), metrics=lambda detector, _: {"mean_e": 0.5 + detector, "stdev_e": 8.25})
    expect(page.locator("[data-tile=level] h2")).to_have_text("Level")
    expect(tile(page, "level")).to_have_text("4.5")
    expect(tile(page, "scatter")).to_have_text("8.25")


@pytest.mark.browser
def test_header_text_is_never_interpreted_as_markup(open_page, stage, url):
    page = open_page(url)
    stage.post(1)
    evil = "<img src=x onerror=alert(1)>"
    stage.fail(0, evil)
    expect(page.locator("#seq")).to_have_text("000001")  # The display has read the event, so the exposure has a page.
    page.goto(f"{url}/exposure/2026112000001")
    expect(page.locator("#failures")).to_contain_text(evil)
    assert page.locator("#failures img").count() == 0


@pytest.mark.browser
def test_a_redis_outage_is_reported_and_stored_data_is_shown(open_page, make_stage):
    stage = make_stage("LSSTComCam")
    away = stage.settings.model_copy(update={"redis_url": "redis://127.0.0.1:9/0"})
    stage.put_night(2)
    with serve_display(away) as url:
        page = open_page(url, may_complain=True)
        expect(page.locator("#sources")).to_contain_text(re.compile("Redis fails, so no image is processed"))
        expect(page.locator("#seq")).to_have_text("000002")
        expect(page.locator("#night-note")).to_have_text("2 exposures")


@pytest.mark.browser
def test_a_phone_shows_everything_in_one_column(open_page, stage, url):
    stage.post(1)
    stage.finish(range(9))
    stage.gather()
    page = open_page(url, width=390, height=844)
    expect(tile(page, "seeing")).to_have_text("0.73")
    assert page.evaluate("document.documentElement.scrollWidth") <= 390
    page.locator("#plane-open").click()
    plane = page.locator("#plane").bounding_box()
    assert plane is not None
    assert plane["width"] > 300
    assert plane["height"] > 300


@pytest.mark.browser
def test_the_focal_plane_turns_to_alt_az_if_the_headers_give_the_zenith(open_page, stage, serve):
    address = serve(stage.settings)
    page = open_page(address)
    altaz = page.locator("#plane-frames [data-frame=altaz]")
    expect(altaz).to_be_disabled()
    stage.post(1)
    expect(page.locator("#seq")).to_have_text("000001")
    expect(altaz).to_be_disabled()
    expect(altaz).to_have_attribute("title", re.compile("do not give the direction of the zenith"))
    reported = stage.info
    stage.info = lambda *args: {**reported(*args), **POINTING}
    stage.post(2)
    expect(page.locator("#seq")).to_have_text("000002")
    expect(altaz).to_be_enabled()
    altaz.click()
    read_plane_label(page, "azimuth to the right and altitude up")
    expect(altaz).to_have_attribute("aria-pressed", "true")
    assert page.url.endswith("?frame=altaz")
    row = page.request.get(f"{address}/api/now").json()["exposure"]["row"]
    assert row["zenith_deg"] == pytest.approx(find_zenith_direction(POINTING, stage.camera))
    # An exposure without pointing uses the camera frame. The choice is kept for the next one that has it.
    stage.info = reported
    stage.post(3)
    expect(page.locator("#seq")).to_have_text("000003")
    expect(altaz).to_be_disabled()
    expect(page.locator("#plane")).not_to_have_attribute("aria-label", re.compile("azimuth"))
    page.keyboard.press("ArrowLeft")
    expect(page.locator("#seq")).to_have_text("000002")
    read_plane_label(page, "azimuth to the right and altitude up")


@pytest.mark.browser
def test_in_alt_az_the_pointer_and_the_keys_select_the_displayed_detector(open_page, stage, url):
    reported = stage.info
    stage.info = lambda *args: {**reported(*args), **POINTING}
    stage.post(1)
    page = open_page(f"{url}/?frame=altaz")
    read_plane_label(page, "azimuth to the right and altitude up")
    zenith = math.radians(find_zenith_direction(POINTING, stage.camera))

    positions = page.request.get(f"{url}/api/camera").json()["detectors"]

    def on_sky(position, dx=0.0, dy=0.0) -> tuple[float, float]:
        x, y = position["x_mm"] + dx * position["width_mm"] / 2, position["y_mm"] + dy * position["height_mm"] / 2
        axis = stage.camera.parity * (y * math.sin(zenith) - x * math.cos(zenith))
        return axis, x * math.sin(zenith) + y * math.cos(zenith)

    corners = [on_sky(position, dx, dy) for position in positions for dx in (-1, 1) for dy in (-1, 1)]
    reach = max(abs(value) for corner in corners for value in corner)
    plane = page.locator("#plane")
    box = plane.bounding_box()
    scale = (min(box["width"], box["height"]) - 8) / (2 * reach)
    for position in positions:
        u, v = on_sky(position)
        page.mouse.move(box["x"] + box["width"] / 2 + u * scale, box["y"] + box["height"] / 2 - v * scale)
        expect(plane).to_have_attribute("data-detector", position["name"])
    # Up on the screen is towards the zenith, so the key moves from the centre to the highest neighbour.
    middle = min(positions, key=lambda position: math.hypot(position["x_mm"], position["y_mm"]))
    u, v = on_sky(middle)
    page.mouse.move(box["x"] + box["width"] / 2 + u * scale, box["y"] + box["height"] / 2 - v * scale)
    expect(plane).to_have_attribute("data-detector", middle["name"])
    plane.focus()
    page.keyboard.press("ArrowUp")
    above = next(position for position in positions if position["name"] == plane.get_attribute("data-detector"))
    assert on_sky(above)[1] > v + middle["height_mm"] / 2


@pytest.mark.browser
@pytest.mark.slow("eight pages load and draw twice: 11 core-seconds of the browser, which are not counted here")
def test_eight_tabs_of_one_browser_are_all_live_with_pictures(browser, stage, url):
    stage.post(1)
    stage.finish(range(9))
    stage.gather()
    with browser.new_context() as context:
        context.set_default_timeout(1000 * TIMEOUT_S)
        tabs = [context.new_page() for _ in range(8)]
        for tab in tabs:
            tab.goto(url, wait_until="domcontentloaded")
            expect(tab.locator("#live")).to_have_text("live")
        tabs.pop().close()
        stage.post(2)
        stage.finish(range(9))
        summary = stage.gather()
        for tab in tabs:
            expect(tab.locator("#seq")).to_have_text("000002")
            expect(tab.locator("#pipeline .value > span").first).to_have_text("9/9")
            picture = tab.locator(f"#mosaic img[src*='{summary.products['mosaic']}']")
            expect(picture).to_have_js_property("complete", value=True)
            assert picture.evaluate("image => image.naturalWidth") > 0


@pytest.mark.browser
def test_without_shared_workers_a_page_has_its_own_stream(browser, stage, url):
    with browser.new_context() as context:
        context.set_default_timeout(1000 * TIMEOUT_S)
        context.add_init_script("delete window.SharedWorker")
        page = context.new_page()
        page.goto(url)
        stage.post(1)
        expect(page.locator("#seq")).to_have_text("000001")
        expect(page.locator("#live")).to_have_text("live")


@pytest.mark.browser
def test_a_label_on_the_focal_plane_stays_within_its_ccd(open_page, stage, serve):
    summary = write_summary(stage, 1, metrics={})
    broken = {**summary.detectors, 3: DetectorStatus(state=DetectorState.QUARANTINED, reason="cut short")}
    stage.results.put_summary(summary.model_copy(update={"version": 2, "detectors": broken}))
    page = open_page(serve(stage.settings), width=1366, height=768)
    expect(page.locator("#live")).to_have_text("live")
    widths = page.evaluate(
        """async () => {
          const widths = [];
          const { fillText } = CanvasRenderingContext2D.prototype;
          CanvasRenderingContext2D.prototype.fillText = function (text, x, y, most = Infinity) {
            if (text === "quarantined") widths.push(Math.min(most, this.measureText(text).width));
            fillText.call(this, text, x, y, most);
          };
          document.dispatchEvent(new Event("themechange"));
          for (let n = 0; n < 3; n += 1) await new Promise(requestAnimationFrame);
          return widths;
        }"""
    )
    assert widths
    assert max(widths) < 72, "a CCD is 72 px wide here"
