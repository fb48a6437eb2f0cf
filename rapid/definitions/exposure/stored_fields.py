"""Declare the fields of the mappings that are stored with jobs and results, each with its type.

They stay mappings, so that a document is written back as it was read, and programs can read their keys. Our own code reads
only these fields. A value that is missing or has another type reads as None, or as empty.
"""

import math
from collections.abc import Callable, Mapping
from typing import Any, Generic, TypeVar

T = TypeVar("T")


def as_text(value: object) -> str | None:
    """Return a string."""
    return value if isinstance(value, str) else None


def as_integer(value: object) -> int | None:
    """Return an integer."""
    return value if isinstance(value, int) and not isinstance(value, bool) else None


def as_float(value: object) -> float | None:
    """Return a finite number as a float."""
    return (
        float(value)
        if isinstance(value, int | float) and not isinstance(value, bool) and math.isfinite(value)
        else None
    )


def as_flag(value: object) -> bool:
    """Return whether a value is true."""
    return value is True


def as_mapping(value: object) -> Mapping[str, Any]:
    """Return a mapping."""
    return value if isinstance(value, Mapping) else {}


def as_items(value: object) -> tuple[Any, ...]:
    """Return the items of a list."""
    return tuple(value) if isinstance(value, list | tuple) else ()


class StoredFields:
    """A stored mapping whose keys a subclass declares as `StoredField`."""

    def __init__(self, stored: Mapping[str, Any]) -> None:
        self.stored = stored


class StoredField(Generic[T]):
    """A descriptor that converts the key of its own name only on access, because most callers need just one field."""

    def __init__(self, read: Callable[[object], T]) -> None:
        self._read = read

    def __set_name__(self, _owner: type, name: str) -> None:
        self._name = name

    def __get__(self, fields: StoredFields | None, _owner: type) -> T:
        """Return the converted value."""
        return self._read(None if fields is None else fields.stored.get(self._name))
