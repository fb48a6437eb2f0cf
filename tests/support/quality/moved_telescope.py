"""The paths of stars in an exposure during which the telescope has moved."""

import numpy as np

from tests.support.quality.morphology import (
    X,
    Y,
)

FWHM_PX = 3.5
PEAKS = np.geomspace(600, 8000, 16)


def make_line(x, y, angle_deg, height):
    across = ((X - x + 1j * (Y - y)) * np.exp(-1j * np.radians(angle_deg))).imag
    return height * np.exp(-0.5 * (2.355 * across / FWHM_PX) ** 2)
