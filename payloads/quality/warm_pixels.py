"""Recognise warm pixels that share their charge with their neighbours, and so look like sharp stars."""

import numpy as np
from numpy.typing import NDArray

MAX_FWHM_PX, MAX_OFFSET_PX = 1.5, 0.08
"""Maximum FWHM of such a pixel, and the distance of its centroid from the pixel's centre."""
MIN_CENTRED, MIN_CENTRED_FRACTION = 5, 0.6
"""Number and fraction of the narrow sources that must be so centred."""


def mark_warm_pixels(x: NDArray[np.float64], y: NDArray[np.float64], fwhm_px: NDArray[np.float64]) -> NDArray[np.bool_]:
    """Return the narrow sources if most of them are centred on a pixel. The sky does not know the grid of pixels.

    Examples
    --------
    >>> centres, anywhere = np.arange(9.0), 1.37 * np.arange(9.0)
    >>> cases = ((centres, 1.0), (anywhere, 1.0), (centres, 3.0))
    >>> [int(mark_warm_pixels(x, x, np.full(9, fwhm_px)).sum()) for x, fwhm_px in cases]
    [9, 0, 0]
    """
    is_narrow = fwhm_px < MAX_FWHM_PX
    offsets_px = np.abs((np.array([x, y])[:, is_narrow] + 0.5) % 1.0 - 0.5).max(axis=0)
    n_centred = np.count_nonzero(offsets_px < MAX_OFFSET_PX)
    return np.asarray(is_narrow & (n_centred >= max(MIN_CENTRED, MIN_CENTRED_FRACTION * len(offsets_px))))
