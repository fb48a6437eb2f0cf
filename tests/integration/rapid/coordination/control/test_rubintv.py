"""The commands of RubinTV's admin page are executed, and their readbacks are written."""

import asyncio
import contextlib
import random
import uuid
from collections.abc import AsyncIterator, Callable

import pytest
import redis
import redis.asyncio

from rapid.coordination.control.store import AsyncControlStore
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.store import load_camera
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.models import BatchKey, BatchSpec, WorkerCommand, WorkerInstruction, WorkerSpec
from rapid.job_queue.valkey import EmbeddedValkey
from rapid.rubin.rubintv.admin_commands import RubinTVCommands
from rapid.rubin.rubintv.admin_protocol import CONTROLS, KNOWN_KEYS, PREFIX, RESET_HEAD
from rapid.rubin.rubintv.owner import LISTENERS_KEY, find_owner, unregister_listener
from tests.support.users import add_users, remove_users, url_for_role
from tests.support.valkey import serve_valkey
from tests.support.waiting import TIMEOUT_S

BARRIER = "page-barrier"


class AdminPage:
    """Imitates the page's server, which sets keys and listens to the readbacks' keyspace events."""

    def __init__(self, url: str) -> None:
        self.client = redis.asyncio.Redis.from_url(url, decode_responses=True)
        self._listener = self.client.pubsub()

    async def __aenter__(self) -> "AdminPage":
        await self._listener.subscribe(BARRIER, *(f"__keyspace@0__:{key}_READBACK" for key in CONTROLS))
        await self.drain()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self._listener.aclose()
        await self.client.aclose()

    async def wait_for_readback(self, name: str, *, other_than: str | None = None) -> str:
        """Return a control's readback once it is set again."""
        key = f"{PREFIX}{name}_READBACK"
        async with asyncio.timeout(TIMEOUT_S):
            while True:
                message = await self._listener.get_message(ignore_subscribe_messages=True, timeout=TIMEOUT_S)
                if message and message["channel"].endswith(f":{key}") and message["data"] == "set":
                    value = await self.client.get(key)
                    if value != other_than:
                        return value

    async def send(self, name: str, value: str) -> str:
        """Choose a value, and return the readback."""
        await self.drain()
        await self.client.set(f"{PREFIX}{name}", value)
        return await self.wait_for_readback(name)

    async def drain(self) -> None:
        """Consume all events so far, by waiting for a marker that is sent after them."""
        mark = uuid.uuid4().hex
        async with asyncio.timeout(TIMEOUT_S):
            while not await self.client.publish(BARRIER, mark):
                pass  # it has not subscribed yet
            while True:
                message = await self._listener.get_message(ignore_subscribe_messages=True, timeout=TIMEOUT_S)
                if message and message["data"] == mark:
                    return

    async def readback(self, name: str) -> str | None:
        return await self.client.get(f"{PREFIX}{name}_READBACK")

    async def choose(self, name: str, value: str, readback: str) -> None:
        """Choose a value, and wait until it was executed and read back. Earlier readbacks are discarded first."""
        await self.client.delete(f"{PREFIX}{name}_READBACK")
        await self.client.set(f"{PREFIX}{name}", value)
        await self.until_taken(name)
        await self.until_readback(name, lambda shown: shown == readback)

    async def until_taken(self, name: str) -> None:
        """Wait until the head has deleted a command's key."""
        async with asyncio.timeout(TIMEOUT_S):
            while await self.client.exists(f"{PREFIX}{name}"):
                pass

    async def until_readback(self, name: str, wanted: Callable[[str | None], bool]) -> str | None:
        async with asyncio.timeout(TIMEOUT_S):
            while not wanted(value := await self.readback(name)):
                pass
        return value


@pytest.fixture
async def job_queue(valkey: EmbeddedValkey, client: redis.Redis) -> AsyncIterator[AsyncJobQueue]:
    client.config_set("notify-keyspace-events", "")
    async with AsyncJobQueue(valkey.url, "LSSTCam") as job_queue:
        await job_queue.load_lua_functions()
        yield job_queue


@pytest.fixture
def store(job_queue: AsyncJobQueue, camera: Camera) -> AsyncControlStore:
    return AsyncControlStore(job_queue.connection, camera, default_pipeline_registry())


@pytest.fixture
async def page(valkey: EmbeddedValkey, job_queue: AsyncJobQueue) -> AsyncIterator[AdminPage]:
    async with AdminPage(valkey.url) as page:
        yield page


@contextlib.asynccontextmanager
async def serving(service: RubinTVCommands, page: AdminPage) -> AsyncIterator[asyncio.Task[None]]:
    running = asyncio.create_task(service.run())
    # Send two commands, because the first may be found by the scan at startup, before that has finished. Use refused
    # values, because a change is read back twice, and the second readback could be mistaken for that of a later command.
    for word in ("NOBODY_1", "NOBODY_2"):
        await page.client.set(f"{PREFIX}WITNESS_DETECTOR", word)
        await page.until_readback("WITNESS_DETECTOR", lambda value, word=word: value is not None and word in value)
    yield running
    running.cancel()
    await asyncio.gather(running, return_exceptions=True)


@pytest.fixture
async def service(valkey, job_queue, store, page) -> AsyncIterator[asyncio.Task[None]]:
    async with serving(RubinTVCommands(job_queue, valkey.url, store), page) as running:
        yield running


@pytest.mark.parametrize(
    ("name", "value", "readback", "field", "result"),
    [
        ("CHIP_SELECTION", "5_ON_A_DIE", "5_ON_A_DIE", "pattern", None),
        ("CHIP_SELECTION", "ULTRA_MINIMAL", "ULTRA_MINIMAL", "pattern", None),
        ("CHIP_SELECTION", "ALL_UNVIGNETTED", "ALL_UNVIGNETTED", "pattern", None),
        ("VISIT_PROCESSING_MODE", "ALTERNATING_IN_TWOS", "ALTERNATING_IN_TWOS", "visit_mode", "alternating_by_twos"),
        ("AOS_PIPELINE", "DANISH", "AOS_DANISH", "wavefront_pipeline", "wavefront"),
        ("AOS_FAM_PIPELINE", "QUICKLOOK", "AOS_FAM_QUICKLOOK", "pipelines", {"cwfs": "quicklook"}),
        ("WITNESS_DETECTOR", "R22_S11", "R22_S11", "witness_detector", 94),
        ("WORKER_PROCESSING_MODE", "MURDEROUS", "MURDEROUS", "worker_mode", "preempting"),
    ],
)
async def test_a_choice_is_executed_and_read_back(service, page, store, client, name, value, readback, field, result):
    await page.choose(name, value, readback)
    state = (await store.read()).state.model_dump(mode="json")
    assert state[field] == (result if result is not None else state[field])
    assert state[field] not in {"all", "constant"} if isinstance(state[field], str) else True
    assert await page.send(name, value) == readback  # again: the page waits for the readback even if nothing changes
    (newest, *_) = await store.history()
    assert (newest.changed_by, newest.door) == ("RubinTV", "rubintv")


@pytest.mark.parametrize(
    ("name", "value", "says"),
    [
        ("CHIP_SELECTION", "NO_SUCH_PATTERN", "NO_SUCH_PATTERN"),
        ("CHIP_SELECTION", "all &", "column"),
        ("VISIT_PROCESSING_MODE", "SOMETIMES", "ALTERNATING_IN_TWOS"),
        ("AOS_PIPELINE", "TIE", "known:"),
        ("WITNESS_DETECTOR", "999", "0 to 204"),
        ("WITNESS_DETECTOR", "", "no detector"),
        ("WORKER_PROCESSING_MODE", "LAZY", "MURDEROUS"),
        ("CHIP_SELECTION", "x" * 5000, "longer than"),
    ],
)
async def test_a_bad_choice_is_rejected_readably_and_changes_nothing(service, page, store, client, name, value, says):
    before = await store.read()
    readback = await page.send(name, value)
    assert readback.startswith("REJECTED: ")
    assert says in readback
    assert (await store.read()) == before
    assert not client.exists(f"{PREFIX}{name}")


async def test_the_pair_pipeline_cannot_change_between_the_exposures_of_a_pair(service, page, store, job_queue):
    async def post(seq_num: int, reason: str) -> None:
        key = BatchKey(exposure_id=2026112000000 + seq_num, pipeline="donut")
        info = {"reason": reason}
        await job_queue.post(
            BatchSpec(key=key, camera="LSSTCam", image_type="cwfs", expected=frozenset({1}), info=info)
        )

    async def choose(value: str, readback: str) -> None:
        await page.choose("AOS_FAM_PIPELINE", value, readback)

    await choose("DONUT", "AOS_FAM_DONUT")
    await post(1, "INTRA")
    await choose("QUICKLOOK", "REJECTED_BETWEEN_PAIR!")
    await choose("DONUT", "AOS_FAM_DONUT")  # as it is: nothing would change
    assert (await store.read()).state.pipelines["cwfs"] == "donut"
    await post(2, "EXTRA")
    await choose("QUICKLOOK", "AOS_FAM_QUICKLOOK")


async def test_changes_from_other_sources_are_shown_on_the_page(service, page, store):
    await page.send("CHIP_SELECTION", "NONSENSE")
    await page.drain()
    await store.change({"pattern": "ccd_checkerboard & e2v", "visit_mode": "alternating"}, by="ann", door="cli")
    assert await page.wait_for_readback("CHIP_SELECTION") == "CCD_CHECKERBOARD & E2V"
    assert await page.until_readback("VISIT_PROCESSING_MODE", lambda value: value == "ALTERNATING")


async def test_commands_set_without_a_leader_are_executed_at_the_start(valkey, job_queue, store, page, client):
    client.set(f"{PREFIX}CHIP_SELECTION", "MINIMAL")
    client.set(f"{PREFIX}CHIP_SELECTION_READBACK", "REJECTED_BETWEEN_PAIR!")
    client.set(f"{PREFIX}RESET_HEAD_NODE", "1")
    client.set(f"{PREFIX}VISIT_PROCESSING_MODE_READBACK", "REJECTED: long ago")
    async with serving(RubinTVCommands(job_queue, valkey.url, store), page) as running:
        assert await page.readback("CHIP_SELECTION") == "MINIMAL"
        assert await page.readback("VISIT_PROCESSING_MODE") == "CONSTANT"
        assert (await store.read()).state.pattern == "minimal"
        assert not running.done()  # it has just started: no need to do it again
        assert not client.exists(f"{PREFIX}RESET_HEAD_NODE")


async def test_reset_head_node_ends_the_service(service, page, client):
    await page.client.set(f"{PREFIX}RESET_HEAD_NODE", "1")
    await asyncio.wait_for(asyncio.shield(service), TIMEOUT_S)
    assert not client.exists(f"{PREFIX}RESET_HEAD_NODE")


async def test_a_worker_group_is_ordered_to_restart(service, page, job_queue):
    await job_queue.claim(WorkerSpec(worker_id="w1", pools=("science", "wavefront")), timeout_s=0)
    await job_queue.claim(WorkerSpec(worker_id="w2", pools=("wavefront",)), timeout_s=0)
    await page.client.set(f"{PREFIX}RESET_SFM_SET_0", "1")
    assert await job_queue.wait_for_instruction("w1", timeout_s=TIMEOUT_S) == WorkerInstruction(
        order=WorkerCommand.RESTART
    )
    assert await page.until_readback("RESET_SFM_SET_0", bool) == "RESTARTING 1 workers"
    await page.client.set(f"{PREFIX}RESET_AOS_SET_3", "1")
    for name in ("w1", "w2"):
        assert await job_queue.wait_for_instruction(name, timeout_s=TIMEOUT_S) == WorkerInstruction(
            order=WorkerCommand.RESTART
        )


async def test_an_unknown_control_is_left_alone_and_answered(service, page, client):
    await page.client.set(f"{PREFIX}MAKE_TEA", "NOW")
    assert await page.until_readback("MAKE_TEA", bool) == "REJECTED: unknown control"
    assert client.get(f"{PREFIX}MAKE_TEA") == "NOW"


async def test_a_value_that_is_not_a_string_is_rejected(service, page, client):
    client.lpush(f"{PREFIX}CHIP_SELECTION", "ALL")
    await page.client.set(f"{PREFIX}WITNESS_DETECTOR", "93")  # keys are executed in order
    await page.until_readback("WITNESS_DETECTOR", lambda value: value == "93")
    assert (await page.readback("CHIP_SELECTION")) is not None


async def test_the_service_survives_the_loss_of_its_connections(service, page, client, store):
    client.execute_command("CLIENT", "KILL", "TYPE", "pubsub")
    client.set(f"{PREFIX}CHIP_SELECTION", "MINIMAL")
    await page.until_readback("CHIP_SELECTION", lambda value: value == "MINIMAL")
    assert (await store.read()).state.pattern == "minimal"


async def test_keyspace_events_are_enabled_without_losing_other_flags(valkey, job_queue, store, page, client):
    client.config_set("notify-keyspace-events", "Ex")
    async with serving(RubinTVCommands(job_queue, valkey.url, store), page):
        flags = client.config_get("notify-keyspace-events")["notify-keyspace-events"]
    assert set("Ex$K") <= set(flags)


async def test_if_events_are_off_and_cannot_be_enabled_the_log_explains_how(tmp_path, camera, capsys, monkeypatch):
    import rapid.rubin.rubintv.admin_commands as module

    monkeypatch.setattr(module, "PROBE_TIMEOUT_S", 0.2)
    with serve_valkey(tmp_path / "valkey") as server:
        with redis.Redis.from_url(server.url) as other:
            other.config_set("notify-keyspace-events", "")
        add_users(server.url, "LSSTCam")
        url = url_for_role("head", server.url)
        async with AsyncJobQueue(url, "LSSTCam") as job_queue:
            await job_queue.load_lua_functions()
            store = AsyncControlStore(job_queue.connection, camera, default_pipeline_registry())
            running = asyncio.create_task(RubinTVCommands(job_queue, url, store).run())
            output = ""
            async with asyncio.timeout(TIMEOUT_S):
                while "will not be received" not in output:
                    await job_queue.ping()
                    output += "".join(capsys.readouterr())
            running.cancel()
            await asyncio.gather(running, return_exceptions=True)
        remove_users(server.url)
    assert "notify-keyspace-events K$" in output


async def test_any_value_is_executed_or_rejected_and_its_key_is_deleted(service, page, client, store):
    draw = random.Random(7)
    keys = [key.removeprefix(PREFIX) for key in KNOWN_KEYS if key != RESET_HEAD]
    for _ in range(150):
        name = draw.choice(keys)
        value = bytes(draw.choice(b"ALL &|~()[]@,.-_0123456789R\x00\xff\n\xc3") for _ in range(draw.randrange(40)))
        client.delete(f"{PREFIX}{name}_READBACK")
        await page.client.set(f"{PREFIX}{name}", value)
        assert await page.until_readback(name, bool)
        await page.until_taken(name)
    await store.read()
    assert not service.done()


async def test_of_two_cameras_only_one_obeys_even_while_its_head_is_down(valkey, job_queue, store, page):
    async with AsyncJobQueue(valkey.url, "LATISS") as other_queue:
        other_store = AsyncControlStore(other_queue.connection, load_camera("LATISS"), default_pipeline_registry())
        other = RubinTVCommands(other_queue, valkey.url, other_store)
        async with serving(other, page):  # Alone, it obeys.
            before = (await other_store.read()).state
            async with serving(RubinTVCommands(job_queue, valkey.url, store), page):
                async with asyncio.timeout(TIMEOUT_S):  # The other camera may have answered both first commands.
                    while await job_queue.connection.run(find_owner()) != "LSSTCam":
                        pass
                for mode, readback in [("MURDEROUS", "MURDEROUS"), ("WAITING", "WAITING")] * 5:
                    await page.choose("WORKER_PROCESSING_MODE", mode, readback)
            assert ((await store.read()).version, (await other_store.read()).state) == (10, before)

            await page.client.hset(LISTENERS_KEY, "LSSTCam", 0)
            assert await job_queue.connection.run(find_owner()) == "LSSTCam"
            await job_queue.connection.run(unregister_listener("LSSTCam"))
            await page.choose("WORKER_PROCESSING_MODE", "MURDEROUS", "MURDEROUS")
