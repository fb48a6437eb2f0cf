"""Formats of raws: how files are named and read. FITS is built in; installed packages can add others.

A camera definition names its format (``raw_format``; default ``fits``). Packages register formats in the entry-point
group ``rapid.formats``; docs/howto/payloads.md has a short example.
"""

import time
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Any, ClassVar, Protocol

from rapid.base.runtime.guard import Guard, PluginError
from rapid.base.runtime.plugins import FORMATS, list_entry_points, load_entry, report_unusable
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.common_keys import has_rubin_headers
from rapid.definitions.exposure.identity import identify_ccd_type
from rapid.definitions.exposure.models import ExposureInfo
from rapid.definitions.exposure.naming import RawName, parse_raw_name
from rapid.definitions.exposure.reader import read_info, read_parts
from rapid.definitions.exposure.translate import merge_headers
from rapid.errors import ConfigurationError as ConfigurationError
from rapid.errors import RapidError
from rapid.image_files.fits_header import Hdu

__all__ = [
    "FitsFormat",
    "RawFormat",
    "RawMetadata",
]

FITS = "fits"


@dataclass(frozen=True)
class RawMetadata:
    """The metadata of a raw, as its format read it.

    Attributes
    ----------
    info
        The translated metadata of the exposure and detector.
    header
        Further metadata of the file, for a pipeline's rules and for payloads.
    data
        The bytes that payloads get: decompressed if the file was compressed.
    n_segments
        Number of images (amplifier segments) in the file; None if the format cannot use it to check completeness.
    ccd_type
        The CCD type, for test stands in which CCDs of different vendors were mounted at the same position.
    parts
        For a multi-detector file, the metadata of each detector by URI; see `rapid.definitions.exposure.detector_files`.
    images
        The HDUs with pixels, for a FITS file.
    """

    info: ExposureInfo
    data: bytes | memoryview
    header: Mapping[str, Any] = field(default_factory=dict)
    n_segments: int | None = None
    ccd_type: str | None = None
    parts: Mapping[str, ExposureInfo] = field(default_factory=dict)
    images: tuple[Hdu, ...] = ()


class RawFormat(Protocol):
    """A kind of raw file. Each process creates one instance, without arguments."""

    reads_whole: ClassVar[bool] = True
    """Whether `read` needs the whole file. Otherwise it gets an object that reads ranges of the file."""

    def parse_name(self, path: str) -> RawName | None:
        """Return the metadata in a path; None if it is not the name of such a raw. The file is then not opened."""
        ...

    def read(self, data: Any, *, uri: str, camera: Camera | None) -> RawMetadata:
        """Return the metadata of a raw.

        Raises
        ------
        RawError
            Raised as the subclass for the fault. `TruncatedRawError` is for a file that may still be being written: the
            file watcher then waits until it is complete.
        """
        ...


class FitsFormat:
    """FITS files of CCD cameras, with the Rubin Observatory's file names or any others."""

    reads_whole: ClassVar[bool] = False

    def parse_name(self, path: str) -> RawName | None:
        """Return the metadata in a path; see `rapid.definitions.exposure.naming.parse_raw_name`."""
        return parse_raw_name(path)

    def read(self, data: Any, *, uri: str, camera: Camera | None) -> RawMetadata:
        """Return the metadata of a raw; see `rapid.definitions.exposure.reader.read_info`."""
        info, structure = read_info(data, uri=uri, camera=camera)
        images, header = structure.images, structure.primary
        raw_camera = camera or load_camera(info.camera)
        if images and images[0].index > 0 and not has_rubin_headers(raw_camera):
            header = merge_headers(header, images[0].header)
        return RawMetadata(
            info=info,
            data=structure.data,
            header=header,
            n_segments=len(images),
            ccd_type=identify_ccd_type(structure.primary, images[0].header) if images else None,
            parts=read_parts(structure, uri=uri, camera=raw_camera),
            images=images,
        )


_guards: dict[type, Guard] = {}
"""The guard of each format of another package."""


@lru_cache(maxsize=16)
def load_format(name: str) -> RawFormat:
    """Return a format by name.

    Raises
    ------
    NotFoundError
        Raised for a name that no installed package registers.
    ConfigurationError
        Raised if it cannot be imported or is not a format.
    """
    if name == FITS:
        return FitsFormat()
    instance: RawFormat = load_entry(FORMATS, name)()
    missing = [attribute for attribute in ("reads_whole", "parse_name", "read") if not hasattr(instance, attribute)]
    if missing:
        raise report_unusable(FORMATS, name, f"{type(instance).__name__} lacks {', '.join(missing)}")
    _guards[type(instance)] = Guard(f"format {name}", instance)
    return instance


def read_guarded(raw_format: RawFormat, data: Any, *, uri: str, camera: Camera | None) -> RawMetadata:
    """Return the metadata of a raw. Raise `PluginError` if another package's format fails or hangs."""
    guard = _guards.get(type(raw_format))
    if guard is None:
        return raw_format.read(data, uri=uri, camera=camera)

    started_s = time.monotonic()
    try:
        metadata = guard.call(raw_format.read, data, uri=uri, camera=camera)
    except (PluginError, OSError) as error:
        guard.progress.fail(error, waited_s=time.monotonic() - started_s)
        raise
    guard.progress.succeed()
    return metadata


def _parse_name_guarded(raw_format: RawFormat, path: str) -> RawName | None:
    guard = _guards.get(type(raw_format))
    if guard is None:
        return raw_format.parse_name(path)
    try:
        return guard.call(raw_format.parse_name, path)
    except PluginError as error:
        guard.progress.fail(f"{path}: {error.message}")
        return None


def format_names() -> tuple[str, ...]:
    """Return the names of all formats, the built-in one first."""
    return (FITS, *(name for name in list_entry_points(FORMATS) if name != FITS))


def _formats(camera: Camera | None) -> Iterator[RawFormat]:
    """Yield the possible formats of a file. Other packages' formats are imported only if the built-in one does not fit."""
    if camera is not None:
        yield load_format(camera.raw_format)
        return
    for name in format_names():
        try:
            yield load_format(name)
        except RapidError:
            continue  # opening this format by name raises the error; the other formats still work


def parse_name(path: str, camera: Camera | None = None) -> RawName | None:
    """Return the metadata in the path of a raw of one camera, or of any; None if it is not the name of a raw."""
    for raw_format in _formats(camera):
        name = _parse_name_guarded(raw_format, path)
        if name is not None:
            return name
    return None


def choose_format(uri: str, camera: Camera | None = None) -> RawFormat:
    """Return the format of a raw: the camera's, else the first that recognises the file name, else FITS."""
    if camera is not None:
        return load_format(camera.raw_format)
    return next(
        (raw_format for raw_format in _formats(None) if _parse_name_guarded(raw_format, uri) is not None),
        load_format(FITS),
    )
