"""Watch an S3 bucket for raws: event notifications announce them, and listings find any that were missed.

S3 shows an object only after its upload has ended, so every visible object is complete. Notifications may be lost,
repeated or late. Listings find the missed objects; while notifications are absent or being lost, they run every few
seconds. A *sidecar* is the file ``*_expectedSensors.json``, which lists the detectors of an exposure.
"""

import asyncio
import contextlib
import functools
import math
import threading
import time
from collections import OrderedDict, deque
from collections.abc import AsyncIterator, Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from datetime import UTC
from typing import Any

import structlog

from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.common_keys import has_rubin_headers
from rapid.definitions.exposure.detector_files import split_uri
from rapid.definitions.exposure.naming import is_expected_sensors
from rapid.errors import NotFoundError, RawError, StoreError
from rapid.outside.arrival.arrival_filter import ArrivalFilter, make_expected_sensors, make_quarantine
from rapid.outside.arrival.bucket_listing import (
    ALL_DAYS,
    ListedObject,
    list_all_objects,
    list_folder,
    list_newest_objects,
)
from rapid.outside.arrival.decide import FileKind, classify_file
from rapid.outside.arrival.exposure_numbers import EnqueuedRawsReader, SequenceNumberAssigner
from rapid.outside.arrival.listing_cost import ListingDurationEstimator
from rapid.outside.arrival.lost_notifications import UnannouncedRaws
from rapid.outside.arrival.models import Arrival, IsProcessedCheck, RawHeader, RawVersion
from rapid.outside.arrival.notification import EventOrderFilter, NotificationReceipt, ObjectCreated, parse_notification
from rapid.outside.arrival.range_reader import (
    RangedBytes,
    read_header_from_ends,
    read_numbered_header,
    read_raw_header,
    read_sidecar,
)
from rapid.outside.arrival.shared_headers import SharedHeaders
from rapid.outside.arrival.stacks import find_repetition, sample_neighbours
from rapid.outside.arrival.undated_files import number_by_time
from rapid.stores.products.s3 import (
    S3_ERRORS,
    NotS3Error,
    S3Location,
    as_rapid_error,
    client_for,
    fetch_object,
    parse_object_uri,
)

log = structlog.get_logger()

POLL_S = 2.0
"""Time between listings while no notifications arrive [s]."""

NEWEST_LISTINGS_PER_INTERVAL = 4
"""Number of listings of the newest exposures between two full listings. They show soon when notifications stop."""

LISTING_PAUSE_FACTOR = 5
"""Minimum pause after a full listing, as a multiple of its duration. A night of 200 000 objects takes seconds to list."""

RETRY_S = 2.0
"""Delay before an unreadable object is retried [s]."""

MAX_REMEMBERED_KEYS = 1_500_000
"""Maximum number of object keys remembered as inspected, which listings skip (130 bytes each; eight nights of LSSTCam)."""

MAX_WAIT_S = 3600.0
"""Maximum time for which the bucket watcher sleeps when no listing or retry is due [s]."""

MAX_NOTIFIED_OBJECTS = 20_000
"""Maximum number of objects from notifications that wait to be read, which is a hundred exposures of LSSTCam."""

CHUNK_SIZE = 500
"""Number of objects taken from a listing at once."""

N_THREADS = 16
"""Number of objects read in parallel. Reading the headers of one object takes up to twenty short requests."""


@dataclass(frozen=True)
class _InspectedObject:
    """The result of reading an object: a raw's header, a sidecar's detector names, an error, or "already processed"."""

    entry: ListedObject
    header: RawHeader | None = None
    sensors: frozenset[str] | None = None
    problem: RawError | None = None
    is_done: bool = False


class BucketSource:
    """A bucket into which raws are uploaded.

    Parameters
    ----------
    location
        The server, bucket and key prefix to watch.
    camera
        The camera that the raws must be from; by default, any known camera.
    full_listing_interval_s
        Time between two full listings of the bucket while notifications are arriving [s].
    n_days
        If given, only this number of the newest ``YYYYMMDD/`` folders is listed.
    get_oldest_night
        If given, the folders of days before the one that it returns are not listed.
    secret
        Required value of ``opaqueData``, the field in which Ceph sends a shared secret with each notification.
    is_done, read_enqueued_raws
        As for `rapid.outside.arrival.source.open_source`.
    reads_ends_only
        Whether two requests may do for a raw; see `rapid.outside.arrival.range_reader.read_header_from_ends`.
    shares_headers
        Whether a few headers may do for an exposure; see `rapid.outside.arrival.shared_headers`.

    Attributes
    ----------
    has_notifications
        Whether any notification has arrived.
    unannounced
        The raws that listings have found since then, although they should have been announced.
    """

    def __init__(
        self,
        location: S3Location,
        *,
        camera: Camera | None = None,
        full_listing_interval_s: float = 60.0,
        n_days: int | None = None,
        get_oldest_night: Callable[[], int] | None = None,
        secret: str | None = None,
        is_done: IsProcessedCheck | None = None,
        reads_ends_only: bool = False,
        shares_headers: bool = False,
        read_enqueued_raws: EnqueuedRawsReader | None = None,
    ) -> None:
        self.location = location
        self._camera = camera
        self._full_listing_interval_s = full_listing_interval_s
        self._n_days = n_days
        self._get_oldest_night = get_oldest_night or (lambda: 0)
        self._secret = secret
        self._is_done = is_done
        self._read_raw_header = read_header_from_ends if reads_ends_only else read_raw_header
        is_foreign = camera is not None and not has_rubin_headers(camera)
        self._numbers = SequenceNumberAssigner(camera, read_enqueued_raws) if camera and is_foreign else None
        self._numbers_lock = threading.Lock()
        self._shared_headers = SharedHeaders(camera) if camera and shares_headers and not is_foreign else None
        self._filter = ArrivalFilter()
        self._watcher: _BucketWatcher | None = None
        self._lock = threading.Lock()
        self.has_notifications = False
        self.unannounced = UnannouncedRaws()

    async def arrivals(self) -> AsyncIterator[Arrival]:
        """Yield arrivals: first the existing raws, newest exposure first, then new ones.

        Every call starts from the beginning. If the bucket is unavailable, the watcher retries and loses nothing.
        """
        self._filter = ArrivalFilter()
        self.unannounced = UnannouncedRaws()
        watcher = _BucketWatcher(self, asyncio.get_running_loop())
        with self._lock:
            self._watcher = watcher
        try:
            while True:
                for inspected_object in await watcher.next_inspected():
                    for arrival in self._make_arrivals(inspected_object):
                        yield arrival
        finally:
            with self._lock:
                if self._watcher is watcher:
                    self._watcher = None
            await watcher.stop()

    def notify(self, body: bytes | str, *, presented_secret: str = "") -> NotificationReceipt:
        """Receive an S3 event notification. It may be called from any thread, and does not wait for objects to be read.

        If `arrivals` is not running, the notification is ignored. Nothing is lost, because `arrivals` first lists the bucket.

        Parameters
        ----------
        presented_secret
            The secret that was sent in the HTTP header of the notification.
        """
        return notify_buckets([self], body, secret=self._secret, presented_secret=presented_secret)

    def watches(self, event: ObjectCreated) -> bool:
        """Return whether a new object is a raw or a sidecar in the watched location."""
        prefix = f"{self.location.path}/" if self.location.path else ""
        is_inside = event.bucket == self.location.bucket and event.key.startswith(prefix)
        return is_inside and self._is_raw_or_sidecar(event.key)

    def _is_raw_or_sidecar(self, key: str) -> bool:
        return classify_file(key, self._camera) is not FileKind.OTHER

    def add_created(self, events: list[ObjectCreated]) -> None:
        """Queue watched objects for reading. It may be called from any thread."""
        with self._lock:
            if events and self._watcher is not None:
                self.has_notifications = True
                self._watcher.add_from_thread(events)

    def read_header(self, uri: str) -> RawHeader:
        """Return the identity and header values of a raw; see `rapid.outside.arrival.source.RawSource`."""
        location = parse_object_uri(split_uri(uri)[0])
        inspected_object = self.inspect(ListedObject(location.path))
        if inspected_object.header is None:
            raise inspected_object.problem or NotFoundError("raw", uri)
        raw = inspected_object.header
        # With a fingerprint, listings would number the raws of one second, which this source does not do.
        return (raw if raw.has_stand_in_id else replace(raw, fingerprint=None)).select_by_uri(uri)

    def inspect(self, entry: ListedObject, *, may_share: bool = False) -> _InspectedObject:
        """Read the headers of a raw, or the content of a sidecar. A listed raw that is already processed is not read.

        With ``may_share``, a raw may get the header of its exposure instead.

        Raises
        ------
        NotFoundError
            Raised if it no longer exists.
        StoreError
            Raised if the server is unavailable.
        """
        uri = self.location.uri(entry.key)
        kind = classify_file(entry.key, self._camera)
        is_listed_raw = entry.is_listed and kind is FileKind.RAW
        if is_listed_raw and self._is_done and self._is_done(RawVersion(uri, entry.size_bytes or 0, entry.etag)):
            return _InspectedObject(entry, is_done=True)
        try:
            if entry.size_bytes is None or not entry.etag:
                entry = self._head_object(entry.key)
            inspected_object = self._read(entry, kind, uri, may_share=may_share)
            if inspected_object.problem is not None and not entry.is_listed:
                # Some servers notify a wrong size (0, or that of one upload part): get the real size before quarantining.
                current_entry = self._head_object(entry.key)
                inspected_object = inspected_object if current_entry == entry else self._read(current_entry, kind, uri)
        except S3_ERRORS as error:
            raise as_rapid_error(error, kind="raw", key=entry.key) from error
        return inspected_object

    def inspect_arrival(self, entry: ListedObject) -> _InspectedObject:
        """Return the result of `inspect`, with a stack as a problem if its sub-frames are in the bucket too."""
        inspected = self.inspect(entry, may_share=True)
        lister = functools.partial(list_folder, self.location)
        keys = sample_neighbours(entry.key, self.location.path, lister, self._camera)
        try:
            problem = find_repetition(inspected.header, (self.inspect(ListedObject(key)).header for key in keys))
        except NotFoundError as error:  # the stack is then read again
            raise StoreError(f"an object near {entry.key} was deleted meanwhile") from error
        except S3_ERRORS as error:
            raise as_rapid_error(error, kind="bucket", key=self.location.bucket) from error
        return replace(inspected, header=None, problem=problem) if problem else inspected

    def _head_object(self, key: str) -> ListedObject:
        """Return the current size and ETag of an object."""
        response = client_for(self.location).head_object(Bucket=self.location.bucket, Key=key)
        size_bytes = int(response.get("ContentLength", -1))
        if size_bytes < 0:
            raise NotS3Error(reason="no size")
        return ListedObject(key, size_bytes, str(response.get("ETag", "")).strip('"'))

    def _read(self, entry: ListedObject, kind: FileKind, uri: str, *, may_share: bool = False) -> _InspectedObject:
        header, sensors, read_error = None, None, None
        data = RangedBytes(entry.size_bytes or 0, functools.partial(self._fetch, entry.key), ahead=64 * 1024)
        try:
            if kind is FileKind.RAW and self._numbers:  # the pixels tell a raw from its processed copies
                number = functools.partial(self._number_by_upload_time, entry.key)
                header = read_numbered_header(data, number, uri=uri, camera=self._camera)
                if header.has_stand_in_id:
                    with self._numbers_lock:
                        header = self._numbers.assign(header)
            elif kind is FileKind.RAW:
                read = functools.partial(self._read_raw_header, data, uri=uri, camera=self._camera)
                if self._shared_headers and may_share:
                    header = self._shared_headers.get_header(RawVersion(uri, len(data), entry.etag), read)
                else:
                    header = read()
            else:
                sensors = read_sidecar(data)
        except RawError as error:
            read_error = error
        return _InspectedObject(entry, header, sensors, read_error)

    def _number_by_upload_time(self, key: str, camera: Camera) -> tuple[int, int]:
        response = client_for(self.location).head_object(Bucket=self.location.bucket, Key=key)
        return number_by_time(response["LastModified"].astimezone(UTC), camera)

    def _fetch(self, key: str, offset: int, length: int) -> bytes:
        return fetch_object(self.location, key, offset=offset, length=length)

    def _make_arrivals(self, inspected_object: _InspectedObject) -> list[Arrival]:
        uri, size = self.location.uri(inspected_object.entry.key), inspected_object.entry.size_bytes or 0
        if inspected_object.is_done:
            return []
        if inspected_object.problem is not None:
            return [make_quarantine(uri, inspected_object.problem, size)]
        if (raw := inspected_object.header) is not None:
            fingerprint_text = raw.fingerprint.to_text() if raw.fingerprint else ""
            return self._filter.admit_all(raw, RawVersion(raw.uri, size, inspected_object.entry.etag, fingerprint_text))
        sensors = make_expected_sensors(uri, inspected_object.sensors or frozenset(), self._camera)
        return [] if sensors is None else [sensors]

    def list_all(self) -> Iterator[ListedObject]:
        """List the whole bucket lazily, and yield its raws and sidecars, newest exposures first."""
        days = range(self._get_oldest_night(), ALL_DAYS.stop)
        try:
            for listed_object in list_all_objects(self.location, n_days=self._n_days, days=days):
                if self._is_raw_or_sidecar(listed_object.key):
                    yield listed_object
        except S3_ERRORS as error:
            raise as_rapid_error(error, kind="bucket", key=self.location.bucket) from error

    def list_newest(self) -> list[ListedObject]:
        """Return the raws and sidecars of the newest exposures, with a few requests even in a large bucket."""
        try:
            return [entry for entry in list_newest_objects(self.location) if self._is_raw_or_sidecar(entry.key)]
        except S3_ERRORS as error:
            raise as_rapid_error(error, kind="bucket", key=self.location.bucket) from error

    @property
    def full_listing_interval_s(self) -> float:
        """Time between two full listings [s]. It is at most `POLL_S` while notifications are absent or being lost."""
        if self.has_notifications and not self.unannounced:
            return self._full_listing_interval_s
        return min(POLL_S, self._full_listing_interval_s)

    @property
    def newest_listing_interval_s(self) -> float:
        """Time between two listings of the newest exposures [s]."""
        interval_s = self.full_listing_interval_s
        return max(interval_s / NEWEST_LISTINGS_PER_INTERVAL, min(POLL_S, interval_s))


class _BucketWatcher:
    """The state of one call of `BucketSource.arrivals`: queued objects, listings and retries. Bound to one event loop."""

    def __init__(self, source: BucketSource, loop: asyncio.AbstractEventLoop) -> None:
        self._source = source
        self._loop = loop
        self._pool = ThreadPoolExecutor(N_THREADS, thread_name_prefix="look")
        self._sequencers = EventOrderFilter()
        self._notified_objects: OrderedDict[str, ListedObject] = OrderedDict()
        self._listed_objects: deque[ListedObject] = deque()
        self._retry_due_s: dict[str, float] = {}
        self._inspected_etag_hashes: dict[int, int] = {}
        self._inspections: dict[asyncio.Future[_InspectedObject | None], str] = {}
        self._full_listing: Iterator[ListedObject] | None = None
        self._listing_chunk: asyncio.Future[list[ListedObject]] | None = None
        self._newest_listing: asyncio.Future[list[ListedObject]] | None = None
        self._listing_duration_s = 0.0
        self._listing_cost = ListingDurationEstimator()
        self._next_full_listing_s = 0.0
        self._next_newest_listing_s = time.monotonic() + source.newest_listing_interval_s
        self._has_listed_all = False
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

    async def next_inspected(self) -> list[_InspectedObject]:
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
            self._newest_listing = self._loop.run_in_executor(self._pool, self._source.list_newest)
        for key in [key for key, due_s in self._retry_due_s.items() if due_s <= now_s]:
            del self._retry_due_s[key]
            self._notified_objects.setdefault(key, ListedObject(key))
        self._start_inspections()
        wake = asyncio.ensure_future(self._wake.wait())
        futures: set[asyncio.Future[Any]] = {wake, *self._inspections}
        futures |= {listing for listing in (self._listing_chunk, self._newest_listing) if listing is not None}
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

    def _list_next_chunk(self) -> list[ListedObject]:
        """Return the next `CHUNK_SIZE` new objects of the full listing, or fewer at its end. This runs in a thread."""
        begin_s = time.monotonic()
        if self._full_listing is None:
            self._full_listing, self._listing_duration_s = self._source.list_all(), 0.0
        new_objects: list[ListedObject] = []
        try:
            for listed_object in self._full_listing:
                if self._is_new(listed_object):
                    new_objects.append(listed_object)
                    if len(new_objects) >= CHUNK_SIZE:
                        return new_objects
            self._full_listing = None
            return new_objects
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

    def _inspect_if_present(self, entry: ListedObject) -> _InspectedObject | None:
        try:
            return self._source.inspect_arrival(entry)
        except NotFoundError:
            return None  # deleted meanwhile

    def _collect_inspections(self) -> list[_InspectedObject]:
        inspected_objects: list[_InspectedObject] = []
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
        for listing in (self._listing_chunk, self._newest_listing):
            if listing is not None:
                listing.cancel()
        self._pool.shutdown(wait=False, cancel_futures=True)


def notify_buckets(
    buckets: Sequence[BucketSource], body: bytes | str, *, secret: str | None = None, presented_secret: str = ""
) -> NotificationReceipt:
    """Pass the records of a notification to the buckets that watch their objects. The others count as ignored."""
    created, receipt = parse_notification(body, secret=secret, presented_secret=presented_secret)
    if receipt.n_bad or receipt.n_refused:
        log.warning("bad notification records", n_bad=receipt.n_bad, n_refused=receipt.n_refused)
    taken: set[ObjectCreated] = set()
    for bucket in buckets:
        watched = [event for event in created if bucket.watches(event)]
        bucket.add_created(watched)
        taken.update(watched)
    n_unwatched = sum(event not in taken for event in created)
    return replace(receipt, n_taken=receipt.n_taken - n_unwatched, n_ignored=receipt.n_ignored + n_unwatched)


def read_object(uri: str) -> bytes:
    """Return an object's bytes.

    Raises
    ------
    NotFoundError
        Raised if it does not exist.
    StoreError
        Raised if its server is unavailable.
    """
    location = parse_object_uri(uri)
    try:
        return fetch_object(location, location.path)
    except S3_ERRORS as error:
        raise as_rapid_error(error, kind="raw", key=uri) from error
