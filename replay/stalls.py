"""End work that has stopped making progress, and say where it hangs."""

import contextlib
import re
import signal
import sysconfig
import threading
import time
import traceback
from collections.abc import Iterable, Iterator
from pathlib import Path
from types import FrameType
from typing import NamedTuple, TypeVar

import psutil

from rapid.base.runtime.iterables import drop_repeats
from rapid.base.runtime.stack_dumps import STACK_SIGNAL
from rapid.errors import RapidError
from rapid.system.supervisor import Supervisor

T = TypeVar("T")

STALL_S = 180.0
"""A night without progress for this time has failed."""

POLL_S = 0.05
DUMP_TIMEOUT_S = 2.0
N_SHOWN_FRAMES = 4

WATCHDOG_SIGNAL = signal.SIGUSR2
"""It is not SIGALRM, which pytest-timeout uses."""

IDLE_FUNCTIONS = frozenset({"run_role", "main", "serve_lines", "end_with_parent", "_run_calls"})
"""Our functions in which a thread waits for work."""

_DUMPED_FRAME = re.compile(r'File "(.+)", line (\d+) in (\S+)')

_progress = threading.Event()


class StalledError(RapidError):
    """A replay or a recording has stopped making progress."""

    code = "stalled"


class _Interrupt(BaseException):
    """Ends the watched code, even if that catches every `Exception`."""


class _Frame(NamedTuple):
    file: str
    line: str
    function: str


def note_progress() -> None:
    """Tell `watch_progress` that the work goes on."""
    _progress.set()


def with_progress(items: Iterable[T]) -> Iterator[T]:
    """Yield the items of a loop whose length grows with the night, and note each one as progress."""
    for item in items:
        note_progress()
        yield item


@contextlib.contextmanager
def watch_progress(stall_s: float) -> Iterator[None]:
    """Raise `StalledError` if the block notes no progress for some time. Only the main thread can be interrupted."""
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    ended = threading.Event()

    def interrupt(_number: int, frame: FrameType | None) -> None:
        if not ended.is_set():
            stack = reversed(traceback.extract_stack(frame))
            raise _Interrupt(_describe_stack(_Frame(one.filename, str(one.lineno), one.name) for one in stack))

    def watch(thread_id: int) -> None:
        while _progress.wait(min(stall_s, threading.TIMEOUT_MAX)):
            _progress.clear()
            if ended.wait(POLL_S):
                return
        signal.pthread_kill(thread_id, WATCHDOG_SIGNAL)

    previous_handler = signal.signal(WATCHDOG_SIGNAL, interrupt)
    watchdog = threading.Thread(target=watch, args=(threading.get_ident(),), name="watchdog", daemon=True)
    watchdog.start()
    try:
        yield
    except _Interrupt as place:
        raise StalledError(f"no progress for {stall_s:g} s in {place}") from None
    finally:
        ended.set()
        note_progress()
        watchdog.join()
        signal.signal(WATCHDOG_SIGNAL, previous_handler)


def locate_roles(supervisor: Supervisor) -> list[str]:
    """Return where the busy threads of the roles and their children are. A process that is still starting may end."""
    places = []
    pids = supervisor.processes()
    for name in supervisor.role_names:
        if name not in pids:
            places.append(f"{name} is not running:\n{supervisor.read_log_tail(name)}")
            continue
        with contextlib.suppress(psutil.NoSuchProcess):
            role = psutil.Process(pids[name])
            for process in with_progress((role, *role.children())):
                places += [f"{name} {place}" for place in _locate_threads(process, supervisor.get_log_path(name))]
    return drop_repeats(places)


def _locate_threads(process: psutil.Process, log: Path) -> Iterator[str]:
    if process.status() == psutil.STATUS_STOPPED:
        yield "is suspended"
        return
    for stack in _dump_stacks(process, log).split("\n\n"):
        frames = [frame for frame in map(_Frame._make, _DUMPED_FRAME.findall(stack)) if not _is_python(frame)]
        if frames and frames[0].function not in IDLE_FUNCTIONS:
            yield f"is in {_describe_stack(frames)}"


def _dump_stacks(process: psutil.Process, log: Path) -> str:
    start = size = log.stat().st_size
    process.send_signal(STACK_SIGNAL)

    deadline_s = time.monotonic() + DUMP_TIMEOUT_S
    while time.monotonic() < deadline_s and process.status() != psutil.STATUS_ZOMBIE:
        time.sleep(POLL_S)  # noqa: TID251 - no event announces the end of a dump
        previous_size, size = size, log.stat().st_size
        if start < size == previous_size:
            break
    return log.read_bytes()[start:].decode(errors="replace")


def _is_python(frame: _Frame) -> bool:
    """Return whether a frame is in the standard library."""
    return frame.file.startswith(("<", sysconfig.get_path("stdlib"))) and "-packages/" not in frame.file


def _describe_stack(frames: Iterable[_Frame]) -> str:
    """Return the innermost frame, and its callers. Those in other libraries are left out."""
    innermost, *callers = (frame for frame in frames if not _is_python(frame))
    own = [frame for frame in callers if not re.search(r"-packages/(?!rapid/|payloads/|replay/)", frame.file)]
    shown = [innermost, *own][:N_SHOWN_FRAMES]
    return ", called by ".join(f"{one.function} ({Path(*Path(one.file).parts[-3:])}:{one.line})" for one in shown)
