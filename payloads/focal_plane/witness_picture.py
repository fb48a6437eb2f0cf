"""Draw the witness detector: a single detector that represents the whole camera."""

import io

import cv2
import numpy as np
from numpy.typing import NDArray

JPEG_QUALITY = 85

MAX_SIDE = 2000
"""Maximum side length of the picture [px], which is enough for a screen."""


def witness_picture(binned: bytes, *, title: str) -> bytes:
    """Return a JPEG of a detector's binned image.

    Parameters
    ----------
    binned
        A FITS file with the image in its first HDU.

    Raises
    ------
    ValueError
        Raised if it has no image.
    """
    from astropy.io import fits  # imported late: every publisher loads this module, but few call this function

    with fits.open(io.BytesIO(binned), memmap=False) as hdus:
        image = hdus[0].data
    if image is None or image.ndim != 2 or not image.size:
        raise ValueError("no image")
    return draw_detector(np.ascontiguousarray(image, dtype=np.float32), title=title)


def draw_detector(image: NDArray[np.float32], *, title: str) -> bytes:
    """Return a JPEG of an image, with a title above it."""
    grey = _stretch(image)
    scale = min(max(800 / max(grey.shape), 1.0), MAX_SIDE / max(grey.shape))
    if scale != 1.0:
        method = cv2.INTER_NEAREST if scale > 1 else cv2.INTER_AREA
        grey = np.asarray(cv2.resize(grey, None, fx=scale, fy=scale, interpolation=method), np.uint8)
    # FITS images have their first row at the bottom, and JPEG images at the top.
    canvas = cv2.copyMakeBorder(np.flipud(grey), 28, 0, 0, 0, cv2.BORDER_CONSTANT, value=0)
    cv2.putText(canvas, title, (8, 20), cv2.FONT_HERSHEY_SIMPLEX, 0.55, 230, 1, cv2.LINE_AA)
    _, data = cv2.imencode(".jpg", canvas, [cv2.IMWRITE_JPEG_QUALITY, JPEG_QUALITY])
    return bytes(data)


def _stretch(image: NDArray[np.float32]) -> NDArray[np.uint8]:
    """Return 8-bit grey on a square-root scale, from just below the median to a level that only stars exceed."""
    good = image[np.isfinite(image)]
    if not good.size:
        return np.zeros(image.shape, np.uint8)
    low, median, high = np.percentile(good, (1.0, 50.0, 99.7))
    low = max(low, 2 * median - high) if high > median else low
    span = max(float(high - low), 1e-6)
    scaled = np.clip((np.nan_to_num(image, nan=low) - low) / span, 0.0, 1.0)
    return np.asarray(np.sqrt(scaled) * 255, np.uint8)
