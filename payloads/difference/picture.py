"""Render the templates that overlap a detector as its exposure would show them, for blinking the two."""

import cv2
import numpy as np
import sep
from numpy.typing import NDArray

from payloads.difference.kernels import NOTHING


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
        x, y [bins] and total flux [electron] of the exposure's stars.
    radius_px
        Radius of an aperture that contains nearly all of a star's flux in the template [bins].
    out : ndarray of the detector's shape, float32
        Output [electron]; NaN where there is no template.
    """
    image, _, quality = planes
    x, y, flux = stars
    template_flux = sep.sum_circle(image, x, y, radius_px)[0]
    ratios = flux[template_flux > 0] / template_flux[template_flux > 0]
    image *= np.float32((np.median(ratios) if ratios.size else 1.0) / factor**2)
    image[quality == NOTHING] = np.nan
    height, width = (size * factor for size in image.shape)
    out[...] = np.nan
    out[:height, :width] = cv2.resize(image, (width, height), interpolation=cv2.INTER_CUBIC)
