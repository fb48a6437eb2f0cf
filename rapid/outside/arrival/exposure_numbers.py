"""Give unique sequence numbers to exposures whose ids are only guessed, so that none replaces another.

For a camera without an exposure counter, the sequence number is the second of the observing day in which the exposure
starts. A counter that the camera's definition does not name may restart. If another exposure already has the number, an
unused one is assigned. It is appended to the raw's URI, as in ``bias_7.fits#seq=37201``, so that workers and later requests
derive the same exposure id.

A master, or a raw without a start time, gets the same treatment, starting from the number of `rapid.outside.arrival.undated_files`.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path

from rapid.base.runtime.lru_cache import LruCache
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.detector_files import numbered_uri, split_uri, stand_in_uri
from rapid.definitions.exposure.formats import parse_name
from rapid.definitions.exposure.identity import has_guessed_counter, has_id_from_time, with_seq_num
from rapid.definitions.exposure.ids import N_SEQ_NUMS, exposure_id_to_seq_num
from rapid.definitions.exposure.starts import is_same_start, match_start
from rapid.errors import SharedBeginError
from rapid.outside.arrival.decide import FileKind
from rapid.outside.arrival.fingerprint import Fingerprint
from rapid.outside.arrival.inspect_file import inspect_file
from rapid.outside.arrival.models import RawHeader, RawVersion
from rapid.outside.arrival.raw_relation import RawRelation, compare_raws, is_same_file, restore_version
from rapid.stores.results.raw_contents import EnqueuedRaws, EnqueuedRawStore, StoredRawVersion
from rapid.stores.results.store import ResultsStore

EnqueuedRawsReader = Callable[[int], Mapping[int, EnqueuedRaws]]
"""Function that returns the enqueued raws of an observing day by exposure id. It may raise `StoreError`."""

N_CACHED_NIGHTS = 8
"""Number of nights that are cached in memory. Others are read from the results store again."""

MIN_START_TOLERANCE_S = 5.0
"""Difference of the starts up to which files of different detectors are one exposure, if their counter has repeated [s]."""


@dataclass(frozen=True, slots=True)
class GuessedRaw:
    """A raw whose sequence number is guessed.

    Attributes
    ----------
    own_seq_num
        The number that it gets if no other exposure has it.
    is_counted
        Whether that comes from a counter, and not from a time.
    detector
        None if its file has the whole exposure.
    takes_stand_in
        Whether another number needs a URI that overrules its header.
    """

    uri: str
    day_obs: int
    own_seq_num: int
    fingerprint: Fingerprint
    exposure_time_s: float
    is_counted: bool = False
    detector: int | None = None
    takes_stand_in: bool = False

    def uri_for_seq_num(self, seq_num: int, part_uri: str | None = None) -> str:
        """Return the URI that identifies this raw, or one detector in it, under the given sequence number."""
        uri = part_uri or self.uri
        if seq_num == self.own_seq_num:
            return uri
        return stand_in_uri(uri, self.day_obs, seq_num) if self.takes_stand_in else numbered_uri(uri, seq_num)


@dataclass(frozen=True)
class _NumberedRaw:
    """A raw that has been assigned a sequence number."""

    seq_num: int
    fingerprint: Fingerprint
    stored: StoredRawVersion

    def compare(self, raw: GuessedRaw) -> tuple[RawRelation, bool]:
        """Return how a raw relates to this one, and whether it is in the same file."""
        current = RawVersion(raw.uri, 0, "", raw.fingerprint.to_text())
        earlier = restore_version(self.stored, raw.uri_for_seq_num(self.seq_num))
        return compare_raws(current, earlier), is_same_file(current, earlier)

    def has_become(self, raw: GuessedRaw) -> bool:
        """Return whether a raw with the same pixels is this one, which may have been moved and corrected."""
        relation, is_in_place = self.compare(raw)
        is_dated_alike = raw.fingerprint.begin == self.fingerprint.begin
        if is_dated_alike and (raw.fingerprint.begin or not raw.fingerprint.is_blank):
            return True
        file = split_uri(self.stored.uri)[0]
        is_gone = file.startswith("/") and not Path(file).exists()
        return relation.has_same_pixels and (is_in_place or is_gone)

    def rate(self, raw: GuessedRaw) -> int:
        """Return how surely a raw with other pixels, which starts in the same second, is of this exposure; 0 if not."""
        relation, is_in_place = self.compare(raw)
        is_copy = relation in {RawRelation.PROCESSED_COPY, RawRelation.ORIGINAL}
        is_fast = raw.exposure_time_s < 1.0
        if raw.fingerprint.begin != self.fingerprint.begin:
            return int(is_copy and not is_fast)
        if is_in_place or relation.has_same_pixels:
            return 3
        may_share_start = is_fast and "." not in raw.fingerprint.begin  # The camera records only whole seconds.
        return 2 if is_copy or not may_share_start else 0


@dataclass
class _NightNumbers:
    """The sequence numbers in use in one night, and the raws that have them."""

    raws_by_seq_num: dict[int, dict[int | None, _NumberedRaw]] = field(default_factory=dict)
    """The raws of each exposure, by detector. There are none if no fingerprints are stored."""
    raws_by_start: dict[str, dict[int, _NumberedRaw]] = field(default_factory=dict)
    """By the second of the start, which has 19 characters."""
    raws_by_pixels: dict[str, dict[int, _NumberedRaw]] = field(default_factory=dict)

    def add(self, numbered: _NumberedRaw, detector: int | None) -> None:
        seq_num, fingerprint = numbered.seq_num, numbered.fingerprint
        self.raws_by_seq_num.setdefault(seq_num, {})[detector] = numbered
        if fingerprint.begin:
            self.raws_by_start.setdefault(fingerprint.begin[:19], {}).setdefault(seq_num, numbered)
        for digest in fingerprint.digests:
            self.raws_by_pixels.setdefault(digest, {})[seq_num] = numbered

    def find(self, raw: GuessedRaw) -> int | None:
        """Return the number of a raw's exposure; None if it needs an unused one."""
        fingerprint, holders = raw.fingerprint, self.raws_by_seq_num.get(raw.own_seq_num)
        is_unknown = holders == {} and fingerprint.begin
        starts = [holder.fingerprint.start for holder in (holders or {}).values()]
        fits_counter = not starts or any(is_same_start(start, fingerprint.start) for start in starts)
        if is_unknown or (raw.is_counted and fits_counter):
            return raw.own_seq_num

        twins = [twin for digest in fingerprint.digests for twin in self.raws_by_pixels.get(digest, {}).values()]
        for twin in sorted(twins, key=lambda twin: twin.fingerprint.begin != fingerprint.begin):
            if twin.has_become(raw):
                return twin.seq_num
        if raw.detector is not None:
            return self._find_in_mosaic(raw)

        of_second = self.raws_by_start.get(fingerprint.begin[:19], {}).values()
        best = max(of_second, key=lambda other: other.rate(raw), default=None)
        return best.seq_num if best and best.rate(raw) else None

    def _find_in_mosaic(self, raw: GuessedRaw) -> int | None:
        """Return the exposure with the nearest start, unless it has another raw of this detector."""
        start, starts = raw.fingerprint.start, {}
        for seq_num, raws in self.raws_by_seq_num.items():
            other = raws.get(raw.detector) or next(iter(raws.values()), None)
            if other and (raw.detector not in raws or is_same_start(other.fingerprint.start, start)):
                starts[seq_num] = other.fingerprint.start
        return match_start(start, starts, max(MIN_START_TOLERANCE_S, raw.exposure_time_s / 2))

    def find_unused(self, raw: GuessedRaw) -> int | None:
        """Return an unused number. After a counter has restarted, that follows those of all earlier exposures."""
        earlier = (raws for second, raws in self.raws_by_start.items() if second < raw.fingerprint.begin[:19])
        first = max([raw.own_seq_num, *(seq_num for raws in earlier if raw.is_counted for seq_num in raws)])
        candidates = (number % N_SEQ_NUMS for number in range(first, first + N_SEQ_NUMS))
        return next((number for number in candidates if number not in self.raws_by_seq_num), None)


def make_enqueued_raws_reader(results: ResultsStore, camera: Camera) -> EnqueuedRawsReader:
    """Return a function that reads the enqueued raws of a camera's night from the results store."""
    return partial(EnqueuedRawStore(results.engine).of_night, camera.name)


class SequenceNumberAssigner:
    """The sequence numbers in use for a camera.

    Parameters
    ----------
    read_enqueued_raws
        Returns the enqueued raws of a night, with the numbers that earlier processes assigned. If None, none are assumed.
    """

    def __init__(self, camera: Camera, read_enqueued_raws: EnqueuedRawsReader | None = None) -> None:
        self._camera = camera
        self._read_enqueued_raws = read_enqueued_raws
        self._nights: LruCache[int, _NightNumbers] = LruCache(N_CACHED_NIGHTS if read_enqueued_raws else N_SEQ_NUMS)

    def prepare(self, raw: RawHeader) -> None:
        """Load the numbers in use in a raw's night from the results store, so that a later `assign` does not block."""
        if self.describe_guess(raw):
            self._night(raw.info.day_obs)

    def assign(self, raw: RawHeader) -> RawHeader:
        """Return a raw with the sequence number of its exposure. Copies of a raw get the number of the original.

        Raises
        ------
        SharedBeginError
            Raised if the night has no free number.
        """
        guessed = self.describe_guess(raw)
        if guessed is None or (seq_num := self.assign_seq_num(guessed)) == guessed.own_seq_num:
            return raw
        if guessed.takes_stand_in:
            return raw.with_stand_in_id(raw.info.day_obs, seq_num)
        return replace(raw, uri=guessed.uri_for_seq_num(seq_num), info=with_seq_num(raw.info, seq_num))

    def describe_guess(self, raw: RawHeader) -> GuessedRaw | None:
        """Return the identity of a raw for `assign_seq_num`; None if its number is certain, or cannot be changed."""
        is_whole = bool(raw.parts) or len(self._camera.detectors) == 1
        is_counted = not raw.has_stand_in_id and has_guessed_counter(raw.header, self._camera, parse_name(raw.uri))
        is_timed = is_whole and has_id_from_time(raw.info, self._camera)
        can_be_told_apart = is_whole or raw.info.begin is not None
        if raw.fingerprint is None or not (raw.has_stand_in_id or is_timed or (is_counted and can_be_told_apart)):
            return None
        return GuessedRaw(
            raw.uri,
            raw.info.day_obs,
            raw.info.seq_num,
            raw.fingerprint,
            raw.info.exposure_time_s or 0.0,
            is_counted=is_counted,
            detector=None if is_whole else raw.info.detector,
            takes_stand_in=raw.has_stand_in_id or is_counted or bool(raw.parts),
        )

    def assign_seq_num(self, raw: GuessedRaw) -> int:
        """Return the sequence number of a raw, and assign one if it is a new exposure. Raises as `assign` does."""
        night = self._night(raw.day_obs)
        if (seq_num := night.find(raw)) is None and (seq_num := night.find_unused(raw)) is None:
            raise SharedBeginError(f"all {N_SEQ_NUMS} sequence numbers of the night are in use")
        stored = StoredRawVersion(0, "", raw.fingerprint.to_text(), uri=raw.uri)
        night.add(_NumberedRaw(seq_num, raw.fingerprint, stored), raw.detector)
        return seq_num

    def resolve_uri(self, path: str) -> str:
        """Return the URI of a file, including its assigned sequence number; the path itself if the file is unreadable."""
        snapshot = inspect_file(split_uri(path)[0], kind=FileKind.RAW, camera=self._camera)
        if snapshot is None or snapshot.header is None:
            return path
        raw = self.assign(snapshot.header)
        if raw.has_stand_in_id:
            return stand_in_uri(path, raw.info.day_obs, raw.info.seq_num)
        return path if raw.parts else raw.uri

    def _night(self, day_obs: int) -> _NightNumbers:
        return self._nights.fetch(day_obs, lambda: self._read_night(day_obs))

    def _read_night(self, day_obs: int) -> _NightNumbers:
        night = _NightNumbers()
        for exposure_id, enqueued_raws in (
            self._read_enqueued_raws(day_obs) if self._read_enqueued_raws else {}
        ).items():
            seq_num = exposure_id_to_seq_num(exposure_id)
            night.raws_by_seq_num[seq_num] = {}
            for key, stored in enqueued_raws.contents.items():
                if key.isdecimal() and (fingerprint := Fingerprint.from_text(stored.fingerprint)):
                    night.add(_NumberedRaw(seq_num, fingerprint, stored), int(key))
        return night
