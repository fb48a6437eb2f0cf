"""Exposure ids: how they are made from a night and a sequence number, and taken apart again.

The ids of exposures from simulators and test stands have a multiple of 1000 years added to their day (the *controller
offset*), so that they differ from those of real exposures. An id divided by `N_SEQ_NUMS` is therefore not always its
night, and no other module does arithmetic on ids.
"""

from datetime import UTC, date, datetime

N_SEQ_NUMS = 100_000
"""Number of possible sequence numbers in a night."""

MAX_EXPOSURE_ID = 9999_12_31_99999
"""Largest exposure id. Simulated exposures have years above 3000, but never five digits."""

CONTROLLERS = "OCHPQS"
"""Letters of the controllers: the systems that command a camera or simulate one. O is the observatory control system.

To keep exposure ids unique, the other controllers add 1000 years times their position in this string to the day.
"""

_LAST_DAY_OF_OFFSET = {"C": 20231004, "P": 20250417, "S": 20250417, "Q": 20250417}
"""The last day on which each controller added its offset, for those that have stopped doing so."""

_MILLENNIUM = 1000_00_00
"""A thousand years in the YYYYMMDD form."""

_FIRST_DAY_OBS = 1990_01_01
"""The earliest observing day. An id stands for a night in the thousand years from then on."""


def make_exposure_id(day_obs: int, seq_num: int) -> int:
    """Return the exposure id of a day and sequence number.

    Examples
    --------
    >>> make_exposure_id(20251115, 226)
    2025111500226
    """
    return day_obs * N_SEQ_NUMS + seq_num


def controller_offset(controller: str, day_obs: int) -> int:
    """Return what a controller adds to ``day_obs`` in the exposure id: thousands of years, or nothing.

    Examples
    --------
    >>> controller_offset("C", 20190319), controller_offset("C", 20240918), controller_offset("O", 20260101)
    (10000000, 0, 0)
    """
    index = CONTROLLERS.find(controller)
    if index <= 0 or day_obs > _LAST_DAY_OF_OFFSET.get(controller, 99991231):
        return 0
    return index * _MILLENNIUM


def exposure_id_for(controller: str, day_obs: int, seq_num: int) -> int:
    """Return the exposure id of a controller's day and sequence number.

    Examples
    --------
    >>> exposure_id_for("S", 20240321, 720)
    7024032100720
    """
    return make_exposure_id(day_obs + controller_offset(controller, day_obs), seq_num)


def exposure_id_to_day_obs(exposure_id: int) -> int:
    """Return the observing day of an exposure id of any controller, or of a `chronological_key`.

    Examples
    --------
    >>> [exposure_id_to_day_obs(exposure_id) for exposure_id in (2025111500226, 7024032100720, 1997040100003)]
    [20251115, 20240321, 19970401]
    """
    return _FIRST_DAY_OBS + (exposure_id // N_SEQ_NUMS - _FIRST_DAY_OBS) % _MILLENNIUM


def exposure_id_to_seq_num(exposure_id: int) -> int:
    """Return the sequence number in an exposure id.

    Examples
    --------
    >>> exposure_id_to_seq_num(2025111500226)
    226
    """
    return exposure_id % N_SEQ_NUMS


def chronological_key(exposure_id: int) -> int:
    """Return a sort key that orders exposure ids by time, by removing the millennium and with it any controller offset.

    Examples
    --------
    >>> chronological_key(3025111500226) == chronological_key(2025111500226) < chronological_key(2025111500227)
    True
    """
    return exposure_id % (_MILLENNIUM * N_SEQ_NUMS)


def day_obs_to_date(day_obs: int) -> date:
    """Return an observing day as a date; raises `ValueError` if it is none.

    Examples
    --------
    >>> day_obs_to_date(20261120)
    datetime.date(2026, 11, 20)
    """
    return date(day_obs // 10_000, day_obs // 100 % 100, day_obs % 100)


def day_obs_to_datetime(day_obs: int, *, hour: int = 0) -> datetime:
    """Return an hour of an observing day's date, in UTC; raises `ValueError` if it is no date."""
    return datetime.strptime(str(day_obs), "%Y%m%d").replace(hour=hour, tzinfo=UTC)


def has_plausible_date(exposure_id: int) -> bool:
    """Return whether a number starts with a year, a month and a day, as an exposure id does.

    Examples
    --------
    >>> has_plausible_date(2025111500226), has_plausible_date(2025131500226), has_plausible_date(226)
    (True, False, False)
    """
    day = exposure_id // N_SEQ_NUMS
    return _FIRST_DAY_OBS <= day <= 9999_12_31 and 1 <= day // 100 % 100 <= 12 and 1 <= day % 100 <= 31


def list_id_ranges(day_obs: int) -> list[tuple[int, int]]:
    """Return the first and the last id of a night, for each offset that a controller can have.

    Examples
    --------
    >>> list_id_ranges(20251115)[:2]
    [(2025111500000, 2025111599999), (3025111500000, 3025111599999)]
    """
    days = range(day_obs, max(day_obs, 9999_12_31) + 1, _MILLENNIUM)
    return [(make_exposure_id(day, 0), make_exposure_id(day, N_SEQ_NUMS - 1)) for day in days]


def first_id_of_series(exposure_id: int) -> int:
    """Return the lowest id with the same night and controller offset.

    Examples
    --------
    >>> first_id_of_series(7024032100720)
    7024032100000
    """
    return exposure_id - exposure_id_to_seq_num(exposure_id)
