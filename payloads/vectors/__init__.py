"""Vectors of `N_LANES` numbers, for kernels whose loops the compiler cannot vectorise by itself.

A vector supports Python's arithmetic, bitwise and comparison operators, lane by lane. The other operand may be a number,
which is converted to the vector's type. LLVM splits a vector into as many registers as the processor needs, so the same
source serves every processor.

Vectors exist only inside kernels. `payloads.vectors.memory` explains how they are loaded and stored, and what is checked.

Examples
--------
>>> import numpy as np
>>> from payloads.kernel import kernel
>>> @kernel
... def clip_negative(values):
...     group = load(values, 0)
...     store(values, 0, where(group < 0, broadcast(np.float32(0)), group))
"""

from payloads.vectors.lanes import (
    add_lanes,
    broadcast,
    convert,
    is_any,
    maximum,
    maximum_lane,
    minimum,
    pack_bits,
    reinterpret,
    reverse,
    swap_bytes,
    where,
)
from payloads.vectors.memory import gather_words, load, prefetch, store, stream, transpose
from payloads.vectors.vector_type import N_LANES

__all__ = [
    "N_LANES",
    "add_lanes",
    "broadcast",
    "convert",
    "gather_words",
    "is_any",
    "load",
    "maximum",
    "maximum_lane",
    "minimum",
    "pack_bits",
    "prefetch",
    "reinterpret",
    "reverse",
    "store",
    "stream",
    "swap_bytes",
    "transpose",
    "where",
]
