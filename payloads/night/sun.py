"""Compute the start and end of the night at a site from the sun's altitude, to a few seconds."""

from datetime import UTC, datetime, timedelta
from functools import lru_cache
from itertools import pairwise

from rapid.definitions.exposure.ids import day_obs_to_datetime
from rapid.definitions.exposure.sky_position import Site

NAUTICAL_TWILIGHT_DEG = -12.0
"""Sun's altitude at nautical twilight: dark enough for most observations; deep exposures need -18."""


def sun_altitude_deg(moment: datetime, *, latitude_deg: float, longitude_deg: float) -> float:
    """Return the altitude of the sun's centre, without refraction.

    Parameters
    ----------
    moment
        With its time zone.
    longitude_deg
        East positive.

    Notes
    -----
    Uses the Astronomical Almanac's low-precision formulae: 0.01 degrees from 1950 to 2050, or two seconds of time.

    Examples
    --------
    At noon on an equinox in Greenwich, the sun's altitude is 90 degrees minus the latitude.

    >>> round(sun_altitude_deg(datetime(2026, 3, 20, 12, 7, 30, tzinfo=UTC), latitude_deg=51.5, longitude_deg=0.0), 1)
    38.5
    """
    return Site(latitude_deg, longitude_deg).sun_altitude_deg(moment.astimezone(UTC))


@lru_cache(maxsize=64)
def find_night_limits(
    day_obs: int, *, latitude_deg: float, longitude_deg: float, altitude_deg: float = NAUTICAL_TWILIGHT_DEG
) -> tuple[datetime, datetime] | None:
    """Return when the sun crossed an altitude downwards in the evening and upwards in the morning.

    Parameters
    ----------
    day_obs
        YYYYMMDD; an observing day starts at noon UTC of that date.

    Returns
    -------
    begin, end
        UTC, to a second; None if the sun does not cross that altitude, or ``day_obs`` is not a date.
    """
    try:
        noon = day_obs_to_datetime(day_obs, hour=12)
    except ValueError:
        return None

    def degrees_above_limit(minutes: float) -> float:
        at = noon + timedelta(minutes=minutes)
        return sun_altitude_deg(at, latitude_deg=latitude_deg, longitude_deg=longitude_deg) - altitude_deg

    # Search from local noon to local noon: at a site in the west, the observing day starts in the morning.
    local_noon_minutes = -(longitude_deg / 360.0) * 1440.0
    altitude_samples = [
        (local_noon_minutes + 10.0 * k, degrees_above_limit(local_noon_minutes + 10.0 * k)) for k in range(145)
    ]
    sunsets = [minute for (minute, above), (_, below) in pairwise(altitude_samples) if above >= 0.0 > below]
    sunrises = [minute for (minute, below), (_, above) in pairwise(altitude_samples) if below < 0.0 <= above]
    if not sunsets or not sunrises:
        return None

    def find_crossing_time(low: float) -> datetime:
        high, sign = low + 10.0, 1.0 if degrees_above_limit(low) >= 0.0 else -1.0
        for _ in range(12):
            middle = 0.5 * (low + high)
            low, high = (middle, high) if sign * degrees_above_limit(middle) >= 0.0 else (low, middle)
        return (noon + timedelta(minutes=0.5 * (low + high))).replace(microsecond=0)

    return find_crossing_time(sunsets[0]), find_crossing_time(sunrises[-1])
