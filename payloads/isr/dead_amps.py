"""Find amplifiers without signal.

This module needs only numpy, because the grading of exposures also uses it, in processes that do not load numba.
"""

from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.quantiles import percentiles

DEAD_NOISE_FRACTION = 0.25
"""An amplifier with less than this fraction of the typical read noise is dead."""
DEAD_LEVEL_E, MIN_LIT_LEVEL_E = 5.0, 50.0
"""An amplifier with a level below `DEAD_LEVEL_E` is dead if the brightest are above `MIN_LIT_LEVEL_E` [electron]."""


def is_illuminated(level_e: NDArray[Any]) -> bool:
    """Return whether the brightest amplifiers are illuminated. The median is not used, because most may be dead."""
    return percentiles(level_e, 90)[0] > MIN_LIT_LEVEL_E


def find_dead_amps(noise_e: NDArray[Any], level_e: NDArray[Any], *, usual_noise_e: float) -> NDArray[np.bool_]:
    """Return which amps have no signal.

    Parameters
    ----------
    noise_e, level_e : ndarray of shape (n_amps,), float64
        Read noise in the overscan, and median of the image [electron]; NaN where unknown.
    usual_noise_e
        Read noise of a normal amp [electron]; NaN if unknown.

    Examples
    --------
    >>> find_dead_amps(np.array([6.0, 1.0, 6.0]), np.array([300.0, 290.0, 0.0]), usual_noise_e=6.0).tolist()
    [False, True, True]
    """
    with np.errstate(invalid="ignore"):
        dead = noise_e < DEAD_NOISE_FRACTION * usual_noise_e
        return dead | (is_illuminated(level_e) & (level_e < DEAD_LEVEL_E))
