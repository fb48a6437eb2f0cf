"""Check the settings that a pipeline gives to a payload or to a focal-plane step."""

from collections.abc import Mapping
from typing import Any, TypeVar

from pydantic import BaseModel, ValidationError

from rapid.base.text.known_names import find_closest
from rapid.base.text.typed_values import find_misreading
from rapid.errors import ConfigurationError

Config = TypeVar("Config", bound=BaseModel)


def read_config(name: str, model: type[Config], values: Mapping[str, Any]) -> Config:
    """Return the settings of a step with their defaults. Raises `ConfigurationError`, which names the field."""
    if misreading := find_misreading(model, values):
        raise ConfigurationError(f"{name}.{misreading.field}", misreading.reason)
    try:
        return model.model_validate(values)
    except ValidationError as error:
        first_error = error.errors()[0]
        field = ".".join([name, *(str(key) for key in first_error["loc"])])
        reason = first_error["msg"].removeprefix("Value error, ")
        if first_error["type"] == "extra_forbidden":
            suggestion = find_closest(str(first_error["loc"][-1]), model.model_fields)
            setting_names = ", ".join(sorted(model.model_fields)) or "none"
            reason = f"no such setting{f', {suggestion} perhaps' if suggestion else ''} (known: {setting_names})"
        raise ConfigurationError(field, reason) from error
