"""The colour of the sky is subtracted as with OpenCV's resizing of each colour's plane."""

import cv2
import numpy as np
import pytest

from payloads.isr.colours import CELL_PX, equalise_colour_levels


@pytest.mark.parametrize("shape", [(2, 2), (256, 384), (471, 333)])
def test_the_levels_are_those_of_the_resized_planes(shape):
    y, x = np.mgrid[: shape[0], : shape[1]]
    image = np.random.default_rng(1).normal((500 + x + y) * (1 + x % 2 + 2 * (y % 2)), 20).astype(np.float32)
    expected, (height, width) = image.copy(), (side // 2 for side in shape)
    planes = [expected[row : 2 * height : 2, column : 2 * width : 2] for row in (0, 1) for column in (0, 1)]
    size = max(1, width // CELL_PX), max(1, height // CELL_PX)
    levels = np.array([cv2.medianBlur(cv2.resize(plane, size, interpolation=cv2.INTER_AREA), 5) for plane in planes])
    for plane, level in zip(planes, levels - levels.mean(axis=0), strict=True):
        plane -= cv2.resize(level, (width, height))
    equalise_colour_levels(image)
    np.testing.assert_allclose(image, expected, atol=0.05)


def test_an_empty_margin_stays_empty_and_a_sky_that_is_cut_off_at_zero_is_no_margin():
    rng = np.random.default_rng(1)
    image = rng.normal(np.tile([[900, 500], [500, 300]], (128, 128)), 20).astype(np.float32)
    image[:, :40] = 0.0
    equalise_colour_levels(image)
    assert not image[:, :40].any()
    assert image[:, 40:].all()

    clipped = rng.normal(np.tile([[50, 0], [0, 0]], (128, 128)), 5).clip(0).astype(np.float32)
    equalise_colour_levels(clipped)
    assert clipped.all()
