"""Coroutines that run concurrently end together."""

import asyncio
import contextlib

import pytest

from rapid.base.runtime import tasks
from rapid.base.runtime.tasks import cancel, keep_cancellation, run_unless_set, run_until_first_ends
from rapid.errors import StoreError


async def wait_forever(ended):
    try:
        await asyncio.Event().wait()
    finally:
        ended.append(True)


async def test_an_error_keeps_its_class_and_comes_after_the_others_have_cleaned_up():
    async def fail():
        raise StoreError("away")

    ended = []
    with pytest.raises(StoreError):
        await run_until_first_ends(wait_forever(ended), fail(), wait_forever(ended))
    assert ended == [True, True]


async def test_a_stop_ends_waiting_work_but_loses_no_result():
    async def claim():
        return "job"

    stop, ended = asyncio.Event(), []
    stop.set()
    assert await run_unless_set(asyncio.Event(), stop, work=wait_forever(ended)) is None
    assert ended
    assert await run_unless_set(stop, work=claim()) == "job"


async def lose_cancellation(started):
    with contextlib.suppress(asyncio.CancelledError):
        started.set()
        await asyncio.Event().wait()


async def test_a_task_that_loses_cancellations_is_cancelled_again(monkeypatch):
    async def work():
        for _ in range(3):
            await lose_cancellation(started)
        await wait_forever(ended)

    monkeypatch.setattr(tasks, "CANCEL_RETRY_S", 0.01)
    started, ended = asyncio.Event(), []
    task = asyncio.create_task(work())
    await started.wait()
    await cancel(task)
    assert task.cancelled()
    assert ended


@pytest.mark.parametrize("error", [None, StoreError("away")])
async def test_a_lost_cancellation_is_raised_instead_of_a_result_or_error(error):
    async def work():
        with keep_cancellation():
            await lose_cancellation(started)
            if error:
                raise error

    started = asyncio.Event()
    task = asyncio.create_task(work())
    await started.wait()
    await cancel(task)
    assert task.cancelled()


async def test_the_cleanup_of_a_cancelled_task_is_not_interrupted():
    async def work():
        try:
            started.set()
            await asyncio.Event().wait()
        finally:
            with keep_cancellation():
                await started.wait()
            ended.append(True)

    started, ended = asyncio.Event(), []
    task = asyncio.create_task(work())
    await started.wait()
    await cancel(task)
    assert ended
