"""A warm process is reused, is never a bottleneck, and is replaced after a failure or an idle period."""

import asyncio
import os

import pytest

from rapid.base.runtime.line_process import ChildProcessFailedError
from rapid.gather.warm_process import WarmProcess

pytestmark = pytest.mark.slow("starts child processes")

CHILD_SOURCE = """
import os
from pathlib import Path
from rapid.base.runtime.line_process import serve_lines

def handle(line):
    if line.strip() == "crash":
        os._exit(3)
    if line.strip():
        Path(line.strip()).read_text()  # a FIFO, which blocks until the test closes it
    return str(os.getpid())

serve_lines(handle, niceness=0)
"""


@pytest.fixture
def module(tmp_path, monkeypatch) -> str:
    (tmp_path / "pid_server.py").write_text(CHILD_SOURCE)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=os.pathsep)
    return "pid_server"


@pytest.fixture
async def process(module):
    process = WarmProcess(module)
    yield process
    await process.close()


async def request_pid(process: WarmProcess, line: str = "") -> int:
    """Send a request from another thread and event loop, as a step of the gather does."""
    return int(await asyncio.to_thread(asyncio.run, process.request(line, timeout_s=300.0)))


async def test_requests_share_one_process_until_it_fails(process):
    first = await request_pid(process)
    assert await request_pid(process) == first
    with pytest.raises(ChildProcessFailedError, match="status 3"):
        await request_pid(process, "crash")
    assert await request_pid(process) != first


async def test_a_request_does_not_wait_for_a_busy_process(process, tmp_path):
    os.mkfifo(fifo := tmp_path / "fifo")
    slow = asyncio.create_task(request_pid(process, str(fifo)))
    with await asyncio.to_thread(fifo.open, "w"):
        temporary = await request_pid(process)
    assert temporary != await slow == process.pid


async def test_a_process_that_was_started_in_advance_takes_the_first_request_and_stays(module):
    process = WarmProcess(module, idle_s=0.0)
    process.start()
    assert await request_pid(process) == process.pid
    assert process._idle_timer is None
    await process.close()


async def test_an_idle_process_ends(module):
    process = WarmProcess(module, idle_s=0.0)
    await request_pid(process)
    await process._idle_timer
    assert process.pid is None
