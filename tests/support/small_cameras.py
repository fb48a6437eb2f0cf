"""Raws of small cameras with stars of known FWHM, with the headers that common acquisition programs write."""

from pathlib import Path
from typing import Any

import numpy as np
from astropy.io import fits
from numpy.typing import NDArray

FWHM_PX = 3.5
DIALECTS: dict[str, dict[str, Any]] = {
    "maxim": {"SWCREATE": "MaxIm DL Version 6.40", "IMAGETYP": "Light Frame", "OBJCTRA": "04 00 00", "OBJCTDEC": "-30 00 00"},
    "nina": {"SWCREATE": "N.I.N.A. 3.1.2.9001", "IMAGETYP": "LIGHT", "RA": 60.0, "DEC": -30.0, "OBJCTRA": "04 00 00"},
    "ascom": {"SWCREATE": "Sequence Generator Pro", "IMAGETYP": "LIGHT", "OBJCTRA": "04 00 00", "OBJCTDEC": "-30 00 00"},
}  # fmt: skip


def make_sky(
    shape: tuple[int, int], *, n_stars: int = 60, fwhm_px: float = FWHM_PX, seed: int = 5
) -> NDArray[np.float64]:
    """Return counts of a field of round stars on a sky of 400, without bias level."""
    rng = np.random.default_rng(seed)
    ys, xs = np.indices(shape)
    sigma = fwhm_px / 2.3548
    image = np.full(shape, 400.0)
    for _ in range(n_stars):
        x, y, flux = rng.uniform(15, shape[1] - 15), rng.uniform(15, shape[0] - 15), 10 ** rng.uniform(4.0, 5.2)
        box = (slice(int(y) - 14, int(y) + 15), slice(int(x) - 14, int(x) + 15))
        squared = (xs[box] - x) ** 2 + (ys[box] - y) ** 2
        image[box] += flux / (2 * np.pi * sigma**2) * np.exp(-squared / (2 * sigma**2))
    return rng.poisson(image).astype(np.float64)


def write_small_camera(
    folder: Path, *, dialect: str = "maxim", n: int = 2, shape: tuple[int, int] = (400, 600)
) -> list[Path]:
    """Write raws with one 16-bit image each, as an acquisition program does, and return their paths."""
    paths = []
    for index in range(n):
        header = {
            "INSTRUME": "SBIG STX-16803 3 CCD", **DIALECTS[dialect], "DATE-OBS": f"2026-11-20T22:1{index}:03", "EXPTIME": 60.0,
            "XPIXSZ": 9.0, "YPIXSZ": 9.0, "FOCALLEN": 2400.0, "APTDIA": 300.0, "FILTER": "r", "OBJECT": "M 31", "EGAIN": 1.3,
            "SITELAT": "28 18 00", "SITELONG": "-16 30 36",
        }  # fmt: skip
        image = np.clip(np.rint(make_sky(shape, seed=index) + 1000), 0, 65_535).astype(np.uint16)
        paths.append(folder / f"M 31_{index:03d}.fits")
        fits.PrimaryHDU(image, fits.Header(list(header.items()))).writeto(paths[-1])
    return paths
