"""Make the current verdict on an exposure from its summary and the situation of its camera."""

from collections.abc import Sequence
from dataclasses import dataclass, field

from payloads.verdict.current import ActionState, Currency, CurrentAction, CurrentVerdict
from payloads.verdict.verdict import ExposureVerdict, Judgement, Verdict, recall_advice
from rapid.coordination.verdicts.actions import FocusPrediction, list_actions, make_alert_exposure
from rapid.coordination.verdicts.currency import NewestVerdict
from rapid.documents import from_attributes
from rapid.stores.alerts.models import Alert, Order, join_actions
from rapid.stores.nightlog.opinions import NO_OPINION, Opinions
from rapid.stores.results.models import ExposureSummary


@dataclass(frozen=True)
class Situation:
    """Everything besides its own summary that the current verdict on an exposure depends on.

    Attributes
    ----------
    opinions
        Those on the exposure's night.
    alerts
        From `rapid.stores.alerts.store.AlertStore.list_with_orders`.
    """

    opinions: Opinions = field(default_factory=dict)
    alerts: Sequence[Alert] = ()
    newest: NewestVerdict = field(default_factory=NewestVerdict)
    focus: FocusPrediction | None = None


def make_current_verdict(exposure_id: int, summary: ExposureSummary | None, situation: Situation) -> CurrentVerdict:
    """Return the current verdict on an exposure.

    Parameters
    ----------
    summary
        That of its main pipeline, with hindsight; None if it has none yet.
    """
    verdict, opinion = summary.verdict if summary else None, situation.opinions.get(exposure_id, NO_OPINION)
    computed, newest = verdict.counted_grade if verdict else None, situation.newest
    if exposure_id in newest.later_ids:
        newest = NewestVerdict(currency=Currency.PENDING, note="Its verdict is not final yet.", is_outdated=True)
    elif exposure_id != newest.exposure_id:
        newest = NewestVerdict(currency=Currency.EARLIER, note="Earlier exposure.", is_outdated=True)

    decision = opinion.decide(computed)
    is_accepted = decision is not None and decision.grade is Judgement.GOOD and computed is not Judgement.GOOD
    is_outdated = summary is not None and (newest.is_outdated or is_accepted)
    current = CurrentVerdict(
        exposure_id=exposure_id,
        grade=opinion.apply(computed),
        computed_grade=computed,
        reason=verdict.reason if verdict else "",
        observer_grade=opinion.graded.grade if opinion.graded else None,
        flag=opinion.flag,
        actions=_list_actions(summary, situation, is_outdated=is_outdated) if summary else (),
        currency=newest.currency,
        currency_note=newest.note,
        is_outdated=is_outdated,
    )
    if decision is None:
        return current
    return current.model_copy(update={"source": decision.source, "graded_by": decision.author, "note": decision.note})


def make_exposure_verdict(summary: ExposureSummary, current: CurrentVerdict) -> ExposureVerdict:
    """Return the stored verdict of a summary that has one, with its exposure and with what counts now."""
    fields = {name: getattr(summary, name) for name in ("image_type", "version", "kept_note")}
    fields |= {"exposure_id": summary.exposure, "current_grade": current.grade, "current": current}
    return from_attributes(ExposureVerdict, summary.verdict, **fields)


def list_orders(summary: ExposureSummary, prediction: FocusPrediction | None) -> list[Order]:
    """Return all that an exposure calls for, in the form in which it is acknowledged."""
    return make_alert_exposure(summary, prediction).orders if list_actions(summary, prediction) else []


def _list_actions(summary: ExposureSummary, situation: Situation, *, is_outdated: bool) -> tuple[CurrentAction, ...]:
    advised, alerts = list_actions(summary, situation.focus), situation.alerts
    if is_outdated:
        return tuple(CurrentAction(**dict(action), state=ActionState.OUTDATED) for action in advised)

    actions = []
    for action, order in zip(advised, list_orders(summary, situation.focus), strict=True):
        acknowledged = find_acknowledged(order, summary.exposure, alerts)
        actions.append(
            CurrentAction(
                **dict(action),
                state=ActionState.ACKNOWLEDGED if acknowledged else ActionState.OPEN,
                acknowledged_text=acknowledged.text if acknowledged else "",
                is_in_alert=bool(list_ordering_alerts(order, alerts)),
            )
        )
    return tuple(actions)


def list_ordering_alerts(order: Order, alerts: Sequence[Alert]) -> list[Alert]:
    """Return the firing alerts that have an order of the same kind."""
    return [alert for alert in alerts if alert.is_open and any(own.code == order.code for own in alert.problem.orders)]


def find_acknowledged(order: Order, exposure_id: int, alerts: Sequence[Alert]) -> Order | None:
    """Return an exposure's order as somebody has acknowledged it; None if nobody has."""
    for alert in alerts:
        if alert.covers(order, exposure_id):
            # A later exposure gives another number for the same move.
            moves = [past for past in alert.acknowledged_orders if past.code == order.code and past.value is not None]
            return moves[-1] if moves else order
    return None


def word_verdict(verdict: Verdict, current: CurrentVerdict) -> str:
    """Return a computed verdict in one line, in which only the open actions are orders."""
    past = [action for action in current.actions if action.state is not ActionState.OPEN]
    if not past and [action.code for action in current.actions] == [action.code for action in verdict.actions]:
        return verdict.text
    text = recall_advice(verdict.description, " ".join(action.acknowledged_text or action.text for action in past))
    return f"{text} Action: {join_actions(current.open_actions)}" if current.open_actions else text
