"""Give unique sequence numbers to exposures that start within the same second.

For a camera without an exposure counter, the sequence number is the second of the observing day in which the exposure
starts. If another exposure already has that number, the next unused one is assigned. The assigned number is appended to
the raw's URI, as in ``bias_7.fits#seq=37201``, so that workers and later requests derive the same exposure id.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from functools import partial

from rapid.base.runtime.lru_cache import LruCache
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.detector_files import numbered_uri
from rapid.definitions.exposure.identity import has_id_from_time, with_seq_num
from rapid.errors import SharedBeginError
from rapid.outside.arrival.compressed_copies import compressed_uris, uncompressed_uri
from rapid.outside.arrival.decide import FileKind
from rapid.outside.arrival.fingerprint import Fingerprint, hash_uri
from rapid.outside.arrival.inspect_file import inspect_file
from rapid.outside.arrival.models import RawHeader
from rapid.stores.results.raw_contents import EnqueuedRaws, EnqueuedRawStore
from rapid.stores.results.store import ResultsStore

PostedNight = Callable[[int], Mapping[int, EnqueuedRaws]]
"""Function that returns the enqueued raws of an observing day by exposure id. It may raise `StoreError`."""

N_NUMBERS = 100_000
"""Number of possible sequence numbers in a night."""
N_NIGHTS = 8
"""Number of nights in memory. Others are read from the results store again."""


@dataclass(frozen=True, slots=True)
class TimedFrame:
    """A raw without an exposure counter. Its default sequence number is ``second``, its start within the observing day."""

    uri: str
    day_obs: int
    second: int
    fingerprint: Fingerprint
    exposure_time_s: float

    def uri_for_seq_num(self, seq_num: int) -> str:
        """Return the URI that identifies this raw under the given sequence number."""
        return self.uri if seq_num == self.second else numbered_uri(self.uri, seq_num)


@dataclass(frozen=True)
class _NumberedRaw:
    """A raw that has been assigned a sequence number."""

    seq_num: int
    fingerprint: Fingerprint
    uri_digest: str


@dataclass
class _Night:
    """The sequence numbers in use in one night (``taken``), and the raws that have them, by start time."""

    taken: set[int] = field(default_factory=set)
    by_begin: dict[str, list[_NumberedRaw]] = field(default_factory=dict)
    without_begin: set[int] = field(default_factory=set)
    """Numbers assigned by an earlier release, which stored no start time. Any raw of that second is assumed to match."""

    def add(self, numbered: _NumberedRaw) -> None:
        self.taken.add(numbered.seq_num)
        self.by_begin.setdefault(numbered.fingerprint.begin, []).append(numbered)


def make_enqueued_raws_reader(results: ResultsStore, camera: Camera) -> PostedNight:
    """Return a function that reads the enqueued raws of a camera's night from the results store."""
    return partial(EnqueuedRawStore(results.engine).of_night, camera.name)


class ExposureNumbers:
    """The sequence numbers in use for a camera.

    Parameters
    ----------
    posted
        Returns the enqueued raws of a night, with the numbers that earlier processes assigned. If None, none are assumed.
    """

    def __init__(self, camera: Camera, posted: PostedNight | None = None) -> None:
        self._camera = camera
        self._posted = posted
        self._nights: LruCache[int, _Night] = LruCache(N_NIGHTS if posted else N_NUMBERS)

    def prepare(self, raw: RawHeader) -> None:
        """Load the numbers in use in a raw's night from the results store, so that a later `assign` does not block."""
        if self._needs_assigned_number(raw):
            self._night(raw.info.day_obs)

    def assign(self, raw: RawHeader) -> RawHeader:
        """Return a raw with the sequence number of its exposure. Copies of a raw get the number of the original.

        Raises
        ------
        SharedBeginError
            Raised if the night has no free number.
        """
        frame = self.make_timed_frame(raw)
        if frame is None or (seq_num := self.number(frame)) == frame.second:
            return raw
        return replace(raw, uri=frame.uri_for_seq_num(seq_num), info=with_seq_num(raw.info, seq_num))

    def make_timed_frame(self, raw: RawHeader) -> TimedFrame | None:
        """Return the argument of `number` for a raw; None if its sequence number is not derived from its start time."""
        if raw.fingerprint is None or not self._needs_assigned_number(raw):
            return None
        return TimedFrame(raw.uri, raw.info.day_obs, raw.info.seq_num, raw.fingerprint, raw.info.exposure_time_s or 0.0)

    def number(self, frame: TimedFrame) -> int:
        """Return the sequence number of a frame, and assign one if it is a new exposure. Raises as `assign` does."""
        night, second = self._night(frame.day_obs), frame.second
        seq_num = _find_seq_num(night.by_begin.get(frame.fingerprint.begin, []), frame)
        if seq_num is None:
            candidates = (number % N_NUMBERS for number in range(second, second + N_NUMBERS))
            seq_num = (
                second if second in night.without_begin else next((n for n in candidates if n not in night.taken), None)
            )
            if seq_num is None:
                raise SharedBeginError(f"all {N_NUMBERS} sequence numbers of the night are in use")
            night.add(_NumberedRaw(seq_num, frame.fingerprint, hash_uri(frame.uri_for_seq_num(seq_num))))
        return seq_num

    def resolve_uri(self, path: str) -> str:
        """Return the URI of a file, including its assigned sequence number; the path itself if the file is unreadable."""
        snapshot = inspect_file(path, kind=FileKind.RAW, camera=self._camera)
        return path if snapshot is None or snapshot.header is None else self.assign(snapshot.header).uri

    def _needs_assigned_number(self, raw: RawHeader) -> bool:
        return len(self._camera.detectors) == 1 and has_id_from_time(raw.info, self._camera)

    def _night(self, day_obs: int) -> _Night:
        return self._nights.fetch(day_obs, lambda: self._read_night(day_obs))

    def _read_night(self, day_obs: int) -> _Night:
        night = _Night()
        for exposure_id, enqueued_raws in (self._posted(day_obs) if self._posted else {}).items():
            seq_num = exposure_id % N_NUMBERS
            night.taken.add(seq_num)
            for content in enqueued_raws.contents.values():
                if (fingerprint := Fingerprint.from_text(content.fingerprint)) is None:
                    night.without_begin.add(seq_num)
                else:
                    night.add(_NumberedRaw(seq_num, fingerprint, content.uri_digest))
        return night


def _find_seq_num(raws_with_same_start: list[_NumberedRaw], frame: TimedFrame) -> int | None:
    """Return the sequence number of a frame's exposure among raws with the same start time; None if it is new."""
    fingerprint = frame.fingerprint
    for other in raws_with_same_start:
        uncompressed = uncompressed_uri(frame.uri_for_seq_num(other.seq_num))
        is_same_file = other.uri_digest in map(hash_uri, (uncompressed, *compressed_uris(uncompressed)))
        if is_same_file or other.fingerprint.pixels == fingerprint.pixels:
            return other.seq_num
    # If the camera records only whole seconds, different exposures shorter than a second can have the same start time.
    may_share_start = "." not in fingerprint.begin and frame.exposure_time_s < 1.0
    for other in raws_with_same_start:
        if not may_share_start or other.fingerprint.n_processing_signs != fingerprint.n_processing_signs:
            return other.seq_num
    return None
