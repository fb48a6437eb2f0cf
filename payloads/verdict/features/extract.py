"""Build the record of features from a summary and the results of its detectors."""

import math
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import tee
from typing import Any

from payloads.gaussian import MAX_HIT_FWHM_PX
from payloads.measured import get_number
from payloads.verdict.dark_sky import find_dark_sky_e_s
from payloads.verdict.features.areas import compare_areas, read_areas
from payloads.verdict.features.background import measure_background
from payloads.verdict.features.contradictions import check_setup
from payloads.verdict.features.detectors import (
    count_pending,
    measure_electronics,
    measure_ignored_fraction,
    measure_saturation,
)
from payloads.verdict.features.exchanged_parts import has_exchanged_parts
from payloads.verdict.features.groups.photometry import CATALOGUE_SYSTEM, Photometry
from payloads.verdict.features.groups.record import Estimate
from payloads.verdict.features.groups.regions import Region, RegionKind
from payloads.verdict.features.groups.setup import ExposureSetup
from payloads.verdict.features.groups.stars import Psf, SourceFeatures
from payloads.verdict.features.inputs import (
    DetectorLike,
    ReferenceExposure,
    SummaryLike,
    finite_median,
    read_column,
)
from payloads.verdict.features.models import Features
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
from payloads.verdict.features.quorum import MEASUREMENTS, Consensus, find_consensus
from payloads.verdict.features.regions import find_regions
from payloads.verdict.features.setup import read_setup
from payloads.verdict.features.soundness import find_sound_parts, read_seams
from payloads.verdict.features.telescope_state import read_telescope_state
from payloads.verdict.requirements import Requirements
from payloads.verdict.star_shapes import MIN_RING_OR_TRAIL_FRACTION
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.readout_modes import camera_in_mode
from rapid.definitions.exposure.stored_metadata import StoredMetadata


@dataclass(frozen=True)
class _Exposure:
    """A summary with the results of its science detectors, and its camera in the mode in which it was read out."""

    summary: SummaryLike
    camera: Camera
    rows: Sequence[DetectorLike]

    @property
    def exposure_id(self) -> int:
        return getattr(self.summary, "exposure", 0)

    @property
    def day_obs(self) -> int:
        return getattr(self.summary, "day_obs", StoredMetadata(self.summary.info).day_obs or 0)


def extract_features(
    summary: SummaryLike,
    camera: Camera,
    rows: Sequence[DetectorLike],
    requirements: Requirements,
    *,
    auxiliary: Mapping[str, Any] | None = None,
    references: Iterable[ReferenceExposure] = (),
    other_filter: ReferenceExposure | None = None,
    earlier: Sequence[Features] = (),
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
    earlier
        The night's earlier exposures, whose pixels a CCD may repeat.
    late_detectors
        Detectors whose raws have not arrived, but are not yet overdue.
    is_provisional
        Whether a final verdict will follow. The optical model is then not fitted, because the fit takes time, and because
        two verdicts on one exposure must not both advise a move of the camera hexapod.
    """
    header_setup = read_setup(summary, camera, rows)
    camera = camera_in_mode(camera, header_setup.readout_mode)
    exposure = _Exposure(summary, camera, rows)
    is_spectrum = bool(rows) and all(row.metrics.get("quality_mode") == "spectrum" for row in rows)
    if is_spectrum and not any("n_sources" in row.metrics for row in rows):
        return _describe_unmeasured_spectrum(exposure, header_setup, late_detectors)

    n_pending = count_pending(summary, camera, late_detectors)
    metrics = {**(auxiliary or {}), **summary.metrics}
    witnesses, references, second_references = tee(references, 3)
    consensus, psf, setup, flux = _measure_stars(exposure, metrics, header_setup, references, n_pending=n_pending)

    has_swapped_parts = _has_swapped_parts(exposure, consensus, setup, witnesses)
    electronics = measure_electronics(
        summary, camera, rows, late_detectors=late_detectors, has_swapped_parts=has_swapped_parts
    )
    sound = find_sound_parts(flux.rows, camera, electronics, earlier)
    if sound.left_out:
        exposure = replace(exposure, rows=sound.select(rows))
        metrics |= {f"{name}_median": finite_median(read_column(exposure.rows, name)) for name in MEASUREMENTS}
        consensus, psf, setup, flux = _measure_stars(
            exposure, metrics, header_setup, second_references, n_pending=n_pending
        )

    if psf is not None and not (is_provisional or n_pending or setup.is_defocused):
        psf = _with_blur_budget(psf, exposure, consensus, setup)
    sources = measure_sources(consensus, flux, header_setup, camera)
    if psf and sources and _are_hits(psf, sources, setup):
        psf = None
        flux = FluxMeasurement(exposure.rows, reason="there are too few stars")
        sources = _without_stars(sources)

    dark_sky_e_s = find_dark_sky_e_s(requirements.dark_sky_e_s.get(camera.name, {}), setup.configuration, setup.band)
    background = measure_background(
        consensus.metrics, sound.select(consensus.rows), setup, camera, dark_sky_e_s=dark_sky_e_s
    )
    dark_level_e = background.dark_level_e if background else None
    regions, best_region_mag = _measure_regions(sound.select(flux.rows), camera, setup, dark_level_e=dark_level_e)

    return Features(
        exposure_id=exposure.exposure_id,
        day_obs=exposure.day_obs,
        setup=setup,
        electronics=sound.electronics,
        is_spectrum=is_spectrum,
        sources=sources,
        psf=psf,
        photometry=_describe_photometry(exposure, flux, best_region_mag=best_region_mag, other_filter=other_filter),
        no_photometry_reason=flux.reason,
        background=background,
        regions=regions,
        telescope=read_telescope_state(summary.info, consensus.metrics),
    )


def _measure_stars(
    exposure: _Exposure,
    metrics: Mapping[str, Any],
    header_setup: ExposureSetup,
    references: Iterable[ReferenceExposure],
    *,
    n_pending: int,
) -> tuple[Consensus, Psf | None, ExposureSetup, FluxMeasurement]:
    consensus = find_consensus(exposure.rows, metrics, n_pending=n_pending)
    psf = measure_psf(consensus.metrics, consensus.rows, header_setup)
    setup = check_setup(header_setup, psf, consensus.rows)
    return consensus, psf, setup, _measure_flux(exposure, consensus, references, setup=setup, psf=psf)


def _describe_unmeasured_spectrum(
    exposure: _Exposure, setup: ExposureSetup, late_detectors: frozenset[int]
) -> Features:
    """Return the features of a spectrum in which a pipeline for stars has not looked for any."""
    electronics = measure_electronics(exposure.summary, exposure.camera, exposure.rows, late_detectors=late_detectors)
    return Features(
        exposure_id=exposure.exposure_id,
        day_obs=exposure.day_obs,
        setup=setup,
        electronics=electronics,
        is_spectrum=True,
    )


def _with_blur_budget(psf: Psf, exposure: _Exposure, consensus: Consensus, setup: ExposureSetup) -> Psf:
    is_smeared = find_smeared_detectors(exposure.rows)  # Leaving a CCD out of the fit needs no quorum.
    budget = measure_budget(
        psf, consensus.metrics, consensus.rows, setup, exposure.camera, has_trails_or_doubles=is_smeared
    )
    return psf.model_copy(update={"budget": budget})


def _has_swapped_parts(
    exposure: _Exposure, consensus: Consensus, setup: ExposureSetup, references: Iterable[ReferenceExposure]
) -> bool:
    """Return whether a seam, or the stars of an earlier exposure, show that parts of the image have changed places."""
    if exposure.rows and all(read_seams(exposure.rows)):
        return True
    if not exposure.rows or uses_catalogue(consensus.rows) or setup.is_defocused:
        return False
    return has_exchanged_parts(exposure.rows, references, exposure.camera)


def _measure_flux(
    exposure: _Exposure,
    consensus: Consensus,
    references: Iterable[ReferenceExposure],
    *,
    setup: ExposureSetup,
    psf: Psf | None,
) -> FluxMeasurement:
    """Compare the stars with the catalogue, or else with earlier exposures."""
    rows = exposure.rows
    if not rows:
        return _read_median_transparency(consensus.metrics)
    if uses_catalogue(consensus.rows):
        return replace(measure_against_catalogue(consensus.rows), rows=rows)
    if setup.is_defocused:
        return FluxMeasurement(rows, reason="the stars are out of focus on purpose")
    return measure_against_references(
        rows,
        exposure.summary.info,
        references,
        exposure_id=exposure.exposure_id,
        setup=setup,
        psf=psf,
        camera=exposure.camera,
    )


def _describe_photometry(
    exposure: _Exposure, flux: FluxMeasurement, *, best_region_mag: float, other_filter: ReferenceExposure | None
) -> Photometry | None:
    if flux.photometry is None:
        return None
    same_as_filter = None
    if other_filter and has_same_fluxes(exposure.rows, exposure.summary.info, other_filter, exposure.camera):
        same_as_filter = other_filter.features.setup.physical_filter
    return flux.photometry.model_copy(update={"best_region_mag": best_region_mag, "same_as_filter": same_as_filter})


def _without_stars(sources: SourceFeatures) -> SourceFeatures:
    return sources.model_copy(update={"n_stars": 0, "n_star_like": 0, "is_recognised": None})


def _are_hits(psf: Psf, sources: SourceFeatures, setup: ExposureSetup) -> bool:
    """Return whether sources that may be hits are none of the stars, which are known, trailed or behind a closed dome."""
    if not psf.may_be_hits or sources.is_recognised:
        return False
    has_other_stars = sources.n_known > 0 or sources.trail_fraction >= MIN_RING_OR_TRAIL_FRACTION
    return setup.is_said_closed or (has_other_stars and psf.fwhm_px < MAX_HIT_FWHM_PX)


def _read_median_transparency(metrics: Mapping[str, Any]) -> FluxMeasurement:
    """Return the photometry of a summary whose detector results are not available."""
    transparency = get_number(metrics, "transparency_median")
    if transparency is None:
        return FluxMeasurement((), reason="no CCD has measured it")
    dimming = Estimate(value=-2.5 * math.log10(max(transparency, 1e-3)))
    return FluxMeasurement((), Photometry(system=CATALOGUE_SYSTEM, dimming_mag=dimming))


def _measure_regions(
    rows: Sequence[DetectorLike],
    camera: Camera,
    setup: ExposureSetup,
    *,
    dark_level_e: float | None,
) -> tuple[dict[RegionKind, Region], float]:
    """Return the regions with a loss, and the dimming of the unaffected areas relative to the whole field [mag]."""
    if not rows:
        return {}, 0.0
    areas = read_areas(rows, camera)
    factors = compare_areas(areas, dark_sky_e=dark_level_e, unvignetted_radius_deg=camera.unvignetted_radius_deg)
    if setup.is_defocused:
        factors = factors.without_psf_losses()

    regions = find_regions(
        areas,
        factors,
        camera,
        explained=measure_ignored_fraction(rows, camera),
        saturated=measure_saturation(rows, camera),
        has_trails_or_doubles=find_trailed_or_doubled_detectors(rows),
    )

    best_region_flux = finite_median(areas.light[factors.flux_ratio * factors.sharpness * factors.sky_darkness >= 1.0])
    field_flux = finite_median(areas.light)
    if not (best_region_flux and field_flux):
        return regions, 0.0
    return regions, round(min(-2.5 * math.log10(best_region_flux / field_flux), 0.0), 3)
