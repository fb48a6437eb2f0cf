"""Read the segments of a raw, which are the images of its amplifiers, as one array of counts.

`payloads.raw.pixels` decodes each image. If a raw's overscan differs in size from that in the camera's definition (older readouts, test stands), the
header's DATASEC locates the imaging pixels, provided that their size matches the definition.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from math import prod
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.raw.pixels import (
    StoredCounts,
    decode_image,
    image_shape,
    max_representable_adu,
    read_blank,
    read_pixels,
    view_counts,
)
from payloads.raw.rice_hdu import RiceTiles, find_rice_tiles, padded_file_buffer
from rapid.base.text.plurals import pluralize
from rapid.definitions.camera.models import Amp, Box, Detector, describe_segment
from rapid.definitions.camera.sections import parse_section as parse_section
from rapid.definitions.camera.sections import section_size
from rapid.errors import CorruptRawError, UnlikeCameraError
from rapid.image_files.fits_header import FitsStructure, Hdu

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
        if self._segment_extractor is not None or not hdu.is_compressed_image or read_blank(hdu) is not None:
            return None
        return find_rice_tiles(self._structure, hdu)

    def view(self, index: int) -> StoredCounts | None:
        """Return a segment without decoding it; None unless it is a whole uncompressed image of up to 32 bits."""
        if self._segment_extractor is not None:
            return None
        return view_counts(self._structure, self._amp_hdu_pairs[index][1])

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
