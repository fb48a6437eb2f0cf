"""Reuse the memory of large arrays from image to image: new memory costs as much as the work on it."""

import weakref
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.aligned import aligned, memory_of

SPARE_PART = 64
"""A buffer is larger than needed by one part in so many: an e2v CCD has 0.7 % more pixels than an ITL one."""


class ArrayPool:
    """Arrays by name. Each uses the memory of the last one of its name, once that is free."""

    def __init__(self) -> None:
        self._kept: dict[str, tuple[memoryview, weakref.ref[NDArray[Any]]]] = {}

    def array(self, name: str, shape: tuple[int, ...], dtype: type) -> NDArray[Any]:
        """Return an array with arbitrary content.

        All views of an array, and views of these, keep the first array over its memory alive. So once that is gone, no
        frame uses the memory, or a slice of one of its planes.
        """
        memory, lent = self._kept.get(name, (None, None))
        size = memory_of(shape, dtype)
        # The vendors' CCDs differ a little in size and come in turns.
        if memory is None or not size <= len(memory) <= 2 * size or (lent is not None and lent() is not None):
            memory = np.empty(size + size // SPARE_PART, dtype=np.uint8).data
        first = np.frombuffer(memory, dtype=np.uint8, count=size)
        self._kept[name] = memory, weakref.ref(first)
        return aligned(shape, dtype, first)
