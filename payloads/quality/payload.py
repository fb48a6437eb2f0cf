"""The payload ``quality``: image quality of one detector."""

from typing import ClassVar

import numpy as np

from payloads.focus.donut import donut_columns, donut_metrics, measure_donuts
from payloads.plugin import Frame, Metric, PayloadConfig
from payloads.quality.config import QualityConfig
from payloads.quality.margins import mask_margin
from payloads.quality.metrics import sky_metrics
from payloads.quality.mode import MeasurementMode, choose_mode, may_show_donuts
from payloads.quality.saturation import flag_saturation
from payloads.quality.sky import SkyWorkspace, choose_bin_factor, measure_sky
from payloads.quality.star_field import StarField, StarFieldMeasurer, find_scale_arcsec
from payloads.quality.strips import full_frame_reason
from payloads.raw.seams import measure_seams
from rapid.definitions.camera.models import DetectorPurpose

__all__ = ["ImageQuality", "QualityConfig"]


class ImageQuality:
    """Sky, stars and PSF of one detector.

    Writes the metrics ``quality_mode``, ``sky_level_e``, ``sky_noise_e``, ``sky_gradient_e``, ``n_saturated_px``,
    ``n_bad_px``, ``n_sources``, ``n_stars``, ``n_star_like``,
    ``n_psf_stars``, ``star_count_ok``, ``quality_note`` and `PSF_METRICS`,
    the metrics of defocus rings, trails, double images, displaced light and streaks, ``is_blank``,
    ``extended_fraction``, and the table ``stars``. An aligned image also gets ``margin_fraction``, and one whose parts have
    changed places ``seam_row_px`` or ``seam_column_px``. A spectrum or an arc gets no PSF.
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
    version: ClassVar[str] = "2"
    accepts_strips: ClassVar[bool] = True
    Config: ClassVar[type[PayloadConfig]] = QualityConfig

    def __init__(self, config: QualityConfig) -> None:
        self.config = config
        self._workspace = SkyWorkspace()
        self._measurer = StarFieldMeasurer(config)

    def preload(self, sky: tuple[float, float], bands: frozenset[str]) -> None:
        """Read the reference catalogue for the next field, at (RA, Dec) ``sky`` [deg], before its exposure arrives."""
        self._measurer.calibrator.preload(sky, bands)

    def run(self, frame: Frame) -> None:
        """Measure the frame's image.

        Raises
        ------
        PayloadError
            Raised if no payload has assembled the image yet.
        """
        mode = self.config.mode or choose_mode(frame.info, frame.detector, frame.header)
        if mode is MeasurementMode.PHOTO:
            self._add_stars(frame)
        else:
            self._add_without_stars(frame, mode)

        if self.config.mode is None:
            self._try_other_mode(frame, mode)

    def _try_other_mode(self, frame: Frame, mode: MeasurementMode) -> None:
        """Measure stars where the header has promised donuts, and donuts where it has promised stars."""
        if mode is MeasurementMode.DONUT:
            self.measure_stars_if_no_donuts(frame)
        elif may_show_donuts(frame.metrics, frame.camera):
            self._add_without_stars(frame, MeasurementMode.DONUT)
            if not frame.metrics["n_donuts"]:
                frame.metrics["quality_mode"] = mode.value

    def measure_stars_if_no_donuts(self, frame: Frame) -> None:
        """Measure the stars of a science CCD on which the expected donuts were not found."""
        if frame.metrics["n_donuts"] or frame.detector.purpose is not DetectorPurpose.SCIENCE:
            return
        self._add_stars(frame)
        if not frame.metrics.get("n_psf_stars"):
            frame.metrics["quality_mode"] = MeasurementMode.DONUT.value

    def _add_stars(self, frame: Frame) -> None:
        """Measure a star field, with all its rows if the strips do not suffice, and add the results to the frame."""
        field = self._measure_stars(frame)
        if not field.looks_like_spectrum and (reason := full_frame_reason(frame, field)):
            frame.use_all_rows()
            frame.metrics["all_rows_note"] = reason
            field = self._measure_stars(frame)

        mode = MeasurementMode.SPECTRUM if field.looks_like_spectrum else MeasurementMode.PHOTO
        frame.metrics["quality_mode"] = mode.value
        frame.metrics.update(field.metrics)
        frame.tables["stars"] = field.stars
        frame.files.update(field.files)
        frame.areas = field.areas

    def _measure_stars(self, frame: Frame) -> StarField:
        frame.image = np.ascontiguousarray(frame.assembled("quality"), dtype=np.float32)
        _mark_artefacts(frame)
        return self._measurer.measure(frame, self._choose_workspace(frame))

    def _add_without_stars(self, frame: Frame, mode: MeasurementMode) -> None:
        """Measure the sky and any donuts, and add the results to the frame."""
        frame.use_all_rows()
        frame.metrics["quality_mode"] = mode.value
        if mode is MeasurementMode.SKIP:
            return

        frame.image = np.ascontiguousarray(frame.assembled("quality"), dtype=np.float32)
        frame.metrics.update(self._measure_sky(frame))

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

    def _measure_sky(self, frame: Frame) -> dict[str, Metric]:
        image = frame.assembled("quality")
        bin_factor = self.config.bin_factor or choose_bin_factor(find_scale_arcsec(frame), *image.shape)
        sky = measure_sky(
            image,
            frame.mask,
            factor=bin_factor,
            workspace=self._choose_workspace(frame),
            blocks=frame.blocks,
            has_colour_filters=frame.has_colour_filters,
        )
        return sky_metrics(sky, frame.gain)


def _mark_artefacts(frame: Frame) -> None:
    """Record an empty margin, seams and saturation in a frame's mask and metrics, before its stars are measured."""
    if len(frame.detector.amps) == 1 and frame.strips is None:
        mask_margin(frame)
        if frame.raw:
            frame.metrics.update(measure_seams(frame.raw, frame.detector))
    flag_saturation(frame)
