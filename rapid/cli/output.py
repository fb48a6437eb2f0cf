"""Print the output of commands as text or as JSON."""

import json
import sys
from collections.abc import Callable, Sequence
from typing import Any, TypeVar

_Item = TypeVar("_Item")


def print_json(document: Any) -> None:
    """Print a JSON document: on one line, or indented on a terminal. Pydantic models are printed as objects."""
    indent = 2 if sys.stdout.isatty() else None
    print(json.dumps(document, indent=indent, default=_as_json, allow_nan=False))


def _as_json(value: object) -> object:
    dump = getattr(value, "model_dump", None)
    return dump(mode="json") if dump is not None else str(value)


def print_list(items: Sequence[_Item], format_item: Callable[[_Item], str], *, as_json: bool, if_empty: str) -> None:
    """Print a list as JSON, or as text with ``format_item`` applied to each item. An empty list prints ``if_empty``."""
    if as_json:
        print_json(list(items))
    else:
        print("\n".join(map(format_item, items)) or if_empty)
