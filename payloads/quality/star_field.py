"""Measure an image of stars in focus: its sky, its PSF, its appearance and its zero point."""

import math
from dataclasses import dataclass, replace
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.gaussian import MAX_HIT_FWHM_PX, SIGMA_TO_FWHM
from payloads.plugin import Frame, Metric, ProductFile
from payloads.quality.area_grid import MIN_SCENERY_FRACTION
from payloads.quality.areas import MeasuredImage, measure_areas
from payloads.quality.bands import find_band, standardise_fwhm
from payloads.quality.blank import is_blank
from payloads.quality.calibrate import StarCalibrator
from payloads.quality.config import QualityConfig
from payloads.quality.crowding import measure_crowding
from payloads.quality.cutouts import draw_cutouts
from payloads.quality.measure import QualityResult, QualitySettings, measure_quality
from payloads.quality.metrics import PSF_METRICS, psf_metrics, sky_metrics, star_columns
from payloads.quality.overview import make_overview, measure_extended_fraction
from payloads.quality.photometry import MAG_PER_LN, measure_half_flux_radius
from payloads.quality.psf_regions import MAX_CCDS_WITH_REGIONS, find_shape_pattern, measure_regions, read_region_samples
from payloads.quality.rings import DefocusedStars
from payloads.quality.sky import SkyBackground, SkyWorkspace, choose_bin_factor
from payloads.quality.speckles import measure_speckled_fraction
from payloads.quality.spectra import looks_like_spectrum
from payloads.quality.star_size_probe import FACTORS, ProbedStars, probe_stars
from payloads.quality.streaks import Streaks, find_streaks
from payloads.quality.telescope_motion import measure_displaced_flux, measure_telescope_motion
from payloads.quality.trails import find_long_trails
from payloads.quality.zero_point import PACKAGED_VALUES_PATH, load_reference_values
from rapid.definitions.exposure.moving_target import SIDEREAL_ARCSEC_PER_S

COUNT_METRICS = ("n_saturated_px", "n_bad_px", "n_sources", "n_stars", "n_star_like")
"""Metrics that are counts, and so scale with the number of rows."""

MAX_STAR_AXIS_RATIO = 2.0
"""Axis ratio up to which sources prove that an image is no spectrum."""


@dataclass(frozen=True)
class StarField:
    """The measurements of one image, in the forms that `Frame` has for them."""

    sky: SkyBackground
    metrics: dict[str, Metric]
    stars: dict[str, list[Any]]
    areas: dict[str, list[float | None]]
    files: dict[str, ProductFile]
    looks_like_spectrum: bool = False


class StarFieldMeasurer:
    """Measures star fields with one configuration."""

    def __init__(self, config: QualityConfig) -> None:
        self._config = config
        self._settings = QualitySettings(
            n_max_stars=config.n_max_stars,
            snr_steps=(config.min_snr, *(snr for snr in (20.0, 10.0) if snr < config.min_snr)),
            min_psf_stars=config.min_psf_stars,
            detection_sigma=config.detection_sigma,
            bin_factor=config.bin_factor,
            aperture_fwhm=config.aperture_fwhm,
        )
        self.calibrator = StarCalibrator(
            config.reference_catalogue,
            load_reference_values(config.reference_values or PACKAGED_VALUES_PATH),
            max_pointing_error_arcsec=config.max_pointing_error_arcsec,
            use_astrometry_net=config.use_astrometry_net,
        )

    def measure(self, frame: Frame, workspace: SkyWorkspace) -> StarField:
        """Return the measurements of a frame's image. One that looks like a spectrum has all but a PSF."""
        quality = self._find_stars(frame, workspace)
        if is_spectrum := self._is_spectrum(frame, quality):
            no_stars = replace(quality.stars, is_psf=np.zeros_like(quality.stars.is_psf))
            quality = replace(quality, stars=no_stars, n_stars=0, n_star_like=0, note="it looks like a spectrum")

        appearance, streaks = _measure_appearance(quality, frame, find_scale_arcsec(frame))
        metrics = self._describe_sky_and_counts(frame, quality) | _describe_psf(frame, quality)

        stars = _make_star_table(frame, quality)
        regions = _measure_psf_regions(frame, stars, metrics)
        metrics |= self.calibrator.run(frame, quality, stars, gain=frame.gain)
        aperture_loss_mag = float(metrics["aperture_loss_mag"] or 0.0)
        metrics |= _measure_half_flux_radius(frame, quality, aperture_loss_mag)

        total_mag = np.array(stars["instrument_mag"], dtype=np.float64) - aperture_loss_mag
        return StarField(
            sky=quality.sky,
            metrics=metrics | appearance,
            stars=stars,
            areas=self._measure_areas(frame, quality, total_mag, streaks) | regions,
            files=_draw_cutouts(frame, quality, metrics["psf_fwhm_arcsec"]),
            looks_like_spectrum=is_spectrum,
        )

    def _find_stars(self, frame: Frame, workspace: SkyWorkspace) -> QualityResult:
        image = frame.assembled("quality")
        scale_arcsec = find_scale_arcsec(frame)
        bin_factor = self._config.bin_factor or choose_bin_factor(scale_arcsec, _count_rows(frame), image.shape[1])
        is_open = not (self._config.bin_factor or frame.strips) and bin_factor < max(FACTORS)
        probed = probe_stars(image, frame.mask) if is_open else ProbedStars()

        def measure(stars: ProbedStars) -> QualityResult:
            return measure_quality(
                image,
                frame.mask,
                pixel_scale_arcsec=scale_arcsec,
                has_pixel_scale=frame.camera.has_pixel_scale,
                gain=frame.gain,
                settings=replace(self._settings, bin_factor=max(bin_factor, stars.bin_factor)),
                has_compact_stars=stars.are_compact,
                workspace=workspace,
                blocks=frame.blocks,
                has_colour_filters=frame.has_colour_filters,
                strip_height=frame.strips.strip_height if frame.strips else None,
            )

        quality = measure(probed)
        has_enough = np.count_nonzero(quality.stars.is_psf) >= self._config.min_psf_stars
        is_explained = has_enough or quality.morphology.is_defocused or quality.morphology.is_trailed
        # If the probed peaks were no stars, the blocks may have hidden the real ones.
        return quality if is_explained or probed.bin_factor <= bin_factor else measure(ProbedStars())

    def _is_spectrum(self, frame: Frame, quality: QualityResult) -> bool:
        stars = quality.stars  # Pieces of a trace or of a sky line can pass for elongated stars.
        is_compact = stars.major_px**2 < MAX_STAR_AXIS_RATIO * stars.sigma_px**2
        has_stars = np.count_nonzero(stars.is_psf & is_compact) >= self._config.min_psf_stars
        if has_stars or self._config.mode:
            return False
        # Only a camera with one detector can be a spectrograph without saying so.
        return len(frame.camera.detectors) == 1 and looks_like_spectrum(frame.assembled("quality"))

    def _describe_sky_and_counts(self, frame: Frame, quality: QualityResult) -> dict[str, Metric]:
        image = frame.assembled("quality")
        metrics: dict[str, Metric] = dict.fromkeys(PSF_METRICS)
        metrics |= sky_metrics(quality.sky, frame.gain)
        if crowding := measure_crowding(image, quality.sky):
            metrics["sky_crowding"] = crowding
        if speckled := measure_speckled_fraction(image, quality.sky):
            metrics["speckled_fraction"] = speckled

        n_star_like_in_all_rows = quality.n_star_like * _count_rows(frame) / len(image)
        metrics |= {
            "n_sources": len(quality.sources),
            "n_stars": quality.n_stars,
            "n_star_like": quality.n_star_like,
            "n_psf_stars": int(np.count_nonzero(quality.stars.is_psf)) if quality.has_psf else 0,
            "star_count_ok": quality.has_psf and n_star_like_in_all_rows >= self._config.min_stars_sane,
            "quality_note": quality.note or None,
        }
        if frame.strips is not None:
            frame.strips.scale_counts(metrics, COUNT_METRICS)
        return metrics

    def _measure_areas(
        self, frame: Frame, quality: QualityResult, total_mag: NDArray[np.float64], streaks: Streaks
    ) -> dict[str, list[float | None]]:
        measured = MeasuredImage(
            _get_measured_image(frame, quality),
            frame.mask,
            quality,
            total_mag,
            gain=frame.gain,
            scale_arcsec=find_scale_arcsec(frame),
            strips=frame.strips,
            detection_sigma=self._settings.detection_sigma,
            is_level_known=not frame.metrics.get("is_sky_level_unknown"),
        )
        zero_point = self.calibrator.zero_point
        return measure_areas(
            measured,
            streaked=streaks.pixel_mask,
            solution=self.calibrator.solution,
            zero_point_mag=None if zero_point is None else zero_point.zero_point_mag,
            n_detectors=len(frame.camera.detectors),
        )


def find_scale_arcsec(frame: Frame) -> float:
    """Return the size of a frame's pixels on the sky."""
    return frame.camera.plate_scale_arcsec_per_mm * frame.detector.pixel_mm


def _count_rows(frame: Frame) -> int:
    """Return the height of the whole image, of which the frame may have only strips."""
    return frame.strips.detector_height if frame.strips else len(frame.assembled("quality"))


def _get_measured_image(frame: Frame, quality: QualityResult) -> NDArray[np.float32]:
    return frame.assembled("quality") if quality.repaired_image is None else quality.repaired_image


def _describe_psf(frame: Frame, quality: QualityResult) -> dict[str, Metric]:
    if not quality.has_psf:
        return {}
    metrics = psf_metrics(quality, find_scale_arcsec(frame))
    if quality.may_be_hits:
        metrics["stars_may_be_hits"] = True

    info = frame.info
    if isinstance(fwhm_arcsec := metrics["psf_fwhm_arcsec"], float):
        band = find_band(info.band, info.physical_filter)
        metrics["psf_fwhm_zenith_arcsec"] = standardise_fwhm(
            fwhm_arcsec, airmass=info.airmass, band=band, physical_filter=info.physical_filter
        )
    return metrics


def _measure_psf_regions(
    frame: Frame, stars: dict[str, list[Any]], metrics: dict[str, Metric]
) -> dict[str, list[float | None]]:
    """Return the PSF by region. Correct the ellipticity in the metrics if the regions' directions cancel in the median."""
    if len(frame.camera.science_ids) > MAX_CCDS_WITH_REGIONS or not isinstance(metrics["psf_e"], float):
        return {}
    columns = measure_regions(stars, frame.detector)
    if pattern := find_shape_pattern(read_region_samples(columns, frame.detector)):
        metrics["psf_e"] = max(metrics["psf_e"], pattern.ellipticity)
    return columns


def _make_star_table(frame: Frame, quality: QualityResult) -> dict[str, list[Any]]:
    stars = star_columns(quality, find_scale_arcsec(frame), gain=frame.gain, exposure_time_s=frame.info.exposure_time_s)
    if frame.strips is not None:
        stars["y"] = frame.strips.to_detector(quality.stars.y).tolist()
    return stars


def _measure_half_flux_radius(frame: Frame, quality: QualityResult, aperture_loss_mag: float) -> dict[str, Metric]:
    if not quality.has_psf:
        return {}
    is_psf = quality.stars.is_psf
    total_flux = quality.fluxes.flux[is_psf] / frame.gain * math.exp(aperture_loss_mag / MAG_PER_LN)
    radius_px = measure_half_flux_radius(_get_measured_image(frame, quality), quality.stars.select(is_psf), total_flux)
    if radius_px is None:
        return {}
    return {"psf_hfr_px": radius_px, "psf_hfr_arcsec": radius_px * find_scale_arcsec(frame)}


def _draw_cutouts(frame: Frame, quality: QualityResult, fwhm_arcsec: Metric) -> dict[str, ProductFile]:
    """Return the witness detector's picture of a few stars."""
    if frame.detector.id != frame.camera.witness_detector or not isinstance(fwhm_arcsec, float):
        return {}
    shown = quality.stars.select(quality.stars.is_psf)
    cutouts = draw_cutouts(
        _get_measured_image(frame, quality), shown.x, shown.y, fwhm_arcsec / find_scale_arcsec(frame)
    )
    return {"cutouts": ProductFile(cutouts, "pgm", "image/x-portable-graymap")}


def _is_ring_in_scenery(rings: DefocusedStars, extended_fraction: float | None, *, n_pixels: int) -> bool:
    """Return whether the only ring lies amid other diffuse light, so that it may be the edge of a cloud or a tree."""
    own_fraction = (2.0 * (rings.diameter_px or 0.0)) ** 2 / n_pixels  # This includes its halo.
    return rings.n == 1 and (extended_fraction or 0.0) - own_fraction >= MIN_SCENERY_FRACTION


def _measure_appearance(quality: QualityResult, frame: Frame, scale_arcsec: float) -> tuple[dict[str, Metric], Streaks]:
    """Return the metrics of rings, trails, double images, streaks and targets, and the streaks themselves."""
    sky, sources, morphology = quality.sky, quality.sources, quality.morphology
    mask = frame.mask
    has_one_amp = len(frame.detector.amps) == 1  # In coarser cells, the boundary of two would pass for a streak.
    overview = make_overview(sky, mask, n_ccds=len(frame.camera.science_ids) if has_one_amp else 1)

    # Joined strips break a line into pieces. `payloads.quality.strips` finds such a piece, and asks for all rows.
    image = frame.assembled("quality")
    streaks = Streaks() if frame.strips else find_streaks(overview, image, trail_angle_rad=morphology.trails.angle_rad)
    may_be_hit = quality.may_be_hits & (SIGMA_TO_FWHM * quality.stars.sigma_px < MAX_HIT_FWHM_PX)
    certain_stars = quality.stars.select(~may_be_hit)
    drift_px = SIDEREAL_ARCSEC_PER_S * (frame.info.exposure_time_s or math.inf) / scale_arcsec
    if long_trails := find_long_trails(streaks.lines, certain_stars, overview, image, drift_px=drift_px):
        morphology, streaks = replace(morphology, trails=long_trails), Streaks()

    extended_fraction = measure_extended_fraction(overview, sky)
    if _is_ring_in_scenery(morphology.rings, extended_fraction, n_pixels=image.size):
        morphology = replace(morphology, rings=DefocusedStars())

    metrics = morphology.to_metrics(scale_arcsec)
    metrics |= measure_displaced_flux(quality, image, mask, scale_arcsec=scale_arcsec)
    metrics |= measure_telescope_motion(sources, scale_arcsec=scale_arcsec, morphology=morphology, mask=mask)

    metrics |= {"n_streaks": streaks.n, "extended_fraction": extended_fraction}
    metrics["is_blank"] = is_blank(
        quality,
        extended_fraction=extended_fraction,
        exposure_time_s=frame.info.exposure_time_s,
        side_arcsec=min(sky.subtracted_image.shape) * sky.bin_factor * scale_arcsec,
    )
    return metrics, streaks
