"""A call to the job queue can be cancelled at any moment."""

import asyncio

import pytest

from rapid.board.dispatch.board import AsyncJobQueue
from tests.support.waiting import TIMEOUT_S


@pytest.mark.parametrize("n_steps", range(12))
async def test_a_cancelled_call_ends_at_any_stage(board, valkey, n_steps):
    async with AsyncJobQueue(valkey.url, "LSSTCam") as other:
        await other.ping()  # connect first, so that a few steps reach every stage

        async def follow() -> None:
            while True:
                await other.now_ms()

        following = asyncio.create_task(follow())
        loop = asyncio.get_running_loop()
        for _ in range(n_steps):
            step: asyncio.Future[None] = loop.create_future()
            loop.call_soon(step.set_result, None)
            await step
        following.cancel()
        done, _ = await asyncio.wait({following}, timeout=TIMEOUT_S)
        assert done, "it goes on as if nothing had happened"
        assert following.cancelled()
