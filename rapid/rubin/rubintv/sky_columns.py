"""Compute the columns of RubinTV's table that follow from an exposure's time and pointing."""

import math
from collections.abc import Mapping
from typing import Any

import erfa

from payloads.focus.observatory_frame import physical_rotator_deg
from rapid.base.runtime.numbers import wrap_to_180_deg
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.sky_position import Site
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.definitions.exposure.times import tai_minus_utc
from rapid.rubin.pointing.offsets import COLUMN_BY_OFFSET

SKY_SOURCES = frozenset(
    {"sidereal_time_h", "hour_angle_h", "ecliptic_longitude_deg", "ecliptic_latitude_deg", "rotator_deg"}
    | COLUMN_BY_OFFSET.keys()
)
"""The names that a column's source ``sky.NAME`` can have."""


def compute_sky_values(info: Mapping[str, Any], camera: Camera) -> dict[str, float]:
    """Return those of the `SKY_SOURCES` that follow from the header, for the start of the exposure.

    As at the Rubin summit, the hour angle is the sidereal time minus the ICRS right ascension, without precession.
    """
    metadata = StoredMetadata(info)
    values: dict[str, float] = {}
    ra_deg, dec_deg, begin_tai = metadata.ra_deg, metadata.dec_deg, metadata.begin
    if begin_tai is not None and (camera.latitude_deg or camera.longitude_deg):
        begin_utc = begin_tai - tai_minus_utc(begin_tai)
        sidereal_deg = Site(camera.latitude_deg, camera.longitude_deg).sidereal_time_deg(begin_utc)
        values["sidereal_time_h"] = sidereal_deg % 360.0 / 15.0
        if ra_deg is not None:
            values["hour_angle_h"] = wrap_to_180_deg(sidereal_deg - ra_deg) / 15.0
    if ra_deg is not None and dec_deg is not None:
        longitude, latitude = erfa.eqec06(erfa.DJ00, 0.0, math.radians(ra_deg), math.radians(dec_deg))
        values["ecliptic_longitude_deg"] = math.degrees(longitude)
        values["ecliptic_latitude_deg"] = math.degrees(latitude)
    rotator_deg = physical_rotator_deg(info, camera) if camera.has_hexapod else metadata.rotator_position_deg
    if rotator_deg is not None:
        values["rotator_deg"] = rotator_deg
    return values
