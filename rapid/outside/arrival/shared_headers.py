"""Spare the head most headers of an exposure, because the key of a Rubin raw already names its exposure and CCD.

Once a few headers agree, the other science raws are given the same metadata, so that no job waits. One raw of each further
raft is read afterwards, because a whole raft can have stale headers. Whatever is unusual about an object or its exposure
makes the head read it after all. The worker reads each header in any case, and fails the job of a raw that is damaged or
is not what its name says.
"""

import contextlib
import threading
from collections.abc import Callable, Collection
from dataclasses import dataclass, field

from rapid.base.runtime.lru_cache import LruCache
from rapid.definitions.camera.models import Camera, Detector
from rapid.definitions.exposure.models import DETECTOR_VALUES
from rapid.definitions.exposure.naming import parse_raw_name
from rapid.errors import RapidError
from rapid.image_files.fits_cards import BLOCK_BYTES
from rapid.outside.arrival.models import RawHeader, RawVersion
from rapid.outside.arrival.range_reader import MIN_SIZE_FRACTION
from rapid.stores.products.s3 import S3_ERRORS

EXPOSURE_KEYS = frozenset(
    {
        *("INSTRUME", "OBSID", "DAYOBS", "SEQNUM", "CONTRLLR", "GROUPID", "CURINDEX", "MAXINDEX"),
        *("IMGTYPE", "TESTTYPE", "PROGRAM", "REASON", "OBJECT", "OBSANNOT"),
        *("EXPTIME", "SHUTTIME", "FILTER", "FILTBAND", "FOCUSZ"),
        *("RA", "DEC", "ROTPA", "ELSTART", "AZSTART", "AMSTART", "TRACKSYS", "VIGNETTE"),
    }
)
"""Header keys that have one value for a whole exposure. Rules can route by them without the header of each CCD."""

N_SAMPLES = 3
"""Number of headers that must agree before any is shared, and of rafts before it is shared with another raft.

Single CCDs of real exposures have lacked the telescope's values.
"""

SAMPLE_TIMEOUT_S = 0.5
"""Maximum time for which a raw waits for the samples [s], so that a slow object does not hold up its exposure."""

N_REMEMBERED_EXPOSURES = 40
"""Number of exposures whose samples are kept. A raw of an older exposure is read."""


MAX_UNCHECKED_EXPOSURES = 200
"""Number of exposures whose rafts wait to be checked. While an archive is read, more are not."""


@dataclass(frozen=True)
class _NamedRaw:
    """A raw whose name tells its exposure and detector, with the function that reads its header."""

    exposure_id: int | None
    detector: Detector
    size_bytes: int
    read: Callable[[], RawHeader]


@dataclass
class _ExposureSample:
    """What is known about the science raws of one exposure in one folder."""

    sampled: list[str] = field(default_factory=list)
    """The raft of each raw that was read."""
    first: RawHeader | None = None
    """The first header that was read."""
    min_size_bytes: float = float("inf")
    """Size of the smallest raw that was read and found complete."""
    etags: dict[int, str] = field(default_factory=dict)
    """The ETag of each detector's raw, which shows when one is uploaded again."""
    reading: list[str] = field(default_factory=list)
    """The raft of each raw that is being read."""
    unread: dict[int, _NamedRaw] = field(default_factory=dict)
    """The raws that were given the shared header, by detector."""
    checked: list[RawHeader] = field(default_factory=list)
    """The headers of those that were read afterwards, and that the head has not seen."""
    is_disputed: bool = False
    """Whether all further headers must be read."""

    def speaks_for(self, raft: str) -> bool:
        """Return whether the headers that were read speak for the other raws of a raft."""
        return self._is_enough(self.sampled, raft)

    def is_awaiting_reads(self, raft: str) -> bool:
        """Return whether the reads that are under way can spare a raft another one."""
        return not self.speaks_for(raft) and self._is_enough(self.sampled + self.reading, raft)

    def _is_enough(self, sampled_rafts: Collection[str], raft: str) -> bool:
        if self.is_disputed or len(sampled_rafts) < N_SAMPLES:
            return False
        return raft in sampled_rafts or len(set(sampled_rafts)) >= N_SAMPLES

    def take_next_to_check(self) -> _NamedRaw | None:
        """Return an unread raw of a raft without a sample, or any unread raw if the samples disagree."""
        for detector, raw in self.unread.items():
            if self.is_disputed or raw.detector.raft not in self.sampled:
                return self.unread.pop(detector)
        return None

    def looks_complete(self, size_bytes: int) -> bool:
        """Return whether a raw has a whole number of FITS blocks, and is not much smaller than the complete ones."""
        return size_bytes % BLOCK_BYTES == 0 and size_bytes >= MIN_SIZE_FRACTION * self.min_size_bytes

    def add(self, raw: RawHeader, raft: str, size_bytes: int) -> None:
        """Add a raw that was read, and compare it with the first one."""
        self.min_size_bytes = min(self.min_size_bytes, size_bytes)
        self.sampled.append(raft)
        self.first = self.first or raw

        is_incomplete = raw.info.image_type.is_sky and raw.info.lacks_telescope
        if is_incomplete or _list_exposure_values(raw) != _list_exposure_values(self.first):
            self.is_disputed = True


class SharedHeaders:
    """The samples of the recent exposures of a camera. It may be used from any thread."""

    def __init__(self, camera: Camera) -> None:
        self._camera = camera
        self._unchecked: LruCache[str, _ExposureSample] = LruCache(MAX_UNCHECKED_EXPOSURES)
        self._samples: LruCache[str, _ExposureSample] = LruCache(N_REMEMBERED_EXPOSURES)
        self._changed = threading.Condition()

    def get_header(self, version: RawVersion, read: Callable[[], RawHeader]) -> RawHeader:
        """Return the header that a raw shares with its exposure, or else the result of ``read``."""
        name = parse_raw_name(version.uri)
        detector = self._camera.by_name.get(name.detector_name or "") if name else None
        if name is None or detector is None or detector.id not in self._camera.science_ids:
            return read()
        # Only the observatory's own form of a name is trusted, and not that of a copy or of a guider file.
        prefix = version.uri.removesuffix(f"_{detector.name}.fits")
        if not prefix.endswith(f"/{name.obs_id}"):
            return read()

        raw = _NamedRaw(name.exposure_id, detector, version.size_bytes, read)
        with self._changed:
            sample = self._samples.get(prefix) or _ExposureSample()
            self._samples[prefix] = sample
            if sample.etags.setdefault(detector.id, version.mtime_or_etag) != version.mtime_or_etag:
                sample.is_disputed = True  # The exposure may have been taken again under the same name.
                sample.unread.clear()
                sample.checked.clear()
            self._changed.wait_for(lambda: not sample.is_awaiting_reads(detector.raft), SAMPLE_TIMEOUT_S)
            if sample.first and sample.speaks_for(detector.raft) and sample.looks_complete(version.size_bytes):
                sample.unread[detector.id] = raw
                self._unchecked[prefix] = sample
                return _share_header(sample.first, version.uri, detector)
            sample.reading.append(detector.raft)

        try:
            return self._read_sample(sample, raw)
        finally:
            with self._changed:
                sample.reading.remove(detector.raft)
                if sample.is_disputed:
                    self._unchecked[prefix] = sample
                self._changed.notify_all()

    @property
    def has_unchecked(self) -> bool:
        """Whether headers have been shared since the last `check`."""
        return bool(self._unchecked)

    def check(self) -> list[RawHeader]:
        """Read a header of each raft that has only shared ones, in the newest such exposure.

        If the rafts disagree, return the true headers of all raws that were given a shared one, so that they can vote.
        """
        with self._changed:
            if not self._unchecked:
                return []
            sample = self._unchecked.pop(max(self._unchecked))

        while True:
            with self._changed:
                raw = sample.take_next_to_check()
            if raw is None:
                break
            with contextlib.suppress(RapidError, *S3_ERRORS):  # Its worker reports that, and the raft has other raws.
                header = self._read_sample(sample, raw)
                if _is_as_named(header, raw):
                    sample.checked.append(header)

        with self._changed:
            if not sample.is_disputed:
                return []
            headers, sample.checked = sample.checked, []
        return headers

    def _read_sample(self, sample: _ExposureSample, raw: _NamedRaw) -> RawHeader:
        header = raw.read()
        with self._changed:
            if _is_as_named(header, raw):
                sample.add(header, raw.detector.raft, raw.size_bytes)
            else:
                sample.is_disputed = True
        return header


def _is_as_named(header: RawHeader, raw: _NamedRaw) -> bool:
    info = header.info
    return (info.exposure_id, info.detector) == (raw.exposure_id, raw.detector.id) and not info.is_guider


def _list_exposure_values(raw: RawHeader) -> list[object]:
    return [*raw.info.list_exposure_values(), *(raw.header.get(key) for key in EXPOSURE_KEYS)]


def _share_header(sample: RawHeader, uri: str, detector: Detector) -> RawHeader:
    """Return the header of a raw that is not read: the exposure's values, and none of the sample's detector."""
    own_values = dict.fromkeys(DETECTOR_VALUES) | {"detector": detector.id, "detector_name": detector.name}
    cards = {key: sample.header[key] for key in EXPOSURE_KEYS if key in sample.header}
    return RawHeader(uri, sample.info.model_copy(update=own_values), cards, is_shared=True)
