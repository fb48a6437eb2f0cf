"""The payload ``spectrum``: a quick look at a slitless spectrum."""

import math
from typing import ClassVar, Literal

import numpy as np
from numpy.typing import NDArray
from pydantic import Field, field_validator

from payloads.close_ups.cutouts import Cutout
from payloads.mask import SAT
from payloads.measured import as_finite_float, get_number
from payloads.plugin import Frame, PayloadConfig
from payloads.quality.metrics import sky_metrics
from payloads.quality.saturation import CLIPPED_LEVEL, flag_saturation
from payloads.quality.sky import measure_sky
from payloads.quantiles import median
from payloads.spectrum.kernels import assign_wavelengths, cut_along_trace, extract_spectrum, find_zero_order
from payloads.spectrum.quality import (
    TRACE_TO_STAR_WIDTH,
    measure_first_order,
    measure_pixel_noise,
    measure_star_ellipticity,
)
from payloads.spectrum.trace import Trace, find_trace

MIN_WIDTH_ARCSEC = 0.35
"""Width of the sharpest trace that the seeing allows."""
BLEED_FRACTION = 0.7
"""Fraction of the saturation level above which a pixel may be a part of a bleed. Full wells differ."""


class SpectrumQuickLook:
    """Extracts the trace and flux of the brightest spectrum, by pixel and, if the dispersion is set, by wavelength.

    Writes the table ``spectrum`` and the metrics ``spectrum_*``. Without a significant trace, the metrics are None and
    there is no table. ``psf_fwhm_arcsec`` is the FWHM that a star would have, from the width of the trace.
    """

    name: ClassVar[str] = "spectrum"
    version: ClassVar[str] = "4"

    class Config(PayloadConfig):
        """Layout of the spectrum, and settings of the extraction."""

        nm_per_px: float | None = Field(
            default=None,
            allow_inf_nan=False,
            description="Dispersion of the first order; negative if the wavelength grows towards smaller pixels. None "
            "assigns no wavelengths.",
        )
        zero_order_px: float | None = Field(
            default=None,
            allow_inf_nan=False,
            description="Position of the zeroth order along the dispersion; None to search it on the trace's line.",
        )
        dispersion: Literal["x", "y"] = Field(default="y", description="Axis along which light is dispersed.")
        half_width_px: int = Field(
            default=10,
            ge=1,
            le=200,
            description="Half width of the aperture of the flux. That of the rate follows the seeing.",
        )
        gap_px: int = Field(default=6, ge=0, le=200, description="Gap between aperture and background.")
        side_px: int = Field(default=20, ge=5, le=500, description="Width of the background on each side.")
        threshold_sigma: float = Field(default=8.0, gt=0, description="Minimum S/N of a trace.")

        @field_validator("nm_per_px")
        @classmethod
        def _check_dispersion(cls, nm_per_px: float | None) -> float | None:
            if nm_per_px == 0.0:
                raise ValueError("must not be 0; leave it out to assign no wavelengths")
            return nm_per_px

    def __init__(self, config: "SpectrumQuickLook.Config") -> None:
        self.config = config

    def run(self, frame: Frame) -> None:
        """Find and extract the spectrum.

        Raises
        ------
        PayloadError
            Raised if no payload has assembled the image yet.
        """
        config, assembled = self.config, np.ascontiguousarray(frame.assembled("spectrum"), np.float32)
        image = assembled if config.dispersion == "y" else np.ascontiguousarray(assembled.T)
        unit = "e" if frame.unit == "electron" else "adu"
        names = (f"spectrum_flux_max_{unit}", "spectrum_snr_median", "spectrum_trace_px", "spectrum_tilt",
                 "spectrum_fwhm_px", f"spectrum_background_{unit}", "spectrum_zero_order_px")  # fmt: skip
        frame.metrics.update(dict.fromkeys(names))
        frame.metrics["spectrum_rate_e_per_s"] = None
        frame.metrics |= sky_metrics(measure_sky(assembled, frame.mask, factor=4, blocks=frame.blocks), frame.gain)
        frame.metrics["sky_noise_e"] = frame.gain * measure_pixel_noise(image)

        flag_saturation(frame, is_transposed=config.dispersion == "x")
        trace = find_trace(
            image,
            threshold_sigma=config.threshold_sigma,
            min_width_px=max(MIN_WIDTH_ARCSEC / frame.camera.pixel_scale_arcsec, 2.0),
            bleed_level=_find_bleed_level(frame),
        )
        frame.metrics["spectrum_found"] = trace is not None
        frame.applied.append("spectrum")
        if trace is None:
            return
        spectrum = extract_spectrum(
            image, trace, half_width_px=config.half_width_px, gap_px=config.gap_px, side_px=config.side_px
        )
        good = np.isfinite(spectrum.flux) & (spectrum.noise > 0)
        good &= np.isin(np.arange(len(image)), trace.rows)
        frame.metrics.update(
            {
                f"spectrum_flux_max_{unit}": float(spectrum.flux[good].max()) if good.any() else None,
                "spectrum_snr_median": median(spectrum.flux[good] / spectrum.noise[good]) if good.any() else None,
                "spectrum_trace_px": median(trace.centre_px),
                "spectrum_tilt": trace.tilt,
                "spectrum_fwhm_px": trace.fwhm_px,
                f"spectrum_background_{unit}": median(spectrum.background),
            }
        )
        frame.tables["spectrum"] = {
            "along_px": list(range(len(spectrum.flux))),
            "across_px": [float(value) for value in trace.centre_px],
            f"flux_{unit}": [float(value) if np.isfinite(value) else None for value in spectrum.flux],
            f"background_{unit}": [float(value) for value in spectrum.background],
            f"noise_{unit}": [float(value) for value in spectrum.noise],
        }
        zero_order_px = config.zero_order_px
        if zero_order_px is None:
            zero_order_px = find_zero_order(spectrum.flux, fwhm_px=trace.fwhm_px, is_first_order=trace.is_inside)
        frame.metrics["spectrum_zero_order_px"] = zero_order_px
        self._add_quality(frame, image, trace, zero_order_px)
        if config.nm_per_px is not None and zero_order_px is not None:
            wavelengths = assign_wavelengths(
                len(spectrum.flux), zero_order_px=zero_order_px, nm_per_px=config.nm_per_px
            )
            frame.tables["spectrum"]["wavelength_nm"] = [float(nm) if np.isfinite(nm) else None for nm in wavelengths]

    def _add_quality(self, frame: Frame, image: NDArray[np.float32], trace: Trace, zero_order_px: float | None) -> None:
        """Add what the verdict and the plot need."""
        order = measure_first_order(image, trace)
        pixel_arcsec = frame.camera.pixel_scale_arcsec
        metrics, table = frame.metrics, frame.tables["spectrum"]

        metrics["psf_fwhm_arcsec"] = metrics.get("psf_fwhm_arcsec") or order.star_fwhm_px * pixel_arcsec
        rows = np.append(trace.rows, [] if zero_order_px is None else zero_order_px)
        centres_px = trace.centre_px[0] + trace.tilt * rows
        metrics["spectrum_margin_px"] = float(min(centres_px.min(), image.shape[1] - 1 - centres_px.max()))
        metrics["spectrum_length_px"] = len(trace.rows)
        metrics["spectrum_kurtosis"] = order.kurtosis
        metrics["spectrum_peak_e"] = frame.gain * float(np.quantile(order.cutout[trace.rows].max(axis=1), 0.98))
        widths_arcsec = order.widths_px * pixel_arcsec / TRACE_TO_STAR_WIDTH
        table["fwhm_arcsec"] = [as_finite_float(width) for width in widths_arcsec.round(3).tolist()]

        if frame.info.exposure_time_s:
            to_rate = frame.gain / frame.info.exposure_time_s
            metrics["spectrum_rate_e_per_s"] = to_rate * order.continuum
            metrics["spectrum_rate_error_e_per_s"] = to_rate * order.continuum_error
            table["rate_e_per_s"] = (to_rate * order.flux).round(2).tolist()

        half_width = order.cutout.shape[1] // 2
        is_saturated = np.zeros(order.cutout.shape, dtype=bool)
        if frame.mask is not None:
            mask = frame.mask if self.config.dispersion == "y" else frame.mask.T
            is_saturated = np.nan_to_num(cut_along_trace(mask, trace, half_width)).astype(np.int64) & SAT != 0
            is_saturated |= cut_along_trace(image, trace, half_width) > CLIPPED_LEVEL * _get_measured_saturation(frame)
            is_core = np.abs(np.arange(-half_width, half_width + 1)) <= trace.fwhm_px / 2
            metrics["spectrum_saturated_fraction"] = float((is_saturated & is_core)[trace.rows].any(axis=1).mean())

        if zero_order_px is not None:
            may_bleed = is_saturated | (order.cutout > _find_bleed_level(frame))
            metrics["spectrum_star_ellipticity"] = measure_star_ellipticity(order.cutout, may_bleed, zero_order_px)
        frame.files["spectrum_cutout"] = Cutout(frame.gain * order.cutout.T, 0, -half_width).to_file()


def _get_measured_saturation(frame: Frame) -> float:
    """Return the level that `flag_saturation` has found, in the unit of the image; infinite without one."""
    return (get_number(frame.metrics, "bleed_level_e") or math.inf) / frame.gain


def _find_bleed_level(frame: Frame) -> float:
    nominal = min(amp.saturation * amp.gain for amp in frame.detector.amps) / frame.gain
    return BLEED_FRACTION * min(nominal, _get_measured_saturation(frame))
