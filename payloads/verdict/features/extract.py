"""Build the record of features from a summary and the results of its detectors."""

import math
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from itertools import tee
from typing import Any

import numpy as np

from payloads.gaussian import MAX_HIT_FWHM_PX
from payloads.measured import as_finite_float
from payloads.quality.bands import find_band, find_wavelength_nm, standardise_fwhm
from payloads.verdict.dark_sky import find_dark_sky_e_s
from payloads.verdict.features.areas import compare_areas, read_areas
from payloads.verdict.features.background import measure_background
from payloads.verdict.features.contradictions import check_setup
from payloads.verdict.features.detectors import measure_electronics, measure_faulty_fractions, measure_saturation
from payloads.verdict.features.exchanged_parts import has_exchanged_parts
from payloads.verdict.features.inputs import (
    DetectorLike,
    ReferenceExposure,
    SummaryLike,
    finite_median,
    read_column,
    read_gain,
)
from payloads.verdict.features.models import (
    CATALOGUE_SYSTEM,
    Electronics,
    Estimate,
    ExposureSetup,
    Features,
    Photometry,
    Psf,
    Region,
    RegionKind,
    Sources,
)
from payloads.verdict.features.photometry import (
    FluxMeasurement,
    has_same_fluxes,
    measure_against_catalogue,
    measure_against_references,
    uses_catalogue,
)
from payloads.verdict.features.psf import (
    find_smeared_detectors,
    find_trailed_or_doubled_detectors,
    measure_budget,
    measure_psf,
    measure_sources,
)
from payloads.verdict.features.quorum import find_consensus
from payloads.verdict.features.regions import find_regions
from payloads.verdict.features.telescope_state import read_telescope_state
from payloads.verdict.grades import LimitedQuantity
from payloads.verdict.identity_cache import cache_by_identity
from payloads.verdict.requirements import Requirements
from payloads.verdict.star_shapes import MIN_RING_OR_TRAIL_FRACTION
from rapid.definitions.camera.geometry import extent_mm
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.readout_modes import camera_in_mode
from rapid.definitions.exposure.purpose import find_purpose
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.definitions.exposure.times import tai_to_utc

MIN_BROKEN_FRACTION = 0.5
"""Fraction of faulty amplifiers at which a whole CCD counts as unusable."""

_find_extent_mm = cache_by_identity(extent_mm)


def read_setup(summary: SummaryLike, camera: Camera, rows: Sequence[DetectorLike] = ()) -> ExposureSetup:
    """Return how an exposure was taken."""
    header = StoredMetadata(summary.info)
    unbinned_pixel_arcsec, camera = camera.pixel_scale_arcsec, camera_in_mode(camera, header.readout_mode)
    band = find_band(header.band, header.physical_filter)
    zenith_factor = standardise_fwhm(1.0, airmass=header.airmass, band=band, physical_filter=header.physical_filter)
    monitor_seeing = header.seeing_arcsec
    x_min, x_max, y_min, y_max = _find_extent_mm(camera)
    limits = {**(summary.info.get("requirements") or {}), **(summary.control.get("requirements") or {})}
    provenance = getattr(rows[0], "provenance", None) if rows else None
    has_coordinates = bool(header.ra_deg or header.dec_deg)  # Software without a mount writes zeros.
    return ExposureSetup(
        camera=camera.name,
        image_type=summary.image_type,
        purpose=find_purpose(summary.image_type, summary.info),
        is_said_closed=summary.info.get("can_see_sky") is False,
        begin=tai_to_utc(header.begin),
        exposure_time_s=header.exposure_time_s,
        physical_filter=header.physical_filter or "",
        band=band,
        wavelength_nm=find_wavelength_nm(band, header.physical_filter),
        readout_mode=header.readout_mode,
        program=header.program,
        target=header.object_name,
        is_moving_target=header.is_moving_target,
        is_deliberately_defocused=header.is_deliberately_defocused,
        ra_deg=header.ra_deg if has_coordinates else None,
        dec_deg=header.dec_deg if has_coordinates else None,
        airmass=header.airmass,
        zenith_factor=zenith_factor or 1.0,
        monitor_arcsec=monitor_seeing / zenith_factor
        if monitor_seeing and zenith_factor and monitor_seeing > 0
        else None,
        focus_position_mm=header.focus_z_mm,
        focuser_unit=camera.headers.focus and (camera.headers.focus.unit_name, camera.headers.focus.unit_mm),
        temperature_c=as_finite_float(summary.info.get("temperature_c")),
        pixel_arcsec=header.pixel_scale_arcsec or camera.pixel_scale_arcsec,
        unbinned_pixel_arcsec=unbinned_pixel_arcsec,
        gain=read_gain(rows, camera),
        is_gain_of_camera=True,
        has_pixel_scale=camera.has_pixel_scale,
        field_arcsec=min(x_max - x_min, y_max - y_min) * camera.plate_scale_arcsec_per_mm,
        has_hexapod=camera.has_hexapod,
        corrections=None if provenance is None else tuple(sorted(provenance.calibs)),
        calib_problem=next((str(text) for row in rows if (text := row.metrics.get("calib_problem"))), None),
        limits={name: limit for name in LimitedQuantity if (limit := as_finite_float(limits.get(name))) is not None},
        header_conflicts={conflict.code: conflict.message for conflict in header.header_conflicts},
    )


def extract_features(
    summary: SummaryLike,
    camera: Camera,
    rows: Sequence[DetectorLike],
    requirements: Requirements,
    *,
    auxiliary: Mapping[str, Any] | None = None,
    references: Iterable[ReferenceExposure] = (),
    other_filter: ReferenceExposure | None = None,
    late_detectors: frozenset[int] = frozenset(),
    is_provisional: bool = False,
) -> Features:
    """Return the features of an exposure of the sky.

    Parameters
    ----------
    rows
        The results of its science detectors.
    requirements
        Only their dark-sky levels are used.
    auxiliary
        Metrics of the exposure's other summaries: wavefronts and guiders.
    references
        Earlier exposures of the same field and filter, the best first. The iterator is consumed only until one matches.
    other_filter
        A recent exposure in another filter with the same sky level, to test whether the filter really changed.
    late_detectors
        Detectors whose raws have not arrived, but are not yet overdue.
    is_provisional
        Whether a final verdict will follow. The optical model is then not fitted, because the fit takes time, and because
        two verdicts on one exposure must not both advise a move of the camera hexapod.
    """
    metrics: Mapping[str, Any] = {**(auxiliary or {}), **summary.metrics}
    header, setup = StoredMetadata(summary.info), read_setup(summary, camera, rows)
    camera = camera_in_mode(camera, setup.readout_mode)
    exposure_id = getattr(summary, "exposure", 0)
    electronics = measure_electronics(summary, camera, rows, late_detectors=late_detectors)
    day_obs = getattr(summary, "day_obs", header.day_obs or 0)
    if rows and all(row.metrics.get("quality_mode") == "spectrum" for row in rows):
        return Features(
            exposure_id=exposure_id, day_obs=day_obs, setup=setup, electronics=electronics, is_spectrum=True
        )

    agreed, metrics, outliers = find_consensus(rows, metrics, n_pending=electronics.n_pending)
    if any(row.metrics.get(f"seam_{axis}_px") is not None for row in agreed for axis in ("row", "column")):
        electronics = electronics.model_copy(update={"has_swapped_parts": True})
    psf, sources = measure_psf(metrics, agreed, setup), measure_sources(agreed, setup, camera)
    setup = check_setup(setup, psf, agreed)
    if psf is not None and not (is_provisional or electronics.n_pending or setup.is_defocused):
        is_trailed = find_smeared_detectors(rows)  # Leaving a CCD out of the fit needs no quorum.
        budget = measure_budget(psf, metrics, agreed, setup, camera, has_trails_or_doubles=is_trailed)
        psf = psf.model_copy(update={"budget": budget})

    if not rows:
        flux = _read_median_transparency(metrics)
    elif uses_catalogue(agreed):
        flux = replace(measure_against_catalogue(agreed), rows=rows)
    elif setup.is_defocused:
        flux = FluxMeasurement(rows, reason="the stars are out of focus on purpose")
    else:
        references, witnesses = tee(references)
        if has_exchanged_parts(rows, witnesses, camera):
            electronics = electronics.model_copy(update={"has_swapped_parts": True})
        flux = measure_against_references(
            rows, summary.info, references, exposure_id=exposure_id, setup=setup, psf=psf, camera=camera
        )
    if sources is not None:
        names = tuple(camera.by_id[detector].name for detector in outliers)
        sources = sources.model_copy(
            update={"n_known": flux.n_known, "is_recognised": flux.is_recognised, "outliers": names}
        )
    if psf and sources and _are_hits(psf, sources, setup):
        psf, flux = None, FluxMeasurement(rows, reason="there are too few stars")
        sources = sources.model_copy(update={"n_stars": 0, "n_star_like": 0, "is_recognised": None})

    dark_sky_e_s = find_dark_sky_e_s(requirements.dark_sky_e_s.get(camera.name, {}), setup.configuration, setup.band)
    background = measure_background(metrics, agreed, setup, camera, dark_sky_e_s=dark_sky_e_s)
    dark_level_e = background.dark_level_e if background else None
    regions, best_region_mag = _measure_regions(flux.rows, camera, setup, electronics, dark_level_e=dark_level_e)
    photometry = flux.photometry
    if photometry is not None:
        has_same_flux = other_filter is not None and has_same_fluxes(rows, summary.info, other_filter, camera)
        same_flux_filter = other_filter.features.setup.physical_filter if other_filter and has_same_flux else None
        photometry = photometry.model_copy(
            update={"best_region_mag": best_region_mag, "same_as_filter": same_flux_filter}
        )
    return Features(
        exposure_id=exposure_id,
        day_obs=day_obs,
        setup=setup,
        electronics=electronics,
        sources=sources,
        psf=psf,
        photometry=photometry,
        no_photometry_reason=flux.reason,
        background=background,
        regions=regions,
        telescope=read_telescope_state(summary.info, metrics),
    )


def _are_hits(psf: Psf, sources: Sources, setup: ExposureSetup) -> bool:
    """Return whether sources that may be hits are none of the stars, which are known, trailed or behind a closed dome."""
    if not psf.may_be_hits or sources.is_recognised:
        return False
    has_other_stars = sources.n_known > 0 or sources.trail_fraction >= MIN_RING_OR_TRAIL_FRACTION
    return setup.is_said_closed or (has_other_stars and psf.fwhm_px < MAX_HIT_FWHM_PX)


def _read_median_transparency(metrics: Mapping[str, Any]) -> FluxMeasurement:
    """Return the photometry of a summary whose detector results are not available."""
    transparency = as_finite_float(metrics.get("transparency_median"))
    if transparency is None:
        return FluxMeasurement((), reason="no CCD has measured it")
    dimming = Estimate(value=-2.5 * math.log10(max(transparency, 1e-3)))
    return FluxMeasurement((), Photometry(system=CATALOGUE_SYSTEM, dimming_mag=dimming))


def _measure_regions(
    rows: Sequence[DetectorLike],
    camera: Camera,
    setup: ExposureSetup,
    electronics: Electronics,
    *,
    dark_level_e: float | None,
) -> tuple[dict[RegionKind, Region], float]:
    """Return the regions with a loss, and the dimming of the unaffected areas relative to the whole field [mag]."""
    if not rows:
        return {}, 0.0
    faulty_amp_fraction = measure_faulty_fractions(rows, camera, electronics)
    is_broken = faulty_amp_fraction >= MIN_BROKEN_FRACTION
    areas = read_areas(rows, camera, is_broken=is_broken[:, None])
    factors = compare_areas(areas, dark_sky_e=dark_level_e, unvignetted_radius_deg=camera.unvignetted_radius_deg)
    if setup.is_defocused:
        factors = factors.without_psf_losses()
    regions = find_regions(
        areas,
        factors,
        camera,
        explained=np.where(is_broken, 1.0, faulty_amp_fraction) + np.nan_to_num(read_column(rows, "margin_fraction")),
        saturated=measure_saturation(rows, camera),
        has_trails_or_doubles=find_trailed_or_doubled_detectors(rows),
    )
    best_region_flux = finite_median(areas.light[factors.flux_ratio * factors.sharpness * factors.sky_darkness >= 1.0])
    field_flux = finite_median(areas.light)
    return regions, round(
        min(-2.5 * math.log10(best_region_flux / field_flux), 0.0), 3
    ) if best_region_flux and field_flux else 0.0
