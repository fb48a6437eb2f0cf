"""Count the single bright pixels of an image. A robust noise ignores them, but they spoil the fluxes of stars."""

import numpy as np
from numpy.typing import NDArray

from payloads.quality.sky import SkyBackground
from payloads.quality.spikes import MAX_NEIGHBOUR_FRACTION, NOISE_ALLOWANCE

N_SAMPLES_PER_SIDE = 96
MIN_SPECKLE_SIGMA = 5.0
"""Height of a speckle above its neighbours, in units of a pixel's noise."""
MIN_FRACTION = 0.002
"""The smallest fraction that the sample can measure."""


def measure_speckled_fraction(image: NDArray[np.float32], sky: SkyBackground) -> float | None:
    """Return the fraction of the pixels that are far brighter than the sky, while their neighbours are not; None if few are."""
    if sky.level is None or not sky.noise or min(image.shape) < N_SAMPLES_PER_SIDE:
        return None
    height, width = image.shape
    row_step, column_step = (side // N_SAMPLES_PER_SIDE | 1 for side in image.shape)

    def sample(dy: int, dx: int) -> NDArray[np.float32]:
        return image[1 + dy : height - 1 + dy : row_step, 1 + dx : width - 1 + dx : column_step]

    neighbours = np.array([sample(0, -1), sample(0, 1), sample(-1, 0), sample(1, 0)])
    peak = sample(0, 0) - neighbours.max(axis=0)
    is_alone = np.ptp(neighbours, axis=0) < MAX_NEIGHBOUR_FRACTION * peak + NOISE_ALLOWANCE * sky.noise
    is_alone &= neighbours.min(axis=0) - sky.level < MAX_NEIGHBOUR_FRACTION * peak + NOISE_ALLOWANCE * sky.noise
    fraction = float(np.mean(is_alone & (peak > MIN_SPECKLE_SIGMA * sky.noise)))
    return round(fraction, 4) if fraction >= MIN_FRACTION else None
