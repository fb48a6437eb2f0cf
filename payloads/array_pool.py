"""Reuse the memory of large arrays from image to image, because allocating it costs as much as processing it."""

import weakref
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.aligned import empty_aligned_array, required_bytes

HEADROOM_DIVISOR = 64
"""A buffer has 1/64 of headroom, because LSSTCam's CCDs from the vendor e2v have 0.7 % more pixels than those from ITL."""


class ArrayPool:
    """A pool of named arrays. Each reuses the memory of the previous array of its name, once that is free."""

    def __init__(self) -> None:
        self._buffers: dict[str, tuple[memoryview, weakref.ref[NDArray[Any]]]] = {}

    def array(self, name: str, shape: tuple[int, ...], dtype: type) -> NDArray[Any]:
        """Return an uninitialized array.

        Every view of an array, direct or indirect, keeps the base array alive. Once the base array is gone, no frame
        uses the memory or any slice of it.
        """
        memory, base_ref = self._buffers.get(name, (None, None))
        size = required_bytes(shape, dtype)
        # A slightly larger buffer is reused too, because a worker alternates between CCDs of slightly different sizes.
        if memory is None or not size <= len(memory) <= 2 * size or (base_ref is not None and base_ref() is not None):
            memory = np.empty(size + size // HEADROOM_DIVISOR, dtype=np.uint8).data
        base = np.frombuffer(memory, dtype=np.uint8, count=size)
        self._buffers[name] = memory, weakref.ref(base)
        return empty_aligned_array(shape, dtype, base)
