"""Decide when a bucket is listed, and in which order its announced and listed objects are read."""

import asyncio
import contextlib
import math
import time
from collections import OrderedDict, deque
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Any, Protocol

import structlog

from rapid.base.runtime.progress import Stage, StageProgress
from rapid.definitions.exposure.naming import is_expected_sensors
from rapid.errors import NotFoundError, RawError, Store, StoreError
from rapid.outside.arrival.bucket_listing import (
    ListedObject,
)
from rapid.outside.arrival.listing_cost import ListingDurationEstimator
from rapid.outside.arrival.lost_notifications import UnannouncedRaws
from rapid.outside.arrival.models import RawHeader
from rapid.outside.arrival.notification import EventOrderFilter, ObjectCreated
from rapid.outside.arrival.shared_headers import SharedHeaders

log = structlog.get_logger()

POLL_S = 2.0
"""Time between listings while no notifications arrive [s]."""

LISTING_PAUSE_FACTOR = 5
"""Minimum pause after a full listing, as a multiple of its duration. A night of 200 000 objects takes seconds to list."""

RETRY_S = 2.0
"""Delay before an unreadable object is retried [s]."""

MAX_RETRY_GAP_S = 30.0
"""Time without another attempt after which an unreadable object is taken to be gone [s]."""

MAX_REMEMBERED_KEYS = 1_500_000
"""Maximum number of object keys remembered as inspected, which listings skip (130 bytes each; eight nights of LSSTCam)."""

MAX_WAIT_S = 3600.0
"""Maximum time for which the bucket watcher sleeps when no listing or retry is due [s]."""

MAX_NOTIFIED_OBJECTS = 20_000
"""Maximum number of objects from notifications that wait to be read, which is a hundred exposures of LSSTCam."""

CHUNK_SIZE = 500
"""Number of objects taken from a listing at once."""

HEADER_CHECK_DELAY_S = 0.3
"""Time in which a burst of raws is enqueued, before the check of their shared headers competes for the processor [s]."""

N_THREADS = 16
"""Number of objects read in parallel. Reading the headers of one object takes up to twenty short requests."""


@dataclass(frozen=True)
class InspectedObject:
    """The result of reading an object: a raw's header, a sidecar's detector names or an error; none for a processed raw."""

    entry: ListedObject
    header: RawHeader | None = None
    sensors: frozenset[str] | None = None
    problem: RawError | None = None


class WatchedBucket(Protocol):
    """What the watcher needs of a `rapid.outside.arrival.bucket.BucketSource`."""

    has_notifications: bool
    unannounced: UnannouncedRaws

    @property
    def full_listing_interval_s(self) -> float:
        """Time between two full listings [s]."""

    @property
    def newest_listing_interval_s(self) -> float:
        """Time between two listings of the newest exposures [s]."""

    def list_all(self) -> Iterator[ListedObject]:
        """Yield all raws and sidecars."""

    def list_newest(self) -> list[ListedObject]:
        """Return the raws and sidecars of the newest exposures."""

    def mark_processed(self, entries: list[ListedObject]) -> list[ListedObject]:
        """Return some listed objects, with a mark on the raws that need not be read."""

    def inspect_arrival(self, entry: ListedObject) -> InspectedObject:
        """Read what the head needs of an object."""


class BucketWatcher:
    """The state of one call of `BucketSource.arrivals`: queued objects, listings and retries. Bound to one event loop."""

    def __init__(
        self, source: WatchedBucket, loop: asyncio.AbstractEventLoop, shared_headers: SharedHeaders | None = None
    ) -> None:
        self._shared_headers = shared_headers
        self._header_check: asyncio.Task[list[RawHeader]] | None = None
        self._source = source
        self._loop = loop
        self._pool = ThreadPoolExecutor(N_THREADS, thread_name_prefix="look")
        self._sequencers = EventOrderFilter()
        self._notified_objects: OrderedDict[str, ListedObject] = OrderedDict()
        self._listed_objects: deque[ListedObject] = deque()
        self._retry_due_s: dict[str, float] = {}
        self._inspected_etag_hashes: dict[int, int] = {}
        self._inspections: dict[asyncio.Future[InspectedObject | None], str] = {}
        self._full_listing: Iterator[ListedObject] | None = None
        self._listing_chunk: asyncio.Future[list[ListedObject]] | None = None
        self._newest_listing: asyncio.Future[list[ListedObject]] | None = None
        self._listing_duration_s = 0.0
        self._listing_cost = ListingDurationEstimator()
        self._next_full_listing_s = 0.0
        self._next_newest_listing_s = time.monotonic() + source.newest_listing_interval_s
        self._has_listed_all = False
        self._progress = StageProgress(Stage.LISTING, Store.RAWS, silence_s=MAX_RETRY_GAP_S)
        self._wake = asyncio.Event()

    def add_from_thread(self, created: list[ObjectCreated]) -> None:
        """Queue the objects of a notification for inspection. It may be called from any thread."""
        with contextlib.suppress(RuntimeError):  # the loop has ended
            self._loop.call_soon_threadsafe(self._add_created, created)

    def _add_created(self, created: list[ObjectCreated]) -> None:
        n_free = max(MAX_NOTIFIED_OBJECTS - len(self._notified_objects) - len(self._retry_due_s), 0)
        if len(created) > n_free:
            log.warning(
                "too many announced objects are waiting; listings will find the others", limit=MAX_NOTIFIED_OBJECTS
            )
            self._list_soon()
        self._source.unannounced.add_announced([event.key for event in created], time.monotonic())
        for event in created[:n_free]:
            if self._sequencers.admit(event):
                self._notified_objects[event.key] = ListedObject(event.key, event.size_bytes, event.etag)
        self._wake.set()

    def _list_soon(self) -> None:
        soon_s = time.monotonic() + POLL_S
        self._next_newest_listing_s = min(self._next_newest_listing_s, soon_s)
        self._next_full_listing_s = min(self._next_full_listing_s, soon_s)

    def _note_unannounced(self, listed_objects: list[ListedObject]) -> None:
        """Record the new raws of a listing that a notification should have named, and list again soon if there are any."""
        if not (self._source.has_notifications and self._has_listed_all):
            return  # They may be older than the first notification.
        known_keys = {*self._notified_objects, *self._inspections.values()}
        for entry in listed_objects:
            if entry.key not in known_keys and self._is_new(entry) and not is_expected_sensors(entry.key):
                self._source.unannounced.add_listed(entry.key, time.monotonic())
                self._list_soon()

    async def next_inspected(self) -> list[InspectedObject]:
        """Wait until a read or listing ends or is due, and return the newly inspected objects. The list may be empty."""
        now_s = time.monotonic()
        if (
            self._listing_chunk is None
            and not self._listed_objects
            and (self._full_listing is not None or now_s >= self._next_full_listing_s)
        ):
            self._listing_chunk = self._loop.run_in_executor(self._pool, self._list_next_chunk)
        if self._newest_listing is None and now_s >= self._next_newest_listing_s:
            self._next_newest_listing_s = now_s + self._source.newest_listing_interval_s
            self._newest_listing = self._loop.run_in_executor(self._pool, self._list_newest)
        for key in [key for key, due_s in self._retry_due_s.items() if due_s <= now_s]:
            del self._retry_due_s[key]
            self._notified_objects.setdefault(key, ListedObject(key))
        self._start_inspections()
        if self._header_check is None and self._shared_headers is not None and self._shared_headers.has_unchecked:
            self._header_check = asyncio.create_task(_check_headers(self._shared_headers))
        wake = asyncio.ensure_future(self._wake.wait())
        futures: set[asyncio.Future[Any]] = {wake, *self._inspections}
        futures |= set(self._list_background_work())
        due_s = min(
            [
                self._next_full_listing_s if self._listing_chunk is None and self._full_listing is None else math.inf,
                self._next_newest_listing_s if self._newest_listing is None else math.inf,
                now_s + MAX_WAIT_S,
                *self._retry_due_s.values(),
            ]
        )
        try:
            await asyncio.wait(futures, timeout=max(0.0, due_s - time.monotonic()), return_when=asyncio.FIRST_COMPLETED)
        finally:
            wake.cancel()
        self._wake.clear()
        self._collect_listings()
        return self._collect_inspections()

    def _list_background_work(self) -> list[asyncio.Future[Any]]:
        return [work for work in (self._listing_chunk, self._newest_listing, self._header_check) if work is not None]

    def take_corrected_headers(self) -> list[RawHeader]:
        """Return the result of a check of shared headers that has ended."""
        if self._header_check is None or not self._header_check.done():
            return []
        check, self._header_check = self._header_check, None
        return check.result()

    def _list_newest(self) -> list[ListedObject]:
        """Return the new objects of the newest exposures. This runs in a thread."""
        return self._source.mark_processed([entry for entry in self._source.list_newest() if self._is_new(entry)])

    def _list_next_chunk(self) -> list[ListedObject]:
        """Return the next `CHUNK_SIZE` new objects of the full listing, or fewer at its end. This runs in a thread."""
        begin_s = time.monotonic()
        if self._full_listing is None:
            self._full_listing, self._listing_duration_s = self._source.list_all(), 0.0
        new_objects: list[ListedObject] = []
        try:
            with self._progress.attempt():
                for listed_object in self._full_listing:
                    self._progress.advance()
                    if self._is_new(listed_object):
                        new_objects.append(listed_object)
                        if len(new_objects) >= CHUNK_SIZE:
                            return self._source.mark_processed(new_objects)
            self._full_listing = None
            return self._source.mark_processed(new_objects)
        except BaseException:
            self._full_listing = None
            raise
        finally:
            self._listing_duration_s += time.monotonic() - begin_s

    def _is_new(self, entry: ListedObject) -> bool:
        return (
            self._inspected_etag_hashes.get(hash(entry.key)) != hash(entry.etag) and entry.key not in self._retry_due_s
        )

    def _start_inspections(self) -> None:
        active_keys = set(self._inspections.values())
        while len(self._inspections) < N_THREADS - 2:  # two threads are reserved for listings
            listed_object = self._next_object(active_keys)
            if listed_object is None:
                return
            active_keys.add(listed_object.key)
            self._inspections[self._loop.run_in_executor(self._pool, self._inspect_if_present, listed_object)] = (
                listed_object.key
            )

    def _next_object(self, active_keys: set[str]) -> ListedObject | None:
        # After a burst of notifications, read the newest object first, so that a new exposure does not wait for the backlog.
        is_burst = len(self._notified_objects) > CHUNK_SIZE
        announced = reversed(self._notified_objects) if is_burst else iter(self._notified_objects)
        if (key := next((key for key in announced if key not in active_keys), None)) is not None:
            return self._notified_objects.pop(key)
        while self._listed_objects:
            listed_object = self._listed_objects.popleft()
            if listed_object.key not in active_keys and self._is_new(listed_object):
                return listed_object
        return None

    def _inspect_if_present(self, entry: ListedObject) -> InspectedObject | None:
        with self._progress.attempt(entry.key):
            try:
                return self._source.inspect_arrival(entry)
            except NotFoundError:
                return None  # deleted meanwhile

    def _collect_inspections(self) -> list[InspectedObject]:
        inspected_objects: list[InspectedObject] = []
        for future in [future for future in self._inspections if future.done()]:
            key = self._inspections.pop(future)
            try:
                inspected = future.result()
            except StoreError as error:
                log.warning("object cannot be read, will try again", key=key, error=error.message)
                self._retry_due_s[key] = time.monotonic() + RETRY_S
                # During an outage, notifications may have been lost too.
                self._next_full_listing_s = min(self._next_full_listing_s, time.monotonic() + RETRY_S)
                continue
            if inspected is None or (inspected.entry.etag and not self._is_new(inspected.entry)):
                continue
            self._inspected_etag_hashes[hash(key)] = hash(inspected.entry.etag)
            while len(self._inspected_etag_hashes) > MAX_REMEMBERED_KEYS:
                del self._inspected_etag_hashes[next(iter(self._inspected_etag_hashes))]
            inspected_objects.append(inspected)
        return inspected_objects

    def _collect_listings(self) -> None:
        now_s = time.monotonic()
        if self._newest_listing is not None and self._newest_listing.done():
            newest_listing, self._newest_listing = self._newest_listing, None
            with contextlib.suppress(StoreError, NotFoundError):  # the full listing reports the problem
                queued_keys = {listed_object.key for listed_object in self._listed_objects}
                new_objects = [
                    listed_object
                    for listed_object in newest_listing.result()
                    if self._is_new(listed_object) and listed_object.key not in queued_keys
                ]
                self._note_unannounced(new_objects)
                self._listed_objects.extendleft(reversed(new_objects))
        if self._listing_chunk is not None and self._listing_chunk.done():
            chunk, self._listing_chunk = self._listing_chunk, None
            try:
                new_objects = chunk.result()
            except (StoreError, NotFoundError) as error:
                log.error("bucket cannot be listed, will try again", error=error.message)
                self._next_full_listing_s = now_s + RETRY_S
                return
            self._note_unannounced(new_objects)
            self._listed_objects.extend(new_objects)
            if self._full_listing is None:
                self._has_listed_all = True
                cost_s = self._listing_cost.record_and_estimate_s(duration_s=self._listing_duration_s)
                self._next_full_listing_s = now_s + max(
                    self._source.full_listing_interval_s, LISTING_PAUSE_FACTOR * cost_s
                )

    async def stop(self) -> None:
        """Stop the watcher; unfinished reads are dropped."""
        for future in self._inspections:
            future.cancel()
        for work in self._list_background_work():
            work.cancel()
        self._progress.close()
        self._pool.shutdown(wait=False, cancel_futures=True)


async def _check_headers(shared_headers: SharedHeaders) -> list[RawHeader]:
    await asyncio.sleep(HEADER_CHECK_DELAY_S)
    return await asyncio.to_thread(shared_headers.check)
