"""Measure the sky background, and record what the moon and a dark sky predict for it."""

import math
from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np

from payloads import quantiles
from payloads.measured import get_number
from payloads.verdict.features.areas import MIN_USABLE_DEPTH
from payloads.verdict.features.detectors import MAX_SATURATED_FRACTION, measure_saturation
from payloads.verdict.features.groups.background import Background, BackgroundStructure
from payloads.verdict.features.groups.record import Estimate, round_estimate
from payloads.verdict.features.groups.setup import ExposureSetup
from payloads.verdict.features.inputs import DetectorLike, finite_median, is_sky_level_known, read_column
from payloads.verdict.sky_model import predict_moon_ratio
from rapid.definitions.camera.models import Camera

MIN_DETECTORS_FOR_GRADIENT = 6


def measure_background(
    metrics: Mapping[str, Any],
    rows: Sequence[DetectorLike],
    setup: ExposureSetup,
    camera: Camera,
    *,
    dark_sky_e_s: float | None,
) -> Background | None:
    """Return the background; None if it was not measured.

    Parameters
    ----------
    dark_sky_e_s
        The level of a dark sky for this camera and band, if it is known [electron/s].
    """
    level = finite_median(read_column(rows, "sky_level_e")) if rows else get_number(metrics, "sky_level_e_median")
    if level is None and (finite_median(measure_saturation(rows, camera)) or 0.0) > MAX_SATURATED_FRACTION:
        level = max(amp.saturation * amp.gain for amp in camera.detectors[0].amps)
    if level is None:
        return None
    illuminated_fraction, separation, moon_altitude, sun_altitude = (
        get_number(metrics, name)
        for name in ("moon_illuminated_fraction", "moon_separation_deg", "moon_altitude_deg", "sun_altitude_deg")
    )
    moon_ratio = None
    if illuminated_fraction is not None and separation is not None:
        moon_ratio = predict_moon_ratio(
            illuminated_fraction=illuminated_fraction,
            separation_deg=separation,
            altitude_deg=moon_altitude,
            band=setup.band,
        )
    return Background(
        level_e=level,
        noise_e=get_number(metrics, "sky_noise_e_median"),
        is_level_known=is_sky_level_known(rows),
        crowding=_measure_crowding(rows),
        speckled_fraction=read_speckled_fraction(rows),
        dark_level_e=dark_sky_e_s * setup.exposure_time_s if dark_sky_e_s and setup.exposure_time_s else None,
        moon_ratio=moon_ratio,
        moon_altitude_deg=moon_altitude,
        sun_altitude_deg=sun_altitude,
        gradient=_fit_gradient(rows, camera) if is_sky_level_known(rows) else None,
        structure=_measure_structure(rows),
    )


def read_speckled_fraction(rows: Sequence[DetectorLike]) -> float:
    """Return the fraction of the typical CCD's pixels that are bright on their own."""
    return finite_median(np.nan_to_num(read_column(rows, "speckled_fraction"))) or 0.0


def _measure_crowding(rows: Sequence[DetectorLike]) -> float | None:
    crowding = finite_median(np.nan_to_num(read_column(rows, "sky_crowding"), nan=1.0))
    return round(crowding, 2) if crowding and crowding > 1.0 else None


def _fit_gradient(rows: Sequence[DetectorLike], camera: Camera) -> Estimate | None:
    """Return the change of the background across a mosaic, as a fraction of its median."""
    levels = read_column(rows, "sky_level_e")
    is_valid = np.isfinite(levels)
    if np.count_nonzero(is_valid) < MIN_DETECTORS_FOR_GRADIENT:
        return None
    x, y = np.array([(camera.by_id[row.detector].x_mm, camera.by_id[row.detector].y_mm) for row in rows])[is_valid].T
    levels = levels[is_valid]
    design_matrix = np.column_stack((np.ones_like(x), x, y, x * x + y * y))
    solution, _, rank, _ = np.linalg.lstsq(design_matrix, levels, rcond=None)
    if rank < 4 or (median := quantiles.median(levels)) <= 0:
        return None
    change = 2 * float(np.hypot(x, y).max()) * math.hypot(solution[1], solution[2])
    error = 2 * float((levels - design_matrix @ solution).std()) / math.sqrt(len(levels))
    return round_estimate(change / median, error / median)


def _measure_structure(rows: Sequence[DetectorLike]) -> BackgroundStructure | None:
    """Return how uneven the background is between the grid areas of all CCDs; None without a positive level."""
    levels = np.array([level for row in rows for level in row.areas.get("sky_e", ()) if level is not None])
    lower_quartile, upper_quartile = quantiles.percentiles(levels, 25, 75) if len(levels) else (0.0, 0.0)
    if lower_quartile <= 0:
        return None
    return BackgroundStructure(
        floor_e=round(lower_quartile, 2),
        excess_e=round(np.maximum(levels - lower_quartile, 0.0).mean(), 2),
        ceiling_e=round(upper_quartile, 2),
        deficit=round(np.maximum(1.0 - levels / upper_quartile, 0.0).mean(), 4),
        dark_fraction=round(np.mean((levels / upper_quartile) ** 2 < MIN_USABLE_DEPTH), 4),
    )
