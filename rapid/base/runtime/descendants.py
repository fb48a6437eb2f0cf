"""End the programs that a child process has started, such as a payload's plate solver.

The child leads a process group, which can be killed even after the child has crashed. Programs that leave the group are
found as its descendants. On Linux, that includes those whose own parents have ended.
"""

import contextlib
import ctypes
import os
import signal
import subprocess
import sys
import threading
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Any
from weakref import WeakSet

if TYPE_CHECKING:
    import psutil

PR_SET_CHILD_SUBREAPER = 36

KILL_TIMEOUT_S = 1.0

_lasting_processes: "WeakSet[subprocess.Popen[bytes]]" = WeakSet()
_start_lock = threading.Lock()


def adopt_descendants() -> None:
    """Make this process the leader of a group, and the parent of all orphans among its descendants."""
    with contextlib.suppress(PermissionError):  # It leads a session, and so a group.
        os.setpgid(0, 0)
    signal.signal(signal.SIGTTOU, signal.SIG_IGN)  # Its log may be a terminal, whose foreground it has just left.
    if sys.platform == "linux":
        ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)


def start_lasting_process(command: Sequence[str], **options: Any) -> "subprocess.Popen[bytes]":
    """Start a program that serves later jobs too, so that `end_new_descendants` spares it."""
    with _start_lock:
        process = subprocess.Popen(command, **options)  # noqa: S603 - the callers give fixed programs
        _lasting_processes.add(process)
    return process


def kill_descendants(pid: int) -> None:
    """Kill all descendants of a running process."""
    import psutil

    with contextlib.suppress(psutil.Error):
        _kill(psutil.Process(pid).children(recursive=True))


def kill_group(pid: int) -> None:
    """Kill the group that a process leads or has led, if there is one."""
    with contextlib.suppress(ProcessLookupError, PermissionError):
        os.killpg(pid, signal.SIGKILL)


@contextlib.contextmanager
def end_new_descendants() -> Iterator[None]:
    """Kill the programs that are started within the context, and outlive it."""
    earlier = _list_children()
    try:
        yield
    finally:
        for child in _list_children() - earlier:
            _end_tree(child)


def _list_children() -> "set[psutil.Process]":
    """Return the children of this process, except the lasting ones."""
    if sys.platform == "linux":
        try:
            os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT)
        except ChildProcessError:
            return set()  # This is usual, and much quicker than reading all processes.
    import psutil

    with _start_lock:
        lasting = {process.pid for process in _lasting_processes}
        return {child for child in psutil.Process().children() if child.pid not in lasting}


def _end_tree(root: "psutil.Process") -> None:
    import psutil

    with contextlib.suppress(psutil.Error):
        processes = [root, *root.children(recursive=True)]
        _kill(processes)
        psutil.wait_procs(processes, timeout=KILL_TIMEOUT_S)


def _kill(processes: "Sequence[psutil.Process]") -> None:
    import psutil

    for process in processes:
        with contextlib.suppress(psutil.Error):
            process.kill()
