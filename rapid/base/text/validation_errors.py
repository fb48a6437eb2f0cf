"""Describe a validation error in a user's YAML file in one line, with the file, line, field and allowed values.

The messages of pydantic are written for programmers, and do not name the file.
"""

from collections.abc import Sequence
from pathlib import Path
from typing import TypeVar

import yaml
from pydantic import BaseModel, ValidationError

from rapid.base.text.error_wording import describe_error
from rapid.base.text.former_keys import FileKind
from rapid.base.text.site_files import read_text, read_yaml
from rapid.base.text.yaml_text import find_node_line
from rapid.errors import ConfigurationError

ModelT = TypeVar("ModelT", bound=BaseModel)


def read_model(path: Path, model: type[ModelT], *, kind: FileKind | None = None, field: str | None = None) -> ModelT:
    """Read a YAML file as a model. A file with only comments gives the defaults.

    Parameters
    ----------
    kind
        The kind of the file, if it may have former keys.
    field
        The setting or option that names the file, if there is one.

    Raises
    ------
    ConfigurationError
        Raised, naming the file, the field and its line, for a file that is not valid.
    """
    document = read_yaml(path, model=model, kind=kind, field=field)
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


def find_line(path: Path, location: Sequence[int | str]) -> int | None:
    """Return the line of a field in a YAML file, or that of the nearest field above it; None if it is unknown."""
    try:
        node = yaml.compose(read_text(path), Loader=yaml.SafeLoader)
    except (yaml.YAMLError, ConfigurationError, RecursionError):
        return None
    return find_node_line(node, location)
