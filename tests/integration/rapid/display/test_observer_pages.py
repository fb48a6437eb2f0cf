"""The observer's pages on three screens: layout, timeline, evidence with its actions, and the handover."""

import re
from datetime import timedelta

import httpx
import pytest
from playwright.sync_api import expect
from pydantic import SecretStr

from payloads.verdict.models import CauseKind
from payloads.verdict.verdict import Judgement
from rapid.stores.alerts.models import AlertCondition
from rapid.stores.alerts.night_state import NightStateChange, NightStateStore
from rapid.stores.alerts.store import AlertStore, start_of_observing_day
from rapid.stores.nightlog.store import NightLog
from tests.support.display.observer_pages import make_verdict
from tests.support.display.sample_night import write_summary
from tests.support.display.stage import DAY_OBS, TOKEN, make_jpeg
from tests.support.waiting import TIMEOUT_S

pytestmark = pytest.mark.browser
FIRST = DAY_OBS * 100_000
CLOUD, DEFOCUS, SWEEP, DEAD_AMPLIFIER = 3, 5, 6, 8
HALF_DAY = timedelta(hours=12)


def write_night(stage, last_seq_num: int) -> None:
    """Write a night with cloud, a defocus, a frame of a focus sweep, the correction, and a dead amplifier."""
    stage.pretend_to_run()
    stage.products.put("mosaic.jpg", make_jpeg(1), content_type="image/jpeg")
    kinds = {CLOUD: CauseKind.CLOUDS, DEFOCUS: CauseKind.FOCUS, DEAD_AMPLIFIER: CauseKind.DEAD_AMPS}
    for seq_num in range(1, last_seq_num + 1):
        fwhm, transparency = {DEFOCUS: 1.6, SWEEP: 9.0}.get(seq_num, 0.8), 0.4 if seq_num == CLOUD else 0.98
        components = ("R22_S11 C00",) if seq_num == DEAD_AMPLIFIER else ()
        offset_um = 90.0 if seq_num == DEFOCUS else 2.0
        write_summary(
            stage,
            seq_num,
            image_type="focus" if seq_num == SWEEP else "science",
            metrics={"psf_fwhm_arcsec_median": fwhm, "psf_e_median": 0.02, "star_focus_offset_um": offset_um},
            info={"focus_z_mm": 0.03 if seq_num <= DEFOCUS else -0.06},
            verdict=make_verdict(kinds.get(seq_num), fwhm, transparency, components=components),
            products={"mosaic": "mosaic.jpg"},
            control={"pattern": "all" if seq_num < DEAD_AMPLIFIER else "ccd_checkerboard"},
        )
    log = NightLog(stage.results.engine)
    log.write(stage.camera.name, DAY_OBS, author="observer", now=stage.now, text="<b>Cirrus", exposure_id=FIRST + CLOUD)


@pytest.fixture(scope="module")
def shared_stage(shared_stage):
    write_night(shared_stage, DEAD_AMPLIFIER)
    return shared_stage


@pytest.fixture
def url(stage, serve, request):
    """A display for a test that changes the night. A parameter ends the night at an earlier exposure."""
    write_night(stage, getattr(request, "param", DEAD_AMPLIFIER))
    return serve(stage.settings.model_copy(update={"token": SecretStr(TOKEN)}))


def test_the_pages_fit_a_laptop_a_wall_screen_and_a_phone(open_page, shared_url):
    for width, height in ((1366, 768), (2560, 1440), (390, 844)):
        is_phone = width < 500
        page = open_page(f"{shared_url}/?exposure={FIRST + DEFOCUS}", width=width, height=height)
        expect(page.locator("#seq")).to_have_text("000005")
        expect(page.locator("#mosaic")).to_be_in_viewport(ratio=0.65 if is_phone else 1)
        expect(page.locator("#seq")).to_be_in_viewport(ratio=0.95)
        expect(page.locator("#nav-system summary")).to_be_in_viewport(ratio=1)
        page.wait_for_function(
            "() => { const e = document.querySelector('.because'); return e.scrollHeight <= e.clientHeight + 1; }"
        )
        assert page.evaluate("document.documentElement.scrollWidth") <= width
        assert page.locator("header.strip").bounding_box()["height"] < (0.12 if is_phone else 0.06) * height
        if is_phone:
            page.locator("#nav-system summary").click()
            expect(page.get_by_role("link", name="Report", exact=True)).to_be_in_viewport(ratio=1)
            continue
        expect(page.locator("#timeline")).to_be_in_viewport(ratio=1)
        assert page.locator("#timeline").bounding_box()["width"] > 0.5 * width
        page.goto(f"{shared_url}/exposure/{FIRST + DEFOCUS}")
        expect(page.locator("#evidence")).to_be_in_viewport(ratio=1)
        expect(page.locator("#mosaic")).to_be_in_viewport(ratio=1)
        assert page.locator("#mosaic").bounding_box()["height"] > 0.55 * height
        page.goto(f"{shared_url}/night/{DAY_OBS}")
        expect(page.locator("td[data-judgement=bad]")).to_have_text(["9.00", "1.60", "40"])
        expect(page.locator("td[data-judgement=bad]").last).to_be_in_viewport(ratio=1)


def test_the_timeline_shows_faults_moves_and_notes_and_zooms_to_an_exposure(open_page, shared_url):
    page = open_page(shared_url, width=1366, height=768)
    timeline = page.locator("#timeline")
    # The exposure with the note can arrive before the rest of the night.
    whole_night = "^Timeline of 8 exposures.*observer: <b>Cirrus.*Focus moved by −90 µm"
    expect(timeline).to_have_attribute("aria-label", re.compile(whole_night))
    label = timeline.get_attribute("aria-label")
    assert len(re.findall(r" at 03:0\d:\d\d", label)) == 3
    assert 1.6 < float(re.search(r"FWHM from \S+ to ([\d.]+)", label)[1]) < 2.0, "the sweep's 9″ do not count"
    assert "Transparency from" in label
    box = timeline.bounding_box()
    third = {"x": 50 + (box["width"] - 54) * (0.03 + 2 / 7) / 1.07, "y": 80}
    timeline.hover(position=third)
    expect(page.locator(".tip")).to_contain_text("000003")
    page.mouse.wheel(0, -600)
    expect(timeline).to_have_attribute("aria-label", re.compile("^Timeline of [23] exposures"))
    timeline.click(position=third)
    expect(page.locator("#seq")).to_have_text("000003")
    page.get_by_role("button", name="Zoom to all", exact=True).click()
    expect(timeline).to_have_attribute("aria-label", re.compile("^Timeline of 8 exposures"))
    twilight = httpx.get(f"{shared_url}/api/nights/{DAY_OBS}", timeout=TIMEOUT_S).json()["twilight"]
    assert [crossing["dusk"][11:15] for crossing in twilight] == ["23:2", "00:1", "00:5"]


def test_the_evidence_follows_the_cause_and_its_actions_work(open_page, url):
    page = open_page(f"{url}/#token={TOKEN}", permissions=["clipboard-read", "clipboard-write"])
    shown = page.locator("#evidence-kinds [aria-pressed=true]")
    expect(page.locator("#evidence-view canvas")).to_have_attribute("aria-label", "Outlines of R22_S11 C00")
    assert TOKEN not in page.url
    page.locator("#fault-report").click()
    expect(page.locator("#fault-report")).to_have_text("Copied ✓")
    report = page.evaluate("navigator.clipboard.readText()")
    for text in (
        f"exposure {FIRST + 8}",
        "Place: R22_S11 C00",
        "Since: 2026-11-21 03:04:43",
        f"{url}/exposure/{FIRST + 8}",
    ):
        assert text in report
    page.locator("#exclude-amplifiers").click()
    page.get_by_role("button", name="Exclude", exact=True).click()
    expect(page.locator("#exclude-amplifiers")).to_have_text("Excluded")
    (exclusion,) = httpx.get(f"{url}/api/exclusions", timeout=TIMEOUT_S).json()["exclusions"]
    assert (exclusion["detector_name"], exclusion["amp"]) == ("R22_S11", "C00")
    for seq_num, view in ((CLOUD, "Stars"), (1, "Checks"), (DEFOCUS, "Stars")):
        page.goto(f"{url}/?exposure={FIRST + seq_num}")
        expect(page.locator("#seq")).to_have_text(f"{seq_num:06d}")
        expect(shown).to_have_text(view)
    expect(page.locator("#copy-offset")).to_be_hidden()
    expect(page.locator("#verdict .advice")).to_be_empty()

    # The map of a cloud takes the place of the stars only if it has a pattern.
    place = {"detector_name": "R22_S11", "y0_mm": 0, "y1_mm": 1}
    cells = [place | {"x0_mm": x_mm, "x1_mm": x_mm + 1, "value": value} for x_mm, value in enumerate((0.24, 0.42))]
    page.route("**/evidence/maps/transparency", lambda route: route.fulfill(json={"cells": cells}))
    page.goto(f"{url}/?exposure={FIRST + CLOUD}")
    expect(shown).to_have_text("Transparency")


def test_the_checks_show_a_cause_that_is_bad_by_itself(open_page, stage, url):
    write_summary(stage, DEAD_AMPLIFIER + 1, verdict=make_verdict(CauseKind.DEAD_AMPS, 0.8, 0.98, grade=Judgement.BAD))
    page = open_page(f"{url}/?exposure={FIRST + DEAD_AMPLIFIER + 1}")
    expect(page.locator("table.checks [data-mark=bad]")).to_have_text([CauseKind.DEAD_AMPS.value])


def test_the_handover_gives_the_reason_for_ending_this_night_only(stage, url):
    store, midnight = NightStateStore(stage.results.engine), start_of_observing_day(stage.camera, DAY_OBS) + HALF_DAY
    for at, reason in ((midnight, "Focuser <broken>"), (midnight + 2 * HALF_DAY, "Humidity")):
        store.put(stage.camera.name, NightStateChange(state="ended", reason=reason, by="ann", at=at))

    for path in (f"/handover/{DAY_OBS}", f"/night/{DAY_OBS}/report"):
        html = httpx.get(url + path, timeout=TIMEOUT_S).text
        assert "Focuser &lt;broken&gt;" in html
        assert "Humidity" not in html


@pytest.mark.parametrize("url", [DEFOCUS], indirect=True)
def test_a_correction_is_offered_until_the_night_ends(open_page, url):
    page = open_page(url, permissions=["clipboard-read", "clipboard-write"])
    for width, height in ((1366, 768), (2560, 1440), (390, 844)):
        page.set_viewport_size({"width": width, "height": height})
        expect(page.locator("#copy-offset")).to_be_in_viewport(ratio=1)
    page.locator("#copy-offset").click()
    assert page.evaluate("navigator.clipboard.readText()") == "-90"
    expect(page.locator("#verdict .advice")).to_have_text("Do this.")

    headers = {"Authorization": f"Bearer {TOKEN}"}
    httpx.put(f"{url}/api/night-state", json={"state": "ended"}, headers=headers, timeout=TIMEOUT_S).raise_for_status()
    expect(page.locator("#verdict .advice")).to_be_empty()
    expect(page.locator("#copy-offset")).to_be_hidden()
    assert httpx.get(f"{url}/api/cameras", timeout=TIMEOUT_S).json()[0]["night_state"] == "ended"


def test_a_faulty_ccd_is_marked_and_no_pattern_is_offered_twice(open_page, shared_url):
    page = open_page(shared_url)
    expect(page.locator("#plane")).to_have_attribute("aria-label", re.compile("faulty: R22_S11$"))
    page.goto(f"{shared_url}/exposure/{FIRST + DEAD_AMPLIFIER}")
    expect(page.locator("#plane")).to_have_attribute("aria-label", re.compile("faulty: R22_S11$"))
    expect(page.locator("#detectors tr[data-detector='4']")).to_contain_text("Dead amplifier: R22_S11 C00")

    page.goto(f"{shared_url}/control")
    expect(page.locator("#legend-faulty")).to_be_visible()
    expect(page.locator("#common-patterns button", has_text=re.compile(" 9$"))).to_have_text(["all 9"])


@pytest.mark.parametrize("url", [DEAD_AMPLIFIER + 1], indirect=True)
def test_an_amplifier_can_be_excluded_from_an_earlier_exposure(open_page, url):
    page = open_page(f"{url}/exposure/{FIRST + DEAD_AMPLIFIER}")
    expect(page.locator("#verdict-currency")).to_have_text("Earlier exposure.")
    expect(page.locator("#exclude-amplifiers")).to_be_visible()


def test_a_phone_has_room_for_the_verdict_beside_its_actions(open_page, shared_url):
    page = open_page(shared_url, width=390, height=844)
    expect(page.locator("#exclude-amplifiers")).to_be_visible()
    assert page.locator("#verdict .because").bounding_box()["height"] > 70


def test_the_handover_follows_the_night_and_is_part_of_its_report(open_page, url):
    page = open_page(f"{url}/handover#token={TOKEN}")
    expect(page.locator("#handover-pattern")).to_contain_text("Pattern “ccd_checkerboard” for exposure 000008")
    expect(page.locator("#handover-focus")).to_contain_text("Focus position −0.060 mm in 000008")
    expect(page.locator("#entries")).to_contain_text("<b>Cirrus")
    page.locator("#comment-text").fill("The dome is closed.")
    page.get_by_role("button", name="Save").click()
    expect(page.locator("#entries")).to_contain_text("The dome is closed.")
    body, headers = {"targets": ["R22_S00"], "reason": "unstable bias"}, {"Authorization": f"Bearer {TOKEN}"}
    httpx.post(f"{url}/api/exclusions", json=body, headers=headers, timeout=TIMEOUT_S).raise_for_status()
    expect(page.locator("#handover-exclusions")).to_contain_text("R22_S00 unstable bias")
    page.locator("#nav-report").click()
    for text in (
        "R22_S00 unstable bias",
        "Pattern “ccd_checkerboard” for exposure 000008",
        "The dome is closed.",
        "Lowest 40 %",
    ):
        expect(page.locator("#handover")).to_contain_text(text)
    report = httpx.get(f"{url}/api/nights/{DAY_OBS}/report", timeout=TIMEOUT_S).json()
    series = {series["quantity"]: [point["value"] for point in series["points"]] for series in report["series"]}
    assert min(series["transparency_median"]) == 0.4
    assert max(series["psf_fwhm_arcsec_median"]) == 1.6


def test_an_override_replaces_the_grade_in_the_banner_and_the_table(open_page, stage, url):
    body, headers = {"exposure_id": FIRST + 2, "verdict": "usable"}, {"Authorization": f"Bearer {TOKEN}"}
    httpx.post(f"{url}/api/log", json=body, headers=headers, timeout=TIMEOUT_S).raise_for_status()
    page = open_page(f"{url}/?exposure={FIRST + 2}")
    expect(page.locator("#verdict .word")).to_have_text("Usable (observer override)")
    page.keyboard.press("n")
    expect(page.locator(f"tr[data-id='{FIRST + 2}'] .mark").first).to_have_text("Usable (observer override)")


def test_a_request_accepts_the_sequence_numbers_of_tonight(open_page, url):
    page = open_page(f"{url}/requests#token={TOKEN}")
    page.locator("#q-select-exposures").fill("2 – 4, 000007 2026111900012")
    with page.expect_response("**/api/requests") as sent:
        page.locator("#send").click()
    assert sent.value.ok
    exposures = sent.value.request.post_data_json["select"]["exposures"]
    assert exposures == [f"{FIRST + 2}-{FIRST + 4}", FIRST + 7, 2026111900012]


@pytest.mark.parametrize("name", ["handover", "log", "focus"])
def test_links_have_a_date_only_on_the_page_of_one_night(shared_url, name):
    def get_night_link(path: str) -> str:
        return re.search(r'href="([^"]*)" id="nav-night"', httpx.get(shared_url + path, timeout=TIMEOUT_S).text)[1]

    assert get_night_link(f"/{name}") == "/night"
    assert get_night_link(f"/{name}/{DAY_OBS}") == f"/night/{DAY_OBS}"


def test_the_handover_names_the_person_and_has_an_acknowledged_order_as_history(open_page, stage, url):
    problem = AlertCondition(
        key="dead_amplifiers", severity="warning", text="C00 is dead. Report it.", action="Report it."
    )
    AlertStore(stage.results.engine).reconcile(stage.camera.name, [problem], now=stage.now)
    page = open_page(f"{url}/alerts")
    page.goto(f"{url}/handover#token={TOKEN}")
    expect(page.locator("#handover-alerts")).to_contain_text("C00 is dead. Report it.")

    page.get_by_role("button", name="Acknowledge").click()
    page.locator("#token-name").fill("Night observer")
    page.get_by_role("button", name="Continue").click()
    expect(page.locator("#handover-alerts")).to_contain_text("acknowledged by Night observer.")
    expect(page.locator("#handover-alerts")).to_contain_text("C00 is dead. The advice at the time was “Report it.”")


def test_the_handover_begins_with_the_most_severe_problem(open_page, stage, url):
    severities = ("warning", "critical", "serious")
    problems = [AlertCondition(key=severity, severity=severity, text="C00 is dead.") for severity in severities]
    AlertStore(stage.results.engine).reconcile(stage.camera.name, problems, now=stage.now)
    page = open_page(f"{url}/handover")
    expect(page.locator("#handover-alerts p > b")).to_have_text(["Critical", "Serious", "Warning"])


def test_one_exclusion_is_one_entry_with_one_button(open_page, url):
    headers = {"Authorization": f"Bearer {TOKEN}"}
    for targets in ([f"R22_S12/C0{number}" for number in range(8)], ["R22_S20"]):
        body = {"targets": targets, "reason": "dead"}
        httpx.post(f"{url}/api/exclusions", json=body, headers=headers, timeout=TIMEOUT_S).raise_for_status()
    page = open_page(f"{url}/handover#token={TOKEN}")
    expect(page.locator("#handover-exclusions b")).to_have_text(["R22_S12 C00–C07", "R22_S20"])

    page.goto(f"{url}/control")
    for part, remaining in (("R22_S12/C07", ["R22_S12 C00–C06", "R22_S20"]), ("all 7", ["R22_S20"])):
        expect(page.locator("#off button")).to_have_count(2)
        page.locator("#off button").first.click()
        page.locator("#end-part").select_option(label=part)
        page.locator("dialog .primary").click()
        expect(page.locator("#off .state")).to_have_text(remaining)


def test_a_spectrum_comes_first_and_has_no_panels_for_stars(open_page, stage, serve):
    stage.products.put("mosaic.jpg", make_jpeg(1), content_type="image/jpeg")
    products = {"mosaic": "mosaic.jpg", "spectrum_plot": "mosaic.jpg"}
    metrics = {"spectrum_rate_e_per_s_median": 512.5}
    write_summary(stage, 1, pipeline="spectrum", metrics=metrics, products=products)
    url = serve(stage.settings)
    page = open_page(f"{url}/night/{DAY_OBS}", width=1366, height=768)
    expect(page.locator("#table")).to_contain_text("512.5")
    for path in ("/exposure/", "/?exposure="):
        page.goto(f"{url}{path}{FIRST + 1}")
        expect(page.locator("#spectrum img")).to_be_in_viewport(ratio=1)
    expect(page.locator("#evidence-kinds button:visible")).to_have_text(["Checks"])


@pytest.mark.parametrize("is_simulated", [True, False])
def test_only_a_simulated_night_shows_its_alerts_on_the_clock_of_its_exposures(open_page, stage, serve, is_simulated):
    now = stage.now
    info = {"simulated": is_simulated, "arrived_at": now.isoformat(), "observed_at": "2020-11-21T03:10:00+00:00"}
    write_summary(stage, 1, info=info)
    problem = AlertCondition(key="cloud", severity="warning", text="Cloud.")
    AlertStore(stage.results.engine).reconcile(stage.camera.name, [problem], now=now)

    page = open_page(f"{serve(stage.settings)}/handover")
    expected = "03:10" if is_simulated else f"{now:%H:%M}"
    expect(page.locator("#handover-alerts")).to_contain_text(f"Raised at {expected} UTC")
    expect(page.locator(".period")).to_contain_text(f"raised {expected} UTC")
    expect(page.locator("#clock-name")).to_have_text("simulated" if is_simulated else "UTC")
