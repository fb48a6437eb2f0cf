"""Write a table in astropy's Enhanced Character-Separated Values format, version 1.0.

The process that writes one for every exposure would otherwise import astropy only for this, which takes 30 MB.
"""

from collections.abc import Mapping, Sequence
from typing import Any, Literal, NamedTuple

import yaml


class EcsvColumn(NamedTuple):
    """A column with the unit in astropy's spelling, if it has one. A value of None is masked."""

    datatype: Literal["bool", "int64", "float64", "string"]
    values: Sequence[bool | int | float | str | None]
    unit: str = ""


def format_ecsv(columns: Mapping[str, EcsvColumn], meta: Mapping[str, Any]) -> str:
    """Return a table whose texts have no line breaks.

    Examples
    --------
    >>> print(format_ecsv({"x": EcsvColumn("float64", [0.5, None], "mm"), "note": EcsvColumn("string", ["a b", "c"])}, {"n": 2}))
    # %ECSV 1.0
    # ---
    # datatype:
    # - {name: x, unit: mm, datatype: float64}
    # - {name: note, datatype: string}
    # meta: {n: 2}
    # schema: astropy-2.0
    x note
    0.5 "a b"
    "" c
    <BLANKLINE>
    """
    datatypes = [
        {"name": name, **({"unit": column.unit} if column.unit else {}), "datatype": column.datatype}
        for name, column in columns.items()
    ]
    header = {"datatype": datatypes, "meta": dict(meta), "schema": "astropy-2.0"}
    header_lines = ["%ECSV 1.0", "---", *yaml.safe_dump(header, default_flow_style=None, sort_keys=False).splitlines()]
    rows = [list(columns), *zip(*(column.values for column in columns.values()), strict=True)]
    lines = [*(f"# {line}" for line in header_lines), *(" ".join(map(_format_cell, row)) for row in rows)]
    return "\n".join(lines) + "\n"


def _format_cell(value: object) -> str:
    text = "" if value is None else str(value)
    return text if text and not {" ", '"'} & set(text) else '"{}"'.format(text.replace('"', '""'))
