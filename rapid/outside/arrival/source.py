"""The common interface to the directories and buckets in which raws arrive, and the function that reads a raw."""

import asyncio
import contextlib
import functools
from collections.abc import AsyncGenerator, AsyncIterator, Callable, Iterable, Sequence
from pathlib import Path
from typing import Any, Protocol

from rapid.base.text.locations import split_locations
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.detector_files import extract_hdus, split_uri
from rapid.errors import HeaderError, NotFoundError
from rapid.image_files.byte_ranges import Content
from rapid.outside.arrival.bucket import BucketSource, notify_buckets, open_object
from rapid.outside.arrival.compressed_copies import compressed_uris
from rapid.outside.arrival.decide import SettleTimes
from rapid.outside.arrival.directory import DirectorySource, read_file
from rapid.outside.arrival.exposure_numbers import EnqueuedRawsReader
from rapid.outside.arrival.models import Arrival, ProcessedRawsFinder, RawArrived, RawHeader
from rapid.outside.arrival.notification import NotificationReceipt
from rapid.stores.products.s3 import is_s3_uri, parse_store_url
from rapid.stores.products.store import url_to_path


class RawSource(Protocol):
    """A directory, bucket or other store in which raws arrive."""

    def arrivals(self) -> AsyncIterator[Arrival]:
        """Yield arrivals: first the existing raws, newest exposure first, then new ones.

        Every call starts from the beginning, as a process that takes over from another needs. Close the iterator to stop.
        """
        ...

    def read_header(self, uri: str) -> RawHeader:
        """Return the identity and header values of a raw.

        Raises
        ------
        RawError
            Raised as the subclass that names the fault.
        NotFoundError
            Raised if it no longer exists.
        StoreError
            Raised if its store is unavailable.
        """
        ...


class MergedSource:
    """Several directories or buckets, which are watched together. The head recognises a raw that is in two of them."""

    def __init__(self, sources: Sequence[BucketSource | DirectorySource]) -> None:
        self.sources = sources

    async def arrivals(self) -> AsyncIterator[Arrival]:
        """Yield the arrivals of all sources as they come, so that one that is slow or unavailable delays no other."""
        iterators = [source.arrivals() for source in self.sources]
        waiting = {asyncio.ensure_future(anext(iterator)): iterator for iterator in iterators}
        try:
            while True:
                done, _ = await asyncio.wait(waiting, return_when=asyncio.FIRST_COMPLETED)
                for future in done:
                    yield future.result()
                    iterator = waiting.pop(future)
                    waiting[asyncio.ensure_future(anext(iterator))] = iterator
        finally:
            for future in waiting:
                future.cancel()
            await asyncio.gather(*waiting, return_exceptions=True)
            for iterator in iterators:
                if isinstance(iterator, AsyncGenerator):
                    await iterator.aclose()

    def notify(self, body: bytes | str) -> NotificationReceipt:
        """Receive an S3 event notification for any of the buckets."""
        return notify_buckets(list_buckets(self), body)

    def read_header(self, uri: str) -> RawHeader:
        """Return the identity and header values of a raw, as read by the source that has it."""
        for source in self.sources:
            if uri.startswith(source.location.uri("") if isinstance(source, BucketSource) else f"{source.root}/"):
                return source.read_header(uri)
        raise NotFoundError("raw", uri)


def list_buckets(source: object) -> list[BucketSource]:
    """Return the buckets that a source watches."""
    parts = source.sources if isinstance(source, MergedSource) else [source]
    return [part for part in parts if isinstance(part, BucketSource)]


def get_raw_header(arrival: RawArrived, source: object) -> RawHeader:
    """Return the header of an arrived raw. If the message lacks it, as one from a plugin may, read it from ``source``.

    Raises
    ------
    RawError
        Raised as the subclass that names the fault.
    NotFoundError
        Raised if it no longer exists.
    """
    if arrival.header is not None:
        return arrival.header
    read: Callable[[str], RawHeader] | None = getattr(source, "read_header", None)
    if read is None:
        raise HeaderError("primary", "the raw source returned no header")
    return read(arrival.uri)


def open_source(
    url: str,
    *,
    camera: Camera | None = None,
    settle_times: SettleTimes | None = None,
    full_listing_interval_s: float | None = None,
    n_days: int | None = None,
    get_oldest_night: Callable[[], int] | None = None,
    find_processed: ProcessedRawsFinder | None = None,
    excluded_folders: Iterable[Path] = (),
    read_enqueued_raws: EnqueuedRawsReader | None = None,
    reads_ends_only: bool = False,
    shares_headers: bool = False,
) -> RawSource:
    """Open the directories or buckets in which raws arrive.

    Parameters
    ----------
    url
        A directory (``/path`` or ``file:///path``), ``s3://bucket/prefix?endpoint_url=http://...`` or
        ``s3+http://host:port/bucket/prefix``. Several are separated by commas.
    camera
        The camera that the raws must be from; by default, any known camera.
    settle_times
        Times to wait for a file to become complete; visible objects are always complete.
    full_listing_interval_s
        Time between two full listings, which find any raw that events missed [s]. Default: 30 for a directory, 60 for a bucket.
    n_days
        List only this number of the newest ``YYYYMMDD/`` folders of a bucket; by default, all.
    get_oldest_night
        Returns the first day whose folder in a bucket is listed.
    find_processed
        Called in a thread with raws that existed before watching started. Those that it returns are skipped.
    excluded_folders
        Output folders of Rapid Analysis itself. They are not searched for raws.
    read_enqueued_raws
        Returns the raws of a night that are already enqueued, so that exposures keep the sequence numbers they were given.
    reads_ends_only
        Whether the inner headers of an object in a bucket may be skipped, because the caller reads the whole raw later.
    shares_headers
        Whether a few headers may stand for all science raws of a Rubin exposure in a bucket, for the same reason.

    Raises
    ------
    ConfigurationError
        Raised for any other URL.
    """
    bucket = functools.partial(
        BucketSource,
        n_days=n_days,
        get_oldest_night=get_oldest_night,
        reads_ends_only=reads_ends_only,
        shares_headers=shares_headers,
    )
    directory = functools.partial(
        DirectorySource,
        settle_times=settle_times,
        excluded_folders=tuple(excluded_folders),
    )
    options: dict[str, Any] = {
        "camera": camera,
        "find_processed": find_processed,
        "read_enqueued_raws": read_enqueued_raws,
    }
    if full_listing_interval_s is not None:
        options["full_listing_interval_s"] = full_listing_interval_s
    sources = [
        bucket(parse_store_url(part), **options) if is_s3_uri(part) else directory(url_to_path(part), **options)
        for part in split_locations(url) or [url]
    ]
    return sources[0] if len(sources) == 1 else MergedSource(sources)


def read_raw(uri: str) -> bytes:
    """Return a raw's bytes, from a path, a ``file:`` URL or an S3 URI.

    Raises
    ------
    NotFoundError
        Raised if it is not there.
    StoreError
        Raised if its store is unavailable, which is a transient error.
    """
    return bytes(open_raw(uri)[:])


def open_raw(uri: str) -> Content:
    """Return a raw like `read_raw`, but without reading a large file into memory."""
    return select_detector(_read_or_compressed(split_uri(uri)[0]), uri)


def select_detector(data: Content, uri: str) -> Content:
    """Return the raw that a URI names in the bytes of its file, which may have several detectors."""
    _, detector, hdus = split_uri(uri)
    return data if detector is None else extract_hdus(data, hdus)


def _read_or_compressed(uri: str) -> Content:
    """Read a file, or its compressed copy if it is gone: results keep the original URI when a raw is compressed later."""
    try:
        return read_whole_file(uri)
    except NotFoundError:
        for compressed_uri in compressed_uris(uri):
            with contextlib.suppress(NotFoundError):
                return read_whole_file(compressed_uri)
        raise


def read_whole_file(uri: str) -> Content:
    """Return the content of a file or an object. Raises like `read_raw`."""
    return open_object(uri) if is_s3_uri(uri) else read_file(str(url_to_path(uri)) if "://" in uri else str(Path(uri)))
