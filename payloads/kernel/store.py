"""Manage the cache of compiled kernels, which all processes of a user share: one folder and one lock per kernel.

The cache is ``rapid-kernels`` in ``NUMBA_CACHE_DIR`` if that is set, and otherwise in ``XDG_CACHE_HOME`` or ``~/.cache``.
It may be read-only, for example in a container image. New kernels then go to the temporary folder.
"""

import contextlib
import fcntl
import os
import shutil
import tempfile
import time
from collections.abc import Callable, Iterator
from functools import cache
from pathlib import Path
from threading import Event

CACHE_NAME = "rapid-kernels"
LOCK_NAME = "lock"
DAY_S = 86400.0
MAX_UNUSED_DAYS = 60
"""Kernels that were not used for this long belong to old versions, and are deleted."""
POLL_INTERVAL_S = 0.05
REPORT_INTERVAL_S = 1.0
MAX_WAIT_S = 300.0
"""Timeout for a lock [s]. A process that holds one for longer is probably suspended."""


def _is_writable(folder: Path, mode: int) -> bool:
    try:
        folder.mkdir(mode=mode, parents=True, exist_ok=True)
        tempfile.TemporaryFile(dir=folder).close()
    except OSError:
        return False
    return True


def _configured_folder() -> Path | None:
    """Return the cache folder that the environment names or the default one; None for a user without a home folder."""
    parent = os.environ.get("NUMBA_CACHE_DIR") or os.environ.get("XDG_CACHE_HOME")
    try:
        return Path(parent or Path.home() / ".cache").absolute() / CACHE_NAME
    except RuntimeError:
        return None


@cache
def cache_folders() -> tuple[Path, ...]:
    """Return the cache folders. New kernels are written to the last one, if possible.

    The result is empty if the user has neither a home folder nor a private temporary folder.
    """
    configured = _configured_folder()
    if configured is not None and _is_writable(configured, 0o777):
        return (configured,)
    fallback = Path(tempfile.gettempdir()) / f"{CACHE_NAME}-{os.getuid()}"
    if _is_writable(fallback, 0o700):
        status = fallback.lstat()
        if status.st_uid == os.getuid() and not status.st_mode & 0o022:  # Otherwise other users could insert code.
            return (fallback,) if configured is None else (configured, fallback)
    return () if configured is None else (configured,)


def find_kernel_folder(name: str) -> Path | None:
    """Return the folder in which numba caches a kernel, or None if there is no cache.

    A kernel in a read-only cache is first copied to the writable one, so that more signatures can be added to it.
    """
    if not cache_folders():
        return None
    original, folder = cache_folders()[0] / name, cache_folders()[-1] / name
    if not folder.exists() and original.exists():
        try:
            with tempfile.TemporaryDirectory(dir=folder.parent, prefix=".") as temporary:
                copy = Path(temporary) / name
                copy.mkdir()
                for path in original.iterdir():
                    shutil.copyfile(path, copy / path.name)
                copy.rename(folder)
        except OSError:  # The disk is full, or another process has made the copy.
            return folder if folder.exists() else original
    with contextlib.suppress(OSError):
        os.utime(folder)  # This marks the kernel as used.
    return folder


@contextlib.contextmanager
def lock(folder: Path | None, *, on_wait: Callable[[], None]) -> Iterator[bool]:
    """Lock a kernel's folder for writing, and yield whether that succeeded.

    It fails if the folder is read-only, if the file system has no locks, or after `MAX_WAIT_S`. The operating system
    releases the lock if the process dies.

    Parameters
    ----------
    on_wait
        Called every `REPORT_INTERVAL_S` seconds while another process or thread holds the lock.
    """
    with contextlib.ExitStack() as stack:
        is_locked = False
        if folder is not None:
            with contextlib.suppress(OSError):
                folder.mkdir(parents=True, exist_ok=True)
                _delete_unused(folder.parent)
                is_locked = _acquire(stack.enter_context((folder / LOCK_NAME).open("a")).fileno(), on_wait)
        yield is_locked


def _acquire(descriptor: int, on_wait: Callable[[], None]) -> bool:
    start = next_report = time.monotonic()
    while (now := time.monotonic()) - start <= MAX_WAIT_S:
        with contextlib.suppress(BlockingIOError):
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
            return True
        if now >= next_report:
            next_report = now + REPORT_INTERVAL_S
            on_wait()
        Event().wait(POLL_INTERVAL_S)
    return False


def clear(folder: Path) -> bool:
    """Delete numba's files from a kernel's folder, and return whether that succeeded."""
    try:
        for path in folder.glob("*.nb[ic]"):
            path.unlink()
    except OSError:
        return False
    return True


@cache
def _delete_unused(cache_folder: Path) -> None:
    """Delete the kernels of old versions. Each process that compiles does this once."""
    oldest_allowed_mtime = time.time() - MAX_UNUSED_DAYS * DAY_S  # noqa: TID251 - compared with modification times
    for path in cache_folder.iterdir():
        with contextlib.suppress(OSError):
            if path.stat().st_mtime < oldest_allowed_mtime:
                shutil.rmtree(path) if path.is_dir() else path.unlink()


def count_kernels(*, limit: int | None = None) -> int:
    """Return the number of cached kernels, which grows while any process compiles. Counting stops at ``limit``."""
    names: set[str] = set()
    for index in (index for folder in cache_folders() for index in folder.glob("*/*.nbi")):
        names.add(index.parent.name)
        if len(names) == limit:
            break
    return len(names)
