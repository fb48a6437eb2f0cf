"""Watch a directory for raws.

File system events (inotify) announce new files. Listings (`rapid.outside.arrival.finder`) find older files and those
without an event. An event only starts a check: `rapid.outside.arrival.inspect_file` reads the state of the file, and
`rapid.outside.arrival.decide` chooses the action.
"""

import asyncio
import contextlib
import os
import time
import warnings
from collections import OrderedDict
from collections.abc import AsyncIterator, Iterable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from heapq import heappop, heappush
from pathlib import Path, PurePosixPath

import structlog
from watchdog.events import (
    DirCreatedEvent,
    DirMovedEvent,
    FileClosedEvent,
    FileCreatedEvent,
    FileMovedEvent,
    FileSystemEvent,
    FileSystemEventHandler,
)
from watchdog.observers import Observer
from watchdog.observers.api import BaseObserver

from rapid.base.runtime.backoff import backoff_delay, wait_for_event
from rapid.base.runtime.iterables import drop_repeats
from rapid.base.runtime.progress import Stage, StageProgress
from rapid.base.runtime.tasks import cancel
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.detector_files import split_uri
from rapid.definitions.exposure.ignored_folders import is_ignored_folder
from rapid.errors import ConfigurationError, NotFoundError, Retry, SharedBeginError, Store, StoreError
from rapid.image_files.byte_ranges import FileRanges
from rapid.image_files.scratch_files import MAX_HELD_BYTES
from rapid.outside.arrival.decide import FileAction, FileKind, FileState, SettleTimes, classify_file, decide_file
from rapid.outside.arrival.exposure_numbers import EnqueuedRawsReader, SequenceNumberAssigner
from rapid.outside.arrival.finder import ListingIntervals, RawFileFinder
from rapid.outside.arrival.inspect_file import (
    FileSnapshot,
    FileStatSignature,
    inspect_file,
    make_raw_version,
    read_stat_signature,
)
from rapid.outside.arrival.link_folders import is_redundant_link
from rapid.outside.arrival.messages import make_arrivals, make_expected_sensors, make_quarantine
from rapid.outside.arrival.models import Arrival, ProcessedRawsFinder, RawHeader
from rapid.outside.arrival.stacks import find_repetition, sample_neighbours
from rapid.stores.results.network_folder import find_network_type

log = structlog.get_logger()

MAX_BATCH_SIZE = 16
"""Number of files checked per thread call, at 4 ms each. A larger batch delays its first file, a smaller adds overhead."""

N_NETWORK_READERS = 4
"""Number of files that are read at once from a file server, which answers each of a raw's forty reads after a delay.

Local files are read one by one. Their time goes to parsing, and threads would only compete for the interpreter's lock.
"""

CHANGED_FOLDERS_INTERVAL_S = 2.0
"""Time between listings of changed folders [s]. These find the raws for which no file system event is sent."""

INITIAL_BACKOFF_S, MAX_BACKOFF_S = 1.0, 30.0
"""Initial and maximum backoff for an unreadable file [s]."""


@dataclass
class _PendingFile:
    """A file that is not yet delivered or quarantined, and will be checked again.

    Attributes
    ----------
    stat_signature
        Its size, modification time and inode at the last check.
    unchanged_since_s, due_s
        Monotonic times at which that signature was first seen, and at which the next check is due [s].
    n_failures
        Number of attempts to read it that failed with a transient error.
    """

    stat_signature: FileStatSignature
    unchanged_since_s: float
    due_s: float
    n_failures: int = 0


class _EventHandler(FileSystemEventHandler):
    """Passes paths from watchdog's thread to the event loop."""

    def __init__(self, watcher: "_DirectoryWatcher", loop: asyncio.AbstractEventLoop) -> None:
        self._watcher = watcher
        self._loop = loop

    def on_any_event(self, event: FileSystemEvent) -> None:
        path = str(event.dest_path if isinstance(event, FileMovedEvent | DirMovedEvent) else event.src_path)
        if self._watcher.ignores(path) or (
            not event.is_directory and self._watcher.classify_file(path) is FileKind.OTHER
        ):
            return
        with contextlib.suppress(RuntimeError):  # the loop has ended
            self._loop.call_soon_threadsafe(self._watcher.handle_event, path, event.is_directory)


class DirectorySource:
    """A directory into which raws are written, copied, moved or linked.

    Parameters
    ----------
    root
        The directory; created if it does not exist.
    camera
        The camera that the raws must be from; by default, any known camera.
    settle_times
        Times to wait for files to become complete.
    full_listing_interval_s
        Time between two full listings of the tree, which find any file that events and partial listings missed [s].
    find_processed
        Selects the processed raws among those that predate the watcher; see `rapid.outside.arrival.source.open_source`.
    excluded_folders
        Output folders of Rapid Analysis itself. They are not searched for raws.
    read_enqueued_raws
        Returns the raws of a night that are already enqueued, so that exposures keep the sequence numbers they were given.
    """

    def __init__(
        self,
        root: Path,
        *,
        camera: Camera | None = None,
        settle_times: SettleTimes | None = None,
        full_listing_interval_s: float = 30.0,
        find_processed: ProcessedRawsFinder | None = None,
        excluded_folders: Iterable[Path] = (),
        read_enqueued_raws: EnqueuedRawsReader | None = None,
    ) -> None:
        self.root = root.absolute()
        self.camera = camera
        self.settle_times = settle_times or SettleTimes()
        self.full_listing_interval_s = full_listing_interval_s
        self.find_processed = find_processed
        self.read_enqueued_raws = read_enqueued_raws
        # Both are resolved, because either path may contain a symbolic link.
        resolved_root, resolved_folders = root.resolve(), [folder.resolve() for folder in excluded_folders]
        self.excluded_prefixes = tuple(
            f"{self.root / path.relative_to(resolved_root)}/"
            for path in resolved_folders
            if resolved_root in path.parents
        )

    async def arrivals(self) -> AsyncIterator[Arrival]:
        """Yield arrivals: first the existing raws, newest exposure first, then new ones.

        Every call starts from the beginning.

        Raises
        ------
        StoreError
            Raised if the directory cannot be created.
        """
        watcher = _DirectoryWatcher(self)
        try:
            await watcher.start()
            while True:
                for arrival in await watcher.next_arrivals():
                    yield arrival
        finally:
            await watcher.stop()

    def read_header(self, uri: str) -> RawHeader:
        """Return the identity and header values of a raw.

        Raises
        ------
        RawError
            Raised if the raw is invalid; the subclass names the fault.
        NotFoundError
            Raised if it no longer exists.
        """
        snapshot = inspect_file(split_uri(uri)[0], kind=FileKind.RAW, camera=self.camera)
        if snapshot is None:
            raise NotFoundError("raw", uri)
        if snapshot.header is None:
            raise snapshot.problem or NotFoundError("raw", uri)
        return snapshot.header.select_by_uri(uri)


class _DirectoryWatcher:
    """The state of one call of `DirectorySource.arrivals`: events, listings and pending files. Bound to one event loop."""

    def __init__(self, source: DirectorySource) -> None:
        self._source = source
        self._root = source.root
        self._loop = asyncio.get_running_loop()
        self._notified_paths: OrderedDict[str, None] = OrderedDict()
        self._pending: dict[str, _PendingFile] = {}
        self._due_checks: list[tuple[float, str]] = []
        self._finder = RawFileFinder(
            str(source.root),
            source.camera,
            ListingIntervals(
                changed_s=min(CHANGED_FOLDERS_INTERVAL_S, source.full_listing_interval_s),
                full_s=source.full_listing_interval_s,
            ),
            excluded_folders=source.excluded_prefixes,
            pending=self._pending,
            find_processed=source.find_processed,
            on_found=self._wake_after_listing,
        )
        self._exposure_numbers = (
            SequenceNumberAssigner(source.camera, source.read_enqueued_raws) if source.camera else None
        )
        self._batch_size = 1
        """Number of files to check next. It starts at one and doubles, so that the newest raw is delivered without delay."""
        self._readers = ThreadPoolExecutor(N_NETWORK_READERS, thread_name_prefix="read")
        self._progress = StageProgress(Stage.LISTING, Store.RAWS)
        self._is_on_network = False
        self._wake = asyncio.Event()
        self._has_listed = asyncio.Event()
        self._observer_task: asyncio.Task[None] | None = None
        self._observer: BaseObserver | None = None
        self._is_subscribed: bool | None = None
        """Whether the last attempt to subscribe to file system events succeeded; None before the first attempt."""

    def classify_file(self, path: str) -> FileKind:
        """Return the kind of a file from its name, for the watched camera."""
        return classify_file(path, self._source.camera)

    def ignores(self, path: str) -> bool:
        """Whether a path is hidden, or is below an ignored folder or an output folder of Rapid Analysis."""
        names = path.removeprefix(str(self._root)).split("/")
        return any(map(is_ignored_folder, names)) or f"{path}/".startswith(self._source.excluded_prefixes)

    def handle_event(self, path: str, is_folder: bool) -> None:
        """Handle a file system event: queue a file for a check, or a folder for a listing."""
        if is_folder:
            self._finder.list_now(path)
        else:
            self._notified_paths[path] = None
        self._wake.set()

    def _wake_after_listing(self) -> None:
        with contextlib.suppress(RuntimeError):  # the loop has ended
            self._loop.call_soon_threadsafe(self._wake.set)
            self._loop.call_soon_threadsafe(self._has_listed.set)

    async def start(self) -> None:
        """Start listing, then subscribe to events. Files that arrive in between are found by the next listing."""
        try:
            await asyncio.to_thread(self._root.mkdir, parents=True, exist_ok=True)
        except OSError as error:
            raise StoreError(
                f"cannot make the folder of raws {self._root}: {error.strerror}", store=Store.RAWS
            ) from error
        self._finder.start()
        self._observer_task = asyncio.create_task(self._keep_observing())

    async def _keep_observing(self) -> None:
        """Subscribe to file system events, and subscribe again if the directory is replaced or remounted."""
        inode = 0
        # Subscribing walks the whole tree, which is slow. Wait until the listing has found the newest raw.
        await self._has_listed.wait()
        while True:
            with contextlib.suppress(OSError):  # temporarily unavailable
                current_inode = (await asyncio.to_thread(self._root.stat)).st_ino
                if current_inode != inode:
                    await self._stop_observer()
                    inode = current_inode
                    self._is_on_network = await asyncio.to_thread(find_network_type, self._root) is not None
                    self._observer = await self._start_observer()
                    if self._observer is None:
                        inode = 0  # try again: the directory may have been unavailable
                    self._finder.set_watched(is_watched=self._observer is not None)
            await asyncio.sleep(self._source.full_listing_interval_s)

    async def _start_observer(self) -> BaseObserver | None:
        # A folder created while its parent is being listed is watched twice. Watchdog logs that; it is harmless.
        warnings.filterwarnings("ignore", message="Callback with id", category=RuntimeWarning)
        observer = Observer()
        event_types: list[type[FileSystemEvent]] = [
            # FileModifiedEvent is left out, because writing one raw causes hundreds of them.
            FileClosedEvent,
            FileCreatedEvent,
            FileMovedEvent,
            DirCreatedEvent,
            DirMovedEvent,
        ]
        observer.schedule(_EventHandler(self, self._loop), str(self._root), recursive=True, event_filter=event_types)
        try:
            await asyncio.to_thread(observer.start)
        except OSError as error:
            if self._is_subscribed is not False:
                log.warning(
                    "file system events are unavailable, so raws are found by listing",
                    folder=str(self._root),
                    error=str(error),
                )
            self._is_subscribed = False
            return None
        self._is_subscribed = True
        return observer

    async def _stop_observer(self) -> None:
        observer, self._observer = self._observer, None
        if observer is not None:
            observer.stop()
            await asyncio.to_thread(observer.join, 5.0)

    async def stop(self) -> None:
        """Stop the watcher and its threads."""
        self._finder.stop()
        self._readers.shutdown(wait=False, cancel_futures=True)
        await cancel(self._observer_task)
        await self._stop_observer()

    async def next_arrivals(self) -> list[Arrival]:
        """Return the new arrivals, or wait for the next event or due check and return an empty list."""
        self._wake.clear()
        paths = self._next_paths(time.monotonic())
        if paths:
            self._batch_size = min(2 * self._batch_size, MAX_BATCH_SIZE)
            with self._progress.attempt():
                snapshots = await asyncio.to_thread(self._inspect_all, paths)
            return [arrival for path, snapshot in snapshots for arrival in self._decide(path, snapshot)]
        wait_s = max(0.0, self._due_checks[0][0] - time.monotonic()) if self._due_checks else None
        await wait_for_event(self._wake, wait_s)
        return []

    def _next_paths(self, now_s: float) -> list[str]:
        """Return the next files to check: those with new events, then those due, then those found by listing."""
        paths: list[str] = []
        while self._notified_paths and len(paths) < self._batch_size:
            paths.append(self._notified_paths.popitem(last=False)[0])
        while self._due_checks and self._due_checks[0][0] <= now_s and len(paths) < self._batch_size:
            path = heappop(self._due_checks)[1]
            pending = self._pending.get(path)
            if pending is not None and pending.due_s <= now_s:
                paths.append(path)
        if len(paths) < self._batch_size:
            paths += self._finder.take(self._batch_size - len(paths))
        return drop_repeats(paths)

    def _inspect_all(self, paths: list[str]) -> list[tuple[str, FileSnapshot | None]]:
        snapshots = list((self._readers.map if self._is_on_network else map)(self._inspect, paths))
        for snapshot in snapshots:
            if self._exposure_numbers is not None and snapshot is not None and snapshot.header is not None:
                self._exposure_numbers.prepare(snapshot.header)
        return list(zip(paths, snapshots, strict=True))

    def _inspect(self, path: str) -> FileSnapshot | None:
        stat_signature = read_stat_signature(path)
        if stat_signature is not None and self._finder.decided.is_unchanged(path, stat_signature):
            return None  # already handled: an event and a listing both reported this file
        if stat_signature is not None and is_redundant_link(Path(path), self._root):
            return None
        snapshot = inspect_file(path, kind=self.classify_file(path), camera=self._source.camera)
        samples = sample_neighbours(path, str(self._root), self._list_folder, self._source.camera)
        others = (inspect_file(sample, kind=FileKind.RAW, camera=self._source.camera) for sample in samples)
        if snapshot and (problem := find_repetition(snapshot.header, (other.header for other in others if other))):
            return replace(snapshot, header=None, problem=problem)
        return snapshot

    def _list_folder(self, folder: PurePosixPath) -> tuple[list[str], dict[str, float]]:
        _, subfolders, names = next(os.walk(folder), ("", [], []))
        signatures = {name: read_stat_signature(f"{folder}/{name}") for name in names}
        times_s = {name: signature.modified_ns / 1e9 for name, signature in signatures.items() if signature}
        return [name for name in subfolders if not self.ignores(f"{folder}/{name}")], times_s

    def _decide(self, path: str, snapshot: FileSnapshot | None) -> list[Arrival]:
        if snapshot is None or self._finder.decided.is_unchanged(path, snapshot.stat_signature):
            self._pending.pop(path, None)
            return []
        now_s = time.monotonic()
        previous = self._pending.get(path)
        if previous and previous.stat_signature != snapshot.stat_signature:
            previous = None
        unchanged_since_s = previous.unchanged_since_s if previous else now_s
        # Our clock may differ from the file server's. Use the longer of the time we observed and the file's own age.
        unchanged_s = max(now_s - unchanged_since_s, snapshot.idle_s)
        state = FileState(snapshot.writer, snapshot.problem, unchanged_s, snapshot.has_unwritten_pixels)
        action, wait_s = decide_file(state, self._source.settle_times)
        if action is FileAction.WAIT:
            self._check_later(path, _PendingFile(snapshot.stat_signature, unchanged_since_s, now_s + wait_s))
            return []
        if snapshot.problem is not None and snapshot.problem.retry is Retry.LATER:
            # A transient read error, not a fault of the content: report it once, and deliver the file when it is readable.
            n_failures = previous.n_failures if previous else 0
            backoff_s = backoff_delay(n_failures + 1, INITIAL_BACKOFF_S, MAX_BACKOFF_S)
            self._check_later(
                path, _PendingFile(snapshot.stat_signature, unchanged_since_s, now_s + backoff_s, n_failures + 1)
            )
            return [] if n_failures else [make_quarantine(path, snapshot.problem, snapshot.stat_signature.size_bytes)]
        self._pending.pop(path, None)
        self._finder.decided.add(path, snapshot.stat_signature)
        return self._make_arrivals(path, snapshot)

    def _check_later(self, path: str, pending: _PendingFile) -> None:
        self._pending[path] = pending
        heappush(self._due_checks, (pending.due_s, path))

    def _make_arrivals(self, path: str, snapshot: FileSnapshot) -> list[Arrival]:
        if snapshot.problem is not None:
            return [make_quarantine(path, snapshot.problem, snapshot.stat_signature.size_bytes)]
        if snapshot.header is not None:
            try:
                raw = self._exposure_numbers.assign(snapshot.header) if self._exposure_numbers else snapshot.header
            except SharedBeginError as problem:
                return [make_quarantine(path, problem, snapshot.stat_signature.size_bytes)]
            return make_arrivals(raw, make_raw_version(raw.uri, snapshot.stat_signature, snapshot.fingerprint_text))
        sensors = make_expected_sensors(path, snapshot.sensors or frozenset(), self._source.camera)
        return [] if sensors is None else [sensors]


def read_file(path: str, *, max_held_bytes: int = MAX_HELD_BYTES) -> bytes | FileRanges:
    """Return a file's bytes, or for a large file an object that reads ranges of them.

    Raises
    ------
    NotFoundError
        Raised if it does not exist.
    StoreError
        Raised if it cannot be read.
    """
    try:
        file = Path(path)
        return file.read_bytes() if file.stat().st_size <= max_held_bytes else FileRanges(file.open("rb"))
    except (FileNotFoundError, NotADirectoryError) as error:
        raise NotFoundError("raw", path) from error
    except IsADirectoryError as error:
        raise ConfigurationError("raw", f"{path} is a folder") from error
    except OSError as error:
        raise StoreError(f"raw {path}: {error.strerror}", errno=error.errno, store=Store.RAWS) from error
