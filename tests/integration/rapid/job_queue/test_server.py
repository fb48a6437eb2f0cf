"""Server outages, restarts with and without data, round trips, keys and memory."""

import asyncio
import socket
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import AsyncExitStack
from pathlib import Path

import pytest
import redis

from rapid.errors import BadRecordError, LeaseLostError, StoreError
from rapid.job_queue import keys
from rapid.job_queue.client import AsyncJobQueue, JobQueue
from rapid.job_queue.library import LIBRARY_NAME
from rapid.job_queue.models import WorkerMode
from rapid.job_queue.valkey import SERVER_PORTS, EmbeddedValkey, free_port
from rapid.stores.results.models import DetectorState
from replay.playing.processes import wait_for_append_only_file
from tests.support.job_queue.invariants import PREFIX, check_job_queue
from tests.support.job_queue.jobs import make_key, make_spec, worker
from tests.support.valkey import calls_between, serve_valkey
from tests.support.waiting import BEYOND_TIMEOUT_S, TIMEOUT_S, wait_until


@pytest.fixture
def own_valkey(tmp_path: Path) -> EmbeddedValkey:
    with serve_valkey(tmp_path / "valkey") as server:
        yield server


def test_a_server_gets_an_unused_port(monkeypatch: pytest.MonkeyPatch) -> None:
    taken = free_port()
    with socket.socket() as other:
        other.bind(("127.0.0.1", taken))
        monkeypatch.setattr(
            "rapid.job_queue.valkey._port_counter", iter([taken - SERVER_PORTS[0], *range(len(SERVER_PORTS))])
        )
        ports = [free_port() for _ in range(20)]
    assert taken not in ports
    assert len(set(ports)) == 20
    assert all(port in SERVER_PORTS for port in ports)


def restart(server: EmbeddedValkey) -> None:
    """Kill a server after it has written its append-only file, and start it again with the same files and port."""
    wait_for_append_only_file(server.url, TIMEOUT_S)
    server.kill()
    server.start()


def test_a_killed_server_comes_back_with_jobs_leases_and_timers(own_valkey: EmbeddedValkey) -> None:
    with JobQueue(own_valkey.url, "LSSTCam") as job_queue:
        job_queue.set_mode(WorkerMode.PREEMPTING)
        job_queue.post(make_spec(1, range(4), gather_timeout_ms=60_000))
        job = job_queue.claim(worker())
        job_queue.complete(job_queue.claim(worker("w1")), {"n": 1})
        before = job_queue.state(make_key(1))
        restart(own_valkey)
        assert job_queue.state(make_key(1)) == before
        assert job_queue.status().mode is WorkerMode.PREEMPTING
        assert job_queue.heartbeat("w0", job).held
        job = job_queue.complete(job, {}, claim_next=True)
        while job is not None:
            job = job_queue.complete(job, {}, claim_next=True)
        assert len(job_queue.next_gather("g0", timeout_s=TIMEOUT_S).finished) == 4
        with redis.Redis.from_url(own_valkey.url) as client:
            check_job_queue(client)


def test_a_waiting_worker_outlives_an_outage_and_gets_the_next_job(own_valkey: EmbeddedValkey) -> None:
    with ThreadPoolExecutor() as pool, JobQueue(own_valkey.url, "LSSTCam") as waiting:
        claimed = pool.submit(waiting.claim, worker(), timeout_s=BEYOND_TIMEOUT_S)
        with JobQueue(own_valkey.url, "LSSTCam") as job_queue:
            job_queue.events("0", timeout_s=TIMEOUT_S)  # it has joined
            restart(own_valkey)
            job_queue.post(make_spec(1, [0]))
        assert claimed.result(timeout=TIMEOUT_S).batch == make_key(1)


def test_a_worker_whose_wait_the_server_interrupts_keeps_waiting(valkey: EmbeddedValkey, job_queue: JobQueue) -> None:
    with ThreadPoolExecutor() as pool, redis.Redis.from_url(valkey.url) as client:
        claimed = pool.submit(job_queue.claim, worker(), timeout_s=BEYOND_TIMEOUT_S)
        wait_until_blocked(valkey, 1)
        (waiting,) = [connection["id"] for connection in client.client_list() if connection["cmd"] == "blpop"]
        assert client.client_unblock(int(waiting), error=True)  # as a server does that becomes a replica
        wait_until_blocked(valkey, 1)
        job_queue.post(make_spec(1, [0]))
        assert claimed.result(timeout=TIMEOUT_S).batch == make_key(1)


def test_a_call_waits_for_an_unavailable_server_and_then_raises(own_valkey: EmbeddedValkey) -> None:
    with JobQueue(own_valkey.url, "LSSTCam", outage_s=0.5) as job_queue:
        job_queue.post(make_spec(1, [0]))
        own_valkey.kill()
        with pytest.raises(StoreError, match=r"^Redis: "):
            job_queue.post(make_spec(2, [0]))
    with JobQueue(own_valkey.url, "LSSTCam", outage_s=TIMEOUT_S) as job_queue, ThreadPoolExecutor() as pool:
        posted = pool.submit(job_queue.post, make_spec(3, [0]))
        own_valkey.start()
        assert posted.result(timeout=TIMEOUT_S).created


async def test_a_value_that_redis_cannot_store_is_not_reported_as_an_outage(
    valkey: EmbeddedValkey, job_queue: JobQueue
) -> None:
    job_queue.post(make_spec(1, [0, 1], arrived=[0]))
    with pytest.raises(BadRecordError):
        job_queue.arrive(make_key(1), {1: "/raws/M\udcfcller.fits"})
    async with AsyncJobQueue(valkey.url, "LSSTCam") as other:
        with pytest.raises(BadRecordError):
            await other.arrive(make_key(1), {1: "/raws/M\udcfcller.fits"})
    assert job_queue.arrive(make_key(1), {1: "/raws/Müller.fits"}) == 1
    raws = {job.raw_uri for job in (job_queue.claim(worker("w0")), job_queue.claim(worker("w1")))}
    assert raws == {"/raws/1/0.fits", "/raws/Müller.fits"}


def test_a_server_that_comes_back_empty_is_given_its_functions_again(own_valkey: EmbeddedValkey) -> None:
    with JobQueue(own_valkey.url, "LSSTCam") as job_queue:
        job_queue.post(make_spec(1, [0]))
        job = job_queue.claim(worker())
        with redis.Redis.from_url(own_valkey.url) as client:
            client.flushall()
            client.function_flush()
        with pytest.raises(LeaseLostError):
            job_queue.complete(job, {})
        assert job_queue.post(make_spec(1, [0])).created
        assert job_queue.claim(worker()).job_id == job.job_id


def test_another_version_of_the_functions_is_replaced_at_load(own_valkey: EmbeddedValkey) -> None:
    with JobQueue(own_valkey.url, "LSSTCam") as job_queue, redis.Redis.from_url(own_valkey.url) as client:
        old = f"#!lua name={LIBRARY_NAME}\nredis.register_function('{LIBRARY_NAME}_now', function() return 7 end)"
        client.function_load(old)
        assert job_queue.now_ms() == 7
        job_queue.load_lua_functions()
        assert job_queue.now_ms() > 1_700_000_000_000


def test_two_servers_never_share_a_directory(own_valkey: EmbeddedValkey) -> None:
    own_valkey.kill()
    own_valkey.start()
    with pytest.raises(StoreError, match=r"another `rapid up` .* --data"):
        EmbeddedValkey(own_valkey.data_dir).start()


def test_a_server_that_outlived_its_owner_is_stopped_first(own_valkey: EmbeddedValkey) -> None:
    owner = own_valkey.data_dir / "owner"
    # As if the owner had been killed: no process has this id.
    owner.write_text(f"{2**22 + 1} 0.0 {own_valkey.pid}")
    with JobQueue(own_valkey.url, "LSSTCam") as job_queue:
        job_queue.post(make_spec(1, [0]))
    with EmbeddedValkey(own_valkey.data_dir) as second, JobQueue(second.url, "LSSTCam") as job_queue:
        assert job_queue.state(make_key(1)) is not None


@pytest.mark.parametrize("n_detectors", [1, 205])
def test_a_fan_out_is_one_round_trip(
    make_job_queue: Callable[..., JobQueue], valkey: EmbeddedValkey, n_detectors: int
) -> None:
    job_queue = make_job_queue()
    for i in range(20):
        job_queue.claim(worker(f"w{i}"))
    assert calls_between(valkey, lambda: job_queue.post(make_spec(1, range(n_detectors)))) == [
        f"FCALL {LIBRARY_NAME}_post"
    ]


def test_a_job_is_one_round_trip(job_queue: JobQueue, valkey: EmbeddedValkey) -> None:
    job_queue.post(make_spec(1, range(205)))
    job = job_queue.claim(worker())

    def run() -> None:
        following = job
        while following is not None:
            following = job_queue.complete(following, {}, claim_next=True)

    assert calls_between(valkey, run) == [f"FCALL {LIBRARY_NAME}_complete"] * 205


def wait_until_blocked(server: EmbeddedValkey, n: int) -> None:
    """Poll until n clients are in a blocking command, because the server sends no event for that."""
    with redis.Redis.from_url(server.url) as client:
        wait_until(lambda: client.info("clients")["blocked_clients"] == n, f"{n} blocked clients")


async def test_a_waiting_client_sends_nothing(
    make_job_queue: Callable[..., JobQueue], valkey: EmbeddedValkey, monkeypatch: pytest.MonkeyPatch
) -> None:
    for module in ("redis_operation", "settings"):  # Otherwise a slow machine would see a wait being renewed.
        monkeypatch.setattr(f"rapid.job_queue.{module}.MAX_BLOCK_S", TIMEOUT_S)
    job_queue = make_job_queue()
    async with AsyncExitStack() as stack:
        waiters = [
            await stack.enter_async_context(AsyncJobQueue(valkey.url, "LSSTCam", lease_ms=600_000)) for _ in range(4)
        ]
        tasks = [asyncio.create_task(waiters[0].claim(worker("w0"), timeout_s=TIMEOUT_S))]
        assert await asyncio.to_thread(job_queue.events, "0", timeout_s=TIMEOUT_S), "it joins: the one event there is"
        tasks += [asyncio.create_task(waiters[1].next_gather("g0", timeout_s=TIMEOUT_S))]
        tasks += [asyncio.create_task(waiters[2].run_timers(timeout_s=TIMEOUT_S))]
        tasks += [asyncio.create_task(waiters[3].events("$", timeout_s=TIMEOUT_S))]
        await asyncio.to_thread(wait_until_blocked, valkey, 4)
        sent = await asyncio.to_thread(calls_between, valkey, lambda: threading.Event().wait(1.2))
        assert not any(task.done() for task in tasks)
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
    assert sent == [], "a waiting role polls"


def test_memory_is_bounded_and_nothing_outlives_its_batch(
    make_job_queue: Callable[..., JobQueue], valkey: EmbeddedValkey
) -> None:
    job_queue = make_job_queue()
    sizes = []
    with redis.Redis.from_url(valkey.url) as client:
        for seq_num in range(1, 241):
            job_queue.post(make_spec(seq_num, range(5), ttl_ms=1_000_000))
            job = job_queue.claim(worker())
            while job is not None:
                job = job_queue.complete(job, {"n": 1}, claim_next=True)
            job_queue.complete_gather(job_queue.next_gather("g0", timeout_s=0))
            job_queue.advance_clock(20_000)
            job_queue.tick()
            sizes.append(client.dbsize())
        assert max(sizes[120:]) <= max(sizes[:120])
        job_queue.advance_clock(1_000_001)
        while job_queue.tick() == 0:
            pass
        left = {name.decode().removeprefix(PREFIX) for name in client.scan_iter()}
    assert not [name for name in left if keys.find_key(name).expiry == keys.BATCH_EXPIRY]
    assert job_queue.recent() == []


def test_there_is_one_leader_and_its_posts_are_fenced(make_job_queue: Callable[..., JobQueue]) -> None:
    first, second = make_job_queue(), make_job_queue()
    token, lasts_s = first.acquire_leadership("h1", ttl_ms=5_000)
    assert token > 0
    assert lasts_s == 5
    assert second.acquire_leadership("h2", ttl_ms=5_000)[0] == 0
    first.advance_clock(4_000)
    assert first.acquire_leadership("h1", ttl_ms=5_000)[0] == token
    first.advance_clock(5_000)
    newer, _ = second.acquire_leadership("h2", ttl_ms=5_000)
    assert newer > token
    assert first.acquire_leadership("h1", ttl_ms=5_000)[0] == 0
    with pytest.raises(Exception, match="another head leads"):
        first.post(make_spec(1, [0]), fencing_token=token)
    assert second.post(make_spec(1, [0]), fencing_token=newer).created


def test_a_standby_takes_over_at_once_when_the_leader_resigns(make_job_queue: Callable[..., JobQueue]) -> None:
    first, second = make_job_queue(), make_job_queue()
    token, _ = first.acquire_leadership("h1", ttl_ms=600_000)
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(second.wait_for_leader_lease, BEYOND_TIMEOUT_S)
        first.resign("h1", token)
        waiting.result(timeout=TIMEOUT_S)
    assert second.acquire_leadership("h2", ttl_ms=60_000)[0] > token


async def test_the_asyncio_client_behaves_like_the_blocking_one(
    valkey: EmbeddedValkey, make_job_queue: Callable[..., JobQueue]
) -> None:
    make_job_queue()
    async with (
        AsyncJobQueue(valkey.url, "LSSTCam", lease_ms=300) as job_queue,
        AsyncJobQueue(valkey.url, "LSSTCam") as other,
    ):
        keeper = asyncio.create_task(job_queue.run_timers_forever())
        claim = asyncio.create_task(job_queue.claim(worker(), timeout_s=TIMEOUT_S))
        gather = asyncio.create_task(other.next_gather("g0", timeout_s=TIMEOUT_S))
        await job_queue.events("0", timeout_s=TIMEOUT_S)
        receipt = await other.post(make_spec(1, [0, 1]))
        assert receipt.queued == 2
        frozen = await claim
        # Its lease of 300 ms expires, and the timers give the job to a waiting worker.
        await other.advance_clock(301)
        job = await other.claim(worker("w1"), timeout_s=TIMEOUT_S)
        done = {job.detector}
        following = await other.complete(job, {"n": 1}, claim_next=True)
        following = following or await other.claim(worker("w1"), timeout_s=TIMEOUT_S)
        done.add(following.detector)
        await other.complete(following, {"n": 1})
        assert done == {0, 1}
        with pytest.raises(LeaseLostError):
            await job_queue.complete(frozen, {})
        due = await gather
        assert await other.complete_gather(due) == 1
        assert (await other.state(make_key(1))).detectors[0].state is DetectorState.FINISHED
        keeper.cancel()
        await asyncio.gather(keeper, return_exceptions=True)


async def test_a_cancelled_claim_loses_no_job(valkey: EmbeddedValkey, make_job_queue: Callable[..., JobQueue]) -> None:
    head = make_job_queue()
    async with AsyncJobQueue(valkey.url, "LSSTCam") as job_queue:
        for seq_num in range(1, 6):
            claim = asyncio.create_task(job_queue.claim(worker(), timeout_s=TIMEOUT_S))
            await asyncio.wait({claim}, timeout=0.05)
            post = asyncio.to_thread(head.post, make_spec(seq_num, [0]))
            claim.cancel()
            await asyncio.gather(claim, post, return_exceptions=True)
            job = await job_queue.claim(worker(), timeout_s=TIMEOUT_S)
            assert (job.batch, job.attempt) == (make_key(seq_num), 1)
            await job_queue.complete(job, {})


def test_a_full_server_finishes_existing_jobs_and_accepts_no_new_ones(own_valkey: EmbeddedValkey) -> None:
    with JobQueue(own_valkey.url, "LSSTCam", outage_s=0.2) as job_queue, redis.Redis.from_url(own_valkey.url) as client:
        job_queue.post(make_spec(1, range(3)))
        client.config_set("maxmemory", 1)
        with pytest.raises(StoreError, match="memory"):
            job_queue.post(make_spec(2, range(1)))

        job_queue.complete(job_queue.claim(worker()), {"n": 1})
        job_queue.fail(job_queue.claim(worker()), {"code": "no_stars", "retry": "never"})
        job_queue.release(job_queue.claim(worker()))
        assert job_queue.status().workers[0].worker_id == "w0"
        assert job_queue.state(make_key(1)).finished
        assert client.exists(f"{PREFIX}batch:{make_key(1).id}")
        job_queue.advance_clock(10 * 86_400_000)
        while client.exists(f"{PREFIX}batch:{make_key(1).id}"):
            job_queue.tick()

        client.config_set("maxmemory", 0)
        assert job_queue.post(make_spec(2, range(1))).created
