"""Times of exposures: headers use TAI, clocks UTC; observing days start at noon UTC."""

from collections.abc import Iterable
from datetime import UTC, date, datetime, timedelta

_LEAP_SECONDS = (("2017-01-01", 37), ("2015-07-01", 36), ("2012-07-01", 35), ("2009-01-01", 34))
"""TAI - UTC [s] from each date on (IERS Bulletin C); no leap second has followed until 2026."""


def leap_seconds(moment: datetime) -> int:
    """Return TAI - UTC at a date [s].

    Examples
    --------
    >>> leap_seconds(datetime(2026, 1, 1))
    37
    """
    day = moment.date().isoformat()
    return next((seconds for start, seconds in _LEAP_SECONDS if day >= start), 33)


_TAI_OFFSETS_S = {
    **dict.fromkeys(("TAI", "IAT"), 0.0),
    **dict.fromkeys(("TT", "TDT", "ET", "TDB", "TCB", "TCG"), -32.184),
    "GPS": 19.0,
}
"""TAI minus the time scale [s]: FITS standard 4.0, table 30. TDB, TCB and TCG are within some tens of seconds of TT."""


def is_time_scale(scale: str) -> bool:
    """Whether a TIMESYS names a known scale or a kind of UTC; local time is not accepted."""
    name = scale.strip().upper().split("(")[0]
    return name in _TAI_OFFSETS_S or name.startswith(("UT", "GMT"))


def tai_offset_s(scale: str, moment: datetime) -> float:
    """Return TAI minus another time scale at a given time [s]. Unlisted scales, such as UT1 or GMT, count as UTC.

    Examples
    --------
    >>> tai_offset_s("UTC", datetime(2026, 1, 1)), tai_offset_s("TT", datetime(2026, 1, 1)), tai_offset_s("gps", datetime(2026, 1, 1))
    (37.0, -32.184, 19.0)
    """
    name = scale.strip().upper().split("(")[0]
    return _TAI_OFFSETS_S[name] if name in _TAI_OFFSETS_S else float(leap_seconds(moment))


def as_utc(moment: datetime) -> datetime:
    """Return a timezone-aware datetime. A naive one is taken as UTC, as in our database and JSON documents."""
    return moment if moment.tzinfo is not None else moment.replace(tzinfo=UTC)


def as_datetime(value: object) -> datetime | None:
    """Return a `datetime` or a text in ISO 8601 as a `datetime`; None for anything else."""
    if not isinstance(value, str):
        return value if isinstance(value, datetime) else None
    try:
        return datetime.fromisoformat(value)
    except ValueError:
        return None


def tai_minus_utc(moment: datetime) -> timedelta:
    """Return the `leap_seconds` at a moment as a time span."""
    return timedelta(seconds=leap_seconds(moment))


def tai_to_utc(value: object) -> datetime | None:
    """Return a header's time (TAI) as UTC; None if it is not a time. The zone of a `datetime` is ignored.

    Examples
    --------
    >>> tai_to_utc("2026-11-21T02:00:37").isoformat(), tai_to_utc("tomorrow")
    ('2026-11-21T02:00:00+00:00', None)
    """
    tai = as_datetime(value)
    try:
        return None if tai is None else tai.replace(tzinfo=UTC) - tai_minus_utc(tai)
    except OverflowError:  # a clock that was not set
        return None


def day_obs_at(utc: datetime) -> int:
    """Return the observing day of a moment in UTC: the date twelve hours earlier, as YYYYMMDD.

    Examples
    --------
    >>> day_obs_at(datetime(2025, 11, 16, 11, 59, tzinfo=UTC)), day_obs_at(datetime(2025, 11, 16, 12, 1, tzinfo=UTC))
    (20251115, 20251116)
    """
    return date_to_day_obs((utc - timedelta(hours=12)).date())


def last_night(days: Iterable[int], *, now: datetime) -> int | None:
    """Return the latest observing day that is not after tomorrow. If all are, as in a simulation, return the latest.

    This keeps a single raw with a wrong date from being taken for the current night.

    Examples
    --------
    >>> last_night([20251116, 20270401], now=datetime(2025, 11, 16, 23, 0, tzinfo=UTC)), last_night([], now=datetime.now(UTC))
    (20251116, None)
    """
    unique_days = set(days)
    tomorrow = day_obs_at(now + timedelta(days=1))
    return max({day for day in unique_days if day <= tomorrow} or unique_days, default=None)


def date_to_day_obs(day: date) -> int:
    """Return a date as a ``day_obs`` number.

    Examples
    --------
    >>> date_to_day_obs(date(2026, 11, 20))
    20261120
    """
    return day.year * 10_000 + day.month * 100 + day.day
