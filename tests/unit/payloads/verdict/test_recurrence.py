"""An action that waits for the next exposures decides once they have repeated the fault."""

import re

import pytest

from payloads.verdict.actions import DECISIONS, Advice
from payloads.verdict.calibrations import judge_verification
from payloads.verdict.causes import CauseKind
from payloads.verdict.recurrence import decide_conditional_actions
from tests.support.features import judge_last, make_features, reported
from tests.support.focus.focuser import BEST, SEEING, Telescope
from tests.support.judged_series import judge_records, judge_series

TEMPLATES = [message.action for kind in CauseKind for message in kind.spec.messages.values() if message.action]
DOUBLED = {"sources": {"double_fraction": 0.9, "double_distance_arcsec": 12.0}}


def make_night(*changes):
    """Return eight normal exposures, followed by one for each set of changes."""
    return [make_features(index, **change) for index, change in enumerate([{}] * 8 + list(changes))]


def list_codes(verdicts):
    return [" ".join(action.code for action in verdict.actions) for verdict in verdicts]


def test_every_action_that_waits_for_other_exposures_has_a_decision():
    waiting = {text for text in TEMPLATES if re.search(r"If (the next|it (persists|\w+ again|is the same))", text)}
    assert waiting == set(DECISIONS)
    assert not any("If" in decision.advice for decision in DECISIONS.values())


def test_no_other_action_begins_with_a_condition():
    assert {text for text in TEMPLATES if text.startswith("If")} <= set(DECISIONS)


@pytest.mark.parametrize(
    ("cause", "action", "expected"),
    [
        ("AMP_CORNER", Advice.IF_CAMERA_FAILS, ["if_camera_fails", "check_camera"]),
        ("READ_NOISE dead", Advice.IF_CAMERA_FAILS, ["if_camera_fails", "check_camera"]),
        ("MEAN stray_light", "Check for stray light.", ["calibration.failed"] * 2),
    ],
)
def test_a_calibration_that_fails_again_is_not_repeated_for_ever(cause, action, expected):
    metrics = {"verify_outcome": "fail", "verify_finding": "A fault", "verify_cause": cause, "verify_action": action}
    first = judge_verification(metrics, image_type="bias")
    second = decide_conditional_actions(first, lambda: [first])
    assert list_codes([first, second]) == expected


def test_an_action_of_several_messages_has_one_code():
    assert [text for text in TEMPLATES if TEMPLATES.count(text) > 1 and not hasattr(text, "code")] == []


def test_lasting_wide_stars_get_an_order_live_and_with_hindsight():
    for verdicts in judge_series(make_night(*[{"fwhm": 4.0}] * 4, {}, {}, {}, {"fwhm": 4.0})):
        assert list_codes(verdicts[8:]) == ["if_wide", "if_wide", "sweep_focus", "sweep_focus", "", "", "", "if_wide"]
        assert verdicts[10].advice == "Run a focus sweep."


def test_a_sporadic_fault_is_remembered_across_good_exposures():
    first, *_, second = list(judge_records(make_night(DOUBLED, {}, {}, DOUBLED)))[8:]
    assert list_codes([first, second]) == ["if_jumps", "find_jump"]


def test_a_lasting_fault_within_the_limits_needs_no_action():
    verdicts = list(judge_records(make_night(*[{"noise": 39.5}] * 3)))[8:]
    assert [(verdict.judgement, reported(verdict)) for verdict in verdicts] == [("good", ["excess_noise"])] * 3
    assert list_codes(verdicts) == ["if_noisy", "if_noisy", ""]
    assert [verdict.reason.endswith("no action while the exposures are Good.") for verdict in verdicts] == [0, 0, 1]


def test_no_sweep_is_ordered_again_after_one_has_found_no_sharper_stars():
    telescope = Telescope().expose(*[BEST] * 20)
    telescope.seeing = 1.8 * SEEING
    telescope.expose(*[BEST] * 3).sweep((-600, -400, -200, 0, 200, 400, 600)).expose(*[BEST] * 4)
    codes = list_codes(judge_records(telescope.records))
    assert (codes[22], codes[-4:]) == ("sweep_focus", [""] * 4)


def test_stars_that_stay_elongated_after_a_sweep_get_no_second_one():
    records = Telescope().expose(*[BEST] * 6).sweep().records
    focuser = {"focus_position_mm": BEST / 1000, "focuser_unit": ("steps", 1e-3), "physical_filter": "R"}
    for time_s in (60.0, 240.0) * 2:
        setup = focuser | {"exposure_time_s": time_s}
        records.append(make_features(len(records), fwhm=SEEING, ellipticity=0.5, setup=setup))
    assert judge_last(records).advice == "Check the collimation and the wind."


def test_the_position_of_the_focuser_is_the_value_of_its_action():
    (action,) = judge_last(Telescope().sweep().records).actions
    assert (action.code, action.unit) == ("set_focuser", "steps")
    assert action.value == pytest.approx(BEST, abs=action.error * 2)
    assert f"{action.value:.0f} steps" in action.text


@pytest.mark.parametrize(("noise", "expected"), [(31.7, []), (80.0, ["excess_noise"])])
def test_a_provisional_verdict_names_only_a_cause_that_can_explain_the_loss(noise, expected):
    early = {"fwhm": 6.0, "noise": noise, "psf": {"budget": None}, "electronics": {"n_expected": 2, "n_pending": 1}}
    verdict = judge_last(make_night(early))
    assert (verdict.word, reported(verdict)) == ("Bad (provisional)", expected)


def test_a_stuttered_image_is_not_graded():
    verdict = judge_last(make_night({"setup": {"image_type": "stuttered"}, **DOUBLED}))
    assert (verdict.judgement, verdict.causes) == ("cannot_tell", ())
