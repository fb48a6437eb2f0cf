"""The timeline of a night's report: the periods with problems, and the observer overrides."""

from datetime import UTC, datetime

import pytest

from payloads.night.story import make_chapters
from payloads.verdict.models import Cause, CauseKind, Evidence
from payloads.verdict.verdict import Judgement, Verdict
from rapid.judging.hindsight import NO_HINDSIGHT
from rapid.reports.corrections import observer_verdicts, verdicts_as_csv
from rapid.reports.report import night_report
from rapid.stores.nightlog.models import Flag, LogError
from rapid.stores.nightlog.night import Night
from rapid.stores.nightlog.store import NightLog
from rapid.stores.results.store import open_results
from tests.support.reports.report import CAMERA, DAY
from tests.support.reports.story import make_exposure

NOW = datetime(2026, 11, 21, 12, tzinfo=UTC)


def test_clouds_with_gaps_are_one_chapter_with_its_time_and_pictures():
    clouds = CauseKind.CLOUDS
    night = Night.of(make_exposure(n, *([] if n in {0, 10, 11, 56} else [clouds])) for n in range(57))
    (chapter,) = make_chapters(night)
    assert chapter.line == "02:26–02:44 cloud, 53 exposures"
    assert [picture.seq_num for picture in chapter.pictures] == [1, 29, 55]
    assert (chapter.n_bad, chapter.hours) == (53, pytest.approx(53 * 15 / 3600))


def test_a_large_loss_in_good_exposures_is_a_chapter_but_a_faint_streak_is_not():
    def good_but(seq_num, kind, cost):
        cause = Cause(kind=kind, text=kind.value, cost=cost, evidence=(Evidence(what="A number", value=1.0),))
        verdict = Verdict(judgement=Judgement.GOOD, reason=f"{kind.value}.", causes=(cause,))
        return make_exposure(seq_num).model_copy(update={"verdict": verdict})

    night = [good_but(1, CauseKind.STREAKS, 0.004), *(good_but(n, CauseKind.FOCUS, 0.3) for n in (2, 3))]
    (chapter,) = make_chapters(Night.of(night))
    assert chapter.line == "02:26–02:27 defocus, 2 exposures"
    assert (chapter.n_bad, chapter.n_usable, chapter.hours, len(chapter.pictures)) == (0, 0, 0, 2)


def test_a_remark_on_a_bad_exposure_is_not_a_chapter():
    (chapter,) = make_chapters(Night.of([make_exposure(1, CauseKind.CLOUDS, CauseKind.HEADER_CONFLICT)]))
    assert chapter.cause == "clouds"


def test_a_bad_exposure_counts_once_for_the_cause_that_made_it_bad():
    focus, clouds = (
        Cause(kind=k, text="", cost=0.6, evidence=(Evidence(what="A number", value=1.0),))
        for k in (CauseKind.FOCUS, CauseKind.CLOUDS)
    )
    item = make_exposure(1, CauseKind.CLOUDS)
    item.verdict = item.verdict.model_copy(update={"causes": (clouds, focus)})
    night = Night.of([item])
    assert [lost.cause for lost in night.lost] == ["clouds"]
    assert {item.cause: 3600 * item.hours for item in make_chapters(night)} == {"clouds": pytest.approx(15), "focus": 0}


def test_a_cause_that_is_not_reported_has_no_chapter():
    air = Cause(
        kind=CauseKind.ATMOSPHERE, unit="″", text="", is_significant=False, evidence=(Evidence(what="x", value=1.0),)
    )
    new = Cause(kind=CauseKind.BLUR, unit="″", text="", cost=0.7, evidence=(Evidence(what="A number", value=1.0),))
    item = make_exposure(1)
    item.verdict = Verdict(judgement=Judgement.BAD, causes=(new, air))
    assert [chapter.cause for chapter in make_chapters(Night.of([item]))] == ["blur"]


def test_different_and_recurring_problems_get_separate_chapters():
    clouds, focus = CauseKind.CLOUDS, CauseKind.FOCUS
    night = Night.of(
        [
            make_exposure(1, clouds),
            make_exposure(2, clouds, focus),
            *(make_exposure(n) for n in range(3, 7)),
            make_exposure(7, clouds, judgement=Judgement.USABLE),
            make_exposure(8, clouds, minutes=120),
        ]
    )
    reported = [(item.cause, item.first, item.last, item.n_usable) for item in make_chapters(night)]
    assert reported == [("clouds", 1, 2, 0), ("focus", 2, 2, 0), ("clouds", 7, 7, 1), ("clouds", 8, 8, 0)]


def test_observer_overrides_take_precedence_in_the_report_and_are_listed(tmp_path):
    results = open_results(str(tmp_path / "results.sqlite"))
    for item in (
        make_exposure(1),
        make_exposure(2),
        make_exposure(3, CauseKind.CLOUDS),
        make_exposure(4, CauseKind.CLOUDS),
    ):
        results.put_summary(item)
    log = NightLog(results.engine)

    def write(seq_num, **fields):
        return log.write("LSSTCam", DAY, author="ann", now=NOW, exposure_id=DAY * 100_000 + seq_num, **fields)

    write(1, flag=Flag.JUNK)
    write(3, verdict=Judgement.GOOD, judged=Judgement.BAD, text="=thin clouds")
    write(4, verdict=Judgement.BAD, judged=Judgement.BAD)
    with pytest.raises(LogError, match="only to an exposure"):
        log.write("LSSTCam", DAY, author="ann", now=NOW, verdict=Judgement.GOOD)
    report = night_report(CAMERA, results, DAY, now=NOW)
    assert report.verdicts == {"bad": 2, "good": 2}
    assert {(item.cause, item.n_bad) for item in report.lost} == {("observers", 1), ("clouds", 1)}
    (corrected,) = report.corrected
    assert (corrected.judged, corrected.verdict, corrected.author) == (Judgement.BAD, Judgement.GOOD, "ann")
    header, line = verdicts_as_csv(report.corrected).splitlines()
    assert header.endswith("cause,reason,transparency,transparency_limit")
    assert line.endswith("'=thin clouds,clouds,,0.4,0.75")
    assert len(observer_verdicts(results, report.comments, {DAY: NO_HINDSIGHT}, include_agreements=True)) == 2
    results.close()
