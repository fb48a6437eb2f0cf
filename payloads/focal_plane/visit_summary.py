"""The visit summary: a table with one row for each expected detector of an exposure, and units for astropy.

ECSV, because astropy, pandas and people can read it. It is made after the summary, from the rows of the results store.
"""

import math
from collections.abc import Iterable
from typing import Any

from payloads.focal_plane.ecsv import EcsvColumn, format_ecsv
from payloads.focal_plane.sky_angles import find_zenith_direction
from payloads.measured import MeasuredDetector, MeasuredExposure, Metric
from rapid.definitions.camera.models import Camera
from rapid.definitions.metrics import find_unit

METADATA_KEYS = (
    "physical_filter",
    "object_name",
    "begin",
    "end",
    "exposure_time_s",
    "airmass",
    "azimuth_deg",
    "elevation_deg",
)


def make_visit_summary(camera: Camera, summary: MeasuredExposure, results: Iterable[MeasuredDetector]) -> bytes:
    """Return the visit summary of one version of a focal-plane summary, as ECSV.

    Parameters
    ----------
    summary
        Its expected detectors are the rows, by number. A detector without a result has masked metrics and a reason.
    results
        Results of this summary's run and pipeline. Those of detectors that this version does not expect, or does not
        count as finished, are ignored.

    Returns
    -------
    bytes
        UTF-8. Columns: ``detector``, ``detector_name``, ``detector_type``, ``x_mm`` and ``y_mm`` (centre in the focal
        plane), ``state``, ``reason``, then every metric by name, with its unit. Numbers that are not finite are masked. The
        header's ``meta`` has the exposure, the version, the numbers of finished and expected detectors, the pointing,
        and the zenith's direction in the focal plane, clockwise from +y [deg].
    """
    by_detector = {r.detector: r.metrics for r in results if r.detector in summary.detectors}
    rows = sorted(summary.detectors.items())
    metrics = [by_detector.get(detector_id, {}) if status.state == "finished" else {} for detector_id, status in rows]
    detectors = [camera.by_id.get(detector_id) for detector_id, _ in rows]
    columns = {
        "detector": EcsvColumn("int64", [detector_id for detector_id, _ in rows]),
        "detector_name": EcsvColumn("string", [detector.name if detector else "" for detector in detectors]),
        "detector_type": EcsvColumn("string", [detector.purpose.value if detector else "" for detector in detectors]),
        "x_mm": _make_masked_column("x_mm", [detector.x_mm if detector else None for detector in detectors]),
        "y_mm": _make_masked_column("y_mm", [detector.y_mm if detector else None for detector in detectors]),
        "state": EcsvColumn("string", [status.state.value for _, status in rows]),
        "reason": EcsvColumn("string", [_single_line(status.reason or "") for _, status in rows]),
    }
    for key in sorted({key for row_metrics in metrics for key in row_metrics} - columns.keys()):
        columns[key] = _make_masked_column(key, [row_metrics.get(key) for row_metrics in metrics])
    return format_ecsv(columns, _make_table_metadata(camera, summary)).encode()


def _make_table_metadata(camera: Camera, summary: MeasuredExposure) -> dict[str, Any]:
    metadata = {key: value for key in METADATA_KEYS if (value := summary.info.get(key)) is not None}
    zenith = find_zenith_direction(summary.info, camera)
    return {
        "camera": summary.camera,
        "exposure_id": summary.exposure,
        "day_obs": summary.day_obs,
        "seq_num": summary.seq_num,
        "run": summary.run,
        "pipeline": summary.pipeline,
        "image_type": summary.image_type,
        "version": summary.version,
        "n_finished": summary.n_finished,
        "n_expected": summary.n_expected,
        **{
            key: value if isinstance(value, int | float) else _single_line(str(value))
            for key, value in metadata.items()
        },
        **({} if zenith is None else {"zenith_deg": float(zenith)}),
    }


def _make_masked_column(name: str, values: list[Metric]) -> EcsvColumn:
    """Return values as a column of the narrowest type that holds them. Missing and non-finite values are masked."""
    values = [None if isinstance(value, float) and not math.isfinite(value) else value for value in values]
    types = {type(value) for value in values if value is not None}
    if types == {bool}:
        return EcsvColumn("bool", values)
    if types <= {int, float}:
        return EcsvColumn("int64" if types == {int} else "float64", values, find_unit(name))
    return EcsvColumn("string", [value if value is None else _single_line(str(value)) for value in values])


def _single_line(text: str) -> str:
    """Return a text as one line, because astropy ends a row at a line break, even within quotes."""
    return " ".join(text.split())
