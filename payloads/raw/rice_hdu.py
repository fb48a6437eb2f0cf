"""RICE_1-compressed image HDUs: find their tiles, and check whether our decoder can read them."""

import re
from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np
from numpy.typing import NDArray

from rapid.base.runtime.lazy_modules import lazy_module
from rapid.errors import CorruptRawError
from rapid.image_files.fits_header import FitsStructure, Hdu

if TYPE_CHECKING:
    from payloads.raw import rice
else:
    rice = lazy_module("payloads.raw.rice")  # It loads numba, which a reader of headers does not need.
MAX_BLOCK_SIZE = 1 << 16


@dataclass(frozen=True)
class RiceTiles:
    """The Rice-compressed tiles of one HDU. Each tile consists of complete image rows.

    Attributes
    ----------
    hdu
        The HDU of the tiles.
    descriptors : ndarray of shape (n_tiles, 2), int64
        Length and offset in the heap of each tile's stream [bytes].
    heap, limit
        Offsets in the file of the binary table's heap, which holds the compressed data, and of the first byte after it.
    byte_pix, block_size
        BYTEPIX and BLOCKSIZE of the compression: bytes per pixel, and pixels per Rice block.
    rows_per_tile
        Rows per tile; the last tile may have fewer.
    zero
        BZERO, the offset to add to every pixel.
    """

    hdu: Hdu
    descriptors: NDArray[np.int64]
    heap: int
    limit: int
    byte_pix: int
    block_size: int
    rows_per_tile: int
    zero: int

    def decode(self, buffer: NDArray[np.uint8], out: NDArray[np.int32]) -> None:
        """Decode all tiles.

        Parameters
        ----------
        buffer : ndarray of uint8
            The file, readable for `rice.WINDOW_BYTES` beyond the heap.
        out : ndarray of shape (n_rows, n_columns), int32
            Output; must be C-contiguous.

        Raises
        ------
        CorruptRawError
            Raised for a damaged stream; the message names HDU and row.
        """
        n_rows, n_columns = out.shape
        n_full_tiles = n_rows // self.rows_per_tile
        full_tiles = out[: n_full_tiles * self.rows_per_tile].reshape(n_full_tiles, self.rows_per_tile * n_columns)
        partial_tile = out[n_full_tiles * self.rows_per_tile :].reshape(
            -1, max(1, (n_rows % self.rows_per_tile) * n_columns)
        )
        for first_tile, tile_pixels in ((0, full_tiles), (n_full_tiles, partial_tile)):
            status, tile = rice.decode_rows(
                buffer,
                self.descriptors[first_tile : first_tile + len(tile_pixels)],
                self.heap,
                self.limit,
                tile_pixels,
                self.byte_pix,
                self.block_size,
            )
            self.check(status, first_tile + int(tile))
        if self.zero:
            out += np.int32(self.zero)

    def check(self, status: int, tile: int) -> None:
        """Raise the error for a tile's status, unless it is `rice.OK`."""
        if status != rice.OK:
            row = tile * self.rows_per_tile
            problem = "compressed stream is damaged" if status == rice.BAD_STREAM else "points outside its heap"
            raise CorruptRawError(
                f"{self.hdu.name or self.hdu.index}: row {row} {problem}", hdu=self.hdu.index, row=row
            )


def find_rice_tiles(structure: FitsStructure, hdu: Hdu) -> RiceTiles | None:
    """Return the tiles of an HDU; None if astropy must decode it.

    Our decoder reads integer images of one plane with tiles of complete rows, without null values, and with an offset
    within 32 bits.

    Raises
    ------
    CorruptRawError
        Raised if the table's heap offset (THEAP) is impossible.
    """
    header = hdu.header
    nx, ny = header.get("ZNAXIS1"), header.get("ZNAXIS2")
    if not (isinstance(nx, int) and isinstance(ny, int) and nx > 0 and ny > 0):
        return None
    parameters = {
        str(header.get(f"ZNAME{i}")).strip(): header.get(f"ZVAL{i}") for i in range(1, 10) if f"ZNAME{i}" in header
    }
    byte_pix, block_size = parameters.get("BYTEPIX", 4), parameters.get("BLOCKSIZE", 32)
    rows_per_tile = header.get("ZTILE2", 1)
    bzero = header.get("BZERO", 0)
    column_format = re.match(r"^\s*1?([PQ])B", str(header.get("TFORM1", "")))
    if not (
        str(header.get("ZCMPTYPE")).strip() in {"RICE_1", "RICE_ONE"}
        and hdu.n_planes == 1
        and header.get("TFIELDS") == 1
        and str(header.get("TTYPE1")).strip() == "COMPRESSED_DATA"
        and header.get("ZTILE1", nx) == nx
        and isinstance(rows_per_tile, int)
        and 1 <= rows_per_tile <= ny
        and header.get("NAXIS2") == -(-ny // rows_per_tile)
        and header.get("ZBITPIX") in {8, 16, 32}
        and byte_pix in {1, 2, 4}
        and isinstance(block_size, int)
        and 0 < block_size <= MAX_BLOCK_SIZE
        and "ZBLANK" not in header
        and header.get("BSCALE", 1) == 1
        and isinstance(bzero, int | float)
        and bzero == int(bzero)
        # For 16-bit images with an offset, the sum stays within 32 bits.
        and (bzero == 0 or (header.get("ZBITPIX") in {8, 16} and abs(bzero) <= 1 << 16))
        and column_format is not None
    ):
        return None
    descriptor_bytes, dtype = (16, ">i8") if column_format.group(1) == "Q" else (8, ">i4")
    if header.get("NAXIS1") != descriptor_bytes:
        return None
    n_tiles = int(header["NAXIS2"])
    heap_offset = header.get("THEAP", descriptor_bytes * n_tiles)
    if not isinstance(heap_offset, int) or heap_offset < descriptor_bytes * n_tiles or heap_offset > hdu.data_length:
        raise CorruptRawError(f"{hdu.name}: THEAP is {heap_offset!r}", field="THEAP")
    descriptor_table = np.frombuffer(structure.data, dtype=dtype, count=2 * n_tiles, offset=hdu.data_offset)
    return RiceTiles(
        hdu=hdu,
        descriptors=descriptor_table.reshape(n_tiles, 2).astype(np.int64),
        heap=hdu.data_offset + heap_offset,
        limit=hdu.data_offset + hdu.data_length,
        byte_pix=byte_pix,
        block_size=block_size,
        rows_per_tile=rows_per_tile,
        zero=int(bzero),
    )


def padded_file_buffer(structure: FitsStructure, last_byte: int) -> NDArray[np.uint8]:
    """Return the file as an array that extends at least `rice.WINDOW_BYTES` beyond ``last_byte``.

    The file is copied and padded only if it is too short for that. The array is always read-only, because numba would
    compile the decoders a second time for a writable one.
    """
    if last_byte + rice.WINDOW_BYTES <= len(structure.data):
        return np.frombuffer(memoryview(structure.data).toreadonly(), dtype=np.uint8)
    return rice.padded(bytes(structure.data))
