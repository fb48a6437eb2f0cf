"""A call to the job queue can be cancelled at any moment."""

import asyncio
import gc
from contextlib import ExitStack

import pytest

from rapid.job_queue.client import AsyncJobQueue
from tests.support.failover import Guarded
from tests.support.waiting import TIMEOUT_S


async def run_loop(n_steps: int) -> None:
    loop = asyncio.get_running_loop()
    for _ in range(n_steps):
        step: asyncio.Future[None] = loop.create_future()
        loop.call_soon(step.set_result, None)
        await step


@pytest.mark.parametrize("n_steps", range(12))
async def test_a_cancelled_call_ends_at_any_stage(job_queue, valkey, n_steps):
    async with AsyncJobQueue(valkey.url, "LSSTCam") as other:
        await other.ping()  # connect first, so that a few steps reach every stage

        async def follow() -> None:
            while True:
                await other.now_ms()

        following = asyncio.create_task(follow())
        await run_loop(n_steps)
        following.cancel()
        done, _ = await asyncio.wait({following}, timeout=TIMEOUT_S)
        assert done, "it goes on as if nothing had happened"
        assert following.cancelled()


async def test_a_call_can_be_cancelled_while_it_asks_the_sentinels(tmp_path):
    with ExitStack() as stack:
        url = Guarded(tmp_path, stack).url
        for n_steps in range(80):
            job_queue = AsyncJobQueue(url, "LSSTCam")
            call = asyncio.create_task(job_queue.ping())
            await run_loop(n_steps)
            was_running = call.cancel()
            await asyncio.wait({call})
            await job_queue.close()
            assert call.cancelled() == was_running, f"the cancellation after {n_steps} steps was lost"
    gc.collect()  # A connection that was left open causes a warning, which fails the test.
