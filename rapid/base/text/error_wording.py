"""Rephrase the errors of pydantic, which are written for programmers, for the users of files, forms and requests."""

import re
from collections.abc import Mapping
from typing import Any

from pydantic import BaseModel

from rapid.base.text.pattern_words import describe_pattern
from rapid.base.text.unknown_fields import describe_unknown_field
from rapid.redaction import redact_value

_TYPE_DESCRIPTIONS = {
    "int": "a whole number",
    "float": "a number",
    "bool": "true or false",
    "date": "a date like 2026-11-20",
    "datetime": "a date like 2026-11-20T03:00",
    "string": "a text",
    "list": "a list",
    "tuple": "a list",
    "dict": "a mapping",
    "model": "a mapping",
}
"""Descriptions of types, by the prefix of pydantic's error type."""

_TYPE_ERROR_SUFFIXES = frozenset(
    {
        "parsing",
        "type",
        "from_float",
        "attributes_type",
        "from_date_parsing",
        "from_datetime_parsing",
        "from_datetime_inexact",
    }
)
"""Suffixes of the pydantic error types that mean a value of the wrong type."""


def describe_error(error: Mapping[str, Any], model: type[BaseModel] | None = None) -> str:
    """Rephrase one of pydantic's errors for users, with the given value and the allowed ones.

    Examples
    --------
    >>> describe_error({"type": "float_parsing", "loc": ("gain",), "msg": "...", "input": "n/a"})
    "'n/a' is not a number"
    """
    error_type, input_value = str(error["type"]), error.get("input")
    quoted_value = f"{redact_value(str(input_value))[:40]!r}" if isinstance(input_value, str | int | float) else ""
    if error_type == "missing":
        return "is missing"
    if error_type in {"string_too_short", "too_short"} and error["ctx"]["min_length"] == 1:
        return "must not be empty"
    if error_type in {"string_too_long", "too_long"}:
        unit = "characters" if error_type == "string_too_long" else "items"
        return f"must have at most {error['ctx']['max_length']} {unit}"
    if error_type == "extra_forbidden":
        return describe_unknown_field(error["loc"], model)
    type_prefix, _, type_suffix = error_type.partition("_")
    if error_type == "string_pattern_mismatch":
        pattern, text = error["ctx"]["pattern"], str(input_value).strip().rstrip(".")
        suggestion = next(
            (variant for variant in (text, text.upper(), text.lower()) if re.search(pattern, variant)), None
        )
        form = describe_pattern(pattern)
        advice = f"; did you mean {suggestion}?" if suggestion else f"; write {form}" if form else f": {pattern}"
        return f"{quoted_value} does not have the required format{advice}".lstrip()
    if error_type == "union_tag_invalid":
        return f"{error['ctx']['tag']!r} is none of {error['ctx']['expected_tags']}".replace("'", "")
    if type_suffix in _TYPE_ERROR_SUFFIXES and type_prefix in _TYPE_DESCRIPTIONS:
        is_notation = type_prefix in {"int", "float"} and re.search(r"\d", quoted_value) and type_suffix == "parsing"
        advice = "; write it without a unit or thousands separators, and with a point as in 2.5" if is_notation else ""
        if error_type == "float_parsing" and not quoted_value:
            return "must be a number without a unit, and with a decimal point as in 2.5"
        return (
            f"{quoted_value} is not {_TYPE_DESCRIPTIONS[type_prefix]}{advice.partition(',')[0] if type_prefix == 'int' else advice}"
            if quoted_value
            else f"must be {_TYPE_DESCRIPTIONS[type_prefix]}"
        )
    text = str(error["msg"]).removeprefix("Value error, ")
    if text.startswith("Input should be "):
        text = f"must be {text.removeprefix('Input should be ')}"
        return f"{text}, not {quoted_value}" if quoted_value and quoted_value not in text else text
    return text
