"""Multiply a small matrix with rows of pixels in compiled kernels, for the crosstalk correction.

BLAS is designed for large matrices and takes three times as long for one of 16 by 16. Here, a tile of the result stays
in the processor's registers until the contributions of all source amplifiers are added.
"""

import numpy as np
from numpy.typing import NDArray

from payloads.kernel import kernel
from payloads.vectors import N_LANES, broadcast, load, store

TILE_ROWS = 4
"""Number of rows of a tile, each with one vector. With AVX2, their sums use eight of the sixteen registers."""


@kernel(allocates=False, forceinline=True, fastmath={"contract"})
def _multiply_tile(
    matrix: NDArray[np.float32], values: NDArray[np.float32], out: NDArray[np.float32], row: int, column: int
) -> None:
    """Fill ``out[row : row + TILE_ROWS, column : column + N_LANES]`` with the same part of ``matrix @ values``."""
    factors = matrix[row], matrix[row + 1], matrix[row + 2], matrix[row + 3]
    first = second = third = fourth = broadcast(np.float32(0))
    for source in range(values.shape[0]):
        pixels = load(values[source], column)
        first += factors[0][source] * pixels
        second += factors[1][source] * pixels
        third += factors[2][source] * pixels
        fourth += factors[3][source] * pixels
    store(out[row], column, first)
    store(out[row + 1], column, second)
    store(out[row + 2], column, third)
    store(out[row + 3], column, fourth)


@kernel(allocates=False)
def multiply(matrix: NDArray[np.float32], values: NDArray[np.float32], out: NDArray[np.float32]) -> None:
    """Fill ``out`` with ``matrix @ values``; all C-contiguous, float32.

    Parameters
    ----------
    matrix : ndarray of shape (n_rows, n_sources)
    values : ndarray of shape (n_sources, width)
    out : ndarray of shape (n_rows, width)
        Must not be one of the other arrays.
    """
    n_rows, width = out.shape
    if n_rows < TILE_ROWS or width < N_LANES:
        for row in range(n_rows):
            for x in range(width):
                total = values[0, x] * matrix[row, 0]
                for source in range(1, values.shape[0]):
                    total += values[source, x] * matrix[row, source]
                out[row, x] = total
        return
    # The last tiles overlap the previous ones.
    for column in range(0, width, N_LANES):
        for row in range(0, n_rows, TILE_ROWS):
            _multiply_tile(matrix, values, out, min(row, n_rows - TILE_ROWS), min(column, width - N_LANES))
