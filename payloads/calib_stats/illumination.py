"""Measure how uneven light raises the scatter of a flat-fielded flat, which is no fault of the amplifier."""

import numpy as np
from numpy.typing import NDArray

from payloads.calib_pixels import CalibPixels
from payloads.calib_stats.kernels import MIN_GOOD_PIXELS, RegionStatistics
from payloads.plugin import Metric
from rapid.definitions.camera.models import Amp

N_SAMPLES_PER_AXIS = 100
MAX_DEVIATION_SIGMA = 5.0
"""Pixels that are farther from the mean do not enter the clipped scatter either."""


def measure_illumination(
    residual: NDArray[np.float32], flat: CalibPixels, amp: Amp, statistics: RegionStatistics
) -> dict[str, Metric]:
    """Return the metrics of one amplifier; none if too few of its pixels are lit.

    ``residual_flat_factor`` is the mean of the flat's inverse, by which the variance of the photons is magnified.
    ``residual_gradient_variance_e2`` is the variance of a plane through the residual. A lamp's gradient changes, and the
    observatory removes it from its certified flats.
    """
    box = amp.trimmed
    rows = slice(box.y0, box.y1, max(box.height // N_SAMPLES_PER_AXIS, 1))
    columns = slice(box.x0, box.x1, max(box.width // N_SAMPLES_PER_AXIS, 1))
    deviation = residual[rows, columns] - statistics.mean
    response = flat[rows, columns]
    is_used = (np.abs(deviation) <= MAX_DEVIATION_SIGMA * statistics.stdev) & (response > 0)
    if np.count_nonzero(is_used) < MIN_GOOD_PIXELS:
        return {}

    y, x = np.nonzero(is_used)
    design = np.column_stack((np.ones(len(x)), x, y))
    coefficients = np.linalg.lstsq(design, deviation[is_used], rcond=None)[0]
    return {
        "residual_flat_factor": float(np.mean(1.0 / response[is_used])),
        "residual_gradient_variance_e2": float(np.var(design @ coefficients)),
    }
