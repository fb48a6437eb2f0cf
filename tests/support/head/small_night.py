"""The raws of a small CMOS camera with a known bias pattern, hot pixels, amplifier glow, vignetting and dust."""

from datetime import datetime, timedelta
from pathlib import Path

import numpy as np
from astropy.io import fits

from tests.support.small_cameras import make_sky

SHAPE = (256, 320)
Y, X = np.indices(SHAPE)
MIDNIGHT = datetime.fromisoformat("2026-11-21T04:00:00")
DAY = 24 * 60
SKY_E, LIGHT_S = 400.0, 120.0
HEADER = {
    "INSTRUME": "Small", "FILTER": "L", "GAIN": 100, "EGAIN": 1.0, "RDNOISE": 3.0, "CCD-TEMP": -10.0, "XPIXSZ": 3.76,
    "FOCALLEN": 800.0, "SITELAT": -30.0, "SITELONG": -70.0,
}  # fmt: skip

_FIXED = np.random.default_rng(1)
BIAS = 500.0 + 12.0 * (Y < 40)
DARK_RATE = 0.05 + 1.5 * np.exp(-np.hypot(X, Y) / 25) + (_FIXED.random(SHAPE) < 0.004) * _FIXED.uniform(3, 9, SHAPE)
IS_HOT = DARK_RATE > 2.5


def make_response(centre=(130, 90), depth=0.3) -> np.ndarray:
    """Return the vignetting and the shadow of a dust grain."""
    radius = np.hypot(X - centre[0], Y - centre[1])
    return (1 - depth * (radius / 260) ** 2) * (1 - 0.08 * (abs(np.hypot(X - 2 * centre[0], Y - 150) - 14) < 6))


RESPONSE = make_response()


class SmallNight:
    """Writes exposures into a folder. Times are minutes from midnight."""

    def __init__(self, folder: Path, *, overscan_px: int = 0) -> None:
        self.folder, self._overscan_px = folder, overscan_px
        self._random = np.random.default_rng(7)
        folder.mkdir(exist_ok=True)

    def write(self, name, minute, kind, time_s, electrons=0.0, *, warmth=1.0, is_flipped=False, **keys) -> Path:
        counts = BIAS + self._random.poisson(electrons + warmth * DARK_RATE * time_s)
        counts = np.pad(counts, ((0, 0), (0, self._overscan_px)), constant_values=500.0)
        counts = np.rint(counts + self._random.normal(0, 3, counts.shape)).clip(0, 65535).astype(np.uint16)
        begin = (MIDNIGHT + timedelta(minutes=minute)).isoformat()
        header = HEADER | {"IMAGETYP": kind, "EXPTIME": time_s, "DATE-OBS": begin} | keys
        if self._overscan_px:
            header["DATASEC"] = f"[1:{SHAPE[1]},1:{SHAPE[0]}]"
            header["BIASSEC"] = f"[{SHAPE[1] + 1}:{counts.shape[1]},1:{SHAPE[0]}]"
        path = self.folder / f"{name}.fits"
        fits.writeto(path, counts[::-1] if is_flipped else counts, fits.Header(header))
        return path

    def series(self, kind, minute, time_s, electrons=0.0, **keys) -> list[Path]:
        return [self.write(f"{kind}{minute}_{n}", minute + 3 * n, kind, time_s, electrons, **keys) for n in range(3)]

    def biases(self, minute=-300, **keys) -> list[Path]:
        return self.series("BIAS", minute, 0.0, **keys)

    def darks(self, minute=-280, time_s=LIGHT_S, **keys) -> list[Path]:
        return self.series("DARK", minute, time_s, **keys)

    def flats(self, minute=-260, response=RESPONSE, **keys) -> list[Path]:
        return self.series("FLAT", minute, 2.0, 20_000 * response, **keys)

    def light(self, name="light", minute=0, time_s=LIGHT_S, response=RESPONSE, sky_e=SKY_E, **keys) -> Path:
        stars = make_sky(SHAPE, n_stars=25)
        electrons = (stars - np.median(stars)) * (stars > np.median(stars) + 120) + sky_e
        return self.write(name, minute, "LIGHT", time_s, electrons * response, **keys)


def assert_calibrated(image: np.ndarray, response: np.ndarray = RESPONSE) -> None:
    """Check that the sky has its true level in every part of an image, and that the hot pixels are gone."""
    levels = np.median(image.reshape(8, 32, 8, 40), axis=(1, 3))
    np.testing.assert_allclose(levels, SKY_E * response.mean(), rtol=0.02)
    assert abs(np.median(image[IS_HOT]) - np.median(levels)) < 25
