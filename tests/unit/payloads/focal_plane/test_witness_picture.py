"""The preview of a single detector can be drawn from any small FITS image."""

import io

import cv2
import numpy as np
import pytest
from astropy.io import fits

from payloads.focal_plane.witness_picture import witness_picture


def to_fits_bytes(image):
    buffer = io.BytesIO()
    fits.PrimaryHDU(image).writeto(buffer)
    return buffer.getvalue()


@pytest.mark.parametrize("kind", [np.float32, np.float64, np.int16, np.uint16])
def test_a_preview_has_the_first_row_at_the_bottom(kind):
    image = np.random.default_rng(1).normal(900, 30, (200, 300)).astype(kind)
    image[:20] = 3000
    picture = cv2.imdecode(
        np.frombuffer(witness_picture(to_fits_bytes(image), title="R22_S11"), np.uint8), cv2.IMREAD_GRAYSCALE
    )
    assert picture[-30:].mean() > 2 * picture[60:-80].mean()


def test_a_file_without_an_image_is_refused():
    with pytest.raises(ValueError, match="no image"):
        witness_picture(to_fits_bytes(None), title="")
