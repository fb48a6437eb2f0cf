"""On a Redis Cluster, all keys of an instrument are in one slot, which clients follow from node to node."""

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import pytest

from rapid.job_queue.client import AsyncJobQueue, JobQueue
from tests.support.cluster import Cluster
from tests.support.job_queue.jobs import make_key, make_spec, worker
from tests.support.waiting import BEYOND_TIMEOUT_S, TIMEOUT_S, wait_until


@pytest.fixture(scope="module")
def cluster(tmp_path_factory) -> Iterator[Cluster]:
    with ExitStack() as stack:
        yield Cluster(tmp_path_factory.mktemp("cluster"), stack)


@pytest.mark.parametrize("node_index", [0, 1, 2])
def test_an_exposure_is_processed_through_any_node(cluster: Cluster, node_index: int):
    with JobQueue(cluster.url(node_index), "LSSTCam") as job_queue:
        job_queue.load_lua_functions()
        job_queue.post(make_spec(node_index + 1, range(189)))
        job = job_queue.claim(worker())
        n_done = 0
        while job is not None:
            job = job_queue.complete(job, {"n": 1.0}, claim_next=True)
            n_done += 1
        assert n_done == 189
        gather = job_queue.next_gather("g0", timeout_s=TIMEOUT_S)
        assert gather is not None
        assert len(gather.finished) == 189
        assert job_queue.complete_gather(gather) == 1
    owner = cluster.owner("rapid:{LSSTCam}:workers")
    for index, node in enumerate(cluster.nodes[:3]):
        assert bool(node.dbsize()) == (index == owner), "all keys are on the node of their slot"


async def test_an_exposure_is_processed_through_any_node_with_asyncio(cluster: Cluster):
    owner = cluster.owner("rapid:{LATISS}:workers")
    async with AsyncJobQueue(cluster.url((owner + 1) % 3), "LATISS") as job_queue:
        await job_queue.load_lua_functions()
        await job_queue.post(make_spec(1, range(3)))
        job = await job_queue.claim(worker("w9"))
        assert job is not None
        assert job.batch == make_key(1)


def test_instruments_have_slots_of_their_own(cluster: Cluster):
    slots = {
        cluster.nodes[0].execute_command("CLUSTER", "KEYSLOT", f"rapid:{{{name}}}:workers")
        for name in ("LSSTCam", "LATISS")
    }
    assert len(slots) == 2


def test_a_job_queue_that_migrates_to_another_node_is_waited_for_and_followed(cluster: Cluster):
    slot = cluster.nodes[0].execute_command("CLUSTER", "KEYSLOT", "rapid:{LATISS}:workers")
    old = cluster.nodes[cluster.owner("rapid:{LATISS}:workers")]
    new = cluster.nodes[(cluster.owner("rapid:{LATISS}:workers") + 1) % 3]
    old_id, new_id = (node.execute_command("CLUSTER", "MYID") for node in (old, new))
    with ThreadPoolExecutor() as pool, JobQueue(cluster.url(0), "LATISS") as job_queue:
        job_queue.post(make_spec(2, range(50)))
        new.execute_command("CLUSTER", "SETSLOT", slot, "IMPORTING", old_id)
        old.execute_command("CLUSTER", "SETSLOT", slot, "MIGRATING", new_id)
        refused = old.info("stats")["total_error_replies"]
        claimed = pool.submit(job_queue.claim, worker("w8"), timeout_s=BEYOND_TIMEOUT_S)
        wait_until(lambda: old.info("stats")["total_error_replies"] > refused)
        assert not claimed.done(), "half a job queue would have answered"
        keys = old.execute_command("CLUSTER", "GETKEYSINSLOT", slot, 1000)
        old.execute_command(
            "MIGRATE", "127.0.0.1", new.connection_pool.connection_kwargs["port"], "", 0, 5000, "KEYS", *keys
        )
        for node in (new, old, *cluster.nodes):
            if node is not cluster.nodes[3]:
                node.execute_command("CLUSTER", "SETSLOT", slot, "NODE", new_id)
        assert claimed.result(timeout=TIMEOUT_S).batch == make_key(2)


def test_a_replica_takes_over_from_a_node_that_dies(cluster: Cluster):
    owner = cluster.owner("rapid:{LSSTCam}:workers")
    url, timeout_ms = cluster.url(owner, (owner + 1) % 3), int(1000 * TIMEOUT_S)
    with ThreadPoolExecutor() as pool, JobQueue(url, "LSSTCam", lease_ms=timeout_ms) as job_queue:
        job_queue.post(make_spec(9, range(3), arrived=[0]))
        job = job_queue.claim(worker("w0"))
        cluster.nodes[owner].execute_command("WAIT", 1, timeout_ms)
        before = job_queue.server_id()
        waiting = pool.submit(job_queue.claim, worker("w1"), timeout_s=BEYOND_TIMEOUT_S)
        wait_until(lambda: cluster.nodes[owner].info("clients")["blocked_clients"])
        cluster.kill(owner)
        assert job_queue.arrive(make_key(9), {1: "/raws/9/1.fits"}) == 1
        assert waiting.result(timeout=TIMEOUT_S).detector == 1
        assert job_queue.complete(job, {"n": 1}) is None
        assert job_queue.state(make_key(9)).finished == {0}
        assert job_queue.server_id() != before
