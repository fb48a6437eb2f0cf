"""Measure noise and gains from the differences of pairs of exposures."""

import numpy as np
from numpy.typing import NDArray

from payloads.combine.sampling import PAIR_ROW_STEP as ROW_STEP
from payloads.combine.stack import ImageStack
from payloads.isr.inputs import AmpLayout
from payloads.isr.statistics import clipped_statistics

MAX_LEVEL_DIFFERENCE = 0.05
"""Maximum fractional difference between the levels of a pair of flats."""


def _select_pixels(
    pair: NDArray[np.float32], layout: AmpLayout, amp: int
) -> tuple[NDArray[np.float32], NDArray[np.float32]]:
    """Return an amplifier's pixels that are finite in both images."""
    x0, y0 = (int(value) for value in layout.placements[amp, :2])
    first_row, end_row = -(-y0 // ROW_STEP), -(-(y0 + layout.data.height) // ROW_STEP)
    a, b = (plane[first_row:end_row, x0 : x0 + layout.data.width] for plane in pair)
    good = np.isfinite(a) & np.isfinite(b)
    return a[good], b[good]


def measure_pair_scatter(stack: ImageStack, layout: AmpLayout) -> NDArray[np.float64]:
    """Return the noise of one image of a stack, from the differences of pairs.

    Returns
    -------
    noise : ndarray of shape (n_amps,), in the unit of the stack
        Median over the pairs; NaN for an amp without two useful images.
    """
    scatters = np.full((max(stack.n_images // 2, 1), len(layout.names)), np.nan)
    for index in range(stack.n_images // 2):
        pair = stack.read_pair(2 * index, ROW_STEP)
        for amp in range(len(layout.names)):
            a, b = _select_pixels(pair, layout, amp)
            difference_statistics = clipped_statistics(a - b)
            scatters[index, amp] = difference_statistics[2] / np.sqrt(2.0) if difference_statistics else np.nan
    return _median_over_pairs(scatters)


def measure_pair_gains(
    stack: ImageStack, layout: AmpLayout, scales: NDArray[np.float64], noise: NDArray[np.float64]
) -> NDArray[np.float64]:
    """Return the ratio of each amp's true gain to the applied one.

    With the right gain, the variance of a difference is the sum of the levels (Poisson noise). If the true gain is r
    times smaller, the variance is r times too large. Read noise is subtracted.

    Parameters
    ----------
    stack
        Flats divided by their ``scales`` [electron].
    scales : ndarray of shape (n_images,)
    noise : ndarray of shape (n_images, n_amps)
        Expected deviation of a scaled pixel, from photon and read noise.

    Returns
    -------
    ratios : ndarray of shape (n_amps,)
        True gain over the applied one, median over pairs; NaN without a pair.

    Notes
    -----
    The brighter-fatter effect correlates neighbours and lowers the variance, so ratios are some percent high near full
    well.
    """
    n_amps = len(layout.names)
    ratios: list[NDArray[np.float64]] = []
    for first in range(0, stack.n_images - 1, 2):
        first_scale, second_scale = scales[first], scales[first + 1]
        if abs(first_scale - second_scale) > MAX_LEVEL_DIFFERENCE * max(first_scale, second_scale):
            continue
        pair = stack.read_pair(first, ROW_STEP)
        gain_ratios = np.full(n_amps, np.nan)
        for amp in range(n_amps):
            a, b = _select_pixels(pair, layout, amp)
            level_statistics = clipped_statistics(0.5 * (a + b))
            # The flats are already divided by their scales, so that drift of the lamp does not count as noise.
            difference_statistics = clipped_statistics(a - b)
            if level_statistics is None or difference_statistics is None or level_statistics[1] <= 0:
                continue
            mean_level = level_statistics[1]
            # The expected variance is the scaled photon noise plus the read noise of both images.
            photon_variance = mean_level * (1.0 / first_scale + 1.0 / second_scale)
            read_variance = max(0.0, noise[first, amp] ** 2 + noise[first + 1, amp] ** 2 - photon_variance)
            measured_photon_variance = difference_statistics[2] ** 2 - read_variance
            if measured_photon_variance > 0:
                gain_ratios[amp] = photon_variance / measured_photon_variance
        ratios.append(gain_ratios)
    return _median_over_pairs(np.reshape(ratios, (-1, n_amps)))


def _median_over_pairs(values: NDArray[np.float64]) -> NDArray[np.float64]:
    """Return each amp's median over the pairs in which it was measured; NaN if there are none."""
    return np.array([np.nanmedian(column) if np.isfinite(column).any() else np.nan for column in values.T])
