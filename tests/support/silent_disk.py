"""A disk that can stop answering, as a hung file server does: Debian's bindfs, a FUSE file system, in a process of its own."""

import contextlib
import subprocess
from collections.abc import Iterator
from pathlib import Path

import psutil

from tests.support.waiting import wait_until


@contextlib.contextmanager
def mounted(files: Path, mount: Path) -> Iterator[int]:
    """Mount the folder ``files`` at ``mount``, and yield the process id of the file server."""
    for folder in (files, mount):
        folder.mkdir(parents=True, exist_ok=True)
    with subprocess.Popen(["bindfs", "-f", "--no-allow-other", "-o", "auto_unmount", files, mount]) as server:
        try:
            wait_until(lambda: mount.is_mount() or server.poll() is not None, "the mount")
            assert server.poll() is None, "bindfs cannot mount: this machine needs /dev/fuse"
            yield server.pid
        finally:
            server.terminate()


@contextlib.contextmanager
def suspended(*pids: int) -> Iterator[None]:
    """Suspend servers within the context, so that their clients get no response at all."""
    with contextlib.ExitStack() as stack:
        for server in map(psutil.Process, pids):
            server.suspend()
            stack.callback(server.resume)
        yield
