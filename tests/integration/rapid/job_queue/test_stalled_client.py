"""A client that stalls does not report a healthy server as unavailable, and still notices a frozen one."""

import asyncio
import os
import signal
import time

import pytest
import redis

from rapid.errors import StoreError
from rapid.job_queue import connection
from rapid.job_queue.redis_operation import Command


def ping(max_bytes: int):
    return (yield Command(("PING",), max_bytes=max_bytes))


@pytest.fixture
async def client(valkey):
    """Return a connection that does not retry."""
    opened = connection.AsyncConnection(valkey.url, outage_s=0.0)
    yield opened
    await opened.close()


@pytest.mark.parametrize("max_bytes", [0, 100])
@pytest.mark.parametrize("n_steps", range(1, 12))
async def test_a_stall_at_any_stage_of_a_call_is_not_an_outage(client, monkeypatch, max_bytes, n_steps):
    loop = asyncio.get_running_loop()
    call = asyncio.create_task(client.run(ping(max_bytes)))
    for _ in range(n_steps):
        step = loop.create_future()
        loop.call_soon(step.set_result, None)
        await step
    monkeypatch.setattr(loop, "time", lambda: time.monotonic() + 3600)  # This is how a stall looks to the event loop.
    assert await call == b"PONG"


@pytest.mark.parametrize("max_bytes", [0, 100])
async def test_a_frozen_server_is_an_outage(client, valkey, monkeypatch, max_bytes):
    monkeypatch.setattr(connection, "COMMAND_TIMEOUT_S", 0.1)
    with redis.Redis.from_url(valkey.url) as other:
        pid = other.info("server")["process_id"]
    os.kill(pid, signal.SIGSTOP)
    try:
        with pytest.raises(StoreError, match="no answer in time"):
            await client.run(ping(max_bytes))
    finally:
        os.kill(pid, signal.SIGCONT)
