"""Convert the summary statistics of ``calibrateImage`` to our metrics, for the verdict, the display and ConsDB."""

import math
from typing import Any

from payloads.gaussian import SIGMA_TO_FWHM
from payloads.plugin import Frame, Metric
from payloads.quality.bands import find_band, standardise_fwhm
from payloads.quality.zero_point import compute_transparency, load_reference_values

FIELDS_BY_METRIC = {
    "astrometry_offset_mean_arcsec": "astromOffsetMean",
    "astrometry_offset_std_arcsec": "astromOffsetStd",
    "psf_model_area_px2": "psfArea",
    "psf_model_radius_range_px": "psfTraceRadiusDelta",
    "psf_residual_e1": "psfStarDeltaE1Median",
    "psf_residual_e2": "psfStarDeltaE2Median",
    "psf_residual_e1_mad": "psfStarDeltaE1Scatter",
    "psf_residual_e2_mad": "psfStarDeltaE2Scatter",
    "psf_residual_size_px": "psfStarDeltaSizeMedian",
    "psf_residual_size_mad_px": "psfStarDeltaSizeScatter",
    "psf_residual_scaled_size_mad": "psfStarScaledDeltaSizeScatter",
    "psf_star_max_distance_px": "maxDistToNearestPsf",
}
"""The statistics that are copied unchanged. Our quick look has no PSF model, and does not measure them."""


def quality_metrics(stats: Any, frame: Frame, *, gain: float, n_snaps: int) -> dict[str, Metric]:
    """Return metrics as the payload ``quality`` defines them; None for those that the task could not measure.

    Parameters
    ----------
    stats
        An ``lsst.afw.image.ExposureSummaryStats``.
    gain
        Electrons per unit of the image that it describes.
    n_snaps
        The number of exposures summed in that image. The metrics are scaled to one of them, to match the exposure time.
    """
    info = frame.info
    band = find_band(info.band, info.physical_filter)
    fwhm = SIGMA_TO_FWHM * stats.psfSigma * frame.camera.plate_scale_arcsec_per_mm * frame.detector.pixel_mm
    trace = (stats.psfIxx + stats.psfIyy) or math.nan
    e1, e2 = (stats.psfIxx - stats.psfIyy) / trace, 2.0 * stats.psfIxy / trace
    # The task's zero point is the magnitude of one count in the whole exposure; ours is of one electron per second.
    zero_point = stats.zeroPoint + 2.5 * math.log10(gain / n_snaps / (info.exposure_time_s or math.nan))
    metrics = {
        "psf_fwhm_arcsec": fwhm,
        "psf_fwhm_zenith_arcsec": standardise_fwhm(
            fwhm, airmass=info.airmass, band=band, physical_filter=info.physical_filter
        ),
        "psf_sigma_px": stats.psfSigma,
        "psf_ixx_px2": stats.psfIxx,
        "psf_iyy_px2": stats.psfIyy,
        "psf_ixy_px2": stats.psfIxy,
        "psf_e1": e1,
        "psf_e2": e2,
        "psf_e": math.hypot(e1, e2),
        "sky_level_e": stats.skyBg * gain / n_snaps,
        "sky_noise_e": stats.skyNoise * gain / math.sqrt(n_snaps),
        "zero_point_mag": zero_point,
        "magnitude_limit_5sigma": stats.magLim - 1.25 * math.log10(n_snaps),
        **{metric: getattr(stats, field) for metric, field in FIELDS_BY_METRIC.items()},
    }
    clear_sky_reference = load_reference_values().lookup(frame.camera.name, band, info.day_obs)
    if clear_sky_reference is not None and info.airmass is not None:
        metrics["transparency"] = compute_transparency(
            zero_point,
            clear_mag=clear_sky_reference.zero_point_mag,
            extinction_mag=clear_sky_reference.extinction_mag,
            airmass=info.airmass,
        )
    measured = {name: float(value) for name, value in metrics.items() if value is not None and math.isfinite(value)}
    return {**dict.fromkeys(metrics), **measured, "n_psf_stars": int(stats.nPsfStar)}
