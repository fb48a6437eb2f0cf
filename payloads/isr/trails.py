"""Correct the bias level of rows whose overscan has a trail of deferred charge from a bright source.

A trail fades along the overscan, while a bias level is constant. The *trail excess* of a row is the mean of the first
quarter of its overscan minus that of the last. Rows with a trail get the level of neighbouring rows.
"""

from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.gaussian import MAD_TO_SIGMA
from payloads.quantiles import median, medians

MIN_TRAIL_SIGMA = 4.0
"""Minimum height of a row's trail excess above the typical one, in standard deviations."""
MIN_LEVEL_EXCESS_SIGMA = 5.0
"""Minimum excess of a row's level over that of neighbouring rows, in standard deviations. A row counts as trailed only if
it passes both tests, which noise alone is very unlikely to cause.
"""
N_SAMPLE = 512
"""Minimum number of rows in the sample from which the typical trail excess is measured."""
N_NEIGHBOUR_ROWS = 5
"""Number of rows on both sides of a trailed row whose median level replaces its own."""


def measure_trail_excess(overscan: NDArray[Any], axis: int) -> NDArray[np.float32]:
    """Return, for every row, the mean of the first quarter of its overscan minus that of the last [ADU].

    Parameters
    ----------
    overscan : ndarray, ADU
        Columns in the order of the read-out, along ``axis``.
    """
    n = overscan.shape[axis]
    quarter = max(1, n // 4)
    columns = np.moveaxis(overscan, axis, 0)
    dtype = np.int32 if overscan.dtype.kind == "i" else np.float32
    trail_excess = columns[:quarter].sum(axis=0, dtype=dtype) - columns[n - quarter :].sum(axis=0, dtype=dtype)
    return np.asarray(trail_excess, dtype=np.float32) / np.float32(quarter)


def fix_trailed_levels(levels: NDArray[np.float32], trail_excess: NDArray[np.float32]) -> None:
    """Replace the levels of rows with residual charge in their overscan by those of neighbouring rows, in place.

    Parameters
    ----------
    levels, trail_excess : ndarray of shape (n_amps, n_rows), float32, ADU
    """
    sample = trail_excess[:, :: max(1, trail_excess.shape[1] // N_SAMPLE)]
    typical_excess = medians(sample)[:, None]
    scatter = MAD_TO_SIGMA * medians(np.abs(sample - typical_excess))[:, None]
    is_candidate = trail_excess > typical_excess + MIN_TRAIL_SIGMA * scatter
    for amp in np.flatnonzero(is_candidate.any(axis=1)):
        amp_levels = levels[amp]
        good_rows = np.flatnonzero(~is_candidate[amp] & np.isfinite(amp_levels))
        if len(good_rows) < 2 * N_NEIGHBOUR_ROWS:
            continue
        rows = np.flatnonzero(is_candidate[amp])
        first = np.clip(np.searchsorted(good_rows, rows) - N_NEIGHBOUR_ROWS, 0, len(good_rows) - 2 * N_NEIGHBOUR_ROWS)
        neighbour_levels = medians(amp_levels[good_rows[first[:, None] + np.arange(2 * N_NEIGHBOUR_ROWS)]])
        # Use differences of neighbours, so that a slow drift does not count as noise. Levels are medians of whole
        # counts, so differences of half a count do not count either.
        noise = max(MAD_TO_SIGMA * median(np.abs(np.diff(amp_levels[good_rows]))) / np.sqrt(2.0), 0.5)
        is_trailed = amp_levels[rows] - neighbour_levels > MIN_LEVEL_EXCESS_SIGMA * noise
        amp_levels[rows[is_trailed]] = neighbour_levels[is_trailed]
