"""Choose, among the files of a folder, the raws from which the definition of a new camera is inferred."""

from collections import Counter
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from payloads.raw.pixels import image_shape
from rapid.base.text.plurals import pluralize
from rapid.definitions.exposure.common_keys import IMAGE_TYPE_KEYS
from rapid.definitions.exposure.header_values import HeaderValues
from rapid.definitions.exposure.header_words import parse_image_type
from rapid.definitions.exposure.models import ImageType
from rapid.definitions.exposure.optics_keys import pixel_area_deg2
from rapid.definitions.exposure.translate import merge_headers
from rapid.errors import CorruptRawError
from rapid.image_files.fits_header import FitsStructure

SampleRaw = tuple[Path, FitsStructure]
"""The path of a raw file and its scanned headers."""


def choose_samples(files: Sequence[SampleRaw]) -> tuple[list[SampleRaw], list[Path]]:
    """Return the raws of the most common size, and the paths of the others.

    Science images come first, because their headers are the most complete. Among them, those with a WCS come first,
    because their pixel scale has been measured.

    Raises
    ------
    CorruptRawError
        Raised if no file has an image.
    """
    shapes = [tuple(map(image_shape, structure.images[:1])) for _, structure in files]
    if not any(shapes):
        raise CorruptRawError(f"{files[0][0].name}: no image among {pluralize(files[0][1].hdus, 'HDU')}")
    # Of equally common sizes, the first one wins, which is that with the most complete header.
    n_keys = [len(merged_header(structure)) for _, structure in files]
    ranked_shapes = (shape for _, shape in sorted(zip(n_keys, shapes, strict=True), key=lambda pair: -pair[0]))
    common_shape = Counter(filter(None, ranked_shapes)).most_common(1)[0][0]
    matching = [sample for sample, shape in zip(files, shapes, strict=True) if shape == common_shape]
    others = [path for (path, _), shape in zip(files, shapes, strict=True) if shape != common_shape]
    matching.sort(key=lambda sample: (read_image_type(sample[1]) is not ImageType.SCIENCE, not has_wcs(sample[1])))
    return matching, others


def has_wcs(structure: FitsStructure) -> bool:
    """Return whether a raw has the matrix of a WCS, as a plate solver writes it."""
    return bool(pixel_area_deg2(read_header_values(structure)))


def merged_header(structure: FitsStructure) -> dict[str, Any]:
    """Return the primary header of a raw merged with that of its first image, where some programs write the metadata."""
    return merge_headers(structure.primary, structure.images[0].header if structure.images else {})


def read_header_values(structure: FitsStructure) -> HeaderValues:
    """Return typed access to the `merged_header` of a raw."""
    return HeaderValues(merged_header(structure))


def read_image_type(structure: FitsStructure) -> ImageType:
    """Return the image type of a raw from the usual keys."""
    values = read_header_values(structure)
    return parse_image_type(*(values.text(key) for key in IMAGE_TYPE_KEYS))
