"""Find a camera's rotation and parity by matching triangles of stars, and remember them.

Triangles have the same shape at any rotation and scale, so neither the header's angle nor an exact focal length is needed.
"""

import contextlib
import json
import math
from dataclasses import dataclass
from itertools import combinations
from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np
from numpy.typing import NDArray

from payloads.astrometry.matching import MAX_FALSE_MATCH_PROBABILITY, MIN_MATCHES, to_complex
from payloads.astrometry.projections import CoordinateArray, Pointing, project, unproject
from rapid.base.runtime.atomic_files import write_atomically
from rapid.base.runtime.lazy_modules import lazy_module
from rapid.base.text.json_text import encode_json

if TYPE_CHECKING:
    from scipy import spatial, special
else:
    spatial, special = lazy_module("scipy.spatial"), lazy_module("scipy.special")

N_TRIANGLE_STARS = 16
N_TRIANGLE_REFERENCES = 80
"""Numbers of the brightest stars that form triangles. The reference stars cover several times the area of the image."""
N_CHECKED_STARS = 40
N_CHECKED_REFERENCES = 600
"""Numbers of the brightest stars with which a candidate solution is checked."""
MAX_CANDIDATES = 2000
MAX_SCALE_ERROR = 0.08
"""Maximum relative error of the camera's pixel scale."""

MatchedIndices = tuple[NDArray[np.intp], NDArray[np.intp]]


def _triangles(points: NDArray[np.complex128]) -> tuple[NDArray[np.intp], NDArray[np.float64]]:
    """Return the corners of all triangles and the lengths of the opposite sides, both of shape (n, 3), longest first."""
    corners = np.array(list(combinations(range(len(points)), 3)), dtype=np.intp)
    sides = np.abs(points[np.roll(corners, 1, axis=1)] - points[np.roll(corners, 2, axis=1)])
    order = np.argsort(-sides, axis=1)
    return np.take_along_axis(corners, order, axis=1), np.take_along_axis(sides, order, axis=1)


def match_triangles(
    points: CoordinateArray, references: CoordinateArray, *, tolerance_arcsec: float
) -> MatchedIndices | None:
    """Return the indices of the points and of their reference stars, at any shift, rotation and parity.

    Parameters
    ----------
    points, references : ndarray of shape (n, 2), (m, 2), arcsec
        Brightest first.
    tolerance_arcsec
        Maximum distance between a star and its reference.

    Returns
    -------
    pairs
        None unless a chance coincidence is very unlikely.
    """
    if min(len(points), len(references)) <= MIN_MATCHES:
        return None
    stars, reference_stars = to_complex(points[:N_CHECKED_STARS]), to_complex(references[:N_CHECKED_REFERENCES])
    corners, sides = _triangles(stars[:N_TRIANGLE_STARS])
    reference_corners, reference_sides = _triangles(reference_stars[:N_TRIANGLE_REFERENCES])
    is_large = sides[:, 2] > 10 * tolerance_arcsec
    corners, sides = corners[is_large], sides[is_large]
    with np.errstate(invalid="ignore"):  # a catalogue may list a star three times
        reference_shapes = np.nan_to_num(reference_sides[:, 1:] / reference_sides[:, :1])
    similar_triangles = spatial.cKDTree(reference_shapes).query_ball_point(
        sides[:, 1:] / sides[:, :1], tolerance_arcsec / sides[:, 0]
    )
    star_triangle_indices = np.repeat(
        np.arange(len(similar_triangles)), [len(indices) for indices in similar_triangles]
    )
    reference_triangle_indices = np.array([index for indices in similar_triangles for index in indices], dtype=np.intp)
    has_plausible_scale = (
        np.abs(reference_sides[reference_triangle_indices, 0] / sides[star_triangle_indices, 0] - 1) < MAX_SCALE_ERROR
    )
    star_triangles = corners[star_triangle_indices[has_plausible_scale]]
    reference_triangles = reference_corners[reference_triangle_indices[has_plausible_scale]]
    brightest = np.argsort(star_triangles.max(axis=1) * reference_triangles.max(axis=1), kind="stable")[:MAX_CANDIDATES]
    if not len(brightest):
        return None
    transformed = _transform_stars(
        stars, stars[star_triangles[brightest]], reference_stars[reference_triangles[brightest]]
    )
    tree = spatial.cKDTree(references[:N_CHECKED_REFERENCES])
    distance, nearest = (
        np.asarray(result)
        for result in tree.query(
            np.stack((transformed.real, transformed.imag), axis=-1), distance_upper_bound=tolerance_arcsec
        )
    )
    best = int(np.argmax(np.isfinite(distance).sum(axis=1)))
    matched = np.flatnonzero(np.isfinite(distance[best]))
    # The three corners match by construction, and do not count. The rate of chance matches uses the local density of
    # reference stars, because the match may lie in a cluster.
    radius = float(np.abs(transformed[best] - transformed[best].mean()).max())
    n_nearby = np.count_nonzero(np.abs(reference_stars - transformed[best].mean()) <= radius)
    expected_chance_matches = len(stars) * n_nearby * (tolerance_arcsec / radius) ** 2
    n_distinct = len(set(nearest[best, matched].tolist()))
    if (
        n_distinct <= MIN_MATCHES
        or special.pdtrc(n_distinct - 4, expected_chance_matches) * len(brightest) > MAX_FALSE_MATCH_PROBABILITY
    ):
        return None
    return matched, np.asarray(nearest[best, matched], dtype=np.intp)


def _transform_stars(
    stars: NDArray[np.complex128], star_triangles: NDArray[np.complex128], reference_triangles: NDArray[np.complex128]
) -> NDArray[np.complex128]:
    """Return the stars, shape (n_candidates, n_stars), under each similarity that takes one triangle to the other."""
    areas = [
        ((corners[:, 1] - corners[:, 0]).conj() * (corners[:, 2] - corners[:, 0])).imag
        for corners in (star_triangles, reference_triangles)
    ]
    is_mirrored = (areas[0] * areas[1] < 0)[:, None]
    star_triangles = np.where(is_mirrored, star_triangles.conj(), star_triangles)
    transformed = np.where(is_mirrored, stars.conj(), stars)
    origin, target = star_triangles.mean(axis=1, keepdims=True), reference_triangles.mean(axis=1, keepdims=True)
    factor = ((reference_triangles - target) * (star_triangles - origin).conj()).sum(axis=1) / (
        np.abs(star_triangles - origin) ** 2
    ).sum(axis=1)
    return np.asarray((transformed - origin) * factor[:, None] + target)


def fit_pointing(
    angles_deg: CoordinateArray, ra_deg: CoordinateArray, dec_deg: CoordinateArray
) -> tuple[Pointing, float]:
    """Return the pointing that maps field angles, shape (n, 2), to sky positions, and the ratio of true to assumed scale."""
    centre = {"centre_ra_deg": float(ra_deg[0]), "centre_dec_deg": float(dec_deg[0])}
    for _ in range(3):  # the tangent point moves to the boresight
        plane = to_complex(project(ra_deg, dec_deg, **centre))
        fits = []
        for parity in (1, -1):
            design = np.column_stack((3600.0 * angles_deg @ (parity, 1j), np.ones(len(plane))))
            solution = np.linalg.lstsq(design, plane, rcond=None)[0]
            fits.append(
                (float(np.abs(design @ solution - plane).sum()), parity, complex(solution[0]), complex(solution[1]))
            )
        _, parity, factor, boresight = min(fits, key=lambda fit: fit[0])
        ra, dec = unproject(np.array([[boresight.real, boresight.imag]]), **centre)
        centre = {"centre_ra_deg": float(ra[0]), "centre_dec_deg": float(dec[0])}
    angle_deg = -math.degrees(math.atan2(factor.imag, factor.real)) % 360.0
    return Pointing(centre["centre_ra_deg"], centre["centre_dec_deg"], angle_deg, parity), abs(factor)


@dataclass(frozen=True)
class Orientation:
    """The orientation of a camera on the sky.

    Attributes
    ----------
    turn_deg
        Position angle of the camera minus the angle in the header. A missing header angle counts as 0.
    scale
        Ratio of the true pixel scale to that in the camera definition.
    """

    turn_deg: float
    parity: int
    scale: float


class OrientationCache:
    """The last orientation of each camera. With a folder, it is shared with other workers and survives a restart."""

    def __init__(self, folder: Path | None) -> None:
        self._folder = folder
        self._orientations: dict[str, Orientation] = {}

    def get(self, camera: str) -> Orientation | None:
        """Return a camera's orientation; None if none was found yet."""
        if self._folder is not None:
            with contextlib.suppress(
                OSError, ValueError, TypeError, KeyError
            ):  # without a readable file, it is solved again
                stored = json.loads(self._path(self._folder, camera).read_text(encoding="utf-8"))
                turn_deg, parity, scale = float(stored["turn_deg"]), stored["parity"], float(stored["scale"])
                if math.isfinite(turn_deg) and parity in {1, -1} and 0.5 < scale < 2.0:
                    return Orientation(turn_deg, parity, scale)
        return self._orientations.get(camera)

    def put(self, camera: str, orientation: Orientation) -> None:
        """Remember a camera's orientation."""
        self._orientations[camera] = orientation
        if self._folder is not None:
            with contextlib.suppress(OSError):  # the orientation is still kept in memory
                write_atomically(self._path(self._folder, camera), encode_json(vars(orientation)))

    @staticmethod
    def _path(folder: Path, camera: str) -> Path:
        return folder / f"orientation-{camera}.json"
