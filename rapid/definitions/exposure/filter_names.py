"""Decide which spellings of a name mean the same filter."""

import re

_SYNONYMS = {"halpha": "ha", "h\N{GREEK SMALL LETTER ALPHA}": "ha", "hbeta": "hb", "o3": "oiii", "s2": "sii"}


def normalise_filter(name: str | None) -> str:
    """Return a key that is equal for all spellings of a filter's name; it is empty if there is no name.

    Blanks, hyphens and brackets do not count. Case counts only for a single letter, which tells Sloan's r from Cousins' R.

    Examples
    --------
    >>> {normalise_filter(name) for name in ("OIII", "Oiii", "O-III", "[O III]", "O3")}
    {'oiii'}
    >>> [normalise_filter(name) for name in ("R", "r", "r'", "H-alpha", None)]
    ['R', 'r', "r'", 'ha', '']
    """
    key = re.sub(r"[\s_\[\]-]+", "", name or "")
    if key.casefold() in _SYNONYMS:
        return _SYNONYMS[key.casefold()]
    return key if sum(map(str.isalpha, key)) == 1 else key.casefold()
