"""Take parts of a mapping. A dictionary that is returned is new, and has the order of the mapping."""

from collections.abc import Container, Mapping
from typing import TypeVar

K = TypeVar("K")
V = TypeVar("V")


def select_keys(mapping: Mapping[K, V], keys: Container[object]) -> dict[K, V]:
    """Return the entries that have one of these keys.

    Examples
    --------
    >>> select_keys({"bias": 3, "dark": 5, "flat": 7}, ["flat", "bias", "fringe"])
    {'bias': 3, 'flat': 7}
    """
    return {key: value for key, value in mapping.items() if key in keys}


def drop_keys(mapping: Mapping[K, V], keys: Container[object]) -> dict[K, V]:
    """Return the entries that have none of these keys.

    Examples
    --------
    >>> drop_keys({"bias": 3, "dark": 5, "flat": 7}, ["flat", "fringe"])
    {'bias': 3, 'dark': 5}
    """
    return {key: value for key, value in mapping.items() if key not in keys}


def drop_none(mapping: Mapping[K, V | None]) -> dict[K, V]:
    """Return the entries whose value is not None.

    Examples
    --------
    >>> drop_none({"airmass": None, "n_stars": 0})
    {'n_stars': 0}
    """
    return {key: value for key, value in mapping.items() if value is not None}


def get_text(mapping: Mapping[str, object], key: str) -> str:
    """Return a value as text. The text is empty if the value is missing or false.

    Examples
    --------
    >>> [get_text({"note": "clouds", "band": None}, key) for key in ("note", "band", "target")]
    ['clouds', '', '']
    """
    return str(mapping.get(key) or "")
