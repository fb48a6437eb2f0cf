"""Read the files of the all-sky camera, such as ``allsky_20261120_000123.jpg``. The time is in the EXIF data."""

import io
import re
from datetime import datetime, timedelta
from typing import Any, ClassVar

from PIL import Image, UnidentifiedImageError

from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.formats import RawMetadata
from rapid.definitions.exposure.models import ExposureInfo, ImageType, make_exposure_id
from rapid.definitions.exposure.naming import RawName
from rapid.errors import CorruptRawError, EmptyRawError, HeaderError, TruncatedRawError

_FILE_NAME_PATTERN = re.compile(r"(?:^|/)allsky_(\d{8})_(\d{6})\.jpe?g$", re.IGNORECASE)
_EXIF_IFD_TAG, _DATE_TIME_TAG, _EXPOSURE_TIME_TAG = 0x8769, 0x9003, 0x829A
_TAI_MINUS_UTC = timedelta(seconds=37)
"""The offset since 2017. The camera's clock runs in UTC, and Rapid Analysis uses TAI."""


class AllSkyJpeg:
    """Raws of the all-sky camera."""

    reads_whole: ClassVar[bool] = True

    def parse_name(self, path: str) -> RawName | None:
        """Return the observing day and sequence number in a path, or None for any other file, which is then ignored."""
        match = _FILE_NAME_PATTERN.search(path)
        if match is None:
            return None
        day_obs, seq_num = int(match[1]), int(match[2])
        return RawName(day_obs=day_obs, seq_num=seq_num, exposure_id=make_exposure_id(day_obs, seq_num))

    def read(self, data: bytes, *, uri: str, camera: Camera | None) -> RawMetadata:
        """Return the metadata of a raw. The type of an error decides whether the head waits or quarantines the file."""
        name = self.parse_name(uri)
        if name is None or name.exposure_id is None or name.day_obs is None or name.seq_num is None:
            raise HeaderError("file name", "is not like allsky_20261120_000123.jpg")
        if not data:
            raise EmptyRawError("the file is empty")
        if data[:2] != b"\xff\xd8":
            raise CorruptRawError("the file is no JPEG")
        if b"\xff\xd9" not in data[-64:]:
            raise TruncatedRawError("the JPEG has no end", got_bytes=len(data))
        camera = camera or load_camera("AllSkyDemo")
        header = _read_header(data)
        begin = _parse_exif_time(header.get("DateTimeOriginal"))
        exposure_time_s = header.get("ExposureTime")
        info = ExposureInfo(
            camera=camera.name,
            exposure_id=name.exposure_id,
            obs_id=f"{camera.code}_O_{name.day_obs}_{name.seq_num:06d}",
            controller="O",
            day_obs=name.day_obs,
            seq_num=name.seq_num,
            detector=camera.detectors[0].id,
            detector_name=camera.detectors[0].name,
            image_type=ImageType.SCIENCE,
            begin=begin,
            end=begin + timedelta(seconds=exposure_time_s) if begin and exposure_time_s else None,
            exposure_time_s=exposure_time_s,
        )
        return RawMetadata(info=info, data=data, header=header)


def _read_header(data: bytes) -> dict[str, Any]:
    """Return the size and the EXIF fields of a JPEG as a header, for use by rules and payloads."""
    try:
        with Image.open(io.BytesIO(data)) as image:
            exif = image.getexif().get_ifd(_EXIF_IFD_TAG)
            header: dict[str, Any] = {"Width": image.width, "Height": image.height}
    except (UnidentifiedImageError, OSError, SyntaxError) as error:
        raise CorruptRawError(f"the JPEG cannot be read: {error}") from error
    if _DATE_TIME_TAG in exif:
        header["DateTimeOriginal"] = str(exif[_DATE_TIME_TAG])
    if _EXPOSURE_TIME_TAG in exif:
        header["ExposureTime"] = float(exif[_EXPOSURE_TIME_TAG])
    return header


def _parse_exif_time(text: str | None) -> datetime | None:
    try:
        return None if text is None else datetime.strptime(text, "%Y:%m:%d %H:%M:%S") + _TAI_MINUS_UTC  # noqa: DTZ007 - TAI
    except ValueError:
        return None
