"""Write the raws of a small camera that always shows the same stars, and judge them."""

from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from pathlib import Path

import numpy as np
from astropy.io import fits

from rapid.system.standalone.reporting import JudgedExposure
from tests.support.judged_folder import judge_folder

SHAPE = (500, 600)
EVENING = datetime(2026, 11, 20, 22, tzinfo=UTC)
HEADER = {"INSTRUME": "GardenCam", "EGAIN": 1.0, "XPIXSZ": 3.76, "FOCALLEN": 1600.0}
LIGHT_HEADER = {"OBJECT": "M67", "RA": 132.8, "DEC": 11.8}


def draw_stars(*, n=90, fwhm_px=3.0, path=((0.0, 0.0),), seed=1):
    """Return the electrons of the field's stars, which follow a path [px] during the exposure."""
    image, places, (y, x) = np.zeros(SHAPE), np.random.default_rng(seed), np.mgrid[-25:26, -25:26]
    for _ in range(n):
        row, column = places.uniform(30, np.subtract(SHAPE, 30))
        squares = [(x - column % 1 - dx) ** 2 + (y - row % 1 - dy) ** 2 for dx, dy in path]
        star = sum((1 + square / (0.96 * fwhm_px**2)) ** -3 for square in squares)
        box = np.s_[int(row) - 25 : int(row) + 26, int(column) - 25 : int(column) + 26]
        image[box] += 10 ** places.uniform(3.8, 5.3) * star / star.sum()
    return image


def bayer(red, blue):
    """Return the light in each pixel of the pattern RGGB, relative to that in a green one."""
    return np.tile([[red, 1.0], [1.0, blue]], (SHAPE[0] // 2, SHAPE[1] // 2))


@dataclass
class GardenCamera:
    """A camera with a read noise of 5 electrons, whose raws are in ``folder / "raws"``."""

    folder: Path
    rng: np.random.Generator = field(default_factory=lambda: np.random.default_rng(2))

    def take(self, name, minute, electrons=0.0, kind="LIGHT", *, offset=500.0, digital_gain=1.0, **cards):
        """Write a raw that begins some minutes after `EVENING`. A card with the value None is left out."""
        light = np.broadcast_to(electrons, SHAPE)
        counts = (offset + self.rng.normal(light, np.sqrt(light + 25.0))) * digital_gain
        header = HEADER | (LIGHT_HEADER if kind in {"LIGHT", "SNAPSHOT"} else {})
        header |= {"IMAGETYP": kind, "EXPTIME": 0.0 if kind == "BIAS" else 60.0}
        header |= {"DATE-OBS": f"{EVENING + timedelta(minutes=minute):%Y-%m-%dT%H:%M:%S}"} | cards

        path = self.folder / "raws" / f"{name}.fits"
        path.parent.mkdir(parents=True, exist_ok=True)
        cards = fits.Header({key: value for key, value in header.items() if value is not None})
        fits.writeto(path, np.rint(counts).clip(0, 65535).astype(np.uint16), cards)
        return path

    def judge(self) -> dict[str, JudgedExposure]:
        """Return the exposures by name. The caller must restore the environment, in which the camera is registered."""
        return judge_folder(self.folder / "raws", self.folder / "data").exposures
