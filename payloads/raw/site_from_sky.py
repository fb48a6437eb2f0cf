"""Derive the site of a telescope from its pointings, for headers that give no coordinates.

The local sidereal time, or the hour angle plus the right ascension, gives the longitude when it is compared with UTC. The
altitudes of the targets then give the latitude. One altitude usually fits two latitudes, so it takes several pointings.
"""

import statistics
from collections.abc import Sequence

import numpy as np

from rapid.definitions.exposure.airmass_check import TimeAndPointing, estimate_altitude, read_hour_angle
from rapid.definitions.exposure.header_values import HeaderValues
from rapid.definitions.exposure.sky_position import Site, airmass_at

SkyExposure = tuple[HeaderValues, TimeAndPointing]
"""The header of an on-sky exposure, with the time and pointing that were read from it."""

_SIDEREAL_TIME_KEYS = ("LST", "ST", "LST-OBS", "SIDTIME", "SIDEREAL", "LSTSTART", "LST-STR", "TELLST")

MAX_LONGITUDE_SCATTER_DEG = 2.0
"""Maximum distance of an exposure's longitude from the median. It allows for headers written minutes after the start."""
MAX_AIRMASS_RESIDUAL = 0.015
"""Maximum relative difference between the header's airmass and the computed one for a latitude to be accepted."""
MAX_LATITUDE_RANGE_DEG = 6.0
"""Maximum range of the accepted latitudes. A wider range means that the pointings do not determine the latitude."""


def derive_longitude(exposures: Sequence[SkyExposure]) -> float | None:
    """Return the east longitude [deg]; None if no header has a sidereal time or hour angle, or if they disagree."""
    longitudes_deg = []
    for values, observation in exposures:
        sidereal_deg = _read_sidereal_time(values, observation)
        if sidereal_deg is not None and observation.begin_utc is not None:
            longitudes_deg.append(sidereal_deg - Site(0.0, 0.0).sidereal_time_deg(observation.begin_utc))
    if not longitudes_deg:
        return None
    offsets_deg = [_wrap_to_180_deg(longitude_deg - longitudes_deg[0]) for longitude_deg in longitudes_deg]
    median_deg = statistics.median(offsets_deg)
    if max(abs(offset_deg - median_deg) for offset_deg in offsets_deg) > MAX_LONGITUDE_SCATTER_DEG:
        return None
    return round(_wrap_to_180_deg(longitudes_deg[0] + median_deg), 1)


def derive_latitude(exposures: Sequence[SkyExposure], longitude_deg: float) -> float | None:
    """Return the latitude at which all targets have the altitudes in their headers [deg]; None unless it is unique."""
    airmasses = [
        (observation, airmass_at(altitude_deg))
        for values, observation in exposures
        if (altitude_deg := estimate_altitude(values)) is not None
        and observation.altitude_deg(Site(0.0, 0.0)) is not None
    ]
    if not airmasses:
        return None

    def measure_residual(site: Site) -> float:
        return max(
            abs(airmass_at(observation.altitude_deg(site) or 0.0) / airmass - 1.0) for observation, airmass in airmasses
        )

    sites = (Site(float(latitude_deg), longitude_deg) for latitude_deg in np.arange(-900, 901, 2) / 10)
    residual_by_latitude = {
        site.latitude_deg: residual
        for site in sites
        if (residual := measure_residual(site)) <= MAX_AIRMASS_RESIDUAL
        and not any(observation.reason_to_reject(site) for observation, _ in airmasses)
    }
    if not residual_by_latitude or max(residual_by_latitude) - min(residual_by_latitude) > MAX_LATITUDE_RANGE_DEG:
        return None
    return min(residual_by_latitude, key=residual_by_latitude.__getitem__)


def _read_sidereal_time(values: HeaderValues, observation: TimeAndPointing) -> float | None:
    """Return the local sidereal time [deg]. A plain number is not used: it may be in hours, degrees or seconds."""
    keys = [key for key in _SIDEREAL_TIME_KEYS if values.number(key) is None]
    if sidereal_deg := values.angle_deg(*keys, low=0.0, high=360.0, hours=True):
        return sidereal_deg
    hour_angle_deg = read_hour_angle(values)
    # An hour angle of zero is ignored, because it is more often a placeholder than a measurement.
    return observation.ra_deg + hour_angle_deg if hour_angle_deg and observation.ra_deg is not None else None


def _wrap_to_180_deg(angle_deg: float) -> float:
    return (angle_deg + 180.0) % 360.0 - 180.0
