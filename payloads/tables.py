"""Convert rows of metrics to astropy tables, for notebooks."""

import json
import math
import re
import warnings
from collections.abc import Iterable, Mapping
from datetime import datetime
from pathlib import Path
from typing import Any

import numpy as np
from astropy.table import MaskedColumn, Table
from astropy.units import Unit, UnitsWarning

from rapid.definitions.metrics import (
    MetricDescription,
    MetricTable,
    is_text_metric,
    metric_table,
    split_metric_name,
    unit_to_symbol,
)
from rapid.errors import ConfigurationError

_ASCII_SYMBOLS = str.maketrans(
    {"″": '"', "′": "'", "±": "+/-", "µ": "u", "°": " deg", "−": "-", "–": "-", "⁻": "-", "²": "2", "×": "x", "\n": " "}
)


class WritableTable(Table):  # type: ignore[misc]  # astropy has no types
    """A table that can also be written as FITS and VOTable, which know no times, and of which FITS knows only ASCII."""

    def write(self, destination: Any, *args: Any, **options: Any) -> Any:
        """Write it as `astropy.table.Table.write` does. In those two formats, times become text."""
        suffixes = Path(destination).suffixes if isinstance(destination, str | Path) else []
        kinds = {options["format"]} if options.get("format") else {suffix[1:].lower() for suffix in suffixes[-2:]}
        table, is_fits = Table(self, copy=False), bool(kinds & {"fits", "fit", "fts"})
        if is_fits or any(kind.startswith("vot") or kind == "xml" for kind in kinds):
            meta = {key.upper()[:8]: value for key, value in self.meta.items() if isinstance(value, int | float | str)}
            table = Table([_make_portable(column, is_fits=is_fits) for column in self.itercols()], meta=meta)
            options.setdefault("format", "fits" if is_fits else "votable")
        return table.write(destination, *args, **options)


def _make_portable(column: Any, *, is_fits: bool) -> Any:
    if not isinstance(column, MaskedColumn):
        return column
    values, unit, description = np.asarray(column), column.unit, column.description
    if values.dtype.kind == "M":
        values = np.where(column.mask, "", np.datetime_as_string(values))
    elif is_fits and values.dtype.kind == "U":
        texts = (text.translate(_ASCII_SYMBOLS).encode("ascii", "backslashreplace") for text in values.tolist())
        values = np.array(list(texts), dtype="S")
    elif is_fits and values.dtype.kind == "b" and column.mask.any():
        values = values.astype(np.int16)  # astropy would write a missing value as true.

    if unit is not None:
        unit = Unit(re.sub(r"\belectron\b", "count", unit.to_string()), parse_strict="silent")
        try:
            with warnings.catch_warnings(action="ignore", category=UnitsWarning):  # A deprecated unit is valid.
                unit.to_string("fits" if is_fits else "vounit")
        except ValueError:
            unit, description = None, f"[{column.unit}]"
    null = np.iinfo(values.dtype).min if values.dtype.kind == "i" else None
    return MaskedColumn(values, column.name, mask=column.mask, fill_value=null, unit=unit, description=description)


def make_table(rows: list[dict[str, Any]], *, first: Iterable[str], units: Mapping[str, str]) -> Table:
    """Return rows as a table: the given columns first, then the others by name; None becomes masked.

    Parameters
    ----------
    units
        Symbols of units, by metric; for other metrics the end of the name gives the unit.
    """
    return table_of_rows(rows, first, with_units(units, {}))


def table_of_rows(rows: list[dict[str, Any]], first: Iterable[str], metric_descriptions: MetricTable) -> Table:
    """Return rows as a table like `make_table`, but take the units from the descriptions of the metrics."""
    first_names = list(first)
    other_names = sorted({name for row in rows for name in row} - set(first_names))
    columns = []
    for name in [*first_names, *other_names]:
        values = [row.get(name) for row in rows]
        unit = metric_descriptions.describe(name).unit or None
        is_listed = split_metric_name(name)[0] in metric_descriptions.metrics
        columns.append(_column(name, values, unit, is_number=bool(unit or is_listed) and not is_text_metric(name)))
    return WritableTable(columns, copy=False)


def as_frame(table: Table) -> Any:
    """Return a table as a pandas frame; units are in ``frame.attrs["units"]``, masked values are missing.

    Raises
    ------
    ConfigurationError
        Raised if pandas is not installed.
    """
    try:
        frame = table.to_pandas()
    except ImportError as error:
        raise ConfigurationError("pandas", "is not installed: pip install pandas") from error
    frame.attrs["units"] = {name: str(table[name].unit) for name in table.colnames if table[name].unit is not None}
    return frame


def _column(name: str, values: list[Any], unit: Any, *, is_number: bool) -> MaskedColumn:
    """Return a column of the type of its values. Without any value, ``is_number`` chooses between numbers and text."""
    mask = [value is None or (isinstance(value, float) and not math.isfinite(value)) for value in values]
    present = [value for value, is_missing in zip(values, mask, strict=True) if not is_missing]
    value_types = {type(value) for value in present}
    fill_value: Any
    dtype: np.dtype[Any]
    if value_types == {bool}:
        fill_value, dtype = False, np.dtype(bool)
    elif value_types == {int}:
        fill_value, dtype = 0, np.dtype(np.int64)
    elif value_types <= {int, float} and (present or is_number):
        fill_value, dtype = math.nan, np.dtype(np.float64)
    elif present and all(_is_time(value) for value in present):
        values = [
            value if is_masked else _parse_naive_time(value) for value, is_masked in zip(values, mask, strict=True)
        ]
        fill_value, dtype, unit = datetime(1970, 1, 1), np.dtype("datetime64[us]"), None  # noqa: DTZ001 - as numpy keeps them
    else:
        values = [value if is_masked else _to_text(value) for value, is_masked in zip(values, mask, strict=True)]
        width = max([1, *(len(value) for value, is_masked in zip(values, mask, strict=True) if not is_masked)])
        fill_value, dtype, unit = "", np.dtype(f"U{width}"), None
    filled = [fill_value if is_masked else value for value, is_masked in zip(values, mask, strict=True)]
    return MaskedColumn(np.array(filled, dtype=dtype), name=name, mask=mask, unit=unit)


def with_units(units: Mapping[str, str], units_by_suffix: Mapping[str, str]) -> MetricTable:
    """Return the descriptions of all metrics, with some units overridden.

    Parameters
    ----------
    units
        Unit symbols by metric name.
    units_by_suffix
        Unit symbols by the suffix of a metric's name.
    """
    units_by_symbol = {unit_to_symbol(unit): unit for unit in metric_table().units.values()}
    units_by_metric = {name: units_by_symbol.get(symbol, symbol) for name, symbol in units.items()}
    # For a name with a wildcard and no unit, the suffix of the metric's name gives the unit.
    metrics = {
        name: MetricDescription(unit=unit) if unit or "*" not in name else MetricDescription()
        for name, unit in units_by_metric.items()
    }
    overrides = MetricTable(
        units={suffix: units_by_symbol.get(symbol, symbol) for suffix, symbol in units_by_suffix.items()},
        metrics=metrics,
    )
    return metric_table().updated_with(overrides)


def _is_time(value: object) -> bool:
    if not isinstance(value, str) or len(value) < 19 or value[10:11] != "T":
        return False
    try:
        datetime.fromisoformat(value)
    except ValueError:
        return False
    return True


def _parse_naive_time(text: str) -> datetime:
    return datetime.fromisoformat(text).replace(tzinfo=None)


def _to_text(value: Any) -> str:
    if isinstance(value, list):
        return " ".join(str(part) for part in value)
    return json.dumps(value) if isinstance(value, dict) else str(value)
