"""Values of any size that scripts put into Redis are refused in little memory, and the next request is served."""

import contextlib
import json
import tracemalloc
from collections.abc import Iterator

import pytest

from rapid.coordination.next_visit.store import follow, get_announced
from rapid.coordination.requests.store import RequestQueue
from rapid.errors import StoreError
from rapid.job_queue.client import JobQueue
from rapid.job_queue.redis_operation import Command
from tests.support.head.pushed import next_record
from tests.support.waiting import TIMEOUT_S

PREFIX = "rapid:{SmallCam9}:"
INBOX = f"{PREFIX}requests"
VALID_REQUEST = json.dumps({"select": {"group": {"group_id": "later"}}})

OVERSIZED_LUA_STRING = "string.rep(string.rep('x', 6000), 10000)"
"""Made in the server, so that the memory of this process is that of the reader alone."""


@contextlib.contextmanager
def in_little_memory() -> Iterator[None]:
    tracemalloc.start()
    try:
        yield
        assert tracemalloc.get_traced_memory()[1] < 15e6
    finally:
        tracemalloc.stop()


def say(*words, max_bytes: int = 0):
    return (yield Command(words, max_bytes=max_bytes))


@pytest.mark.parametrize(
    "fields",
    [
        pytest.param(f"'request', {OVERSIZED_LUA_STRING}", id="the request"),
        pytest.param(f"'request', '{VALID_REQUEST}', 'by', {OVERSIZED_LUA_STRING}", id="a field beside it"),
        pytest.param(f"{OVERSIZED_LUA_STRING}, '', 'request', '{VALID_REQUEST}'", id="the name of a field"),
        pytest.param(
            f"'outside', {OVERSIZED_LUA_STRING}, 'request', '{VALID_REQUEST}'",
            id="the values of a compatible interface",
        ),
        pytest.param("unpack(many)", id="many fields together"),
    ],
)
async def test_an_oversized_entry_of_the_inbox_is_refused(stage, client, fields):
    many = "local many, x = {}, string.rep('x', 10000) for n = 1, 6000 do many[n] = n .. x end"
    with in_little_memory():
        ticket = client.eval(f"{many} return redis.call('XADD', KEYS[1], '*', {fields})", 1, INBOX)
        (record,) = await next_record(stage)
    assert (record.request_id, record.state.value) == (ticket, "refused")
    assert "larger than 262144 bytes" in record.error.message
    await stage.wait_for_state(stage.client.find(client.xadd(INBOX, {"request": VALID_REQUEST})), "accepted")


async def test_an_oversized_pushed_value_is_refused(stage, client):
    with in_little_memory():
        client.eval(f"redis.call('LPUSH', KEYS[1], {OVERSIZED_LUA_STRING})", 1, "SmallCam9-FROM-OCS_GROUP")
        (record,) = await next_record(stage)
    assert "longer than 20000 characters" in record.error.message


async def test_a_script_reads_an_oversized_entry_that_no_head_has_taken(stage, client):
    await stage.kill()
    ticket = client.eval(
        f"return redis.call('XADD', KEYS[1], '*', 'by', 'ann', 'request', {OVERSIZED_LUA_STRING})", 1, INBOX
    )
    with JobQueue(stage.url, "SmallCam9") as job_queue, in_little_memory():
        record = RequestQueue(job_queue.connection, "SmallCam9").read(ticket)
    assert (record.state.value, record.asked_by) == ("posted", "ann")


async def test_an_oversized_announcement_counts_as_none(stage, client):
    client.eval(
        f"redis.call('XADD', KEYS[1], '*', 'group', 'g', 'visit', {OVERSIZED_LUA_STRING})", 1, f"{PREFIX}visits"
    )
    client.eval(f"redis.call('SET', KEYS[1], {OVERSIZED_LUA_STRING})", 1, f"{PREFIX}visit:g")
    client.zadd(f"{PREFIX}visits_recent", {"g": 1})
    with in_little_memory():
        (news,) = await stage.job_queue.connection.run(follow(PREFIX, "0", timeout_s=TIMEOUT_S))
        assert await stage.job_queue.connection.run(get_announced(PREFIX)) == []
    assert (news.group_id, news.visit) == ("g", None)


@pytest.mark.parametrize("piece_bytes", [1, 3, 1 << 16])
async def test_replies_within_the_limit_are_those_of_redis_py(stage, client, monkeypatch, piece_bytes):
    monkeypatch.setattr("rapid.job_queue.shortened_replies.CHUNK_BYTES", piece_bytes)
    client.xadd("stream", {"a": "", "line\r\nbreak": b"\xff\r"})
    client.xadd("stream", {"b": "$-1\r\n"})
    calls = [("XREAD", "STREAMS", "stream", 0), ("XREAD", "STREAMS", "none", 0), ("GET", "none"), ("XLEN", "stream")]
    with JobQueue(stage.url, "SmallCam9") as job_queue:
        for words in [*calls, ("PING",), ("XRANGE", "none", "-", "+")]:
            whole = job_queue.connection.run(say(*words))
            assert job_queue.connection.run(say(*words, max_bytes=99)) == whole
            assert await stage.job_queue.connection.run(say(*words, max_bytes=99)) == whole
        with pytest.raises(StoreError, match="WRONGTYPE"):
            job_queue.connection.run(say("GET", "stream", max_bytes=99))
    with pytest.raises(StoreError, match="WRONGTYPE"):
        await stage.job_queue.connection.run(say("GET", "stream", max_bytes=99))


async def test_a_url_that_asks_for_another_protocol_gives_the_same_replies(stage):
    with JobQueue(f"{stage.url}?protocol=3", "SmallCam9") as job_queue:
        job_queue.connection.run(say("XADD", "stream", "1-1", "name", "value"))
        reply = job_queue.connection.run(say("XREAD", "STREAMS", "stream", "0", max_bytes=100))
    assert reply == [[b"stream", [[b"1-1", [b"name", b"value"]]]]]
