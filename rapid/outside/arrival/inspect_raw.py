"""Read the header of a file given only by its URI: whether it is a complete raw, and of which exposure and detector."""

import os
from pathlib import Path

from botocore.exceptions import ParamValidationError

from rapid.base.text.plain_text import collapse_whitespace
from rapid.definitions.camera.models import Camera
from rapid.errors import NotFoundError, RawError, StoreError
from rapid.outside.arrival.messages import make_arrivals, make_quarantine
from rapid.outside.arrival.models import Arrival, RawHeader, RawVersion
from rapid.outside.arrival.range_reader import RangedBytes, read_raw_header
from rapid.stores.products.s3 import (
    S3_ERRORS,
    S3Location,
    as_rapid_error,
    client_for,
    fetch_object,
    is_s3_uri,
    parse_object_uri,
    s3_errors,
)

__all__ = ["read_arrivals"]


def read_arrivals(uri: str, camera: Camera) -> list[Arrival]:
    """Return the messages with which a source reports a complete file, given by its absolute path or its S3 URI.

    There is one for each detector in it. A file that is no usable raw gives one that quarantines it, with the reason.

    Raises
    ------
    NotFoundError
        Raised if it does not exist.
    StoreError
        Raised if its server did not respond. Try it again later.
    """
    try:
        header, size = inspect_raw(uri, camera)
    except RawError as error:
        return [make_quarantine(uri, error, None)]
    return make_arrivals(header, RawVersion(uri, size, str(size), header.fingerprint_text))


def read_size(uri: str) -> int:
    """Return the size of a file or object [bytes].

    Raises
    ------
    RawError
        Raised if the name is not valid for a file or object.
    NotFoundError
        Raised if it does not exist.
    StoreError
        Raised if its server did not respond.
    """
    if not is_s3_uri(uri):
        path = Path(uri.removeprefix("file://"))
        if not path.is_file():
            raise NotFoundError("file", uri)
        return path.stat().st_size
    location = _parse_object_location(uri)
    try:
        return int(client_for(location).head_object(Bucket=location.bucket, Key=location.path)["ContentLength"])
    except ParamValidationError as error:
        raise RawError(f"the bucket or key name is not valid: {collapse_whitespace(str(error))}") from error
    except S3_ERRORS as error:
        raise as_rapid_error(error, kind="file", key=uri) from error


def inspect_raw(uri: str, camera: Camera, size_bytes: int | None = None) -> tuple[RawHeader, int]:
    """Return the header and metadata of a raw, and its size [bytes].

    Raises
    ------
    RawError
        Raised if the file is not a usable raw. The subclass says why.
    NotFoundError
        Raised if it does not exist.
    StoreError
        Raised if its server did not respond.
    """
    if is_s3_uri(uri):
        location = _parse_object_location(uri)
        size = read_size(uri) if size_bytes is None else size_bytes
        data = RangedBytes(
            size,
            lambda offset, length: fetch_object(location, location.path, offset=offset, length=length),
            ahead=64 * 1024,
        )
        with s3_errors("raw", uri):
            return read_raw_header(data, uri=uri, camera=camera), size
    try:
        descriptor = os.open(uri.removeprefix("file://"), os.O_RDONLY | os.O_NONBLOCK | os.O_CLOEXEC)
    except FileNotFoundError as error:
        raise NotFoundError("raw", uri) from error
    except OSError as error:
        raise StoreError(f"the file cannot be opened: {error.strerror}", errno=error.errno) from error
    try:
        size = os.fstat(descriptor).st_size
        data = RangedBytes(size, lambda offset, length: os.pread(descriptor, length, offset))
        return read_raw_header(data, uri=uri, camera=camera), size
    except OSError as error:
        raise StoreError(f"the file cannot be read: {error.strerror}", errno=error.errno) from error
    finally:
        os.close(descriptor)


def _parse_object_location(uri: str) -> S3Location:
    """Return the location of an object; the sender may have named only a bucket, which is an error."""
    location = parse_object_uri(uri)
    if not location.path:
        raise RawError("specifies a bucket but no object key")
    return location
