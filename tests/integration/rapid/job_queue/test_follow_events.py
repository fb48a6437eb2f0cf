"""The leader's tasks follow the event stream through outages, and learn when they may have missed events."""

import asyncio
from pathlib import Path

import pytest

from rapid.job_queue import event_feed
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.models import Event, EventKind
from tests.support.valkey import serve_valkey
from tests.support.waiting import TIMEOUT_S


def is_control(event: Event) -> bool:
    return event.kind is EventKind.CONTROL_CHANGED


def numbers(events: list[Event]) -> list[object]:
    return [event.data["n"] for event in events]


async def test_events_are_followed_through_an_outage_and_the_gap_is_reported(tmp_path: Path) -> None:
    gaps = asyncio.Event()
    with serve_valkey(tmp_path / "valkey") as server:
        async with AsyncJobQueue(server.url, "LSSTCam", outage_s=0.2) as job_queue, asyncio.timeout(TIMEOUT_S):
            await job_queue.load_lua_functions()
            await job_queue.publish(EventKind.CONTROL_CHANGED, data={"n": "before"})
            async with job_queue.feed.follow(is_control, on_gap=gaps.set) as follower:
                await job_queue.publish(EventKind.CONTROL_CHANGED, data={"n": "first"})
                assert numbers(await follower.read()) == ["first"], "what was there before is not told again"
                server.kill()
                await gaps.wait()
                server.start()
                async with AsyncJobQueue(server.url, "LSSTCam") as another:
                    await another.publish(EventKind.CONTROL_CHANGED, data={"n": "second"})
                while "second" not in numbers(await follower.read()):
                    pass  # the server's append-only file may have kept fewer than were published


async def test_a_wait_without_events_times_out(tmp_path: Path) -> None:
    with serve_valkey(tmp_path / "valkey") as server:
        async with AsyncJobQueue(server.url, "LSSTCam") as job_queue, job_queue.feed.follow(is_control) as follower:
            assert await follower.read(0.01) == []


async def test_followers_share_one_reader_and_a_busy_one_delays_nobody(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setattr(event_feed, "MAX_UNREAD", 3)
    gaps = asyncio.Event()
    with serve_valkey(tmp_path / "valkey") as server:
        async with AsyncJobQueue(server.url, "LSSTCam") as job_queue, asyncio.timeout(TIMEOUT_S):
            await job_queue.load_lua_functions()
            before = asyncio.all_tasks()
            async with (
                job_queue.feed.follow(is_control, on_gap=gaps.set) as busy,
                job_queue.feed.follow(lambda event: event.kind is EventKind.LOG_CHANGED) as other,
            ):
                (reader,) = (task for task in asyncio.all_tasks() - before if "EventFeed" in repr(task.get_coro()))
                for n in range(5):
                    await job_queue.publish(EventKind.CONTROL_CHANGED, data={"n": n})
                await job_queue.publish(EventKind.LOG_CHANGED, data={"n": "log"})
                assert numbers(await other.read()) == ["log"]
                assert numbers(await busy.read()) == [2, 3, 4]
                assert gaps.is_set()
            assert reader.done()


async def test_an_error_of_the_reader_reaches_its_followers_and_the_next_one_reads_again(tmp_path: Path) -> None:
    with serve_valkey(tmp_path / "valkey") as server:
        async with AsyncJobQueue(server.url, "LSSTCam") as job_queue, asyncio.timeout(TIMEOUT_S):
            async with job_queue.feed.follow(lambda event: event.data["missing"]) as follower:
                await job_queue.publish(EventKind.CONTROL_CHANGED, data={"n": 1})
                with pytest.raises(KeyError, match="missing"):
                    await follower.read()
            async with job_queue.feed.follow(is_control) as follower:
                await job_queue.publish(EventKind.CONTROL_CHANGED, data={"n": 2})
                assert numbers(await follower.read()) == [2]


async def test_events_arrive_even_if_the_server_lost_its_last_ones_and_its_clock_went_back(tmp_path: Path) -> None:
    with serve_valkey(tmp_path / "valkey") as server:
        async with AsyncJobQueue(server.url, "LSSTCam") as job_queue:
            await job_queue.publish(EventKind.CONTROL_CHANGED, data={"n": "before"})
            ms, _, number = (await job_queue.last_event_id()).partition("-")
            lost = f"{int(ms) + 3_600_000}-{number}"
            await job_queue.publish(EventKind.CONTROL_CHANGED, data={"n": "after"})
            events = await job_queue.events(lost, timeout_s=0.1)
            assert [event.data["n"] for event in events] == ["before", "after"]
            assert await job_queue.events(events[-1].event_id, timeout_s=0.1) == []
