"""An acknowledgement covers the action that the person has read, and no later one."""

from contextlib import closing
from datetime import UTC, datetime

import pytest

from rapid.stores.alerts.models import AlertCondition
from rapid.stores.alerts.store import AlertStore
from rapid.stores.results.store import open_results

NOW = datetime(2026, 11, 21, 3, tzinfo=UTC)
FIRST_ACTION = "Move the hexapod by +60 µm."


def report_defocus(store, action, **fields):
    """Report the problem, and return the action that a reader gets."""
    fields = {"severity": "warning", **fields}
    problem = AlertCondition(key="defocus", text=f"Defocus. {action}", action=action, **fields)
    store.reconcile("LSSTCam", [problem], now=NOW)
    return store.get("LSSTCam", 1).as_shown().problem.action


@pytest.fixture
def store(tmp_path):
    with closing(open_results(str(tmp_path / "results.sqlite"))) as results:
        store = AlertStore(results.engine)
        report_defocus(store, FIRST_ACTION)
        store.acknowledge("LSSTCam", 1, by="observer", now=NOW)
        yield store


def test_the_acknowledged_action_stays_history(store):
    assert report_defocus(store, FIRST_ACTION) == ""


def test_another_action_is_shown_without_ending_the_acknowledgement(store):
    assert report_defocus(store, "Take a focus sweep.") == "Take a focus sweep."
    assert store.get("LSSTCam", 1).acknowledged_by == "observer"


def test_the_action_is_due_again_when_the_problem_gets_worse(store):
    assert report_defocus(store, FIRST_ACTION, severity="serious") == FIRST_ACTION

    store.acknowledge("LSSTCam", 1, by="observer", now=NOW)
    assert report_defocus(store, FIRST_ACTION, severity="serious") == ""


def test_the_action_is_due_again_after_a_relapse(store):
    store.reconcile("LSSTCam", [], now=NOW)
    assert report_defocus(store, FIRST_ACTION, is_relapse=True) == FIRST_ACTION
