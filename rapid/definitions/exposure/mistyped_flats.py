"""Recognise flats that are typed as images of the sky. Many programs write OBJECT whenever the shutter opens.

Neither a name nor the pixels suffice alone: a target may be called the Flat Galaxy, and lit cloud is as even as a flat.
"""

import re
from typing import TYPE_CHECKING, Any

from rapid.definitions.camera.models import Amp, Camera
from rapid.definitions.exposure.models import ExposureInfo, ImageType
from rapid.definitions.exposure.pixel_rows import SOURCE_RADIUS_PX, read_rows
from rapid.image_files.fits_header import FitsStructure

if TYPE_CHECKING:
    from numpy.typing import NDArray

_FLAT = re.compile(
    r"(?:(?<![A-Za-z])(?i:sky|dome|twi(?:light)?|dusk|dawn|lamp|auto|[ugrizbvlsdt])?|(?<=[a-z])(?=F))"
    r"(?i:flat(?:[ _-]?field)?s?(?:[ugrizybvl]|ha|sky|dome)?)(?![a-z])"
)
_FOLDER_OF_FLATS = re.compile(
    r"[\W\d_]*(?:(?:sky|dome|twi(?:light)?|dusk|dawn|lamp|auto|[a-z])[\W_]?)?flat(?:[\W_]?(?:field|frame))?s?"
    r"(?:[\W\d_]+[a-z]{1,4})?[\W\d_]*",
    re.IGNORECASE,
)
"""A folder's name must say little else, because it applies to all files below it."""
_NO_FLAT = re.compile(
    r"galax|nebula|cluster|spectrum|flatten|flatiron|(?<![a-z])(no|un|with|without)[ _-]?flat|flat[ _-]?(corr|fielded)",
    re.IGNORECASE,
)

N_ROWS, N_SECTIONS = 64, 8
"""Number of rows that are read, and of the sections of each in which the level is measured."""

MIN_LIGHT_E, MIN_RATE_E_PER_S = 1000.0, 30.0
"""Minimum light in a pixel of a flat, and its rate. A dark sky is fainter, and a long exposure is no flat."""
MIN_EVENNESS = 0.5
"""Minimum ratio of the lower to the upper quartile of the level. Vignetting leaves more."""

MIN_SOURCE_CONTRAST, MAX_SOURCE_FRACTION = 0.1, 0.002
"""Height above the level from which a pixel belongs to a source, and the fraction that the stars of twilight may cover."""
MIN_SOURCE_SIGMA = 6.0

ASSUMPTION = "Its header calls it an image of the sky, but its name and its even light make it a flat."


def is_named_as_flat(info: ExposureInfo, path: str) -> bool:
    """Return whether an image of the sky has a target, a file name or one of two folders that calls it a flat."""
    if info.image_type not in {ImageType.SCIENCE, ImageType.UNKNOWN} or info.n_stacked is not None:
        return False
    *folders, file_name = path.split("/")[-3:]
    names = [name for name in (info.object_name or "", file_name) if _FLAT.search(name)]
    names += filter(_FOLDER_OF_FLATS.fullmatch, folders)
    return bool(names) and not any(map(_NO_FLAT.search, names))


def retype_flat(info: ExposureInfo, structure: FitsStructure, camera: Camera) -> ExposureInfo:
    """Return the metadata of a raw that is named as a flat, with that type if its pixels agree.

    The files of a mosaic keep their type, because they could come to different ones.
    """
    height = structure.images[0].axis_lengths[1]
    even_rows = range(0, height, 2 * max(height // (2 * N_ROWS), 1))
    rows = read_rows(structure, even_rows) if len(camera.detectors) == 1 else None
    if rows is None or not _is_evenly_lit(rows, camera.detectors[0].amps[0], info.exposure_time_s or 0.0):
        return info
    changes = {"image_type": ImageType.FLAT, "can_see_sky": False, "wcs": None, "assumption": ASSUMPTION}
    return info.model_copy(update=changes)


def _is_evenly_lit(rows: "NDArray[Any]", amp: Amp, exposure_time_s: float) -> bool:
    import numpy as np

    overscan = amp.serial_overscan if rows.shape[1] == amp.raw_width else None
    if overscan is not None:
        rows = rows[:, amp.data.slices[1]] - np.median(rows[:, overscan.slices[1]])
    pixels = max(rows[:, 0::2], rows[:, 1::2], key=np.median)  # the brighter colour of a colour sensor
    levels = [np.median(section, axis=1) for section in np.array_split(pixels, N_SECTIONS, axis=1)]
    low, level, high = np.percentile(levels, (25, 50, 75))
    noise = np.median(np.abs(np.diff(pixels, axis=1)))  # For Gaussian noise, this is 0.95 of its standard deviation.

    light_e = level * amp.gain
    if overscan is None and level < amp.saturation / 4:
        light_e = min(light_e, (noise * amp.gain) ** 2)  # Only the shot noise tells light from an offset.
    if light_e < max(MIN_LIGHT_E, MIN_RATE_E_PER_S * exposure_time_s) or low < MIN_EVENNESS * high:
        return False

    reach = SOURCE_RADIUS_PX // 2
    excess = pixels[:, reach:-reach] - np.maximum(pixels[:, : -2 * reach], pixels[:, 2 * reach :])
    is_source = excess > max(MIN_SOURCE_CONTRAST * level, MIN_SOURCE_SIGMA * noise)
    is_source[:, is_source.mean(axis=0) > 0.5] = False  # These are hot columns.
    return bool(np.count_nonzero(is_source) <= MAX_SOURCE_FRACTION * is_source.size)
