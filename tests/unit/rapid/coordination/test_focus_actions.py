"""One decision weighs the rules and the learned model, and every reader words its result."""

from datetime import UTC, datetime

import pytest

from payloads.focus.advice import FocusAction, FocuserAdvice
from payloads.verdict.verdict import Action, Cause, Evidence, Verdict
from rapid.coordination.verdicts.actions import FocusPrediction, make_alert_exposure
from rapid.coordination.verdicts.currency import NewestVerdict
from rapid.coordination.verdicts.decide import Situation, list_orders, make_current_verdict, word_verdict
from rapid.coordination.verdicts.focus import word_focus_advice
from rapid.display.current_headline import show_verdict
from rapid.display.headline import make_verdict_headline
from rapid.stores.alerts.models import Alert, AlertCondition
from tests.support.records import make_summary

NOW = datetime(2026, 11, 21, 3, tzinfo=UTC)
MOVE = Action(code="set_focuser", text="Set the focuser to 5020 steps.", value=5020, error=8, unit="steps")
SWEEP = Action(code="sweep_focus", text="Run a focus sweep at the next break.", can_wait=True)
PREDICTED = {
    MOVE: FocuserAdvice(action=FocusAction.MOVE, headline=MOVE.text, basis="It is colder.", position=5020, error=8),
    SWEEP: FocuserAdvice(action=FocusAction.SWEEP, headline="The FWHM has grown.", basis="Run a focus sweep.", position=5000),
}  # fmt: skip


def make_verdict(judgement: str, message: str = "") -> Verdict:
    if not message:
        return Verdict(judgement=judgement)
    kind, variant = message.split(".")
    evidence = Evidence(what="Best position of the focuser", value=4900, error=5, unit="steps")
    cause = Cause(kind=kind, variant=variant, text="A fault", evidence=[evidence])
    advice = cause.message.action.format(position="4900 steps")
    return Verdict(
        judgement=judgement, reason="A fault.", advice=advice, causes=[cause.model_copy(update={"advice": advice})]
    )


@pytest.mark.parametrize(
    ("verdict", "predicted", "advice", "focus_action"),
    [
        pytest.param(make_verdict("good"), MOVE, MOVE.text, "move", id="only the model knows of a drift"),
        pytest.param(make_verdict("usable", "focus.flatter"), MOVE, MOVE.text, "move", id="a position spares the sweep"),
        pytest.param(make_verdict("bad", "focus.expected"), MOVE, "Set the focuser to 4900 steps.", "move", id="the rule has one"),
        pytest.param(make_verdict("good", "deliberate_defocus.steady"), MOVE, "", "stay", id="the defocus is intended"),
        pytest.param(make_verdict("usable"), SWEEP, SWEEP.text, "sweep", id="wide stars without a cause"),
        pytest.param(make_verdict("usable", "blur.field"), SWEEP, SWEEP.text, "sweep", id="wide stars for the second time"),
        pytest.param(make_verdict("good"), SWEEP, "", "stay", id="a width within the usual scatter"),
        pytest.param(make_verdict("usable", "tilt.fit"), SWEEP, "Take a donut pair and let the active optics correct it.", "stay", id="another cause"),
    ],
)  # fmt: skip
def test_all_readers_give_the_same_action(verdict, predicted, advice, focus_action):
    summary = make_summary(1, verdict=verdict)
    prediction = FocusPrediction(exposure_id=summary.exposure, action=predicted, has_position=True)
    current = make_current_verdict(
        summary.exposure, summary, Situation({}, (), NewestVerdict(summary.exposure), prediction)
    )

    expected = [advice] if advice else []
    assert [action.text for action in current.open_actions] == expected
    assert [order.text for order in make_alert_exposure(summary, prediction).orders] == expected
    headline = show_verdict(current, verdict, make_verdict_headline).headline
    assert (headline.advice, headline.also) == (advice, [])
    assert word_verdict(verdict, current).partition("Action: ")[2] == advice
    focus = word_focus_advice(PREDICTED[predicted], current, is_in_sweep=False)
    assert focus.action == focus_action
    assert (advice in focus.message) if focus_action != "stay" else "sweep" not in focus.message


def test_one_acknowledgement_of_the_models_move_serves_all_readers():
    summary = make_summary(1, verdict=make_verdict("good"))
    prediction = FocusPrediction(exposure_id=summary.exposure, action=MOVE, has_position=True)
    orders = tuple(list_orders(summary, prediction))
    problem = AlertCondition(key="move", severity="none", text="", exposure_id=summary.exposure, orders=orders)
    alert = Alert(id=1, camera=summary.camera, problem=problem, begun_at=NOW).acknowledged(by="ann", now=NOW)

    situation = Situation({}, [alert], NewestVerdict(summary.exposure), prediction)
    current = make_current_verdict(summary.exposure, summary, situation)
    headline = show_verdict(current, summary.verdict, make_verdict_headline).headline
    assert (headline.advice, headline.also) == ("", [f"Already acknowledged: “{MOVE.text}”"])
    assert word_focus_advice(PREDICTED[MOVE], current, is_in_sweep=False).headline == "The move is acknowledged."
