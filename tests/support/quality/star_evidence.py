"""Images of sharp stars and cosmic rays, and their measurements."""

import numpy as np
from scipy.special import ndtr

from payloads.isr.cosmic_rays import find_cosmic_rays
from payloads.quality.measure import measure_quality
from tests.support.quality.quality_images import make_sky

SIDE_PX = 512
ROWS, COLUMNS = np.mgrid[-12:13, -12:13]


def draw_spot(rng, fwhm_px, length_px=0.0):
    path = np.linspace(-0.5, 0.5, 1 + round(2 * length_px)) * length_px * np.exp(2j * np.pi * rng.random())
    offsets = (COLUMNS + 1j * ROWS)[..., None] - path - complex(*rng.random(2))
    sigma_px = np.sqrt(max((fwhm_px / 2.355) ** 2 - 1 / 12, 0.01))  # The FWHM includes the pixel's own width.
    along_x, along_y = (
        ndtr((at + 0.5) / sigma_px) - ndtr((at - 0.5) / sigma_px) for at in (offsets.real, offsets.imag)
    )
    spot = (along_x * along_y).sum(axis=2)
    return spot / spot.sum()


def draw_track(rng):
    length_px = min(rng.exponential(3.0), 16.0)
    return rng.lognormal(7.3, 0.6) * (1 + length_px / 2) * draw_spot(rng, rng.uniform(0.7, 1.6), length_px)


def draw_hot_pixels(rng):
    height, width = rng.choice([1, 1, 2, 2, 3], 2)
    is_hot = (np.minimum(ROWS, COLUMNS) >= 0) & (height > ROWS) & (width > COLUMNS)
    return is_hot * 10 ** rng.uniform(2.3, 4.5) * rng.uniform(0.6, 1.0, is_hot.shape)


HITS = {
    "round": lambda rng: rng.lognormal(8.0, 0.4) * draw_spot(rng, 1.4),
    "tracks": draw_track,
    "hot": draw_hot_pixels,
    "mixed": lambda rng: HITS[rng.choice(["round", "tracks", "hot"])](rng),
}


def scatter(rng, stamps, side_px=SIDE_PX):
    light = np.zeros((side_px, side_px))
    for stamp in stamps:
        row, column = rng.integers(10, side_px - 35, 2)
        light[row : row + 25, column : column + 25] += stamp
    return light


def measure_light(light, scale_arcsec, level=400.0):
    image = make_sky(light.shape, level=level, stars=light)
    mask = np.zeros(image.shape, np.int32)
    find_cosmic_rays(image, image + np.float32(36.0), mask, pixel_scale_arcsec=scale_arcsec)
    return measure_quality(image, mask, pixel_scale_arcsec=scale_arcsec)


def read_fwhm(quality):
    return 2.355 * float(np.median(quality.stars.sigma_px[quality.stars.is_psf])) if quality.has_psf else None
