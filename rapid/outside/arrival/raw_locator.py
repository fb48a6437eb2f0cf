"""Find the files of an exposure, and the exposure of a file.

A path does not identify a raw: cameras reuse their file names, and observers sort, archive and restore their files. The
path in a result is therefore only the first place to look, and a file counts only if it has the content that was
measured. The check reads nothing of a file that is untouched since then, the two ends of one that has been moved, and
otherwise its `Fingerprint`.
"""

import contextlib
import heapq
import os
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import cache, lru_cache
from pathlib import Path

from rapid.base.runtime.plugins import find_source_name
from rapid.base.text.locations import split_locations
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.common_keys import has_rubin_headers
from rapid.definitions.exposure.detector_files import extract_file_name, split_uri
from rapid.definitions.exposure.formats import parse_name
from rapid.definitions.exposure.models import ExposureInfo
from rapid.definitions.exposure.starts import is_same_start
from rapid.definitions.exposure.times import as_utc
from rapid.definitions.pipeline.store import reads_guider_files
from rapid.errors import NotFoundError, RawError, RefusedError
from rapid.image_files.byte_ranges import Content, compute_checksum
from rapid.outside.arrival.bucket import has_object
from rapid.outside.arrival.compressed_copies import compressed_uris, uncompressed_uri
from rapid.outside.arrival.decide import FileKind, classify_file
from rapid.outside.arrival.exposure_numbers import SequenceNumberAssigner, make_enqueued_raws_reader
from rapid.outside.arrival.fingerprint import hash_end_bytes, is_same_content
from rapid.outside.arrival.inspect_file import inspect_file, read_stat_signature
from rapid.outside.arrival.link_folders import find_link_folder
from rapid.outside.arrival.listing import ExposureRaws, RawListing
from rapid.outside.arrival.models import RawHeader
from rapid.outside.arrival.newest_first import NewestFirstFileIterator
from rapid.outside.arrival.range_reader import END_BYTES
from rapid.outside.arrival.raw_relation import RawRelation, compare_raws, restore_version
from rapid.outside.arrival.source import open_raw, open_source, read_whole_file, select_detector
from rapid.stores.products.s3 import is_s3_uri
from rapid.stores.products.store import url_to_path
from rapid.stores.results.models import DetectorResult
from rapid.stores.results.raw_changes import find_raw_key, format_raw_key
from rapid.stores.results.raw_contents import EnqueuedRaws, EnqueuedRawStore, StoredRawVersion
from rapid.stores.results.store import ResultsStore

N_CACHED_HEADERS = 256
"""Number of files whose headers are kept. The detectors of one exposure ask for the same files."""

MAX_RENAMED_CANDIDATES = 2000
"""Number of files of a raw's size whose ends are compared, if none has its name. All raws of a camera have one size."""

TIME_RESOLUTION_NS = 2_000_000_000
"""Largest change of a modification time by a move or a restore [ns]. FAT and zip files store even seconds."""


@dataclass(frozen=True)
class KnownRaw:
    """A raw as it was when it was enqueued or measured.

    Attributes
    ----------
    version
        Its size, modification time and fingerprint; None if the head has not recorded them.
    result
        A result that was made from it. Without a version, that identifies it.
    is_outdated
        Whether it is of an earlier take of its exposure.
    """

    exposure: int
    detector: int
    is_guider: bool
    uri: str
    version: StoredRawVersion | None
    result: DetectorResult | None = None
    revision: int = 0
    is_outdated: bool = False

    @property
    def file(self) -> str:
        """The path or URL at which it was."""
        return _to_file(self.uri)

    def uri_in(self, file: str) -> str:
        """Return its URI in another file, with the fragment that selects its detector or gives its number."""
        return file + self.uri.removeprefix(split_uri(self.uri)[0])

    def is_plainly_in(self, data: Content) -> bool:
        """Return whether the bytes at its URI need no closer look: they have its ends, or only its name identifies it."""
        if self.version is None or not self.version.fingerprint:
            return self.version is not None or self.result is None
        digest = hash_end_bytes(bytes(data[:END_BYTES]) + data[-END_BYTES:])
        return len(data) == self.version.size_bytes and is_same_content(digest, self.version.fingerprint)


class _FolderIndex:
    """The raws below a folder, by name and by size."""

    def __init__(self, folder: Path, camera: Camera) -> None:
        self._by_name: dict[str, dict[str, int]] = {}
        self._by_size: dict[int, dict[str, int]] = {}
        self._has_ends = cache(_has_ends)
        for file in NewestFirstFileIterator(str(folder), lambda _folder, _name: False):
            if classify_file(file, camera) is FileKind.RAW and (signature := read_stat_signature(file)):
                self._by_name.setdefault(_plain_name(file), {})[file] = signature.modified_ns
                self._by_size.setdefault(signature.size_bytes, {})[file] = signature.modified_ns

    def list_candidates(self, raw: KnownRaw) -> Iterator[str]:
        """Yield the files with the name of a raw, and then those with its size and ends. The likeliest is first."""
        tag = raw.version.version_tag if raw.version else ""
        modified_ns = int(tag) if tag.isdecimal() else 0
        namesakes = self._by_name.get(_plain_name(raw.file), {})
        yield from sorted(namesakes, key=lambda file: (file != raw.file, abs(namesakes[file] - modified_ns)))
        if version := raw.version:
            times_ns = self._by_size.get(version.size_bytes, {})
            later = [file for file, time_ns in times_ns.items() if time_ns >= modified_ns - TIME_RESOLUTION_NS]
            nearest = heapq.nsmallest(MAX_RENAMED_CANDIDATES, later, key=times_ns.__getitem__)
            yield from (file for file in nearest if self._has_ends(file, version))


class RawLocator:
    """Finds raws by their content. It lists a folder at most once, so make a new one for a later search. Methods block.

    Parameters
    ----------
    folders
        Absolute folders to search at any depth. Of several copies of a raw, the one in the first folder is preferred.
    list_exposure
        Returns the present URIs of an exposure's raws in places that are not searched as folders, such as a bucket.
    site
        The folder of the data folder. If a raw's folder is gone, one of its name is assumed to have moved here too.
    """

    def __init__(
        self,
        camera: Camera,
        results: ResultsStore,
        folders: Sequence[Path] = (),
        list_exposure: Callable[[int], ExposureRaws] | None = None,
        *,
        site: Path | None = None,
    ) -> None:
        self._camera, self._results, self._folders, self._site = camera, results, folders, site
        self._list_exposure = list_exposure and lru_cache(maxsize=1)(list_exposure)
        self._indices: dict[Path, _FolderIndex] = {}
        self._numbers = SequenceNumberAssigner(camera, make_enqueued_raws_reader(results, camera))
        self._read_header = lru_cache(maxsize=N_CACHED_HEADERS)(self._read_header_of_version)

    @classmethod
    def for_role(cls, camera: Camera, results: ResultsStore, raws: str) -> "RawLocator":
        """Return a locator for the locations in the setting ``raws``."""
        folders = list_folders(raws)
        if folders and has_rubin_headers(camera):
            # Rubin's folders have millions of files, whose names let the listing find an exposure without a search.
            return cls(camera, results, list_exposure=lambda one: RawListing(raws, camera).exposure(one))
        return cls(camera, results, folders)

    def correct(self, exposure_id: int, listed: ExposureRaws) -> ExposureRaws:
        """Return an exposure's listed raws, with the files that were measured in place of any others with their id."""
        for raw in self.list_measured(exposure_id):
            uris = listed.guiders if raw.is_guider else listed.raws
            if is_s3_uri(raw.file):
                continue
            if file := self.locate(raw):
                uris[raw.detector] = raw.uri_in(file)
            elif raw.version:
                uris.pop(raw.detector, None)
        return listed

    def list_measured(self, exposure_id: int, *, run: str = "prompt", detector: int | None = None) -> list[KnownRaw]:
        """Return the raws from which an exposure's results were made. An imported exposure has none."""
        results = self._results.results(exposure_id, camera=self._camera.name, run=run, detector=detector)
        return self.describe([one for one in results if one.provenance.raw and not one.is_build])

    def describe(self, results: Sequence[DetectorResult]) -> list[KnownRaw]:
        """Return the raws of some results of one exposure, each raw once."""
        record = self._read_record(results[0].exposure) if results else EnqueuedRaws()
        raws = {}
        for result in results:
            key, is_guider = find_raw_key(result), reads_guider_files(result.pipeline)
            version = record.contents.get(key)
            if version and version.start and not is_same_start(version.start, result.begin):
                version = None  # The record is that of another take.
            raws[key] = KnownRaw(result.exposure, result.detector, is_guider, result.provenance.raw, version, result)
        return list(raws.values())

    def describe_job(self, exposure_id: int, pipeline: str, detector: int, uri: str) -> KnownRaw:
        """Return the raw that a job is for, which is the present one of its exposure and detector."""
        record, is_guider = self._read_record(exposure_id), reads_guider_files(pipeline)
        key = format_raw_key((detector, is_guider))
        version, result = record.contents.get(key), None
        if version is None:
            results = self._results.results(exposure_id, camera=self._camera.name, detector=detector)
            result = next((one for one in results if one.provenance.raw == uri and not one.is_build), None)
        revision = record.changes.revisions.get(key, 0)
        return KnownRaw(exposure_id, detector, is_guider, uri, version, result, revision, not record.is_current(key))

    def _read_record(self, exposure_id: int) -> EnqueuedRaws:
        return EnqueuedRawStore(self._results.engine).get(self._camera.name, exposure_id)

    def read(self, raw: KnownRaw) -> tuple[str, Content]:
        """Return the present URI of a raw, and its bytes. Raises like `rapid.outside.arrival.source.read_raw`."""
        with contextlib.suppress(NotFoundError):
            data = read_whole_file(raw.file)
            if raw.is_plainly_in(data) and not raw.is_outdated:
                return raw.uri, select_detector(data, raw.uri)

        if file := self.locate(raw):
            data = read_whole_file(file)
            if self.is_in(raw, file):  # It may have been overwritten meanwhile.
                return raw.uri_in(file), select_detector(data, raw.uri)
        raise NotFoundError("raw", raw.uri)

    def locate(self, raw: KnownRaw) -> str | None:
        """Return the path or URL of the file that has a raw now, rather than of a link to it; None if it is not found."""
        link = None
        for file in () if raw.is_outdated else self._list_candidates(raw):
            is_link = Path(file).is_symlink()
            if not (link and is_link) and self.is_in(raw, file):
                if not is_link:
                    return file
                link = file
        return link

    def _list_candidates(self, raw: KnownRaw) -> Iterator[str]:
        recorded, is_object = Path(raw.file), is_s3_uri(raw.file)
        # After a site has been copied, the recorded path leads to the files of the original.
        if is_object or all(map(recorded.is_relative_to, self._folders[:1])):
            yield raw.file
        last_seen = _to_file(raw.version.uri) if raw.version and raw.version.uri else raw.file
        if last_seen != raw.file and any(map(Path(last_seen).is_relative_to, self._folders[:1])):
            yield last_seen
        if self._list_exposure is not None:
            listed = self._list_exposure(raw.exposure)
            uri = (listed.guiders if raw.is_guider else listed.raws).get(raw.detector)
            yield from [_to_file(uri)] if uri else []
        for folder in filter(Path.is_dir, self._folders):
            yield from self._search(folder, raw)
        if not is_object:
            yield from (raw.file, *compressed_uris(raw.file))
            parts = recorded.parent.parts
            moved = [self._site.joinpath(*parts[start:]) for start in range(1, len(parts))] if self._site else []
            for folder in [folder for folder in (recorded.parent, *moved) if folder.is_dir()][:1]:
                yield from self._search(folder, raw)

    def _search(self, folder: Path, raw: KnownRaw) -> Iterator[str]:
        if folder not in self._indices:
            self._indices[folder] = _FolderIndex(folder, self._camera)
        return (file for file in self._indices[folder].list_candidates(raw) if not find_link_folder(Path(file)))

    def is_in(self, raw: KnownRaw, file: str) -> bool:
        """Return whether a file has a raw. It may have been compressed, and its header may have been added to."""
        if is_s3_uri(file):
            return self._is_in_object(raw, file)
        try:
            status = Path(file).stat()
        except OSError:
            return False

        # Programs can set a file's modification time, but not its ctime.
        finished_at = raw.result and raw.result.finished_at
        is_untouched = file == raw.file and finished_at and status.st_ctime < as_utc(finished_at).timestamp()
        state = (status.st_size, str(status.st_mtime_ns))
        is_unchanged = raw.version and state == (raw.version.size_bytes, raw.version.version_tag)
        if raw.version and is_unchanged and (is_untouched or _has_ends(file, raw.version)):
            return True

        version = (status.st_ino, status.st_ctime_ns)
        if (header := self._read_header(file, version)) is None:
            return False
        if (has_content := self._compare_content(raw, header, file)) is not None:
            return has_content
        checksum = raw.result and raw.result.provenance.raw_sha256  # A temporary store has none.
        return bool(is_untouched) or not checksum or _read_checksum(raw.uri_in(file), version) == checksum

    def _is_in_object(self, raw: KnownRaw, uri: str) -> bool:
        if (name := parse_name(uri, self._camera)) is not None and name.exposure_id is not None:
            return name.exposure_id == raw.exposure and has_object(uri)
        header = self._read_header(uri, None)
        return header is not None and self._compare_content(raw, header, uri) is not False

    def _compare_content(self, raw: KnownRaw, header: RawHeader, file: str) -> bool | None:
        """Return whether a file has the image of a raw; None if only a checksum can tell."""
        if raw.detector not in {part.info.detector for part in header.parts or (header,)}:
            return False
        found = header.make_version(raw.uri_in(file))
        stored = raw.version and restore_version(raw.version, raw.uri, default_uri=raw.uri)
        if stored and stored.fingerprint and found.fingerprint:
            relation = compare_raws(found, stored)
            return relation.has_same_pixels and relation is not RawRelation.REDATED  # That may give it another id.

        if stored and is_same_content(found.fingerprint_text, stored.fingerprint_text):
            return True
        if raw.result is None:
            return self.assign_id(header).exposure_id == raw.exposure
        if not is_same_start(header.info.begin, raw.result.begin):
            return False if header.info.begin or raw.result.begin else None
        is_compressed = _plain_name(file) == _plain_name(raw.file) and Path(file).name != extract_file_name(raw.file)
        return is_compressed or None

    def _read_header_of_version(self, file: str, _version: object) -> RawHeader | None:
        """Return the header of a raw; None if it is not one. The version is a cache key, so that a new file is read."""
        if not is_s3_uri(file):
            snapshot = inspect_file(file, kind=FileKind.RAW, camera=self._camera)
            return snapshot.header if snapshot else None
        try:
            return open_source(file, camera=self._camera).read_header(file)
        except (RawError, NotFoundError):
            return None

    def identify(self, path: Path) -> int | None:
        """Return the id of the exposure in a file, which need not be processed yet; None if it is no raw of the camera.

        Raises
        ------
        RefusedError
            Raised if another file was measured under that id.
        """
        if (header := self._read_header_of_version(str(path.absolute()), None)) is None:
            return None
        info = self.assign_id(header)
        self.check_is_measured(path, info)
        return info.exposure_id

    def assign_id(self, header: RawHeader) -> ExposureInfo:
        """Return the metadata of a raw, with the id that the head gives it."""
        return self._numbers.assign(header).info

    def check_is_measured(self, path: Path, info: ExposureInfo) -> None:
        """Raise `RefusedError` if the results under a file's id were made from another raw."""
        measured = self.list_measured(info.exposure_id, detector=info.detector)
        if measured and not any(self.is_in(raw, str(path.absolute())) for raw in measured):
            raise RefusedError(
                f"{path} is not the raw that was measured as exposure {info.exposure_id}, {measured[0].file}. "
                "If you mean that exposure, give its id"
            )


def list_folders(raws: str) -> list[Path]:
    """Return the folders among the locations in the setting ``raws``."""
    locations = (location for location in split_locations(raws) if not is_s3_uri(location))
    return [url_to_path(location).absolute() for location in locations if not find_source_name(location)]


def _has_ends(file: str, version: StoredRawVersion) -> bool:
    """Return whether a file's first and last bytes, and thus its header, are those of a version of a raw."""
    with contextlib.suppress(OSError):
        status = Path(file).stat()
        digest = _hash_ends(file, version.size_bytes, (status.st_ino, status.st_ctime_ns))
        return is_same_content(digest, version.fingerprint)
    return False


@lru_cache(maxsize=4 * MAX_RENAMED_CANDIDATES)
def _hash_ends(file: str, size_bytes: int, _version: object) -> str:
    with Path(file).open("rb", buffering=0) as stream:
        starts = (0, max(size_bytes - END_BYTES, 0))
        return hash_end_bytes(b"".join(os.pread(stream.fileno(), END_BYTES, start) for start in starts))


@lru_cache(maxsize=N_CACHED_HEADERS)
def _read_checksum(uri: str, _version: object) -> str:
    return compute_checksum(open_raw(uri))


def _to_file(uri: str) -> str:
    file = split_uri(uri)[0]
    return str(url_to_path(file)) if file.startswith("file://") else file


def _plain_name(file: str) -> str:
    return uncompressed_uri(extract_file_name(file))
