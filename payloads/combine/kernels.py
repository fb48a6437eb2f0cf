"""Combine exposures pixel by pixel: a robust clipped mean.

In the work arrays, a *column* holds the values of one pixel in all exposures.
"""

import numpy as np
from numpy.typing import NDArray

from payloads.isr.sorting import sort_columns, sorting_network
from payloads.isr.steps import INVALID_PIXEL_PLANES, SIGMA_PER_IQR
from payloads.kernel import kernel
from payloads.mask import BAD

N_SIGMA = 3.0
"""Clipping threshold in standard deviations."""
N_ITERATIONS = 3
MIN_FOR_QUARTILES = 4
"""Minimum number of values for using quartiles. With three, an outlier widens them so much that it is never clipped."""
MAX_VALUES_FOR_EARLY_STOP = 10
"""Maximum number of values for which clipping can stop early. Of n values, none is more than (n - 1) / sqrt(n) standard
deviations from their mean. Up to ten this is less than `N_SIGMA`, so an iteration that keeps all values is final.
"""
MIN_FOR_SCATTER = 5
"""Minimum number of values for which their scatter estimates the variance better than the expected noise does."""


CHUNK_PIXELS = 256
"""Number of pixels processed together, so that they fit into the processor's fastest caches and loops are
vectorised.
"""


@kernel(allocates=False)
def _toggle_sortable_bits(bits: NDArray[np.int32]) -> None:
    """Turn the bits of float32 numbers into integers of the same order, or back: sorting integers is four times faster."""
    for row in range(bits.shape[0]):
        line = bits[row]
        for pixel in range(line.shape[0]):
            line[pixel] ^= (line[pixel] >> np.int32(31)) & np.int32(0x7FFFFFFF)


@kernel(allocates=False)
def _initialise_estimates(
    sorted_values: NDArray[np.float32],
    n: int,
    noise: NDArray[np.float32],
    centre: NDArray[np.float32],
    sigma: NDArray[np.float32],
) -> None:
    """Set the initial centre and deviation of sorted columns, using the first ``n`` values of each."""
    lower, upper = sorted_values[(n - 1) // 2], sorted_values[n // 2]
    for pixel in range(centre.shape[0]):
        centre[pixel] = np.float32(0.5) * (lower[pixel] + upper[pixel])
        sigma[pixel] = noise[pixel]
    if n < MIN_FOR_QUARTILES:
        return
    low, high = 0.25 * (n - 1), 0.75 * (n - 1)
    i, j = int(low), int(high)
    low_fraction, high_fraction = np.float32(low - i), np.float32(high - j)
    a, b, c, d = sorted_values[i], sorted_values[i + 1], sorted_values[j], sorted_values[min(j + 1, n - 1)]
    for pixel in range(centre.shape[0]):
        first_quartile = a[pixel] + low_fraction * (b[pixel] - a[pixel])
        third_quartile = c[pixel] + high_fraction * (d[pixel] - c[pixel])
        sigma[pixel] = max(noise[pixel], np.float32(SIGMA_PER_IQR) * (third_quartile - first_quartile))


@kernel(allocates=False)
def _sum_unclipped(
    sorted_values: NDArray[np.float32],
    centre: NDArray[np.float32],
    sigma: NDArray[np.float32],
    n_kept: NDArray[np.float32],
    total: NDArray[np.float32],
    squares: NDArray[np.float32],
) -> None:
    """Sum up the values within `N_SIGMA` of the centre, relative to it."""
    zero, one = np.float32(0), np.float32(1)
    n_kept[:] = zero
    total[:] = zero
    squares[:] = zero
    for i in range(sorted_values.shape[0]):
        row = sorted_values[i]
        for pixel in range(row.shape[0]):
            deviation = row[pixel] - centre[pixel]
            inside = abs(deviation) <= np.float32(N_SIGMA) * sigma[pixel]
            used = deviation if inside else zero
            n_kept[pixel] += one if inside else zero
            total[pixel] += used
            squares[pixel] += used * used


@kernel(allocates=False, error_model="numpy")
def _update_estimates(
    lowest: NDArray[np.float32],
    noise: NDArray[np.float32],
    centre: NDArray[np.float32],
    sigma: NDArray[np.float32],
    n_kept: NDArray[np.float32],
    total: NDArray[np.float32],
    sum_of_squares: NDArray[np.float32],
) -> None:
    """Update centre and deviation after `_sum_unclipped`, and turn the sum of squares into that about the new centre."""
    zero, one = np.float32(0), np.float32(1)
    for pixel in range(centre.shape[0]):
        is_empty = n_kept[pixel] == zero
        n_values = max(n_kept[pixel], one)
        shift = total[pixel] / n_values
        squares_about_mean = max(zero, sum_of_squares[pixel] - n_values * shift * shift)
        scatter = max(noise[pixel], np.sqrt(squares_about_mean / max(n_values - one, one)))
        sum_of_squares[pixel] = squares_about_mean
        centre[pixel] = lowest[pixel] if is_empty else centre[pixel] + shift
        sigma[pixel] = zero if is_empty else scatter  # if none was kept, only the lowest value is used from now on
        n_kept[pixel] = n_values


@kernel(error_model="numpy")
def _combine(
    values: NDArray[np.float32],
    noise_by_pixel: NDArray[np.float32],
    network: NDArray[np.int64],
    n_iterations: int,
    mean: NDArray[np.float32],
    variance: NDArray[np.float32],
    counts: NDArray[np.int32],
) -> None:
    """Do the work of `combine_clipped`, with the sorting network for the number of exposures."""
    n_exposures, n_pixels = values.shape
    infinite, one = np.float32(np.inf), np.float32(1)
    sorted_values = np.full((n_exposures, CHUNK_PIXELS), infinite)
    bits = sorted_values.view(np.int32)
    # Rows are indexed and not unpacked: numba would not know that they are contiguous, and not vectorise their loops.
    rows = np.zeros((6, CHUNK_PIXELS), dtype=np.float32)
    noise, centre, sigma, n_kept, total, sum_of_squares = rows[0], rows[1], rows[2], rows[3], rows[4], rows[5]
    n_valid = np.zeros(CHUNK_PIXELS, dtype=np.int32)
    for first in range(0, n_pixels, CHUNK_PIXELS):
        size = min(CHUNK_PIXELS, n_pixels - first)
        # Always process complete rows of the block, even if its last pixels are unused: a narrower view is not
        # contiguous.
        for pixel in range(CHUNK_PIXELS):
            n_valid[pixel] = 0
        block_noise = noise_by_pixel[first : first + size]
        for pixel in range(size):
            noise[pixel] = block_noise[pixel]
        for exposure in range(n_exposures):
            row, target = values[exposure, first : first + size], sorted_values[exposure]
            for pixel in range(size):
                finite = row[pixel] - row[pixel] == np.float32(0)
                target[pixel] = row[pixel] if finite else infinite  # sorted after all others
                n_valid[pixel] += np.int32(finite)
        _toggle_sortable_bits(bits)
        sort_columns(bits, network)
        _toggle_sortable_bits(bits)
        min_valid = np.int32(n_exposures)
        for pixel in range(size):
            min_valid = min(min_valid, n_valid[pixel])
        if min_valid == n_exposures:
            _initialise_estimates(sorted_values, n_exposures, noise, centre, sigma)
        else:
            for pixel in range(size):
                column = slice(pixel, pixel + 1)
                _initialise_estimates(
                    sorted_values[:, column], max(n_valid[pixel], 1), noise[column], centre[column], sigma[column]
                )
        for _ in range(n_iterations):
            _sum_unclipped(sorted_values, centre, sigma, n_kept, total, sum_of_squares)
            _update_estimates(sorted_values[0], noise, centre, sigma, n_kept, total, sum_of_squares)
        last = first + size
        block_mean, block_variance, block_counts = mean[first:last], variance[first:last], counts[first:last]
        for pixel in range(size):
            n_values = n_kept[pixel]
            has_value = n_valid[pixel] > 0
            scatter = sum_of_squares[pixel] / max(n_values - one, one)
            variance_of_mean = (scatter if n_values >= MIN_FOR_SCATTER else noise[pixel] * noise[pixel]) / n_values
            block_mean[pixel] = centre[pixel] if has_value else np.float32(np.nan)
            block_variance[pixel] = variance_of_mean if has_value else np.float32(np.nan)
            block_counts[pixel] = np.int32(n_values) if has_value else np.int32(0)


@kernel(allocates=False, error_model="numpy")
def prepare_input(
    image: NDArray[np.float32], mask: NDArray[np.int32], scale: np.float32, always_bad: NDArray[np.uint8]
) -> None:
    """Divide an image by its scale and set pixels without a value to NaN. Clear ``always_bad`` where it is not BAD."""
    for y in range(image.shape[0]):
        row, flags, bad = image[y], mask[y], always_bad[y]
        for x in range(row.shape[0]):
            value = row[x] / scale
            row[x] = value if np.int32(flags[x] & np.int32(INVALID_PIXEL_PLANES)) == 0 else np.float32(np.nan)
            bad[x] = np.uint8(bad[x] & np.uint8(np.int32(flags[x] & np.int32(BAD)) != 0))


def combine_clipped(
    values: NDArray[np.float32],
    noise: float | NDArray[np.float32],
    mean: NDArray[np.float32],
    variance: NDArray[np.float32],
    counts: NDArray[np.int32],
) -> None:
    """Combine the exposures of every pixel.

    The first clip is around the median, with the interquartile range. The next two are around the mean of the
    remaining values, with their standard deviation. The deviation is at least the expected noise, because a few values
    may agree by chance and would reject the others.

    Parameters
    ----------
    values : ndarray of shape (n_exposures, n_pixels), float32
        NaN is ignored.
    noise : float, or ndarray of shape (n_pixels,)
        Expected standard deviation of one exposure's pixel.
    mean : ndarray of shape (n_pixels,), float32
        Output; NaN if no exposure has a value.
    variance : ndarray of shape (n_pixels,), float32
        Output: variance of the mean.
    counts : ndarray of shape (n_pixels,), int32
        Output: number of exposures used.

    Notes
    -----
    Source: ``MEANCLIP`` of lsst.afw.math with three iterations at three sigma, as cp_pipe combines calibs, with an
    added floor on the deviation. If the clip would reject both of two values, the lower one is used, because artefacts
    of a dark or bias (cosmic rays) add charge.
    """
    network = sorting_network(len(values))
    noise = np.full(len(mean), noise, dtype=np.float32) if np.ndim(noise) == 0 else np.asarray(noise, dtype=np.float32)
    if len(values) > MAX_VALUES_FOR_EARLY_STOP:
        _combine(values, noise, network, N_ITERATIONS, mean, variance, counts)
        return
    _combine(values, noise, network, 1, mean, variance, counts)
    # Only the few pixels in which a value was clipped or missing need the further iterations.
    clipped = np.flatnonzero(counts < len(values))
    results = mean[clipped], variance[clipped], counts[clipped]
    _combine(values.take(clipped, axis=1), noise[clipped], network, N_ITERATIONS, *results)
    mean[clipped], variance[clipped], counts[clipped] = results
