"""Decide what the values of a file's pixels mean: their scale, and whether their level is that of the sky.

A raw has counts above a bias. Other programs write fractions of the full range or rates, and subtract a dark or the sky.
Both decisions are made here. All later steps take them from the metrics ``assumed_scale`` and ``is_sky_level_unknown``.
"""

import math
import re
from dataclasses import replace
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.gaussian import MAD_TO_SIGMA, MIN_SKY_TO_NOISE
from payloads.isr.inputs import IsrInputs
from payloads.plugin import Frame
from payloads.quantiles import percentiles
from rapid.definitions.exposure.header_values import HeaderValues
from rapid.image_files.xisf_files import FULL_SCALE_ADU

SAMPLE_STEP = 7
"""Step between the rows and columns that are sampled."""
N_LEVEL_SAMPLES = 65_536
"""Number of pixels that suffice for the level of a large image. They give it to 0.5 % of the noise."""
N_CLIPPED_SAMPLES, MIN_CLIPPED_FRACTION, MIN_FULL_RANGE_ADU = 4096, 0.25, 255
"""Number of pixels in which clipping is looked for, the fraction that must have the highest value, and the smallest range."""
MAX_FRACTION = 4.0
"""Highest value of an image in fractions of the full range. A flat raises saturated pixels in dark corners above 1."""

ELECTRONS = re.compile(r"electrons?|e-?(?![a-z])", re.IGNORECASE)
PER_SECOND = re.compile(r"/\s*s(ec(ond)?)?$|\bs\^?-1", re.IGNORECASE)
"""Patterns in the header's ``BUNIT``."""


def scale_to_counts(values: NDArray[Any], frame: Frame) -> None:
    """Convert floating-point fractions of the 16-bit range, or rates, to counts in place, and record the factor."""
    if values.dtype.kind != "f":
        return

    scale = 1.0
    if PER_SECOND.search(HeaderValues(frame.header).text("BUNIT") or ""):
        scale = frame.info.exposure_time_s or 1.0
    elif 0.0 < np.fmax.reduce(values[..., ::SAMPLE_STEP, :], axis=None) <= MAX_FRACTION:
        scale = FULL_SCALE_ADU if np.fmax.reduce(values, axis=None) <= MAX_FRACTION else 1.0

    if scale != 1.0:
        values *= np.float32(scale)
        frame.metrics["assumed_scale"] = scale


def _find_full_range(inputs: IsrInputs, counts: NDArray[Any], frame: Frame) -> IsrInputs:
    """Return the corrections with the highest count of the converter, if much of an image of the sky has that very value.

    Light has noise, so such pixels are saturated, whatever range the camera's definition assumes.
    """
    if len(frame.detector.amps) > 1 or not frame.info.image_type.is_sky:
        return inputs
    step = max(SAMPLE_STEP, math.isqrt(counts.size // N_CLIPPED_SAMPLES) | 1)
    sample = counts[..., ::step, ::step]
    highest = float(np.fmax.reduce(sample, axis=None))
    fraction = np.mean(sample == highest)

    has_silent_overscan = inputs.layout.serial_columns is not None and fraction == 1.0
    if has_silent_overscan or fraction < MIN_CLIPPED_FRACTION or not MIN_FULL_RANGE_ADU <= highest < inputs.adc_max:
        return inputs
    return replace(inputs, adc_max=int(highest))


def interpret_level(inputs: IsrInputs, counts: NDArray[Any], frame: Frame) -> IsrInputs:
    """Return the corrections for an image whose level is clipped, or too near to zero to give its noise.

    The variance of a pixel is that of the read noise plus its signal. Near zero, noise alone would make that sum negative,
    and the pixel would be masked as bad.

    Parameters
    ----------
    counts : ndarray of shape (..., height, width), ADU
        The pixels of the file.
    """
    inputs = _find_full_range(inputs, counts, frame)
    if inputs.layout.serial_columns is not None:
        return inputs  # The zero level is measured.

    step = max(SAMPLE_STEP, math.isqrt(counts.size // N_LEVEL_SAMPLES) | 1)  # It is odd, so that all colours count.
    sample = np.asarray(counts[..., ::step, ::step], dtype=np.float64)
    neighbours = counts[..., ::step, 2::step]  # On a colour sensor, these have the same colour.
    steps = np.abs(sample[..., : neighbours.shape[-1]] - neighbours)
    gain = float(inputs.gain.mean())
    noise = gain * MAD_TO_SIGMA * percentiles(steps, 50.0)[0] / math.sqrt(2.0)
    level = gain * (percentiles(sample, 50.0)[0] - inputs.pedestal_adu)

    has_own_calibs = inputs.bias is not None or inputs.dark is not None
    if has_own_calibs:
        level -= _measure_calib_level(inputs)
    if not level < MIN_SKY_TO_NOISE * noise:
        return inputs

    per_unit = inputs.electrons_per_unit
    if has_own_calibs:  # The level is known, but the bias may have drifted below that of its master.
        variance = inputs.noise_variance - min(level, 0.0) / per_unit
    else:
        variance = np.maximum(inputs.noise_variance, noise**2 - level / per_unit)
    if frame.info.image_type.is_sky:  # With a noise of a few electrons, its dips are deeper than its square.
        variance = np.maximum(variance, (MIN_SKY_TO_NOISE * noise - level) / per_unit)
    return replace(inputs, noise_variance=variance.astype(np.float32), is_level_known=has_own_calibs)


def _measure_calib_level(inputs: IsrInputs) -> float:
    """Return the median level that the bias and the dark subtract."""
    sampled = np.s_[:: 4 * SAMPLE_STEP, :: 4 * SAMPLE_STEP]
    bias_level, dark_rate = (
        0.0 if calib is None else percentiles(calib[sampled], 50.0)[0] for calib in (inputs.bias, inputs.dark)
    )
    return bias_level + dark_rate * inputs.dark_scale
