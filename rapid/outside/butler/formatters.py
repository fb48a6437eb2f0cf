"""Butler formatters: the classes with which the Rubin Observatory's data repository reads and writes our file types.

A repository's datastore records these classes by name, so this package must be installed to read such datasets.
"""

import io
from pathlib import Path
from typing import Any

from astropy.io import fits
from lsst.daf.butler import FormatterV2

from payloads.keep.calibrated import read_calibrated, read_plane
from rapid.outside.butler.table_conversion import read_table


class RawFormatter(FormatterV2):  # type: ignore[misc] # the Butler has no types here
    """Reads a raw as a list of FITS HDUs, or its primary header alone as the component ``header``."""

    default_extension = ".fits"
    supported_extensions = frozenset({".fits", ".fits.fz", ".fits.gz", ".fz", ".fit", ".gz"})
    can_read_from_uri = True

    def read_from_uri(self, uri: Any, component: str | None = None, expected_size: int = -1) -> Any:
        """Return ``astropy.io.fits.HDUList``, whole in memory; for ``header`` an `astropy.io.fits.Header`."""
        _check_size(uri, expected_size)
        if component == "header":
            with uri.as_local() as local:
                return fits.getheader(local.ospath, 0)
        return _open_fits(uri.read())


class CalibratedFormatter(FormatterV2):  # type: ignore[misc] # the Butler has no types here
    """Reads a calibrated image with mask and variance, or one of its planes alone."""

    default_extension = ".fits.fz"
    supported_extensions = frozenset({".fits", ".fits.fz", ".fz"})
    can_read_from_uri = True

    def read_from_uri(self, uri: Any, component: str | None = None, expected_size: int = -1) -> Any:
        """Return `payloads.keep.calibrated.CalibratedImage`, or one of its components ``image``, ``mask``, ``variance`` or ``header``."""
        _check_size(uri, expected_size)
        if component == "header":
            with uri.as_local() as local:
                return fits.getheader(local.ospath, 0)
        return read_calibrated(uri.read()) if component is None else read_plane(uri.read(), component)


class FileFormatter(FormatterV2):  # type: ignore[misc] # the Butler has no types here
    """Reads any file as its bytes, and writes bytes."""

    default_extension = None
    can_read_from_uri = True

    @classmethod
    def validate_extension(cls, location: Any) -> None:
        """Accept files with any name."""

    def get_write_extension(self) -> str:
        """Return the extension for files that `put` writes: bytes of any kind."""
        return ".bin"

    def read_from_uri(self, uri: Any, component: str | None = None, expected_size: int = -1) -> bytes:  # noqa: ARG002 - required by the interface
        """Return the file's content."""
        _check_size(uri, expected_size)
        data: bytes = uri.read()
        return data

    def write_local_file(self, in_memory_dataset: Any, uri: Any) -> None:
        """Write bytes."""
        Path(uri.ospath).write_bytes(in_memory_dataset)


class TableFormatter(FormatterV2):  # type: ignore[misc] # the Butler has no types here
    """Reads one of our tables (a JSON object with a list per column) as an astropy table; nulls become masked cells."""

    default_extension = ".json"
    can_read_from_uri = True

    def read_from_uri(self, uri: Any, component: str | None = None, expected_size: int = -1) -> Any:  # noqa: ARG002 - required by the interface
        """Return ``astropy.table.Table``."""
        _check_size(uri, expected_size)
        return read_table(uri.read())


def _check_size(uri: Any, expected_size: int) -> None:
    if expected_size >= 0 and (size := uri.size()) != expected_size:
        raise ValueError(f"{uri} has {size} bytes, but had {expected_size} when it was ingested")


def _open_fits(data: bytes) -> fits.HDUList:
    with fits.open(io.BytesIO(data), memmap=False, lazy_load_hdus=False) as hdus:
        for hdu in hdus:
            _ = hdu.data  # decode now, before the file is closed
        return hdus
