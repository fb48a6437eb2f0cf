"""Store the fitted donuts of a detector in a file, as input for the joint fit."""

import io
from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np
from numpy.typing import NDArray

from payloads.focus.wavefront import NOLL_INDICES, DonutStamp, WavefrontFit
from rapid.base.runtime.lazy_modules import lazy_module
from rapid.image_files.fits_cards import BLOCK_BYTES, Cards
from rapid.image_files.fits_cards import header as write_header

if TYPE_CHECKING:
    from astropy.io import fits
else:  # the workers only write these files
    fits = lazy_module("astropy.io.fits")

FORMAT_VERSION = 1
"""Version of the format, written into the file; readers refuse other versions."""


@dataclass(frozen=True)
class FittedDonut:
    """One donut and the result of fitting it alone.

    Attributes
    ----------
    x, y
        Centre in the detector [px].
    zernikes_um : ndarray of shape (23,), float64
        Z4 to Z26 of the fit to this donut alone.
    """

    stamp: DonutStamp
    x: float
    y: float
    fwhm_arcsec: float
    zernikes_um: NDArray[np.float64]


@dataclass(frozen=True)
class FittedPair:
    """An extra- and an intra-focal donut and their joint fit. ``site`` names their corner sensor or detector."""

    site: str
    extra: FittedDonut
    intra: FittedDonut
    fit: WavefrontFit


@dataclass(frozen=True)
class DonutFile:
    """The fitted donuts of one detector of one exposure, brightest first.

    Attributes
    ----------
    optics
        Camera whose optics were used.
    """

    optics: str
    band: str
    detector_name: str
    donuts: tuple[FittedDonut, ...]


def to_fits(donut_file: DonutFile) -> bytes:
    """Return a FITS file with one image per donut, in the camera's axes, and its metadata in the header."""
    primary: Cards = [
        *(("SIMPLE", True, ""), ("BITPIX", 8, ""), ("NAXIS", 0, ""), ("EXTEND", True, "")),
        ("FORMAT", FORMAT_VERSION, "of a file of fitted donuts"),
        ("OPTICS", donut_file.optics, ""),
        ("BAND", donut_file.band, ""),
        ("DETNAME", donut_file.detector_name, ""),
    ]
    parts = [write_header(primary)]
    for donut in donut_file.donuts:
        stamp, pixels = donut.stamp, donut.stamp.image.astype(">f4")
        cards: Cards = [
            *(("XTENSION", "IMAGE", ""), ("BITPIX", -32, ""), ("NAXIS", 2, "")),
            *(("NAXIS1", pixels.shape[1], ""), ("NAXIS2", pixels.shape[0], ""), ("PCOUNT", 0, ""), ("GCOUNT", 1, "")),
            ("BUNIT", "electron", ""),
            ("SKYVAR", stamp.sky_variance, "[electron2] of a pixel without the star"),
            ("PIXEL", stamp.pixel_m, "[m] side of a pixel"),
            ("PIXARC", stamp.pixel_arcsec, "[arcsec] side of a pixel"),
            ("DETZ", stamp.defocus_mm, "[mm] detector, positive beyond focus"),
            ("CAMZ", stamp.camera_mm, "[mm] camera, positive beyond focus"),
            ("THX", stamp.thx_rad, "[rad] field angle, camera axes"),
            ("THY", stamp.thy_rad, "[rad] field angle, camera axes"),
            ("X", donut.x, "[px] in the detector"),
            ("Y", donut.y, "[px] in the detector"),
            ("FWHM", donut.fwhm_arcsec, "[arcsec] blur of the donut's own fit"),
            *(
                (f"Z{j}", float(z), "[um] of the donut's own fit")
                for j, z in zip(NOLL_INDICES, donut.zernikes_um, strict=True)
            ),
        ]
        parts += [write_header(cards), pixels.tobytes(), bytes(-pixels.nbytes % BLOCK_BYTES)]
    return b"".join(parts)


def from_fits(data: bytes) -> DonutFile:
    """Read a file of `to_fits`.

    Raises
    ------
    ValueError
        Raised if the data are not such a file.
    """
    try:
        with fits.open(io.BytesIO(data), memmap=False) as hdus:
            primary = hdus[0].header
            if primary["FORMAT"] != FORMAT_VERSION:
                raise ValueError(f"a donut file of format {primary['FORMAT']}, not {FORMAT_VERSION}")
            return DonutFile(
                optics=primary["OPTICS"],
                band=primary["BAND"],
                detector_name=primary["DETNAME"],
                donuts=tuple(_read_donut(hdu.header, hdu.data) for hdu in hdus[1:]),
            )
    except (OSError, KeyError, TypeError) as error:
        raise ValueError(f"not a file of fitted donuts: {error}") from error


def _read_donut(header: "fits.Header", image: NDArray[np.float32]) -> FittedDonut:
    stamp = DonutStamp(
        image=np.asarray(image, dtype=np.float64),
        sky_variance=header["SKYVAR"],
        pixel_m=header["PIXEL"],
        pixel_arcsec=header["PIXARC"],
        defocus_mm=header["DETZ"],
        camera_mm=header["CAMZ"],
        thx_rad=header["THX"],
        thy_rad=header["THY"],
    )
    return FittedDonut(
        stamp=stamp,
        x=header["X"],
        y=header["Y"],
        fwhm_arcsec=header["FWHM"],
        # A file may have no term beyond Z22. The terms are only the start values of the joint fit.
        zernikes_um=np.array([header.get(f"Z{j}", 0.0) for j in NOLL_INDICES], dtype=np.float64),
    )
