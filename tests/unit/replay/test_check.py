"""Tests of comparing two nights: differences are reported unless the tolerances allow them."""

import copy
import re
from datetime import UTC, datetime

import pytest
from typer.testing import CliRunner

from rapid.errors import ConfigurationError
from replay.checking.compare import compare_recordings
from replay.checking.findings import CheckFindingKind
from replay.checking.report import render_html, render_text
from replay.checking.tolerances import AllowedDifference, Tolerances, load_tolerances
from replay.cli import replay_app
from replay.playing.machine_speed import measure_benchmark_s
from replay.recording.events import RequestEvent
from replay.recording.files import read_pixels, read_recording, write_recording
from replay.recording.input_models import NightInputs
from replay.recording.models import (
    APPLIED_CALIBS,
    Manifest,
    NightOutcome,
    RecordedSummary,
    RecordedVerdict,
    Recording,
    ResultTable,
)
from replay.simulated.plan import make_plan
from replay.simulated.recording_of_plan import recording_of_plan

FIRST_EXPOSURE = 2026112000001


@pytest.fixture
def night():
    return Recording(
        manifest=Manifest(
            camera="LSSTCam", title="a <good> night", began_at=datetime(2026, 11, 21, tzinfo=UTC), duration_s=60, loop_s=0.03
        ),
        events=[RequestEvent(at_s=1, request_id="1-1", spec={}, ended="done")],
        results=[
            ResultTable(
                exposure=FIRST_EXPOSURE + n,
                pipeline="quicklook",
                detectors=(94, 95),
                metrics={"psf_fwhm_arcsec": (0.8, 0.9), "n_stars": (100, 90), "band": ("r", "r"), "total_s": (1.0, 2.0)},
            )
            for n in range(3)
        ],
        summaries=[
            RecordedSummary(
                exposure=FIRST_EXPOSURE + n,
                pipeline="quicklook",
                n_finished=2,
                n_expected=2,
                is_complete=True,
                metrics={"psf_fwhm_arcsec_median": 0.85},
                latency_s=2.0 + n,
            )
            for n in range(3)
        ],
    )  # fmt: skip


@pytest.fixture
def replayed(night):
    return copy.deepcopy(night)


def change_summary(recording: Recording, index: int = 0, **fields):
    recording.summaries[index] = recording.summaries[index].model_copy(update=fields)


def change_metric(recording: Recording, name: str, values: tuple):
    table = recording.results[0]
    recording.results[0] = table.model_copy(update={"metrics": table.metrics | {name: values}})


def lose_detector(recording: Recording):
    table = recording.results[0]
    metrics = {name: values[:1] for name, values in table.metrics.items()}
    recording.results[0] = table.model_copy(update={"detectors": (94,), "metrics": metrics})


def slow_down(recording: Recording):
    for index in range(3):
        change_summary(recording, index, latency_s=60.0)


def add_exposure(recording: Recording):
    recording.summaries.append(recording.summaries[0].model_copy(update={"exposure": FIRST_EXPOSURE + 9}))


def violate_invariant(recording: Recording):
    recording.manifest = recording.with_manifest(invariants={"I1": ["a raw was lost"], "I4": []}).manifest


def fail_request(recording: Recording):
    recording.events = [RequestEvent(at_s=1, request_id="1-1", spec={}, ended="failed")]


def test_a_night_matches_itself(night, replayed):
    report = compare_recordings(night, replayed)
    assert report.is_good
    assert report.n_values == 3 * (2 * 3 + 1)


DIFFERENCES = [
    pytest.param(
        lambda r: r.summaries.pop(), CheckFindingKind.MISSING_EXPOSURE, "2026112000003", id="an exposure is missing"
    ),
    pytest.param(add_exposure, CheckFindingKind.EXTRA_EXPOSURE, "2026112000010", id="an exposure is new"),
    pytest.param(lose_detector, CheckFindingKind.MISSING_DETECTOR, "95", id="a detector is missing"),
    pytest.param(
        lambda r: r.results.pop(), CheckFindingKind.MISSING_DETECTOR, "94, 95", id="all detectors are missing"
    ),
    pytest.param(
        lambda r: change_summary(r, is_complete=False, n_finished=1),
        CheckFindingKind.INCOMPLETE,
        "1 of 2",
        id="a summary is partial",
    ),
    pytest.param(
        lambda r: change_summary(r, not_finished={"failed": (94,)}),
        CheckFindingKind.STATE,
        "failed: 94 instead of none",
        id="a state",
    ),
    pytest.param(
        lambda r: change_metric(r, "psf_fwhm_arcsec", (0.8, 0.95)),
        CheckFindingKind.METRIC,
        "0.95 instead of 0.9",
        id="a value",
    ),
    pytest.param(
        lambda r: change_metric(r, "psf_fwhm_arcsec", (0.8, None)),
        CheckFindingKind.MISSING_METRIC,
        "None",
        id="no value",
    ),
    pytest.param(
        lambda r: change_metric(r, "band", ("r", "i")), CheckFindingKind.METRIC, "'i' instead of 'r'", id="a word"
    ),
    pytest.param(
        lambda r: change_summary(r, metrics={}),
        CheckFindingKind.MISSING_METRIC,
        "psf_fwhm_arcsec_median",
        id="a summary's value",
    ),
    pytest.param(slow_down, CheckFindingKind.LATENCY, "the budget is", id="it takes too long"),
    pytest.param(violate_invariant, CheckFindingKind.INVARIANT, "a raw was lost", id="an invariant is broken"),
    pytest.param(fail_request, CheckFindingKind.REQUEST, "failed instead of done", id="a request ends otherwise"),
]


@pytest.mark.parametrize(("alter", "kind", "message"), DIFFERENCES)
def test_differences_are_reported(night, replayed, alter, kind, message):
    alter(replayed)
    report = compare_recordings(night, replayed, Tolerances(latency={}))
    assert kind in {finding.kind for finding in report.findings}
    assert any(message in f"{finding.where} {finding.message}" for finding in report.findings if finding.kind is kind)
    assert message in re.sub(r"\s+", " ", render_text(report))


def test_a_slow_machine_is_not_a_latency_finding(night, replayed):
    slow_down(replayed)
    slow = replayed.with_manifest(loop_s=0.03 * 15)  # everything takes fifteen times as long there
    assert compare_recordings(night, slow, Tolerances(latency={})).is_good


def test_timings_and_tolerated_differences_are_not_findings(night, replayed):
    change_metric(replayed, "total_s", (50.0, 60.0))
    change_metric(replayed, "psf_fwhm_arcsec", (0.81, 0.9))
    change_metric(replayed, "n_stars", (103, 90))
    tolerances = Tolerances(
        metrics={
            "psf_*": AllowedDifference(rel=0.05),
            "psf_fwhm*": AllowedDifference(rel=0.02),
            "n_stars": AllowedDifference(abs=3),
        }
    )
    assert compare_recordings(night, replayed, tolerances).is_good
    # The longest key that matches counts.
    assert not compare_recordings(
        night,
        replayed,
        tolerances.model_copy(
            update={"metrics": {"psf_*": AllowedDifference(rel=1.0), "psf_fwhm*": AllowedDifference()}}
        ),
    ).is_good


@pytest.mark.parametrize(
    ("text", "field"),
    [
        pytest.param("metrics: {x: {rel: -1}}", "metrics.x.rel", id="negative"),
        pytest.param("metrics: {x: {relative: 1}}", "metrics.x.relative", id="no such setting"),
        pytest.param("latency: {median: 0}", "latency.median", id="no time at all"),
        pytest.param("[", "tolerances", id="no YAML"),
        pytest.param("- a", "tolerances", id="a list"),
    ],
)
def test_a_mistake_in_the_tolerances_names_the_field(tmp_path, text, field):
    (tmp_path / "t.yaml").write_text(text)
    with pytest.raises(ConfigurationError) as caught:
        load_tolerances(tmp_path / "t.yaml")
    assert caught.value.field == field


@pytest.mark.parametrize(("factor", "label"), [(1.005, ">+1<"), (1.5, ">+5e+02<")], ids=["near", "far off"])
def test_the_html_report_shows_how_far_a_value_deviates(night, replayed, factor, label):
    change_metric(replayed, "psf_fwhm_arcsec", (0.8 * factor, 0.9))
    assert label in render_html(compare_recordings(night, replayed))


def test_tolerances_that_are_not_text_are_refused(tmp_path):
    (tmp_path / "t.yaml").write_bytes(b"\xff\xfe\x01")
    with pytest.raises(ConfigurationError, match=r"tolerances: .* is not UTF-8 text"):
        load_tolerances(tmp_path / "t.yaml")


@pytest.mark.parametrize(
    ("rules", "complaint"),
    [
        pytest.param(
            {"pipelines": ["quiklook"]},
            "pipelines: no results of quiklook are expected, only of quicklook",
            id="pipeline",
        ),
        pytest.param({"control": ["patern"]}, "control: no summary records patern; they record pattern", id="control"),
    ],
)
def test_tolerances_for_unknown_names_are_refused(night, replayed, rules, complaint):
    change_summary(night, control={"pattern": "all"})
    change_summary(replayed, control={"pattern": "all"})
    with pytest.raises(ConfigurationError, match=complaint):
        compare_recordings(night, replayed, Tolerances(**rules))


def test_an_unused_metric_tolerance_is_reported(night, replayed):
    tolerances = Tolerances(metrics={"mine_percent": AllowedDifference(abs=5), "psf_*": AllowedDifference(rel=0.1)})
    text = render_text(compare_recordings(night, replayed, tolerances))
    assert "no metric is called mine_percent, as the tolerances say" in text


def test_nights_of_two_cameras_are_not_compared(night, replayed):
    with pytest.raises(ConfigurationError, match="camera"):
        compare_recordings(night, replayed.with_manifest(camera="LATISS"))
    replayed.results, replayed.summaries = [], []
    with pytest.raises(ConfigurationError, match="no results"):
        compare_recordings(replayed, night)


@pytest.mark.parametrize(("alter", "kind", "message"), DIFFERENCES)
def test_the_html_report_is_self_contained_and_escapes_text(night, replayed, alter, kind, message):
    alter(replayed)
    page = render_html(compare_recordings(night, replayed))
    assert page.startswith("<!doctype html>")
    assert page.count("<svg") == page.count("</svg>") >= 1
    assert not re.search(r"(src|href)\s*=|https?://|<script|@import", page)
    assert "a &lt;good&gt; night" in page
    assert kind.value in page


@pytest.mark.parametrize(
    ("alter", "status"),
    [pytest.param(lambda _r: None, 0, id="equal"), pytest.param(lambda r: r.summaries.pop(), 1, id="different")],
)
def test_the_exit_status_reflects_the_comparison(night, replayed, tmp_path, alter, status):
    alter(replayed)
    write_recording(night, tmp_path / "a.zip")
    write_recording(replayed, tmp_path / "b.zip")
    paths = [str(tmp_path / "a.zip"), str(tmp_path / "b.zip")]
    result = CliRunner().invoke(replay_app, ["check", *paths, "--report", str(tmp_path / "r.html")])
    assert result.exit_code == status
    assert (tmp_path / "r.html").read_text().endswith("</html>")
    assert CliRunner().invoke(replay_app, ["check", *paths, "--json"]).exit_code == status
    assert CliRunner().invoke(replay_app, ["report", *paths, "--out", str(tmp_path / "s.html")]).exit_code == 0
    assert (tmp_path / "s.html").exists()


def test_unusable_input_has_a_separate_exit_status(night, tmp_path):
    write_recording(night, tmp_path / "a.zip")
    result = CliRunner().invoke(replay_app, ["check", str(tmp_path / "a.zip"), str(tmp_path / "nowhere.zip")])
    assert result.exit_code == 2


def test_the_calibration_loop_has_a_duration():
    assert 0 < measure_benchmark_s(rounds=1) < 60


def test_requests_are_paired_regardless_of_number_format(night):
    spec = {"select": {"exposures": [FIRST_EXPOSURE]}, "deadline_s": 3000}
    night.events = [RequestEvent(at_s=1, request_id="1-1", spec=spec, ended="cancelled")]
    replayed = copy.deepcopy(night)
    replayed.events = [RequestEvent(at_s=2, request_id="7-7", spec=spec | {"deadline_s": 3000.0}, ended="cancelled")]
    assert compare_recordings(night, replayed).is_good
    replayed.events = [replayed.events[0].model_copy(update={"ended": "done"})]
    (finding,) = compare_recordings(night, replayed).findings
    assert finding.kind is CheckFindingKind.REQUEST


def with_request(recording, *, ticket, ended="done", **metrics):
    """Return a recording in which an image was processed again, on request."""
    extended = copy.deepcopy(recording)
    spec = {"select": {"exposures": [FIRST_EXPOSURE]}, "pipeline": "quicklook", "reuse": False}
    run = f"request-{ticket}"
    extended.events = [*extended.events, RequestEvent(at_s=1, request_id=ticket, spec=spec, ended=ended, run=run)]
    extended.results = [*extended.results, extended.results[0].model_copy(update={"run": run, "metrics": metrics})]
    extended.summaries = [*extended.summaries, extended.summaries[0].model_copy(update={"run": run})]
    return extended


def test_request_results_are_compared_across_run_names(night):
    n_detectors = len(night.results[0].detectors)
    before = with_request(night, ticket="1-1", sky_level=(100.0,) * n_detectors)
    assert compare_recordings(before, with_request(night, ticket="7-7", sky_level=(100.0,) * n_detectors)).is_good
    brighter = with_request(night, ticket="7-7", sky_level=(100.0, *(200.0,) * (n_detectors - 1)))
    findings = compare_recordings(before, brighter).findings
    assert {(finding.kind, finding.where.partition(" detector")[0]) for finding in findings} == {
        (CheckFindingKind.METRIC, f"{FIRST_EXPOSURE} quicklook of request 1-1")
    }
    assert len(findings) == n_detectors - 1
    nothing = with_request(night, ticket="7-7", sky_level=(100.0,) * n_detectors)
    nothing.results.pop()
    assert {finding.kind for finding in compare_recordings(before, nothing).findings} == {
        CheckFindingKind.MISSING_DETECTOR
    }


def test_the_progress_of_a_cancelled_request_is_not_compared(night):
    n_detectors = len(night.results[0].detectors)
    before = with_request(night, ticket="1-1", ended="cancelled", sky_level=(100.0,) * n_detectors)
    after = with_request(night, ticket="7-7", ended="cancelled", sky_level=(1.0,) * n_detectors)
    assert compare_recordings(before, after).is_good


def test_metrics_of_inexact_pixels_are_compared_only_with_explicit_tolerances(night, replayed):
    change_metric(replayed, "psf_fwhm_arcsec", (2.0, 2.0))
    assert CheckFindingKind.METRIC in {finding.kind for finding in compare_recordings(night, replayed).findings}
    inexact = night.with_manifest(is_exact=False)
    report = compare_recordings(inexact, replayed)
    assert report.is_good, report.findings
    assert not report.has_compared_metrics
    assert "no values compared" in render_text(report)
    assert not compare_recordings(inexact, replayed, Tolerances()).is_good


def test_latencies_that_cannot_be_compared_are_reported(night, replayed):
    report = compare_recordings(night.with_manifest(loop_s=None), replayed)
    assert "latencies not compared" in render_text(report)
    assert "latencies not compared" not in render_text(compare_recordings(night, replayed))


def test_without_a_budget_a_slow_replay_gets_only_a_note(night, replayed):
    slow_down(replayed)
    report = compare_recordings(night, replayed)
    assert report.is_good
    assert "note: the median latency" in render_text(report)


def test_a_rate_is_not_ignored_like_a_time(night, replayed):
    change_metric(night, "dark_current_e_per_s", (0.02, 0.02))
    change_metric(replayed, "dark_current_e_per_s", (0.02, 0.2))
    assert compare_recordings(night, replayed).count() == {"other value": 1}


def with_outcome(night, *, first="bad", alerts=("cloud",), calib="certified", answer=True, details=(), **verdict):
    """Return a night that has one result of every kind besides its metrics."""
    night = copy.deepcopy(night)
    verdict = {"grade": "bad", "causes": ["clouds"], "advice": "clouds", "text": "Cloud."} | verdict
    change_summary(night, verdict=RecordedVerdict(**verdict), first_verdict=first)
    columns = {"amplifier C00/gain": (1.5, 1.6), "stars.x.mean": (9.0, 8.0), APPLIED_CALIBS: ("bias", "bias")}
    night.results[0] = night.results[0].model_copy(update={"details": columns | dict(details)})
    night.events[0] = night.events[0].model_copy(update={"answer": {"calib/passed": answer}})
    night.outcome = NightOutcome(alerts=alerts, calibs={"flat": calib})
    return night


@pytest.mark.parametrize(
    ("change", "words"),
    [
        ({"grade": "good", "text": "Good."}, '"Good." instead of "Cloud."'),
        ({"causes": ["clouds", "moon"]}, "clouds, moon instead of clouds"),
        ({"advice": ""}, "none instead of clouds"),
        ({"first": "good"}, "good instead of bad"),
        ({"alerts": []}, "missing: cloud"),
        ({"alerts": ["cloud", "focus"]}, "new: focus"),
        ({"calib": "rejected"}, '"rejected" instead of "certified"'),
        ({"answer": False}, "request 1-1 calib: passed: False"),
        ({"details": {"amplifier C00/gain": (1.5, 16.0)}}, "detector 95 amplifier C00: gain"),
        ({"details": {"stars.x.mean": (90.0, 8.0)}}, "detector 94: stars.x.mean"),
        ({"details": {APPLIED_CALIBS: ("", "bias")}}, "with no calib instead of bias"),
    ],
)
def test_a_change_of_anything_that_users_see_is_one_finding(night, change, words):
    (finding,) = compare_recordings(with_outcome(night), with_outcome(night, **change)).findings
    assert words in f"{finding.where}: {finding.message}"


def test_a_failure_begins_with_the_earliest_stage_and_shows_every_kind_on_one_screen(night):
    then, now = (with_outcome(night, text=text, action=text, components=()) for text in ("By −118 µm.", "By +118 µm."))
    assert compare_recordings(with_outcome(night, text="By −118 µm."), now).is_good, "an earlier format has no facts"
    for number in range(100):
        change_metric(then, f"metric_{number}", (1.0, 1.0))
        change_metric(now, f"metric_{number}", (2.0, 2.0))
    for recording, value in ((then, 1.0), (now, 2.0)):
        change_metric(recording, "variance_floor", (100 + value, 100.0))
        change_metric(recording, "n_bad", (value, value))
        answer = {f"{FIRST_EXPOSURE} quicklook/metric_{number}_median": value for number in range(100)}
        recording.events[0] = recording.events[0].model_copy(update={"answer": answer | {"focus/n_points": 8 - value}})

    text = render_text(compare_recordings(then, now))
    assert re.match(r"ISR .* variance_floor: 102 instead of 101", text)
    assert re.search(r"metric_0.* was: By −118 µm.* now: By \+118 µm.* n_points: 6 instead of 7", text, re.DOTALL)
    assert len(text.splitlines()) <= 35


def test_a_changed_master_is_reported_before_the_isr_that_applies_it(night, replayed):
    for recording, value in ((night, 1.0), (replayed, 2.0)):
        change_metric(recording, "calib_id", ("a", "b"))
        change_metric(recording, "calib_mean_electron", (value, value))
        recording.results[1] = recording.results[1].model_copy(update={"metrics": {"image_mean_electron": (value, 0)}})
    lines = render_text(compare_recordings(night, replayed)).splitlines()
    assert [line.split()[0] for line in lines[:2]] == ["calibs", "ISR"]


FINDING = "The flat is faint: its level is 35.7 e⁻ (test LEVEL, limit 200 e⁻) in R22_S01 C00"
REFUSAL = "Cam-094-dark-20260713T200652-v1: it adds more noise than it removes"


@pytest.mark.parametrize(
    ("metric", "old", "new", "is_good"),
    [
        ("verify_finding", FINDING, FINDING.replace(" in ", " on "), True),
        ("verify_finding", FINDING, "R22_S01 C00 has only 35.7 e⁻, but LEVEL needs 200 e⁻", True),
        ("verify_finding", f"{FINDING} and R22_S…", f"{FINDING}, and R22_…", True),
        ("verify_action", "Repeat the flat.", "Retake it.", True),
        ("calibs_refused", REFUSAL, REFUSAL.replace("it adds", "it brings"), True),
        ("verify_finding", FINDING, FINDING.replace("S01", "S02"), False),
        ("verify_finding", FINDING, FINDING.replace("200", "300"), False),
        ("verify_action", "Repeat the flat.", "", False),
        ("verify_cause", "READ_NOISE dead", "READ_NOISE noisy", False),
        ("verify_failures", "R22_S01 C00 LEVEL", "R22_S01 C00 NOISE", False),
        ("verify_failures", "R22_S01 C00 LEVEL and 3 more", "R22_S01 C00 LEVEL and 4 more", False),
        ("calibs_refused", REFUSAL, REFUSAL.replace("dark", "bias"), False),
    ],
)
def test_a_metric_in_words_is_compared_by_its_facts(night, replayed, metric, old, new, is_good):
    change_summary(night, metrics={metric: old})
    change_summary(replayed, metrics={metric: new})
    assert compare_recordings(night, replayed).is_good is is_good


@pytest.mark.parametrize(("applied", "is_repeated"), [("bias", True), ("bias flat", False)])
def test_the_fit_of_a_sweep_is_left_out_only_if_a_late_calib_was_not_repeated(night, applied, is_repeated):
    sweep = {"kind": "focus_sweep", "positions_mm": [-0.1, 0.0, 0.1], "physical_filter": "r_03"}
    night.exposures = recording_of_plan(
        make_plan({"camera": "LSSTComCam", "day_obs": 20261120, "blocks": [sweep]})
    ).exposures
    then, now = with_outcome(night), with_outcome(night, details={APPLIED_CALIBS: ("bias", applied)})
    change_summary(then, not_repeatable="a calib came late")
    for recording, value in ((then, 1.0), (now, 2.0)):
        change_summary(recording, 2, metrics={"best_focus_mm": value, "n_stars_median": value})

    report = compare_recordings(then, now)
    topics = {finding.topic for finding in report.findings}
    assert "n_stars_median" in topics
    assert ("best_focus_mm" in topics) is is_repeated
    assert ("note: the verdicts and fits of" in render_text(report)) is not is_repeated


@pytest.mark.parametrize(("loop_s", "is_good"), [(None, True), (0.03, False)])
def test_an_unfinished_backlog_is_excused_only_in_a_live_night(night, replayed, loop_s, is_good):
    night.inputs = NightInputs()
    change_summary(night, n_finished=1, not_finished={"superseded": (95,)})
    night.results[0] = night.results[0].model_copy(update={"detectors": (94,), "metrics": {}})
    report = compare_recordings(night.with_manifest(loop_s=loop_s), replayed)
    assert report.is_good is is_good
    assert ("had not finished its backlog" in render_text(report)) is is_good


def test_a_reworded_verdict_is_no_finding(night):
    assert compare_recordings(with_outcome(night), with_outcome(night, text="Clouds.")).is_good


def test_what_an_earlier_recording_lacks_and_what_no_replay_can_repeat_is_named(night):
    change_summary(night, not_repeatable="a calib came late")
    replayed = with_outcome(night)
    change_metric(replayed, "psf_fwhm_arcsec", (2.0, 2.0))
    report = compare_recordings(night, replayed)
    assert report.is_good
    assert "grades, alerts, calibs and tables were not compared" in render_text(report)
    assert f"{FIRST_EXPOSURE} were not compared, because a calib came late" in render_html(report)


def run_check(folder, *options):
    return CliRunner().invoke(replay_app, ["check", str(folder / "a.zip"), str(folder / "b.zip"), *options]).exit_code


def test_a_check_without_values_has_status_2_unless_only_the_orchestration_is_wanted(night, replayed, tmp_path):
    write_recording(night.with_manifest(is_exact=False), tmp_path / "a.zip")
    write_recording(replayed, tmp_path / "b.zip")
    assert (run_check(tmp_path), run_check(tmp_path, "--orchestration-only")) == (2, 0)


def test_an_accepted_change_passes_and_the_recording_keeps_its_pixels(night, tmp_path):
    write_recording(with_outcome(night), tmp_path / "a.zip", pixels=[("raw.fits", b"pixels")])
    write_recording(with_outcome(night, grade="good"), tmp_path / "b.zip")
    assert (run_check(tmp_path), run_check(tmp_path, "--accept"), run_check(tmp_path)) == (1, 0, 0)
    assert read_pixels(read_recording(tmp_path / "a.zip"), "raw.fits") == b"pixels"


def test_a_failed_replay_is_not_accepted(night, replayed, tmp_path):
    violate_invariant(replayed)
    write_recording(night, tmp_path / "a.zip")
    write_recording(replayed, tmp_path / "b.zip")
    before = (tmp_path / "a.zip").read_bytes()
    assert run_check(tmp_path, "--accept") == 1
    assert (tmp_path / "a.zip").read_bytes() == before


@pytest.mark.parametrize(("fields", "is_good"), [(["exposure_id"], True), (["exposure_id", "verdict"], False)])
def test_an_answer_that_came_before_the_backlog_is_left_out(night, fields, is_good):
    then, now = with_outcome(night), with_outcome(night, answer=False)
    for recording in (then, now):
        recording.events[0].answer.update({f"{FIRST_EXPOSURE} quicklook/{name}": None for name in fields})
    assert compare_recordings(then, now).is_good is is_good
