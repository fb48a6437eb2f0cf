"""Decode RICE_1 tiles straight from the bytes of a file.

A Rice *code* is the difference between two neighbouring pixels: a run of zeros for its high bits, a one, and ``fs`` low
bits (``fs`` is cfitsio's name for the Rice parameter). A *block* is a series of codes with the same ``fs``. A *stream*
is the compressed data of one tile; the streams are stored in the *heap* of a FITS binary table.

`decode_tile` is the plain decoder, which reads one code at a time; read it first. It reads each code from a *window*:
64 big-endian bits loaded at the current position, so no bit buffer must be refilled. `decode_tiles` decodes several tiles
at once with `payloads.raw.rice_lanes`, which is much faster. Tests compare the two decoders.

Files may be damaged or hostile. Every step is checked against the end of its tile, so that a bad stream gives an error,
never a read out of bounds or a hang.

The algorithm is that of Rice, Yeh & Miller (1993), with the parameters and the byte order of the FITS standard 4.0,
section 10.4.1. The result is bit-exact with cfitsio.
"""

from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from payloads.aligned import empty_aligned_array
from payloads.kernel import kernel
from payloads.raw.bit_intrinsics import leading_zeros, load_window
from payloads.raw.rice_lanes import MAX_SPAN_BYTES, WINDOW_BITS, decode_lanes
from payloads.vectors import N_LANES

WINDOW_BYTES = 8
"""Bytes that may be read past the end of a tile; callers make sure they exist."""

MIN_TILES_TOGETHER = 3
"""Minimum number of tiles for which the vector decoder is faster than the plain one."""

OK = 0
BAD_STREAM = 1
"""Status of a tile whose compressed data are damaged."""
BAD_TABLE = 2
"""Status of a tile whose descriptor in the binary table points outside the heap."""


@kernel(allocates=False)
def _decode_codes(
    buffer: NDArray[np.uint8],
    position: int,
    end: int,
    previous_pixel: np.uint32,
    fs: int,
    out: NDArray[np.int32],
    index: int,
    stop: int,
) -> Any:
    """Decode codes one by one into ``out[index:stop]``; return the next position (-1 if damaged) and the last value."""
    while index < stop:
        if position >= end:
            return -1, previous_pixel
        window = load_window(buffer, position >> 3) << np.uint64(position & 7)
        n_zeros = leading_zeros(window)
        if n_zeros + 1 + fs <= WINDOW_BITS:
            # The usual case: unary and binary part in one window.
            after_unary = window << np.uint64(n_zeros + 1)
            position += n_zeros + 1 + fs
        else:
            n_zeros = np.int64(0)
            zeros_in_window = leading_zeros(window)
            while zeros_in_window >= WINDOW_BITS:
                n_zeros += WINDOW_BITS
                position += WINDOW_BITS
                if position >= end:
                    return -1, previous_pixel
                window = load_window(buffer, position >> 3) << np.uint64(position & 7)
                zeros_in_window = leading_zeros(window)
            n_zeros += zeros_in_window
            position += zeros_in_window + 1
            if position + fs > end:
                return -1, previous_pixel
            after_unary = load_window(buffer, position >> 3) << np.uint64(position & 7)
            position += fs
        low_bits = np.uint32(after_unary >> np.uint64(63 - fs)) >> np.uint32(1) if fs < 31 else np.uint32(0)
        code = np.uint32((np.uint32(n_zeros) << np.uint32(fs)) | low_bits)
        previous_pixel = np.uint32(previous_pixel + ((code >> np.uint32(1)) ^ (np.uint32(0) - (code & np.uint32(1)))))
        out[index] = np.int32(previous_pixel)
        index += 1
    if position > end:
        return -1, previous_pixel
    return position, previous_pixel


@kernel(allocates=False)
def _decode_block(
    buffer: NDArray[np.uint8],
    position: int,
    end: int,
    previous_pixel: np.uint32,
    fs: int,
    fs_max: int,
    bits_per_pixel: int,
    out: NDArray[np.int32],
    index: int,
    stop: int,
) -> Any:
    """Decode one block of any kind into ``out[index:stop]``; return the next position and the last value."""
    if fs < 0:
        # No differences in this block.
        while index < stop:
            out[index] = np.int32(previous_pixel)
            index += 1
        return position, previous_pixel
    if fs > fs_max:
        return -1, previous_pixel
    if fs < fs_max:
        return _decode_codes(buffer, position, end, previous_pixel, fs, out, index, stop)
    # A block of high entropy: the differences are stored with a fixed number of bits, without Rice coding.
    while index < stop:
        if position + bits_per_pixel > end:
            return -1, previous_pixel
        window = load_window(buffer, position >> 3) << np.uint64(position & 7)
        code = np.uint32(window >> np.uint64(64 - bits_per_pixel))
        position += bits_per_pixel
        previous_pixel = np.uint32(previous_pixel + ((code >> np.uint32(1)) ^ (np.uint32(0) - (code & np.uint32(1)))))
        out[index] = np.int32(previous_pixel)
        index += 1
    return position, previous_pixel


@kernel(allocates=False)
def _rice_parameters(byte_pix: int) -> Any:
    """Return the bits of a block's header, the value of ``fs`` that marks an uncoded block, and the bits of a pixel."""
    if byte_pix == 4:
        return 5, 25, 32
    if byte_pix == 2:
        return 4, 14, 16
    return 3, 6, 8


@kernel(allocates=False)
def decode_tile(
    buffer: NDArray[np.uint8], start: int, length: int, out: NDArray[np.int32], byte_pix: int, block_size: int
) -> Any:
    """Decode one tile, one code at a time.

    Parameters
    ----------
    buffer : ndarray of uint8
        Holds at least ``start + length + WINDOW_BYTES`` bytes.
    start, length : int
        Position and length of the tile's stream in the buffer.
    out : ndarray of shape (n,), int32
        Receives the pixels.
    byte_pix, block_size : int
        BYTEPIX (1, 2 or 4) and BLOCKSIZE of the compression.

    Returns
    -------
    status : int
        `OK` or `BAD_STREAM`.
    """
    fs_bits, fs_max, bits_per_pixel = _rice_parameters(byte_pix)
    if length < byte_pix:
        return BAD_STREAM
    end = (start + length) * 8
    # The first pixel is not coded.
    previous_pixel = np.uint32(load_window(buffer, start) >> np.uint64(64 - bits_per_pixel))
    position = start * 8 + bits_per_pixel
    n = out.shape[0]
    index = 0
    while index < n:
        stop = min(index + block_size, n)
        if position + fs_bits > end:
            return BAD_STREAM
        window = load_window(buffer, position >> 3) << np.uint64(position & 7)
        fs: Any = np.int64(window >> np.uint64(64 - fs_bits)) - 1
        position, previous_pixel = _decode_block(
            buffer, position + fs_bits, end, previous_pixel, fs, fs_max, bits_per_pixel, out, index, stop
        )
        if position < 0:
            return BAD_STREAM
        index = stop
    return OK


class Workspace(NamedTuple):
    """The scratch arrays of `decode_tiles`; see `payloads.raw.rice_lanes.decode_lanes`."""

    bounds: NDArray[np.uint32]
    columns: NDArray[np.int32]


def make_workspace(block_size: int) -> Workspace:
    """Return the scratch arrays for tiles with a given BLOCKSIZE."""
    return Workspace(empty_aligned_array((2, N_LANES), np.uint32), empty_aligned_array((block_size, N_LANES), np.int32))


@kernel(allocates=False)
def locate_tile(
    buffer: NDArray[np.uint8], descriptors: NDArray[np.int64], tile: int, heap_start: int, heap_end: int
) -> Any:
    """Return position and length of a tile's stream in the buffer; the position is -1 if the stream is not in the heap.

    Parameters
    ----------
    buffer : ndarray of shape (n,), uint8
        The file, and `WINDOW_BYTES` beyond it.
    descriptors : ndarray of shape (n_tiles, 2), int64
        Length and offset in the heap of each tile's stream [byte].
    tile
        Row of ``descriptors``.
    heap_start, heap_end
        Start and end of the heap in the buffer [byte].
    """
    length, offset = descriptors[tile, 0], descriptors[tile, 1]
    # Compare differences, because sums of values from a hostile table may overflow.
    heap_size = min(heap_end, buffer.shape[0] - WINDOW_BYTES) - heap_start
    if length < 0 or offset < 0 or length > heap_size or offset > heap_size - length:
        return -1, 0
    return heap_start + offset, length


@kernel(allocates=False)
def _sign_extend(row: NDArray[np.int32], byte_pix: int) -> None:
    if byte_pix == 2:
        for column in range(row.shape[0]):
            row[column] = np.int16(row[column])
    elif byte_pix == 1:
        for column in range(row.shape[0]):
            row[column] = np.uint8(row[column])


@kernel(allocates=False)
def _decode_together(
    buffer: NDArray[np.uint8],
    descriptors: NDArray[np.int64],
    heap_start: int,
    heap_end: int,
    out: NDArray[np.int32],
    byte_pix: int,
    workspace: Workspace,
) -> bool:
    """Decode the first tiles with vector instructions; return False if they are too few, too far apart or damaged."""
    if out.shape[0] < MIN_TILES_TOGETHER:
        return False
    first, last = buffer.shape[0], 0
    for tile in range(out.shape[0]):
        start, length = locate_tile(buffer, descriptors, tile, heap_start, heap_end)
        first, last = min(first, start), max(last, start + length)
    if first < 0 or last - first > MAX_SPAN_BYTES:
        return False
    for lane in range(N_LANES):
        start, length = locate_tile(buffer, descriptors, min(lane, out.shape[0] - 1), heap_start, heap_end)
        workspace.bounds[0, lane], workspace.bounds[1, lane] = start - first, start + length - first
    return decode_lanes(buffer[first:], workspace.bounds, _rice_parameters(byte_pix), out, workspace.columns)


@kernel(allocates=False)
def decode_tiles(
    buffer: NDArray[np.uint8],
    descriptors: NDArray[np.int64],
    tile: int,
    heap_start: int,
    heap_end: int,
    out: NDArray[np.int32],
    byte_pix: int,
    block_size: int,
    workspace: Workspace,
) -> Any:
    """Decode tiles from ``tile`` on, as many as ``out`` has rows; see `decode_rows`.

    Parameters
    ----------
    buffer, descriptors, tile, heap_start, heap_end
        See `locate_tile`.
    out : ndarray of shape (n_tiles, n), int32
        Output: a row for each of at most `N_LANES` tiles.
    byte_pix, block_size
        See `decode_tile`.
    workspace
        Scratch arrays from `make_workspace` for this ``block_size``.

    Returns
    -------
    status, tile : int, int
        `OK`, `BAD_TABLE` or `BAD_STREAM`, and the tile where it stopped.
    """
    if not _decode_together(buffer, descriptors[tile:], heap_start, heap_end, out, byte_pix, workspace):
        # The plain decoder finds out which tile is damaged.
        for stream in range(out.shape[0]):
            start, length = locate_tile(buffer, descriptors, tile + stream, heap_start, heap_end)
            status = decode_tile(buffer, start, length, out[stream], byte_pix, block_size) if start >= 0 else BAD_TABLE
            if status != OK:
                return status, tile + stream
    for stream in range(out.shape[0]):
        _sign_extend(out[stream], byte_pix)
    return OK, tile + out.shape[0] - 1


def decode_rows(
    buffer: NDArray[np.uint8],
    descriptors: NDArray[np.int64],
    heap_start: int,
    heap_end: int,
    out: NDArray[np.int32],
    byte_pix: int,
    block_size: int,
) -> tuple[int, int]:
    """Decode an image whose tiles are its rows.

    Parameters
    ----------
    buffer : ndarray of uint8
    descriptors : ndarray of shape (n_rows, 2), int64
        Length and offset in the heap of each tile's stream [bytes].
    heap_start, heap_end : int
        Where the heap starts in the buffer, and the first byte after it.
    out : ndarray of shape (n_rows, n_columns), int32
        Receives the pixels; values of 1- and 2-byte images are sign-extended as the standard says.
    byte_pix, block_size : int

    Returns
    -------
    status, row : int, int
        `OK`, `BAD_TABLE` or `BAD_STREAM`, and the row where it stopped.
    """
    workspace = make_workspace(block_size)
    for row in range(0, len(out), N_LANES):
        status, failed_row = decode_tiles(
            buffer, descriptors, row, heap_start, heap_end, out[row : row + N_LANES], byte_pix, block_size, workspace
        )
        if status != OK:
            return status, failed_row
    return OK, len(out)


def padded(data: bytes) -> NDArray[np.uint8]:
    """Return data as a read-only array, followed by the zeros that `decode_rows` may read."""
    return np.frombuffer(data + bytes(WINDOW_BYTES), dtype=np.uint8)


def warm_up() -> None:
    """Load or compile the kernel of `decode_rows`, with one row of zeros."""
    stream = bytes(5)  # The first pixel, and a block without differences.
    decode_rows(padded(stream), np.array([[len(stream), 0]]), 0, len(stream), np.empty((1, 8), np.int32), 4, 32)
