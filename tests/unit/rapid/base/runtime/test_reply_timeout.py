"""The timeout for a server's reply expires, but not because of a stall of the event loop."""

import asyncio
import threading

import pytest

from rapid.base.runtime.reply_timeout import N_STEPS, reply_timeout

TIMEOUT_S = 0.02


async def stall() -> None:
    """Block the event loop for longer than the timeout, and then let it run once."""
    threading.Event().wait(2 * TIMEOUT_S)
    loop = asyncio.get_running_loop()
    resumed = loop.create_future()
    loop.call_soon(resumed.set_result, None)
    await resumed


async def test_it_expires_without_a_reply():
    with pytest.raises(TimeoutError):
        async with reply_timeout(TIMEOUT_S):
            await asyncio.Event().wait()


async def test_a_stall_expires_a_plain_timeout_but_not_this_one():
    with pytest.raises(TimeoutError):
        async with asyncio.timeout(TIMEOUT_S):
            await stall()
    async with reply_timeout(TIMEOUT_S):
        await stall()


async def test_it_expires_although_the_loop_keeps_stalling():
    async def stall_many_times() -> None:
        for _ in range(2 * N_STEPS):
            await stall()

    with pytest.raises(TimeoutError):
        async with reply_timeout(TIMEOUT_S):
            await stall_many_times()


async def test_a_restart_gives_the_whole_time_again():
    n_parts = 0
    async with reply_timeout(TIMEOUT_S) as timer:
        while n_parts < 2 * N_STEPS:
            await stall()
            timer.restart(TIMEOUT_S)
            n_parts += 1
    assert asyncio.current_task().cancelling() == 0


async def test_a_cancellation_is_not_turned_into_a_timeout():
    async def wait() -> None:
        async with reply_timeout(TIMEOUT_S):
            asyncio.current_task().cancel()
            await asyncio.Event().wait()

    with pytest.raises(asyncio.CancelledError):
        await asyncio.create_task(wait())
