"""The payload ``quality``: image quality of one detector."""

import math
import statistics
from dataclasses import replace
from pathlib import Path
from typing import Any, ClassVar

import numpy as np
from pydantic import Field

from payloads import quantiles
from payloads.astrometry.butler_catalogue import ButlerCatalogueConfig
from payloads.focus.donut import DonutSettings, donut_columns, donut_metrics, measure_donuts
from payloads.gaussian import MAD_TO_SIGMA, MAX_HIT_FWHM_PX, SIGMA_TO_FWHM
from payloads.plugin import Frame, Metric, PayloadConfig, ProductFile
from payloads.quality.areas import MeasuredImage, measure_areas
from payloads.quality.bands import find_band, standardise_fwhm
from payloads.quality.blank import is_blank
from payloads.quality.calibrate import CALIBRATION_METRICS, StarCalibrator
from payloads.quality.crowding import measure_crowding
from payloads.quality.cutouts import draw_cutouts
from payloads.quality.margins import mask_margin
from payloads.quality.measure import QualityResult, QualitySettings, measure_quality
from payloads.quality.mode import MeasurementMode, choose_mode, may_show_donuts
from payloads.quality.overview import make_overview, measure_extended_fraction
from payloads.quality.photometry import MAG_PER_LN, measure_half_flux_radius
from payloads.quality.saturation import flag_bleeds
from payloads.quality.sky import SkyBackground, SkyWorkspace, choose_bin_factor, measure_sky
from payloads.quality.spectra import looks_like_spectrum
from payloads.quality.streaks import Streaks, find_streaks
from payloads.quality.strips import full_frame_reason
from payloads.quality.telescope_motion import measure_displaced_flux, measure_telescope_motion
from payloads.quality.trails import find_long_trails
from payloads.quality.zero_point import PACKAGED_VALUES_PATH, load_reference_values
from payloads.raw.seams import measure_seams
from rapid.definitions.camera.models import DetectorPurpose

PSF_METRICS = (
    "psf_fwhm_arcsec",
    "psf_fwhm_scatter_arcsec",
    "psf_fwhm_direct_arcsec",
    "psf_fwhm_zenith_arcsec",
    "psf_sigma_px",
    "psf_area_px2",
    "psf_hfr_px",
    "psf_hfr_arcsec",
    "psf_ixx_px2",
    "psf_iyy_px2",
    "psf_ixy_px2",
    "psf_e",
    "psf_e1",
    "psf_e2",
    "psf_e1_scatter",
    "psf_e2_scatter",
    "psf_coma1",
    "psf_coma2",
    "psf_trefoil1",
    "psf_trefoil2",
    "psf_kurtosis",
    "psf_e4_1",
    "psf_e4_2",
    *CALIBRATION_METRICS,
)
"""Metrics in every result of the payload; None if not measured."""


class QualityConfig(PayloadConfig):
    """Settings for measuring image quality."""

    mode: MeasurementMode | None = Field(
        default=None, description="Kind of measurement; None: chosen by the image type and by what the image shows."
    )
    n_max_stars: int = Field(
        default=200, ge=5, description="Number of brightest candidates whose moments are measured."
    )
    min_snr: float = Field(default=50.0, gt=0, description="Minimum S/N of a PSF star; lowered if too few are found.")
    min_psf_stars: int = Field(
        default=5, ge=3, description="Number of PSF stars below which fainter ones are used too."
    )
    min_stars_sane: int = Field(
        default=20, ge=0, description="Number of star-like sources below which star_count_ok is false."
    )
    detection_sigma: float = Field(default=5.0, gt=0, description="Detection threshold in units of the sky noise.")
    bin_factor: int | None = Field(default=None, ge=1, le=16, description="Binning for sky and detection [px].")
    aperture_fwhm: float = Field(default=2.0, gt=0, description="Radius of the flux aperture, in FWHM.")
    reference_catalogue: Path | ButlerCatalogueConfig | None = Field(
        default=None,
        description="Directory of a reference catalogue, or its place in a Butler; needed for zero points.",
    )
    reference_values: Path | None = Field(
        default=None, description="Clear-sky zero points and extinctions (YAML); default: those of the package."
    )
    max_pointing_error_arcsec: float = Field(
        default=60.0, gt=0, le=600, description="Maximum error of the header's pointing."
    )
    use_astrometry_net: bool = Field(
        default=True, description="Whether astrometry.net, if it is installed, solves images that match no catalogue."
    )
    donut: DonutSettings = Field(default=DonutSettings(), description="Used when stars are donuts.")


class ImageQuality:
    """Sky, stars and PSF of one detector.

    Writes the metrics ``quality_mode``, ``sky_level_e``, ``sky_noise_e``, ``sky_gradient_e``, ``n_saturated_px``,
    ``n_bad_px``, ``n_sources``, ``n_stars``, ``n_star_like``,
    ``n_psf_stars``, ``star_count_ok``, ``quality_note`` and `PSF_METRICS`,
    the metrics of defocus rings, trails, double images, displaced light and streaks, ``is_blank``,
    ``extended_fraction``, and the table ``stars``. An aligned image also gets ``margin_fraction``, and one whose parts have
    changed places ``seam_row_px`` or ``seam_column_px``. Of a spectrum or an arc, only the background is measured.
    The witness detector also gets the file ``cutouts``, with nine stars for the picture of an alert.

    Notes
    -----
    ``psf_fwhm_arcsec`` is 2.355 sigma of the adaptive moments, the convention of the LSST pipelines;
    ``psf_fwhm_direct_arcsec`` is the width at half maximum of the stacked profile. They agree only for a Gaussian.
    Ellipticities are distortions (a^2-b^2)/(a^2+b^2) in the detector's pixel frame. All values are medians over the PSF
    stars, and scatters are 1.4826 MAD. Higher moments are measured on the image weighted by its adaptive Gaussian, in
    units of its width. A Gaussian has kurtosis 2, and its other higher moments are 0.
    """

    name: ClassVar[str] = "quality"
    version: ClassVar[str] = "1"
    accepts_strips: ClassVar[bool] = True
    Config: ClassVar[type[PayloadConfig]] = QualityConfig

    def __init__(self, config: QualityConfig) -> None:
        self.config = config
        self._workspace = SkyWorkspace()
        self._settings = QualitySettings(
            n_max_stars=config.n_max_stars,
            snr_steps=(config.min_snr, *(snr for snr in (20.0, 10.0) if snr < config.min_snr)),
            min_psf_stars=config.min_psf_stars,
            detection_sigma=config.detection_sigma,
            bin_factor=config.bin_factor,
            aperture_fwhm=config.aperture_fwhm,
        )
        self._calibrator = StarCalibrator(
            config.reference_catalogue,
            load_reference_values(config.reference_values or PACKAGED_VALUES_PATH),
            max_pointing_error_arcsec=config.max_pointing_error_arcsec,
            use_astrometry_net=config.use_astrometry_net,
        )

    def preload(self, sky: tuple[float, float], bands: frozenset[str]) -> None:
        """Read the reference catalogue for the next field, at (RA, Dec) ``sky`` [deg], before its exposure arrives."""
        self._calibrator.preload(sky, bands)

    def run(self, frame: Frame) -> None:
        """Measure the frame's image.

        Raises
        ------
        PayloadError
            Raised if no payload has assembled the image yet.
        """
        mode = self.config.mode or choose_mode(frame.info, frame.detector, frame.header)
        self._measure(frame, mode)
        if self.config.mode is not None:
            return
        if mode is MeasurementMode.DONUT:
            self.measure_stars_if_no_donuts(frame)
        elif may_show_donuts(frame.metrics, frame.camera):
            self._measure(frame, MeasurementMode.DONUT)
            if not frame.metrics["n_donuts"]:
                frame.metrics["quality_mode"] = mode.value

    def measure_stars_if_no_donuts(self, frame: Frame) -> None:
        """Measure the stars of a science CCD on which the expected donuts were not found."""
        if frame.metrics["n_donuts"] or frame.detector.purpose is not DetectorPurpose.SCIENCE:
            return
        self._measure(frame, MeasurementMode.PHOTO)
        if not frame.metrics.get("n_psf_stars"):
            frame.metrics["quality_mode"] = MeasurementMode.DONUT.value

    def _measure(self, frame: Frame, mode: MeasurementMode) -> None:
        if mode is not MeasurementMode.PHOTO:
            frame.use_all_rows()
        frame.metrics["quality_mode"] = mode.value
        if mode is MeasurementMode.SKIP:
            return
        frame.image = np.ascontiguousarray(frame.assembled("quality"), dtype=np.float32)
        if mode is MeasurementMode.PHOTO:
            if len(frame.detector.amps) == 1 and frame.strips is None:
                mask_margin(frame)
                frame.metrics.update(measure_seams(frame.raw, frame.detector) if frame.raw else {})
            sky = self._measure_stars(frame, frame.image)
            if sky is None:
                frame.metrics["quality_mode"] = MeasurementMode.SPECTRUM.value
                self._measure_sky_only(frame, frame.image)
            elif reason := full_frame_reason(frame, sky):
                frame.use_all_rows()
                self._measure(frame, mode)
                frame.metrics["all_rows_note"] = reason
        else:
            self._measure_sky_only(frame, frame.image)
        if mode is MeasurementMode.DONUT:
            donuts = measure_donuts(
                frame.image,
                frame.mask,
                camera=frame.camera,
                detector=frame.detector,
                info=frame.info,
                gain=frame.gain,
                settings=self.config.donut,
            )
            frame.metrics.update(donut_metrics(donuts))
            frame.tables["donuts"] = donut_columns(donuts)

    def _choose_workspace(self, frame: Frame) -> SkyWorkspace:
        """Return the memory for the binned image. Without binning it is as large as the image, so a spare plane is used."""
        spare = None if frame.needs_variance else frame.variance
        if spare is None or spare.dtype != np.float32 or not spare.flags.carray or spare is frame.image:
            return self._workspace
        frame.variance = None
        return SkyWorkspace(spare)

    def _measure_sky_only(self, frame: Frame, image: Any) -> None:
        scale_arcsec = frame.camera.plate_scale_arcsec_per_mm * frame.detector.pixel_mm
        bin_factor = self.config.bin_factor or choose_bin_factor(scale_arcsec, *image.shape)
        sky = measure_sky(
            image, frame.mask, factor=bin_factor, workspace=self._choose_workspace(frame), blocks=frame.blocks
        )
        frame.metrics.update(sky_metrics(sky, frame.gain))

    def _measure_stars(self, frame: Frame, image: Any) -> SkyBackground | None:
        """Add the results of a star field to the frame, and return its sky; None if the image is a spectrum."""
        scale_arcsec = frame.camera.plate_scale_arcsec_per_mm * frame.detector.pixel_mm
        gain, strips = frame.gain, frame.strips
        height = strips.detector_height if strips else image.shape[0]
        bin_factor = self.config.bin_factor or choose_bin_factor(scale_arcsec, height, image.shape[1])
        _flag_bleeds(frame, image)
        quality = measure_quality(
            image,
            frame.mask,
            pixel_scale_arcsec=scale_arcsec,
            has_pixel_scale=frame.camera.has_pixel_scale,
            gain=gain,
            settings=replace(self._settings, bin_factor=bin_factor),
            workspace=self._choose_workspace(frame),
            blocks=frame.blocks,
            strip_height=strips.strip_height if strips else None,
        )
        has_stars = np.count_nonzero(quality.stars.is_psf) >= self.config.min_psf_stars
        # Only a camera with one detector can be a spectrograph without saying so.
        if not (has_stars or self.config.mode) and len(frame.camera.detectors) == 1 and looks_like_spectrum(image):
            return None
        appearance, streaks = _measure_appearance(quality, frame, scale_arcsec)
        sky = quality.sky
        image = image if quality.repaired_image is None else quality.repaired_image
        metrics: dict[str, Metric] = dict.fromkeys(PSF_METRICS)
        metrics |= sky_metrics(sky, gain)
        if crowding := measure_crowding(frame.assembled("quality"), sky):
            metrics["sky_crowding"] = crowding
        metrics |= {
            "n_sources": len(quality.sources),
            "n_stars": quality.n_stars,
            "n_star_like": quality.n_star_like,
            "n_psf_stars": int(np.count_nonzero(quality.stars.is_psf)) if quality.has_psf else 0,
            "star_count_ok": quality.has_psf
            and quality.n_star_like * height / len(image) >= self.config.min_stars_sane,
            "quality_note": quality.note or None,
        }
        if quality.has_psf:
            metrics |= _psf_metrics(quality, scale_arcsec)
            if quality.may_be_hits:
                metrics["stars_may_be_hits"] = True
            fwhm = metrics["psf_fwhm_arcsec"]
            band = find_band(frame.info.band, frame.info.physical_filter)
            if isinstance(fwhm, float):
                metrics["psf_fwhm_zenith_arcsec"] = standardise_fwhm(
                    fwhm, airmass=frame.info.airmass, band=band, physical_filter=frame.info.physical_filter
                )
        stars = star_columns(quality, scale_arcsec, gain=gain, exposure_time_s=frame.info.exposure_time_s)
        if strips is not None:
            stars["y"] = strips.to_detector(quality.stars.y).tolist()
            strips.scale_counts(metrics, ("n_saturated_px", "n_bad_px", "n_sources", "n_stars", "n_star_like"))
        metrics |= self._calibrator.run(frame, quality, stars, gain=gain)
        aperture_loss_mag = float(metrics["aperture_loss_mag"] or 0.0)
        if quality.has_psf:
            is_psf = quality.stars.is_psf
            total_flux = quality.fluxes.flux[is_psf] / gain * math.exp(aperture_loss_mag / MAG_PER_LN)
            hfr_px = measure_half_flux_radius(image, quality.stars.select(is_psf), total_flux)
            metrics |= {"psf_hfr_px": hfr_px, "psf_hfr_arcsec": None if hfr_px is None else hfr_px * scale_arcsec}
        frame.metrics.update(metrics | appearance)
        frame.tables["stars"] = stars
        if frame.detector.id == frame.camera.witness_detector and isinstance(fwhm := metrics["psf_fwhm_arcsec"], float):
            shown = quality.stars.select(quality.stars.is_psf)
            cutouts = draw_cutouts(image, shown.x, shown.y, fwhm / scale_arcsec)
            frame.files["cutouts"] = ProductFile(cutouts, "pgm", "image/x-portable-graymap")
        total_mag = np.array(stars["instrument_mag"], dtype=np.float64) - aperture_loss_mag
        zero_point = self._calibrator.zero_point
        frame.areas = measure_areas(
            MeasuredImage(
                image,
                frame.mask,
                quality,
                total_mag,
                gain=gain,
                scale_arcsec=scale_arcsec,
                strips=strips,
                detection_sigma=self._settings.detection_sigma,
            ),
            streaked=streaks.pixel_mask,
            solution=self._calibrator.solution,
            zero_point_mag=None if zero_point is None else zero_point.zero_point_mag,
            n_detectors=len(frame.camera.detectors),
        )
        return sky


def _flag_bleeds(frame: Frame, image: Any) -> None:
    if frame.mask is None:
        return
    saturation_e = statistics.median(amp.saturation * amp.gain for amp in frame.detector.amps)
    if level := flag_bleeds(image, frame.mask, saturation_e / frame.gain):
        frame.metrics["bleed_level_e"] = level * frame.gain


def _measure_appearance(quality: QualityResult, frame: Frame, scale_arcsec: float) -> tuple[dict[str, Metric], Streaks]:
    """Return the metrics of rings, trails, double images, streaks and targets, and the streaks themselves."""
    sky, sources, morphology, mask = quality.sky, quality.sources, quality.morphology, frame.mask
    overview = make_overview(sky, mask)
    # Joined strips break a line into pieces. `payloads.quality.strips` finds such a piece, and asks for all rows.
    streaks = Streaks() if frame.strips else find_streaks(overview, trail_angle_rad=morphology.trails.angle_rad)
    may_be_hit = quality.may_be_hits & (SIGMA_TO_FWHM * quality.stars.sigma_px < MAX_HIT_FWHM_PX)
    certain_stars = quality.stars.select(~may_be_hit)
    if long_trails := find_long_trails(streaks.lines, certain_stars, overview, frame.assembled("quality")):
        morphology, streaks = replace(morphology, trails=long_trails), Streaks()
    metrics = morphology.to_metrics(scale_arcsec)
    metrics |= measure_displaced_flux(quality, frame.assembled("quality"), mask, scale_arcsec=scale_arcsec)
    metrics |= measure_telescope_motion(sources, scale_arcsec=scale_arcsec, morphology=morphology, mask=mask)
    extended_fraction = measure_extended_fraction(overview, sky)
    metrics |= {"n_streaks": streaks.n, "extended_fraction": extended_fraction}
    metrics["is_blank"] = is_blank(
        quality,
        extended_fraction=extended_fraction,
        exposure_time_s=frame.info.exposure_time_s,
        side_arcsec=min(sky.subtracted_image.shape) * sky.bin_factor * scale_arcsec,
    )
    return metrics, streaks


def sky_metrics(sky: SkyBackground, gain: float) -> dict[str, Metric]:
    """Return the metrics of the background."""
    values = {"sky_level_e": sky.level, "sky_noise_e": sky.noise, "sky_gradient_e": sky.gradient}
    counts = {"n_saturated_px": sky.n_saturated_px, "n_bad_px": sky.n_bad_px}
    return {**{name: None if value is None else value * gain for name, value in values.items()}, **counts}


def _psf_metrics(quality: QualityResult, scale_arcsec: float) -> dict[str, Metric]:
    """Return the medians over the PSF stars."""
    stars, is_psf = quality.stars, quality.stars.is_psf
    sigma_px = stars.sigma_px
    columns = {
        "psf_fwhm_arcsec": SIGMA_TO_FWHM * sigma_px * scale_arcsec,
        "psf_e1": stars.e1,
        "psf_e2": stars.e2,
        "psf_sigma_px": sigma_px,
        "psf_ixx_px2": stars.ixx,
        "psf_iyy_px2": stars.iyy,
        "psf_ixy_px2": stars.ixy,
        **{f"psf_{name}": values for name, values in stars.named_higher_moments().items()},
    }
    table = np.stack([values[is_psf] for values in columns.values()])
    medians = quantiles.medians(table)
    scatters = MAD_TO_SIGMA * quantiles.medians(np.abs(table[:3] - medians[:3, None]))
    metrics: dict[str, Metric] = {name: float(value) for name, value in zip(columns, medians, strict=True)}
    names = ("psf_fwhm_scatter_arcsec", "psf_e1_scatter", "psf_e2_scatter")
    metrics |= {name: float(value) for name, value in zip(names, scatters, strict=True)}
    metrics["psf_fwhm_direct_arcsec"] = quality.profile.fwhm_px * scale_arcsec if quality.profile else None
    metrics["psf_area_px2"] = quality.profile.effective_area_px2 if quality.profile else None
    metrics["psf_e"] = math.hypot(float(medians[1]), float(medians[2]))
    return metrics


def star_columns(
    quality: QualityResult, scale_arcsec: float, *, gain: float, exposure_time_s: float | None
) -> dict[str, list[Any]]:
    """Return the table of measured stars, one list per column, brightest first.

    ``instrument_mag`` is -2.5 log10 of electron per second (of electron, if the exposure time is unknown); None for a
    flux that is not positive.
    """
    stars, fluxes = quality.stars, quality.fluxes
    rate = fluxes.flux / exposure_time_s if exposure_time_s else fluxes.flux
    magnitude = [float(-MAG_PER_LN * math.log(value)) if value > 0.0 else None for value in rate]
    return {
        "x": stars.x.tolist(),
        "y": stars.y.tolist(),
        "flux_e": fluxes.flux.tolist(),
        "flux_error_e": fluxes.error.tolist(),
        "snr": fluxes.snr.tolist(),
        "instrument_mag": magnitude,
        "fwhm_arcsec": (SIGMA_TO_FWHM * stars.sigma_px * scale_arcsec).tolist(),
        "e1": stars.e1.tolist(),
        "e2": stars.e2.tolist(),
        "ixx_px2": stars.ixx.tolist(),
        "iyy_px2": stars.iyy.tolist(),
        "ixy_px2": stars.ixy.tolist(),
        **{name: values.tolist() for name, values in stars.named_higher_moments().items()},
        "peak_e": (stars.peak * gain).tolist(),
        "background_e": (quality.star_backgrounds * gain).tolist(),
        "is_psf_star": stars.is_psf.tolist(),
    }
