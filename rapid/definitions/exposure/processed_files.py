"""Recognise files that other programs have made from raws: calibrated copies, stacks and master calibrations.

What is known about single programs is in the table ``other_programs.yaml``.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cache, cached_property
from pathlib import Path
from typing import Any, Literal

from pydantic import Field

from rapid.base.text.site_files import read_yaml
from rapid.definitions.exposure.common_keys import EXPOSURE_TIME_KEYS, IMAGE_TYPE_KEYS
from rapid.definitions.exposure.header_values import HeaderValues
from rapid.definitions.exposure.models import ExposureInfo, ImageType
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.definitions.exposure.target_names import normalise_target
from rapid.documents import FrozenModel
from rapid.image_files.card_parsing import DARK_IN_HISTORY_KEY

RULES_FILE = Path(__file__).with_name("other_programs.yaml")
MAX_STACKED = 100_000
"""Maximum number of exposures in a stack. A higher count is an error."""

_BIAS_KEYS = ("ZEROCOR", "BIASCOR", "BIASCORR", "SUBBIAS", "SUBTRACT_BIAS")
_DARK_KEYS = ("DARKCOR", "DARKCORR", "SUBDARK", "SUBTRACT_DARK", DARK_IN_HISTORY_KEY)
_FLAT_KEYS = ("FLATCOR", "FLATCORR", "FLAT_CORRECT")
_PROCESSING_KEYS = (*_BIAS_KEYS, *_DARK_KEYS, *_FLAT_KEYS, "CALSTAT", "CCDPROC", "PROCTYPE")
_STEP_NOT_APPLIED = re.compile(
    r"RAW|UNCALIBRATED|OMIT(TED)?|PERFORM|SKIP(PED)?|DISABLED|OFF|N|NO|NOT[ _].*|F|FALSE|0(\.0*)?", re.IGNORECASE
)
_CALSTAT = re.compile(r"[BDFM]+")


class ProductRule(FrozenModel):
    """How one kind of file is recognised and read. A value's name is a header key or a group of `path`."""

    program: str = ""
    source: str = Field(default="", description="A public document that shows what the program writes.")
    kind: Literal["stack", "coadd", "copy", "raw"] = Field(
        default="raw", description="A coadd is a stack unless the camera itself combines its raws."
    )
    header: dict[str, str] = Field(default={}, description="Patterns that some key of each list has.")
    path: str = Field(default="", description="A pattern in the file's name and the three folders above it.")
    count: str = Field(default="", description="The name of the number of exposures in a stack.")
    total_s: str = Field(default="", description="The names of their total time. By default, each has EXPTIME.")
    frame_s: str = Field(
        default="", description="The name of one exposure's time. With `header`, it must be shorter than the total."
    )
    keys: dict[str, str] = Field(default={}, description="For keys that the header lacks: a text, or $ and a name.")
    is_guess: bool = Field(default=False, description="Whether a raw could match by chance. The user is then told.")

    @cached_property
    def _patterns(self) -> tuple[list[tuple[list[str], re.Pattern[str]]], re.Pattern[str]]:
        by_keys = [(keys.split(), re.compile(pattern, re.IGNORECASE)) for keys, pattern in self.header.items()]
        return by_keys, re.compile(self.path, re.IGNORECASE)

    def match(self, header: Mapping[str, Any], path: str) -> dict[str, str | None] | None:
        """Return the groups of `path` if a file matches; otherwise None. It runs for every raw, so it must be quick."""
        header_patterns, path_pattern = self._patterns
        for keys, pattern in header_patterns:
            texts = [HeaderValues(header).text(key) or "T" * (header[key] is True) for key in keys if key in header]
            if not any(map(pattern.search, texts or [""])):
                return None
        match = path_pattern.search(path)
        return match and match.groupdict()


@dataclass
class Origin:
    """What the header, the name and the shape of a file say about how it was made.

    Attributes
    ----------
    keys
        Values for the keys that the header lacks.
    n_stacked, total_s
        The number and the total time of the exposures in a stack, if they are known.
    is_guess
        Whether only a name says that it is a stack, or which type it has.
    """

    keys: dict[str, str]
    is_stack: bool = False
    is_coadd: bool = False
    n_copy_signs: int = 0
    n_stacked: int | None = None
    total_s: float | None = None
    is_guess: bool = False


@cache
def load_rules() -> tuple[ProductRule, ...]:
    """Return the entries of the table."""
    return tuple(map(ProductRule.model_validate, read_yaml(RULES_FILE)))


def find_origin(header: Mapping[str, Any], path: str) -> Origin:
    """Return how a file was made.

    Examples
    --------
    >>> origin = find_origin({"EXPTIME": 2580.0}, "stacked-16_IC 434_60s60_Astro_20251018-045127226.fits")
    >>> origin.is_stack, origin.n_stacked, origin.total_s
    (True, 43, 2580.0)
    """
    origin, values, path = Origin({}), HeaderValues(header), "/".join(["", *path.split("/")[-4:]])
    for rule in load_rules():
        if (groups := rule.match(header, path)) is None:
            continue
        named = HeaderValues({**header, **groups})
        for key, name in rule.keys.items():
            is_missing = key not in origin.keys and not values.text(*(IMAGE_TYPE_KEYS if key == "IMAGETYP" else [key]))
            if is_missing and (text := named.text(name[1:]) if name.startswith("$") else name):
                origin.keys[key] = text
                origin.is_guess |= rule.is_guess
        origin.is_coadd |= rule.kind == "coadd"
        origin.n_copy_signs += rule.kind == "copy"
        total_s, frame_s = named.number(*rule.total_s.split(), low=1e-6, high=1e8), named.number(rule.frame_s, low=1e-3)
        is_single = bool(rule.header and rule.frame_s) and not (total_s and frame_s and total_s > 1.5 * frame_s)
        if rule.kind == "stack" and not (origin.is_stack or is_single):
            origin.is_stack, origin.is_guess = True, rule.is_guess
            count = named.integer(rule.count, low=1, high=MAX_STACKED)
            if count is None and total_s and frame_s:
                count = min(round(total_s / frame_s), MAX_STACKED)
            if total_s is None and count and (frame_s := values.number(*EXPOSURE_TIME_KEYS, low=1e-6, high=1e5)):
                total_s = count * frame_s
            origin.n_stacked, origin.total_s = count, total_s
    return origin


def is_sub_frame(frame: ExposureInfo | StoredMetadata, stack: ExposureInfo | StoredMetadata) -> bool:
    """Return whether an exposure is a single one of a stack's target and night. What a header lacks fits anything.

    An exposure without a type may be a dark. It must have the stack's start, or else lack no more than the stack does.
    """
    is_same_night = stack.begin is None or frame.begin is None or frame.day_obs == stack.day_obs
    frame_type, stack_type = (ImageType(exposure.image_type or "unknown") for exposure in (frame, stack))
    lacks_more = stack_type is not ImageType.UNKNOWN or (stack.object_name and not frame.object_name)
    if frame_type is ImageType.UNKNOWN and lacks_more and (frame.begin is None or frame.begin != stack.begin):
        return False
    return frame.n_stacked is None and frame_type.is_sky and is_same_night and _is_same_target(frame, stack)


def is_longer_version(other: ExposureInfo | StoredMetadata, stack: ExposureInfo | StoredMetadata) -> bool:
    """Return whether another stack contains the light of this one, as when a growing stack is saved several times.

    Programs date a stack by its first, its best or its last exposure, so a longer stack may reach to either side.
    """
    if not (other.n_stacked and other.begin and stack.begin) or other.physical_filter != stack.physical_filter:
        return False
    total_s = other.exposure_time_s or 0.0
    is_within = abs((other.begin - stack.begin).total_seconds()) < total_s
    return is_within and total_s > (stack.exposure_time_s or 0.0) and _is_same_target(other, stack)


def repeats_light(stack: ExposureInfo | StoredMetadata, other: ExposureInfo | StoredMetadata) -> bool:
    """Return whether an exposure is a stack that must not count, because another exposure has its light too."""
    return bool(stack.n_stacked) and (is_sub_frame(other, stack) or is_longer_version(other, stack))


def _is_same_target(*exposures: ExposureInfo | StoredMetadata) -> bool:
    return len({normalise_target(exposure.object_name) for exposure in exposures if exposure.object_name}) < 2


def is_bias_subtracted(values: HeaderValues) -> bool:
    """Return whether a header says that a bias was subtracted from its image.

    Examples
    --------
    >>> [is_bias_subtracted(HeaderValues(keys)) for keys in ({"SUBBIAS": "ccd=..."}, {"CALSTAT": "BM"}, {"CALSTAT": "M"})]
    [True, True, False]
    """
    return _is_step_applied(values, "B", _BIAS_KEYS)


def list_applied_calibs(values: HeaderValues) -> tuple[str, ...]:
    """Return the kinds of calib that a header says its image no longer needs.

    A dark takes the bias with it, and nothing can be subtracted after a flat.

    Examples
    --------
    >>> [list_applied_calibs(HeaderValues({"CALSTAT": text})) for text in ("B", "D", "BDF", "UNCALIBRATED")]
    [('bias',), ('bias', 'dark'), ('bias', 'dark', 'flat'), ()]
    """
    if _is_step_applied(values, "F", _FLAT_KEYS):
        return "bias", "dark", "flat"
    if _is_step_applied(values, "D", _DARK_KEYS):
        return "bias", "dark"
    return ("bias",) if is_bias_subtracted(values) else ()


def read_pedestal_adu(values: HeaderValues) -> float:
    """Return the constant that a program has added to keep the counts positive. Programs differ in the sign that they write."""
    return abs(values.number("PEDESTAL") or 0.0)


def _is_step_applied(values: HeaderValues, letter: str, keys: tuple[str, ...]) -> bool:
    status = re.sub(r"[ ,+]", "", values.text("CALSTAT") or "").upper()
    if _CALSTAT.fullmatch(status) and letter in status:
        return True
    return _reports_step(values, keys)


def _reports_step(values: HeaderValues, keys: tuple[str, ...]) -> bool:
    return any(values.is_set(key) or not _STEP_NOT_APPLIED.fullmatch(values.text(key) or "NO") for key in keys)


def count_processing_indications(header: Mapping[str, Any], uri: str) -> int:
    """Return how many indications there are that a file was processed. Of two files of one exposure, the raw has fewer.

    No indication is proof: some cameras write floating-point pixels, and some observatories deliver only calibrated
    images.

    Examples
    --------
    >>> count_processing_indications({"BITPIX": -32, "CALSTAT": "BDF"}, "night/process/pp_light_1.fit")
    4
    """
    origin = find_origin(header, uri)
    reports_processing = _reports_step(HeaderValues(header), _PROCESSING_KEYS)
    return origin.n_copy_signs + reports_processing + (origin.is_stack or origin.is_coadd)
