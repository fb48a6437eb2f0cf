"""Convert our metrics for the ConsDB columns that are defined differently: effective exposure time, Zernikes and task statistics."""

import re
import statistics
from collections.abc import Container, Iterable, Mapping
from typing import Any, NamedTuple

import numpy as np

from payloads.focus.joint_documents import JointReport
from payloads.focus.observatory_frame import find_site_detector, intrinsic_zernikes_um, rotate_to_optical_axes
from payloads.measured import Metric, get_number
from rapid.definitions.camera.models import Camera
from rapid.definitions.consdb_columns import RENAMED_COLUMNS


class Fiducial(NamedTuple):
    """The nominal conditions in one band. The zero point is the magnitude that gives one electron per second."""

    psf_sigma_px: float
    sky_e_per_s: float
    zero_point_mag: float
    depth_mag: float


FIDUCIALS = {
    "LSSTCam": {
        "u": Fiducial(1.72, 1.51, 26.56, 23.70),
        "g": Fiducial(1.63, 15.45, 28.59, 24.97),
        "r": Fiducial(1.56, 32.95, 28.50, 24.52),
        "i": Fiducial(1.51, 52.94, 28.29, 24.13),
        "z": Fiducial(1.47, 79.40, 27.90, 23.56),
        "y": Fiducial(1.44, 90.57, 26.87, 22.55),
    }
}
"""By camera and band. Source: ``config/lsstCam/fiducial*.py`` of lsst/obs_lsst, 0e84d755."""

FIDUCIAL_EXPOSURE_S = 30.0
"""Exposure time in which the fiducial depth is reached."""

EFFECTIVE_TIME = ("eff_time", "eff_time_psf_sigma_scale", "eff_time_sky_bg_scale", "eff_time_zero_point_scale")

TASK_STATISTICS_COLUMNS = {
    "astrom_offset_mean": "astrometry_offset_mean_arcsec",
    "astrom_offset_std": "astrometry_offset_std_arcsec",
    "psf_area": "psf_model_area_px2",
    "psf_star_delta_e1_median": "psf_residual_e1",
    "psf_star_delta_e2_median": "psf_residual_e2",
    "psf_star_delta_e1_scatter": "psf_residual_e1_mad",
    "psf_star_delta_e2_scatter": "psf_residual_e2_mad",
    "psf_star_delta_size_median": "psf_residual_size_px",
    "psf_star_delta_size_scatter": "psf_residual_size_mad_px",
    "psf_star_scaled_delta_size_scatter": "psf_residual_scaled_size_mad",
    "psf_trace_radius_delta": "psf_model_radius_range_px",
    "max_dist_to_nearest_psf": "psf_star_max_distance_px",
}
"""Metrics by column, for the summary statistics of the observatory's task ``calibrateImage``.

Our quick look measures the first two if it has a reference catalogue, and has an estimate of its own for ``psf_area``.
"""

PSF_MODEL_COLUMNS = frozenset(TASK_STATISTICS_COLUMNS) - {"astrom_offset_mean", "astrom_offset_std", "psf_area"}
"""The columns that only ``calibrateImage`` fills. A value in one of them shows that it has run."""

TASK_COLUMNS = frozenset(
    {*TASK_STATISTICS_COLUMNS, "zero_point", "stats_mag_lim", "eff_time", "eff_time_zero_point_scale"}
)
"""The columns of which ``calibrateImage`` is the only source where it has run. The last three rest on the zero point."""

OTHER_SPELLING = RENAMED_COLUMNS | {new: old for old, new in RENAMED_COLUMNS.items()}


def spell_column(name: str, known: Container[str]) -> str:
    """Return the spelling of a column that is among the known ones; the given one if there is none."""
    other = OTHER_SPELLING.get(name, name)
    return other if other in known and name not in known else name


def select_columns(names: Iterable[str], columns: Container[str]) -> set[str]:
    """Return the names that are among some columns of a detector, or that are their statistics in a visit's row.

    Examples
    --------
    >>> sorted(select_columns(["zero_point", "zero_point_max", "eff_time_sky_bg_scale"], TASK_COLUMNS))
    ['zero_point', 'zero_point_max']
    """
    return {name for name in names if name in columns or re.sub(r"_(min|median|max)$", "", name) in columns}


def effective_time(metrics: Mapping[str, Metric], fiducial: Fiducial, *, exposure_s: float) -> dict[str, float | None]:
    """Return the columns `EFFECTIVE_TIME` of a detector, as ``ComputeExposureSummaryStatsTask`` of pipe_tasks defines them."""
    names = ("magnitude_limit_5sigma", "psf_sigma_px", "sky_level_e", "zero_point_mag")
    depth_mag, sigma_px, sky_e, zero_point_mag = (get_number(metrics, name) for name in names)
    values = (
        None if depth_mag is None else FIDUCIAL_EXPOSURE_S * 10.0 ** (0.8 * (depth_mag - fiducial.depth_mag)),
        (fiducial.psf_sigma_px / sigma_px) ** 2 if sigma_px else None,
        fiducial.sky_e_per_s * exposure_s / sky_e if sky_e is not None and sky_e > 0 else None,
        None if zero_point_mag is None else 10.0 ** (0.8 * (zero_point_mag - fiducial.zero_point_mag)),
    )
    return dict(zip(EFFECTIVE_TIME, values, strict=True))


def zernikes_by_detector(report: JointReport, camera: Camera, *, rotator_deg: float) -> dict[int, dict[str, float]]:
    """Return the columns ``z4``, ``z5``, ... [um]: fitted deviation plus intrinsic wavefront, in the axes of the optics."""
    columns = {}
    for site in report.sites:
        total_um = np.array(site.zernikes_um) + intrinsic_zernikes_um(report, site)
        rotated_um = rotate_to_optical_axes(report.noll, total_um, rotator_deg=rotator_deg).tolist()
        columns[find_site_detector(camera, site).id] = {
            f"z{j}": z for j, z in zip(report.noll, rotated_um, strict=True)
        }
    return columns


def zernikes_from_table(table: Mapping[str, Any], camera: Camera) -> dict[int, dict[str, float]]:
    """Return the columns ``z4``, ``z5``, ... [um] from the table `payloads.focus.joint_documents.DETECTORS_PRODUCT`."""
    names = [name for name in table if name.removeprefix("z").isdigit()]
    return {
        camera.by_name[detector].id: {name: table[name][index] for name in names}
        for index, detector in enumerate(table["detector"])
        if detector in camera.by_name
    }


def mean_zernikes(by_detector: Mapping[int, Mapping[str, float]]) -> dict[str, float]:
    """Return the mean of each column over the detectors."""
    rows = list(by_detector.values())
    return {name: statistics.fmean(row[name] for row in rows) for name in (rows[0] if rows else ())}
