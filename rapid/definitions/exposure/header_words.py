"""Interpret the words that headers have for image types, filters and targets."""

import re
from collections.abc import Mapping
from typing import Any

from rapid.definitions.exposure.models import ImageType

_TYPE_SPELLINGS = {
    ImageType.BIAS: ("BIAS", "BIASFRAME", "ZERO", "OFFSET"),
    ImageType.DARK: ("DARK", "DARKFRAME"),
    ImageType.FLAT: (
        *("FLAT", "FLATFIELD", "FLATFRAME", "SUPERFLAT"),
        *("DOMEFLAT", "DOME_FLAT", "DFLAT", "LAMPFLAT", "LAMBDA"),
        *("SKYFLAT", "SKY_FLAT", "SFLAT", "TWIFLAT", "TWILIGHT"),
    ),
    ImageType.SCIENCE: (
        *("SCIENCE", "OBJECT", "TARGET", "EXPOSE", "SKY", "SKYEXP"),
        *("LIGHT", "LIGHTFRAME", "TRICOLOR", "STANDARD", "STD"),
    ),
    ImageType.ACQ: ("ACQ", "ACQUISITION", "SNAPSHOT"),
    # Pocket pumping and Fe-55 X-ray tests resemble flats and darks, but must not go into a master flat or dark.
    ImageType.ENGTEST: ("ENGTEST", "ENGINEERING", "PPUMP", "FE55"),
    ImageType.UNKNOWN: ("INDOME", "CBP"),
    **{kind: (kind.name,) for kind in (ImageType.FOCUS, ImageType.CWFS, ImageType.STUTTERED, ImageType.SPOT)},
}

_IMAGE_TYPES = {spelling: kind for kind, spellings in _TYPE_SPELLINGS.items() for spelling in spellings}

_TYPE_NAME = re.compile(r"(bias|zero|dark|(dome|sky)?[ _]?flat|light|object|science)[ _]?(frame|field)?", re.IGNORECASE)

_BAND = re.compile(r"(?:(?i:SDSS|Sloan|LSST)[ _.-]?)?([ugrizy])['ps]?(?:[_~. ].*)?")

_NO_FILTER = re.compile(r"(?:empty|ef|ph|white|clear).*", re.IGNORECASE)

EMPTY_SLOT = re.compile(r"empty_?\d*", re.IGNORECASE)

NO_TARGET = re.compile(r"no[ _-]?(target|object|name)|unknown|unnamed|test|dark|cal(ib(ration)?)?|\W*", re.IGNORECASE)
"""Matches values of OBJECT that name no target."""


def parse_image_type(*spellings: str | None) -> ImageType:
    """Return the image type of the first known spelling.

    Examples
    --------
    >>> parse_image_type("UNKNOWN", None, "skyexp").value
    'science'
    >>> [parse_image_type(spelling).value for spelling in ("Flat Dark", "FlatDark", "DARKFLAT", "MasterFlat")]
    ['dark', 'dark', 'dark', 'flat']
    """
    for spelling in spellings:
        if spelling is None:
            continue
        normalised = re.sub(r"^MASTER_?|_?MASTER$", "", re.sub(r"[\s,-]+", "_", spelling.strip().upper()))
        if "DARK" in normalised and "FLAT" in normalised:
            return ImageType.DARK  # a dark as long as the flats
        for candidate in (normalised, normalised.split("_")[0]):
            if candidate in _IMAGE_TYPES:
                return _IMAGE_TYPES[candidate]
    return ImageType.UNKNOWN


def find_type_key(header: Mapping[str, Any]) -> str | None:
    """Return a key whose value reads as an image type. Keys that are named like a type come first.

    Examples
    --------
    >>> find_type_key({"OBJECT": "Dark Shark", "FILTER": "Dark", "PICTTYPE": "Dark Frame"})
    'PICTTYPE'
    """
    keys = [key for key, value in header.items() if _TYPE_NAME.fullmatch(str(value))]
    return min(keys, key=lambda key: "TYP" not in key, default=None)


def filter_to_band(physical_filter: str | None) -> str | None:
    """Return the band of a filter: u, g, r, i, z, y, or white for no filter; None if it is not known.

    Examples
    --------
    >>> filter_to_band("r_57"), filter_to_band("SDSSi_65mm~empty"), filter_to_band("ph_5"), filter_to_band(None)
    ('r', 'i', 'white', None)
    >>> filter_to_band("empty~SDSSy_65mm"), filter_to_band("empty~holo4_003")
    ('y', 'white')
    """
    first, _, second = (physical_filter or "").partition("~")
    is_open = bool(_NO_FILTER.fullmatch(first))
    if match := _BAND.fullmatch(second if is_open else first):  # The grating wheel of LATISS holds a filter too.
        return match[1]
    return "white" if is_open else None
