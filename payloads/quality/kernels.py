"""Compiled loops for measuring image quality: sampling, stamps. Input and output are arrays.

The tests compare each with a pure Python version. They read full-size images in place and allocate nothing of that size.
"""

import math
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.gaussian import MAD_TO_SIGMA
from payloads.kernel import kernel
from payloads.quality.binning import BAD_BLOCK
from payloads.ranks import mean_of_ranks, median, sort
from payloads.vectors import N_LANES, load, prefetch, store, where

PREFETCH_PIXELS = 512
"""Distance by which a plane is loaded ahead. The processor's own prefetching stops at the end of each page."""
MIN_BACKGROUND_PIXELS = 20
"""Minimum number of pixels in the annulus (ring) around a star for a local background."""
N_RING_SAMPLE = 64
"""Number of ring pixels, up to twice as many, that give the clipping limits; smaller rings are used completely."""


@kernel(allocates=False)
def _copy_row(line: NDArray[np.float32], target: NDArray[np.float32]) -> None:
    # An assignment of slices would also compile numba's error messages for different lengths.
    for x in range(line.shape[0]):
        target[x] = line[x]


@kernel(allocates=False)
def prefetch_square(plane: NDArray[Any], x: float, y: float, half_size_px: int) -> None:
    """Begin to load the square around a position. Its rows are far apart, so the processor would wait for each in turn."""
    height, width = plane.shape
    for row in range(max(int(y) - half_size_px, 0), min(int(y) + half_size_px + 2, height)):
        for column in range(int(x) - half_size_px, int(x) + half_size_px + N_LANES, N_LANES):
            prefetch(plane, row * width + column)


@kernel(allocates=False)
def sample_residuals(
    image: NDArray[np.float32],
    mask: NDArray[np.int32],
    reject_bits: int,
    background: NDArray[np.float32],
    factor: int,
    step: int,
    out: NDArray[np.float32],
) -> int:
    """Collect every ``step``-th pixel minus the background of its block.

    Parameters
    ----------
    background : ndarray of shape (n_rows, n_columns), float32
        Its blocks may extend beyond the image's upper and right edges.
    factor
        Side of a block [px].
    step
        Distance of the sampled rows and columns [px].
    out : ndarray of shape (n,), float32
        Filled from its start.

    Returns
    -------
    n
        Number of residuals written; at most ``len(out)``.
    """
    n = 0
    has_mask = mask.shape[0] > 0
    height, width = min(background.shape[0] * factor, image.shape[0]), min(background.shape[1] * factor, image.shape[1])
    for y in range(0, height, step):
        # Shift the columns from row to row, so that the sample does not always use the same ones.
        for x in range((y // step * 3) % step, width, step):
            value = image[y, x]
            if (has_mask and (mask[y, x] & reject_bits) != 0) or not np.isfinite(value):
                continue
            if n == out.shape[0]:
                return n
            out[n] = value - background[y // factor, x // factor]
            n += 1
    return n


@kernel
def subtract_level(
    blocks: NDArray[np.float32],
    status: NDArray[np.uint8],
    level: NDArray[np.float32],
    level_binning: int,
    out: NDArray[np.float32],
) -> None:
    """Subtract a coarser map: ``level[y // n, x // n]`` from each ``blocks[y, x]``, with n ``level_binning``.

    Parameters
    ----------
    blocks : ndarray of shape (height, width), float32
    status : ndarray of the same shape or of shape (0, 0), uint8
        Blocks with the status `payloads.quality.binning.BAD_BLOCK` count as zero.
    level : ndarray of shape (ceil(height / level_binning), ceil(width / level_binning)), float32
        In the same unit.
    out : ndarray of shape (height, width), float32
        Written; it may be ``blocks``.
    """
    height, width = blocks.shape
    has_status, n_in_vectors = status.shape[0] > 0, width // N_LANES * N_LANES
    line = np.empty(width, dtype=np.float32)
    for first in range(0, height, level_binning):
        row = level[first // level_binning]
        # The long loop is the inner one, because starting a loop costs more than a few steps of it.
        for offset in range(level_binning):
            targets = line[offset::level_binning]
            for column in range(min(targets.shape[0], row.shape[0])):
                targets[column] = row[column]
        for y in range(first, min(first + level_binning, height)):
            for x in range(0, n_in_vectors, N_LANES):
                prefetch(blocks, y * width + x + PREFETCH_PIXELS)
                prefetch(out, y * width + x + PREFETCH_PIXELS)
                values = load(blocks, y * width + x)
                if has_status:
                    values = where(load(status, y * width + x) == BAD_BLOCK, np.float32(0), values)
                store(out, y * width + x, values - load(line, x))
            for x in range(n_in_vectors, width):
                out[y, x] = (np.float32(0) if has_status and status[y, x] == BAD_BLOCK else blocks[y, x]) - line[x]


@kernel(allocates=False)
def average_in_fours(
    blocks: NDArray[np.float32], status: NDArray[np.uint8], means: NDArray[np.float32], any_status: NDArray[np.uint8]
) -> None:
    """Of every second row and column, write the means of 2x2 blocks, and the bitwise OR of their status.

    The outputs have the shape (ceil(height / 4), ceil(width / 4)). An odd last row or column counts twice.
    """
    height, width = blocks.shape
    for row in range(means.shape[0]):
        y0, y1 = 4 * row, min(4 * row + 2, (height - 1) // 2 * 2)
        lower, upper, lower_status, upper_status = blocks[y0], blocks[y1], status[y0], status[y1]
        for column in range(means.shape[1]):
            x0, x1 = np.uint64(4 * column), np.uint64(min(4 * column + 2, (width - 1) // 2 * 2))
            means[row, column] = np.float32(0.25) * ((lower[x0] + upper[x0]) + (lower[x1] + upper[x1]))
            any_status[row, column] = lower_status[x0] | upper_status[x0] | lower_status[x1] | upper_status[x1]


@kernel
def _median_within(values: NDArray[np.float32], low: float, high: float, sorted_sample: NDArray[np.float32]) -> float:
    """Return the median of the values from low to high, NaN without any.

    ``sorted_sample`` is an ascending sample that gives the approximate median, so only values near it are sorted.
    """
    n_sample = sorted_sample.shape[0]
    near_low, near_high = sorted_sample[(2 * n_sample) // 5], sorted_sample[(3 * n_sample) // 5]
    near_median = np.empty(values.shape[0], dtype=values.dtype)
    n = n_below = n_near = 0
    for i in range(values.shape[0]):
        value = values[i]
        is_kept = (value >= low) & (value <= high)
        n += is_kept
        n_below += is_kept & (value < near_low)
        near_median[n_near] = value
        n_near += is_kept & (value >= near_low) & (value <= near_high)
    if n == 0:
        return np.nan
    first, second = (n - 1) // 2 - n_below, n // 2 - n_below
    if first < 0 or second >= n_near:
        # The true median is outside the range that the sample suggested, so all values are used.
        n = 0
        for i in range(values.shape[0]):
            if low <= values[i] <= high:
                near_median[n] = values[i]
                n += 1
        return float(median(near_median[:n]))
    return float(mean_of_ranks(near_median[:n_near], first, second))


@kernel(allocates=False)
def _median_absolute_deviation(ordered: NDArray[np.float32], level: float) -> float:
    """Return the median distance of ascending values from a level, by steps outwards from it on both sides."""
    n = ordered.shape[0]
    right = 0
    while right < n and ordered[right] < level:
        right += 1
    left = right - 1
    previous_distance = distance = 0.0
    for _ in range(n // 2 + 1):
        previous_distance = distance
        if right == n or (left >= 0 and level - ordered[left] <= ordered[right] - level):
            distance = level - ordered[left]
            left -= 1
        else:
            distance = ordered[right] - level
            right += 1
    return distance if n % 2 == 1 else 0.5 * (previous_distance + distance)


@kernel(allocates=False, forceinline=True)
def _is_clean(line: NDArray[np.float32], bits: NDArray[np.int32], reject_bits: int) -> bool:
    """Return whether all pixels of a row are finite, and have none of the rejected mask bits."""
    all_bits = np.int32(0)
    for i in range(line.shape[0]):
        is_finite = line[i] - line[i] == np.float32(0)
        all_bits = np.int32(all_bits | (bits[i] & np.int32(reject_bits)) | np.int32(not is_finite))
    return bool(all_bits == 0)


@kernel
def cut_stamp(
    image: NDArray[np.float32],
    mask: NDArray[np.int32],
    reject_bits: int,
    x0: int,
    y0: int,
    core_px: float,
    ring_px: float,
    stamp: NDArray[np.float32],
) -> tuple[int, float]:
    """Copy a square around a star and subtract the local background.

    Parameters
    ----------
    x0, y0
        Lower left pixel of the stamp in the image; the stamp must lie inside.
    core_px
        Radius around the stamp's centre in which all pixels must be good.
    ring_px
        Inner radius of the ring whose median, after one clip at 3 sigma, is the background.
    stamp : ndarray of shape (size, size), float32
        Written; bad pixels outside the core become 0.

    Returns
    -------
    n_bad_core
        Number of bad pixels in the core; with any, the stamp must not be used.
    background
        Subtracted level; NaN if the ring has too few good pixels (nothing is subtracted then).
    """
    size = stamp.shape[0]
    centre = (size - 1) / 2.0
    has_mask = mask.shape[0] > 0
    no_bits = np.zeros(size, dtype=np.int32)
    ring = np.empty(size * size, dtype=np.float32)
    n_ring = 0
    n_bad = 0
    n_bad_core = 0
    for j in range(size):
        line = image[y0 + j, x0 : x0 + size]
        is_clean = _is_clean(line, mask[y0 + j, x0 : x0 + size] if has_mask else no_bits, reject_bits)
        half_chord_squared = ring_px * ring_px - (j - centre) ** 2
        if is_clean:
            _copy_row(line, stamp[j])
            # The ring contains both ends of the row.
            n_ring_per_end = (
                size if half_chord_squared < 0.0 else max(0, int(np.ceil(centre - np.sqrt(half_chord_squared))))
            )
            if n_ring_per_end > 0 and half_chord_squared >= 0.0:
                _copy_row(line[:n_ring_per_end], ring[n_ring:])
                _copy_row(line[size - n_ring_per_end :], ring[n_ring + n_ring_per_end :])
                n_ring += 2 * n_ring_per_end
            elif n_ring_per_end > 0:
                _copy_row(line, ring[n_ring:])
                n_ring += size
            continue
        for i in range(size):
            value = line[i]
            dx_squared = (i - centre) ** 2
            if np.isfinite(value) and not (has_mask and (mask[y0 + j, x0 + i] & reject_bits) != 0):
                stamp[j, i] = value
                if dx_squared > half_chord_squared:
                    ring[n_ring] = value
                    n_ring += 1
                continue
            stamp[j, i] = np.nan
            n_bad += 1
            n_bad_core += dx_squared + (j - centre) ** 2 <= core_px * core_px
    if n_ring < MIN_BACKGROUND_PIXELS:
        return n_bad_core, np.nan
    # The clipping limits need not be exact.
    stride = max(1, n_ring // N_RING_SAMPLE)
    sorted_sample = np.empty((n_ring + stride - 1) // stride, dtype=np.float32)
    for i in range(sorted_sample.shape[0]):
        sorted_sample[i] = ring[i * stride]
    sort(sorted_sample)
    level: float = 0.5 * (
        np.float64(sorted_sample[(sorted_sample.shape[0] - 1) // 2])
        + np.float64(sorted_sample[sorted_sample.shape[0] // 2])
    )
    clip_limit = 3.0 * MAD_TO_SIGMA * _median_absolute_deviation(sorted_sample, level)
    clipped_median = _median_within(ring[:n_ring], level - clip_limit, level + clip_limit, sorted_sample)
    level = clipped_median if np.isfinite(clipped_median) else level
    for j in range(size):
        for i in range(size):
            stamp[j, i] -= level
    if n_bad > 0:
        for j in range(size):
            for i in range(size):
                stamp[j, i] = 0.0 if np.isnan(stamp[j, i]) else stamp[j, i]
    return n_bad_core, level


@kernel
def weighted_moments(
    stamp: NDArray[np.float32], x: float, y: float, ixx: float, iyy: float, ixy: float
) -> NDArray[np.float64]:
    """Measure third and fourth moments with the adaptive Gaussian as the weight.

    Parameters
    ----------
    stamp : ndarray of shape (size, size), float32
        Background subtracted.
    x, y
        Centroid in the stamp [px].
    ixx, iyy, ixy
        Adaptive second moments [px^2]; positive definite.

    Returns
    -------
    moments : ndarray of shape (9,), float64
        M30 M21 M12 M03 M40 M31 M22 M13 M04, in coordinates in which the weight is circular with unit width.
        NaN where the weighted flux is not positive.

    Notes
    -----
    Standardised by the inverse square root of the moment matrix, so that a Gaussian has M40 = M04 = 3/4
    and M22 = 1/4 (weight times profile halves the variance) for any size and ellipticity.
    """
    # Closed form of the square root of a symmetric 2x2 matrix.
    s = np.sqrt(ixx * iyy - ixy * ixy)
    t = np.sqrt(ixx + iyy + 2.0 * s)
    a, b, c = (ixx + s) / t, (iyy + s) / t, ixy / t
    det = a * b - c * c
    du, dv = b / det, -c / det
    out = np.empty(9, dtype=np.float64)
    out[:] = 0.0
    norm = 0.0
    # Along a row the weight's logarithm is a parabola: two exponentials per row instead of one per pixel.
    step_squared = du * du + dv * dv
    factor_ratio = np.exp(-step_squared)
    for j in range(stamp.shape[0]):
        # The part of the row inside the circle of radius 5 in (u, v) is centred on its point nearest to the centre.
        u0, v0 = (-b * x - c * (j - y)) / det, (a * (j - y) + c * x) / det
        nearest = -(u0 * du + v0 * dv) / step_squared
        half_chord_squared = (25.0 - (u0 + nearest * du) ** 2 - (v0 + nearest * dv) ** 2) / step_squared
        if half_chord_squared < 0.0:
            continue
        first = max(0, math.ceil(nearest - math.sqrt(half_chord_squared)))
        last = min(stamp.shape[1] - 1, math.floor(nearest + math.sqrt(half_chord_squared)))
        u, v = u0 + first * du, v0 + first * dv
        weight = np.exp(-0.5 * (u * u + v * v))
        factor = np.exp(-(u * du + v * dv) - 0.5 * step_squared)
        for i in range(first, last + 1):
            u, v = u0 + i * du, v0 + i * dv
            w = weight * stamp[j, i]
            weight *= factor
            factor *= factor_ratio
            norm += w
            out[0] += w * u * u * u
            out[1] += w * u * u * v
            out[2] += w * u * v * v
            out[3] += w * v * v * v
            out[4] += w * u * u * u * u
            out[5] += w * u * u * u * v
            out[6] += w * u * u * v * v
            out[7] += w * u * v * v * v
            out[8] += w * v * v * v * v
    for moment in range(9):
        out[moment] = out[moment] / norm if norm > 0.0 else np.nan
    return out
