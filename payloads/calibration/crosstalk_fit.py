"""Measure the crosstalk between amps on any image with bright stars or spots.

On a corrected image it measures the residual crosstalk, which verifies the coefficients.
"""

from dataclasses import dataclass

import numpy as np
import sep
from numpy.typing import NDArray

from payloads.isr.inputs import AmpLayout
from payloads.isr.statistics import clipped_statistics
from payloads.mask import CR, NOT_FOR_STATISTICS

THRESHOLD_ELECTRON = 10_000.0
"""Minimum brightness of source pixels [electron]. A coefficient of 1e-4 then gives one electron."""
BACKGROUND_PX = 64
"""Side of the boxes in which the background is estimated [px]."""
CLIP_SIGMA = 4.0
MIN_PIXELS = 10
"""Minimum number of pixels for a background or a coefficient."""


@dataclass(frozen=True)
class Crosstalk:
    """Coefficients ``[target amp, source amp]`` with their errors, arrays of shape (n_amps, n_amps), float64.

    NaN on the diagonal, and where too few bright pixels of the source were read together with usable ones of the target.
    """

    coefficient: NDArray[np.float64]
    error: NDArray[np.float64]
    n_pixels: NDArray[np.int64]


def to_readout_order(plane: NDArray[np.generic], layout: AmpLayout) -> NDArray[np.generic]:
    """Return the amps' pixels in the order of the read-out.

    Returns
    -------
    stack : ndarray of shape (n_amps, height, width)
    """
    amp_images = []
    for x0, y0, flip_x, flip_y in layout.placements:
        amp_image = plane[y0 : y0 + layout.data.height, x0 : x0 + layout.data.width]
        amp_images.append(amp_image[:: -1 if flip_y else 1, :: -1 if flip_x else 1])
    return np.stack(amp_images)


def _weighted_median(values: NDArray[np.float64], weights: NDArray[np.float64]) -> float:
    order = np.argsort(values)
    cumulative_weight = np.cumsum(weights[order])
    return float(values[order[int(np.searchsorted(cumulative_weight, 0.5 * cumulative_weight[-1]))]])


def measure_crosstalk(
    image: NDArray[np.float32],
    mask: NDArray[np.int32],
    layout: AmpLayout,
    *,
    threshold_electron: float = THRESHOLD_ELECTRON,
) -> Crosstalk:
    """Fit every amp's pixels as a linear function of bright pixels read at the same time in the others.

    Parameters
    ----------
    image : ndarray of shape (height, width), float32, electron
        Assembled; a sky without steep gradients. Not modified.
    mask : ndarray of the same shape, int32
        Bad and saturated pixels and cosmic rays are left out in source and target.
    layout
        Positions and read-out directions of the amps.
    threshold_electron
        Minimum height of a source pixel above its amp's sky.

    Returns
    -------
    Crosstalk

    Notes
    -----
    The fit goes through the origin, relative to each amp's background. Outliers by more than four standard deviations,
    such as the target's own stars, are clipped three times.
    """
    amp_images = to_readout_order(image, layout).astype(np.float64)
    is_usable = (to_readout_order(mask, layout).astype(np.int64) & (NOT_FOR_STATISTICS | CR)) == 0
    n_amps = len(amp_images)
    sigma = np.full(n_amps, np.nan)
    for amp in range(n_amps):
        if is_usable[amp].any():
            amp_images[amp] -= np.median(amp_images[amp][is_usable[amp]])
    # Measure the background at readout positions where no amp is bright, because crosstalk ghosts would raise it.
    is_faint_in_all_amps = ~(amp_images > threshold_electron).any(axis=0)
    for amp in range(n_amps):
        is_background = is_usable[amp] & is_faint_in_all_amps
        if np.count_nonzero(is_background) < MIN_PIXELS:
            continue
        amp_images[amp] -= sep.Background(
            amp_images[amp], mask=~is_background, bw=BACKGROUND_PX, bh=BACKGROUND_PX
        ).back()
        statistics = clipped_statistics(amp_images[amp][is_background])
        if statistics is not None:
            sigma[amp] = max(statistics[2], 1e-6)
            # Subtract the mean of these pixels, including the wings of stars, with the same clipping as in the fit.
            is_unclipped = is_background & (np.abs(amp_images[amp]) < CLIP_SIGMA * sigma[amp])
            amp_images[amp] -= amp_images[amp][is_unclipped].mean()
    coefficient = np.full((n_amps, n_amps), np.nan)
    error = np.full((n_amps, n_amps), np.nan)
    n_pixels = np.zeros((n_amps, n_amps), dtype=np.int64)
    for source in range(n_amps):
        bright = is_usable[source] & (amp_images[source] > threshold_electron)
        source_values = amp_images[source][bright]
        for target in range(n_amps):
            if target == source or not np.isfinite(sigma[target]):
                continue
            target_values, good = amp_images[target][bright], is_usable[target][bright]
            if np.count_nonzero(good) < MIN_PIXELS:
                continue
            # Start from a median, because the target amp may have a real star at the position of a ghost.
            slope = _weighted_median(target_values[good] / source_values[good], source_values[good])
            keep = good
            for _ in range(3):
                keep = good & (np.abs(target_values - slope * source_values) < CLIP_SIGMA * sigma[target])
                if np.count_nonzero(keep) < MIN_PIXELS:
                    break
                slope = float(np.sum(source_values[keep] * target_values[keep]) / np.sum(source_values[keep] ** 2))
            n_pixels[target, source] = np.count_nonzero(keep)
            if n_pixels[target, source] >= MIN_PIXELS:
                coefficient[target, source] = slope
                error[target, source] = sigma[target] / np.sqrt(np.sum(source_values[keep] ** 2))
    return Crosstalk(coefficient, error, n_pixels)
