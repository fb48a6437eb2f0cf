"""Recognise darks and biases that are typed as images of the sky, because they were taken with a cap on the telescope.

Neither a name nor the pixels suffice alone: a target may be called the Dark Shark, and thick cloud hides the stars too.
"""

import re
from typing import TYPE_CHECKING, Any

from rapid.definitions.camera.models import Amp, Camera
from rapid.definitions.exposure.models import ExposureInfo, ImageType
from rapid.definitions.exposure.pixel_rows import SOURCE_RADIUS_PX, read_rows
from rapid.image_files.fits_header import FitsStructure

if TYPE_CHECKING:
    from numpy.typing import NDArray

_WORD = r"(?:(?P<dark>dark(?:[ _-]?flat)?|flat[ _-]?dark)|bias(?:e(?=s))?)(?:[ _-]?frame)?s?"
_WHOLE_NAME = re.compile(rf"[\W\d_]*{_WORD}(?:[\W_]*\d+[a-z]{{0,3}})*[\W_]*", re.IGNORECASE)
"""The name of a target or of a folder, which has nothing but numbers and their units beside the word."""
_FILE_NAME = re.compile(rf"(?<![a-z]){_WORD}(?=[\W_]*\d|\.)", re.IGNORECASE)
"""In a file's name, no other word follows."""

MAX_BIAS_TIME_S = 1.0
"""Exposure time up to which a frame may be a bias. Programs cannot take a light without any."""

N_ROWS, N_SECTIONS = 512, 8
"""Number of central rows that are read, and of the sections across them in which the level is measured."""
MIN_STAR_SIGMA, STAR_SIZE_PX = 3.0, 3
"""Height above the level of all pixels in a square that is a star, and its side. Hot pixels and cosmic rays fill none."""

ASSUMPTION = "Its header calls it an image of the sky, but its name and its lack of stars make it a {image_type}."


def find_named_type(info: ExposureInfo, path: str) -> ImageType | None:
    """Return whether the target, the file name or one of two folders calls an image of the sky a dark or a bias."""
    if info.image_type not in {ImageType.SCIENCE, ImageType.UNKNOWN} or info.n_stacked is not None:
        return None
    *folders, file_name = path.split("/")[-3:]
    matches = [_FILE_NAME.search(file_name), *map(_WHOLE_NAME.fullmatch, [info.object_name or "", *folders[::-1]])]
    if (match := next(filter(None, matches), None)) is None:
        return None
    if match["dark"]:
        return ImageType.DARK
    return ImageType.BIAS if (info.exposure_time_s or 0.0) <= MAX_BIAS_TIME_S else None


def retype_dark(info: ExposureInfo, structure: FitsStructure, camera: Camera, image_type: ImageType) -> ExposureInfo:
    """Return the metadata of a raw that is named as a dark or a bias, with that type if its pixels agree.

    The files of a mosaic keep their type, because they could come to different ones.
    """
    height = structure.images[0].axis_lengths[1]
    central_rows = range(max((height - N_ROWS) // 2, 0), min((height + N_ROWS) // 2, height))
    rows = read_rows(structure, central_rows) if len(camera.detectors) == 1 and height > STAR_SIZE_PX else None
    if rows is None or not _is_unlit(rows, camera.detectors[0].amps[0]):
        return info
    assumption = ASSUMPTION.format(image_type=image_type.value)
    changes = {"image_type": image_type, "can_see_sky": False, "wcs": None, "assumption": assumption}
    return info.model_copy(update=changes)


def _is_unlit(rows: "NDArray[Any]", amp: Amp) -> bool:
    """Return whether the rows show neither the vignetting of a lit sky nor a star."""
    import numpy as np  # The head needs it for no other raw.
    from numpy.lib.stride_tricks import sliding_window_view

    if rows.shape[1] == amp.raw_width:
        rows = rows[:, amp.data.slices[1]]
    # For Gaussian noise, this is 0.95 of its standard deviation. Pixels two apart have the same colour.
    noise = max(np.median(np.abs(rows[:, 2:] - rows[:, :-2])), np.spacing(rows.max()))
    levels = [np.median(section[::2, ::2]) for section in np.array_split(rows, N_SECTIONS, axis=1)]
    if np.subtract(*np.percentile(levels, (75, 25))) > noise:
        return False

    reach = SOURCE_RADIUS_PX
    excess = rows[:, reach:-reach] - (rows[:, : -2 * reach] + rows[:, 2 * reach :]) / 2
    is_bright = excess > MIN_STAR_SIGMA * noise
    for axis in (0, 1):
        is_bright = sliding_window_view(is_bright, STAR_SIZE_PX, axis=axis).all(axis=-1)
    return not is_bright.any()
