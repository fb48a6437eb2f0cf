"""Decide which of two files counts as the raw of an exposure's detector, and say why the other does not.

The head compares each raw with its stored index (`rapid.head.admission`). Programs without a results store use `KeptRaws`.
"""

import re

from rapid.base.runtime.lru_cache import LruCache
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.detector_files import extract_file_name, split_uri
from rapid.definitions.exposure.models import ExposureInfo
from rapid.errors import NotFoundError, ProcessedCopyError, SharedBeginError, SmallerCopyError
from rapid.outside.arrival.compressed_copies import uncompressed_uri
from rapid.outside.arrival.messages import format_uri, make_quarantine
from rapid.outside.arrival.models import Arrival, RawArrived, RawHeader, RawQuarantined, RawVersion
from rapid.outside.arrival.raw_relation import RawRelation, compare_raws, is_compressed_copy

MAX_KEPT_RAWS = 40_000
"""Number of raws that `KeptRaws` remembers: about 200 exposures of 205 detectors."""


def quarantine_loser(
    raw: RawHeader, version: RawVersion, earlier: RawVersion | None, relation: RawRelation
) -> RawQuarantined | None:
    """Return the quarantine of whichever of two files does not count; None if the user need not know about it."""
    if earlier is None or not earlier.uri or _name_file(version) == _name_file(earlier):
        return None
    loser, winner = (version, earlier) if relation.is_overruled else (earlier, version)
    if relation in {RawRelation.PROCESSED_COPY, RawRelation.ORIGINAL}:
        return _quarantine_copy(loser, winner)
    if relation in {RawRelation.REPLACEMENT, RawRelation.SUPERSEDED} and _has_guessed_id(raw):
        return _quarantine_collision(loser, winner, raw.info)
    return None


class KeptRaws:
    """The raws that count among the arrivals of one run of a program."""

    def __init__(self, limit: int = MAX_KEPT_RAWS) -> None:
        self._versions: LruCache[tuple[str, int, int, bool], RawVersion] = LruCache(limit)

    def admit(self, arrival: Arrival) -> list[Arrival]:
        """Return an arrival unless it repeats an earlier raw, and the quarantine of a file that does not count."""
        if not isinstance(arrival, RawArrived) or arrival.header is None or arrival.content is None:
            return [arrival]

        identity = (arrival.camera, arrival.exposure_id, arrival.detector, arrival.is_guider)
        version, earlier = arrival.content, self._versions.get(identity)
        relation = compare_raws(version, earlier)
        quarantined = quarantine_loser(arrival.header, version, earlier, relation)
        messages: list[Arrival] = [quarantined] if quarantined else []

        if earlier and (relation.is_overruled or relation is RawRelation.DUPLICATE):
            if is_compressed_copy(earlier, version):  # A retake would be written to the plain file.
                self._versions[identity] = version
            return messages

        self._versions[identity] = version
        if earlier and relation is RawRelation.REPLACEMENT:
            arrival = arrival.model_copy(update={"replaces": earlier.uri})
        return [arrival, *messages]


def _name_file(raw: RawVersion) -> str:
    return uncompressed_uri(split_uri(raw.uri)[0])


def _quarantine_copy(copy: RawVersion, raw: RawVersion) -> RawQuarantined:
    name = format_uri(split_uri(raw.uri)[0])
    if copy.fingerprint and raw.fingerprint and copy.fingerprint.is_smaller_copy_of(raw.fingerprint):
        return make_quarantine(copy.uri, SmallerCopyError(f"it is a binned or cropped copy of {name}"), copy.size_bytes)
    return make_quarantine(copy.uri, ProcessedCopyError(f"it is a processed copy of {name}"), copy.size_bytes)


def _has_guessed_id(raw: RawHeader) -> bool:
    try:
        return raw.has_guessed_id(load_camera(raw.info.camera))
    except NotFoundError:
        return False  # The camera has no stored definition, so it is unknown how its ids are made.


def _quarantine_collision(raw: RawVersion, kept_raw: RawVersion, info: ExposureInfo) -> RawQuarantined:
    """Quarantine one of two files that got the same guessed id and have the same start, so that the user is notified."""
    # A camera with a frozen clock, and one with several CCDs, numbers its files.
    names = [extract_file_name(version.uri) for version in (raw, kept_raw)]
    numbers = [re.findall(r"\d+", name) for name in names]
    if numbers[0] and numbers[0] == numbers[1] and len(names[0]) != len(names[1]):
        reason = f"the exposure was saved twice, and {format_uri(kept_raw.uri)} is kept"
        return make_quarantine(raw.uri, ProcessedCopyError(reason), raw.size_bytes)

    error = SharedBeginError(
        f"exposure {info.exposure_id} is also {format_uri(kept_raw.uri)}, which began in the same second and is kept: name "
        f"the header key with the sequence number, `headers: {{seq_num: KEY}}` in {info.camera}'s definition. If "
        "the files are those of different CCDs, list these under `detectors`"
    )
    return make_quarantine(raw.uri, error, raw.size_bytes)
