"""Find the sky positions of one CCD's stars, from the header's pointing corrected by a match to a catalogue.

This is a quick match; `payloads.astrometry.plate_solving` finds the pointing if the header's is missing or wrong.
Boresight and rotator angle in the header, with the camera's geometry and distortion, give the sky position of every
pixel within the pointing error. Each pair of a detected star and a nearby catalogue star counts as a *vote* for the
offset between them. Starting from the offset with the most votes, a shift, rotation and scale are fitted to the matched
pairs. An accuracy of half a pixel is enough to identify the stars and to measure the pointing error.
"""

import cmath
import math
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import NamedTuple

import numpy as np
from numpy.typing import ArrayLike, NDArray

from payloads import quantiles
from payloads.astrometry.catalogue import CatalogueStars
from payloads.astrometry.distortion import Distortion
from payloads.astrometry.neighbours import NeighbourSearch, poisson_tail
from payloads.astrometry.projections import (
    CoordinateArray,
    Pointing,
    field_angles,
    pixels_to_field_angle,
    project,
    unproject,
)
from rapid.definitions.camera.models import Camera, Detector

VOTE_RADIUS_ARCSEC = 3.0
"""Radius within which offsets count as votes for the same shift [arcsec].

A rotator error of half a degree changes the offset by this much across a CCD.
"""
MATCH_RADIUS_ARCSEC = (3.0, 1.5, 1.0)
"""Maximum distance of a matching catalogue star in each round of the fit [arcsec]."""
MAX_FALSE_MATCH_PROBABILITY = 1e-6
"""Maximum probability of a chance coincidence for an accepted match."""
MIN_MATCHES = 5
N_VOTING_STARS = 200
N_VOTING_CATALOGUE_STARS = 500
"""Number of brightest stars that vote, from the CCD and from the catalogue."""
N_FIRST_VOTERS, N_FIRST_CANDIDATES = 24, 48
"""The same numbers for a first, quick vote. It decides if half of these stars agree."""
N_DEEP_VOTERS, MAX_SATURATED_STARS = 60, 30_000
"""Number of a CCD's stars that vote among the fainter stars of a catalogue, and the number of these that are searched.

The bulge has 30 times the sky's mean density, or up to 20,000 saturated stars in and around a CCD of LSSTCam.
"""


@dataclass(frozen=True)
class PointMatch:
    """A similarity transformation from a set of points to reference points, and the matched pairs.

    Attributes
    ----------
    shift_arcsec : ndarray of shape (2,)
        Shift of the points' centre, east and north.
    rotation_deg
        From north through west (counter-clockwise as x to the right, y up).
    scale
        Scale factor from the points to the reference points.
    rms_arcsec
        Rms residual per coordinate after the fit.
    point_indices, reference_indices : ndarray of shape (n,), intp
        For each matched pair, its index in the points and its index in the reference points.
    false_match_probability
        Probability that this many pairs agree by chance.
    origin : ndarray of shape (2,)
        The mean of the points, about which they are rotated and scaled.
    """

    shift_arcsec: NDArray[np.float64]
    rotation_deg: float
    scale: float
    rms_arcsec: float
    point_indices: NDArray[np.intp]
    reference_indices: NDArray[np.intp]
    false_match_probability: float
    origin: NDArray[np.float64]

    def apply(self, points: CoordinateArray) -> CoordinateArray:
        """Return the transformed points."""
        origin, shift = complex(*self.origin), complex(*self.shift_arcsec)
        factor = cmath.rect(self.scale, math.radians(self.rotation_deg))
        return _from_complex(origin + shift + factor * (to_complex(points) - origin))


def to_complex(points: CoordinateArray) -> NDArray[np.complex128]:
    """Return points as x + 1j * y, so that a similarity is one multiplication and one addition."""
    return np.ascontiguousarray(points, np.float64).view(np.complex128)[:, 0]


def _from_complex(points: NDArray[np.complex128]) -> CoordinateArray:
    return points.view(np.float64).reshape(-1, 2)


class _Vote(NamedTuple):
    """The offset with the most pairs, their number, and its probability by chance."""

    offset: NDArray[np.float64]
    n_votes: int
    false_match_probability: float


def _find_most_voted_offset(
    points: CoordinateArray, references: CoordinateArray, radius_arcsec: float, vote_radius_arcsec: float
) -> _Vote | None:
    """Return the offset on which the most pairs agree; None if so many could agree by chance."""
    all_offsets = (to_complex(references) - to_complex(points)[:, None]).ravel()
    offsets = all_offsets[all_offsets.real**2 + all_offsets.imag**2 <= radius_arcsec**2]
    if not len(offsets):
        return None
    votes = NeighbourSearch(_from_complex(offsets), vote_radius_arcsec).count(_from_complex(offsets))
    best = int(votes.argmax())
    expected_votes = len(offsets) * min(1.0, (vote_radius_arcsec / radius_arcsec) ** 2)
    false_match_probability = poisson_tail(int(votes[best]), expected_votes) * len(offsets)
    if false_match_probability > MAX_FALSE_MATCH_PROBABILITY:
        return None
    voters = _from_complex(offsets[np.abs(offsets - offsets[best]) <= vote_radius_arcsec])
    return _Vote(quantiles.medians(voters.T), len(voters), false_match_probability)


def _vote_among_fainter_stars(
    points: CoordinateArray, references: CoordinateArray, radius_arcsec: float, vote_radius_arcsec: float
) -> _Vote | None:
    """Try ever fainter parts of a catalogue, because in the Milky Way all of its brightest stars are saturated."""
    first = N_VOTING_CATALOGUE_STARS // 2
    while first + N_VOTING_CATALOGUE_STARS // 2 < min(len(references), MAX_SATURATED_STARS):
        # The errors of the magnitudes spread the measured stars over a part that grows with the density.
        last = first + max(N_VOTING_CATALOGUE_STARS, first // 2)
        if vote := _find_most_voted_offset(
            points[:N_DEEP_VOTERS], references[first:last], radius_arcsec, vote_radius_arcsec
        ):
            return vote
        first = (first + last) // 2
    return None


def match_points(
    points: CoordinateArray,
    references: CoordinateArray,
    *,
    radius_arcsec: float,
    vote_radius_arcsec: float = VOTE_RADIUS_ARCSEC,
    may_be_crowded: bool = False,
) -> PointMatch | None:
    """Find the shift, small rotation and scale that transform points to reference points.

    Parameters
    ----------
    points, references : ndarray of shape (n, 2), (m, 2), arcsec
        Brightest first. Only the 200 and 500 brightest are used to find the offset, but all are matched.
    radius_arcsec
        Maximum shift that is searched.
    vote_radius_arcsec
        Radius within which offsets count as the same shift. A smaller radius needs fewer stars, but exact positions.
    may_be_crowded
        Whether fainter references are tried too, if the brightest give no offset.

    Returns
    -------
    match
        None if no offset is significant.
    """
    if len(points) < MIN_MATCHES or len(references) < MIN_MATCHES:
        return None
    radii = radius_arcsec, vote_radius_arcsec
    vote = _find_most_voted_offset(points[:N_FIRST_VOTERS], references[:N_FIRST_CANDIDATES], *radii)
    if vote is None or vote.n_votes < N_FIRST_VOTERS / 2:
        vote = _find_most_voted_offset(points[:N_VOTING_STARS], references[:N_VOTING_CATALOGUE_STARS], *radii)
    if vote is None and may_be_crowded:
        vote = _vote_among_fainter_stars(points, references, *radii)
    if vote is None:
        return None
    pairs, search = (np.zeros(0, np.intp), np.zeros(0, np.intp)), NeighbourSearch(references, max(MATCH_RADIUS_ARCSEC))
    match = PointMatch(vote.offset, 0.0, 1.0, math.nan, *pairs, vote.false_match_probability, points.mean(axis=0))
    for radius in MATCH_RADIUS_ARCSEC:
        earlier_pairs, pairs = pairs, search.pair_nearest(match.apply(points), radius)
        if len(pairs[0]) < MIN_MATCHES:
            return None
        if not all(map(np.array_equal, pairs, earlier_pairs)):  # The same pairs would give the same fit.
            match = _fit_similarity(points, references, pairs, match)
    return match


def _fit_similarity(
    points: CoordinateArray,
    references: CoordinateArray,
    pairs: tuple[NDArray[np.intp], NDArray[np.intp]],
    match: PointMatch,
) -> PointMatch:
    """Return a match with the similarity that fits some pairs. Outliers beyond three median distances are clipped."""
    (point_indices, reference_indices), origin = pairs, complex(*match.origin)
    for _ in range(2):
        matched, target = to_complex(points)[point_indices], to_complex(references)[reference_indices]
        centre, target_centre = matched.sum() / len(matched), target.sum() / len(target)
        u, v = matched - centre, target - target_centre
        factor = complex(np.vdot(u, v) / norm) if (norm := np.vdot(u, u).real) > 0 else 1.0 + 0.0j
        shift, distance = target_centre - origin - factor * (centre - origin), np.abs(factor * u - v)
        is_inlier = distance <= max(3.0 * quantiles.median(distance), 1e-6)
        if not MIN_MATCHES <= np.count_nonzero(is_inlier) < len(distance):
            break
        point_indices, reference_indices = point_indices[is_inlier], reference_indices[is_inlier]
        distance = distance[is_inlier]
    return replace(
        match,
        shift_arcsec=np.array([shift.real, shift.imag]),
        rotation_deg=math.degrees(cmath.phase(factor)),
        scale=abs(factor),
        point_indices=point_indices,
        reference_indices=reference_indices,
        rms_arcsec=math.sqrt(distance @ distance / (2 * len(distance))),
    )


@dataclass(frozen=True)
class AstrometricSolution:
    """The astrometric solution of one CCD.

    Attributes
    ----------
    ra_deg, dec_deg : ndarray of shape (n,)
        Positions of the stars.
    catalogue
        The catalogue's stars on and around the CCD.
    match
        Match of stars to the catalogue, in the tangent plane of the boresight.
    pointing
        The pointing and orientation at which the match was found.
    orientation_change
        How that orientation differs from the header's, such as "mirrored"; empty if it is the same.
    n_unmeasured_stars
        Number of stars on which the solution rests besides the pairs of ``match``, such as saturated ones.
    """

    ra_deg: CoordinateArray
    dec_deg: CoordinateArray
    catalogue: CatalogueStars
    match: PointMatch
    pointing: Pointing
    orientation_change: str
    n_unmeasured_stars: int = 0


def list_candidate_orientations(pointing: Pointing) -> list[tuple[Pointing, str]]:
    """Return the orientations to try, each with a description: the header's first, then its mirrored and rotated forms."""
    orientations = [(pointing, "")]
    seen = {(pointing.angle_deg % 360.0, pointing.parity)}
    for parity in (pointing.parity, -pointing.parity):
        for sign in (1, -1):
            for rotation_deg in (0, 90, 180, 270):
                angle = (sign * pointing.angle_deg + rotation_deg) % 360.0
                if (angle, parity) in seen:
                    continue
                seen.add((angle, parity))
                changes = [
                    "mirrored" if parity != pointing.parity else "",
                    "angle negated" if sign < 0 else "",
                    f"turned by {rotation_deg} deg" if rotation_deg else "",
                ]
                candidate = replace(pointing, angle_deg=angle, parity=parity)
                orientations.append((candidate, ", ".join(change for change in changes if change)))
    return orientations


def solve_astrometry(
    camera: Camera,
    detector: Detector,
    pointing: Pointing,
    x_px: ArrayLike,
    y_px: ArrayLike,
    stars_around: Callable[[float, float, float], CatalogueStars],
    *,
    radius_arcsec: float = 60.0,
    distortion: Distortion | None = None,
) -> AstrometricSolution | None:
    """Find the stars of a CCD in a catalogue.

    Parameters
    ----------
    x_px, y_px : array of shape (n,)
        Stars, brightest first.
    stars_around
        Returns the catalogue stars around a right ascension and declination, within a radius [deg].
    radius_arcsec
        Maximum pointing error.

    Returns
    -------
    solution
        None if the stars cannot be matched. The header's orientation is tried first, then mirrored and rotated ones,
        because such errors have occurred in headers.
    """
    angles = field_angles(camera, detector, x_px, y_px, distortion)
    for oriented, orientation_change in list_candidate_orientations(pointing):
        solution = match_at_pointing(
            camera,
            detector,
            oriented,
            angles,
            stars_around,
            radius_arcsec=radius_arcsec,
            is_likely_orientation=not orientation_change,
        )
        if solution is not None:
            return replace(solution, orientation_change=orientation_change)
    return None


def match_at_pointing(
    camera: Camera,
    detector: Detector,
    pointing: Pointing,
    angles_deg: CoordinateArray,
    stars_around: Callable[[float, float, float], CatalogueStars],
    *,
    radius_arcsec: float,
    scale: float = 1.0,
    is_likely_orientation: bool = True,
) -> AstrometricSolution | None:
    """Match stars to a catalogue at one orientation; see `solve_astrometry`.

    Parameters
    ----------
    angles_deg : ndarray of shape (n, 2)
        Field angles of the stars, brightest first.
    scale
        True pixel scale over that of the camera's definition.
    is_likely_orientation
        If True and the first attempt fails, try again with a smaller vote radius, which needs fewer stars.
    """
    centre = {"centre_ra_deg": pointing.ra_deg, "centre_dec_deg": pointing.dec_deg}
    detector_centre_deg = pixels_to_field_angle(camera, detector, (detector.width - 1) / 2, (detector.height - 1) / 2)
    pixel_arcsec = detector.pixel_mm * camera.plate_scale_arcsec_per_mm
    tolerance_scale = max(1.0, pixel_arcsec)  # the match tolerances grow with pixels larger than an arcsecond
    search_radius_deg = (
        0.51 * scale * pixel_arcsec * math.hypot(detector.width, detector.height) + radius_arcsec
    ) / 3600.0
    ra_deg, dec_deg = unproject(pointing.to_plane(*detector_centre_deg), **centre)
    catalogue = stars_around(float(ra_deg[0]), float(dec_deg[0]), search_radius_deg)
    points = pointing.to_plane(*angles_deg.T)
    references = project(catalogue.ra_deg, catalogue.dec_deg, **centre) / tolerance_scale
    scaled = points * scale / tolerance_scale
    radius = max(radius_arcsec / tolerance_scale, min(radius_arcsec, 20 * VOTE_RADIUS_ARCSEC))
    match = match_points(scaled, references, radius_arcsec=radius, may_be_crowded=is_likely_orientation)
    if (
        match is None and is_likely_orientation
    ):  # clouds or frost may leave few stars; a smaller radius makes their match significant
        match = match_points(scaled, references, radius_arcsec=radius, vote_radius_arcsec=MATCH_RADIUS_ARCSEC[-1])
    if match is None:
        return None
    origin = match.origin * tolerance_scale / scale
    match = replace(
        match,
        origin=origin,
        shift_arcsec=match.shift_arcsec * tolerance_scale + origin * (scale - 1.0),
        scale=match.scale * scale,
        rms_arcsec=match.rms_arcsec * tolerance_scale,
    )
    ra_deg, dec_deg = unproject(match.apply(points), **centre)
    return AstrometricSolution(ra_deg, dec_deg, catalogue, match, pointing, "")


def solve_from_pairs(
    pointing: Pointing,
    scale: float,
    angles_deg: CoordinateArray,
    catalogue: CatalogueStars,
    *,
    paired_angles_deg: CoordinateArray,
    paired_indices: NDArray[np.intp],
) -> AstrometricSolution:
    """Place stars by a pointing that was fitted to others, for a catalogue that has too few of the measured stars.

    Parameters
    ----------
    scale
        True pixel scale over that of the camera's definition.
    angles_deg : ndarray of shape (n, 2)
        Field angles of the stars to place.
    paired_angles_deg, paired_indices : ndarray of shape (m, 2), (m,)
        Field angles of the stars that gave the pointing, and their indices in the catalogue.
    """
    centre = {"centre_ra_deg": pointing.ra_deg, "centre_dec_deg": pointing.dec_deg}
    points = scale * pointing.to_plane(*angles_deg.T)
    references = project(catalogue.ra_deg, catalogue.dec_deg, **centre)
    residuals = scale * pointing.to_plane(*paired_angles_deg.T) - references[paired_indices]
    rms_arcsec = float(np.sqrt(np.mean(residuals**2)))
    radius_arcsec = max(3.0 * rms_arcsec, MATCH_RADIUS_ARCSEC[-1])
    pairs = NeighbourSearch(references, radius_arcsec).pair_nearest(points, radius_arcsec)
    match = PointMatch(np.zeros(2), 0.0, scale, rms_arcsec, *pairs, MAX_FALSE_MATCH_PROBABILITY, np.zeros(2))
    n_unmeasured_stars = len(np.setdiff1d(paired_indices, pairs[1]))
    return AstrometricSolution(*unproject(points, **centre), catalogue, match, pointing, "", n_unmeasured_stars)
