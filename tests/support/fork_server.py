"""Start roles, commands and their children from `multiprocessing`'s fork server, which has imported what they need.

Importing is most of what a short-lived process costs. Every process therefore begins as a *standby*: a forked process
that waits on a socket for a command and its files. It then runs ``python -m ...`` with its own pid, environment and
streams, so tests can freeze and kill it.

Tests get their standbys from the fork server. A forked process cannot reach that server, and cannot fork safely once it
has threads, so it forks a few standbys before it begins. When it has used them up, its children start as in production.
"""

import asyncio
import contextlib
import fcntl
import functools
import itertools
import json
import math
import multiprocessing
import multiprocessing.forkserver
import os
import runpy
import secrets
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator, Mapping, Sequence
from multiprocessing.context import BaseContext
from multiprocessing.process import BaseProcess
from pathlib import Path
from typing import IO, Any, NamedTuple
from unittest import mock

from rapid.base.runtime import standby
from rapid.base.runtime.line_process import LineProcess
from rapid.job_queue import valkey
from rapid.system.supervisor import Supervisor
from tests.support.paths import ROOT
from tests.support.waiting import async_wait_until, wait_until

RAPID = [sys.executable, "-m", "rapid"]
N_STANDBYS = {"up": 7, "worker": 2, "gather": 2, "display": 1, "judge": 3, "pytest": 5}
"""The number of children that a command usually starts."""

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
    has_own_session: bool = False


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
    """The part of `subprocess.Popen` that the supervisor and the tests use, for a command ``python -m ...``.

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
        n_standbys: int | None = None,
    ) -> None:
        self.args = [str(word) for word in args]
        _, option, module, *arguments = _without_safe_path(self.args)
        assert (option, stdin, text, start_new_session) == ("-m", subprocess.DEVNULL, True, True)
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
            if n_standbys is None:
                n_standbys = N_STANDBYS.get(arguments[0] if module == "rapid" else module, 0)
            if Supervisor.start_process is subprocess.Popen:  # The test wants children that start as in production.
                n_standbys = 0
            command = Command(module, arguments, environment, folder, n_standbys, has_own_session=True)
            super().__init__(_start_command(command, descriptors))

    def poll(self) -> int | None:
        return self.returncode

    def wait(self, timeout: float | None = None) -> int:
        deadline = time.monotonic() + (math.inf if timeout is None else timeout)
        # A supervisor waits without a timeout for as long as a role runs, so it must not ask often.
        interval_s = 0.1 if timeout is None else 0.01
        wait_until(
            lambda: self.poll() is not None or time.monotonic() > deadline, timeout_s=math.inf, interval_s=interval_s
        )
        if self.returncode is None:
            raise subprocess.TimeoutExpired(self.args, timeout)
        return self.returncode


class ForkedChild(ProcessHandle):
    """The part of `asyncio.subprocess.Process` that `LineProcess` uses."""

    async def wait(self) -> int:
        await async_wait_until(lambda: self.returncode is not None, "the end of a child", interval_s=0.005)
        return self.returncode


def run_rapid(*arguments: object, **options: Any) -> subprocess.CompletedProcess[Any]:
    """Run a ``rapid`` command to its end. See `run_module`."""
    return run_module("rapid", *arguments, **options)


def run_module(
    module: str, *arguments: object, text: bool = True, timeout: float = 240.0, **options: Any
) -> subprocess.CompletedProcess[Any]:
    """Run ``python -m MODULE`` to its end, and return its status and output. The options are those of `ForkedProcess`."""
    mode = "w+" if text else "w+b"
    with tempfile.TemporaryFile(mode) as stdout, tempfile.TemporaryFile(mode) as stderr:
        process = ForkedProcess(
            [sys.executable, "-m", module, *arguments], **{"stdout": stdout, "stderr": stderr} | options
        )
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
    with (
        mock.patch.object(Supervisor, "start_process", start_process),
        mock.patch.object(LineProcess, "start_process", staticmethod(start_child)),
        mock.patch.object(standby, "is_enabled", new=False),
    ):
        yield


@functools.cache
def get_fork_context() -> BaseContext:
    """Start the fork server, and wait for its imports."""
    context = multiprocessing.get_context("forkserver")
    context.set_forkserver_preload(["tests.support.preload"])
    with _status_lock:
        # The server must not get the folder and environment of the test that happens to need it first.
        with contextlib.chdir(ROOT), mock.patch.dict(os.environ, _original_environment, clear=True):
            multiprocessing.forkserver.ensure_running()
        context.Process().start()
    return context


def _without_safe_path(args: Sequence[str]) -> list[str]:
    """Return a command line without Python's ``-P``. A fork has the path of its server anyway."""
    return [args[0], *args[1 + (args[1] == "-P") :]]


def _is_out_of_standbys() -> bool:
    """Return whether this is a forked process that must start its next child as in production."""
    if multiprocessing.parent_process() is None:
        return False
    while _standbys and not _standbys[-1][0].is_alive():  # A test has killed it.
        _standbys.pop()[1].close()
    return not _standbys


def _start_role(args: Sequence[str], **options: Any) -> Any:
    """In a forked ``rapid up``: start a role, with the arguments of `subprocess.Popen`."""
    return (subprocess.Popen if _is_out_of_standbys() else ForkedProcess)(args, **options)


async def _start_child(*args: str, stdin: int, pass_fds: Sequence[int], env: dict[str, str]) -> Any:
    """Start the child of a `LineProcess`, with the arguments of `asyncio.create_subprocess_exec`."""
    if _is_out_of_standbys():
        return await asyncio.create_subprocess_exec(*args, stdin=stdin, pass_fds=pass_fds, env=env)
    if not _standbys:  # The event loop must go on during the server's imports.
        await asyncio.to_thread(get_fork_context)
    _, _, module, *arguments = _without_safe_path(args)
    descriptors = {0: stdin} | {number: number for number in (1, 2, *pass_fds)}
    return ForkedChild(_start_command(Command(module, arguments, env, str(Path.cwd())), descriptors))


def _start_command(command: Command, descriptors: dict[int, int]) -> BaseProcess:
    """Run a command in a standby. ``descriptors`` maps the numbers of its files to our own descriptors."""
    if _standbys:
        process, connection = _standbys.pop()
    else:
        context = get_fork_context()
        with _status_lock:  # Starting a process reads the exit status of all others.
            process, connection = _fork_standby(context)
    with connection:
        socket.send_fds(connection, [b" "], list(descriptors.values()))
        connection.sendall(json.dumps([command, list(descriptors)]).encode())
        connection.shutdown(socket.SHUT_WR)
        connection.recv(1)  # The standby closes its end when it has its session, in which `os.killpg` finds it.
    return process


def _fork_standby(context: BaseContext) -> tuple[BaseProcess, socket.socket]:
    """Return a new standby, and the socket on which it waits."""
    ours, theirs = socket.socketpair()
    process = context.Process(target=_run_standby, args=(theirs, ours), daemon=True)
    with theirs:
        process.start()
    return process, ours


def _run_standby(connection: socket.socket, parents_end: socket.socket) -> None:
    """In a standby: wait for a command and run it, or end with the parent."""
    parents_end.close()
    while _standbys:  # These belong to the parent.
        _standbys.pop()[1].close()
    with connection, connection.makefile() as stream:
        _, descriptors, _, _ = socket.recv_fds(connection, 1, maxfds=16)
        if not descriptors:
            return
        fields, numbers = json.load(stream)
        command = Command(*fields)
        if command.has_own_session:
            os.setsid()
    _take_over(command, dict(zip(numbers, descriptors, strict=True)))
    Supervisor.start_process, LineProcess.start_process = staticmethod(_start_role), staticmethod(_start_child)
    standby.is_enabled = False
    multiprocessing.current_process().daemon = False  # Otherwise it may have no standbys of its own.
    for _ in range(command.n_standbys):
        _standbys.append(_fork_standby(multiprocessing.get_context("fork")))
    runpy.run_module(command.module, run_name="__main__", alter_sys=True)


def _take_over(command: Command, descriptors: dict[int, int]) -> None:
    """Give this process the files, the folder, the environment and the arguments of a command."""
    # Move the files out of the way first, because one may have arrived under the number that another should get.
    moved = {number: fcntl.fcntl(old, fcntl.F_DUPFD, max(descriptors) + 1) for number, old in descriptors.items()}
    sys.stdin.close()
    for descriptor in descriptors.values():
        os.close(descriptor)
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
    valkey._port_counter = itertools.count(secrets.randbits(16))  # Otherwise all forks choose the same ports.
    sys.path[:0] = [command.folder, *filter(None, os.environ.get("PYTHONPATH", "").split(os.pathsep))]
    sys.argv = [command.module, *command.arguments]
    if command.module != "rapid":  # runpy warns about a module that is imported already.
        sys.modules.pop(command.module, None)
