"""Decide which spellings of a name mean the same target."""

import re
import unicodedata
from collections.abc import Iterable
from functools import lru_cache

_WORD = re.compile(r"(?P<letters>[^\W\d_]+)|0*(?P<number>\d+(?:\.\d+)?)|(?P<sign>\+|(?<=\d[ _,])-(?=\d))")
_NOT_IN_NUMBER = r"(?!(?<=\d)\d)"


@lru_cache(maxsize=4096)
def normalise_target(name: str | None) -> str:
    """Return a key that is equal for all spellings of a target's name; it is empty if there is no name.

    Case, blanks, punctuation and leading zeros do not count. Two numbers stay apart, and a plus sign counts, because it
    tells a northern declination from a southern one. So does the minus sign of a second number, as in the panel
    "Veil 0 -1". Different names of one object, such as M 31 and NGC 224, stay different.

    Examples
    --------
    >>> {normalise_target(name) for name in ("M 13", "m13", "M_013", "M-13", "Messier 13")}
    {'m13'}
    >>> [normalise_target(name) for name in ("Sh2-155", "Field 1 12", "Field 11 2", "BD+20 307", "BD-20 307", None)]
    ['sh2-155', 'field1-12', 'field11-2', 'bd+20-307', 'bd20-307', '']
    """
    key = ""
    for word in _WORD.finditer(unicodedata.normalize("NFKC", name or "").casefold()):
        separator = "-" if (word["number"] or word["sign"] == "-") and key[-1:].isdigit() else ""
        key += separator + (word["letters"] or word["number"] or word["sign"])
    return re.sub(r"^messier(?=\d)", "m", key)


def select_targets(text: str, names: Iterable[str | None]) -> set[str]:
    """Return the keys of those of some names that a filter selects.

    ``|`` separates alternatives, and a leading ``!`` selects the others. An alternative that is a whole name selects it
    in all its spellings, and no other. Otherwise it selects the names that contain it, but never a part of a number.

    Examples
    --------
    >>> names = ["M8", "M 80", "M 83", "Veil East", "Veil West"]
    >>> [sorted(select_targets(text, names)) for text in ("M 8|m80", "veil", "!M", "M 8")]
    [['m8', 'm80'], ['veileast', 'veilwest'], ['veileast', 'veilwest'], ['m8']]
    >>> select_targets("M 8", ["M 83"])
    set()
    """
    keys, text, selected = set(map(normalise_target, names)), text.strip(), set[str]()
    for wanted in filter(None, map(normalise_target, text.removeprefix("!").split("|"))):
        part = re.compile(_NOT_IN_NUMBER + re.escape(wanted) + _NOT_IN_NUMBER)
        selected |= {wanted} & keys or set(filter(part.search, keys))
    return keys - selected if text.startswith("!") else selected
