"""An acknowledgement covers only what was acknowledged."""

from contextlib import closing
from datetime import UTC, datetime, timedelta

import pytest

from rapid.stores.alerts.models import AlertCondition, Order
from rapid.stores.alerts.store import AlertStore
from rapid.stores.results.store import open_results

NOW = datetime(2026, 11, 21, 3, tzinfo=UTC)
SECOND = timedelta(seconds=1)

AT_BREAK = Order(code="sweep_focus", text="Run a focus sweep at the next break.", can_wait=True)
AT_ONCE = Order(code="sweep_focus", text="Run a focus sweep.")
HIGHER = Order(code="deliberate_defocus.sweep_open", text="Extend it to higher positions.", direction="higher")
LOWER = Order(code="deliberate_defocus.sweep_open", text="Extend it to lower positions.", direction="lower")


def make_move(value, exposed_at):
    text = f"Move the hexapod by {value:+} µm."
    return Order(code="move_hexapod", text=text, value=value, error=3, unit="µm", exposed_at=exposed_at)


@pytest.mark.parametrize(
    ("acknowledged", "later", "is_offered"),
    [
        (AT_BREAK, AT_BREAK, False),
        (AT_ONCE, AT_BREAK, False),
        (AT_BREAK, AT_ONCE, True),
        (HIGHER, HIGHER, False),
        (HIGHER, LOWER, True),
        (make_move(60, NOW - 40 * SECOND), make_move(35, NOW - SECOND), False),
        (make_move(60, NOW - 40 * SECOND), make_move(35, NOW + SECOND), True),
    ],
)
def test_a_later_order_is_offered_unless_the_acknowledged_one_replaces_it(tmp_path, acknowledged, later, is_offered):
    def report(order):
        problem = AlertCondition(
            key="defocus", severity="warning", text=f"Defocus. {order.text}", action=order.text, orders=(order,)
        )
        store.reconcile("LSSTCam", [problem], now=NOW)

    with closing(open_results(str(tmp_path / "results.sqlite"))) as results:
        store = AlertStore(results.engine)
        report(acknowledged)
        store.acknowledge("LSSTCam", 1, by="observer", now=NOW)
        report(later)
        alert = store.get("LSSTCam", 1)

    assert alert.as_shown().problem.action == (later.text if is_offered else "")
    assert alert.covers(later, 2026112000012) is not is_offered
