"""Broadcasting events to many viewers, including slow ones and ones that reconnect."""

import asyncio
import json

import pytest

from rapid.display.live.broadcast import WAKEUPS_PER_ITERATION, EventBroadcaster, ServerSentEvent
from rapid.job_queue.redis_operation import stream_position
from tests.support.waiting import TIMEOUT_S


def make_event(n: int) -> ServerSentEvent:
    return ServerSentEvent.make("exposures", {"n": n}, event_id=f"{n}-0")


def parse_event_numbers(frames: bytes) -> list[int]:
    lines = [line for line in frames.decode().split("\n") if line.startswith("data: ")]
    return [json.loads(line.removeprefix("data: "))["n"] for line in lines]


async def read_next_frames(viewer, heartbeat_s: float = 5.0) -> bytes:
    return await asyncio.wait_for(anext(viewer.frames(heartbeat_s=heartbeat_s)), TIMEOUT_S)


async def yield_to_event_loop() -> None:
    await asyncio.sleep(0)  # noqa: TID251 - one turn of the event loop, no time


@pytest.fixture
def broadcaster() -> EventBroadcaster:
    return EventBroadcaster(history_length=4, max_queued_events=3)


async def test_every_viewer_receives_every_message(broadcaster):
    with broadcaster.subscribe(None) as item, broadcaster.subscribe(None) as two:
        broadcaster.publish(make_event(1))
        broadcaster.publish(make_event(2))
        assert (
            parse_event_numbers(await read_next_frames(item))
            == parse_event_numbers(await read_next_frames(two))
            == [1, 2]
        )
    assert broadcaster.n_browsers == 0


async def test_a_reconnecting_viewer_gets_exactly_the_missed_messages(broadcaster):
    broadcaster.start_at("0-0")
    for n in (1, 2, 3):
        broadcaster.publish(make_event(n))
    with broadcaster.subscribe("1-0") as viewer:
        broadcaster.publish(make_event(4))
        assert parse_event_numbers(await read_next_frames(viewer)) == [2, 3, 4]


@pytest.mark.parametrize("after", ["1-0", "nonsense"])
async def test_a_viewer_whose_messages_have_expired_gets_a_reset(broadcaster, after):
    broadcaster.start_at("0-0")
    for n in range(2, 9):
        broadcaster.publish(make_event(n))
    with broadcaster.subscribe(after) as viewer:
        assert b"event: reset" in await read_next_frames(viewer)


async def test_a_slow_viewer_is_disconnected_without_delaying_others(broadcaster):
    with broadcaster.subscribe(None) as slow, broadcaster.subscribe(None) as quick:
        heard = []
        for n in range(1, 6):
            broadcaster.publish(make_event(n))
            heard += parse_event_numbers(await read_next_frames(quick))
        assert heard == [1, 2, 3, 4, 5]
        assert [frame async for frame in slow.frames(heartbeat_s=5)] == []


async def test_an_idle_stream_sends_a_heartbeat(broadcaster):
    with broadcaster.subscribe(None) as viewer:
        assert b"event: heartbeat" in await read_next_frames(viewer, heartbeat_s=0.01)


async def test_closing_ends_every_stream_after_its_queued_messages(broadcaster):
    with broadcaster.subscribe(None) as viewer:
        broadcaster.publish(make_event(1))
        broadcaster.close()
        assert [parse_event_numbers(frame) async for frame in viewer.frames(heartbeat_s=5)] == [[1]]
    with broadcaster.subscribe(None) as late:
        assert [frame async for frame in late.frames(heartbeat_s=5)] == []


def test_text_with_line_breaks_stays_one_message():
    frame = ServerSentEvent.make("alert", {"reason": "a\n\ndata: b\r\nevent: c"}).frame
    assert frame.count(b"\n") == 3


def test_stream_ids_compare_in_order_of_time():
    assert stream_position("9-2") < stream_position("10-0") < stream_position("10-11")


def test_the_hub_is_full_at_the_viewer_limit():
    broadcaster = EventBroadcaster(history_length=4, max_queued_events=3, max_browsers=2)
    with broadcaster.subscribe(None):
        assert not broadcaster.is_full
        with broadcaster.subscribe(None):
            assert broadcaster.is_full
        assert not broadcaster.is_full


async def test_anonymous_viewers_do_not_delay_logged_in_viewers_or_other_requests():
    broadcaster, heard = EventBroadcaster(history_length=4, max_queued_events=30), []

    async def view(name: str) -> None:
        with broadcaster.subscribe(None, is_anonymous=name == "crowd") as viewer:
            await anext(viewer.frames(heartbeat_s=600))
            heard.append(name)

    viewers = asyncio.gather(*map(view, [*["crowd"] * 1000, "observer"]))
    await yield_to_event_loop()
    broadcaster.publish(make_event(1))
    for _ in range(10):  # Simulate a request that takes ten iterations of the event loop.
        await yield_to_event_loop()
    assert heard[0] == "observer"
    assert len(heard) <= 1 + 10 * WAKEUPS_PER_ITERATION
    await asyncio.wait_for(viewers, TIMEOUT_S)
    assert len(heard) == 1001


async def test_a_throttled_viewer_is_not_disconnected_as_slow():
    broadcaster = EventBroadcaster(history_length=4, max_queued_events=10)

    async def view() -> list[int]:
        with broadcaster.subscribe(None, is_anonymous=True) as viewer:
            return parse_event_numbers(b"".join([frame async for frame in viewer.frames(heartbeat_s=600)]))

    viewers = asyncio.gather(*(view() for _ in range(200)))
    for n in range(30):
        await yield_to_event_loop()
        broadcaster.publish(make_event(n))
    broadcaster.close()
    assert await viewers == [list(range(30))] * 200


def test_a_browser_that_was_away_for_hours_of_a_large_camera_loads_its_page_again():
    broadcaster = EventBroadcaster(history_length=4096, max_queued_events=10)
    for number in range(1, 101):
        broadcaster.publish(ServerSentEvent.make("exposures", "x" * 1_000_000, event_id=f"{number}-0"))
    assert broadcaster.missed_since("1-0") is None
    assert len(broadcaster.missed_since("90-0")) == 10
