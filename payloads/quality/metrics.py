"""Express the measurements of the sky and the stars as metrics and as a table."""

import math
from typing import Any

import numpy as np

from payloads import quantiles
from payloads.gaussian import MAD_TO_SIGMA, SIGMA_TO_FWHM
from payloads.plugin import Metric
from payloads.quality.calibrate import CALIBRATION_METRICS
from payloads.quality.measure import QualityResult
from payloads.quality.photometry import MAG_PER_LN
from payloads.quality.sky import SkyBackground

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


def sky_metrics(sky: SkyBackground, gain: float) -> dict[str, Metric]:
    """Return the metrics of the background."""
    values = {"sky_level_e": sky.level, "sky_noise_e": sky.noise, "sky_gradient_e": sky.gradient}
    counts = {"n_saturated_px": sky.n_saturated_px, "n_bad_px": sky.n_bad_px}
    return {**{name: None if value is None else value * gain for name, value in values.items()}, **counts}


def psf_metrics(quality: QualityResult, scale_arcsec: float) -> dict[str, Metric]:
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
