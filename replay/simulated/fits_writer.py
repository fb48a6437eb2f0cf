"""Write raws as LSSTCam does: a primary header, one image extension (segment) per amplifier, and a table of conditions.

Files appear atomically: they are written under a temporary name and then renamed.
"""

from collections.abc import Mapping
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from rapid.base.runtime.atomic_files import replacing
from rapid.definitions.camera.models import Amp, Detector
from rapid.definitions.exposure.fits_cards import BLOCK_BYTES
from rapid.definitions.exposure.fits_cards import Cards as Cards
from rapid.definitions.exposure.fits_cards import CardValue as CardValue
from rapid.definitions.exposure.fits_cards import card as card
from rapid.definitions.exposure.fits_cards import card_text as card_text
from rapid.definitions.exposure.fits_cards import format_cards as format_cards
from rapid.definitions.exposure.fits_cards import header as header
from replay.simulated.rice_encoder import BLOCK_SIZE, encode


def padded(data: bytes) -> bytes:
    """Return the data padded with zeros to a whole number of FITS blocks."""
    return data + b"\0" * (-len(data) % BLOCK_BYTES)


def _format_section(x0: int, x1: int, y0: int, y1: int) -> str:
    return f"[{x0}:{x1},{y0}:{y1}]"


def _segment_cards(amp: Amp, detector: Detector, channel: int) -> list[tuple[str, CardValue, str]]:
    data_section, trimmed = amp.data, amp.trimmed
    x0, x1 = trimmed.x0 + 1, trimmed.x1
    y0, y1 = trimmed.y0 + 1, trimmed.y1
    if amp.flip_x:
        x0, x1 = x1, x0
    if amp.flip_y:
        y0, y1 = y1, y0
    return [
        ("EXTNAME", f"Segment{amp.name[1:]}", "name of this HDU"),
        ("DATASEC", _format_section(data_section.x0 + 1, data_section.x1, data_section.y0 + 1, data_section.y1), ""),
        ("DETSEC", _format_section(x0, x1, y0, y1), ""),
        ("DETSIZE", _format_section(1, detector.width, 1, detector.height), ""),
        ("CCDSUM", "1 1", ""),
        ("CHANNEL", channel, ""),
        ("BUNIT", "adu", ""),
    ]


def segment_hdu(pixels: NDArray[np.int32], amp: Amp, detector: Detector, channel: int, *, compress: bool) -> bytes:
    """Return one segment HDU, RICE_1-compressed or plain."""
    ny, nx = pixels.shape
    segment_cards = _segment_cards(amp, detector, channel)
    if not compress:
        cards: list[tuple[str, CardValue, str]] = [
            ("XTENSION", "IMAGE", ""),
            ("BITPIX", 32, ""),
            ("NAXIS", 2, ""),
            ("NAXIS1", nx, ""),
            ("NAXIS2", ny, ""),
            ("PCOUNT", 0, ""),
            ("GCOUNT", 1, ""),
            *segment_cards,
        ]
        return header(cards) + padded(pixels.astype(">i4").tobytes())
    descriptors, heap = encode(pixels)
    cards = [
        ("XTENSION", "BINTABLE", "binary table extension"),
        ("BITPIX", 8, ""),
        ("NAXIS", 2, ""),
        ("NAXIS1", 8, ""),
        ("NAXIS2", ny, ""),
        ("PCOUNT", len(heap), ""),
        ("GCOUNT", 1, ""),
        ("TFIELDS", 1, ""),
        ("TTYPE1", "COMPRESSED_DATA", ""),
        ("TFORM1", f"1PB({int(descriptors[:, 0].max())})", ""),
        ("ZIMAGE", True, "extension contains compressed image"),
        ("ZTENSION", "IMAGE", ""),
        ("ZBITPIX", 32, ""),
        ("ZNAXIS", 2, ""),
        ("ZNAXIS1", nx, ""),
        ("ZNAXIS2", ny, ""),
        ("ZPCOUNT", 0, ""),
        ("ZGCOUNT", 1, ""),
        ("ZTILE1", nx, ""),
        ("ZTILE2", 1, ""),
        ("ZCMPTYPE", "RICE_1", ""),
        ("ZNAME1", "BLOCKSIZE", ""),
        ("ZVAL1", BLOCK_SIZE, ""),
        ("ZNAME2", "BYTEPIX", ""),
        ("ZVAL2", 4, ""),
        *segment_cards,
    ]
    return header(cards) + padded(descriptors.astype(">i4").tobytes() + heap)


def conditions_hdu(temperature_c: float) -> bytes:
    """Return the small table of electronics conditions that follows the segments."""
    row = np.array([temperature_c], dtype=">f4").tobytes()
    cards: list[tuple[str, CardValue, str]] = [
        ("XTENSION", "BINTABLE", ""),
        ("BITPIX", 8, ""),
        ("NAXIS", 2, ""),
        ("NAXIS1", len(row), ""),
        ("NAXIS2", 1, ""),
        ("PCOUNT", 0, ""),
        ("GCOUNT", 1, ""),
        ("TFIELDS", 1, ""),
        ("TTYPE1", "CCDTEMP", ""),
        ("TFORM1", "E", ""),
        ("TUNIT1", "deg C", ""),
        ("EXTNAME", "REB_COND", ""),
    ]
    return header(cards) + padded(row)


def raw_bytes(
    primary: Mapping[str, CardValue], stack: NDArray[np.int32], detector: Detector, *, compress: bool = True
) -> bytes:
    """Return the bytes of a raw FITS file.

    Parameters
    ----------
    primary
        Keys of the primary header, after the mandatory ones.
    stack : ndarray of shape (n_amps, raw_height, raw_width), int32, ADU
        Segments in the order of the detector's amps.
    """
    cards: list[tuple[str, CardValue, str]] = [
        ("SIMPLE", True, "conforms to FITS standard"),
        ("BITPIX", 8, ""),
        ("NAXIS", 0, ""),
        ("EXTEND", True, ""),
        *((key, value, "") for key, value in primary.items()),
    ]
    hdus = [header(cards)]
    for channel, (pixels, amp) in enumerate(zip(stack, detector.amps, strict=True), start=1):
        hdus.append(segment_hdu(pixels, amp, detector, channel, compress=compress))
    hdus.append(conditions_hdu(-100.0))
    return b"".join(hdus)


def write_atomically(path: Path, data: bytes) -> None:
    """Write a file under a temporary name and rename it, as a camera does. The head notices the rename at once."""
    with replacing(path) as temporary:
        temporary.write_bytes(data)
