"""The report and the list of raws to keep grade each exposure against the whole night; the stored verdicts stay."""

import json
from contextlib import closing

import pytest

from payloads.verdict.requirements import read_requirements
from payloads.verdict.verdict import LimitedQuantity, Verdict
from rapid.base.runtime.live_files import LiveFiles
from rapid.definitions.camera.store import load_camera
from rapid.gather.settling.settler import Settler
from rapid.gather.verdict import add_verdict
from rapid.judging.verdicts import judge_summary
from rapid.reports.keepers import SettledNights, graded_exposures
from rapid.stores.nightlog.models import Flag
from rapid.stores.nightlog.store import NightLog
from rapid.stores.products.store import open_products
from rapid.stores.results.learned import LearnedStore
from rapid.stores.results.observer_limits import ObserverLimitStore
from rapid.stores.results.store import open_results
from rapid.system.running_system import remember_requirements
from tests.support.settling import ALL_NIGHTS, settle
from tests.support.stores.hindsight import BAD, CAMERA, DAY_OBS, GOOD, NOW, expose, run_night
from tests.support.verdict.reference import make_summary_and_result


@pytest.fixture
def results(tmp_path):
    """A night of three exposures, of which the second has lost 0.2 mag."""
    store = open_results(str(tmp_path / "results.sqlite"))
    for seq_num, loss_mag in enumerate((0.0, 0.2, 0.0), start=1):
        expose(store, seq_num, loss_mag=loss_mag)
    settle(store)
    yield store
    store.close()


@pytest.fixture
def strict_limits(tmp_path):
    path = tmp_path / "limits.yaml"
    path.write_text("requirements: [{require: transparency, limit: 0.95, reason: r, source: s}]", encoding="utf-8")
    return path


def test_a_night_that_begins_under_cloud_is_regraded(tmp_path):
    results = open_results(str(tmp_path / "results.sqlite"))
    for seq_num, loss_mag in enumerate((1.0, 0.0, 0.0, 0.0), start=1):
        expose(results, seq_num, loss_mag=loss_mag)
    first, *others = graded_exposures(results, CAMERA, DAY_OBS)
    results.close()
    assert (first.grade, first.grade_at_the_time, {other.grade for other in others}) == (BAD, GOOD, {GOOD})
    report = json.loads(run_night(tmp_path, "report", "--json").stdout)
    assert [(period["cause"], period["first"], period["last"]) for period in report["story"]] == [("clouds", 1, 1)]
    assert report["handover"]["min_transparency"]["value"] == pytest.approx(0.4, abs=0.03)


def test_the_overrides_have_the_numbers_of_the_newest_processing_with_hindsight(tmp_path):
    with closing(open_results(str(tmp_path / "results.sqlite"))) as results:
        expose(results, 1, loss_mag=2.0)
        summary, result = make_summary_and_result(1, loss_mag=1.0)
        results.put_result(result)
        summary.version = 2
        summary.verdict = judge_summary(summary, results)
        results.put_summary(summary)
        for seq_num in (2, 3, 4):
            expose(results, seq_num)
        NightLog(results.engine).grade(CAMERA, {summary.exposure: BAD}, GOOD, author="ana", now=NOW)

    (listed,) = json.loads(run_night(tmp_path, "overrides", "--json").stdout)
    values = {check["requirement"]: check["value"] for check in listed["checks"]}
    assert values["transparency"] == pytest.approx(0.4, abs=0.03)
    assert json.loads(run_night(tmp_path, "report", "--json").stdout)["corrected"] == [listed]
    assert "000001: Bad -> Good, ana" in run_night(tmp_path, "overrides").stdout


def test_the_report_uses_the_sites_limits_and_shows_what_the_observers_saw(results, tmp_path, strict_limits):
    site = {"RAPID_REQUIREMENTS": str(strict_limits)}
    report = json.loads(run_night(tmp_path, "report", "--json", "--html", str(tmp_path / "r.html"), **site).stdout)
    assert report["verdicts"] == {"good": 2, "bad": 1}
    assert [(row["seq_num"], row["grade"], row["grade_at_the_time"]) for row in report["regraded"]] == [
        (2, "bad", "good")
    ]
    assert "was Good at the time" in (tmp_path / "r.html").read_text(encoding="utf-8")
    assert "000002 is Bad with hindsight, and was Good at the time." in run_night(tmp_path, "report", **site).stdout
    assert {summary.verdict.judgement for summary in results.summaries(CAMERA)} == {GOOD}


def test_the_commands_recall_the_limits_with_which_the_system_ran(results, tmp_path, strict_limits, monkeypatch):
    remember_requirements(tmp_path, strict_limits)
    assert json.loads(run_night(tmp_path, "report", "--json").stdout)["verdicts"] == {"good": 2, "bad": 1}
    kept = run_night(tmp_path, "keep", "--json")
    assert [row["exposure_id"] % 100_000 for row in json.loads(kept.stdout)] == [1, 3]
    assert "000002 is Bad with hindsight, and was Good at the time" in kept.stderr
    strict_limits.unlink()
    # Each command is a new process, which has no last valid limits.
    monkeypatch.setattr("payloads.verdict.requirements._FILES", LiveFiles("requirements", read_requirements))
    assert "without hindsight" in run_night(tmp_path, "report").stderr
    remember_requirements(tmp_path, None)
    assert not run_night(tmp_path, "report").stderr


def test_an_override_wins_and_an_exposure_without_features_keeps_its_verdict(results, strict_limits):
    def read_grades():
        exposures = graded_exposures(results, CAMERA, DAY_OBS, requirements=strict_limits)
        return [(exposure.grade, exposure.is_regraded) for exposure in exposures]

    summary, _ = make_summary_and_result(4)
    results.put_summary(summary.model_copy(update={"verdict": Verdict(judgement=BAD)}))
    assert read_grades() == [(GOOD, False), (BAD, True), (GOOD, False), (BAD, False)]
    NightLog(results.engine).write(
        CAMERA, DAY_OBS, author="ana", now=NOW, exposure_id=2026112000002, verdict=GOOD, judged=GOOD
    )
    assert read_grades()[1] == (GOOD, False)


def test_the_printed_log_warns_of_an_exposure_without_results(results, tmp_path):
    for exposure_id, text in ((None, "Wind."), (2026112000003, "Dew."), (2026112000099, "Cloud.")):
        NightLog(results.engine).write(CAMERA, DAY_OBS, author="ana", now=NOW, exposure_id=exposure_id, text=text)
    lines = run_night(tmp_path, "log").stdout.splitlines()
    assert ["(no results yet; check the number)" in line for line in lines] == [False, False, True]


def test_forgetting_a_night_does_not_make_its_cloudy_exposure_good(results):
    expose(results, 4, loss_mag=1.0)
    LearnedStore(results.engine, CAMERA).forget_night(DAY_OBS, author="ana", now=NOW)
    assert [exposure.grade for exposure in graded_exposures(results, CAMERA, DAY_OBS)] == [GOOD, GOOD, GOOD, BAD]


def test_flagging_every_clear_exposure_does_not_make_a_cloudy_one_good(results):
    expose(results, 4, loss_mag=1.0)
    for exposure_id in range(2026112000001, 2026112000004):
        NightLog(results.engine).write(CAMERA, DAY_OBS, author="ana", now=NOW, exposure_id=exposure_id, flag=Flag.JUNK)
    assert graded_exposures(results, CAMERA, DAY_OBS)[-1].grade is BAD


@pytest.mark.parametrize(("loss_mag", "grade"), [(0.0, GOOD), (1.0, BAD)], ids=["clear", "cloudy"])
def test_accepting_the_shape_of_the_stars_needs_no_clear_exposure_to_compare_with(results, tmp_path, loss_mag, grade):
    summary, result = make_summary_and_result(4, loss_mag=loss_mag)
    result.metrics |= {"psf_e": 0.6, "psf_e1": 0.6}
    summary.metrics |= {"psf_e_median": 0.6, "psf_e1_median": 0.6}
    results.put_result(result)
    summary.verdict = judge_summary(summary, results)
    results.put_summary(summary)
    assert summary.verdict.judgement is BAD

    for exposure_id in range(2026112000001, 2026112000004):
        NightLog(results.engine).write(CAMERA, DAY_OBS, author="ana", now=NOW, exposure_id=exposure_id, flag=Flag.JUNK)
    limits = tmp_path / "limits.yaml"
    limits.write_text("requirements: [{require: ellipticity, limit: 0.9}, {require: fwhm, limit: 3}]", encoding="utf-8")

    assert graded_exposures(results, CAMERA, DAY_OBS)[-1].grade is BAD
    assert graded_exposures(results, CAMERA, DAY_OBS, requirements=limits)[-1].grade is grade


def test_a_page_with_invalid_requirements_keeps_the_stored_verdicts_and_says_why(results, tmp_path):
    hindsight = SettledNights(results, load_camera(CAMERA), requirements=tmp_path / "absent.yaml").read_hindsight(
        DAY_OBS
    )
    assert "absent.yaml" in hindsight.problem
    assert hindsight.revise(results.summaries(CAMERA)) == results.summaries(CAMERA)


def test_the_stored_grades_follow_a_limit_that_an_observer_accepts_and_removes(results):
    nights = SettledNights(results, load_camera(CAMERA))
    limits = ObserverLimitStore(results.engine)

    def read_second_grade():
        settle(results)
        return nights.read_grades(DAY_OBS).exposures[1].grade

    grades = [read_second_grade()]
    limits.accept(CAMERA, DAY_OBS, LimitedQuantity.TRANSPARENCY, 0.95, author="observer", now=NOW)
    grades.append(read_second_grade())
    limits.remove(CAMERA, limits.list_in_force(CAMERA, DAY_OBS)[0].id, by="observer", now=NOW)
    assert [*grades, read_second_grade()] == [GOOD, BAD, GOOD]


def test_a_verdict_that_has_failed_is_made_again_once_the_cause_is_gone(results, tmp_path):
    mistyped = tmp_path / "mistyped.yaml"
    mistyped.write_text("requirements: [{require: fwhm, limit: '2,5'}]")
    summary, result = make_summary_and_result(4)
    results.put_result(result)
    add_verdict(summary, results, [result], requirements=mistyped)
    results.put_summary(summary)
    assert summary.verdict.has_failed

    list(Settler(results, open_products(str(tmp_path / "products")), load_camera(CAMERA)).settle(ALL_NIGHTS))
    assert results.same_summary(summary).verdict.judgement is GOOD
