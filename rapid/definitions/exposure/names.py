"""The names by which people know an exposure. Pages, reports and commands all take them from here.

A camera with a counter has real sequence numbers, and its observers use them. For other cameras the number is only the
second of the observing day, which looks like a wrong time. Their exposures are called by their files instead.
`rapid.stores.results.named_exposures` finds the exposure that a name stands for.
"""

import re
from collections.abc import Mapping
from typing import Any

from rapid.base.text.plain_text import one_line
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.ids import exposure_id_to_seq_num
from rapid.definitions.exposure.naming import RAW_ENDING
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.definitions.exposure.times import tai_to_utc
from rapid.errors import RapidError

MAX_SHORT_NAME_LENGTH = 12
"""Maximum length of a file name that serves as a short name, without its ending. It fits under a thumbnail."""

_RAW_ENDING = re.compile(f"{RAW_ENDING}$", re.IGNORECASE)


def name_exposure(exposure_id: int, info: Mapping[str, Any]) -> str:
    """Return an exposure's name: its sequence number if that is real, otherwise its file name, otherwise its UTC start.

    Parameters
    ----------
    info
        The stored metadata of the exposure.

    Examples
    --------
    >>> name_exposure(2026112000012, {"camera": "LATISS", "file_name": "AT_O_20261120_000012_R00_S00.fits"})
    '000012'
    >>> name_exposure(2025052940513, {"camera": "mine", "file_name": "M31_g_20250530_061830.fits"})
    'M31_g_20250530_061830.fits'
    """
    file_name = StoredMetadata(info).single_file_name
    if file_name and not has_real_seq_num(info):
        return one_line(file_name)
    return short_name_exposure(exposure_id, info)


def short_name_exposure(exposure_id: int, info: Mapping[str, Any]) -> str:
    """Return an exposure's name for narrow places. A long file name gives way to the start time, in UTC.

    Examples
    --------
    >>> info = {"camera": "mine", "begin": "2025-05-30T06:19:07"}
    >>> [short_name_exposure(2025052940513, info | {"file_name": name}) for name in ("d205.fits", "M31_g_20250530.fit")]
    ['d205', '06:18:30']
    """
    number = f"{exposure_id_to_seq_num(exposure_id):06d}"
    if has_real_seq_num(info):
        return number
    metadata = StoredMetadata(info)
    stem, begin = one_line(strip_raw_ending(metadata.single_file_name or "")), tai_to_utc(metadata.begin)
    if begin is None or 0 < len(stem) <= MAX_SHORT_NAME_LENGTH:
        return stem or number
    return f"{begin:%H:%M:%S}"


def has_real_seq_num(info: Mapping[str, Any]) -> bool:
    """Whether an exposure's sequence number comes from its camera's counter. Without metadata, it is all there is."""
    camera = info.get("camera")
    if not isinstance(camera, str):
        return True
    try:
        headers = load_camera(camera).headers
    except RapidError:  # Without the definition, a file name is the safer choice.
        return StoredMetadata(info).single_file_name is None
    return headers.seq_num is not None or not headers.is_numbered_by_time


def strip_raw_ending(file_name: str) -> str:
    """Return a file name without the ending of a raw.

    Examples
    --------
    >>> strip_raw_ending("m31.001.FIT.fz")
    'm31.001'
    """
    return _RAW_ENDING.sub("", file_name)
