"""Directions on the sky, compared with explicit spherical trigonometry and with astropy."""

import math

import numpy as np
import pytest
from astropy.coordinates import SkyCoord, get_body
from astropy.time import Time

from payloads.astrometry.projections import Pointing, unproject
from payloads.focal_plane.sky_angles import (
    altaz_axes,
    altitude_deg,
    detector_axes,
    find_zenith_direction,
    moon_metrics,
    rotate_ellipticity,
    sky_brightness,
    zenith_angle_deg,
)
from rapid.definitions.camera.store import load_camera

LATITUDE = -30.2446


def to_equatorial(azimuth, elevation):
    """Return declination and hour angle [deg] of a direction."""
    a, h, lat = map(math.radians, (azimuth, elevation, LATITUDE))
    dec = math.asin(math.sin(h) * math.sin(lat) + math.cos(h) * math.cos(lat) * math.cos(a))
    hour = math.atan2(
        -math.sin(a) * math.cos(h), math.sin(h) * math.cos(lat) - math.cos(h) * math.sin(lat) * math.cos(a)
    )
    return math.degrees(dec), math.degrees(hour)


def to_horizontal(dec, hour):
    """Return azimuth and elevation [deg]."""
    d, t, lat = map(math.radians, (dec, hour, LATITUDE))
    elevation = math.asin(math.sin(d) * math.sin(lat) + math.cos(d) * math.cos(lat) * math.cos(t))
    azimuth = math.atan2(
        -math.cos(d) * math.sin(t), math.sin(d) * math.cos(lat) - math.cos(d) * math.sin(lat) * math.cos(t)
    )
    return math.degrees(azimuth) % 360, math.degrees(elevation)


@pytest.mark.parametrize("parity", [1, -1])
@pytest.mark.parametrize("rotator", [0.0, 37.0, -120.0, 200.0])
@pytest.mark.parametrize(("azimuth", "elevation"), [(119.0, 68.4), (10.0, 40.0), (250.0, 55.0), (200.0, 80.0)])
def test_a_step_along_the_axes_is_a_step_in_azimuth_and_altitude(azimuth, elevation, rotator, parity):
    zenith = zenith_angle_deg(
        azimuth_deg=azimuth,
        elevation_deg=elevation,
        latitude_deg=LATITUDE,
        rotator_angle_deg=rotator,
        parity=parity,
    )
    dec, hour = to_equatorial(azimuth, elevation)
    pointing = Pointing(100.0, dec, rotator, parity)
    step = 0.02  # degrees in the focal plane
    for vector in np.linalg.inv(altaz_axes(zenith, parity)).T:
        x, y = step * vector
        plane = pointing.to_plane(x, y)
        ra, star_dec = unproject(plane, centre_ra_deg=100.0, centre_dec_deg=dec)
        # A larger right ascension is a smaller hour angle.
        there = to_horizontal(float(star_dec[0]), hour - (float(ra[0]) - 100.0))
        moved = ((there[0] - azimuth) * math.cos(math.radians(elevation)), there[1] - elevation)
        expected = step * (altaz_axes(zenith, parity) @ vector)
        assert moved == pytest.approx(tuple(expected), abs=step * 0.01)


def test_at_the_pole_there_is_no_north():
    pole = {"azimuth_deg": 180.0, "elevation_deg": -LATITUDE, "latitude_deg": LATITUDE}
    assert zenith_angle_deg(**pole, rotator_angle_deg=0, parity=1) is None


@pytest.mark.parametrize("missing", ["azimuth_deg", "elevation_deg", "rotator_angle_deg"])
def test_incomplete_headers_give_no_zenith(missing):
    info = {"azimuth_deg": 119.0, "elevation_deg": 68.0, "rotator_angle_deg": 3.0}
    camera = load_camera("LSSTCam")
    assert find_zenith_direction(info, camera) is not None
    assert find_zenith_direction({**info, missing: None}, camera) is None


@pytest.mark.parametrize("quarter", [0, 1, 2, 3])
def test_an_ellipse_turns_with_its_detector(quarter):
    # Long along the detector's x: after an odd number of quarter turns, along the focal plane's y.
    e1, e2 = rotate_ellipticity(0.1, 0.0, detector_axes(quarter))
    assert (e1, e2) == pytest.approx((0.1 if quarter % 2 == 0 else -0.1, 0.0))


def test_a_mirror_changes_the_sign_of_the_diagonal():
    assert rotate_ellipticity(0.1, 0.05, np.diag([-1.0, 1.0])) == pytest.approx((0.1, -0.05))


def test_the_moon_has_the_known_phase_and_position():
    # Full moon of 2026-11-24, 14:53 UTC, in Taurus at about 3 h 58 min, +25 deg.
    fields = {"begin": "2026-11-24T14:54:00", "ra_deg": 59.5, "dec_deg": 25.0}
    actual = moon_metrics(fields)
    assert actual["moon_illuminated_fraction"] > 0.99
    assert actual["moon_separation_deg"] < 3.0
    opposite = moon_metrics({**fields, "ra_deg": 239.5, "dec_deg": -25.0})
    assert opposite["moon_separation_deg"] > 177.0


@pytest.mark.parametrize("begin", ["2024-02-10T05:30:00", "2026-11-24T14:54:00.5", "2019-07-01T23:59:59"])
def test_moon_and_sun_positions_match_astropy(begin):
    camera, when = load_camera("LSSTCam"), Time(begin, scale="tai")
    actual = moon_metrics({"begin": begin, "ra_deg": 59.5, "dec_deg": -25.0}, camera)
    moon, sun = get_body("moon", when), get_body("sun", when)
    star = SkyCoord(59.5, -25.0, unit="deg").transform_to(moon.frame.replicate_without_data())
    assert actual["moon_separation_deg"] == pytest.approx(star.separation(moon).deg, abs=0.001)
    assert actual["moon_illuminated_fraction"] == pytest.approx((1 - np.cos(moon.separation(sun).rad)) / 2, abs=1e-4)
    for name, body in (("moon", moon), ("sun", sun)):
        altitude = altitude_deg(body.ra.deg, body.dec.deg, mjd=when.mjd, camera=camera)
        assert actual[f"{name}_altitude_deg"] == pytest.approx(altitude, abs=0.001)


@pytest.mark.parametrize("missing", ["begin", "ra_deg", "dec_deg"])
def test_moon_metrics_need_time_and_pointing(missing):
    fields = {"begin": "2026-11-24T14:54:00", "ra_deg": 59.5, "dec_deg": 25.0}
    assert moon_metrics({**fields, missing: None}) == {}


def test_sky_brightness_is_a_magnitude_per_square_arcsecond():
    metrics = {"sky_level_e_median": 1200.0, "zero_point_mag_median": 28.0}
    actual = sky_brightness(metrics, {"exposure_time_s": 30.0}, pixel_scale_arcsec=0.2)
    assert actual["sky_brightness_mag_arcsec2"] == pytest.approx(28.0 - 2.5 * math.log10(40.0 / 0.04))
    assert sky_brightness({"sky_level_e_median": 5.0}, {"exposure_time_s": 30.0}, pixel_scale_arcsec=0.2) == {}
    assert sky_brightness(metrics, {"exposure_time_s": 0.0}, pixel_scale_arcsec=0.2) == {}
