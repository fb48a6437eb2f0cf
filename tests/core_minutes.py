"""Run a command, print the CPU time of all the processes that it started, and exit with its status.

``time`` misses processes that outlive their parent, such as the fork server of the tests with all its children. On Linux,
this process adopts them, so that they count too.
"""

import ctypes
import os
import signal
import sys

PR_SET_CHILD_SUBREAPER = 36
"""The option of ``prctl`` that makes a process the parent of its orphaned descendants."""

MAX_LINGERING_S = 10
"""Time to wait for processes that end after the command."""


def wait_for_orphans() -> None:
    """Wait until no child is left, for at most `MAX_LINGERING_S`."""

    def give_up(*_: object) -> None:
        raise TimeoutError

    signal.signal(signal.SIGALRM, give_up)
    signal.alarm(MAX_LINGERING_S)
    try:
        while True:
            os.wait()
    except (ChildProcessError, TimeoutError):
        signal.alarm(0)


def main(command: list[str]) -> int:
    """Run the command, and return its exit status."""
    if sys.platform == "linux":
        ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    started = os.posix_spawnp(command[0], command, os.environ)
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # The terminal sends Ctrl-C to the command as well.
    signal.signal(signal.SIGTERM, lambda number, _frame: os.kill(started, number))
    ended, status = os.wait()
    while ended != started:
        ended, status = os.wait()
    wait_for_orphans()
    times = os.times()
    print(f"{(times.children_user + times.children_system) / 60:.1f} core-minutes in all processes", flush=True)
    exit_code = os.waitstatus_to_exitcode(status)
    return exit_code if exit_code >= 0 else 128 - exit_code


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
