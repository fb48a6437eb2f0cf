"""The grade follows the checks, and the reason names the largest loss among the causes that explain it."""

from datetime import UTC, datetime

import pytest

from payloads.verdict.decide import add_cause_start_time, decide_verdict
from payloads.verdict.limits import make_check
from payloads.verdict.models import Cause, CauseKind, Evidence
from payloads.verdict.verdict import Judgement, LimitedQuantity, NotMeasured, Verdict

LIMITS = {"image_quality": 1.1, "ellipticity": 0.12, "transparency": 0.75, "sky": 8.0, "usable": 0.95}
GOOD_VALUES = {"image_quality": 0.8, "ellipticity": 0.03, "transparency": 0.98, "sky": 1.2, "usable": 1.0}
NO_FWHM = NotMeasured(code="image_quality", what="FWHM", why="there are too few stars")


def make_cause(kind, cost=None, **fields):
    return Cause(kind=kind, cost=cost, evidence=(Evidence(what="A number", value=1.0),), **{"text": kind} | fields)


def decide(*causes, **values):
    values = GOOD_VALUES | values
    checks = [make_check(LimitedQuantity(name), values[name], limit, "") for name, limit in LIMITS.items()]
    gaps = [NO_FWHM] if values["image_quality"] is None else []
    return decide_verdict(checks, causes, fwhm_arcsec=values["image_quality"], not_measured=gaps)


@pytest.mark.parametrize(
    ("values", "judgement"),
    [
        pytest.param({}, "good", id="within all requirements"),
        pytest.param({"image_quality": 1.15}, "usable", id="one missed by a twentieth"),
        pytest.param({"image_quality": 1.3}, "bad", id="one missed by more than a tenth"),
        pytest.param({"usable": 0.9}, "usable", id="a few holes"),
        pytest.param({"usable": 0.0}, "bad", id="nothing is left"),
        pytest.param({"transparency": None}, "good", id="no catalogue is no fault"),
        pytest.param({"image_quality": None}, "cannot_tell", id="no stars were measured"),
        pytest.param({"image_quality": None, "usable": 0.5}, "bad", id="bad whatever the stars are"),
        pytest.param({"image_quality": None, "usable": 0.9}, "cannot_tell", id="it may be worse"),
    ],
)
def test_the_worst_requirement_decides(values, judgement):
    assert decide(**values).judgement == judgement


def test_the_largest_loss_is_the_main_cause_even_if_only_a_smaller_one_is_actionable():
    motion = make_cause("motion", 0.2, text="Elongated stars", advice="Check guiding.")
    verdict = decide(make_cause("clouds", 0.96, text="Cloud"), motion, ellipticity=0.3, transparency=0.2)
    assert verdict.text == "Bad. Cloud. Transparency 20 % (limit 75 %). Also: Elongated stars. Check guiding."
    assert not verdict.advice


def test_a_cause_that_explains_the_grade_ranks_above_a_larger_one_that_does_not():
    verdict = decide(make_cause("clouds", 0.3), make_cause("dead_amps", 0.2), usable=0.8)
    assert [item.kind for item in verdict.causes_to_correct] == ["dead_amps", "clouds"]


def test_an_insignificant_cause_is_reported_only_to_explain_a_missed_limit():
    seeing = make_cause("atmosphere", 0.1, text="Seeing", is_significant=False)
    assert decide(seeing).is_plain
    assert decide(seeing, image_quality=1.7).reason == "Seeing. FWHM 1.70″ (limit 1.10″)."


def test_no_cause_is_named_without_one():
    verdict = decide(make_cause("focus", 0.02, is_significant=False), sky=20.0)
    assert (verdict.text, verdict.main_cause) == ("Bad. Sky background 20 times dark (limit 8.0 times dark).", None)


def test_a_hard_failure_leads_and_explains_that_no_star_was_measured():
    closed = make_cause("cover_closed", 1.0, text="No light", advice="Find out why.", grade=Judgement.BAD)
    assert decide(closed, image_quality=None).text == "Bad. No light. Action: Find out why."


def test_a_verdict_that_cannot_tell_says_why_and_still_reports_its_causes():
    verdict = decide(make_cause("stray_light", 0.2, text="Stray light", advice="Look for a lamp."), image_quality=None)
    assert verdict.reason == "Stray light. There are too few stars. The FWHM could not be measured."
    assert verdict.advice == "Look for a lamp."


def test_a_lasting_cause_says_since_when():
    begin = [datetime(2026, 11, 21, 3, minute, tzinfo=UTC) for minute in (12, 13, 14)]
    cloudy = Verdict(judgement=Judgement.USABLE, reason="Thin cloud.", causes=(make_cause(CauseKind.CLOUDS),))
    second = add_cause_start_time(cloudy, begin[1], cloudy, begin[0])
    assert add_cause_start_time(cloudy, begin[2], second, begin[1]).text == "Usable. Thin cloud. Since 03:12 UTC."
    assert add_cause_start_time(cloudy, begin[2], Verdict(judgement=Judgement.GOOD), begin[1]) == cloudy
