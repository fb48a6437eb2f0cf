"""Kill, freeze or slow down processes, or simulate a full disk, with signals and resource limits."""

import contextlib
import os
import resource
import signal
import threading
import time
from collections.abc import Iterator
from pathlib import Path

import psutil
import redis
import structlog

from rapid.errors import StoreError

CYCLE_S = 0.1
"""Duration of one stop-and-run cycle of a slowed process [s]."""


def signal_process(pid: int, signal_number: signal.Signals) -> None:
    """Send a signal to a process; no effect if it has ended."""
    with contextlib.suppress(ProcessLookupError):
        os.kill(pid, signal_number)


def signal_group(pid: int, signal_number: signal.Signals) -> None:
    """Send a signal to a role and its child processes, which are one process group."""
    with contextlib.suppress(ProcessLookupError):
        os.killpg(pid, signal_number)


def list_children(pid: int) -> list[int]:
    """Return the child processes of a process."""
    try:
        return [child.pid for child in psutil.Process(pid).children()]
    except psutil.NoSuchProcess:
        return []


def kill_payload(pid: int) -> None:
    """Kill a worker's payload processes, or the worker itself if it has none yet."""
    for child in list_children(pid) or [pid]:
        signal_process(child, signal.SIGKILL)


def freeze(pid: int, for_s: float, *, alone: bool = False) -> threading.Timer:
    """Freeze a role, with or without its child processes, and continue it later; return the running timer."""
    (signal_process if alone else signal_group)(pid, signal.SIGSTOP)
    thaw = threading.Timer(for_s, signal_group, (pid, signal.SIGCONT))
    thaw.daemon = True
    thaw.start()
    return thaw


def slow_down(pid: int, running_fraction: float, for_s: float) -> threading.Thread:
    """Let a role run for only a fraction of the time, for a while. Return the running thread."""
    sleep_event = threading.Event()

    def alternate() -> None:
        end_s = time.monotonic() + for_s
        try:
            while time.monotonic() < end_s and psutil.pid_exists(pid):
                signal_group(pid, signal.SIGSTOP)
                sleep_event.wait(CYCLE_S * (1 - running_fraction))
                signal_group(pid, signal.SIGCONT)
                sleep_event.wait(CYCLE_S * running_fraction)
        finally:
            signal_group(pid, signal.SIGCONT)

    thread = threading.Thread(target=alternate, name=f"slows {pid}", daemon=True)
    thread.start()
    return thread


def _process_tree(pid: int) -> Iterator[psutil.Process]:
    with contextlib.suppress(psutil.NoSuchProcess):
        process = psutil.Process(pid)
        yield process
        yield from process.children(recursive=True)


def fill_disk(pid: int, for_s: float) -> threading.Timer:
    """Refuse all writes of a role and its child processes for a while, as on a full disk.

    Only Linux can limit another process. Elsewhere the role is frozen instead, which must not change the results either.
    """
    if not hasattr(resource, "prlimit"):
        structlog.get_logger().warning("A full disk cannot be simulated on this system, so the role is frozen instead")
        return freeze(pid, for_s)

    saved_limits: dict[int, tuple[int, int]] = {}
    for process in _process_tree(pid):
        with contextlib.suppress(psutil.Error, OSError):
            limits = resource.prlimit(process.pid, resource.RLIMIT_FSIZE)
            saved_limits[process.pid] = limits
            resource.prlimit(process.pid, resource.RLIMIT_FSIZE, (0, limits[1]))

    def restore_limits() -> None:
        # Processes started in the meantime have inherited the limit.
        for process in _process_tree(pid):
            with contextlib.suppress(psutil.Error, OSError, ProcessLookupError):
                hard_limit = resource.prlimit(process.pid, resource.RLIMIT_FSIZE)[1]
                soft_limit = saved_limits.get(process.pid, (hard_limit, hard_limit))[0]
                resource.prlimit(process.pid, resource.RLIMIT_FSIZE, (soft_limit, hard_limit))

    timer = threading.Timer(for_s, restore_limits)
    timer.daemon = True
    timer.start()
    return timer


def wait_for_append_only_file(url: str, timeout_s: float) -> None:
    """Wait until a Valkey's append-only file has all writes so far.

    While its disk is busy, the server keeps up to two seconds of acknowledged writes in memory.

    Raises
    ------
    StoreError
        Raised if they are not on the disk in time.
    """
    with redis.Redis.from_url(url, single_connection_client=True, socket_timeout=2 * timeout_s) as client:
        # WAITAOF waits only for the last write of its own connection, so make one that leaves no key behind.
        client.eval("redis.call('SET', KEYS[1], 1) redis.call('DEL', KEYS[1])", 1, "replay:last_write")
        is_written, _ = client.waitaof(1, 0, round(timeout_s * 1000))
    if not is_written:
        raise StoreError(f"Valkey has not written its append-only file within {timeout_s:g} s")


def truncate_append_only_file(folder: Path, *, lost_bytes: int = 0, since: bytes = b"") -> None:
    """Cut off the end of a Valkey's append-only file, as a power cut does.

    Parameters
    ----------
    lost_bytes
        Number of bytes to remove.
    since
        Remove everything from the first occurrence of this text on.

    Raises
    ------
    ValueError
        Raised if the text does not occur.
    """
    newest = max(folder.glob("*.incr.aof"), key=lambda path: path.stat().st_mtime_ns)
    size = newest.stat().st_size - lost_bytes
    if since and (size := newest.read_bytes().find(since)) < 0:
        raise ValueError(f"{newest.name} does not contain {since.decode()}")
    os.truncate(newest, max(size, 0))
