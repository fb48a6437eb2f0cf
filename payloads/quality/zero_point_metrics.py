"""Report what a fitted zero point says about the transparency and the depth."""

import math

from payloads.plugin import Frame, Metric
from payloads.quality.measure import QualityResult
from payloads.quality.photometry import MAG_PER_LN
from payloads.quality.zero_point import BandValues, ZeroPoint, compute_transparency, magnitude_limit
from payloads.quantiles import median


def make_zero_point_metrics(
    fit: ZeroPoint,
    clear_sky_values: BandValues | None,
    frame: Frame,
    quality: QualityResult,
    *,
    gain: float,
    is_relative: bool,
) -> dict[str, Metric]:
    """Return the zero point, the transparency and the limiting magnitude.

    Parameters
    ----------
    gain
        Electron per unit of the image.
    is_relative
        Whether the catalogue has this instrument's own magnitudes.
    """
    airmass, time_s = frame.info.airmass, frame.info.exposure_time_s or 1.0
    extinction = clear_sky_values.extinction_mag if clear_sky_values else 0.0
    clear_mag = clear_sky_values.zero_point_mag if clear_sky_values else None
    zero_point: float | None = fit.zero_point_mag
    if is_relative:
        # The catalogue was measured with this instrument on a clear night, so any difference from it is extinction.
        zero_point = None if clear_mag is None or airmass is None else clear_mag + fit.zero_point_mag
        clear_mag = 0.0
    transparency = limiting_mag = None
    if clear_mag is not None and airmass is not None:
        transparency = compute_transparency(
            fit.zero_point_mag, clear_mag=clear_mag, extinction_mag=extinction, airmass=airmass
        )
    noise = quality.sky.noise
    if zero_point is not None and noise:
        sigma = median(quality.stars.sigma_px[quality.stars.is_psf])
        limiting_mag = magnitude_limit(
            zero_point, sky_noise_e=noise * gain, n_effective_px=4.0 * math.pi * sigma**2, exposure_time_s=time_s
        )
    return {
        "zero_point_mag": zero_point,
        "zero_point_error_mag": fit.error_mag,
        "zero_point_system": "instrument" if is_relative else "AB",
        "n_zero_point_stars": fit.n_stars,
        "transparency": transparency,
        "transparency_error": None if transparency is None else transparency * fit.error_mag / MAG_PER_LN,
        "magnitude_limit_5sigma": limiting_mag,
    }
