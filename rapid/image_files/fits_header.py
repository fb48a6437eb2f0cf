"""Scan the structure of a FITS file in memory: headers and positions of the data, no pixels.

It is fast enough to run on every arriving raw: 19 HDUs take a few milliseconds. Damage is safe: every number is checked
before use, and errors name the HDU and the bytes concerned. Follows the FITS standard 4.0 (2018), sections 3 and 4;
reads ``CONTINUE`` and ``HIERARCH`` too.
"""

import contextlib
import re
import struct
from dataclasses import dataclass
from functools import cached_property
from itertools import chain
from math import prod
from typing import Any

from rapid.errors import CorruptRawError, EmptyRawError, NotFitsError, TruncatedRawError
from rapid.image_files.byte_ranges import Content
from rapid.image_files.card_parsing import check_image_size, is_end, parse_card, parse_cards
from rapid.image_files.compressed_files import (
    MAX_DECOMPRESSED_BYTES,
    decompress_beginning,
    decompress_if_needed,
    find_unsupported_program,
    open_content,
    open_decompressed_ranges,
    read_gzip_size,
)

BLOCK_BYTES = 2880
CARD_BYTES = 80
MAX_HDUS = 10_000
"""Maximum number of HDUs. It is more than any raw has, and protects against damaged headers."""
MAX_HEADER_BLOCKS = 2_000
MAX_AXES = 999
"""Maximum number of axes of an image in the FITS standard."""

MAX_CARDS = 400_000
"""Maximum number of cards in all headers of a file. A file with all CCDs of LSSTCam has 200 000."""

_BLOCK_OF_CARDS = struct.Struct(f"{CARD_BYTES}s" * (BLOCK_BYTES // CARD_BYTES))
_LAYOUT_CARD = re.compile(
    rb"(?:.{80})*?(?=SIMPLE|XTENSION|BITPIX|NAXIS|PCOUNT|GCOUNT|ZIMAGE|ZCMPTYPE|ZNAXIS|END {5})(.{80})|.+", re.DOTALL
)
"""Captures the next card that describes the data or ends the header. The rest of a block matches without a capture."""
_VALID_BITPIX = {8, 16, 32, 64, -32, -64}


@dataclass(frozen=True)
class Hdu:
    """One header-data unit.

    Attributes
    ----------
    index
        Position in the file, 0 for the primary HDU.
    header
        Keys and values in file order; None for an undefined value. The first of a repeated key counts.
    data_offset, data_length
        Position and size of the data [bytes], without the padding to a whole block.
    """

    index: int
    header: dict[str, Any]
    data_offset: int
    data_length: int

    def with_keys(self, keys: dict[str, Any]) -> "Hdu":
        """Return a copy with further or other keys in its header."""
        return Hdu(self.index, self.header | keys, self.data_offset, self.data_length)

    @cached_property
    def _layout(self) -> dict[str, Any]:
        """At least those keys that give the type and size of the data."""
        return self.header

    @property
    def name(self) -> str:
        """EXTNAME, or an empty string."""
        return str(self.header.get("EXTNAME") or "").strip()

    @property
    def is_compressed_image(self) -> bool:
        """Whether this table holds a tile-compressed image."""
        return self._layout.get("ZIMAGE") is True and "ZCMPTYPE" in self._layout

    @property
    def is_image(self) -> bool:
        """Whether this HDU holds an image, compressed or not. An axis of length 0 means that there are no data."""
        kind = str(self._layout.get("XTENSION") or ("IMAGE" if "SIMPLE" in self._layout else "")).strip()
        axis_lengths = self.axis_lengths
        return (kind == "IMAGE" or self.is_compressed_image) and len(axis_lengths) >= 2 and 0 not in axis_lengths

    @cached_property
    def axis_lengths(self) -> tuple[int, ...]:
        """Pixels along each axis of an image, columns first."""
        prefix = "Z" if self.is_compressed_image else ""
        n_axes = self._layout.get(f"{prefix}NAXIS", 0)
        if not isinstance(n_axes, int) or n_axes > MAX_AXES:
            return ()
        axis_lengths = [self._layout.get(f"{prefix}NAXIS{axis}") for axis in range(1, n_axes + 1)]
        return tuple(
            length if type(length) is int else 1 for length in axis_lengths
        )  # the pixel decoders reject non-integer lengths

    @property
    def end_offset(self) -> int:
        """Offset of the first byte after its data and their padding, where the next HDU begins."""
        return self.data_offset + self.data_length + -self.data_length % BLOCK_BYTES

    @property
    def n_planes(self) -> int:
        """Number of planes of an image: more than one for colour images and time series."""
        return prod(self.axis_lengths[2:])


class _ScannedHdu(Hdu):
    """An HDU whose header is parsed on demand, because the head needs only two of a raw's headers."""

    _blocks: list[bytes]

    def __init__(self, index: int, layout: dict[str, Any], blocks: list[bytes], data_offset: int) -> None:
        length = _data_length(layout, index)
        vars(self).update(index=index, _layout=layout, _blocks=blocks, data_offset=data_offset, data_length=length)

    @cached_property
    def header(self) -> dict[str, Any]:
        return parse_cards(chain.from_iterable(map(_BLOCK_OF_CARDS.unpack, self._blocks)))


@dataclass(frozen=True)
class FitsStructure:
    """A scanned file: its bytes (decompressed, if it was compressed) and its HDUs."""

    data: Any
    hdus: tuple[Hdu, ...]

    @property
    def primary(self) -> dict[str, Any]:
        """Header of the primary HDU."""
        return self.hdus[0].header

    def read_comment(self, key: str) -> str:
        """Return the comment of a number's card in the headers up to that of the first image; empty without one."""
        headers = bytes(self.data[: self.images[0].data_offset if self.images else 0]).decode("latin-1")
        cards = (headers[start : start + CARD_BYTES] for start in range(0, len(headers), CARD_BYTES))
        card = next((card for card in cards if card.partition("=")[0].removeprefix("HIERARCH").strip() == key), "")
        return card.partition("/")[2].strip()

    @cached_property
    def images(self) -> tuple[Hdu, ...]:
        """HDUs that hold an image; small cameras write theirs into the primary one."""
        return tuple(hdu for hdu in self.hdus if hdu.is_image)


def _read_hdu(data: Any, start: int, index: int) -> Hdu:
    """Return the HDU that begins at an offset. The file may end before its data do."""
    layout: dict[str, Any] = {}
    blocks, file_size = [], len(data)
    for end in range(start + BLOCK_BYTES, start + (MAX_HEADER_BLOCKS + 1) * BLOCK_BYTES, BLOCK_BYTES):
        if end > file_size:
            raise TruncatedRawError(
                f"HDU {index}: the file ends inside its header", hdu=index, wanted_bytes=end, got_bytes=file_size
            )
        blocks.append(bytes(data[end - BLOCK_BYTES : end]))
        for card in _LAYOUT_CARD.findall(blocks[-1]):
            key, value = parse_card(card)
            if key is not None:
                layout.setdefault(key, value)
            elif is_end(card):
                return _ScannedHdu(index, layout, blocks, end)
    raise CorruptRawError(
        f"HDU {index}: header without END in its first {MAX_HEADER_BLOCKS * BLOCK_BYTES // CARD_BYTES} cards", hdu=index
    )


def _require_integer(header: dict[str, Any], key: str, index: int, default: int | None = None) -> int:
    value = header.get(key, default)
    if not isinstance(value, int) or isinstance(value, bool) or not 0 <= value < 1 << 40:
        raise CorruptRawError(f"HDU {index}: {key} is {value!r}", hdu=index, field=key)
    return value


def _data_length(header: dict[str, Any], index: int) -> int:
    n_axes = _require_integer(header, "NAXIS", index)
    if n_axes > 999:
        raise CorruptRawError(f"HDU {index}: NAXIS is {n_axes}", hdu=index, field="NAXIS")
    bitpix: Any = header.get("BITPIX")
    if bitpix not in _VALID_BITPIX:
        raise CorruptRawError(f"HDU {index}: BITPIX is {bitpix!r}", hdu=index, field="BITPIX")
    if n_axes == 0:
        return 0
    n_elements = 1
    for axis in range(1, n_axes + 1):
        n_elements *= _require_integer(header, f"NAXIS{axis}", index)
    n_groups = 1 if index == 0 else _require_integer(header, "GCOUNT", index, 1)
    heap_size = 0 if index == 0 else _require_integer(header, "PCOUNT", index, 0)
    return abs(int(bitpix)) // 8 * n_groups * (heap_size + n_elements)


def find_first_extension(data: Any) -> Hdu | None:
    """Return the second HDU of a file that is not compressed as a whole, without reading on; None if that fails."""
    try:
        primary = _read_hdu(data, 0, 0)
        return None if primary.data_length else _read_hdu(data, primary.data_offset, 1)
    except (TruncatedRawError, CorruptRawError):
        return None


def check_first_image(beginning: bytes, *, max_bytes: int) -> None:
    """Raise `CorruptRawError` if the beginning of a file declares too large an image, so that the rest need not be read."""
    try:
        hdu = find_first_extension(beginning) or _read_hdu(beginning, 0, 0)
    except (TruncatedRawError, CorruptRawError):
        return  # The scan of the whole file reports that.
    if hdu.is_image:
        check_image_size(*hdu.axis_lengths[:2])
    if hdu.data_length > max_bytes:
        raise CorruptRawError(f"it expands to more than the limit of {max_bytes >> 20} MiB")


def open_ranges(file: Content) -> Content:
    """Return the content of a file, which is decompressed only as far as it is read if its format allows that.

    XISF does, and so does gzip with one image. Raises the errors of `check_first_image` and of the decompression.
    """
    beginning = decompress_beginning(file)
    check_first_image(beginning, max_bytes=MAX_DECOMPRESSED_BYTES)
    if not beginning:
        return open_content(file)
    size = None
    with contextlib.suppress(TruncatedRawError, CorruptRawError):  # The scan of the whole file reports that.
        size = (find_first_extension(beginning) or _read_hdu(beginning, 0, 0)).end_offset
    return open_decompressed_ranges(file, size=size if size == read_gzip_size(file) else None)


def find_last_extension(tail: bytes) -> Hdu | None:
    """Return the HDU that ends exactly where the last blocks of a file end; None if it does not begin within them.

    Its index is unknown, and its offset counts from the start of ``tail``.
    """
    starts = [start for start in range(0, len(tail), BLOCK_BYTES) if tail.startswith(b"XTENSION= ", start)]
    try:
        hdu = _read_hdu(tail, starts[-1], -1)
    except (IndexError, TruncatedRawError, CorruptRawError):
        return None
    return hdu if 0 <= len(tail) - hdu.data_offset - hdu.data_length < BLOCK_BYTES else None


def scan(data: Any) -> FitsStructure:
    """Scan a file.

    Parameters
    ----------
    data
        The file's bytes (or a memoryview or mmap of them); a compressed file is decompressed first.

    Returns
    -------
    FitsStructure

    Raises
    ------
    EmptyRawError
        Raised for an empty file.
    NotFitsError
        Raised if the file does not start like a FITS file.
    TruncatedRawError
        Raised if the file is shorter than its headers say, with the HDU and the bytes expected and found.
    CorruptRawError
        Raised, with the HDU and the key, if a header value is impossible.
    """
    if len(data) == 0:
        raise EmptyRawError("the file is empty")
    data = decompress_if_needed(data)
    file_size = len(data)
    if file_size == 0:
        raise EmptyRawError("the compressed file is empty")
    if bytes(data[:9]) != b"SIMPLE  =":
        if file_size < 9 and b"SIMPLE  =".startswith(bytes(data[0:file_size])):
            raise TruncatedRawError("the file ends inside its first card", got_bytes=file_size)
        if program := find_unsupported_program(bytes(data[:9])):
            raise NotFitsError(f"compressed by {program}, which is not supported: use fpack, gzip, bzip2 or xz")
        raise NotFitsError(f"not FITS: it begins with {repr(bytes(data[:9])).removeprefix('b')}")
    hdus: list[Hdu] = []
    offset = n_cards = 0
    while offset < file_size:
        index = len(hdus)
        if index > 0 and bytes(data[offset : offset + 8]) != b"XTENSION":
            if not bytes(data[offset : offset + BLOCK_BYTES]).strip(b"\0 "):
                break  # some writers pad the end of the file
            raise CorruptRawError(f"no HDU begins at byte {offset}, after HDU {index - 1}", hdu=index)
        if index >= MAX_HDUS:
            raise CorruptRawError(f"more than {MAX_HDUS} HDUs")
        hdu = _read_hdu(data, offset, index)
        n_cards += (hdu.data_offset - offset) // CARD_BYTES
        if n_cards > MAX_CARDS:
            raise CorruptRawError(f"headers of more than {MAX_CARDS} cards")
        end = hdu.data_offset + hdu.data_length
        if end > file_size:
            raise TruncatedRawError(
                f"the file is incomplete: {file_size} of at least {end} bytes, in HDU {index} ({hdu.name or 'no name'})",
                hdu=index,
                wanted_bytes=end,
                got_bytes=file_size,
            )
        hdus.append(hdu)
        offset = hdu.end_offset
    return FitsStructure(data, tuple(hdus))
