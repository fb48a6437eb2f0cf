"""Compiled kernels for templates and difference images: binning, warping, convolution and coaddition.

The tests compare each kernel with a slow reference version. Quality planes are uint8, with the values `GOOD`, `BAD`,
`SATURATED` and `NO_DATA`; larger is worse.
"""

import math

import numpy as np
from numpy.typing import NDArray

from payloads.kernel import kernel
from payloads.ranks import sort

GOOD, BAD, SATURATED, NO_DATA = 0, 1, 2, 3
"""Quality of a pixel: good; bad, with a value interpolated from its neighbours; saturated; no data."""
N_LANCZOS_STEPS = 4096
"""Number of sub-pixel steps in the Lanczos table. Rounding to a step moves a position by at most 1/8192 pixel."""
N_TAPS = 6
FASTMATH_FLAGS = {"contract", "reassoc", "arcp", "nsz"}
"""Compiler options that allow sums in any order, for vectorisation. NaN stays valid; it marks missing positions."""


def lanczos_table() -> NDArray[np.float32]:
    """Return Lanczos-3 weights for sub-pixel shifts, normalised to a sum of 1.

    Returns
    -------
    table : ndarray of shape (N_LANCZOS_STEPS + 1, 6), float32
        Row ``i`` has the weights of six pixels for a position ``i / N_LANCZOS_STEPS`` pixels beyond the third one.
    """
    shift = np.arange(N_LANCZOS_STEPS + 1) / N_LANCZOS_STEPS
    distance = np.arange(-2, 4)[None, :] - shift[:, None]
    weights = np.sinc(distance) * np.sinc(distance / 3.0)
    return np.asarray(weights / weights.sum(axis=1, keepdims=True), np.float32)


LANCZOS = lanczos_table()


@kernel
def bin_planes(
    image: NDArray[np.float32],
    variance: NDArray[np.float32],
    mask: NDArray[np.int32],
    reject_bits: int,
    saturated_bits: int,
    factor: int,
    sums: NDArray[np.float32],
    variances: NDArray[np.float32],
    quality: NDArray[np.uint8],
) -> None:
    """Sum blocks of pixels; bad pixels are replaced by the mean of the others in their block.

    Parameters
    ----------
    image, variance : ndarray of shape (height, width), float32
    mask : ndarray of the same shape, int32
    reject_bits, saturated_bits
        Mask bits of bad and of saturated pixels.
    sums, variances : ndarray of shape (height // factor, width // factor), float32
        Output; 0 if no pixel of a block is good.
    quality : ndarray of the same shape, uint8
        Output: the worst quality in the block; `NO_DATA` if no pixel is good or saturated.
    """
    area = factor * factor
    for row in range(sums.shape[0]):
        for column in range(sums.shape[1]):
            total = np.float32(0)
            variance_sum = np.float32(0)
            n_good = 0
            worst_quality = GOOD
            for y in range(row * factor, (row + 1) * factor):
                for x in range(column * factor, (column + 1) * factor):
                    bits = mask[y, x]
                    value = image[y, x]
                    if bits & saturated_bits:
                        worst_quality = max(worst_quality, SATURATED)
                    if (bits & reject_bits) != 0 or not math.isfinite(value) or not math.isfinite(variance[y, x]):
                        worst_quality = max(worst_quality, BAD)
                    else:
                        n_good += 1
                        total += value
                        variance_sum += variance[y, x]
            if n_good:
                scale = np.float32(area) / np.float32(n_good)
                sums[row, column] = total * scale
                variances[row, column] = variance_sum * scale * scale
            else:
                sums[row, column] = 0
                variances[row, column] = 0
                worst_quality = max(worst_quality, NO_DATA if worst_quality != SATURATED else SATURATED)
            quality[row, column] = worst_quality


@kernel
def fill_bad_pixels(image: NDArray[np.float32], quality: NDArray[np.uint8], max_radius_px: int) -> None:
    """Fill bad pixels with the mean of nearby good ones, weighted by inverse squared distance.

    The search box grows until it contains a good pixel. Bad pixels farther than ``max_radius_px`` from any good one
    become 0. Only ``image`` is modified.
    """
    height, width = image.shape
    for y in range(height):
        for x in range(width):
            if quality[y, x] == GOOD:
                continue
            value = 0.0
            for r in range(1, max_radius_px + 1):
                total = 0.0
                weights = 0.0
                for yy in range(max(y - r, 0), min(y + r + 1, height)):
                    for xx in range(max(x - r, 0), min(x + r + 1, width)):
                        if quality[yy, xx] == GOOD:
                            weight = 1.0 / ((yy - y) ** 2 + (xx - x) ** 2)
                            total += weight * image[yy, xx]
                            weights += weight
                if weights > 0:
                    value = total / weights
                    break
            image[y, x] = value


@kernel(fastmath=FASTMATH_FLAGS)
def warp(
    image: NDArray[np.float32],
    variance: NDArray[np.float32],
    block: int,
    quality: NDArray[np.uint8],
    node_x: NDArray[np.float64],
    node_y: NDArray[np.float64],
    step: int,
    table: NDArray[np.float32],
    out: NDArray[np.float32],
    out_variance: NDArray[np.float32],
    out_quality: NDArray[np.uint8],
) -> None:
    """Resample an image by Lanczos-3. Fluxes are conserved: values are scaled by the area of the output's pixels.

    Parameters
    ----------
    image : ndarray of shape (height, width), float32
    variance : ndarray of shape (ceil(height / block), ceil(width / block)), float32
        Variance per pixel, mean over blocks.
    quality : ndarray of the shape of ``image``, uint8
    node_x, node_y : ndarray of shape (n_rows, n_columns), float64
        Position in the image of every ``step``-th output pixel; positions between them are interpolated.
    table
        `LANCZOS`.
    out, out_variance, out_quality : ndarray of shape (rows, columns)
        Output, written only where ``out_quality`` is `NO_DATA` and the image has data; other pixels stay. The variance
        is valid after smoothing over several pixels; single pixels scatter less, and are correlated with their
        neighbours.
    """
    height, width = image.shape
    rows, columns = out.shape
    n_table = table.shape[0] - 1
    for j in range(0, rows, step):
        v = j // step
        for i in range(0, columns, step):
            u = i // step
            x00, x01, x10, x11 = node_x[v, u], node_x[v, u + 1], node_x[v + 1, u], node_x[v + 1, u + 1]
            y00, y01, y10, y11 = node_y[v, u], node_y[v, u + 1], node_y[v + 1, u], node_y[v + 1, u + 1]
            lowest_x, highest_x = min(x00, x01, x10, x11), max(x00, x01, x10, x11)
            lowest_y, highest_y = min(y00, y01, y10, y11), max(y00, y01, y10, y11)
            # The negation also skips NaN nodes, which are on the other side of the sky.
            if not (highest_x >= 2 and lowest_x < width - 3 and highest_y >= 2 and lowest_y < height - 3):
                continue
            area = abs((x01 - x00) * (y10 - y00) - (x10 - x00) * (y01 - y00)) / (step * step)
            scale = np.float32(area)
            for y in range(j, min(j + step, rows)):
                fy = (y - j) / step
                left_x, right_x = x00 + fy * (x10 - x00), x01 + fy * (x11 - x01)
                left_y, right_y = y00 + fy * (y10 - y00), y01 + fy * (y11 - y01)
                for x in range(i, min(i + step, columns)):
                    if out_quality[y, x] != NO_DATA:
                        continue
                    fx = (x - i) / step
                    input_x, input_y = left_x + fx * (right_x - left_x), left_y + fx * (right_y - left_y)
                    if not (input_x >= 2 and input_x < width - 3 and input_y >= 2 and input_y < height - 3):
                        continue
                    first_x, first_y = int(input_x), int(input_y)
                    worst_quality = max(
                        max(quality[first_y, first_x], quality[first_y, first_x + 1]),
                        max(quality[first_y + 1, first_x], quality[first_y + 1, first_x + 1]),
                    )
                    if worst_quality == NO_DATA:
                        continue
                    kx = int((input_x - first_x) * n_table + 0.5)
                    ky = int((input_y - first_y) * n_table + 0.5)
                    total = np.float32(0)
                    for b in range(N_TAPS):
                        line = np.float32(0)
                        for a in range(N_TAPS):
                            line += table[kx, a] * image[first_y - 2 + b, first_x - 2 + a]
                        total += table[ky, b] * line
                    out[y, x] = total * scale
                    out_variance[y, x] = variance[first_y // block, first_x // block] * scale
                    out_quality[y, x] = worst_quality


@kernel(fastmath=FASTMATH_FLAGS)
def convolve_separable(
    image: NDArray[np.float32],
    along_y: NDArray[np.float32],
    along_x: NDArray[np.float32],
    row_buffer: NDArray[np.float32],
    out: NDArray[np.float32],
) -> None:
    """Convolve an image with ``along_y[:, None] * along_x[None, :]`` and add it to another; zero outside the edges.

    Parameters
    ----------
    along_y, along_x : ndarray of odd length, float32
    row_buffer : ndarray of shape (width + len(along_x) - 1,), float32
        Work space.
    out : ndarray of the shape of ``image``
        Output, to which the result is added.
    """
    height, width = image.shape
    ry, rx = along_y.shape[0] // 2, along_x.shape[0] // 2
    for y in range(height):
        row_buffer[:] = 0
        buffer_interior = row_buffer[rx : rx + width]
        for k in range(max(-ry, y - height + 1), min(ry, y) + 1):
            weight = along_y[k + ry]
            input_row = image[y - k]
            for x in range(width):
                buffer_interior[x] += weight * input_row[x]
        output_row = out[y]
        for k in range(-rx, rx + 1):
            weight = along_x[k + rx]
            input_row = row_buffer[rx - k : rx - k + width]
            for x in range(width):
                output_row[x] += weight * input_row[x]


@kernel
def combine(
    values: NDArray[np.float32],
    variances: NDArray[np.float32],
    quality: NDArray[np.uint8],
    weights: NDArray[np.float64],
    clip_sigma: float,
    clip_fraction: float,
    min_images: int,
    out: NDArray[np.float32],
    out_variance: NDArray[np.float32],
    out_quality: NDArray[np.uint8],
    out_counts: NDArray[np.uint8],
) -> None:
    """Compute the weighted mean of images of the same sky, rejecting outliers from the median of each pixel.

    Parameters
    ----------
    values, variances, quality : ndarray of shape (n, rows, columns)
    weights : ndarray of shape (n,)
        One weight per image. Weights that varied between pixels would make the PSF of the template vary too.
    clip_sigma, clip_fraction
        A value is left out if it differs from the median by more than this many standard deviations and by more than
        this fraction, because a star's core is higher in a sharper image. For two images the lower value serves as the
        median, because transients add light.
    min_images
        A pixel with fewer images becomes `NO_DATA`.
    out, out_variance, out_quality, out_counts : ndarray of shape (rows, columns)
        Output. Quality is `SATURATED` where all images are saturated or have no data, `NO_DATA` where too few images
        have data, and `BAD` for other pixels without a good value.
    """
    n, rows, columns = values.shape
    good_values = np.empty(n)
    for y in range(rows):
        for x in range(columns):
            n_good = 0
            n_images = 0
            best_quality = NO_DATA
            for i in range(n):
                best_quality = min(best_quality, quality[i, y, x])
                n_images += quality[i, y, x] != NO_DATA
                if quality[i, y, x] == GOOD:
                    good_values[n_good] = values[i, y, x]
                    n_good += 1
            out[y, x] = 0
            out_variance[y, x] = 0
            out_counts[y, x] = 0
            out_quality[y, x] = best_quality
            if n_images < min_images:
                out_quality[y, x] = NO_DATA
                continue
            if n_good == 0:
                continue
            ordered = good_values[:n_good]
            sort(ordered)
            median = (
                ordered[(n_good - 1) // 2] if n_good == 2 else 0.5 * (ordered[(n_good - 1) // 2] + ordered[n_good // 2])
            )
            total = 0.0
            variance_sum = 0.0
            weight = 0.0
            count = 0
            for i in range(n):
                if quality[i, y, x] != GOOD:
                    continue
                excess_deviation = abs(values[i, y, x] - median) - clip_fraction * abs(median)
                if (
                    excess_deviation > 0
                    and excess_deviation * excess_deviation > clip_sigma * clip_sigma * variances[i, y, x]
                ):
                    continue
                total += weights[i] * values[i, y, x]
                variance_sum += weights[i] * weights[i] * variances[i, y, x]
                weight += weights[i]
                count += 1
            if count:
                out[y, x] = total / weight
                out_variance[y, x] = variance_sum / (weight * weight)
                out_counts[y, x] = min(count, 255)
            else:
                out_quality[y, x] = BAD
