"""The planes of a calib in their stored form, which are converted to float32 only where they are used.

A focal plane's calibs are too large to keep as converted copies, so workers memory-map the FITS files and read rows from
them. `payloads.calib_packing` chooses the stored form of a new calib.
"""

import contextlib
import mmap
from dataclasses import dataclass, field, replace
from functools import lru_cache
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads import quantiles

VARIANCE_BLOCK_PX = 16
"""Side of the blocks for which a variance is stored [px]."""

MEDIAN_ROW_STEP = 16
"""Step between the rows that are sampled for the median of a region."""

MAX_DECODED_PLANES = 4
"""Number of whole planes that are cached after their conversion to float32, 65 MB each for an LSSTCam CCD."""


@dataclass(frozen=True, eq=False)
class CalibPixels:
    """A plane whose pixel values are ``stored * step + offset``.

    Indexing returns float32 values in native byte order, and so does `numpy.asarray`.

    Attributes
    ----------
    stored : ndarray of shape (height, width)
        Numbers of any type and byte order, possibly memory-mapped.
    step, offset
        BSCALE and BZERO of the FITS standard.
    mapping
        The mapped file that contains the stored numbers, if there is one.

    Examples
    --------
    >>> CalibPixels(np.array([[-2, 0, 6]], dtype=">i2"), step=0.25, offset=1.0)[0].tolist()
    [0.5, 1.0, 2.5]
    """

    stored: NDArray[Any]
    step: float = 1.0
    offset: float = 0.0
    mapping: mmap.mmap | None = field(default=None, kw_only=True, repr=False)

    @property
    def shape(self) -> tuple[int, ...]:
        """Height and width of the plane."""
        return self.stored.shape

    @property
    def is_scaled(self) -> bool:
        """Whether the values differ from the stored numbers."""
        return (self.step, self.offset) != (1.0, 0.0)

    def __getitem__(self, index: Any) -> NDArray[np.float32]:
        """Return a region. It may share memory with the stored numbers."""
        if not self.is_scaled:
            return np.asarray(self.stored[index], dtype=np.float32)
        values = np.array(self.stored[index], dtype=np.float32)
        values *= np.float32(self.step)
        values += np.float32(self.offset)
        return values

    def __array__(self, dtype: Any = None, copy: bool | None = None) -> NDArray[Any]:
        """Return the whole plane."""
        values = np.asarray(self[:, :], dtype=dtype)
        return values.copy() if copy else values

    def expect_all_rows(self) -> None:
        """Advise Linux to read the file in huge pages, which are much cheaper to read and to map.

        For a fraction of the rows, this would read several times more from the disk than is needed.
        """
        if self.mapping is not None and hasattr(mmap, "MADV_HUGEPAGE"):
            with contextlib.suppress(OSError):  # the kernel has no huge pages
                self.mapping.madvise(mmap.MADV_HUGEPAGE)

    def multiply(self, factor: float) -> "CalibPixels":
        """Return the plane multiplied by a factor, without copying it."""
        return replace(self, step=self.step * factor, offset=self.offset * factor)

    def measure_median(self, rows: slice, columns: slice) -> float:
        """Return the median of a sample of a region's finite values; NaN if there are none."""
        values = self[rows.start : rows.stop : MEDIAN_ROW_STEP, columns]
        return quantiles.median(values[np.isfinite(values)])


@dataclass(frozen=True, eq=False, kw_only=True)
class BlockPixels(CalibPixels):
    """A plane that has one stored value for each block of `VARIANCE_BLOCK_PX` by `VARIANCE_BLOCK_PX` pixels.

    Attributes
    ----------
    plane_shape
        Height and width of the plane. The blocks at its upper ends may be incomplete.
    """

    plane_shape: tuple[int, ...]

    @property
    def shape(self) -> tuple[int, ...]:
        """Height and width of the plane."""
        return self.plane_shape

    def __getitem__(self, index: Any) -> NDArray[np.float32]:
        """Return the values of some rows, or of a region given as rows and columns."""
        rows, columns = index if isinstance(index, tuple) else (index, slice(None))
        y, x = (
            np.arange(size)[axis] // VARIANCE_BLOCK_PX for size, axis in zip(self.shape, (rows, columns), strict=True)
        )
        return np.asarray(super().__getitem__(y).take(x, axis=-1), dtype=np.float32)

    def measure_median(self, rows: slice, columns: slice) -> float:
        """Return the median of the blocks that cover a region."""
        # Starting in the middle of a block leaves out the blocks that mostly belong to a neighbouring region.
        y, x = (
            range(axis.start + min(VARIANCE_BLOCK_PX, axis.stop - axis.start) // 2, axis.stop, VARIANCE_BLOCK_PX)
            for axis in (rows, columns)
        )
        first_row, first_column = y.start // VARIANCE_BLOCK_PX, x.start // VARIANCE_BLOCK_PX
        blocks = slice(first_row, first_row + len(y)), slice(first_column, first_column + len(x))
        return quantiles.median(super().__getitem__(blocks))


def as_pixels(plane: "NDArray[Any] | CalibPixels") -> CalibPixels:
    """Return a plane as `CalibPixels`, without copying it."""
    return plane if isinstance(plane, CalibPixels) else CalibPixels(plane)


@lru_cache(maxsize=MAX_DECODED_PLANES)
def decode_plane(pixels: CalibPixels) -> NDArray[np.float32]:
    """Return a whole plane as a read-only float32 array. Recent results are cached."""
    values = pixels[:, :]
    values.flags.writeable = False
    return values
