"""Convert the outputs of PipelineTasks to metrics, tables and files."""

import io
import re
from collections.abc import Mapping
from dataclasses import asdict, is_dataclass
from typing import Any, Protocol

import numpy as np
from astropy.io import fits

from payloads.figures import encode_figure
from payloads.measured import as_finite_float
from payloads.plugin import Metric, ProductFile
from rapid.errors import PayloadError

MAX_METRICS = 2000
"""Maximum number of metrics from one dataset."""
MAX_COLUMNS = 100
"""Wider tables are returned only on request: a source catalogue has hundreds of columns, and megabytes as JSON."""
_INVALID_NAME_CHARACTERS = re.compile(r"[^A-Za-z0-9_]+")


class ResultContainer(Protocol):
    """A container of results: a `Frame`, or its equivalent for a whole exposure."""

    metrics: dict[str, Metric]
    tables: dict[str, dict[str, list[Any]]]
    files: dict[str, ProductFile]


def add_result(results: ResultContainer, name: str, value: Any, *, is_requested: bool) -> None:
    """Add an output dataset of a task to the results, as metrics, a table or a file.

    Parameters
    ----------
    is_requested
        Whether the configuration names the dataset. If so, an unsupported kind is an error; otherwise it is ignored.

    Raises
    ------
    PayloadError
        Raised for a mapping with thousands of numbers, or for a dataset of an unsupported kind that the configuration
        names.
    """
    name = _INVALID_NAME_CHARACTERS.sub("_", name)
    if hasattr(value, "asAstropy"):  # an lsst.afw.table catalogue
        if not is_requested and value.schema.getFieldCount() > MAX_COLUMNS:
            return
        value = value.asAstropy(copy=True)
    if not is_requested and len(getattr(value, "columns", ())) > MAX_COLUMNS:
        return
    if is_dataclass(value) and not isinstance(value, type):  # e.g. lsst.afw.image.ExposureSummaryStats
        value = asdict(value)
    if isinstance(value, Mapping) and value and all(map(_is_measurements, value.values())):
        value = {
            str(key): {str(item.metric_name): item.quantity.value for item in bundle} for key, bundle in value.items()
        }
    if isinstance(value, Mapping):
        columns = {str(key): column for key, column in value.items()}
        is_table = columns and all(isinstance(column, list | tuple) for column in columns.values())
        if is_table and len({len(column) for column in columns.values()}) == 1:
            results.tables[name] = {key: _to_json_value(column) for key, column in columns.items()}
            return
        scalar_metrics = flatten(columns, prefix=name)
        if len(scalar_metrics) > MAX_METRICS:
            raise PayloadError(f"{name} has {len(scalar_metrics)} numbers; at most {MAX_METRICS} can be metrics")
        results.metrics |= scalar_metrics
        return
    table = to_columns(value)
    if table is not None:
        results.tables[name] = {key: _to_json_value(column) for key, column in table.items()}
    elif hasattr(value, "savefig"):
        results.files[name] = ProductFile(encode_figure(value), "png", "image/png")
    elif isinstance(value, np.ndarray) and value.dtype.kind in "fiub":
        if is_requested:
            results.files[name] = ProductFile(_to_fits(value), "fits", "application/fits")
    elif is_requested:
        raise PayloadError(f"{name} is a {type(value).__name__}: neither mapping, table nor array")


def _to_json_value(value: Any) -> Any:
    """Convert a cell or column for JSON: NaN becomes None, and bytes, times and other objects become strings."""
    if isinstance(value, np.ndarray | np.generic):
        value = value.tolist()
    if isinstance(value, list | tuple):
        return [_to_json_value(item) for item in value]
    if isinstance(value, float):
        return as_finite_float(value)
    if isinstance(value, bytes):
        return value.decode(errors="replace")
    return value if value is None or isinstance(value, int | str | dict) else str(value)


def _is_measurements(value: Any) -> bool:
    """Whether it is a list of the measurements of lsst.verify, as analysis_tools make them."""
    return isinstance(value, list) and all(hasattr(item, "metric_name") and hasattr(item, "quantity") for item in value)


def flatten(value: Mapping[str, Any], *, prefix: str) -> dict[str, Metric]:
    """Return the scalars of nested mappings by joined name, and ignore other values.

    Examples
    --------
    >>> flatten({"median": 2.5, "fit": {"ok": True, "of": [1, 2]}}, prefix="sky")
    {'sky_median': 2.5, 'sky_fit_ok': True}
    """
    scalar_metrics: dict[str, Metric] = {}
    for key, item in value.items():
        name = f"{prefix}_{_INVALID_NAME_CHARACTERS.sub('_', str(key))}"
        scalar = item.item() if isinstance(item, np.generic) else item
        if isinstance(scalar, Mapping):
            scalar_metrics |= flatten(scalar, prefix=name)
        elif scalar is None or isinstance(scalar, bool | int | str):
            scalar_metrics[name] = scalar
        elif isinstance(scalar, float):
            scalar_metrics[name] = as_finite_float(scalar)
    return scalar_metrics


def to_columns(value: Any) -> dict[str, list[Any]] | None:
    """Return a table of pandas, pyarrow, astropy or numpy by column; None for anything else."""
    if hasattr(value, "to_pydict"):  # pyarrow
        return {str(name): list(column) for name, column in value.to_pydict().items()}
    if isinstance(value, np.ndarray) and value.dtype.names:
        return {name: value[name].tolist() for name in value.dtype.names}
    names = getattr(value, "colnames", None)  # astropy
    if names is None and hasattr(value, "columns") and hasattr(value, "iloc"):  # pandas
        names = list(value.columns)
    if names is None:
        return None
    return {str(name): np.ma.array(np.asarray(value[name]), mask=np.ma.getmask(value[name])).tolist() for name in names}


def cpu_seconds(metadata: Any) -> float | None:
    """Return the CPU time of a task's quantum from its metadata [s]; None if it has none."""
    try:
        quantum = metadata["quantum"]
        return float(quantum["endCpuTime"]) - float(quantum["startCpuTime"])
    except (KeyError, TypeError, ValueError):
        return None


def _to_fits(array: np.ndarray[Any, Any]) -> bytes:
    out = io.BytesIO()
    fits.PrimaryHDU(array.astype(np.uint8) if array.dtype.kind == "b" else array).writeto(out)
    return out.getvalue()
