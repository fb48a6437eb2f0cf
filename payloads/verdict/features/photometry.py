"""Measure how bright the stars of an exposure are, against the reference catalogue or an earlier exposure of the field.

Without a catalogue, the first exposure of a field defines the zero point (a "photometric system"), and each later
exposure is tied to it through an earlier one. `payloads.verdict.signals.light` decides which exposures were clear.
"""

import math
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

import numpy as np

from payloads.quantiles import median
from payloads.verdict.estimators import MAX_GOOD_FWHM_RATIO
from payloads.verdict.features.areas import MIN_VIGNETTED_FLUX
from payloads.verdict.features.background import read_speckled_fraction
from payloads.verdict.features.faded_stars import find_faded_stars
from payloads.verdict.features.groups.background import find_speckle_limit
from payloads.verdict.features.groups.photometry import CATALOGUE_SYSTEM, MIN_OTHER_FILTER_MAG, Photometry, Placement
from payloads.verdict.features.groups.record import Estimate, round_estimate
from payloads.verdict.features.groups.setup import ExposureSetup
from payloads.verdict.features.groups.stars import Psf
from payloads.verdict.features.inputs import DetectorLike, ReferenceExposure, finite_median, read_column
from payloads.verdict.features.reference import StarComparison
from payloads.verdict.features.star_matching import MIN_STARS_TO_RECOGNISE
from payloads.verdict.features.units import convert_features
from payloads.verdict.sky_model import predict_extinction_mag
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.stored_metadata import StoredMetadata

MIN_STARS_PER_CCD = 8
"""Number of stars, both measured and in the catalogue, above which a CCD must match the catalogue if the field is right."""
MAX_CHANCE_MATCHES = 0.05
"""Maximum fraction of the CCDs that match the catalogue if the field is wrong."""
CATALOGUE_STAR_ERROR_MAG = 0.04
"""Scatter of one star about the zero point, from its colour and the catalogue's errors."""
APERTURE_ERROR_MAG = 0.1
"""Error of a flux ratio per unit change of the PSF's log FWHM or ellipticity, from flux lost outside the aperture."""
UNCERTAIN_PSF_ERROR_MAG = 0.06
"""Error of a flux ratio if one or two stars, which may be blends, set the aperture and the scale of all core fluxes."""
SHUTTER_ERROR_MAG = 0.03
"""Error of a flux ratio between exposures of very different length, from shutter timing and non-linearity."""
MAX_UNFLATTENED_SHIFT, VIGNETTING_ERROR_MAG = 0.1, 0.05
"""Shift of the stars, as a fraction of the field, above which vignetting changes their fluxes unless a flat is applied,
and the resulting error of the median flux ratio."""
MAX_BRIGHTENING_MAG = 0.12
"""If stars are brighter than in the reference by more than this, the reference was cloudy, and areas are not compared."""
SAME_FLUX_MAG = 0.03
"""Maximum median change of the stars' fluxes for two exposures to count as taken through the same filter.

A real change of filter changes the fluxes by more, because stars have different colours.
"""


@dataclass(frozen=True)
class FluxMeasurement:
    """The photometry of an exposure, and what else the comparison with known stars has shown.

    Attributes
    ----------
    rows
        The results of the detectors, with the relative flux and the missing stars of their areas.
    reason
        Why the transparency cannot be determined. It is shown only if no extinction results from the photometry.
    n_known, is_recognised
        As in `payloads.verdict.features.groups.stars.SourceFeatures`.
    """

    rows: Sequence[DetectorLike]
    photometry: Photometry | None = None
    reason: str = ""
    n_known: int = 0
    is_recognised: bool | None = None


def uses_catalogue(rows: Sequence[DetectorLike]) -> bool:
    """Return whether the catalogue is used: it gives a transparency, or it has stars here but none of them match."""
    # A catalogue that matches gives no transparency if the camera's clear-sky zero point is unknown.
    has_known, has_matched = (
        any(row.metrics.get(name) for row in rows) for name in ("n_catalogue_stars", "n_astrometry_stars")
    )
    return bool(np.isfinite(read_column(rows, "transparency")).any()) or (has_known and not has_matched)


def measure_against_catalogue(rows: Sequence[DetectorLike]) -> FluxMeasurement:
    """Return the photometry from the transparencies that the payloads have measured."""
    n_stars, n_catalogue_stars, n_matched = (
        np.nan_to_num(read_column(rows, name)) for name in ("n_psf_stars", "n_catalogue_stars", "n_astrometry_stars")
    )
    is_testable = (n_stars >= MIN_STARS_PER_CCD) & (n_catalogue_stars >= MIN_STARS_PER_CCD)
    is_recognised = None
    if n_stars[is_testable].sum() >= MIN_STARS_TO_RECOGNISE:
        is_recognised = bool(np.count_nonzero(n_matched) > MAX_CHANCE_MATCHES * np.count_nonzero(is_testable))
        # If the header's angle is wrong, only the CCDs near the axis find their stars.
        is_recognised |= any(
            row.metrics.get("sky_angle_note") and row.metrics.get("n_astrometry_stars") for row in rows
        )
    photometry = None
    if len(dimming := _read_dimming(rows)):
        error = 1.25 * CATALOGUE_STAR_ERROR_MAG / math.sqrt(max(n_matched.sum(), 1.0))
        # The stars of a CCD disagree more if only some of them are dimmed.
        error = max(error, (finite_median(read_column(rows, "zero_point_error_mag")) or 0.0) / math.sqrt(len(dimming)))
        photometry = Photometry(
            system=CATALOGUE_SYSTEM,
            dimming_mag=round_estimate(median(dimming), error),
            range_mag=_measure_extinction_range(rows),
        )
    notes = [str(note) for row in rows if (note := row.metrics.get("calibration_note"))]
    reason = notes[0] if notes else "too few stars match the catalogue"
    return FluxMeasurement(rows, photometry, reason, int(n_catalogue_stars.sum()), is_recognised)


def measure_against_references(
    rows: Sequence[DetectorLike],
    info: Mapping[str, Any],
    references: Iterable[ReferenceExposure],
    *,
    exposure_id: int,
    setup: ExposureSetup,
    psf: Psf | None,
    camera: Camera,
) -> FluxMeasurement:
    """Return the photometry from the first reference whose stars match. Without one, the exposure starts a new system."""
    if not setup.exposure_time_s:
        return FluxMeasurement(rows, reason="the header has no exposure time")
    unmatched_comparisons = []
    for reference in (item for item in references if item.features.setup.exposure_time_s):
        comparison = StarComparison(rows, info, _keep_sound(reference, camera), camera)
        if (dimming := comparison.measure_dimming()) is not None:
            is_vignetted = _has_other_vignetting(comparison, setup)
            # Another filter changes the flux of each star by its colour.
            is_comparable = not _may_have_other_filter(dimming, setup, reference, info)
            # The speckles of a spoiled reference pass for stars, and add to the flux of the real ones.
            is_comparable &= read_speckled_fraction(reference.rows) <= find_speckle_limit(read_speckled_fraction(rows))
            if is_comparable and dimming.value > -MAX_BRIGHTENING_MAG:
                min_unchanged_flux = MIN_VIGNETTED_FLUX if is_vignetted else 1.0
                rows = comparison.compare_by_area(min_unchanged_flux=min_unchanged_flux)
            faded, earlier_psf = None, reference.features.psf
            fwhm_ratio = psf.fwhm_px / earlier_psf.fwhm_px if psf and earlier_psf else 1.0
            if is_comparable and not is_vignetted and not _is_refocused(setup, reference.features.setup, fwhm_ratio):
                faded = find_faded_stars(*comparison.compare_cores(dimming.value), fwhm_ratio=fwhm_ratio)
            error = math.hypot(dimming.error, VIGNETTING_ERROR_MAG * is_vignetted)
            photometry = tie_to_reference(Estimate(value=dimming.value, error=error), reference, setup, psf)
            photometry = photometry.model_copy(
                update={
                    "range_mag": _measure_extinction_range(rows),
                    "faded": faded,
                    "placement": comparison.find_placement(),
                }
            )
            n_known = len(comparison.reference_stars.measured)
            return FluxMeasurement(
                rows, photometry, "it is the clearest of this field so far", n_known, is_recognised=True
            )
        unmatched_comparisons.append(comparison)
    same_field_comparisons = [
        item for item in unmatched_comparisons if _expects_same_stars(setup, info, item.reference)
    ]
    n_known = max((len(item.reference_stars.measured) for item in same_field_comparisons), default=0)
    for comparison in same_field_comparisons:
        if (dimming := comparison.estimate_dimming_by_rank()) is not None:
            photometry = tie_to_reference(dimming, comparison.reference, setup, psf)
            photometry = photometry.model_copy(update={"placement": comparison.find_placement()})
            return FluxMeasurement(rows, photometry, "", n_known)
    is_other_field = any(
        item.is_conclusive and not item.reference.features.may_show_only_hits for item in same_field_comparisons
    )
    has_stars = any(row.areas.get("star_x") for row in rows)
    placement = Placement(origin=exposure_id, is_other_field=is_other_field)
    return FluxMeasurement(
        rows,
        Photometry(system=exposure_id or -1, dimming_mag=Estimate(value=0.0), placement=placement)
        if has_stars
        else None,
        "there is no catalogue, and no earlier exposure with these stars and this filter"
        if has_stars
        else "there are too few stars",
        n_known,
        is_recognised=False if is_other_field and setup.ra_deg is not None else None,
    )


def _is_refocused(setup: ExposureSetup, earlier: ExposureSetup, fwhm_ratio: float) -> bool:
    """Return whether the focuser has made the stars much sharper. In a tilted field, it has then widened some of them."""
    positions = {setup.focus_position_mm, earlier.focus_position_mm} - {None}
    return len(positions) == 2 and fwhm_ratio < 1.0 / MAX_GOOD_FWHM_RATIO


def _keep_sound(reference: ReferenceExposure, camera: Camera) -> ReferenceExposure:
    electronics = reference.features.electronics
    if electronics.n_measured == electronics.n_results:
        return reference
    left_out = {camera.by_name[name].id for name in electronics.unsound.keys() & camera.by_name.keys()}
    return replace(reference, rows=[row for row in reference.rows if row.detector not in left_out])


def has_same_fluxes(
    rows: Sequence[DetectorLike], info: Mapping[str, Any], other: ReferenceExposure, camera: Camera
) -> bool:
    """Return whether an exposure shows the stars of another one, each as bright as it was."""
    dimming = StarComparison(rows, info, other, camera).dimming_mag
    return len(dimming) >= MIN_STARS_TO_RECOGNISE and median(np.abs(dimming)) < SAME_FLUX_MAG


def _may_have_other_filter(
    dimming: Estimate, setup: ExposureSetup, reference: ReferenceExposure, info: Mapping[str, Any]
) -> bool:
    """Return whether no header names a filter, and the stars are clearly brighter or fainter than in another night."""
    is_other_night = StoredMetadata(info).day_obs != StoredMetadata(reference.info).day_obs
    return not setup.physical_filter and is_other_night and abs(dimming.value) > MIN_OTHER_FILTER_MAG


def _has_other_vignetting(comparison: StarComparison, setup: ExposureSetup) -> bool:
    """Return whether the stars have moved far across a field from which no flat has removed the vignetting."""
    setups = (setup, comparison.reference.features.setup)
    lacks_flat = any(item.corrections is not None and "flat" not in item.corrections for item in setups)
    return lacks_flat and comparison.shift_arcsec > MAX_UNFLATTENED_SHIFT * setup.field_arcsec


def tie_to_reference(
    dimming: Estimate, reference: ReferenceExposure, setup: ExposureSetup, psf: Psf | None
) -> Photometry:
    """Return the photometry in the reference's system, without the extinction of a clear sky."""
    earlier = convert_features(reference.features, setup.units)
    reference_photometry = earlier.photometry or Photometry(
        system=earlier.exposure_id or -1, dimming_mag=Estimate(value=0.0)
    )
    value, errors = reference_photometry.dimming_mag.value + dimming.value, [dimming.error]
    clear_sky_mag = 0.0
    if setup.airmass and earlier.setup.airmass:
        clear_sky_mag = predict_extinction_mag(setup.wavelength_nm) * (setup.airmass - earlier.setup.airmass)
    if psf is not None and earlier.psf is not None:
        errors.append(APERTURE_ERROR_MAG * math.log(psf.fwhm_arcsec.value / earlier.psf.fwhm_arcsec.value))
        if psf.ellipticity is not None and earlier.psf.ellipticity is not None:
            errors.append(APERTURE_ERROR_MAG * (psf.ellipticity.value - earlier.psf.ellipticity.value))
    if psf is not None and not psf.is_certain:
        errors.append(UNCERTAIN_PSF_ERROR_MAG)
    if not setup.has_similar_exposure_time(earlier.setup) or setup.corrections != earlier.setup.corrections:
        errors.append(SHUTTER_ERROR_MAG)
    return Photometry(
        system=reference_photometry.system,
        dimming_mag=round_estimate(value - clear_sky_mag, math.hypot(*errors)),
        clear_sky_mag=round(reference_photometry.clear_sky_mag + clear_sky_mag, 4),
    )


def _expects_same_stars(setup: ExposureSetup, info: Mapping[str, Any], reference: ReferenceExposure) -> bool:
    """Return whether the headers imply the same stars: the same target, depth and orientation of the camera."""
    header, reference_header, earlier = StoredMetadata(info), StoredMetadata(reference.info), reference.features.setup
    if header.rotator_angle_deg is None or reference_header.rotator_angle_deg is None:
        has_same_orientation = header.day_obs == reference_header.day_obs
    else:  # Headers differ in the sign of the angle.
        has_same_orientation = (
            abs(math.remainder(header.rotator_angle_deg - reference_header.rotator_angle_deg, 180.0)) < 0.5
        )
    has_known_target = setup.ra_deg is not None or bool(setup.target)
    is_same_target = has_known_target and setup.target == earlier.target and setup.has_same_pointing(earlier)
    return (
        is_same_target
        and has_same_orientation
        and setup.has_similar_exposure_time(earlier)
        and not setup.is_moving_target
    )


def _read_dimming(rows: Sequence[DetectorLike]) -> np.ndarray:
    """Return the extinction of the CCDs [mag].

    A CCD behind a cloud too thick for its stars to be matched gets the highest measured extinction. If such CCDs were
    left out, patchy cloud would look thinner than it is.
    """
    transparency = read_column(rows, "transparency")
    is_measured = np.isfinite(transparency)
    if not is_measured.any():
        return np.zeros(0)
    is_behind_thick_cloud = ~is_measured & (read_column(rows, "n_catalogue_stars") >= MIN_STARS_PER_CCD)
    transparency = np.where(is_behind_thick_cloud, transparency[is_measured].min(), transparency)[
        is_measured | is_behind_thick_cloud
    ]
    return np.asarray(-2.5 * np.log10(np.maximum(transparency, 1e-3)))


def _measure_extinction_range(rows: Sequence[DetectorLike]) -> tuple[float, float]:
    """Return the 10th and 90th percentile of the CCDs' extinction, relative to the median; zero for a few CCDs."""
    dimming = _read_dimming(rows)
    if len(dimming) < 5:
        return 0.0, 0.0
    low, high = np.percentile(dimming, (10, 90)) - (finite_median(dimming) or 0.0)
    return round(float(low), 3), round(float(high), 3)
