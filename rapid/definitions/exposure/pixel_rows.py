"""Read a few rows of a raw, to check the type that its header gives it."""

import io
import warnings
from typing import TYPE_CHECKING, Any

from rapid.definitions.exposure.header_values import HeaderValues
from rapid.image_files.fits_header import FitsStructure

if TYPE_CHECKING:
    from numpy.typing import NDArray

SOURCE_RADIUS_PX = 16
"""Distance along a row at which the level beside a source is taken."""

_DTYPES = {8: "u1", 16: ">i2", 32: ">i4", 64: ">i8", -32: ">f4", -64: ">f8"}


def read_rows(structure: FitsStructure, indices: range) -> "NDArray[Any] | None":
    """Return some rows of the first image [ADU]; None if they cannot be read, which its job then reports."""
    import numpy as np  # The head needs it for no other raw.

    hdu = structure.images[0]
    width = hdu.axis_lengths[0]
    if hdu.n_planes > 1 or width < 4 * SOURCE_RADIUS_PX:
        return None
    if hdu.is_compressed_image:
        from astropy.io import fits

        try:
            with warnings.catch_warnings(action="ignore"), fits.open(io.BytesIO(structure.data[:])) as hdus:
                return np.array([hdus[hdu.index].section[row] for row in indices], dtype=np.float32)
        except Exception:  # noqa: BLE001 - the errors of astropy's decoders have no common class
            return None

    dtype, values = np.dtype(_DTYPES[hdu.header["BITPIX"]]), HeaderValues(hdu.header)
    row_bytes = width * dtype.itemsize
    starts = (hdu.data_offset + row * row_bytes for row in indices)
    stored = np.array([np.frombuffer(structure.data[start : start + row_bytes], dtype) for start in starts], np.float32)
    stored[~np.isfinite(stored)] = 0.0
    return stored * (values.number("BSCALE") or 1.0) + (values.number("BZERO") or 0.0)
