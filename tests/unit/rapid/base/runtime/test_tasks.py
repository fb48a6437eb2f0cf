"""Coroutines that run concurrently end together."""

import asyncio

import pytest

from rapid.base.runtime.tasks import run_unless_set, run_until_first_ends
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
