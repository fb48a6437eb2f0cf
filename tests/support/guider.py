"""A guider file with a star whose motion is known."""

import io
from collections.abc import Mapping
from types import MappingProxyType

import numpy as np
from astropy.io import fits
from numpy.typing import NDArray


def make_stamps(
    x_px: NDArray, y_px: NDArray, *, sigma_px: float = 2.0, flux_adu: float = 20_000.0, shape=(100, 50), seed: int = 3
) -> NDArray[np.int32]:
    """Return stamps of a Gaussian star on a level of 1000 ADU with noise of 10."""
    rng = np.random.default_rng(seed)
    ys, xs = np.indices(shape)
    stamps = [
        1000
        + rng.normal(0, 10, shape)
        + flux_adu / (2 * np.pi * sigma_px**2) * np.exp(-((xs - x) ** 2 + (ys - y) ** 2) / (2 * sigma_px**2))
        for x, y in zip(x_px, y_px, strict=True)
    ]
    return np.round(stamps).astype(np.int32)


def make_guider_raw(
    stamps: NDArray[np.int32],
    *,
    step_s: float = 0.5,
    seq_num: int = 1,
    said: bool = True,
    detector: str = "R00_SG0",
    segment: str = "",
    more: Mapping[str, str | int | float] = MappingProxyType({}),
) -> bytes:
    """Return the bytes of a guider file of LSSTCam with these stamps, as the named segment reads them.

    Parameters
    ----------
    more
        Keywords of the primary header that replace or extend the default ones.
    """
    header = fits.Header()
    header["INSTRUME"] = "LSSTCam"
    header["TELESCOP"] = "Simonyi Survey Telescope"
    header["OBSID"] = f"MC_O_20261120_{seq_num:06d}"
    header["CAMCODE"] = "MC"
    header["CONTRLLR"] = "O"
    header["DAYOBS"] = "20261120"
    header["SEQNUM"] = seq_num
    header["RAFTBAY"], header["CCDSLOT"] = detector.split("_")
    if segment:
        header["ROISEG"] = segment
    header["IMGTYPE"] = "OBJECT"
    header["DATE-BEG"] = "2026-11-21T03:00:00.000"
    for key, value in more.items():
        header[key] = value
    hdus = fits.HDUList([fits.PrimaryHDU(header=header)])
    for index, stamp in enumerate(stamps):
        hdu = fits.CompImageHDU(stamp, name="IMAGE", compression_type="RICE_1")
        if said:
            hdu.header["STMPTMJD"] = 61000.0 + index * step_s / 86400.0
        hdus.append(hdu)
    buffer = io.BytesIO()
    hdus.writeto(buffer)
    return buffer.getvalue()


GUIDER_NAME = "MC_O_20261120_000001_R00_SG0_guider.fits"
