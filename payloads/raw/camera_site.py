"""Find a new camera's geographic position in the headers of its raws, and check it against their times and pointings.

The local sidereal time, or the hour angle plus the right ascension, gives the longitude when it is compared with UTC. The
altitudes of the targets then give the latitude. One altitude usually fits two latitudes, so it takes several pointings.
"""

import math
import statistics
from collections.abc import Sequence
from datetime import timedelta
from itertools import pairwise

import erfa
import numpy as np

from payloads.raw.camera_lines import GUESS_MARKER, format_value_line
from payloads.raw.camera_samples import SampleRaw, read_header_values, read_image_type
from payloads.raw.known_instruments import InstrumentPreset
from rapid.base.runtime.numbers import wrap_to_180_deg
from rapid.definitions.camera.headers import TimeKey
from rapid.definitions.exposure.airmass_check import (
    LATITUDE_KEYS,
    TimeAndPointing,
    count_site_confirmations,
    estimate_altitude,
    longitude_in_header,
    read_hour_angle,
    site_in_header,
)
from rapid.definitions.exposure.common_keys import EXPOSURE_TIME_KEYS, find_begin, find_pointing
from rapid.definitions.exposure.header_values import HeaderValues
from rapid.definitions.exposure.sky_position import Site, airmass_at

_ELEVATION_KEYS = (
    "SITEELEV", "ALT-OBS", "ELEV-OBS", "OBS-ELEV", "OBSGEO-H", "HEIGHT", "GEOELEV", "ESO TEL GEOELEV",
)  # fmt: skip


SkyExposure = tuple[HeaderValues, TimeAndPointing]
"""The header of an on-sky exposure, with the time and pointing that were read from it."""

_SIDEREAL_TIME_KEYS = ("LST", "ST", "LST-OBS", "SIDTIME", "SIDEREAL", "LSTSTART", "LST-STR", "TELLST")

MAX_ZONE_H = 14
PACIFIC_NIGHT_UTC_H = (7.0, 14.0)
"""Hours of UTC at which it is dark only where a night can also include 12:00, from India to America."""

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
    offsets_deg = [wrap_to_180_deg(longitude_deg - longitudes_deg[0]) for longitude_deg in longitudes_deg]
    median_deg = statistics.median(offsets_deg)
    if max(abs(offset_deg - median_deg) for offset_deg in offsets_deg) > MAX_LONGITUDE_SCATTER_DEG:
        return None
    return round(wrap_to_180_deg(longitudes_deg[0] + median_deg), 1)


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


def format_site_lines(files: Sequence[SampleRaw], values: HeaderValues, preset: InstrumentPreset) -> list[str]:
    """Return the lines of a definition with the latitude, longitude and elevation."""
    site, elevation_m = site_in_header(values), values.number(*_ELEVATION_KEYS, low=-500, high=9000)
    geocentric_m = [values.number(f"OBSGEO-{axis}") or 0.0 for axis in "XYZ"]
    if site is None and 6.3e6 < math.hypot(*geocentric_m) < 6.4e6:
        east_rad, north_rad, elevation_m = erfa.gc2gd(erfa.WGS84, geocentric_m)
        site = Site(math.degrees(north_rad), math.degrees(east_rad))
    if preset.latitude_deg is not None and preset.longitude_deg is not None:
        lines = _format_site(Site(preset.latitude_deg, preset.longitude_deg))
    elif site is not None:
        lines = _check_site(site, _list_sky_exposures(files))
    else:
        lines = _derive_site(values, _list_sky_exposures(files))
    elevation_m = preset.elevation_m or elevation_m
    if elevation_m is not None and abs(elevation_m) < 10:
        elevation_m = round(elevation_m, 2)  # With three decimals, it would look like thousands of metres.
    return [*lines, format_value_line("elevation_m", elevation_m, 0.0, "above sea level")]


_LATITUDE_COMMENT, _LONGITUDE_COMMENT = "north", "east; the observing day changes at noon there"


def _format_site(
    site: Site, latitude_comment: str = _LATITUDE_COMMENT, longitude_comment: str = _LONGITUDE_COMMENT
) -> list[str]:
    return [
        format_value_line("latitude_deg", site.latitude_deg, 0.0, latitude_comment),
        format_value_line("longitude_deg", site.longitude_deg, 0.0, longitude_comment),
    ]


def _check_site(site: Site, exposures: Sequence[SkyExposure]) -> list[str]:
    """Return the YAML lines for the headers' site, corrected if it is in radians or its longitude is positive westwards."""
    latitude_comment, longitude_comment = _LATITUDE_COMMENT, _LONGITUDE_COMMENT
    if site.is_in_radians:
        site, latitude_comment = site.converted_from_radians, "north; the headers give the site in radians"
    n_confirmations, n_confirmations_if_west = (
        sum(count_site_confirmations(values, observation, candidate) for values, observation in exposures)
        for candidate in (site, site.with_opposite_longitude)
    )
    if n_confirmations <= 0 <= n_confirmations_if_west and n_confirmations_if_west > n_confirmations:
        site = site.with_opposite_longitude
        longitude_comment = "east; the headers' longitude fits the sky only if it is positive to the west"
    elif n_confirmations < 0:
        longitude_comment += f"  {GUESS_MARKER} at this site the sun is up or the target is down: is the clock in UTC?"
    return _format_site(site, latitude_comment, longitude_comment)


def _derive_site(values: HeaderValues, exposures: Sequence[SkyExposure]) -> list[str]:
    """Return the YAML lines for headers that lack a latitude or longitude, derived from the pointings where possible."""
    latitude_deg, longitude_deg = values.angle_deg(*LATITUDE_KEYS, low=-90, high=90), longitude_in_header(values)
    derived_longitude_deg = derive_longitude(exposures)
    derived_latitude_deg = (
        None if derived_longitude_deg is None else latitude_deg or derive_latitude(exposures, derived_longitude_deg)
    )
    if derived_longitude_deg is not None and derived_latitude_deg is not None:
        return [
            format_value_line(
                "latitude_deg", latitude_deg or None, derived_latitude_deg, "north; derived from the pointings"
            ),
            format_value_line(
                "longitude_deg", None, derived_longitude_deg, "east; derived from the sidereal time and UTC"
            ),
        ]
    lines = [
        format_value_line("latitude_deg", latitude_deg, 0.0, _LATITUDE_COMMENT),
        format_value_line("longitude_deg", longitude_deg, 0.0, _LONGITUDE_COMMENT),
    ]
    if derived_longitude_deg is not None and not longitude_deg:
        # A longitude without a latitude would give wrong twilight times, so use it only for the start of the observing day.
        noon_utc_h = round(12.0 - derived_longitude_deg / 15.0, 1) % 24.0
        lines.append(format_value_line("night_turns_utc_h", noon_utc_h, 12.0, "local noon, from the sidereal time"))
    elif not longitude_deg and (turn := _find_night_turn(values, exposures)):
        lines.append(format_value_line("night_turns_utc_h", None, *turn))
    return lines


def _find_night_turn(values: HeaderValues, exposures: Sequence[SkyExposure]) -> tuple[float, str] | None:
    """Return the hour of UTC at which the observing day changes, and its source; None if noon at Greenwich will do."""
    utc, local = find_begin(values), find_begin(values, TimeKey(keys=("DATE-LOC",)))
    if utc and local and 0 < abs(zone_h := round((local - utc) / timedelta(hours=1))) <= MAX_ZONE_H:
        return float(max(12 - zone_h, 0) % 24), "local noon, from DATE-LOC"

    starts = [observation.begin_utc for _, observation in exposures if observation.begin_utc]
    hours = sorted(start.hour + start.minute / 60 for start in starts)
    if not any(PACIFIC_NIGHT_UTC_H[0] <= hour <= PACIFIC_NIGHT_UTC_H[1] for hour in hours):
        return None
    gap_h, last_h = max((later - earlier, earlier) for earlier, later in pairwise([*hours, hours[0] + 24]))
    # Rounding up to midnight would change the date of a first frame just before noon UTC, and with it the exposure ids.
    return float(math.floor(last_h + gap_h / 2) % 24), "the middle of the daily gap between the exposures"


def _list_sky_exposures(files: Sequence[SampleRaw]) -> list[SkyExposure]:
    exposures = []
    for _, structure in files:
        if read_image_type(structure).is_sky:
            values = read_header_values(structure)
            exposure_time_s = values.number(*EXPOSURE_TIME_KEYS, low=0.0, high=1e5)
            exposures.append((values, TimeAndPointing(find_begin(values), exposure_time_s, *find_pointing(values))))
    return exposures
