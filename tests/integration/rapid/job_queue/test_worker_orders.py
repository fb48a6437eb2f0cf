"""A worker receives its orders at any time over one connection, and never applies one to the wrong job."""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Callable

import pytest
import redis
from prometheus_client import CollectorRegistry

from rapid.job_queue.client import AsyncJobQueue, JobQueue
from rapid.job_queue.models import Job, Priority, WorkerMode
from rapid.job_queue.restart import order_restart
from rapid.job_queue.valkey import EmbeddedValkey
from rapid.stores.results.store import open_results
from rapid.worker.messages import ChildSettings
from rapid.worker.metrics import WorkerMetrics
from rapid.worker.orders import OrderListener
from rapid.worker.role import Worker
from tests.integration.rapid.job_queue.conftest import make_key, make_spec, worker
from tests.support.waiting import TIMEOUT_S


@pytest.fixture
async def own_board(valkey: EmbeddedValkey) -> AsyncIterator[AsyncJobQueue]:
    async with AsyncJobQueue(valkey.url, "LSSTCam") as own:
        yield own


@pytest.fixture
async def watch(own_board: AsyncJobQueue) -> AsyncIterator[OrderListener]:
    """Listen for orders to worker w0."""
    watch = OrderListener(own_board, "w0")
    listening = asyncio.create_task(watch.run())
    yield watch
    listening.cancel()
    with contextlib.suppress(asyncio.CancelledError):
        await listening


def claim_backlog(board: JobQueue) -> Job:
    """Have worker w0 run a backlog job, in mode preempting."""
    board.set_mode(WorkerMode.PREEMPTING)
    board.post(make_spec(5, []))
    board.post(make_spec(1, [0, 1]))
    job = board.claim(worker())
    assert job.priority is Priority.BACKLOG
    return job


async def wait_for_order(watch: OrderListener, job: Job) -> None:
    async with asyncio.timeout(TIMEOUT_S):
        await watch.wait_for_preemption(job)


async def test_a_worker_with_a_backlog_job_is_ordered_to_give_it_up(board: JobQueue, watch: OrderListener) -> None:
    job = claim_backlog(board)
    waiting = asyncio.create_task(wait_for_order(watch, job))
    board.post(make_spec(6, [0]))
    await waiting


async def test_an_order_received_before_its_job_is_watched_is_kept(board: JobQueue, watch: OrderListener) -> None:
    job = claim_backlog(board)
    board.post(make_spec(6, [0]))
    board.execute(order_restart, worker_id="w0")
    async with asyncio.timeout(TIMEOUT_S):
        await watch.restart.wait()
    await wait_for_order(watch, job)


async def test_an_order_is_for_one_attempt_and_no_later_one(board: JobQueue, watch: OrderListener) -> None:
    job = claim_backlog(board)
    board.post(make_spec(6, [0]))
    await wait_for_order(watch, job)
    current = board.preempted(job)
    other = board.complete(current, {}, claim_next=True)
    again = board.complete(other, {}, claim_next=True)
    assert job.job_id in {other.job_id, again.job_id}
    waiting = [asyncio.create_task(wait_for_order(watch, claimed)) for claimed in (other, again)]
    done, _ = await asyncio.wait(waiting, timeout=0.2)
    assert not done, "the order of its first attempt does not end its second"
    board.post(make_spec(7, [0]))
    await waiting[1]
    waiting[0].cancel()


async def test_a_lost_connection_is_reopened(board: JobQueue, watch: OrderListener, valkey: EmbeddedValkey) -> None:
    job = claim_backlog(board)
    with redis.Redis.from_url(valkey.url) as client:
        client.client_kill_filter(_type="normal", skipme=True)
    board.post(make_spec(6, [0]))
    await wait_for_order(watch, job)


async def test_job_after_job_is_watched_over_the_same_connection(
    board: JobQueue, own_board: AsyncJobQueue, watch: OrderListener, valkey: EmbeddedValkey
) -> None:
    board.set_mode(WorkerMode.PREEMPTING)
    board.post(make_spec(5, []))
    board.post(make_spec(1, range(20)))
    job = board.claim(worker())
    waiting = asyncio.create_task(wait_for_order(watch, job))
    await own_board.ping()  # beside the wait: the second connection
    with redis.Redis.from_url(valkey.url) as client:
        before = client.info("stats")["total_connections_received"]
        while job is not None:
            job = board.complete(job, {}, claim_next=True)
            waiting.cancel()
            await asyncio.gather(waiting, return_exceptions=True)
            if job is not None:
                waiting = asyncio.create_task(wait_for_order(watch, job))
                await own_board.ping()
        assert client.info("stats")["total_connections_received"] == before


async def test_a_lost_order_is_delivered_by_the_next_heartbeat(
    make_board: Callable[..., JobQueue], own_board: AsyncJobQueue, valkey: EmbeddedValkey, tmp_path: object
) -> None:
    board = make_board(lease_ms=900)
    job = claim_backlog(board)
    board.post(make_spec(6, [0]))
    assert board.wait_for_order("w0", timeout_s=TIMEOUT_S).job_id == job.job_id  # and its reply never arrives
    results = open_results(f"{tmp_path}/results.sqlite")
    settings = ChildSettings(results_url="", products_url=str(tmp_path), calibs_path=str(tmp_path))
    role = Worker(worker(), own_board, results, settings, metrics=WorkerMetrics(CollectorRegistry()))
    beating = asyncio.create_task(role._renew_leases(job, ()))
    await wait_for_order(role._orders, job)
    beating.cancel()
    with contextlib.suppress(asyncio.CancelledError):
        await beating
    results.close()
    assert board.preempted(job).batch == make_key(6)
