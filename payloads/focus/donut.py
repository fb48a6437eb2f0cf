"""Find and measure donuts (out-of-focus stars), and compute the defocus from their size.

A donut is an image of the pupil. Its diameter is proportional to the defocus, by a factor that follows from the f-ratio.
So two donuts, one inside and one outside of focus, give the position of focus in any seeing.
"""

import math
from dataclasses import dataclass
from typing import Any

import numpy as np
import sep
from numpy.typing import NDArray
from pydantic import Field

from payloads import quantiles
from payloads.focus.annulus import Annulus, measure_annulus
from payloads.focus.blends import is_blended
from payloads.focus.defocus import beam_slope, defocus_from_diameter_um
from payloads.focus.defocus import (
    focus_offset_um as focus_offset_um,  # re-exported for code that imports it from this module
)
from payloads.focus.intended_defocus import HEXAPOD_DEFOCUS_MM, find_camera_defocus_mm, get_sensor_defocus_mm
from payloads.mask import NOT_FOR_STATISTICS
from payloads.plugin import Metric, PayloadConfig
from payloads.quality.sky import SkyBackground, SkyWorkspace, measure_sky
from payloads.quantiles import robust_scatter
from rapid.definitions.camera.models import Camera, Detector
from rapid.definitions.exposure.models import ExposureInfo

OBSCURATION = 0.61
"""Ratio of the inner to the outer diameter of the Rubin pupil. It is used only for a first guess of the size."""
MAX_BAD_FRACTION = 0.02
"""Maximum fraction of bad pixels in the stamp of a donut."""

MIN_RELATIVE_FLUX = 0.02
"""Flux of a donut, relative to the brightest one, below which the metrics ignore it. Many noisy ones would outvote the target."""

MAX_ELLIPTICITY = 0.3
"""Maximum ellipticity of a donut. Aberrations and vignetting cause less, so a larger one means a blend."""


class DonutSettings(PayloadConfig):
    """How to find and measure donuts."""

    n_max: int = Field(default=20, ge=1, description="Number of brightest donuts to measure.")
    min_diameter_px: float = Field(default=20.0, gt=4, description="Smaller sources do not count as donuts.")
    detection_sigma: float = Field(default=5.0, gt=0, description="Detection threshold over the binned sky noise.")
    min_edge_snr: float = Field(default=3.0, gt=0, description="Minimum S/N of a sector's ring for its edge to count.")


@dataclass(frozen=True)
class Donut:
    """One measured donut.

    Attributes
    ----------
    x, y
        Centre of the outer edge [px], (0, 0) the centre of the lower left pixel.
    flux_e
        Flux within 1.25 times the outer radius, above the local background [electron].
    defocus_um
        Distance from focus, always positive [um].
    """

    x: float
    y: float
    flux_e: float
    annulus: Annulus
    defocus_um: float

    @property
    def diameter_px(self) -> float:
        """Outer diameter, mean over position angle [px]."""
        return 2.0 * self.annulus.outer_radius_px


@dataclass(frozen=True)
class Donuts:
    """The donuts of one image, brightest first, with its sky and its commanded defocus [um] (None if unknown)."""

    donuts: tuple[Donut, ...]
    sky: SkyBackground
    commanded_um: float | None

    def __len__(self) -> int:
        return len(self.donuts)


def _detect_candidates(
    sky: SkyBackground, settings: DonutSettings, *, bin_factor: int
) -> list[tuple[float, float, float]]:
    """Return centre and a first estimate of the radius of donut-like sources, brightest first [px]."""
    if sky.level is None or sky.block_noise <= 0.0:
        return []
    min_area = max(5, round(0.3 * math.pi / 4.0 * (settings.min_diameter_px / bin_factor) ** 2))
    sources = sep.extract(
        sky.subtracted_image,
        settings.detection_sigma,
        err=sky.block_noise,
        mask=sky.unusable if sky.unusable.any() else None,
        minarea=min_area,
        filter_kernel=None,
        deblend_cont=1.0,
        clean=False,
    )
    sources = sources[(sources["flag"] & sep.OBJ_TRUNC) == 0]
    sources = sources[np.argsort(-sources["flux"], kind="stable")]
    # Second moment of a uniform annulus about its centre: R^2 (1 + eps^2) / 4.
    radius = 2.0 * np.sqrt(sources["a"] * sources["b"] / (1.0 + OBSCURATION**2)) * bin_factor
    offset = (bin_factor - 1) / 2.0
    round_enough = (sources["b"] > 0.5 * sources["a"]) & (2.0 * radius >= settings.min_diameter_px)
    return [
        (float(source["x"]) * bin_factor + offset, float(source["y"]) * bin_factor + offset, float(radius_px))
        for source, radius_px in zip(sources[round_enough], radius[round_enough], strict=True)
    ]


def measure_donuts(
    image: NDArray[np.float32],
    mask: NDArray[np.int32] | None,
    *,
    camera: Camera,
    detector: Detector,
    info: ExposureInfo,
    gain: float = 1.0,
    settings: DonutSettings | None = None,
    workspace: SkyWorkspace | None = None,
) -> Donuts:
    """Find and measure the donuts of an image.

    Parameters
    ----------
    image : ndarray of shape (height, width), float32
        Not modified.
    mask : ndarray of the same shape, int32, or None
    gain
        Electron per unit of the image.

    Returns
    -------
    donuts
        Complete, round, single donuts, brightest first. Donuts with many bad pixels, at an edge of the image or
        overlapping another are left out.
    """
    config = settings or DonutSettings()
    sensor_mm = get_sensor_defocus_mm(detector)
    commanded_mm = sensor_mm + find_camera_defocus_mm(info, camera)
    expected_mm = abs(commanded_mm) or HEXAPOD_DEFOCUS_MM * camera.has_hexapod
    expected_diameter_px = 2.0 * expected_mm * beam_slope(camera.f_ratio) / detector.pixel_mm
    # Detection is quick and reliable if a donut is about ten binned pixels wide. Without a guess of the size, the
    # binning suits the smallest donut.
    bin_factor = int(np.clip(max(expected_diameter_px, 2.0 * config.min_diameter_px) / 12.0, 1, 16))
    box_px = int(np.clip(4.0 * max(expected_diameter_px, 128.0), 512, 2048))
    sky = measure_sky(image, mask, factor=bin_factor, box_px=box_px, min_box_px=box_px, workspace=workspace)
    donuts: list[Donut] = []
    candidates = _detect_candidates(sky, config, bin_factor=bin_factor)
    for x, y, radius in candidates[: 3 * config.n_max]:
        # The edges of two donuts that touch cannot be measured.
        if any(
            (other_x, other_y) != (x, y) and math.hypot(other_x - x, other_y - y) < 2.2 * radius
            for other_x, other_y, _ in candidates
        ):
            continue
        donut = _measure_donut(
            image, mask, x, y, radius, sky=sky, gain=gain, camera=camera, pixel_mm=detector.pixel_mm, settings=config
        )
        if donut is not None:
            donuts.append(donut)
        if len(donuts) == config.n_max:
            break
    donuts = _reject_outliers(donuts)

    if donuts and not sensor_mm:
        measured_mm = quantiles.median([donut.defocus_um for donut in donuts]) / 1000.0
        commanded_mm = find_camera_defocus_mm(info, camera, measured_mm=measured_mm)
    return Donuts(tuple(donuts), sky, 1000.0 * commanded_mm or None)


def _measure_donut(
    image: NDArray[np.float32],
    mask: NDArray[np.int32] | None,
    x: float,
    y: float,
    radius: float,
    *,
    sky: SkyBackground,
    gain: float,
    camera: Camera,
    pixel_mm: float,
    settings: DonutSettings,
) -> Donut | None:
    half = math.ceil(1.6 * radius) + 4
    x0, y0 = round(x) - half, round(y) - half
    x1, y1 = x0 + 2 * half + 1, y0 + 2 * half + 1
    if x0 < 0 or y0 < 0 or x1 > image.shape[1] or y1 > image.shape[0]:
        return None
    stamp = image[y0:y1, x0:x1].astype(np.float64)
    bad = ~np.isfinite(stamp)
    if mask is not None:
        bad |= (mask[y0:y1, x0:x1] & NOT_FOR_STATISTICS) != 0
    if np.count_nonzero(bad) > MAX_BAD_FRACTION * bad.size:
        return None
    grid_y, grid_x = np.ogrid[: stamp.shape[0], : stamp.shape[1]]
    outside = ((grid_x - (x - x0)) ** 2 + (grid_y - (y - y0)) ** 2 > (1.3 * radius) ** 2) & ~bad
    level = quantiles.median(stamp[outside]) if np.count_nonzero(outside) > 100 else float(sky.level or 0.0)
    stamp -= level
    stamp[bad] = np.nan
    annulus = measure_annulus(stamp, x - x0, y - y0, radius, noise=sky.noise or 0.0, min_edge_snr=settings.min_edge_snr)
    if annulus is None or not settings.min_diameter_px <= 2.0 * annulus.outer_radius_px <= 3.0 * radius:
        return None
    if math.hypot(annulus.e1, annulus.e2) > MAX_ELLIPTICITY or is_blended(stamp, annulus, noise=sky.noise or 0.0):
        return None
    inside = (grid_x - annulus.x) ** 2 + (grid_y - annulus.y) ** 2 <= (1.25 * annulus.outer_radius_px) ** 2
    return Donut(
        x=annulus.x + x0,
        y=annulus.y + y0,
        flux_e=float(stamp[inside & ~bad].sum()) * gain,
        annulus=annulus,
        defocus_um=defocus_from_diameter_um(2.0 * annulus.outer_radius_px, f_ratio=camera.f_ratio, pixel_mm=pixel_mm),
    )


def warm_up_donuts() -> None:
    """Load or compile the kernels of `measure_donuts`."""
    measure_sky(np.ones((96, 96), np.float32), np.zeros((96, 96), np.int32), factor=12)
    measure_annulus(np.zeros((9, 9)), 4.0, 4.0, 3.0, noise=1.0)


def _reject_outliers(donuts: list[Donut]) -> list[Donut]:
    """Reject sources of another size (blends, galaxies, ghosts), because all stars are equally far from focus."""
    if len(donuts) < 4:
        return donuts
    diameters = np.array([donut.diameter_px for donut in donuts])
    median = quantiles.median(diameters)
    return [donut for donut, d in zip(donuts, diameters, strict=True) if abs(d - median) < 0.15 * median]


def donut_metrics(measured: Donuts) -> dict[str, Metric]:
    """Return the detector's metrics: medians over its donuts, None without a donut.

    ``defocus_um`` has the sign of the commanded defocus. If that is unknown, it is positive and ``defocus_sign_known``
    is false. ``defocus_residual_um`` is measured minus commanded defocus.
    """
    keys = (
        "donut_diameter_px",
        "donut_diameter_scatter_px",
        "donut_inner_diameter_px",
        "donut_e1",
        "donut_e2",
        "donut_flux_e",
        "defocus_um",
        "defocus_residual_um",
    )
    metrics: dict[str, Metric] = dict.fromkeys(keys)
    metrics |= {"n_donuts": len(measured), "defocus_sign_known": measured.commanded_um is not None}
    if not measured.donuts:
        return metrics
    brightest_e = max(abs(donut.flux_e) for donut in measured.donuts)
    donuts = [donut for donut in measured.donuts if abs(donut.flux_e) >= MIN_RELATIVE_FLUX * brightest_e]
    diameters = np.array([donut.diameter_px for donut in donuts])
    inner = [2.0 * d.annulus.inner_radius_px for d in donuts if d.annulus.inner_radius_px is not None]
    sign = -1.0 if measured.commanded_um is not None and measured.commanded_um < 0 else 1.0
    defocus_um = sign * quantiles.median([donut.defocus_um for donut in donuts])
    metrics |= {
        "donut_diameter_px": quantiles.median(diameters),
        "donut_diameter_scatter_px": robust_scatter(diameters),
        "donut_inner_diameter_px": quantiles.median_or_none(inner),
        "donut_e1": quantiles.median([donut.annulus.e1 for donut in donuts]),
        "donut_e2": quantiles.median([donut.annulus.e2 for donut in donuts]),
        "donut_flux_e": max(donut.flux_e for donut in donuts),
        "defocus_um": defocus_um,
        "defocus_residual_um": None if measured.commanded_um is None else defocus_um - measured.commanded_um,
    }
    return metrics


def donut_columns(measured: Donuts) -> dict[str, list[Any]]:
    """Return the table of donuts, one list per column, brightest first."""
    donuts = measured.donuts
    return {
        "x": [d.x for d in donuts],
        "y": [d.y for d in donuts],
        "flux_e": [d.flux_e for d in donuts],
        "diameter_px": [d.diameter_px for d in donuts],
        "diameter_error_px": [2.0 * d.annulus.outer_radius_error_px for d in donuts],
        "inner_diameter_px": [
            None if d.annulus.inner_radius_px is None else 2.0 * d.annulus.inner_radius_px for d in donuts
        ],
        "e1": [d.annulus.e1 for d in donuts],
        "e2": [d.annulus.e2 for d in donuts],
        "defocus_um": [d.defocus_um for d in donuts],
    }
