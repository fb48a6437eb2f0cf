"""Compute the altitude of a target and of the sun, and the airmass, to check header values.

The formulae are accurate to about 0.1 degree. They need neither astropy, which is slow to import, nor tables of the
Earth's rotation.
"""

import math
from dataclasses import dataclass
from datetime import datetime, timedelta

from rapid.base.runtime.numbers import wrap_to_180_deg

_J2000 = datetime.fromisoformat("2000-01-01T12:00:00")


@dataclass(frozen=True)
class Site:
    """The geographic position of a telescope. North and east are positive."""

    latitude_deg: float
    longitude_deg: float

    def altitude_deg(self, ra_deg: float, dec_deg: float, utc: datetime) -> float:
        """Return the altitude of a J2000 position, without refraction.

        Examples
        --------
        >>> round(Site(32.78, -105.82).altitude_deg(240.549, 28.17, datetime(2025, 6, 2, 6, 8, 23)), 1)
        84.4
        """
        years = _days_since_j2000(utc) / 365.25
        ra, dec = math.radians(ra_deg), math.radians(dec_deg)
        # Annual precession: m = 46.1 and n = 20.0 arcsec. The tangent is limited because it diverges at the poles.
        ra_deg += years * (46.1 + 20.0 * math.sin(ra) * max(-50.0, min(50.0, math.tan(dec)))) / 3600
        dec_deg += years * 20.0 * math.cos(ra) / 3600
        return altitude_at_hour_angle(self.sidereal_time_deg(utc) - ra_deg, dec_deg, self.latitude_deg)

    def sun_altitude_deg(self, utc: datetime) -> float:
        """Return the altitude of the sun, by the low-precision formulae of the Astronomical Almanac."""
        days = _days_since_j2000(utc)
        anomaly = math.radians(357.528 + 0.9856003 * days)
        longitude = math.radians(280.460 + 0.9856474 * days + 1.915 * math.sin(anomaly) + 0.020 * math.sin(2 * anomaly))
        obliquity = math.radians(23.439 - 4e-7 * days)
        ra_deg = math.degrees(math.atan2(math.cos(obliquity) * math.sin(longitude), math.cos(longitude)))
        dec_deg = math.degrees(math.asin(math.sin(obliquity) * math.sin(longitude)))
        return altitude_at_hour_angle(self.sidereal_time_deg(utc) - ra_deg, dec_deg, self.latitude_deg)

    def sidereal_time_deg(self, utc: datetime) -> float:
        """Return the local mean sidereal time, not wrapped to the range from 0 to 360 degrees."""
        return 280.46061837 + 360.98564736629 * _days_since_j2000(utc) + self.longitude_deg

    @property
    def with_opposite_longitude(self) -> "Site":
        """The site that is meant if the longitude was written positive to the west."""
        return Site(self.latitude_deg, (180.0 - self.longitude_deg) % 360.0 - 180.0)

    @property
    def is_in_radians(self) -> bool:
        """Whether the coordinates must be in radians: read as degrees, they would lie at sea, near (0, 0)."""
        return 0 < abs(self.latitude_deg) <= math.pi / 2 and 0 < abs(self.longitude_deg) <= 2 * math.pi

    @property
    def converted_from_radians(self) -> "Site":
        """The site that is meant if the numbers are radians."""
        return Site(math.degrees(self.latitude_deg), wrap_to_180_deg(math.degrees(self.longitude_deg)))


def _days_since_j2000(utc: datetime) -> float:
    return (utc.replace(tzinfo=None) - _J2000) / timedelta(days=1)


def altitude_at_hour_angle(hour_angle_deg: float, dec_deg: float, latitude_deg: float) -> float:
    """Return the altitude of a target at an hour angle [deg]."""
    hour, dec, latitude = map(math.radians, (hour_angle_deg, dec_deg, latitude_deg))
    sine = math.sin(latitude) * math.sin(dec) + math.cos(latitude) * math.cos(dec) * math.cos(hour)
    return math.degrees(math.asin(max(-1.0, min(1.0, sine))))


def airmass_at(altitude_deg: float) -> float:
    """Return the airmass of a plane-parallel atmosphere, which is within 1 % of the true one above 20 degrees.

    Examples
    --------
    >>> round(airmass_at(30.0), 6)
    2.0
    """
    return max(1.0, 1.0 / math.sin(math.radians(max(altitude_deg, 1.0))))


def altitude_at_airmass(airmass: float) -> float:
    """Return the altitude that has an airmass [deg]; the inverse of `airmass_at`."""
    return math.degrees(math.asin(1.0 / max(airmass, 1.0)))
