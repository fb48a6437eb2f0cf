"""Divide an image into blocks of rows that fit into the processor's cache.

Several NumPy operations on one block after the other read a large image only once, and need no large temporary arrays.
"""

from collections.abc import Iterator

BLOCK_PIXELS = 1 << 16
MIN_BLOCK_ROWS = 16


def iter_row_blocks(shape: tuple[int, ...]) -> Iterator[slice]:
    """Yield the rows of each block of an image with this shape.

    Examples
    --------
    >>> [(rows.start, rows.stop) for rows in iter_row_blocks((40, 4096))]
    [(0, 16), (16, 32), (32, 40)]
    """
    height, width = shape
    n_rows = max(BLOCK_PIXELS // max(width, 1), MIN_BLOCK_ROWS)
    for y in range(0, height, n_rows):
        yield slice(y, min(y + n_rows, height))
