"""Decide whether a sensor has colour filters: by its header, or else by the pattern that they leave in its pixels.

The payload ``isr`` decides this once for each frame, before a flat removes the pattern. All later steps read
`payloads.plugin.Frame.has_colour_filters`.
"""

import math
from collections.abc import Mapping
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.isr.statistics import clipped_statistics

BAYER_KEYS = ("BAYERPAT", "COLORTYP", "CFAPATTN", "CFA_PAT", "CFA", "BAYER", "FILTER")
"""Header keys with the order of the filters: RGGB, GBRG, ..."""

N_SAMPLED_BLOCKS = 16_384
"""Number of 2x2 blocks that are compared. They give the level of a colour to 1 % of the noise."""
MIN_CONTRAST_SIGMA = 8.0
"""Minimum difference between two colours, in standard errors."""
MIN_CONTRAST_TO_NOISE = 0.15
"""Minimum difference between two colours, relative to a pixel's noise. Less would add under 1 % to any scatter."""
MAX_GREEN_DIFFERENCE = 0.25
"""Maximum difference between the two green pixels, relative to that between the colours."""


def names_colour_filters(header: Mapping[str, Any]) -> bool:
    """Return whether a header describes a colour filter array.

    Examples
    --------
    >>> names_colour_filters({"BAYERPAT": "RGGB"}), names_colour_filters({"COLORTYP": "mono"})
    (True, False)
    """
    values = (str(header.get(key) or "").strip().upper() for key in BAYER_KEYS)
    return any(len(pattern) == 4 and set(pattern) == {"R", "G", "B"} for pattern in values)


def shows_colour_filters(counts: NDArray[Any]) -> bool:
    """Return whether the four pixels of an image's 2x2 blocks have the levels of a Bayer pattern.

    Its two green pixels lie on a diagonal and agree, while red or blue differs from them. The alternating rows or columns
    of a monochrome sensor make both diagonals differ instead.

    Examples
    --------
    >>> noise = np.random.default_rng(1).normal(500, 10, (200, 200))
    >>> patterns = [[0, 0], [0, 0]], [[30, 0], [30, 0]], [[30, 0], [0, -20]]
    >>> [shows_colour_filters(noise + np.tile(pattern, (100, 100))) for pattern in patterns]
    [False, False, True]
    """
    height, width = (side // 2 * 2 for side in counts.shape)
    step = 2 * max(1, math.isqrt(height * width // (4 * N_SAMPLED_BLOCKS)))
    samples = [counts[row:height:step, column:width:step].ravel() for row in (0, 1) for column in (0, 1)]
    blocks = np.array(samples, dtype=np.float32)
    # Indexing with a mask would give the result the order of Fortran, in which the sums below take ten times as long.
    blocks = blocks.compress(np.isfinite(blocks).all(axis=0), axis=1)

    # Stars and gradients cancel in the differences within a block.
    levels, scatters = [], []
    for differences in blocks - blocks.mean(axis=0):
        if (statistics := clipped_statistics(differences)) is None:
            return False
        levels.append(statistics[1])
        scatters.append(statistics[2])

    contrast, noise = max(levels) - min(levels), max(scatters)
    min_contrast = noise * max(MIN_CONTRAST_TO_NOISE, MIN_CONTRAST_SIGMA * math.sqrt(2.0 / blocks.shape[1]))
    green_difference = min(abs(levels[0] - levels[3]), abs(levels[1] - levels[2]))
    return contrast > min_contrast and green_difference < MAX_GREEN_DIFFERENCE * contrast
