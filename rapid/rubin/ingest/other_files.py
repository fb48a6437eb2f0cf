"""Find new files other than raws in a directory or bucket, by listing it periodically.

File system events only trigger the next listing early. A file counts as complete when it has not changed for a while;
an object is complete as soon as it is listed.
"""

import asyncio
import contextlib
import os
import time
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path

import structlog
from watchdog.events import FileSystemEvent, FileSystemEventHandler
from watchdog.observers import Observer

from rapid.base.runtime.backoff import wait_for_event
from rapid.definitions.exposure.ignored_folders import is_ignored_folder
from rapid.errors import StoreError
from rapid.ingest.files import FileRule, find_rule
from rapid.ingest.models import IngestItem
from rapid.rubin.ingest.inbox import IngestQueue
from rapid.stores.products.s3 import (
    S3Location,
    client_for,
    is_s3_uri,
    parse_store_url,
    s3_errors,
)
from rapid.stores.products.store import url_to_path

log = structlog.get_logger()

SETTLE_TIME_S = 2.0


class NonRawFileSource:
    """A directory or bucket with files to which a rule applies.

    Parameters
    ----------
    sweep_s
        Time between two listings without an event [s].
    settle_s
        Time without a change after which a file counts as complete [s].
    """

    def __init__(
        self,
        url: str,
        rules: tuple[FileRule, ...],
        camera: str,
        *,
        sweep_s: float = 30.0,
        settle_s: float = SETTLE_TIME_S,
    ) -> None:
        self._location = parse_store_url(url) if is_s3_uri(url) else None
        self._root = None if self._location is not None else url_to_path(url).absolute()
        self._rules = rules
        self._camera = camera
        self._listing_interval_s = sweep_s
        self._settle_s = settle_s
        self._fingerprint_by_uri: dict[str, str] = {}

    async def follow(self, inbox: IngestQueue) -> None:
        """Put every file that matches a rule into the inbox, and again whenever it changes, until cancelled.

        Raises
        ------
        StoreError
            Raised if the directory or bucket cannot be listed.
        """
        wake = asyncio.Event()
        with self._watch(wake):
            while True:
                wake.clear()
                new_files, next_complete_in_s = await asyncio.to_thread(self._list)
                for uri, size, fingerprint in new_files:
                    self._fingerprint_by_uri[uri] = fingerprint
                    await inbox.put(IngestItem(uri, arrived_s=time.monotonic(), size_bytes=size))
                if next_complete_in_s is not None:
                    # A file changed recently: list again when it will have been unchanged for the settling time.
                    await asyncio.sleep(min(next_complete_in_s + 0.01, self._listing_interval_s))
                else:
                    await wait_for_event(wake, self._listing_interval_s)

    @contextlib.contextmanager
    def _watch(self, wake: asyncio.Event) -> Iterator[None]:
        if self._root is None:
            yield
            return
        try:
            self._root.mkdir(parents=True, exist_ok=True)
        except OSError as error:
            raise StoreError(f"cannot make the folder of files {self._root}: {error.strerror}") from error
        loop = asyncio.get_running_loop()
        handler = FileSystemEventHandler()

        def on_event(_event: FileSystemEvent) -> None:
            with contextlib.suppress(RuntimeError):  # the loop has ended
                loop.call_soon_threadsafe(wake.set)

        handler.on_closed = on_event  # type: ignore[method-assign, assignment] # one callback serves all events
        handler.on_moved = on_event  # type: ignore[method-assign, assignment] # one callback serves all events
        observer = Observer()
        observer.schedule(handler, str(self._root), recursive=True)
        try:
            observer.start()
        except OSError as error:
            log.warning("folder not watched, only listed", folder=str(self._root), error=str(error))
            yield
            return
        try:
            yield
        finally:
            observer.stop()
            observer.join(5.0)

    def _list(self) -> tuple[list[tuple[str, int, str]], float | None]:
        """Return the URI, size and fingerprint of new files, and the time until the next file can be complete [s]."""
        new_files: list[tuple[str, int, str]] = []
        next_complete_in_s: float | None = None
        now_s = datetime.now(UTC).timestamp()
        for uri, size, fingerprint, changed_s in (
            self._list_objects(self._location) if self._location else self._list_files()
        ):
            if self._fingerprint_by_uri.get(uri) == fingerprint or find_rule(uri, self._rules, self._camera) is None:
                continue
            remaining_s = changed_s + self._settle_s - now_s
            if remaining_s > 0:
                next_complete_in_s = min(next_complete_in_s or remaining_s, remaining_s)
            else:
                new_files.append((uri, size, fingerprint))
        return new_files, next_complete_in_s

    def _list_files(self) -> Iterator[tuple[str, int, str, float]]:
        root = self._root
        assert root is not None  # noqa: S101 - checked by `_list`
        for folder, folders, names in os.walk(root):
            folders[:] = [name for name in folders if not is_ignored_folder(name)]
            for name in names:
                path = Path(folder) / name
                with contextlib.suppress(OSError):  # gone, or a dangling link
                    stat = path.stat()
                    if not name.startswith("."):
                        yield str(path), stat.st_size, f"{stat.st_size}-{stat.st_mtime_ns}", stat.st_ctime

    @staticmethod
    def _list_objects(location: S3Location) -> Iterator[tuple[str, int, str, float]]:
        prefix = location.prefix
        with s3_errors("bucket", location.bucket):
            pages = (
                client_for(location).get_paginator("list_objects_v2").paginate(Bucket=location.bucket, Prefix=prefix)
            )
            for page in pages:
                for entry in page.get("Contents", ()):
                    yield location.uri(entry["Key"]), entry["Size"], entry.get("ETag", ""), 0.0
