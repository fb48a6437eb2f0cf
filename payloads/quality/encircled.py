"""The payload ``encircled_energy``: the distribution of a star's light, including its wings.

The widths of the quick look describe the core of the image. Light scattered into the wings (by dust, mirror roughness,
or defocus) increases the radii with 80 or 95 percent of the light. The payload measures the brightest stars in large
cutouts. It takes some tenths of a second per CCD, so it is intended for afterburner pipelines, which run when the
workers are idle.
"""

import math
from typing import ClassVar

import numpy as np
from numpy.typing import NDArray
from pydantic import Field, model_validator

from payloads.plugin import Frame, PayloadConfig
from payloads.quality.measure import QualitySettings, measure_quality
from payloads.quality.sky import SkyWorkspace
from payloads.quality.stars import STAR_REJECT_PLANES
from payloads.quantiles import median, robust_scatter

ENCIRCLED_FRACTIONS = (0.5, 0.8, 0.95)
"""Fractions of the light whose radii are reported: core, shoulders, wings."""
STEP_PX = 0.5
"""Step between the radii of a curve of growth [px]; it is interpolated linearly."""


class EncircledEnergyConfig(PayloadConfig):
    """Settings for curves of growth."""

    n_max_stars: int = Field(default=40, ge=1, le=500, description="Number of brightest stars to measure.")
    min_stars: int = Field(default=3, ge=1, description="Minimum number of stars for a result.")
    radius_arcsec: float = Field(
        default=5.0, gt=0, le=20, description="Radius that is assumed to contain all of a star's light."
    )
    sky_width_arcsec: float = Field(
        default=1.5, gt=0, le=10, description="Width of the sky annulus outside that radius."
    )
    min_snr: float = Field(default=100.0, gt=0, description="Minimum S/N of a star's flux within the radius.")

    @model_validator(mode="after")
    def _check_star_counts(self) -> "EncircledEnergyConfig":
        if self.min_stars > self.n_max_stars:
            raise ValueError("min_stars is above n_max_stars")
        return self


def measure_growth(
    stamp: NDArray[np.float32], bad: NDArray[np.bool_], x: float, y: float, *, radius_px: float, sky_px: float
) -> tuple[NDArray[np.float64], float] | None:
    """Return a star's curve of growth.

    Parameters
    ----------
    stamp : ndarray of shape (ny, nx), float32
        The star and its surroundings. Not modified.
    bad : ndarray of the same shape, bool
        Unusable pixels. If one is within the radius, there is no curve, because light would be missing.
    x, y
        Centre of the star in the stamp [px].
    radius_px
        Radius that contains all of the light.
    sky_px
        Width of the annulus outside that radius, whose median is the sky level.

    Returns
    -------
    growth : ndarray of shape (n,), float64
        Light within radii of 0, `STEP_PX`, ... up to ``radius_px``, as fractions of that within the last one.
    snr
        Ratio of that light to the sky noise.
    None if it cannot be measured: bad pixels, half of the ring bad, no light, or a neighbour in the ring.

    Notes
    -----
    A pixel at the edge of an aperture counts with the fraction inside, which falls linearly over one pixel. The radii
    of a Gaussian with sigma 2 px are accurate to 3 percent, including the pixel's own width.
    """
    grid_y, grid_x = np.mgrid[: stamp.shape[0], : stamp.shape[1]]
    distance = np.hypot(grid_x - x, grid_y - y)
    inside = distance <= radius_px + 0.5
    is_in_annulus = (distance > radius_px + 0.5) & (distance <= radius_px + 0.5 + sky_px)
    is_good_sky = is_in_annulus & ~bad
    if bad[inside].any() or np.count_nonzero(is_good_sky) < max(0.5 * np.count_nonzero(is_in_annulus), 8):
        return None
    sky_pixels = stamp[is_good_sky].astype(np.float64)
    sky = float(np.median(sky_pixels))
    noise = robust_scatter(sky_pixels, sky)
    net_pixels = stamp[inside].astype(np.float64) - sky
    if sky_pixels.max() - sky > max(0.05 * float(net_pixels.max()), 8.0 * noise):
        return None
    radii = np.arange(0.0, radius_px + 0.5 * STEP_PX, STEP_PX)
    coverage = np.clip(radii[:, None] - distance[inside][None, :] + 0.5, 0.0, 1.0)
    coverage[0] = 0.0
    growth = coverage @ net_pixels
    if not growth[-1] > 0.0:
        return None
    n_px = math.pi * radius_px**2
    return growth / growth[-1], float(growth[-1]) / (noise * math.sqrt(n_px)) if noise > 0 else math.inf


def find_enclosing_radius(growth: NDArray[np.float64], fraction: float) -> float:
    """Return the smallest radius [px] that contains a fraction of the light.

    Examples
    --------
    >>> find_enclosing_radius(np.array([0.0, 0.25, 0.75, 1.0]), 0.5)
    0.75
    """
    index = int(np.argmax(growth >= fraction))
    low, high = float(growth[index - 1]), float(growth[index])
    return STEP_PX * (index - 1 + (fraction - low) / (high - low))


class EncircledEnergy:
    """Radii that contain 50, 80 and 95 percent of the light of the brightest stars.

    Writes the metrics ``ee50_radius_arcsec``, ``ee80_radius_arcsec``, ``ee95_radius_arcsec`` (medians over the stars, None
    with fewer than ``min_stars``), ``ee80_radius_scatter_arcsec``, ``n_ee_stars`` and ``ee_note``; for each amp with
    stars ``ee80_radius_arcsec`` and ``n_ee_stars``; and the table ``growth``, the median curve.
    """

    name: ClassVar[str] = "encircled_energy"
    version: ClassVar[str] = "1"
    Config: ClassVar[type[PayloadConfig]] = EncircledEnergyConfig

    def __init__(self, config: EncircledEnergyConfig) -> None:
        self.config = config
        self._workspace = SkyWorkspace()

    def run(self, frame: Frame) -> None:
        """Measure the frame's image.

        Raises
        ------
        PayloadError
            Raised if no payload has assembled the image yet.
        """
        image = np.ascontiguousarray(frame.assembled("encircled_energy"), dtype=np.float32)
        scale_arcsec = frame.camera.plate_scale_arcsec_per_mm * frame.detector.pixel_mm
        growth_curves = self._measure_growth_curves(frame, image, scale_arcsec)
        curves = np.array([growth for _, _, growth in growth_curves])
        radii = {
            fraction: np.array([find_enclosing_radius(growth, fraction) for growth in curves]) * scale_arcsec
            for fraction in ENCIRCLED_FRACTIONS
        }
        has_enough = len(growth_curves) >= self.config.min_stars
        metrics = frame.metrics
        for fraction, values in radii.items():
            metrics[f"ee{round(100 * fraction)}_radius_arcsec"] = median(values) if has_enough else None
        metrics["ee80_radius_scatter_arcsec"] = robust_scatter(radii[0.8]) if has_enough else None
        metrics["n_ee_stars"] = len(growth_curves)
        metrics["ee_note"] = None if has_enough else f"too few stars ({len(growth_curves)})"
        if has_enough:
            frame.tables["growth"] = {
                "radius_arcsec": [float(k * STEP_PX * scale_arcsec) for k in range(curves.shape[1])],
                "fraction": [float(value) for value in np.median(curves, axis=0)],
            }
        for amp in frame.detector.amps:
            rows, columns = amp.trimmed.slices
            amp_stars = [
                k
                for k, (x, y, _) in enumerate(growth_curves)
                if rows.start <= y + 0.5 < rows.stop and columns.start <= x + 0.5 < columns.stop
            ]
            if amp_stars:
                amp_metrics = frame.amps.setdefault(amp.name, {})
                amp_metrics["n_ee_stars"] = len(amp_stars)
                amp_metrics["ee80_radius_arcsec"] = median(radii[0.8][amp_stars])

    def _measure_growth_curves(
        self, frame: Frame, image: NDArray[np.float32], scale_arcsec: float
    ) -> list[tuple[float, float, NDArray[np.float64]]]:
        """Return position and curve of growth of the brightest isolated stars."""
        config = self.config
        quality = measure_quality(
            image,
            frame.mask,
            pixel_scale_arcsec=scale_arcsec,
            gain=frame.gain,
            settings=QualitySettings(n_max_stars=4 * config.n_max_stars),
            workspace=self._workspace,
        )
        radius_px, sky_width_px = config.radius_arcsec / scale_arcsec, config.sky_width_arcsec / scale_arcsec
        half_side_px = math.ceil(radius_px + sky_width_px) + 1
        stars, sources = quality.stars, quality.sources
        curves: list[tuple[float, float, NDArray[np.float64]]] = []
        for k in np.flatnonzero(stars.is_psf):
            x, y = float(stars.x[k]), float(stars.y[k])
            x0, y0 = round(x) - half_side_px, round(y) - half_side_px
            if x0 < 0 or y0 < 0 or x0 + 2 * half_side_px >= image.shape[1] or y0 + 2 * half_side_px >= image.shape[0]:
                continue
            # Another source within the radius would count as light of this star.
            source_distances = np.hypot(sources.x - x, sources.y - y)
            if np.count_nonzero(source_distances < radius_px) > 1:
                continue
            region = (slice(y0, y0 + 2 * half_side_px + 1), slice(x0, x0 + 2 * half_side_px + 1))
            bad = np.zeros((2 * half_side_px + 1, 2 * half_side_px + 1), dtype=bool)
            if frame.mask is not None:
                bad = (frame.mask[region] & STAR_REJECT_PLANES) != 0
            curve = measure_growth(image[region], bad, x - x0, y - y0, radius_px=radius_px, sky_px=sky_width_px)
            if curve is not None and curve[1] >= config.min_snr:
                curves.append((x, y, curve[0]))
            if len(curves) >= config.n_max_stars:
                break
        return curves
