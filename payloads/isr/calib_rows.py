"""Convert rows of stored calibs to float32 inside compiled kernels.

FITS numbers are big-endian and may be scaled integers. A row is converted into a buffer that stays in the processor's
cache, which costs less than reading a float32 copy from memory.
"""

from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from payloads.aligned import empty_aligned_array
from payloads.calib_pixels import CalibPixels, as_pixels
from payloads.kernel import kernel
from payloads.vectors import broadcast, convert, load, prefetch, reinterpret, swap_bytes


class CalibRows(NamedTuple):
    """A calib in a uniform type, so that each kernel is compiled only once for all storage formats.

    Attributes
    ----------
    stored_bytes, pixel_bytes
        The bytes of the stored rows, and their number per pixel: 1, 2 or 4, or 0 without a calib.
    int16_bits, float32_bits
        The stored pixels as unsigned integers: the bits of big-endian 16-bit integers, or of float32 numbers. At most
        one of the two arrays is not empty.
    is_byte_swapped
        Whether the byte order of ``float32_bits`` differs from the processor's.
    scale, offset
        A pixel's value is its stored number times ``scale`` plus ``offset``, like BSCALE and BZERO in FITS.
    row, row_bits
        The buffer for one amplifier's row, as numbers and as bits. Without a calib it has the neutral value.
    """

    stored_bytes: NDArray[np.uint8]
    pixel_bytes: int
    int16_bits: NDArray[np.uint16]
    float32_bits: NDArray[np.uint32]
    is_byte_swapped: bool
    scale: np.float32
    offset: np.float32
    row: NDArray[np.float32]
    row_bits: NDArray[np.uint32]


def _view_bits(stored: NDArray[Any] | None, dtype: type) -> NDArray[Any]:
    bits: NDArray[Any] = np.empty((0, 0), dtype) if stored is None else stored.view(dtype)
    bits.flags.writeable = False
    return bits


def make_calib_rows(plane: NDArray[Any] | CalibPixels | None, *, neutral: float, row_width: int) -> CalibRows:
    """Wrap a calib for `read_calib_row`. For None, every pixel has the ``neutral`` value: 0 for a bias, 1 for a flat."""
    pixels = as_pixels(np.empty((0, 0), np.float32) if plane is None else plane)
    stored = pixels.stored
    is_int16 = stored.dtype == np.dtype(np.int16).newbyteorder()
    if not is_int16 and stored.dtype.type not in {np.uint8, np.float32}:
        stored = stored.astype(np.float32)
    stored = np.ascontiguousarray(stored)
    row = empty_aligned_array((row_width,), np.float32)
    row[...] = neutral
    return CalibRows(
        stored_bytes=_view_bits(stored, np.uint8),
        pixel_bytes=stored.itemsize if stored.size else 0,
        int16_bits=_view_bits(stored if is_int16 else None, np.uint16),
        float32_bits=_view_bits(stored if stored.dtype.type is np.float32 else None, np.uint32),
        is_byte_swapped=not stored.dtype.isnative,
        scale=np.float32(pixels.step),
        offset=np.float32(pixels.offset),
        row=row,
        row_bits=row.view(np.uint32),
    )


@kernel(allocates=False)
def _convert_uint8(codes: NDArray[np.uint8], scale: np.float32, offset: np.float32, row: NDArray[np.float32]) -> None:
    for x in range(row.shape[0]):
        row[x] = np.float32(np.int32(codes[x])) * scale + offset


@kernel(allocates=False)
def _convert_int16(
    int16_bits: NDArray[np.uint16], scale: np.float32, offset: np.float32, row: NDArray[np.float32]
) -> None:
    for x in range(row.shape[0]):
        swapped = np.uint16(np.uint16(int16_bits[x] << np.uint16(8)) | np.uint16(int16_bits[x] >> np.uint16(8)))
        row[x] = np.float32(np.int16(swapped)) * scale + offset


@kernel(allocates=False)
def _swap_bytes(float32_bits: NDArray[np.uint32], row_bits: NDArray[np.uint32]) -> None:
    for x in range(row_bits.shape[0]):
        word = float32_bits[x]
        outer_bytes = np.uint32(np.uint32(word << np.uint32(24)) | np.uint32(word >> np.uint32(24)))
        second_byte = np.uint32(np.uint32(word << np.uint32(8)) & np.uint32(0xFF0000))
        third_byte = np.uint32(np.uint32(word >> np.uint32(8)) & np.uint32(0xFF00))
        row_bits[x] = np.uint32(outer_bytes | np.uint32(second_byte | third_byte))


@kernel(allocates=False)
def _copy_bits(float32_bits: NDArray[np.uint32], row_bits: NDArray[np.uint32]) -> None:
    for x in range(row_bits.shape[0]):
        row_bits[x] = float32_bits[x]


@kernel(allocates=False)
def _scale_row(row: NDArray[np.float32], scale: np.float32, offset: np.float32) -> None:
    for x in range(row.shape[0]):
        row[x] = row[x] * scale + offset


@kernel(allocates=False)
def read_calib_row(calib: CalibRows, y: int, x0: int, x1: int) -> None:
    """Fill ``calib.row`` with the columns ``x0`` to ``x1`` of row ``y``; ``calib`` is a `CalibRows`."""
    if calib.pixel_bytes == 1:
        _convert_uint8(calib.stored_bytes[y, x0:x1], calib.scale, calib.offset, calib.row)
    elif calib.pixel_bytes == 2:
        _convert_int16(calib.int16_bits[y, x0:x1], calib.scale, calib.offset, calib.row)
    elif calib.pixel_bytes == 4:
        if calib.is_byte_swapped:
            _swap_bytes(calib.float32_bits[y, x0:x1], calib.row_bits)
        else:
            _copy_bits(calib.float32_bits[y, x0:x1], calib.row_bits)
        if calib.scale != np.float32(1) or calib.offset != np.float32(0):
            _scale_row(calib.row, calib.scale, calib.offset)


@kernel(allocates=False, forceinline=True)
def load_calib(calib: CalibRows, index: int, prefetched_index: int) -> Any:
    """Return a vector of a calib's pixels, and prefetch another. The indices count pixels from the first one."""
    if calib.pixel_bytes == 2:
        prefetch(calib.int16_bits, prefetched_index)
        numbers = convert(reinterpret(swap_bytes(load(calib.int16_bits, index)), np.int16), np.float32)
    elif calib.pixel_bytes == 1:
        prefetch(calib.stored_bytes, prefetched_index)
        numbers = convert(load(calib.stored_bytes, index), np.float32)
    elif calib.pixel_bytes == 4:
        prefetch(calib.float32_bits, prefetched_index)
        bits = load(calib.float32_bits, index)
        numbers = reinterpret(swap_bytes(bits) if calib.is_byte_swapped else bits, np.float32)
    else:
        numbers = broadcast(calib.row[0])
    return numbers * calib.scale + calib.offset
