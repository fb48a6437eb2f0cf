"""The folder in which `rapid judge` keeps its work between runs.

Each *entry* is a ZIP file, whose checksums reveal any damage. It gets its name by renaming, so that runs need no lock, and a
killed run leaves only a draft, which a later one deletes.
"""

import contextlib
import os
import shutil
import tempfile
from collections.abc import Iterator, Mapping
from pathlib import Path
from zipfile import BadZipFile, ZipFile

from rapid.base.runtime.clock import utc_now

CACHE_NAME = "rapid-judge"
ENTRY_SUFFIX = ".zip"

MAX_DRAFT_AGE_S = 3600.0
"""Time after its last change at which a draft no longer belongs to a living run."""

ENTRY_ERRORS = (OSError, BadZipFile, EOFError, KeyError, ValueError, NotImplementedError, RuntimeError)
"""The errors that a missing or damaged entry can cause."""


class CacheFolder:
    """A private folder with a budget. The entries that were used longest ago are deleted first."""

    def __init__(self, path: Path, *, budget_bytes: float) -> None:
        self._path, self._budget_bytes = path, budget_bytes
        self._n_written_bytes = 0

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

    def list_names(self) -> list[str]:
        """Return the names of all entries."""
        return [path.stem for path in self._path.glob(f"*{ENTRY_SUFFIX}")]

    @contextlib.contextmanager
    def read(self, name: str) -> Iterator[ZipFile]:
        """Yield an entry. It and its members raise one of `ENTRY_ERRORS` if it is missing or damaged."""
        path = self._path / f"{name}{ENTRY_SUFFIX}"
        with ZipFile(path) as entry:
            with contextlib.suppress(OSError):  # A read-only cache is still of use.
                path.touch()
            yield entry

    def write(self, name: str, members: Mapping[str, str | Path]) -> None:
        """Store an entry with some texts and files, unless this run has used up the budget. Raises `OSError`."""
        n_bytes = sum(len(one) if isinstance(one, str) else one.stat().st_size for one in members.values())
        if self._n_written_bytes + n_bytes > self._budget_bytes:
            return
        self._n_written_bytes += n_bytes

        descriptor, draft = tempfile.mkstemp(dir=self._path, suffix=".draft")
        try:
            with os.fdopen(descriptor, "wb") as file, ZipFile(file, "w", strict_timestamps=False) as entry:
                for member, content in members.items():
                    entry.writestr(member, content) if isinstance(content, str) else entry.write(content, member)
            Path(draft).rename(self._path / f"{name}{ENTRY_SUFFIX}")
        finally:
            Path(draft).unlink(missing_ok=True)

    def trim(self) -> None:
        """Delete the entries beyond the budget, and whatever else has been left in the folder."""
        entries: list[tuple[int, int, Path]] = []
        for path in self._path.iterdir() if self._n_written_bytes else ():
            with contextlib.suppress(OSError):  # Another run may be deleting it.
                status = path.stat()
                if path.suffix == ENTRY_SUFFIX:
                    entries.append((status.st_mtime_ns, status.st_size, path))
                elif utc_now().timestamp() - status.st_mtime > MAX_DRAFT_AGE_S:
                    shutil.rmtree(path) if path.is_dir() else path.unlink()

        n_bytes = 0
        for _, size, path in sorted(entries, reverse=True):
            n_bytes += size
            if n_bytes > self._budget_bytes:
                with contextlib.suppress(OSError):
                    path.unlink()
