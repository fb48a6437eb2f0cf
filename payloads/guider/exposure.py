"""Combine the guide stars of an exposure into the motion of telescope and rotator, and trends in flux and seeing.

The quantities and their names follow the guider page of RubinTV, the observatory's web display. A *stamp* is one of the
small images that a guider reads out during the exposure.
"""

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from payloads import quantiles
from payloads.gaussian import MAD_TO_SIGMA
from payloads.measured import Metric
from payloads.quantiles import robust_scatter

CLIP_SIGMA = 4.0
N_ITERATIONS = 4
MIN_POINTS = 3
ARCSEC_PER_RAD = 206_264.806


@dataclass(frozen=True)
class GuideStar:
    """The star of one guider; NaN where it was not found.

    Attributes
    ----------
    name
        Name of the guider.
    position_mm
        Position of the guider in the focal plane.
    time_s : ndarray of shape (n,), float64, s
        Time since the first stamp; NaN if the file has none.
    offsets_arcsec : ndarray of shape (n, 2), float64, arcsec
        Offset of the star from its median position, along x and y of the focal plane.
    flux_adu, fwhm_arcsec : ndarray of shape (n,), float64
    """

    name: str
    position_mm: tuple[float, float]
    time_s: NDArray[np.float64]
    offsets_arcsec: NDArray[np.float64]
    flux_adu: NDArray[np.float64]
    fwhm_arcsec: NDArray[np.float64]

    @property
    def is_detected(self) -> NDArray[np.bool_]:
        """Whether the star was detected in each stamp."""
        return np.asarray(np.isfinite(self.offsets_arcsec).all(axis=1))

    @property
    def dimming_mag(self) -> NDArray[np.float64]:
        """The loss of flux relative to the median stamp [mag]."""
        flux = np.where(self.flux_adu > 0, self.flux_adu, np.nan)
        median = np.nanmedian(flux) if np.isfinite(flux).any() else np.nan
        return -2.5 * np.log10(flux / median)


@dataclass(frozen=True)
class Trend:
    """A straight-line fit to values over time, with outliers clipped.

    Attributes
    ----------
    start
        Value at the first stamp.
    slope
        Change per second.
    significance
        Absolute slope divided by its error.
    rms
        Scatter about the line.
    std
        Robust scatter of the values about their median, without subtracting the line.
    """

    start: float
    slope: float
    significance: float
    rms: float
    std: float


def fit_trend(time_s: NDArray[np.float64], values: NDArray[np.float64]) -> Trend | None:
    """Return the trend of values; None with fewer than three at different times.

    Parameters
    ----------
    time_s, values : ndarray of shape (n,), float64
        Values that are not finite are ignored.
    """
    good = np.isfinite(time_s) & np.isfinite(values)
    t, v = time_s[good], values[good]
    if len(t) < MIN_POINTS or np.ptp(t) == 0:
        return None
    std = robust_scatter(v)
    is_used = np.ones(len(t), dtype=bool)
    for _ in range(N_ITERATIONS):
        slope, start = np.polyfit(t[is_used], v[is_used], 1)
        residuals = v - (start + slope * t)
        scatter = MAD_TO_SIGMA * quantiles.median(np.abs(residuals[is_used]))
        is_inlier = np.abs(residuals) <= max(CLIP_SIGMA * scatter, 1e-12)
        if np.count_nonzero(is_inlier) < MIN_POINTS or np.ptp(t[is_inlier]) == 0 or (is_inlier == is_used).all():
            break
        is_used = is_inlier
    n = int(np.count_nonzero(is_used))
    rms = float(np.sqrt((residuals[is_used] ** 2).sum() / max(n - 2, 1)))
    error = rms / float(np.sqrt(((t[is_used] - t[is_used].mean()) ** 2).sum()))
    return Trend(float(start), float(slope), abs(float(slope)) / error if error > 0 else 0.0, rms, std)


def rotation_arcsec(stars: Sequence[GuideStar]) -> tuple[NDArray[np.float64], NDArray[np.float64]]:
    """Return the rotation of the field in each stamp [arcsec on the sky per mm], and the times [s].

    Notes
    -----
    Empty with fewer than two stars. The common motion of all stars is subtracted first, so that a drift of the telescope
    does not count as rotation.
    """
    n = min((len(star.time_s) for star in stars), default=0)
    if len(stars) < 2 or n == 0:
        return np.empty(0), np.empty(0)
    offsets = np.stack([star.offsets_arcsec[:n] for star in stars])
    detected = np.asarray(np.isfinite(offsets).all(axis=2))
    weight = detected.astype(np.float64)
    n_detected = np.asarray(np.maximum(weight.sum(axis=0), 1.0))
    offsets = np.where(detected[..., None], offsets, 0.0)
    positions = np.broadcast_to(np.array([star.position_mm for star in stars])[:, None, :], offsets.shape)
    positions = (positions - (positions * weight[..., None]).sum(axis=0) / n_detected[:, None]) * weight[..., None]
    moment = (positions[..., 0] * offsets[..., 1] - positions[..., 1] * offsets[..., 0]).sum(axis=0)
    radius_squared = (positions**2).sum(axis=(0, 2))
    good = (weight.sum(axis=0) >= 2) & (radius_squared > 0)
    # The unit is arcsec on the sky per mm of the focal plane; divided by the plate scale, it is an angle.
    return moment[good] / radius_squared[good], stars[0].time_s[:n][good]


def exposure_metrics(
    stars: Sequence[GuideStar], *, axes: NDArray[np.float64] | None, scale_arcsec_per_mm: float
) -> dict[str, Metric]:
    """Return the guider metrics of an exposure.

    Parameters
    ----------
    stars
        One entry for each guider that has a file, including those without a star.
    axes : ndarray of shape (2, 2)
        Converts x and y of the focal plane to azimuth and altitude on the sky; None if these are not known.
    scale_arcsec_per_mm
        Plate scale.
    """
    detected_stars = [star for star in stars if star.is_detected.any()]
    n_measured = sum(int(star.is_detected.sum()) for star in detected_stars)
    n_possible = sum(len(star.time_s) for star in detected_stars)
    time_s = np.concatenate([star.time_s for star in stars]) if stars else np.empty(0)
    duration_s = float(np.nanmax(time_s)) if np.isfinite(time_s).any() else None
    metrics: dict[str, Metric] = {
        "guider_n_stars": len(detected_stars),
        "guider_n_measurements": n_measured,
        "guider_measured_fraction": n_measured / n_possible if n_possible else None,
        "guider_length_s": duration_s,
    }
    if not detected_stars:
        return metrics
    times_s = np.concatenate([star.time_s for star in detected_stars])
    trends: dict[str, tuple[str, Trend | None]] = {}
    if axes is not None:
        offsets = np.concatenate([star.offsets_arcsec for star in detected_stars]) @ axes.T
        trends["az"] = ("arcsec", fit_trend(times_s, offsets[:, 0]))
        trends["alt"] = ("arcsec", fit_trend(times_s, offsets[:, 1]))
    rotation, rotation_times_s = rotation_arcsec(detected_stars)
    trends["rotator"] = ("arcsec", fit_trend(rotation_times_s, rotation * ARCSEC_PER_RAD / scale_arcsec_per_mm))
    trends["dimming"] = ("mag", fit_trend(times_s, np.concatenate([star.dimming_mag for star in detected_stars])))
    trends["psf"] = ("arcsec", fit_trend(times_s, np.concatenate([star.fwhm_arcsec for star in detected_stars])))
    for name, (unit, trend) in trends.items():
        if trend is None:
            continue
        metrics |= {
            f"guider_{name}_drift_{unit}": trend.slope * (duration_s or 0.0),
            f"guider_{name}_drift_significance": trend.significance,
            f"guider_{name}_rms_{unit}": trend.rms,
            f"guider_{name}_std_{unit}": trend.std,
        }
        if name == "psf":
            metrics["guider_psf_start_arcsec"] = trend.start
    return metrics
