"""Compute the directions of zenith and moon for an exposure, and the sky brightness.

These are pure functions of angles. They do not use IERS tables of the Earth's rotation, so they need no network.
"""

import math
from collections.abc import Mapping
from datetime import datetime, timedelta
from typing import Any

import erfa
import numpy as np
from numpy.typing import NDArray

from payloads.measured import Metric
from rapid.base.runtime.numbers import wrap_to_180_deg
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.sky_position import altitude_at_hour_angle
from rapid.definitions.exposure.stored_metadata import StoredMetadata

MJD_0 = datetime(1858, 11, 17)  # noqa: DTZ001 - times of exposures are TAI, which has no time zone
"""Start of the modified Julian dates."""


def zenith_angle_deg(
    *, azimuth_deg: float, elevation_deg: float, latitude_deg: float, rotator_angle_deg: float, parity: int
) -> float | None:
    """Return the direction of the zenith in the focal plane, clockwise from +y in a plot with +x to the right [deg].

    Parameters
    ----------
    azimuth_deg, elevation_deg
        Pointing of the telescope; azimuth from north through east.
    rotator_angle_deg
        Position angle of the focal plane's +y on the sky, from north through east (ROTPA).
    parity
        Parity of the camera: 1 if +x is east when +y is north, so that position angles run clockwise.

    Returns
    -------
    float or None
        None at a celestial pole, which has no direction to north.

    Notes
    -----
    The parallactic angle is the position angle of the zenith.
    """
    azimuth, elevation, latitude = map(math.radians, (azimuth_deg, elevation_deg, latitude_deg))
    sin_dec = math.sin(latitude) * math.sin(elevation) + math.cos(latitude) * math.cos(elevation) * math.cos(azimuth)
    cos_dec = math.sqrt(max(1.0 - sin_dec**2, 0.0))
    if cos_dec < 1e-6:
        return None
    # Both arguments lack the same positive factor cos(dec), which does not change the angle.
    parallactic = math.atan2(
        -math.sin(azimuth) * math.cos(latitude),
        math.sin(latitude) * math.cos(elevation) - math.cos(latitude) * math.sin(elevation) * math.cos(azimuth),
    )
    return wrap_to_180_deg(parity * (math.degrees(parallactic) - rotator_angle_deg))


def find_zenith_direction(info: Mapping[str, Any], camera: Camera) -> float | None:
    """Return `zenith_angle_deg` from an exposure's metadata, or None if a value is missing."""
    metadata = StoredMetadata(info)
    azimuth, elevation, rotator = metadata.azimuth_deg, metadata.elevation_deg, metadata.rotator_angle_deg
    if azimuth is None or elevation is None or rotator is None or not camera.latitude_deg:
        return None
    return zenith_angle_deg(
        azimuth_deg=azimuth,
        elevation_deg=elevation,
        latitude_deg=camera.latitude_deg,
        rotator_angle_deg=rotator,
        parity=camera.parity,
    )


def altaz_axes(zenith_deg: float, parity: int) -> NDArray[np.float64]:
    """Return the matrix that takes focal-plane vectors (x, y) to (azimuth, altitude), as they are seen on the sky.

    Azimuth and altitude increase along the new axes. For an observer facing the sky, azimuth increases to the right.
    The picture of a camera of parity 1 is therefore mirrored: it shows the focal plane from the other side.

    Parameters
    ----------
    zenith_deg
        As `zenith_angle_deg` returns it.
    parity
        Parity of the camera, as for `zenith_angle_deg`.

    Returns
    -------
    axes : ndarray of shape (2, 2)
    """
    psi = math.radians(zenith_deg)
    return np.array([[-parity * math.cos(psi), parity * math.sin(psi)], [math.sin(psi), math.cos(psi)]])


def rotate_ellipticity(e1: float, e2: float, axes: NDArray[np.float64]) -> tuple[float, float]:
    """Transform an ellipticity to other axes, which may be mirrored.

    Parameters
    ----------
    e1, e2
        From moments along x and y: an image elongated along x has a positive ``e1``.
    axes : ndarray of shape (2, 2)
        Orthogonal matrix to the new axes.

    Examples
    --------
    >>> quarter_turn = np.array([[0.0, 1.0], [-1.0, 0.0]])
    >>> [round(value, 6) + 0.0 for value in rotate_ellipticity(0.1, 0.02, quarter_turn)]
    [-0.1, -0.02]
    """
    moments = axes @ np.array([[1.0 + e1, e2], [e2, 1.0 - e1]]) @ axes.T
    return float(moments[0, 0] - moments[1, 1]) / 2, float(moments[0, 1])


def detector_axes(n_quarter: int) -> NDArray[np.float64]:
    """Return the matrix that takes vectors of a detector to the focal plane's."""
    cos, sin = ((1, 0), (0, 1), (-1, 0), (0, -1))[n_quarter % 4]
    return np.array([[cos, -sin], [sin, cos]], dtype=np.float64)


def altitude_deg(ra_deg: float, dec_deg: float, *, mjd: float, camera: Camera) -> float:
    """Return the altitude of a sky position at a camera's site, to a tenth of a degree, without refraction.

    Examples
    --------
    >>> from rapid.definitions.camera.store import load_camera
    >>> round(altitude_deg(0.0, -30.2446, mjd=51544.5, camera=load_camera("LSSTCam")))  # noon of 1 January 2000
    -23
    """
    sidereal_deg = 280.4606 + 360.9856474 * (mjd - 51544.5) + camera.longitude_deg
    return altitude_at_hour_angle(sidereal_deg - ra_deg, dec_deg, camera.latitude_deg)


def moon_metrics(info: Mapping[str, Any], camera: Camera | None = None) -> dict[str, Metric]:
    """Return the moon's distance from the boresight and its illuminated fraction; empty if time or pointing is unknown.

    For a camera with a known site, also the altitudes of moon and sun. Positions are geocentric: at the site the moon
    is up to one degree away from them.
    """
    metadata = StoredMetadata(info)
    begin, ra, dec = metadata.begin, metadata.ra_deg, metadata.dec_deg
    if begin is None or ra is None or dec is None:
        return {}
    mjd = (begin.replace(tzinfo=None) - MJD_0) / timedelta(days=1)
    target, moon, sun = _geocentric_directions(mjd, ra_deg=ra, dec_deg=dec)
    illuminated = 0.5 * (1.0 - math.cos(erfa.sepp(moon, sun)))
    metrics: dict[str, Metric] = {
        "moon_separation_deg": math.degrees(erfa.sepp(target, moon)),
        "moon_illuminated_fraction": illuminated,
    }
    if camera is not None and camera.latitude_deg:
        for name, body in (("moon", moon), ("sun", sun)):
            body_ra, body_dec = map(math.degrees, erfa.c2s(body))
            metrics[f"{name}_altitude_deg"] = altitude_deg(body_ra, body_dec, mjd=mjd, camera=camera)
    return metrics


def sky_brightness(
    metrics: Mapping[str, Metric], info: Mapping[str, Any], *, pixel_scale_arcsec: float
) -> dict[str, Metric]:
    """Return the sky brightness in magnitudes per square arcsecond; empty without a zero point or exposure time.

    Parameters
    ----------
    metrics
        Metrics of the summary: medians of ``sky_level_e`` and ``zero_point_mag`` (of one electron per second).
    """
    sky = metrics.get("sky_level_e_median")
    zero_point = metrics.get("zero_point_mag_median")
    seconds = StoredMetadata(info).exposure_time_s
    if not all(isinstance(value, int | float) for value in (sky, zero_point, seconds)):
        return {}
    rate = float(sky) / float(seconds) if seconds else 0.0  # type: ignore[arg-type]  # checked above
    if rate <= 0:
        return {}
    magnitude = float(zero_point) - 2.5 * math.log10(rate / pixel_scale_arcsec**2)  # type: ignore[arg-type]
    return {"sky_brightness_mag_arcsec2": magnitude}


def _geocentric_directions(mjd: float, *, ra_deg: float, dec_deg: float) -> tuple[NDArray[np.float64], ...]:
    """Return the directions of a star, the moon and the sun from the Earth's centre, to two arcseconds.

    It calls ERFA directly, as astropy does: importing astropy's coordinates would delay the first summary by half a
    second.

    Parameters
    ----------
    mjd
        In atomic time (TAI).
    """
    julian_date_tt = 2400000.5, mjd + erfa.TTMTAI / erfa.DAYSEC
    heliocentric, barycentric = erfa.epv00(*julian_date_tt)
    sun_au, sun = erfa.pn(-heliocentric["p"])
    velocity = barycentric["v"] * erfa.AULT / erfa.DAYSEC  # in units of the speed of light
    inverse_lorentz_factor = math.sqrt(1.0 - float(velocity @ velocity))
    star = erfa.s2c(math.radians(ra_deg), math.radians(dec_deg))
    # The moon has no aberration, because it moves with the Earth.
    return (
        erfa.ab(star, velocity, sun_au, inverse_lorentz_factor),
        erfa.pn(erfa.moon98(*julian_date_tt)["p"])[1],
        erfa.ab(sun, velocity, sun_au, inverse_lorentz_factor),
    )
