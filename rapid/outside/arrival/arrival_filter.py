"""Distinguish new raws, repeated raws, and raws that replace earlier ones.

Only the most recent raws are remembered, so a repeated raw may be reported as new. That is harmless, because the job queue
and the results store recognise a raw that is enqueued a second time.
"""

import time
from dataclasses import replace
from datetime import UTC, datetime

import structlog

from rapid.base.runtime.lru_cache import LruCache
from rapid.base.text.checksums import sha256_hex
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.detector_files import split_uri
from rapid.definitions.exposure.formats import parse_name
from rapid.definitions.exposure.models import ExposureInfo
from rapid.definitions.exposure.naming import RawName, parse_raw_name
from rapid.errors import (
    NotFoundError,
    ProcessedCopyError,
    RawError,
    SharedBeginError,
    SmallerCopyError,
    StackedImageError,
)
from rapid.outside.arrival.compressed_copies import uncompressed_uri
from rapid.outside.arrival.models import Arrival, ExpectedSensors, RawArrived, RawHeader, RawQuarantined, RawVersion
from rapid.outside.arrival.raw_relation import RawRelation, compare_raws, is_compressed_copy

log = structlog.get_logger()

MAX_REMEMBERED_RAWS = 40_000
"""Number of raws that are remembered: about 200 exposures of 205 detectors. Replacements usually arrive within that."""

IGNORED_RELATIONS = frozenset({RawRelation.DUPLICATE, RawRelation.PROCESSED_COPY, RawRelation.SUPERSEDED})

MAX_URI_LENGTH = 2000
"""Maximum length of a URI that is shown and stored. A path may have 4096 characters."""


def parse_sidecar_name(uri: str) -> RawName | None:
    """Parse the name of a sidecar: the ``_expectedSensors.json`` file that lists the detectors of an exposure."""
    return parse_raw_name(uri.removesuffix("_expectedSensors.json") + ".fits")


class ArrivalFilter:
    """Turns inspected files into arrival messages, drops raws that were already reported, and quarantines copies."""

    def __init__(self, remembered: int = MAX_REMEMBERED_RAWS) -> None:
        self._last_versions: LruCache[tuple[str, int, int, bool], RawVersion] = LruCache(remembered)

    def admit_all(self, header: RawHeader, version: RawVersion) -> list[Arrival]:
        """Return the arrival messages for a file: one for each new raw in it, and one for each raw to quarantine."""
        arrivals: list[Arrival] = []
        for raw in header.parts or (header,):
            current = replace(version, uri=raw.uri if header.parts else version.uri)
            novelty, previous = self.classify(raw.info, current)
            dropped_raw, kept_raw = current, previous
            if novelty not in IGNORED_RELATIONS:
                arrivals.append(_make_arrival(raw, current, previous if novelty is RawRelation.REPLACEMENT else None))
                dropped_raw, kept_raw = previous or current, current
            if kept_raw is None or _name_file(dropped_raw) == _name_file(kept_raw):
                continue
            if novelty in {RawRelation.PROCESSED_COPY, RawRelation.ORIGINAL}:
                arrivals.append(_quarantine_copy(dropped_raw, kept_raw))
            elif novelty in {RawRelation.REPLACEMENT, RawRelation.SUPERSEDED} and _has_guessed_id(raw):
                arrivals.append(_quarantine_collision(dropped_raw, kept_raw, raw.info))
        return arrivals

    def admit(self, header: RawHeader, version: RawVersion) -> RawArrived | None:
        """Return the arrival message for a raw; None if it is a duplicate or a processed copy of an earlier raw."""
        arrivals = self.admit_all(replace(header, parts=()), version)
        return next((arrival for arrival in arrivals if isinstance(arrival, RawArrived)), None)

    def classify(self, info: ExposureInfo, version: RawVersion) -> tuple[RawRelation, RawVersion | None]:
        """Record a raw. Return its relation to the previous raw of its exposure and detector, and that raw."""
        identity = (info.camera, info.exposure_id, info.detector, info.is_guider)
        previous = self._last_versions.get(identity)
        novelty = compare_raws(version, previous)
        # Keep the record of the first raw when a copy arrives, unless the first raw is the compressed form of the copy.
        if previous is not None and novelty in IGNORED_RELATIONS and not is_compressed_copy(previous, version):
            log.debug("duplicate raw is ignored", uri=version.uri, first=previous.uri)
            version = previous
        self._last_versions[identity] = version
        return novelty, previous


def _make_arrival(header: RawHeader, version: RawVersion, replaced: RawVersion | None) -> RawArrived:
    info = header.info
    if replaced is not None:
        facts = {"exposure_id": info.exposure_id, "detector": info.detector}
        log.warning("raw replaces an earlier one", uri=version.uri, replaces=replaced.uri, **facts)
    return RawArrived(
        uri=version.uri,
        camera=info.camera,
        exposure_id=info.exposure_id,
        detector=info.detector,
        is_guider=info.is_guider,
        name=parse_name(version.uri),
        size_bytes=version.size_bytes,
        replaces=replaced.uri if replaced else None,
        arrived_at=datetime.now(UTC),
        arrived_monotonic_s=time.monotonic(),
        header=header,
        content=version,
    )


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
        return False  # the camera has no stored definition, so it is unknown how its ids are made


def _quarantine_collision(raw: RawVersion, kept_raw: RawVersion, info: ExposureInfo) -> RawQuarantined:
    """Quarantine one of two files that got the same guessed id and have the same start, so that the user is notified."""
    error = SharedBeginError(
        f"exposure {info.exposure_id} is also {format_uri(kept_raw.uri)}, which began in the same second and is kept: name "
        f"the header key with the sequence number, `headers: {{seq_num: KEY}}` in {info.camera}'s definition. If "
        "the files are those of different CCDs, list these under `detectors`"
    )
    return make_quarantine(raw.uri, error, raw.size_bytes)


def format_uri(uri: str) -> str:
    """Return a URI that can be stored: bytes that are not UTF-8 are escaped, and a very long URI is truncated."""
    text = uri.encode(errors="backslashreplace").decode()
    if len(text) <= MAX_URI_LENGTH:
        return text
    digest = sha256_hex(text)[:12]  # keeps URIs with the same beginning distinct
    return f"{text[: MAX_URI_LENGTH - 16]}... {digest}"


def make_quarantine(uri: str, error: RawError, size_bytes: int | None) -> RawQuarantined:
    """Return the quarantine message of a raw, with the exposure and detector from its name."""
    # Copies and stacked images get no exposure or detector: quarantining them does not mean that a detector is missing.
    name = None if isinstance(error, ProcessedCopyError | StackedImageError) else parse_name(uri)
    return RawQuarantined(
        uri=format_uri(uri),
        code=error.code,
        reason=error.message,
        size_bytes=size_bytes,
        exposure_id=name.exposure_id if name else None,
        detector_name=name.detector_name if name else None,
        quarantined_at=datetime.now(UTC),
    )


def make_expected_sensors(uri: str, detector_names: frozenset[str], camera: Camera | None) -> ExpectedSensors | None:
    """Return the message for a sidecar file; None if it belongs to another camera or its name has no exposure id."""
    name = parse_sidecar_name(uri)
    if name is None or name.exposure_id is None:
        log.warning("side-car file name contains no exposure id", uri=uri)
        return None
    if camera is not None and name.code is not None and name.code != camera.code:
        return None
    return ExpectedSensors(uri=format_uri(uri), exposure_id=name.exposure_id, detector_names=detector_names)
