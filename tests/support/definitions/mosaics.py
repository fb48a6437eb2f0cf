"""Raws of a small mosaic, as DECam writes them: all detectors in one file, two amps in each image."""

import numpy as np
from astropy.io import fits

SECTIONS = {
    "DATASECA": "[75:138,1:96]",
    "BIASSECA": "[139:154,1:96]",
    "DATASECB": "[11:74,1:96]",
    "BIASSECB": "[1:10,1:96]",
}
WIDTH, HEIGHT = 154, 96
BIAS = {"A": 1000, "B": 2000}


def make_image(level: int, *, noise: float = 0.0, seed: int = 1) -> np.ndarray:
    """Return the counts of one detector: a level above each amp's own bias level."""
    image = np.empty((HEIGHT, WIDTH), np.float64)
    image[:, :10], image[:, 10:74] = BIAS["B"], BIAS["B"] + level
    image[:, 74:138], image[:, 138:] = BIAS["A"] + level, BIAS["A"]
    return np.rint(image + np.random.default_rng(seed).normal(0, noise, image.shape)).astype(np.uint16)


def write_mosaic(path, levels: dict[str, int], **header) -> None:
    """Write a file with a detector for each level, by its position's name, and a focus sensor."""
    primary_keys = {
        "INSTRUME": "DECam", "OBSTYPE": "object", "DATE-OBS": "2026-11-21T01:23:45.6", "TIMESYS": "UTC", "EXPTIME": 90.0,
        "FILTER": "g DECam SDSS c0001 4720.0 1520.0", "EXPNUM": 1_234_567, "SEQNUM": 2, "PIXSCAL1": 0.27,
        "OBS-LAT": "-30:10:10.9", "OBS-LONG": "70:48:23.5", "OBS-ELEV": 2215.0,
    }  # fmt: skip
    primary = fits.PrimaryHDU(header=fits.Header(list({**primary_keys, **header}.items())))
    hdus = fits.HDUList([primary])
    for number, (name, level) in enumerate(levels.items(), 1):
        image_keys = {
            "CCDNUM": number, "DETPOS": name, **SECTIONS, "GAINA": 4.0, "RDNOISEA": 6.0, "SATURATA": 40_000.0,
            "DETSEC": f"[{1 + 140 * number}:{128 + 140 * number},1:96]",
        }  # fmt: skip
        image = make_image(level, noise=1.5, seed=number)
        hdus.append(
            fits.CompImageHDU(image, header=fits.Header(list(image_keys.items())), name=name, compression_type="RICE_1")
        )
    hdus.append(
        fits.ImageHDU(np.zeros((40, 80), np.uint16), fits.Header([("CCDNUM", 69), ("DETPOS", "FS1")]), name="FS1")
    )
    hdus.writeto(path)
