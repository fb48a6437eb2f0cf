"""Find single stars whose cores have faded since an earlier exposure of the field, while the other stars have not.

`payloads.verdict.features.areas` needs several bright stars in each grid cell of a CCD. This test needs only a few in the
whole field, and it also works on top of a galaxy or a nebula. It does not show what has happened to the stars.
"""

import math

import numpy as np

from payloads.quality.area_grid import Array
from payloads.quantiles import median, percentiles
from payloads.verdict.features.groups.photometry import FadedStars
from payloads.verdict.features.groups.record import round_estimate

MIN_STARS = 4
MIN_FADING_MAG, MIN_FADING_SIGMA = 0.1, 2.5
"""Minimum fading of a star's central pixels relative to the unfaded stars, in magnitudes and in standard errors."""
UNFADED_PERCENTILE = 25.0
"""Percentile of the magnitude changes that is taken as the level of the unfaded stars."""
FADED_COUNT_SIGMA = 0.35
"""Standard deviation of the number of stars that fade by chance. One variable star is then less than three sigma."""


def find_faded_stars(fading_mag: Array, error_mag: Array, *, fwhm_ratio: float = 1.0) -> FadedStars | None:
    """Return the effective exposure time lost to stars that have faded more than the others; None for too few stars.

    Parameters
    ----------
    fading_mag, error_mag : ndarray of shape (n_stars,)
        The change of each star's core magnitude (the flux of its central pixels), and its error.
    fwhm_ratio
        The FWHM relative to that of the earlier exposure. A star that has not become sharper with the others has not faded.

    Examples
    --------
    >>> faded = find_faded_stars(np.array([0.0, 0.01, -0.01, 0.0, 0.75, 0.75]), np.full(6, 0.03))
    >>> faded.n_faded, round(faded.loss.value, 2)
    (2, 0.25)
    """
    if len(fading_mag) < MIN_STARS:
        return None
    # The unfaded level is set by the lowest upper limits (value plus error), so that noisy stars do not determine it.
    initial_level = percentiles(fading_mag + error_mag, UNFADED_PERCENTILE)[0]
    is_unfaded = np.abs(fading_mag - initial_level) < 2.0 * error_mag
    unfaded_level = float(
        np.average(fading_mag[is_unfaded], weights=error_mag[is_unfaded] ** -2) if is_unfaded.any() else initial_level
    )
    # Stars that have brightened show a fault of the earlier exposure, not of this one.
    unfaded_level = max(unfaded_level, min(median(fading_mag), 0.0))
    # A Gaussian weight takes 2 s² / (s² + w²) as much of a star of the width w as of one of its own width s.
    unsharpened_mag = max(2.5 * math.log10((1.0 + fwhm_ratio**-2) / 2.0), 0.0)
    excess_mag = fading_mag - unfaded_level - unsharpened_mag
    has_faded = excess_mag > np.maximum(MIN_FADING_SIGMA * error_mag, MIN_FADING_MAG)
    loss = np.sum(1.0 - 10.0 ** (-0.8 * excess_mag[has_faded])) / len(fading_mag)
    return FadedStars(
        loss=round_estimate(float(loss), FADED_COUNT_SIGMA / len(fading_mag)),
        n_faded=int(np.count_nonzero(has_faded)),
        n_compared=len(fading_mag),
    )
