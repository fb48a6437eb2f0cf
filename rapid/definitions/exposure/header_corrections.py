"""Corrections of headers that are known to be wrong.

The corrections come from the Rubin Observatory's list (lsst/obs_lsst, ``fix_header`` of each translator, April 2026). They
matter when an old night is reprocessed. To add a correction, add an entry to one of the tables below.
"""

from collections.abc import Mapping
from typing import Any

from rapid.base.runtime.numbers import wrap_to_180_deg
from rapid.definitions.exposure.header_values import HeaderValues

_DOME_CLOSED_RANGES = (
    (20250518, 0, 99_999), (20250703, 743, 745), (20250704, 832, 834), (20250705, 1, 736), (20250707, 744, 823),
    (20250707, 864, 943), (20250714, 258, 781), (20250715, 205, 1218), (20250819, 4, 1052),
)  # fmt: skip
"""Day, first and last sequence number of LSSTCam exposures taken with the dome closed, although the header says open."""

_FILTER_CORRECTIONS = {
    20250606: ((47, 63, "i_39"), (153, 153, "g_6"), (352, 352, "NONE")),
    20250609: ((76, 578, "z_20"),),
    20250718: ((14, 14, "i_39"), (33, 33, "g_6")),
    20250903: ((1, 3, "g_6"),),
    20251022: (
        (9, 10, "i_39"),
        (16, 16, "z_20"),
        (18, 20, "g_6"),
        (33, 35, "i_39"),
        (38, 39, "r_57"),
        (42, 44, "i_39"),
    ),
    20251120: ((4, 7, "r_57"), (10, 11, "r_57")),
    20251217: ((1, 13, "r_57"),),
    20260315: ((49, 109, "i_39"),),
}
"""By day: the first and last sequence number, and the LSSTCam filter that really was in the beam."""


_BLOCK_T417_DAYS = frozenset({
    20250415, 20250416, 20250417, 20250418, 20250421, 20250423, 20250424, 20250425, 20250503, 20250504, 20250512,
    20250522, 20250524, 20250826, 20250827, 20250828,
})  # fmt: skip
"""Days when LSSTCam's program BLOCK-T417 was written as BLOCK-417."""


def corrected_lsstcam(header: Mapping[str, Any], day_obs: int, seq_num: int) -> Mapping[str, Any]:
    """Return the header of an LSSTCam exposure with known errors corrected."""
    changes: dict[str, Any] = {}
    if "FILTER" not in header and "FILTER2" in header:
        changes["FILTER2"] = None
    if header.get("FILTER") == "ph_05":
        changes["FILTER"] = "ph_5"
    if header.get("PROGRAM") == "BLOCK-417" and day_obs in _BLOCK_T417_DAYS:
        changes["PROGRAM"] = "BLOCK-T417"
    rotation = HeaderValues(header).number("ROTPA")
    if rotation is not None and 20250301 < day_obs < 20250422:
        changes["ROTPA"] = rotation - 90.0  # the header still used the previous camera's angle
    elif rotation is not None and day_obs == 20250422 and seq_num < 251:
        changes["ROTPA"] = wrap_to_180_deg(rotation - 180.0)
    if any(day == day_obs and first <= seq_num <= last for day, first, last in _DOME_CLOSED_RANGES):
        changes["VIGN_MIN"] = "FULLY"  # fully vignetted: no light from the sky
    for first, last, name in _FILTER_CORRECTIONS.get(day_obs, ()):
        if first <= seq_num <= last:
            changes.update(FILTER=name, FILTBAND=name.partition("_")[0].lower())
    return {**header, **changes} if changes else header


def corrected_comcam(header: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return the header of an LSSTComCam exposure with known errors corrected."""
    is_mislabelled = header.get("FILTER") == "g_07" and "20240729" <= str(header.get("DAYOBS")) <= "20240806"
    return {**header, "FILTER": "g_01"} if is_mislabelled else header


def corrected_latiss(header: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return the header of a LATISS exposure with known errors corrected.

    Until 2021 its headers changed meaning several times: image type in GROUPID, angles in radians or hours.
    """
    values = HeaderValues(header)
    changes: dict[str, Any] = {}
    begin = values.timestamp_tai("BEG", "OBS")
    if begin is None:  # an unset clock wrote 1970: use the time at which the file was written
        begin = values.timestamp_tai("")
        changes.update({"DATE-BEG": header.get("DATE"), "MJD-BEG": header.get("MJD"), "DATE-END": None})
    begin_iso = begin.isoformat() if begin else "9999"
    if begin_iso >= "2021-10-29":
        return {**header, **changes} if changes else header
    if begin_iso < "2020-02-01":
        changes.update({"DATE-END": None, "MJD-END": None})
    if begin_iso < "2019-11-07":
        _recover_image_type_from_group_id(values, changes)
    if begin_iso < "2020-01-27T20" and (values.text("IMGTYPE") or "").upper() == "OBJECT":
        changes["IMGTYPE"] = "ENGTEST"
    if begin_iso > "2019-06-24":
        changes["LSST_NUM"] = "ITL-3800C-068"
    if begin_iso < "2020-01-28T22":
        for key in ("RA", "DEC"):
            if (radians := values.number(key)) is not None:
                changes[key] = radians * 57.29577951308232
    if begin_iso < "2020-05-01":
        changes.update(RASTART=None, DECSTART=None)  # computed for another site
    elif begin_iso < "2021-02-12" and (right_ascension := values.number("RASTART")) is not None:
        in_degrees = right_ascension * (15.0 if begin_iso < "2021-02-11T18:45" else 1.0)
        changes["RASTART"] = in_degrees + 37.0 / 240.0  # UTC was taken for TAI: 37 s of rotation
    if begin_iso > "2020-11-19" and (rotation := values.number("ROTPA")) is not None:
        changes["ROTPA"] = rotation - 180.0
    return {**header, **changes}


def _recover_image_type_from_group_id(values: HeaderValues, changes: dict[str, Any]) -> None:
    """Add to ``changes`` the image type that early LATISS headers have in GROUPID instead of IMGTYPE."""
    group = values.text("GROUPID")
    if group is None or group.startswith("test"):
        return
    image_type = values.text("IMGTYPE")
    if image_type is not None:
        if image_type == group:
            changes["GROUPID"] = None
        return
    if "_" in group:
        changes["IMGTYPE"] = group.split("_", 1)[0]
    elif group.upper().startswith("FOCUS") and group.upper() != "FOCUS":
        changes["IMGTYPE"] = "FOCUS"
    else:
        changes.update(IMGTYPE=group, GROUPID=None)
