"""Encode image rows as RICE_1 tiles, the way a camera's data acquisition does.

The inverse of `payloads.raw.rice`, with the choices of cfitsio's encoder, so that any FITS
reader decodes it. Only the replay package writes raws; the processing system only reads them.
"""

import numpy as np
from numpy.typing import NDArray

from payloads.kernel import kernel

BLOCK_SIZE = 32
FS_BITS, FS_MAX, RAW_BITS = 5, 25, 32
"""Rice parameters for 4-byte pixels: bits of a block's code, maximum split position (fs), and bits of a raw value."""


@kernel
def _write_word(accumulator: np.uint64, bits: int, out: NDArray[np.uint8], position: int) -> None:
    """Write the first 32 of the pending bits, of which there are ``bits``."""
    word = np.uint32(accumulator >> np.uint64(bits - 32))
    out[position] = np.uint8(word >> np.uint32(24))
    out[position + 1] = np.uint8(word >> np.uint32(16))
    out[position + 2] = np.uint8(word >> np.uint32(8))
    out[position + 3] = np.uint8(word)


@kernel
def _encode_row(row: NDArray[np.int32], mapped: NDArray[np.uint32], out: NDArray[np.uint8], position: int) -> int:
    """Append one row's stream to ``out`` at byte ``position``; return the byte after it.

    Fewer than 32 bits are pending whenever some are added, so that 32 more always fit.
    """
    n = row.shape[0]
    # Zigzag-encode the differences: 0, -1, 1, -2 ... become 0, 1, 2, 3 ...
    mapped[0] = 0
    for i in range(1, n):
        difference = np.int32(row[i] - row[i - 1])
        mapped[i] = np.uint32((difference << np.int32(1)) ^ (difference >> np.int32(31)))
    _write_word(np.uint64(np.uint32(row[0])), 32, out, position)
    position += 4
    accumulator, bits = np.uint64(0), 0
    for begin in range(0, n, BLOCK_SIZE):
        end = min(begin + BLOCK_SIZE, n)
        total = np.int64(0)
        for i in range(begin, end):
            total += np.int64(mapped[i])
        mean = max((total - ((end - begin) // 2) - 1) / (end - begin), 0.0)
        half = np.uint32(mean) >> np.uint32(1)
        fs = 0
        while half > 0:
            half >>= np.uint32(1)
            fs += 1
        is_raw = fs >= FS_MAX
        is_flat = fs == 0 and total == 0
        code = FS_MAX + 1 if is_raw else (0 if is_flat else fs + 1)
        accumulator = (accumulator << np.uint64(FS_BITS)) | np.uint64(code)
        bits += FS_BITS
        if bits >= 32:
            _write_word(accumulator, bits, out, position)
            position += 4
            bits -= 32
        if is_flat:
            continue
        stop = np.uint64(1) << np.uint64(fs)
        for i in range(begin, end):
            value, length = np.uint64(mapped[i]), RAW_BITS
            if not is_raw:
                # As many zeros as the value of the upper bits, a one, and the lower bits.
                zeros = int(mapped[i] >> np.uint32(fs))
                value = stop | (value & (stop - np.uint64(1)))
                length = zeros + 1 + fs
                while length > 32:
                    more = min(length - fs - 1, 32)
                    accumulator <<= np.uint64(more)
                    bits += more
                    length -= more
                    if bits >= 32:
                        _write_word(accumulator, bits, out, position)
                        position += 4
                        bits -= 32
            accumulator = (accumulator << np.uint64(length)) | value
            bits += length
            if bits >= 32:
                _write_word(accumulator, bits, out, position)
                position += 4
                bits -= 32
    while bits >= 8:
        bits -= 8
        out[position] = np.uint8((accumulator >> np.uint64(bits)) & np.uint64(255))
        position += 1
    if bits > 0:
        out[position] = np.uint8((accumulator << np.uint64(8 - bits)) & np.uint64(255))
        position += 1
    return position


@kernel
def _encode_rows(image: NDArray[np.int32], out: NDArray[np.uint8], ends: NDArray[np.int64]) -> int:
    position = 0
    mapped = np.empty(image.shape[1], dtype=np.uint32)
    for y in range(image.shape[0]):
        position = _encode_row(image[y], mapped, out, position)
        ends[y] = position
    return position


def encode(image: NDArray[np.int32]) -> tuple[NDArray[np.int32], bytes]:
    """Encode an image, each row a tile.

    Parameters
    ----------
    image : ndarray of shape (ny, nx), int32

    Returns
    -------
    descriptors : ndarray of shape (ny, 2), int32
        Length of each tile's stream and its offset in the heap [bytes].
    heap : bytes
    """
    ny, nx = image.shape
    # In the worst case every block is uncompressed, with 5 extra bits. Runs of zeros stay below that on average.
    out = np.empty(ny * (nx * 5 + nx // BLOCK_SIZE + 64) + 64, dtype=np.uint8)
    ends = np.empty(ny, dtype=np.int64)
    size: int = _encode_rows(np.ascontiguousarray(image), out, ends)
    starts = np.concatenate(([0], ends[:-1]))
    descriptors = np.stack([ends - starts, starts], axis=1).astype(np.int32)
    return descriptors, out[:size].tobytes()
