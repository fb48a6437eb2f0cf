"""The header of a calibrated image: the raw's keys, what was applied, and the CCD's place in the mosaic."""

import math
import re
from collections.abc import Mapping
from typing import Any

from payloads.keep.payload import make_header_cards
from payloads.plugin import Frame
from rapid.definitions.camera.geometry import corners_mm, detector_to_focal_plane, extent_mm
from rapid.definitions.camera.models import Camera, Detector

_LAYOUT_KEY = re.compile(
    r"SIMPLE|XTENSION|BITPIX|NAXIS\d*|EXTEND|NEXTEND|[PG]COUNT|EXTNAME|EXTVER|INHERIT|BZERO|BSCALE|BLANK|CHECKSUM|DATASUM"
    r"|DATAM(IN|AX)|COMMENT|HISTORY|CONTINUE|END|CREATOR|PEDESTAL|[A-Z]+SEC[A-Z]?|DETSIZE|[LDA]T[VM]\d(_\d)?|MAGZERO"
    r"|Z(IMAGE|BITPIX|NAXIS\d*|TILE\d|CMPTYPE|NAME\d|VAL\d|QUANTIZ|DITHER0|SIMPLE|TENSION|EXTEND|[PG]COUNT|HECKSUM|DATASUM)"
    r"|T(FIELDS|TYPE\d+|FORM\d+)|(CTYPE|CUNIT|CRVAL|CRPIX|CDELT|CROTA)\d[A-Z]?|(CD|PC|PV)\d_\d+[A-Z]?|[AB]P?_(ORDER|\d_\d)"
    r"|WCS(AXES|NAME|DIM)[A-Z]?|L(ON|AT)POLE"
)
"""Keys about the layout and the coordinates of the raw's pixels, which no longer hold."""
_COUNT_KEYS = frozenset({"GAIN", "EGAIN", "SATURATE"})
"""Keys about the raw's counts. They get a prefix, because a program would apply them to the electrons."""
_OWN_KEYS = ("EXPID", "DETECTOR", "DETNAME", "BUNIT", "APPLIED", "CALIBS")
MAX_CARD_LENGTH = 66
"""Length of a long key together with its value, above which they do not fit on a card."""


def describe_frame(frame: Frame, *, flat_scale: float | None = None, is_trimmed: bool = True) -> dict[str, Any]:
    """Return the cards of a frame's image. Those that describe the exposure keep the raw's values."""
    info = frame.info
    cards = {key: value[0] if isinstance(value, tuple) else value for key, value in make_header_cards(frame).items()}
    own = {key: cards[key] for key in _OWN_KEYS} | {"FLATSCAL": flat_scale and round(flat_scale, 6)}
    cards |= {"OBJECT": info.object_name, "AIRMASS": info.airmass, "TAI-BEG": cards.pop("DATE-BEG", None)}
    if "DATE-OBS" not in frame.header:
        own |= {"TIMESYS": "TAI", "DATE-OBS": cards["TAI-BEG"]}

    cards |= _copy_raw_keys(frame.header, keeps_counts=frame.unit == "ADU") | own
    if is_trimmed:
        cards |= _place_in_mosaic(frame.camera, frame.detector)
    return {key: value for key, value in cards.items() if value is not None}


def _copy_raw_keys(header: Mapping[str, Any], *, keeps_counts: bool) -> dict[str, Any]:
    cards = {}
    for raw_key, value in header.items():
        key = f"RAW {raw_key}" if raw_key in _COUNT_KEYS and not keeps_counts else raw_key.upper()
        is_value = isinstance(value, str | int) or (isinstance(value, float) and math.isfinite(value))
        fits_on_card = re.fullmatch(r"[A-Z0-9_-]{1,8}", key) or (
            re.fullmatch(r"[A-Z0-9_.:-][A-Z0-9_.: -]*", key)
            and len(key) + max(len(ascii(value)), 10) <= MAX_CARD_LENGTH
        )
        if is_value and fits_on_card and not _LAYOUT_KEY.fullmatch(key):
            cards[key] = value
    return cards


def _place_in_mosaic(camera: Camera, detector: Detector) -> dict[str, Any]:
    """Return IRAF's sections, and the focal plane as the alternative WCS ``F``, which can also express a quarter turn."""
    x_mm, y_mm = detector_to_focal_plane(detector, [0, 1, 0], [0, 0, 1])
    cards: dict[str, Any] = {"CCDNAME": detector.name, "DATASEC": f"[1:{detector.width},1:{detector.height}]"}
    for axis, (name, (origin, *steps)) in enumerate((("X", x_mm.tolist()), ("Y", y_mm.tolist())), 1):
        cards |= {
            f"CTYPE{axis}F": f"FOCAL_{name}",
            f"CUNIT{axis}F": "mm",
            f"CRPIX{axis}F": 1.0,
            f"CRVAL{axis}F": origin,
        }
        cards |= {f"CD{axis}_{index}F": round(step - origin, 12) for index, step in enumerate(steps, 1)}
    if detector.n_quarter % 2:
        return cards

    left, right, bottom, top = extent_mm(camera)
    corner = corners_mm(detector).min(axis=0) - (left, bottom)
    ranges = []
    for offset_mm, length in zip(corner.tolist(), (detector.width, detector.height), strict=True):
        first = round(offset_mm / detector.pixel_mm) + 1
        ends = (first, first + length - 1)
        ranges.append("{}:{}".format(*(ends[::-1] if detector.n_quarter else ends)))
    width, height = (round(side / detector.pixel_mm) for side in (right - left, top - bottom))
    return cards | {"DETSEC": f"[{','.join(ranges)}]", "DETSIZE": f"[1:{width},1:{height}]"}
