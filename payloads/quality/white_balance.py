"""Make the stars of a colour sensor grey, so that their shapes and fluxes do not depend on the pixels on which they fall.

The sky of such an image is grey already (`payloads.isr.colours`), but each colour still gets another part of the
starlight. The light above the background is therefore scaled, with factors that keep the flux of the typical star.
The sky and the detection use the unscaled pixels, whose noise is lower and does not depend on the stars.
"""

import math

import cv2
import numpy as np
from numpy.typing import NDArray

from payloads.indices import round_to_index
from payloads.quality.saturation import select_unsaturated
from payloads.quality.sky import SkyBackground, Sources
from payloads.quantiles import medians, robust_scatter

STRIP_ROWS = 32
"""Number of rows that are balanced at a time. It is even, so that each strip begins with the same colour."""
N_STARS = 200
"""Number of brightest unsaturated sources whose colours are measured."""
MIN_STARS = 3
"""Number of sources whose scatter shows how well their colour is known."""
HALF_SIDE_PX = 4
"""Half side of the square in which the light of each colour is summed."""
MIN_SHARE = 0.3
"""Lowest response to which a colour is corrected, relative to the mean. Behind a narrow filter, more would add only noise."""


def measure_colour_shares(
    image: NDArray[np.float32], background: NDArray[np.float32], sources: Sources
) -> NDArray[np.float64]:
    """Return the starlight in each pixel of a 2x2 block, relative to their mean; of shape (2, 2).

    A star that is about a pixel wide has most of its light in whichever colour it falls on. The result therefore stays
    near 1 unless the stars agree on it.
    """
    offsets = np.arange(-HALF_SIDE_PX, HALF_SIDE_PX + 1)
    columns, rows = round_to_index(sources.x)[:, None] + offsets, round_to_index(sources.y)[:, None] + offsets
    is_inside = (np.minimum(columns, rows)[:, 0] >= 0) & (columns[:, -1] < image.shape[1]) & (rows[:, -1] < len(image))
    columns, rows = columns[is_inside], rows[is_inside]
    stamps = rows[:, :, None], columns[:, None, :]

    # With half the weight at the square's edge, even and odd pixels get equal parts of a wide star.
    taper = np.where(np.abs(offsets) == HALF_SIDE_PX, 0.5, 1.0)
    row_weights, column_weights = (taper * (lines[:, None] % 2 == [[0], [1]]) for lines in (rows, columns))
    light = (row_weights @ (image[stamps] - background[stamps]) @ column_weights.swapaxes(1, 2)).reshape(-1, 4)
    light = light[light.sum(axis=1) > 0]
    if len(light) < MIN_STARS:
        return np.ones((2, 2))

    shares = (light / light.mean(axis=1, keepdims=True)).T
    deviations = medians(shares) - 1.0
    variance = sum(robust_scatter(of_colour) ** 2 for of_colour in shares) * math.pi / 2 / len(light)
    confidence = max(0.0, 1.0 - variance / max(float(deviations @ deviations), 1e-30))
    typical = np.maximum(1.0 + confidence * deviations, MIN_SHARE)
    return np.asarray(typical / typical.mean()).reshape(2, 2)


def balance_colours(
    image: NDArray[np.float32], mask: NDArray[np.int32] | None, sky: SkyBackground, sources: Sources
) -> NDArray[np.float32]:
    """Return a copy of an image in which the typical source is equally bright in all colours."""
    background = np.asarray(cv2.resize(sky.level_map, image.shape[::-1]), dtype=np.float32)
    shares = measure_colour_shares(image, background, select_unsaturated(sources, mask, N_STARS))
    balanced = background  # The starlight is added to it in strips, which saves the memory of a plane.
    for first in range(0, len(image), STRIP_ROWS):
        rows = slice(first, first + STRIP_ROWS)
        starlight = image[rows] - background[rows]
        for (row, column), share in np.ndenumerate(shares):
            starlight[row::2, column::2] /= np.float32(share)
        balanced[rows] += starlight
    return balanced
