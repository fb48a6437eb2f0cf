"""Decide which spellings of a name mean the same target."""

import re
import unicodedata
from functools import lru_cache

_WORD = re.compile(r"(?P<letters>[^\W\d_]+)|0*(?P<number>\d+(?:\.\d+)?)|(?P<sign>\+|(?<=\d[ _,])-(?=\d))")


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
