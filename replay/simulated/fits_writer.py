"""Write raws with the layout of a camera's definition.

By default it is LSSTCam's: a primary header, one image extension (segment) per amplifier, and a table of conditions.
Amplifiers with ``sections`` share images, and a camera with ``has_one_file`` has all its detectors in one file.

Files appear atomically: they are written under a temporary name and then renamed.
"""

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from rapid.base.runtime.atomic_files import replacing
from rapid.base.runtime.mappings import drop_keys
from rapid.base.text.checksums import sha256_hex
from rapid.definitions.camera.models import Amp, Detector
from rapid.definitions.camera.readout import Readout
from rapid.image_files.fits_cards import BLOCK_BYTES
from rapid.image_files.fits_cards import Cards as Cards
from rapid.image_files.fits_cards import CardValue as CardValue
from rapid.image_files.fits_cards import card as card
from rapid.image_files.fits_cards import card_text as card_text
from rapid.image_files.fits_cards import format_cards as format_cards
from rapid.image_files.fits_cards import header as header
from replay.simulated.rice_encoder import BLOCK_SIZE, encode

CardList = list[tuple[str, CardValue, str]]

ANY_READOUT = Readout()


class DetectorCounts(NamedTuple):
    """What one detector has read out.

    Attributes
    ----------
    keys
        Keys of its primary header, after the mandatory ones.
    stack : ndarray of shape (n_amps, raw_height, raw_width), int32, ADU
        Segments in the order of the detector's amps.
    """

    detector: Detector
    keys: Mapping[str, CardValue]
    stack: NDArray[np.int32]


def padded(data: bytes) -> bytes:
    """Return the data padded with zeros to a whole number of FITS blocks."""
    return data + b"\0" * (-len(data) % BLOCK_BYTES)


def _format_section(x0: int, x1: int, y0: int, y1: int) -> str:
    return f"[{x0}:{x1},{y0}:{y1}]"


def _segment_cards(amp: Amp, detector: Detector) -> dict[str, CardValue]:
    data_section, trimmed = amp.data, amp.trimmed
    x0, x1 = trimmed.x0 + 1, trimmed.x1
    y0, y1 = trimmed.y0 + 1, trimmed.y1
    if amp.flip_x:
        x0, x1 = x1, x0
    if amp.flip_y:
        y0, y1 = y1, y0
    return {
        "EXTNAME": f"Segment{amp.name.removeprefix('C')}",
        "DATASEC": _format_section(data_section.x0 + 1, data_section.x1, data_section.y0 + 1, data_section.y1),
        "DETSEC": _format_section(x0, x1, y0, y1),
        "DETSIZE": _format_section(1, detector.width, 1, detector.height),
    }


def _list_images(counts: DetectorCounts, readout: Readout) -> Iterator[tuple[NDArray[np.int32], dict[str, CardValue]]]:
    """Yield the pixels of each of a detector's image extensions, with the cards that describe them."""
    detector = counts.detector
    for number in sorted({amp.hdu for amp in detector.amps}):
        segments = [(amp, pixels) for amp, pixels in zip(detector.amps, counts.stack, strict=True) if amp.hdu == number]
        amp, pixels = segments[0]
        if amp.sections is None:
            cards = _segment_cards(amp, detector)
        else:
            pixels = _join_segments(segments, readout)
            cards = {"EXTNAME": f"{detector.name}_{number}"}
            if readout.section:
                cards["DATASEC"] = _format_section(*readout.section)
        x_binning, y_binning = readout.binning or (1, 1)
        yield pixels, cards | {"CCDSUM": f"{x_binning} {y_binning}", "CHANNEL": number, "BUNIT": "adu"}


def _join_segments(segments: Sequence[tuple[Amp, NDArray[np.int32]]], readout: Readout) -> NDArray[np.int32]:
    """Return the image that some amplifiers share. Pixels outside their sections have a bias level."""
    placed = [(amp, amp.sections, pixels) for amp, pixels in segments if amp.sections]
    sections = [section for _, of_amp, _ in placed for section in of_amp.all_sections]
    width, height = np.max([readout.size or (0, 0), *((x2, y2) for _, x2, _, y2 in sections)], axis=0)
    image = np.full((height, width), segments[0][1][-1, -1], dtype=np.int32)

    for amp, of_amp, pixels in placed:
        columns, rows = of_amp.read_out(amp.raw_width - amp.data.width, amp.raw_height - amp.data.height)
        image[np.ix_(rows, columns)] = pixels
    # The corner between an amplifier's two overscans may lie among the pixels of another one.
    for amp, of_amp, pixels in placed:
        x1, x2, y1, y2 = of_amp.data_section
        image[y1 - 1 : y2, x1 - 1 : x2] = pixels[amp.data.slices]
    return image


def _image_hdu(pixels: NDArray[np.int32], keys: Mapping[str, CardValue], *, compress: bool) -> bytes:
    """Return one image extension, RICE_1-compressed or plain."""
    ny, nx = pixels.shape
    segment_cards = [(key, value, "name of this HDU" if key == "EXTNAME" else "") for key, value in keys.items()]
    if not compress:
        cards: CardList = [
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
    cards: CardList = [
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


def _primary_hdu(keys: Mapping[str, CardValue]) -> bytes:
    cards: CardList = [
        ("SIMPLE", True, "conforms to FITS standard"),
        ("BITPIX", 8, ""),
        ("NAXIS", 0, ""),
        ("EXTEND", True, ""),
        *((key, value, "") for key, value in keys.items()),
    ]
    return header(cards)


def raw_bytes(
    primary: Mapping[str, CardValue],
    stack: NDArray[np.int32],
    detector: Detector,
    *,
    compress: bool = True,
    readout: Readout = ANY_READOUT,
) -> bytes:
    """Return the bytes of one detector's FITS file. See `DetectorCounts`; ``readout`` is the camera's default mode."""
    images = _list_images(DetectorCounts(detector, primary, stack), readout)
    hdus = (_image_hdu(pixels, cards, compress=compress) for pixels, cards in images)
    return b"".join([_primary_hdu(primary), *hdus, conditions_hdu(-100.0)])


def mosaic_bytes(
    detectors: Sequence[DetectorCounts], *, compress: bool, readout: Readout
) -> tuple[bytes, dict[str, str]]:
    """Return one FITS file with several detectors, and the checksum of each one's raw by its name.

    The keys in which the detectors differ go into their extensions.
    """
    first = detectors[0].keys
    common = {key: value for key, value in first.items() if all(one.keys.get(key) == value for one in detectors)}
    primary = _primary_hdu(common)

    extensions = {}
    for counts in detectors:
        own = drop_keys(counts.keys, common)
        images = _list_images(counts, readout)
        hdus = (_image_hdu(pixels, cards | own, compress=compress) for pixels, cards in images)
        extensions[counts.detector.name] = b"".join(hdus)
    checksums = {name: sha256_hex(primary + hdus) for name, hdus in extensions.items()}
    return b"".join([primary, *extensions.values()]), checksums


def write_atomically(path: Path, data: bytes) -> None:
    """Write a file under a temporary name and rename it, as a camera does. The head notices the rename at once."""
    with replacing(path) as temporary:
        temporary.write_bytes(data)
