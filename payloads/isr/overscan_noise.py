"""Effects of subtracting overscan medians on the noise of the overscan and of the image.

A row's level is the median of its overscan pixels, so their scatter about that level underestimates the read noise. With
three or four pixels, clipping by their interquartile range reduces the scatter further. With `MIN_UNBIASED_PIXELS` or
more, the error is below one percent and is ignored. The noise of the medians adds to that of the image.
"""

import math
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.isr.inputs import overscan_range
from payloads.isr.statistics import clipped_statistics
from rapid.definitions.camera.models import Amp

MIN_UNBIASED_PIXELS = 32
"""Minimum number of overscan pixels per row for which the measured noise needs no correction."""

_NOISE_BIAS = {
    4: 0.817, 5: 0.888, 6: 0.901, 7: 0.934, 8: 0.945, 9: 0.954, 10: 0.958,
    12: 0.964, 14: 0.974, 16: 0.977, 20: 0.982, 24: 0.986, 28: 0.987,
}  # fmt: skip
"""Ratio of the noise from `payloads.isr.overscan.measure_serial_overscan` to the true one, by pixels per row.

The values were measured on 6144 rows of Gaussian noise of 2.5, 3.7, 5 and 8 ADU, rounded to whole ADU, and agree within
0.01.
"""


def n_used_pixels(size: int) -> int:
    """Return the number of pixels that are used of an overscan row (or column) of this size."""
    first, last = overscan_range(0, size)
    return max(last - first, 1)


def noise_bias_factor(amp: Amp) -> float:
    """Return the ratio of the measured noise of an amp's serial overscan to the true one."""
    n = n_used_pixels(amp.serial_overscan.width) if amp.serial_overscan is not None else MIN_UNBIASED_PIXELS
    if n >= MIN_UNBIASED_PIXELS:
        return 1.0
    return float(np.interp(n, list(_NOISE_BIAS), list(_NOISE_BIAS.values())))


def measure_parallel_noise(pixels: NDArray[Any]) -> float:
    """Return the read noise of an amp that has only a parallel overscan [ADU]; NaN for a single row.

    Parameters
    ----------
    pixels : ndarray of shape (n_rows, width), ADU
        The overscan. Differences between its rows are used, because they cancel the fixed pattern of the columns.
    """
    statistics = clipped_statistics(np.diff(pixels.astype(np.float32), axis=0).ravel())
    return statistics[2] / math.sqrt(2.0) if statistics else math.nan


def median_variance_ratio(n: int) -> float:
    """Return the ratio of the variance of a median of pixels to that of the pixels.

    For many pixels it is pi / 2n. For a small even number it is smaller, because the median is the mean of the two
    middle ones (0.34 for four pixels, not 0.39).

    Examples
    --------
    >>> round(median_variance_ratio(58), 4), round(median_variance_ratio(4), 2)
    (0.0271, 0.34)
    """
    is_few_and_even = n < MIN_UNBIASED_PIXELS / 2 and n % 2 == 0
    return math.pi / 2.0 / (n + (0.6 if is_few_and_even else 0.0))


def overscan_variance_factor(amp: Amp) -> float:
    """Return the factor by which subtracting the overscan's row and column medians changes a pixel's variance."""
    sizes = (
        amp.serial_overscan.width if amp.serial_overscan is not None else 0,
        amp.parallel_overscan.height if amp.parallel_overscan is not None else 0,
    )
    return 1.0 + sum(median_variance_ratio(n_used_pixels(size)) for size in sizes if size)
