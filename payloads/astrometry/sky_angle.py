"""Find the position angle of a mosaic camera whose header has the right pointing, but a stale angle or none.

A rotation about the boresight keeps a star's distance from it. So a CCD near the axis can try every angle against a small
part of the catalogue. The other CCDs would each have to read the whole field.
"""

import math
from collections.abc import Callable
from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from payloads.astrometry.catalogue import CatalogueStars
from payloads.astrometry.matching import AstrometricSolution, match_at_pointing, to_complex
from payloads.astrometry.projections import CoordinateArray, Pointing, project
from rapid.definitions.camera.models import Camera, Detector

MAX_AXIS_DISTANCE_DEG = 0.25
"""Largest distance of a CCD's centre from the axis. It includes five CCDs of LSSTCam and LSSTComCam."""
N_STARS, MAX_CATALOGUE_STARS = 40, 3000
ANGLE_STEP_DEG, MIN_CELL_ARCSEC = 0.5, 1.5
"""Step of the search, and the minimum size of the cells in which offsets are counted."""
MAX_OFFSET_ARCSEC = 60.0


def solve_sky_angle(
    camera: Camera,
    detector: Detector,
    pointing: Pointing,
    angles_deg: CoordinateArray,
    stars_around: Callable[[float, float, float], CatalogueStars],
) -> AstrometricSolution | None:
    """Match a CCD's stars at any position angle; None if that fails, or if the CCD is far from the axis.

    Parameters
    ----------
    angles_deg : ndarray of shape (n, 2)
        Field angles of the stars, brightest first.
    """
    if math.hypot(detector.x_mm, detector.y_mm) * camera.plate_scale_arcsec_per_mm / 3600.0 > MAX_AXIS_DISTANCE_DEG:
        return None
    points = to_complex(replace(pointing, angle_deg=0.0).to_plane(*angles_deg[:N_STARS].T))
    catalogue = stars_around(
        pointing.ra_deg, pointing.dec_deg, (float(np.abs(points).max()) + MAX_OFFSET_ARCSEC) / 3600.0
    )
    ra_deg, dec_deg = catalogue.ra_deg[:MAX_CATALOGUE_STARS], catalogue.dec_deg[:MAX_CATALOGUE_STARS]
    references = to_complex(project(ra_deg, dec_deg, centre_ra_deg=pointing.ra_deg, centre_dec_deg=pointing.dec_deg))

    turned = replace(pointing, angle_deg=_find_best_angle(points, references))
    return match_at_pointing(camera, detector, turned, angles_deg, stars_around, radius_arcsec=MAX_OFFSET_ARCSEC)


def _find_best_angle(points: NDArray[np.complex128], references: NDArray[np.complex128]) -> float:
    """Return the position angle at which the most pairs of a star and a reference have the same offset [deg]."""
    is_possible_pair = np.abs(np.abs(references) - np.abs(points)[:, None]) < MAX_OFFSET_ARCSEC
    point_indices, reference_indices = np.nonzero(is_possible_pair)
    paired_points, paired_references = points[point_indices], references[reference_indices]
    # At the step that is nearest to the right angle, the offsets still differ by this much across the CCD.
    cell_arcsec = max(float(np.abs(points - points.mean()).max()) * math.radians(ANGLE_STEP_DEG), MIN_CELL_ARCSEC)

    def count_votes(angle_deg: float) -> int:
        offsets = paired_references - paired_points * np.exp(-1j * math.radians(angle_deg))
        cells = np.round(offsets[np.abs(offsets) < MAX_OFFSET_ARCSEC] / cell_arcsec)
        return int(np.unique(cells, return_counts=True)[1].max(initial=0))

    return float(max(np.arange(0.0, 360.0, ANGLE_STEP_DEG).tolist(), key=count_votes))
