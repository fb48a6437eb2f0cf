"""Decode an image HDU to counts, as the FITS standard and CFITSIO do.

Uncompressed images and most RICE_1-compressed ones are decoded here. astropy decodes other compressions, in a separate
process. The stored values of all of them are scaled by `to_counts`.
"""

from collections.abc import Sequence
from math import inf
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from payloads.raw.apart import decoder
from payloads.raw.rice_hdu import find_rice_tiles, padded_file_buffer
from rapid.errors import CorruptRawError
from rapid.image_files.card_parsing import check_image_size
from rapid.image_files.fits_header import BLOCK_BYTES, CARD_BYTES, FitsStructure, Hdu

MAX_TABLE_COLUMNS = 999
"""Maximum number of table columns in the FITS standard; a compressed image has one to seven."""

UNSIGNED_16_BIT_OFFSET = 1 << 15

_STORED_TYPES = {8: "u1", 16: ">i2", 32: ">i4", 64: ">i8", -32: ">f4", -64: ">f8"}


class StoredCounts(NamedTuple):
    """The big-endian values of an image as they are in its file, and the offset that converts them to counts (BZERO)."""

    values: NDArray[Any]
    offset: int

    @property
    def is_float(self) -> bool:
        """Whether the values are floats. Their offset is 0."""
        return self.values.dtype.kind == "f"


def image_shape(hdu: Hdu) -> tuple[int, int]:
    """Return rows and columns of an image HDU.

    Raises
    ------
    CorruptRawError
        Raised for a size that is impossible or beyond the limit.
    """
    prefix = "Z" if hdu.is_compressed_image else ""
    nx, ny = hdu.header.get(f"{prefix}NAXIS1"), hdu.header.get(f"{prefix}NAXIS2")
    # Not isinstance, because True is an int, too.
    if type(nx) is not int or type(ny) is not int or nx < 1 or ny < 1:
        raise CorruptRawError(f"HDU {hdu.index} ({hdu.name}): impossible size {nx} x {ny}", hdu=hdu.index)
    check_image_size(nx, ny)
    return ny, nx


def read_stored_plane(structure: FitsStructure, hdu: Hdu, plane: int) -> NDArray[Any]:
    """Return the stored values of a plane of an uncompressed image, shape (n_rows, n_columns). Bytes are not copied."""
    shape, dtype = image_shape(hdu), np.dtype(_STORED_TYPES[int(hdu.header["BITPIX"])])
    n_bytes = shape[0] * shape[1] * dtype.itemsize
    start = hdu.data_offset + plane * n_bytes
    data = memoryview(structure.data) if isinstance(structure.data, bytes | bytearray) else structure.data
    return np.frombuffer(data[start : start + n_bytes], dtype=dtype).reshape(shape)


def view_counts(structure: FitsStructure, hdu: Hdu) -> StoredCounts | None:
    """Return an uncompressed image of up to 32 bits without copying it; None if it needs more than a small offset."""
    bscale, bzero = _read_scaling(hdu.header)
    if hdu.is_compressed_image or abs(hdu.header["BITPIX"]) > 32 or read_blank(hdu) is not None:
        return None
    max_offset = 1 << 30 if hdu.header["BITPIX"] in {8, 16} else 0
    if bscale != 1.0 or not abs(bzero) <= max_offset or bzero != int(bzero):
        return None
    return StoredCounts(read_stored_plane(structure, hdu, hdu.n_planes // 2), int(bzero))


def read_blank(hdu: Hdu) -> int | None:
    """Return the stored value that marks a blank pixel in an integer image; None if there is none."""
    blank = hdu.header.get("BLANK", hdu.header.get("ZBLANK"))
    bits = hdu.header.get("ZBITPIX" if hdu.is_compressed_image else "BITPIX")
    return blank if isinstance(bits, int) and bits > 0 and type(blank) is int else None


def _extract_extension(structure: FitsStructure, hdu: Hdu) -> list[Any]:
    """Return the parts of a FITS file with only this extension, so that astropy neither reads nor fails on other HDUs."""
    data = memoryview(structure.data) if isinstance(structure.data, bytes) else structure.data
    content = data[structure.hdus[hdu.index - 1].end_offset : hdu.data_offset + hdu.data_length]
    cards = [f"{key:8}= {value:>20}" for key, value in (("SIMPLE", "T"), ("BITPIX", "8"), ("NAXIS", "0"))]
    primary = "".join(card.ljust(CARD_BYTES) for card in (*cards, "END"))
    return [primary.ljust(BLOCK_BYTES).encode(), content, bytes(-len(content) % BLOCK_BYTES)]


def decode_packed_planes(structure: FitsStructure, hdu: Hdu, planes: Sequence[int]) -> NDArray[Any]:
    """Return the stored values of some planes of a tile-compressed image, shape (n_planes, n_rows, n_columns).

    Raises
    ------
    CorruptRawError
        Raised if it is damaged; the message names the HDU.
    """
    name, shape, n_fields = hdu.name or hdu.index, image_shape(hdu), hdu.header.get("TFIELDS")
    if not isinstance(n_fields, int) or not 1 <= n_fields <= MAX_TABLE_COLUMNS:
        # Astropy looks up the header keys of every column, which would take a minute for a million columns.
        raise CorruptRawError(f"{name}: TFIELDS is {n_fields!r}", hdu=hdu.index, field="TFIELDS")
    try:
        stored = decoder.decode(*_extract_extension(structure, hdu), planes=planes)
    except CorruptRawError as error:
        raise CorruptRawError(f"{name}: cannot be decoded: {error.message}", hdu=hdu.index) from error
    if stored.shape[1:] != shape:
        raise CorruptRawError(f"{name}: decodes to {stored.shape[1:]}, not {shape}", hdu=hdu.index)

    is_plio = str(hdu.header["ZCMPTYPE"]).strip() == "PLIO_1"
    if is_plio and _read_scaling(hdu.header)[1] == UNSIGNED_16_BIT_OFFSET and stored.dtype.kind == "i":
        # PLIO has no negative numbers, so CFITSIO leaves this offset in the values (imcompress.c). The sum wraps round.
        stored += stored.dtype.type(-UNSIGNED_16_BIT_OFFSET)
    return stored


def _read_scaling(header: dict[str, Any]) -> tuple[float, float]:
    bscale, bzero = header.get("BSCALE", 1.0), header.get("BZERO", 0.0)
    return (
        float(bscale) if isinstance(bscale, int | float) else 1.0,
        float(bzero) if isinstance(bzero, int | float) else 0.0,
    )


def max_representable_adu(hdu: Hdu) -> float:
    """Return the largest count that the data type of an image can represent [ADU]; infinite for floats."""
    bits = hdu.header.get("ZBITPIX" if hdu.is_compressed_image else "BITPIX")
    if not isinstance(bits, int) or bits <= 0:
        return inf
    bscale, bzero = _read_scaling(hdu.header)
    return (255 if bits == 8 else (1 << (bits - 1)) - 1) * bscale + bzero


def to_counts(stored: NDArray[Any], hdu: Hdu) -> NDArray[Any]:
    """Return the stored values of an image as counts: 32-bit integers if all fit, otherwise floats, with NaN for blanks."""
    bscale, bzero = _read_scaling(hdu.header)
    if stored.dtype.kind == "f":
        return _scale(stored, bscale, bzero)

    blank = read_blank(hdu)
    is_blank = None if blank is None else stored == blank
    if is_blank is not None and is_blank.any():
        counts = to_counts(np.where(is_blank, stored.flat[is_blank.argmin()], stored), hdu.with_keys({"BLANK": None}))
        counts = counts.astype(np.float32) if counts.dtype.kind == "i" else counts
        counts[is_blank] = np.nan
        return counts

    if bscale == 1.0 and bzero == int(bzero):
        low, high = int(stored.min()) + int(bzero), int(stored.max()) + int(bzero)
        # Integers wrap round, so their sum is exact in any type that can hold it, however large the offset is.
        if np.iinfo(np.int32).min <= low and high <= np.iinfo(np.int32).max:
            offset = np.uint32(int(bzero) % (1 << 32))
            sums: NDArray[np.uint32] = np.add(stored, offset, dtype=np.uint32, casting="unsafe")
            return sums.view(np.int32)
        if low >= 0 and high <= np.iinfo(np.uint64).max:
            return (stored.astype(np.uint64) + np.uint64(int(bzero) % (1 << 64))).astype(np.float64)
    return _scale(stored, bscale, bzero)


def _scale(stored: NDArray[Any], bscale: float, bzero: float) -> NDArray[Any]:
    counts = stored * bscale
    counts += bzero  # in place, because an image may take a gigabyte
    return counts


def decode_image(
    structure: FitsStructure, buffer: NDArray[np.uint8], hdu: Hdu, out: NDArray[np.int32]
) -> NDArray[Any] | None:
    """Decode an image HDU into ``out``; return its pixels instead if they are not all 32-bit integers.

    Pixels that are blank according to the header are then NaN. With several planes, the middle one is decoded.

    Parameters
    ----------
    buffer : ndarray of uint8
        The file; for a compressed HDU, it must extend `payloads.raw.rice.WINDOW_BYTES` beyond the HDU.
    out : ndarray of shape (n_rows, n_columns), int32
        Output; must be C-contiguous.

    Raises
    ------
    CorruptRawError
        Raised if it is damaged; the message names the HDU.
    """
    tiles = find_rice_tiles(structure, hdu) if hdu.is_compressed_image else None
    if tiles is not None:
        tiles.decode(buffer, out)
        if (blank := read_blank(hdu)) is None or not (is_blank := out == blank + tiles.zero).any():
            return None
        return np.where(is_blank, np.float32(np.nan), out.astype(np.float32))
    if (view := view_counts(structure, hdu)) is not None and not view.is_float:
        np.add(view.values, np.int32(view.offset), out=out)
        return None

    if hdu.is_compressed_image:
        (stored,) = decode_packed_planes(structure, hdu, [hdu.n_planes // 2])
    else:
        stored = read_stored_plane(structure, hdu, hdu.n_planes // 2)
    counts = to_counts(stored, hdu)
    if counts.dtype.kind == "f":
        return counts
    out[...] = counts
    return None


def read_pixels(structure: FitsStructure, hdu: Hdu, buffer: NDArray[np.uint8] | None = None) -> NDArray[Any]:
    """Return the pixels of an image HDU, as 32-bit integers if they fit. The arguments are those of `decode_image`."""
    if buffer is None:
        buffer = padded_file_buffer(structure, hdu.data_offset + hdu.data_length)
    integers = np.empty(image_shape(hdu), dtype=np.int32)
    floats = decode_image(structure, buffer, hdu, integers)
    return integers if floats is None else floats
