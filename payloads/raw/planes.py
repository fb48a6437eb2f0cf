"""Choose the plane of a colour image or of a cube that is measured, and keep only that plane of the raw in memory.

A colour image is measured in green. A cube is a series in time, so planes at even intervals are compared, and the most
typical of them stands for the cube. They are not averaged, because the motion between them would blur the stars.
"""

import io
import re
from collections.abc import Iterator, Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.raw.pixels import decode_packed_planes, image_shape, read_pixels, read_stored_plane, to_counts
from rapid.image_files.byte_ranges import iter_chunks
from rapid.image_files.card_parsing import is_end
from rapid.image_files.fits_cards import CardValue, card
from rapid.image_files.fits_header import BLOCK_BYTES, CARD_BYTES, FitsStructure, Hdu

MAX_SAMPLED_PLANES = 9
"""Number of planes of a cube that are compared."""

MAX_SAMPLED_SIDE_PX = 2048
"""Side of the central square of each plane that is compared."""

N_COLOURS = 3

PLANES_KEY, SAMPLED_PLANES_KEY = "RAPIDNPL", "RAPIDNSA"
"""The keys that say how many planes a cube had, and how many of them were compared."""

MIN_SIGNIFICANCE = 5.0
"""Signal-to-noise ratio of 3 x 3 pixels from which they count as starlight."""

_LAYOUT_KEY = re.compile(
    rb"(SIMPLE|XTENSION|Z?BITPIX|Z?NAXIS\d*|Z?[PG]COUNT|TFIELDS|T(TYPE|FORM)\d+|THEAP|ZIMAGE|ZCMPTYPE|ZTILE\d+) *="
)


def is_cube(hdu: Hdu) -> bool:
    """Return whether an image is a series of planes. Three planes are colours, unless the header says otherwise."""
    if hdu.n_planes != N_COLOURS:
        return hdu.n_planes > 1
    return "NUMKIN" in hdu.header or str(hdu.header.get("CTYPE3")).upper().startswith(("TIME", "UTC", "TAI"))


def read_middle_plane(structure: FitsStructure, hdu: Hdu) -> NDArray[Any]:
    """Return the counts of an image, or of its middle plane. The data of the file may be read in ranges."""
    if hdu.is_compressed_image:
        return read_pixels(FitsStructure(structure.data[:], structure.hdus), hdu)
    return to_counts(read_stored_plane(structure, hdu, hdu.n_planes // 2), hdu)


def keep_measured_plane(structure: FitsStructure) -> bytes:
    """Return a raw as an uncompressed file in which each image has only its measured plane.

    Parameters
    ----------
    structure
        The scanned raw, whose data may be read in ranges. Tile compression is kept for images of one plane.

    Raises
    ------
    CorruptRawError
        Raised if an image is damaged or too large.
    """
    # The buffer has its size from the start, because malloc may copy one that grows, and keep the old memory.
    dropped_bytes = sum(
        hdu.data_length - hdu.data_length // hdu.n_planes for hdu in structure.hdus if hdu.is_image and hdu.n_planes > 1
    )
    file = io.BytesIO(
        bytes(structure.hdus[-1].end_offset - dropped_bytes + (2 * len(structure.hdus) + 1) * BLOCK_BYTES)
    )
    plane_by_length: dict[int, int] = {}  # All amplifiers must show the same moment.
    for hdu, start in zip(structure.hdus, (0, *(hdu.end_offset for hdu in structure.hdus)), strict=False):
        if hdu.is_image and hdu.n_planes > 1:
            if hdu.n_planes not in plane_by_length:
                plane_by_length[hdu.n_planes] = _choose_plane(structure, hdu)
            file.writelines(_iter_plane_hdu(structure, hdu, start, plane_by_length[hdu.n_planes]))
        else:
            file.writelines(iter_chunks(structure.data, start, hdu.data_offset + hdu.data_length))
        file.write(bytes(-file.tell() % BLOCK_BYTES))
    file.write(bytes(BLOCK_BYTES))  # The Rice decoder reads a little beyond the data, and would copy a shorter file.
    file.truncate()
    return file.getvalue()


def count_planes(structure: FitsStructure) -> dict[str, int]:
    """Return the metrics of a raw from `keep_measured_plane` that was a cube; none for any other raw."""
    header = structure.images[0].header
    if not header.keys() >= {PLANES_KEY, SAMPLED_PLANES_KEY}:
        return {}
    return {"n_planes": header[PLANES_KEY], "n_measured_planes": header[SAMPLED_PLANES_KEY]}


def _list_sampled_planes(n_planes: int) -> list[int]:
    """Return the middle planes of equal parts of a cube.

    Examples
    --------
    >>> _list_sampled_planes(21), _list_sampled_planes(2)
    ([1, 3, 5, 8, 10, 12, 15, 17, 19], [0, 1])
    """
    n_parts = min(n_planes, MAX_SAMPLED_PLANES)
    return [(2 * part + 1) * n_planes // (2 * n_parts) for part in range(n_parts)]


def _iter_stored_planes(structure: FitsStructure, hdu: Hdu, planes: Sequence[int]) -> Iterator[NDArray[Any]]:
    if hdu.is_compressed_image:
        yield from decode_packed_planes(structure, hdu, planes)
    else:
        yield from (read_stored_plane(structure, hdu, plane) for plane in planes)


def _choose_plane(structure: FitsStructure, hdu: Hdu) -> int:
    """Return the green plane, or the sampled plane whose sky and stars are nearest to the medians of the sample."""
    if not is_cube(hdu):
        return hdu.n_planes // 2
    planes = _list_sampled_planes(hdu.n_planes)
    margins = (max(side - MAX_SAMPLED_SIDE_PX, 0) // 2 for side in image_shape(hdu))
    centre = tuple(slice(margin, margin + MAX_SAMPLED_SIDE_PX) for margin in margins)
    samples = _iter_stored_planes(structure, hdu, planes)
    measures = np.array([_measure_plane(to_counts(stored[centre], hdu)) for stored in samples])

    medians = np.median(measures, axis=0)
    scales = np.abs(measures) + np.abs(medians)
    deviations = np.divide(np.abs(measures - medians), scales, out=np.zeros_like(measures), where=scales > 0)
    return planes[int(deviations.sum(axis=1).argmin())]


def _measure_plane(counts: NDArray[Any]) -> tuple[float, float, float]:
    """Return the level of the sky, the flux of the stars, and the fraction of that flux in a typical pixel of theirs."""
    image = counts.astype(np.float32)
    is_finite = np.isfinite(image)
    if not is_finite.any():
        return 0.0, 0.0, 0.0
    sky = float(np.median(image[is_finite]))
    image = np.where(is_finite, image - sky, 0.0)

    rows = image[:-2] + image[1:-1] + image[2:]
    sums = rows[:, :-2] + rows[:, 1:-1] + rows[:, 2:]
    noise = 1.4826 * float(np.median(np.abs(sums))) if sums.size else 0.0
    starlight = sums[sums > MIN_SIGNIFICANCE * noise].astype(np.float64)
    flux = float(starlight.sum())
    return sky, flux, float(np.square(starlight).sum()) / flux**2 if flux else 0.0


def _iter_plane_hdu(structure: FitsStructure, hdu: Hdu, start: int, plane: int) -> Iterator[Any]:
    """Yield the header and the data of an HDU with one plane of an image. ``start`` is the offset of the image's header."""
    height, width = image_shape(hdu)
    if hdu.is_compressed_image:
        (stored,) = decode_packed_planes(structure, hdu, [plane])
        bits = 8 * stored.itemsize * (-1 if stored.dtype.kind == "f" else 1)
        data = (row.astype(row.dtype.newbyteorder(">")).tobytes() for row in stored)
    else:
        bits = hdu.header["BITPIX"]
        n_bytes = height * width * abs(bits) // 8
        offset = hdu.data_offset + plane * n_bytes
        data = (bytes(chunk) for chunk in iter_chunks(structure.data, offset, offset + n_bytes))

    keys: dict[str, CardValue] = {"XTENSION": "IMAGE"} if hdu.index else {"SIMPLE": True}
    keys |= {"BITPIX": bits, "NAXIS": 2, "NAXIS1": width, "NAXIS2": height}
    keys |= {"PCOUNT": 0, "GCOUNT": 1} if hdu.index else {}
    if is_cube(hdu):
        keys |= {PLANES_KEY: hdu.n_planes, SAMPLED_PLANES_KEY: min(hdu.n_planes, MAX_SAMPLED_PLANES)}
    cards = [card(key, value).encode() for key, value in keys.items()]
    original = bytes(structure.data[start : hdu.data_offset])
    for position in range(0, len(original), CARD_BYTES):
        text = original[position : position + CARD_BYTES]
        cards += [] if _LAYOUT_KEY.match(text) else [text]
        if is_end(text):
            break
    header = b"".join(cards)
    yield header + b" " * (-len(header) % BLOCK_BYTES)
    yield from data
