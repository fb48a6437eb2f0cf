"""List the files below a folder, newest exposure first, only as far as the caller reads.

The names of folders and files contain the date and sequence number (`parse_time_key`), so listing the root, one day folder
and one exposure folder finds the newest raw. Names are sorted in small chunks, because one sort of a million names would
hold the GIL and block other threads.
"""

import os
import re
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from heapq import heappop, heappush, merge

import structlog

from rapid.definitions.exposure.ignored_folders import is_ignored_folder

log = structlog.get_logger()

CHUNK_SIZE = 10_000
"""Number of names sorted at once: this blocks other threads for 10 ms."""

MAX_PREFIXES, PREFIX_LENGTH = 4, 3
"""Maximum number of name prefixes (MC_O_, MC_C_, ...) to distinguish, and the prefix length of names without a date."""

RECENT_CHANGE_NS = 60 * 1_000_000_000
"""A folder that changed less than a minute ago is listed again. Clocks of file servers are coarse and may be wrong, so
a file that arrived right after the listing may not have changed the folder's modification time."""

REWRITE_WINDOW_NS = 3600 * 1_000_000_000
"""Time since a folder's last change after which its files are assumed not to be rewritten any more [ns]."""

UNDATED = 0
"""Time key of a name without a date."""
END_OF_DAY_SEQ_NUM = 999_999
"""Sequence number used for names with only a day: later than all exposures of that day."""

_DATE_AND_NUMBER = re.compile(r"(?<!\d)((?:19|20|21)\d\d)-?([01]\d)-?([0-3]\d)(?:_?(\d{5,6}))?(?!\d)")


def parse_time_key(name: str) -> int:
    """Return the date and sequence number in a name as one sortable integer, YYYYMMDDNNNNNN; `UNDATED` if it has no date.

    This is much faster than parsing the whole name (`rapid.definitions.exposure.naming`), which matters for large archives.

    Examples
    --------
    >>> [parse_time_key(n) for n in ("MC_O_20251115_000226_R22_S11.fits", "2025111500226-R22-S11-det094.fits", "20251115", "x")]
    [20251115000226, 20251115000226, 20251115999999, 0]
    """
    match = _DATE_AND_NUMBER.search(name)
    if match is None:
        return UNDATED
    year, month, day, number = match.groups(default=END_OF_DAY_SEQ_NUM)
    return ((int(year) * 100 + int(month)) * 100 + int(day)) * 1_000_000 + int(number)


def newest_first(paths: list[str]) -> list[str]:
    """Return paths in processing order: newest exposure first, and its ``_expectedSensors.json`` before its raws.

    Examples
    --------
    >>> newest_first(["MC_O_20251115_000226_R22_S11.fits", "MC_O_20251115_000227_R22_S11.fits"])[0]
    'MC_O_20251115_000227_R22_S11.fits'
    """
    return sorted(paths, key=lambda path: (-parse_time_key(path.rpartition("/")[2]), not path.endswith(".json"), path))


def _find_newest(names: list[str]) -> list[str]:
    """Return the names of the newest exposure of a large folder, without reading day and number of every name.

    Names with the same prefix differ first in the date, then in the number, so the alphabetically last one is the
    newest. Only `MAX_PREFIXES` prefixes are examined; names with other prefixes are returned later, by the full sort.
    """
    newest: list[str] = []
    for _ in range(MAX_PREFIXES):
        if not names:
            break
        last_name = max(names)
        match = _DATE_AND_NUMBER.search(last_name)
        if match is not None and parse_time_key(last_name) > (parse_time_key(newest[0]) if newest else UNDATED):
            newest = [name for name in names if name.startswith(last_name[: match.end()])]
        prefix = last_name[: match.start()] if match is not None else last_name[:PREFIX_LENGTH]
        names = [name for name in names if not name.startswith(prefix)]
    return newest


def _newest_first(names: list[str], folder_time_key: int) -> Iterator[tuple[int, str]]:
    """Yield names with their time key, newest first. A name without a date gets the time key of its folder."""
    if len(names) > CHUNK_SIZE:
        newest = _find_newest(names)
        yield from _sort_in_chunks(newest, folder_time_key)
        # Sort only when needed: a million names take three seconds.
        yielded = set(newest)
        names = [name for name in names if name not in yielded]
    yield from _sort_in_chunks(names, folder_time_key)


def _sort_in_chunks(names: list[str], folder_time_key: int) -> Iterator[tuple[int, str]]:

    def sort_key(name: str) -> tuple[int, bool, str]:
        # The .json file, which lists the expected detectors, comes before the raws of its exposure.
        return parse_time_key(name) or folder_time_key, name.endswith(".json"), name

    chunks = [
        sorted(map(sort_key, names[start : start + CHUNK_SIZE]), reverse=True)
        for start in range(0, len(names), CHUNK_SIZE)
    ]
    for time_key, _, name in merge(*chunks, reverse=True):
        yield time_key, name


@dataclass(eq=False)
class _Folder:
    """A folder and its files that were not returned yet."""

    path: str
    time_key: int
    changed_ns: int = -1
    """Modification time of the folder at the last listing; -1 before the first."""
    inode: tuple[int, int] = (0, 0)
    """Device and inode at the last listing. They change after a mount."""
    is_recently_changed: bool = True
    """Whether the folder must be listed again even if its modification time is unchanged; see `RECENT_CHANGE_NS`."""
    has_folders: bool = False
    names: Iterator[tuple[int, str]] = field(default_factory=lambda: iter(()))
    queue_serial: int = 0
    """Serial number of the folder's current entry in the priority queue. Its entries with other numbers are stale."""


class NewestFirstFileIterator:
    """Iterator over the files below a folder, newest exposure first. `refresh` finds new files. Not thread-safe.

    Parameters
    ----------
    root
        The folder. Links are followed, and each directory is listed only once.
    is_known
        Called with a folder and a name in it; returns whether listings can skip that entry. Subfolders are passed as ``NAME/``.
    """

    def __init__(self, root: str, is_known: Callable[[str, str], bool]) -> None:
        self._root = root
        self._is_known = is_known
        self._folders: dict[str, _Folder] = {}
        self._paths_by_inode: dict[tuple[int, int], str] = {}
        self._queue: list[tuple[int, int, _Folder, str]] = []
        self._last_queue_serial = 0
        self._skipped_folders: set[str] = set()
        self.root_error = ""
        self._add(root, UNDATED)

    def skip_until_changed(self, path: str) -> bool:
        """Leave a folder out of listings until it changes. Return False if it changed too recently or is not listed yet."""
        folder = self._folders.get(path)
        if folder is None:
            return not os.path.isdir(path)  # noqa: PTH112 - paths are strings here, for speed
        if folder.is_recently_changed:
            return False
        self._skipped_folders.add(path)
        return True

    def list_now(self, path: str) -> None:
        """List a folder immediately, because a file system event reported it."""
        folder = self._folders.get(path) or self._add(path, parse_time_key(path.rpartition("/")[2]))
        self._list(folder, include_known_files=False)

    def refresh(self, *, include_known_files: bool) -> None:
        """Search for names added since the last listing.

        Parameters
        ----------
        include_known_files
            Also return the files of folders that changed within the last hour again, because they may have been
            rewritten.
        """
        oldest_ns = time.time_ns() - REWRITE_WINDOW_NS
        for folder in list(self._folders.values()):
            if folder.changed_ns < 0:
                continue  # it is queued for its first listing
            is_active = folder.has_folders or folder.is_recently_changed or folder.changed_ns > oldest_ns
            if include_known_files or is_active:
                self._relist(folder, include_known_files=include_known_files and folder.changed_ns > oldest_ns)

    def _relist(self, folder: _Folder, *, include_known_files: bool) -> None:
        try:
            status = os.stat(folder.path)  # noqa: PTH116 - faster than pathlib, and this runs for every folder
        except FileNotFoundError:
            if folder.path != self._root:
                self._forget(folder)
            else:
                self._log_root_availability(exists=False)
            return
        except OSError as error:  # It is temporarily unavailable.
            if folder.path == self._root:
                self._log_root_availability(exists=False, reason=error.strerror or str(error))
            return
        current_state = status.st_mtime_ns, (status.st_dev, status.st_ino)
        has_changed = folder.is_recently_changed or current_state != (folder.changed_ns, folder.inode)
        has_changed = has_changed or (folder.path == self._root and not self.root_exists)
        if has_changed or (include_known_files and folder.path not in self._skipped_folders):
            self._list(folder, include_known_files=include_known_files)

    def _forget(self, folder: _Folder) -> None:
        folder.queue_serial = 0
        self._folders.pop(folder.path, None)
        self._skipped_folders.discard(folder.path)

    @property
    def root_exists(self) -> bool:
        """Whether the root could be listed at the last attempt. Otherwise ``root_error`` says why not."""
        return not self.root_error

    def _log_root_availability(
        self, *, exists: bool, reason: str = "it is gone; put it back or mount it again"
    ) -> None:
        if not exists and self.root_exists:
            log.error("folder of raws cannot be listed, will try again", folder=self._root, error=reason)
        if exists and not self.root_exists:
            log.info("folder of raws can be listed again", folder=self._root)
        self.root_error = "" if exists else f"the folder {self._root} cannot be listed: {reason}"

    def __next__(self) -> str:
        """Return the path of the newest file that was not returned yet."""
        while self._queue:
            _, queue_serial, folder, name = heappop(self._queue)
            if queue_serial != folder.queue_serial:
                continue  # listed again since, or deleted
            if not name:
                self._list(folder, include_known_files=False)
                continue
            self._enqueue_next(folder)
            return f"{folder.path}/{name}"
        raise StopIteration

    def __iter__(self) -> Iterator[str]:
        return self

    def _add(self, path: str, time_key: int) -> _Folder:
        folder = self._folders[path] = _Folder(path, time_key)
        # A folder without a date in its name may contain the newest raws: list it at once.
        self._enqueue(folder, time_key or 10**15, "")
        return folder

    def _enqueue(self, folder: _Folder, time_key: int, name: str) -> None:
        self._last_queue_serial += 1
        folder.queue_serial = self._last_queue_serial
        heappush(self._queue, (-time_key, folder.queue_serial, folder, name))

    def _enqueue_next(self, folder: _Folder) -> None:
        next_name = next(folder.names, None)
        if next_name is not None:
            self._enqueue(folder, *next_name)

    def _list(self, folder: _Folder, *, include_known_files: bool) -> None:
        """Read the names in a folder, and queue the folder with the time key of its newest file."""
        directory = folder.path
        try:
            status = os.stat(directory)  # noqa: PTH116 - faster than pathlib
            folder.inode = status.st_dev, status.st_ino
            if not self._is_first_path_to(directory, status):
                folder.changed_ns, folder.is_recently_changed = status.st_mtime_ns, False
                return
            names, folders = self._scan(directory, include_known_files=include_known_files)
        except OSError as error:
            if directory == self._root:
                self._log_root_availability(exists=False, reason=error.strerror or str(error))
                folder.changed_ns = max(folder.changed_ns, 0)
            else:
                self._forget(folder)  # the listing of its parent finds it again
                self._relist_parent(directory)
            return
        if directory == self._root:
            self._log_root_availability(exists=True)
        self._skipped_folders.discard(directory)
        folder.changed_ns = status.st_mtime_ns
        folder.is_recently_changed = status.st_mtime_ns > time.time_ns() - RECENT_CHANGE_NS
        folder.has_folders = bool(folders)
        for name in folders:
            path = f"{directory}/{name}"
            if path not in self._folders:
                self._add(path, parse_time_key(name) or folder.time_key)
        folder.names = _newest_first(names, folder.time_key)
        self._enqueue_next(folder)

    def _relist_parent(self, path: str) -> None:
        """List the parent of an unreadable folder again, because the folder may become readable or come back."""
        parent = self._folders.get(path.rpartition("/")[0])
        if parent is not None:
            parent.is_recently_changed = True

    def _is_first_path_to(self, path: str, status: os.stat_result) -> bool:
        """Whether this is the first path to a folder. A link may lead back to one that is already listed."""
        inode = (status.st_dev, status.st_ino)
        first_path = self._paths_by_inode.setdefault(inode, path)
        if first_path == path:
            return True
        try:
            first_path_status = os.stat(first_path)  # noqa: PTH116 - faster than pathlib
        except OSError:
            first_path_status = None
        if first_path_status is not None and (first_path_status.st_dev, first_path_status.st_ino) == inode:
            return False
        self._paths_by_inode[inode] = path  # it was moved
        return True

    def _scan(self, directory: str, *, include_known_files: bool) -> tuple[list[str], list[str]]:
        names: list[str] = []
        folders: list[str] = []
        with os.scandir(directory) as entries:
            for entry in entries:
                name = entry.name
                if name.startswith("."):
                    continue
                try:
                    is_folder = entry.is_dir()
                except OSError:
                    continue  # a broken link
                if is_folder and is_ignored_folder(name):
                    continue
                if (include_known_files and not is_folder) or not self._is_known(
                    directory, f"{name}/" if is_folder else name
                ):
                    (folders if is_folder else names).append(name)
        return names, folders
