"""The one decision on the focus: the current verdict's action, or else what the sweeps and the learned model advise."""

from dataclasses import replace
from functools import partial

from payloads.focus.advice import FocusAction, FocuserAdvice
from payloads.verdict.actions import Advice
from payloads.verdict.current import ActionState, CurrentAction, CurrentVerdict
from rapid.alerts.exposures import AlertExposure
from rapid.base.runtime.clock import utc_now
from rapid.coordination.verdicts.currency import NewestVerdict
from rapid.coordination.verdicts.decide import Situation, find_acknowledged, make_current_verdict
from rapid.judging.hindsight import NO_HINDSIGHT, read_stored_hindsight
from rapid.stores.alerts.models import Order
from rapid.stores.alerts.store import AlertStore
from rapid.stores.nightlog.opinions import read_opinions
from rapid.stores.results.due import NightKey
from rapid.stores.results.focus import FocusAdvice, FocusState, FocusStore
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore


def read_focus_advice(
    results: ResultsStore,
    store: FocusStore,
    state: FocusState,
    *,
    physical_filter: str | None = None,
    temperature_c: float | None = None,
) -> FocusAdvice:
    """Return the advice that every reader shows. This blocks, and raises `RefusedError` without a focuser."""
    describe = partial(store.describe, state, physical_filter=physical_filter, temperature_c=temperature_c)
    advice = store.predict(state, physical_filter=physical_filter, temperature_c=temperature_c)
    if (summary := store.read_newest_summary(state)) is None:
        return describe(advice)

    hindsight = read_stored_hindsight(results, NightKey(summary.camera, summary.run, summary.day_obs)) or NO_HINDSIGHT
    summary = hindsight.revise_one(summary)
    alerts = AlertStore(results.engine).list_with_orders(summary.camera, now=utc_now())
    opinions = read_opinions(results, summary.camera, summary.day_obs)
    current = make_current_verdict(
        summary.exposure, summary, Situation(opinions, alerts, NewestVerdict(summary.exposure))
    )
    if physical_filter in {None, state.night.points[-1].physical_filter} and temperature_c is None:
        advice = decide_focus(advice, current)

    described = describe(advice)
    order = make_focus_order(described, summary)
    if order is None or (acknowledged := find_acknowledged(order, summary.exposure, alerts)) is None:
        return described
    basis = f"The advice at the time was “{acknowledged.text}” {advice.basis}".strip()
    advice = replace(advice, headline="The move is acknowledged.", basis=basis)
    return describe(advice).model_copy(update={"is_acknowledged": True})


def decide_focus(advice: FocuserAdvice, current: CurrentVerdict) -> FocuserAdvice:
    """Return the advice that counts. A verdict also knows the stars' profiles, the baselines and the observer's grade."""
    # An escalated action has the text of the new advice, but keeps its code.
    actions = {Advice.SWEEP_FOCUS.code if one.text == Advice.SWEEP_FOCUS else one.code: one for one in current.actions}
    if current.is_outdated and actions.keys() & {Advice.SET_FOCUSER.code, Advice.SWEEP_FOCUS.code}:
        return replace(advice, action=FocusAction.STAY, headline="Leave the focuser where it is.", basis=current.note)
    if (move := actions.get(Advice.SET_FOCUSER.code)) and move.value is not None and not _agrees(advice, move):
        advice = replace(advice, position=move.value, error=move.error)
        return replace(advice, action=FocusAction.MOVE, headline=move.text, basis=current.reason)
    sweep = actions.get(Advice.SWEEP_FOCUS.code)
    if sweep and sweep.state is not ActionState.OUTDATED and not sweep.can_wait and advice.action is FocusAction.STAY:
        return replace(advice, action=FocusAction.SWEEP, headline=current.reason, basis=sweep.text)
    return advice


def _agrees(advice: FocuserAdvice, move: CurrentAction) -> bool:
    predicted = move.model_copy(update={"value": advice.position, "error": None})
    return advice.action is FocusAction.MOVE and predicted.repeats(move.model_copy(update={"error": None}))


def make_focus_order(advice: FocusAdvice, summary: ExposureSummary) -> Order | None:
    """Return the move that is advised after an exposure, in the form in which it is acknowledged; None without one."""
    if advice.action is not FocusAction.MOVE:
        return None
    return Order(
        code=Advice.SET_FOCUSER.code,
        text=advice.headline,
        value=advice.position,
        error=advice.error,
        unit=advice.unit,
        exposed_at=AlertExposure.from_summary(summary).exposed_at,
    )
