"""Write and read calibs as plain, uncompressed FITS files, which workers can map into memory.

The primary HDU is the image: float32, scaled 8-bit or 16-bit integers, or bytes for defects (see `payloads.calib_packing`). Its
header has INSTRUME, DETECTOR, CALTYPE, FILTER, VALIDBEG (TAI), NINPUT, INPnnnnn (the input exposure ids) and the provenance.
The extensions are optional:

``BLOCKVAR``
    The median variance in each square of ``BLOCKPIX`` by ``BLOCKPIX`` pixels, in the image's unit squared.
``MISSING``
    One bit for each pixel, set if no exposure had a value there or, in a file of defects, if it is marked.
``VARIANCE``, ``COUNTS``
    The variance and the number of exposures of every pixel. Very small calibs and some stored ones have them
    instead of the first two.
``AMPTABLE``
    Numbers for each amplifier, in the columns AMP, NAME and VALUE.
"""

import json
import mmap
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.calib_packing import PackedCalib, pack_calib
from payloads.calib_pixels import VARIANCE_BLOCK_PX, BlockPixels, CalibPixels
from rapid.image_files import fits_cards
from rapid.image_files.fits_header import FitsStructure, Hdu
from rapid.stores.results.headers import add_provenance
from rapid.stores.results.models import Provenance

Table = Mapping[str, Mapping[str, float]]

DTYPES: dict[int, np.dtype[Any]] = {8: np.dtype("u1"), 16: np.dtype(">i2"), -32: np.dtype(">f4")}
"""Data types of the images in a calib's file, by BITPIX."""


@dataclass(frozen=True)
class CalibMetadata:
    """The metadata in a calib's file.

    Attributes
    ----------
    table
        Values by amplifier name and value name, such as gains, coefficients or the nodes of a curve.
    """

    kind: str
    camera: str
    detector: int
    valid_from: datetime
    physical_filter: str | None = None
    table: Table = field(default_factory=dict)
    inputs: tuple[int, ...] = ()
    provenance: Provenance | None = None


def write_calib(
    metadata: CalibMetadata,
    image: NDArray[np.float32] | PackedCalib,
    variance: NDArray[np.float32] | None = None,
    counts: NDArray[np.integer[Any]] | None = None,
) -> bytes:
    """Return the bytes of a calib's file. Equal calibs have equal bytes.

    Parameters
    ----------
    image, variance, counts
        The arguments of `payloads.calib_packing.pack_calib`, or its result alone.
    """
    calib = image if isinstance(image, PackedCalib) else pack_calib(metadata.kind, image, variance, counts)
    scaling = {"BSCALE": calib.image.step, "BZERO": calib.image.offset} if calib.image.is_scaled else {}
    chunks = _write_image(calib.image.stored, {"EXTEND": True, **scaling, **_make_header(metadata)})
    if isinstance(calib.variance, BlockPixels):
        extra_cards = {"BLOCKPIX": (VARIANCE_BLOCK_PX, "side of a block [px]")}
        chunks += _write_image(calib.variance.stored, extra_cards, name="BLOCKVAR")
    elif calib.variance is not None:
        chunks += _write_image(calib.variance.stored, {}, name="VARIANCE")
    for name, plane in (("COUNTS", calib.counts), ("MISSING", calib.missing_bits)):
        if plane is not None:
            chunks += _write_image(plane, {}, name=name)
    if metadata.table:
        chunks += _write_table(metadata.table)
    return b"".join(chunks)


def _make_header(metadata: CalibMetadata) -> dict[str, Any]:
    header: dict[str, Any] = {
        "INSTRUME": metadata.camera,
        "DETECTOR": int(metadata.detector),
        "CALTYPE": (metadata.kind, "kind of calibration"),
    }
    if metadata.physical_filter:
        header["FILTER"] = "".join(letter if " " <= letter <= "~" else "?" for letter in metadata.physical_filter)
    header["VALIDBEG"] = (metadata.valid_from.isoformat(), "TAI, start of validity")
    header["NINPUT"] = (len(metadata.inputs), "exposures combined")
    for number, exposure_id in enumerate(sorted(metadata.inputs), start=1):
        header[f"INP{number:05d}"] = int(exposure_id)
    if metadata.provenance is not None:
        add_provenance(header, metadata.provenance)
    return header


def _write_hdu(header: Mapping[str, Any], data: NDArray[Any]) -> list[bytes | memoryview]:
    """Return header, data and padding. A header value may be a tuple of the value and its comment."""
    cards = ((key, *value) if isinstance(value, tuple) else (key, value, "") for key, value in header.items())
    return [
        fits_cards.header(cards),
        data.reshape(-1).view(np.uint8).data,
        bytes(-data.nbytes % fits_cards.BLOCK_BYTES),
    ]


def _write_image(pixels: NDArray[Any], extra_cards: Mapping[str, Any], *, name: str = "") -> list[bytes | memoryview]:
    """Return an image extension, or the primary HDU if it has no name."""
    bitpix = next(bitpix for bitpix, dtype in DTYPES.items() if dtype.type is pixels.dtype.type)
    header: dict[str, Any] = {"XTENSION": "IMAGE"} if name else {"SIMPLE": True}
    header |= {"BITPIX": bitpix, "NAXIS": 2, "NAXIS1": pixels.shape[1], "NAXIS2": pixels.shape[0]}
    if name:
        header |= {"PCOUNT": 0, "GCOUNT": 1, "EXTNAME": name}
    return _write_hdu({**header, **extra_cards}, np.ascontiguousarray(pixels, dtype=DTYPES[bitpix]))


def _make_row_dtype(amp_width: int, name_width: int) -> np.dtype[Any]:
    return np.dtype([("AMP", f"S{amp_width}"), ("NAME", f"S{name_width}"), ("VALUE", ">f8")])


def _write_table(table: Table) -> list[bytes | memoryview]:
    entries = [
        (amp.encode(), name.encode(), value) for amp in sorted(table) for name, value in sorted(table[amp].items())
    ]
    amp_width = max([1, *(len(amp) for amp, _, _ in entries)])
    name_width = max([1, *(len(name) for _, name, _ in entries)])
    rows = np.array(entries, dtype=_make_row_dtype(amp_width, name_width))
    header = {
        "XTENSION": "BINTABLE", "BITPIX": 8, "NAXIS": 2, "NAXIS1": rows.itemsize, "NAXIS2": len(rows),
        "PCOUNT": 0, "GCOUNT": 1, "TFIELDS": 3,
        "TTYPE1": "AMP", "TFORM1": f"{amp_width}A",
        "TTYPE2": "NAME", "TFORM2": f"{name_width}A",
        "TTYPE3": "VALUE", "TFORM3": "D",
        "EXTNAME": "AMPTABLE",
    }  # fmt: skip
    return _write_hdu(header, rows)


def read_table(structure: FitsStructure) -> dict[str, dict[str, float]]:
    """Return the table of values by amplifier from a parsed FITS file. The oldest files have it in a header key."""
    text = structure.primary.get("AMPTABLE")
    table: dict[str, dict[str, float]] = json.loads(text) if isinstance(text, str) else {}
    for hdu in structure.hdus:
        if hdu.name == "AMPTABLE":
            dtype = _make_row_dtype(*(int(hdu.header[key].removesuffix("A") or 1) for key in ("TFORM1", "TFORM2")))
            rows = np.frombuffer(structure.data, dtype, count=hdu.header["NAXIS2"], offset=hdu.data_offset)
            for amp, name, value in rows.tolist():
                table.setdefault(amp.decode().strip(), {})[name.decode().strip()] = value
    return table


def view_calib(structure: FitsStructure) -> PackedCalib:
    """Return the image, variance, counts and missing-pixel mask of a parsed FITS file, as views of its bytes."""

    def view(hdu: Hdu) -> NDArray[Any]:
        shape = hdu.header["NAXIS2"], hdu.header["NAXIS1"]
        dtype = DTYPES[hdu.header["BITPIX"]]
        return np.frombuffer(structure.data, dtype, count=shape[0] * shape[1], offset=hdu.data_offset).reshape(shape)

    header = structure.primary
    mapping = structure.data if isinstance(structure.data, mmap.mmap) else None
    image = CalibPixels(view(structure.hdus[0]), header.get("BSCALE", 1.0), header.get("BZERO", 0.0), mapping=mapping)
    planes = {hdu.name: view(hdu) for hdu in structure.hdus[1:] if hdu.is_image}
    variance = CalibPixels(planes["VARIANCE"]) if "VARIANCE" in planes else None
    if "BLOCKVAR" in planes:
        variance = BlockPixels(planes["BLOCKVAR"], plane_shape=image.shape)
    return PackedCalib(image, variance, planes.get("COUNTS"), planes.get("MISSING"))
