"""Decode `N_LANES` RICE_1 tiles at once, each in one lane of a vector.

The length of a code must be known before the next one can be read, so one tile cannot be decoded with vector instructions,
but several can. `payloads.raw.rice` explains the format, and has the plain decoder with which the tests compare this one.

A *window* is the next 64 bits of every stream, as two vectors of uint32. Positions are bits from the start of ``buffer``.
"""

from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.kernel import kernel
from payloads.vectors import (
    N_LANES,
    broadcast,
    convert,
    gather_words,
    is_any,
    load,
    maximum,
    minimum,
    prefetch,
    reinterpret,
    store,
    transpose,
    where,
)

WINDOW_BITS = 57
"""Minimum number of valid bits in a window, which may start at any of the eight bits of its first byte."""
CODES_PER_WINDOW = 4
"""Number of codes that nearly always fit into one window."""
MAX_GROUP_FS = 10
"""Maximum ``fs`` for which it is worth trying to read `CODES_PER_WINDOW` codes from one window."""
MAX_COUNTED_ZEROS = 24
"""Number of leading bits in which zeros are counted at once: the precision of float32."""
MAX_SHIFT_BITS = 31
"""Maximum shift of a uint32. The codes of a group must be shorter than this."""
MAX_SPAN_BYTES = 1 << 27
"""Maximum distance from the first byte of the tiles to the last, so that positions fit into 32 bits."""


@kernel(allocates=False, forceinline=True)
def _shift_window(high: Any, low: Any, n_bits: Any) -> tuple[Any, Any]:
    """Remove 0 to 31 bits from the start of a window."""
    return (high << n_bits) | ((low >> 1) >> (31 - n_bits)), low << n_bits


@kernel(allocates=False, forceinline=True)
def _load_window(buffer: NDArray[np.uint8], positions: Any, ends: Any) -> tuple[Any, Any]:
    """Return the window at some positions. A stream that has overrun its end is read at its end."""
    positions = minimum(positions, ends)
    high, low = gather_words(buffer, positions >> 3)
    return _shift_window(high, low, positions & 7)


@kernel(allocates=False, forceinline=True)
def _count_zeros(high: Any) -> Any:
    """Return the number of leading zeros; 150 if it is `MAX_COUNTED_ZEROS` or more.

    Most processors have no vector instruction for this, but the exponent of a float gives the position of the highest bit.
    """
    leading_bits = convert(reinterpret(high >> (32 - MAX_COUNTED_ZEROS), np.int32), np.float32)
    return (126 + MAX_COUNTED_ZEROS) - (reinterpret(leading_bits, np.uint32) >> 23)


@kernel(allocates=False, forceinline=True)
def _add_difference(pixels: Any, codes: Any) -> Any:
    """Return the next pixels. Even codes are positive differences, and odd codes are negative ones."""
    return pixels + ((codes >> 1) ^ (0 - (codes & 1)))


@kernel(allocates=False, forceinline=True)
def _decode_group(
    buffer: NDArray[np.uint8], positions: Any, ends: Any, fs: Any, pixels: Any, columns: NDArray[np.int32], x: int
) -> tuple[bool, Any, Any]:
    """Decode `CODES_PER_WINDOW` codes from one window; return whether they fitted, the next positions and the last pixels."""
    high, low = _load_window(buffer, positions, ends)
    n_bits = max_length = broadcast(np.uint32(0))
    for offset in range(CODES_PER_WINDOW):
        n_zeros = _count_zeros(high)
        length = minimum(n_zeros + (fs + 1), MAX_SHIFT_BITS)
        # The code's bits are its one and its low bits, so the one counts as one of the zeros.
        pixels = _add_difference(pixels, (high >> (32 - length)) + ((n_zeros - 1) << fs))
        store(columns, (x + offset) * N_LANES, reinterpret(pixels, np.int32))
        high, low = (high << length) | (low >> (32 - length)), low << length
        n_bits += length
        max_length = maximum(max_length, length)
    spare_bits = (WINDOW_BITS - n_bits) | (MAX_SHIFT_BITS - 1 - max_length)
    return not is_any(reinterpret(spare_bits, np.int32) < 0), positions + n_bits, pixels


@kernel(allocates=False, forceinline=True)
def _read_code(buffer: NDArray[np.uint8], positions: Any, ends: Any, n_low_bits: Any, is_rice: Any) -> tuple[Any, Any]:
    """Read one code of any length; return it and the next positions. Only Rice codes begin with zeros and a one."""
    start = positions
    while True:
        high, low = _load_window(buffer, positions, ends)
        n_zeros = _count_zeros(high)
        is_long = is_rice & (n_zeros >= MAX_COUNTED_ZEROS) & (positions < ends)
        if not is_any(is_long):
            break
        positions = where(is_long, positions + MAX_COUNTED_ZEROS, positions)
    n_unary_bits = where(is_rice, minimum(n_zeros + 1, MAX_COUNTED_ZEROS), 0)
    high, low = _shift_window(high, low, n_unary_bits)
    high_bits = where(is_rice, (positions - start + n_zeros) << n_low_bits, 0)
    low_bits = where(n_low_bits > 0, high >> (32 - n_low_bits), 0)
    return high_bits | low_bits, positions + n_unary_bits + n_low_bits


@kernel(allocates=False)
def decode_lanes(
    buffer: NDArray[np.uint8],
    bounds: NDArray[np.uint32],
    parameters: tuple[int, int, int],
    out: NDArray[np.int32],
    columns: NDArray[np.int32],
) -> bool:
    """Decode tiles, and return whether all are intact.

    Parameters
    ----------
    buffer
        Holds the streams within `MAX_SPAN_BYTES` of its start, and eight bytes beyond the end of each.
    bounds : ndarray of shape (2, `N_LANES`), uint32
        Start and end of each stream [byte]. Lanes without a tile repeat another one.
    parameters
        The bits of a block's header, the value of ``fs`` that marks an uncoded block, and the bits of a pixel.
    out : ndarray of shape (n_tiles, n_pixels), int32
        Output, for at most `N_LANES` tiles.
    columns : ndarray of shape (block size, `N_LANES`), int32
        Scratch.
    """
    fs_bits, fs_max, bits_per_pixel = parameters
    positions, ends = load(bounds, 0) << 3, load(bounds, N_LANES) << 3
    pixels = _load_window(buffer, positions, ends)[0] >> (32 - bits_per_pixel)  # The first pixel is not coded.
    positions += bits_per_pixel
    next_tiles = np.int64(bounds[1, N_LANES - 1])
    for first in range(0, out.shape[1], columns.shape[0]):
        header = _load_window(buffer, positions, ends)[0] >> (32 - fs_bits)
        positions += fs_bits
        # A header of 0, for which fs wraps around, marks a block without differences.
        fs = header - 1
        if is_any(header > fs_max + 1):
            return False
        is_usual = not is_any(fs > min(MAX_GROUP_FS, fs_max - 1))
        n = min(columns.shape[0], out.shape[1] - first)
        for x in range(0, n, CODES_PER_WINDOW):
            prefetch(buffer, next_tiles + N_LANES * (first + x))  # A pixel has about one byte.
            if is_usual and x + CODES_PER_WINDOW <= n:
                have_fitted, next_positions, next_pixels = _decode_group(
                    buffer, positions, ends, fs, pixels, columns, x
                )
                if have_fitted:
                    positions, pixels = next_positions, next_pixels
                    continue
            n_low_bits = where(fs == fs_max, bits_per_pixel, where(header == 0, 0, fs))
            for column in range(x, min(x + CODES_PER_WINDOW, n)):
                codes, positions = _read_code(buffer, positions, ends, n_low_bits, fs < fs_max)
                pixels = _add_difference(pixels, codes)
                store(columns, column * N_LANES, reinterpret(pixels, np.int32))
        if is_any(positions > ends):
            return False
        transpose(columns, out[:, first : first + n])
    return True
