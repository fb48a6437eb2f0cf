"""Compare the stars of an exposure with those of an earlier one of the same field, where there is no reference catalogue.

The earlier exposure takes the place of the catalogue, so that the same code finds extinction, missing stars and wrong
fields. The telescope may have drifted, dithered or flipped at the meridian in between, and the field may have rotated.
"""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.astrometry.matching import Pointing, match_points, pixels_to_field_angle, project, unproject
from payloads.measured import as_finite_float
from payloads.quality import area_grid
from payloads.quality.area_grid import EDGE_MARGIN_PX, MIN_STARS_PER_AREA, Array
from payloads.quantiles import median
from payloads.verdict.features.inputs import DetectorLike, DetectorRow, ReferenceExposure, read_gain
from payloads.verdict.features.models import Estimate
from payloads.verdict.features.rotated_field import align_rotated
from payloads.verdict.features.units import find_ratio
from rapid.definitions.camera.models import Camera, Detector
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
    plane : ndarray of shape (n, 2)
        Positions in a tangent plane of the sky [arcsec].
    field_deg : ndarray of shape (n, 2)
        Field angles.
    """

    detector: NDArray[np.int64]
    plane: Array
    mag: Array
    core_mag: Array
    error_mag: Array
    field_deg: Array

    @classmethod
    def from_rows(
        cls, rows: Sequence[DetectorLike], info: Mapping[str, Any], camera: Camera, *, gain: float | None = None
    ) -> "_Stars":
        """Read the stars. With ``gain``, their magnitudes are those that this gain would have given."""
        pointing, tables = _read_pointing(info, camera), [np.zeros((0, 8))]
        for row in rows:
            if row.areas.get("star_x") and row.detector in camera.by_id:
                x, y, mag, core_mag = np.array([row.areas[name] for name in STAR_COLUMNS], dtype=np.float64)
                field_deg = pixels_to_field_angle(camera, camera.by_id[row.detector], x, y)
                plane = pointing.to_plane(*field_deg)
                error_mag = _predict_errors(row, mag, StoredMetadata(info).exposure_time_s)
                tables.append(
                    np.column_stack((np.full(len(x), row.detector), plane, mag, core_mag, error_mag, *field_deg))
                )
        table = np.concatenate(tables)
        table[:, 3:5] -= 2.5 * math.log10(find_ratio(gain, read_gain(rows)))
        table = table[np.argsort(table[:, 4], kind="stable")]
        return cls(table[:, 0].astype(np.int64), table[:, 1:3], table[:, 3], table[:, 4], table[:, 5], table[:, 6:])

    @property
    def measured(self) -> NDArray[np.intp]:
        """The indices of the brightest sources whose flux was measured, which are certainly stars."""
        return np.flatnonzero(np.isfinite(self.mag))[:MAX_MATCHED_STARS]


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
        gain = read_gain(rows)
        self.reference_stars = _Stars.from_rows(reference.rows, reference.info, camera, gain=gain)
        self._exposure_time_s = StoredMetadata(info).exposure_time_s
        self._match_unit_arcsec = max(1.0, camera.pixel_scale_arcsec)
        match = self._match_by_voting() or self._match_without_headers() or self._match_brightest()
        if match is None and (angle := info.get("rotator_angle_deg")) != reference.info.get("rotator_angle_deg"):
            # The camera may not have rotated: plate-solved and unsolved headers give different angles. Try the same angle.
            self.reference_stars = _Stars.from_rows(
                reference.rows, reference.info | {"rotator_angle_deg": angle}, camera, gain=gain
            )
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
        """Whether both exposures have enough stars in the same pixel rows that a failed match implies a different field."""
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
        return min(len(self.current_stars.measured), len(self.reference_stars.measured)) >= MIN_STARS_TO_RECOGNISE

    def measure_dimming(self) -> Estimate | None:
        """Return how much fainter the stars are than in the reference; None if the field was not recognised."""
        if not self.is_matched:
            return None
        # The weighted median ignores variable stars and blends, and the weighted mean around it is more precise.
        order = np.argsort(self.dimming_mag)
        values, errors = self.dimming_mag[order], self._error_mag[order]
        middle = values[np.searchsorted(np.cumsum(1.0 / errors), 0.5 * np.sum(1.0 / errors))]
        errors = errors * max(1.4826 * median(np.abs(values - middle) / errors), 1.0)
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

    def _match_by_voting(self) -> _Match | None:
        """Match near the shift that the headers predict, allowing for a small rotation."""
        current_indices, reference_indices, earlier_pointing = (
            self.current_stars.measured,
            self.reference_stars.measured,
            self.earlier_pointing,
        )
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

    def _find_expected(self, detector: Detector, measured_rows: Sequence[float]) -> tuple[NDArray[np.intp], Array]:
        """Return the reference stars that fall on the measured rows of a detector, and their positions there [px]."""
        corners = np.array([[0.2, 0.2], [0.8, 0.2], [0.2, 0.8], [0.8, 0.8]]) * (detector.width, detector.height)
        plane = self.pointing.to_plane(*pixels_to_field_angle(self.camera, detector, *corners.T))
        to_pixels = np.linalg.lstsq(np.column_stack((plane, np.ones(4))), corners, rcond=None)[0]
        pixels = self.expected_positions @ to_pixels[:2] + to_pixels[2]
        near = np.flatnonzero(np.abs(pixels[:, 0] - detector.width / 2) < detector.width / 2 - EDGE_MARGIN_PX)
        first, last = np.reshape(measured_rows or (0, detector.height), (-1, 2)).T
        y = pixels[near, 1:]
        inside = near[((y > first + EDGE_MARGIN_PX) & (y < last - EDGE_MARGIN_PX)).any(axis=1)]
        return inside, pixels[inside]

    def compare_cores(self, dimming_mag: float) -> tuple[Array, Array]:
        """Return the change of the core magnitude of each reference star that is found again, and its error.

        ``dimming_mag`` is the change of the typical star.
        """
        changes, errors = [np.zeros(0)], [np.zeros(0)]
        reference_indices = self.reference_stars.measured
        for row in self.rows:
            on_ccd = np.flatnonzero(self.current_stars.detector == row.detector)
            if not len(on_ccd):
                continue
            fwhm = as_finite_float(row.metrics.get("psf_fwhm_arcsec")) or 0.0
            distance2 = area_grid.squared_distances(
                self.current_stars.plane[on_ccd], self.expected_positions[reference_indices]
            )
            partner = reference_indices[distance2.argmin(axis=1)]
            is_found = distance2.min(axis=1) <= max(self.camera.pixel_scale_arcsec, fwhm / 2) ** 2
            change = self.current_stars.core_mag[on_ccd] - self.reference_stars.core_mag[partner]
            is_compared = (
                is_found & np.isfinite(change) & area_grid.is_isolated(self.current_stars.plane[on_ccd], width=fwhm)
            )
            error_now = _predict_errors(
                row, self.reference_stars.core_mag[partner] + dimming_mag, self._exposure_time_s
            )
            noise_mag = CORE_NOISE_RATIO * np.hypot(error_now, self.reference_stars.error_mag[partner])
            changes.append(change[is_compared])
            errors.append(np.hypot(noise_mag, CORE_ERROR_MAG)[is_compared])
        return np.concatenate(changes), np.concatenate(errors)

    def compare_by_area(self, row: DetectorLike, *, min_unchanged_flux: float = 1.0) -> DetectorRow:
        """Return a detector's result with the relative flux and the missing stars of its areas.

        A star counts as unchanged if its relative flux is between ``min_unchanged_flux`` and the inverse of that.
        """
        current_stars, reference_stars, detector = (
            self.current_stars,
            self.reference_stars,
            self.camera.by_id[row.detector],
        )
        measured_rows = [value for value in row.areas.get("measured_rows", ()) if value is not None]
        expected_indices, pixels = self._find_expected(detector, measured_rows)
        on_ccd = np.flatnonzero(current_stars.detector == row.detector)
        if not len(on_ccd) or not len(expected_indices):
            return _with_flux(row, None, n_known=len(expected_indices))
        fwhm = as_finite_float(row.metrics.get("psf_fwhm_arcsec")) or 0.0
        distance2 = area_grid.squared_distances(self.expected_positions[expected_indices], current_stars.plane[on_ccd])
        partner = on_ccd[distance2.argmin(axis=1)]
        is_found = distance2.min(axis=1) <= max(area_grid.MATCH_RADIUS_ARCSEC, fwhm) ** 2
        brightening_mag = np.where(is_found, reference_stars.mag[expected_indices] - current_stars.mag[partner], np.nan)
        matched = brightening_mag[np.isfinite(brightening_mag)]
        if len(matched) < MIN_STARS_PER_AREA:
            # If the CCD has many unmatched stars, they are not hidden by cloud. It either overlaps the reference
            # little, or the camera's geometry is inexact. No stars are then counted as expected.
            has_other_stars = (
                np.isfinite(current_stars.mag[on_ccd]).sum()
                > np.isfinite(reference_stars.mag[expected_indices]).sum() / 2
            )
            return _with_flux(row, None, n_known=0 if has_other_stars else len(expected_indices))
        median_brightening_mag = median(matched)
        expected_mag = reference_stars.core_mag[expected_indices] - median_brightening_mag
        brightest, faintest = np.array(row.areas["star_range_mag"], dtype=np.float64)
        # A source without a total flux may have been a hot pixel or a fragment of a streak.
        must_be_detectable = (
            np.isfinite(reference_stars.mag[expected_indices]) & (expected_mag < faintest) & ~(expected_mag < brightest)
        )
        must_be_detectable &= area_grid.is_isolated(self.expected_positions[expected_indices], width=fwhm)
        core = np.where(is_found, 10.0 ** (0.4 * (expected_mag - current_stars.core_mag[partner])), 0.0)
        light = 10.0 ** (0.4 * (brightening_mag - median_brightening_mag))
        ignored_change = np.where((light > min_unchanged_flux) & (light < 1.0 / min_unchanged_flux), light, 1.0)
        areas = area_grid.count_expected_stars(
            area_grid.find_area(pixels[:, 0], pixels[:, 1], (detector.height, detector.width)),
            light=light / ignored_change,
            core=np.where(must_be_detectable, core / ignored_change, np.nan),
        )
        return _with_flux(row, 10.0 ** (0.4 * median_brightening_mag), n_known=len(expected_indices), areas=areas)


def _predict_errors(row: DetectorLike, mag: Array, exposure_time_s: float | None) -> Array:
    """Return the errors of aperture magnitudes, from the noise of the background."""
    noise_e, sigma_px = (as_finite_float(row.metrics.get(name)) or 0.0 for name in ("sky_noise_e", "psf_sigma_px"))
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
    row: DetectorLike, flux: float | None, *, n_known: int, areas: Mapping[str, list[float | None]] | None = None
) -> DetectorRow:
    metrics = {"transparency": flux, "n_catalogue_stars": n_known}
    return DetectorRow(row.detector, {**row.metrics, **metrics}, row.amps, {**row.areas, **(areas or {})})
