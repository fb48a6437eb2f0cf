"""Recognise a mosaic that writes a file for each CCD, and place the CCDs of any mosaic whose headers have no DETSEC."""

import math
import re
from collections import defaultdict
from collections.abc import Hashable, Sequence
from typing import NamedTuple

import numpy as np

from payloads.raw.camera_samples import SampleRaw, merged_header, read_header_values, read_image_type
from payloads.raw.pixels import image_shape
from payloads.raw.segments import drop_auxiliary_images
from rapid.definitions.exposure.common_keys import FILTER_KEYS, find_begin
from rapid.definitions.exposure.header_values import HeaderValues
from rapid.definitions.exposure.raw_wcs import read_wcs_matrix
from rapid.definitions.exposure.translate import merge_headers
from rapid.image_files.fits_header import Hdu

_DETECTOR_KEY = re.compile(r"(CCD|CHIP|DET|DETECTOR|SENSOR)[-_]?(NUM|NO|ID|NAME|POS)?")


class Mosaic(NamedTuple):
    """A header key that tells the files of an exposure apart, and a file for each of its values.

    The first files are those of one exposure.
    """

    key: str
    files: dict[str, SampleRaw]

    def is_of_first_ccd(self, sample: SampleRaw) -> bool:
        """Return whether a file is of the CCD that stands for all, in what they have in common."""
        return _read(sample).text(self.key) == next(iter(self.files))

    def list_images(self) -> list[Hdu]:
        """Return the images of all CCDs, as if they were in one file."""
        return [
            image.with_keys(merge_headers(structure.primary, image.header))
            for _, (_, structure) in sorted(self.files.items(), key=lambda item: item[0].zfill(8))
            for image in drop_auxiliary_images(structure.images)
        ]


def _read(sample: SampleRaw) -> HeaderValues:
    return read_header_values(sample[1])


def list_detector_keys(files: Sequence[SampleRaw]) -> list[str]:
    """Return the keys that may name a CCD and differ between the files, those with numbers first."""
    headers = [_read(sample) for sample in files]
    keys = {key for _, structure in files for key in merged_header(structure) if _DETECTOR_KEY.fullmatch(key)}
    differing = [key for key in keys if len({values.text(key) for values in headers} - {None}) > 1]
    return sorted(differing, key=lambda key: (headers[0].integer(key) is None, "NUM" not in key, key))


def find_mosaic(files: Sequence[SampleRaw]) -> Mosaic | None:
    """Return the mosaic if files of one exposure name different CCDs. Arms with different filters are no mosaic."""
    keys = list_detector_keys(files)
    exposures: dict[Hashable, list[SampleRaw]] = defaultdict(list)
    for sample in sorted(files, key=lambda sample: sample[0]) if keys else ():
        values = _read(sample)
        exposure = values.text("EXPNUM", "EXP-ID", "EXPID") or find_begin(values) or sample[0]
        exposures[exposure, values.text(*FILTER_KEYS)].append(sample)

    fullest = max(exposures.values(), key=lambda group: (read_image_type(group[0][1]).is_sky, len(group)), default=[])
    for key in keys:
        if len({_read(sample).text(key) for sample in fullest} - {None}) > 1:
            by_label: dict[str, SampleRaw] = {}
            for sample in (*fullest, *files):
                if label := _read(sample).text(key):
                    by_label.setdefault(label, sample)
            return Mosaic(key, by_label)
    return None


def place_by_wcs(images: Sequence[Hdu]) -> list[tuple[float, float, int]] | None:
    """Return the middle of each image in the pixels of the first, and its quarter turns; None without a WCS."""
    places, matrices = [], []
    for image in images:
        values = HeaderValues(image.header)
        numbers = np.array([values.number(key) for key in ("CRPIX1", "CRPIX2", "CRVAL1", "CRVAL2")], dtype=np.float64)
        matrices.append(np.array(read_wcs_matrix(values)))
        if np.isnan(numbers).any() or not np.linalg.det(matrices[-1]):
            return None

        ra_step_deg = math.remainder(numbers[2] - (HeaderValues(images[0].header).number("CRVAL1") or 0.0), 360.0)
        middle_px = np.array(image_shape(image)[::-1]) / 2 - numbers[:2]
        middle_deg = matrices[-1] @ middle_px + (ra_step_deg * math.cos(math.radians(numbers[3])), numbers[3])
        x_px, y_px = np.linalg.solve(matrices[0], middle_deg)
        x_axis = np.linalg.solve(matrices[0], matrices[-1][:, 0])
        places.append((round(x_px, 1), round(y_px, 1), round(2 * math.atan2(x_axis[1], x_axis[0]) / math.pi) % 4))
    return places
