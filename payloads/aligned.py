"""Allocate arrays that are aligned to a cache line of the processor.

Numpy only aligns to 16 bytes. Then half of the vector loads and stores of a kernel span two cache lines and
take twice as long.
"""

import math
from typing import Any

import numpy as np
from numpy.typing import NDArray

CACHE_LINE = 64
"""Bytes that the processor reads from memory at once."""


def required_bytes(shape: tuple[int, ...], dtype: type) -> int:
    """Return the memory that `empty_aligned_array` needs for an array [byte]."""
    return math.prod(shape) * np.dtype(dtype).itemsize + CACHE_LINE


def empty_aligned_array(shape: tuple[int, ...], dtype: type, memory: NDArray[np.uint8] | None = None) -> NDArray[Any]:
    """Return an uninitialized, aligned array, in new memory if none is given.

    Examples
    --------
    >>> empty_aligned_array((2, 3), np.float32).ctypes.data % CACHE_LINE
    0
    """
    if memory is None:
        memory = np.empty(required_bytes(shape, dtype), dtype=np.uint8)
    aligned_start = -memory.ctypes.data % CACHE_LINE
    return memory[aligned_start : aligned_start + len(memory) - CACHE_LINE].view(dtype).reshape(shape)
