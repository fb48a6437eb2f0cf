"""Describe a validation error in a user's YAML file in one line, with the file, line, field and allowed values.

The messages of pydantic are written for programmers, and do not name the file.
"""

import re
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, TypeVar

import yaml
from pydantic import BaseModel, ValidationError

from rapid.base.text.pattern_words import describe_pattern
from rapid.base.text.site_files import read_text, read_yaml
from rapid.base.text.unknown_fields import describe_unknown_field
from rapid.base.text.yaml_text import find_node_line
from rapid.errors import ConfigurationError
from rapid.redaction import redact_value

ModelT = TypeVar("ModelT", bound=BaseModel)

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


def read_model(path: Path, model: type[ModelT], *, field: str | None = None) -> ModelT:
    """Read a YAML file as a model. A file with only comments gives the defaults.

    Parameters
    ----------
    field
        The setting or option that names the file, if there is one.

    Raises
    ------
    ConfigurationError
        Raised, naming the file, the field and its line, for a file that is not valid.
    """
    document = read_yaml(path, model=model, field=field)
    try:
        return model.model_validate({} if document is None else document)
    except ValidationError as error:  # It is not chained, because it shows the values, which may be secret.
        location, reason = describe_file_error(error, path, model)
        location = location or "document"
        if field is None:
            raise ConfigurationError(f"{path.name}: {location}", reason, file=str(path)) from None
        raise ConfigurationError(field, f"{path}: {location}: {reason}", file=str(path)) from None


def locate_first_error(
    error: ValidationError, model: type[BaseModel] | None = None, *, with_value: bool = False
) -> tuple[str, str]:
    """Return the dotted field and the reason of the first error. By default the value, which may be secret, is omitted."""
    first_error = error.errors(include_url=False, include_input=with_value)[0]
    return ".".join(map(str, first_error["loc"]))[:200], describe_error(first_error, model)


def format_first_error(error: ValidationError) -> str:
    """Return the first validation error as one line: ``field: reason``."""
    return ": ".join(filter(None, locate_first_error(error)))


def describe_file_error(error: ValidationError, path: Path, model: type[BaseModel]) -> tuple[str, str]:
    """Return the field and the reason of the first error in a YAML file. The reason ends with the line number.

    Parameters
    ----------
    model
        The file's model, whose fields are used to suggest a replacement for an unknown name.
    """
    errors = error.errors(include_url=False)
    first_error = errors[0]
    if first_error["type"] == "missing":  # usually its name is only misspelled
        unknown_field_errors = (
            other
            for other in errors
            if other["type"] == "extra_forbidden" and other["loc"][:-1] == first_error["loc"][:-1]
        )
        first_error = next(unknown_field_errors, first_error)
    line = find_line(path, first_error["loc"])
    field = ".".join(str(part) for part in first_error["loc"])
    return field, describe_error(first_error, model) + (f" (line {line})" if line else "")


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


def find_line(path: Path, location: Sequence[int | str]) -> int | None:
    """Return the line of a field in a YAML file, or that of the nearest field above it; None if it is unknown."""
    try:
        node = yaml.compose(read_text(path), Loader=yaml.SafeLoader)
    except (yaml.YAMLError, ConfigurationError, RecursionError):
        return None
    return find_node_line(node, location)
