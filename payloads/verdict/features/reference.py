"""Compare the stars of an exposure with those of an earlier one of the same field, where there is no reference catalogue.

The earlier exposure takes the place of the catalogue, so that the same code finds extinction, missing stars and wrong
fields.
"""

import cmath
import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.astrometry.neighbours import NeighbourSearch
from payloads.gaussian import MAD_TO_SIGMA
from payloads.quality import area_grid
from payloads.quality.area_grid import EDGE_MARGIN_PX, MIN_STARS_PER_AREA, N_AREAS, Array
from payloads.quantiles import median, median_by_group
from payloads.verdict.features.groups.photometry import Placement
from payloads.verdict.features.groups.record import Estimate
from payloads.verdict.features.inputs import DetectorLike, PlainDetector, ReferenceExposure
from payloads.verdict.features.quorum import MAX_OUTLIERS
from payloads.verdict.features.star_list import predict_errors, read_or_zero
from payloads.verdict.features.star_matching import MIN_STARS_TO_RECOGNISE, StarMatcher
from payloads.verdict.identity_cache import cache_by_identity
from rapid.definitions.camera.geometry import detector_to_focal_plane, focal_plane_to_field_angle
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.stored_metadata import StoredMetadata

MIN_RANKED_LOSS_MAG, RANKED_ERROR_MAG = 0.7, 0.2
"""Minimum extinction that is accepted from unmatched stars compared by brightness rank, and its error.

The ranks are uncertain, because some stars may be saturated or off the CCDs in one of the exposures.
"""
VARIABLE_STAR_ERROR_MAG = 0.06
"""Additional error of a measurement from one or two stars, which may be variable."""
MAX_EXACT_SHIFT = 0.2
"""Shift of the stars, relative to the radius of a CCD, up to which they match even if the CCDs' positions are inexact."""
MAX_FOREIGN_MATCHES, MIN_OWN_MATCHES = 0.25, 0.5
"""Fractions of the stars that match known ones by chance, and on a CCD that shows the right sky."""
CORE_NOISE_RATIO, CORE_ERROR_MAG = 0.5, 0.03
"""Noise of a core magnitude relative to that of an aperture magnitude, and its error from changes of the PSF."""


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
        self._exposure_time_s = StoredMetadata(info).exposure_time_s

        self._matcher = StarMatcher(rows, info, reference, camera)
        self.current_stars = self._matcher.current_stars
        self.reference_stars = self._matcher.reference_stars
        self.expected_positions, reference_indices, current_indices = self._matcher.match()

        self.dimming_mag = self.current_stars.mag[current_indices] - self.reference_stars.mag[reference_indices]
        shifts_deg = self.current_stars.field_deg[current_indices] - self.reference_stars.field_deg[reference_indices]
        self.shift_arcsec = 3600.0 * median(np.hypot(*shifts_deg.T)) if len(shifts_deg) else 0.0
        self._pairs_deg = (
            self.current_stars.field_deg[current_indices] @ np.array([1.0, 1.0j]),
            self.reference_stars.field_deg[reference_indices] @ np.array([1.0, 1.0j]),
        )
        self._error_mag = np.hypot(
            self.current_stars.error_mag[current_indices], self.reference_stars.error_mag[reference_indices]
        )

    @property
    def is_matched(self) -> bool:
        """Whether the field was recognised."""
        return len(self.dimming_mag) > 0

    @property
    def is_conclusive(self) -> bool:
        """Whether a failed match implies a different field."""
        return self._matcher.is_conclusive

    def find_placement(self) -> Placement:
        """Return where the exposure lies on the origin of its reference. Without matched stars, it lies on the reference."""
        earlier = self.reference.features
        placement = (earlier.photometry and earlier.photometry.placement) or Placement(origin=earlier.exposure_id)
        if not self.is_matched:
            return placement

        current, reference = self._pairs_deg
        rotation = cmath.rect(1.0, cmath.phase(np.vdot(current - current.mean(), reference - reference.mean())))
        offset_deg = complex(reference.mean() - rotation * current.mean())
        return placement.place(3600.0 * offset_deg / earlier.setup.field_arcsec, rotation)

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
        current, reference = self._matcher.find_stars_on_common_detectors()
        current_mags = np.sort(self.current_stars.mag[current])
        reference_mags = np.sort(self.reference_stars.mag[reference])
        if not MIN_STARS_PER_AREA <= len(current_mags) < min(len(reference_mags) / 2, MIN_STARS_TO_RECOGNISE):
            return None
        dimming = median(current_mags - reference_mags[: len(current_mags)])
        return Estimate(value=dimming, error=RANKED_ERROR_MAG) if dimming > MIN_RANKED_LOSS_MAG else None

    def _find_expected(self) -> tuple[NDArray[np.intp], NDArray[np.intp], NDArray[np.intp]]:
        """Return the reference stars that fall on the measured rows of the detectors, by detector and brightest first.

        For each, return the index of the detector's result, its own index, and its area on the detector.
        """
        layout = _lay_out_detectors(self.camera)
        indices = np.array([layout.index_by_id[result.detector] for result in self.rows])
        field_deg = self.expected_positions @ self._matcher.pointing.to_plane((1.0, 0.0), (0.0, 1.0)).T / 3600.0**2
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
        return read_or_zero(self.rows, "psf_fwhm_arcsec")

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
        error_now = predict_errors(self.rows, current.row, expected_mag, self._exposure_time_s)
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

    def compare_by_area(self, *, min_unchanged_flux: float = 1.0) -> list[PlainDetector]:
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
        compared = [
            _with_flux(result, float(ccd_mag[index]), int(n_known[index]), columns, first_area=N_AREAS * index)
            for index, result in enumerate(self.rows)
        ]

        earlier_noise = {result.detector: result.metrics.get("sky_noise_e") for result in self.reference.rows}
        for result in compared:
            if (noise := result.metrics.get("sky_noise_e")) and earlier_noise.get(result.detector):
                result.metrics["sky_noise_change"] = noise / earlier_noise[result.detector]

        n_matchable = np.minimum(n_measured, np.bincount(row, np.isfinite(reference_mag), n_rows))
        fraction = np.bincount(row, is_matched, n_rows) / np.maximum(n_matchable, 1)
        is_testable = n_matchable >= 2 * MIN_STARS_PER_AREA
        if self.shift_arcsec > MAX_EXACT_SHIFT * 3600.0 * _lay_out_detectors(self.camera).reach_deg:
            # The stars have crossed gaps and zones of distortion. Nearly all CCDs must show that these are known.
            is_testable &= n_matchable > n_measured / 3
            n_doubtful = np.count_nonzero(is_testable & (fraction < MIN_OWN_MATCHES))
            is_testable &= n_doubtful <= min(MAX_OUTLIERS, is_testable.sum() / 3)
        for index in np.flatnonzero(is_testable):
            compared[index].metrics["matched_fraction"] = float(fraction[index])
        return compared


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


def _with_flux(
    row: DetectorLike,
    brightening_mag: float,
    n_known: int,
    columns: Mapping[str, list[float | None]],
    *,
    first_area: int,
) -> PlainDetector:
    """Return a result with its relative flux and its part of the columns of all areas, unless the former is NaN."""
    metrics = {**row.metrics, "transparency": None, "n_catalogue_stars": n_known}
    if math.isnan(brightening_mag):
        return PlainDetector(row.detector, metrics, row.amps, row.areas)
    metrics["transparency"] = 10.0 ** (0.4 * brightening_mag)
    areas = {name: values[first_area : first_area + N_AREAS] for name, values in columns.items()}
    return PlainDetector(row.detector, metrics, row.amps, {**row.areas, **areas})
