"""Compare the stars of an exposure with those of an earlier one of the same field, where there is no reference catalogue.

The earlier exposure takes the place of the catalogue, so that the same code finds extinction, missing stars and wrong
fields. The telescope may have drifted, dithered or flipped at the meridian in between, and the field may have rotated.
"""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property, lru_cache
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.astrometry.matching import Pointing, match_points, project, unproject
from payloads.astrometry.neighbours import NeighbourSearch
from payloads.gaussian import MAD_TO_SIGMA
from payloads.measured import as_finite_float
from payloads.quality import area_grid
from payloads.quality.area_grid import EDGE_MARGIN_PX, MIN_STARS_PER_AREA, N_AREAS, Array
from payloads.quantiles import median, median_by_group
from payloads.verdict.features.inputs import DetectorLike, DetectorRow, ReferenceExposure, read_gain
from payloads.verdict.features.models import Estimate
from payloads.verdict.features.rotated_field import align_rotated
from payloads.verdict.features.units import find_ratio
from payloads.verdict.identity_cache import cache_by_identity
from rapid.definitions.camera.geometry import detector_to_focal_plane, focal_plane_to_field_angle
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.stored_metadata import StoredMetadata

MATCH_ATTEMPTS = ((60.0, 1.0), (60.0, 3.0), (300.0, 3.0))
"""Search radius and position tolerance of each matching attempt, in arcsec, or in pixels if a pixel is larger."""
MIN_MATCHED_FRACTION = 0.15
"""Minimum fraction of the stars that a match must pair. If a CCD is smaller than the search, a few pair by chance."""
MAX_MATCHED_STARS = 1000
"""Number of brightest stars that are used to find the shift and rotation between two exposures."""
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
MIN_RANKED_LOSS_MAG, RANKED_ERROR_MAG = 0.7, 0.2
"""Minimum extinction that is accepted from unmatched stars compared by brightness rank, and its error.

The ranks are uncertain, because some stars may be saturated or off the CCDs in one of the exposures.
"""
SINGLE_STAR_ERROR_MAG = 0.015
"""Minimum error of one star, from scintillation and errors of the flat."""
VARIABLE_STAR_ERROR_MAG = 0.06
"""Additional error of a measurement from one or two stars, which may be variable."""
STAR_COLUMNS = ("star_x", "star_y", "star_mag", "star_core_mag")
APERTURE_SIGMAS = 4.7
"""Radius of the photometric aperture in units of the PSF's sigma: two FWHM."""
CORE_NOISE_RATIO, CORE_ERROR_MAG = 0.5, 0.03
"""Noise of a core magnitude relative to that of an aperture magnitude, and its error from changes of the PSF."""

_Match = tuple[Array, NDArray[np.intp], NDArray[np.intp]]
"""The present positions of all reference stars, and the indices of the pairs in the reference and in the new exposure."""


@dataclass(frozen=True)
class _Stars:
    """The sources that `payloads.quality.areas` has listed for an exposure, brightest first.

    Attributes
    ----------
    row : ndarray of shape (n,)
        Index of the result that lists the source.
    plane : ndarray of shape (n, 2)
        Positions in a tangent plane of the sky [arcsec].
    field_deg : ndarray of shape (n, 2)
        Field angles.
    """

    row: NDArray[np.intp]
    plane: Array
    mag: Array
    core_mag: Array
    error_mag: Array
    field_deg: Array
    gain: float | None

    @classmethod
    def from_rows(cls, rows: Sequence[DetectorLike], info: Mapping[str, Any], camera: Camera) -> "_Stars":
        """Read the stars. Those of a reference exposure, which serves many later ones, are read only once."""
        arguments = _read_pointing(info, camera), StoredMetadata(info).exposure_time_s
        return _read_stars_once(_SameObjects(rows, camera), *arguments)

    @classmethod
    def read(
        cls, rows: Sequence[DetectorLike], camera: Camera, pointing: Pointing, exposure_time_s: float | None
    ) -> "_Stars":
        """Read the stars without the cache."""
        tables = [np.zeros((5, 0))]
        for index, row in enumerate(rows):
            if row.areas.get("star_x") and row.detector in camera.by_id:
                x, y, *magnitudes = np.array([row.areas[name] for name in STAR_COLUMNS], dtype=np.float64)
                position_mm = detector_to_focal_plane(camera.by_id[row.detector], x, y)
                tables.append(np.array((np.full(len(x), index), *position_mm, *magnitudes)))
        table = np.concatenate(tables, axis=1)
        indices, x_mm, y_mm, mag, core_mag = table[:, np.argsort(table[4], kind="stable")]
        row_indices, field_deg = indices.astype(np.intp), focal_plane_to_field_angle(camera, x_mm, y_mm)
        plane, error_mag = pointing.to_plane(*field_deg), _predict_errors(rows, row_indices, mag, exposure_time_s)
        return cls(row_indices, plane, mag, core_mag, error_mag, np.column_stack(field_deg), read_gain(rows, camera))

    def at_gain(self, gain: float | None) -> "_Stars":
        """Return the stars with the magnitudes that another gain would have given."""
        offset_mag = 2.5 * math.log10(find_ratio(gain, self.gain))
        return replace(self, mag=self.mag - offset_mag, core_mag=self.core_mag - offset_mag) if offset_mag else self

    @cached_property
    def measured(self) -> NDArray[np.intp]:
        """The indices of the brightest sources whose flux was measured, which are certainly stars."""
        return np.flatnonzero(np.isfinite(self.mag))[:MAX_MATCHED_STARS]

    def find_measured(self, is_chosen_row: Sequence[bool]) -> NDArray[np.intp]:
        """Return what `measured` would be if there were only some of the results."""
        is_chosen = np.array(is_chosen_row, np.bool_)[self.row]
        return np.flatnonzero(np.isfinite(self.mag) & is_chosen)[:MAX_MATCHED_STARS]


class _SameObjects:
    """The results of an exposure and their camera, as a key that equals only one with the very same objects."""

    def __init__(self, rows: Sequence[DetectorLike], camera: Camera) -> None:
        self.rows, self.camera = tuple(rows), camera  # kept alive, so that no other object can get one of their ids
        self._ids = tuple(map(id, (camera, *rows)))

    def __hash__(self) -> int:
        return hash(self._ids)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, _SameObjects) and self._ids == other._ids


@lru_cache(maxsize=4)
def _read_stars_once(objects: _SameObjects, pointing: Pointing, exposure_time_s: float | None) -> _Stars:
    return _Stars.read(objects.rows, objects.camera, pointing, exposure_time_s)


@dataclass(frozen=True)
class _Layout:
    """A linear map from field angles to the pixels of each detector of a camera.

    Attributes
    ----------
    size_px, centre_deg : ndarray of shape (n_detectors, 2)
    to_pixels : ndarray of shape (n_detectors, 2, 2)
        Converts a row vector from the centre [deg] to pixels.
    reach_deg
        Distance from the centre within which every detector ends.
    """

    index_by_id: dict[int, int]
    size_px: Array
    centre_deg: Array
    to_pixels: Array
    reach_deg: float


@cache_by_identity
def _lay_out_detectors(camera: Camera) -> _Layout:
    size = np.array([(detector.width, detector.height) for detector in camera.detectors], dtype=np.float64)
    points = np.array([[0.2, 0.2], [0.8, 0.2], [0.2, 0.8], [0.8, 0.8]]) * size[:, None]
    points_mm = np.hstack([detector_to_focal_plane(d, *xy.T) for d, xy in zip(camera.detectors, points, strict=True)])
    field_deg = np.column_stack(focal_plane_to_field_angle(camera, *points_mm)).reshape(-1, 4, 2)
    centre = field_deg.mean(axis=1)
    offsets = field_deg - centre[:, None]
    reach_deg = float(np.linalg.norm(offsets, axis=2).max()) / 0.6  # the points are at 0.6 of the way to the corners
    index_by_id = {detector.id: index for index, detector in enumerate(camera.detectors)}
    return _Layout(index_by_id, size, centre, np.linalg.pinv(offsets) @ points, reach_deg)


class StarComparison:
    """The stars of an exposure, matched to those of a reference exposure.

    Attributes
    ----------
    dimming_mag : ndarray of shape (n_matched,)
        How much fainter each matched star is than in the reference; empty if the field was not recognised.
    shift_arcsec
        Median distance by which the matched stars have moved across the focal plane.
    """

    def __init__(
        self, rows: Sequence[DetectorLike], info: Mapping[str, Any], reference: ReferenceExposure, camera: Camera
    ) -> None:
        self.rows, self.reference, self.camera = rows, reference, camera
        self.pointing, self.earlier_pointing = _read_pointing(info, camera), _read_pointing(reference.info, camera)
        self.current_stars = _Stars.from_rows(rows, info, camera)
        gain = self.current_stars.gain
        self.reference_stars = _Stars.from_rows(reference.rows, reference.info, camera).at_gain(gain)
        self._exposure_time_s = StoredMetadata(info).exposure_time_s
        self._match_unit_arcsec = max(1.0, camera.pixel_scale_arcsec)
        match = self._match_by_voting(self.current_stars.measured, self.reference_stars.measured)
        match = match or self._match_common_detectors() or self._match_without_headers() or self._match_brightest()
        if match is None and (angle := info.get("rotator_angle_deg")) != reference.info.get("rotator_angle_deg"):
            # The camera may not have rotated: plate-solved and unsolved headers give different angles. Try the same angle.
            unrotated_info = reference.info | {"rotator_angle_deg": angle}
            self.reference_stars = _Stars.from_rows(reference.rows, unrotated_info, camera).at_gain(gain)
            match = self._match_by_shift()
        self.expected_positions, reference_indices, current_indices = match or (
            np.zeros((0, 2)),
            np.zeros(0, np.intp),
            np.zeros(0, np.intp),
        )
        self.dimming_mag = self.current_stars.mag[current_indices] - self.reference_stars.mag[reference_indices]
        shifts_deg = self.current_stars.field_deg[current_indices] - self.reference_stars.field_deg[reference_indices]
        self.shift_arcsec = 3600.0 * median(np.hypot(*shifts_deg.T)) if len(shifts_deg) else 0.0
        self._error_mag = np.hypot(
            self.current_stars.error_mag[current_indices], self.reference_stars.error_mag[reference_indices]
        )

    @property
    def is_matched(self) -> bool:
        """Whether the field was recognised."""
        return len(self.dimming_mag) > 0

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
        return min(map(len, self._find_stars_on_common_detectors())) >= MIN_STARS_TO_RECOGNISE

    def measure_dimming(self) -> Estimate | None:
        """Return how much fainter the stars are than in the reference; None if the field was not recognised."""
        if not self.is_matched:
            return None
        # The weighted median ignores variable stars and blends, and the weighted mean around it is more precise.
        order = np.argsort(self.dimming_mag)
        values, errors = self.dimming_mag[order], self._error_mag[order]
        middle = values[np.searchsorted(np.cumsum(1.0 / errors), 0.5 * np.sum(1.0 / errors))]
        errors = errors * max(MAD_TO_SIGMA * median(np.abs(values - middle) / errors), 1.0)
        weights = (np.abs(values - middle) < 2.5 * errors) / errors**2
        error = math.hypot(1.1 / math.sqrt(weights.sum()), VARIABLE_STAR_ERROR_MAG * (len(values) < MIN_STARS_PER_AREA))
        return Estimate(value=float(np.average(values, weights=weights)), error=error)

    def estimate_dimming_by_rank(self) -> Estimate | None:
        """Return the extinction of a cloud so thick that too few stars are left to match; None for other exposures."""
        current_mags, reference_mags = (
            np.sort(stars.mag[stars.measured]) for stars in (self.current_stars, self.reference_stars)
        )
        if not MIN_STARS_PER_AREA <= len(current_mags) < min(len(reference_mags) / 2, MIN_STARS_TO_RECOGNISE):
            return None
        dimming = median(current_mags - reference_mags[: len(current_mags)])
        return Estimate(value=dimming, error=RANKED_ERROR_MAG) if dimming > MIN_RANKED_LOSS_MAG else None

    @cached_property
    def _common_detectors(self) -> set[int]:
        return {row.detector for row in self.rows} & {row.detector for row in self.reference.rows}

    def _find_stars_on_common_detectors(self) -> tuple[NDArray[np.intp], NDArray[np.intp]]:
        """Return the indices of the brightest present and reference stars on the detectors that both exposures have."""
        common = self._common_detectors
        return (
            self.current_stars.find_measured([row.detector in common for row in self.rows]),
            self.reference_stars.find_measured([row.detector in common for row in self.reference.rows]),
        )

    def _match_common_detectors(self) -> _Match | None:
        """Match exposures with different CCD patterns, of whose brightest stars too few may be the same."""
        if len(self._common_detectors) == len(self.rows) == len(self.reference.rows):
            return None
        return self._match_by_voting(*self._find_stars_on_common_detectors())

    def _match_by_voting(self, current_indices: NDArray[np.intp], reference_indices: NDArray[np.intp]) -> _Match | None:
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

    def _match_without_headers(self) -> _Match | None:
        """Match by a translation or by a rotation, whichever pairs more stars."""
        matches = filter(None, (self._match_by_shift(), self._match_by_rotation()))
        return max(matches, key=lambda match: len(match[1]), default=None)

    @property
    def _tolerance_arcsec(self) -> float:
        fwhm = self.reference.features.psf.fwhm_arcsec.value if self.reference.features.psf else 0.0
        return max(2.0 * self.camera.pixel_scale_arcsec, 0.5 * fwhm)

    def _pair_stars(self, positions: Array) -> _Match:
        """Pair the stars of this exposure with those of the reference, given the present positions of the latter."""
        current_indices, reference_indices = self.current_stars.measured, self.reference_stars.measured
        distance2 = area_grid.squared_distances(positions[reference_indices], self.current_stars.plane[current_indices])
        is_paired = distance2.min(axis=1) <= self._tolerance_arcsec**2
        return positions, reference_indices[is_paired], current_indices[distance2.argmin(axis=1)][is_paired]

    def _match_by_rotation(self) -> _Match | None:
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

    def _match_by_shift(self) -> _Match | None:
        """Match by a pure translation of any size. This works with two stars, and with coordinates that are far off."""
        current_indices, reference_indices = self.current_stars.measured, self.reference_stars.measured
        n_voters = min(len(current_indices), len(reference_indices), N_SHIFT_STARS)
        if n_voters < 2:
            return None
        n_candidates = min(MAX_CANDIDATES_PER_STAR * n_voters, N_SHIFT_STARS)
        for flip in (1.0, -1.0):
            positions = flip * self.reference_stars.plane
            shifts = (
                self.current_stars.plane[current_indices[:n_candidates], None]
                - positions[reference_indices[:n_candidates]]
            ).reshape(-1, 2)
            agrees = area_grid.squared_distances(shifts, shifts) <= self._tolerance_arcsec**2
            voters = agrees[agrees.sum(axis=1).argmax()]
            if voters.sum() >= max(min(MIN_STARS_PER_AREA, n_voters), MIN_SHIFT_FRACTION * n_voters):
                return self._pair_stars(positions + shifts[voters].mean(axis=0))
        return None

    def _match_brightest(self) -> _Match | None:
        """Match the brightest star of a sparse field to the brightest of the reference, if it has hardly moved."""
        current_indices, reference_indices = self.current_stars.measured, self.reference_stars.measured
        if not 0 < min(len(current_indices), len(reference_indices)) <= MIN_STARS_PER_AREA:
            return None
        shift = self.current_stars.plane[current_indices[0]] - self.reference_stars.plane[reference_indices[0]]
        is_near = np.linalg.norm(shift) <= MAX_DRIFT_PX * self.camera.pixel_scale_arcsec
        return (self.reference_stars.plane + shift, reference_indices[:1], current_indices[:1]) if is_near else None

    def _find_expected(self) -> tuple[NDArray[np.intp], NDArray[np.intp], NDArray[np.intp]]:
        """Return the reference stars that fall on the measured rows of the detectors, by detector and brightest first.

        For each, return the index of the detector's result, its own index, and its area on the detector.
        """
        layout = _lay_out_detectors(self.camera)
        indices = np.array([layout.index_by_id[result.detector] for result in self.rows])
        field_deg = self.expected_positions @ self.pointing.to_plane((1.0, 0.0), (0.0, 1.0)).T / 3600.0**2
        centre = layout.centre_deg[indices]
        low, high = (centre.T[:, :, None] + sign * layout.reach_deg for sign in (-1, 1))
        x_deg, y_deg = field_deg.T.copy()
        is_near = (x_deg > low[0]) & (x_deg < high[0]) & (y_deg > low[1]) & (y_deg < high[1])
        row, star = np.divmod(np.flatnonzero(is_near), len(x_deg))  # `np.nonzero` is slow in two dimensions.
        width, height = layout.size_px[indices[row]].T
        dx, y = np.einsum("ni,nij->jn", field_deg[star] - centre[row], layout.to_pixels[indices[row]])
        y += height / 2
        is_measured = (y > EDGE_MARGIN_PX) & (y < height - EDGE_MARGIN_PX)
        for index, result in enumerate(self.rows):
            if limits := [value for value in result.areas.get("measured_rows", ()) if value is not None]:
                (first, last), on_ccd = np.reshape(limits, (-1, 2)).T, slice(*np.searchsorted(row, (index, index + 1)))
                is_in_strip = (y[on_ccd, None] > first + EDGE_MARGIN_PX) & (y[on_ccd, None] < last - EDGE_MARGIN_PX)
                is_measured[on_ccd] = is_in_strip.any(axis=1)
        area = area_grid.find_area(dx + width / 2, y, (height, width))
        is_expected = is_measured & (np.abs(dx) < width / 2 - EDGE_MARGIN_PX) & (area >= 0)
        return row[is_expected], star[is_expected], area[is_expected]

    @cached_property
    def _fwhm_arcsec(self) -> Array:
        """The FWHM on each detector; 0 if it is unknown."""
        return _read_or_zero(self.rows, "psf_fwhm_arcsec")

    @cached_property
    def _close_pairs(self) -> tuple[NDArray[np.intp], NDArray[np.intp], Array]:
        """The indices of all present and reference stars that could be the same, and their squared distances."""
        radius = max(area_grid.MATCH_RADIUS_ARCSEC, self.camera.pixel_scale_arcsec, float(self._fwhm_arcsec.max()))
        return NeighbourSearch(self.expected_positions, radius).find_pairs(self.current_stars.plane)

    def compare_cores(self, dimming_mag: float) -> tuple[Array, Array]:
        """Return the change of the core magnitude of each reference star that is found again, and its error.

        ``dimming_mag`` is the change of the typical star.
        """
        current, reference, (star, known, distance2) = self.current_stars, self.reference_stars, self._close_pairs
        fwhm, is_measured = self._fwhm_arcsec[current.row], np.zeros(len(reference.mag), np.bool_)
        is_measured[reference.measured] = True
        is_near = is_measured[known] & (distance2 <= np.maximum(self.camera.pixel_scale_arcsec, fwhm[star] / 2) ** 2)
        partner = _find_nearest(star[is_near], known[is_near], distance2[is_near], len(fwhm))
        change = current.core_mag - reference.core_mag[partner]
        is_compared = (partner >= 0) & np.isfinite(change) & _is_isolated(current.plane, current.row, fwhm)
        expected_mag = reference.core_mag[partner] + dimming_mag
        error_now = _predict_errors(self.rows, current.row, expected_mag, self._exposure_time_s)
        noise_mag = CORE_NOISE_RATIO * np.hypot(error_now, reference.error_mag[partner])
        return change[is_compared], np.hypot(noise_mag, CORE_ERROR_MAG)[is_compared]

    def _find_partners(self, row: NDArray[np.intp], expected: NDArray[np.intp]) -> NDArray[np.intp]:
        """Return the present star that each one of `_find_expected` is on its own detector; -1 for a missing one."""
        star, known, distance2 = self._close_pairs
        star_row, n_known = self.current_stars.row[star], len(self.expected_positions)
        keys, pair_keys = np.append(row * n_known + expected, -1), star_row * n_known + known
        place = np.searchsorted(keys[:-1], pair_keys)
        radius = np.maximum(area_grid.MATCH_RADIUS_ARCSEC, self._fwhm_arcsec[star_row])
        is_near = (keys[place] == pair_keys) & (distance2 <= radius**2)
        return _find_nearest(place[is_near], star[is_near], distance2[is_near], len(row))

    def compare_by_area(self, *, min_unchanged_flux: float = 1.0) -> list[DetectorRow]:
        """Return the detectors' results with the relative flux and the missing stars of their areas.

        A star counts as unchanged if its relative flux is between ``min_unchanged_flux`` and the inverse of that.
        """
        current, reference, n_rows = self.current_stars, self.reference_stars, len(self.rows)
        row, expected, area = self._find_expected()
        positions, reference_mag = self.expected_positions[expected], reference.mag[expected]
        partner = self._find_partners(row, expected)
        brightening_mag = np.where(partner >= 0, reference_mag - current.mag[partner], np.nan)
        is_matched = np.isfinite(brightening_mag)
        ccd_mag = median_by_group(brightening_mag[is_matched], row[is_matched], n_rows, min_size=MIN_STARS_PER_AREA)
        expected_mag = reference.core_mag[expected] - ccd_mag[row]
        ranges_mag = np.array([result.areas.get("star_range_mag", (None, None)) for result in self.rows], np.float64)
        brightest, faintest = ranges_mag[row].T
        # A source without a total flux may have been a hot pixel or a fragment of a streak.
        must_be_detectable = np.isfinite(reference_mag) & (expected_mag < faintest) & ~(expected_mag < brightest)
        must_be_detectable &= _is_isolated(positions, row, self._fwhm_arcsec[row])
        core = np.where(partner >= 0, 10.0 ** (0.4 * (expected_mag - current.core_mag[partner])), 0.0)
        light = 10.0 ** (0.4 * (brightening_mag - ccd_mag[row]))
        ignored_change = np.where((light > min_unchanged_flux) & (light < 1.0 / min_unchanged_flux), light, 1.0)
        columns = area_grid.count_expected_stars(
            N_AREAS * row + area,
            light=light / ignored_change,
            core=np.where(must_be_detectable, core / ignored_change, np.nan),
            n_detectors=n_rows,
        )
        # If a CCD has few matched stars but many others, they are not hidden by cloud. It either overlaps the reference
        # little, or the camera's geometry is inexact. No stars are then counted as expected.
        n_measured = np.bincount(current.row, np.isfinite(current.mag), n_rows)
        has_other_stars = n_measured > np.bincount(row, np.isfinite(reference_mag), n_rows) / 2
        n_known = np.where(np.isnan(ccd_mag) & has_other_stars, 0, np.bincount(row, minlength=n_rows))
        return [
            _with_flux(result, float(ccd_mag[index]), int(n_known[index]), columns, first_area=N_AREAS * index)
            for index, result in enumerate(self.rows)
        ]


def _find_nearest(index: NDArray[np.intp], other: NDArray[np.intp], distance2: Array, n: int) -> NDArray[np.intp]:
    """Return the nearest partner of each of ``n`` positions among some pairs; -1 for one without any."""
    nearest, order = np.full(n, -1), np.argsort(-distance2)
    nearest[index[order]] = other[order]  # the last assignment to an element stays
    return nearest


def _is_isolated(positions: Array, row: NDArray[np.intp], fwhm: Array) -> NDArray[np.bool_]:
    """Return which stars have no earlier, and so brighter, one on the same detector to blend with."""
    radius = area_grid.BLEND_RADIUS_FWHM * fwhm
    index, other, distance2 = NeighbourSearch(positions, float(radius.max(initial=1.0))).find_pairs(positions)
    is_blended = (other < index) & (row[other] == row[index]) & (distance2 <= radius[index] ** 2)
    return np.asarray(np.bincount(index[is_blended], minlength=len(row)) == 0)


def _read_or_zero(rows: Sequence[DetectorLike], metric: str) -> Array:
    return np.array([as_finite_float(row.metrics.get(metric)) or 0.0 for row in rows])


def _predict_errors(
    rows: Sequence[DetectorLike], row: NDArray[np.intp], mag: Array, exposure_time_s: float | None
) -> Array:
    """Return the errors of aperture magnitudes, from the background noise in the result with each one's index ``row``."""
    noise_e, sigma_px = (_read_or_zero(rows, name)[row] for name in ("sky_noise_e", "psf_sigma_px"))
    flux_e = 10.0 ** (-0.4 * mag) * (exposure_time_s or 1.0)
    return np.asarray(
        np.hypot(1.3 * noise_e * math.sqrt(math.pi) * APERTURE_SIGMAS * sigma_px / flux_e, SINGLE_STAR_ERROR_MAG)
    )


def _measured_fraction(rows: Sequence[DetectorLike]) -> float:
    """Return the fraction of the detectors' rows that were measured."""
    return (
        sum(as_finite_float(row.metrics.get("measured_fraction")) or 1.0 for row in rows) / len(rows) if rows else 1.0
    )


def _read_pointing(info: Mapping[str, Any], camera: Camera) -> Pointing:
    header = StoredMetadata(info)
    return Pointing(header.ra_deg or 0.0, header.dec_deg or 0.0, header.rotator_angle_deg or 0.0, camera.parity)


def _with_flux(
    row: DetectorLike,
    brightening_mag: float,
    n_known: int,
    columns: Mapping[str, list[float | None]],
    *,
    first_area: int,
) -> DetectorRow:
    """Return a result with its relative flux and its part of the columns of all areas, unless the former is NaN."""
    metrics = {**row.metrics, "transparency": None, "n_catalogue_stars": n_known}
    if math.isnan(brightening_mag):
        return DetectorRow(row.detector, metrics, row.amps, row.areas)
    metrics["transparency"] = 10.0 ** (0.4 * brightening_mag)
    areas = {name: values[first_area : first_area + N_AREAS] for name, values in columns.items()}
    return DetectorRow(row.detector, metrics, row.amps, {**row.areas, **areas})
