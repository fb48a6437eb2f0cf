"""List all raws of one night, processed or not.

The file watcher (`rapid.outside.arrival.source`) reports only new raws. Reprocessing and reports of missing results need
the complete list.
"""

import os
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from datetime import timedelta
from functools import lru_cache
from pathlib import Path
from typing import NamedTuple

from rapid.base.text.locations import split_locations
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.formats import parse_name
from rapid.definitions.exposure.ids import day_obs_to_date, exposure_id_to_day_obs, exposure_id_to_seq_num
from rapid.definitions.exposure.ignored_folders import is_ignored_folder
from rapid.definitions.exposure.naming import RawName
from rapid.errors import NotFoundError, RawError, StoreError
from rapid.outside.arrival.bucket_listing import list_all_objects
from rapid.outside.arrival.decide import FileKind, classify_file
from rapid.outside.arrival.exposure_numbers import EnqueuedRawsReader, GuessedRaw, SequenceNumberAssigner
from rapid.outside.arrival.models import RawHeader
from rapid.outside.arrival.newest_first import END_OF_DAY_SEQ_NUM, UNDATED, NewestFirstFileIterator, parse_time_key
from rapid.outside.arrival.source import open_source
from rapid.stores.products.s3 import is_s3_uri, parse_store_url, s3_errors
from rapid.stores.products.store import url_to_path

__all__ = ["ExposureRaws", "RawListing"]

MAX_FOLDER_DEPTH = 3
"""Maximum number of folder levels between the store's root and the day folders. LSSTCam/20261120/... has one."""

MAX_DAY_STEP = 100 - 28
"""Maximum difference between the YYYYMMDD numbers of successive days, which occurs at the end of February."""

HEADER_CACHE_SIZE = 200_000
"""Number of files whose identity is cached after their header was read: months of images from a small camera."""

_DAY = re.compile(r"^\d{8}$")
_DAY_FOLDER = re.compile(r"/(\d{4}-?\d\d-?\d\d)(?=/)")


class ListedRaw(NamedTuple):
    """Address and identity of a raw."""

    uri: str
    day_obs: int
    exposure_id: int
    detector: int
    is_guider: bool
    n_processing_indications: int = 0
    guessed: GuessedRaw | None = None
    """Set for a raw whose sequence number `SequenceNumberAssigner` must assign."""


@dataclass
class ExposureRaws:
    """The URIs of one exposure's raws and guider files, by detector id."""

    raws: dict[int, str] = field(default_factory=dict)
    guiders: dict[int, str] = field(default_factory=dict)


class RawListing:
    """Lists raws by night.

    Parameters
    ----------
    url
        A folder or a bucket, as in the setting ``raws``.
    read_enqueued_raws
        Returns the enqueued raws of a night, with the sequence numbers that they were assigned (see `SequenceNumberAssigner`).
    """

    def __init__(self, url: str, camera: Camera, read_enqueued_raws: EnqueuedRawsReader | None = None) -> None:
        self._read_enqueued_raws = read_enqueued_raws
        self._urls = split_locations(url)
        self._camera = camera
        self._source = open_source(url, camera=camera)
        self._read_identity_cached = lru_cache(maxsize=HEADER_CACHE_SIZE)(self._read_identity)

    def read_header(self, uri: str) -> RawHeader:
        """Return the identity and header values of a raw; raises as `RawSource.read_header`."""
        return self._source.read_header(uri)

    def night(self, day_obs: int) -> dict[int, ExposureRaws]:
        """Return the raws of a night, by exposure id.

        If a file's name lacks the exposure or the detector, its header is read, unless its path has another night's date.

        Raises
        ------
        StoreError, NotFoundError
            Raised if the store is unavailable or does not exist. An empty result would wrongly suggest that the raws are gone.
        """
        files: dict[str, str | None] = {}
        for url in self._urls:
            files.update((self._list_night_objects if is_s3_uri(url) else self._list_night_files)(url, day_obs))
        return self._group_by_exposure(files, day_obs)

    def exposure(self, exposure_id: int) -> ExposureRaws:
        """Return the current URIs of one exposure's raws. With Rubin's file names, this does not list the whole night.

        Raises
        ------
        StoreError, NotFoundError
            As for `night`.
        """
        day_obs = exposure_id_to_day_obs(exposure_id)
        folders = [] if any(map(is_s3_uri, self._urls)) else self._urls
        named_files = {path: None for folder in folders for path in self._list_exposure_files(folder, exposure_id)}
        found_by_name = self._group_by_exposure(named_files, day_obs)
        return (found_by_name or self.night(day_obs)).get(exposure_id, ExposureRaws())

    def _group_by_exposure(self, files: Mapping[str, str | None], day_obs: int) -> dict[int, ExposureRaws]:
        """Group the raws of a night by exposure id. ``files`` maps URIs to ETags, or to None for files."""
        by_exposure: dict[int, ExposureRaws] = {}
        listed_raws = [
            raw
            for uri, etag in files.items()
            for raw in self._identify(uri, etag, day_obs)
            if day_obs in {raw.day_obs, exposure_id_to_day_obs(raw.exposure_id)}
        ]
        exposure_numbers = SequenceNumberAssigner(self._camera, self._read_enqueued_raws)
        # Of several files of one exposure and detector, the least processed is sorted last and overwrites the others.
        for raw in sorted(listed_raws, key=lambda raw: -raw.n_processing_indications):
            uri, exposure_id = raw.uri, raw.exposure_id
            if raw.guessed is not None:
                seq_num = exposure_numbers.assign_seq_num(raw.guessed)
                uri = raw.guessed.uri_for_seq_num(seq_num, raw.uri)
                exposure_id += seq_num - raw.guessed.own_seq_num
            raws = by_exposure.setdefault(exposure_id, ExposureRaws())
            (raws.guiders if raw.is_guider else raws.raws)[raw.detector] = uri
        return by_exposure

    def _identify(self, uri: str, etag: str | None, day_obs: int) -> tuple[ListedRaw, ...]:
        """Return the raws in a file; an empty tuple if it is unreadable or its path has another night's date."""
        name = parse_name(uri, self._camera)
        if name is None or classify_file(uri, self._camera) is not FileKind.RAW:
            return ()
        detector = find_detector_id(name, self._camera)
        if name.exposure_id is not None and detector is not None:
            day = name.day_obs or exposure_id_to_day_obs(name.exposure_id)
            return (ListedRaw(uri, day, name.exposure_id, detector, name.is_guider),)
        if has_other_date(min((uri.removeprefix(url.rstrip("/")) for url in self._urls), key=len), day_obs):
            return ()
        try:
            return self._read_identity_cached(uri, Path(uri).stat().st_mtime if etag is None else etag)
        except (RawError, NotFoundError, OSError):
            return ()  # the file watcher quarantines such a file and reports the reason

    def _read_identity(self, uri: str, _version: float | str) -> tuple[ListedRaw, ...]:
        """Identify the raws in a file from its header. The version is a cache key, so that a replaced file is reread."""
        header = self.read_header(uri)
        n_indications = header.fingerprint.n_processing_indications if header.fingerprint else 0
        guessed = SequenceNumberAssigner(self._camera).describe_guess(header)
        return tuple(
            ListedRaw(
                detector_raw.uri,
                detector_raw.info.day_obs,
                detector_raw.info.exposure_id,
                detector_raw.info.detector,
                detector_raw.info.is_guider,
                n_indications,
                guessed,
            )
            for detector_raw in header.parts or (header,)
        )

    def _list_exposure_files(self, url: str, exposure_id: int) -> Iterator[str]:
        root = _require_folder(url)
        day, number = exposure_id_to_day_obs(exposure_id), exposure_id_to_seq_num(exposure_id)

        def may_contain(folder: str) -> bool:
            # A day folder may contain the first exposures of the next day, or the last ones of the previous day.
            time_key = parse_time_key(folder)
            return time_key == UNDATED or (
                abs(time_key // 1_000_000 - day) <= MAX_DAY_STEP
                and time_key % 1_000_000 in {number, END_OF_DAY_SEQ_NUM}
            )

        for parent, folders, names in os.walk(root, followlinks=True):
            folders[:] = [name for name in folders if not is_ignored_folder(name) and may_contain(name)]
            for name in names:
                if not name.startswith(".") and parse_time_key(name) == day * 1_000_000 + number:
                    yield f"{parent}/{name}"

    def _list_night_files(self, url: str, day_obs: int) -> dict[str, None]:
        root = _require_folder(url)
        paths: list[str] = []
        for folder in self._select_folders(root, _folder_days(day_obs), MAX_FOLDER_DEPTH):
            paths += NewestFirstFileIterator(str(folder), lambda _folder, _name: False)
        return dict.fromkeys(sorted(paths))

    def _select_folders(self, root: Path, days: frozenset[str], remaining_depth: int) -> list[Path]:
        """Return the folders to search: those named after one of ``days``, and those not named after any day."""
        try:
            entries = [Path(entry.path) for entry in os.scandir(root) if entry.is_dir() or entry.is_file()]
        except OSError:
            return []
        folders = [entry for entry in entries if entry.is_dir() and not is_ignored_folder(entry.name)]
        if any(classify_file(entry.name, self._camera) is FileKind.RAW for entry in entries):
            return [root]
        if any(_DAY.match(entry.name) for entry in folders):
            return [entry for entry in folders if entry.name in days or not _DAY.match(entry.name)]
        if remaining_depth and folders and len(folders) == len(entries):
            return [
                subfolder for entry in folders for subfolder in self._select_folders(entry, days, remaining_depth - 1)
            ]
        return [root]

    def _list_night_objects(self, url: str, day_obs: int) -> dict[str, str]:
        location, days = parse_store_url(url), sorted(map(int, _folder_days(day_obs)))
        with s3_errors("bucket", location.bucket):
            objects = list_all_objects(location, days=range(days[0], days[-1] + 1))
            return dict(sorted((location.uri(entry.key), entry.etag) for entry in objects))


def _require_folder(url: str) -> Path:
    if not (root := url_to_path(url)).is_dir():
        raise StoreError(f"raws cannot be listed: {root} is not a folder")
    return root


def find_detector_id(name: RawName | None, camera: Camera) -> int | None:
    """Return the detector in the name of a raw; None if the camera has no such detector."""
    if name is None:
        return None
    detector = camera.by_name.get(name.detector_name or "")
    if detector is not None:
        return detector.id
    if name.detector is not None and name.detector in camera.by_id:
        return name.detector
    # Raws of a camera with one sensor need not name it.
    return camera.detectors[0].id if len(camera.detectors) == 1 else None


@lru_cache(maxsize=8)
def _folder_days(day_obs: int) -> frozenset[str]:
    """Return the days whose folders may contain raws of a night.

    A folder may be named after the calendar day, UTC or local, so a night's raws may be in two folders.

    Examples
    --------
    >>> sorted(_folder_days(20261130))
    ['20261129', '20261130', '20261201']
    """
    try:
        day = day_obs_to_date(day_obs)
    except ValueError:
        return frozenset({str(day_obs)})
    return frozenset(f"{day + timedelta(days=n):%Y%m%d}" for n in (-1, 0, 1))


def has_other_date(path: str, day_obs: int) -> bool:
    """Whether the name of a file, or otherwise its day folder, has a date that does not fit a night.

    Examples
    --------
    >>> [has_other_date(path, 20261120) for path in ("/M31_2026-11-21_01.fit", "/2026-10-01/LIGHT/1.fit", "/a/1.fit")]
    [False, True, False]
    """
    names = [path.rpartition("/")[2], *reversed(_DAY_FOLDER.findall(path))]
    time_key = next(filter(None, map(parse_time_key, names)), UNDATED)
    return time_key != UNDATED and str(time_key // 1_000_000) not in _folder_days(day_obs)
