"""Pack arrays as bytes: little-endian float32, one value per channel, and NaN for a missing value.

The format is the same in SQLite and PostgreSQL, and ``numpy.frombuffer(packed, "<f4")`` reads it. An array may be shorter
than the number of channels; the remaining channels were not measured.
"""

from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

ITEM_BYTES = 4
"""Number of bytes per value."""


def pack(values: NDArray[np.floating]) -> bytes:
    """Return an array as bytes; infinities become NaN."""
    numbers = np.asarray(values, "<f4")
    return np.where(np.isfinite(numbers), numbers, np.float32(np.nan)).astype("<f4").tobytes()


def unpack(packed: Sequence[bytes | memoryview], n_channels: int) -> NDArray[np.float32]:
    """Return arrays as rows of a matrix.

    Returns
    -------
    values : ndarray of shape (len(packed), n_channels), float32
        NaN where an array is too short.
    """
    full_length = n_channels * ITEM_BYTES
    if all(len(array) == full_length for array in packed):
        flat = np.frombuffer(b"".join(packed), "<f4")
        return flat.reshape(len(packed), n_channels).astype(np.float32)
    matrix = np.full((len(packed), n_channels), np.nan, np.float32)
    for row, array in enumerate(packed):
        row_values = np.frombuffer(array, "<f4")[:n_channels]
        matrix[row, : len(row_values)] = row_values
    return matrix


def patch_array(packed: bytes | memoryview | None, positions: NDArray[np.int64], values: NDArray[np.floating]) -> bytes:
    """Return an array with the numbers at some positions replaced, extended if necessary."""
    old = np.frombuffer(packed or b"", "<f4")
    size = max(len(old), int(positions.max(initial=-1)) + 1)
    new = np.full(size, np.nan, "<f4")
    new[: len(old)] = old
    new[positions] = values
    return pack(new)
