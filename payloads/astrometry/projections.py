"""Convert between pixels, field angles, the tangent plane and the sky."""

import math
from dataclasses import dataclass

import erfa
import numpy as np
from numpy.typing import ArrayLike, NDArray

from payloads.astrometry.distortion import Distortion, fit_distortion
from rapid.definitions.camera.geometry import detector_to_focal_plane, focal_plane_to_field_angle
from rapid.definitions.camera.models import Camera, Detector
from rapid.definitions.exposure.models import RawWcs

CoordinateArray = NDArray[np.float64]
"""An array of coordinates: shape (n,) for one coordinate of n points, or (n, 2) for both."""


@dataclass(frozen=True)
class Pointing:
    """The pointing and orientation of the camera.

    Attributes
    ----------
    ra_deg, dec_deg
        Position of the boresight, ICRS.
    angle_deg
        Position angle of the focal plane's +y, from north through east.
    parity
        1 if, with +y to the north, +x is to the east; -1 if it is to the west. It comes from the camera definition.
    """

    ra_deg: float
    dec_deg: float
    angle_deg: float
    parity: int

    def to_plane(self, x_deg: ArrayLike, y_deg: ArrayLike) -> CoordinateArray:
        """Return tangent-plane coordinates of field angles.

        Returns
        -------
        points : ndarray of shape (n, 2), arcsec
            To the east and to the north of the boresight.
        """
        x, y = np.atleast_1d(np.asarray(x_deg, np.float64)), np.atleast_1d(np.asarray(y_deg, np.float64))
        cos, sin = math.cos(math.radians(self.angle_deg)), math.sin(math.radians(self.angle_deg))
        east = self.parity * cos * x + sin * y
        north = -self.parity * sin * x + cos * y
        return np.asarray(3600.0 * np.column_stack((east, north)))


def project(ra_deg: ArrayLike, dec_deg: ArrayLike, *, centre_ra_deg: float, centre_dec_deg: float) -> CoordinateArray:
    """Return gnomonic coordinates about a centre.

    Returns
    -------
    points : ndarray of shape (n, 2), arcsec
        To the east and to the north; NaN for positions a quarter of the sky away or more.
    """
    ra, dec = np.radians(np.array([ra_deg, dec_deg], np.float64))
    east, north, status = erfa.ufunc.tpxes(ra, dec, math.radians(centre_ra_deg), math.radians(centre_dec_deg))
    points: CoordinateArray = np.degrees(np.column_stack((east, north))) * 3600.0
    points[np.flatnonzero(status)] = np.nan
    return points


def unproject(
    points: CoordinateArray, *, centre_ra_deg: float, centre_dec_deg: float
) -> tuple[CoordinateArray, CoordinateArray]:
    """Return right ascension and declination [deg] of gnomonic coordinates; the inverse of `project`."""
    east, north = np.radians(points[:, 0] / 3600.0), np.radians(points[:, 1] / 3600.0)
    sin0, cos0 = math.sin(math.radians(centre_dec_deg)), math.cos(math.radians(centre_dec_deg))
    denominator = cos0 - north * sin0
    ra = centre_ra_deg + np.degrees(np.arctan2(east, denominator))
    dec = np.degrees(np.arctan2(sin0 + north * cos0, np.hypot(east, denominator)))
    return np.mod(ra, 360.0), dec


def pixels_to_field_angle(
    camera: Camera, detector: Detector, x_px: ArrayLike, y_px: ArrayLike
) -> tuple[CoordinateArray, ...]:
    """Return the field angles [deg] of pixels, along the focal plane's axes."""
    return focal_plane_to_field_angle(camera, *detector_to_focal_plane(detector, x_px, y_px))


def field_angles(
    camera: Camera, detector: Detector, x_px: ArrayLike, y_px: ArrayLike, distortion: Distortion | None = None
) -> CoordinateArray:
    """Return the field angles of pixels [deg], shape (n, 2), with the distortion of the detector if it is known."""
    angles = np.column_stack(pixels_to_field_angle(camera, detector, np.ravel(x_px), np.ravel(y_px)))
    if distortion is None or distortion.detector.id != detector.id:
        return angles
    return np.asarray(angles + distortion.offsets_at(x_px, y_px))


def fit_wcs_distortion(camera: Camera, detector: Detector, wcs: RawWcs) -> Distortion | None:
    """Return the offsets of the field angles [deg] that make `fit_affine_to_wcs` exact; None if it needs none."""
    x, y, ra, dec = np.array(wcs.points).T
    matrix, offset = fit_affine_to_wcs(camera, detector, wcs)
    points = project(ra, dec, centre_ra_deg=wcs.boresight_deg[0], centre_dec_deg=wcs.boresight_deg[1])
    offsets = (points - offset) @ np.linalg.pinv(matrix).T - field_angles(camera, detector, x, y)
    return fit_distortion(detector, x, y, offsets, unit_arcsec=3600.0) if np.isfinite(offsets).all() else None


def fit_affine_to_wcs(camera: Camera, detector: Detector, wcs: RawWcs) -> tuple[CoordinateArray, CoordinateArray]:
    """Return the affine map from field angles [deg] to the tangent plane of the WCS's boresight that fits a WCS best.

    Returns
    -------
    matrix : ndarray of shape (2, 2), arcsec per degree
    offset_arcsec : ndarray of shape (2,)
    """
    x, y, ra, dec = np.array(wcs.points).T
    angles = np.column_stack(pixels_to_field_angle(camera, detector, x, y))
    points = project(ra, dec, centre_ra_deg=wcs.boresight_deg[0], centre_dec_deg=wcs.boresight_deg[1])
    matrix = (np.linalg.pinv(angles - angles.mean(axis=0)) @ points).T
    return matrix, points.mean(axis=0) - matrix @ angles.mean(axis=0)
