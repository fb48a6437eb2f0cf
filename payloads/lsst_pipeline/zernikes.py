"""Convert the output of Rubin's wavefront pipeline (``ts_wep`` and ``donut_viz``) to our wavefront metrics."""

import math
from typing import Any

import numpy as np

from payloads.focus.joint_documents import aos_fwhm_arcsec
from payloads.focus.optics import OPTICS_BY_CAMERA, z4_um_per_mm, zernikes_to_fwhm
from payloads.plugin import Metric

REQUIRED_COLUMNS = frozenset({"zk_CCS", "thx_CCS", "thy_CCS", "detector", "used"})
"""The required columns of ``aggregateAOSVisitTableRaw``, which has a row for each pair of donuts."""


def wavefront_metrics(table: Any, camera: str) -> dict[str, Metric]:
    """Return metrics as `payloads.focus.joint_documents.JointReport` defines them; none for any other dataset.

    Parameters
    ----------
    table
        Zernikes [um] including the intrinsic ones, as ``ts_wep`` gives them by default, and field angles [rad].
    """
    if camera not in OPTICS_BY_CAMERA or not set(getattr(table, "colnames", ())) >= REQUIRED_COLUMNS:
        return {}
    from lsst.ts.wep.utils import getTaskInstrument

    noll, band = tuple(int(j) for j in table.meta["nollIndices"]), str(table.meta["band"])
    zernikes_by_detector: dict[str, list[Any]] = {}
    for row in table:
        if row["used"] and np.isfinite([*row["zk_CCS"], row["thx_CCS"], row["thy_CCS"]]).all():
            field_angle_deg = math.degrees(row["thx_CCS"]), math.degrees(row["thy_CCS"])
            intrinsic_m = getTaskInstrument(camera, row["detector"]).getIntrinsicZernikes(*field_angle_deg, band, noll)
            zernikes_by_detector.setdefault(row["detector"], []).append(row["zk_CCS"] - 1e6 * intrinsic_m)
    pairs = [pair for detector_zernikes in zernikes_by_detector.values() for pair in detector_zernikes]
    metrics: dict[str, Metric] = {
        "wavefront_n_pairs": len(pairs),
        "wavefront_n_pairs_possible": len(table),
        "wavefront_n_sites": len(zernikes_by_detector),
    }
    if not pairs:
        return metrics
    # Each corner has the same weight, because otherwise a tilt of the camera would look like defocus.
    mean_um = np.mean(
        [np.mean(detector_zernikes, axis=0) for detector_zernikes in zernikes_by_detector.values()], axis=0
    )
    values_by_name_template = {
        "z{}_um": mean_um,
        "z{}_error_um": np.std(pairs, axis=0) / math.sqrt(len(pairs) - 1 or math.nan),
    }
    for name, values in values_by_name_template.items():
        metrics |= {
            f"wavefront_{name.format(j)}": float(z) for j, z in zip(noll, values, strict=True) if np.isfinite(z)
        }
    for suffix in ("um", "error_um"):
        if isinstance(z4_um := metrics.get(f"wavefront_z4_{suffix}"), float):
            metrics[f"wavefront_focus_offset_{suffix}"] = 1000.0 * z4_um / z4_um_per_mm(camera, band)
    detector_fwhms = (
        zernikes_to_fwhm(noll, np.mean(detector_zernikes, axis=0))
        for detector_zernikes in zernikes_by_detector.values()
    )
    metrics["wavefront_aos_fwhm_arcsec"] = aos_fwhm_arcsec(detector_fwhms)
    return metrics | {"wavefront_field_fwhm_arcsec": zernikes_to_fwhm(noll, mean_um)}
