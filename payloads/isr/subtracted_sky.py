"""Allow for the noise of a sky that another program has subtracted.

The variance of a pixel is that of the read noise plus its signal. Without its sky, an image has negative pixels for
which that sum is negative, and they would be masked as bad.
"""

from dataclasses import replace
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.isr.inputs import IsrInputs
from payloads.quantiles import percentiles

SAMPLE_STEP = 7
"""Step between the rows and columns that are sampled."""
NOISE_PERCENTILES = (15.87, 50.0, 84.13)
"""The percentiles of a normal distribution at -1, 0 and +1 standard deviations."""
MIN_NEGATIVE_FRACTION = 0.01
"""Fraction of negative counts above which the sky has been subtracted. A camera writes none."""


def with_subtracted_sky_noise(inputs: IsrInputs, counts: NDArray[Any]) -> IsrInputs:
    """Return inputs whose noise includes that of a subtracted sky; the same inputs for an image that has its sky.

    Parameters
    ----------
    counts : ndarray of shape (..., height, width), ADU
        The pixels of the file.
    """
    if inputs.layout.serial_columns is not None or inputs.bias is not None:
        return inputs  # The zero level is measured, so the sign of the counts means nothing.
    sample = np.asarray(counts[..., ::SAMPLE_STEP, ::SAMPLE_STEP], dtype=np.float64).ravel()
    if np.count_nonzero(sample < 0) <= MIN_NEGATIVE_FRACTION * sample.size:
        return inputs
    low, level, high = percentiles(sample[np.isfinite(sample)], *NOISE_PERCENTILES)
    missing_variance = (0.5 * (high - low) * inputs.gain) ** 2 - level * inputs.gain / inputs.electrons_per_unit
    return replace(inputs, noise_variance=np.maximum(inputs.noise_variance, missing_variance).astype(np.float32))
