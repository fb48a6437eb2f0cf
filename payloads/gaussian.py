"""Ratios between the measures of a Gaussian's width, and the limits that separate stars from cosmic rays and sky from noise."""

import math

MAD_TO_SIGMA = 1.4826
"""Ratio of the standard deviation to the median absolute deviation."""

SIGMA_TO_FWHM = math.sqrt(8.0 * math.log(2.0))
"""Ratio of the full width at half maximum to the standard deviation: 2.3548."""

MAX_HIT_FWHM_PX = 1.8
"""Maximum FWHM of a cosmic ray along its shorter axis. Its charge diffuses by less than a pixel."""

MAX_ROUGH_STAR_PX = 2.5
"""FWHM up to which a star with a sharp peak is as rough as a group of hits or warm pixels."""

MIN_SKY_TO_NOISE = 3.0
"""Minimum background in units of a pixel's noise. Without an overscan, the bias level can drift by that much."""
