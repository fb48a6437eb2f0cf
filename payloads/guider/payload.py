"""The payload ``guider_trend``: follow a star through the stamps of a guider file."""

from datetime import datetime
from typing import Any, ClassVar

import numpy as np
from numpy.typing import NDArray
from pydantic import Field

from payloads.gaussian import SIGMA_TO_FWHM
from payloads.guider.kernels import StarPosition, find_star, fit_line, measure_star, subtract_column_bias
from payloads.guider.movie import cut_out_star, make_movie
from payloads.guider.view import StampView
from payloads.plugin import Frame, Metric, PayloadConfig, ProductFile
from payloads.quantiles import median
from payloads.raw.guider import GuiderStamp, read_stamps
from rapid.errors import PayloadError
from rapid.image_files.fits_header import scan

SECONDS_PER_DAY = 86_400.0
MIN_STAMPS_FOR_TREND = 3
"""Minimum number of stamps with a star for fitting a straight line."""


class GuiderTrend:
    """Measures the centroid, flux and FWHM of the star in each stamp, and their trends.

    Writes the table ``guider_star`` (one row per stamp), the movie ``guider_movie``, the cutout movie
    ``guider_star_movie``, and the metrics ``guider_*``. The metrics are None if no star was found.
    """

    name: ClassVar[str] = "guider_trend"
    version: ClassVar[str] = "2"

    class Config(PayloadConfig):
        """The detection limits for the guide star."""

        threshold_sigma: float = Field(default=5.0, gt=0, description="Minimum peak in the mean stamp [sigma].")
        min_snr: float = Field(default=5.0, gt=0, description="Minimum S/N of the star's flux in a stamp.")
        reach_px: float = Field(default=12.0, gt=0, description="Maximum distance of the star from its mean position.")
        movie: bool = Field(default=True, description="Make a movie of the stamps.")

    def __init__(self, config: "GuiderTrend.Config") -> None:
        self.config = config

    def run(self, frame: Frame) -> None:
        """Measure the stamps.

        Raises
        ------
        PayloadError
            Raised if the raw is not a guider file, or if its stamps have different sizes.
        CorruptRawError
            Raised if they cannot be decoded.
        """
        if frame.raw is None or not frame.info.is_guider:
            raise PayloadError("guider_trend needs the raw of a guider file")
        stamps = list(read_stamps(scan(frame.raw)))
        if len({stamp.image.shape for stamp in stamps}) != 1:
            raise PayloadError("the stamps of the guider file have different sizes")
        images = np.stack([stamp.image for stamp in stamps])
        time_s = read_stamp_times(stamps)
        stars = self._track_star(subtract_column_bias(images))
        pixel_arcsec = frame.camera.plate_scale_arcsec_per_mm * frame.detector.pixel_mm
        orientation = StampView.from_header(frame.detector, frame.header)
        centroids = np.array([(star.x_px, star.y_px) if star else (np.nan, np.nan) for star in stars])
        centroids = orientation.rotate_positions(centroids, images.shape[1:])
        frame.tables["guider_star"] = _make_star_table(stars, time_s, pixel_arcsec) | _make_offset_columns(
            centroids, pixel_arcsec
        )
        frame.metrics.update(trend_metrics(stars, time_s, pixel_arcsec))
        frame.applied.append("guider_trend")
        if self.config.movie and float(np.ptp(images)) > 0:
            oriented = orientation.rotate_stamps(images)
            frame.files["guider_movie"] = ProductFile(make_movie(oriented, centroids), "mp4", "video/mp4")
            if (cutout := cut_out_star(oriented, centroids)) is not None:
                frame.files["guider_star_movie"] = ProductFile(make_movie(*cutout), "mp4", "video/mp4")

    def _track_star(self, images: NDArray[np.float32]) -> list[StarPosition | None]:
        position = find_star(images, threshold_sigma=self.config.threshold_sigma)
        if position is None:
            return [None] * len(images)
        measured = (measure_star(image, position, reach_px=self.config.reach_px) for image in images)
        return [star if star is not None and star.snr >= self.config.min_snr else None for star in measured]


def read_stamp_times(stamps: list[GuiderStamp]) -> NDArray[np.float64] | None:
    """Return the times of stamps, in seconds after the first; None if a time is missing or in another format."""
    if len({type(stamp.time) is str for stamp in stamps}) > 1:
        return None  # some times are numbers of days, and others are date strings
    seconds = []
    for stamp in stamps:
        if isinstance(stamp.time, str):
            try:
                seconds.append(datetime.fromisoformat(stamp.time.rstrip("Z")).timestamp())
            except ValueError:
                return None
        elif stamp.time is not None and not isinstance(stamp.time, bool):
            seconds.append(float(stamp.time) * SECONDS_PER_DAY)
        else:
            return None
    times = np.array(seconds)
    return times - times[0] if np.isfinite(times).all() else None


def _make_star_table(
    stars: list[StarPosition | None], time_s: NDArray[np.float64] | None, pixel_arcsec: float
) -> dict[str, list[Any]]:
    names = ("x_px", "y_px", "flux_adu", "snr", "ellipticity")
    table: dict[str, list[Any]] = {
        "stamp": list(range(len(stars))),
        "time_s": [None] * len(stars) if time_s is None else [float(t) for t in time_s],
        **{name: [None if star is None else float(getattr(star, name)) for star in stars] for name in names},
    }
    table["snr"] = [snr if snr is not None and np.isfinite(snr) else None for snr in table["snr"]]
    table["fwhm_arcsec"] = [None if star is None else SIGMA_TO_FWHM * star.sigma_px * pixel_arcsec for star in stars]
    return table


def _make_offset_columns(centroids: NDArray[np.float64], pixel_arcsec: float) -> dict[str, list[Any]]:
    """Return the offset of the star from its median position, along x and y of the focal plane."""
    detected = np.asarray(np.isfinite(centroids).all(axis=1))
    offsets = (centroids - (np.median(centroids[detected], axis=0) if detected.any() else 0.0)) * pixel_arcsec
    return {
        name: [float(value) if good else None for value, good in zip(offsets[:, axis], detected, strict=True)]
        for axis, name in enumerate(("moved_x_arcsec", "moved_y_arcsec"))
    }


def trend_metrics(
    stars: list[StarPosition | None], time_s: NDArray[np.float64] | None, pixel_arcsec: float
) -> dict[str, Metric]:
    """Return the metrics of a series.

    Parameters
    ----------
    time_s : ndarray of shape (n,), float64, s
        Time of each stamp; without it, slopes are None.
    pixel_arcsec
        Size of a pixel [arcsec].

    Notes
    -----
    ``guider_motion_fwhm_arcsec`` is the FWHM that the motion from stamp to stamp, including a straight drift, adds in
    quadrature to the image of a long exposure: the FWHM of a Gaussian with the mean variance of both axes.
    """
    metrics: dict[str, Metric] = dict.fromkeys(
        (
            "guider_fwhm_arcsec_median", "guider_fwhm_slope_arcsec_per_min", "guider_ellipticity_median",
            "guider_flux_median_adu", "guider_flux_scatter_percent", "guider_flux_slope_percent_per_min",
            "guider_jitter_x_arcsec", "guider_jitter_y_arcsec", "guider_drift_x_arcsec_per_min",
            "guider_drift_y_arcsec_per_min", "guider_motion_fwhm_arcsec", "guider_snr_median",
        )
    )  # fmt: skip
    indices = [index for index, star in enumerate(stars) if star is not None]
    detected_stars = [star for star in stars if star is not None]
    metrics["guider_n_stamps"] = len(stars)
    metrics["guider_n_with_star"] = len(detected_stars)
    if not detected_stars:
        return metrics
    x = np.array([star.x_px for star in detected_stars]) * pixel_arcsec
    y = np.array([star.y_px for star in detected_stars]) * pixel_arcsec
    flux = np.array([star.flux_adu for star in detected_stars])
    fwhm = SIGMA_TO_FWHM * pixel_arcsec * np.array([star.sigma_px for star in detected_stars])
    snr = median([star.snr for star in detected_stars])
    metrics["guider_fwhm_arcsec_median"] = median(fwhm)
    metrics["guider_ellipticity_median"] = median([star.ellipticity for star in detected_stars])
    metrics["guider_flux_median_adu"] = median(flux)
    metrics["guider_snr_median"] = snr if np.isfinite(snr) else None
    if len(detected_stars) < MIN_STAMPS_FOR_TREND:
        return metrics
    times = np.array(indices, dtype=np.float64) if time_s is None else time_s[indices]
    slope_x, residual_x = fit_line(times, x)
    slope_y, residual_y = fit_line(times, y)
    slope_flux, residual_flux = fit_line(times, flux)
    metrics["guider_jitter_x_arcsec"] = float(residual_x.std())
    metrics["guider_jitter_y_arcsec"] = float(residual_y.std())
    metrics["guider_flux_scatter_percent"] = 100.0 * float(residual_flux.std()) / float(flux.mean())
    metrics["guider_motion_fwhm_arcsec"] = SIGMA_TO_FWHM * float(np.sqrt(0.5 * (x.var() + y.var())))
    if time_s is not None and float(np.ptp(times)) > 0:
        metrics["guider_drift_x_arcsec_per_min"] = 60.0 * slope_x
        metrics["guider_drift_y_arcsec_per_min"] = 60.0 * slope_y
        metrics["guider_flux_slope_percent_per_min"] = 6000.0 * slope_flux / float(flux.mean())
        metrics["guider_fwhm_slope_arcsec_per_min"] = 60.0 * fit_line(times, fwhm)[0]
    return metrics
