"""One publisher is the leader and another stands by. A bucket that hangs blocks neither."""

import asyncio
import subprocess
import sys
import threading
from contextlib import AsyncExitStack

import pytest

from rapid.coordination.publishing.store import get_sent
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.leadership import Leadership
from rapid.publish.messages import OutboxMessage
from rapid.publish.outbox import Outbox
from tests.support.publish.role import DAY, MOSAIC, job_queue, publish_event, running, store_summary, valkey
from tests.support.waiting import TIMEOUT_S

__all__ = ["job_queue", "valkey"]  # fixtures


async def rows_of(stage, *numbers: int) -> None:
    await stage.place.wait_for(lambda: all(str(number) in stage.table() for number in numbers))


def test_the_leader_sends_and_the_standby_takes_over_when_it_stops(valkey, job_queue, results, products, tmp_path):
    target = str(tmp_path / "bucket")

    async def scenario():
        async with AsyncExitStack() as stopped_last, AsyncExitStack() as stopped_first:
            first = await stopped_first.enter_async_context(running(valkey.url, target, results, products))
            second = await stopped_last.enter_async_context(running(valkey.url, target, results, products))
            store_summary(results, products, 1)
            publish_event(job_queue, 1)
            await rows_of(first, 1)
            assert second.outbox.status.n_sent == 0
            store_summary(results, products, 2)  # the next leader finds it even without an event
            await stopped_first.aclose()
            await rows_of(second, 2)
            assert await second.outbox.drain(TIMEOUT_S)
            assert second.outbox.status.n_sent > 0

    asyncio.run(scenario())


def test_a_role_that_was_killed_is_replaced_once_its_lease_has_passed(valkey, job_queue, results, products, tmp_path):
    store_summary(results, products, 1)

    async def scenario():
        async with AsyncJobQueue(valkey.url, "LSSTCam", outage_s=TIMEOUT_S) as theirs:
            dead = Leadership(theirs, "publish.test", role="publish", ttl_s=1.0)
            assert await dead.take()  # and it is never renewed
            async with running(valkey.url, str(tmp_path / "bucket"), results, products) as stage:
                await rows_of(stage, 1)
                assert not dead.is_held()

    asyncio.run(scenario())


@pytest.mark.parametrize("role", ["head", "publish"])
def test_two_publishers_with_the_same_name_are_distinct(valkey, job_queue, role):
    async def scenario():
        async with AsyncJobQueue(valkey.url, "LSSTCam", outage_s=TIMEOUT_S) as job_queue_:
            one, other = (Leadership(job_queue_, "same", role=role, ttl_s=10 * TIMEOUT_S) for _ in range(2))
            assert await one.take()
            assert not await other.take()
            assert (one.is_held(), other.is_held()) == (True, False)
            await other.resign()  # a standby cannot release the leader's lease
            assert await one.take()
            waiting = asyncio.create_task(other.wait_until_free())
            await one.resign()
            await asyncio.wait_for(waiting, TIMEOUT_S / 2)
            assert await other.take()

    asyncio.run(scenario())


def test_nothing_is_sent_while_another_publisher_is_the_leader():
    class RecordingDestination:
        name = "place"

        def __init__(self):
            self.got = []

        def send(self, parcel, _data):
            self.got.append(parcel.key)

        def remove(self, key):
            raise AssertionError(key)

    async def scenario():
        is_mine = [False]
        asked = asyncio.Event()

        def may_send():
            asked.set()
            return is_mine[0]

        place, stop = RecordingDestination(), asyncio.Event()
        outbox = Outbox(place, may_send=may_send)
        outbox.enqueue(OutboxMessage("a", lambda: b"a"))
        task = asyncio.create_task(outbox.run(stop))
        await asyncio.wait_for(asked.wait(), TIMEOUT_S)
        assert not await outbox.drain(0.05)
        assert place.got == []
        is_mine[0] = True
        outbox.wake()
        assert await outbox.drain(TIMEOUT_S)
        assert place.got == ["a"]
        stop.set()
        await asyncio.wait_for(task, TIMEOUT_S)

    asyncio.run(scenario())


HANGING_BUCKET_PROGRAM = """
import asyncio, threading
from rapid.publish.messages import OutboxMessage
from rapid.publish.outbox import Outbox

class Place:
    name = "place"
    def send(self, parcel, data):
        loop.call_soon_threadsafe(begun.set)
        threading.Event().wait(600)
    def remove(self, key): pass

async def main():
    global loop, begun
    loop, begun, stop = asyncio.get_running_loop(), asyncio.Event(), asyncio.Event()
    outbox = Outbox(Place(), stop_s=0.05)
    outbox.enqueue(OutboxMessage("a", lambda: b"a"))
    task = asyncio.create_task(outbox.run(stop))
    await begun.wait()
    stop.set()
    await task
    print("stopped")

asyncio.run(main())
"""


def test_a_bucket_that_hangs_holds_up_neither_the_stop_nor_the_end_of_the_process():
    finished = subprocess.run(
        [sys.executable, "-c", HANGING_BUCKET_PROGRAM], capture_output=True, text=True, timeout=300, check=True
    )
    assert finished.stdout.splitlines()[-1] == "stopped"


def test_a_late_write_of_the_former_leader_is_corrected_by_a_second_comparison(
    valkey, job_queue, results, products, tmp_path
):
    async def scenario():
        async with running(valkey.url, str(tmp_path / "bucket"), results, products) as stage:
            store_summary(results, products, 1)
            publish_event(job_queue, 1)
            key = MOSAIC.format(1)
            await stage.place.wait_for(lambda: key in stage.names())
            right = stage.bucket.get(key)
            assert await stage.outbox.drain(TIMEOUT_S)
            stage.bucket.put(key, b"of an older version", content_type="image/jpeg")
            await stage.mirror.read_night(DAY)
            assert await stage.outbox.drain(TIMEOUT_S)
            assert stage.bucket.get(key) == right

    asyncio.run(scenario())


def test_the_second_comparison_runs_once_the_former_leaders_last_put_must_have_ended(
    valkey, job_queue, results, products, tmp_path, monkeypatch
):
    from rapid.rubin.rubintv.publisher import RubinTVPublisher

    looks = threading.Semaphore(0)
    list_objects = RubinTVPublisher.list_objects

    def counted(self, day_obs):
        looks.release()
        return list_objects(self, day_obs)

    monkeypatch.setattr(RubinTVPublisher, "list_objects", counted)
    store_summary(results, products, 1)

    async def scenario():
        async with running(valkey.url, str(tmp_path / "bucket"), results, products, settle_s=0.1):
            for _ in range(2):  # at the start, and once more
                assert await asyncio.to_thread(looks.acquire, timeout=TIMEOUT_S)

    asyncio.run(scenario())


def test_redis_records_when_a_row_was_sent(valkey, job_queue, results, products, tmp_path):
    from datetime import UTC, datetime

    async def scenario():
        async with (
            AsyncJobQueue(valkey.url, "LSSTCam", outage_s=TIMEOUT_S) as ours,
            running(valkey.url, str(tmp_path / "bucket"), results, products) as stage,
        ):
            sent = asyncio.Event()
            stage.rubintv.on_row = lambda row: (stage.report.record_row(row), sent.set())
            store_summary(results, products, 1, gathered_at=datetime.now(UTC))
            publish_event(job_queue, 1)
            await asyncio.wait_for(sent.wait(), TIMEOUT_S)
            rows = []
            async with asyncio.timeout(TIMEOUT_S):
                while not rows:  # it is recorded with the next periodic status
                    await ours.events("$", timeout_s=0.05)
                    rows = await ours.connection.run(get_sent(ours.prefix, DAY))
            (row,) = rows
            assert (row.exposure, row.pipeline, row.version) == (DAY * 100_000 + 1, "quicklook", 1)
            assert row.destination == "rubintv"
            assert row.begin_ms <= row.end_ms

    asyncio.run(scenario())
