"""Find the detectors whose values of a metric of the sky have changed, and since when.

The sky changes all detectors alike. So each is compared with the median of the others in the same exposure, and only a
camera with fewer than three detectors with its own past.
"""

import warnings
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

MIN_EXPOSURES = 3
"""Number of values that are needed on either side of a change."""

MIN_DETECTORS_FOR_MEDIAN = 3

MIN_SIGNIFICANCE = 6.0
"""Size of a change in its standard errors. It is high because every exposure of every detector is a trial."""

MIN_FRACTION = 0.1
"""Smallest change that is listed, as a part of the typical value."""


@dataclass(frozen=True)
class DetectorStep:
    """A lasting change of one detector. ``index`` is that of the first exposure after it."""

    column: int
    index: int
    before: float
    after: float
    significance: float


def find_detector_steps(values: NDArray[np.float64]) -> list[DetectorStep]:
    """Return the clearest change of each detector that has one, the most significant first.

    Parameters
    ----------
    values : ndarray of shape (n_exposures, n_detectors)
        In order of time; NaN where there is no value.
    """
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", RuntimeWarning)  # An exposure may have no value at all.
        has_peers = values.shape[1] >= MIN_DETECTORS_FOR_MEDIAN
        common = np.nanmedian(values, axis=1) if has_peers else np.zeros(len(values))
    steps = (_find_step(values[:, column], values[:, column] - common, column) for column in range(values.shape[1]))
    return sorted(filter(None, steps), key=lambda step: -step.significance)


def _find_step(values: NDArray[np.float64], residuals: NDArray[np.float64], column: int) -> DetectorStep | None:
    (rows,) = np.nonzero(np.isfinite(residuals))
    if len(rows) < 2 * MIN_EXPOSURES:
        return None
    values, residuals = values[rows], residuals[rows]

    n_before = np.arange(MIN_EXPOSURES, len(rows) - MIN_EXPOSURES + 1)
    weights = np.sqrt(n_before * (len(rows) - n_before) / len(rows))
    sums = np.cumsum(residuals - residuals.mean())[n_before - 1]
    best = int(np.argmax(np.abs(sums) / weights))
    split = int(n_before[best])

    # Medians keep a few outliers from counting as a change.
    sides = residuals[:split], residuals[split:]
    change = abs(float(np.median(sides[1]) - np.median(sides[0])))
    # The scatter of each side includes its outliers. That of a short side is uncertain, and so is at least that of both.
    pooled = float(np.concatenate([side - side.mean() for side in sides]).std(ddof=2))
    error = float(np.sqrt(sum(max(side.std(ddof=1), pooled) ** 2 / len(side) for side in sides)))
    before, after = float(np.median(values[:split])), float(np.median(values[split:]))
    significance = change / max(error, 1e-9 * change, np.finfo(float).tiny)
    if significance < MIN_SIGNIFICANCE or change < MIN_FRACTION * min(abs(before), abs(after)):
        return None
    return DetectorStep(column, int(rows[split]), before, after, significance)
