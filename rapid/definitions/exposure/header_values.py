"""Read header values that may be missing, blank, undefined, of the wrong type or nonsense.

All of these faults occur in eight years of headers from five cameras. An impossible value becomes None here, so
translators handle only valid values.
"""

import re
from collections.abc import Mapping
from datetime import UTC, datetime, timedelta
from math import isfinite
from typing import Any

from rapid.definitions.exposure.times import tai_offset_s

_BLANK_VALUES = {"", "NONE", "NULL", "NAN", "UNDEFINED", "N/A", "UNSPECIFIED"}
_SEXAGESIMAL = re.compile(r"([+-]?)\s*(\d{1,3})[:\s]\s*(\d{1,2})[:\s]\s*(\d{1,2}(?:\.\d*)?)")
_DECIMAL_COMMA = re.compile(r"([^,.]*\d|\s*[+-]?),(\d+(?:[eE][+-]?\d+)?Z?\s*)")
_LENIENT_DATE = re.compile(
    r"(?P<date>\d{4}[-/]\d{1,2}[-/]\d{1,2})"
    r"(?:[T\s]+(?P<hour>\d{1,2})(?P<separator>[:._-])(?P<minute>\d{1,2})"
    r"(?:(?P=separator)(?P<second>\d{1,2}(?:\.\d*)?))?)?\s*(?:Z|UTC?)?",
    re.IGNORECASE,
)
"""Dates that `datetime.fromisoformat` refuses: 2026-1-5, and seconds of 60, by rounding or in a leap second."""

_MJD_EPOCH = datetime.fromisoformat("1858-11-17")
EARLIEST_DATE = datetime.fromisoformat("1990-01-01")
"""Earlier dates come from clocks that were not set: some raws of 2019 say 1970."""

LATEST_DATE = datetime.fromisoformat("2200-01-01")
"""Later dates are errors, and date arithmetic fails near the end of the calendar."""


def with_decimal_point(text: str) -> str:
    """Return a number, angle or time with a point in place of its decimal comma, which some locales write.

    A single comma is never taken for a thousands separator. Text with several separators is returned unchanged.

    Examples
    --------
    >>> [with_decimal_point(text) for text in ("30,0", "-05 23 28,5", "1,234.5", "1,2,3")]
    ['30.0', '-05 23 28.5', '1,234.5', '1,2,3']
    """
    match = _DECIMAL_COMMA.fullmatch(text)
    return f"{match[1]}.{match[2]}" if match else text


class HeaderValues:
    """Typed access to a header. Each method takes the possible keys of a value in order of preference.

    Parameters
    ----------
    header
        Keys and values as `rapid.image_files.fits_header.scan` or astropy give them; not modified.
    """

    def __init__(self, header: Mapping[str, Any]) -> None:
        self._header = header

    def text(self, *keys: str) -> str | None:
        """Return the first text that is not blank, stripped."""
        for key in keys:
            value = self._header.get(key)
            if isinstance(value, bool) or value is None:
                continue
            text = str(value).strip()
            if text.upper() not in _BLANK_VALUES:
                return text
        return None

    def number(self, *keys: str, low: float = -1e30, high: float = 1e30) -> float | None:
        """Return the first finite number from ``low`` to ``high``; text counts, also with a decimal comma."""
        for key in keys:
            value = self._header.get(key)
            if value is None or isinstance(value, bool):
                continue
            try:
                number = float(with_decimal_point(value) if isinstance(value, str) else value)
            except (TypeError, ValueError, OverflowError):
                continue
            if isfinite(number) and low <= number <= high:
                return number
        return None

    def integer(self, *keys: str, low: int = 0, high: int = 10**15) -> int | None:
        """Return the first integer from ``low`` to ``high``."""
        for key in keys:
            value = self.number(key, low=low, high=high)
            if value is not None and value == int(value):
                return int(value)
        return None

    def angle_deg(self, *keys: str, low: float, high: float, hours: bool = False) -> float | None:
        """Return the first angle from ``low`` to ``high`` [degree]. With ``hours``, sexagesimal values are in hours."""
        for key in keys:
            value = self._header.get(key)
            if isinstance(value, str) and (match := _SEXAGESIMAL.fullmatch(with_decimal_point(value.strip()))):
                magnitude = int(match[2]) + int(match[3]) / 60 + float(match[4]) / 3600
                angle = (-magnitude if match[1] == "-" else magnitude) * (15.0 if hours else 1.0)
                if low <= angle <= high:
                    return angle
            elif (number := self.number(key, low=low, high=high)) is not None:
                return number
        return None

    def timestamp_tai(self, *key_suffixes: str) -> datetime | None:
        """Return the first valid ``DATE-x`` or ``MJD-x`` for these key suffixes x, such as BEG or END, as naive TAI.

        Rubin's dates are TAI unless TIMESYS names another scale.
        """
        time_scale = self.text("TIMESYS") or "TAI"
        for key_suffix in key_suffixes:
            suffix = f"-{key_suffix}" if key_suffix else ""
            for moment in (
                parse_iso_datetime(self.text(f"DATE{suffix}")),
                mjd_to_datetime(self.number(f"MJD{suffix}")),
            ):
                if moment is not None:
                    return moment + timedelta(seconds=tai_offset_s(time_scale, moment))
        return None

    def has_true_key_containing(self, key_part: str) -> bool:
        """Whether any key that contains ``key_part`` has a true value."""
        for key, value in self._header.items():
            if key_part in key and value and str(value).strip().upper() not in {*_BLANK_VALUES, "0", "F", "FALSE"}:
                return True
        return False

    def is_set(self, key: str) -> bool:
        """Whether a key is a flag that is set: T, 1, "true", "yes" or "on"."""
        return str(self._header.get(key)).strip().upper() in {"T", "TRUE", "1", "Y", "YES", "ON"}

    def has(self, *keys: str) -> bool:
        """Whether the header has any of the keys."""
        return any(key in self._header for key in keys)


def parse_iso_datetime(text: str | None, *, earliest: datetime = EARLIEST_DATE) -> datetime | None:
    """Return an ISO 8601 date without a zone; None if it is not a date, or not after ``earliest``."""
    if text is None:
        return None
    moment: datetime | None
    try:
        moment = datetime.fromisoformat(text)
        if moment.tzinfo is not None:
            moment = moment.astimezone(UTC).replace(tzinfo=None)
    except (ValueError, OverflowError):
        moment = _from_lenient_date(text)
    return moment if moment is not None and earliest < moment < LATEST_DATE else None


def _from_lenient_date(text: str) -> datetime | None:
    match = _LENIENT_DATE.fullmatch(with_decimal_point(text.strip()))
    if match is None:
        return None
    year, month, day = (int(part) for part in re.split("[-/]", match["date"]))
    second = float(match["second"] or 0)
    if second >= 61:
        return None
    try:
        minute = datetime(year, month, day, int(match["hour"] or 0), int(match["minute"] or 0))  # noqa: DTZ001 - TIMESYS gives the scale
        return minute + timedelta(seconds=second)
    except (ValueError, OverflowError):
        return None


def mjd_to_datetime(mjd: float | None, *, earliest: datetime = EARLIEST_DATE) -> datetime | None:
    """Return a modified Julian date as a date; None if it is impossible."""
    if mjd is None or not 0 < mjd < 2_000_000:
        return None
    moment = _MJD_EPOCH + timedelta(days=mjd)
    return moment if earliest < moment < LATEST_DATE else None
