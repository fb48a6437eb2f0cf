"""A scaling order changes the number of workers within bounds, and its outcome is recorded."""

from datetime import UTC, datetime

import pytest

from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import EventKind
from rapid.stores.results.cluster_commands.models import ClusterCommand, CommandSpec, CommandState
from rapid.stores.results.cluster_commands.store import ClusterCommandStore
from rapid.stores.results.store import open_results
from rapid.system.scaling import WorkerScaler
from rapid.system.settings import make_settings
from rapid.system.supervisor import Supervisor
from tests.support.waiting import TIMEOUT_S

CAMERA = "LSSTComCam"


@pytest.fixture
def running(tmp_path):
    (tmp_path / "raws").mkdir()
    settings = make_settings(camera=CAMERA, raws=str(tmp_path / "raws"), data=tmp_path / "data", drain_s=5)
    supervisor = Supervisor(settings, n_workers=1, pool_workers={}, with_display=False)
    scaler = WorkerScaler(supervisor, CAMERA, max_workers=2, heartbeat_s=1.0)
    supervisor.start()
    try:
        scaler.start()
        yield supervisor, scaler, settings
    finally:
        scaler.stop()
        supervisor.stop()


def test_workers_are_started_and_drained_by_order(running):
    supervisor, scaler, settings = running
    results = open_results(settings.results)
    store = ClusterCommandStore(results.engine)
    with JobQueue(supervisor.redis_url, CAMERA) as job_queue:

        def order(n: int) -> ClusterCommand:
            """Submit an order, and return it once it has finished."""
            last = job_queue.last_event_id()
            submitted = store.add(
                CAMERA, CommandSpec(kind="scale", target=scaler.name, value=n), author="ann", now=datetime.now(UTC)
            )
            job_queue.publish(EventKind.CLUSTER_CHANGED, data={"order": submitted.id, "state": "waiting"})
            while True:
                events = job_queue.events(last, timeout_s=TIMEOUT_S)
                assert events, "the order was not carried out"
                last = events[-1].event_id
                if any(
                    event.data.get("order") == submitted.id and event.data.get("state") != "waiting" for event in events
                ):
                    return next(recent for recent in store.recent(CAMERA) if recent.id == submitted.id)

        assert order(2).outcome == "1 before, 2 now"
        assert supervisor.wait_for_process("worker-1", timeout_s=TIMEOUT_S)
        assert store.supervisors(CAMERA, now=datetime.now(UTC))[0].n_workers == 2

        refused = order(3)
        assert (refused.state, refused.outcome) == (CommandState.FAILED, "this machine can run 1 to 2 workers")

        assert order(1).outcome == "2 before, 1 now"
        assert "worker-1" not in supervisor.processes()
        assert "worker-0" in supervisor.processes()
    results.close()
