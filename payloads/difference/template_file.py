"""One template as a FITS file: header, pixels with their world coordinates, stars and provenance.

HDU 0 has only a header; then come ``IMAGE`` with its world coordinates, ``VARIANCE``, ``QUALITY``, ``COUNTS``
(number of exposures of each pixel), the table ``STARS`` and ``PROVENANCE``, JSON as bytes.
"""

import io
import json
import re
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
from astropy.io import fits
from numpy.typing import NDArray

from payloads.difference.kernels import NO_DATA
from payloads.difference.tiles import Tile, TileGeometry, make_tile_geometry
from rapid.definitions.camera.store import load_camera
from rapid.errors import ConfigurationError, NotFoundError, StoreError

VARIANCE_BIN_PX = 8
"""Binning of the variance in memory. It is smooth except in stars, where other errors dominate."""
STAR_COLUMNS = ("ra_deg", "dec_deg", "flux")
VERSION_FILE_PATTERN = re.compile(r"v(\d{4,})\.fits")
TILE_FOLDER_PATTERN = re.compile(r"z(\d{3})_t(\d{4})")


@dataclass(frozen=True)
class Template:
    """A template, in memory.

    Attributes
    ----------
    image : ndarray of shape (height, width), float32, electron per second and pixel
        Sky subtracted, with the transparency of ``zero_point_mag``. Like all arrays here it is shared: do not modify
        it.
    variance : ndarray of shape (ceil(height / 8), ceil(width / 8)), float32
        Variance per pixel, mean over blocks of 8x8.
    quality : ndarray of shape (height, width), uint8
        As in `payloads.difference.kernels`.
    stars : ndarray of shape (n, 3), float64
        Right ascension, declination [deg] and flux [electron per second], brightest first.
    parity
        The parity that was assumed for the camera.
    is_mirrored
        Whether the assumed parity was wrong, so that all sources are at wrong sky positions.
    """

    tile: Tile
    band: str
    version: int
    geometry: TileGeometry
    image: NDArray[np.float32]
    variance: NDArray[np.float32]
    quality: NDArray[np.uint8]
    stars: NDArray[np.float64]
    zero_point_mag: float | None
    zero_point_system: str | None
    fwhm_arcsec: float
    exposures: tuple[int, ...]
    parity: int = 1
    is_mirrored: bool = False

    @property
    def n_bytes(self) -> int:
        """The size of the template in memory."""
        return self.image.nbytes + self.variance.nbytes + self.quality.nbytes + self.stars.nbytes


@dataclass(frozen=True)
class TemplateRecord:
    """The metadata of a template, without its pixels."""

    tile: Tile
    band: str
    version: int
    path: Path
    ra_deg: float
    dec_deg: float
    fwhm_arcsec: float
    zero_point_mag: float | None
    exposures: tuple[int, ...]
    covered_fraction: float
    is_mirrored: bool


def encode_template(
    template: Template,
    *,
    variance: NDArray[np.float32],
    counts: NDArray[np.uint8],
    provenance: dict[str, Any],
) -> bytes:
    """Return a template as the bytes of its file. The same template always gives the same bytes.

    Parameters
    ----------
    variance : ndarray of the shape of the image, float32
        At full resolution, unlike the template's.
    counts : ndarray of the same shape, uint8
    provenance
        How the template was made. It is stored as JSON.
    """
    primary = fits.PrimaryHDU()
    cards: dict[str, Any] = {
        "TILE": template.tile.name,
        "BAND": template.band,
        "FWHM": (template.fwhm_arcsec, "[arcsec] median FWHM of its stars"),
        "BUNIT": ("electron/s", "per pixel, sky subtracted"),
        "NEXP": len(template.exposures),
        "FRACTION": (float(np.mean(template.quality < NO_DATA)), "fraction of its pixels with an image"),
    }
    if template.zero_point_mag is not None:
        cards["ZEROPT"] = (template.zero_point_mag, "magnitude of one electron per second")
        cards["ZPSYS"] = template.zero_point_system
    if template.parity != 1:  # a file without this card has parity 1
        cards["PARITY"] = (template.parity, "of the camera: +x to the east (1) or west")
    for key, value in cards.items():
        primary.header[key] = value
    provenance = {**provenance, "exposures": list(template.exposures)}
    text = np.frombuffer(json.dumps(provenance, sort_keys=True).encode("ascii"), np.uint8)
    image = fits.ImageHDU(template.image, name="IMAGE")
    for key, value in template.geometry.cards().items():
        image.header[key] = value
    stars = fits.BinTableHDU.from_columns(
        [
            fits.Column(name=name, format="D", unit=unit, array=template.stars[:, column])
            for column, (name, unit) in enumerate(zip(STAR_COLUMNS, ("deg", "deg", "electron/s"), strict=True))
        ],
        name="STARS",
    )
    hdus = fits.HDUList(
        [
            primary,
            image,
            fits.ImageHDU(variance, name="VARIANCE"),
            fits.ImageHDU(template.quality, name="QUALITY"),
            fits.ImageHDU(counts, name="COUNTS"),
            stars,
            # The provenance is a data HDU because the list of inputs can be too long for a header.
            fits.ImageHDU(text, name="PROVENANCE"),
        ]
    )
    buffer = io.BytesIO()
    hdus.writeto(buffer)
    return buffer.getvalue()


def read_template(path: Path) -> Template:
    """Read a template's file.

    Raises
    ------
    StoreError
        Raised if it is not a template; the message names the file.
    """
    try:
        with fits.open(path, memmap=True) as hdus:
            record = _parse_record(path, hdus)
            image = _to_native_order(hdus["IMAGE"].data, np.float32)
            quality = _to_native_order(hdus["QUALITY"].data, np.uint8)
            variance = block_mean(_to_native_order(hdus["VARIANCE"].data, np.float32))
            stars = np.column_stack([np.asarray(hdus["STARS"].data[name], np.float64) for name in STAR_COLUMNS])
            system = hdus[0].header.get("ZPSYS")
            scale_arcsec = 3600.0 * float(hdus["IMAGE"].header["CD2_2"])
    except StoreError:
        raise
    except Exception as error:
        # astropy may raise any exception; the template is unreadable in each case.
        raise StoreError(f"template {path} cannot be read: {str(error).partition(chr(10))[0]}") from error
    geometry = make_tile_geometry(record.tile, round(scale_arcsec, 9))
    if image.shape != (geometry.height, geometry.width) or quality.shape != image.shape:
        raise StoreError(f"template {path} does not have the size of its tile")
    return Template(
        tile=record.tile,
        band=record.band,
        version=record.version,
        geometry=geometry,
        image=image,
        variance=variance,
        quality=quality,
        stars=stars,
        zero_point_mag=record.zero_point_mag,
        zero_point_system=system,
        fwhm_arcsec=record.fwhm_arcsec,
        exposures=record.exposures,
        is_mirrored=record.is_mirrored,
    )


def read_record(path: Path) -> TemplateRecord:
    """Read the metadata of a template, without its pixels. Raise the same errors as `read_template`."""
    try:
        with fits.open(path, memmap=True) as hdus:
            return _parse_record(path, hdus)
    except StoreError:
        raise
    except Exception as error:
        # astropy may raise any exception.
        raise StoreError(f"template {path} cannot be read: {str(error).partition(chr(10))[0]}") from error


def _parse_record(path: Path, hdus: fits.HDUList) -> TemplateRecord:
    header = hdus[0].header
    tile, version = TILE_FOLDER_PATTERN.fullmatch(str(header["TILE"])), VERSION_FILE_PATTERN.fullmatch(path.name)
    if tile is None or version is None or tile[0] != path.parent.name:
        raise StoreError(f"template {path} is of tile {header['TILE']}")
    zero_point = header.get("ZEROPT")
    wcs_header = hdus["IMAGE"].header
    provenance = json.loads(bytes(hdus["PROVENANCE"].data.tobytes()))
    return TemplateRecord(
        tile=Tile(int(tile[1]), int(tile[2])),
        band=str(header["BAND"]),
        version=int(version[1]),
        path=path,
        ra_deg=float(wcs_header["CRVAL1"]),
        dec_deg=float(wcs_header["CRVAL2"]),
        fwhm_arcsec=float(header["FWHM"]),
        zero_point_mag=None if zero_point is None else float(zero_point),
        exposures=tuple(int(exposure) for exposure in provenance["exposures"]),
        covered_fraction=float(header["FRACTION"]),
        is_mirrored=header.get("ZPSYS") != "AB" and _is_mirrored(provenance["inputs"], header.get("PARITY", 1)),
    )


def _is_mirrored(inputs: list[dict[str, Any]], parity: int) -> bool:
    """Return whether a camera's parity differs from the one with which its images were projected onto the sky.

    Images that were matched to a reference catalogue are correct whichever parity was assumed.
    """
    # Each input's "source" is its product key, which starts with the camera's name.
    name = next((name for entry in inputs if (name := str(entry.get("source", "")).partition("/")[0])), "")
    try:
        return bool(name) and load_camera(name).parity != parity
    except (ConfigurationError, NotFoundError):
        return False  # the camera is no longer defined, so its parity is unknown


def _to_native_order(plane: NDArray[Any], dtype: type[np.generic]) -> NDArray[Any]:
    """Return a plane of a FITS file in native byte order, which compiled kernels need."""
    return np.array(plane, dtype=dtype, order="C")


def block_mean(plane: NDArray[np.float32], block: int = VARIANCE_BIN_PX) -> NDArray[np.float32]:
    """Return the means of the finite, positive values in a plane's blocks; blocks at the edges may be smaller.

    Returns
    -------
    means : ndarray of shape (ceil(height / block), ceil(width / block)), float32
        0 for a block without such values.
    """
    height, width = (-(-size // block) for size in plane.shape)
    padded = np.zeros((height * block, width * block), np.float32)
    padded[: plane.shape[0], : plane.shape[1]] = np.where(np.isfinite(plane) & (plane > 0), plane, 0)
    blocks = padded.reshape(height, block, width, block)
    n = np.count_nonzero(blocks, axis=(1, 3))
    return np.asarray(blocks.sum(axis=(1, 3)) / np.maximum(n, 1), np.float32)
