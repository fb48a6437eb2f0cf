"""The control state survives a loss of Redis, because it is backed up in the results store."""

import asyncio
from collections.abc import AsyncIterator, Callable

import pytest
import redis

from rapid.coordination.control.backup import ControlBackup
from rapid.coordination.control.models import ControlState
from rapid.coordination.control.store import AsyncControlStore
from rapid.definitions.camera.models import Camera
from rapid.definitions.pipeline.models import PipelineRegistry
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.models import WorkerMode
from rapid.job_queue.valkey import EmbeddedValkey
from rapid.stores.results.control_log import ControlLog
from rapid.stores.results.store import ResultsStore
from tests.support.waiting import TIMEOUT_S

STATE_KEY = "rapid:{LSSTCam}:control_state"


@pytest.fixture
async def job_queue(valkey: EmbeddedValkey, client: redis.Redis) -> AsyncIterator[AsyncJobQueue]:
    async with AsyncJobQueue(valkey.url, "LSSTCam") as job_queue:
        await job_queue.load_lua_functions()
        yield job_queue


@pytest.fixture
def store(job_queue: AsyncJobQueue, camera: Camera) -> AsyncControlStore:
    return AsyncControlStore(job_queue.connection, camera, default_pipeline_registry())


@pytest.fixture
def log(results: ResultsStore) -> ControlLog:
    return ControlLog(results.engine)


@pytest.fixture
def backup(store: AsyncControlStore, log: ControlLog) -> ControlBackup:
    return ControlBackup(store, log)


async def until(condition: Callable[[], bool], changed: Callable[[], object]) -> None:
    """Wait until a condition holds, checking again after each change."""
    async with asyncio.timeout(TIMEOUT_S):
        while not condition():
            await changed()


async def test_every_change_is_in_the_results_store_with_the_state_it_led_to(store, backup, log):
    await backup.restore()
    running = asyncio.create_task(backup.run())
    await store.change({"pattern": "minimal"}, by="ann", door="cli", reason="clouds")
    await store.change({"patterns": {"mine": "R22"}}, by="bob", door="http")
    await store.change({"visit_mode": "alternating"}, by="ann", door="cli")
    await until(lambda: len(log.changes("LSSTCam")) == 3, lambda: asyncio.to_thread(log.ping))
    running.cancel()
    newest, middle, first = log.changes("LSSTCam")
    assert (first.version, first.changed_by, first.door, first.reason) == (1, "ann", "cli", "clouds")
    assert first.change == {"before": {"pattern": "all"}, "after": {"pattern": "minimal"}}
    assert ControlState.model_validate(middle.state) == ControlState(pattern="minimal", patterns={"mine": "R22"})
    assert ControlState.model_validate(newest.state) == (await store.read()).state


async def test_after_a_flush_state_log_and_worker_mode_are_back(store, backup, job_queue, client):
    before = await store.change({"pattern": "minimal", "worker_mode": "waiting"}, by="ann", door="cli", reason="wind")
    await backup.restore()
    client.flushdb()
    assert (await store.read()).version == 0
    assert (await backup.restore()) == (await store.read())
    after = await store.read()
    assert (after.version, after.state, after.changed_by, after.reason) == (1, before.state, "ann", "wind")
    assert [entry.changed_by for entry in await store.history()] == ["ann"]
    assert (await job_queue.status()).mode is WorkerMode.WAITING


async def test_what_was_changed_between_flush_and_restoration_counts_too(store, backup, log, client):
    await store.change({"pattern": "minimal"}, by="ann", door="cli")
    await store.change({"visit_mode": "alternating"}, by="ann", door="cli")
    await backup.restore()
    client.flushdb()
    await store.change({"worker_mode": "waiting"}, by="bob", door="http")
    document = await backup.restore()
    assert document.version == 3
    assert document.state == ControlState(pattern="minimal", visit_mode="alternating", worker_mode="waiting")
    assert [record.changed_by for record in log.changes("LSSTCam")] == ["bob", "ann", "ann"]
    assert [entry.version for entry in await store.history()] == [3, 2, 1]


async def test_changes_made_without_a_leader_are_backed_up_by_the_next_one(store, log):
    for n in range(3):
        await store.change({"witness_detector": n}, by="ann", door="cli")
    await ControlBackup(store, log).restore()
    assert [record.version for record in log.changes("LSSTCam")] == [3, 2, 1]
    assert (await store.read()).version == 3


async def test_garbage_in_redis_is_replaced_by_the_stored_state(store, backup, client):
    await store.change({"pattern": "minimal"}, by="ann", door="cli")
    await backup.restore()
    client.hset(STATE_KEY, mapping={"version": "many", "state": "{"})
    assert (await backup.restore()).state.pattern == "minimal"
    running = asyncio.create_task(backup.run())
    client.hset(STATE_KEY, "state", "nonsense")  # while the head is the leader
    await store_change_elsewhere(client)

    def is_restored() -> bool:
        return client.hget(STATE_KEY, "state") != "nonsense"

    await until(is_restored, lambda: asyncio.to_thread(client.ping))
    running.cancel()
    assert (await store.read()).state.pattern == "minimal"


async def store_change_elsewhere(client: redis.Redis) -> None:
    client.xadd(
        "rapid:{LSSTCam}:events",
        {"kind": "control_changed", "at_ms": 1, "batch": "", "detector": "", "data": '{"version": 9}'},
    )


async def test_a_removed_pipeline_is_reset_with_a_reason(job_queue, camera, log, store):
    await store.change({"pattern": "minimal", "pipelines": {"science": "quicklook"}}, by="ann", door="cli")
    registry = default_pipeline_registry()
    left = PipelineRegistry(pipelines=tuple(p for p in registry.pipelines if p.name != "quicklook"), rules=())
    document = await ControlBackup(AsyncControlStore(job_queue.connection, camera, left), log).restore()
    assert document.state == ControlState(pattern="minimal")
    assert "pipelines.science" in document.reason
    assert document.changed_by == "head"


async def test_two_cameras_share_a_results_store(valkey, client, log, camera, store, backup):
    from rapid.definitions.camera.store import load_camera

    async with AsyncJobQueue(valkey.url, "LATISS") as job_queue:
        other = AsyncControlStore(job_queue.connection, load_camera("LATISS"), default_pipeline_registry())
        await other.change({"visit_mode": "alternating"}, by="bob", door="cli")
        await store.change({"pattern": "minimal"}, by="ann", door="cli")
        for service in (backup, ControlBackup(other, log)):
            await service.restore()
    assert [record.changed_by for record in log.changes("LATISS")] == ["bob"]
    assert [record.changed_by for record in log.changes("LSSTCam")] == ["ann"]
