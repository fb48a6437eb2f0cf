"""Decode RICE_1 tiles straight from the bytes of a file.

A Rice *code* is the difference between two neighbouring pixels: a run of zeros for its high bits, a one, and ``fs`` low
bits (``fs`` is cfitsio's name for the Rice parameter). A *block* is a series of codes with the same ``fs``. A *stream*
is the compressed data of one tile; the streams are stored in the *heap* of a FITS binary table.

`decode_tile` is the plain decoder, which reads one code at a time; read it first. It reads each code from a *window*:
64 big-endian bits loaded at the current position, so no bit buffer must be refilled. `decode_tiles` is the fast decoder.
Four codes nearly always fit in one window. The length of each code must be known before the next one can be read, so
four tiles are interleaved to hide that latency. The codes of a block are then converted and summed, eight at a time.
Tests compare the two decoders.

Files may be damaged or hostile. Every step is checked against the end of its tile, so that a bad stream gives an error,
never a read out of bounds or a hang.

Algorithm: R. White, "High performance compression of astronomical images" (1992), with the parameters and
byte order of the FITS standard 4.0, section 10.4.1; bit-exact with cfitsio.
"""

from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from payloads.kernel import kernel
from payloads.raw.bit_intrinsics import (
    BLOCK_CODES,
    N_STREAMS,
    WINDOW_BITS,
    accumulate_codes,
    find_codes,
    leading_zeros,
    load_window,
    prefetch,
    rotate,
)

WINDOW_BYTES = 8
"""Bytes that may be read past the end of a tile; callers make sure they exist."""

MAX_GROUP_FS = 9
"""Maximum ``fs`` for which four codes are read from one window. With a larger one, they seldom fit."""

MAX_CODE_BITS = 96
"""Maximum number of bits of one code, even in a stream of zeros."""

CACHE_LINE_BYTES = 64
MAX_PREFETCHED_BYTES = 1024
"""Maximum number of bytes of a tile that are prefetched; the hardware prefetcher handles the rest."""

OK = 0
BAD_STREAM = 1
"""Status of a tile whose compressed data are damaged."""
BAD_TABLE = 2
"""Status of a tile whose descriptor in the binary table points outside the heap."""


@kernel(allocates=False)
def _decode_codes(buffer, position, end, previous_pixel, fs, out, index, stop):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202
    """Decode codes one by one into ``out[index:stop]``; return the next position (-1 if damaged) and the last value."""
    while index < stop:
        if position >= end:
            return -1, previous_pixel
        window = load_window(buffer, position >> 3) << np.uint64(position & 7)  # type: ignore[call-arg] # numba supplies the typing context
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
def _decode_block(buffer, position, end, previous_pixel, fs, fs_max, bits_per_pixel, out, index, stop):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202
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
        window = load_window(buffer, position >> 3) << np.uint64(position & 7)  # type: ignore[call-arg] # numba supplies the typing context
        code = np.uint32(window >> np.uint64(64 - bits_per_pixel))
        position += bits_per_pixel
        previous_pixel = np.uint32(previous_pixel + ((code >> np.uint32(1)) ^ (np.uint32(0) - (code & np.uint32(1)))))
        out[index] = np.int32(previous_pixel)
        index += 1
    return position, previous_pixel


@kernel(allocates=False)
def _rice_parameters(byte_pix):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202
    """Return the bits of a block's header, the value of ``fs`` that marks an uncoded block, and the bits of a pixel."""
    if byte_pix == 4:
        return 5, 25, 32
    if byte_pix == 2:
        return 4, 14, 16
    return 3, 6, 8


@kernel(allocates=False)
def decode_tile(buffer, start, length, out, byte_pix, block_size):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN201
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
    previous_pixel = np.uint32(load_window(buffer, start) >> np.uint64(64 - bits_per_pixel))  # type: ignore[call-arg] # numba supplies the typing context
    position = start * 8 + bits_per_pixel
    n = out.shape[0]
    index = 0
    while index < n:
        stop = min(index + block_size, n)
        if position + fs_bits > end:
            return BAD_STREAM
        window = load_window(buffer, position >> 3) << np.uint64(position & 7)
        fs = np.int64(window >> np.uint64(64 - fs_bits)) - 1
        position, previous_pixel = _decode_block(
            buffer, position + fs_bits, end, previous_pixel, fs, fs_max, bits_per_pixel, out, index, stop
        )
        if position < 0:
            return BAD_STREAM
        index = stop
    return OK


@kernel(allocates=False)
def _read_codes(buffer, position, fs, codes):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202
    """Find `BLOCK_CODES` codes, each in its own window; return the next position, or -1 if a code does not fit.

    Parameters
    ----------
    codes : ndarray, uint32
        Output: the codes in the layout that `payloads.raw.bit_intrinsics.accumulate_codes` expects.
    """
    min_length = np.uint64(fs + 1)
    max_length = np.uint64(0)
    for i in range(BLOCK_CODES):
        window = load_window(buffer, position >> 3) << np.uint64(position & 7)  # type: ignore[call-arg] # numba supplies the typing context
        length = np.uint64(leading_zeros(window)) + min_length
        codes[i] = np.uint32(rotate(window, length))
        codes[BLOCK_CODES + i] = np.uint32(length)
        position += np.int64(length)
        max_length = max(max_length, length)
    return position if max_length <= np.uint64(WINDOW_BITS) else -1


@kernel(allocates=False)
def _decode_single_block(buffer, position, end, previous_pixel, parameters, out, index, codes):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202
    """Decode one block without interleaving, as is needed for long codes; return the next position and last pixel."""
    fs_bits, fs_max, bits_per_pixel = parameters
    fs = np.int64((load_window(buffer, position >> 3) << np.uint64(position & 7)) >> np.uint64(64 - fs_bits)) - 1  # type: ignore[call-arg]
    position += fs_bits
    if 0 <= fs < fs_max and index + BLOCK_CODES <= out.shape[0]:
        next_position = _read_codes(buffer, position, fs, codes)
        if next_position >= 0:
            return next_position, accumulate_codes(codes, 0, np.uint32(fs), previous_pixel, out, index)
    return _decode_block(
        buffer,
        position,
        end,
        previous_pixel,
        fs,
        fs_max,
        bits_per_pixel,
        out,
        index,
        min(index + BLOCK_CODES, out.shape[0]),
    )


class Workspace(NamedTuple):
    """Scratch arrays for interleaved tiles. ``codes``, ``fs`` and ``ends`` have a first axis for two successive blocks.

    Attributes
    ----------
    codes, fs, ends
        The outputs of `payloads.raw.bit_intrinsics.find_codes`.
    positions, last
        For each tile: the position of the next bit, and the last decoded pixel.
    starts, limits
        For each tile: the offset of its first byte, and of the first byte after its end.
    """

    codes: NDArray[np.uint32]
    fs: NDArray[np.int64]
    ends: NDArray[np.int64]
    positions: NDArray[np.int64]
    last: NDArray[np.int64]
    starts: NDArray[np.int64]
    limits: NDArray[np.int64]


@kernel
def make_workspace():  # type: ignore[no-untyped-def] # noqa: ANN201
    """Return the work space of `decode_tiles`."""
    integer_rows = np.empty((8, N_STREAMS), dtype=np.int64)
    codes = np.empty((2, 2 * BLOCK_CODES * N_STREAMS), dtype=np.uint32)
    return Workspace(
        codes, integer_rows[:2], integer_rows[2:4], integer_rows[4], integer_rows[5], integer_rows[6], integer_rows[7]
    )


@kernel(allocates=False)
def _decode_interleaved(buffer, starts, limits, out, byte_pix, workspace):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202
    """Decode `N_STREAMS` interleaved tiles, and return whether all are intact. If not, at least one may be damaged."""
    parameters = _rice_parameters(byte_pix)
    fs_bits, fs_max, bits_per_pixel = parameters
    codes, positions, previous_pixel, fs, ends = (
        workspace.codes,
        workspace.positions,
        workspace.last,
        workspace.fs,
        workspace.ends,
    )
    # The codes of a damaged block may be read beyond their tile, but never beyond the file.
    max_end_offset = buffer.shape[0] - WINDOW_BYTES - BLOCK_CODES * MAX_CODE_BITS // 8
    for stream in range(N_STREAMS):
        if limits[stream] - starts[stream] < byte_pix or limits[stream] > max_end_offset:
            return False
        previous_pixel[stream] = load_window(buffer, starts[stream]) >> np.uint64(64 - bits_per_pixel)  # type: ignore[call-arg] # numba supplies the typing context
        positions[stream] = 8 * starts[stream] + bits_per_pixel
    n_pixels = out.shape[1]
    ends[:] = -1
    for index in range(0, n_pixels + BLOCK_CODES, BLOCK_CODES):
        current_slot = (index // BLOCK_CODES) & 1
        if index < n_pixels:
            find_codes(buffer, positions, fs_bits, fs[current_slot], ends[current_slot], codes[current_slot])  # type: ignore[call-arg]
        for stream in range(N_STREAMS):
            if ends[1 - current_slot, stream] >= 0:
                # Codes are summed one block later, because a vector load of values that were just stored would stall.
                previous_pixel[stream] = accumulate_codes(  # type: ignore[call-arg]
                    codes[1 - current_slot],
                    2 * BLOCK_CODES * stream,
                    np.uint32(fs[1 - current_slot, stream]),
                    np.uint32(previous_pixel[stream]),
                    out[stream],
                    index - BLOCK_CODES,
                )
            if index >= n_pixels:
                continue
            if (
                ends[current_slot, stream] >= 0
                and 0 <= fs[current_slot, stream] <= min(fs_max - 1, MAX_GROUP_FS)
                and index + BLOCK_CODES <= n_pixels
            ):
                positions[stream] = ends[current_slot, stream]
            else:
                ends[current_slot, stream] = -1
                positions[stream], previous_pixel[stream] = _decode_single_block(
                    buffer, positions[stream], 8 * limits[stream], np.uint32(previous_pixel[stream]), parameters, out[stream], index,
                    codes[current_slot, 2 * BLOCK_CODES * stream :],
                )  # fmt: skip
            if not 0 <= positions[stream] <= 8 * limits[stream]:
                return False
    return True


@kernel(allocates=False)
def locate_tile(buffer, descriptors, tile, heap_start, heap_end):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN201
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
def _sign_extend(row, byte_pix):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202
    if byte_pix == 2:
        for column in range(row.shape[0]):
            row[column] = np.int16(row[column])
    elif byte_pix == 1:
        for column in range(row.shape[0]):
            row[column] = np.uint8(row[column])


@kernel(allocates=False)
def decode_tiles(buffer, descriptors, tile, heap_start, heap_end, out, byte_pix, block_size, workspace):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN201
    """Decode tiles from ``tile`` on, as many as ``out`` has rows; see `decode_rows`.

    Parameters
    ----------
    buffer, descriptors, tile, heap_start, heap_end
        See `locate_tile`.
    out : ndarray of shape (n_tiles, n), int32
        Output: a row for each tile. Exactly `N_STREAMS` tiles are interleaved; other numbers are decoded one by one.
    byte_pix, block_size
        See `decode_tile`.
    workspace
        Scratch arrays from `make_workspace`.

    Returns
    -------
    status, tile : int, int
        `OK`, `BAD_TABLE` or `BAD_STREAM`, and the tile where it stopped.
    """
    # The hardware prefetcher does not predict the next tiles, because each is short and four are interleaved.
    for next_tile in range(tile + N_STREAMS, min(tile + 2 * N_STREAMS, descriptors.shape[0])):
        start, length = locate_tile(buffer, descriptors, next_tile, heap_start, heap_end)
        for byte in range(start, start + min(length, MAX_PREFETCHED_BYTES) + CACHE_LINE_BYTES, CACHE_LINE_BYTES):
            prefetch(buffer, byte)  # type: ignore[call-arg] # numba supplies the typing context
    are_intact = out.shape[0] == N_STREAMS and block_size == BLOCK_CODES
    if are_intact:
        for stream in range(N_STREAMS):
            start, length = locate_tile(buffer, descriptors, tile + stream, heap_start, heap_end)
            are_intact &= start >= 0
            workspace.starts[stream], workspace.limits[stream] = start, start + length
        are_intact = are_intact and _decode_interleaved(
            buffer, workspace.starts, workspace.limits, out, byte_pix, workspace
        )
    if not are_intact:
        # The slow decoder finds out which tile is damaged, and where. It also decodes blocks of unusual size.
        for stream in range(out.shape[0]):
            start, length = locate_tile(buffer, descriptors, tile + stream, heap_start, heap_end)
            status = decode_tile(buffer, start, length, out[stream], byte_pix, block_size) if start >= 0 else BAD_TABLE
            if status != OK:
                return status, tile + stream
    for stream in range(out.shape[0]):
        _sign_extend(out[stream], byte_pix)
    return OK, tile + out.shape[0] - 1


@kernel
def decode_rows(buffer, descriptors, heap_start, heap_end, out, byte_pix, block_size):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN201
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
    n_rows = out.shape[0]
    workspace = make_workspace()
    for row in range(0, n_rows, N_STREAMS):
        status, failed_row = decode_tiles(
            buffer, descriptors, row, heap_start, heap_end, out[row : row + N_STREAMS], byte_pix, block_size, workspace
        )
        if status != OK:
            return status, failed_row
    return OK, n_rows


def decode_pair(buffer, descriptors, tile, heap_start, heap_end, out, byte_pix, block_size):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN201
    """Decode tiles ``tile`` and ``tile + 1`` (if there is one) as `decode_tiles` does."""
    n = min(2, len(descriptors) - tile)
    return decode_tiles(
        buffer, descriptors, tile, heap_start, heap_end, out[:n], byte_pix, block_size, make_workspace()
    )


def decode_two_tiles(buffer, start_a, length_a, start_b, length_b, out_a, out_b, byte_pix, block_size):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN201
    """Decode two tiles as `decode_tile` does; return the status of each."""
    return (
        decode_tile(buffer, start_a, length_a, out_a, byte_pix, block_size),
        decode_tile(buffer, start_b, length_b, out_b, byte_pix, block_size),
    )


def padded(data: bytes) -> NDArray[np.uint8]:
    """Return data as an array, followed by the zeros that `decode_rows` may read."""
    buffer = np.zeros(len(data) + WINDOW_BYTES, dtype=np.uint8)
    buffer[: len(data)] = np.frombuffer(data, dtype=np.uint8)
    return buffer
