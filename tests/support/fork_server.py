"""Start roles, commands and their children from `multiprocessing`'s fork server, which has imported what they need.

Importing is most of what a short-lived process costs. A forked process runs ``python -m ...`` with its own pid, session,
environment and streams, so tests can freeze and kill it.

A forked process cannot reach the fork server, and cannot fork safely once it has threads. It therefore forks a few
*standby* processes before it begins, which become its first children. Later children start as in production.
"""

import asyncio
import contextlib
import fcntl
import functools
import json
import math
import multiprocessing
import multiprocessing.forkserver
import os
import runpy
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator, Mapping, Sequence
from multiprocessing.connection import Connection
from multiprocessing.process import BaseProcess
from pathlib import Path
from typing import IO, Any, NamedTuple
from unittest import mock

import pytest

from rapid.base.runtime.line_process import LineProcess
from rapid.system.supervisor import Supervisor
from tests.support.paths import ROOT
from tests.support.waiting import async_wait_until, wait_until

RAPID = [sys.executable, "-m", "rapid"]
N_STANDBYS = {"up": 6, "worker": 1, "gather": 2, "display": 1, "judge": 2}
"""The number of children that a command usually starts."""

_context = multiprocessing.get_context("forkserver")
_context.set_forkserver_preload(["tests.support.preload"])
_status_lock = threading.Lock()
"""`multiprocessing` reads an exit status only once, so two threads must not ask for it at the same time."""
_original_environment = dict(os.environ)
_standbys: list[tuple[BaseProcess, socket.socket]] = []
"""In a forked process, the unused standby processes, each with the socket on which it waits."""


class Command(NamedTuple):
    """The command ``python -m MODULE ARGUMENTS``, its surroundings, and how many standbys it gets."""

    module: str
    arguments: list[str]
    environment: dict[str, str]
    folder: str
    n_standbys: int = 0


class ProcessHandle:
    """The pid, the exit status and the signals of a forked process."""

    def __init__(self, process: BaseProcess) -> None:
        self._process = process
        self.pid = process.pid

    @property
    def returncode(self) -> int | None:
        """The exit status, negative for a signal, or None while the process runs."""
        with _status_lock:
            return self._process.exitcode

    def send_signal(self, number: int) -> None:
        if self.returncode is None:
            with contextlib.suppress(ProcessLookupError):
                os.kill(self.pid, number)

    def terminate(self) -> None:
        self.send_signal(signal.SIGTERM)

    def kill(self) -> None:
        self.send_signal(signal.SIGKILL)


class ForkedProcess(ProcessHandle):
    """The part of `subprocess.Popen` that the supervisor and the tests use, for the command ``python -m rapid ...``.

    The process always has its own session, reads from ``/dev/null``, and writes text.
    """

    def __init__(
        self,
        args: Sequence[object],
        *,
        env: Mapping[str, str] | None = None,
        cwd: Path | None = None,
        stdout: IO[Any] | int | None = None,
        stderr: IO[Any] | int | None = None,
        pass_fds: Sequence[int] = (),
        stdin: int = subprocess.DEVNULL,
        text: bool = True,
        start_new_session: bool = True,
    ) -> None:
        self.args = [str(word) for word in args]
        assert self.args[1:3] == RAPID[1:]
        assert (stdin, text, start_new_session) == (subprocess.DEVNULL, True, True)
        self.stdout: IO[str] | None = None
        with contextlib.ExitStack() as stack:
            if stdout == subprocess.PIPE:
                read_end, write_end = os.pipe()
                self.stdout, stdout = os.fdopen(read_end), stack.enter_context(os.fdopen(write_end, "w"))
            null = stack.enter_context(Path(os.devnull).open("r+"))
            descriptors = {number: number for number in (1, 2, *pass_fds)}
            for number, stream in enumerate((stdin, stdout, stderr)):
                if stream is not None:
                    descriptors[number] = (null if stream == subprocess.DEVNULL else stream).fileno()
            environment, folder = dict(os.environ if env is None else env), str(Path(cwd or ".").absolute())
            n_standbys = N_STANDBYS.get(self.args[3], 0) if Supervisor.start_process is not subprocess.Popen else 0
            command = Command("rapid", self.args[3:], environment, folder, n_standbys)
            super().__init__((_wake_standby if _standbys else _fork)(command, _duplicate(descriptors)))

    def poll(self) -> int | None:
        return self.returncode

    def wait(self, timeout: float | None = None) -> int:
        deadline = time.monotonic() + (math.inf if timeout is None else timeout)
        wait_until(lambda: self.poll() is not None or time.monotonic() > deadline, timeout_s=math.inf, interval_s=0.01)
        if self.returncode is None:
            raise subprocess.TimeoutExpired(self.args, timeout)
        return self.returncode


class ForkedChild(ProcessHandle):
    """The part of `asyncio.subprocess.Process` that `LineProcess` uses."""

    def __init__(self, process: BaseProcess, stdin: asyncio.WriteTransport) -> None:
        super().__init__(process)
        self.stdin = self._transport = stdin

    async def wait(self) -> int:
        await async_wait_until(lambda: self.returncode is not None, "the end of a child", interval_s=0.005)
        return self.returncode


def run_rapid(
    *arguments: object, text: bool = True, timeout: float = 240.0, **options: Any
) -> subprocess.CompletedProcess[Any]:
    """Run a ``rapid`` command to its end, and return its exit status and output. The options are those of `ForkedProcess`."""
    mode = "w+" if text else "w+b"
    with tempfile.TemporaryFile(mode) as stdout, tempfile.TemporaryFile(mode) as stderr:
        process = ForkedProcess([*RAPID, *arguments], **{"stdout": stdout, "stderr": stderr} | options)
        try:
            status = process.wait(timeout)
        finally:
            process.kill()
        stdout.seek(0)
        stderr.seek(0)
        return subprocess.CompletedProcess(process.args, status, stdout.read(), stderr.read())


@contextlib.contextmanager
def start_roles_with(start_process: type) -> Iterator[None]:
    """Start the roles of this process with `ForkedProcess` or `subprocess.Popen`, and their children in the same way."""
    start_child = _start_child if start_process is ForkedProcess else asyncio.create_subprocess_exec
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Supervisor, "start_process", start_process)
        patch.setattr(LineProcess, "start_process", staticmethod(start_child))
        yield


def _is_out_of_standbys() -> bool:
    """Return whether this is a forked process that must start its next child as in production."""
    while _standbys and not _standbys[-1][0].is_alive():  # A test has killed it.
        _standbys.pop()[1].close()
    return multiprocessing.parent_process() is not None and not _standbys


def _start_role(args: Sequence[str], **options: Any) -> Any:
    """In a forked ``rapid up``: start a role, with the arguments of `subprocess.Popen`."""
    return (subprocess.Popen if _is_out_of_standbys() else ForkedProcess)(args, **options)


async def _start_child(*args: str, stdin: int, pass_fds: Sequence[int], env: dict[str, str]) -> Any:
    """Start the child of a `LineProcess`, with the arguments of `asyncio.create_subprocess_exec`."""
    if _is_out_of_standbys():
        return await asyncio.create_subprocess_exec(*args, stdin=stdin, pass_fds=pass_fds, env=env)
    _, _, module, *arguments = args
    command = Command(module, arguments, env, str(Path.cwd()))
    read_end, write_end = os.pipe()
    files = _duplicate({0: read_end} | {number: number for number in (1, 2, *pass_fds)})
    os.close(read_end)
    with contextlib.ExitStack() as on_failure:
        pipe = on_failure.enter_context(os.fdopen(write_end, "wb"))
        if _standbys:
            process = _wake_standby(command, files)
        else:  # The first process waits for the server's imports, during which the event loop must go on.
            process = await asyncio.to_thread(_fork, command, files)
        transport, _ = await asyncio.get_running_loop().connect_write_pipe(asyncio.Protocol, pipe)
        on_failure.pop_all()
    return ForkedChild(process, transport)


def _duplicate(descriptors: dict[int, int]) -> dict[int, Connection]:
    """Duplicate open files, each as a `Connection`, which is how multiprocessing hands a file to a new process."""
    return {number: Connection(os.dup(descriptor)) for number, descriptor in descriptors.items()}


@functools.cache
def _start_server() -> None:
    """Start the fork server, without the folder and environment of the test that happens to need it first."""
    with contextlib.chdir(ROOT), mock.patch.dict(os.environ, _original_environment, clear=True):
        multiprocessing.forkserver.ensure_running()


def _fork(command: Command, files: dict[int, Connection]) -> BaseProcess:
    """Run a command in a process of the fork server, which takes over the files under their numbers."""
    has_session, report_session = _context.Pipe(duplex=False)
    with contextlib.ExitStack() as stack:
        for file in (*files.values(), has_session, report_session):
            stack.enter_context(file)
        process = _context.Process(target=_run_forked, args=(command, files, report_session))
        with _status_lock:
            _start_server()
            process.start()
        report_session.close()
        has_session.recv()  # From now on, `os.killpg` finds the process. EOFError means that it could not start.
    return process


def _run_forked(command: Command, files: dict[int, Connection], report: Connection) -> None:
    """In a process of the fork server: begin a session, and run the command."""
    os.setsid()
    report.send(True)
    report.close()
    _run(command, files)


def _wake_standby(command: Command, files: dict[int, Connection]) -> BaseProcess:
    """Run a command in a standby process, which takes over the files under their numbers."""
    process, connection = _standbys.pop()
    with connection:
        socket.send_fds(connection, [b" "], [file.fileno() for file in files.values()])
        connection.sendall(json.dumps([command, list(files)]).encode())
        connection.shutdown(socket.SHUT_WR)
        if command.module == "rapid":
            connection.recv(1)  # The standby closes its end when it has its own session.
    for file in files.values():
        file.close()
    return process


def _run_standby(connection: socket.socket) -> None:
    """In a standby process: wait for a command and run it, or end with the parent."""
    while _standbys:
        _standbys.pop()[1].close()
    with connection, connection.makefile() as stream:
        _, descriptors, _, _ = socket.recv_fds(connection, 1, maxfds=16)
        if not descriptors:
            return
        fields, numbers = json.load(stream)
        command = Command(*fields)
        if command.module == "rapid":  # A role has its own session, which its children share.
            os.setsid()
    multiprocessing.current_process().daemon = False  # Otherwise it may have no standbys of its own.
    _run(command, dict(zip(numbers, map(Connection, descriptors), strict=True)))


def _run(command: Command, files: dict[int, Connection]) -> None:
    """Become the process of a command: take over its surroundings, fork its standbys, and run it."""
    _take_over(command, files)
    Supervisor.start_process, LineProcess.start_process = staticmethod(_start_role), staticmethod(_start_child)
    for _ in range(command.n_standbys):
        ours, theirs = socket.socketpair()
        process = multiprocessing.get_context("fork").Process(target=_run_standby, args=(theirs,), daemon=True)
        _standbys.append((process, ours))
        with theirs:
            process.start()
    runpy.run_module(command.module, run_name="__main__", alter_sys=True)


def _take_over(command: Command, files: dict[int, Connection]) -> None:
    """Give this process the files, the folder, the environment and the arguments of a command."""
    # Move the files out of the way first, because one may have arrived under the number that another should get.
    moved = {number: fcntl.fcntl(file.fileno(), fcntl.F_DUPFD, max(files) + 1) for number, file in files.items()}
    sys.stdin.close()
    for file in files.values():
        file.close()
    for number, descriptor in moved.items():
        os.dup2(descriptor, number)
        os.close(descriptor)
    sys.stdin = os.fdopen(0, closefd=False)
    sys.stdout.reconfigure(line_buffering=True)
    os.chdir(command.folder)
    os.environ.clear()
    os.environ.update(command.environment)
    time.tzset()
    tempfile.tempdir = None
    sys.path[:0] = [command.folder, *filter(None, os.environ.get("PYTHONPATH", "").split(os.pathsep))]
    sys.argv = [command.module, *command.arguments]
    if command.module != "rapid":  # runpy warns about a module that is imported already.
        sys.modules.pop(command.module, None)
