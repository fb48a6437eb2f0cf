"""Preselect cosmic ray candidates: pixels that are brighter than the mean of two opposite neighbours.

That difference is the pixel's *contrast*.
"""

import numpy as np
from numpy.typing import NDArray

from payloads.kernel import kernel
from payloads.vectors import N_LANES, load, maximum, minimum, pack_bits, prefetch

PREFETCH_DISTANCE_PX = 1024
"""Prefetch distance in pixels. It is one memory page, because the processor's own prefetching stops at page
boundaries.
"""


@kernel(allocates=False)
def select_by_contrast(
    above: NDArray[np.float32],
    row: NDArray[np.float32],
    below: NDArray[np.float32],
    variance: NDArray[np.float32],
    coefficients: NDArray[np.float32],
    candidate_bits: NDArray[np.uint16],
) -> None:
    """Mark pixels with contrast in some direction: bit ``i`` of ``candidate_bits[n]`` is pixel ``1 + 16 n + i``.

    Parameters
    ----------
    above, row, below, variance : ndarray of shape (width,), float32
        Contiguous rows.
    coefficients : ndarray of shape (3,), float32
        The coefficients a, b and c of the threshold: the square of the contrast must exceed both ``a v`` and
        ``b v - c``, with v the variance.
    candidate_bits
        Output.
    """
    slope, steep_slope, steep_offset = coefficients[0], coefficients[1], coefficients[2]
    n = max(row.shape[0] - 2, 0) // N_LANES
    for group in range(n):
        x = 1 + N_LANES * group
        prefetch(above, x + PREFETCH_DISTANCE_PX)
        prefetch(variance, x + PREFETCH_DISTANCE_PX)
        min_pair_sums = minimum(
            minimum(load(row, x - 1) + load(row, x + 1), load(above, x) + load(below, x)),
            minimum(load(above, x - 1) + load(below, x + 1), load(above, x + 1) + load(below, x - 1)),
        )
        contrasts, variances = maximum(load(row, x) - 0.5 * min_pair_sums, 0.0), load(variance, x)
        limits = maximum(steep_slope * variances - steep_offset, slope * variances)
        candidate_bits[group] = pack_bits(contrasts * contrasts > limits)
    candidate_bits[n:] = 0
    for x in range(1 + N_LANES * n, row.shape[0] - 1):
        min_pair_sum = min(
            min(row[x - 1] + row[x + 1], above[x] + below[x]),
            min(above[x - 1] + below[x + 1], above[x + 1] + below[x - 1]),
        )
        contrast = row[x] - np.float32(0.5) * min_pair_sum
        if contrast > 0 and contrast * contrast > max(slope * variance[x], steep_slope * variance[x] - steep_offset):
            candidate_bits[n] |= np.uint16(1 << (x - 1 - N_LANES * n))
