"""Convert the output of Rubin's wavefront pipeline (``ts_wep`` and ``donut_viz``) to our wavefront metrics."""

import math
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.focus.joint_documents import DETECTORS_PRODUCT, aos_fwhm_arcsec
from payloads.focus.optics import OPTICS_BY_CAMERA, z4_um_per_mm, zernikes_to_fwhm
from payloads.lsst_pipeline.results import ResultContainer
from payloads.plugin import Metric

REQUIRED_COLUMNS = frozenset({"zk_CCS", "zk_OCS", "thx_CCS", "thy_CCS", "detector", "used"})
"""The required columns of ``aggregateAOSVisitTableRaw``, which has a row for each pair of donuts."""

DEVIATION_COLUMN = "zk_deviation_CCS"
"""The column with the Zernikes minus the observatory's intrinsic ones. ``donut_viz`` has it since November 2025."""


def add_wavefront(results: ResultContainer, table: Any, camera: str) -> None:
    """Add the wavefront's metrics and the table `DETECTORS_PRODUCT` to results; do nothing for any other dataset.

    The metrics are defined as in `payloads.focus.joint_documents.JointReport`.

    Parameters
    ----------
    table
        Zernikes [um] including the intrinsic ones, as ``ts_wep`` gives them by default, and field angles [rad].
    """
    if camera not in OPTICS_BY_CAMERA or not set(getattr(table, "colnames", ())) >= REQUIRED_COLUMNS:
        return
    noll, band = tuple(int(j) for j in table.meta["nollIndices"]), str(table.meta["band"])
    deviations_um: dict[str, list[NDArray[np.float64]]] = {}
    totals_um: dict[str, list[NDArray[np.float64]]] = {}
    for row in table:
        if not (row["used"] and np.isfinite([*row["zk_CCS"], row["thx_CCS"], row["thy_CCS"]]).all()):
            continue
        deviation_um = _read_deviation_um(row, noll, camera=camera, band=band)
        if np.isfinite(deviation_um).all():
            deviations_um.setdefault(str(row["detector"]), []).append(deviation_um)
            totals_um.setdefault(str(row["detector"]), []).append(row["zk_OCS"])
    pairs_um = [pair for detector_pairs in deviations_um.values() for pair in detector_pairs]
    results.metrics |= {
        "wavefront_n_pairs": len(pairs_um),
        "wavefront_n_pairs_possible": len(table),
        "wavefront_n_sites": len(deviations_um),
    }
    if not pairs_um:
        return
    detector_means_um = [np.mean(detector_pairs, axis=0) for detector_pairs in deviations_um.values()]
    fwhms_arcsec = [zernikes_to_fwhm(noll, mean_um) for mean_um in detector_means_um]
    # Each corner has the same weight, because otherwise a tilt of the camera would look like defocus.
    field_mean_um = np.mean(detector_means_um, axis=0)
    errors_um = np.std(pairs_um, axis=0) / math.sqrt(len(pairs_um) - 1 or math.nan)
    results.metrics |= _make_zernike_metrics(noll, field_mean_um, errors_um, z4_um_per_mm=z4_um_per_mm(camera, band))
    results.metrics["wavefront_aos_fwhm_arcsec"] = aos_fwhm_arcsec(fwhms_arcsec)
    results.metrics["wavefront_field_fwhm_arcsec"] = zernikes_to_fwhm(noll, field_mean_um)
    # Only the estimator Danish fits the blur.
    blurs_arcsec = np.array((table.meta.get("estimatorInfo") or {}).get("fwhm", ()), dtype=float)
    if np.isfinite(blurs_arcsec).any():
        results.metrics["wavefront_donut_blur_arcsec"] = float(np.nanmedian(blurs_arcsec))
    total_means_um = np.array([np.mean(detector_pairs, axis=0) for detector_pairs in totals_um.values()])
    results.tables[DETECTORS_PRODUCT] = {
        "detector": list(totals_um),
        "aberration_fwhm_arcsec": fwhms_arcsec,
        **{f"z{j}": column.tolist() for j, column in zip(noll, total_means_um.T, strict=True)},
    }


def _read_deviation_um(row: Any, noll: tuple[int, ...], *, camera: str, band: str) -> NDArray[np.float64]:
    """Return the Zernikes of a pair of donuts minus the intrinsic ones, in the camera's axes."""
    if DEVIATION_COLUMN in row.colnames:
        return np.array(row[DEVIATION_COLUMN], dtype=float)
    from lsst.ts.wep.utils import getTaskInstrument

    field_angle_deg = math.degrees(row["thx_CCS"]), math.degrees(row["thy_CCS"])
    intrinsic_m = getTaskInstrument(camera, row["detector"]).getIntrinsicZernikes(*field_angle_deg, band, noll)
    return np.array(row["zk_CCS"] - 1e6 * intrinsic_m, dtype=float)


def _make_zernike_metrics(
    noll: tuple[int, ...], mean_um: NDArray[np.float64], errors_um: NDArray[np.float64], *, z4_um_per_mm: float
) -> dict[str, Metric]:
    """Return the finite Zernikes and errors, and the focus offset that follows from Z4."""
    metrics: dict[str, Metric] = {}
    for suffix, values in (("um", mean_um), ("error_um", errors_um)):
        finite_values = {j: float(value) for j, value in zip(noll, values, strict=True) if np.isfinite(value)}
        metrics |= {f"wavefront_z{j}_{suffix}": value for j, value in finite_values.items()}
        if 4 in finite_values:
            metrics[f"wavefront_focus_offset_{suffix}"] = 1000.0 * finite_values[4] / z4_um_per_mm
    return metrics
