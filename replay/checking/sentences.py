"""Compare sentences by their facts: numbers with their units, names of parts, and directions. The wording is free."""

import re
from collections.abc import Callable, Sequence
from typing import NamedTuple

OPPOSITES = (
    ("left", "right"),
    ("top", "bottom"),
    ("upper", "lower"),
    ("raise", "lower"),
    ("up", "down"),
    ("north", "south"),
    ("east", "west"),
    ("inward", "outward"),
    ("inwards", "outwards"),
    ("increase", "decrease"),
    ("lengthen", "shorten"),
    ("azimuth", "elevation"),
)

_NUMBER = re.compile(
    r"(?<![\w./:-])(-?\d+(?:\.(\d+))?)(?![\w/]|[.:]\d| more\b)\s?([″′°%]|(?:[nµm]m|mag|px|s|min|h)\b)?"
)
"""A number, its decimals and its unit. The digits in names, paths, times of day and "6 more" are no numbers."""

_NAME = re.compile(r"(?<![\w/])[A-Z]+\d\w*")
_RANGE_OF_NAMES = re.compile(r"\b([A-Z]+)(\d{1,3})(?:[–-]| to )\1(\d{1,3})\b")

Covers = Callable[[float, float], bool]
"""Returns whether the second number is within the tolerance of the first."""


class _Number(NamedTuple):
    value: float
    unit: str
    step: float
    """The value of its last digit; 0 for a count, which is exact."""

    def agrees_with(self, other: "_Number", covers: Covers) -> bool:
        if self.unit and other.unit and self.unit != other.unit:
            return False
        step = max(self.step, other.step)
        if not step:
            return self.value == other.value
        return abs(self.value - other.value) <= 1.001 * step or covers(self.value, other.value)


def contradicts(recorded: str, replayed: str, covers: Covers, *, needs_all_facts: bool = False) -> bool:
    """Return whether a sentence has replaced a fact with another one.

    A sentence that only adds facts, or only leaves some out, is reworded. With ``needs_all_facts``, it may only add some.

    Examples
    --------
    >>> from math import isclose
    >>> contradicts("Move it by −118 µm.", "It needs a move of -118 µm.", isclose)
    False
    >>> contradicts("Move it by −118 µm.", "Move it by +118 µm.", isclose)
    True
    """
    then, now = _list_numbers(recorded), _list_numbers(replayed)
    if _has_other_number(then, now, covers) and (needs_all_facts or _has_other_number(now, then, covers)):
        return True

    old_names, new_names = _find_names(recorded), _find_names(replayed)
    if old_names - new_names and (needs_all_facts or new_names - old_names):
        return True

    old_words, new_words = (set(re.findall(r"\w+", text.lower())) for text in (recorded, replayed))
    removed = old_words - new_words
    added = new_words - old_words
    return any(removed.intersection(pair) and added.intersection(pair) for pair in OPPOSITES)


def _has_other_number(numbers: Sequence[_Number], known: Sequence[_Number], covers: Covers) -> bool:
    return not all(any(number.agrees_with(other, covers) for other in known) for number in numbers)


def _list_numbers(text: str) -> list[_Number]:
    return [
        _Number(float(digits), unit, step=10.0 ** -len(decimals) if decimals or unit else 0.0)
        for digits, decimals, unit in _NUMBER.findall(text.replace("−", "-"))
    ]


def _find_names(text: str) -> set[str]:
    """Return names such as ``R22_S12`` and ``C03``, also those within a range such as ``C00–C07``."""
    names = set(_NAME.findall(text))
    for letters, first, last in _RANGE_OF_NAMES.findall(text):
        names |= {f"{letters}{number:0{len(first)}d}" for number in range(int(first), int(last))}
    return names
