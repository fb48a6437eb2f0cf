"""Convert between detector pixels and the sky: the camera's geometry, rotated and shifted to fit the measured stars.

The star table of payload `quality` has every star's pixel and sky position, from the match to a reference catalogue or,
without one, from the header. Both are affine maps of the field angles, so a few stars determine the map exactly. Only a
raw's own WCS may add a polynomial distortion.
"""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

import numpy as np
from numpy.typing import ArrayLike, NDArray

from payloads.astrometry.distortion import Distortion, fit_distortion
from payloads.astrometry.matching import PointMatch
from payloads.astrometry.mirrored_tables import PLACED_BY_WCS_COLUMN
from payloads.astrometry.projections import (
    Pointing,
    field_angles,
    fit_affine_to_wcs,
    fit_wcs_distortion,
    pixels_to_field_angle,
    project,
    unproject,
)
from payloads.difference.tiles import Tile, find_tiles
from rapid.base.text.plurals import pluralize
from rapid.definitions.camera.geometry import focal_plane_to_detector
from rapid.definitions.camera.models import Camera, Detector
from rapid.definitions.exposure.models import RawWcs
from rapid.errors import PayloadError

MAX_RMS_ARCSEC = 0.05
"""Maximum RMS residual of the fit. It is small because the table's sky positions come from this kind of transform."""
MIN_STARS = 4
N_NEWTON_ITERATIONS = 8
"""Iterations to invert the radial distortion, until only rounding errors remain."""
N_GRID_POINTS = 17
"""Points along a detector's side, used to find the tiles that it overlaps."""


@dataclass(frozen=True)
class DetectorWcs:
    """The WCS of one detector in one exposure: the transformation between its pixels and the sky.

    Attributes
    ----------
    centre_ra_deg, centre_dec_deg
        Centre of the tangent plane: the boresight of the header.
    matrix : ndarray of shape (2, 2), arcsec per degree
    offset_arcsec : ndarray of shape (2,)
        Plane coordinates (to the east, to the north) = matrix @ field angle + offset.
    distortion
        Offsets of the field angles [deg], if the raw's WCS has a distortion that the camera's definition lacks.
    """

    camera: Camera
    detector: Detector
    centre_ra_deg: float
    centre_dec_deg: float
    matrix: NDArray[np.float64]
    offset_arcsec: NDArray[np.float64]
    distortion: Distortion | None = None

    def to_plane(self, x_px: ArrayLike, y_px: ArrayLike) -> NDArray[np.float64]:
        """Return tangent-plane coordinates of pixels, shape (n, 2), arcsec."""
        angles = field_angles(self.camera, self.detector, x_px, y_px, self.distortion)
        return angles @ self.matrix.T + self.offset_arcsec

    def to_sky(self, x_px: ArrayLike, y_px: ArrayLike) -> tuple[NDArray[np.float64], NDArray[np.float64]]:
        """Return right ascension and declination of pixels [deg], arrays of shape (n,)."""
        centre = {"centre_ra_deg": self.centre_ra_deg, "centre_dec_deg": self.centre_dec_deg}
        return unproject(self.to_plane(x_px, y_px), **centre)

    def to_px(self, ra_deg: ArrayLike, dec_deg: ArrayLike) -> tuple[NDArray[np.float64], NDArray[np.float64]]:
        """Return the pixels of positions, arrays of shape (n,); they may be outside the detector."""
        points = project(ra_deg, dec_deg, centre_ra_deg=self.centre_ra_deg, centre_dec_deg=self.centre_dec_deg)
        angles = (points - self.offset_arcsec) @ np.linalg.inv(self.matrix).T
        pixels = focal_plane_to_detector(self.detector, *_to_focal_plane(self.camera, *angles.T))
        if self.distortion is not None and self.distortion.detector.id == self.detector.id:
            for _ in range(N_NEWTON_ITERATIONS):
                undistorted = angles - self.distortion.offsets_at(*pixels)
                pixels = focal_plane_to_detector(self.detector, *_to_focal_plane(self.camera, *undistorted.T))
        return pixels

    def apply_correction(self, match: PointMatch) -> "DetectorWcs":
        """Return a copy with the astrometric correction of ``match`` applied in the tangent plane."""
        zero, ex, ey = match.apply(np.array([[0.0, 0.0], [1.0, 0.0], [0.0, 1.0]]))
        linear = np.column_stack((ex - zero, ey - zero))
        return replace(self, matrix=linear @ self.matrix, offset_arcsec=linear @ self.offset_arcsec + zero)


def _to_focal_plane(
    camera: Camera, x_deg: NDArray[np.float64], y_deg: NDArray[np.float64]
) -> tuple[NDArray[np.float64], NDArray[np.float64]]:
    """Return focal-plane positions [mm] of field angles; the inverse of `focal_plane_to_field_angle`, by Newton."""
    distortion = np.polynomial.Polynomial(np.asarray(camera.radial_coefficients, np.float64))
    slope = distortion.deriv()
    nominal_mm_per_deg = 3600.0 / camera.plate_scale_arcsec_per_mm
    undistorted_radius_mm = np.hypot(x_deg, y_deg) * nominal_mm_per_deg
    r = undistorted_radius_mm.copy()
    for _ in range(N_NEWTON_ITERATIONS):
        r = r - (distortion(r) - undistorted_radius_mm) / slope(r)
    mm_per_deg = nominal_mm_per_deg * np.where(
        undistorted_radius_mm > 0, r / np.where(undistorted_radius_mm > 0, undistorted_radius_mm, 1.0), 1.0
    )
    return x_deg * mm_per_deg, y_deg * mm_per_deg


def fit_detector_wcs(
    camera: Camera,
    detector: Detector,
    *,
    ra_deg: float | None,
    dec_deg: float | None,
    stars: Mapping[str, Sequence[Any]] | None,
) -> DetectorWcs:
    """Recover the pixel-to-sky transform from the pixel and sky positions in a star table.

    Parameters
    ----------
    ra_deg, dec_deg
        Boresight of the header.
    stars
        Table ``stars`` of payload `quality`: ``x``, ``y``, ``ra_deg`` and ``dec_deg``.

    Raises
    ------
    PayloadError
        Raised if the table is not sufficient; the message says what is missing.
    """
    if ra_deg is None or dec_deg is None:
        raise PayloadError("the header has no pointing")
    table = stars or {}
    rows = [
        row
        for row in zip(*(table.get(name, ()) for name in ("x", "y", "ra_deg", "dec_deg")), strict=True)
        if all(value is not None and math.isfinite(value) for value in row)
    ]
    if len(rows) < MIN_STARS:
        raise PayloadError(
            f"only {pluralize(rows, 'star')} {'has' if len(rows) == 1 else 'have'} a sky position: {MIN_STARS} are needed"
        )
    x, y, ra, dec = np.array(rows, np.float64).T
    angles = np.column_stack((*pixels_to_field_angle(camera, detector, x, y), np.ones(len(x))))
    points = project(ra, dec, centre_ra_deg=ra_deg, centre_dec_deg=dec_deg)
    # Centred and scaled by their spread, because the angles of a detector far from the axis are nearly equal.
    middle, spread = angles[:, :2].mean(axis=0), max(float(angles[:, :2].std()), 1e-9)
    scaled = np.column_stack(((angles[:, :2] - middle) / spread, angles[:, 2]))
    solution, _, rank, singular = np.linalg.lstsq(scaled, points, rcond=None)
    if rank < 3 or singular[-1] < 1e-3 * singular[0]:
        raise PayloadError("the stars with a sky position are collinear")
    matrix, residuals, distortion = solution[:2].T / spread, points - scaled @ solution, None
    if PLACED_BY_WCS_COLUMN in table:
        distortion = fit_distortion(detector, x, y, residuals @ np.linalg.inv(matrix).T, unit_arcsec=3600.0)
        residuals = residuals if distortion is None else residuals - distortion.offsets_at(x, y) @ matrix.T
    rms = float(np.sqrt(np.mean(residuals**2)))
    if not rms <= MAX_RMS_ARCSEC:
        raise PayloadError(f"the stars' positions differ by {rms:.2f} arcsec from the camera's geometry")
    return DetectorWcs(camera, detector, ra_deg, dec_deg, matrix, solution[2] - matrix @ middle, distortion)


def make_detector_wcs_from_pointing(camera: Camera, detector: Detector, pointing: Pointing) -> DetectorWcs:
    """Return the pixel-to-sky transform of a detector for a pointing of the camera."""
    matrix = pointing.to_plane([1.0, 0.0], [0.0, 1.0]).T
    return DetectorWcs(camera, detector, pointing.ra_deg, pointing.dec_deg, matrix, np.zeros(2))


def make_detector_wcs_from_header(camera: Camera, detector: Detector, wcs: RawWcs) -> DetectorWcs:
    """Return the pixel-to-sky transform that corresponds to a raw's WCS."""
    affine = fit_affine_to_wcs(camera, detector, wcs)
    return DetectorWcs(camera, detector, *wcs.boresight_deg, *affine, fit_wcs_distortion(camera, detector, wcs))


def find_overlapping_tiles(detector_wcs: DetectorWcs, *, margin_px: float = 0.0) -> list[Tile]:
    """Return the tiles that a detector overlaps, with a margin on every side."""
    detector = detector_wcs.detector
    x, y = (
        np.linspace(-0.5 - margin_px, size - 0.5 + margin_px, N_GRID_POINTS)
        for size in (detector.width, detector.height)
    )
    return find_tiles(*detector_wcs.to_sky(*np.meshgrid(x, y)))
