"""Recognise the master biases, darks and flats that other programs have made, such as Siril, PixInsight or ccdproc.

Such a file is handled like a calibration exposure that is a complete sequence by itself.
"""

import re
from collections.abc import Mapping
from typing import Any

from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.header_values import HeaderValues
from rapid.definitions.exposure.models import ImageType
from rapid.definitions.exposure.readout_keys import read_readout

BIAS_ALREADY_SUBTRACTED = "bias_already_subtracted"
"""The entry in the applied corrections that says that another program has subtracted the bias."""

_TYPE_NAMES = ((ImageType.DARK, "dark"), (ImageType.FLAT, "flat"), (ImageType.BIAS, "bias|zero|offset"))
"""The words by which file names give an image type. Darks come first, because a "flat dark" is a dark."""


def find_master_type(image_type: ImageType, file_name: str, *, has_target: bool) -> ImageType | None:
    """Return whether a stack is a master bias, dark or flat; None if it is one of the sky.

    Parameters
    ----------
    image_type
        The type that the header gives. If it is unknown, the file's name decides, unless that is the name of a target
        such as the Dark Shark.
    """
    if image_type is not ImageType.UNKNOWN:
        return image_type if image_type.is_calibration else None
    if has_target:
        return None
    return next((kind for kind, words in _TYPE_NAMES if re.search(words, file_name, re.IGNORECASE)), None)


def as_master_header(header: Mapping[str, Any], master_type: ImageType, camera: Camera) -> dict[str, Any]:
    """Return a master's header as the translators read it. A master without its overscan is no other readout mode."""
    changes: dict[str, Any] = {"IMGTYPE": master_type.value}
    if read_readout(HeaderValues(header)).size in {(detector.width, detector.height) for detector in camera.detectors}:
        changes |= dict.fromkeys(("NAXIS1", "NAXIS2", "ZNAXIS1", "ZNAXIS2", "DATASEC", "TRIMSEC"))
    return {**header, **changes}
