"""Files with the images of several detectors: find the images of each detector, and read one detector's raw.

The rest of the system assumes that a raw has one detector, so a file with several is treated as several raws. Each has
its own URI, for example ``night/0042.fits#detector=3&hdu=5,6``: only these HDUs of the file are read.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from rapid.definitions.camera.models import Camera, Detector
from rapid.definitions.exposure.header_values import HeaderValues
from rapid.definitions.exposure.naming import RAW_ENDING, split_stand_in_uri
from rapid.errors import CorruptRawError
from rapid.image_files.compressed_files import open_content
from rapid.image_files.fits_header import FitsStructure, Hdu, scan

_DETECTOR_URI = re.compile(
    rf"(?P<file>.+{RAW_ENDING})#detector=(?P<detector>\d+)&hdu=(?P<hdus>\d+(?:,\d+)*)", re.I | re.S
)
_NUMBERED_URI = re.compile(rf"(?P<file>.+{RAW_ENDING})#seq=\d+", re.I | re.S)

DETECTOR_KEYS = ("CCDNUM", "CCDNAME", "DETPOS", "EXTNAME")
"""Header keys that name the detector of an image in a mosaic, unless the camera's definition gives others."""


@dataclass(frozen=True)
class DetectorHdus:
    """The images of one detector in a file of several."""

    detector: Detector
    hdus: tuple[Hdu, ...]

    def uri(self, file: str) -> str:
        """Return the URI of this detector's raw."""
        return f"{file}#detector={self.detector.id}&hdu={','.join(str(hdu.index) for hdu in self.hdus)}"


def split_uri(uri: str) -> tuple[str, int | None, tuple[int, ...]]:
    """Return the file of a raw, its detector and HDUs if the file has several detectors.

    Examples
    --------
    >>> split_uri("a/0042.fits.fz#detector=3&hdu=5,6"), split_uri("a/0042.fits")
    (('a/0042.fits.fz', 3, (5, 6)), ('a/0042.fits', None, ()))
    """
    uri = split_stand_in_uri(uri)[0]
    match = _DETECTOR_URI.fullmatch(uri)
    if match is None:
        numbered = _NUMBERED_URI.fullmatch(uri)
        return numbered["file"] if numbered else uri, None, ()
    return match["file"], int(match["detector"]), tuple(int(hdu) for hdu in match["hdus"].split(","))


def extract_file_name(uri: str) -> str:
    """Return the name of a raw's file as users know it: without its folder, a URL's query, or the fragments that we add.

    Examples
    --------
    >>> [extract_file_name(uri) for uri in ("a/m#1?.fits#day=20261120&seq=7", "b.fits#seq=3", "s3://a/c.fits?x=1/2")]
    ['m#1?.fits', 'b.fits', 'c.fits']
    """
    file = split_uri(uri)[0]
    return (file.partition("?")[0] if "://" in file else file).rpartition("/")[2]


def name_exposure_files(uri: str, detector_name: str, camera: Camera) -> str:
    """Return the file name of an exposure from one of its raws. It has a ``*`` if each detector has its own file.

    The ``*`` replaces the detector's name, or precedes the extension if the file is not named after the detector.
    """
    name = extract_file_name(uri)
    if len(camera.detectors) == 1 or split_uri(uri)[1] is not None:
        return name
    if detector_name in name:
        return name.replace(detector_name, "*")
    return re.sub(f"(?={RAW_ENDING}$)|$", "*", name, count=1, flags=re.IGNORECASE)


def numbered_uri(file: str, seq_num: int) -> str:
    """Return the URI of a raw whose sequence number does not follow from its header.

    Examples
    --------
    >>> numbered_uri("a/bias.fits", 37201), split_uri("a/bias.fits#seq=37201")[0]
    ('a/bias.fits#seq=37201', 'a/bias.fits')
    """
    return f"{file}#seq={seq_num}"


def stand_in_uri(uri: str, day_obs: int, seq_num: int) -> str:
    """Return the URI of a raw without a start time, with the given numbers in place of any earlier ones.

    Examples
    --------
    >>> stand_in_uri("a.fits#day=20261119&seq=1#detector=3&hdu=5", 20261120, 7)
    'a.fits#day=20261120&seq=7#detector=3&hdu=5'
    """
    file = split_uri(uri)[0]
    return f"{file}#day={day_obs}&seq={seq_num}{split_stand_in_uri(uri)[0].removeprefix(file)}"


def read_detector_key(header: Any, camera: Camera) -> Detector | None:
    """Return the detector that the header of an image gives by number, name or slot; None if it gives none."""
    mapping = camera.headers.detector
    values = HeaderValues(header)
    for key in mapping.keys if mapping else DETECTOR_KEYS:
        text = values.text(key)
        if text is None:
            continue
        text = mapping.meaning(text) if mapping else text
        number = text.removesuffix(".0")
        if number.isascii() and number.isdigit() and len(number) < 7:
            if int(number) in camera.by_id:
                return camera.by_id[int(number)]
            continue
        matches = [
            detector
            for detector in camera.detectors
            if _normalise(text) in {_normalise(detector.name), _normalise(detector.slot)}
        ]
        if len(matches) == 1:
            return matches[0]
    return None


def _normalise(name: str) -> str:
    """Return only the letters and digits of a name, because headers may add others, as in ``834-09-5``."""
    return re.sub(r"[^A-Z0-9]", "", name.upper())


def find_detector_hdus(structure: FitsStructure, camera: Camera) -> list[DetectorHdus]:
    """Return the HDUs of each detector in a multi-detector file; an empty list for a raw of one detector.

    Images without a known detector of the camera, such as those of its focus sensors, are left out. If no image names a
    detector, and the number of images fits the camera, they are assigned in order.
    """
    images = structure.images
    if len(images) < 2 or len(camera.detectors) < 2 or camera.headers.preset == "rubin":
        return []
    by_detector: dict[int, list[Hdu]] = {}
    for hdu in images:
        named_detector = read_detector_key(hdu.header, camera)
        if named_detector is not None:
            by_detector.setdefault(named_detector.id, []).append(hdu)
    if not by_detector:
        image_counts = [len({amp.hdu for amp in detector.amps}) for detector in camera.detectors]
        if sum(image_counts) != len(images):
            return []
        remaining = iter(images)
        by_detector = {
            detector.id: [next(remaining) for _ in range(n)]
            for detector, n in zip(camera.detectors, image_counts, strict=True)
        }
    if len(by_detector) < 2:
        return []
    return [DetectorHdus(camera.by_id[number], tuple(hdus)) for number, hdus in by_detector.items()]


def extract_hdus(data: Any, hdus: Sequence[int]) -> bytes:
    """Return a separate file with the primary header and some of the HDUs.

    Parameters
    ----------
    data
        The whole file, or an object that reads ranges of it.

    Raises
    ------
    RawError
        Raised if the file is damaged or was replaced by another one.
    """
    structure = scan(open_content(data))
    if not hdus or max(hdus) >= len(structure.hdus):
        raise CorruptRawError(f"no HDU {max(hdus, default=0)} among {len(structure.hdus)}", n_hdus=len(structure.hdus))
    return b"".join(_iter_hdu_bytes(structure, [0, *(hdu for hdu in hdus if hdu)]))


def _iter_hdu_bytes(structure: FitsStructure, indices: Sequence[int]) -> Iterator[bytes]:
    for index in indices:
        start = structure.hdus[index - 1].end_offset if index else 0
        end = structure.hdus[index].end_offset
        yield bytes(structure.data[start:end]).ljust(end - start, b"\0")
