"""Convert XISF files, which PixInsight and N.I.N.A. write, to FITS, one range at a time.

Source: the XISF 1.0 specification, https://pixinsight.com/doc/docs/XISF-1.0-spec/XISF-1.0-spec.html. The package ``xisf``
is not used, because it ignores most attributes of an image, and its licence is the GPL.
"""

import contextlib
import math
import re
from collections.abc import Iterator, Mapping
from datetime import UTC, datetime
from functools import cached_property
from typing import Any, NamedTuple
from xml.etree.ElementTree import Element, TreeBuilder
from xml.parsers import expat

import numpy as np
from numpy.typing import NDArray

from rapid.errors import CorruptRawError, NotFitsError, TruncatedRawError
from rapid.image_files.byte_ranges import CHUNK_BYTES, ByteRanges, Content
from rapid.image_files.card_parsing import INTEGRATED_IMAGES_KEY, check_image_size, parse_history, parse_value
from rapid.image_files.fits_cards import BLOCK_BYTES, CardValue, header
from rapid.image_files.xisf_blocks import open_block

HEADER_OFFSET = 16
MAX_HEADER_BYTES = 1 << 25
"""Maximum size of the XML header. A parsed one takes many times its size in memory."""

MAX_ELEMENTS = 200_000
"""Maximum number of elements in the header. The history of a stack has some for each of its images."""

MAX_CHANNELS = 4
"""Maximum number of channels: three colours and their transparency."""

MAX_TEXT_BYTES = 4096
"""Maximum size of the value of a property or a keyword. The rest is dropped."""

FULL_SCALE_ADU = 65_535.0
"""The counts that the upper bound of a normalized image stands for. Programs divide the counts of 16 bits by this."""

MIN_BOUND_IN_ADU = 255.0
"""Floating-point pixels with an upper bound of at least this are counts already."""

N_PROBES, PROBE_LENGTH = 64, 4096
"""Number and length of the runs of samples that show whether an image keeps to its bounds."""

MAX_GAIN_E_PER_ADU = 20.0
"""A higher value of the gain property is the camera's setting, which some programs write there."""

_SAMPLE_TYPES = {
    "UInt8": "u1", "UInt16": "u2", "UInt32": "u4", "UInt64": "u8", "Float32": "f4", "Float64": "f8",
    "Byte": "u1", "UShort": "u2", "UInt": "u4", "Float": "f4", "Double": "f8",
}  # fmt: skip
_BYTE_ORDERS = {"little": "<", "big": ">"}
_N_COLOUR_CHANNELS = {"Gray": 1, "RGB": 3}
"""Further channels are transparency, and are dropped."""

_KEY = re.compile(r"[A-Za-z0-9_][A-Za-z0-9_ .:-]{0,39}")
_STRUCTURE_KEY = re.compile(
    r"SIMPLE|XTENSION|BITPIX|NAXIS\d*|[PG]COUNT|BZERO|BSCALE|BLANK|EXTEND|END|COMMENT|HISTORY|CONTINUE|CHECKSUM|DATASUM"
)
_TEXT_KEYS = frozenset({"OBJECT", "FILTER", "INSTRUME", "TELESCOP", "OBSERVER", "DATE-OBS"})
"""Keys whose values stay text even if they look like numbers and have no quotes."""

_FITS_KEY_BY_PROPERTY = {
    "Instrument:Camera:Name": "INSTRUME",
    "Instrument:Camera:Gain": "EGAIN",
    "Instrument:Camera:ISOSpeed": "ISOSPEED",
    "Instrument:Camera:ReadoutNoise": "RDNOISE",
    "Instrument:Camera:XBinning": "XBINNING",
    "Instrument:Camera:YBinning": "YBINNING",
    "Instrument:ExposureTime": "EXPTIME",
    "Instrument:Filter:Name": "FILTER",
    "Instrument:Focuser:Position": "FOCUSPOS",
    "Instrument:Sensor:TargetTemperature": "SET-TEMP",
    "Instrument:Sensor:Temperature": "CCD-TEMP",
    "Instrument:Sensor:XPixelSize": "XPIXSZ",
    "Instrument:Sensor:YPixelSize": "YPIXSZ",
    "Instrument:Telescope:Aperture": "APTDIA",
    "Instrument:Telescope:FocalLength": "FOCALLEN",
    "Instrument:Telescope:Name": "TELESCOP",
    "Observation:Center:RA": "RA",
    "Observation:Center:Dec": "DEC",
    "Observation:Equinox": "EQUINOX",
    "Observation:Location:Elevation": "SITEELEV",
    "Observation:Location:Latitude": "SITELAT",
    "Observation:Location:Longitude": "SITELONG",
    "Observation:Object:Name": "OBJECT",
    "Observation:Time:Start": "DATE-OBS",
}
"""FITS keys for the standard properties of XISF. They fill what the file's own FITS keywords lack."""

_MAX_LENGTH_M = {"APTDIA": 15.0, "FOCALLEN": 150.0}
"""The properties in metres whose keys are in millimetres. Old versions of N.I.N.A. wrote larger numbers, in millimetres."""


class XisfAsFits(ByteRanges):
    """The first image of an XISF file as a FITS file in counts, with its keywords. The order of the rows is kept.

    Raises
    ------
    NotFitsError
        Raised, with the reason, if the file uses a feature that is not supported.
    TruncatedRawError, CorruptRawError
        Raised if the file is incomplete, or damaged or larger than ``max_bytes``.
    """

    def __init__(self, content: Content, *, max_bytes: int) -> None:
        try:
            root = _parse_header(content)
            if (image := root.find("Image")) is None:
                raise NotFitsError("the XISF file has no image")
            keywords, self._samples = _read_keywords(root, image, content), _open_samples(image, content, max_bytes)
            self._pedestal = _read_pedestal(image, keywords)
            self._stated_bounds = _parse_bounds(image.get("bounds", "0:1")) if self._samples.dtype.kind == "f" else None
            self._dtype = self._choose_dtype()
            self._header = _make_header(self._samples.shape, self._dtype, keywords)
        except (ValueError, LookupError, ArithmeticError, expat.ExpatError) as error:
            raise CorruptRawError(f"damaged XISF file: {str(error)[:200]}") from error
        self._n_data_bytes = math.prod(self._samples.shape) * self._dtype.itemsize
        self.size = len(self._header) + self._n_data_bytes + -self._n_data_bytes % BLOCK_BYTES

    def fetch(self, offset: int, length: int) -> bytes:
        """Return a range of the FITS file."""
        start = max(offset - len(self._header), 0)
        stop = min(offset + length - len(self._header), self._n_data_bytes)
        parts = [self._header[offset : offset + length]]
        parts += [self._convert(first, min(first + CHUNK_BYTES, stop)) for first in range(start, stop, CHUNK_BYTES)]
        return b"".join(parts).ljust(length, b"\0")

    def _convert(self, start: int, stop: int) -> bytes:
        """Return a range of the FITS file's data."""
        item_size = self._dtype.itemsize
        counts = self._read_counts(start // item_size, -(-stop // item_size))
        if offset := _find_bzero(self._dtype):
            counts = counts ^ self._dtype.type(offset)  # FITS has only signed integers
        return counts.astype(self._dtype.newbyteorder(">")).tobytes()[start % item_size :][: stop - start]

    def _read_without_pedestal(self, first: int, last: int) -> NDArray[Any]:
        samples = self._samples.read(first, last)
        return samples.astype(np.float32) - np.float32(self._pedestal) if self._pedestal else samples

    def _read_counts(self, first: int, last: int) -> NDArray[Any]:
        samples = self._read_without_pedestal(first, last)
        if self._bounds is None:
            return samples
        low, high = self._bounds
        with np.errstate(over="ignore", invalid="ignore"):
            return ((samples - low) * (FULL_SCALE_ADU / (high - low))).astype(np.float32, copy=False)

    def _choose_dtype(self) -> np.dtype[Any]:
        """Return the type of the counts. Only that of doubles depends on the pixels."""
        stored = self._samples.dtype
        is_converted = self._pedestal or (stored.kind == "f" and (stored.itemsize == 4 or self._bounds is not None))
        return np.dtype(np.float32) if is_converted else stored

    @cached_property
    def _bounds(self) -> tuple[float, float] | None:
        """Black and white of a floating-point image; None if its samples are counts already."""
        if self._stated_bounds is None or self._stated_bounds[1] >= MIN_BOUND_IN_ADU:
            return None
        low, high = self._stated_bounds
        # Some programs write the bounds 0:1 whatever the pixels are.
        n_samples = math.prod(self._samples.shape)
        starts = range(0, n_samples, max(n_samples // N_PROBES, PROBE_LENGTH))
        probes = [self._read_without_pedestal(start, min(start + PROBE_LENGTH, n_samples)) for start in starts]
        return None if np.mean(np.concatenate(probes) > high) > 0.5 else (low, high)


class _Samples(NamedTuple):
    """The block of an image. Its ``shape`` is (n_colours, height, width), and it may have further channels."""

    block: Content
    dtype: np.dtype[Any]
    shape: tuple[int, int, int]
    n_interleaved: int
    """Number of channels whose samples alternate; 1 if each channel is stored in one piece."""

    def read(self, first: int, last: int) -> NDArray[Any]:
        """Return a range of the samples, counted in the order of ``shape``."""
        n_pixels, step = self.shape[1] * self.shape[2], self.n_interleaved
        if step == 1:
            return np.frombuffer(self.block[first * self.dtype.itemsize : last * self.dtype.itemsize], self.dtype)
        parts, pixel_bytes = [], step * self.dtype.itemsize
        for channel in range(first // n_pixels, -(-last // n_pixels)):
            start, stop = max(first - channel * n_pixels, 0), min(last - channel * n_pixels, n_pixels)
            parts.append(np.frombuffer(self.block[start * pixel_bytes : stop * pixel_bytes], self.dtype)[channel::step])
        return np.concatenate(parts)


def _parse_bounds(bounds: str) -> tuple[float, float]:
    low, high = (float(bound) for bound in bounds.split(":"))
    if not (low < high and math.isfinite(high - low)):
        raise ValueError(f"the bounds {bounds[:40]} of its image are not a range")
    return low, high


def _read_pedestal(image: Element, keywords: Mapping[str, CardValue]) -> float:
    """Return the offset to subtract. A raw keeps its own, as its biases do. A master's would be subtracted from the raws."""
    is_stack = not keywords.keys().isdisjoint(("NCOMBINE", INTEGRATED_IMAGES_KEY))
    is_master = is_stack or "master" in str(keywords.get("IMAGETYP")).lower()
    pedestal = float(image.get("offset", "0")) if is_master else 0.0
    if not 0.0 <= pedestal < math.inf:
        raise ValueError("the offset of its image is negative or not finite")
    return pedestal


def _parse_header(content: Content) -> Element:
    size = int.from_bytes(content[8:12], "little")
    if size > MAX_HEADER_BYTES:
        raise CorruptRawError(f"the XISF header has more than {MAX_HEADER_BYTES} bytes")
    if len(content) < HEADER_OFFSET + size:
        raise TruncatedRawError("the XISF file ends inside its header", got_bytes=len(content))
    text = bytes(content[HEADER_OFFSET : HEADER_OFFSET + size]).rstrip(b"\0").decode("utf-8-sig", "replace")
    if "<!DOCTYPE" in text:
        raise ValueError("its header has a document type, which could define entities of any size")
    if text.count("<") - text.count("</") > MAX_ELEMENTS:
        raise CorruptRawError(f"the XISF header has more than {MAX_ELEMENTS} elements")
    # Namespaces are not expanded, because a long one would be copied into the name of every element.
    parser, tree = expat.ParserCreate(), TreeBuilder()
    parser.StartElementHandler = lambda name, attributes: tree.start(name.rpartition(":")[2], attributes)
    parser.EndElementHandler = lambda name: tree.end(name.rpartition(":")[2])
    parser.CharacterDataHandler, parser.buffer_text = tree.data, True
    parser.Parse(text, True)
    return tree.close()


def _choose(image: Element, attribute: str, default: str, choices: Mapping[str, Any]) -> Any:
    value = image.get(attribute, default)
    for name, choice in choices.items():
        if name.lower() == value.lower():
            return choice
    raise NotFitsError(f"the XISF image has the {attribute} {value[:20]!r}; supported are {', '.join(choices)}")


def _open_samples(image: Element, content: Content, max_bytes: int) -> _Samples:
    geometry = [int(length) for length in image.get("geometry", "0").split(":")]
    if min(geometry) < 1:
        raise ValueError("the geometry of its image is missing or not positive")
    if len(geometry) != 3:
        raise NotFitsError(f"the XISF image has {len(geometry) - 1} dimensions; only two are supported")
    width, height, n_channels = geometry
    check_image_size(width, height)
    if n_channels > MAX_CHANNELS:
        raise CorruptRawError(f"the XISF image has {n_channels} channels; the limit is {MAX_CHANNELS}")
    byte_order = _choose(image, "byteOrder", "little", _BYTE_ORDERS)
    dtype = np.dtype(byte_order + _choose(image, "sampleFormat", "", _SAMPLE_TYPES))
    is_planar = _choose(image, "pixelStorage", "Planar", {"Planar": True, "Normal": False})
    n_colours = _choose(image, "colorSpace", "Gray", _N_COLOUR_CHANNELS)
    n_bytes = math.prod(geometry) * dtype.itemsize
    if n_bytes > max_bytes:
        raise CorruptRawError(f"the XISF image has {n_bytes:,} bytes; the limit is {max_bytes:,} bytes")
    block = open_block(image, content, max_bytes=n_bytes)
    if len(block) != n_bytes:
        raise ValueError(f"its image has {len(block)} bytes, but its geometry needs {n_bytes}")
    return _Samples(block, dtype, (min(n_colours, n_channels), height, width), 1 if is_planar else n_channels)


def _find_children(root: Element, image: Element, tag: str) -> Iterator[Element]:
    """Yield an image's elements of one kind, including those that it shares with other images by reference."""
    yield from image.iterfind(tag)
    references = {reference.get("ref") for reference in image.iterfind("Reference")} - {None}
    yield from (element for element in root.iterfind(f".//{tag}") if element.get("uid") in references)


def _read_keywords(root: Element, image: Element, content: Content) -> dict[str, CardValue]:
    keywords: dict[str, CardValue] = {}
    for keyword in _find_children(root, image, "FITSKeyword"):
        key = keyword.get("name", "").strip()
        if _KEY.fullmatch(key) and not _STRUCTURE_KEY.fullmatch(key.upper()):
            keywords.setdefault(key, _parse_value(key, keyword.get("value", "")[:MAX_TEXT_BYTES]))
        elif key == "HISTORY":
            keywords |= parse_history(keyword.get("comment", "").encode())
    if (image_type := image.get("imageType", "")).startswith("Master"):
        keywords["IMAGETYP"] = image_type.replace("Master", "Master ")  # the keyword may be that of its inputs
    from_properties: dict[str, CardValue] = {"IMAGETYP": image.get("imageType")}
    # Only the last of a repeated property is read, because each may refer to a large block.
    properties = (*root.iterfind("Property"), *_find_children(root, image, "Property"))
    for property_id, element in {element.get("id", ""): element for element in properties}.items():
        if property_key := _FITS_KEY_BY_PROPERTY.get(property_id):
            from_properties[property_key] = _read_property(property_key, element, content)
    gain = from_properties.get("EGAIN")
    if isinstance(gain, int | float) and (gain > MAX_GAIN_E_PER_ADU or gain == keywords.get("GAIN")):
        from_properties["GAIN"] = from_properties.pop("EGAIN")
    for element in _find_children(root, image, "ColorFilterArray"):
        from_properties["BAYERPAT"] = _read_colour_pattern(element)
    return {
        key: re.sub(r"[\x00-\x1f\x7f]", " ", value) if isinstance(value, str) else value
        for key, value in (*from_properties.items(), *keywords.items())
        if value is not None
    }


def _read_property(key: str, element: Element, content: Content) -> CardValue:
    """Return the value of a property in the unit of its FITS key."""
    if "location" in element.attrib:
        text = str(open_block(element, content, max_bytes=MAX_TEXT_BYTES)[:MAX_TEXT_BYTES], errors="replace")
    else:
        text = element.get("value", element.text or "")[:MAX_TEXT_BYTES]
    if key == "DATE-OBS":  # a time point may have a time zone, and FITS has none
        with contextlib.suppress(ValueError, OverflowError):
            if (moment := datetime.fromisoformat(text.strip())).tzinfo:
                return moment.astimezone(UTC).replace(tzinfo=None).isoformat()
    value = (text.strip() or None) if key in _TEXT_KEYS else _parse_value(key, text)
    if isinstance(value, int | float) and 0 < value < _MAX_LENGTH_M.get(key, 0.0):
        return round(1000.0 * value, 3)
    return value


def _read_colour_pattern(element: Element) -> str | None:
    pattern = element.get("pattern", "").upper()
    if len(set(pattern)) <= 1:  # all pixels are alike
        return None
    if (element.get("width"), element.get("height"), sorted(pattern)) != ("2", "2", sorted("RGGB")):
        raise NotFitsError(f"the XISF image has the colour filters {pattern[:40]}; only Bayer patterns are supported")
    return pattern


def _parse_value(key: str, text: str) -> CardValue:
    """Return a value with its type. XISF has it as on a FITS card, but some programs leave out the quotes of texts.

    Examples
    --------
    >>> [_parse_value("TARGET", text) for text in ("'0042    '", "0042", "1.5D2", "T", "M 31", "'Barnard''s'", "")]
    ['0042', 42, 150.0, True, 'M 31', "Barnard's", None]
    """
    text = text.strip()
    if len(text) >= 2 and text[0] == text[-1] == "'":
        return text[1:-1].replace("''", "'").rstrip()
    if key in _TEXT_KEYS or not text:
        return text or None
    value = parse_value(text.encode()) if len(text) <= 25 and "/" not in text else text
    return text if value is None else value


def _find_bzero(dtype: np.dtype[Any]) -> int:
    return 1 << (8 * dtype.itemsize - 1) if dtype.kind == "u" and dtype.itemsize > 1 else 0


def _make_header(shape: tuple[int, int, int], dtype: np.dtype[Any], keywords: Mapping[str, CardValue]) -> bytes:
    """Return the FITS header of an image of shape (n_channels, height, width)."""
    axis_lengths = shape[:0:-1] if shape[0] == 1 else shape[::-1]
    cards: dict[str, CardValue] = {
        "SIMPLE": True,
        "BITPIX": 8 * dtype.itemsize * (-1 if dtype.kind == "f" else 1),
        "NAXIS": len(axis_lengths),
    }
    cards |= {f"NAXIS{axis}": length for axis, length in enumerate(axis_lengths, 1)}
    if bzero := _find_bzero(dtype):
        cards["BZERO"] = bzero
    return header(((key, value, "") for key, value in {**cards, **keywords}.items()), encoding="utf-8")
