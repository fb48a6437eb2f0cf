"""The pages of a camera with one CCD and long file names, and of measurements without pixels."""

import re

import httpx
import pytest
from playwright.sync_api import expect

from payloads.verdict.models import CauseKind
from payloads.verdict.verdict import Verdict
from rapid.base.runtime.progress import Stage, StageReport
from rapid.coordination.health.reports import DependencyCheck, ProcessReport, put_report, put_reports
from rapid.stores.results.imported import ImportedStore
from rapid.stores.results.models import IMPORTED_PIPELINE
from tests.support.display.observer_pages import make_verdict
from tests.support.display.sample_night import write_bias, write_summary
from tests.support.display.stage import DAY_OBS
from tests.support.waiting import TIMEOUT_S
from tests.support.worker_judge import judge

pytestmark = pytest.mark.browser


def write_cloudy_night(stage, **fields) -> None:
    for seq_num, transparency in enumerate((0.98, 0.99, 0.97, 0.4), 1):
        write_summary(
            stage,
            seq_num,
            metrics={"psf_fwhm_arcsec_median": 0.8, "psf_e_median": 0.02},
            info={"camera": "unknown", "file_name": f"M31_g_20261121_{seq_num:06d}.fits"},
            verdict=make_verdict(CauseKind.CLOUDS if transparency < 0.5 else None, 0.8, transparency),
            **fields,
        )


def test_one_ccd_gets_few_pages_the_reason_on_a_phone_and_a_chart_of_its_problem(open_page, make_stage, serve):
    stage = make_stage("LATISS")
    write_cloudy_night(stage)
    url = serve(stage.settings)
    page = open_page(f"{url}/night/{DAY_OBS}", width=1366, height=768)
    expect(page.locator("nav > a")).to_have_text(["Now", "Night", "Focus", "Calibrations", "Report"])
    expect(page.locator("nav .menu a[id]")).to_have_text(["Alerts", "Log", "Baselines", "Processing"])
    newest = page.locator("tr[data-id]").first
    expect(newest.locator("td").first).to_have_text("M31_g_20261121_000004.fits")
    expect(newest.locator(".reason")).to_be_in_viewport(ratio=1)
    expect(page.locator("#common")).to_have_text("all: r_57 · DEEP_F12 · 30 s")
    expect(page.get_by_label("Filter Object")).to_have_count(0)
    expect(page.locator("#timeline")).to_have_attribute("aria-label", re.compile("UTC; Transparency from"))
    page.get_by_label("Filter Transparency").fill("<50")
    expect(page.locator("#count")).to_have_text("1 of 4")
    page.set_viewport_size({"width": 390, "height": 844})
    page.reload()
    expect(newest.locator(".reason")).to_be_in_viewport(ratio=1)
    expect(newest.locator("td").first).to_have_text("03:02:03")
    for path in ("control", "requests", "campaigns", "handover"):
        assert httpx.get(f"{url}/{path}", timeout=TIMEOUT_S).is_success


def test_a_grade_with_a_note_leaves_room_for_its_action(open_page, make_stage, serve):
    stage = make_stage("LATISS")
    verdict = Verdict(
        judgement="good", reason="The best focus is at 11.931 mm.", advice="Set the focuser to 11.931 mm."
    )
    write_summary(stage, 1, metrics={}, verdict=verdict)
    page = open_page(serve(stage.settings))
    expect(page.locator("#verdict .word")).to_have_text("Good (with notes)")
    for width in (1100, 1366, 1920):
        page.set_viewport_size({"width": width, "height": 768})
        page.wait_for_function("() => document.querySelector('.because').clientHeight >= 24")
        expect(page.locator("#verdict .reason")).to_be_in_viewport(ratio=0.99)


def test_one_ccd_has_the_image_of_a_calibration_in_place_of_a_focal_plane(open_page, make_stage, serve):
    stage = make_stage("LATISS")
    write_bias(stage, 1, is_bad=False)
    page = open_page(f"{serve(stage.settings)}/calibrations", may_complain=True)  # This exposure has no raw.
    expect(page.locator("#calib-picture")).to_contain_text("There is no image of this calibration.")
    page.get_by_text("Values and limits of all tests").click()
    expect(page.locator("#detail .tests")).to_be_visible()
    expect(page.locator("#zoom")).to_be_hidden()


def test_an_imported_night_is_marked_and_has_goals_and_a_last_hour_but_no_image(open_page, make_stage, serve):
    stage = make_stage("LSSTCam")
    imported = ImportedStore(stage.results.engine, stage.camera.name)
    stage.results.put_summary = lambda summary: imported.put([summary], [], [])
    write_cloudy_night(stage, pipeline=IMPORTED_PIPELINE)
    url = serve(stage.settings)
    page = open_page(url, may_complain=True)  # The browser logs the refusal of the grade.
    expect(page.locator(".tag")).to_be_visible()
    expect(page.locator("#mosaic")).to_be_hidden()
    expect(page.locator("#plane")).to_be_hidden()
    expect(page.locator("#last-hour")).to_contain_text("3 Good, 1 Bad (Cloud). Transparency fell from 98 % to 40 %.")
    expect(page.locator("[data-tile=seeing] .note")).to_have_text("goal 0.69″")
    page.locator("#observer button[data-mark=good]").click()
    expect(page.get_by_role("dialog")).to_contain_text("You can read this display, but not change anything on it.")
    expect(page.locator("#observer span")).to_have_text("Your grade")
    report = StageReport(Stage.DELIVERY, 10.0, "alert receiver 1 (ntfy)", "refused")
    stage.job_queue.execute(put_reports, "a test", [report], ttl_s=600)
    expect(page.locator("#sources")).to_contain_text("Alerts do not reach receiver 1 (ntfy) (refused).")
    page.goto(f"{url}/exposure/{DAY_OBS}00004")
    expect(page.locator(".viewer")).to_be_hidden()
    page.locator("#verdict-details").click()
    expect(page.locator("#evidence").get_by_text("design specification S1")).to_be_visible()
    page.goto(f"{url}/alerts")
    expect(page.locator("#counts")).to_contain_text("Imported")
    assert "This night has imported visits (4)" in httpx.get(f"{url}/handover/{DAY_OBS}", timeout=TIMEOUT_S).text


def test_the_date_of_the_file_names_leads_to_their_night(stage, serve):
    write_cloudy_night(stage)
    response = httpx.get(f"{serve(stage.settings)}/night/20261121?sort=begin", timeout=TIMEOUT_S)
    assert response.headers["location"] == f"/night/{DAY_OBS}?sort=begin"


def test_cluster_names_the_one_process_that_fails(open_page, stage, url):
    reports = []
    for host, error in (("north", ""), ("south", "permission denied"), ("east", "")):
        checks = {"products": DependencyCheck(error=error, first_s=300.0, last_s=0.0)}
        report = ProcessReport(process=f"worker-{host}", role="worker", host=host, checks=checks, ttl_s=600)
        stage.job_queue.execute(put_report, report)
        reports.append(report)
    judge(stage.job_queue, reports)
    page = open_page(f"{url}/cluster", width=1366, height=768)
    expect(page.locator("#odd-processes")).to_have_text(re.compile(r"^The process worker-south on south [^.]*denied"))
