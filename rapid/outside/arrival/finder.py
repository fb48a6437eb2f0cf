"""Find the raws below a folder in a separate thread, and keep a short queue of files to check.

New raws are found within seconds even without file system events, however many files there are. The thread lists
changed folders every two seconds, or less often if that would take more than a fixed fraction of its time.
"""

import math
import os
import stat
import threading
import time
from collections import deque
from collections.abc import Callable, Container
from dataclasses import dataclass

import structlog

from rapid.base.runtime.progress import Stage, StageProgress
from rapid.definitions.camera.models import Camera
from rapid.errors import Store
from rapid.outside.arrival.decide import FileKind, classify_file
from rapid.outside.arrival.decided_files import DecidedFiles
from rapid.outside.arrival.inspect_file import make_raw_version, make_stat_signature
from rapid.outside.arrival.listing_cost import ListingDurationEstimator
from rapid.outside.arrival.models import ProcessedRawsFinder
from rapid.outside.arrival.newest_first import NewestFirstFileIterator

log = structlog.get_logger()

MAX_QUEUED_FILES = 64
"""Maximum number of files queued for a check. Checking them takes 0.2 s, so a newer file waits no longer than that."""

MAX_LOOKED_UP_FILES = 256
"""Maximum number of older files that are looked up in the index of raws together, which is about one exposure of LSSTCam."""

MAX_LISTING_TIME_FRACTION = 0.02
"""Maximum fraction of the time spent on listing while file system events report every new raw."""

MAX_POLLING_TIME_FRACTION = 0.2
"""Maximum fraction of the time spent on listing if file system events are missing for some or all raws."""

POLLING_DURATION_S = 3600.0
"""Time for which listings stay frequent after a raw came without an event (through a link, or from another host) [s]."""

MAX_INACCESSIBLE_PATHS = 100_000
"""Maximum number of inaccessible paths that each listing of changed folders checks again, at 2 us each."""

MAX_EVENT_DELAY_NS = 2_000_000_000
"""A file that a listing finds this long after its last change is assumed to have had no file system event [ns]."""


@dataclass(frozen=True)
class ListingIntervals:
    """Intervals between listings [s].

    Attributes
    ----------
    changed_s
        Interval between listings of the folders that have changed.
    full_s
        Interval between full listings. These also recheck recently changed folders for files that were rewritten.
    """

    changed_s: float
    full_s: float


class RawFileFinder:
    """Lists a directory tree in a background thread and queues the files that need a check, newest exposure first.

    Parameters
    ----------
    excluded_folders
        Output folders of Rapid Analysis itself, each with a trailing slash. They are not searched.
    pending
        Files that the caller is handling already.
    find_processed
        Selects the processed raws among those from before the start of the finder. Called in the finder's thread.
    on_found
        Called in the finder's thread when the empty queue gets a file, and when a full listing has ended.

    Attributes
    ----------
    decided : DecidedFiles
        Delivered or quarantined files, which need no check unless they change. The caller adds to it.
    """

    def __init__(
        self,
        root: str,
        camera: Camera | None,
        intervals: ListingIntervals,
        *,
        excluded_folders: tuple[str, ...] = (),
        pending: Container[str] = (),
        find_processed: ProcessedRawsFinder | None = None,
        on_found: Callable[[], None],
    ) -> None:
        self.decided: DecidedFiles = DecidedFiles(lambda folder: self._tree.skip_until_changed(folder))
        self._tree = NewestFirstFileIterator(
            root, lambda folder, name: self.decided.has(folder, name) or f"{folder}/{name}" in excluded_folders
        )
        self._root = root
        self._camera = camera
        self._intervals = intervals
        self._pending = pending
        self._find_processed = find_processed
        self._on_found = on_found
        self._files_to_check: deque[str] = deque()
        self._older_files: dict[str, os.stat_result] = {}
        """Listed files from before the start, which may have been processed."""
        self._n_looked_up = 1
        """Number of them to look up next. It doubles, so that the newest raw waits for no others."""
        self._notified_folders: deque[str] = deque()
        self._condition = threading.Condition()
        self._is_stopped = False
        self._error: BaseException | None = None
        self._inaccessible: dict[str, None] = {}
        """Paths that are inaccessible for now: links to a disk that is not mounted yet, or folders without permission."""
        self._start_ns = time.time_ns()
        self._watched_since_ns: int | None = None
        self._polling_until_s = 0.0
        self._next_listing_s = time.monotonic() + intervals.changed_s
        self._full_listing_start_s = time.monotonic()
        self._next_full_listing_s = float("inf")
        self._refresh_cost, self._full_cost = ListingDurationEstimator(), ListingDurationEstimator()
        self._progress = StageProgress(Stage.LISTING, Store.RAWS, silence_s=math.inf)
        self._thread = threading.Thread(target=self._run, name="find-raws", daemon=True)

    def start(self) -> None:
        """Start to list."""
        self._thread.start()

    def stop(self) -> None:
        """End the thread without waiting for a file server that does not respond."""
        with self._condition:
            self._is_stopped = True
            self._progress.close()
            self._condition.notify()

    def set_watched(self, *, is_watched: bool) -> None:
        """Record whether file system events are now being received, and list at once to find files that came earlier."""
        with self._condition:
            self._watched_since_ns = time.time_ns() if is_watched else None
            self._next_listing_s = 0.0
            self._condition.notify()

    def list_now(self, folder: str) -> None:
        """List a folder at once, because it had an event."""
        with self._condition:
            self._notified_folders.append(folder)
            self._condition.notify()

    def take(self, limit: int) -> list[str]:
        """Return the next files to check, without waiting. Raises the error that ended the thread, if any."""
        with self._condition:
            if self._error is not None:
                raise self._error
            paths = [self._files_to_check.popleft() for _ in range(min(limit, len(self._files_to_check)))]
            if paths:
                self._condition.notify()
        return paths

    def _run(self) -> None:
        try:
            while not self._is_stopped:
                self._step()
        except Exception as error:  # noqa: BLE001 - raised to the caller that takes the files
            self._error = error
            self._on_found()

    def _step(self) -> None:
        path = self._list_next()
        if path is None:
            self._look_up_older_files()
            if self._next_full_listing_s == float("inf"):  # the full listing has ended
                now_s = time.monotonic()
                cost_s = self._full_cost.record_and_estimate_s(duration_s=now_s - self._full_listing_start_s)
                self._next_full_listing_s = now_s + max(self._full_interval_s, cost_s / MAX_POLLING_TIME_FRACTION)
                self._on_found()
            self._wait_while(lambda: True)
        elif status := self._find_change(path):
            # Only files older than the finder can be skipped as processed: a later one is new or was rewritten.
            if status.st_mtime_ns < self._start_ns:
                self._older_files[path] = status
            else:
                self._queue_for_check(path, status)
            if len(self._older_files) >= self._n_looked_up:
                self._n_looked_up = min(2 * self._n_looked_up, MAX_LOOKED_UP_FILES)
                self._look_up_older_files()

    def _look_up_older_files(self) -> None:
        files, self._older_files = self._older_files, {}
        versions = {path: make_raw_version(path, make_stat_signature(status)) for path, status in files.items()}
        raws = [version for path, version in versions.items() if classify_file(path, self._camera) is FileKind.RAW]
        processed = self._find_processed(raws) if self._find_processed and raws else ()
        for path, status in files.items():
            if versions[path] in processed:
                self.decided.add(path, make_stat_signature(status))
            else:
                self._queue_for_check(path, status)

    def _queue_for_check(self, path: str, status: os.stat_result) -> None:
        self._poll_if_event_missed(path, status.st_ctime_ns)
        self._wait_while(lambda: len(self._files_to_check) >= MAX_QUEUED_FILES)
        with self._condition:
            self._files_to_check.append(path)
            is_first = len(self._files_to_check) == 1
        if is_first:
            self._on_found()

    def _list_next(self) -> str | None:
        """Make the listings that are due, and return the next file."""
        self._progress.begin()
        while self._notified_folders:
            self._tree.list_now(self._notified_folders.popleft())
        if time.monotonic() >= self._next_listing_s:
            self._refresh()
        path = next(self._tree, None)

        if self._tree.root_error:
            self._progress.fail(self._tree.root_error)
        else:
            self._progress.succeed()
        return path

    def _wait_while(self, should_wait: Callable[[], bool]) -> None:
        """Wait for new work, at most until the next listing is due."""
        with self._condition:
            while should_wait() and not self._notified_folders and not self._is_stopped:
                remaining_s = self._next_listing_s - time.monotonic()
                if remaining_s <= 0:
                    return
                self._condition.wait(remaining_s)

    @property
    def _is_polling(self) -> bool:
        """Whether some raws are found only by listing."""
        return self._watched_since_ns is None or time.monotonic() < self._polling_until_s

    @property
    def _full_interval_s(self) -> float:
        return (
            min(self._intervals.full_s, 5 * self._intervals.changed_s) if self._is_polling else self._intervals.full_s
        )

    def _refresh(self) -> None:
        begin_s = time.monotonic()
        is_full = begin_s >= self._next_full_listing_s
        if is_full:
            self._full_listing_start_s, self._next_full_listing_s = begin_s, float("inf")
        self._tree.refresh(include_known_files=is_full)
        self._relist_inaccessible()
        end_s = time.monotonic()
        fraction = MAX_POLLING_TIME_FRACTION if self._is_polling else MAX_LISTING_TIME_FRACTION
        self._next_listing_s = end_s + max(
            self._intervals.changed_s, self._refresh_cost.record_and_estimate_s(duration_s=end_s - begin_s) / fraction
        )

    def _relist_inaccessible(self) -> None:
        """List again the folders of paths that have become accessible."""
        folders = set()
        for path in list(self._inaccessible):
            exists = os.path.exists(path)  # noqa: PTH110 - faster than pathlib, and there may be thousands of links
            if exists or not _is_inaccessible(path):
                del self._inaccessible[path]
            if exists:
                folders.add(path.rpartition("/")[0])
        for folder in folders:
            self._tree.list_now(folder)

    def _find_change(self, path: str) -> os.stat_result | None:
        """Return the status of a listed raw or sidecar, if it is new or has changed."""
        if path in self._pending:
            return None
        try:
            status = os.stat(path)  # noqa: PTH116 - os.stat is faster than pathlib, and this runs for every file
        except OSError:
            if len(self._inaccessible) < MAX_INACCESSIBLE_PATHS and _is_inaccessible(path):
                self._inaccessible[path] = None
            return None
        if stat.S_ISDIR(status.st_mode):
            # It was listed as a broken link whose folder has appeared since, so its parent must be listed again.
            self._notified_folders.append(path.rpartition("/")[0])
            return None
        stat_signature = make_stat_signature(status)
        if not stat.S_ISREG(status.st_mode) or self.decided.is_unchanged(path, stat_signature):
            return None
        return None if classify_file(path, self._camera) is FileKind.OTHER else status

    def _poll_if_event_missed(self, path: str, changed_ns: int) -> None:
        """Switch to frequent listings if this file had no event, as happens behind a link or when another host writes."""
        since_ns = self._watched_since_ns
        if since_ns is None or not since_ns < changed_ns < time.time_ns() - MAX_EVENT_DELAY_NS:
            return
        now_s = time.monotonic()
        if now_s >= self._polling_until_s:
            log.warning(
                "some raws produced no file system event and were found by listing the folder",
                uri=path,
                folder=self._root,
            )
        self._polling_until_s = now_s + POLLING_DURATION_S


def _is_inaccessible(path: str) -> bool:
    """Whether a path exists but cannot be read, because its link is broken or its folder denies access."""
    try:
        os.lstat(path)
    except OSError as error:
        return not isinstance(error, FileNotFoundError)
    return True  # if its target has just appeared, the next listing finds it
