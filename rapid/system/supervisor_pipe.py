"""A pipe between a supervisor and its roles. It closes when the supervisor ends for any reason.

A role started alone has no such pipe. ``PR_SET_PDEATHSIG`` is not used, because it is Linux only and is sent when the
*thread* that started a process ends.
"""

import asyncio
import contextlib
import os
import stat
import subprocess

PIPE_VARIABLE = "_RAPID_LIFELINE_FD"
"""Variable with the file descriptor of the pipe, set by the supervisor. It is not a user setting."""

HEARTBEAT, HEARTBEAT_INTERVAL_S = "\x06\n", 2.0
"""The line that a role's event loop prints for its supervisor, and the interval."""

GUARD_SCRIPT = 'read -r _; kill "$0"'
"""Shell script: wait until the pipe closes, then stop a process. A shell is used as it needs 1 MB; Python needs 30 MB."""


class SupervisorPipe:
    """The supervisor's ends of the pipes.

    There are two pipes. The *supervisor* pipe closes when the supervisor exits. The roles also keep the *roles* pipe
    open, so it closes only after the last role has exited. Only then may the Redis server stop.
    """

    def __init__(self) -> None:
        self._supervisor_read, self._supervisor_write = os.pipe()
        self._roles_read, self._roles_write = os.pipe()

    @property
    def pass_fds(self) -> tuple[int, ...]:
        """File descriptors that a role inherits."""
        return (self._supervisor_read, self._roles_write)

    @property
    def environment(self) -> dict[str, str]:
        """Environment variables for a role."""
        return {PIPE_VARIABLE: str(self._supervisor_read)}

    def guard(self, pid: int) -> "subprocess.Popen[bytes]":
        """Start a process that terminates the process ``pid`` after the supervisor and all roles have exited."""
        return subprocess.Popen(  # noqa: S603 - a constant script
            ["/bin/sh", "-c", GUARD_SCRIPT, str(pid)],
            stdin=self._roles_read,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            start_new_session=True,
        )

    def close(self) -> None:
        """Close the supervisor's ends, which signals running roles to stop."""
        for descriptor in (self._supervisor_read, self._supervisor_write, self._roles_read, self._roles_write):
            with contextlib.suppress(OSError):
                os.close(descriptor)


def is_supervised() -> bool:
    """Return whether `rapid up` has started this process."""
    return PIPE_VARIABLE in os.environ


def stop_with_supervisor(stop: asyncio.Event) -> None:
    """Set an event when the supervisor of this process has ended, and send it heartbeats; do nothing without one."""
    text = os.environ.get(PIPE_VARIABLE, "")
    if not text.isdigit():
        return
    descriptor = int(text)
    try:
        if not stat.S_ISFIFO(os.fstat(descriptor).st_mode):
            return
    except OSError:
        return  # a process started by a role: it inherited the variable but not the file
    loop = asyncio.get_running_loop()

    def on_pipe_closed() -> None:
        loop.remove_reader(descriptor)
        stop.set()

    def beat() -> None:
        with contextlib.suppress(OSError):
            os.write(1, HEARTBEAT.encode())
            loop.call_later(HEARTBEAT_INTERVAL_S, beat)

    loop.add_reader(descriptor, on_pipe_closed)
    loop.call_soon(beat)
