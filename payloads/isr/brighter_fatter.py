"""Correct the brighter-fatter effect: return charge that bright pixels pushed into their neighbours.

Charge already collected distorts the electric field, so later electrons of a bright star land slightly farther out.
After Coulton et al. (2018, AJ 155, 258), the field is the gradient of the image convolved with a kernel, and to first order

    true = measured + 1/2 div(true grad(kernel * true)),

solved by iteration. The divergence is computed at the pixels' edges. Charge that leaves one pixel enters the next, so
the total is conserved. (The central differences of the usual implementation lose some charge at every bright star.)
"""

from dataclasses import dataclass
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray
from pydantic import Field

from payloads.array_pool import ArrayPool
from payloads.kernel import kernel
from payloads.plugin import PayloadConfig
from rapid.errors import PayloadError


class BrighterFatterConfig(PayloadConfig):
    """Limits of the iteration."""

    max_iterations: int = Field(default=10, ge=1, le=100, description="Maximum number of iterations.")
    tolerance_electron: float = Field(
        default=1e-3,
        gt=0,
        description="The iteration ends when the mean change per pixel is smaller than this [electron].",
    )


@dataclass(frozen=True)
class BrighterFatterResult:
    """The outcome of the correction: the number of iterations, and the mean change per pixel in the last [electron].

    If the iteration diverged, the image is unchanged.
    """

    n_iterations: int
    change_electron: float
    has_converged: bool
    has_diverged: bool = False


@kernel
def _iterate(measured: NDArray[np.float32], potential: NDArray[np.float32], image: NDArray[np.float32]) -> Any:
    """Overwrite the image with the next iterate, and return the sum of the absolute changes."""
    height, width = image.shape
    quarter = np.float32(0.25)
    # Charge that crossed the lower edge of each pixel of a row, stored before that row was overwritten.
    from_below = np.zeros(width, dtype=np.float32)
    total_change = 0.0
    for y in range(height):
        image_row = image[y]
        potential_row = potential[y]
        row_change = np.float32(0)
        from_left = np.float32(0)
        for x in range(width):
            value = image_row[x]
            to_right = np.float32(0)
            if x + 1 < width:
                to_right = quarter * (value + image_row[x + 1]) * (potential_row[x + 1] - potential_row[x])
            to_above = np.float32(0)
            if y + 1 < height:
                to_above = quarter * (value + image[y + 1, x]) * (potential[y + 1, x] - potential_row[x])
            new_value = measured[y, x] + (to_right - from_left) + (to_above - from_below[x])
            row_change += abs(new_value - value)
            from_left = to_right
            from_below[x] = to_above
            image_row[x] = new_value
        total_change += float(row_change)
    return total_change


def correct_brighter_fatter(
    image: NDArray[np.float32],
    kernel: NDArray[np.float32],
    *,
    config: BrighterFatterConfig | None = None,
    workspace: ArrayPool | None = None,
) -> BrighterFatterResult:
    """Undo the brighter-fatter effect, in place.

    Parameters
    ----------
    image : ndarray of shape (height, width), float32, electron
        Charge as it was collected: bias subtracted, with dark and sky, not flat-fielded. Overwritten.
    kernel : ndarray of shape (n, n), float32, 1/electron
        n odd. Negative at its centre, where charge repels; symmetric or not, it is convolved, not correlated.
    config, workspace
        The limits of the iteration, and the buffers to reuse.

    Returns
    -------
    BrighterFatterResult

    Raises
    ------
    PayloadError
        Raised for a kernel that is not square, odd, finite and smaller than the image.

    Notes
    -----
    Beyond the image's edge, the sky is assumed equal to that at the edge, and no charge crosses the edge.
    """
    size = kernel.shape[0] if kernel.ndim == 2 else 0
    if kernel.ndim != 2 or kernel.shape != (size, size) or size % 2 == 0 or not np.isfinite(kernel).all():
        raise PayloadError(f"a brighter-fatter kernel must be square, odd-sized and finite, not {kernel.shape}")
    if size > min(image.shape):
        raise PayloadError(f"the brighter-fatter kernel, {size} px, is larger than the image")
    settings = config or BrighterFatterConfig()
    pool = workspace or ArrayPool()
    measured, potential = (pool.array(name, image.shape, np.float32) for name in ("measured", "potential"))
    measured[...] = image
    flipped = np.ascontiguousarray(kernel[::-1, ::-1], dtype=np.float32)
    first_change = change = float(np.inf)
    for iteration in range(1, settings.max_iterations + 1):
        cv2.filter2D(image, cv2.CV_32F, flipped, dst=potential, borderType=cv2.BORDER_REPLICATE)
        change = float(_iterate(measured, potential, image)) / image.size
        if change < settings.tolerance_electron:
            return BrighterFatterResult(iteration, change, has_converged=True)
        first_change = change if iteration == 1 else first_change
        if not change < 2.0 * first_change:
            # Growing changes mean divergence, which ends in NaN. The kernel or its unit is wrong.
            image[...] = measured
            return BrighterFatterResult(iteration, change, has_converged=False, has_diverged=True)
    return BrighterFatterResult(settings.max_iterations, change, has_converged=False)
