"""Solve a small telescope's image when its header's angle or pointing is missing or wrong.

The steps are tried in order of cost: the orientation that was found last, a search for the orientation in the catalogue,
and astrometry.net. Each gives a pointing, from which `payloads.astrometry.matching.solve_astrometry` makes the final match.
"""

import math
from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path

import numpy as np

from payloads.astrometry.astrometry_net import AstrometryNet
from payloads.astrometry.catalogue import CatalogueStars
from payloads.astrometry.distortion import Distortion
from payloads.astrometry.matching import (
    AstrometricSolution,
    CoordinateArray,
    Pointing,
    field_angles,
    match_at_pointing,
    project,
)
from payloads.astrometry.orientation import Orientation, OrientationCache, fit_pointing, match_triangles
from payloads.plugin import Frame

StarsAround = Callable[[float, float, float], CatalogueStars]

SEARCH_RADIUS_IN_FIELD_RADII = 1.5
"""The catalogue is searched within this many radii of the field, which allows a pointing error of about one radius."""
TOLERANCE_PX = 3.0
"""Maximum distance between a star and its reference in the triangle search, before scale and distortion are fitted."""


class PlateSolver:
    """Solves the images of cameras with one detector.

    Parameters
    ----------
    folder
        Where orientations are remembered; None keeps them only in this process.
    """

    def __init__(self, folder: Path | None, *, use_astrometry_net: bool, max_pointing_error_arcsec: float) -> None:
        self._orientation_cache = OrientationCache(folder)
        self._astrometry_net = AstrometryNet() if use_astrometry_net else None
        self._radius_arcsec = max_pointing_error_arcsec

    def solve(
        self,
        frame: Frame,
        header_pointing: Pointing | None,
        x_px: CoordinateArray,
        y_px: CoordinateArray,
        stars_around: StarsAround | None,
        distortion: Distortion | None,
    ) -> AstrometricSolution | None:
        """Return the solution of an image; None if no step finds one.

        Parameters
        ----------
        header_pointing
            The pointing in the header; None if there is none.
        x_px, y_px : ndarray of shape (n,)
            Stars, brightest first.
        stars_around
            Returns the catalogue's stars around a position, within a radius [deg]; None without a catalogue.
        """
        camera, detector = frame.camera, frame.detector
        angles = field_angles(camera, detector, x_px, y_px, distortion)

        def match(pointing: Pointing, scale: float, stars: StarsAround) -> AstrometricSolution | None:
            return match_at_pointing(
                camera, detector, pointing, angles, stars, radius_arcsec=self._radius_arcsec, scale=scale
            )

        solution = None
        if header_pointing is not None and stars_around is not None:
            candidates = self._iter_candidate_pointings(frame, header_pointing, angles, stars_around)
            solution = next(filter(None, (match(*candidate, stars_around) for candidate in candidates)), None)
        has_plate_solution_in_header = frame.info.wcs is not None and (
            "A_ORDER" in frame.header or "PLTSOLVD" in frame.header
        )
        if solution is None and self._astrometry_net is not None and not has_plate_solution_in_header:
            pixel_arcsec = camera.pixel_scale_arcsec if camera.has_pixel_scale else None
            identified = self._astrometry_net.identify(x_px, y_px, detector, pixel_arcsec=pixel_arcsec)
            if identified is not None:
                identified_angles = field_angles(camera, detector, identified.x_px, identified.y_px, distortion)
                pointing, scale = fit_pointing(identified_angles, identified.ra_deg, identified.dec_deg)
                index_stars = CatalogueStars(
                    identified.ra_deg, identified.dec_deg, np.full(len(identified.ra_deg), np.nan)
                )
                solution = match(pointing, scale, stars_around) if stars_around else None
                solution = solution or match(pointing, scale, lambda *_: index_stars)
        if solution is not None:
            turn_deg = solution.pointing.angle_deg - solution.match.rotation_deg - (frame.info.rotator_angle_deg or 0.0)
            self._orientation_cache.put(
                camera.name, Orientation(turn_deg % 360.0, solution.pointing.parity, solution.match.scale)
            )
        return solution

    def _iter_candidate_pointings(
        self, frame: Frame, header_pointing: Pointing, angles: CoordinateArray, stars_around: StarsAround
    ) -> Iterator[tuple[Pointing, float]]:
        """Yield possible pointings with their scales: the last orientation, its meridian flip, and a new search."""
        camera, detector = frame.camera, frame.detector
        if (last_orientation := self._orientation_cache.get(camera.name)) is not None:
            for flip_deg in (0.0, 180.0):
                angle_deg = (header_pointing.angle_deg + last_orientation.turn_deg + flip_deg) % 360.0
                yield (
                    replace(header_pointing, angle_deg=angle_deg, parity=last_orientation.parity),
                    last_orientation.scale,
                )
        field_radius_arcsec = math.hypot(detector.width, detector.height) / 2 * camera.pixel_scale_arcsec
        radius_deg = (SEARCH_RADIUS_IN_FIELD_RADII * field_radius_arcsec + self._radius_arcsec) / 3600.0
        catalogue = stars_around(header_pointing.ra_deg, header_pointing.dec_deg, radius_deg)
        references = project(
            catalogue.ra_deg,
            catalogue.dec_deg,
            centre_ra_deg=header_pointing.ra_deg,
            centre_dec_deg=header_pointing.dec_deg,
        )
        tolerance_arcsec = max(TOLERANCE_PX * camera.pixel_scale_arcsec, 1.5)
        if (pairs := match_triangles(3600.0 * angles, references, tolerance_arcsec=tolerance_arcsec)) is not None:
            yield fit_pointing(angles[pairs[0]], catalogue.ra_deg[pairs[1]], catalogue.dec_deg[pairs[1]])
