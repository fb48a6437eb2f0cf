"""Start child processes by forking, so that they share the modules that this process has imported.

Importing takes most of a process's start, and most of its memory. But a process can be forked safely only before it has
threads or open databases. So it forks *standbys* at its start: copies that wait until they are told which module to run,
with which files and environment. A child that is needed later, for example after a crash, starts a new interpreter.
"""

import contextlib
import ctypes
import fcntl
import gc
import json
import os
import runpy
import select
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import traceback
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import IO, NamedTuple, NoReturn

from setproctitle import setproctitle

from rapid.base.runtime.process_start import SINGLE_THREAD_ENV
from rapid.base.text.json_text import encode_json

MAX_FILES = 16
MALLOPT_PARAMETERS = {"MALLOC_TRIM_THRESHOLD_": -1, "MALLOC_MMAP_THRESHOLD_": -3}
"""Variables that glibc reads only when a program starts, with the numbers by which ``mallopt`` sets them later."""

is_enabled = True
"""Whether standbys are forked. Tests turn this off in their own processes, which have a fork server."""

_idle: list["Standby"] = []


class ModuleCommand(NamedTuple):
    """The command ``python -m MODULE ARGUMENTS`` with its surroundings, and how many standbys it forks for itself."""

    module: str
    arguments: Sequence[str]
    environment: Mapping[str, str]
    has_own_session: bool = False
    n_standbys: int = 0
    folder: str = ""


class Standby:
    """A forked process that runs one command. Its methods are those of `subprocess.Popen`."""

    def __init__(self, pid: int, connection: socket.socket) -> None:
        self.pid = pid
        self.returncode: int | None = None
        self.stdout: IO[str] | None = None
        self._lock = threading.Lock()
        self._connection = connection

    def start(self, command: ModuleCommand, files: Mapping[int, int]) -> None:
        """Run a command. ``files`` maps the numbers of its files to descriptors of this process."""
        with self._connection as connection:
            socket.send_fds(connection, [b" "], list(files.values()))
            connection.sendall(encode_json([command, list(files)]))
            connection.shutdown(socket.SHUT_WR)

    def release(self) -> None:
        """End a standby that has no command."""
        self._connection.close()
        self.wait()

    def poll(self) -> int | None:
        """Return the exit status, which is negative for a signal; None while the process runs."""
        with self._lock:
            if self.returncode is None:
                self.returncode = self._collect_status()
            return self.returncode

    def _collect_status(self) -> int | None:
        pid, status = os.waitpid(self.pid, os.WNOHANG)
        return os.waitstatus_to_exitcode(status) if pid else None

    def _watch_end(self) -> int:
        return os.pidfd_open(self.pid)

    def open_end_descriptor(self) -> int:
        """Return a new file descriptor that is readable once the process has ended."""
        with self._lock:
            return self._watch_end() if self.returncode is None else os.eventfd(1)

    def wait(self, timeout: float | None = None) -> int:
        """Return the exit status. Raise `subprocess.TimeoutExpired` if the process runs for longer than the timeout [s]."""
        descriptor, poller = self.open_end_descriptor(), select.poll()
        try:
            poller.register(descriptor, select.POLLIN)
            poller.poll(None if timeout is None else 1000 * timeout)
        finally:
            os.close(descriptor)
        if (status := self.poll()) is None:
            raise subprocess.TimeoutExpired(f"process {self.pid}", timeout or 0.0)
        return status

    def send_signal(self, number: int) -> None:
        """Send a signal, unless the process has ended."""
        with self._lock:
            if self.returncode is None:
                os.kill(self.pid, number)

    def terminate(self) -> None:
        """Ask the process to end."""
        self.send_signal(signal.SIGTERM)

    def kill(self) -> None:
        """End the process at once."""
        self.send_signal(signal.SIGKILL)


def can_fork() -> bool:
    """Return whether this process can be forked: that `is_supported`, and it has one thread also in numerical libraries."""
    return threading.active_count() == 1 and SINGLE_THREAD_ENV.items() <= os.environ.items() and is_supported()


def is_supported() -> bool:
    """Return whether standbys are enabled, and the system is a Linux that can watch them."""
    if not is_enabled:
        return False
    try:
        os.close(os.pidfd_open(os.getpid()))
    except (AttributeError, OSError):
        return False
    return Path("/proc/self/fd").is_dir()


def fork_standbys(n: int) -> None:
    """Fork standbys if `can_fork` allows it. No database may be open, because SQLite's locks do not survive a fork."""
    if not can_fork():
        return
    sys.stdout.flush()
    sys.stderr.flush()
    gc.freeze()  # a collection would write to every object, and so copy the shared memory
    with contextlib.suppress(OSError):  # without memory for a copy, the child starts in the usual way
        for _ in range(n):
            _idle.append(_fork_standby())  # noqa: PERF401 - each standby must find the earlier ones in the list


def _fork_standby() -> Standby:
    connection, childs_end = socket.socketpair()
    with childs_end:
        if (pid := os.fork()) == 0:
            run_standby(childs_end)
    return Standby(pid, connection)


def take_standby() -> Standby | None:
    """Return an unused standby; None if there is none."""
    while _idle:
        if (standby := _idle.pop()).poll() is None:
            return standby
        standby.release()
    return None


def release_standbys() -> None:
    """End the unused standbys."""
    while _idle:
        _idle.pop().release()


def run_standby(connection: socket.socket) -> NoReturn:
    """In a standby: wait for a command and run it. Never return, because the callers' cleanup belongs to the parent."""
    status = 1
    try:
        signal.signal(signal.SIGINT, signal.SIG_IGN)
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
        while _idle:
            _idle.pop()._connection.close()
        _drop_inherited_files(keep=connection.fileno())
        setproctitle("rapid standby")
        if (command := _receive_command(connection)) is not None:
            fork_standbys(command.n_standbys)
            signal.signal(signal.SIGINT, signal.default_int_handler)
            runpy.run_module(command.module, run_name="__main__", alter_sys=True)
        status = 0
    except SystemExit as request:
        status = request.code if isinstance(request.code, int) else int(request.code is not None)
    except BaseException:  # noqa: BLE001 - this is the top level of the process
        traceback.print_exc()
    finally:
        with contextlib.suppress(OSError, ValueError):
            sys.stdout.flush()
            sys.stderr.flush()
        os._exit(status)


def _drop_inherited_files(*, keep: int) -> None:
    """Replace the parent's files with the null device. Closing them would free numbers that its objects still refer to."""
    descriptors = {int(path.name) for path in Path("/proc/self/fd").iterdir()}
    null = os.open(os.devnull, os.O_RDWR)
    for descriptor in descriptors - {2, keep, null}:
        os.dup2(null, descriptor, inheritable=descriptor < 2)


def _receive_command(connection: socket.socket) -> ModuleCommand | None:
    """Wait for a command, and give this process its files, environment and arguments. Return None if none will come."""
    with connection, connection.makefile() as stream:
        _, received, _, _ = socket.recv_fds(connection, 1, MAX_FILES)
        if not received:
            return None
        fields, numbers = json.load(stream)
    command = ModuleCommand(*fields)
    if command.has_own_session:
        os.setsid()
    # Move the files out of the way first, because one may have arrived under the number that another should get.
    moved = [fcntl.fcntl(descriptor, fcntl.F_DUPFD, max(*numbers, *received) + 1) for descriptor in received]
    for descriptor in received:
        os.close(descriptor)
    for number, descriptor in zip(numbers, moved, strict=True):
        os.dup2(descriptor, number)
        os.close(descriptor)
    sys.stdin = os.fdopen(0, closefd=False)
    sys.stdout, sys.stderr = (os.fdopen(n, "w", 1, errors="backslashreplace", closefd=False) for n in (1, 2))
    _take_surroundings(command)
    for name, parameter in MALLOPT_PARAMETERS.items():
        with contextlib.suppress(KeyError, ValueError, AttributeError):  # it is not set, or this is not glibc
            ctypes.CDLL(None).mallopt(parameter, int(os.environ[name]))
    sys.argv = [command.module, *command.arguments]
    setproctitle(" ".join(sys.argv))
    sys.modules.pop(command.module if command.module != "rapid" else "", None)  # runpy warns about an imported module
    return command


def _take_surroundings(command: ModuleCommand) -> None:
    """Take a command's environment and folder, with all that a new interpreter would have derived from them."""
    former_path = _read_python_path()
    if command.folder:
        os.chdir(command.folder)
    os.environ.clear()
    os.environ.update(command.environment)
    time.tzset()
    tempfile.tempdir = None
    if (path := _read_python_path()) != former_path:
        sys.path[:] = [*path, *(folder for folder in sys.path if folder not in former_path)]


def _read_python_path() -> list[str]:
    folders = filter(None, os.environ.get("PYTHONPATH", "").split(os.pathsep))
    return [os.path.abspath(folder) for folder in folders]  # noqa: PTH100 - as in `sys.path`, where links are not resolved
