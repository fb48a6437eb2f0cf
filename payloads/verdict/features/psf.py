"""Measure the median PSF of the field, and the shapes of sources that are not point-like."""

import math
from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.gaussian import MAX_ROUGH_STAR_PX, SIGMA_TO_FWHM
from payloads.measured import get_number
from payloads.quality.psf_regions import find_shape_pattern, read_samples
from payloads.verdict.contributions import AuxiliaryMeasurements, FieldShapes, GuideStarBlur
from payloads.verdict.features.blur_budget import TRAIL_ELLIPTICITY, interpret_fit, split_elongation
from payloads.verdict.features.groups.record import Estimate, round_estimate
from payloads.verdict.features.groups.setup import ExposureSetup
from payloads.verdict.features.groups.stars import BlurBudget, Psf, SourceFeatures
from payloads.verdict.features.inputs import DetectorLike, finite_median, read_column
from payloads.verdict.features.photometry import FluxMeasurement
from payloads.verdict.features.quorum import Consensus, is_notable_part
from payloads.verdict.features.rotation import measure_arcs
from payloads.verdict.optics import has_optical_design
from payloads.verdict.star_shapes import MIN_DISPLACED_FRACTION, N_SOURCES_FOR_DOUBLES
from rapid.definitions.camera.geometry import focal_plane_to_field_angle
from rapid.definitions.camera.models import Camera

MIN_SAMPLED_PX = 1.8
"""FWHM below which stars are too undersampled for a fit of the optics [px]."""
MIN_KURTOSIS_PX = 2.5
"""Minimum FWHM for which the kurtosis does not depend on where a star falls within its pixel [px]."""
STAR_SCATTER = {"fwhm": 0.04, "ellipticity": 0.04, "kurtosis": 0.04, "asymmetry": 0.01}
"""Minimum scatter of single stars. That of the FWHM is relative."""
MIN_RELIABLE_STARS = 3
"""Number of stars below which they may be galaxies or blends."""
MIN_STARS_AGAINST_HEADER = 10
"""Number of stars on a CCD that disproves a closed dome. The heaviest particle hits are as round and as wide as stars."""
MAX_FEW_STARS_FACTOR = 4.0
"""Factor on the errors of what rests on one or two stars."""
TRAILED_AXIS_RATIO = 2.5
MAX_CHANCE_PAIRS = 6.5
"""Maximum number of chance pairs among the sources that are searched for doubles."""


def _compute_error_factor(n_stars: float) -> float:
    """Return the error of the median of some stars, relative to their scatter.

    The scatter of a few stars is itself uncertain. The allowance for that follows Student's t at 95 % confidence.
    """
    few_stars_factor = min(1.0 + 12.0 / n_stars**2, MAX_FEW_STARS_FACTOR)
    return few_stars_factor * 1.25 / math.sqrt(min(n_stars, 400.0))


def _may_be_hits(rows: Sequence[DetectorLike], setup: ExposureSetup) -> bool:
    """Return whether most CCDs are uncertain of their stars, and the catalogue confirms none."""
    if any(row.metrics.get("n_astrometry_stars") for row in rows):
        return False

    n_stars = read_column(rows, "n_psf_stars")
    is_doubtful = np.array([bool(row.metrics.get("stars_may_be_hits")) for row in rows], dtype=bool)
    if setup.is_said_closed:
        is_doubtful |= n_stars < MIN_STARS_AGAINST_HEADER
    return bool(2 * np.count_nonzero(is_doubtful[n_stars > 0]) > np.count_nonzero(n_stars > 0))


def measure_psf(metrics: Mapping[str, Any], rows: Sequence[DetectorLike], setup: ExposureSetup) -> Psf | None:
    """Return the median PSF, without its blur budget; None if no star was measured."""
    fwhm = get_number(metrics, "psf_fwhm_arcsec_median")
    if fwhm is None or fwhm <= 0:
        return None
    fwhm_px = fwhm / setup.pixel_arcsec
    n_stars = float(np.nansum(read_column(rows, "n_psf_stars"))) or get_number(metrics, "n_psf_stars_median") or 1.0
    error_factor = _compute_error_factor(n_stars)

    def estimate(name: str, scatter: float, scatter_name: str = "") -> Estimate | None:
        value, measured = (get_number(metrics, f"{key}_median") for key in (name, scatter_name))
        return (
            None
            if value is None
            else Estimate(value=value, error=round(error_factor * max(scatter, measured or 0.0), 5))
        )

    # Noise scatters a star's kurtosis about as much as its ellipticity, whose scatter is measured.
    kurtosis = estimate("psf_kurtosis", STAR_SCATTER["kurtosis"], "psf_e1_scatter")
    halos = np.array([row.areas.get("halo", [None, None]) for row in rows], dtype=np.float64).reshape(-1, 2)
    halo, halo_error = finite_median(halos[:, 0]), finite_median(halos[:, 1])
    coma1, coma2, trefoil1, trefoil2 = (
        read_column(rows, f"psf_{name}") for name in ("coma1", "coma2", "trefoil1", "trefoil2")
    )
    # Noise and the atmosphere scatter the trefoil twice as much as the coma.
    asymmetry = finite_median(np.sqrt(coma1**2 + coma2**2 + (trefoil1**2 + trefoil2**2) / 4.0))
    return Psf(
        fwhm_arcsec=estimate("psf_fwhm_arcsec", STAR_SCATTER["fwhm"] * fwhm, "psf_fwhm_scatter_arcsec"),
        fwhm_px=round(fwhm_px, 3),
        is_certain=n_stars >= MIN_RELIABLE_STARS,
        may_be_hits=_may_be_hits(rows, setup),
        ellipticity=estimate("psf_e", STAR_SCATTER["ellipticity"], "psf_e1_scatter"),
        kurtosis=kurtosis if fwhm_px >= MIN_KURTOSIS_PX else None,
        half_flux_radius_arcsec=get_number(metrics, "psf_hfr_arcsec_median"),
        halo=None if halo is None or n_stars < MIN_RELIABLE_STARS else Estimate(value=halo, error=halo_error or 0.0),
        asymmetry=round_estimate(asymmetry, error_factor * STAR_SCATTER["asymmetry"])
        if asymmetry is not None and fwhm_px >= MIN_KURTOSIS_PX and has_optical_design(setup.camera)
        else None,
    )


def measure_sources(
    consensus: Consensus, flux: FluxMeasurement, setup: ExposureSetup, camera: Camera
) -> SourceFeatures | None:
    """Return the counts and shapes of the sources; None if no payload has looked for stars."""
    rows = consensus.rows
    if not any("n_psf_stars" in row.metrics for row in rows):
        return None

    def total(name: str) -> int:
        return int(np.nansum(read_column(rows, name)))

    def median(name: str) -> float | None:
        return finite_median(read_column(rows, name))

    ring_px = median("ring_diameter_px")
    offsets = np.hypot(read_column(rows, "pointing_offset_ra_arcsec"), read_column(rows, "pointing_offset_dec_arcsec"))
    return SourceFeatures(
        n_known=flux.n_known,
        is_recognised=flux.is_recognised,
        outliers=tuple(camera.by_id[detector].name for detector in consensus.outliers),
        n_sources=total("n_sources"),
        n_stars=total("n_psf_stars"),
        n_star_like=total("n_star_like") or total("n_stars"),  # Other pipelines and older results have only the latter.
        ring_fraction=median("ring_fraction") or 0.0,
        ring_diameter_arcsec=None if ring_px is None else ring_px * setup.pixel_arcsec,
        trail_fraction=median("trail_fraction") or 0.0,
        trail_length_arcsec=median("trail_length_arcsec"),
        n_untrailed=total("n_point_sources"),
        brightest_px=_list_brightest_pixels(rows),
        double_fraction=median("double_part") or 0.0,
        double_distance_arcsec=median("double_distance_arcsec"),
        displaced_fraction=median("displaced_flux_fraction") or 0.0,
        displaced_distance_arcsec=median("displaced_flux_distance_arcsec"),
        arcs=measure_arcs(rows, camera),
        extended_fraction=round(median("extended_fraction") or 0.0, 2),
        is_blank=all(row.metrics.get("is_blank") for row in rows),
        pointing_offset_arcsec=finite_median(offsets),
    )


def _list_brightest_pixels(rows: Sequence[DetectorLike]) -> tuple[tuple[int, int], ...]:
    """Return the pixels of a single CCD's brightest stars; nothing if they are too few, or too wide for warm pixels."""
    if len(rows) != 1 or not SIGMA_TO_FWHM * read_column(rows, "psf_sigma_px")[0] < MAX_ROUGH_STAR_PX:
        return ()
    x, y, mag = np.array([rows[0].areas.get(f"star_{name}", ()) for name in ("x", "y", "mag")], dtype=np.float64)
    if np.count_nonzero(np.isfinite(mag)) < MIN_RELIABLE_STARS:
        return ()
    # A group of warm pixels is centred on a pixel or between two, and neither must be rounded by chance.
    return tuple(sorted((int(x[star] + 0.25), int(y[star] + 0.25)) for star in np.argsort(mag)[:MIN_RELIABLE_STARS]))


def find_trailed_or_doubled_detectors(rows: Sequence[DetectorLike]) -> NDArray[np.bool_]:
    """Return for each detector whether many of its sources are trails or doubles."""
    n_pairs = read_column(rows, "double_part") * np.minimum(read_column(rows, "n_sources"), N_SOURCES_FOR_DOUBLES) / 2
    return (read_column(rows, "source_axis_ratio") > TRAILED_AXIS_RATIO) | (n_pairs > MAX_CHANCE_PAIRS)


def find_smeared_detectors(rows: Sequence[DetectorLike]) -> NDArray[np.bool_]:
    """Return for each detector whether it has trails or doubles, or measured stars that only it shows as long as trails."""
    ellipticity = read_column(rows, "psf_e")
    excess = ellipticity - (finite_median(ellipticity) or 0.0)
    return find_trailed_or_doubled_detectors(rows) | (excess > TRAIL_ELLIPTICITY)


def measure_budget(
    psf: Psf,
    metrics: Mapping[str, Any],
    rows: Sequence[DetectorLike],
    setup: ExposureSetup,
    camera: Camera,
    *,
    has_trails_or_doubles: NDArray[np.bool_],
) -> BlurBudget:
    """Return the contributions to the FWHM, from the shapes of the stars and from any telemetry."""
    auxiliary = AuxiliaryMeasurements(
        monitor_arcsec=setup.monitor_arcsec,
        focus_um=get_number(metrics, "wavefront_focus_offset_um"),
        focus_error_um=get_number(metrics, "wavefront_focus_offset_error_um"),
        mount_fwhm_arcsec=get_number(metrics, "mount_motion_fwhm_arcsec"),
        guide_star=_read_guide_star(metrics),
    )
    if rows and has_optical_design(camera.name) and psf.fwhm_px >= MIN_SAMPLED_PX:
        from payloads.verdict.image_quality import separate_contributions  # It needs numba, which is slow to import.

        contributions = separate_contributions(
            _read_shapes(rows, camera, has_trails_or_doubles),
            camera=camera.name,
            band=setup.band,
            pixel_arcsec=setup.pixel_arcsec,
            auxiliary=auxiliary,
        )
        if contributions is not None:
            is_steady = (finite_median(read_column(rows, "displaced_flux_fraction")) or 0.0) < MIN_DISPLACED_FRACTION
            return interpret_fit(
                contributions,
                auxiliary,
                has_trails=is_notable_part(has_trails_or_doubles),
                is_lopsided=psf.is_lopsided and is_steady,
            )
    pattern = find_shape_pattern(read_samples(rows, camera))
    return split_elongation(psf.fwhm_arcsec.value, psf.ellipticity, auxiliary, pattern)


def _read_guide_star(metrics: Mapping[str, Any]) -> GuideStarBlur | None:
    motion, jitter_x, jitter_y = (
        get_number(metrics, f"guider_{name}_arcsec_median") for name in ("motion_fwhm", "jitter_x", "jitter_y")
    )
    if motion is None or jitter_x is None or jitter_y is None:
        return None
    return GuideStarBlur.from_jitter(motion_fwhm_arcsec=motion, jitter_arcsec=math.hypot(jitter_x, jitter_y))


def _read_shapes(rows: Sequence[DetectorLike], camera: Camera, has_trails_or_doubles: NDArray[np.bool_]) -> FieldShapes:
    """Return the shapes of the stars, rotated from each detector's axes to those of the focal plane.

    Detectors with trails or doubles are left out, unless no other detector has shapes.
    """
    detectors = [camera.by_id[row.detector] for row in rows]
    x_deg, y_deg = focal_plane_to_field_angle(camera, [d.x_mm for d in detectors], [d.y_mm for d in detectors])
    quarter_turns = np.array([detector.n_quarter for detector in detectors]) % 4
    fwhm, e1, e2, coma_x, coma_y, trefoil_x, trefoil_y, kurtosis = (
        read_column(rows, f"psf_{name}")
        for name in ("fwhm_arcsec", "e1", "e2", "coma1", "coma2", "trefoil1", "trefoil2", "kurtosis")
    )
    if np.isfinite(fwhm[~has_trails_or_doubles]).any():
        fwhm[has_trails_or_doubles] = math.nan
    flip = np.where(quarter_turns % 2 == 1, -1.0, 1.0)
    cos, sin = np.array([1, 0, -1, 0])[quarter_turns], np.array([0, 1, 0, -1])[quarter_turns]
    return FieldShapes(
        x_deg=x_deg,
        y_deg=y_deg,
        fwhm_arcsec=fwhm,
        e1=flip * e1,
        e2=flip * e2,
        kurtosis=kurtosis,
        coma_x=cos * coma_x - sin * coma_y,
        coma_y=sin * coma_x + cos * coma_y,
        trefoil_x=cos * trefoil_x + sin * trefoil_y,
        trefoil_y=cos * trefoil_y - sin * trefoil_x,
        n_stars=read_column(rows, "n_psf_stars"),
    )
