"""Tell the scatter that faint stars give the background from the noise of its pixels."""

import math

import numpy as np
from numpy.typing import NDArray

from payloads.quality.background_mesh import clipped_scatter
from payloads.quality.sky import SkyBackground
from payloads.quantiles import percentiles

N_SAMPLES = 4096
FOURTH_DIFFERENCE = np.array([1.0, -4.0, 6.0, -4.0, 1.0], np.float32) / np.float32(math.sqrt(70.0))
"""A filter that keeps the variance of white noise, and removes all but a thousandth of that of well-sampled stars."""
MIN_CROWDING = 1.5
"""Ratio of the variances below which the structure of the flat field can explain it."""
MIN_SKEW = 1.5
"""Minimum width of the bright side of the background's histogram, relative to the dark side. Stars only add light."""


def measure_crowding(image: NDArray[np.float32], sky: SkyBackground) -> float | None:
    """Return the variance of the background relative to that from pixel to pixel; None unless sources clearly raise it.

    Stripes from the electronics are smooth along one axis only, so the noisier axis counts.
    """
    n_taps = len(FOURTH_DIFFERENCE)
    if not sky.noise or min(image.shape) < n_taps:
        return None

    step = math.isqrt(image.size // N_SAMPLES) + 1
    noise = 0.0
    for axis in (1, 0):
        windows = np.lib.stride_tricks.sliding_window_view(image, n_taps, axis=axis)[::step, ::step]
        with np.errstate(invalid="ignore", over="ignore"):
            differences = (windows * FOURTH_DIFFERENCE).sum(axis=2)
        noise = max(noise, clipped_scatter(differences[np.isfinite(differences)]))
        if not 0.0 < MIN_CROWDING * noise**2 < sky.noise**2:
            return None

    block_step = max(step // sky.bin_factor, 1)
    low, middle, high = percentiles(sky.subtracted_image[::block_step, ::block_step], 5.0, 50.0, 95.0)
    return (sky.noise / noise) ** 2 if high - middle > MIN_SKEW * (middle - low) else None
