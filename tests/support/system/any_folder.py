"""Write raws as they lie in an observer's folder."""

from datetime import datetime, timedelta

import numpy as np
from astropy.io import fits

DUSK = datetime.fromisoformat("2026-11-21T01:00:00")
HEADER = {"INSTRUME": "Small", "FILTER": "R", "XPIXSZ": 9.0, "FOCALLEN": 2000.0, "EGAIN": 1.0, "RDNOISE": 5.0}
HEADER |= {"XBINNING": 1, "YBINNING": 1, "SITELAT": -30.0, "SITELONG": -70.0}


def write(path, after_s, image_type, electrons, **keys):
    counts = electrons + np.random.default_rng(round(10 * after_s)).normal(500, 5, electrons.shape)
    begin = (DUSK + timedelta(seconds=after_s)).isoformat(timespec="milliseconds")
    header = HEADER | {"IMAGETYP": image_type, "EXPTIME": 30.0 * (image_type == "LIGHT"), "DATE-OBS": begin} | keys
    path.parent.mkdir(parents=True, exist_ok=True)
    fits.PrimaryHDU(np.rint(counts).astype(np.uint16), fits.Header(header)).writeto(path)
