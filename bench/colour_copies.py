"""Copy real monochrome frames as a sensor with colour filters would have recorded them."""

import re
import shutil
import zlib
from pathlib import Path

import numpy as np
from astropy.io import fits
from scipy import ndimage

SKY_STEP = 8
"""Distance between the pixels from which the sky is estimated."""
RESPONSES = {(0, 0): 0.65, (1, 1): 0.55}
"""The starlight in the red and the blue pixel of a block, relative to the green ones."""
SKY_COLOURS = {(0, 0): 3.0, (1, 1): -1.5}
"""The sky in those pixels above that in the green ones, in units of the noise."""


def add_colour_filters(counts: np.ndarray, rng: np.random.Generator) -> np.ndarray:
    """Return an image with coloured stars and an orange sky. The noise of the sky and the saturated pixels stay."""
    image = counts.astype(np.float64)
    # The sky is a local median, so that a shadow stays as dark as it was.
    cells = ndimage.median_filter(image[::SKY_STEP, ::SKY_STEP], size=7)
    sky = cells.repeat(SKY_STEP, axis=0).repeat(SKY_STEP, axis=1)[: len(image), : image.shape[1]]
    noise = np.median(np.abs(np.diff(image))) * 1.4826 / np.sqrt(2)
    for (row, column), response in RESPONSES.items():
        plane, level = image[row::2, column::2], sky[row::2, column::2]
        lost_noise = noise * np.sqrt(1 - response**2)
        plane[...] = rng.normal(level + SKY_COLOURS[row, column] * noise + response * (plane - level), lost_noise)
    image[counts == counts.max()] = counts.max()
    if counts.dtype.kind != "f":
        image = image.round().clip(np.iinfo(counts.dtype).min, np.iinfo(counts.dtype).max)
    return image.astype(counts.dtype)


def copy_in_colour(folder: Path, target: Path, files: list[str]) -> Path:
    """Copy a folder, and give some of its files colour filters. Identical frames stay identical."""
    shutil.copytree(folder, target)
    for file in files:
        counts, header = fits.getdata(folder / file, header=True)
        header["BAYERPAT"] = "RGGB"
        coloured = add_colour_filters(counts, np.random.default_rng(zlib.crc32(counts.tobytes())))
        if "BIASSEC" in header:  # No light reaches the overscan.
            x1, x2, y1, y2 = map(int, re.findall(r"\d+", header["BIASSEC"]))
            coloured[y1 - 1 : y2, x1 - 1 : x2] = counts[y1 - 1 : y2, x1 - 1 : x2]
        fits.writeto(target / file, coloured, header, overwrite=True, output_verify="ignore")
    return target
