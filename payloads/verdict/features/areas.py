"""Compare each area (a cell of the grid into which every CCD is divided) with the best part of the field.

The comparison finds the dome in the beam, frost, cloud on one side, a partial readout or a sticking shutter. A shadow is
reported only on evidence that an extended object could not mimic: fainter or missing stars, or a sky that is darker than
the darkest possible one. `payloads.verdict.features.regions` groups the areas by the kind of their loss.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import NDArray

from payloads import quantiles
from payloads.quality.area_grid import ARE_AREAS_ADJACENT, AREAS_PER_SIDE, N_AREAS, Array
from payloads.verdict.features.inputs import DetectorLike, read_column
from payloads.verdict.features.quorum import has_quorum
from rapid.definitions.camera.geometry import detector_to_focal_plane, focal_plane_to_field_angle
from rapid.definitions.camera.models import Camera

Mask = NDArray[np.bool_]

BEST_PERCENTILE = 75.0
"""Percentile of the areas that defines the best part of the field."""
MIN_GOOD_PIXEL_FRACTION = 0.9
"""Minimum good-pixel fraction of an intact area. Every CCD has bad columns and saturated stars."""
MIN_NORMAL_FLUX = 0.91
"""Flux ratios to the best part of the field above this are normal, because flat and catalogue errors can cause them."""
MIN_NORMAL_SHARPNESS = 0.8
"""Ratios of 1 / FWHM² to the best part of the field above this are normal, because any optics can cause them."""
MIN_NORMAL_SKY = 0.72
"""Ratios of the sky level between areas above this are normal, because a gradient of moonlight can cause them."""
MIN_EVEN_SKY = 0.86
"""Minimum sky ratio within one CCD, across which moonlight hardly changes."""
MIN_VIGNETTED_FLUX = 0.55
"""Minimum relative flux at the edge of a field to which no flat is applied."""
MIN_USABLE_DEPTH = 0.56
"""Minimum relative effective exposure time of a usable area. It corresponds to three quarters of the flux."""
MIN_USABLE_DARKNESS = 0.35
"""Minimum value of `AreaFactors.sky_darkness` in a usable area. With less, stray light has made the area unusable."""
MIN_SKY_E = 50.0
"""Sky level below which read noise dominates, so that ratios of the level mean little [electron]."""
MIN_MISSING_STARS = 2.0
"""Minimum number of missing stars. One may be variable, or may have moved."""
STARLESS_FRACTION = 0.25
"""A CCD is starless if it has fewer stars than this fraction of the number on a typical CCD."""
MIN_STARS_ELSEWHERE = 12
"""Minimum number of stars on a typical CCD for the test of starless CCDs."""


@dataclass(frozen=True)
class AreaMeasurements:
    """Measurements in the grid areas of all CCDs with a result, of shape (n_detectors, N_AREAS); NaN where not measured.

    Attributes
    ----------
    detector : ndarray of shape (n_detectors,)
    is_starless : ndarray of shape (n_detectors,)
        Whether a CCD has hardly any stars, although the others have many.
    psf_fwhm_arcsec
        Median FWHM of the stars with a measured PSF.
    x_deg, y_deg
        Field angles of an area's middle.
    n_stars
        Geometric mean of two counts: the measured stars, whose number is capped, and all sources, which include noise.
    usable, streaked
        Fractions of the pixels that are good, and that are covered by a streak.
    sky_e, fwhm_arcsec
        Sky background and FWHM.
    dark
        Fraction of the effective exposure time that remains despite extra light within the CCD.
    light
        Flux of the stars relative to a clear sky, or to an earlier exposure.
    n_expected, n_found, n_smeared
        Numbers of known stars that should be visible, that were found, and that are smeared out.
    """

    detector: NDArray[np.int64]
    is_starless: Mask
    psf_fwhm_arcsec: float
    x_deg: Array
    y_deg: Array
    usable: Array
    streaked: Array
    sky_e: Array
    dark: Array
    n_stars: Array
    fwhm_arcsec: Array
    light: Array
    n_expected: Array
    n_found: Array
    n_smeared: Array

    def find_centroid(self, weight: Array | Mask) -> tuple[float, float, float]:
        """Return the mean x and y of weighted areas, from -1 to 1, and their mean radius relative to that of all areas."""
        x, y = self.x_deg - self.x_deg.mean(), self.y_deg - self.y_deg.mean()
        x, y = x / np.abs(x).max(), y / np.abs(y).max()
        radius = np.hypot(x, y)
        right, up, relative_radius = (
            float(np.average(axis, weights=weight)) for axis in (x, y, radius / radius.mean())
        )
        return right, up, relative_radius


def read_areas(rows: Sequence[DetectorLike], camera: Camera) -> AreaMeasurements:
    """Return the areas of the detectors. An area without a measured value gets the value of its CCD."""

    def metric(name: str) -> Array:
        return read_column(rows, name)[:, None]

    def column(name: str, otherwise: Array | float) -> Array:
        lists = [row.areas.get(name, []) for row in rows]
        table = np.array([values if len(values) == N_AREAS else [None] * N_AREAS for values in lists], dtype=np.float64)
        table = table.reshape(-1, N_AREAS)
        return np.where(np.isfinite(table), table, otherwise)

    detector_ids = np.array([row.detector for row in rows], dtype=np.int64)
    up, across = ((index + 0.5) / AREAS_PER_SIDE for index in np.divmod(np.arange(N_AREAS), AREAS_PER_SIDE))
    detectors = [camera.by_id[row.detector] for row in rows]
    centres_mm = np.reshape(
        [detector_to_focal_plane(d, across * d.width, up * d.height) for d in detectors], (-1, 2, N_AREAS)
    )
    x_deg, y_deg = focal_plane_to_field_angle(camera, centres_mm[:, 0], centres_mm[:, 1])
    total_flux, core_flux, fwhm = column("light", 1.0), column("core", math.nan), metric("psf_fwhm_arcsec")
    n_psf_stars = metric("n_psf_stars")
    typical_n_stars = _percentile(n_psf_stars, BEST_PERCENTILE)
    measured_row_fraction = np.nan_to_num(metric("measured_fraction"), nan=1.0)
    has_few_stars = (n_psf_stars < STARLESS_FRACTION * typical_n_stars * measured_row_fraction) & (
        typical_n_stars >= MIN_STARS_ELSEWHERE
    )
    n_sources = column("n_sources", math.nan) / measured_row_fraction
    return AreaMeasurements(
        detector=detector_ids,
        is_starless=(has_few_stars & np.isnan(metric("transparency")))[:, 0],
        psf_fwhm_arcsec=_percentile(fwhm, 50.0),
        x_deg=x_deg,
        y_deg=y_deg,
        usable=column("usable", 1.0),
        streaked=column("streaked", 0.0),
        sky_e=column("sky_e", metric("sky_level_e")),
        dark=column("dark", 1.0),
        # If only some rows of a CCD were measured, use the number of sources. That of stars is capped and cannot be scaled.
        n_stars=n_sources if (measured_row_fraction < 1.0).any() else np.sqrt(column("n_stars", math.nan) * n_sources),
        # The ratio of total to core flux also reveals trailed and doubled stars, for which no FWHM is measured.
        fwhm_arcsec=np.where(np.isfinite(core_flux), fwhm * total_flux / core_flux, column("fwhm_arcsec", fwhm)),
        light=metric("transparency") * total_flux,
        n_expected=column("n_expected", 0.0),
        n_found=column("n_found", 0.0),
        n_smeared=column("n_smeared", 0.0),
    )


@dataclass(frozen=True)
class AreaFactors:
    """The factors of each area's effective exposure time, from 0 to 1, as arrays like those of `AreaMeasurements`; exactly 1 where normal.

    Attributes
    ----------
    good_pixel_fraction
        Fraction of good pixels.
    unstreaked_fraction
        Fraction of pixels without a streak.
    flux_ratio
        Flux of stars relative to the best part of the field.
    found_fraction
        Fraction of the expected stars that were found.
    sharpness
        Squared ratio of the FWHM in the best part of the field to the FWHM here.
    sky_darkness
        Fraction of the effective exposure time that remains despite extra light.
    is_shadow
        Whether both the stars and the sky are fainter.
    """

    good_pixel_fraction: Array
    unstreaked_fraction: Array
    flux_ratio: Array
    found_fraction: Array
    sharpness: Array
    sky_darkness: Array
    is_shadow: Mask

    def without_psf_losses(self) -> "AreaFactors":
        """Return the factors without losses from wide or missing stars, for an exposure that is defocused on purpose."""
        return replace(self, sharpness=np.ones_like(self.sharpness), found_fraction=np.ones_like(self.found_fraction))

    @property
    def visible_fraction(self) -> Array:
        """Fraction of each area in which stars are visible.

        Stars on lost pixels are also counted as missing, so the smaller of the two fractions is used, not their product.
        """
        return np.minimum(self.good_pixel_fraction * self.unstreaked_fraction, self.found_fraction)

    @property
    def usable(self) -> Array:
        """Usable fraction of each area."""
        return np.where(
            (self.flux_ratio**2 * self.sharpness < MIN_USABLE_DEPTH) | (self.sky_darkness < MIN_USABLE_DARKNESS),
            0.0,
            self.visible_fraction,
        )

    @property
    def depth(self) -> Array:
        """The effective exposure time, relative to the best part of the field."""
        return self.visible_fraction * self.flux_ratio**2 * self.sharpness * self.sky_darkness


def compare_areas(
    areas: AreaMeasurements, *, dark_sky_e: float | None, unvignetted_radius_deg: float | None = None
) -> AreaFactors:
    """Compare each area with the best part of the field.

    Parameters
    ----------
    dark_sky_e
        Level of a dark sky in this exposure time; None if unknown.
    unvignetted_radius_deg
        Field radius beyond which the telescope itself cuts the beam.
    """
    good_pixel_fraction, found_fraction = _keep_if_below(areas.usable, MIN_GOOD_PIXEL_FRACTION), _found_fraction(areas)
    sky_e = np.where(good_pixel_fraction < 0.5, math.nan, areas.sky_e)
    is_edge = np.hypot(areas.x_deg, areas.y_deg) > (unvignetted_radius_deg or math.inf)
    flux_ratio, is_shadow = _compare_flux(areas, sky_e, dark_sky_e=dark_sky_e, found=found_fraction)
    is_vignetted = (flux_ratio > MIN_VIGNETTED_FLUX) & (is_edge | (is_shadow & _is_ring(areas, is_shadow)))
    darkest_sky_e = _percentile(np.where(is_shadow | is_edge, math.nan, sky_e), 100.0 - BEST_PERCENTILE)
    sky_darkness = _keep_if_below(
        max(darkest_sky_e, dark_sky_e or 0.0, MIN_SKY_E) / np.maximum(sky_e, MIN_SKY_E), MIN_NORMAL_SKY
    )
    # On a CCD that is mostly in a shadow, the normal sky looks like extra light.
    has_dark_part = (is_shadow | is_edge | (good_pixel_fraction < 1.0)).any(axis=1, keepdims=True)
    # If most of the field is trailed, the best areas are blurred too. The PSF stars then set the reference FWHM.
    best_fwhm = np.fmin(
        _percentile(areas.fwhm_arcsec, 100.0 - BEST_PERCENTILE), areas.psf_fwhm_arcsec / MIN_NORMAL_SHARPNESS
    )
    sharpness = (best_fwhm / np.maximum(areas.fwhm_arcsec, 1e-3)) ** 2
    return AreaFactors(
        good_pixel_fraction=good_pixel_fraction,
        unstreaked_fraction=1.0 - areas.streaked,
        flux_ratio=np.where(is_vignetted, 1.0, flux_ratio),
        found_fraction=found_fraction,
        sharpness=_keep_if_below(sharpness, MIN_NORMAL_SHARPNESS),
        sky_darkness=np.where(has_dark_part, sky_darkness, np.minimum(sky_darkness, areas.dark)),
        is_shadow=is_shadow & ~is_vignetted,
    )


def _compare_flux(
    areas: AreaMeasurements, sky_e: Array, *, dark_sky_e: float | None, found: Array
) -> tuple[Array, Mask]:
    """Return the flux relative to the best part of the field, and a mask of the shadowed areas."""
    star_flux_ratio = np.where(found > 0.5, areas.light, math.nan)
    star_flux_ratio = star_flux_ratio / max(_percentile(star_flux_ratio, BEST_PERCENTILE), 1e-3)
    light = _keep_if_below(star_flux_ratio, MIN_NORMAL_FLUX)
    is_too_dark = sky_e < MIN_NORMAL_SKY * (dark_sky_e or 0.0)
    if np.isfinite(star_flux_ratio).any():
        best_sky_e = _percentile(np.where(star_flux_ratio >= 0.98, sky_e, math.nan), 100.0 - BEST_PERCENTILE)
    else:
        best_sky_e = _percentile(sky_e, 90.0) if is_too_dark.any() else math.nan
    if not best_sky_e > MIN_SKY_E:
        return light, np.zeros(light.shape, dtype=bool)
    sky_ratio = np.maximum(sky_e / best_sky_e, 0.0)
    # A large target or a glow also makes the rest of the field look dark, so the sky alone does not prove a shadow.
    is_dark = is_too_dark | (found <= 0.5) | (np.isnan(star_flux_ratio) & (dark_sky_e is not None))
    light = np.where(is_dark, np.minimum(light, _keep_if_below(sky_ratio, MIN_NORMAL_SKY)), light)
    dip = _find_sky_dips(sky_e, dark_sky_e)
    light = np.where(light < 1.0, light, dip)
    lacks_stars = (found < MIN_NORMAL_FLUX) & (sky_ratio < MIN_NORMAL_FLUX**2)
    return light, lacks_stars | (dip < 1.0) | ((light < 1.0) & (sky_ratio < light**0.4))


def _find_sky_dips(sky_e: Array, dark_sky_e: float | None) -> Array:
    """Return the sky ratio of areas that are darker than both their CCD and a dark sky.

    This finds a small shadow that covers no star, and therefore shows only in the sky level.
    """
    ccd_sky_e = np.minimum(quantiles.medians(sky_e)[:, None], dark_sky_e or 0.0)
    return _keep_if_below(sky_e / np.where(ccd_sky_e > MIN_SKY_E, ccd_sky_e, math.nan), MIN_EVEN_SKY)


def _is_ring(areas: AreaMeasurements, selected: Mask) -> bool:
    """Return whether the selected areas form a ring around the edge of the field, as vignetting does."""
    if not selected.any():
        return False
    right, up, relative_radius = areas.find_centroid(selected)
    return math.hypot(right, up) < 0.3 and relative_radius > 1.1


def _found_fraction(areas: AreaMeasurements) -> Array:
    """Return the fraction of the expected stars that were found around each area."""
    expected = np.where(areas.usable >= MIN_GOOD_PIXEL_FRACTION, areas.n_expected, 0.0)
    missing = np.maximum(expected - areas.n_found, 0.0)
    n_missing, n_expected = missing.sum(axis=1, keepdims=True), expected.sum(axis=1, keepdims=True)
    has_enough_missing = float(n_missing.sum()) >= MIN_MISSING_STARS
    # An area has few stars, so the missing ones are smoothed over its neighbours, preserving the total of the CCD.
    weights = np.eye(N_AREAS) + 0.2 * ARE_AREAS_ADJACENT
    lost = missing @ weights / np.maximum(expected @ weights, 1e-9)
    lost *= n_missing / np.maximum(n_expected * lost.mean(axis=1, keepdims=True), 1e-9)
    return np.where(areas.is_starless[:, None], 0.0, 1.0 - has_enough_missing * np.minimum(lost, 1.0))


def _keep_if_below(values: Array, normal: float) -> Array:
    """Return the values that are below the normal range, and exactly 1 in place of all others."""
    return np.where(values < normal, np.maximum(values, 0.0), 1.0)


def _percentile(values: Array, percent: float) -> float:
    return quantiles.percentiles(values, percent)[0] if has_quorum(np.isfinite(values)) else math.nan
