"""Remember which files of a directory were already handled (delivered or quarantined), in a bounded amount of memory."""

import threading
from collections import OrderedDict
from collections.abc import Callable

from rapid.outside.arrival.inspect_file import FileStatSignature

TARGET_FILES = 40_000
"""Number of remembered files above which folders are evicted, if that is safe (200 exposures of 205 detectors)."""
MAX_FILES = 1_500_000
"""Maximum number of remembered files. At 130 bytes each, this is a season of LSSTCam in a single folder."""


class DecidedFiles:
    """Remembers the state that files had when they were delivered or quarantined. It is thread-safe.

    Whole folders are evicted, starting with the one that has had no new file for the longest time. Only hashes of the
    file names and of their `FileStatSignature` are kept. The chance that a hash collision hides a new file is 10^-26.

    Parameters
    ----------
    try_skip_folder
        Called with the path of a folder before it is evicted. It returns True if listings will skip the folder until
        it changes. Otherwise its files would be reported again, so it is evicted only above ``limit`` files.
    """

    def __init__(
        self, try_skip_folder: Callable[[str], bool], *, target: int = TARGET_FILES, limit: int = MAX_FILES
    ) -> None:
        self._try_skip_folder = try_skip_folder
        self._target_files = target
        self._max_files = limit
        self._folders: OrderedDict[str, dict[int, int]] = OrderedDict()
        self._n_files = 0
        self._eviction_threshold = target
        self._lock = threading.Lock()

    def __len__(self) -> int:
        return self._n_files

    def is_unchanged(self, path: str, signature: FileStatSignature) -> bool:
        """Return whether a file was delivered or quarantined, and has not changed since."""
        folder, _, name = path.rpartition("/")
        files = self._folders.get(folder)
        return files is not None and files.get(hash(name)) == hash(signature)

    def has(self, folder: str, name: str) -> bool:
        """Return whether a file was delivered or quarantined, even if it has changed since."""
        files = self._folders.get(folder)
        return files is not None and hash(name) in files

    def add(self, path: str, signature: FileStatSignature) -> None:
        """Record that a file was delivered or quarantined."""
        with self._lock:
            self._add(path, signature)

    def _add(self, path: str, signature: FileStatSignature) -> None:
        folder, _, name = path.rpartition("/")
        files = self._folders.get(folder)
        if files is None:
            files = self._folders[folder] = {}
        self._n_files += hash(name) not in files
        files[hash(name)] = hash(signature)
        self._folders.move_to_end(folder)
        if self._n_files > self._eviction_threshold:
            self._evict(folder)

    def _evict(self, current_folder: str) -> None:
        for folder in list(self._folders):
            if self._n_files <= self._target_files:
                break
            if folder != current_folder and (self._try_skip_folder(folder) or self._n_files > self._max_files):
                self._n_files -= len(self._folders.pop(folder))
        if self._n_files > self._max_files:
            # All files are in one folder: forget the older half.
            files = self._folders[current_folder]
            self._folders[current_folder] = dict(list(files.items())[len(files) // 2 :])
            self._n_files -= len(files) - len(self._folders[current_folder])
        # Wait for some more files before the next eviction, so that folders that must stay are not tested for every file.
        self._eviction_threshold = max(self._target_files, self._n_files) + self._target_files // 40
