"""The payload ``calib_stats``: statistics of a bias, dark or flat exposure, per amp and detector.

It only measures. `payloads.verification` decides whether an exposure passes.
"""

import math
from typing import ClassVar

import numpy as np
from numpy.typing import NDArray
from pydantic import Field

from payloads.calib_pixels import CalibPixels
from payloads.calib_stats.kernels import NO_MASK, RegionStatistics, count_above, measure_region, sum_moments
from payloads.calib_stats.residuals import add_residuals, apply_calib
from payloads.combine.contamination import measure_lit_patch
from payloads.isr.colours import make_grey
from payloads.mask import NOT_FOR_STATISTICS
from payloads.plugin import Frame, Metric, PayloadConfig
from payloads.quality.spectra import looks_like_spectrum
from payloads.quantiles import median
from rapid.definitions.exposure.models import ImageType

MIN_HOT_SIGMA = 5.0
"""Minimum significance of a hot pixel. In a dark as short as a flat, read noise alone exceeds the limit of the rate."""


class CalibrationStatisticsConfig(PayloadConfig):
    """Settings for measurements of calibration exposures."""

    clip_sigma: float = Field(default=5.0, gt=1, description="Pixels farther than this from the mean are clipped.")
    n_iterations: int = Field(default=3, ge=1, le=10, description="Rounds of clipping.")
    hot_e_per_s: float = Field(default=5.0, gt=0, description="A pixel of a dark above this is hot [electron/s].")


class CalibrationStatistics:
    """Statistics of a bias, dark or flat.

    Writes per amp ``mean_e``, ``stdev_e``, ``min_e``, ``max_e``, ``standard_error_e``, ``n_used_px`` and by image type

    * bias: ``bias_mean_pull``, mean over its standard error, and ``noise_over_nominal``, scatter over the camera's read
      noise; detector ``bias_mean_e``, ``bias_stdev_e``, ``bias_mean_pull_max``, ``noise_over_nominal_min`` and
      ``noise_over_nominal_max`` (a dead amp is as wrong as a noisy one);
    * dark: ``dark_current_e_per_s``, ``n_hot_px``, on amps and detector (and detector ``hot_px_fraction`` and ``lit_patch_sigma``);
    * flat: ``flat_level_e``, ``flat_scatter`` (stdev over mean), ``flat_noise_over_expected`` (stdev over that of the
      light and the read noise together; the pixels' unequal response adds to it); detector ``flat_level_e``,
      ``flat_scatter`` and ``flat_noise_over_expected`` (median over the amps), ``flat_amp_scatter`` (scatter of the
      amps' means as a fraction of their mean), and ``shows_spectrum`` if it has the lines of a spectrograph.

    For verification it adds the residuals after correction with the certified calib of the same kind
    (`payloads.calib_stats.residuals`).

    Values that cannot be measured are None. The hot pixels of a dark include cosmic rays, because one exposure cannot
    distinguish them. ``frame.applied`` shows whether bias or dark was subtracted.
    """

    name: ClassVar[str] = "calib_stats"
    version: ClassVar[str] = "2"
    Config: ClassVar[type[PayloadConfig]] = CalibrationStatisticsConfig

    def __init__(self, config: CalibrationStatisticsConfig) -> None:
        self.config = config

    def warm_up(self) -> None:
        """Load or compile the kernels, including those that only exposures with calibs need."""
        image, mask, box = np.zeros((16, 16), np.float32), np.zeros((16, 16), np.int32), (0, 0, 16, 16)
        measure_region(apply_calib(image, CalibPixels(image), factor=1.0, is_flat=False), mask, box)
        sum_moments(image, mask, NOT_FOR_STATISTICS, box, 0.0, 0.0, 0.0)
        count_above(image, mask, NOT_FOR_STATISTICS, box, 0.0)

    def run(self, frame: Frame) -> None:
        """Measure the frame's image.

        Raises
        ------
        PayloadError
            Raised if no payload has assembled the image yet.
        """
        image = frame.assembled("calib_stats")
        if frame.has_colour_filters:
            image = make_grey(image)
        metrics_by_amp: dict[str, dict[str, Metric]] = {}
        has_master_bias = "bias" in (*frame.applied, *frame.info.applied_calibs)
        for amp in frame.detector.amps:
            gain = 1.0 if frame.unit == "electron" else amp.gain
            box = (amp.trimmed.x0, amp.trimmed.y0, amp.trimmed.x1, amp.trimmed.y1)
            statistics = measure_region(
                image, frame.mask, box, clip_sigma=self.config.clip_sigma, n_iterations=self.config.n_iterations
            )
            amp_metrics = metrics_by_amp[amp.name] = _amp_metrics(statistics, gain)
            image_type = frame.info.image_type
            # Without an overscan or a master bias, the mean includes the offset of the analogue-to-digital converter.
            is_offset_removed = amp.has_overscan or has_master_bias
            if image_type is ImageType.BIAS:
                error = statistics.standard_error if statistics else 0.0
                amp_metrics["bias_mean_pull"] = (
                    statistics.mean / error if statistics and error > 0.0 and is_offset_removed else None
                )
                nominal = amp.read_noise / gain
                amp_metrics["noise_over_nominal"] = statistics.stdev / nominal if statistics and nominal > 0.0 else None
            elif image_type is ImageType.DARK:
                amp_metrics |= self._dark_metrics(frame, image, statistics, gain, box)
                amp_metrics["dark_current_e_per_s"] = amp_metrics["dark_current_e_per_s"] if is_offset_removed else None
                if not is_offset_removed:
                    frame.metrics["includes_bias"] = 1
            elif image_type is ImageType.FLAT:
                amp_metrics["flat_level_e"] = amp_metrics["mean_e"]
                has_light = statistics is not None and statistics.mean > 0.0
                amp_metrics["flat_scatter"] = statistics.stdev / statistics.mean if statistics and has_light else None
                amp_metrics["flat_noise_over_expected"] = (
                    statistics.stdev * gain / math.sqrt(statistics.mean * gain + amp.read_noise**2)
                    if statistics and has_light
                    else None
                )
        add_residuals(frame, metrics_by_amp, clip_sigma=self.config.clip_sigma, n_iterations=self.config.n_iterations)
        for name, amp_metrics in metrics_by_amp.items():
            frame.amps.setdefault(name, {}).update(amp_metrics)
        frame.metrics.update(_detector_metrics(frame.info.image_type, metrics_by_amp, image.size))

        # Only a camera with one detector can be a spectrograph without saying so.
        if frame.info.image_type is ImageType.FLAT and len(frame.camera.detectors) == 1 and looks_like_spectrum(image):
            frame.metrics["shows_spectrum"] = 1

        noise_e = frame.metrics["stdev_e"]
        if frame.info.image_type is ImageType.DARK and isinstance(noise_e, float) and noise_e:
            parts = [image]
            if not has_master_bias:  # Each amplifier has its own level, even after the overscan.
                parts = [image[amp.trimmed.slices] for amp in frame.detector.amps]
            # The median of whole counts is a whole count, so the levels of an even dark can differ by one.
            count_e = max(amp.gain for amp in frame.detector.amps)
            patch_e = max(map(measure_lit_patch, parts)) * frame.gain
            frame.metrics["lit_patch_sigma"] = max(patch_e - count_e, 0.0) / noise_e

    def _dark_metrics(
        self,
        frame: Frame,
        image: NDArray[np.float32],
        statistics: RegionStatistics | None,
        gain: float,
        box: tuple[int, int, int, int],
    ) -> dict[str, Metric]:
        # The dark time runs from the clearing of the CCD to its readout. If it is unknown, the exposure time is used.
        time_s = frame.info.dark_time_s or frame.info.exposure_time_s
        if statistics is None or not time_s:
            return {"dark_current_e_per_s": None, "n_hot_px": None}
        mask_bits = NO_MASK if frame.mask is None else frame.mask
        excess = max(self.config.hot_e_per_s * time_s / gain, MIN_HOT_SIGMA * statistics.stdev)
        threshold = statistics.mean + excess
        return {
            "dark_current_e_per_s": statistics.mean * gain / time_s,
            "n_hot_px": int(count_above(image, mask_bits, NOT_FOR_STATISTICS, box, threshold)),
        }


def _amp_metrics(statistics: RegionStatistics | None, gain: float) -> dict[str, Metric]:
    keys = ("mean_e", "stdev_e", "min_e", "max_e", "standard_error_e")
    if statistics is None:
        return {**dict.fromkeys(keys), "n_used_px": 0}
    values = (statistics.mean, statistics.stdev, statistics.minimum, statistics.maximum, statistics.standard_error)
    return {**{key: value * gain for key, value in zip(keys, values, strict=True)}, "n_used_px": statistics.n_used}


def _values_over_amps(metrics_by_amp: dict[str, dict[str, Metric]], key: str) -> NDArray[np.float64]:
    return np.array(
        [float(v) for amp_metrics in metrics_by_amp.values() if isinstance(v := amp_metrics.get(key), int | float)]
    )


def _median(values: NDArray[np.float64]) -> float | None:
    return median(values) if len(values) else None


def _detector_metrics(
    image_type: ImageType, metrics_by_amp: dict[str, dict[str, Metric]], n_px: int
) -> dict[str, Metric]:
    means = _values_over_amps(metrics_by_amp, "mean_e")
    metrics: dict[str, Metric] = {
        "mean_e": _median(means),
        "stdev_e": _median(_values_over_amps(metrics_by_amp, "stdev_e")),
    }
    if image_type is ImageType.BIAS:
        pulls = np.abs(_values_over_amps(metrics_by_amp, "bias_mean_pull"))
        ratios = _values_over_amps(metrics_by_amp, "noise_over_nominal")
        metrics |= {
            "bias_mean_e": metrics["mean_e"],
            "bias_stdev_e": metrics["stdev_e"],
            "bias_mean_pull_max": float(pulls.max()) if len(pulls) else None,
            "noise_over_nominal_min": float(ratios.min()) if len(ratios) else None,
            "noise_over_nominal_max": float(ratios.max()) if len(ratios) else None,
        }
    elif image_type is ImageType.DARK:
        hot_pixel_counts = _values_over_amps(metrics_by_amp, "n_hot_px")
        metrics |= {
            "dark_current_e_per_s": _median(_values_over_amps(metrics_by_amp, "dark_current_e_per_s")),
            "n_hot_px": int(hot_pixel_counts.sum()) if len(hot_pixel_counts) else None,
            "hot_px_fraction": float(hot_pixel_counts.sum() / n_px) if len(hot_pixel_counts) else None,
        }
    elif image_type is ImageType.FLAT:
        average = float(means.mean()) if len(means) else 0.0
        metrics |= {
            "flat_level_e": metrics["mean_e"],
            "flat_scatter": _median(_values_over_amps(metrics_by_amp, "flat_scatter")),
            "flat_noise_over_expected": _median(_values_over_amps(metrics_by_amp, "flat_noise_over_expected")),
            "flat_amp_scatter": float(means.std() / average) if average > 0.0 else None,
        }
    return metrics
