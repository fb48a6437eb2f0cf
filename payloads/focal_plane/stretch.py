"""Turn pixel values into grey levels: an asinh stretch for images of the sky, or a linear one for calibration images.

All detectors of an exposure share one stretch. It is stored with the pictures, so that later ones (a detector at full
resolution) have the same greys.
"""

from collections.abc import Iterable
from enum import StrEnum
from functools import cached_property
from typing import TYPE_CHECKING

import numpy as np
from numpy.typing import NDArray
from pydantic import Field

from payloads import quantiles
from rapid.base.runtime.lazy_modules import lazy_module
from rapid.documents import FrozenModel

if TYPE_CHECKING:
    from payloads.focal_plane import kernels
else:
    kernels = lazy_module("payloads.focal_plane.kernels")

BACKGROUND_GREY = 14
"""Grey level between detectors, the same as the display's background."""
MIN_LEVEL, MAX_LEVEL = 30, 255
"""Range of grey levels for pixels. The background is darker, so a missing detector does not look like faint sky."""
N_STEPS = 1 << 15
"""Size of the lookup table. Its steps are far below the noise, and it is still small enough for the CPU cache."""
N_SAMPLED_PIXELS = 1 << 18
"""Approximate number of pixels sampled to choose the stretch. A larger sample would take longer than the drawing."""


class Curve(StrEnum):
    """Shape of a stretch."""

    ASINH = "asinh"
    LINEAR = "linear"


class Stretch(FrozenModel):
    """The conversion from values to grey levels.

    Values up to ``low`` become `MIN_LEVEL`, values from ``high`` on `MAX_LEVEL`. An asinh curve is linear up to about
    ``softening`` above ``low``, then logarithmic.
    """

    curve: Curve
    low: float
    high: float
    softening: float = Field(default=1.0, gt=0)

    @cached_property
    def table(self) -> NDArray[np.uint8]:
        """Levels at `N_STEPS` equal steps from ``low`` to ``high``."""
        fraction = np.linspace(0.0, 1.0, N_STEPS)
        if self.curve is Curve.ASINH:
            span = (self.high - self.low) / self.softening
            fraction = np.arcsinh(fraction * span) / np.arcsinh(span)
        return np.rint(MIN_LEVEL + fraction * (MAX_LEVEL - MIN_LEVEL)).astype(np.uint8)

    def levels(self, image: NDArray[np.float32]) -> NDArray[np.uint8]:
        """Return an image as grey levels.

        Parameters
        ----------
        image : ndarray of shape (ny, nx), float32
            NaN becomes `BACKGROUND_GREY`.

        Returns
        -------
        levels : ndarray of shape (ny, nx), uint8
        """
        levels = np.empty(image.shape, dtype=np.uint8)
        scale = (N_STEPS - 1) / (self.high - self.low)
        kernels.apply_lookup_table(np.ascontiguousarray(image), self.table, self.low, scale, BACKGROUND_GREY, levels)
        return levels


def choose_stretch(images: Iterable[NDArray[np.float32]], *, is_sky_image: bool) -> Stretch:
    """Choose a common stretch for several images.

    Parameters
    ----------
    images : iterable of ndarray, float32
        NaN is ignored.
    is_sky_image
        True for an asinh curve, which shows faint and bright sources together; False for a linear curve between
        percentiles, which shows the pattern of a flat or bias.
    """
    all_images = list(images)
    step = max(int(np.sqrt(sum(image.size for image in all_images) / N_SAMPLED_PIXELS)), 1)
    sample = np.concatenate([np.empty(0, np.float32), *(image[::step, ::step].ravel() for image in all_images)])
    good = sample[np.isfinite(sample)]
    if good.size == 0:
        return Stretch(curve=Curve.LINEAR, low=0.0, high=1.0)
    low, median, high = quantiles.percentiles(good, 2.0, 50.0, 99.5)
    if not is_sky_image:
        return Stretch(curve=Curve.LINEAR, low=low, high=max(high, low + max(abs(low) * 1e-6, 1e-6)))
    noise = max(quantiles.robust_scatter(good, median), abs(median) * 1e-6, 1e-6)
    return Stretch(
        curve=Curve.ASINH,
        low=median - 2 * noise,
        high=max(high, median) + 12 * noise,
        softening=2 * noise,
    )
