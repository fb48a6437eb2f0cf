"""Write rows of a large plane without reading them into the cache first.

An ordinary store first loads the old content of memory, although the kernel replaces all of it. For planes that are
larger than the cache and written once, a non-temporal store takes half the time.
"""

from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.kernel import kernel
from payloads.vectors import N_LANES, load, stream

PIXEL_BYTES = 4


@kernel(allocates=False)
def stream_row(values: NDArray[Any], offset: Any, target: NDArray[Any]) -> None:
    """Write ``values + offset`` to a row of a plane that will not be read soon. Both rows are contiguous."""
    n = target.shape[0]
    first = min(n, int(-(np.int64(target.ctypes.data) // PIXEL_BYTES) % N_LANES))
    last = n - (n - first) % N_LANES
    for x in range(first):
        target[x] = values[x] + offset
    for x in range(first, last, N_LANES):
        stream(target, x, load(values, x) + offset)
    for x in range(last, n):
        target[x] = values[x] + offset
