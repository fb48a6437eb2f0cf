"""Find files that the repository already has, so that a restart does not read their headers again.

The name of a raw gives its exposure and detector, and the repository records the path and size of its file, so no other
record is needed. A raw counts as ingested only if it was also announced in Redis. If a process was killed between the
two steps, the next process must still find the raw and announce it, so that no raw is lost.
"""

import threading
from collections.abc import Callable, Sequence
from datetime import UTC, datetime, timedelta
from typing import Any

import structlog

from rapid.base.runtime.lru_cache import LruCache
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.formats import parse_name
from rapid.errors import RapidError
from rapid.ingest.store import ANNOUNCED_EXPIRE_S
from rapid.outside.arrival.models import RawVersion
from rapid.rubin.butler.lazy_import import close_butler
from rapid.rubin.butler.raws import find_raws
from rapid.rubin.butler.repository import convert_transient_errors, open_reader
from rapid.rubin.butler.uris import from_butler

log = structlog.get_logger()

CACHE_SIZE = 64
"""Number of exposures in the cache. A few are enough, because a listing returns an exposure's files together."""

DATASET_TYPES = ("raw", "guider_raw")

_FileSizes = dict[str, int]
"""Sizes [bytes] of an exposure's ingested files, by URI."""


class IngestedFiles:
    """Looks up whether a file is in a repository. It is thread-safe, and only the first lookup of an exposure is slow.

    Parameters
    ----------
    run
        RUN collection of the raws.
    read_announced
        Given an exposure id and a dataset type, returns the detectors announced as ingested. May raise `RapidError`.
    """

    def __init__(
        self, root: str, camera: Camera, *, run: str, read_announced: Callable[[int, str], frozenset[int]]
    ) -> None:
        self._root = root
        self._camera = camera
        self._run = run
        self._read_announced = read_announced
        self._sizes_by_exposure: LruCache[int, _FileSizes] = LruCache(CACHE_SIZE)
        self._lock = threading.Lock()
        self._butler: Any = None

    def find_among(self, raws: Sequence[RawVersion]) -> set[RawVersion]:
        """Return those of some files that the repository `contains`."""
        return set(filter(self.contains, raws))

    def contains(self, raw: RawVersion) -> bool:
        """Return whether a file is ingested, unchanged and announced; False if that is unknown."""
        name = parse_name(raw.uri)
        if name is None or name.exposure_id is None:
            return False
        with self._lock:
            files = self._sizes_by_exposure.get(name.exposure_id)
            if files is None:
                try:
                    files = self._read_exposure(name.exposure_id)
                except RapidError as error:
                    log.info(
                        "cannot list the files of the repository; reading their headers instead", error=error.message
                    )
                    return False
                self._sizes_by_exposure[name.exposure_id] = files
        return files.get(raw.uri) == raw.size_bytes

    def close(self) -> None:
        """Close the repository."""
        with self._lock:
            if self._butler is not None:
                close_butler(self._butler)
            self._butler = None

    def _read_exposure(self, exposure_id: int) -> _FileSizes:
        with convert_transient_errors():
            if self._butler is None:
                self._butler = open_reader(self._root)
            return {
                uri: size
                for dataset_type in DATASET_TYPES
                for uri, size in self._read_file_sizes(dataset_type, exposure_id).items()
            }

    def _read_file_sizes(self, dataset_type: str, exposure_id: int) -> _FileSizes:
        refs = self._find_refs(dataset_type, exposure_id)
        if not refs:
            return {}
        # Announcements expire in Redis, so raws ingested before that limit are assumed to have been announced.
        before = datetime.now(UTC) - timedelta(seconds=ANNOUNCED_EXPIRE_S)
        expired_ids = {ref.id for ref in self._find_refs(dataset_type, exposure_id, before=before)}
        announced = self._read_announced(exposure_id, dataset_type) if len(expired_ids) < len(refs) else frozenset()
        announced_refs = {ref.id: ref for ref in refs if ref.id in expired_ids or ref.dataId["detector"] in announced}
        # This private method needs one query for all files, whereas the public one reads each file.
        records = self._butler._datastore._get_stored_records_associated_with_refs(list(announced_refs.values()))
        # Skip paths without a scheme: those files were copied into the repository, and their original URI is unknown.
        return {
            from_butler(str(info.path)): int(info.file_size)
            for infos in records.values()
            for info in infos
            if "://" in str(info.path)
        }

    def _find_refs(self, dataset_type: str, exposure_id: int, *, before: datetime | None = None) -> list[Any]:
        date_filter = (
            {"where": f"{dataset_type}.ingest_date < before", "bind": {"before": before}} if before is not None else {}
        )
        data_id = {"instrument": self._camera.name, "exposure": exposure_id}
        return find_raws(self._butler, dataset_type, run=self._run, data_id=data_id, **date_filter)
