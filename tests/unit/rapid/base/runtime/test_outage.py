"""Backoff between attempts, and the logging of outages."""

import asyncio
import itertools

import pytest
from structlog.testing import capture_logs

from rapid.base.runtime.backoff import backoff_delays
from rapid.base.runtime.outage import Outage
from rapid.errors import NotFoundError, StoreError
from tests.support.waiting import TIMEOUT_S


def test_delays_grow_to_their_limit_and_have_jitter():
    pauses = list(itertools.islice(backoff_delays(1.0, 8.0), 200))
    for pause_s, whole_s in zip(pauses, [1.0, 2.0, 4.0] + [8.0] * 197, strict=True):
        assert whole_s / 2 <= pause_s <= whole_s
    assert len(set(pauses[3:])) > 100


async def test_an_outage_logs_two_lines_however_long_it_lasts():
    outage = Outage("nothing can be read", first_s=0.001, longest_s=0.002)
    with capture_logs() as lines:
        for n in range(30):
            async with outage:
                if n < 25:
                    raise StoreError("OOM")
    assert [(line["event"], line["log_level"]) for line in lines] == [
        ("nothing can be read", "warning"),
        ("works again", "info"),
    ]
    assert lines[1]["n_attempts"] == 25


async def test_several_tasks_of_one_kind_log_an_outage_once():
    async def work(outage: Outage) -> None:
        for n in range(5):
            async with outage:
                if n < 4:
                    raise StoreError("OOM")

    with capture_logs() as lines:
        await asyncio.gather(
            *(work(Outage("requests cannot be read", first_s=0.001, longest_s=0.002)) for _ in range(6))
        )
    assert [line["log_level"] for line in lines] == ["warning", "info"]


async def test_a_stopping_role_does_not_wait_for_the_backoff():
    stop = asyncio.Event()
    outage = Outage("nothing can be read", stop=stop, first_s=1000.0, longest_s=1000.0)
    asyncio.get_running_loop().call_soon(stop.set)
    async with asyncio.timeout(TIMEOUT_S):
        await outage.back_off(StoreError("away"))


async def test_other_errors_are_raised():
    with pytest.raises(NotFoundError):
        async with Outage("nothing can be read"):
            raise NotFoundError("raw", "x")
