"""A *template*: a process that has imported modules, and forks standbys for a parent that cannot fork safely itself.

A test or a replay has threads and open databases, and may start many systems. The template ends with its parent. The
parent cannot wait for its grandchildren, so the template writes the exit status of each into a pipe.
"""

import contextlib
import gc
import os
import select
import signal
import socket
import struct
import subprocess
import sys
import threading
from collections.abc import Mapping
from pathlib import Path

from rapid.base.runtime.line_process import SECRET_VARIABLES
from rapid.base.runtime.process_start import SINGLE_THREAD_ENV
from rapid.base.runtime.standby import ModuleCommand, Standby, run_standby

NUMBER = struct.Struct("i")
"""The form of a pid and of an exit status."""
IMPORT_TIMEOUT_S = 120.0


class _TemplateStandby(Standby):
    """A standby that a template has forked."""

    def __init__(self, pid: int, connection: socket.socket, status_pipe: int) -> None:
        super().__init__(pid, connection)
        self._status_pipe = status_pipe
        os.set_blocking(status_pipe, False)

    def start(self, command: ModuleCommand, files: Mapping[int, int]) -> None:
        """Run a command in this process's working directory."""
        environment = {**command.environment, **SINGLE_THREAD_ENV}
        super().start(command._replace(environment=environment, folder=str(Path.cwd())), files)

    def _collect_status(self) -> int | None:
        try:
            report = os.read(self._status_pipe, NUMBER.size)
        except BlockingIOError:
            return None
        os.close(self._status_pipe)
        if report:
            return int(NUMBER.unpack(report)[0])

        with contextlib.suppress(ProcessLookupError):  # The template is gone, and nobody could report this one's end.
            os.kill(self.pid, signal.SIGKILL)
        return -signal.SIGKILL

    def _watch_end(self) -> int:
        return os.dup(self._status_pipe)


class Template:
    """The parent's side of a template.

    Parameters
    ----------
    module
        A module that imports what the standbys need, and then calls `serve_parent`.
    """

    def __init__(self, module: str) -> None:
        self._lock = threading.Lock()
        self._requests, templates_end = socket.socketpair()
        self._requests.settimeout(IMPORT_TIMEOUT_S)
        environment = {
            name: value for name, value in os.environ.items() if not name.upper().startswith(SECRET_VARIABLES)
        }
        with templates_end:
            self._process = subprocess.Popen(  # noqa: S603 - one of our own modules
                [sys.executable, "-P", "-m", module],
                env=environment | SINGLE_THREAD_ENV,
                stdin=templates_end.fileno(),
                stdout=subprocess.DEVNULL,
                stderr=subprocess.DEVNULL,  # A mistake shows when the child starts a new interpreter instead.
                start_new_session=True,
            )

    def fork(self) -> Standby | None:
        """Return a new standby, once the imports are done; None if the template has failed."""
        connection, childs_end = socket.socketpair()
        status_pipe, write_end = os.pipe()
        with self._lock, childs_end:
            try:
                socket.send_fds(self._requests, [b" "], [childs_end.fileno(), write_end])
                (pid,) = NUMBER.unpack(self._requests.recv(NUMBER.size))
            except (OSError, struct.error):
                connection.close()
                os.close(status_pipe)
                self.close()
                return None
            finally:
                os.close(write_end)
        return _TemplateStandby(pid, connection, status_pipe)

    def close(self) -> None:
        """End the template."""
        self._requests.close()
        self._process.kill()
        self._process.wait()


def serve_parent() -> None:
    """In a template: fork a standby for each request, and report its end, until the parent has ended."""
    gc.freeze()
    children: dict[int, tuple[int, int]] = {}
    with socket.socket(fileno=os.dup(0)) as requests:
        while True:
            ready, _, _ = select.select([requests.fileno(), *children], [], [])
            for end_descriptor in children.keys() & set(ready):
                _report_end(*children.pop(end_descriptor))
                os.close(end_descriptor)
            if requests.fileno() not in ready:
                continue

            _, descriptors, _, _ = socket.recv_fds(requests, 1, 2)
            if not descriptors:
                return
            with socket.socket(fileno=descriptors[0]) as connection:
                if (pid := os.fork()) == 0:
                    run_standby(connection)
            children[os.pidfd_open(pid)] = pid, descriptors[1]
            requests.sendall(NUMBER.pack(pid))


def _report_end(pid: int, status_pipe: int) -> None:
    status = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
    with contextlib.suppress(BrokenPipeError):
        os.write(status_pipe, NUMBER.pack(status))
    os.close(status_pipe)
