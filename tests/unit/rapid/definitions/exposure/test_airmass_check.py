"""Airmass, altitude, site and time are checked against each other and against the sky."""

import math
from datetime import datetime

import erfa
import pytest

from rapid.definitions.camera.headers import HeaderKeys
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.readout import Readout
from rapid.definitions.camera.store import PACKAGED, load_camera
from rapid.definitions.exposure.sky_position import Site
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.definitions.exposure.translate import translate

APACHE_POINT = {"latitude_deg": 32.78, "longitude_deg": -105.82}
NO_SITE = {"latitude_deg": 0.0, "longitude_deg": 0.0}
HEADER = {
    "IMAGETYP": "LIGHT",
    "SEQNUM": 1,
    "EXPTIME": 10.0,
    "DATE-OBS": "2025-06-02T03:08:23",
    "RA": 240.55,
    "DEC": 28.17,
}
"""At Apache Point, the target is at an altitude of 48.5 degrees (airmass 1.335) and the sun is 12 degrees down."""


def make_stored_metadata(keys, **camera_fields):
    camera = load_camera(str(PACKAGED / "example" / "SmallCam.yaml")).model_copy(update=camera_fields)
    camera = Camera(
        **{name: getattr(camera, name) for name in Camera.model_fields} | {"detectors": camera.detectors[:1]}
    )
    return StoredMetadata(translate(HEADER | keys, camera=camera).to_stored())


@pytest.mark.parametrize(
    ("keys", "site", "airmass", "codes"),
    [
        pytest.param({}, APACHE_POINT, 1.335, [], id="no airmass key"),
        pytest.param({"AIRMASS": 1.34}, APACHE_POINT, 1.34, [], id="consistent"),
        pytest.param({"AIRMASS": 13.37}, APACHE_POINT, 1.335, ["airmass"], id="stuck high"),
        pytest.param({"AIRMASS": 1.0}, APACHE_POINT, 1.335, ["airmass"], id="stuck at the zenith"),
        pytest.param({"AIRMASS": 48.5}, APACHE_POINT, 1.335, ["airmass"], id="altitude in the airmass key"),
        pytest.param({"AIRMASS": 0.0}, APACHE_POINT, 1.335, [], id="placeholder"),
        pytest.param({"AIRMASS": 1.34, "OBJCTALT": 80.0}, APACHE_POINT, 1.34, ["altitude"], id="stuck altitude"),
        pytest.param({"SITELAT": 32.78, "ALTITUDE": 20}, APACHE_POINT, 1.335, [], id="height of the site"),
        pytest.param({"AIRMASS": 1.34}, APACHE_POINT | {"longitude_deg": 105.82}, 1.34, ["site_longitude"], id="west"),
        pytest.param({"LATITUDE": 0.5721, "LONGITUD": -1.8469}, NO_SITE, 1.335, ["site_radians"], id="radians"),
        pytest.param(
            {"DATE-OBS": "2025-06-01T21:08:23", "AIRMASS": 1.34}, APACHE_POINT, 1.34, ["time_or_site"], id="local time"
        ),
        pytest.param(
            {"DATE-OBS": "2025-06-02T05:08:23", "AIRMASS": 1.34, "OBJCTALT": 48.5},
            APACHE_POINT,
            1.34,
            ["time_or_site"],
            id="clock two hours ahead",
        ),
        pytest.param({"DEC": -80.0}, APACHE_POINT, None, ["time_or_site"], id="target below the horizon"),
        pytest.param({"AIRMASS": 2.5, "ALTITUDE": 30.0}, NO_SITE, 2.0, ["airmass"], id="no site"),
        pytest.param({"ZD": 60.0}, NO_SITE, 2.0, [], id="zenith distance"),
        pytest.param({"AIRMASS": 2.5}, NO_SITE, 2.5, [], id="nothing to check"),
        pytest.param({"AIRMASS": 13.37}, NO_SITE, None, ["airmass"], id="too high to believe"),
        pytest.param({"AIRMASS": 0.4}, NO_SITE, None, ["airmass"], id="below one"),
        pytest.param({"AIRMASS": 7.1, "TELALT": 8.0}, NO_SITE, 7.1, [], id="a comet at the horizon"),
    ],
)
def test_the_consistent_airmass_is_stored_with_the_contradictions(keys, site, airmass, codes):
    metadata = make_stored_metadata(keys, **site)
    assert metadata.airmass == pytest.approx(airmass, abs=0.01)
    assert [conflict.code for conflict in metadata.header_conflicts] == codes


def test_a_contradiction_names_both_values():
    (conflict,) = make_stored_metadata({"AIRMASS": 13.37, "OBJCTALT": 71.0}, **NO_SITE).header_conflicts
    assert conflict.message == "AIRMASS is 13.37, but the altitude of 71° gives 1.06; 1.06 is used."


@pytest.mark.parametrize(("ra_deg", "dec_deg"), [(240.55, 28.17), (170.0, -20.0), (30.0, 85.0)])
def test_the_altitude_agrees_with_erfa(ra_deg, dec_deg):
    utc = erfa.dtf2d("UTC", 2025, 6, 2, 3, 8, 23.0)
    angles = [math.radians(angle) for angle in (ra_deg, dec_deg, -105.82, 32.78)]
    zenith_distance = erfa.atco13(*angles[:2], 0, 0, 0, 0, *utc, 0, *angles[2:], 0, 0, 0, 0, 0, 0, 0.5)[1]
    ours = Site(32.78, -105.82).altitude_deg(ra_deg, dec_deg, datetime.fromisoformat("2025-06-02T03:08:23"))
    assert ours == pytest.approx(90 - math.degrees(zenith_distance), abs=0.02)


@pytest.mark.parametrize(
    ("keys", "is_moving"),
    [
        ({"SRCTYPE": "MINORPLANET"}, True),
        ({"SRCTYPE": "MINORPLANET", "TRACFRAC": 0.0}, False),
        ({"SRCTYPE": "EXTRASOLAR", "RATRACK": 0.0, "DECTRACK": 0.0}, False),
        ({"RARATE": 15.041}, False),
        ({"RARATE": 0.3}, True),
        ({"NONSIDER": True}, True),
        ({"TEL-TRAC": "Sidereal"}, False),
    ],
)
def test_non_sidereal_tracking_is_a_moving_target(keys, is_moving):
    assert make_stored_metadata(keys).is_moving_target is is_moving


def test_the_readout_mode_names_only_what_differs_from_the_default():
    default = Readout(binning=(1, 1), gain=100, offset=50)
    usual = make_stored_metadata({"XBINNING": 1, "GAIN": 100, "OFFSET": 50}, readout=default)
    binned = make_stored_metadata({"XBINNING": 2, "GAIN": 200, "OFFSET": 50}, readout=default)
    assert (usual.readout_mode, usual.pixel_scale_arcsec) == ("", None)
    assert "readout_mode" not in usual.stored
    assert binned.readout_mode == "bin2x2,gain200"
    assert binned.pixel_scale_arcsec == 2 * load_camera(str(PACKAGED / "example" / "SmallCam.yaml")).pixel_scale_arcsec


@pytest.mark.parametrize(
    ("keys", "headers", "is_declared"),
    [
        ({"FOCOBOFF": 1.0}, {}, True),
        ({"DEFOCUS": "-0,5"}, {}, True),
        ({"DEFOCUS": True}, {}, True),
        ({"FOCOBOFF": 0.0, "FOCAFOFF": 1.6, "DEFOCUS": "N/A"}, {}, False),
        ({"DFOCUS": 0.4}, {}, False),
        ({"DFOCUS": 0.4}, {"defocus": "DFOCUS"}, True),
        ({"DEFOCUS": 0.4}, {"defocus": "DFOCUS"}, False),
    ],
)
def test_a_requested_defocus_is_deliberate(keys, headers, is_declared):
    metadata = make_stored_metadata(keys, headers=HeaderKeys(**headers))
    assert metadata.is_deliberately_defocused is is_declared
    assert ("is_deliberately_defocused" in metadata.stored) is is_declared  # earlier releases do not know the field
