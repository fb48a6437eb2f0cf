"""Sum the pixels of a row that are near a level, with vector instructions.

An amplifier's rows are short and far apart in memory, which the processor's own prefetching does not follow. So the loop
prefetches a later row while it sums the current one.
"""

import numpy as np
from numpy.typing import NDArray

from payloads.kernel import kernel
from payloads.mask import NOT_FOR_STATISTICS
from payloads.vectors import N_LANES, add_lanes, broadcast, convert, load, prefetch, where


@kernel(allocates=False, forceinline=True)
def sum_core_groups(
    row: NDArray[np.float32], flags: NDArray[np.int32], centre: np.float32, half_width: np.float32, distance_px: int
) -> tuple[np.int32, np.int32, np.float32, np.float32]:
    """Sum the unflagged pixels within ``half_width`` of ``centre``, in the complete groups of `N_LANES` pixels.

    Parameters
    ----------
    row, flags : ndarray of shape (n,), float32 and int32
        Contiguous rows of the image and the mask.
    distance_px
        Distance in memory to the pixels to prefetch.

    Returns
    -------
    n_unflagged, n_core
        Number of unflagged pixels, and of those that were summed.
    total, squares
        Sum of the deviations from the centre, and of their squares.
    """
    n_unflagged = n_core = broadcast(np.int32(0))
    total = squares = broadcast(np.float32(0))
    for x in range(0, row.shape[0] - N_LANES + 1, N_LANES):
        prefetch(row, x + distance_px)
        prefetch(flags, x + distance_px)
        deviation = load(row, x) - centre
        is_unflagged = (load(flags, x) & NOT_FOR_STATISTICS) == 0
        is_core = is_unflagged & (deviation >= -half_width) & (deviation <= half_width)
        deviation = where(is_core, deviation, 0.0)
        n_unflagged += convert(is_unflagged, np.int32)
        n_core += convert(is_core, np.int32)
        total += deviation
        squares += deviation * deviation
    return add_lanes(n_unflagged), add_lanes(n_core), add_lanes(total), add_lanes(squares)
