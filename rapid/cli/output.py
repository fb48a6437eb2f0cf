"""Print the output of commands as text or as JSON."""

import json
import sys
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, TypeVar

from rapid.base.text.plain_text import one_line
from rapid.base.text.tables import format_csv

_Item = TypeVar("_Item")


def print_json(document: Any) -> None:
    """Print a JSON document: on one line, or indented on a terminal. Pydantic models are printed as objects."""
    indent = 2 if sys.stdout.isatty() else None
    print(json.dumps(document, indent=indent, default=_as_json, allow_nan=False))


def _as_json(value: object) -> object:
    dump = getattr(value, "model_dump", None)
    return dump(mode="json") if dump is not None else str(value)


def print_result(document: Any, text: str, *, as_json: bool) -> None:
    """Print the result of a command as JSON or as text."""
    if as_json:
        print_json(document)
    else:
        print(text)


def print_note(text: str) -> None:
    """Print a message on standard error, on one line and after the output so far."""
    sys.stdout.flush()
    print(f"rapid: {one_line(text)}", file=sys.stderr)


def print_list(items: Sequence[_Item], format_item: Callable[[_Item], str], *, as_json: bool, if_empty: str) -> None:
    """Print a list as JSON, or as text with ``format_item`` applied to each item. An empty list prints ``if_empty``."""
    print_result(list(items), "\n".join(map(format_item, items)) or if_empty, as_json=as_json)


def print_csv(columns: Sequence[str], rows: Iterable[Mapping[str, object]]) -> None:
    """Print some columns of rows, below a header line. No cell can act as a formula in a spreadsheet."""
    sys.stdout.write(format_csv(columns, rows))
