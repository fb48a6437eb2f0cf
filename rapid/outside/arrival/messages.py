"""Make the messages with which a source reports a file."""

import time
from dataclasses import replace
from datetime import UTC, datetime

import structlog

from rapid.base.text.checksums import sha256_hex
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.formats import parse_name
from rapid.definitions.exposure.naming import RawName, parse_raw_name
from rapid.errors import (
    ProcessedCopyError,
    RawError,
    StackedImageError,
)
from rapid.outside.arrival.models import Arrival, ExpectedSensors, RawArrived, RawHeader, RawQuarantined, RawVersion

log = structlog.get_logger()

MAX_URI_LENGTH = 2000
"""Maximum length of a URI that is shown and stored. A path may have 4096 characters."""


def parse_sidecar_name(uri: str) -> RawName | None:
    """Parse the name of a sidecar: the ``_expectedSensors.json`` file that lists the detectors of an exposure."""
    return parse_raw_name(uri.removesuffix("_expectedSensors.json") + ".fits")


def make_arrivals(header: RawHeader, version: RawVersion) -> list[Arrival]:
    """Return a message for each raw in a file."""
    return [make_arrival(part, replace(version, uri=part.uri)) for part in header.parts] or [
        make_arrival(header, version)
    ]


def make_arrival(header: RawHeader, version: RawVersion) -> RawArrived:
    """Return the message for one raw."""
    info = header.info
    return RawArrived(
        uri=version.uri,
        camera=info.camera,
        exposure_id=info.exposure_id,
        detector=info.detector,
        is_guider=info.is_guider,
        name=parse_name(version.uri),
        size_bytes=version.size_bytes,
        arrived_at=datetime.now(UTC),
        arrived_monotonic_s=time.monotonic(),
        header=header,
        content=version,
    )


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
