"""Raws as other acquisition programs write them."""

from datetime import datetime

import numpy as np
from astropy.io import fits

from rapid.outside.arrival.decide import FileKind
from rapid.outside.arrival.inspect_file import inspect_file

BEGIN = datetime.fromisoformat("2026-11-21T03:00:00")
HEADER = {"INSTRUME": "Small", "IMAGETYP": "LIGHT", "EXPTIME": 30.0, "FILTER": "R", "DATE-OBS": BEGIN.isoformat()}


def make_pixels(seed=0):
    return np.random.default_rng(seed).poisson(500, (200, 300)).astype(np.uint16)


def write(path, pixels=None, **keys):
    path.parent.mkdir(parents=True, exist_ok=True)
    fits.PrimaryHDU(make_pixels() if pixels is None else pixels, fits.Header(HEADER | keys)).writeto(
        path, overwrite=True
    )
    return path


def inspect_raw_file(path, camera):
    return inspect_file(str(path), kind=FileKind.RAW, camera=camera)
