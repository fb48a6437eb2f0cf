"""Check a header's airmass, altitude, site and time against each other and against the sky.

There are up to four independent estimates of the target's altitude: from time, site and pointing; from the altitude key;
from the airmass key; and from the hour angle. The one that most others confirm is used, and each contradiction is reported.
A wrong airmass is worse than none: it makes a cloudy exposure look clear and poor seeing look good.
"""

import math
from dataclasses import dataclass, field
from datetime import datetime, timedelta

from rapid.definitions.exposure.header_values import HeaderValues
from rapid.definitions.exposure.sky_position import Site, airmass_at, altitude_at_airmass, altitude_at_hour_angle

LATITUDE_KEYS = (
    "SITELAT", "LAT-OBS", "OBS-LAT", "OBSGEO-B", "LATITUDE", "GEOLAT", "OBSLAT", "SITE_LAT", "TELLAT", "ESO TEL GEOLAT",
    "SITE-LAT", "TEL_LAT", "TEL-LAT", "LAT_OBS", "OBS_LAT",
)  # fmt: skip
LONGITUDE_KEYS = (
    "SITELONG", "LONG-OBS", "OBSGEO-L", "LONGITUD", "GEOLON", "OBSLONG", "SITELON", "SITE_LON", "TELLONG",
    "ESO TEL GEOLON", "SITE-LON", "TEL_LONG", "TEL_LON", "TEL-LONG", "LON-OBS", "LONG_OBS", "OBS_LONG",
)  # fmt: skip
_AIRMASS_KEYS = ("AMSTART", "AIRMASS", "SECZ", "AIRMAS", "AIR_MASS", "ESO TEL AIRM START")
_ALTITUDE_KEYS = ("ELSTART", "EL", "CENTALT", "OBJCTALT", "TELALT", "TEL_ALT", "TEL-ALT", "ALT_OBJ", "ESO TEL ALT")
_AMBIGUOUS_ALTITUDE_KEYS = ("ALT", "ALTITUDE", "ELEVATIO", "ELEV")
"""Some programs write the altitude of the target into these keys, and others the height of the site in metres."""
_AZIMUTH_KEYS = ("AZ", "AZIMUTH", "AZIMUT", "AZIM")
_ZENITH_DISTANCE_KEYS = ("ZD", "ZDSTART", "ZENDIST", "ZENITH")

MIN_ALTITUDE_DEG = 3.0
"""Minimum altitude of an observation. Lower values in a header are placeholders, such as 0, or radians."""
MAX_UNCONFIRMED_AIRMASS = 6.0
"""Maximum airmass that is believed without confirmation. It is an altitude of 10 degrees, below most mounts' limits."""
MAX_SUN_ALTITUDE_DEG = 2.0
"""Maximum altitude of the sun. Above it, the time or site is assumed wrong, unless other header keys confirm them."""
ALTITUDE_TOLERANCE_DEG = 1.5
"""Maximum difference between two altitudes that agree.

It allows for refraction, a site that is rounded to degrees, and a header that was written some minutes earlier.
"""
AIRMASS_TOLERANCE = 0.03
"""Relative difference of airmasses that is ignored. It changes the extinction by less than 0.01 mag."""
_SKY_ROTATION_DEG_PER_S = 360.0 / 86_164.0


@dataclass(frozen=True)
class TimeAndPointing:
    """When and where a telescope pointed. Unknown values are None."""

    begin_utc: datetime | None
    exposure_time_s: float | None
    ra_deg: float | None
    dec_deg: float | None

    def altitude_deg(self, site: Site) -> float | None:
        """Return the altitude of the target in the middle of the exposure."""
        if self.begin_utc is None or self.ra_deg is None or self.dec_deg is None:
            return None
        middle = self.begin_utc + timedelta(seconds=(self.exposure_time_s or 0.0) / 2)
        return site.altitude_deg(self.ra_deg, self.dec_deg, middle)

    def reason_to_reject(self, site: Site) -> str | None:
        """Return why the exposure cannot have been taken at a site (daylight, target too low); None if it can."""
        if self.begin_utc is not None and (sun_deg := site.sun_altitude_deg(self.begin_utc)) > MAX_SUN_ALTITUDE_DEG:
            return f"the sun {sun_deg:.0f}° above the horizon"
        if (altitude_deg := self.altitude_deg(site)) is not None and altitude_deg < MIN_ALTITUDE_DEG:
            return f"the target at an altitude of {altitude_deg:.0f}°"
        return None

    def altitudes_agree(self, first_deg: float | None, second_deg: float | None) -> bool:
        """Return whether two estimates of this exposure's altitude agree within the tolerances."""
        if first_deg is None or second_deg is None:
            return False
        tolerance_deg = ALTITUDE_TOLERANCE_DEG + _SKY_ROTATION_DEG_PER_S * (self.exposure_time_s or 0.0)
        return abs(first_deg - second_deg) <= tolerance_deg or (
            min(first_deg, second_deg) > MIN_ALTITUDE_DEG
            and math.isclose(airmass_at(first_deg), airmass_at(second_deg), rel_tol=AIRMASS_TOLERANCE)
        )


@dataclass(frozen=True)
class CheckedAirmass:
    """The cross-checked airmass and altitude of an exposure. ``conflicts`` has a message per kind of contradiction."""

    airmass: float | None = None
    altitude_deg: float | None = None
    conflicts: dict[str, str] = field(default_factory=dict)
    is_from_clock: bool = False
    """Whether it was computed from the time, and no value of the header confirms it."""


def longitude_in_header(values: HeaderValues) -> float | None:
    """Return the longitude as a header writes it [deg]. OBS-LONG is positive to the west, as in files of the NOAO."""
    west_deg = values.angle_deg("OBS-LONG", low=-180, high=360)
    east_deg = values.angle_deg(*LONGITUDE_KEYS, low=-360, high=360) or (None if west_deg is None else -west_deg)
    return east_deg + 360.0 if east_deg is not None and east_deg < -180.0 else east_deg


def site_in_header(values: HeaderValues) -> Site | None:
    """Return the site as a header writes it; None unless it has both angles."""
    latitude_deg, longitude_deg = values.angle_deg(*LATITUDE_KEYS, low=-90, high=90), longitude_in_header(values)
    return None if latitude_deg is None or not longitude_deg else Site(latitude_deg, longitude_deg)


def altitude_in_header(values: HeaderValues) -> float | None:
    """Return the altitude of the target according to a header [deg]."""
    has_azimuth, has_site = values.text(*_AZIMUTH_KEYS) is not None, values.text(*LATITUDE_KEYS) is not None
    # An ambiguous key is taken as the height of the site, and skipped, if the header has a latitude but no azimuth
    # and the value is a decimal number. A height is never sexagesimal.
    usable_ambiguous_keys = [
        key for key in _AMBIGUOUS_ALTITUDE_KEYS if has_azimuth or not has_site or values.number(key) is None
    ]
    altitude_deg = values.angle_deg(*_ALTITUDE_KEYS, *usable_ambiguous_keys, low=MIN_ALTITUDE_DEG, high=90.0)
    if altitude_deg is not None:
        return altitude_deg
    zenith_distance_deg = values.angle_deg(*_ZENITH_DISTANCE_KEYS, low=1e-6, high=90.0 - MIN_ALTITUDE_DEG)
    return None if zenith_distance_deg is None else 90.0 - zenith_distance_deg


def _airmass_in_header(values: HeaderValues) -> tuple[str, float | None]:
    """Return the key and value of the airmass. Zero and negative numbers are the usual placeholders for "unknown"."""
    candidates = [(key, number) for key in _AIRMASS_KEYS if (number := values.number(key, low=1e-6)) is not None]
    return next(
        (pair for pair in candidates if 1.0 <= pair[1] <= 40.0), candidates[0] if candidates else ("AIRMASS", None)
    )


def read_hour_angle(values: HeaderValues) -> float | None:
    """Return HA, positive to the west [deg]. A plain number is not used: it may be in hours or in degrees."""
    text = (values.text("HA") or "").upper()
    unsigned = HeaderValues({"HA": text.strip("EW ")})
    if unsigned.number("HA") is not None:
        return None
    angle_deg = unsigned.angle_deg("HA", low=-360.0, high=360.0, hours=True)
    return -abs(angle_deg) if angle_deg and "E" in text else angle_deg


def estimate_altitude(values: HeaderValues) -> float | None:
    """Return the altitude of the target from the altitude key, or else from a plausible airmass [deg]."""
    airmass = _airmass_in_header(values)[1]
    altitude_from_airmass = (
        altitude_at_airmass(airmass) if airmass and 1.0 < airmass <= MAX_UNCONFIRMED_AIRMASS else None
    )
    return altitude_in_header(values) or altitude_from_airmass


def _altitude_by_hour_angle(values: HeaderValues, observation: TimeAndPointing, site: Site | None) -> float | None:
    """Return the altitude that follows from the hour angle."""
    hour_angle_deg = read_hour_angle(values)
    if site is None or observation.dec_deg is None or hour_angle_deg is None:
        return None
    altitude_deg = altitude_at_hour_angle(hour_angle_deg, observation.dec_deg, site.latitude_deg)
    return altitude_deg if altitude_deg >= MIN_ALTITUDE_DEG else None


def _altitudes_from_header(values: HeaderValues, observation: TimeAndPointing, site: Site | None) -> list[float | None]:
    """Return the altitudes that follow from the altitude key, the airmass key and the hour angle."""
    airmass = _airmass_in_header(values)[1]
    altitude_from_airmass = altitude_at_airmass(airmass) if airmass and airmass >= 1.0 - AIRMASS_TOLERANCE else None
    return [altitude_in_header(values), altitude_from_airmass, _altitude_by_hour_angle(values, observation, site)]


def count_site_confirmations(values: HeaderValues, observation: TimeAndPointing, site: Site) -> int:
    """Return the number of header values that confirm a site; -1 if none does and it implies daylight or a set target."""
    computed_deg = observation.altitude_deg(site)
    n_confirming = sum(
        observation.altitudes_agree(computed_deg, estimate)
        for estimate in _altitudes_from_header(values, observation, site)
    )
    if computed_deg is not None and computed_deg >= MIN_ALTITUDE_DEG and n_confirming:
        return n_confirming
    return -1 if observation.reason_to_reject(site) else 0


def _consistent_site(values: HeaderValues, observation: TimeAndPointing, site: Site) -> tuple[Site, dict[str, str]]:
    """Return the site, corrected if it is in radians or positive westwards, and a message for each correction."""
    conflicts = {}
    if site.is_in_radians:
        original, site = site, site.converted_from_radians
        conflicts["site_radians"] = (
            f"The site ({original.latitude_deg:.3f}, {original.longitude_deg:.3f}) is given in radians; "
            f"latitude {site.latitude_deg:.2f}° and longitude {site.longitude_deg:.2f}° are used."
        )
    west_positive_site = site.with_opposite_longitude
    n_confirmations, n_confirmations_if_west = (
        count_site_confirmations(values, observation, candidate) for candidate in (site, west_positive_site)
    )
    # A stale AIRMASS can match the site with the opposite longitude by chance for some minutes. If the header's site is
    # possible, at least two header values must therefore confirm the opposite longitude.
    if (
        n_confirmations <= 0
        and n_confirmations_if_west >= n_confirmations + 2
        and observation.reason_to_reject(west_positive_site) is None
    ):
        contradiction = (
            observation.reason_to_reject(site) or "the target at a different altitude from the one in the header"
        )
        conflicts["site_longitude"] = (
            f"The longitude {site.longitude_deg:+.2f}° puts {contradiction}; "
            f"{west_positive_site.longitude_deg:+.2f}° (east is positive) is used."
        )
        site = west_positive_site
    return site, conflicts


def check_airmass(values: HeaderValues, observation: TimeAndPointing, site: Site | None) -> CheckedAirmass:
    """Return the airmass and altitude of an exposure of the sky that agree with most of its header.

    The header's own airmass is kept if it is consistent.

    Parameters
    ----------
    site
        None if it is unknown, or if the exposure is simulated or did not see the sky.

    Examples
    --------
    >>> unknown = TimeAndPointing(None, None, None, None)
    >>> check_airmass(HeaderValues({"AIRMASS": 13.37, "OBJCTALT": 71.0}), unknown, None).conflicts
    {'airmass': 'AIRMASS is 13.37, but the altitude of 71° gives 1.06; 1.06 is used.'}
    """
    conflicts: dict[str, str] = {}
    if site is not None:
        site, conflicts = _consistent_site(values, observation, site)
    key, header_airmass = _airmass_in_header(values)
    altitude_from_key, altitude_from_airmass, altitude_from_hour_angle = estimates = _altitudes_from_header(
        values, observation, site
    )
    computed_altitude_deg = None if site is None else observation.altitude_deg(site)
    contradiction = None
    if site is not None and (n_confirmations := count_site_confirmations(values, observation, site)) <= 0:
        contradiction = observation.reason_to_reject(site) if n_confirmations < 0 else None
        header_altitude_deg = altitude_from_key if altitude_from_key is not None else altitude_from_hour_angle
        if (
            contradiction is None
            and computed_altitude_deg is not None
            and observation.altitudes_agree(header_altitude_deg, altitude_from_airmass)
        ):
            contradiction = f"the target at an altitude of {computed_altitude_deg:.0f}°, but the header gives {header_altitude_deg:.0f}°"
    if contradiction is not None:
        computed_altitude_deg = None
        conflicts["time_or_site"] = (
            f"The time, site and pointing put {contradiction}; check that the clock is in UTC and that the site is right."
        )
    if header_airmass is not None and header_airmass > MAX_UNCONFIRMED_AIRMASS:
        is_confirmed = any(
            observation.altitudes_agree(altitude_from_airmass, other)
            for other in (computed_altitude_deg, altitude_from_key, altitude_from_hour_angle)
        )
        altitude_from_airmass = altitude_from_airmass if is_confirmed else None
    candidates = [
        estimate
        for estimate in (computed_altitude_deg, altitude_from_key, altitude_from_airmass, altitude_from_hour_angle)
        if estimate is not None
    ]
    if not candidates:
        if header_airmass is not None:
            conflicts["airmass"] = f"{key} is {header_airmass:.4g}, which is not a plausible airmass; it is not used."
        return CheckedAirmass(conflicts=conflicts)
    best_altitude_deg = max(
        candidates, key=lambda candidate: sum(observation.altitudes_agree(candidate, other) for other in estimates)
    )
    if computed_altitude_deg is not None and observation.altitudes_agree(best_altitude_deg, computed_altitude_deg):
        best_altitude_deg = computed_altitude_deg
    elif (
        computed_altitude_deg is not None
        and sum(observation.altitudes_agree(best_altitude_deg, other) for other in estimates) < 2
    ):
        best_altitude_deg = computed_altitude_deg  # one header value does not outweigh time, site and pointing
    airmass = airmass_at(best_altitude_deg)
    if header_airmass is not None and observation.altitudes_agree(best_altitude_deg, altitude_from_airmass):
        airmass = max(header_airmass, 1.0)
    elif header_airmass is not None:
        conflicts["airmass"] = (
            f"{key} is {header_airmass:.4g}, but the altitude of {best_altitude_deg:.0f}° gives {airmass:.2f}; {airmass:.2f} is used."
        )
    if altitude_from_key is not None and observation.altitudes_agree(best_altitude_deg, altitude_from_key):
        best_altitude_deg = altitude_from_key
        airmass = airmass_at(best_altitude_deg) if header_airmass is None else airmass
    elif altitude_from_key is not None:
        conflicts["altitude"] = (
            f"The header's altitude is {altitude_from_key:.0f}°, but its other values give {best_altitude_deg:.0f}°; {best_altitude_deg:.0f}° is used."
        )
    is_from_clock = not any(observation.altitudes_agree(best_altitude_deg, estimate) for estimate in estimates)
    return CheckedAirmass(airmass, best_altitude_deg, conflicts, is_from_clock)
