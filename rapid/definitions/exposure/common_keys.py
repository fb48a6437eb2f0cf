"""Translate the header keys of any camera into those that `rapid.definitions.exposure.translate` reads.

The camera's definition maps keys (`rapid.definitions.camera.headers`). The defaults follow FITS conventions: a date may
have its time in another key, dates are UTC unless TIMESYS says otherwise, and a pointing of (0, 0) means "unknown".
Headers of the Rubin Observatory's cameras are returned unchanged.
"""

import re
from collections.abc import Iterable, Mapping
from datetime import datetime, timedelta
from typing import Any

from rapid.base.text.plain_text import collapse_whitespace
from rapid.definitions.camera.headers import AngleKey, FilterKey, HeaderKey, MappedKey, TimeKey
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.equinoxes import Equinox
from rapid.definitions.exposure.header_values import (
    EARLIEST_DATE,
    HeaderValues,
    mjd_to_datetime,
    parse_iso_datetime,
    with_decimal_point,
)
from rapid.definitions.exposure.ids import N_SEQ_NUMS
from rapid.definitions.exposure.naming import RawName
from rapid.definitions.exposure.times import date_to_day_obs

_BEGIN_KEYS = TimeKey(
    keys=(
        "DATE-BEG", "MJD-BEG", "DATE-OBS", "MJD-OBS", "DATE_OBS", "DATEOBS", "MJD-STR", "EXPSTART", "MJD", "MJD_OBS",
        "UTDATE", "UT_DATE", "UT-DATE", "UTC-DATE", "DATE-UT", "DATE-UTC", "OBS-DATE", "JD", "JD-OBS", "JD-BEG", "JD_UTC", "JULIAN",
    )
)  # fmt: skip
_TIME_KEYS = HeaderKey(
    keys=(
        "UTC-OBS",
        "UT-OBS",
        "TIME-OBS",
        "TIME-BEG",
        "UT-STR",
        "UTSTART",
        "UTC-STR",
        "UT",
        "UTC",
        "TIME_OBS",
        "UTSHUT",
        "UT-TIME",
        "UTTIME",
        "UTC-TIME",
        "EXPSTART",
        "TIME",
        "UT-BEG",
        "STARTTIM",
        "UTSTRT",
        "OBS-TIME",
        "TAIHMS",
    )
)
_POINTING_KEYS = (
    ("RASTART", "DECSTART"),
    ("RA", "DEC"),
    ("RATEL", "DECTEL"),
    ("OBJCTRA", "OBJCTDEC"),
    ("TELRA", "TELDEC"),
    ("RA-MNT", "DEC-MNT"),
)

_ALTERNATIVE_KEYS = {
    "FILTER": ("FILTERS", "FILTNAME", "FILTNAM", "FILTERID", "INSFILTE", "ESO INS FILT1 NAME"),
    "IMGTYPE": (
        "OBS-TYPE",
        "OBS_TYPE",
        "FRAMETYP",
        "EXPTYPE",
        "IMTYPE",
        "IMAGTYP",
        "DATA-TYP",
        "ESO DPR TYPE",
        "FRAME",
    ),
    "EXPTIME": ("EXP_TIME", "EXPTIM", "ITIME", "ELAPTIME", "EXPT", "EXP"),
}
"""Alternative keys of some observatories and programs, by the usual key for the same value."""

FILTER_KEYS = ("FILTER", *_ALTERNATIVE_KEYS["FILTER"])
IMAGE_TYPE_KEYS = ("IMGTYPE", "OBSTYPE", "IMAGETYP", *_ALTERNATIVE_KEYS["IMGTYPE"])

_USUAL_KEYS = {
    "FILTER": ("FILTER", "FILTER1", "FILTER2", "FILTPOS", "FILPOS"),
    "IMGTYPE": ("IMGTYPE", "OBSTYPE", "TESTTYPE", "IMAGETYP"),
    "EXPTIME": ("EXPTIME", "EXPOSURE", "SHUTTIME"),
}

EXPOSURE_TIME_KEYS = (*_USUAL_KEYS["EXPTIME"], *_ALTERNATIVE_KEYS["EXPTIME"])

BIAS_NAME = re.compile("bias|zero|offset", re.IGNORECASE)
"""Matches the image types and target names of biases."""

_OPEN_SLOT = re.compile(r"(open|air|empty|clear|none)[\d_ -]*", re.IGNORECASE)
_TIME_OF_DAY = re.compile(r"(?:^|T)(\d{1,2})[: ](\d{1,2})(?:[: ](\d{1,2}(?:\.\d*)?))?Z?$")
MIN_YEAR = 1990
"""The earliest plausible year of an exposure; exposure ids cannot have an earlier one."""

_FIRST_READABLE_DATE = datetime.fromisoformat("1600-01-01")
"""It precedes the dates at which unset clocks start, such as 1601, 1899, 1904, 1970 and 1980."""

_DAY_FIRST_DATE = re.compile(r"(\d\d)/(\d\d)/(\d\d)")
"""Matches the DD/MM/YY dates that FITS files had until 1999."""


def with_standard_keys(header: Mapping[str, Any], camera: Camera, name: RawName | None = None) -> Mapping[str, Any]:
    """Return the header of a camera's raw with the keys that our translators read.

    Parameters
    ----------
    header
        Not modified.
    name
        Metadata from the file's name. If it has an observing day, none is guessed from a header date without a time.

    Examples
    --------
    >>> from rapid.definitions.camera.store import load_camera
    >>> header = {"IMGTYPE": "BIAS"}
    >>> with_standard_keys(header, load_camera("LSSTCam")) is header
    True
    """
    keys = camera.headers
    values = HeaderValues(header)
    key_overrides: dict[str, Any] = {}
    key_mappings: tuple[tuple[HeaderKey | None, str, tuple[str, ...]], ...] = (
        (keys.seq_num, "SEQNUM", ()),
        (keys.physical_filter, "FILTER", ("FILTER1", "FILTER2")),
        (keys.exposure_time_s, "EXPTIME", ("SHUTTIME",)),
        (keys.object_name, "OBJECT", ()),
        (keys.image_type, "IMGTYPE", ("OBSTYPE", "TESTTYPE", "IMAGETYP")),
    )
    for key, standard_key, alternatives in key_mappings:
        if key is not None and (text := values.text(*key.keys)) is not None:
            key_overrides |= {
                **dict.fromkeys(alternatives),
                standard_key: key.meaning(text) if isinstance(key, MappedKey) else text,
            }
    if keys.focus is not None and (position := values.number(*keys.focus.keys)) is not None:
        key_overrides["FOCUSZ"] = position * keys.focus.unit_mm
    if keys.filter_wheels is not None and (text := filter_in_wheels(values, keys.filter_wheels.keys)):
        key_overrides |= {"FILTER": text, "FILTER1": None, "FILTER2": None}
    is_rubin = has_rubin_headers(camera)
    if not is_rubin:
        for standard_key, alternatives in _ALTERNATIVE_KEYS.items():
            if (
                standard_key not in key_overrides
                and values.text(*_USUAL_KEYS[standard_key]) is None
                and (text := values.text(*alternatives))
            ):
                key_overrides[standard_key] = text
        if keys.exposure_time_s is None:
            key_overrides |= _replace_zero_exposure_time(HeaderValues({**header, **key_overrides}))
        wheel_filters = [values.text(f"FILTER{number}") for number in (1, 2, 3)]
        if "FILTER" not in key_overrides and (text := values.text("FILTER")) is not None and text in wheel_filters:
            key_overrides |= {"FILTER1": None, "FILTER2": None}  # FILTER already combines the wheels
        key_overrides |= _seq_num_from_counter(HeaderValues({**header, **key_overrides}), keys.seq_num is not None)
    if keys.preset == "decam" and keys.physical_filter is None and (text := values.text("FILTER")) is not None:
        key_overrides["FILTER"] = text.split()[0]  # "g DECam SDSS c0001 4720.0 1520.0"
    if keys.day_obs is not None and (night := _read_datetime(values, keys.day_obs, None)[1]) is not None:
        key_overrides["DAYOBS"] = str(date_to_day_obs(night))
    if not is_rubin or keys.begin is not None:
        key_overrides |= _read_dates(values, keys.begin or _BEGIN_KEYS, keys.time or _TIME_KEYS, name)
    if not is_rubin or keys.time_scale is not None:
        key_overrides["TIMESYS"] = values.text("TIMESYS") or keys.time_scale or "UTC"
    if not is_rubin or keys.ra is not None:
        key_overrides |= _read_pointing(values, keys.ra, keys.dec)
    return {**header, **key_overrides} if key_overrides else header


def with_filter_from_path(header: Mapping[str, Any], key: FilterKey | None, path: str) -> Mapping[str, Any]:
    """Return a header with ``FILTER`` from the name of its file or of a folder, if the camera's definition says where."""
    name = key.read_path(path) if key and HeaderValues(header).text(*key.keys) is None else None
    return header if name is None else {**header, "FILTER": name, "FILTER1": None, "FILTER2": None}


def filter_in_wheels(values: HeaderValues, keys: Iterable[str]) -> str | None:
    """Return the filters of all wheels, joined by ``~``, without open slots; None if the header has none of the keys.

    Examples
    --------
    >>> [filter_in_wheels(HeaderValues({"A": "open1-6", "B": b}), "AB") for b in ("r_G0303", "Open")]
    ['r_G0303', 'empty']
    """
    slots = [collapse_whitespace(name) for key in keys if (name := values.text(key))]
    return ("~".join(name for name in slots if not _OPEN_SLOT.fullmatch(name)) or "empty") if slots else None


def has_rubin_headers(camera: Camera) -> bool:
    """Whether a camera writes the headers of the Rubin Observatory."""
    return camera.headers.preset == "rubin" or camera.translator != "lsst"


def _replace_zero_exposure_time(values: HeaderValues) -> dict[str, Any]:
    """Return EXPTIME from another key if it is 0, because some programs write 0 for a value that they do not know.

    ELAPTIME is not used, because it may include the readout of a bias.
    """
    is_called_bias = any(BIAS_NAME.search(values.text(key) or "") for key in (*IMAGE_TYPE_KEYS, "OBJECT"))
    if values.number("EXPTIME") != 0.0 or is_called_bias:
        return {}
    time_s = values.number(*(key for key in EXPOSURE_TIME_KEYS if key != "ELAPTIME"), low=1e-6, high=1e5)
    return {} if time_s is None else {"EXPTIME": time_s}


def _seq_num_from_counter(values: HeaderValues, is_mapped: bool) -> dict[str, Any]:
    """Return SEQNUM as the last five digits of an exposure counter; empty if there is none.

    The counter is the key that the camera's definition names (``is_mapped``), or else EXPNUM.
    """
    exposure_counter = values.integer("SEQNUM") if is_mapped else values.integer("EXPNUM")
    return {} if exposure_counter is None else {"SEQNUM": exposure_counter % N_SEQ_NUMS}


def _read_dates(values: HeaderValues, begin: TimeKey, time: HeaderKey, name: RawName | None) -> dict[str, Any]:
    """Return the header keys for the start and end of the exposure. A date without any time gives only DAYOBS."""
    timestamp, day = _read_datetime(values, begin, time)
    dates: dict[str, Any] = dict.fromkeys(("MJD-BEG", "DATE-OBS", "MJD-OBS"))
    dates["DATE-BEG"] = timestamp and timestamp.isoformat()
    has_day_obs = values.text("DAYOBS", "OBS-NITE", "OBSID") is not None or (
        name is not None and name.day_obs is not None
    )
    if timestamp is None and day is not None and not has_day_obs:
        dates["DAYOBS"] = str(date_to_day_obs(day - timedelta(hours=12)))
    if _is_date_only(values.text("DATE-END")):
        dates["DATE-END"] = None
    return dates


def find_begin(values: HeaderValues, key: TimeKey = _BEGIN_KEYS) -> datetime | None:
    """Return the start of an exposure in the header's time scale, if these keys have a date with a time."""
    timestamp = _read_datetime(values, key, _TIME_KEYS)[0]
    return timestamp if timestamp is not None and timestamp.year >= MIN_YEAR else None


def describe_early_date(header: Mapping[str, Any], camera: Camera) -> str | None:
    """Return a warning if the preferred date in a header is ignored because it is before 1990; otherwise None.

    Headers of the Rubin Observatory get none, because their known wrong dates are corrected.
    """
    if has_rubin_headers(camera) and camera.headers.begin is None:
        return None
    values, key = HeaderValues(header), camera.headers.begin or _BEGIN_KEYS
    for name in key.keys:
        text = values.text(name) or ""
        date = _parse_date(text if key.format else with_decimal_point(text), key.format, earliest=_FIRST_READABLE_DATE)
        if date is None:
            continue
        if date > EARLIEST_DATE:
            return None
        return (
            f"{name} is {text}, but dates before {MIN_YEAR} are ignored, because they usually come from an unset clock."
        )
    return None


def _read_datetime(
    values: HeaderValues, key: TimeKey, time: HeaderKey | None
) -> tuple[datetime | None, datetime | None]:
    """Return two values from the date keys: the first date that has a time of day, and the first date of any kind."""
    day: datetime | None = None
    for name in key.keys:
        text = values.text(name)
        if text is None:
            continue
        text = text if key.format else with_decimal_point(text)
        timestamp = _parse_date(text, key.format)
        if timestamp is None:
            continue
        day = day or timestamp
        has_time = bool(re.search("%[HIcXs]", key.format)) if key.format else not _is_date_only(text)
        if has_time:
            return timestamp, day
        time_matches = (
            _TIME_OF_DAY.search(with_decimal_point(values.text(time_key) or ""))
            for time_key in (time.keys if time else ())
        )
        if time_match := next(filter(None, time_matches), None):
            hours, minutes, seconds = int(time_match[1]), int(time_match[2]), float(time_match[3] or 0)
            return timestamp + timedelta(hours=hours, minutes=minutes, seconds=seconds), day
    numbers = (
        values.number(time_key, low=1e-6, high=86_401.0) for time_key in (time.keys if time else ()) if "UT" in time_key
    )
    if day is not None and (number := next(filter(None, numbers), None)):
        # Observatories write hours or seconds, so the first 24 seconds of a day are misread as hours.
        return day + (timedelta(hours=number) if number < 24.0 else timedelta(seconds=number)), day
    return None, day


def _parse_date(text: str, date_format: str | None, *, earliest: datetime = EARLIEST_DATE) -> datetime | None:
    if date_format is not None:
        try:
            iso_text = datetime.strptime(text, date_format).isoformat()  # noqa: DTZ007 - TIMESYS gives the scale
            return parse_iso_datetime(iso_text, earliest=earliest)
        except ValueError:
            return None
    if day_first_match := _DAY_FIRST_DATE.fullmatch(text):
        text = f"19{day_first_match[3]}-{day_first_match[2]}-{day_first_match[1]}"
    elif compact_match := re.fullmatch(r"(\d\d)(0[1-9]|1[0-2])([0-3]\d)", text):
        text = f"{19 if int(compact_match[1]) >= MIN_YEAR % 100 else 20}{compact_match[1]}-{compact_match[2]}-{compact_match[3]}"
    timestamp = parse_iso_datetime(text.replace("/", "-"), earliest=earliest)
    if timestamp is None and (julian_match := re.fullmatch(r"(24)?(\d{5}(?:\.\d*)?)", text)):
        # Seven digits before the point are a Julian date, which starts at noon.
        timestamp = mjd_to_datetime(float(julian_match[2]) - (0.5 if julian_match[1] else 0.0), earliest=earliest)
    return timestamp


def _is_date_only(text: str | None) -> bool:
    """Whether a date has no time: no hour, or, for an MJD, no fraction of the day."""
    return (
        text is not None
        and re.fullmatch(r"\d{5}(\.0*)?|24\d{5}(\.50*)?|\d{6}|\d{8}|\d+[-/]\d+[-/]\d+", text) is not None
    )


def find_pointing(values: HeaderValues) -> tuple[float | None, float | None]:
    """Return the right ascension and declination that the usual keys give [deg]."""
    pointing = _read_pointing(values, None, None)
    return pointing["RASTART"], pointing["DECSTART"]


def _read_pointing(values: HeaderValues, ra: AngleKey | None, dec: HeaderKey | None) -> dict[str, Any]:
    """Return the pointing of the telescope from the first pair of keys that has one, in ICRS."""
    key_pairs = zip(ra.keys, dec.keys, strict=True) if ra and dec else _POINTING_KEYS
    pointing: dict[str, Any] = {name: None for pair in _POINTING_KEYS for name in pair}
    for ra_key, dec_key in key_pairs:
        ra_deg = values.angle_deg(ra_key, low=-360.0, high=720.0, hours=ra is None or ra.unit != "degree")
        dec_deg = values.angle_deg(dec_key, low=-90.0, high=90.0)
        if ra_deg is None or dec_deg is None or ra_deg == dec_deg == 0.0:
            continue
        if ra and ra.unit == "hour" and values.number(ra_key) is not None:
            ra_deg *= 15.0
        ra_deg, dec_deg = Equinox.of_mount(values, find_begin(values)).to_icrs(ra_deg, dec_deg)
        return {**pointing, "RASTART": ra_deg, "DECSTART": dec_deg}
    return pointing
