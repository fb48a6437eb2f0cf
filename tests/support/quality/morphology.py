"""Images of stars, rings, trails and hot pixels."""

import cv2
import numpy as np

from payloads.quality.payload import ImageQuality, QualityConfig
from tests.support.quality.quality_images import make_frame, make_sky

IMAGE_SIDE_PX, SCALE = 600, 0.2
Y, X = np.mgrid[:IMAGE_SIDE_PX, :IMAGE_SIDE_PX].astype(np.float32)


def run_quality(image, mask=None):
    frame = make_frame(image.astype(np.float32), mask=mask)
    ImageQuality(QualityConfig()).run(frame)
    return frame


def measure(light, *, seed=1, level=300.0):
    return run_quality(make_sky(light.shape, level=level, stars=light, seed=seed)).metrics


def make_offset_grid(half):
    return np.mgrid[-half : half + 1, -half : half + 1][::-1].astype(float)


def moffat(fwhm, beta=3.5, *, half=None, axis_ratio=1.0, angle=0.0):
    x, y = make_offset_grid(half or int(4 * fwhm) + 2)
    turned = (x + 1j * y) * np.exp(-1j * angle)
    r2 = turned.real**2 / axis_ratio + turned.imag**2 * axis_ratio
    stamp = (1 + 4 * (2 ** (1 / beta) - 1) * r2 / fwhm**2) ** -beta
    return stamp / stamp.sum()


def blurred(stamp, fwhm):
    stamp = cv2.filter2D(stamp, -1, moffat(fwhm), borderType=cv2.BORDER_CONSTANT)
    return stamp / stamp.sum()


def donut(diameter, *, hole=0.4, lopsided=0.0, seeing=2.0):
    x, y = make_offset_grid(int(diameter / 2 + 4 * seeing))
    r = np.hypot(x, y) / (diameter / 2)
    return blurred(((r <= 1) & (r >= hole)) * (1 + lopsided * x / (diameter / 2)), seeing)


def add_stamp(light, stamp, x, y):
    half = len(stamp) // 2
    padded = np.pad(light, half)
    padded[int(y) : int(y) + len(stamp), int(x) : int(x) + len(stamp)] += stamp
    light[:] = padded[half:-half, half:-half]
    return light


def make_star_field(stamp, peaks, *, seed=3):
    """Return copies of a stamp with the given peaks, on a jittered grid."""
    rng, light = np.random.default_rng(seed), np.zeros((IMAGE_SIDE_PX, IMAGE_SIDE_PX))
    n_side = int(np.ceil(np.sqrt(len(peaks))))
    for cell, peak in zip(rng.permutation(n_side**2), peaks, strict=False):
        x, y = (np.array(divmod(cell, n_side)) + rng.uniform(0.35, 0.65, 2)) * (IMAGE_SIDE_PX - 60) / n_side + 30
        add_stamp(light, stamp * peak / stamp.max(), x, y)
    return light


def hot_pixels(n, seed=5):
    rng, light = np.random.default_rng(seed), np.zeros((IMAGE_SIDE_PX, IMAGE_SIDE_PX))
    light[tuple(rng.integers(0, IMAGE_SIDE_PX, (2, n)))] = 10 ** rng.uniform(2.5, 4.3, n)
    return light


def draw_line(start, end, height, width=1.5):
    span = complex(*end) - complex(*start)
    turned = (X + 1j * Y - complex(*start)) * abs(span) / span
    return height * np.exp(-0.5 * (turned.imag / width) ** 2) * (turned.real > 0) * (turned.real < abs(span))


PEAKS = np.geomspace(8000, 150, 16)
STARS = make_star_field(moffat(4.0), PEAKS)
MOMENTS_PER_FWHM = 1.1
"""FWHM from adaptive moments over that at half maximum, for a Moffat profile of index 3.5."""


def fwhm_px(metrics):
    return metrics["psf_fwhm_arcsec"] / SCALE / MOMENTS_PER_FWHM
