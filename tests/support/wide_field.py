"""Images of a small telescope with a wide field, of invented stars or of those in astrometry.net's index."""

import shutil
import subprocess
from pathlib import Path

import numpy as np
import pytest
from astropy.io import fits
from astropy.wcs import WCS

RA_DEG, DEC_DEG, SHAPE = 100.3, 20.4, (500, 700)
ZERO_POINT_MAG = 20.0
TYCHO_INDEX = Path("/usr/share/astrometry/index-tycho2-10.littleendian.fits")

needs_astrometry_net = pytest.mark.skipif(
    not (shutil.which("solve-field") and TYCHO_INDEX.exists()), reason="needs Debian's astrometry.net and Tycho-2 index"
)

_rng = np.random.default_rng(3)
STARS = RA_DEG + _rng.uniform(-0.6, 0.6, 800), DEC_DEG + _rng.uniform(-0.6, 0.6, 800), _rng.uniform(7.5, 11.5, 800)


def make_wcs(pixel_arcsec=2.0, angle_deg=0.0, *, is_mirrored=False, **cards):
    cos, sin, x = np.cos(np.radians(angle_deg)), np.sin(np.radians(angle_deg)), -1 if is_mirrored else 1
    matrix = pixel_arcsec / 3600 * np.array([[x * cos, sin], [-x * sin, cos]])
    header = {"CTYPE1": "RA---TAN", "CTYPE2": "DEC--TAN", "CRVAL1": RA_DEG, "CRVAL2": DEC_DEG}
    header |= {"CRPIX1": 350.5, "CRPIX2": 250.5} | {f"CD{i + 1}_{j + 1}": matrix[i, j] for i, j in np.ndindex(2, 2)}
    return header | cards


def read_tycho_stars(folder):
    """Return the positions and magnitudes of the real stars within 2.5° of the field's centre."""
    cone = ["-r", str(RA_DEG), "-d", str(DEC_DEG), "-R", "2.5", "-T", "-o", folder / "tycho.fits", TYCHO_INDEX]
    subprocess.run(["query-starkd", *cone], check=True, capture_output=True)
    tycho = fits.getdata(folder / "tycho.fits", memmap=False)
    return tycho["RA"], tycho["DEC"], np.maximum(tycho["MAG_VT"] + 1.0, 7.5)


def write_image(path, true_wcs, stars, *, seed=1, **keys):
    """Write a raw of the stars as seen through a WCS, and return that WCS. A key whose value is None is left out."""
    wcs = WCS(fits.Header(true_wcs), fix=False)
    image, (grid_y, grid_x) = np.full(SHAPE, 300.0), np.mgrid[-7:8, -7:8]
    for x, y, mag in zip(*wcs.all_world2pix(stars[0], stars[1], 0, quiet=True), stars[2], strict=True):
        if 8 < x < SHAPE[1] - 8 and 8 < y < SHAPE[0] - 8:
            star = np.exp(-((grid_x + int(x) - x) ** 2 + (grid_y + int(y) - y) ** 2) / (2 * 1.3**2))
            flux_e = 3.0 * 10 ** (0.4 * (ZERO_POINT_MAG - mag))
            image[int(y) - 7 : int(y) + 8, int(x) - 7 : int(x) + 8] += flux_e * star / star.sum()
    header = {"INSTRUME": "Wide", "IMAGETYP": "LIGHT", "EXPTIME": 3.0, "DATE-OBS": "2026-11-21T03:00:00"}
    header |= {"FILTER": "L", "EGAIN": 1.0, "SECPIX": 2.0, "XPIXSZ": 9.0, "RA": RA_DEG, "DEC": DEC_DEG} | keys
    pixels = np.random.default_rng(seed).poisson(image).clip(0, 65535).astype(np.uint16)
    cards = {key: value for key, value in header.items() if value is not None}
    fits.PrimaryHDU(pixels, fits.Header(cards)).writeto(path, overwrite=True)
    return wcs
