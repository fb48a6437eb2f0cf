"""Choose the compact form in which a new calib is stored.

An image becomes 16-bit integers if their rounding is far below the calib's own noise, and stays float32 otherwise, as
for a dark with very hot pixels. A bias has a narrow range, and 8 bits are often enough for it. No value is clipped.
The variance of a single pixel is estimated from a few exposures and is mostly noise, so only the median of each block of
16 by 16 pixels is kept.
"""

import math
from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads import quantiles
from payloads.calib_pixels import VARIANCE_BLOCK_PX, BlockPixels, CalibPixels
from payloads.scratch_arrays import empty_scratch_array

MAX_ROUNDING_VARIANCE = 0.015
"""Maximum variance of the rounding as a fraction of the calib's own variance.

A calibrated image contains the noise of its calibs, so rounding raises its noise by at most 0.75 %, for any exposure
time and sky level.
"""

LOW_VARIANCE_PERCENTILE = 1.0
"""Percentile of the blocks' variances to compare the rounding with, so that the limit holds for the least noisy amp."""

MIN_PACKED_PIXELS = 10_000
"""Minimum size of a calib that is packed. Smaller ones, such as brighter-fatter kernels, are stored exactly."""

MIN_BYTE_BIAS_PIXELS = 4_000_000
"""Minimum size of a bias that may be stored in 8 bits. A smaller one would save too little for its coarser rounding."""

SAMPLED_ROWS = (3, 12)
"""Rows of a block that are sampled for its median. Odd and even rows differ in colour sensors, so both are used."""

MAX_STORED_INTEGER = 32_766
"""Maximum magnitude of a stored 16-bit integer before rounding."""

MAX_STORED_BYTE, BYTE_ZERO = 126, 128
"""The same for an 8-bit integer, and the number that is added to it, because FITS has only unsigned bytes."""

MAX_EXACT_STEPS = 1 << 23
"""Maximum offset (BZERO) in steps (BSCALE). Up to it, float32 represents every value exactly, so FITS readers agree."""

STRIP_ROWS = 32
"""Number of rows that are converted together, so that they stay in the processor's cache."""


@dataclass(frozen=True)
class PackedCalib:
    """The planes of a calib as they are stored.

    Attributes
    ----------
    counts : ndarray of shape (height, width), int16
        Number of exposures in each pixel; only for calibs below `MIN_PACKED_PIXELS`.
    missing_bits : ndarray of shape (height, ceil(width / 8)), uint8
        For larger calibs: the pixels without any exposure, as from `numpy.packbits` along the rows. For
        defects: all marked pixels, so that ISR can read an eighth of the bytes.
    """

    image: CalibPixels
    variance: CalibPixels | None = None
    counts: NDArray[np.int16] | None = None
    missing_bits: NDArray[np.uint8] | None = None


def pack_calib(
    kind: str,
    image: NDArray[np.float32],
    variance: NDArray[np.float32] | None = None,
    counts: NDArray[np.integer[Any]] | None = None,
) -> PackedCalib:
    """Return the stored form of a calib. It shares no memory with the arguments.

    Parameters
    ----------
    image, variance : ndarray of shape (height, width), float32
        Without a variance the noise is unknown, and the image is stored exactly.
    counts : ndarray of shape (height, width), integer
        Number of exposures in each pixel.

    Raises
    ------
    ValueError
        Raised if the image is not two-dimensional or not finite, or if another plane has a different shape.
    """
    if image.ndim != 2 or any(plane is not None and plane.shape != image.shape for plane in (variance, counts)):
        raise ValueError("a calib needs a two-dimensional image, and a variance and counts of the same shape")
    low, high = (float(image.min()), float(image.max())) if image.size else (0.0, 0.0)
    if not math.isfinite(high - low):
        raise ValueError("a calib cannot have NaN or infinite pixels")
    if image.size < MIN_PACKED_PIXELS:
        return PackedCalib(
            CalibPixels(image.astype(">f4")),
            None if variance is None else CalibPixels(variance.astype(">f4")),
            counts=None if counts is None else counts.astype(">i2"),
        )
    block_variances = None if variance is None else _measure_block_medians(variance)
    pixels, missing_bits = None, None if counts is None else np.packbits(counts == 0, axis=1)
    if kind == "defects" and low >= 0 and high <= np.iinfo(np.uint8).max:
        defect_bits = image.astype(np.uint8)
        if np.array_equal(defect_bits, image):
            pixels, missing_bits = CalibPixels(defect_bits), np.packbits(defect_bits, axis=1)
    # Other kinds keep 16 bits, because their scatter is measured with medians when defects are searched.
    elif (
        block_variances is not None
        and kind == "bias"
        and image.size >= MIN_BYTE_BIAS_PIXELS
        and (scaling := choose_scaling(low, high, block_variances, MAX_STORED_BYTE))
    ):
        step, offset = scaling
        pixels = _quantise(image, step, offset - BYTE_ZERO * step, np.dtype(np.uint8))
    elif block_variances is not None and (scaling := choose_scaling(low, high, block_variances)):
        pixels = _quantise(image, *scaling, np.dtype(">i2"))
    return PackedCalib(
        pixels or _copy_exactly(image),
        None if block_variances is None else BlockPixels(block_variances, plane_shape=image.shape),
        missing_bits=missing_bits,
    )


def choose_scaling(
    low: float, high: float, variances: NDArray[np.float32], max_integer: int = MAX_STORED_INTEGER
) -> tuple[float, float] | None:
    """Return the finest step and the offset with which the integers cover a range; None if that step is too coarse.

    The step is a power of two and the offset is a multiple of it, so the neutral values 0 and 1 stay exact.

    Examples
    --------
    >>> choose_scaling(-20.0, 100.0, np.array([6.0], np.float32))
    (0.001953125, 40.0)
    >>> choose_scaling(-1.0, 5000.0, np.array([0.01], np.float32)) is None
    True
    """
    (low_variance,) = quantiles.percentiles(variances[variances > 0], LOW_VARIANCE_PERCENTILE)
    middle = (low + high) / 2
    min_step = max(
        (high - low) / (2 * max_integer), abs(middle) / MAX_EXACT_STEPS, float(np.finfo(np.float32).eps) ** 2
    )
    step = 2.0 ** math.ceil(math.log2(min_step))
    is_fine_enough = step**2 / 12 <= MAX_ROUNDING_VARIANCE * low_variance
    return (step, step * round(middle / step)) if is_fine_enough and step <= 1 else None


def _copy_exactly(image: NDArray[np.float32]) -> CalibPixels:
    floats = empty_scratch_array(image.shape, ">f4")
    floats[:] = image
    return CalibPixels(floats)


def _quantise(image: NDArray[np.float32], step: float, offset: float, dtype: np.dtype[Any]) -> CalibPixels:
    integers = empty_scratch_array(image.shape, dtype)
    for first in range(0, len(image), STRIP_ROWS):
        strip = image[first : first + STRIP_ROWS] * np.float32(1 / step)
        np.rint(strip, out=strip)
        strip -= np.float32(offset / step)
        integers[first : first + STRIP_ROWS] = strip.astype(dtype.type)
    return CalibPixels(integers, step, offset)


def _measure_block_medians(variance: NDArray[np.float32]) -> NDArray[np.float32]:
    """Return the median of each block's positive, finite variances; 0 for a block without any."""
    height, width = variance.shape
    n_rows, n_columns = -(-height // VARIANCE_BLOCK_PX), -(-width // VARIANCE_BLOCK_PX)
    samples = np.zeros((n_rows, n_columns, len(SAMPLED_ROWS), VARIANCE_BLOCK_PX), dtype=np.float32)
    rows = np.zeros((n_rows, n_columns * VARIANCE_BLOCK_PX), dtype=np.float32)
    for index, row in enumerate(SAMPLED_ROWS):
        rows[:, :width] = variance[np.minimum(np.arange(0, height, VARIANCE_BLOCK_PX) + row, height - 1)]
        rows[~((rows > 0) & (rows < np.inf))] = 0
        samples[:, :, index] = rows.reshape(n_rows, n_columns, VARIANCE_BLOCK_PX)
    sorted_samples = samples.reshape(n_rows * n_columns, -1)
    sorted_samples.sort(axis=1)
    block_indices = np.arange(len(sorted_samples))
    last = sorted_samples.shape[1] - 1
    n_valid = np.count_nonzero(sorted_samples, axis=1)
    medians = (
        sorted_samples[block_indices, last - n_valid // 2]
        + sorted_samples[block_indices, last - (n_valid - 1).clip(0) // 2]
    ) / 2
    return np.asarray(medians, dtype=np.float32).reshape(n_rows, n_columns)
