"""Correct the variance of an image whose zero level is too low, because its sky was subtracted or its bias has drifted.

The variance of a pixel is that of the read noise plus its signal. Without its sky, an image has negative pixels for
which that sum is negative, and they would be masked as bad. The same happens to a short exposure of a camera without an
overscan, if its bias level has drifted below that of the master bias.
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


def _with_bias_drift(inputs: IsrInputs, sample: NDArray[np.float64]) -> IsrInputs:
    """Return inputs whose variance does not count the negative level that remains after the calibs are subtracted."""
    sampled = np.s_[:: 4 * SAMPLE_STEP, :: 4 * SAMPLE_STEP]
    bias_level, dark_rate = (
        0.0 if calib is None else percentiles(calib[sampled], 50.0)[0] for calib in (inputs.bias, inputs.dark)
    )
    level = percentiles(sample, 50.0)[0] * float(inputs.gain.mean()) - bias_level - dark_rate * inputs.dark_scale
    if not level < 0.0:
        return inputs
    noise_variance = inputs.noise_variance - level / inputs.electrons_per_unit
    return replace(inputs, noise_variance=noise_variance.astype(np.float32))


def with_subtracted_sky_noise(inputs: IsrInputs, counts: NDArray[Any]) -> IsrInputs:
    """Return inputs whose noise includes that of a subtracted sky; the same inputs for an image that has its sky.

    Parameters
    ----------
    counts : ndarray of shape (..., height, width), ADU
        The pixels of the file.
    """
    if inputs.layout.serial_columns is not None:
        return inputs  # The zero level is measured, so the sign of the counts means nothing.
    sample = np.asarray(counts[..., ::SAMPLE_STEP, ::SAMPLE_STEP], dtype=np.float64).ravel()
    if inputs.bias is not None or inputs.dark is not None:
        return _with_bias_drift(inputs, sample)
    if np.count_nonzero(sample < 0) <= MIN_NEGATIVE_FRACTION * sample.size:
        return inputs
    low, level, high = percentiles(sample[np.isfinite(sample)], *NOISE_PERCENTILES)
    missing_variance = (0.5 * (high - low) * inputs.gain) ** 2 - level * inputs.gain / inputs.electrons_per_unit
    return replace(inputs, noise_variance=np.maximum(inputs.noise_variance, missing_variance).astype(np.float32))
