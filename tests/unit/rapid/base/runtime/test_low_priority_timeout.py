"""The timeout of a process of low priority does not count the time that it waits for a core."""

import asyncio
from itertools import count

import pytest

from rapid.base.runtime import low_priority_timeout
from rapid.base.runtime.low_priority_timeout import read_queued_s, wait_allowing_for_load


def make_reader(n_silent_calls):
    """Return a function that does not reply to its first calls."""
    calls = count()

    async def read():
        if next(calls) < n_silent_calls:
            await asyncio.Event().wait()
        return b"reply"

    return read


@pytest.mark.parametrize(("queued_s", "is_answered"), [(0.0, False), (3600.0, True)], ids=["hung", "starved"])
async def test_only_a_process_that_has_waited_for_a_core_gets_more_time(monkeypatch, queued_s, is_answered):
    readings = iter((5.0, 5.0 + queued_s))
    monkeypatch.setattr(low_priority_timeout, "read_queued_s", lambda _: next(readings))
    monkeypatch.setattr(low_priority_timeout, "MAX_EXTENSION", 1e6)
    waiting = wait_allowing_for_load(make_reader(1), pid=1, timeout_s=0.01)
    (outcome,) = await asyncio.gather(waiting, return_exceptions=True)
    assert outcome == b"reply" if is_answered else isinstance(outcome, TimeoutError)


async def test_the_extension_is_bounded(monkeypatch):
    readings = count(step=3600.0)
    monkeypatch.setattr(low_priority_timeout, "read_queued_s", lambda _: next(readings))
    with pytest.raises(TimeoutError):
        await wait_allowing_for_load(make_reader(2), pid=1, timeout_s=0.01)


def test_the_waiting_time_is_the_second_field_of_the_scheduler_statistics(tmp_path, monkeypatch):
    monkeypatch.setattr(low_priority_timeout, "PROC", tmp_path)
    (tmp_path / "7").mkdir()
    # Linux's sched-stats.rst: time on a core [ns], time in the run queue [ns], number of time slices.
    (tmp_path / "7" / "schedstat").write_text("9000000000 2500000000 41\n")
    assert (read_queued_s(7), read_queued_s(8)) == (2.5, 0.0)
