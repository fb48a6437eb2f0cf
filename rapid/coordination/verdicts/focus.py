"""Propose the learned model's action for the current verdict, and describe the action on the focus that counts."""

from dataclasses import replace

from payloads.focus.advice import FocusAction, FocuserAdvice
from payloads.verdict.actions import Action, Advice
from payloads.verdict.current import ActionState, CurrentVerdict
from rapid.base.runtime.clock import utc_now
from rapid.coordination.verdicts.actions import FOCUS_CODES, MOVE_CODE, SWEEP_CODE, FocusPrediction
from rapid.coordination.verdicts.currency import NewestVerdict
from rapid.coordination.verdicts.decide import Situation, make_current_verdict
from rapid.judging.hindsight import NO_HINDSIGHT, read_stored_hindsight
from rapid.stores.alerts.store import AlertStore
from rapid.stores.nightlog.opinions import read_opinions
from rapid.stores.results.due import NightKey
from rapid.stores.results.focus import FocusAdvice, FocusState, FocusStore
from rapid.stores.results.store import ResultsStore


def predict_focus(store: FocusStore, state: FocusState) -> FocusPrediction | None:
    """Return what the model proposes after the last exposure of a night; None if the focuser can stay."""
    if not state.night.points:
        return None
    advice, newest, unit = store.predict(state), state.night.points[-1], store.unit
    if advice.action is FocusAction.MOVE and advice.position is not None:
        error = None if advice.error is None else unit.round_error(advice.error)
        position = unit.round(advice.position)
        action = Action(code=MOVE_CODE, text=advice.headline, value=position, error=error, unit=unit.name)
    elif advice.action is FocusAction.SWEEP and newest.size is not None:  # A sweep needs stars.
        action = Action(code=SWEEP_CODE, text=Advice.SWEEP_FOCUS_AT_BREAK.value, can_wait=True)
    else:
        return None
    return FocusPrediction(exposure_id=newest.exposure_id, action=action, has_position=advice.position is not None)


def read_focus_advice(
    results: ResultsStore,
    store: FocusStore,
    state: FocusState,
    *,
    physical_filter: str | None = None,
    temperature_c: float | None = None,
) -> FocusAdvice:
    """Return the current verdict's action on the focus with its basis, or the prediction for other conditions.

    This blocks, and raises `RefusedError` without a focuser.
    """
    advice = store.predict(state, physical_filter=physical_filter, temperature_c=temperature_c)
    summary, is_acknowledged = store.read_newest_summary(state), False
    if summary and physical_filter in {None, state.night.points[-1].physical_filter} and temperature_c is None:
        hindsight = read_stored_hindsight(results, NightKey(summary.camera, summary.run, summary.day_obs))
        situation = Situation(
            read_opinions(results, summary.camera, summary.day_obs),
            AlertStore(results.engine).list_with_orders(summary.camera, now=utc_now()),
            NewestVerdict(summary.exposure),
            predict_focus(store, state),
        )
        current = make_current_verdict(summary.exposure, (hindsight or NO_HINDSIGHT).revise_one(summary), situation)
        is_in_sweep = summary.exposure in state.night.sweep_by_exposure
        advice = word_focus_advice(advice, current, is_in_sweep=is_in_sweep)
        is_acknowledged = any(
            one.code == MOVE_CODE and one.state is ActionState.ACKNOWLEDGED for one in current.actions
        )
    described = store.describe(state, advice, physical_filter=physical_filter, temperature_c=temperature_c)
    return described.model_copy(update={"is_acknowledged": is_acknowledged})


def word_focus_advice(predicted: FocuserAdvice, current: CurrentVerdict, *, is_in_sweep: bool) -> FocuserAdvice:
    """Return a current verdict's action on the focus. The prediction only adds its positions and its reasons."""
    actions = {one.code: one for one in current.actions if one.code in FOCUS_CODES and not current.is_outdated}
    if (move := actions.get(MOVE_CODE)) and move.value is not None:
        is_predicted = predicted.action is FocusAction.MOVE and move.model_copy(
            update={"value": predicted.position, "error": None}
        ).repeats(move.model_copy(update={"error": None}))
        headline, basis = move.text, predicted.basis if is_predicted else current.reason
        if move.state is ActionState.ACKNOWLEDGED:
            headline, basis = (
                "The move is acknowledged.",
                f"The advice at the time was “{move.acknowledged_text}” {basis}",
            )
        moved = replace(predicted, action=FocusAction.MOVE, position=move.value, error=move.error)
        return replace(moved, headline=headline, basis=basis.strip())

    sweep, is_sweep_predicted = actions.get(SWEEP_CODE), predicted.action is FocusAction.SWEEP
    if sweep and (is_sweep_predicted or not sweep.can_wait):
        headline = predicted.headline if is_sweep_predicted else current.reason
        return replace(
            predicted, action=FocusAction.SWEEP, headline=headline, basis=f"{predicted.doubt} {sweep.text}".strip()
        )

    remarks = [action.text for action in actions.values()]
    if predicted.action is FocusAction.STAY:
        return replace(predicted, basis=" ".join([predicted.basis, *remarks]).strip())
    if is_sweep_predicted and (is_in_sweep or predicted.position is None):  # There is no position at which to stay.
        return predicted if is_in_sweep else replace(predicted, basis=" ".join([predicted.doubt, *remarks]).strip())
    basis = " ".join([current.note or current.reason or predicted.headline * is_sweep_predicted, *remarks]).strip()
    return replace(predicted, action=FocusAction.STAY, headline="Leave the focuser where it is.", basis=basis)
