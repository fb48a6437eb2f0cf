"""Compare sentences by their facts: numbers with their units, names of parts, and directions. The wording is free."""

import operator
import re
from collections.abc import Callable, Sequence
from itertools import takewhile
from typing import NamedTuple

from rapid.stores.results.models import Scalar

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

_CALIB_ID = re.compile(r"[\w.~-]+-\d{8}T\d{6}")
_CUT_WORD = re.compile(r"\S*…$")

SENTENCE_NAME = re.compile(r"(.*_)?(note|reason|text|finding|action|advice)|cause", re.IGNORECASE)
"""The metrics and columns in which even a single word is a sentence."""

_PLAIN_WORD = re.compile(r"(?<!\S)(?!and |more\b)[A-Za-z][a-z]+[.,:;]?(?!\S)")
"""A word that a list of codes does not have."""

N_QUOTED_WORDS = 6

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


def texts_agree(name: str, old: str, new: str, covers: Covers) -> bool:
    """Return whether two values of a metric or column say the same. Codes, and lists of them, must be equal."""
    # In "Good (cloud not checked)", the grade is a value, and only the remark may be reworded.
    values = {re.sub(r" \(.*\)$", "()", text) for text in (old, new)}
    are_sentences = SENTENCE_NAME.fullmatch(name.partition(" (")[0]) or all(map(_is_sentence, values))
    may_be_reworded = bool(old and new and (are_sentences or len(values) == 1))
    return old == new or (may_be_reworded and not contradicts(old, new, covers))


def _is_sentence(text: str) -> bool:
    return len(text.split()) >= 3 and len(_PLAIN_WORD.findall(text)) >= 2


def quote_difference(old: Scalar, new: Scalar) -> str:
    """Return two values for a message."""
    return f"{_quote(new, old)} instead of {_quote(old, new)}"


def _quote(value: Scalar, other: Scalar) -> str:
    """Return a value for a message. Of a long text, only the words around its first difference are shown."""
    if value is None:
        return "nothing"
    words = str(value).split()
    if len(words) <= N_QUOTED_WORDS:
        return repr(value)

    n_same = len(list(takewhile(bool, map(operator.eq, words, str(other).split()))))
    start = max(n_same - N_QUOTED_WORDS // 2, 0)
    return repr(f"…{' '.join(words[start : start + N_QUOTED_WORDS])}…")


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
    recorded, replayed = (_CUT_WORD.sub("", text) for text in (recorded, replayed))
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
    names = {*_NAME.findall(text), *_CALIB_ID.findall(text)}
    for letters, first, last in _RANGE_OF_NAMES.findall(text):
        names |= {f"{letters}{number:0{len(first)}d}" for number in range(int(first), int(last))}
    return names
