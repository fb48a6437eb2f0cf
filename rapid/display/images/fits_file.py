"""Write calibrated images as FITS, for `rapid export`, `rapid process --write-images` and the display's routes.

The file of one CCD has its image in the first HDU. That of an exposure has only a header there, and then an extension
for each CCD. A mask and a variance follow their image. Everything is yielded in chunks, so no file is held in memory.
"""

import math
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from enum import StrEnum
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.measured import get_number
from rapid.display.images.fits_checksum import BLANK_CHECKSUM, encode_checksum, sum_words
from rapid.display.images.fits_wcs import make_wcs_cards
from rapid.image_files.fits_cards import BLOCK_BYTES, CardValue, header

Cards = Mapping[str, Any]

CHUNK_PX = 1 << 16
"""Number of pixels encoded at a time, which bounds the memory that a slow client can tie up."""
OWN_FILE_PATTERN = rb"(?s)SIMPLE  =.{,5760}(?:RAWSHA  =|CREATOR = 'Rapid Analysis')"
"""The start of a file that we have written."""

_PLACEMENT_KEY = re.compile(r"DETSEC|DETSIZE|DATASEC|CCDNAME|(WCSNAME|CTYPE\d|CUNIT\d|CRVAL\d|CRPIX\d|CD\d_\d)F")
_CCD_KEYS = frozenset({"DETECTOR", "DETNAME", "APPLIED", "CALIBS", "FLATSCAL", "RAWSHA", "BUNIT"})


class Plane(StrEnum):
    """A plane of a CCD. Its name is that of the attribute that holds its pixels."""

    IMAGE = "pixels"
    MASK = "mask"
    VARIANCE = "variance"


@dataclass(frozen=True)
class FitsCcd:
    """What a file says about one CCD.

    Attributes
    ----------
    cards
        From `rapid.display.images.fits_cards.describe_frame`. The pixels are multiplied by their ``FLATSCAL``.
    sky_grid
        From `rapid.display.images.wcs.WcsSources.sample_known`.
    mask_bits
        The bit of each plane of the mask.
    is_alone
        Whether the file has only this CCD.
    """

    cards: Cards
    sky_grid: NDArray[np.float64] | None
    mask_bits: Mapping[str, int]
    is_alone: bool

    def encode_header(self, plane: Plane, pixels: NDArray[Any]) -> bytes:
        """Return the header of a plane with such pixels."""
        name, is_image = str(self.cards["DETNAME"]), plane is Plane.IMAGE
        bits = pixels.itemsize * (-8 if pixels.dtype.kind == "f" else 8)
        size = {"BITPIX": bits, "NAXIS": 2, "NAXIS1": pixels.shape[1], "NAXIS2": pixels.shape[0]}
        if is_image and self.is_alone:
            cards = {"SIMPLE": True, **size, "EXTEND": True, "CREATOR": "Rapid Analysis"}
        else:
            name = name if is_image else plane.name if self.is_alone else f"{name}_{plane.name}"
            cards = {"XTENSION": "IMAGE", **size, "PCOUNT": 0, "GCOUNT": 1, "EXTNAME": name}

        cards |= {key: value for key, value in self.cards.items() if is_image or _PLACEMENT_KEY.fullmatch(key)}
        if plane is Plane.MASK:
            cards |= {f"BIT{bit}": name for name, bit in self.mask_bits.items()}
        elif plane is Plane.VARIANCE:
            cards["BUNIT"] = f"{self.cards['BUNIT']}**2"
        if self.sky_grid is not None:
            cards |= make_wcs_cards(self.sky_grid)
        chunks = (self.encode_chunk(plane, pixels, start) for start in range(0, pixels.size, CHUNK_PX))
        return _encode_header(cards, data_sum=sum_words(chunks))

    def encode_chunk(self, plane: Plane, pixels: NDArray[Any], start: int) -> bytes:
        """Return `CHUNK_PX` pixels from an index of the flattened plane. The last chunk is padded to a whole block."""
        chunk = pixels.flat[start : start + CHUNK_PX]
        if plane is not Plane.MASK and (scale := self.cards.get("FLATSCAL")):
            chunk *= np.float32(scale if plane is Plane.IMAGE else scale**2)
        padding = -pixels.nbytes % BLOCK_BYTES if start + CHUNK_PX >= pixels.size else 0
        return chunk.astype(chunk.dtype.newbyteorder(">")).tobytes() + bytes(padding)

    def encode(self, planes: Mapping[Plane, NDArray[Any]]) -> Iterator[bytes]:
        """Yield the HDUs of some planes."""
        for plane, pixels in planes.items():
            yield self.encode_header(plane, pixels)
            for start in range(0, pixels.size, CHUNK_PX):
                yield self.encode_chunk(plane, pixels, start)


def add_zero_point(cards: Cards, metrics: Mapping[str, Any]) -> Cards:
    """Add the magnitude of one unit of the file's pixels, from the metrics that were measured on the same image."""
    zero_point, seconds = get_number(metrics, "zero_point_mag"), get_number(cards, "EXPTIME")
    if zero_point is None or not seconds or cards["BUNIT"] != "electron" or seconds < 0:
        return cards
    magnitude = round(zero_point + 2.5 * math.log10(seconds * cards.get("FLATSCAL", 1.0)), 4)
    return {**cards, "MAGZERO": magnitude, "MAGSYS": metrics.get("zero_point_system") or ""}


def encode_exposure_header(first_ccd: Cards) -> bytes:
    """Return the first HDU of an exposure's file, with the cards that are not about one CCD."""
    shared = {
        key: value
        for key, value in first_ccd.items()
        if key == "DETSIZE" or not (key in _CCD_KEYS or _PLACEMENT_KEY.fullmatch(key))
    }
    return _encode_header(
        {"SIMPLE": True, "BITPIX": 8, "NAXIS": 0, "EXTEND": True, "CREATOR": "Rapid Analysis"} | shared
    )


def encode_missing_ccd(name: str, reason: str) -> bytes:
    """Return an extension without pixels, for a CCD whose image cannot be made."""
    cards = {"XTENSION": "IMAGE", "BITPIX": 8, "NAXIS": 0, "PCOUNT": 0, "GCOUNT": 1, "EXTNAME": name, "MISSING": reason}
    return _encode_header(cards)


def _encode_header(cards: Cards, *, data_sum: int = 0) -> bytes:
    values = {key: _to_card_value(value) for key, value in cards.items()}

    def encode(checksum: str) -> bytes:
        with_sums = values | {"CHECKSUM": checksum, "DATASUM": str(data_sum)}
        return header((key, value, "") for key, value in with_sums.items())

    return encode(encode_checksum(sum_words([encode(BLANK_CHECKSUM)], data_sum)))


def _to_card_value(value: Any) -> CardValue:
    if isinstance(value, str):
        return value if value.isascii() and value.isprintable() else value.encode("unicode_escape").decode()
    plain: CardValue = value.item() if isinstance(value, np.generic) else value
    return plain
