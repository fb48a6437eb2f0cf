"""Solve a small telescope's image when its header's angle or pointing is missing or wrong.

The steps are tried in order of cost: the orientation that was found last, a search for the orientation in the catalogue,
and astrometry.net. The last two identify the brightest stars, saturated ones included. Each step gives a pointing, at which
the measured stars are matched to the catalogue. If it has too few of them, the identified stars alone give the solution.
"""

import math
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from pathlib import Path
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from payloads.astrometry.astrometry_net import is_solver_installed
from payloads.astrometry.catalogue import CatalogueStars
from payloads.astrometry.distortion import Distortion
from payloads.astrometry.matching import AstrometricSolution, match_at_pointing, solve_from_pairs
from payloads.astrometry.orientation import Orientation, OrientationCache, fit_pointing, match_triangles
from payloads.astrometry.projections import CoordinateArray, Pointing, field_angles, project
from payloads.astrometry.sky_search import FAILURE_NOTE, MORE_STARS_FACTOR, FindBrightest, SkySearcher, may_overlap
from payloads.plugin import Frame
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.common_keys import has_rubin_headers
from rapid.definitions.exposure.models import ExposureInfo

StarsAround = Callable[[float, float, float], CatalogueStars]

SEARCH_RADIUS_IN_FIELD_RADII = 1.5
"""The catalogue is searched within this many radii of the field, which allows a pointing error of about one radius."""
TOLERANCE_PX = 3.0
"""Maximum distance between a star and its reference in the triangle search, before scale and distortion are fitted."""
N_IMAGES_BETWEEN_SEARCHES = 10
"""Number of images of a field for which the catalogue is not searched again after a failure."""


class _Identification(NamedTuple):
    """The field angles of some of the brightest stars [deg], shape (n, 2), and their indices in a catalogue."""

    angles_deg: CoordinateArray
    indices: NDArray[np.intp]
    catalogue: CatalogueStars


@dataclass
class _FailedSearch:
    """An image whose stars were not found in the catalogue, and the number of images that have been skipped since."""

    info: ExposureInfo
    n_stars: int
    n_references: int
    n_skipped: int = 0

    def would_repeat(self, info: ExposureInfo, n_stars: int, n_references: int) -> bool:
        """Return whether an image has no better chance: it shows the same field, and neither list has many more stars."""
        has_more = n_stars >= MORE_STARS_FACTOR * self.n_stars or n_references > MORE_STARS_FACTOR * self.n_references
        return self.n_skipped < N_IMAGES_BETWEEN_SEARCHES and not has_more and may_overlap(self.info, info)


def can_be_plate_solved(camera: Camera) -> bool:
    """Return whether a camera's images are solved if they match no catalogue: it has one detector, and is not Rubin's."""
    return len(camera.detectors) == 1 and not has_rubin_headers(camera)


class PlateSolver:
    """Solves the images of cameras with one detector.

    Parameters
    ----------
    folder
        Where orientations are remembered; None keeps them only in this process.
    """

    def __init__(self, folder: Path | None, *, use_astrometry_net: bool, max_pointing_error_arcsec: float) -> None:
        self._orientation_cache = OrientationCache(folder)
        self._sky_searcher = SkySearcher() if use_astrometry_net else None
        self._radius_arcsec = max_pointing_error_arcsec
        self._failed_search: _FailedSearch | None = None

    def solve(
        self,
        frame: Frame,
        header_pointing: Pointing | None,
        x_px: CoordinateArray,
        y_px: CoordinateArray,
        stars_around: StarsAround | None,
        distortion: Distortion | None,
        *,
        find_brightest: FindBrightest,
    ) -> AstrometricSolution | None:
        """Return the solution of an image; None if no step finds one.

        Parameters
        ----------
        header_pointing
            The pointing in the header; None if there is none.
        x_px, y_px : ndarray of shape (n,)
            The measured stars, brightest first.
        stars_around
            Returns the catalogue's stars around a position, within a radius [deg]; None without a catalogue.
        find_brightest
            Returns x and y of the brightest stars, measured or not. It is called only if a search is needed.
        """
        camera, detector = frame.camera, frame.detector
        angles = field_angles(camera, detector, x_px, y_px, distortion)

        def match(pointing: Pointing, scale: float, stars: StarsAround) -> AstrometricSolution | None:
            return match_at_pointing(
                camera, detector, pointing, angles, stars, radius_arcsec=self._radius_arcsec, scale=scale
            )

        def place(identified: _Identification | None) -> AstrometricSolution | None:
            if identified is None:
                return None
            paired_angles, indices, catalogue = identified
            pointing, scale = fit_pointing(paired_angles, catalogue.ra_deg[indices], catalogue.dec_deg[indices])
            return (match(pointing, scale, stars_around) if stars_around else None) or solve_from_pairs(
                pointing, scale, angles, catalogue, paired_angles_deg=paired_angles, paired_indices=indices
            )

        solution = None
        if header_pointing is not None and stars_around is not None:
            candidates = self._iter_last_pointings(frame, header_pointing)
            solution = next(filter(None, (match(*candidate, stars_around) for candidate in candidates)), None)
            if solution is None:
                brightest_angles = field_angles(camera, detector, *find_brightest(), distortion)
                solution = place(self._search_catalogue(frame, header_pointing, brightest_angles, stars_around))
        solution = solution or place(self._search_sky(frame, find_brightest, distortion))
        if solution is not None:
            turn_deg = solution.pointing.angle_deg - solution.match.rotation_deg - (frame.info.rotator_angle_deg or 0.0)
            self._orientation_cache.put(
                camera.name, Orientation(turn_deg % 360.0, solution.pointing.parity, solution.match.scale)
            )
        return solution

    def _iter_last_pointings(self, frame: Frame, header_pointing: Pointing) -> Iterator[tuple[Pointing, float]]:
        """Yield the pointings of the last orientation and of its meridian flip, with their scales."""
        if (last := self._orientation_cache.get(frame.camera.name)) is not None:
            for flip_deg in (0.0, 180.0):
                angle_deg = (header_pointing.angle_deg + last.turn_deg + flip_deg) % 360.0
                yield replace(header_pointing, angle_deg=angle_deg, parity=last.parity), last.scale

    def _search_sky(
        self, frame: Frame, find_brightest: FindBrightest, distortion: Distortion | None
    ) -> _Identification | None:
        """Identify the brightest stars with astrometry.net, unless the header has a plate solution."""
        camera, detector = frame.camera, frame.detector
        is_solved = frame.info.wcs is not None and ("A_ORDER" in frame.header or "PLTSOLVD" in frame.header)
        if self._sky_searcher is None or frame.sky_search == "never" or is_solved or not is_solver_installed():
            return None
        if (stars := self._sky_searcher.identify(frame, find_brightest)) is None:
            if self._sky_searcher.has_failed(frame.info):
                frame.metrics["plate_solver_note"] = FAILURE_NOTE
            return None
        angles, n_stars = field_angles(camera, detector, stars.x_px, stars.y_px, distortion), len(stars.x_px)
        index_stars = CatalogueStars(stars.ra_deg, stars.dec_deg, np.full(n_stars, np.nan))
        return _Identification(angles, np.arange(n_stars), index_stars)

    def _search_catalogue(
        self, frame: Frame, header_pointing: Pointing, angles: CoordinateArray, stars_around: StarsAround
    ) -> _Identification | None:
        """Identify the brightest stars in the catalogue around the header's pointing, at any rotation and parity."""
        camera, detector = frame.camera, frame.detector
        field_radius_arcsec = math.hypot(detector.width, detector.height) / 2 * camera.pixel_scale_arcsec
        radius_deg = (SEARCH_RADIUS_IN_FIELD_RADII * field_radius_arcsec + self._radius_arcsec) / 3600.0
        catalogue = stars_around(header_pointing.ra_deg, header_pointing.dec_deg, radius_deg)
        if (failed := self._failed_search) and failed.would_repeat(frame.info, len(angles), len(catalogue)):
            failed.n_skipped += 1
            return None
        references = project(
            catalogue.ra_deg,
            catalogue.dec_deg,
            centre_ra_deg=header_pointing.ra_deg,
            centre_dec_deg=header_pointing.dec_deg,
        )
        tolerance_arcsec = max(TOLERANCE_PX * camera.pixel_scale_arcsec, 1.5)
        pairs = match_triangles(3600.0 * angles, references, tolerance_arcsec=tolerance_arcsec)
        self._failed_search = _FailedSearch(frame.info, len(angles), len(catalogue)) if pairs is None else None
        return None if pairs is None else _Identification(angles[pairs[0]], pairs[1], catalogue)
