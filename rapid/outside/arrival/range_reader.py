"""Read the headers of a raw without its pixels, from byte ranges of a file or S3 object.

A memory map is unsafe here: if a writer shortens a mapped file, SIGBUS kills the reader.
"""

import contextlib
import errno
import math
from collections.abc import Callable, Iterator, Mapping
from copy import copy
from dataclasses import replace
from pathlib import Path
from typing import Any

from rapid.base.runtime.guard import PluginError
from rapid.base.text.json_text import JsonLimitError, describe_json_error, load_json
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.common_keys import has_rubin_headers
from rapid.definitions.exposure.detector_files import stand_in_uri
from rapid.definitions.exposure.formats import FITS, choose_format, read_guarded
from rapid.definitions.exposure.naming import parse_expected_sensors
from rapid.definitions.exposure.processed_files import count_processing_indications
from rapid.errors import (
    BadNameError,
    CorruptRawError,
    EmptyRawError,
    ProcessedCopyError,
    RapidError,
    TruncatedRawError,
    UndatedRawError,
    UnwrittenRawError,
)
from rapid.image_files.byte_ranges import ByteRanges
from rapid.image_files.card_parsing import check_image_size
from rapid.image_files.compressed_files import (
    MAX_DECOMPRESSED_BYTES,
    XISF_SIGNATURE,
    is_compressed,
)
from rapid.image_files.fits_header import (
    BLOCK_BYTES,
    Hdu,
    find_first_extension,
    find_last_extension,
    open_ranges,
)
from rapid.outside.arrival.fingerprint import (
    SAMPLE_BYTES,
    Fingerprint,
    has_unwritten_pixels,
    is_unsigned,
    sample_pixels,
)
from rapid.outside.arrival.models import RawHeader
from rapid.outside.arrival.packed_images import sample_unpacked_pixels
from rapid.outside.arrival.segment_count import check_segments, count_segments
from rapid.outside.arrival.undated_files import find_night_in_path
from rapid.stores.products.s3 import S3_ERRORS

END_BYTES = 32 * 1024
"""Number of bytes at each end of a file that make the fingerprint of a format other than FITS."""

TAIL_BYTES = 22 * BLOCK_BYTES
"""Number of bytes at the end of a raw in which its last table is sought. LSSTCam's takes one or two blocks."""

MIN_SIZE_FRACTION = 0.9
"""Fraction of the size that its first segment predicts, below which all segments of a raw are counted."""

MAX_SIDECAR_BYTES = 1 << 20
"""Maximum size of a side-car, the JSON file that lists an exposure's detectors. The names of 205 need 4 KB."""

MAX_RAW_BYTES = 1 << 32
"""Maximum size of a raw. One detector has about 100 MB, and a file of all detectors up to 2 GB."""

MAX_KEPT_CARDS = 2500
"""Maximum number of header cards kept per raw for choosing its pipeline. It limits memory; LSSTCam has 150 cards."""


class _FetchedRanges(ByteRanges):
    """The bytes of a file or object, without reading ahead."""

    def __init__(self, size: int, fetch: Callable[[int, int], bytes]) -> None:
        self.size, self._fetch = size, fetch

    def fetch(self, offset: int, length: int) -> bytes:
        """Return a range. Raise `TruncatedRawError` if the file has become shorter."""
        if len(data := self._fetch(offset, length)) < length:
            raise TruncatedRawError("the file became shorter while it was read", wanted_bytes=offset + length)
        return data


class RangedBytes:
    """Bytes of a file or object; only the requested ranges are read.

    Parameters
    ----------
    size
        Length of the file or object [bytes].
    fetch
        Returns bytes for an offset and a length; fewer if the file has become shorter.
    ahead
        Minimum size of one read [bytes]. Reading ahead avoids one request for each FITS block of 2880 bytes.
    """

    def __init__(self, size: int, fetch: Callable[[int, int], bytes], *, ahead: int = 32 * 1024) -> None:
        self._size = size
        self._fetch = fetch
        self._read_ahead_bytes = ahead
        self._chunk_offset = 0
        self._chunk = b""

    def __len__(self) -> int:
        return self._size

    def __getitem__(self, byte_range: slice) -> bytes:
        start, stop, step = byte_range.indices(self._size)
        if step != 1:
            raise ValueError("a slice with a step cannot be read")
        if stop <= start:
            return b""
        if start < self._chunk_offset or stop > self._chunk_offset + len(self._chunk):
            length = min(max(stop - start, self._read_ahead_bytes), self._size - start)
            self._chunk, self._chunk_offset = self._fetch(start, length), start
            if len(self._chunk) < stop - start:
                raise TruncatedRawError(
                    "the file became shorter while it was read", wanted_bytes=stop, got_bytes=start + len(self._chunk)
                )
        return self._chunk[start - self._chunk_offset : stop - self._chunk_offset]

    def read_all(self) -> bytes:
        """Return the entire content."""
        return self._fetch(0, self._size)

    def cut(self, size: int) -> "RangedBytes":
        """Return the first bytes as if they were the whole file. What was read last need not be read again."""
        first_bytes = copy(self)
        first_bytes._size = min(size, self._size)
        return first_bytes

    def switch_to_decompressed(self) -> None:
        """Switch to the decompressed content of a file that was compressed as a whole."""
        content = open_ranges(_FetchedRanges(self._size, self._fetch))
        self._read_ahead_bytes = 0  # Reading beyond the header would unpack the pixels.
        self._size, self._chunk_offset, self._chunk = len(content), 0, b""
        self._fetch = lambda offset, length: bytes(content[offset : offset + length])


def read_raw_header(
    data: RangedBytes, *, uri: str, camera: Camera | None, with_fingerprint: bool = False, unpacks: bool = True
) -> RawHeader:
    """Read the identity and header values of a raw, and check that the file is as long as its headers say.

    With ``with_fingerprint``, samples of the pixels are read too. Unless it ``unpacks``, a file that is compressed as a whole
    then gets only a stand-in for its fingerprint; see `RawHeader.has_stand_in_fingerprint`.

    Raises
    ------
    RawError
        Raised if the raw is invalid; the subclass names the fault.
    """
    with as_raw_errors():
        return _read_header(data, uri, camera, with_fingerprint=with_fingerprint, unpacks=unpacks)


def read_numbered_header(
    data: RangedBytes,
    number: Callable[[Camera], tuple[int, int]],
    *,
    uri: str,
    camera: Camera | None,
    unpacks: bool = True,
) -> RawHeader:
    """Read a raw as `read_raw_header` does, with its fingerprint, and give it an id if its header has none of its own.

    Those are raws without a start time, and masters, which copy the start and the number of one of their inputs.
    ``number`` returns the observing day and the sequence number of the moment at which the file was written.
    """
    try:
        raw = read_raw_header(copy(data), uri=uri, camera=camera, with_fingerprint=True, unpacks=unpacks)
    except UndatedRawError as error:
        camera = camera or load_camera(error.camera)
        file_day_obs, seq_num = number(camera)
        stated_day_obs = error.day_obs or find_night_in_path(Path(uri))
        uri = stand_in_uri(uri, stated_day_obs or file_day_obs, seq_num)
        raw = read_raw_header(data, uri=uri, camera=camera, with_fingerprint=True, unpacks=unpacks)
        if len(camera.detectors) > 1 and not raw.parts:
            raise  # nothing says which files belong to one exposure
        return replace(raw, is_night_from_file_time=stated_day_obs is None)
    if raw.info.is_master and raw.fingerprint:
        camera = camera or load_camera(raw.info.camera)
        if len(camera.detectors) == 1 or raw.parts:
            raw = raw.with_stand_in_id(raw.info.day_obs, number(camera)[1])
            return replace(raw, fingerprint=raw.fingerprint and replace(raw.fingerprint, begin=""))
    return raw


@contextlib.contextmanager
def as_raw_errors() -> Iterator[None]:
    """Convert any error that a file causes in a reader, even in a site's own, to one that fails only that file."""
    try:
        yield
    except PluginError as error:
        if isinstance(error.__cause__, S3_ERRORS):
            raise error.__cause__ from None
        if error.facts.get("is_outage"):  # It has hung, which need not be the file's fault.
            raise TimeoutError(errno.ETIMEDOUT, error.message) from error
        raise CorruptRawError(f"its headers cannot be read: {error.message}") from error
    except Exception as error:
        if isinstance(error, (RapidError, OSError, *S3_ERRORS)):
            raise  # already descriptive, or an error of the storage
        raise CorruptRawError(f"its headers cannot be read: {type(error).__name__}: {error}") from error


def read_header_from_ends(data: RangedBytes, *, uri: str, camera: Camera | None) -> RawHeader:
    """Read a raw as `read_raw_header` does, but with two reads in place of twenty if its ends show that it is complete.

    Rubin's cameras write the segments first and tables last. A file that ends with such a table was not cut short. Damage
    between its ends is then found only when the pixels are read. All other files are read in full.
    """
    is_rubin_fits = camera is not None and camera.headers.preset == "rubin" and camera.raw_format == FITS
    if is_rubin_fits and len(data) > TAIL_BYTES and len(data) % BLOCK_BYTES == 0:
        last = find_last_extension(data[-TAIL_BYTES:])
        first = find_first_extension(data) if last is not None and not last.is_image else None
        if first is not None and first.is_image:
            end = first.data_offset + first.data_length
            with contextlib.suppress(Exception):  # the full reading reports any fault
                raw = _read_header(data.cut(end), uri, camera, with_fingerprint=False, checks_segments=False)
                if len(data) >= MIN_SIZE_FRACTION * first.data_length * count_segments(raw.info, camera):
                    return raw
    return read_raw_header(data, uri=uri, camera=camera)


def _read_header(
    data: RangedBytes,
    uri: str,
    camera: Camera | None,
    *,
    with_fingerprint: bool,
    checks_segments: bool = True,
    unpacks: bool = True,
) -> RawHeader:
    check_name(uri)
    if len(data) == 0:
        raise EmptyRawError("the file is empty")
    _check_size(len(data), MAX_RAW_BYTES)
    raw_format = choose_format(uri, camera)
    content: Any = data
    stored = None
    if raw_format.reads_whole or is_compressed(data):
        _check_size(len(data), MAX_DECOMPRESSED_BYTES)
    if raw_format.reads_whole:
        content = data.read_all()
    elif is_compressed(data):
        stored = copy(data)
        data.switch_to_decompressed()
    metadata = read_guarded(raw_format, content, uri=uri, camera=camera)
    for image in metadata.images:
        check_image_size(*image.axis_lengths[:2])
    if "RAWSHA" in metadata.header and not metadata.info.is_master:
        raise ProcessedCopyError("it is an output of Rapid Analysis")
    raw_camera = camera or load_camera(metadata.info.camera)
    if checks_segments and metadata.n_segments is not None and not metadata.parts:
        sizes = [math.prod(image.axis_lengths[:2]) for image in metadata.images]
        check_segments(metadata.info, metadata.n_segments, sizes, raw_camera)
    header = _truncate_header(metadata.header)
    detector_raws = tuple(
        RawHeader(uri=detector_uri, info=info, header=header) for detector_uri, info in metadata.parts.items()
    )
    raw = RawHeader(uri=uri, info=metadata.info, header=header, parts=detector_raws)
    if not with_fingerprint:
        return raw

    is_stand_in = False
    if stored is not None and not unpacks and metadata.images:
        samples, end_bytes, is_stand_in = [_sample_packed_pixels(stored, data, metadata.images[0])], b"", True
    else:
        samples = sample_pixels(data.__getitem__, metadata.images)
        end_bytes = data[:END_BYTES] + data[-END_BYTES:]
    # For formats other than FITS the position of the pixels is unknown, so sample the file's first and last bytes.
    samples = samples or [end_bytes]
    images = () if is_stand_in or has_rubin_headers(raw_camera) else metadata.images
    is_unwritten = bool(images) and has_unwritten_pixels(samples, images[-1])
    if is_unwritten and is_unsigned(images[-1]):  # In other images, zero bytes are measured as an incomplete readout.
        raise UnwrittenRawError("the file has its full length, but some of its pixels were never written")
    return replace(
        raw,
        fingerprint=Fingerprint.from_samples(
            samples,
            metadata.info,
            count_processing_indications(metadata.header, uri),
            end_bytes=end_bytes,
            images=metadata.images,
            unpacked_samples=[] if is_unwritten else sample_unpacked_pixels(data, images, uri=uri),
        ),
        has_unwritten_pixels=is_unwritten,
        has_stand_in_fingerprint=is_stand_in,
    )


def _sample_packed_pixels(stored: RangedBytes, content: RangedBytes, image: Hdu) -> bytes:
    """Return bytes of a compressed file that depend only on its pixels, and that cost nearly nothing to read."""
    if stored[: len(XISF_SIGNATURE)] == XISF_SIGNATURE:
        return stored[-SAMPLE_BYTES:]
    return content[image.data_offset : image.data_offset + SAMPLE_BYTES]


def _truncate_header(header: Mapping[str, Any]) -> dict[str, Any]:
    """Return as much of a header as `MAX_KEPT_CARDS` allows; a long text counts as several cards."""
    cards, n_cards = {}, 0
    for key, value in header.items():
        n_cards += 1 + (len(value) // 80 if isinstance(value, str) else 0)
        if n_cards > MAX_KEPT_CARDS:
            break
        cards[key] = value
    return cards


def check_name(uri: str) -> None:
    """Raise `BadNameError` for a path that is not valid text, because Redis and the results store could not store it."""
    try:
        uri.encode()
    except UnicodeEncodeError as error:
        raise BadNameError("its name, or that of a folder above it, is not UTF-8 text: rename it") from error


def _check_size(size_bytes: int, max_bytes: int) -> None:
    if size_bytes > max_bytes:
        raise CorruptRawError(
            f"a file of {size_bytes / 2**30:.2f} GiB is too large; the limit is {max_bytes >> 30} GiB",
            size_bytes=size_bytes,
        )


def read_sidecar(data: RangedBytes) -> frozenset[str]:
    """Return the detector names that a side-car lists.

    Raises
    ------
    EmptyRawError, TruncatedRawError
        Raised for an incomplete side-car, which may still be being written.
    CorruptRawError
        Raised for a side-car without detectors.
    """
    if len(data) == 0:
        raise EmptyRawError("the side-car is empty")
    if len(data) > MAX_SIDECAR_BYTES:
        raise CorruptRawError(f"a side-car has at most {MAX_SIDECAR_BYTES} bytes, this one {len(data)}")
    text = data.read_all()
    try:
        document = load_json(text)
    except ValueError as error:
        if not isinstance(error, JsonLimitError) and not text.rstrip().endswith(b"}"):
            raise TruncatedRawError("the side-car ends too early", got_bytes=len(text)) from error
        raise CorruptRawError(f"the side-car {describe_json_error(error)}") from error
    try:
        return parse_expected_sensors(document)
    except ValueError as error:
        raise CorruptRawError(str(error)) from error
