"""The current verdict, the totals of a night and the pages count the same grade."""

import pytest

from payloads.verdict.current import GradeSource
from payloads.verdict.verdict import Judgement, NotMeasured, UnmeasuredCode, Verdict
from rapid.coordination.verdicts.decide import Situation, make_current_verdict
from rapid.display.headline import make_sweep_headline, make_verdict_headline
from rapid.stores.nightlog.models import Flag
from rapid.stores.nightlog.night import apply_opinions
from rapid.stores.nightlog.opinions import NO_OPINION, ObserverDecision, Opinion
from tests.support.records import make_summary

PENDING = NotMeasured(code=UnmeasuredCode.PENDING_DETECTORS, what="Remaining CCDs", why="5 of 9 have no result yet")
QUESTIONABLE = Opinion(
    flagged=ObserverDecision(Judgement.USABLE, GradeSource.FLAG, "observer", "Flagged."), flag=Flag.QUESTIONABLE
)
GRADED_GOOD = Opinion(graded=ObserverDecision(Judgement.GOOD, GradeSource.OBSERVER, "observer", "Graded Good."))


@pytest.mark.parametrize(
    ("computed", "opinion", "expected"),
    [
        (Judgement.GOOD, NO_OPINION, Judgement.CANNOT_TELL),
        (Judgement.GOOD, QUESTIONABLE, Judgement.CANNOT_TELL),
        (Judgement.GOOD, GRADED_GOOD, Judgement.GOOD),
        (Judgement.BAD, NO_OPINION, Judgement.BAD),
        (Judgement.BAD, QUESTIONABLE, Judgement.BAD),
    ],
)
def test_only_an_observer_makes_an_exposure_a_keeper_while_its_ccds_are_awaited(computed, opinion, expected):
    summary = make_summary(verdict=Verdict(judgement=computed, not_measured=(PENDING,)))
    opinions = {summary.exposure: opinion}

    current = make_current_verdict(summary.exposure, summary, Situation(opinions))

    assert current.grade is expected
    assert current.is_overridden == (opinion is GRADED_GOOD)
    assert apply_opinions([summary], opinions).get_grade(summary) is expected


@pytest.mark.parametrize("grade", Judgement)
@pytest.mark.parametrize("is_outside", [False, True])
def test_the_result_of_a_sweep_does_not_change_the_grade_that_tables_show(grade, is_outside):
    sweep = {"best_focus_mm": 0.0321, "best_focus_error_mm": 0.0021, "best_focus_outside_sweep": is_outside}

    headline = make_sweep_headline(make_verdict_headline(Verdict(judgement=grade)), sweep)

    assert headline.mark.value == grade.value
    assert headline.is_plain == (grade is Judgement.GOOD and not is_outside)
    assert "+0.032 mm" in " ".join([headline.reason, *headline.also])
