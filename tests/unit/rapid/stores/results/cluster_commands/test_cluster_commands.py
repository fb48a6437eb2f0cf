"""Orders are validated, and each ends only once."""

from datetime import UTC, datetime, timedelta

import pytest

from rapid.stores.results.cluster_commands.models import (
    CommandError,
    CommandKind,
    CommandSpec,
    CommandState,
    SupervisorRecord,
    check_command,
)
from rapid.stores.results.cluster_commands.store import COMMAND_TIMEOUT_S, SUPERVISOR_TIMEOUT_S, ClusterCommandStore
from rapid.stores.results.store import open_results

NOW = datetime(2026, 11, 21, 3, tzinfo=UTC)


@pytest.fixture
def store(tmp_path):
    results = open_results(str(tmp_path / "results.sqlite"))
    yield ClusterCommandStore(results.engine)
    results.close()


@pytest.mark.parametrize(
    ("fields", "field"),
    [
        ({"kind": "restart_workers", "target": "no pool"}, "target"),
        ({"kind": "restart_worker"}, "target"),
        ({"kind": "retry"}, "target"),
        ({"kind": "scale", "target": "here"}, "value"),
        ({"kind": "discard", "target": "a.1.b.001", "value": 3}, "value"),
    ],
)
def test_an_invalid_order_names_its_field(fields, field):
    with pytest.raises(CommandError) as refused:
        check_command(CommandSpec(**fields))
    assert refused.value.field == field


def test_an_order_ends_once(store):
    order = store.add("C", CommandSpec(kind="retry", target="a.1.b.001", reason="why"), author="ann", now=NOW)
    assert store.waiting("C", frozenset({CommandKind.RETRY})) == [order]
    assert store.end(order.id, CommandState.DONE, "queued again", now=NOW)
    assert not store.end(order.id, CommandState.FAILED, "too late", now=NOW)
    (stored,) = store.recent("C")
    assert (stored.state, stored.outcome, stored.author, stored.reason) == (
        CommandState.DONE,
        "queued again",
        "ann",
        "why",
    )


def test_an_unclaimed_order_expires(store):
    store.add("C", CommandSpec(kind="restart_workers"), author="ann", now=NOW)
    assert store.expire("C", now=NOW + timedelta(seconds=COMMAND_TIMEOUT_S - 1)) == 0
    assert store.expire("C", now=NOW + timedelta(seconds=COMMAND_TIMEOUT_S + 1)) == 1
    assert store.recent("C")[0].state is CommandState.EXPIRED


def test_a_supervisor_is_listed_while_it_sends_heartbeats(store):
    record = SupervisorRecord(name="vm:/data", host="vm", n_workers=2, max_workers=8, seen_at=NOW)
    store.put_supervisor("C", record)
    store.put_supervisor("C", record.model_copy(update={"n_workers": 3}))
    (stored,) = store.supervisors("C", now=NOW + timedelta(seconds=SUPERVISOR_TIMEOUT_S - 1))
    assert stored.n_workers == 3
    assert store.supervisors("C", now=NOW + timedelta(seconds=SUPERVISOR_TIMEOUT_S + 1)) == []
    store.drop_supervisor("C", "vm:/data")
    assert store.supervisors("C", now=NOW) == []
