"""Recognise files that other programs have made from raws: calibrated copies, stacks and master calibrations."""

import re

from rapid.definitions.exposure.header_values import HeaderValues

_BIAS_KEYS = ("ZEROCOR", "BIASCOR", "BIASCORR", "SUBBIAS", "SUBTRACT_BIAS")
_CALIBRATION_KEYS = (
    *_BIAS_KEYS, "CALSTAT", "CCDPROC", "DARKCOR", "FLATCOR", "DARKCORR", "FLATCORR", "SUBDARK", "SUBTRACT_DARK",
    "FLAT_CORRECT", "PROCTYPE",
)  # fmt: skip
_STEP_NOT_APPLIED_VALUES = {"RAW", "OMIT", "PERFORM", "NO", "F", "0"}
_STACK_COUNT_KEYS = ("NCOMBINE", "STACKCNT", "NSTACK", "NUMSTACK", "NSTACKED")
_PROCESSED_FOLDER = re.compile(r"(pre)?process(ed)?|calibrated|registered|aligned|reduced|debayered|cosmetized", re.I)
_PROCESSED_NAME = re.compile(r"^(r_|pp_|bkg_)|[_-](c|cc|d|r|cal|red|proc|calibrated|reduced)\.", re.IGNORECASE)
"""File name prefixes of the program Siril, and suffixes of PixInsight and others, that mark processed images."""


def is_stack(values: HeaderValues) -> bool:
    """Return whether a header says that its image is a stack, which is a combination of several exposures.

    Examples
    --------
    >>> [is_stack(HeaderValues(keys)) for keys in ({"STACKCNT": 12}, {"IMAGETYP": "Master Flat"}, {"NCOMBINE": 1})]
    [True, True, False]
    """
    image_type = (values.text("IMAGETYP", "IMGTYPE", "OBSTYPE") or "").lower()
    return values.integer(*_STACK_COUNT_KEYS, low=2) is not None or "master" in image_type


def is_bias_subtracted(values: HeaderValues) -> bool:
    """Return whether a header says that a bias was subtracted from its image.

    Examples
    --------
    >>> [is_bias_subtracted(HeaderValues(keys)) for keys in ({"SUBBIAS": "ccd=..."}, {"CALSTAT": "BM"}, {"CALSTAT": "M"})]
    [True, True, False]
    """
    return "B" in (values.text("CALSTAT") or "") or any(_is_step_applied(values, key) for key in _BIAS_KEYS)


def _is_step_applied(values: HeaderValues, key: str) -> bool:
    return (values.text(key) or "NO").upper() not in _STEP_NOT_APPLIED_VALUES or values.is_set(key)


def count_processing_indications(values: HeaderValues, uri: str) -> int:
    """Return how many indications there are that a file was processed. Of two files of one exposure, the raw has fewer.

    No indication is proof: some cameras write floating-point pixels, and some observatories deliver only calibrated
    images.

    Examples
    --------
    >>> count_processing_indications(HeaderValues({"BITPIX": -32, "CALSTAT": "BDF"}), "night/process/pp_light_1.fit")
    4
    """
    *folders, name = uri.split("/")
    indications = (
        any(_is_step_applied(values, key) for key in _CALIBRATION_KEYS),
        values.integer("RLEVEL", low=1) is not None,
        (values.number("ZBITPIX", "BITPIX") or 0) < 0,
        values.integer("ZNAXIS3", "NAXIS3") == 3,
        is_stack(values),
        any(_PROCESSED_FOLDER.fullmatch(folder) for folder in folders[-3:]),
        _PROCESSED_NAME.search(name) is not None,
    )
    return sum(indications)
