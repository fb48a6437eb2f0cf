"""Broadcasting events to many viewers, including slow ones and ones that reconnect."""

import asyncio
import json

import pytest

from rapid.board.dispatch.redis_operation import stream_position
from rapid.display.live.broadcast import WAKEUPS_PER_ITERATION, EventBroadcaster, ServerSentEvent


def message(n: int) -> ServerSentEvent:
    return ServerSentEvent.make("exposures", {"n": n}, event_id=f"{n}-0")


def numbers(frames: bytes) -> list[int]:
    lines = [line for line in frames.decode().split("\n") if line.startswith("data: ")]
    return [json.loads(line.removeprefix("data: "))["n"] for line in lines]


async def read(viewer, heartbeat_s: float = 5.0) -> bytes:
    return await asyncio.wait_for(anext(viewer.frames(heartbeat_s=heartbeat_s)), 5)


async def next_turn() -> None:
    await asyncio.sleep(0)  # noqa: TID251 - one turn of the event loop, no time


@pytest.fixture
def hub() -> EventBroadcaster:
    return EventBroadcaster(history_length=4, max_queued_events=3)


async def test_every_viewer_receives_every_message(hub):
    with hub.subscribe(None) as item, hub.subscribe(None) as two:
        hub.publish(message(1))
        hub.publish(message(2))
        assert numbers(await read(item)) == numbers(await read(two)) == [1, 2]
    assert hub.n_browsers == 0


async def test_a_reconnecting_viewer_gets_exactly_the_missed_messages(hub):
    hub.start_at("0-0")
    for n in (1, 2, 3):
        hub.publish(message(n))
    with hub.subscribe("1-0") as viewer:
        hub.publish(message(4))
        assert numbers(await read(viewer)) == [2, 3, 4]


@pytest.mark.parametrize("after", ["1-0", "nonsense"])
async def test_a_viewer_whose_messages_have_expired_gets_a_reset(hub, after):
    hub.start_at("0-0")
    for n in range(2, 9):
        hub.publish(message(n))
    with hub.subscribe(after) as viewer:
        assert b"event: reset" in await read(viewer)


async def test_a_slow_viewer_is_disconnected_without_delaying_others(hub):
    with hub.subscribe(None) as slow, hub.subscribe(None) as quick:
        heard = []
        for n in range(1, 6):
            hub.publish(message(n))
            heard += numbers(await read(quick))
        assert heard == [1, 2, 3, 4, 5]
        assert [frame async for frame in slow.frames(heartbeat_s=5)] == []


async def test_an_idle_stream_sends_a_heartbeat(hub):
    with hub.subscribe(None) as viewer:
        assert b"event: heartbeat" in await read(viewer, heartbeat_s=0.01)


async def test_closing_ends_every_stream_after_its_queued_messages(hub):
    with hub.subscribe(None) as viewer:
        hub.publish(message(1))
        hub.close()
        assert [numbers(frame) async for frame in viewer.frames(heartbeat_s=5)] == [[1]]
    with hub.subscribe(None) as late:
        assert [frame async for frame in late.frames(heartbeat_s=5)] == []


def test_text_with_line_breaks_stays_one_message():
    frame = ServerSentEvent.make("alert", {"reason": "a\n\ndata: b\r\nevent: c"}).frame
    assert frame.count(b"\n") == 3


def test_stream_ids_compare_in_order_of_time():
    assert stream_position("9-2") < stream_position("10-0") < stream_position("10-11")


def test_the_hub_is_full_at_the_viewer_limit():
    hub = EventBroadcaster(history_length=4, max_queued_events=3, max_browsers=2)
    with hub.subscribe(None):
        assert not hub.is_full
        with hub.subscribe(None):
            assert hub.is_full
        assert not hub.is_full


async def test_anonymous_viewers_do_not_delay_logged_in_viewers_or_other_requests():
    hub, heard = EventBroadcaster(history_length=4, max_queued_events=30), []

    async def view(name: str) -> None:
        with hub.subscribe(None, is_anonymous=name == "crowd") as viewer:
            await anext(viewer.frames(heartbeat_s=600))
            heard.append(name)

    viewers = asyncio.gather(*map(view, [*["crowd"] * 1000, "observer"]))
    await next_turn()
    hub.publish(message(1))
    for _ in range(10):  # Simulate a request that takes ten iterations of the event loop.
        await next_turn()
    assert heard[0] == "observer"
    assert len(heard) <= 1 + 10 * WAKEUPS_PER_ITERATION
    await asyncio.wait_for(viewers, 60)
    assert len(heard) == 1001


async def test_a_throttled_viewer_is_not_disconnected_as_slow():
    hub = EventBroadcaster(history_length=4, max_queued_events=10)

    async def view() -> list[int]:
        with hub.subscribe(None, is_anonymous=True) as viewer:
            return numbers(b"".join([frame async for frame in viewer.frames(heartbeat_s=600)]))

    viewers = asyncio.gather(*(view() for _ in range(200)))
    for n in range(30):
        await next_turn()
        hub.publish(message(n))
    hub.close()
    assert await viewers == [list(range(30))] * 200
