"""Build the rows of ConsDB's quick-look tables from a summary and its results.

The columns are those of ``cdb_*.yaml`` in lsst/sdm_schemas (bbb8cfd). ``consistency_queries.py`` in lsst-dm/consdb
(87b5eeb) defines which rows the server expects. `rapid.rubin.consdb.client` sends the rows.
"""

import json
import math
import statistics
from collections.abc import Callable, Mapping

import structlog

from payloads.focus.joint_documents import DETECTORS_PRODUCT, REPORT_PRODUCT, JointReport
from payloads.focus.observatory_frame import physical_rotator_deg
from payloads.focus.optics import OPTICS_BY_CAMERA
from rapid.base.runtime.numbers import is_number
from rapid.definitions.camera.models import DetectorPurpose
from rapid.definitions.camera.store import load_camera
from rapid.definitions.consdb_columns import ZERO_POINTS_PER_SECOND, ConsDBColumns, ccd_id
from rapid.definitions.pipeline_kinds import PipelineKind
from rapid.errors import NotFoundError
from rapid.rubin.consdb.conventions import (
    EFFECTIVE_TIME,
    FIDUCIALS,
    TASK_COLUMNS,
    TASK_STATISTICS_COLUMNS,
    effective_time,
    mean_zernikes,
    select_columns,
    zernikes_by_detector,
    zernikes_from_table,
)
from rapid.rubin.science_detectors import is_science_summary
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.models import DetectorResult, ExposureSummary

log = structlog.get_logger()

DEFOCUSED_IMAGE_TYPE = "cwfs"
"""The image type of defocused exposures for wavefront sensing. They have no useful PSF, and do not count as visits."""

VERDICT_TABLE = "exposure_flexdata"
"""The table of key-value metadata. Its keys need no schema change, so every server accepts the verdict there."""

VERDICT_KEYS = {
    "rapid_verdict": "Whether the exposure is good: good, usable, bad or cannot_tell",
    "rapid_verdict_reason": "Why it is not good, and what to do",
}

PSF_MODEL_METRIC = TASK_STATISTICS_COLUMNS["psf_area"]
"""A metric that every result of ``calibrateImage`` has. It is None if the task could not fit a PSF model."""

Value = float | int | str | bool | None
"""None for a number that was not measured."""

Row = dict[str, Value]


def _convert_metric(metrics: Mapping[str, object], metric: str, *, exposure_s: float | None = None) -> Value:
    """Return a metric in ConsDB's convention, or None if it was not measured."""
    value = metrics.get(metric)
    if not isinstance(value, bool | int | float | str) or (isinstance(value, float) and not math.isfinite(value)):
        return None
    if metric in ZERO_POINTS_PER_SECOND and not isinstance(value, str):
        return value + 2.5 * math.log10(exposure_s) if exposure_s else None
    return value


def detector_values(result: DetectorResult, columns: ConsDBColumns, *, exposure_s: float | None = None) -> Row:
    """Return the row of a detector of a visit, which ConsDB expects even if nothing could be measured.

    Parameters
    ----------
    exposure_s
        Exposure time [s]; None if unknown.
    """
    values = {
        name: _convert_metric(result.metrics, metric, exposure_s=exposure_s)
        for name, metric in columns.detector.items()
    }
    return {"ccdvisit_id": ccd_id(result.camera, result.exposure, result.detector), **values}


Statistics = Mapping[str, Callable[[list[float]], float]]

VISIT_STATISTICS: Statistics = {"min": min, "median": statistics.median, "max": max}
SUM_STATISTICS: Statistics = {"total": sum}
EXPOSURE_STATISTICS: Statistics = {"median": statistics.median, "mean": statistics.fmean, "max": max}


def _aggregate_detectors(
    column: str, metric: str, results: list[DetectorResult], functions: Statistics, *, exposure_s: float | None = None
) -> Row:
    """Return statistics of a metric over the detectors as columns. A camera with one detector has a single column."""
    per_detector = [_convert_metric(result.metrics, metric, exposure_s=exposure_s) for result in results]
    values = [float(value) for value in per_detector if is_number(value)]
    to_column_type: Callable[[float], float] = round if column.startswith("n_") else float
    if results and len(load_camera(results[0].camera).detectors) == 1:
        functions = {} if functions is SUM_STATISTICS else {"": max}
    return {
        f"{column}_{name}".rstrip("_"): to_column_type(function(values)) if values else None
        for name, function in functions.items()
    }


def visit_values(
    exposure: int, results: list[DetectorResult], columns: ConsDBColumns, *, exposure_s: float | None = None
) -> Row:
    """Return the row of a visit: minimum, median and maximum over its detectors."""
    row: Row = {"visit_id": exposure, "n_inputs": len(results)}
    for column, metric in columns.visit.items():
        row |= _aggregate_detectors(column, metric, results, VISIT_STATISTICS, exposure_s=exposure_s)
    for column, metric in columns.visit_total.items():
        row |= _aggregate_detectors(column, metric, results, SUM_STATISTICS)
    return row


def exposure_values(summary: ExposureSummary, results: list[DetectorResult], columns: ConsDBColumns) -> Row:
    """Return the row of an exposure: median, mean and maximum over its detectors, and the mount's motion."""
    row: Row = {"exposure_id": summary.exposure}
    for column, metric in columns.exposure.items():
        row |= _aggregate_detectors(column, metric, results, EXPOSURE_STATISTICS)
    row |= {name: _convert_metric(summary.metrics, metric) for name, metric in columns.whole_exposure.items()}
    azimuth, elevation = row.get("mount_jitter_rms_az"), row.get("mount_jitter_rms_el")
    if isinstance(azimuth, float) and isinstance(elevation, float):
        row["mount_jitter_rms"] = math.hypot(azimuth, elevation)
    return row


def verdict_values(summary: ExposureSummary) -> Row:
    """Return the verdict by key; empty without one."""
    if summary.verdict is None:
        return {}
    text = f"{summary.verdict.reason} {summary.verdict.advice}".strip()
    return dict(zip(VERDICT_KEYS, (summary.verdict.judgement.value, text), strict=True))


def summary_values(summary: ExposureSummary, columns: ConsDBColumns) -> Row:
    """Return the columns of a visit's row that are measured on the whole exposure; empty if there are none.

    Guiders and wavefront sensors have separate summaries that write to the same row. A column without a value is cleared,
    so each summary returns only the columns whose metrics share a prefix (such as ``guider_``) with a metric that it has.
    """
    prefixes = {metric.partition("_")[0] for metric in columns.whole.values() if metric in summary.metrics}
    selected_columns = {
        column: metric for column, metric in columns.whole.items() if metric.partition("_")[0] in prefixes
    }
    values = {column: _convert_metric(summary.metrics, metric) for column, metric in selected_columns.items()}
    return {"visit_id": summary.exposure, **values} if values else {}


def add_effective_time(
    summary: ExposureSummary, results: list[DetectorResult], columns: ConsDBColumns
) -> tuple[list[DetectorResult], ConsDBColumns]:
    """Add the effective exposure time to results and columns, if the camera has fiducial values in this band."""
    fiducial = FIDUCIALS.get(summary.camera, {}).get(summary.metadata.band or "")
    exposure_s = summary.metadata.exposure_time_s
    if fiducial is None or not exposure_s:
        return results, columns
    extended_results = [
        result.model_copy(
            update={"metrics": {**result.metrics, **effective_time(result.metrics, fiducial, exposure_s=exposure_s)}}
        )
        for result in results
    ]
    effective_time_columns = {name: name for name in EFFECTIVE_TIME}
    return extended_results, columns.model_copy(
        update={"detector": columns.detector | effective_time_columns, "visit": columns.visit | effective_time_columns}
    )


def add_task_statistics(results: list[DetectorResult], columns: ConsDBColumns) -> ConsDBColumns:
    """Add those of `TASK_STATISTICS_COLUMNS` that the results have.

    Other pipelines of the exposure write to the same rows, and would clear these columns if they named them.
    """
    measured = {
        column: metric
        for column, metric in TASK_STATISTICS_COLUMNS.items()
        if any(metric in result.metrics for result in results)
    }
    return columns.model_copy(update={"detector": columns.detector | measured, "visit": columns.visit | measured})


def has_task_statistics(results: list[DetectorResult]) -> bool:
    """Return whether results come from the observatory's ``calibrateImage``."""
    return any(PSF_MODEL_METRIC in result.metrics for result in results)


def make_tables(
    summary: ExposureSummary, results: list[DetectorResult], columns: ConsDBColumns, products: ProductsStore | None
) -> dict[str, dict[str, Row]]:
    """Return the rows of a summary by table and detector id. The key of a row about the whole exposure is ``""``."""
    is_supplement = summary.pipeline_kind is PipelineKind.SUPPLEMENT and is_science_summary(summary)
    if not is_supplement:
        return _make_all_rows(summary, results, columns, products)

    # The quick look writes to the same rows, and keeps all columns that the supplement does not own.
    has_statistics = has_task_statistics(results)
    if has_statistics:
        results = [result for result in results if result.metrics.get(PSF_MODEL_METRIC) is not None]
    tables: dict[str, dict[str, Row]] = {}
    for table, rows in _make_all_rows(summary, results, columns, products).items():
        for key, row in rows.items():
            names = select_columns(row, TASK_COLUMNS) if has_statistics else _list_measured(row)
            if names & _list_measured(row):
                own_row = {name: value for name, value in row.items() if name in names or name.endswith("_id")}
                tables.setdefault(table, {})[key] = own_row
    return tables


def make_withdrawn_rows(summary: ExposureSummary, columns: ConsDBColumns) -> dict[str, dict[str, Row]]:
    """Return our columns of a visit without values, if the raws were corrected and the exposure is no visit any more.

    ConsDB cannot delete a row, so the values that an earlier image type has left there can only be cleared.
    """
    if not summary.decisions.raw_revision or _is_visit(summary) or not is_science_summary(summary):
        return {}
    per_detector = {*columns.detector, *columns.visit, *EFFECTIVE_TIME, *TASK_STATISTICS_COLUMNS}
    statistics = {f"{column}_{name}" for column in per_detector for name in (*VISIT_STATISTICS, *SUM_STATISTICS)}
    totals = {f"{column}_total" for column in columns.visit_total}
    return {
        "visit1_quicklook": {"": dict.fromkeys(sorted(per_detector | statistics | totals | columns.whole.keys()))},
        "ccdvisit1_quicklook": {str(detector): dict.fromkeys(sorted(per_detector)) for detector in summary.detectors},
    }


def _is_visit(summary: ExposureSummary) -> bool:
    return summary.is_sky and summary.image_type != DEFOCUSED_IMAGE_TYPE


def _list_measured(row: Row) -> set[str]:
    """Return the columns of a row that have a measurement."""
    filled = {name for name, value in row.items() if value is not None and not name.endswith("_id")}
    return filled - {"n_inputs", *VERDICT_KEYS}


def _make_all_rows(
    summary: ExposureSummary, results: list[DetectorResult], columns: ConsDBColumns, products: ProductsStore | None
) -> dict[str, dict[str, Row]]:
    exposure = summary.exposure
    results, columns = add_effective_time(summary, results, add_task_statistics(results, columns))
    exposure_time_s = summary.metadata.exposure_time_s
    exposure_s = exposure_time_s if exposure_time_s is not None and exposure_time_s > 0 else None
    is_visit = _is_visit(summary)
    visit_row = summary_values(summary, columns) if is_visit else {}
    tables: dict[str, dict[str, Row]] = {}
    if is_science_summary(summary):
        tables[VERDICT_TABLE] = {"": verdict_values(summary)}
        tables["exposure_quicklook"] = {"": exposure_values(summary, results, columns)}
        # ConsDB's consistency check expects a visit row even for exposures that are not visits.
        visit_statistics = visit_values(
            exposure, results, columns if is_visit else ConsDBColumns(), exposure_s=exposure_s
        )
        visit_row = visit_statistics | visit_row
    tables["visit1_quicklook"] = {"": visit_row}
    non_guider_results = [result for result in results if not _is_guider(result)]
    without_result = [str(detector) for detector in summary.detectors.keys() - {result.detector for result in results}]
    tables["ccdexposure_quicklook"] = {
        str(result.detector): {
            "ccdexposure_id": ccd_id(summary.camera, exposure, result.detector),
            **{column: _convert_metric(result.metrics, metric) for column, metric in columns.exposure.items()},
        }
        for result in non_guider_results
    } | dict.fromkeys(without_result, dict.fromkeys(columns.exposure))
    if is_visit:
        tables["ccdvisit1_quicklook"] = {
            str(result.detector): detector_values(result, columns, exposure_s=exposure_s)
            for result in non_guider_results
        } | dict.fromkeys(without_result, dict.fromkeys(columns.detector))
        _add_optics(summary, tables, products)
    return {table: {key: row for key, row in rows.items() if row} for table, rows in tables.items()}


def _add_optics(summary: ExposureSummary, tables: dict[str, dict[str, Row]], products: ProductsStore | None) -> None:
    """Add the rotator angle and the Zernikes to a visit's rows."""
    if summary.camera not in OPTICS_BY_CAMERA:
        return
    rotator_deg = physical_rotator_deg(summary.info, load_camera(summary.camera))
    by_detector = read_zernikes(summary, products)
    angle = {} if rotator_deg is None else {"physical_rotator_angle": rotator_deg}
    if angle or by_detector:
        tables["visit1_quicklook"][""] |= {"visit_id": summary.exposure, **angle, **mean_zernikes(by_detector)}
    for detector, zernikes in by_detector.items():
        row = tables["ccdvisit1_quicklook"].setdefault(str(detector), {})
        row |= {"ccdvisit_id": ccd_id(summary.camera, summary.exposure, detector), **zernikes}


def read_zernikes(summary: ExposureSummary, products: ProductsStore | None) -> dict[int, dict[str, float]]:
    """Return the Zernike columns by detector. Those of our own fit need the rotator angle to be rotated."""
    if products is None or summary.camera not in OPTICS_BY_CAMERA:
        return {}
    camera = load_camera(summary.camera)
    try:
        if DETECTORS_PRODUCT in summary.products:
            return zernikes_from_table(json.loads(products.get(summary.products[DETECTORS_PRODUCT])), camera)
        if (
            REPORT_PRODUCT in summary.products
            and (rotator_deg := physical_rotator_deg(summary.info, camera)) is not None
        ):
            report = JointReport.model_validate_json(products.get(summary.products[REPORT_PRODUCT]))
            return zernikes_by_detector(report, camera, rotator_deg=rotator_deg)
    except NotFoundError:
        log.warning("the wavefront was deleted, so its Zernikes are left out", exposure_id=summary.exposure)
    return {}


def _is_guider(result: DetectorResult) -> bool:
    detector = load_camera(result.camera).by_id.get(result.detector)
    return detector is not None and detector.purpose is DetectorPurpose.GUIDER
