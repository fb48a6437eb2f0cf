"""A worker receives its orders at any time over one connection, and never applies one to the wrong job."""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Callable

import pytest
import redis
from prometheus_client import CollectorRegistry

from rapid.job_queue.client import AsyncJobQueue, JobQueue
from rapid.job_queue.models import Job, Priority, WorkerMode
from rapid.job_queue.restart import request_restart
from rapid.job_queue.valkey import EmbeddedValkey
from rapid.stores.results.store import open_results
from rapid.worker.instructions import InstructionListener
from rapid.worker.messages import ChildSettings
from rapid.worker.metrics import WorkerMetrics
from rapid.worker.role import Worker
from tests.support.job_queue.jobs import make_key, make_spec, worker
from tests.support.waiting import TIMEOUT_S


@pytest.fixture
async def own_job_queue(valkey: EmbeddedValkey) -> AsyncIterator[AsyncJobQueue]:
    async with AsyncJobQueue(valkey.url, "LSSTCam") as own:
        yield own


@pytest.fixture
async def watch(own_job_queue: AsyncJobQueue) -> AsyncIterator[InstructionListener]:
    """Listen for orders to worker w0."""
    watch = InstructionListener(own_job_queue, "w0")
    listening = asyncio.create_task(watch.run())
    yield watch
    listening.cancel()
    with contextlib.suppress(asyncio.CancelledError):
        await listening


def claim_backlog(job_queue: JobQueue) -> Job:
    """Have worker w0 run a backlog job, in mode preempting."""
    job_queue.set_mode(WorkerMode.PREEMPTING)
    job_queue.post(make_spec(5, []))
    job_queue.post(make_spec(1, [0, 1]))
    job = job_queue.claim(worker())
    assert job.priority is Priority.BACKLOG
    return job


async def wait_for_instruction(watch: InstructionListener, job: Job) -> None:
    async with asyncio.timeout(TIMEOUT_S):
        await watch.wait_for_preemption(job)


async def test_a_worker_with_a_backlog_job_is_ordered_to_give_it_up(
    job_queue: JobQueue, watch: InstructionListener
) -> None:
    job = claim_backlog(job_queue)
    waiting = asyncio.create_task(wait_for_instruction(watch, job))
    job_queue.post(make_spec(6, [0]))
    await waiting


async def test_an_order_received_before_its_job_is_watched_is_kept(
    job_queue: JobQueue, watch: InstructionListener
) -> None:
    job = claim_backlog(job_queue)
    job_queue.post(make_spec(6, [0]))
    job_queue.execute(request_restart, worker_id="w0")
    async with asyncio.timeout(TIMEOUT_S):
        await watch.restart.wait()
    await wait_for_instruction(watch, job)


async def test_an_order_is_for_one_attempt_and_no_later_one(job_queue: JobQueue, watch: InstructionListener) -> None:
    job = claim_backlog(job_queue)
    job_queue.post(make_spec(6, [0]))
    await wait_for_instruction(watch, job)
    current = job_queue.preempted(job)
    other = job_queue.complete(current, {}, claim_next=True)
    again = job_queue.complete(other, {}, claim_next=True)
    assert job.job_id in {other.job_id, again.job_id}
    waiting = [asyncio.create_task(wait_for_instruction(watch, claimed)) for claimed in (other, again)]
    done, _ = await asyncio.wait(waiting, timeout=0.2)
    assert not done, "the order of its first attempt does not end its second"
    job_queue.post(make_spec(7, [0]))
    await waiting[1]
    waiting[0].cancel()


async def test_a_lost_connection_is_reopened(
    job_queue: JobQueue, watch: InstructionListener, valkey: EmbeddedValkey
) -> None:
    job = claim_backlog(job_queue)
    with redis.Redis.from_url(valkey.url) as client:
        client.client_kill_filter(_type="normal", skipme=True)
    job_queue.post(make_spec(6, [0]))
    await wait_for_instruction(watch, job)


async def test_job_after_job_is_watched_over_the_same_connection(
    job_queue: JobQueue, own_job_queue: AsyncJobQueue, watch: InstructionListener, valkey: EmbeddedValkey
) -> None:
    job_queue.set_mode(WorkerMode.PREEMPTING)
    job_queue.post(make_spec(5, []))
    job_queue.post(make_spec(1, range(20)))
    job = job_queue.claim(worker())
    waiting = asyncio.create_task(wait_for_instruction(watch, job))
    await own_job_queue.ping()  # beside the wait: the second connection
    with redis.Redis.from_url(valkey.url) as client:
        before = client.info("stats")["total_connections_received"]
        while job is not None:
            job = job_queue.complete(job, {}, claim_next=True)
            waiting.cancel()
            await asyncio.gather(waiting, return_exceptions=True)
            if job is not None:
                waiting = asyncio.create_task(wait_for_instruction(watch, job))
                await own_job_queue.ping()
        assert client.info("stats")["total_connections_received"] == before


async def test_a_lost_order_is_delivered_by_the_next_heartbeat(
    make_job_queue: Callable[..., JobQueue], own_job_queue: AsyncJobQueue, valkey: EmbeddedValkey, tmp_path: object
) -> None:
    job_queue = make_job_queue(lease_ms=900)
    job = claim_backlog(job_queue)
    job_queue.post(make_spec(6, [0]))
    assert job_queue.wait_for_instruction("w0", timeout_s=TIMEOUT_S).job_id == job.job_id  # and its reply never arrives
    results = open_results(f"{tmp_path}/results.sqlite")
    settings = ChildSettings(results_url="", products_url=str(tmp_path), calibs_path=str(tmp_path))
    role = Worker(worker(), own_job_queue, results, settings, metrics=WorkerMetrics(CollectorRegistry()))
    beating = asyncio.create_task(role._renew_leases(job, ()))
    await wait_for_instruction(role._instructions, job)
    beating.cancel()
    with contextlib.suppress(asyncio.CancelledError):
        await beating
    results.close()
    assert job_queue.preempted(job).batch == make_key(6)
