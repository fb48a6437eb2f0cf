"""Acknowledge the moves that the current verdict on an exposure orders, whether or not an alert carries them."""

from collections.abc import Sequence

from rapid.base.runtime.clock import utc_now
from rapid.coordination.verdicts.actions import has_focuser
from rapid.coordination.verdicts.decide import find_acknowledged, list_ordering_alerts, list_orders
from rapid.coordination.verdicts.focus import predict_focus
from rapid.definitions.camera.models import Camera
from rapid.errors import RefusedError
from rapid.stores.alerts.models import Alert, Order
from rapid.stores.alerts.store import AlertStore
from rapid.stores.results.focus import FocusStore
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore


def _list_moves(results: ResultsStore, camera: Camera, summary: ExposureSummary) -> list[Order]:
    store = FocusStore(results, camera)
    prediction = predict_focus(store, store.read_state()) if has_focuser(camera) else None
    return [order for order in list_orders(summary, prediction) if order.value is not None]


def acknowledge_moves(results: ResultsStore, camera: Camera, summary: ExposureSummary, *, by: str) -> Sequence[Alert]:
    """Acknowledge the moves that an exposure calls for, and return the alerts that have changed.

    A move that no firing alert orders is recorded in an alert of its own, which notifies nobody and is over at once.

    Parameters
    ----------
    summary
        That of the exposure's main pipeline, with hindsight.

    Raises
    ------
    RefusedError
        Raised if it calls for no move.
    """
    store, now = AlertStore(results.engine), utc_now()
    if not (moves := _list_moves(results, camera, summary)):
        raise RefusedError(f"exposure {summary.exposure} orders no move")

    alerts = store.list_with_orders(camera.name, now=now)
    due = [move for move in moves if not find_acknowledged(move, summary.exposure, alerts)]
    ordering = {alert.id for move in due for alert in list_ordering_alerts(move, alerts)}
    changed = [store.acknowledge(camera.name, alert_id, by=by, now=now) for alert_id in sorted(ordering)]
    if others := [move for move in due if not find_acknowledged(move, summary.exposure, changed)]:
        changed.append(store.add_acknowledged_orders(camera.name, summary.exposure, others, by=by, now=now))
    return changed
