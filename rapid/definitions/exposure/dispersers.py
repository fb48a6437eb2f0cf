"""Recognise from a header that an exposure is a spectrum, or that of a spectrograph's arc lamp."""

import re

from rapid.definitions.exposure.common_keys import IMAGE_TYPE_KEYS
from rapid.definitions.exposure.header_values import HeaderValues

_SPECTRUM_TYPE = re.compile(
    r"\b(comp(arison)?|arc(lamp)?|wave(cal)?|thar|spectrum|spectroscopy|echelle)\b", re.IGNORECASE
)
_DISPERSER_NAME = re.compile(r"holo|ronchi|blue300|grating|grism|lpmm|star ?analy[sz]er|\bSA-?[12]00\b", re.IGNORECASE)
"""Matches dispersers that are mounted in a filter wheel."""
_DISPERSER_KEYS = (
    "GRATING", "GRATNAME", "GRATNG_N", "GRATPOS", "GRISM", "GRISNAME", "GRISM_N", "ALGRNM", "DISPERSE", "DISPERSR", "DISPNAME",
    "ESO INS GRAT1 NAME", "ESO INS GRIS1 NAME",
)  # fmt: skip
_NO_DISPERSER = re.compile(
    r"empty|open|clear|free|blank|unknown|undef|pinhole|diffus|^\W*(no(ne|t)?|n/?a|out|off|false)(?![a-z])|^\W*\d?(\.0)?$",
    re.IGNORECASE,
)
"""Matches the names of empty slots, and the bare number of a slot, which says nothing about its content."""
_IMAGING = re.compile(r"mirror|imag", re.IGNORECASE)


def is_dispersed(values: HeaderValues, physical_filter: str | None) -> bool:
    """Return whether a header says that the light was dispersed.

    Instruments that also take images write ``DISPAXIS`` in both modes, so it counts only if no key names the disperser.

    Examples
    --------
    >>> headers = {"IMAGETYP": "COMP"}, {"DISPAXIS": 1}, {"DISPAXIS": 1, "GRATING": "MIRROR"}, {"GRISM": "452/3306"}
    >>> [is_dispersed(HeaderValues(header), None) for header in headers]
    [True, True, False, True]
    """
    image_types = " ".join(values.text(key) or "" for key in (*IMAGE_TYPE_KEYS, "ESO DPR TECH"))
    if _SPECTRUM_TYPE.search(image_types) or _DISPERSER_NAME.search(physical_filter or ""):
        return True
    names = [name for key in _DISPERSER_KEYS if (name := values.text(key))]
    if any(map(_IMAGING.search, (*names, values.text("OBSMODE", "INSTMODE") or ""))):
        return False
    if any(map(values.has, _DISPERSER_KEYS)):
        return not all(map(_NO_DISPERSER.search, names))
    return values.integer("DISPAXIS", low=1, high=2) is not None
