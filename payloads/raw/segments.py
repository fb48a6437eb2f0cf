"""Read the segments of a raw, which are the images of its amplifiers, as one array of counts.

Uncompressed image HDUs and RICE_1-compressed ones are decoded here; astropy decodes other compressions, in a separate
process. If a raw's overscan differs in size from that in the camera's definition (older readouts, test stands), the
header's DATASEC locates the imaging pixels, provided that their size matches the definition.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from math import inf, prod
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from payloads.raw.apart import decoder
from payloads.raw.rice_hdu import RiceTiles, find_rice_tiles, padded_file_buffer
from rapid.base.text.plurals import pluralize
from rapid.definitions.camera.models import Amp, Box, Detector, describe_segment
from rapid.definitions.camera.sections import parse_section as parse_section
from rapid.definitions.camera.sections import section_size
from rapid.definitions.exposure.card_parsing import MAX_PIXELS
from rapid.definitions.exposure.fits_header import BLOCK_BYTES, CARD_BYTES, FitsStructure, Hdu
from rapid.errors import CorruptRawError, UnlikeCameraError

MAX_TABLE_COLUMNS = 999
"""Maximum number of table columns in the FITS standard; a compressed image has one to seven."""

_AUXILIARY_HDU_NAME = re.compile(r"^(MASK|BPM|DQ|FLAG|ERR|VAR|UNCERT|WEIGHT|WHT|THUMB|PREVIEW)", re.IGNORECASE)


@dataclass(frozen=True)
class Segments:
    """The segments of one detector's raw, in the order of `amps`.

    Attributes
    ----------
    pixels : ndarray of shape (n_amps, raw_height, raw_width), int32 or float32, ADU
        Unchanged counts, indexed ``[amp, y, x]``. The next call may reuse the buffer.
    amps
        The camera's amplifiers, with their imaging and overscan regions as they are in this raw.
    """

    pixels: NDArray[Any]
    amps: tuple[Amp, ...]


class StoredCounts(NamedTuple):
    """The big-endian values of an image as they are in its file, and the offset that converts them to counts (BZERO)."""

    values: NDArray[Any]
    offset: int

    @property
    def is_float(self) -> bool:
        """Whether the values are floats. Their offset is 0."""
        return self.values.dtype.kind == "f"


def image_shape(hdu: Hdu) -> tuple[int, int]:
    """Return rows and columns of an image HDU.

    Raises
    ------
    CorruptRawError
        Raised for an impossible size.
    """
    prefix = "Z" if hdu.is_compressed_image else ""
    nx, ny = hdu.header.get(f"{prefix}NAXIS1"), hdu.header.get(f"{prefix}NAXIS2")
    # Not isinstance, because True is an int, too.
    if type(nx) is not int or type(ny) is not int or nx < 1 or ny < 1:
        raise CorruptRawError(f"HDU {hdu.index} ({hdu.name}): impossible size {nx} x {ny}", hdu=hdu.index)
    if nx * ny > MAX_PIXELS:
        reason = f"impossible size {nx} x {ny}; the limit is {MAX_PIXELS:,} pixels per segment"
        raise CorruptRawError(f"HDU {hdu.index} ({hdu.name}): {reason}", hdu=hdu.index)
    return ny, nx


def _with_header_geometry(amp: Amp, hdu: Hdu, shape: tuple[int, int]) -> Amp:
    """Return the amplifier with the imaging and overscan regions that this raw's header gives."""
    ny, nx = shape
    section = parse_section(hdu.header.get("DATASEC"))
    if section is None:
        raise UnlikeCameraError(
            f"{hdu.name or amp.name}: {nx} x {ny} pixels where the camera has {amp.raw_width} x {amp.raw_height}"
            f"{_binning_hint(nx, ny, amp)}, and no DATASEC says which are image",
            field="DATASEC",
        )
    x1, x2, y1, y2 = section
    x1, x2, y1, y2 = min(x1, x2), max(x1, x2), min(y1, y2), max(y1, y2)
    width, height = x2 - x1 + 1, y2 - y1 + 1
    if x1 < 1 or y1 < 1 or x2 > nx or y2 > ny or (width, height) != (amp.data.width, amp.data.height):
        raise UnlikeCameraError(
            f"{hdu.name or amp.name}: DATASEC {hdu.header.get('DATASEC')} in {nx} x {ny} pixels does not hold the "
            f"camera's {amp.data.width} x {amp.data.height}{_binning_hint(width, height, amp)}",
            field="DATASEC",
        )
    data = Box(x0=x1 - 1, y0=y1 - 1, width=width, height=height)
    return amp.model_copy(update=describe_segment(data, nx, ny))


def _binning_hint(nx: int, ny: int, amp: Amp) -> str:
    """Return a hint for the error message if an image seems to be binned."""
    for binning in range(2, 9):
        if abs(amp.raw_width - binning * nx) < binning and abs(amp.raw_height - binning * ny) < binning:
            return f" (binned {binning} x {binning}? add `readout` to the definition, as `rapid camera new` does)"
    return ""


def matches_detector(structure: FitsStructure, detector: Detector) -> bool:
    """Return whether the imaging section in a raw's headers has the size of a detector's.

    Without such headers, the size of the segments decides.
    """
    amp = detector.amps[0]
    for hdu in structure.hdus:
        if hdu.is_image:
            section = parse_section(hdu.header.get("DATASEC"))
            if section is None:
                return image_shape(hdu) == (amp.raw_height, amp.raw_width)
            return section_size(section) == (amp.data.width, amp.data.height)
    return False


def drop_auxiliary_images(images: Sequence[Hdu]) -> tuple[Hdu, ...]:
    """Return the images of a detector without masks, errors and previews, which some programs add."""
    science_images = [hdu for hdu in images if not _AUXILIARY_HDU_NAME.search(hdu.name)] or images
    sizes = [prod(image_shape(hdu)) for hdu in science_images]
    return tuple(hdu for hdu, size in zip(science_images, sizes, strict=True) if 4 * size > max(sizes))


def _match_amps_to_hdus(structure: FitsStructure, detector: Detector) -> list[tuple[Amp, Hdu]]:
    """Pair amps with HDUs by name, or by order if the names do not match."""
    images = (
        structure.images if len(structure.images) == len(detector.amps) else drop_auxiliary_images(structure.images)
    )
    if all(amp.sections for amp in detector.amps) and len(images) == max(amp.hdu for amp in detector.amps):
        return [(amp, images[amp.hdu - 1]) for amp in detector.amps]
    by_name = {hdu.name.lower().removeprefix("segment"): hdu for hdu in images if hdu.name}
    amp_names = [amp.name.lower().removeprefix("c") for amp in detector.amps]
    if all(name in by_name for name in amp_names):
        return [(amp, by_name[name]) for amp, name in zip(detector.amps, amp_names, strict=True)]
    named_segments = [hdu for hdu in images if hdu.name.lower().startswith("segment")]
    candidates = named_segments or images
    if len(candidates) == len(detector.amps):
        return list(zip(detector.amps, candidates, strict=True))
    if not any(name in by_name for name in amp_names) and not named_segments:
        raise UnlikeCameraError(
            f"{pluralize(candidates, 'image')} where the camera's {detector.name} has {pluralize(detector.amps, 'amp')}: "
            "describe them in its `ccd_types`",
            n_images=len(candidates),
        )
    missing = [f"Segment{name}" for name in amp_names if name not in by_name]
    raise CorruptRawError(
        f"{pluralize(candidates, 'segment')} where {detector.name} has {pluralize(detector.amps, 'amp')} (missing: {', '.join(missing)})",
        missing=missing,
    )


def _decode_uncompressed(structure: FitsStructure, hdu: Hdu, shape: tuple[int, ...]) -> NDArray[Any]:
    dtypes = {8: "u1", 16: ">i2", 32: ">i4", 64: ">i8", -32: ">f4", -64: ">f8"}
    dtype = np.dtype(dtypes[int(hdu.header["BITPIX"])])
    n = shape[0] * shape[1]
    start = hdu.data_offset + _middle_plane(hdu) * n * dtype.itemsize
    return np.frombuffer(structure.data, dtype=dtype, count=n, offset=start).reshape(shape)


def _view_counts(structure: FitsStructure, hdu: Hdu) -> StoredCounts | None:
    """Return an uncompressed image of up to 32 bits without copying it; None if it needs more than a small offset."""
    bscale, bzero = _read_scaling(hdu.header)
    if hdu.is_compressed_image or abs(hdu.header["BITPIX"]) > 32 or _read_blank(hdu) is not None:
        return None
    max_offset = 1 << 30 if hdu.header["BITPIX"] in {8, 16} else 0
    if bscale != 1.0 or not abs(bzero) <= max_offset or bzero != int(bzero):
        return None
    return StoredCounts(_decode_uncompressed(structure, hdu, image_shape(hdu)), int(bzero))


def _middle_plane(hdu: Hdu) -> int:
    """Return the plane to measure, which is the green one of a colour image or the middle one of a time series."""
    return hdu.n_planes // 2


def _read_blank(hdu: Hdu) -> int | None:
    """Return the count that marks a blank pixel in an integer image; None if there is none."""
    blank = hdu.header.get("BLANK")
    bscale, bzero = _read_scaling(hdu.header)
    bits = hdu.header.get("ZBITPIX" if hdu.is_compressed_image else "BITPIX")
    is_integer = isinstance(bits, int) and bits > 0 and bscale == 1.0 and bzero == int(bzero)
    return blank + int(bzero) if is_integer and type(blank) is int and abs(blank) < 1 << 62 else None


def _extract_extension(structure: FitsStructure, hdu: Hdu) -> bytes:
    """Return a FITS file with only this extension, so that astropy neither reads nor fails on the other HDUs."""
    begin = structure.hdus[hdu.index - 1].end_offset
    content = bytes(structure.data[begin : hdu.data_offset + hdu.data_length])
    cards = [f"{key:8}= {value:>20}" for key, value in (("SIMPLE", "T"), ("BITPIX", "8"), ("NAXIS", "0"))]
    primary = "".join(card.ljust(CARD_BYTES) for card in (*cards, "END"))
    return primary.ljust(BLOCK_BYTES).encode() + content.ljust(-(-len(content) // BLOCK_BYTES) * BLOCK_BYTES, b"\0")


def _decode_astropy(structure: FitsStructure, hdu: Hdu, shape: tuple[int, ...]) -> NDArray[Any]:
    n_fields = hdu.header.get("TFIELDS")
    if not isinstance(n_fields, int) or not 1 <= n_fields <= MAX_TABLE_COLUMNS:
        # Astropy looks up the header keys of every column, which would take a minute for a million columns.
        raise CorruptRawError(f"{hdu.name or hdu.index}: TFIELDS is {n_fields!r}", hdu=hdu.index, field="TFIELDS")
    try:
        data = decoder.decode(_extract_extension(structure, hdu))
    except CorruptRawError as error:
        raise CorruptRawError(f"{hdu.name or hdu.index}: cannot be decoded: {error.message}", hdu=hdu.index) from error
    if data.ndim > len(shape):
        data = data.reshape(-1, *data.shape[-2:])[_middle_plane(hdu)]
    if data.shape != shape:
        raise CorruptRawError(f"{hdu.name or hdu.index}: decodes to {data.shape}, not {shape}", hdu=hdu.index)
    return data


def _read_scaling(header: dict[str, Any]) -> tuple[float, float]:
    bscale, bzero = header.get("BSCALE", 1.0), header.get("BZERO", 0.0)
    return (
        float(bscale) if isinstance(bscale, int | float) else 1.0,
        float(bzero) if isinstance(bzero, int | float) else 0.0,
    )


def max_representable_adu(hdu: Hdu) -> float:
    """Return the largest count that the data type of an image can represent [ADU]; infinite for floats."""
    bits = hdu.header.get("ZBITPIX" if hdu.is_compressed_image else "BITPIX")
    if not isinstance(bits, int) or bits <= 0:
        return inf
    bscale, bzero = _read_scaling(hdu.header)
    return (255 if bits == 8 else (1 << (bits - 1)) - 1) * bscale + bzero


def decode_image(
    structure: FitsStructure, buffer: NDArray[np.uint8], hdu: Hdu, out: NDArray[np.int32]
) -> NDArray[Any] | None:
    """Decode an image HDU into ``out``; return its pixels instead if they are not all 32-bit integers.

    Pixels that are blank according to the header are then NaN. With several planes, the middle one is decoded.

    Parameters
    ----------
    buffer : ndarray of uint8
        The file; for a compressed HDU, it must extend `payloads.raw.rice.WINDOW_BYTES` beyond the HDU.
    out : ndarray of shape (n_rows, n_columns), int32
        Output; must be C-contiguous.

    Raises
    ------
    CorruptRawError
        Raised if it is damaged; the message names the HDU.
    """
    tiles = find_rice_tiles(structure, hdu) if hdu.is_compressed_image else None
    if tiles is not None:
        tiles.decode(buffer, out)
        return _with_blanks(out, hdu)
    if (stored := _view_counts(structure, hdu)) is not None and not stored.is_float:
        np.add(stored.values, np.int32(stored.offset), out=out)
        return None
    data: NDArray[Any]
    if hdu.is_compressed_image:
        data = _decode_astropy(structure, hdu, out.shape)
    else:
        data = _decode_uncompressed(structure, hdu, out.shape)
        bscale, bzero = _read_scaling(hdu.header)
        if data.dtype.kind in "iu" and bscale == 1.0 and bzero == int(bzero):
            if bzero:
                data = data.astype(np.int64) + int(bzero)
        else:
            data = data * bscale + bzero
    if data.dtype.kind not in "iu":
        return data
    limits = np.iinfo(np.int32)
    may_exceed_int32 = data.dtype.itemsize > 4 or (data.dtype.kind == "u" and data.dtype.itemsize == 4)
    if may_exceed_int32 and (int(data.min()) < limits.min or int(data.max()) > limits.max):
        return data.astype(np.float64)
    np.copyto(out, data, casting="unsafe")
    return _with_blanks(out, hdu)


def read_pixels(structure: FitsStructure, hdu: Hdu, buffer: NDArray[np.uint8] | None = None) -> NDArray[Any]:
    """Return the pixels of an image HDU, as 32-bit integers if they fit. The arguments are those of `decode_image`."""
    if buffer is None:
        buffer = padded_file_buffer(structure, hdu.data_offset + hdu.data_length)
    integers = np.empty(image_shape(hdu), dtype=np.int32)
    floats = decode_image(structure, buffer, hdu, integers)
    return integers if floats is None else floats


def _with_blanks(pixels: NDArray[np.int32], hdu: Hdu) -> NDArray[np.float32] | None:
    """Return the pixels with NaN for blank ones; None if there is none."""
    blank = _read_blank(hdu)
    if blank is None or not (is_blank := pixels == blank).any():
        return None
    return np.where(is_blank, np.float32(np.nan), pixels.astype(np.float32))


class SegmentExtractor:
    """Extracts segments from images that contain several amplifiers, by the FITS sections in the camera's definition.

    Each image is decoded only once, when the first of its amplifiers is requested.
    """

    def __init__(self, structure: FitsStructure) -> None:
        self._structure = structure
        self._pixels: dict[int, NDArray[Any]] = {}

    @classmethod
    def from_amps(cls, structure: FitsStructure, amp_hdu_pairs: list[tuple[Amp, Hdu]]) -> "SegmentExtractor | None":
        """Return an extractor for pairs of amplifier and HDU; None if the definition gives no sections for them.

        Raises
        ------
        UnlikeCameraError
            Raised if a section extends beyond the image.
        """
        if any(amp.sections is None for amp, _ in amp_hdu_pairs):
            return None
        for amp, hdu in amp_hdu_pairs:
            ny, nx = image_shape(hdu)
            for section in amp.sections.all_sections if amp.sections else ():
                if section[1] > nx or section[3] > ny:
                    raise UnlikeCameraError(
                        f"{hdu.name or 'the image'} has {nx} x {ny} pixels, and the camera's amp {amp.name} reaches to "
                        f"{section[1]}, {section[3]}"
                    )
        return cls(structure)

    def extract_segment(
        self, buffer: NDArray[np.uint8], amp: Amp, hdu: Hdu, out: NDArray[np.int32]
    ) -> NDArray[Any] | None:
        """Put an amp's segment into ``out``; return it instead if it is not all 32-bit integers.

        The segment is in readout order: the image, then its overscan columns and rows with the nearest first, wherever
        the file has them.
        """
        pixels = self._pixels.get(hdu.index)
        if pixels is None:
            pixels = self._pixels[hdu.index] = read_pixels(self._structure, hdu, buffer)
        segment = out if pixels.dtype == np.int32 else np.empty(out.shape, dtype=pixels.dtype)
        if amp.sections is None:
            raise CorruptRawError(f"{amp.name} has no section in an image of several amps")
        columns, rows = amp.sections.read_out(
            amp.serial_overscan.width if amp.serial_overscan else 0,
            amp.parallel_overscan.height if amp.parallel_overscan else 0,
        )
        segment[...] = pixels.take(rows, axis=0).take(columns, axis=1)
        return None if segment is out else segment


class UndecodedSegments:
    """The segments (amplifier images) of one raw, located in the file but not yet decoded, in amplifier order.

    Attributes
    ----------
    amps
        The camera's amplifiers, with their imaging and overscan regions as they are in this raw.
    shape
        Rows and columns of every segment [px].
    buffer : ndarray of uint8
        The file, which extends `payloads.raw.rice.WINDOW_BYTES` beyond its last compressed segment.

    Raises
    ------
    CorruptRawError
        Raised if a segment is missing or has another size than the others; the message names it.
    """

    def __init__(self, structure: FitsStructure, detector: Detector) -> None:
        self._structure = structure
        self._amp_hdu_pairs = _match_amps_to_hdus(structure, detector)
        self._segment_extractor = SegmentExtractor.from_amps(structure, self._amp_hdu_pairs)
        shapes = {image_shape(hdu) for _, hdu in self._amp_hdu_pairs}
        if self._segment_extractor is not None:
            shapes = {(self._amp_hdu_pairs[0][0].raw_height, self._amp_hdu_pairs[0][0].raw_width)}
        if len(shapes) != 1:
            raise CorruptRawError(f"segments of different sizes: {sorted(shapes)}")
        self.shape = shape = shapes.pop()
        self.amps = tuple(
            amp if shape == (amp.raw_height, amp.raw_width) else _with_header_geometry(amp, hdu, shape)
            for amp, hdu in self._amp_hdu_pairs
        )
        compressed = [hdu for _, hdu in self._amp_hdu_pairs if hdu.is_compressed_image]
        self.buffer = padded_file_buffer(structure, max((h.data_offset + h.data_length for h in compressed), default=0))

    def __len__(self) -> int:
        return len(self._amp_hdu_pairs)

    @property
    def hdus(self) -> tuple[Hdu, ...]:
        """The HDU of each amplifier. Several amplifiers can share one."""
        return tuple(hdu for _, hdu in self._amp_hdu_pairs)

    @property
    def max_representable_adu(self) -> float:
        """Largest count that the data types of all segments can represent [ADU]: 65,535 for most 16-bit cameras."""
        return min(max_representable_adu(hdu) for _, hdu in self._amp_hdu_pairs)

    def tiles(self, index: int) -> RiceTiles | None:
        """Return a segment's tiles; None if our decoder cannot read them."""
        hdu = self._amp_hdu_pairs[index][1]
        if self._segment_extractor is not None or not hdu.is_compressed_image or _read_blank(hdu) is not None:
            return None
        return find_rice_tiles(self._structure, hdu)

    def view(self, index: int) -> StoredCounts | None:
        """Return a segment without decoding it; None unless it is a whole uncompressed image of up to 32 bits."""
        if self._segment_extractor is not None:
            return None
        return _view_counts(self._structure, self._amp_hdu_pairs[index][1])

    def decode(self, index: int, out: NDArray[np.int32]) -> NDArray[Any] | None:
        """Decode a segment into ``out``; return its pixels instead if they are not all 32-bit integers.

        Raises
        ------
        CorruptRawError
            Raised if it is damaged; the message names the segment.
        """
        if self._segment_extractor is not None:
            return self._segment_extractor.extract_segment(self.buffer, *self._amp_hdu_pairs[index], out)
        return decode_image(self._structure, self.buffer, self._amp_hdu_pairs[index][1], out)


class SegmentReader:
    """Reads raws one after the other into the same buffer."""

    def __init__(self) -> None:
        self._pixel_buffer: NDArray[np.int32] | None = None

    def _buffer(self, shape: tuple[int, int, int]) -> NDArray[np.int32]:
        if self._pixel_buffer is None or self._pixel_buffer.shape != shape:
            self._pixel_buffer = np.empty(shape, dtype=np.int32)
        return self._pixel_buffer

    def read(self, structure: FitsStructure, detector: Detector) -> Segments:
        """Read all segments of a detector.

        Parameters
        ----------
        structure
            The scanned raw.
        detector
            The detector of the raw.

        Returns
        -------
        Segments
            The pixels are overwritten by the next call.

        Raises
        ------
        CorruptRawError
            Raised if a segment is missing, damaged or of a wrong size; the message names it.
        """
        return self.read_all(UndecodedSegments(structure, detector))

    def read_all(self, segments: UndecodedSegments) -> Segments:
        """Read all segments of an opened raw, like `read`."""
        amp_pixels = self._buffer((len(segments), *segments.shape))
        float_pixels: dict[int, NDArray[Any]] = {}
        for index in range(len(segments)):
            data = segments.decode(index, amp_pixels[index])
            if data is not None:
                float_pixels[index] = data
        if not float_pixels:
            return Segments(amp_pixels, segments.amps)
        # Some segment has values that are not 32-bit integers.
        floats = amp_pixels.astype(np.float32)
        for index, data in float_pixels.items():
            floats[index] = data
        return Segments(floats, segments.amps)
