"""The outbox: order of messages, outages, and messages that fail."""

import asyncio
import threading
from collections import defaultdict

import pytest

from rapid.errors import NotFoundError, RefusedError, StoreError
from rapid.publish.messages import OutboxMessage
from rapid.publish.outbox import Outbox
from tests.support.waiting import TIMEOUT_S


class RecordingDestination:
    """A destination that records messages, fails on demand, and can block a send until it is released."""

    name = "place"

    def __init__(self) -> None:
        self.got: list[tuple[str, bytes]] = []
        self.removed: list[str] = []
        self.is_down = False
        self.bad: dict[str, Exception] = {}
        self.attempts: dict[str, int] = defaultdict(int)
        self.under_way: set[str] = set()
        self.hold: threading.Event | None = None
        self.started = threading.Event()
        self._lock = threading.Lock()

    def send(self, parcel: OutboxMessage, data: bytes) -> None:
        with self._lock:
            assert parcel.key not in self.under_way, "two parcels of one key at a time"
            self.under_way.add(parcel.key)
            self.attempts[parcel.key] += 1
        self.started.set()
        try:
            if self.hold is not None:
                assert self.hold.wait(TIMEOUT_S)
            if parcel.key in self.bad:
                raise self.bad[parcel.key]
            if self.is_down:
                raise StoreError("no answer")
            with self._lock:
                self.got.append((parcel.key, data))
        finally:
            with self._lock:
                self.under_way.discard(parcel.key)

    def remove(self, key: str) -> None:
        self.removed.append(key)


def make_message(key: str, text: str = "", *, version: int = 0, rank: int = 0, **more) -> OutboxMessage:
    return OutboxMessage(key, lambda: (text or key).encode(), version=version, rank=(rank,), **more)


@pytest.fixture
def place() -> RecordingDestination:
    return RecordingDestination()


async def sending(outbox: Outbox, work) -> None:
    """Run an outbox while some work is done."""
    stop = asyncio.Event()
    task = asyncio.create_task(outbox.run(stop))
    try:
        await asyncio.wait_for(work(), TIMEOUT_S)
    finally:
        stop.set()
        await asyncio.wait_for(task, TIMEOUT_S)


def make_quick_outbox(place: RecordingDestination, **more) -> Outbox:
    return Outbox(place, **{"pause_s": 0.005, "pause_max_s": 0.02} | more)


def test_the_most_urgent_goes_first(place):
    async def scenario():
        outbox = make_quick_outbox(place, n_parallel=1)
        for number in (3, 1, 2):
            outbox.enqueue(make_message(f"k{number}", rank=number))
        await sending(outbox, lambda: outbox.drain(TIMEOUT_S))

    asyncio.run(scenario())
    assert [key for key, _ in place.got] == ["k1", "k2", "k3"]


def test_an_older_version_is_dropped_and_a_newer_one_replaces(place):
    async def scenario():
        outbox = make_quick_outbox(place)
        assert outbox.enqueue(make_message("k", "v1", version=1))
        assert outbox.enqueue(make_message("k", "v3", version=3))
        assert not outbox.enqueue(make_message("k", "v2", version=2))
        await sending(outbox, lambda: outbox.drain(TIMEOUT_S))
        assert not outbox.enqueue(make_message("k", "v2", version=2)), "also after it was sent"

    asyncio.run(scenario())
    assert place.got == [("k", b"v3")]


def test_a_message_offered_while_its_key_is_in_flight_is_sent_after_it(place):
    place.hold = threading.Event()

    async def scenario():
        outbox = make_quick_outbox(place)

        async def work():
            outbox.enqueue(make_message("k", "v1", version=1))
            assert await asyncio.to_thread(place.started.wait, TIMEOUT_S)
            outbox.enqueue(make_message("k", "v2", version=2))
            place.hold.set()
            assert await outbox.drain(TIMEOUT_S)

        await sending(outbox, work)

    asyncio.run(scenario())
    assert place.got == [("k", b"v1"), ("k", b"v2")]


def test_the_same_contents_are_not_sent_twice(place):
    async def scenario():
        outbox = make_quick_outbox(place)

        async def work():
            outbox.enqueue(make_message("k", "same", version=1))
            await outbox.drain(TIMEOUT_S)
            outbox.enqueue(make_message("k", "same", version=2))
            outbox.record_checksums({"other": "2510c39011c5be704182423e3a695e91"})  # of b"h"
            outbox.enqueue(make_message("other", "h"))
            await outbox.drain(TIMEOUT_S)

        await sending(outbox, work)

    asyncio.run(scenario())
    assert place.got == [("k", b"same")]


def test_an_outage_loses_nothing_and_makes_no_failed_messages(place):
    place.is_down = True

    async def scenario():
        outbox = make_quick_outbox(place, max_failures=2)
        changed = asyncio.Event()
        outbox.on_change = changed.set

        async def work():
            for number in range(30):
                outbox.enqueue(make_message(f"k{number:02d}", rank=number))
            await asyncio.wait_for(changed.wait(), TIMEOUT_S)
            status = outbox.status
            assert not status.is_up
            assert status.error == "no answer"
            assert status.n_waiting == 30
            # Offering more messages does not block.
            outbox.enqueue(make_message("k99", rank=99))
            tries = sum(place.attempts.values())
            while sum(place.attempts.values()) < tries + 5:
                await asyncio.wait_for(asyncio.to_thread(threading.Event().wait, 0.01), TIMEOUT_S)
            place.is_down = False
            assert await outbox.drain(TIMEOUT_S)
            assert outbox.status.is_up
            assert outbox.status.n_dead == 0

        await sending(outbox, work)

    asyncio.run(scenario())
    assert len(place.got) == 31


def test_one_bad_message_fails_visibly_and_blocks_no_other(place):
    place.bad = {"k05": StoreError("this one never")}

    async def scenario():
        outbox = make_quick_outbox(place, max_failures=3)

        async def work():
            for number in range(10):
                outbox.enqueue(make_message(f"k{number:02d}", rank=number))
            offered = 10
            while outbox.status.n_dead == 0:
                # Its failures count only while others get through.
                outbox.enqueue(make_message(f"m{offered}", rank=offered))
                offered += 1
                await asyncio.wait_for(asyncio.to_thread(threading.Event().wait, 0.005), TIMEOUT_S)
            assert await outbox.drain(TIMEOUT_S)

        await sending(outbox, work)
        assert [letter.key for letter in outbox.status.dead] == ["k05"]
        assert outbox.status.dead[0].error == "this one never"
        assert outbox.status.dead[0].failures == 3
        # Offered again, it gets another chance; and is no longer listed.
        place.bad = {}
        assert outbox.enqueue(make_message("k05"))
        await sending(outbox, lambda: outbox.drain(TIMEOUT_S))
        assert outbox.status.dead == []

    asyncio.run(scenario())
    assert "k05" in dict(place.got)


async def wait_until(outbox: Outbox, condition) -> None:
    """Wait for a condition that changes when the outbox finishes an attempt."""
    while not condition():
        await outbox.drain(0.005)


@pytest.mark.parametrize("n_parallel", [1, 4])
@pytest.mark.parametrize("n_refused", [1, 3, 12])
def test_refused_messages_at_the_front_do_not_block_the_backlog(place, n_refused, n_parallel):
    place.bad = {f"refused{number}": StoreError("503") for number in range(n_refused)}

    async def scenario():
        # With a constant backoff, a refused message is always due again when the next probe is.
        outbox = make_quick_outbox(place, n_parallel=n_parallel, pause_s=0.001, pause_max_s=0.001)

        async def work():
            for key in place.bad:
                outbox.enqueue(make_message(key, rank=0))
            await wait_until(outbox, lambda: not outbox.status.is_up)
            for number in range(1, 21):
                outbox.enqueue(make_message(f"good{number}", rank=number))
            await wait_until(outbox, lambda: len(place.got) == 20)

        await sending(outbox, work)

    asyncio.run(scenario())
    assert {key for key, _ in place.got} == {f"good{number}" for number in range(1, 21)}


def test_messages_that_failed_in_an_outage_pass_one_that_is_still_refused(place):
    place.is_down = True
    place.bad = {"k0": StoreError("503")}

    async def scenario():
        outbox = make_quick_outbox(place, n_parallel=1, pause_s=0.001, pause_max_s=0.001)

        async def work():
            for number in range(5):
                outbox.enqueue(make_message(f"k{number}", rank=number))
            await wait_until(outbox, lambda: all(place.attempts.get(f"k{number}", 0) >= 2 for number in range(5)))
            place.is_down = False
            await wait_until(outbox, lambda: len(place.got) == 4)

        await sending(outbox, work)

    asyncio.run(scenario())
    assert sorted(key for key, _ in place.got) == ["k1", "k2", "k3", "k4"]


def test_a_long_run_of_refused_messages_is_not_probed_one_by_one(place):
    place.bad = {f"refused{number}": StoreError("503") for number in range(50)}

    async def scenario():
        outbox = make_quick_outbox(place, n_parallel=1, pause_s=0.001, pause_max_s=0.001)
        for key in place.bad:
            outbox.enqueue(make_message(key, rank=0))
        tried_before = []
        outbox.enqueue(make_message("good", rank=1, on_sent=lambda: tried_before.append(len(place.attempts) - 1)))
        await sending(outbox, lambda: wait_until(outbox, lambda: tried_before))
        assert tried_before == [2]

    asyncio.run(scenario())


@pytest.mark.parametrize(
    "error", [NotFoundError("product", "gone"), ValueError("nonsense"), RefusedError("not you")], ids=type
)
def test_a_message_that_cannot_be_built_fails_at_once(place, error):
    def broken() -> bytes:
        raise error

    async def scenario():
        outbox = make_quick_outbox(place)
        outbox.enqueue(OutboxMessage("bad", broken, rank=(0,)))
        outbox.enqueue(make_message("good", rank=1))
        await sending(outbox, lambda: outbox.drain(TIMEOUT_S))
        assert [letter.key for letter in outbox.status.dead] == ["bad"]

    asyncio.run(scenario())
    assert [key for key, _ in place.got] == ["good"]


def test_a_full_outbox_drops_the_least_urgent_messages(place):
    async def scenario():
        outbox = make_quick_outbox(place, max_waiting=5)
        for number in range(9):
            outbox.enqueue(make_message(f"k{number}", rank=number))
        assert outbox.status.n_waiting == 5
        assert outbox.is_incomplete
        await sending(outbox, lambda: outbox.drain(TIMEOUT_S))
        assert outbox.enqueue(make_message("k8", rank=8)), "what was left out can come again"

    asyncio.run(scenario())
    assert sorted(key for key, _ in place.got) == [f"k{number}" for number in range(5)]


def test_obsolete_keys_are_removed_once_the_new_one_is_sent(place):
    async def scenario():
        outbox = make_quick_outbox(place)
        seen = []
        outbox.enqueue(make_message("movie2", obsolete=("movie1",), on_sent=lambda: seen.append(list(place.removed))))
        await sending(outbox, lambda: outbox.drain(TIMEOUT_S))
        assert seen == [["movie1"]]

    asyncio.run(scenario())
    assert place.removed == ["movie1"]


def test_stopping_finishes_the_messages_in_flight(place):
    place.hold = threading.Event()

    async def scenario():
        outbox = make_quick_outbox(place)
        stop = asyncio.Event()
        task = asyncio.create_task(outbox.run(stop))
        outbox.enqueue(make_message("k"))
        assert await asyncio.to_thread(place.started.wait, TIMEOUT_S)
        stop.set()
        place.hold.set()
        await asyncio.wait_for(task, TIMEOUT_S)

    asyncio.run(scenario())
    assert place.got == [("k", b"k")]


def test_in_an_outage_only_one_probe_runs_at_a_time(place):
    place.is_down = True

    async def scenario():
        outbox = make_quick_outbox(place, n_parallel=8)
        changed = asyncio.Event()
        outbox.on_change = changed.set

        async def work():
            outbox.enqueue(make_message("first"))
            await asyncio.wait_for(changed.wait(), TIMEOUT_S)
            for number in range(8):
                outbox.enqueue(make_message(f"k{number}"))
            for _ in range(30):
                assert len(place.under_way) <= 1
                await asyncio.wait_for(asyncio.to_thread(threading.Event().wait, 0.003), TIMEOUT_S)
            place.is_down = False
            assert await outbox.drain(TIMEOUT_S)

        await sending(outbox, work)

    asyncio.run(scenario())
