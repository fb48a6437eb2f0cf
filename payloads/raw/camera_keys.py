"""Find the header keys that hold the exposure metadata, and write the ``headers`` section of a new camera's definition."""

import json
import re
from collections.abc import Mapping, Sequence
from typing import Any

from payloads.raw.camera_lines import GUESS_MARKER, to_flow_yaml
from payloads.raw.camera_samples import SampleRaw, merged_header, read_header_values
from payloads.raw.known_instruments import InstrumentPreset
from rapid.definitions.camera.headers import TimeKey
from rapid.definitions.exposure.common_keys import (
    EXPOSURE_TIME_KEYS,
    FILTER_KEYS,
    IMAGE_TYPE_KEYS,
    filter_in_wheels,
    find_begin,
)
from rapid.definitions.exposure.header_values import HeaderValues
from rapid.definitions.exposure.header_words import parse_image_type
from rapid.definitions.exposure.models import ImageType
from rapid.definitions.exposure.naming import parse_raw_name
from rapid.definitions.exposure.ordinary_translator import OrdinaryTranslator
from rapid.definitions.exposure.processed_files import count_processing_indications, find_origin
from rapid.definitions.exposure.times import is_time_scale
from rapid.image_files.fits_header import FitsStructure

EXPOSURE_NUMBER_KEYS = (
    "EXPNUM",
    "SEQNUM",
    "RUN",
    "FRAMENO",
    "FRAMENUM",
    "IMGNUM",
    "PICNUM",
    "OBSNUM",
    "OBSID",
    "EXPID",
)
"""Header keys with the number of an exposure."""

FOCUS_KEYS = ("FOCUSPOS", "FOCPOS", "FOCUSSTP", "FOCSTEP", "FOCPOSN", "TELFOCUS", "FOCUSVAL", "FOCUS")
"""Keys with the position of a focuser."""

_FOCUS_KEY_PATTERN = re.compile(r"(?!.*(?:FOCAL|LEN|RAT|TEM|TMP|SZ|SIZ|OFF))[\w-]*FOC[\w-]*")
"""Matches other possible focuser keys, but not those of focal length, focal ratio, temperature, step size or offset."""

_EXPOSURE_TIME_KEY_PATTERN = re.compile(
    r"(?:EXP|INT|ON)[\w-]*(?:TIM|DUR|LEN)\w*|T[_-]?(?:EXP|INT)\w*|DURATION|INTEGRAT"
)

_DATE_FORMATS = tuple(
    day + clock for day in ("%d/%m/%Y", "%m/%d/%Y", "%d/%m/%y", "%d.%m.%Y", "%d-%m-%Y") for clock in (" %H:%M:%S", "")
)

_PROCESSING_DATE_KEY_PATTERN = re.compile("TLM|PROC|CREAT|MOD|SAVE|WCS|CAL|RED|VERS|HISTORY|COMMENT")
"""Matches keys whose dates are those of a program or of later work on the file, not of the exposure."""

_FILTER_KEY_PATTERN = re.compile("FILT|BAND$")


def combine_headers(files: Sequence[SampleRaw]) -> dict[str, Any]:
    """Return the first raw's header plus the keys that only other raws have. Biases often lack filter, focus and site."""
    headers = (merged_header(raw) for _, raw in reversed(files))
    return {key: value for header in headers for key, value in header.items() if value not in (None, "")}


def read_filter(values: HeaderValues, instrument_preset: InstrumentPreset) -> str | None:
    """Return the filter name of a raw, which combines the filters if there are several wheels."""
    combined_wheel_filters = filter_in_wheels(values, instrument_preset.headers.get("filter_wheels", ()))
    return combined_wheel_filters or values.text(*FILTER_KEYS) or OrdinaryTranslator().physical_filter(values)


def choose_header_preset(values: HeaderValues, instrument: str) -> str:
    """Return the name of the header preset (a known set of header keys) for the program that wrote a raw."""
    program = (values.text("SWCREATE", "CREATOR", "SOFTWARE", "PROGRAM") or "").upper()
    if instrument.upper() == "DECAM":
        return "decam"
    if "MAXIM" in program:
        return "maxim"
    if "N.I.N.A" in program:
        return "nina"
    return "ascom" if "ASCOM" in f"{program} {instrument.upper()}" else "fits"


def format_header_lines(
    files: Sequence[SampleRaw], values: HeaderValues, header_preset: str, instrument_preset: InstrumentPreset
) -> list[str]:
    """Return the lines of the ``headers`` section of a definition."""
    structure = files[0][1]
    lines = [
        "headers:",
        f"  preset: {header_preset}",
        *(f"  {key}: {to_flow_yaml(value)}" for key, value in instrument_preset.headers.items()),
    ]
    if "seq_num" not in instrument_preset.headers:
        lines.append(_numbering_line(files))
    origins = [find_origin(merged_header(raw), str(path)) for path, raw in files]
    if 2 * sum(origin.is_coadd and not origin.is_stack for origin in origins) < len(files):
        lines.append("  skip_stacks: true  # images that other programs have combined are not single exposures")
    else:
        lines.append(
            f"  skip_stacks: false  {GUESS_MARKER} true if NCOMBINE comes from a stacking program, not the camera"
        )
    if "begin" not in instrument_preset.headers:
        lines += _time_lines(combine_headers(files[:1]))
    if values.text(*EXPOSURE_TIME_KEYS) is None:
        time_key = next(
            (key for key in combine_headers(files) if _EXPOSURE_TIME_KEY_PATTERN.fullmatch(key) and values.number(key)),
            None,
        )
        guess = f"exposure_time_s: {time_key}" if time_key else "# exposure_time_s: KEY"
        lines.append(f"  {guess}  {GUESS_MARKER} key of the exposure time [s]")
    for key in IMAGE_TYPE_KEYS:
        type_names = {read_header_values(raw).text(key) for _, raw in files}
        unknown_types = sorted(
            type_name for type_name in type_names if type_name and parse_image_type(type_name) is ImageType.UNKNOWN
        )
        if unknown_types:
            guessed_type_mapping = dict.fromkeys(unknown_types, "science")
            lines.append(
                f"  image_type: {{keys: {key}, values: {to_flow_yaml(guessed_type_mapping)}}}  {GUESS_MARKER} bias, dark, flat or science"
            )
        if values.text(key) is not None:
            break
    else:
        lines.append(
            f"  # image_type: KEY  {GUESS_MARKER} these files have no usual key that distinguishes bias, dark, flat and science"
        )
    has_filter = "physical_filter" in instrument_preset.headers or read_filter(values, instrument_preset) is not None
    if not has_filter and (similar_key := _find_text_key(structure, _FILTER_KEY_PATTERN)):
        lines.append(f"  physical_filter: {similar_key}  {GUESS_MARKER} key of the filter")
    if len(structure.images) == 1 and (nominal_gain := values.number("EGAIN", low=0.001, high=1000.0)):
        lines.append(
            f"  gain: {{keys: EGAIN, nominal: {nominal_gain:.7g}}}  # images of the sky follow the camera's setting"
        )
    focus_key = next((key for key in FOCUS_KEYS if values.number(key) is not None), None)
    similar_key = next(
        (key for key in combine_headers(files) if _FOCUS_KEY_PATTERN.fullmatch(key) and values.number(key)), None
    )
    if (chosen_focus_key := focus_key or similar_key) is not None and "focus" not in instrument_preset.headers:
        unit = "step" if float(values.number(chosen_focus_key) or 0).is_integer() else "mm"
        guess_comment = "its unit" if focus_key else "key of the focuser's position, and its unit"
        lines.append(
            f"  focus: {{keys: {chosen_focus_key}, unit: {unit}}}  {GUESS_MARKER} {guess_comment}: mm, um or step"
        )
    return lines


def _time_lines(header: Mapping[str, Any]) -> list[str]:
    """Return the YAML lines that say where the header has the start time; no lines if it is in the usual keys."""
    values = HeaderValues(header)
    time_scale = values.text("TIMESYS") or "UTC"
    lines = (
        []
        if is_time_scale(time_scale)
        else [f"  {GUESS_MARKER} TIMESYS {json.dumps(time_scale)} is read as UTC: set the camera to write UTC"]
    )
    if find_begin(values) is not None:
        return lines
    keys = [key for key in header if not _PROCESSING_DATE_KEY_PATTERN.search(key)]
    # Try DATE last, because it is usually the time at which the file was written.
    for key in sorted(keys, key=lambda key: (key == "DATE", "END" in key, "OBS" not in key)):
        if key == "DATE" and not _is_written_at_exposure(header):
            continue
        for date_format in (None, *_DATE_FORMATS) if re.search(r"\d[-/.]\d+[-/.]\d", str(header[key])) else ():
            if find_begin(values, TimeKey(keys=(key,), format=date_format)) is not None:
                guess = to_flow_yaml({"keys": key, "format": date_format}) if date_format else key
                return [
                    *lines,
                    f"  begin: {guess}  {GUESS_MARKER} start of the exposure; the first raw has {json.dumps(header[key])}",
                ]
    comment = (
        "key with the start date, if there is one (add `time: KEY` for a separate time); "
        "without it, exposures are ordered by the times and names of their files"
    )
    return [*lines, f"  # begin: KEY  {GUESS_MARKER} {comment}"]


def _is_written_at_exposure(header: Mapping[str, Any]) -> bool:
    """Return whether DATE, the time at which a file was written, can be taken for the time of its exposure."""
    if count_processing_indications(header, ""):
        return False
    values = HeaderValues(header)
    observed, written = values.text("DATE-OBS"), values.text("DATE") or ""
    return observed is None or written.startswith(observed)


def _find_text_key(structure: FitsStructure, pattern: re.Pattern[str]) -> str | None:
    """Return the first header key that matches a pattern and has a text value. A name goes before a slot or an id."""
    keys = [key for key, value in merged_header(structure).items() if pattern.search(key) and isinstance(value, str)]
    return min(keys, key=lambda key: "NAM" not in key, default=None)


def _numbering_line(files: Sequence[SampleRaw]) -> str:
    """Return the YAML that says how exposures are numbered. A key is used only if its values do not repeat."""
    headers = [read_header_values(raw) for _, raw in files]
    for key in EXPOSURE_NUMBER_KEYS:
        numbers = [values.integer(key) for values in headers]
        if None not in numbers and len(set(numbers)) == len(files):
            return f"  seq_num: {key}\n  number_by: counter  # or header, if a number that repeats is always a retake"
    names = [parse_raw_name(path.name) for path, _ in files]
    if all(name is not None and name.seq_num is not None for name in names):
        return "  number_by: header  # the file names have the numbers"
    return "  number_by: time  # the second of the observing day, or the next free number"
