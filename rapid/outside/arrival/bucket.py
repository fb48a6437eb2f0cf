"""Watch an S3 bucket for raws: event notifications announce them, and listings find any that were missed.

S3 shows an object only after its upload has ended, so every visible object is complete. Notifications may be lost,
repeated or late. Listings find the missed objects; while notifications are absent or being lost, they run every few
seconds. A *sidecar* is the file ``*_expectedSensors.json``, which lists the detectors of an exposure.
"""

import asyncio
import contextlib
import functools
import os
import tempfile
import threading
from collections.abc import AsyncIterator, Callable, Iterator, Sequence
from dataclasses import replace
from datetime import UTC

import structlog

from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.common_keys import has_rubin_headers
from rapid.definitions.exposure.detector_files import split_uri
from rapid.errors import NotFoundError, RawError, SharedBeginError, StoreError, UnsupportedFormatError
from rapid.image_files.byte_ranges import CHUNK_BYTES, Content, FileRanges
from rapid.image_files.scratch_files import MAX_HELD_BYTES
from rapid.outside.arrival.bucket_listing import (
    ALL_DAYS,
    ListedObject,
    list_all_objects,
    list_folder,
    list_newest_objects,
)
from rapid.outside.arrival.bucket_watcher import POLL_S, BucketWatcher, InspectedObject
from rapid.outside.arrival.decide import FileKind, classify_file
from rapid.outside.arrival.exposure_numbers import EnqueuedRawsReader, SequenceNumberAssigner
from rapid.outside.arrival.lost_notifications import UnannouncedRaws
from rapid.outside.arrival.messages import make_arrivals, make_expected_sensors, make_quarantine
from rapid.outside.arrival.models import Arrival, HeaderCorrected, ProcessedRawsFinder, RawHeader, RawVersion
from rapid.outside.arrival.notification import NotificationReceipt, ObjectCreated, parse_notification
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
    s3_errors,
)

log = structlog.get_logger()

NEWEST_LISTINGS_PER_INTERVAL = 4
"""Number of listings of the newest exposures between two full listings. They show soon when notifications stop."""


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
    find_processed, read_enqueued_raws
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
        find_processed: ProcessedRawsFinder | None = None,
        reads_ends_only: bool = False,
        shares_headers: bool = False,
        read_enqueued_raws: EnqueuedRawsReader | None = None,
    ) -> None:
        self.location = location
        self._camera = camera
        self._full_listing_interval_s = full_listing_interval_s
        self._n_days = n_days
        self._get_oldest_night = get_oldest_night or (lambda: 0)
        self._find_processed = find_processed
        self._read_raw_header = read_header_from_ends if reads_ends_only else read_raw_header
        is_foreign = camera is not None and not has_rubin_headers(camera)
        self._numbers = SequenceNumberAssigner(camera, read_enqueued_raws) if camera and is_foreign else None
        self._numbers_lock = threading.Lock()
        self._shared_headers = SharedHeaders(camera) if camera and shares_headers and not is_foreign else None
        self._watcher: BucketWatcher | None = None
        self._lock = threading.Lock()
        self.has_notifications = False
        self.unannounced = UnannouncedRaws()

    async def arrivals(self) -> AsyncIterator[Arrival]:
        """Yield arrivals: first the existing raws, newest exposure first, then new ones.

        Every call starts from the beginning. If the bucket is unavailable, the watcher retries and loses nothing.
        """
        self.unannounced = UnannouncedRaws()
        watcher = BucketWatcher(self, asyncio.get_running_loop(), self._shared_headers)
        with self._lock:
            self._watcher = watcher
        try:
            while True:
                for inspected_object in await watcher.next_inspected():
                    for arrival in self._make_arrivals(inspected_object):
                        yield arrival
                for raw in watcher.take_corrected_headers():
                    yield HeaderCorrected(uri=raw.uri, exposure_id=raw.info.exposure_id, header=raw)
        finally:
            with self._lock:
                if self._watcher is watcher:
                    self._watcher = None
            await watcher.stop()

    def notify(self, body: bytes | str) -> NotificationReceipt:
        """Receive an S3 event notification. It may be called from any thread, and does not wait for objects to be read.

        If `arrivals` is not running, the notification is ignored. Nothing is lost, because `arrivals` first lists the bucket.
        """
        return notify_buckets([self], body)

    @property
    def is_watching(self) -> bool:
        """Whether `arrivals` is running."""
        return self._watcher is not None

    def watches(self, event: ObjectCreated) -> bool:
        """Return whether a new object is a raw or a sidecar in the watched location."""
        prefix = self.location.prefix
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
        return inspected_object.header.select_by_uri(uri)

    def inspect(self, entry: ListedObject, *, may_share: bool = False) -> InspectedObject:
        """Read the headers of a raw, or the content of a sidecar.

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
        if kind is FileKind.UNSUPPORTED:
            return InspectedObject(entry, problem=UnsupportedFormatError(entry.key))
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
        except OSError as error:  # Another package's format lacks something, so the object is read again.
            raise StoreError(f"raw {entry.key}: {error}") from error
        return inspected_object

    def inspect_arrival(self, entry: ListedObject) -> InspectedObject:
        """Return the result of `inspect`, with a stack as a problem if its sub-frames are in the bucket too."""
        if entry.is_processed:
            return InspectedObject(entry)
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

    def _read(self, entry: ListedObject, kind: FileKind, uri: str, *, may_share: bool = False) -> InspectedObject:
        header, sensors, read_error = None, None, None
        data = RangedBytes(entry.size_bytes or 0, functools.partial(self._fetch, entry.key), ahead=64 * 1024)
        try:
            if kind is FileKind.RAW and self._numbers:  # the pixels tell a raw from its processed copies
                number = functools.partial(self._number_by_upload_time, entry.key)
                header = read_numbered_header(data, number, uri=uri, camera=self._camera)
                with self._numbers_lock:
                    self._numbers.prepare(header)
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
        return InspectedObject(entry, header, sensors, read_error)

    def _number_by_upload_time(self, key: str, camera: Camera) -> tuple[int, int]:
        response = client_for(self.location).head_object(Bucket=self.location.bucket, Key=key)
        return number_by_time(response["LastModified"].astimezone(UTC), camera)

    def _fetch(self, key: str, offset: int, length: int) -> bytes:
        return fetch_object(self.location, key, offset=offset, length=length)

    def _make_arrivals(self, inspected_object: InspectedObject) -> list[Arrival]:
        uri, size = self.location.uri(inspected_object.entry.key), inspected_object.entry.size_bytes or 0
        if inspected_object.entry.is_processed:
            return []
        if inspected_object.problem is not None:
            return [make_quarantine(uri, inspected_object.problem, size)]
        if (raw := inspected_object.header) is not None:
            try:
                with self._numbers_lock:
                    raw = self._numbers.assign(raw) if self._numbers else raw
            except SharedBeginError as problem:
                return [make_quarantine(uri, problem, size)]
            fingerprint_text = raw.fingerprint_text
            return make_arrivals(raw, RawVersion(raw.uri, size, inspected_object.entry.etag, fingerprint_text))
        sensors = make_expected_sensors(uri, inspected_object.sensors or frozenset(), self._camera)
        return [] if sensors is None else [sensors]

    def mark_processed(self, entries: list[ListedObject]) -> list[ListedObject]:
        """Return some listed objects, with a mark on the raws that need not be read."""
        if self._find_processed is None:
            return entries
        versions = {
            entry: RawVersion(self.location.uri(entry.key), entry.size_bytes or 0, entry.etag)
            for entry in entries
            if classify_file(entry.key, self._camera) is FileKind.RAW
        }
        processed = self._find_processed(list(versions.values()))
        return [replace(entry, is_processed=versions.get(entry) in processed) for entry in entries]

    def list_all(self) -> Iterator[ListedObject]:
        """List the whole bucket lazily, and yield its raws and sidecars, newest exposures first."""
        days = range(self._get_oldest_night(), ALL_DAYS.stop)
        with s3_errors("bucket", self.location.bucket):
            for listed_object in list_all_objects(self.location, n_days=self._n_days, days=days):
                if self._is_raw_or_sidecar(listed_object.key):
                    yield listed_object

    def list_newest(self) -> list[ListedObject]:
        """Return the raws and sidecars of the newest exposures, with a few requests even in a large bucket."""
        with s3_errors("bucket", self.location.bucket):
            return [entry for entry in list_newest_objects(self.location) if self._is_raw_or_sidecar(entry.key)]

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


def notify_buckets(buckets: Sequence[BucketSource], body: bytes | str) -> NotificationReceipt:
    """Pass the records of a trusted notification to the buckets that watch their objects."""
    return announce_objects(buckets, *parse_notification(body))


def announce_objects(
    buckets: Sequence[BucketSource], created: Sequence[ObjectCreated], receipt: NotificationReceipt
) -> NotificationReceipt:
    """Pass new objects to the buckets that watch them. Return the receipt, in which the others count as ignored."""
    if receipt.n_bad or receipt.n_refused:
        log.warning("bad notification records", n_bad=receipt.n_bad, n_refused=receipt.n_refused)
    taken: set[ObjectCreated] = set()
    for bucket in buckets:
        watched = [event for event in created if bucket.watches(event)]
        bucket.add_created(watched)
        taken.update(watched)
    n_unwatched = sum(event not in taken for event in created)
    return replace(receipt, n_taken=receipt.n_taken - n_unwatched, n_ignored=receipt.n_ignored + n_unwatched)


def has_object(uri: str) -> bool:
    """Return whether an object exists. Raises `StoreError` if its server is unavailable."""
    with contextlib.suppress(NotFoundError):
        return bool(read_object(uri, length=1))
    return False


def open_object(uri: str) -> Content:
    """Return an object's bytes, or for a large one those of a temporary copy. Raises like `read_object`."""
    location = parse_object_uri(uri)
    with s3_errors("raw", uri):
        response = client_for(location).get_object(Bucket=location.bucket, Key=location.path)
        with contextlib.closing(response["Body"]) as body:
            if response.get("ContentLength", 0) <= MAX_HELD_BYTES:
                return bytes(body.read())
            with tempfile.TemporaryFile(prefix="rapid-raw-") as file:
                file.writelines(body.iter_chunks(CHUNK_BYTES))
                file.flush()
                return FileRanges(os.fdopen(os.dup(file.fileno()), "rb"))


def read_object(uri: str, *, length: int | None = None) -> bytes:
    """Return an object's bytes, or its first ones.

    Raises
    ------
    NotFoundError
        Raised if it does not exist.
    StoreError
        Raised if its server is unavailable.
    """
    location = parse_object_uri(uri)
    with s3_errors("raw", uri):
        return fetch_object(location, location.path, length=length)
