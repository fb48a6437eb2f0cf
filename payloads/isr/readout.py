"""Decode a raw into the arrays that signature removal uses.

Each decoded row is copied while it is in the first-level cache. Imaging pixels go directly to their position in the
image plane, which holds counts until `payloads.isr.fused` converts them to electrons, so no second plane is needed.
Overscans go to separate buffers, from which all levels are measured first.
"""

from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.array_pool import ArrayPool
from payloads.isr.inputs import AmpLayout
from payloads.isr.streaming import stream_row
from payloads.kernel import kernel
from payloads.raw import rice
from payloads.raw.pixels import StoredCounts
from payloads.raw.segments import UndecodedSegments
from payloads.vectors import N_LANES, convert, load, prefetch, store, swap_bytes, transpose

ROWS_PER_SORT = 64
"""Number of overscan rows sorted together: they fill half of the first-level cache."""


@dataclass
class ReadoutPixels:
    """The decoded pixel values of one raw, split into imaging pixels and overscans.

    Attributes
    ----------
    counts : ndarray of shape (height, width), int32, ADU
        Imaging pixels of every amp at their rows and columns in the trimmed image; within a row, in the order of the
        read-out. A view of the image plane.
    serial : ndarray of shape (n_amps, n_blocks, n_columns, ROWS_PER_SORT), int32, ADU
        Serial overscan columns used. Readout row y is at index ``y % ROWS_PER_SORT`` of the last axis (its *lane*), in
        block ``y // ROWS_PER_SORT``.
    parallel : ndarray of shape (n_amps, n_rows, data_width), int32, ADU
        Parallel overscan rows used.
    row : ndarray of shape (`payloads.vectors.N_LANES`, raw_width), int32
        Buffer for rows that are decoded together.
    raw_height
        Rows of a segment.
    is_float
        Whether ``counts`` has the bits of float32 values.
    """

    counts: NDArray[np.int32]
    serial: NDArray[np.int32]
    parallel: NDArray[np.int32]
    row: NDArray[np.int32]
    raw_height: int
    is_float: bool = False

    @property
    def values(self) -> NDArray[Any]:
        """The counts with their true type."""
        return self.counts.view(np.float32) if self.is_float else self.counts


def serial_shape(layout: AmpLayout, raw_height: int) -> tuple[int, int, int, int]:
    """Return the shape of `ReadoutPixels.serial`."""
    n_columns = layout.serial_columns[1] - layout.serial_columns[0] if layout.serial_columns else 0
    return len(layout.names), -(-raw_height // ROWS_PER_SORT), n_columns, ROWS_PER_SORT


def parallel_shape(layout: AmpLayout) -> tuple[int, int, int]:
    """Return the shape of `ReadoutPixels.parallel`."""
    n_rows = layout.parallel_rows[1] - layout.parallel_rows[0] if layout.parallel_rows else 0
    return len(layout.names), n_rows, layout.data.width


def _geometry(layout: AmpLayout, amp: int) -> NDArray[np.int64]:
    """Return an amp's geometry as one array, for `_store_rows`.

    The elements are: 0-3 x0, y0, width and height of the imaging pixels in the segment; 4-5 x0 and y0 in the image; 6
    flip_y; 7 the first serial overscan column; 8-9 the range of parallel overscan rows.
    """
    imaging_box = layout.data
    image_x0, image_y0, _, flip_y = layout.placements[amp]
    serial = layout.serial_columns or (0, 0)
    parallel = layout.parallel_rows or (0, 0)
    return np.array(
        [
            imaging_box.x0,
            imaging_box.y0,
            imaging_box.width,
            imaging_box.height,
            image_x0,
            image_y0,
            flip_y,
            serial[0],
            parallel[0],
            parallel[1],
        ],
        dtype=np.int64,
    )


@kernel(allocates=False)
def _store_rows(
    rows: NDArray[np.int32],
    first_row: int,
    geometry: NDArray[np.int64],
    bzero: np.int32,
    counts: NDArray[np.int32],
    serial: NDArray[np.int32],
    parallel: NDArray[np.int32],
) -> None:
    """Copy rows of a segment into the image and overscan buffers, adding the FITS offset ``bzero``.

    The rows must be in one block of `ReadoutPixels.serial`.
    """
    x0, width = geometry[0], geometry[2]
    next_rows = (-1 if geometry[6] != 0 else 1) * rows.shape[0] * counts.shape[1]
    for y in range(first_row, first_row + rows.shape[0]):
        data = rows[y - first_row, x0 : x0 + width]
        imaging_row = y - geometry[1]
        if 0 <= imaging_row < geometry[3]:
            image_row = geometry[5] + (geometry[3] - 1 - imaging_row if geometry[6] != 0 else imaging_row)
            image_pixels = counts[image_row, geometry[4] : geometry[4] + width]
            stream_row(data, bzero, image_pixels)
            if (
                width % N_LANES != 0
            ):  # The ends of a row share their cache lines with other amplifiers, and are not streamed.
                prefetch(image_pixels, next_rows)
                prefetch(image_pixels, next_rows + width - 1)
        if geometry[8] <= y < geometry[9]:
            target = parallel[y - geometry[8]]
            for x in range(width):
                target[x] = data[x] + bzero
    block, lane = serial[first_row // ROWS_PER_SORT], first_row % ROWS_PER_SORT
    transpose(rows[:, geometry[7] :], block[:, lane : lane + rows.shape[0]])
    for column in range(block.shape[0] if bzero != 0 else 0):
        lanes = block[column, lane : lane + rows.shape[0]]
        for index in range(lanes.shape[0]):
            lanes[index] += bzero


@kernel(allocates=False)
def _store_segment(
    pixels: NDArray[np.int32],
    geometry: NDArray[np.int64],
    counts: NDArray[np.int32],
    serial: NDArray[np.int32],
    parallel: NDArray[np.int32],
) -> None:
    for y in range(0, pixels.shape[0], ROWS_PER_SORT):
        _store_rows(pixels[y : y + ROWS_PER_SORT], y, geometry, np.int32(0), counts, serial, parallel)


@kernel(allocates=False)
def _decode_rows(
    buffer: NDArray[np.uint8],
    descriptors: NDArray[np.int64],
    heap: int,
    limit: int,
    byte_pix: int,
    block_size: int,
    geometry: NDArray[np.int64],
    bzero: np.int32,
    rows: NDArray[np.int32],
    workspace: rice.Workspace,
    counts: NDArray[np.int32],
    serial: NDArray[np.int32],
    parallel: NDArray[np.int32],
) -> Any:
    """Decode a segment with one tile per row; return status and row as `payloads.raw.rice.decode_rows` does."""
    n_rows = descriptors.shape[0]
    for first in range(0, n_rows, rows.shape[0]):
        chunk = rows[: min(rows.shape[0], n_rows - first)]
        status, failed_row = rice.decode_tiles(
            buffer, descriptors, first, heap, limit, chunk, byte_pix, block_size, workspace
        )
        if status != rice.OK:
            return status, failed_row
        _store_rows(chunk, first, geometry, bzero, counts, serial, parallel)
    return rice.OK, n_rows


@kernel(allocates=False)
def _decode_words(
    words: NDArray[Any],
    row_indices: NDArray[np.int64],
    geometry: NDArray[np.int64],
    bzero: np.int32,
    rows: NDArray[np.int32],
    counts: NDArray[np.int32],
    serial: NDArray[np.int32],
    parallel: NDArray[np.int32],
) -> None:
    """Decode some rows of an uncompressed segment. ``words`` are big-endian integers, at least `N_LANES` in a row."""
    n_rows, width = row_indices.shape[0], words.shape[1]
    for first in range(0, n_rows, rows.shape[0]):
        chunk = rows[: min(rows.shape[0], n_rows - first)]
        for index in range(chunk.shape[0]):
            source, target = words[row_indices[first + index]], chunk[index]
            for start in range(0, width, N_LANES):
                x = min(start, width - N_LANES)
                store(target, x, convert(swap_bytes(load(source, x)), np.int32))
        _store_rows(chunk, first, geometry, bzero, counts, serial, parallel)


def read_stored(
    stored: StoredCounts, layout: AmpLayout, amp: int, out: ReadoutPixels, rows: NDArray[np.intp] | None
) -> None:
    """Copy an uncompressed segment that is at least `N_LANES` wide, as `read_segments` does. Floats keep their bits."""
    words = stored.values.view(np.int32 if stored.is_float else stored.values.dtype.newbyteorder("="))
    row_indices = np.arange(len(words)) if rows is None else rows
    geometry, bzero = _geometry(layout, amp), np.int32(stored.offset)
    _decode_words(words, row_indices, geometry, bzero, out.row, out.counts, out.serial[amp], out.parallel[amp])


def read_float_segments(
    segments: UndecodedSegments, layout: AmpLayout, out: ReadoutPixels, *, rows: NDArray[np.intp] | None = None
) -> bool:
    """Do the same as `read_segments` for uncompressed float32 images without overscans; return False for any other."""
    if layout.serial_columns or layout.parallel_rows or segments.shape[1] < N_LANES:
        return False
    views = [stored for amp in range(len(segments)) if (stored := segments.view(amp)) and stored.is_float]
    out.is_float = len(views) == len(segments)
    for amp, stored in enumerate(views if out.is_float else ()):
        read_stored(stored, layout, amp, out, rows)
    return out.is_float


def read_stack(stack: NDArray[np.int32], layout: AmpLayout, out: ReadoutPixels) -> None:
    """Copy a decoded raw.

    Parameters
    ----------
    stack : ndarray of shape (n_amps, raw_height, raw_width), int32, ADU
    out
        Overwritten, except where there is no amp.
    """
    for amp, pixels in enumerate(stack):
        _store_segment(
            np.ascontiguousarray(pixels), _geometry(layout, amp), out.counts, out.serial[amp], out.parallel[amp]
        )


def read_segments(
    segments: UndecodedSegments,
    layout: AmpLayout,
    out: ReadoutPixels,
    scratch: ArrayPool,
    *,
    rows: NDArray[np.intp] | None = None,
) -> bool:
    """Decode a raw directly from its file.

    Parameters
    ----------
    segments
        The segments of the raw.
    out
        Overwritten, except where there is no amp.
    scratch
        Buffer for one segment, used if a segment is neither plain integers nor one Rice tile per row.
    rows
        Rows of each segment to read; None for all.

    Returns
    -------
    is_decoded
        False if a segment holds anything but 32-bit integers; ``out`` is then invalid.

    Raises
    ------
    CorruptRawError
        Raised, naming the segment, if one is damaged.
    """
    selection = slice(None) if rows is None else rows
    for amp in range(len(segments)):
        geometry = _geometry(layout, amp)
        tiles = segments.tiles(amp)
        if tiles is not None and tiles.rows_per_tile == 1:
            workspace = rice.make_workspace(tiles.block_size)
            status, row = _decode_rows(
                segments.buffer, tiles.descriptors[selection], tiles.heap, tiles.limit, tiles.byte_pix, tiles.block_size,
                geometry, np.int32(tiles.zero), out.row, workspace, out.counts, out.serial[amp], out.parallel[amp],
            )  # fmt: skip
            tiles.check(status, int(row if rows is None else rows.take(row, mode="clip")))
            continue
        if (stored := segments.view(amp)) and not stored.is_float and segments.shape[1] >= N_LANES:
            read_stored(stored, layout, amp, out, rows)
            continue
        pixels = scratch.array("segment", segments.shape, np.int32)
        if segments.decode(amp, pixels) is not None:
            return False
        _store_segment(pixels[selection], geometry, out.counts, out.serial[amp], out.parallel[amp])
        del pixels  # so that its memory is used again
    return True
