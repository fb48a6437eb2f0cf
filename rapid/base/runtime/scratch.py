"""Choose the folder for large scratch files. The usual temporary folder is often a small file system in memory."""

import contextlib
import fcntl
import os
import shutil
import socket
import tempfile
from collections.abc import Iterator
from pathlib import Path

LOCK_NAME = f"{socket.gethostname()}.lock"
"""The file that is locked while a temporary folder is in use. Locks need not reach other machines."""

_candidates = [Path("/var/tmp")]  # noqa: S108 - by convention it is on a disk, and `tempfile` makes the files


def prefer_scratch_folder(folder: Path) -> None:
    """Have this process use a folder, usually the data folder, unless ``TMPDIR`` names another."""
    _candidates.insert(0, folder)


def find_scratch_folder() -> Path:
    """Return the folder for large files that live no longer than this process."""
    if not os.environ.get("TMPDIR"):
        for folder in _candidates:
            if folder.is_dir() and os.access(folder, os.W_OK):
                return folder
    return Path(tempfile.gettempdir())


@contextlib.contextmanager
def make_scratch_folder(prefix: str) -> Iterator[Path]:
    """Make a temporary folder, and remove those with the same prefix that this user's killed processes have left."""
    parent = find_scratch_folder()
    for lock_path in parent.glob(f"{prefix}*/{LOCK_NAME}"):
        with contextlib.suppress(OSError), lock_path.open("r+") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            if lock_path.parent.lstat().st_uid == os.getuid():
                shutil.rmtree(lock_path.parent)

    with tempfile.TemporaryDirectory(prefix=prefix, dir=parent) as name, (Path(name) / "new.lock").open("w") as lock:
        with contextlib.suppress(OSError):  # Without locks, the folder is never taken for abandoned.
            fcntl.flock(lock, fcntl.LOCK_EX)
            Path(lock.name).rename(Path(name) / LOCK_NAME)
        yield Path(name)


def describe_full_folder(error: OSError) -> str:
    """Return which folder has no space, and what to do. A failed write names no file, so the folder may be a guess."""
    temporary_folders = [find_scratch_folder(), Path(tempfile.gettempdir())]
    advice = "free some space, or set TMPDIR to a folder on a larger disk"
    if not isinstance(error.filename, str | Path):
        return f"{error.strerror}, probably in {_choose_fuller(*temporary_folders)}; {advice}"

    path = Path(error.filename)
    folder = path if path.is_dir() else path.parent
    return f"{error.strerror} in {folder}; {advice if folder in temporary_folders else 'free some space'}"


def _choose_fuller(first: Path, second: Path) -> Path:
    """Return the folder with less free space; the first if they share a disk, whose space changes between two readings."""
    with contextlib.suppress(OSError):
        if first.stat().st_dev == second.stat().st_dev:
            return first
    return min(first, second, key=_count_free_bytes)


def _count_free_bytes(folder: Path) -> int:
    with contextlib.suppress(OSError):
        return shutil.disk_usage(folder).free
    return 0
