"""How the pages and the client show the verdict and missing data."""

import asyncio
import re
import threading
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta

import httpx
import pytest
from playwright.sync_api import expect

from payloads.verdict.models import Cause, CauseKind, Evidence
from payloads.verdict.verdict import Check, Judgement, NotMeasured, UnmeasuredCode, Verdict
from rapid.client import RapidClient
from rapid.display.live.follower import EventFollower
from rapid.display.settings import CameraLocations
from rapid.stores.results.models import DetectorState, DetectorStatus
from tests.support.current_verdicts import word_current_verdict
from tests.support.display.headline import blurred
from tests.support.display.request_server_thread import RequestServerThread
from tests.support.display.sample_night import write_summary, write_sweep_point
from tests.support.display.stage import DAY_OBS, make_jpeg, sky_metrics, wait_until_started
from tests.support.display.verdict_on_pages import gather
from tests.support.waiting import TIMEOUT_S


@pytest.mark.browser
def test_a_verdict_appears_large_and_a_click_shows_its_evidence(open_page, stage, url):
    page = open_page(url)
    stage.post(1)
    stage.finish(range(9))
    word = page.locator("#verdict .word")
    expect(word).to_have_text("Processing")
    gather(stage, blurred())
    expect(word).to_have_text("Bad")
    assert float(word.evaluate("node => parseFloat(getComputedStyle(node).fontSize)")) >= 48
    expect(page.locator("#verdict .advice")).to_have_text("Move the camera hexapod by −42 µm.")
    seeing = page.locator("[data-tile=seeing]")
    expect(seeing.locator(".note")).to_contain_text("✕ limit 0.55″")  # converted to its measured FWHM
    seeing.click()
    expect(page.locator(".tip")).to_contain_text("The blend limit.")
    word.click()
    dialog = page.locator("dialog")
    expect(dialog).to_contain_text("42 ± 3 µm")
    expect(dialog).to_contain_text(CauseKind.FOCUS.spec.meaning)
    page.keyboard.press("Escape")
    expect(dialog).to_have_count(0)


@pytest.mark.browser
def test_wide_stars_within_a_loose_limit_are_not_called_in_focus(open_page, stage, url):
    stage.pretend_to_run()
    wide = blurred().checks[0].model_copy(update={"value": 1.6, "limit": 3.0, "baseline": 0.8, "judgement": "good"})
    stage.post(1)
    stage.finish(range(9))
    gather(stage, Verdict(judgement=Judgement.GOOD, checks=(Check.model_validate(dict(wide)),)))
    expect(open_page(f"{url}/focus").locator("#defocus")).to_contain_text(
        "wider than usual, although within your limit"
    )


@pytest.mark.browser
def test_the_move_after_a_sweep_of_the_hexapod_can_be_acknowledged_on_the_page_focus(open_page, stage, url):
    stage.pretend_to_run()
    for seq_num, z_mm in enumerate((-0.1, -0.05, 0.0, 0.05), 1):
        write_sweep_point(stage, seq_num, z_mm, has_fit=False)
    stage.post(5, [3], image_type="focus")
    stage.finish([3])
    job = stage.job_queue.next_gather("gather-1", timeout_s=TIMEOUT_S)
    write_sweep_point(stage, 5, 0.1, has_fit=True, verdict=Verdict(judgement=Judgement.GOOD))
    stage.job_queue.complete_gather(job, {"day_obs": DAY_OBS, "products": {}})

    page = open_page(f"{url}/focus")
    expect(page.locator("#advice")).to_have_text("Set the focus to +0.020 mm.")
    expect(page.locator("#acknowledge-move")).to_be_visible()


@pytest.mark.browser
def test_the_next_exposure_turns_advice_into_history_on_open_pages_and_in_the_terminal(open_page, stage, url):
    stage.pretend_to_run()
    evidence = (Evidence(what="blur", value=0.2),)
    wind = Cause(kind=CauseKind.WIND_SHAKE, variant="shake", text="wind", advice="Turn away.", evidence=evidence)
    verdict = blurred().model_copy(update={"causes": (*blurred().causes, wind)})
    stage.post(1)
    stage.finish(range(9))
    summary = gather(stage, verdict)
    exposure = open_page(f"{url}/exposure/{summary.exposure}")
    focus = open_page(f"{url}/focus")
    for box in (exposure.locator("#verdict"), focus.locator("#defocus")):
        expect(box).to_contain_text(re.compile("Move the camera hexapod.*Turn away", re.DOTALL))
    assert "Action: Move" in word_current_verdict(summary, stage.results)

    sharp = blurred().checks[0].model_copy(update={"value": 0.8, "judgement": Judgement.GOOD})
    stage.post(2)
    stage.finish(range(9))
    gather(stage, Verdict(judgement=Judgement.GOOD, checks=(sharp,)))
    expect(focus.locator("#defocus li")).to_have_text(
        ["In focus (000002).", "Defocus affected 000001. In 000001, the focus was 42 µm from the best one."]
    )
    expect(exposure.locator("#verdict .advice")).to_be_empty()
    expect(exposure.locator("#verdict-missing li")).to_have_text(["Also: Wind."])
    expect(exposure.locator("#evidence")).to_contain_text("The advice at the time was “Turn away.”")
    expect(exposure.locator("#evidence .todo")).to_have_count(0)
    assert word_current_verdict(summary, stage.results).endswith(f"at the time was “{verdict.advice} Turn away.”")


@pytest.mark.browser
def test_only_an_insignificant_cause_is_headed_within_the_normal_scatter(open_page, stage, url):
    verdict = blurred()
    evidence = (Evidence(what="blur", value=0.2, unit="″"),)
    insignificant = Cause(kind=CauseKind.TRACKING, text="tracking 0.2″", evidence=evidence, is_significant=False)
    stage.post(1)
    stage.finish(range(9))
    gather(stage, verdict.model_copy(update={"causes": (*verdict.causes, insignificant)}))
    page = open_page(url)
    expect(page.locator("#verdict .word")).to_have_text("Bad")
    page.locator("#verdict-details").click()
    headings = page.locator("dialog h2.subhead")
    expect(headings.filter(has_text="focus 1.1″")).to_have_text("focus 1.1″")
    expect(headings.filter(has_text="tracking 0.2″")).to_have_text("tracking 0.2″ (usual for this camera and filter)")
    expect(headings.filter(has_text="tracking 0.2″")).to_be_hidden()


@pytest.mark.browser
def test_the_explanation_of_a_bad_exposure_leaves_its_picture_in_view(open_page, stage, serve):
    why = "A sentence with the reason of the limit. " * 4
    checks = tuple(item.model_copy(update={"source": why}) for item in blurred().checks * 3)
    peak = Evidence(what="peakedness", value=1.7, error=0.0013)
    seeing = Cause(kind=CauseKind.ATMOSPHERE, text="the atmosphere 0.7″", advice="Wait.", evidence=(peak,))
    causes = (*blurred().causes, seeing)
    write_summary(stage, 1, metrics={}, verdict=blurred().model_copy(update={"checks": checks, "causes": causes}))
    page = open_page(f"{serve(stage.settings)}/exposure/2026112000001", width=1366, height=768)
    expect(page.locator("#evidence")).to_contain_text("42 ± 3 µm")
    expect(page.locator("#evidence")).to_contain_text("1.7000 ± 0.0013")
    expect(page.locator("#evidence .todo")).to_have_count(1)  # the atmosphere is not to blame
    expect(page.locator("#mosaic")).to_be_in_viewport()
    page.locator("#evidence summary", has_text="All checks").click()
    expect(page.locator("#evidence")).to_contain_text("with the reason of the limit")


@pytest.mark.browser
def test_the_warning_that_no_worker_runs_appears_and_clears(open_page, stage, url):
    stage.job_queue.acquire_leadership("head-1", ttl_ms=600_000)
    page = open_page(url)
    expect(page.locator("#verdict .word")).to_have_text("No image yet")
    expect(page.locator("#verdict .reason")).to_have_text("No worker is running: nothing will be processed.")
    stage.post(1)
    expect(page.locator("#verdict .word")).to_have_text("Not processed")
    stage.finish([0])
    expect(page.locator("#verdict .word")).to_have_text("Processing")
    expect(page.locator("#verdict .reason")).to_have_text("1 of 9 CCDs so far.")
    colour, green = page.locator("#verdict").evaluate(
        "box => ['--mark', '--good'].map((name) => getComputedStyle(box).getPropertyValue(name))"
    )
    assert colour not in {"", green}


@pytest.mark.browser
def test_ccds_that_were_not_read_out_are_named_first(open_page, stage, serve):
    science = sorted(stage.camera.science_ids)
    control = {"pattern": "all", "shed_level": 0}
    summary = write_summary(
        stage, 1, metrics={"psf_fwhm_arcsec_median": 0.8}, verdict=Verdict(judgement=Judgement.GOOD)
    )
    left = {number: summary.detectors[number] for number in science[:-2]}
    stage.results.put_summary(
        summary.model_copy(
            update={"version": 2, "detectors": left, "n_expected": 7, "n_finished": 7, "control": control}
        )
    )
    page = open_page(serve(stage.settings))
    names = ", ".join(stage.camera.by_id[number].name for number in science[-2:])
    expect(page.locator("#verdict-missing")).to_contain_text(f"2 CCDs were not read out: {names}.")
    expect(page.locator("#pipeline .value > span").first).to_have_text("7/9")
    expect(page.locator("#pipeline")).to_contain_text("2 not read out")


def test_a_script_reads_the_verdict_with_its_evidence(stage, serve):
    write_summary(stage, 1, metrics={}, verdict=blurred())
    url = serve(stage.settings.model_copy(update={"troubleshooting": {"focus": "https://site/focus"}}))
    response = httpx.get(f"{url}/api/exposures/2026112000001/verdict", timeout=TIMEOUT_S).json()
    assert response["headline"]["mark"] == "bad"
    assert response["verdict"]["causes"][0]["kind"] == "focus"
    assert response["explanations"][0]["link"] == "https://site/focus"
    assert httpx.get(f"{url}/api/exposures/2026112000002/verdict", timeout=TIMEOUT_S).status_code == 404


@pytest.mark.browser
def test_metrics_that_were_not_measured_say_what_they_need(open_page, stage, serve):
    write_summary(stage, 1, metrics={"psf_fwhm_arcsec_median": 0.8})
    page = open_page(serve(stage.settings))
    expect(page.locator("[data-tile=focus] .note")).to_have_text(re.compile("needs donuts"))


def test_a_script_gets_a_provisional_verdict_only_at_its_timeout(stage):
    stage.post(1, gather_timeout_ms=1)
    stage.finish(range(4))
    gather(
        stage,
        Verdict(
            judgement=Judgement.GOOD,
            not_measured=(NotMeasured(code=UnmeasuredCode.PENDING_DETECTORS, what="Remaining CCDs", why="5 of 9"),),
        ),
    )
    with RequestServerThread(stage), RapidClient(stage.settings.redis_url, stage.camera.name) as client:
        assert client.next_verdict(2026112000001, timeout_s=0.2).word == "Checking (provisional)"
        stage.finish(range(4, 9))
        gather(stage, blurred())
        assert client.next_verdict(2026112000001, timeout_s=TIMEOUT_S).word == "Bad"


def test_a_script_gets_the_newest_version_of_a_verdict(stage):
    stage.post(1, gather_timeout_ms=1)
    stage.finish(range(4))
    gather(stage, Verdict(judgement=Judgement.GOOD))
    stage.finish(range(4, 9))
    gather(stage, blurred())
    with RequestServerThread(stage), RapidClient(stage.settings.redis_url, stage.camera.name) as client:
        verdict = client.next_verdict(2026112000001, timeout_s=TIMEOUT_S)
    assert (verdict.version, verdict.word) == (2, "Bad")


def test_a_script_waits_for_the_next_verdict_or_gets_an_existing_one(stage):
    with (
        RequestServerThread(stage),
        RapidClient(stage.settings.redis_url, stage.camera.name) as client,
        ThreadPoolExecutor(1) as pool,
    ):
        stage.post(1)
        stage.finish(range(9))
        gather(stage, Verdict(judgement=Judgement.GOOD))
        waiting = pool.submit(client.next_verdict, timeout_s=TIMEOUT_S)
        while not waiting.done():  # A new verdict arrives whenever the client starts to listen.
            seq_num = stage.job_queue.recent(1)[0].exposure_id % 100_000 + 1
            stage.post(seq_num)
            stage.finish(range(9))
            gather(stage, blurred())
        verdict = waiting.result()
        assert (verdict.judgement, verdict.main_cause) == ("bad", "focus")
        assert verdict.exposure_id > 2026112000001
        assert client.next_verdict(2026112000001, timeout_s=TIMEOUT_S).judgement == "good"
        with pytest.raises(TimeoutError, match="no verdict within"):
            client.next_verdict(2026112000099, timeout_s=0.1)
    assert verdict.text.startswith("Bad. 1.6″, of which focus 1.1″.")


@pytest.mark.browser
def test_a_night_is_filtered_for_poor_exposures_and_links_to_the_external_viewer(open_page, stage, serve):
    write_summary(stage, 1, metrics={}, verdict=Verdict(judgement=Judgement.GOOD))
    write_summary(stage, 2, metrics={}, verdict=blurred())
    url = serve(stage.settings.model_copy(update={"image_viewer": "https://viewer/{camera}/{day_obs}/{seq_num}"}))
    page = open_page(f"{url}/night/20261120")
    rows = page.locator("#table tbody tr[data-id]")
    expect(rows).to_have_count(2)
    page.locator("#not-good").click()
    expect(rows).to_have_count(1)
    expect(rows.first).to_contain_text("1.6″, of which focus 1.1″.")
    viewer = rows.first.locator("a", has_text="open")
    expect(viewer).to_have_attribute("href", "https://viewer/LSSTComCam/20261120/2")


def test_a_report_lists_the_hours_lost_by_cause(stage, serve):
    for seq_num in (1, 2):
        write_summary(stage, seq_num, metrics={}, verdict=blurred())
    write_summary(stage, 3, metrics={}, verdict=Verdict(judgement=Judgement.GOOD))
    url = serve(stage.settings)
    report = httpx.get(f"{url}/api/nights/20261120/report", timeout=TIMEOUT_S).json()
    assert report["verdicts"] == {"bad": 2, "good": 1}
    lost = {"cause": "focus", "text": "Defocus", "n_bad": 2, "n_usable": 0, "hours": pytest.approx(60 / 3600)}
    assert report["lost"] == [lost]
    assert "Bad exposures" in httpx.get(f"{url}/night/20261120/report", timeout=TIMEOUT_S).text


@pytest.mark.browser
def test_all_cameras_of_the_site_are_on_one_page_with_their_verdicts(open_page, stage, serve):
    stage.pretend_to_run()
    stage.pretend_to_run("LATISS")
    write_summary(stage, 1, metrics={}, verdict=blurred())
    other = write_summary(stage, 2, metrics={}, verdict=Verdict(judgement=Judgement.GOOD))
    stage.results.put_summary(other.model_copy(update={"camera": "LATISS"}))
    stage.results.put_summary(other.model_copy(update={"version": 2, "verdict": blurred()}))
    there = {"LATISS": "http://latiss.example/"}
    page = open_page(f"{serve(stage.settings.model_copy(update={'other_displays': there}))}/cameras")
    own, latiss = (page.locator(f'section[aria-label="{name}"]') for name in (stage.camera.name, "LATISS"))
    expect(own).to_contain_text("Bad")
    expect(latiss).to_contain_text("Good")
    expect(latiss.get_by_role("link")).to_have_attribute("href", there["LATISS"])


@pytest.mark.browser
def test_a_card_says_so_if_its_camera_has_a_newer_exposure(open_page, stage, serve):
    stage.pretend_to_run()
    write_summary(stage, 1, metrics={}, verdict=blurred())
    url = serve(stage.settings)
    (state,) = httpx.get(f"{url}/api/cameras", timeout=TIMEOUT_S).json()
    state["current"] |= {"currency": "earlier", "currency_note": "Earlier exposure."}
    state["last"] = None
    page = open_page(f"{url}/cameras")
    page.route("**/api/cameras", lambda route: route.fulfill(json=[state]))
    page.reload()
    expect(page.locator("#cameras .word")).to_have_text("Earlier")


@pytest.mark.browser
def test_one_display_serves_several_cameras(open_page, stage, serve):
    stage.pretend_to_run()
    stage.pretend_to_run("LATISS")
    write_summary(stage, 1, metrics={"psf_fwhm_arcsec_median": 0.8}, verdict=Verdict(judgement=Judgement.GOOD))
    other = write_summary(stage, 2, metrics={}, verdict=blurred())
    key = "LATISS/20261120/mosaic.jpg"
    stage.products.put(key, make_jpeg(1), content_type="image/jpeg")
    changes = {"camera": "LATISS", "seq_num": 7, "exposure": 2026112000007, "products": {"mosaic": key}}
    changes["detectors"] = {0: DetectorStatus(state=DetectorState.FINISHED)}
    stage.results.put_summary(other.model_copy(update=changes))
    url = serve(stage.settings.model_copy(update={"cameras": {"LATISS": CameraLocations()}}))

    page = open_page(f"{url}/cameras")
    card = page.locator('section[aria-label="LATISS"]')
    expect(card).to_contain_text("Bad")
    expect(card.get_by_role("img")).to_have_js_property("naturalWidth", 256)
    card.get_by_role("link").click()
    expect(page).to_have_url(f"{url}/LATISS/")
    expect(page.locator("#live")).to_have_text("live")
    expect(page.locator("#verdict .word")).to_have_text("Bad")
    page.locator("#seq").click()
    expect(page).to_have_url(f"{url}/LATISS/exposure/2026112000007")
    expect(page.locator("#evidence")).to_contain_text("focus")
    page.locator("#nav-night").click()
    expect(page.locator("#table tbody tr")).to_have_count(1)
    page.locator("#table tbody tr").first.click()
    expect(page).to_have_url(f"{url}/LATISS/exposure/2026112000007")
    page.locator("#nav-system summary").click()
    page.locator("#nav-cameras").click()
    page.locator(f'section[aria-label="{stage.camera.name}"] a').click()
    expect(page).to_have_url(f"{url}/now")
    expect(page.locator("#seq")).to_have_text("000002")
    page.goto(url)  # the first page of a site with several cameras shows all of them
    expect(page.locator(".camera")).to_have_count(2)
    assert httpx.get(f"{url}/?panel=verdict", timeout=TIMEOUT_S).status_code == 200
    assert httpx.get(f"{url}/{stage.camera.name}/night/20261120", timeout=TIMEOUT_S).status_code == 200
    assert httpx.get(f"{url}/LATISS/night", timeout=TIMEOUT_S).headers["location"] == "/LATISS/night/20261120"
    assert httpx.get(f"{url}/LATISS/api/now", timeout=TIMEOUT_S).json()["camera"] == "LATISS"
    assert "<html" in httpx.get(f"{url}/LATISS/nothing", headers={"Accept": "text/html"}, timeout=TIMEOUT_S).text


@pytest.mark.browser
def test_a_url_parameter_shows_one_panel_full_screen(open_page, stage, url):
    page = open_page(f"{url}/?panel=verdict", width=1280, height=720)
    expect(page.locator("#live")).to_have_text("live")
    box = page.locator("#verdict").bounding_box()
    assert (box["width"], box["height"]) == (1280, 720)


@pytest.mark.browser
def test_the_age_of_the_last_image_replaces_its_verdict_on_every_page_and_panel(open_page, stage, serve):
    summary = write_summary(
        stage, 12, metrics={"psf_fwhm_arcsec_median": 0.8}, verdict=Verdict(judgement=Judgement.GOOD)
    )
    before = stage.now - timedelta(seconds=400)
    stage.results.put_summary(summary.model_copy(update={"version": 2, "gathered_at": before}))
    url = serve(stage.settings)
    page = open_page(f"{url}/?panel=verdict")
    expect(page.locator("#verdict")).to_have_attribute("data-mark", "late")
    expect(page.locator("#verdict .word")).to_have_text(re.compile(r"^No image for \d+ min$"))
    expect(page.locator("#verdict .reason")).to_contain_text("000012, was good")
    expect(page.locator("header.strip")).to_contain_text("000012")
    for address in ("night/20261120", "control", "cluster", "?panel=mosaic"):
        page.goto(f"{url}/{address}")
        expect(page.locator("#age")).to_have_text(re.compile(r"^No image for \d+ min, was good$"))
        expect(page.locator("header.strip")).to_contain_text(stage.camera.name)
    page.goto(f"{url}/cameras")
    expect(page.locator(".camera .word")).to_have_text(re.compile(r"^No image for \d+ min$"))


@pytest.mark.browser
def test_a_good_exposure_with_notes_is_not_plain_green_in_any_list(open_page, stage, serve):
    cause = Cause(
        kind=CauseKind.CLOUDS, text="clouds take 0.2 mag", cost=0.3, evidence=(Evidence(what="A number", value=1.0),)
    )
    light = Check(requirement="transparency", title="", value=0.83, limit=0.75, is_upper=False, judgement="good")
    cloudy = Verdict(judgement=Judgement.GOOD, reason="clouds take 0.2 mag.", causes=(cause,), checks=(light,))
    for seq_num, verdict in ((1, Verdict(judgement=Judgement.GOOD)), (2, cloudy)):
        write_summary(stage, seq_num, metrics={"psf_fwhm_arcsec_median": 0.8}, verdict=verdict)
    url = serve(stage.settings)
    page = open_page(url)
    expect(page.locator("[data-tile=transparency] .value")).to_have_text("83%")
    page.keyboard.press("n")
    expect(page.locator("td .mark")).to_have_text(["Good (with notes)", "Good"])
    expect(page.locator("#story .digest")).to_contain_text("cloud affected 1 exposure")
    expect(page.locator("#story .chapter")).to_have_count(0)
    page.get_by_role("button", name="Only problems").click()
    expect(page.locator("td .mark")).to_have_count(1)
    expect(page.locator("td .mark")).to_have_attribute("data-mark", "good_but")


@pytest.mark.browser
@pytest.mark.parametrize(("path", "shown"), [("/", "#seq"), ("/night/20261120", "tbody")])
def test_a_page_opened_before_the_night_was_loaded_catches_up(open_page, stage, serve, monkeypatch, path, shown):
    write_summary(stage, 12, metrics={"psf_fwhm_arcsec_median": 0.8}, verdict=Verdict(judgement=Judgement.GOOD))
    may_read, rebuild = threading.Event(), EventFollower._rebuild_night

    async def rebuild_later(follower):
        await asyncio.to_thread(may_read.wait, TIMEOUT_S)
        await rebuild(follower)

    monkeypatch.setattr(EventFollower, "_rebuild_night", rebuild_later)
    url = serve(stage.settings, wait_for_night=False)
    early = httpx.get(url + path, timeout=TIMEOUT_S)
    assert httpx.get(f"{url}/readyz", timeout=TIMEOUT_S).status_code == 503
    may_read.set()
    wait_until_started(url)
    page = open_page(f"{url}/cameras")
    page.route(url + path, lambda route: route.fulfill(body=early.text, content_type="text/html"))
    page.goto(url + path)
    expect(page.locator(shown)).to_contain_text("000012")


@pytest.mark.browser
def test_the_first_ccd_gives_a_provisional_verdict_and_the_layout_does_not_shift(open_page, stage, url):
    def stars(detector, seq_num):
        actual = {"psf_e": 0.02, "psf_kurtosis": 2.1, "psf_coma1": 0.0, "psf_coma2": 0.0, "n_psf_stars": 90}
        return sky_metrics(detector, seq_num) | actual

    def positions():
        return [page.locator(part).bounding_box() for part in ("#verdict", "#tiles", "#mosaic", "#timeline")]

    stage.job_queue.acquire_leadership("head-1", ttl_ms=600_000)
    stage.post(1)
    stage.finish(range(9))
    gather(stage, Verdict(judgement=Judgement.GOOD))
    page = open_page(url, width=1280, height=720)
    expect(page.locator("#verdict .word")).to_have_text("Good")
    at_first = positions()
    stage.post(2)
    expect(page.locator("#verdict-progress")).to_contain_text("000002")
    expect(page.locator("#mosaic img")).to_be_visible()
    assert positions() == at_first
    stage.finish([0], metrics=stars)
    expect(page.locator("#verdict-progress")).to_contain_text("1 of 9 CCDs")
    page.keyboard.press("ArrowRight")
    expect(page.locator("#verdict .word")).to_have_text("Checking (provisional)")
    expect(page.locator("#verdict .reason")).to_have_text("1 of 9 CCDs so far.")
    expect(page.locator("#mosaic-note")).to_have_text("still showing 000001")
    assert positions() == at_first
    stage.finish(range(1, 9), metrics=stars)
    gather(stage, blurred())
    expect(page.locator("#verdict .word")).to_have_text("Bad")
    assert positions() == at_first


@pytest.mark.browser
def test_a_long_headline_stays_inside_the_banner(open_page, stage, url):
    stage.post(1, image_type="focus")
    stage.finish(range(9))
    make_summary = stage.make_summary
    sweep = {"best_focus_mm": 0.031, "best_focus_error_mm": 0.009}
    stage.make_summary = lambda job: make_summary(job).model_copy(update={"metrics": sweep})
    gather(stage, Verdict(judgement=Judgement.GOOD))
    page = open_page(url)
    word = page.locator("#verdict .word")
    expect(word).to_have_text("Best focus +0.031 mm")
    for width, height in ((1500, 1000), (1366, 768), (800, 1200), (390, 800)):
        page.set_viewport_size({"width": width, "height": height})
        page.evaluate(
            "async () => { for (let frame = 0; frame < 3; frame++) await new Promise(requestAnimationFrame); }"
        )
        assert word.bounding_box()["height"] <= page.locator("#verdict").bounding_box()["height"], width
