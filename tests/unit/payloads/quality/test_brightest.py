"""A short list of the brightest stars is completed with faint peaks."""

import numpy as np

from payloads.quality.brightest import _find_peaks


def test_wide_faint_stars_are_found_in_their_order_and_hot_pixels_are_not():
    random, (y, x), sigma_px = np.random.default_rng(0), np.indices((200, 301)), 4.0
    stars = np.array([50.0 + 60j, 240.0 + 150j, 130.0 + 100j])
    image = random.normal(500.0, 10.0, x.shape) + 0.02 * x
    for star, peak in zip(stars, (40.0, 25.0, 15.0), strict=True):
        image += peak * np.exp(-0.5 * np.abs(x + 1j * y - star) ** 2 / sigma_px**2)
    image[30, 200], image[170, 20] = 60_000.0, np.nan
    peaks = _find_peaks(image.astype(np.float32), sigma_px)
    assert np.abs(peaks[:3] - stars).max() < sigma_px
    assert np.abs(peaks - (200 + 30j)).min() > 2 * sigma_px
