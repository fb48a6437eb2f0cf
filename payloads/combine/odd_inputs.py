"""Find the exposures of a series that would make its master worse, because they are unlike the others or much noisier."""

import math
from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from payloads.combine.comparison import MAX_USUAL_FLAT_CHANGE
from payloads.isr.pixel_sample import measure_median, measure_scatter
from payloads.quantiles import median
from rapid.definitions.calib_admission import HARMLESS_NOISE_FRACTION

N_CELLS = 8
"""Number of cells along each axis in which exposures are compared. They are large, so that stars and noise do not count."""
N_SAMPLES = 256
"""Approximate number of rows, and of columns, that are read."""

MIN_INPUTS = 3
"""Number of exposures from which an odd one can be told from the others."""

MAX_DEVIATION_RATIO = 3.0
"""Largest deviation of an exposure from the series, relative to the usual one. One below the noise does no harm."""

MAX_BIAS_NOISE_RATIO = 1.15
"""Largest ratio of a bias's noise to that of the others. A noisier one had another temperature, or interference."""

MAX_NOISE_RATIO = 3.0
"""Largest ratio of a scaled exposure's noise to that of the best ones. It then adds more noise than eight of them do."""


@dataclass(frozen=True)
class InputSignature:
    """What is compared of one exposure, in the unit of the master.

    Attributes
    ----------
    levels
        The median of each cell; 0 for one without valid pixels.
    expected_noise, measured_noise
        The noise of a pixel from read noise and signal, and from the differences of pixels.
    """

    levels: NDArray[np.float64]
    expected_noise: float
    measured_noise: float

    @classmethod
    def of(cls, image: NDArray[np.float32], *, expected_noise: float) -> "InputSignature":
        """Measure a scaled exposure whose invalid pixels are NaN. Even steps select one colour of a colour sensor."""
        row_step, column_step = (2 * max(side // (2 * N_SAMPLES), 1) for side in image.shape)
        sample = image[::row_step, ::column_step]
        levels = [
            measure_median(cell)
            for band in np.array_split(sample, N_CELLS)
            for cell in np.array_split(band, N_CELLS, axis=1)
        ]
        # A median of whole counts changes in steps, so it only sets the limit for the standard deviation.
        differences = np.diff(sample, axis=1)
        kept = differences[np.abs(differences) <= 5.0 * max(measure_scatter(differences), expected_noise)]
        return cls(np.array(levels), expected_noise, float(kept.std()) / math.sqrt(2.0) if kept.size else 0.0)


def find_odd_inputs(kind: str, signatures: Sequence[InputSignature]) -> dict[int, str]:
    """Return the reason for each exposure to leave out, by its index in time, the worst kinds first. At least two remain."""
    if len(signatures) < MIN_INPUTS:
        return {}
    noises = np.array([signature.expected_noise for signature in signatures])
    is_noisy = noises > MAX_NOISE_RATIO * np.sort(noises)[1]
    if _estimate_variance(noises[~is_noisy]) >= _estimate_variance(noises):
        is_noisy[:] = False
    odd = dict.fromkeys(np.flatnonzero(is_noisy).tolist(), "it would add more noise than it removes")

    others = np.flatnonzero(~is_noisy).tolist()
    unlike = _find_unlike(kind, [signatures[index] for index in others])
    if 2 * len(unlike) < len(others):
        odd |= {others[position]: reason for position, reason in unlike.items()}

    kept = [index for index in others if index not in odd]
    n_glowing = 0 if kind == "flat" else _count_glowing([signatures[index] for index in kept])
    return odd | dict.fromkeys(kept[:n_glowing], "it has a glow that was still fading")


def measure_series_scatter(kind: str, signatures: Sequence[InputSignature]) -> float:
    """Return the rms by which the levels of the cells differ between the exposures."""
    if len(signatures) < 2:
        return 0.0
    return float(np.sqrt(_stack_levels(kind, signatures).var(axis=0, ddof=1).mean()))


def _estimate_variance(noises: NDArray[np.float64]) -> float:
    return float(np.mean(noises**2)) / len(noises)


def _stack_levels(kind: str, signatures: Sequence[InputSignature]) -> NDArray[np.float64]:
    levels = np.array([signature.levels for signature in signatures])
    if kind == "flat":  # The colour of the twilight changes.
        levels /= np.maximum(levels.mean(axis=1, keepdims=True), 1e-6)
    return levels


def _count_glowing(signatures: Sequence[InputSignature]) -> int:
    """Return the number of first exposures whose excess over the later half harms the master more than they help it.

    Such a glow adds up, although no exposure has enough of it to be unlike the others.
    """
    if len(signatures) <= MIN_INPUTS:
        return 0
    levels = np.array([signature.levels for signature in signatures])
    noises = np.array([signature.expected_noise for signature in signatures])
    later_levels = levels[len(levels) // 2 :]
    excess = levels - later_levels.mean(axis=0)

    wander = later_levels.mean(axis=1).std(ddof=1)
    n_raised = int(np.argmin(excess.mean(axis=1) > MAX_DEVIATION_RATIO * wander))
    errors = [np.mean(excess[n:].mean(axis=0) ** 2) + _estimate_variance(noises[n:]) for n in range(n_raised + 1)]
    return int(np.argmin(errors))


def _find_unlike(kind: str, signatures: Sequence[InputSignature]) -> dict[int, str]:
    levels = _stack_levels(kind, signatures)
    deviations = np.sqrt(np.mean((levels - np.median(levels, axis=0)) ** 2, axis=1))
    usual_deviation = median(deviations)
    usual_noise = median([signature.measured_noise for signature in signatures])

    unlike = {}
    for index, signature in enumerate(signatures):
        tolerance = MAX_USUAL_FLAT_CHANGE if kind == "flat" else HARMLESS_NOISE_FRACTION * signature.expected_noise
        if deviations[index] > math.hypot(2.0 * tolerance, MAX_DEVIATION_RATIO * usual_deviation):
            unlike[index] = f"its {'illumination' if kind == 'flat' else 'level'} is unlike that of the others"
        elif kind == "bias" and signature.measured_noise > MAX_BIAS_NOISE_RATIO * usual_noise:
            unlike[index] = "it is noisier than the others"
    return unlike
