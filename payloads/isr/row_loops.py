"""The two inner loops of signature removal, written with vector instructions.

The pass alternates between short parts of the rows of six large planes, which the processor's own prefetching does not
follow. It also drops prefetch instructions that come in bursts. So `apply_calibs` prefetches one cache line of the next
row of each plane for each line that it processes, and loading overlaps with computing.

A row must be contiguous and have at least `N_LANES` pixels. Its last vector may overlap the previous one.
"""

from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.isr.calib_rows import CalibRows, load_calib
from payloads.kernel import kernel
from payloads.vectors import (
    N_LANES,
    broadcast,
    convert,
    is_any,
    load,
    maximum,
    maximum_lane,
    prefetch,
    reinterpret,
    reverse,
    store,
)

MAX_FLOAT_BITS = 0x7F7FFFFF
"""The bits of the largest finite float32. As integers, the positive finite floats range from 1 to this."""


@kernel(allocates=False, forceinline=True)
def convert_counts(counts: NDArray[np.int32], level: np.float32, gain: np.float32, signal: NDArray[np.float32]) -> Any:
    """Write ``(counts - level) * gain`` to ``signal``, and return the maximum count, or 0 if that is larger."""
    max_counts = broadcast(np.int32(0))
    for start in range(0, counts.shape[0], N_LANES):
        x = min(start, counts.shape[0] - N_LANES)
        group = load(counts, x)
        max_counts = maximum(max_counts, group)
        store(signal, x, (convert(group, np.float32) - level) * gain)
    return maximum_lane(max_counts)


@kernel(allocates=False, forceinline=True)
def apply_calibs(
    rows: tuple[NDArray[np.float32], NDArray[np.float32]],
    is_flipped: bool,
    calibs: tuple[CalibRows, CalibRows, CalibRows],
    factors: tuple[np.float32, np.float32, np.float32],
    planes: tuple[NDArray[np.float32], NDArray[np.int32], NDArray[np.float32]],
    indices: tuple[int, int, int, int],
) -> bool:
    """Write an amplifier's row of the image and the variance, and clear its mask.

    Parameters
    ----------
    rows
        The signal and the levels to subtract from it, in readout order. They are not modified.
    is_flipped
        Whether the order in the image is the reverse of the readout order.
    calibs
        Bias, dark and flat.
    factors
        The factor of the dark, the variance of the read noise, and the variance per unit of signal.
    planes
        The whole image, mask and variance.
    indices
        Index of the first pixel of this row and of the amplifier's next row: in the planes, and then in the calibs.

    Returns
    -------
    is_valid
        Whether every variance and flat is positive, and every value is finite.
    """
    (signal, levels), (bias, dark, flat), (image, mask, variance) = rows, calibs, planes
    dark_scale, noise_variance, variance_per_unit = factors
    row, next_row, calib_row, next_calib_row = indices
    last = signal.shape[0] - N_LANES
    no_flags = signs = broadcast(np.int32(0))
    for start in range(0, signal.shape[0], N_LANES):
        x = min(start, last)
        prefetch(image, next_row + x)
        prefetch(mask, next_row + x)
        prefetch(variance, next_row + x)
        if is_flipped:
            value = reverse(load(signal, last - x) - load(levels, last - x))
        else:
            value = load(signal, x) - load(levels, x)
        value -= load_calib(bias, calib_row + x, next_calib_row + x)
        value -= load_calib(dark, calib_row + x, next_calib_row + x) * dark_scale
        inverse_flat = 1.0 / load_calib(flat, calib_row + x, next_calib_row + x)
        variance_over_flat = (noise_variance + value * variance_per_unit) * inverse_flat
        pixel_variance = variance_over_flat * inverse_flat
        store(image, row + x, value * inverse_flat)
        store(variance, row + x, pixel_variance)
        # Both values are positive and finite only if the variance and the flat are positive and all inputs are finite.
        # Any other sets the sign bit of one of these terms.
        bits = reinterpret(pixel_variance, np.int32)
        signs |= reinterpret(variance_over_flat, np.int32) | (bits - 1) | (MAX_FLOAT_BITS - bits)
        # The reused mask may have flags of an earlier image. Reading it is faster than overwriting all of it.
        if is_any(load(mask, row + x) != 0):
            store(mask, row + x, no_flags)
    return not is_any(signs < 0)
