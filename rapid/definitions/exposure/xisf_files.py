"""Convert XISF files, which PixInsight and N.I.N.A. write, to FITS in memory.

The optional package ``xisf`` decodes them. It is not a dependency, because its licence is the GPL.
"""

import contextlib
import math
import tempfile
from collections.abc import Mapping
from typing import Any

from rapid.definitions.exposure.fits_cards import BLOCK_BYTES, CardValue, header
from rapid.errors import CorruptRawError, NotFitsError, TruncatedRawError

SIGNATURE = b"XISF0100"

_STRUCTURE_KEYS = ("SIMPLE", "BITPIX", "NAXIS", "BZERO", "BSCALE", "EXTEND", "END", "COMMENT", "HISTORY", "CONTINUE")
_FITS_KEY_BY_PROPERTY = {
    "Instrument:Camera:Name": "INSTRUME",
    "Instrument:ExposureTime": "EXPTIME",
    "Instrument:Filter:Name": "FILTER",
    "Instrument:Camera:XBinning": "XBINNING",
    "Instrument:Camera:YBinning": "YBINNING",
    "Instrument:Sensor:XPixelSize": "XPIXSZ",
    "Observation:Time:Start": "DATE-OBS",
    "Observation:Center:RA": "RA",
    "Observation:Center:Dec": "DEC",
    "Observation:Location:Latitude": "SITELAT",
    "Observation:Location:Longitude": "SITELONG",
    "Observation:Object:Name": "OBJECT",
}
"""FITS keys for the standard properties of XISF. They fill what the file's own FITS keywords lack."""


def xisf_to_fits(content: bytes, *, max_bytes: int) -> bytes:
    """Return the first image of an XISF file as a FITS file, with its keywords. The order of the rows is kept.

    Raises
    ------
    NotFitsError
        Raised if the package ``xisf`` is not installed.
    TruncatedRawError, CorruptRawError
        Raised if the file is incomplete, or damaged or larger than ``max_bytes``.
    """
    try:
        from xisf import XISF
    except ImportError:
        raise NotFitsError("XISF files need an optional package: pip install xisf") from None
    if len(content) < 16 + int.from_bytes(content[8:12], "little"):
        raise TruncatedRawError("the XISF file ends inside its header", got_bytes=len(content))
    with tempfile.NamedTemporaryFile(suffix=".xisf") as file:  # the library opens files by name
        file.write(content)
        file.flush()
        try:
            reader = XISF(file.name)
            metadata = reader.get_images_metadata()[0]
            _check_size(metadata, len(content), max_bytes)
            pixels = reader.read_image(0, data_format="channels_first")
        except (TruncatedRawError, CorruptRawError):
            raise
        except Exception as error:
            raise CorruptRawError(f"damaged XISF file: {type(error).__name__}: {error}") from error
    return _as_fits(pixels, _read_keywords(metadata))


def _check_size(metadata: Mapping[str, Any], n_bytes: int, max_bytes: int) -> None:
    method, *position = metadata["location"]
    if method == "attachment" and sum(position) > n_bytes:
        raise TruncatedRawError("the XISF file ends inside its image", wanted_bytes=sum(position), got_bytes=n_bytes)
    if math.prod(metadata["geometry"]) * metadata["dtype"].itemsize > max_bytes:
        raise CorruptRawError(f"the XISF image has more than {max_bytes} bytes")


def _read_keywords(metadata: Mapping[str, Any]) -> dict[str, CardValue]:
    properties = metadata["XISFProperties"]
    texts = {key: properties[name].get("value") for name, key in _FITS_KEY_BY_PROPERTY.items() if name in properties}
    if "imageType" in metadata:
        texts["IMAGETYP"] = metadata["imageType"]
    texts |= {key: cards[0]["value"] for key, cards in metadata["FITSKeywords"].items()}
    return {
        key: _parse_value(str(text))
        for key, text in texts.items()
        if text is not None and 0 < len(key) <= 40 and key.isascii() and not key.startswith(_STRUCTURE_KEYS)
    }


def _parse_value(text: str) -> CardValue:
    """Return a keyword's value with its type; XISF stores all as text."""
    for number_type in (int, float):
        with contextlib.suppress(ValueError):
            number = number_type(text)
            if "_" not in text and len(text) <= 25 and math.isfinite(number):
                return number
    return {"T": True, "F": False}.get(text, text)


def _as_fits(pixels: Any, keywords: Mapping[str, CardValue]) -> bytes:
    """Return a FITS file of an array of shape (n_channels, height, width)."""
    bytes_per_pixel, dtype_kind = pixels.dtype.itemsize, pixels.dtype.kind
    axis_lengths = pixels.shape[:0:-1] if len(pixels) == 1 else pixels.shape[::-1]
    bzero = 1 << (8 * bytes_per_pixel - 1) if dtype_kind == "u" and bytes_per_pixel > 1 else 0
    cards: dict[str, CardValue] = {
        "SIMPLE": True,
        "BITPIX": 8 * bytes_per_pixel * (-1 if dtype_kind == "f" else 1),
        "NAXIS": len(axis_lengths),
    }
    cards |= {f"NAXIS{axis}": int(length) for axis, length in enumerate(axis_lengths, 1)}
    if bzero:
        cards["BZERO"] = bzero
        pixels = pixels ^ pixels.dtype.type(bzero)  # FITS has only signed integers
    data: bytes = pixels.astype(pixels.dtype.newbyteorder(">")).tobytes()
    return (
        header((key, value, "") for key, value in {**cards, **keywords}.items())
        + data
        + bytes(-len(data) % BLOCK_BYTES)
    )
