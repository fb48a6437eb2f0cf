"""Measure light and stars in the areas of a CCD, so that a verdict can judge the part of the field that is good.

Medians over a CCD hide the edge of a shadow, a region that was not read out, or missing stars. The result has these columns.
For each of the 4 x 4 areas of `payloads.quality.area_grid`:

* ``usable``, ``streaked``: parts of its pixels that are sound, and that a streak covers;
* ``sky_e``; ``dark``: the part of the exposure time that light above the CCD's sky leaves;
* ``n_sources``, ``n_stars``, ``fwhm_arcsec``;
* with a catalogue, those of `payloads.quality.area_grid.tally_known_stars`.

For the brightest unsaturated sources, with which other exposures of the field are compared:

* ``star_x``, ``star_y`` [px];
* ``star_mag``, ``star_core_mag``: instrumental magnitudes from all light and from the core; equal for the CCD's usual star.
  ``star_mag`` is None for sources that are not stars;
* ``star_range_mag``: two magnitudes between which the list is complete.

``halo`` has the light around bright stars, relative to their cores, and its error.

If only strips were measured, ``measured_rows`` has the first and last row of each, and counts are those in the strips.
"""

import math
from dataclasses import dataclass
from functools import cached_property
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from payloads.mask import BAD, CR, NO_DATA, SAT, SUSPECT, UNMASKEDNAN
from payloads.quality import area_grid
from payloads.quality.area_grid import EDGE_PX, N_AREAS, N_SIDE, SURE_SNR, Array, area_of, to_column
from payloads.quality.astrometry import Solution, project
from payloads.quality.cores import measure_cores, measure_halo
from payloads.quality.measure import SIGMA_TO_FWHM, Quality
from payloads.quantiles import median
from payloads.row_strips import RowStrips

Columns = dict[str, list[float | None]]

N_LISTED_OF_CAMERA, N_LISTED = 1500, (50, 200)
"""Sources that are stored for a whole camera, and the least and most for one CCD."""
N_EXPECTED = 200
"""Most catalogue stars that are sought on a CCD, so that dense fields cost no more."""
N_SEARCHED = 400
"""Brightest sources among which stars are sought."""
N_HALOS = 6
"""Brightest stars whose halos are measured."""
MARGIN_MAG = 0.5
"""Distance from the ends of a list within which a star may be left out of it by chance."""
STAR_SPREAD = (0.9, 1.15)
"""Spread of a star relative to the usual one: hot pixels have less, galaxies and pieces of streaks more."""
RESOLVED, N_NEIGHBOURS = 1.25, 6
"""A source is a galaxy or a blend if it is this much wider than the PSF and than the narrowest of this many neighbours."""
MASK_STEP = 8
"""Step between the pixels whose mask is read."""
SKY_SIDE = 8 * N_SIDE
"""Points along each side at which the sky is read."""
UNUSABLE = BAD | NO_DATA | UNMASKEDNAN | SAT
LIT = 1.2
"""Sky, relative to the CCD's median, from which a place has extra light. Vignetting and moonlight change it by less."""
LEAST_SKY_E = 50.0
"""Sky up to which the read-out makes most of the noise [electron]."""


@dataclass(frozen=True)
class MeasuredImage:
    """An image with its sky and stars.

    Attributes
    ----------
    total_mag : ndarray of shape (n_stars,)
        Instrumental magnitude of all light of ``quality.stars``; NaN if unknown.
    """

    image: NDArray[np.float32]
    mask: NDArray[np.int32] | None
    quality: Quality
    total_mag: Array
    gain: float
    scale_arcsec: float
    strips: RowStrips | None = None

    def on_detector(self, places: Array) -> Array:
        """Return places in the image, of shape (n, 2), as pixels of the detector."""
        return np.column_stack((places[:, 0], self.strips.to_detector(places[:, 1]))) if self.strips else places

    @property
    def shape(self) -> tuple[int, int]:
        """Height and width [px]."""
        return self.image.shape[0], self.image.shape[1]

    @cached_property
    def sigma_px(self) -> float:
        """Width of the usual star."""
        return median(self.quality.stars.sigma_px[self.quality.stars.is_psf])

    @cached_property
    def stars(self) -> Array:
        """Places of the stars with a measured shape, of shape (n, 2)."""
        return np.column_stack((self.quality.stars.x, self.quality.stars.y))

    @cached_property
    def sources(self) -> Array:
        """Places of the brightest sources, of shape (n, 2)."""
        return np.column_stack((self.quality.sources.x[:N_SEARCHED], self.quality.sources.y[:N_SEARCHED]))

    @cached_property
    def usual_core(self) -> tuple[float, float]:
        """Magnitude of the usual star whose core has a flux of 1, and its spread; NaN without stars."""
        usual = np.flatnonzero(self.quality.stars.is_psf & np.isfinite(self.total_mag))[: N_LISTED[0]]
        if not self.quality.has_psf or not len(usual):
            return math.nan, math.nan
        cores = measure_cores(self.image, None, self.stars[usual], sky=self.quality.sky, sigma_px=self.sigma_px)
        zero_mag = self.total_mag[usual] + 2.5 * np.log10(np.maximum(cores.flux, 1e-9))
        return median(zero_mag), median(cores.spread)

    @property
    def sure_mag(self) -> float:
        """Magnitude of the faintest star that stands out clearly from the sky, which is less exact in strips."""
        noise_e = (self.quality.sky.noise or 0.0) * self.gain * math.sqrt(4.0 * math.pi) * self.sigma_px
        least_e = 0.5 * SURE_SNR**2 + SURE_SNR * math.hypot(0.5 * SURE_SNR, noise_e)
        return self.usual_core[0] - 2.5 * math.log10(least_e / self.gain) - (MARGIN_MAG if self.strips else 0.0)

    def magnitudes_at(self, places: Array) -> tuple[Array, Array, NDArray[np.bool_]]:
        """Return the magnitudes from all light and from the core, NaN where unknown, and which stars are saturated."""
        cores = measure_cores(self.image, self.mask, places, sky=self.quality.sky, sigma_px=self.sigma_px)
        core_mag = self.usual_core[0] - 2.5 * np.log10(np.maximum(cores.flux, 1e-9))
        core_mag[cores.planes & (UNUSABLE | SUSPECT | CR) != 0] = np.nan
        away2 = area_grid.squared_distances(places, self.stars)
        is_measured = away2.min(axis=1) <= (SIGMA_TO_FWHM * self.sigma_px) ** 2
        # A source that is too faint or too crowded for a shape is a star if its light spreads like that of the others.
        spread = cores.spread / self.usual_core[1]
        is_star = (spread > STAR_SPREAD[0]) & (spread < STAR_SPREAD[1]) & (core_mag < self.sure_mag + 1.0)
        by_core = core_mag - 5.0 * np.log10(np.where(is_star, spread, np.nan))
        total_mag = np.where(is_measured, self.total_mag[away2.argmin(axis=1)], by_core)
        return total_mag, core_mag, cores.planes & (SAT | SUSPECT) != 0


def measure_areas(
    measured: MeasuredImage,
    *,
    streaked: NDArray[np.bool_],
    solution: Solution | None,
    zero_point_mag: float | None,
    n_detectors: int,
) -> Columns:
    """Return the columns that the module's docstring lists.

    Parameters
    ----------
    streaked
        Binned map of the pixels that streaks cover.
    solution, zero_point_mag
        Match of the stars to a catalogue, and the CCD's zero point in its system; None without one.
    n_detectors
        Of the camera.
    """
    quality, mask = measured.quality, measured.mask
    of_sources, of_stars = (area_of(one.x, one.y, measured.shape) for one in (quality.sources, quality.stars))
    sampled = slice(MASK_STEP // 2, None, MASK_STEP)
    widths = SIGMA_TO_FWHM * measured.scale_arcsec * quality.stars.sigma_px
    columns = {
        "usable": to_column(np.ones(N_AREAS) if mask is None else _means(mask[sampled, sampled] & UNUSABLE == 0)),
        "streaked": to_column(_means(streaked)),
        "n_sources": to_column(np.bincount(of_sources[of_sources >= 0], minlength=N_AREAS)),
        "n_stars": to_column(np.bincount(of_stars[of_stars >= 0], minlength=N_AREAS)),
        "fwhm_arcsec": to_column(
            area_grid.median_by_area(widths[quality.stars.is_psf], of_stars[quality.stars.is_psf])
        ),
    }
    if strips := measured.strips:
        columns["measured_rows"] = to_column(np.add.outer(strips.starts, (0, strips.strip_height - 1)).ravel())
    if quality.sky.level is not None:
        columns |= _sky(measured)
    if math.isfinite(measured.usual_core[0]):
        columns["halo"] = _halo(measured)
        columns |= _brightest(measured, int(np.clip(N_LISTED_OF_CAMERA // n_detectors, *N_LISTED)))
        if solution is not None and zero_point_mag is not None:
            columns |= _against_catalogue(measured, solution, zero_point_mag)
    return columns


def _means(plane: NDArray[Any]) -> Array:
    """Return the mean of each area."""
    if not plane.size:
        return np.full(N_AREAS, np.nan)
    means = cv2.resize(plane.astype(np.float32), (N_SIDE, N_SIDE), interpolation=cv2.INTER_AREA)
    return np.asarray(means, dtype=np.float64).ravel()


def _sky(measured: MeasuredImage) -> Columns:
    sky, size = measured.quality.sky, (SKY_SIDE, SKY_SIDE)
    smooth_e = measured.gain * np.asarray(cv2.resize(sky.level_map, size))
    usual = max(median(smooth_e), LEAST_SKY_E)
    dark = usual / np.where(smooth_e > LIT * usual, smooth_e, usual)
    # The smooth map lacks narrow shadows. The brightest quarter of an area's points may be on stars.
    points = np.ix_(*((2 * np.arange(SKY_SIDE) + 1) * side // (2 * SKY_SIDE) for side in sky.subtracted.shape))
    sky_e = smooth_e + measured.gain * np.where(sky.unusable[points], 0.0, sky.subtracted[points])
    by_area = np.sort(sky_e.reshape(N_SIDE, -1, N_SIDE, SKY_SIDE // N_SIDE).swapaxes(1, 2).reshape(N_AREAS, -1))
    quarter = by_area.shape[1] // 4
    return {"sky_e": to_column(by_area[:, quarter:-quarter].mean(axis=1), 1), "dark": to_column(_means(dark))}


def _halo(measured: MeasuredImage) -> list[float | None]:
    quality = measured.quality
    bright = np.flatnonzero(quality.stars.is_psf)[:N_HALOS]
    flux, fwhm_px = quality.fluxes.flux[bright] / measured.gain, SIGMA_TO_FWHM * measured.sigma_px
    halo = measure_halo(measured.image, measured.stars[bright], flux, fwhm_px=fwhm_px, noise=quality.sky.noise or 0.0)
    return to_column(np.array(halo))


def _is_resolved(measured: MeasuredImage, places: Array) -> NDArray[np.bool_]:
    """Return which sources are wider than their neighbours. The aperture holds a part of them that depends on the seeing.

    Neighbours are used instead of the PSF, so that the stars in a blurred part of the detector remain stars.
    """
    stars = measured.quality.stars
    nearest = area_grid.squared_distances(places, measured.stars).argsort(axis=1)[:, : N_NEIGHBOURS + 1]
    sigma_px = stars.sigma_px[nearest]
    local = np.maximum(sigma_px.min(axis=1), measured.sigma_px)
    return np.asarray(~stars.is_psf[nearest[:, 0]] & (sigma_px[:, 0] > RESOLVED * local))


def _brightest(measured: MeasuredImage, n: int) -> Columns:
    places = measured.sources[: 3 * n]
    total_mag, core_mag, is_saturated = measured.magnitudes_at(places)
    listed = np.flatnonzero(~is_saturated)[:n]
    total_mag[listed[_is_resolved(measured, places[listed])]] = np.nan
    known = core_mag[listed][np.isfinite(core_mag[listed])]
    if not len(known):
        return {}
    brightest = float(known.min()) + MARGIN_MAG if is_saturated.any() else math.nan
    is_cut = listed[-1] + 1 < len(measured.quality.sources)
    faintest = min(measured.sure_mag, float(known[-10:].min()) - MARGIN_MAG if is_cut else math.inf)
    return {
        "star_x": to_column(places[listed, 0], 1),
        "star_y": to_column(measured.on_detector(places)[listed, 1], 1),
        "star_mag": to_column(total_mag[listed]),
        "star_core_mag": to_column(core_mag[listed]),
        "star_range_mag": to_column(np.array([brightest, faintest])),
    }


def _against_catalogue(measured: MeasuredImage, solution: Solution, zero_point_mag: float) -> Columns:
    catalogue, match = solution.catalogue, solution.match
    # From the sky to pixels, by the matched stars themselves: within a CCD the map is linear to a fraction of a width.
    centre = {"centre_ra_deg": float(solution.ra_deg[0]), "centre_dec_deg": float(solution.dec_deg[0])}
    terms = np.column_stack((np.ones(len(catalogue)), project(catalogue.ra_deg, catalogue.dec_deg, **centre)))
    matched = measured.on_detector(measured.stars[match.first])
    to_pixels, _, rank, _ = np.linalg.lstsq(terms[match.second], matched, rcond=None)
    places, expected_mag = terms @ to_pixels, catalogue.mag - zero_point_mag
    if measured.strips:
        places[:, 1] = measured.strips.to_image(places[:, 1], edge_px=EDGE_PX)
    area = area_of(places[:, 0], places[:, 1], measured.shape, edge_px=EDGE_PX)
    # The catalogue has its brightest stars first.
    sought = np.flatnonzero((expected_mag < measured.sure_mag) & (area >= 0))[:N_EXPECTED]
    if rank < 3 or not len(sought):
        return {}
    width_px = SIGMA_TO_FWHM * measured.sigma_px
    sought = sought[area_grid.is_single(places[sought], width=width_px)]
    away2 = area_grid.squared_distances(places[sought], measured.sources)
    is_detected = away2.min(axis=1) <= max(area_grid.NEAR_ARCSEC / measured.scale_arcsec, width_px) ** 2
    exact = np.where(is_detected[:, None], measured.sources[away2.argmin(axis=1)], places[sought])
    light, core = (10.0 ** (0.4 * (expected_mag[sought] - mag)) for mag in measured.magnitudes_at(exact)[:2])
    return area_grid.tally_known_stars(area[sought], light=light, core=core)
