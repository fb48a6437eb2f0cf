"""Make a night of a mosaic from the frames of one CCD, with faults of single CCDs and with things that only resemble them."""

from collections.abc import Callable, Sequence
from enum import StrEnum
from itertools import cycle
from pathlib import Path
from typing import NamedTuple

import numpy as np
from astropy.io import fits
from scipy import ndimage

from tests.skies.storage import cut_into_ccds

CAMERA_CAUSES = frozenset({"dead_amps", "changed_gain", "wrong_pixels", "read_out_failed"})
N_FIRST, VICTIM = 4, 1
"""The number of healthy exposures at the start, and the index of the CCD that fails."""
FIRST_RA_DEG, RA_STEP_DEG, DEC_DEG = 10.0, 2.0, 20.0


class Field(StrEnum):
    """What the stars of an exposure can be compared with."""

    NEW = "new"
    CATALOGUED = "new, with a catalogue"
    REPEATED = "repeated"
    DITHERED = "dithered by up to half a CCD"


class Scene(NamedTuple):
    """An exposure, the one before it, their sky level and noise, and the part of them that each CCD shows."""

    pixels: np.ndarray
    previous: np.ndarray
    sky: float
    noise: np.ndarray
    ccds: list[tuple[slice, slice]]

    def with_ccd(self, change: Callable[[np.ndarray], np.ndarray]) -> np.ndarray:
        pixels = self.pixels.copy()
        pixels[self.ccds[VICTIM]] = change(pixels[self.ccds[VICTIM]])
        return pixels

    def dim(self, transmission: np.ndarray, *, sky_too: bool) -> np.ndarray:
        if sky_too:
            return self.pixels * transmission + self.noise * np.sqrt(transmission - transmission**2)
        return self.sky + (self.pixels - self.sky) * transmission + self.noise * np.sqrt(1 - transmission**2)

    def ramp(self, middle: float, width: float) -> np.ndarray:
        """Return a slanted edge from 0 on the left to 1 on the right."""
        y, x = np.mgrid[0 : 1 : self.pixels.shape[0] * 1j, 0 : 1 : self.pixels.shape[1] * 1j]
        return np.asarray(np.clip(0.5 + (x + 0.2 * (y - 0.5) - middle) / width, 0, 1))


def _swap(scene: Scene) -> np.ndarray:
    pixels = scene.with_ccd(lambda _: scene.pixels[scene.ccds[-2]])
    pixels[scene.ccds[-2]] = scene.pixels[scene.ccds[VICTIM]]
    return pixels


def _thin_out(scene: Scene) -> np.ndarray:
    is_star = ndimage.binary_dilation(scene.pixels > scene.sky + 4 * scene.noise.std(), iterations=6)
    starless = np.where(is_star, scene.sky + scene.noise, scene.pixels)
    return scene.with_ccd(lambda _: starless[scene.ccds[VICTIM]])


def _cloud_one(scene: Scene) -> np.ndarray:
    transmission = np.ones_like(scene.pixels)
    transmission[scene.ccds[VICTIM]] = 0.3
    return scene.dim(transmission, sky_too=False)


CHANGES: dict[str, tuple[Callable[[Scene], np.ndarray], str | None]] = {
    "dead": (lambda scene: scene.with_ccd(np.zeros_like), "dead_amps"),
    "only read noise": (lambda s: s.with_ccd(lambda _: 0.6 * s.sky + 0.4 * s.noise[s.ccds[VICTIM]]), "dead_amps"),
    "gain x 1.5": (lambda scene: scene.with_ccd(lambda ccd: 1.5 * ccd), "changed_gain"),
    "gain x 0.7": (lambda scene: scene.with_ccd(lambda ccd: 0.7 * ccd), "changed_gain"),
    "shifted": (lambda scene: scene.with_ccd(lambda ccd: np.roll(ccd, len(ccd) // 4, axis=0)), "wrong_pixels"),
    "swapped": (_swap, "wrong_pixels"),
    "repeated": (lambda scene: scene.with_ccd(lambda _: scene.previous[scene.ccds[VICTIM]]), "wrong_pixels"),
    "healthy": (lambda scene: scene.pixels, None),
    "sparse CCD": (_thin_out, None),
    "clouded CCD": (_cloud_one, None),
    "edge of a cloud": (lambda scene: scene.dim(0.2 + 0.8 * scene.ramp(0.4, 0.5), sky_too=False), None),
    "shadow of the dome": (lambda scene: scene.dim(0.2 + 0.8 * scene.ramp(0.3, 0.15), sky_too=True), "dark_part"),
}
"""Each change with its right cause; None if any cause is right that does not accuse the camera."""


def write_night(
    frames: Sequence[fits.PrimaryHDU], folder: Path, shape: tuple[int, int], field: Field
) -> dict[str, str]:
    """Write mosaics of so many rows and columns, a healthy one after each changed one; return each file's change."""
    names = ["healthy"] * N_FIRST + [name for change in CHANGES for name in (change, "healthy")]
    max_dither = np.array(frames[0].data.shape) // (2 * np.array(shape) + 1) * (field is Field.DITHERED)
    height, width = frames[0].data.shape - max_dither
    rows, columns = height // shape[0], width // shape[1]
    ccds = [np.s_[y * rows : (y + 1) * rows, x * columns : (x + 1) * columns] for y, x in np.ndindex(shape)]
    rng, previous, changes = np.random.default_rng(0), frames[0].data, {}

    for number, (name, frame) in enumerate(zip(names, cycle(frames))):
        y, x = rng.integers(max_dither + 1)
        pixels = frame.data[y : y + height, x : x + width]
        sigma = 1.05 * np.median(np.abs(np.diff(pixels[::4])))
        pixels = pixels + rng.normal(0, 0.2 * sigma, pixels.shape)  # A frame may be used several times.
        scene = Scene(pixels, previous, float(np.median(pixels)), rng.normal(0, sigma, pixels.shape), ccds)
        previous = CHANGES[name][0](scene).astype(np.float32)

        pointing = number if field in {Field.NEW, Field.CATALOGUED} else 0
        cards = {"EXPTIME": frames[0].header.get("EXPTIME", 30.0), "FILTER": "r", "PIXSCALE": 1.0, "AIRMASS": 1.0}
        cards |= {"INSTRUME": "Mosaic", "IMAGETYP": "object", "DATE-OBS": f"2026-11-21T03:{number:02d}:00"}
        cards |= {"OBJECT": f"F{pointing}", "RA": FIRST_RA_DEG + RA_STEP_DEG * pointing, "DEC": DEC_DEG}
        cut_into_ccds(previous, fits.Header(cards), *shape).writeto(folder / f"{number:02d}.fits")
        changes[f"{number:02d}.fits"] = name
    return changes
