"""The times of sunset, twilight and sunrise of a night, for its timeline."""

from functools import lru_cache

from payloads.night.sun import find_night_limits
from rapid.display.models import SunCrossing

SUN_ALTITUDES_DEG = (-0.83, -12.0, -18.0)
"""Sunset with refraction, and the ends of nautical and astronomical twilight."""


@lru_cache(maxsize=32)
def find_sun_crossings(day_obs: int, latitude_deg: float, longitude_deg: float) -> tuple[SunCrossing, ...]:
    """Return when the sun crosses each of `SUN_ALTITUDES_DEG` that it reaches; nothing for an unknown site, (0, 0).

    Examples
    --------
    >>> [f"{crossing.dusk:%H:%M}" for crossing in find_sun_crossings(20260614, -30.24, -70.75)]
    ['21:49', '22:45', '23:15']
    """
    if not (latitude_deg or longitude_deg):
        return ()
    site = {"latitude_deg": latitude_deg, "longitude_deg": longitude_deg}
    nights = ((altitude, find_night_limits(day_obs, altitude_deg=altitude, **site)) for altitude in SUN_ALTITUDES_DEG)
    return tuple(
        SunCrossing(altitude_deg=altitude, dusk=night[0], dawn=night[1]) for altitude, night in nights if night
    )
