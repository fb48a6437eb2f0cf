"""The report of a night: hours, counts, quality, what is missing and why, calibrations, comments."""

import re
from datetime import UTC, datetime, timedelta

import pytest

from rapid.reports.page import IllustratedReport, render_reports
from rapid.reports.report import night_report
from rapid.stores.nightlog.models import Flag
from rapid.stores.nightlog.store import NightLog
from rapid.stores.results.models import DetectorState, DetectorStatus, QuarantineRecord
from tests.support.records import make_summary
from tests.support.reports.report import CAMERA, DAY, NOW
from tests.support.reports.report import results as results

BEGIN = datetime(2026, 11, 21, 2, 0)  # noqa: DTZ001 - TAI, as headers write it


def store_summary(results, seq_num, *, fwhm=0.8, physical_filter="r_57", image_type="science", after_s=None, **changes):
    begin = BEGIN + timedelta(seconds=40 * seq_num if after_s is None else after_s)
    info = {"begin": begin.isoformat(), "exposure_time_s": 30.0, "physical_filter": physical_filter}
    metrics = {"psf_fwhm_arcsec_median": fwhm} | changes.pop("metrics", {})
    results.put_summary(make_summary(seq_num, image_type=image_type, info=info, metrics=metrics, **changes))


def test_a_night_without_exposures_is_empty_and_says_so(results):
    report = night_report(CAMERA, results, DAY, now=NOW)
    assert (report.n_exposures, report.counts, report.quality, report.series) == (0, [], [], [])
    assert report.efficiency.open_fraction == 0.0
    assert "No exposures were taken this night." in render_reports([IllustratedReport(report)])


def test_an_exposure_without_a_start_time_counts_towards_the_open_shutter(results):
    results.put_summary(make_summary(1, image_type="science", info={"exposure_time_s": 45.0}))
    used = night_report(CAMERA, results, DAY, now=NOW).efficiency
    assert (used.open_hours, used.first) == (pytest.approx(45 / 3600), None)


def test_hours_counts_and_gaps_are_those_of_the_exposures(results):
    for seq_num in (1, 2, 3):
        store_summary(results, seq_num)
    store_summary(results, 4, physical_filter="i_39", after_s=40 * 3 + 30 + 600)
    store_summary(results, 5, image_type="bias", physical_filter=None, pipeline="bias")
    report = night_report(CAMERA, results, DAY, now=NOW)
    used = report.efficiency
    assert (used.n_sky, used.open_hours) == (4, pytest.approx(120 / 3600))
    assert used.first == datetime(2026, 11, 21, 2, 0, 3, tzinfo=UTC)  # TAI is 37 s ahead
    assert used.typical_gap_s == pytest.approx(10.0)
    assert [(gap.after_seq_num, gap.minutes) for gap in used.long_gaps] == [(3, pytest.approx(10.0))]
    assert used.open_fraction == pytest.approx(120 / 3600 / used.night_hours)
    assert {(c.image_type, c.physical_filter): c.n for c in report.counts} == {
        ("science", "r_57"): 3,
        ("science", "i_39"): 1,
        ("bias", None): 1,
    }


def test_quality_is_reported_by_filter_and_overall(results):
    for seq_num, (fwhm, physical_filter) in enumerate([(0.7, "r_57"), (0.9, "r_57"), (0.6, "i_39")], start=1):
        store_summary(results, seq_num, fwhm=fwhm, physical_filter=physical_filter)
    store_summary(results, 4, fwhm=3.0, image_type="focus")
    store_summary(results, 5, fwhm=0.8, physical_filter=None)
    spreads = {s.physical_filter: s for s in night_report(CAMERA, results, DAY, now=NOW).quality}
    assert spreads["r_57"].median == pytest.approx(0.8)
    assert spreads["no filter"].n == 1
    assert (spreads[None].n, spreads[None].best, spreads[None].worst) == (4, 0.6, 0.9)


def test_missing_detectors_are_named_with_the_reason(results):
    states = {
        94: DetectorStatus(state=DetectorState.FINISHED),
        95: DetectorStatus(state=DetectorState.FAILED, reason="no stars in the image"),
        96: DetectorStatus(state=DetectorState.WAITING),
        97: DetectorStatus(state=DetectorState.EXCLUDED, reason="hot"),
    }
    store_summary(results, 1, detectors=states, n_finished=1, n_expected=3, is_complete=False)
    report = night_report(CAMERA, results, DAY, now=NOW)
    assert (report.n_complete, report.n_partial, report.n_failed) == (0, 1, 0)
    assert {(m.state, m.reason, tuple(m.detectors)) for m in report.missing} == {
        ("failed", "no stars in the image", ("R22_S12",)),
        ("waiting", "its raw has not arrived", ("R22_S20",)),
    }


def test_detectors_that_were_not_read_out_are_listed_apart_from_the_missing_ones(results):
    states = {number: DetectorStatus(state=DetectorState.FINISHED) for number in CAMERA.science_ids - {94, 95}}
    store_summary(
        results, 1, detectors=states, control={"pattern": "all"}, n_finished=len(states), n_expected=len(states)
    )
    report = night_report(CAMERA, results, DAY, now=NOW)
    assert [(m.state, m.detectors) for m in report.not_read_out] == [("not read out", ["R22_S11", "R22_S12"])]
    assert report.missing == []


def test_a_failed_exposure_and_a_quarantined_raw_are_reported(results):
    store_summary(
        results,
        1,
        detectors={94: DetectorStatus(state=DetectorState.FAILED, reason="x")},
        n_finished=0,
        is_complete=False,
    )
    record = QuarantineRecord(
        camera="LSSTCam",
        uri="/raws/broken.fits",
        code="raw_truncated",
        reason="ends early",
        exposure=DAY * 100_000 + 2,
        quarantined_at=NOW,
    )
    results.put_quarantine(record)
    report = night_report(CAMERA, results, DAY, now=NOW)
    assert report.n_failed == 1
    assert report.quarantined == ["broken.fits: ends early"]


def test_the_main_pipeline_represents_an_exposure(results):
    store_summary(results, 1, n_expected=189, n_finished=189)
    store_summary(results, 1, n_expected=189, n_finished=189, pipeline="build_flat", fwhm=9.0)
    report = night_report(CAMERA, results, DAY, now=NOW)
    assert report.n_exposures == 1
    assert report.quality[0].median == pytest.approx(0.8)


def test_calibration_exposures_that_failed_have_a_line_each(results):
    verdict = {"verify_outcome": "fail", "verify_failures": "R22_S11 C00 NOISE"}
    store_summary(results, 1, image_type="bias", pipeline="bias", metrics=verdict)
    store_summary(results, 2, image_type="bias", pipeline="bias", metrics={"verify_outcome": "pass"})
    store_summary(results, 3, image_type="bias", pipeline="bias", metrics={"verify_outcome": "pass"})
    lines = night_report(CAMERA, results, DAY, now=NOW).calibrations
    assert [(line.name, line.outcome, line.failures) for line in lines] == [
        ("000001", "fail", ["R22_S11 C00 NOISE"]),
        ("2 exposures", "pass", []),
    ]


def test_the_page_is_self_contained_and_escapes_comments(results):
    store_summary(results, 1)
    store_summary(results, 2, fwhm=0.9)
    log = NightLog(results.engine)
    log.write(
        "LSSTCam",
        DAY,
        author="ann",
        now=NOW,
        text="<script>alert(1)</script>",
        exposure_id=DAY * 100_000 + 1,
        flag=Flag.JUNK,
    )
    report = night_report(CAMERA, results, DAY, now=NOW)
    assert report.flags == {DAY * 100_000 + 1: Flag.JUNK}
    page = render_reports([IllustratedReport(report)])
    assert "&lt;script&gt;alert(1)" in page
    assert not re.search(r"<script|src=|<link(?! rel=\"icon\" href=\"data:,\")|url\(|@import", page)
    assert re.findall(r"<title>(\d+): (.*?)</title>", page) == [("000001", "0.8"), ("000002", "0.9")]
    assert "href=" not in page.split("<main>")[1]
    assert f'href="http://here/exposure/{DAY * 100_000 + 1}"' in render_reports(
        [IllustratedReport(report)], link_to="http://here"
    )


def test_a_json_report_reads_back(results):
    store_summary(results, 1, fwhm=float("nan"))
    report = night_report(CAMERA, results, DAY, now=NOW)
    assert type(report).model_validate_json(report.model_dump_json()) == report
