"""Measure the sky and stars in the areas (grid cells) of a CCD, so that the good part of the field can be graded.

Medians over a whole CCD hide the edge of a shadow, a region that was not read out, or missing stars. The result is a
set of named columns. These have one value for each of the 4 x 4 areas of `payloads.quality.area_grid`:

* ``usable``, ``streaked``: the fractions of good pixels and of pixels under a streak;
* ``sky_e``: the sky background; ``dark``: the fraction of the effective exposure time that remains despite stray light;
* ``n_sources``, ``n_stars``, ``fwhm_arcsec``;
* with a catalogue, those of `payloads.quality.area_grid.count_expected_stars`.

For the brightest unsaturated sources, with which other exposures of the field are compared:

* ``star_x``, ``star_y`` [px];
* ``star_mag``, ``star_core_mag``: total and core instrumental magnitudes, equal for the CCD's typical star.
  ``star_mag`` is None for sources that are not stars. Both are None for sharp sources that may be stars or hits;
* ``star_range_mag``: the bright and the faint magnitude limit between which this list of sources is complete.

``halo`` has the light around bright stars, relative to their cores, and its error. The columns ``region_*`` are those of
`payloads.quality.psf_regions`.

If only strips of the CCD's rows were measured, ``measured_rows`` has the first and last row of each strip, and the counts
cover only the strips.
"""

import math
from dataclasses import dataclass
from functools import cached_property
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from payloads.astrometry.matching import AstrometricSolution
from payloads.astrometry.projections import project
from payloads.gaussian import MAX_HIT_FWHM_PX, SIGMA_TO_FWHM
from payloads.mask import BAD, CR, NO_DATA, SAT, SUSPECT, UNMASKEDNAN
from payloads.quality import area_grid
from payloads.quality.area_grid import (
    AREAS_PER_SIDE,
    EDGE_MARGIN_PX,
    MIN_DETECTABLE_SNR,
    N_AREAS,
    Array,
    find_area,
    to_column,
)
from payloads.quality.cores import measure_cores, measure_halo
from payloads.quality.measure import QualityResult, QualitySettings
from payloads.quantiles import median
from payloads.row_strips import RowStrips

Columns = dict[str, list[float | None]]

N_STORED_SOURCES_PER_CAMERA, N_STORED_SOURCES_RANGE = 1500, (50, 200)
"""Number of brightest sources that are stored for a whole camera, and the minimum and maximum for one CCD."""
MAX_CATALOGUE_STARS = 200
"""Maximum number of catalogue stars that are searched for on a CCD, so that dense fields take no longer."""
N_SEARCHED_SOURCES = 400
"""Number of brightest sources among which stars are searched for."""
N_HALOS = 6
"""Number of brightest stars whose halos are measured."""
MARGIN_MAG = 0.5
"""Margin at the bright and faint ends of a star list. Noise decides whether a star this close to an end is listed."""
STAR_WIDTH_RANGE = (0.9, 1.15)
"""Range of a star's `Cores.width_ratio` relative to the median: lower for hot pixels, higher for galaxies and streaks."""
MIN_RESOLVED_RATIO, N_NEIGHBOURS = 1.25, 6
"""Minimum width ratio of a galaxy or blend to both the PSF and the narrowest of this many neighbours."""
DETECTION_MARGIN = 1.7
"""Peak of a star, relative to the detection threshold, above which neither noise nor binning can hide it."""
SMOOTHING_VARIANCE = 0.5 + 1 / 12
"""Variance that the smoothing and the binning of the detection add to a star [binned pixels²]."""
MASK_STEP = 8
"""Step between the rows and columns at which the mask is sampled [px]."""
SKY_SAMPLES_PER_SIDE = 8 * AREAS_PER_SIDE
"""Number of points along each side of the CCD at which the sky map is sampled."""
UNUSABLE_PLANES = BAD | NO_DATA | UNMASKEDNAN | SAT
MIN_STRAY_LIGHT_RATIO = 1.2
"""Minimum ratio of the sky to the CCD's median that counts as stray light. Vignetting and moonlight give less."""
MIN_SKY_E = 50.0
"""Sky level below which the read noise dominates [electron]."""


@dataclass(frozen=True)
class MeasuredImage:
    """An image with its sky and stars.

    Attributes
    ----------
    total_mag : ndarray of shape (n_stars,)
        Instrumental magnitude of the total flux of ``quality.stars``; NaN if unknown.
    is_level_known
        If false, the sky of the areas is that which the noise implies.
    """

    image: NDArray[np.float32]
    mask: NDArray[np.int32] | None
    quality: QualityResult
    total_mag: Array
    gain: float
    scale_arcsec: float
    strips: RowStrips | None = None
    detection_sigma: float = QualitySettings.detection_sigma
    is_level_known: bool = True

    def to_detector_pixels(self, positions: Array) -> Array:
        """Convert positions in the image, of shape (n, 2), to pixels of the detector."""
        return (
            np.column_stack((positions[:, 0], self.strips.to_detector(positions[:, 1]))) if self.strips else positions
        )

    @cached_property
    def sigma_px(self) -> float:
        """Median Gaussian sigma of the PSF stars [px]."""
        return median(self.quality.stars.sigma_px[self.quality.stars.is_psf])

    @cached_property
    def stars(self) -> Array:
        """Positions of the stars with a measured shape, of shape (n, 2)."""
        return np.column_stack((self.quality.stars.x, self.quality.stars.y))

    @cached_property
    def sources(self) -> Array:
        """Positions of the brightest sources, of shape (n, 2)."""
        return np.column_stack(
            (self.quality.sources.x[:N_SEARCHED_SOURCES], self.quality.sources.y[:N_SEARCHED_SOURCES])
        )

    @cached_property
    def typical_core(self) -> tuple[float, float]:
        """The magnitude of a typical star with a core flux of 1, and its `Cores.width_ratio`; NaN without stars."""
        psf_stars = np.flatnonzero(self.quality.stars.is_psf & np.isfinite(self.total_mag))[: N_STORED_SOURCES_RANGE[0]]
        if not self.quality.has_psf or not len(psf_stars):
            return math.nan, math.nan
        cores = measure_cores(self.image, None, self.stars[psf_stars], sky=self.quality.sky, sigma_px=self.sigma_px)
        unit_flux_mag = self.total_mag[psf_stars] + 2.5 * np.log10(np.maximum(cores.flux, 1e-9))
        return median(unit_flux_mag), median(cores.width_ratio)

    @property
    def limiting_mag(self) -> float:
        """Magnitude of the faintest star that is clearly detectable; `MARGIN_MAG` brighter if only strips were measured."""
        noise_e = (self.quality.sky.noise or 0.0) * self.gain * math.sqrt(4.0 * math.pi) * self.sigma_px
        min_flux_e = 0.5 * MIN_DETECTABLE_SNR**2 + MIN_DETECTABLE_SNR * math.hypot(0.5 * MIN_DETECTABLE_SNR, noise_e)
        return self.typical_core[0] - 2.5 * math.log10(min_flux_e / self.gain) - (MARGIN_MAG if self.strips else 0.0)

    @property
    def completeness_mag(self) -> float:
        """Magnitude down to which every star is detected.

        It is brighter than `limiting_mag` if a noisy amplifier, or structure that no flat has removed, raises the threshold.
        """
        sky = self.quality.sky
        threshold = (
            self.detection_sigma
            * sky.block_noise
            * (1.0 if sky.relative_noise is None else float(sky.relative_noise.max()))
        )
        min_flux = (
            DETECTION_MARGIN * threshold * 2.0 * math.pi * (self.sigma_px**2 + SMOOTHING_VARIANCE * sky.bin_factor**2)
        )
        return min(self.limiting_mag, self.typical_core[0] - 2.5 * math.log10(max(min_flux, 1e-9)))

    def magnitudes_at(self, positions: Array) -> tuple[Array, Array, NDArray[np.bool_]]:
        """Return the total and core magnitudes, NaN where unknown, and which stars are saturated."""
        cores = measure_cores(self.image, self.mask, positions, sky=self.quality.sky, sigma_px=self.sigma_px)
        core_mag = self.typical_core[0] - 2.5 * np.log10(np.maximum(cores.flux, 1e-9))
        core_mag[cores.mask_bits & (UNUSABLE_PLANES | SUSPECT | CR) != 0] = np.nan
        squared_distance = area_grid.squared_distances(positions, self.stars)
        is_measured = squared_distance.min(axis=1) <= (SIGMA_TO_FWHM * self.sigma_px) ** 2
        # A source that is too faint or too crowded for adaptive moments is a star if it is as concentrated as PSF stars.
        relative_width = cores.width_ratio / self.typical_core[1]
        is_star = (
            (relative_width > STAR_WIDTH_RANGE[0])
            & (relative_width < STAR_WIDTH_RANGE[1])
            & (core_mag < self.limiting_mag + 1.0)
        )
        mag_from_core = core_mag - 5.0 * np.log10(np.where(is_star, relative_width, np.nan))
        total_mag = np.where(is_measured, self.total_mag[squared_distance.argmin(axis=1)], mag_from_core)
        return total_mag, core_mag, cores.mask_bits & (SAT | SUSPECT) != 0


def measure_areas(
    measured: MeasuredImage,
    *,
    streaked: NDArray[np.bool_],
    solution: AstrometricSolution | None,
    zero_point_mag: float | None,
    n_detectors: int,
) -> Columns:
    """Return the columns that the module's docstring lists.

    Parameters
    ----------
    streaked
        Binned map of the pixels that streaks cover.
    solution, zero_point_mag
        The match of the stars to a catalogue, and the CCD's zero point in that catalogue's system; None without one.
    n_detectors
        Number of detectors of the camera.
    """
    quality, mask = measured.quality, measured.mask
    source_areas, star_areas = (
        find_area(table.x, table.y, measured.image.shape) for table in (quality.sources, quality.stars)
    )
    sampled = slice(MASK_STEP // 2, None, MASK_STEP)
    fwhm_arcsec = SIGMA_TO_FWHM * measured.scale_arcsec * quality.stars.sigma_px
    columns = {
        "usable": to_column(
            np.ones(N_AREAS) if mask is None else _mean_by_area(mask[sampled, sampled] & UNUSABLE_PLANES == 0)
        ),
        "streaked": to_column(_mean_by_area(streaked)),
        "n_sources": to_column(np.bincount(source_areas[source_areas >= 0], minlength=N_AREAS)),
        "n_stars": to_column(np.bincount(star_areas[star_areas >= 0], minlength=N_AREAS)),
        "fwhm_arcsec": to_column(
            area_grid.median_by_area(fwhm_arcsec[quality.stars.is_psf], star_areas[quality.stars.is_psf])
        ),
    }
    if strips := measured.strips:
        columns["measured_rows"] = to_column(np.add.outer(strips.starts, (0, strips.strip_height - 1)).ravel())
    if quality.sky.level is not None:
        columns |= _measure_sky_columns(measured)
    if math.isfinite(measured.typical_core[0]):
        columns["halo"] = _measure_halo_column(measured)
        columns |= _brightest_source_columns(
            measured, int(np.clip(N_STORED_SOURCES_PER_CAMERA // n_detectors, *N_STORED_SOURCES_RANGE))
        )
        if solution is not None and zero_point_mag is not None:
            columns |= _compare_with_catalogue(measured, solution, zero_point_mag)
    return columns


def _mean_by_area(plane: NDArray[Any]) -> Array:
    """Return the mean of each area."""
    if not plane.size:
        return np.full(N_AREAS, np.nan)
    means = cv2.resize(plane.astype(np.float32), (AREAS_PER_SIDE, AREAS_PER_SIDE), interpolation=cv2.INTER_AREA)
    return np.asarray(means, dtype=np.float64).ravel()


def _measure_sky_columns(measured: MeasuredImage) -> Columns:
    sky, size = measured.quality.sky, (SKY_SAMPLES_PER_SIDE, SKY_SAMPLES_PER_SIDE)
    smooth_sky_e = measured.gain * cv2.resize(sky.level_map, size)
    if not measured.is_level_known:
        smooth_sky_e += (measured.gain * (sky.noise or 0.0)) ** 2 - measured.gain * (sky.level or 0.0)
    median_sky_e = max(median(smooth_sky_e), MIN_SKY_E)
    sky_darkness = median_sky_e / np.where(
        smooth_sky_e > MIN_STRAY_LIGHT_RATIO * median_sky_e, smooth_sky_e, median_sky_e
    )
    # The smooth sky map misses narrow shadows, so the residuals are added. An area's brightest points may be on stars,
    # so the interquartile mean is used.
    points = np.ix_(
        *(
            (2 * np.arange(SKY_SAMPLES_PER_SIDE) + 1) * side // (2 * SKY_SAMPLES_PER_SIDE)
            for side in sky.subtracted_image.shape
        )
    )
    sky_e = smooth_sky_e + measured.gain * np.where(sky.unusable[points], 0.0, sky.subtracted_image[points])
    by_area = np.sort(
        sky_e.reshape(AREAS_PER_SIDE, -1, AREAS_PER_SIDE, SKY_SAMPLES_PER_SIDE // AREAS_PER_SIDE)
        .swapaxes(1, 2)
        .reshape(N_AREAS, -1)
    )
    quarter = by_area.shape[1] // 4
    return {
        "sky_e": to_column(by_area[:, quarter:-quarter].mean(axis=1), 1),
        "dark": to_column(_mean_by_area(sky_darkness)),
    }


def _measure_halo_column(measured: MeasuredImage) -> list[float | None]:
    quality = measured.quality
    bright_stars = np.flatnonzero(quality.stars.is_psf)[:N_HALOS]
    flux, fwhm_px = quality.fluxes.flux[bright_stars] / measured.gain, SIGMA_TO_FWHM * measured.sigma_px
    halo = measure_halo(
        measured.image, measured.stars[bright_stars], flux, fwhm_px=fwhm_px, noise=quality.sky.noise or 0.0
    )
    return to_column(np.array(halo))


def _is_resolved(measured: MeasuredImage, positions: Array) -> NDArray[np.bool_]:
    """Return which sources are wider than their neighbours, and so unsuitable for comparing fluxes between exposures.

    The fraction of such a source's flux in the aperture depends on the seeing. Widths are compared with the neighbours
    as well as the median PSF, so that the stars in a blurred part of the detector still count as stars.
    """
    stars = measured.quality.stars
    nearest = area_grid.squared_distances(positions, measured.stars).argsort(axis=1)[:, : N_NEIGHBOURS + 1]
    sigma_px = stars.sigma_px[nearest]
    local_sigma_px = np.maximum(sigma_px.min(axis=1), measured.sigma_px)
    return np.asarray(~stars.is_psf[nearest[:, 0]] & (sigma_px[:, 0] > MIN_RESOLVED_RATIO * local_sigma_px))


def _list_doubtful_hits(measured: MeasuredImage, n: int) -> Array:
    """Return the positions of up to ``n`` spikes, and as many masked cosmic rays, if the stars are as sharp as these.

    A known star at such a place is not missing.
    """
    spikes = measured.quality.spikes
    if spikes is None or SIGMA_TO_FWHM * measured.sigma_px >= MAX_HIT_FWHM_PX:
        return np.zeros((0, 2))

    positions = np.column_stack((spikes.x, spikes.y))[:n]
    if measured.mask is None:
        return positions
    *_, centres = cv2.connectedComponentsWithStats((measured.mask & CR != 0).view(np.uint8))
    return np.vstack((positions, centres[1 : n + 1]))  # The first component is the background.


def _brightest_source_columns(measured: MeasuredImage, n: int) -> Columns:
    positions = measured.sources[: 3 * n]
    total_mag, core_mag, is_saturated = measured.magnitudes_at(positions)
    listed_indices = np.flatnonzero(~is_saturated)[:n]
    total_mag[listed_indices[_is_resolved(measured, positions[listed_indices])]] = np.nan
    finite_mag = core_mag[listed_indices][np.isfinite(core_mag[listed_indices])]
    if not len(finite_mag):
        return {}
    bright_limit_mag = float(finite_mag.min()) + MARGIN_MAG if is_saturated.any() else math.nan
    is_truncated = listed_indices[-1] + 1 < len(measured.quality.sources)
    faint_limit_mag = min(
        measured.completeness_mag, float(finite_mag[-10:].min()) - MARGIN_MAG if is_truncated else math.inf
    )
    doubtful = _list_doubtful_hits(measured, n)
    x, y = measured.to_detector_pixels(np.vstack((positions[listed_indices], doubtful))).T
    return {
        "star_x": to_column(x, 1),
        "star_y": to_column(y, 1),
        "star_mag": to_column(total_mag[listed_indices]) + [None] * len(doubtful),
        "star_core_mag": to_column(core_mag[listed_indices]) + [None] * len(doubtful),
        "star_range_mag": to_column(np.array([bright_limit_mag, faint_limit_mag])),
    }


def _compare_with_catalogue(measured: MeasuredImage, solution: AstrometricSolution, zero_point_mag: float) -> Columns:
    catalogue, match = solution.catalogue, solution.match
    # Fit the map from sky to pixels to the matched stars. Within a CCD it is linear to a fraction of the PSF width.
    centre = {"centre_ra_deg": float(solution.ra_deg[0]), "centre_dec_deg": float(solution.dec_deg[0])}
    design_matrix = np.column_stack((np.ones(len(catalogue)), project(catalogue.ra_deg, catalogue.dec_deg, **centre)))
    matched = measured.to_detector_pixels(measured.stars[match.point_indices])
    to_pixels, _, rank, _ = np.linalg.lstsq(design_matrix[match.reference_indices], matched, rcond=None)
    positions, expected_mag = design_matrix @ to_pixels, catalogue.mag - zero_point_mag
    if measured.strips:
        positions[:, 1] = measured.strips.to_image(positions[:, 1], edge_px=EDGE_MARGIN_PX)
    area = find_area(positions[:, 0], positions[:, 1], measured.image.shape, edge_px=EDGE_MARGIN_PX)
    # The catalogue has its brightest stars first.
    expected_indices = np.flatnonzero((expected_mag < measured.completeness_mag) & (area >= 0))[:MAX_CATALOGUE_STARS]
    if rank < 3 or not len(expected_indices):
        return {}
    fwhm_px = SIGMA_TO_FWHM * measured.sigma_px
    expected_indices = expected_indices[area_grid.is_isolated(positions[expected_indices], width=fwhm_px)]
    squared_distance = area_grid.squared_distances(positions[expected_indices], measured.sources)
    is_detected = (
        squared_distance.min(axis=1) <= max(area_grid.MATCH_RADIUS_ARCSEC / measured.scale_arcsec, fwhm_px) ** 2
    )
    star_positions = np.where(
        is_detected[:, None], measured.sources[squared_distance.argmin(axis=1)], positions[expected_indices]
    )
    light, core = (
        10.0 ** (0.4 * (expected_mag[expected_indices] - mag)) for mag in measured.magnitudes_at(star_positions)[:2]
    )
    return area_grid.count_expected_stars(area[expected_indices], light=light, core=core)
