"""A child process with a line-based protocol never delivers a reply to the wrong request."""

import asyncio
import contextlib
import os
import subprocess
import sys
import threading
from collections.abc import AsyncIterator
from pathlib import Path

import psutil
import pytest

from rapid.base.runtime.line_process import ChildProcessFailedError, LineProcess
from tests.support.waiting import TIMEOUT_S, wait_until

pytestmark = pytest.mark.usefixtures("cold_start")

PROGRAM = """
import contextlib, os, subprocess, threading
from rapid.base.runtime.descendants import end_new_descendants, start_lasting_process
from rapid.base.runtime import line_process

@contextlib.contextmanager
def delays(tell):
    global delay
    delay = tell
    yield

def answer(line):
    word = line.strip()
    if word in ("orphan", "daemon"):
        command = "sleep 600 >&- 2>&- & echo $!"
        return subprocess.check_output(command, shell=True, text=True, start_new_session=word == "daemon").strip()
    if word == "job":
        global lasting
        with end_new_descendants():
            lasting = start_lasting_process(["sleep", "600"])
            return f"{answer('orphan')} {answer('daemon')} {lasting.pid}"
    if word == "killed":
        os.kill(os.getpid(), 9)
    if word == "die":
        os._exit(3)
    if word == "hang":
        threading.Event().wait()
    if word == "token":
        return os.environ.get("RAPID_TOKEN", "none")
    if word == "compile":
        line_process.KEEP_ALIVE_INTERVAL_S = 0.1
        delay("one long compilation"), threading.Event().wait(3.0), delay(None)
    if word == "long":
        return "x" * (2 << 20)
    if word == "delayed":
        delay("first"), delay(None)
    print("a library says something")
    return f"{word} {os.getpid()} {os.environ['OMP_NUM_THREADS']} {os.nice(0)}"

line_process.serve_lines(answer, niceness=3, delays=delays)
"""


@pytest.fixture
async def program(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[LineProcess]:
    (tmp_path / "echoing_program.py").write_text(PROGRAM, encoding="utf-8")
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=":")
    monkeypatch.setenv("OMP_NUM_THREADS", "7")
    monkeypatch.setenv("RAPID_TOKEN", "not-for-payloads")
    monkeypatch.setattr("rapid.base.runtime.line_process.MAX_LINE_BYTES", 1 << 20)
    process = LineProcess("echoing_program", timeout_s=TIMEOUT_S)
    yield process
    await process.end()


async def send_request(process: LineProcess, word: str) -> list[str]:
    async with asyncio.timeout(TIMEOUT_S):
        return (await process.request(word)).decode().split()


async def test_one_process_handles_consecutive_requests(program: LineProcess) -> None:
    first, second = await send_request(program, "one"), await send_request(program, "two")

    assert [first[0], second[0]] == ["one", "two"], "what the program prints is not taken for an answer"
    assert first[1] == second[1], "it goes on"
    assert first[2:] == ["1", str(min(os.nice(0) + 3, 19))], "one thread, and nice"


async def test_a_keep_alive_line_is_not_taken_for_a_reply(program: LineProcess) -> None:
    assert (await send_request(program, "delayed"))[0] == "delayed"
    assert (await send_request(program, "next"))[0] == "next"


@pytest.mark.parametrize(
    ("word", "says"), [("die", "ended with status 3"), ("long", "ValueError")], ids=["died", "said too much"]
)
async def test_a_process_that_does_not_reply_is_replaced(program: LineProcess, word: str, says: str) -> None:
    before = await send_request(program, "before")

    with pytest.raises(ChildProcessFailedError, match=says):
        await send_request(program, word)

    after = await send_request(program, "after")
    assert after[0] == "after"
    assert after[1] != before[1]


async def test_a_cancelled_request_leaves_no_reply_for_the_next(program: LineProcess) -> None:
    await send_request(program, "ready")
    hanging = asyncio.create_task(program.request("hang"))
    await asyncio.wait({hanging}, timeout=0.2)
    hanging.cancel()
    with pytest.raises(asyncio.CancelledError):
        await hanging

    assert (await send_request(program, "next"))[0] == "next"


async def test_a_request_times_out(program: LineProcess) -> None:
    slow = LineProcess("echoing_program", timeout_s=0.05)

    with pytest.raises(ChildProcessFailedError, match=r"longer than 0\.05 s"):
        await send_request(slow, "hang")
    await slow.end()


async def test_a_missing_module_raises_an_error() -> None:
    process = LineProcess("no_such_module_of_anybody", timeout_s=TIMEOUT_S)

    with pytest.raises(ChildProcessFailedError, match="ended with status 1"):
        await send_request(process, "anything")


@pytest.mark.slow("the delay must be longer than the time limit")
async def test_reported_delays_do_not_count_towards_the_time_limit(program: LineProcess) -> None:
    await send_request(program, "ready")
    program.timeout_s = 2.5
    assert (await send_request(program, "compile"))[0] == "compile"


@pytest.mark.slow("the stall must be longer than the time limit")
@pytest.mark.parametrize("has_low_priority", [False, True])
@pytest.mark.usefixtures("program")
async def test_a_reply_that_arrives_while_the_parent_is_stalled_is_in_time(has_low_priority: bool) -> None:
    process = LineProcess("echoing_program", timeout_s=TIMEOUT_S, has_low_priority=has_low_priority)
    try:
        _, pid, *_ = await send_request(process, "ready")
        process.timeout_s = 2.5
        asyncio.get_running_loop().call_soon(threading.Event().wait, 3.0)
        assert (await send_request(process, "again"))[:2] == ["again", pid]
    finally:
        await process.end()


async def test_a_child_does_not_see_the_token(program: LineProcess) -> None:
    assert await send_request(program, "token") == ["none"]


def test_a_busy_child_ends_with_its_parent() -> None:
    read_end, write_end = os.pipe()
    command = [sys.executable, "-c", PROGRAM, str(write_end)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, pass_fds=(write_end,), bufsize=0) as child:
        os.close(write_end)
        child.stdin.write(b"token\nhang\n")
        assert os.read(read_end, 100)
        os.close(read_end)
        try:
            assert child.wait(TIMEOUT_S) == 0
        finally:
            child.kill()


@pytest.mark.parametrize("has_low_priority", [False, True])
async def test_only_the_timeout_of_a_process_of_low_priority_allows_for_load(
    program: LineProcess, monkeypatch: pytest.MonkeyPatch, has_low_priority: bool
) -> None:
    queried_pids: list[int] = []
    monkeypatch.setattr(
        "rapid.base.runtime.low_priority_timeout.read_queued_s", lambda pid: queried_pids.append(pid) or 0.0
    )
    process = LineProcess("echoing_program", timeout_s=program.timeout_s, has_low_priority=has_low_priority)
    _, pid, *_ = await send_request(process, "ready")
    await process.end()

    assert queried_pids == ([int(pid)] if has_low_priority else [])


def is_running(pid: str) -> bool:
    with contextlib.suppress(psutil.NoSuchProcess):
        return psutil.Process(int(pid)).status() != psutil.STATUS_ZOMBIE
    return False


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux lets a process adopt orphans")
@pytest.mark.parametrize(("kind", "end"), [("orphan", "hang"), ("daemon", "hang"), ("orphan", "die")])
async def test_the_programs_of_a_child_end_with_it(program, kind, end):
    (pid,) = await send_request(program, kind)
    assert is_running(pid)
    program.timeout_s = 0.2
    with pytest.raises(ChildProcessFailedError):
        await program.request(end)
    wait_until(lambda: not is_running(pid))


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux lets a process adopt orphans")
async def test_the_programs_of_a_job_end_with_it_unless_they_serve_later_jobs(program):
    *of_job, lasting = await send_request(program, "job")
    wait_until(lambda: not any(map(is_running, of_job)))
    assert is_running(lasting)
    await program.end()
    wait_until(lambda: not is_running(lasting))


async def test_a_killed_child_is_said_to_lack_memory(program):
    with pytest.raises(ChildProcessFailedError, match="lack of memory; run fewer workers"):
        await program.request("killed")
