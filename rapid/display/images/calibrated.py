"""Sky-subtract and flux-scale a detector's image in the same way as the calibrated mosaic.

The sky background is estimated on the same coarse mesh as for the mosaic, from the binned image, and the same flux factor
is applied. Pixel values therefore do not jump when a user zooms in from the mosaic to the full-resolution image.
"""

import numpy as np
from numpy.typing import NDArray

from payloads.focal_plane.binned_images import sky_mesh
from rapid.base.runtime.lazy_opencv import cv2


def calibrate(pixels: NDArray[np.float32], binned: NDArray[np.float32], *, factor: float = 1.0) -> NDArray[np.float32]:
    """Subtract the sky from an image and multiply by a factor.

    Parameters
    ----------
    pixels : ndarray of shape (ny, nx), float32, electron
        Not modified.
    binned : ndarray of shape (ny // n, nx // n), float32, electron
        The same image in bins of n by n pixels, n a whole number; remaining pixels at its upper and right edges get the
        sky of the nearest bin.
    factor
        The flux scale, for example in nanojansky per electron.

    Raises
    ------
    ValueError
        Raised if the binned image is larger than the image, or empty.
    """
    ny, nx = pixels.shape
    if not binned.size or binned.shape[0] > ny or binned.shape[1] > nx:
        raise ValueError(f"{binned.shape} is not a binned shape of {pixels.shape}")
    binning_y, binning_x = ny // binned.shape[0], nx // binned.shape[1]
    covered_size = (binned.shape[1] * binning_x, binned.shape[0] * binning_y)
    sky = np.asarray(cv2.resize(sky_mesh(binned), covered_size, interpolation=cv2.INTER_LINEAR), np.float32)
    n_extra_rows, n_extra_columns = ny - sky.shape[0], nx - sky.shape[1]
    if n_extra_rows or n_extra_columns:
        sky = np.asarray(cv2.copyMakeBorder(sky, 0, n_extra_rows, 0, n_extra_columns, cv2.BORDER_REPLICATE), np.float32)
    np.subtract(pixels, sky, out=sky)
    if factor != 1.0:
        sky *= np.float32(factor)
    return sky
