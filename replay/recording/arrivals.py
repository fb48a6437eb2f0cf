"""List the files that arrived in a night: live as the head sees them, or afterwards from the directory or bucket."""

import os
from collections.abc import AsyncIterator, Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.formats import parse_name
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.definitions.exposure.ignored_folders import is_ignored_folder
from rapid.definitions.exposure.models import ExposureInfo
from rapid.errors import RapidError
from rapid.outside.arrival.bucket import BucketSource
from rapid.outside.arrival.copies import KeptRaws
from rapid.outside.arrival.decide import FileKind, classify_file
from rapid.outside.arrival.inspect_file import inspect_file
from rapid.outside.arrival.messages import parse_sidecar_name
from rapid.outside.arrival.models import Arrival, ExpectedSensors, RawArrived, RawQuarantined
from rapid.outside.arrival.source import RawSource, get_raw_header, open_source
from rapid.stores.products.s3 import client_for, is_s3_uri, parse_store_url
from rapid.stores.products.store import url_to_path


@dataclass(frozen=True)
class RecordedRaw:
    """A raw that arrived.

    Attributes
    ----------
    at_s
        Arrival time [s since the epoch].
    info
        The exposure metadata from its header; None if the header could not be read.
    problem
        Code of the error that it was quarantined with.
    """

    uri: str
    exposure: int
    detector: str
    at_s: float
    info: ExposureInfo | None = None
    header: dict[str, Any] = field(default_factory=dict)
    problem: str = ""


@dataclass(frozen=True)
class RecordedSidecar:
    """The arrival of a sidecar file, which lists the detectors that are read out for an exposure."""

    exposure: int
    detectors: tuple[str, ...]
    at_s: float


RecordedArrival = RecordedRaw | RecordedSidecar


def list_raw_store(url: str, *, camera: Camera, day_obs: int | None = None) -> Iterator[RecordedArrival]:
    """Yield the files of a raw store with their modification times.

    Raises
    ------
    StoreError
        Raised if a bucket does not respond.
    """
    if is_s3_uri(url):
        yield from _list_bucket(url, camera, day_obs)
        return
    root = url_to_path(url).absolute()
    for folder, folders, names in os.walk(root):
        folders[:] = sorted(name for name in folders if not is_ignored_folder(name))
        for name in sorted(names):
            path = Path(folder) / name
            kind = classify_file(str(path), camera)
            if kind in {FileKind.OTHER, FileKind.UNSUPPORTED} or not _is_of_day(name, day_obs):
                continue
            snapshot = inspect_file(str(path), kind=kind, camera=camera)
            if snapshot is None:
                continue
            at_s = snapshot.stat_signature.modified_ns / 1e9
            if kind is FileKind.EXPECTED_SENSORS:
                yield from _make_recorded_sidecar(str(path), snapshot.sensors or frozenset(), at_s)
            elif snapshot.header is not None:
                for part in snapshot.header.parts or [snapshot.header]:
                    yield _make_recorded_raw(part.uri, part.info, part.header, at_s)
            elif snapshot.problem is not None:
                yield from _make_damaged_raw(str(path), snapshot.problem.code, at_s)


def _list_bucket(url: str, camera: Camera, day_obs: int | None) -> Iterator[RecordedArrival]:
    location = parse_store_url(url)
    source = BucketSource(location, camera=camera)
    for listed_object in source.list_all():
        if classify_file(listed_object.key, camera) is FileKind.UNSUPPORTED or not _is_of_day(
            listed_object.key, day_obs
        ):
            continue
        inspection = source.inspect(listed_object)
        object_metadata = client_for(location).head_object(Bucket=location.bucket, Key=listed_object.key)
        at_s, uri = object_metadata["LastModified"].timestamp(), location.uri(listed_object.key)
        if inspection.sensors is not None:
            yield from _make_recorded_sidecar(uri, inspection.sensors, at_s)
        elif inspection.header is not None:
            yield _make_recorded_raw(uri, inspection.header.info, inspection.header.header, at_s)
        elif inspection.problem is not None:
            yield from _make_damaged_raw(uri, inspection.problem.code, at_s)


async def follow_arrivals(url: str, *, camera: Camera, day_obs: int | None = None) -> AsyncIterator[RecordedArrival]:
    """Yield the files of a raw store and then new arrivals, from the same source as the head."""
    source = open_source(url, camera=camera)
    arrivals: Any = source.arrivals()
    kept_raws = KeptRaws()
    try:
        async for reported in arrivals:
            entries = (entry for arrival in kept_raws.admit(reported) for entry in describe_arrival(arrival, source))
            for recorded_arrival in entries:
                if day_obs is None or exposure_id_to_day_obs(recorded_arrival.exposure) == day_obs:
                    yield recorded_arrival
    finally:
        await arrivals.aclose()


def describe_arrival(arrival: Arrival, source: RawSource) -> Iterator[RecordedArrival]:
    """Yield the recorder's entry for an arrival, or nothing if it names no exposure."""
    written_s = _read_modified_s(arrival.uri)
    if isinstance(arrival, ExpectedSensors):
        if written_s is not None:
            yield RecordedSidecar(arrival.exposure_id, tuple(sorted(arrival.detector_names)), written_s)
        return
    if isinstance(arrival, RawQuarantined):
        yield from _make_damaged_raw(arrival.uri, arrival.code, written_s or arrival.quarantined_at.timestamp())
    if not isinstance(arrival, RawArrived):
        return
    try:
        header = get_raw_header(arrival, source)
    except RapidError:
        return  # the file has been removed
    yield _make_recorded_raw(arrival.uri, header.info, header.header, written_s or arrival.arrived_at.timestamp())


def _read_modified_s(uri: str) -> float | None:
    """Return when a file, or an object, was written [s since the epoch]; None if it is gone."""
    try:
        if is_s3_uri(uri):
            from rapid.stores.products.s3 import parse_object_uri

            location = parse_object_uri(uri)
            object_metadata = client_for(location).head_object(Bucket=location.bucket, Key=location.path)
            return float(object_metadata["LastModified"].timestamp())
        return url_to_path(uri).stat().st_mtime if "://" in uri else Path(uri).stat().st_mtime
    except Exception:  # noqa: BLE001 - on any error of the store, the arrival time is used
        return None


def _is_of_day(name: str, day_obs: int | None) -> bool:
    if day_obs is None:
        return True
    parsed = parse_name(name) or parse_sidecar_name(name)
    return parsed is None or parsed.exposure_id is None or exposure_id_to_day_obs(parsed.exposure_id) == day_obs


def _make_recorded_raw(uri: str, info: ExposureInfo, header: dict[str, Any], at_s: float) -> RecordedRaw:
    return RecordedRaw(uri, info.exposure_id, info.detector_name, at_s, info, header)


def _make_recorded_sidecar(uri: str, names: frozenset[str], at_s: float) -> Iterator[RecordedSidecar]:
    parsed = parse_sidecar_name(uri)
    if parsed is not None and parsed.exposure_id is not None:
        yield RecordedSidecar(parsed.exposure_id, tuple(sorted(names)), at_s)


def _make_damaged_raw(uri: str, code: str, at_s: float) -> Iterator[RecordedRaw]:
    parsed = parse_name(uri)
    if parsed is not None and parsed.exposure_id is not None and parsed.detector_name is not None:
        yield RecordedRaw(uri, parsed.exposure_id, parsed.detector_name, at_s, problem=code)
