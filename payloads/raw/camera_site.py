"""Find the site of a new camera in the headers of its raws, and check it against the sky."""

import math
from collections.abc import Sequence

import erfa

from payloads.raw.camera_lines import QUESTION, value_line
from payloads.raw.camera_samples import Sample, header_of, image_type_in
from payloads.raw.known_instruments import KnownInstrument
from rapid.definitions.exposure.common_keys import EXPOSURE_TIME_KEYS, find_begin, find_pointing
from rapid.definitions.exposure.cross_check import (
    LATITUDE_KEYS,
    Observation,
    longitude_in_header,
    site_in_header,
    support_for_site,
)
from rapid.definitions.exposure.sky_position import Site
from rapid.definitions.exposure.values import Values

_ELEVATION_KEYS = (
    "SITEELEV", "ALT-OBS", "ELEV-OBS", "OBS-ELEV", "OBSGEO-H", "HEIGHT", "GEOELEV", "ESO TEL GEOELEV",
)  # fmt: skip


def site_lines(files: Sequence[Sample], values: Values, known: KnownInstrument) -> list[str]:
    """Return the lines of a definition with the latitude, longitude and elevation."""
    site, elevation_m = site_in_header(values), values.number(*_ELEVATION_KEYS, low=-500, high=9000)
    geocentric_m = [values.number(f"OBSGEO-{axis}") or 0.0 for axis in "XYZ"]
    if site is None and 6.3e6 < math.hypot(*geocentric_m) < 6.4e6:
        east_rad, north_rad, elevation_m = erfa.gc2gd(erfa.WGS84, geocentric_m)
        site = Site(math.degrees(north_rad), math.degrees(east_rad))
    north, east, question = "north", "east; the observing day turns at noon there", ""
    if known.latitude_deg is not None and known.longitude_deg is not None:
        site = Site(known.latitude_deg, known.longitude_deg)
    elif site is not None:
        if site.is_in_radians:
            site, north = site.from_radians, "north; the headers give the site in radians"
        support, mirrored_support = (_support(files, place) for place in (site, site.mirrored))
        if support <= 0 <= mirrored_support and mirrored_support > support:
            site, east = site.mirrored, "east; the headers' longitude fits the sky only if it is positive to the west"
        elif support < 0:
            question = f"  {QUESTION} at this site the sun is up or the target is down: is the clock in UTC?"
    return [
        value_line(
            "latitude_deg",
            site.latitude_deg if site else values.angle_deg(*LATITUDE_KEYS, low=-90, high=90),
            0.0,
            north,
        ),
        value_line("longitude_deg", site.longitude_deg if site else longitude_in_header(values), 0.0, east) + question,
        value_line("elevation_m", known.elevation_m or elevation_m, 0.0, "above the sea"),
    ]


def _support(files: Sequence[Sample], site: Site) -> int:
    """Return how many header values of the sky exposures confirm a site, less the exposures that exclude it."""
    total = 0
    for _, structure in files:
        if image_type_in(structure).is_sky:
            values = Values(header_of(structure))
            exposure_time_s = values.number(*EXPOSURE_TIME_KEYS, low=0.0, high=1e5)
            observation = Observation(find_begin(values), exposure_time_s, *find_pointing(values))
            total += support_for_site(values, observation, site)
    return total
