"""Render the templates in a detector's pixels and flux scale, so that a viewer can blink them against the exposure."""

import cv2
import numpy as np
import sep
from numpy.typing import NDArray

from payloads.difference.kernels import NO_DATA


def draw_template(
    planes: tuple[NDArray[np.float32], NDArray[np.float32], NDArray[np.uint8]],
    *,
    factor: int,
    stars: NDArray[np.float64],
    radius_px: float,
    out: NDArray[np.float32],
) -> None:
    """Enlarge a warped template to the detector's pixels, with the exposure's brightness and without sky.

    Parameters
    ----------
    planes
        Image, variance and quality, in bins of ``factor`` detector pixels. The image is overwritten.
    stars : ndarray of shape (3, n)
        x, y [binned px] and total flux [electron] of the exposure's stars.
    radius_px
        Radius of an aperture that contains nearly all of a star's flux in the template [binned px].
    out : ndarray of the detector's shape, float32
        Output [electron]; NaN where there is no template.
    """
    image, _, quality = planes
    x, y, flux = stars
    template_flux = sep.sum_circle(image, x, y, radius_px)[0]
    ratios = flux[template_flux > 0] / template_flux[template_flux > 0]
    image *= np.float32((np.median(ratios) if ratios.size else 1.0) / factor**2)
    image[quality == NO_DATA] = np.nan
    height, width = (size * factor for size in image.shape)
    out[...] = np.nan
    out[:height, :width] = cv2.resize(image, (width, height), interpolation=cv2.INTER_CUBIC)
