"""Find the stars of an earlier exposure again in a new one.

The telescope may have drifted, dithered or flipped at the meridian in between, and the field may have rotated.
"""

from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.astrometry.matching import match_points
from payloads.astrometry.projections import project, unproject
from payloads.measured import get_number
from payloads.quality import area_grid
from payloads.quality.area_grid import MIN_STARS_PER_AREA, Array
from payloads.verdict.features.inputs import DetectorLike, ReferenceExposure
from payloads.verdict.features.rotated_field import align_rotated
from payloads.verdict.features.star_list import StarList, read_pointing
from rapid.definitions.camera.models import Camera

MATCH_ATTEMPTS = ((60.0, 1.0), (60.0, 3.0), (300.0, 3.0))
"""Search radius and position tolerance of each matching attempt, in arcsec, or in pixels if a pixel is larger."""

MIN_MATCHED_FRACTION = 0.15
"""Minimum fraction of the stars that a match must pair. If a CCD is smaller than the search, a few pair by chance."""

MIN_STARS_TO_RECOGNISE = 12
"""Number of stars above which two exposures of the same field are certain to match."""

N_SHIFT_STARS, MIN_SHIFT_FRACTION = 15, 0.4
"""Number of brightest stars that vote for a pure translation, and the minimum fraction of them that must agree."""

MAX_CANDIDATES_PER_STAR = 2
"""If one exposure has few stars, the number of the other's brightest stars that are tried for each of them.

Two sources can be paired with two of fifteen stars by chance.
"""

MAX_DRIFT_PX = 20.0
"""Maximum shift at which the brightest stars of two sparse exposures count as the same star."""

Match = tuple[Array, NDArray[np.intp], NDArray[np.intp]]
"""The present positions of all reference stars, and the indices of the pairs in the reference and in the new exposure."""


class StarMatcher:
    """Matches the stars of an exposure to those of a reference exposure."""

    def __init__(
        self, rows: Sequence[DetectorLike], info: Mapping[str, Any], reference: ReferenceExposure, camera: Camera
    ) -> None:
        self.rows = rows
        self.reference = reference
        self.camera = camera
        self._info = info
        self._match_unit_arcsec = max(1.0, camera.pixel_scale_arcsec)

        self.pointing = read_pointing(info, camera)
        self.earlier_pointing = read_pointing(reference.info, camera)
        self.current_stars = StarList.from_rows(rows, info, camera)
        self.reference_stars = StarList.from_rows(reference.rows, reference.info, camera).at_gain(
            self.current_stars.gain
        )

    def match(self) -> Match:
        """Return the first match that succeeds, or an empty one."""
        return (
            self._match_by_voting(self.current_stars.measured, self.reference_stars.measured)
            or self._match_common_detectors()
            or self._match_without_headers()
            or self._match_brightest()
            or self._match_at_same_angle()
            or (np.zeros((0, 2)), np.zeros(0, np.intp), np.zeros(0, np.intp))
        )

    @property
    def is_conclusive(self) -> bool:
        """Whether both exposures have enough stars on the same pixels that a failed match implies a different field."""
        are_partly_measured = all(
            any("measured_rows" in row.areas for row in rows) for rows in (self.rows, self.reference.rows)
        )
        pointing, earlier_pointing = self.pointing, self.earlier_pointing
        offset = project(
            pointing.ra_deg,
            pointing.dec_deg,
            centre_ra_deg=earlier_pointing.ra_deg,
            centre_dec_deg=earlier_pointing.dec_deg,
        )
        if are_partly_measured and np.linalg.norm(offset) > area_grid.MATCH_RADIUS_ARCSEC:
            return False
        return min(map(len, self.find_stars_on_common_detectors())) >= MIN_STARS_TO_RECOGNISE

    @cached_property
    def _common_detectors(self) -> set[int]:
        return {row.detector for row in self.rows} & {row.detector for row in self.reference.rows}

    def find_stars_on_common_detectors(self) -> tuple[NDArray[np.intp], NDArray[np.intp]]:
        """Return the indices of the brightest present and reference stars on the detectors that both exposures have."""
        common = self._common_detectors
        return (
            self.current_stars.find_measured([row.detector in common for row in self.rows]),
            self.reference_stars.find_measured([row.detector in common for row in self.reference.rows]),
        )

    def _match_common_detectors(self) -> Match | None:
        """Match exposures with different CCD patterns, of whose brightest stars too few may be the same."""
        if len(self._common_detectors) == len(self.rows) == len(self.reference.rows):
            return None
        return self._match_by_voting(*self.find_stars_on_common_detectors())

    def _match_by_voting(self, current_indices: NDArray[np.intp], reference_indices: NDArray[np.intp]) -> Match | None:
        """Match some stars near the shift that the headers predict, allowing for a small rotation."""
        earlier_pointing = self.earlier_pointing
        # If only some bands of pixel rows (strips) were measured in one exposure, most stars of the other lie between them.
        smaller_fraction, larger_fraction = sorted(
            _measured_fraction(rows) for rows in (self.rows, self.reference.rows)
        )
        min_matches = MIN_MATCHED_FRACTION * min(len(reference_indices), len(current_indices))
        min_matches = min(min_matches, max(smaller_fraction / larger_fraction * min_matches, MIN_STARS_TO_RECOGNISE))
        centre = {"centre_ra_deg": self.pointing.ra_deg, "centre_dec_deg": self.pointing.dec_deg}
        for flip in (1.0, -1.0):
            sky = unproject(
                flip * self.reference_stars.plane,
                centre_ra_deg=earlier_pointing.ra_deg,
                centre_dec_deg=earlier_pointing.dec_deg,
            )
            positions = project(*sky, **centre) / self._match_unit_arcsec
            for radius, cell in MATCH_ATTEMPTS if np.isfinite(positions).all() else ():
                new_positions = self.current_stars.plane[current_indices] / self._match_unit_arcsec
                match = match_points(
                    positions[reference_indices], new_positions, radius_arcsec=radius, vote_radius_arcsec=cell
                )
                if match is not None and len(match.point_indices) >= min_matches:
                    return (
                        self._match_unit_arcsec * match.apply(positions),
                        reference_indices[match.point_indices],
                        current_indices[match.reference_indices],
                    )
        return None

    def _match_without_headers(self) -> Match | None:
        """Match by a translation or by a rotation, whichever pairs more stars."""
        matches = filter(None, (self._match_by_shift(self.reference_stars.plane), self._match_by_rotation()))
        return max(matches, key=lambda match: len(match[1]), default=None)

    @property
    def _tolerance_arcsec(self) -> float:
        fwhm = self.reference.features.psf.fwhm_arcsec.value if self.reference.features.psf else 0.0
        return max(2.0 * self.camera.pixel_scale_arcsec, 0.5 * fwhm)

    def _pair_stars(self, positions: Array) -> Match:
        """Pair the stars of this exposure with those of the reference, given the present positions of the latter."""
        current_indices, reference_indices = self.current_stars.measured, self.reference_stars.measured
        distance2 = area_grid.squared_distances(positions[reference_indices], self.current_stars.plane[current_indices])
        is_paired = distance2.min(axis=1) <= self._tolerance_arcsec**2
        return positions, reference_indices[is_paired], current_indices[distance2.argmin(axis=1)][is_paired]

    def _match_by_rotation(self) -> Match | None:
        current, reference = (
            stars.plane @ np.array([1.0, 1.0j]) for stars in (self.current_stars, self.reference_stars)
        )
        aligned = align_rotated(
            current[self.current_stars.measured],
            reference[self.reference_stars.measured],
            reference,
            tolerance=self._tolerance_arcsec,
        )
        return None if aligned is None else self._pair_stars(np.column_stack((aligned.real, aligned.imag)))

    def _match_by_shift(self, reference_plane: Array) -> Match | None:
        """Match by a pure translation of any size. This works with two stars, and with coordinates that are far off."""
        current_indices, reference_indices = self.current_stars.measured, self.reference_stars.measured
        n_voters = min(len(current_indices), len(reference_indices), N_SHIFT_STARS)
        if n_voters < 2:
            return None
        n_candidates = min(MAX_CANDIDATES_PER_STAR * n_voters, N_SHIFT_STARS)
        for flip in (1.0, -1.0):
            positions = flip * reference_plane
            shifts = (
                self.current_stars.plane[current_indices[:n_candidates], None]
                - positions[reference_indices[:n_candidates]]
            ).reshape(-1, 2)
            agrees = area_grid.squared_distances(shifts, shifts) <= self._tolerance_arcsec**2
            voters = agrees[agrees.sum(axis=1).argmax()]
            if voters.sum() >= max(min(MIN_STARS_PER_AREA, n_voters), MIN_SHIFT_FRACTION * n_voters):
                return self._pair_stars(positions + shifts[voters].mean(axis=0))
        return None

    def _match_brightest(self) -> Match | None:
        """Match the brightest star of a sparse field to the brightest of the reference, if it has hardly moved."""
        current_indices, reference_indices = self.current_stars.measured, self.reference_stars.measured
        if not 0 < min(len(current_indices), len(reference_indices)) <= MIN_STARS_PER_AREA:
            return None
        shift = self.current_stars.plane[current_indices[0]] - self.reference_stars.plane[reference_indices[0]]
        is_near = np.linalg.norm(shift) <= MAX_DRIFT_PX * self.camera.pixel_scale_arcsec
        return (self.reference_stars.plane + shift, reference_indices[:1], current_indices[:1]) if is_near else None

    def _match_at_same_angle(self) -> Match | None:
        """Match as if the camera had not rotated, because plate-solved and unsolved headers give different angles."""
        angle_deg = self._info.get("rotator_angle_deg")
        if angle_deg == self.reference.info.get("rotator_angle_deg"):
            return None
        unrotated_info = self.reference.info | {"rotator_angle_deg": angle_deg}
        return self._match_by_shift(StarList.from_rows(self.reference.rows, unrotated_info, self.camera).plane)


def _measured_fraction(rows: Sequence[DetectorLike]) -> float:
    """Return the fraction of the detectors' rows that were measured."""
    return sum(get_number(row.metrics, "measured_fraction") or 1.0 for row in rows) / len(rows) if rows else 1.0
