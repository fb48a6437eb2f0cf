"""The folder in which `rapid judge` keeps its stores between runs: one subfolder, an *entry*, for each series of files.

A run works on a copy of an entry, and replaces the entry by renaming. So a killed run leaves only a draft, which the next
one deletes. Files that are never changed in place are hard links where the file system allows that.
"""

import contextlib
import fcntl
import os
import shutil
from collections.abc import Iterator
from pathlib import Path

CACHE_NAME = "rapid-judge"
LOCK_NAME, DRAFT_NAME = "lock", "draft"


def link_or_copy(source: str | Path, target: str | Path) -> None:
    """Give a file a further name, or copy it to another file system."""
    try:
        os.link(source, target)
    except OSError:
        shutil.copy2(source, target)


def list_file_sizes(folder: Path) -> dict[str, int]:
    """Return the size of each file below a folder, by its relative path."""
    paths = (Path(parent, name) for parent, _, names in os.walk(folder) for name in names)
    return {str(path.relative_to(folder)): path.stat().st_size for path in paths}


class CacheFolder:
    """A private folder with a budget. The entries that were used longest ago are deleted first. Methods raise `OSError`."""

    def __init__(self, path: Path, *, budget_bytes: float) -> None:
        self._path, self.budget_bytes = path, budget_bytes

    @classmethod
    def of_user(cls, budget_mb: float) -> "CacheFolder | None":
        """Return the cache in the user's cache folder; None without a budget, or if it cannot be made private."""
        if not budget_mb:
            return None
        try:
            path = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache").absolute() / CACHE_NAME
            path.mkdir(mode=0o700, parents=True, exist_ok=True)
            if path.stat().st_uid != os.getuid():
                return None
            path.chmod(0o700)
        except (OSError, RuntimeError):  # The user has no home folder, or may not write to it.
            return None
        return cls(path, budget_bytes=budget_mb * 1e6)

    @contextlib.contextmanager
    def _lock(self) -> Iterator[None]:
        with (self._path / LOCK_NAME).open("a") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            yield

    @contextlib.contextmanager
    def read(self, name: str) -> Iterator[Path]:
        """Yield the folder of an entry, which no other process changes meanwhile."""
        with self._lock():
            os.utime(self._path / name)
            yield self._path / name

    @contextlib.contextmanager
    def write(self, name: str) -> Iterator[Path]:
        """Yield an empty folder, which then takes the place of an entry."""
        draft, entry = self._path / DRAFT_NAME, self._path / name
        with self._lock():
            shutil.rmtree(draft, ignore_errors=True)
            draft.mkdir()
            try:
                yield draft
                shutil.rmtree(entry, ignore_errors=True)
                draft.rename(entry)
            finally:
                shutil.rmtree(draft, ignore_errors=True)
            self._trim()

    def _trim(self) -> None:
        n_bytes = 0
        for entry in sorted(filter(Path.is_dir, self._path.iterdir()), key=lambda path: -path.stat().st_mtime_ns):
            n_bytes += sum(list_file_sizes(entry).values())
            if n_bytes > self.budget_bytes:
                shutil.rmtree(entry)
