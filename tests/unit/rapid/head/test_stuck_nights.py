"""Nights are stuck if their queue stands still, and not if it is long."""

from datetime import UTC, datetime, timedelta

from rapid.head.alerts.stuck_nights import StuckNights
from rapid.stores.results.due import DueStage, NightKey, Stage

START = datetime(2026, 11, 21, tzinfo=UTC)


def test_only_a_standstill_counts():
    stages = [Stage(NightKey("LATISS", "prompt", 20261101 + n), is_hindsight=True) for n in range(4)]
    due = [DueStage(stage, n, n, is_awaited=False, error=None) for n, stage in enumerate(stages)]
    history = [[], [], due, due[1:], due[2:], due[2:], due[2:], due[3:]]

    nights = StuckNights()
    counts = [nights.measure(left, START + timedelta(minutes=10 * n)).value for n, left in enumerate(history)]
    assert counts == [0, 0, 0, 0, 0, 0, 2, 0]
