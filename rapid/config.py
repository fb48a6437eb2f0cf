"""Load settings from the command line, the environment, secret files and a YAML file, in that order of precedence.

A role has its settings in a subclass of `Settings`. The fields
have descriptions with units, which the docs and
``rapid config`` show. The field ``redis_url`` is ``RAPID_REDIS_URL`` in the environment. Its value can also be in a
file named by ``RAPID_REDIS_URL_FILE``, which is how orchestrators mount secrets. An unknown name is an error, and the
message suggests the closest valid one.
"""

import json
import os
import re
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from types import UnionType
from typing import Annotated, Any, TypeVar, Union, get_args, get_origin

from pydantic import BaseModel, BeforeValidator, ConfigDict, SecretStr, ValidationError, ValidationInfo, field_validator
from pydantic.fields import FieldInfo
from pydantic_core import PydanticCustomError, PydanticUndefined
from pydantic_settings import BaseSettings, SettingsConfigDict, SettingsError

from rapid.base.runtime.mappings import drop_keys, drop_none
from rapid.base.runtime.settings_file import CONFIG_VARIABLE as CONFIG_VARIABLE
from rapid.base.runtime.settings_file import FOUND_VARIABLE, explain_distrust
from rapid.base.text.former_keys import FORMER_KEYS
from rapid.base.text.known_names import find_closest
from rapid.base.text.site_files import read_text, read_yaml
from rapid.base.text.typed_values import find_misreading
from rapid.base.text.validation_errors import find_line, locate_first_error
from rapid.errors import ConfigurationError
from rapid.redaction import remember_environment, remember_password, remember_setting

PREFIX = "RAPID_"
"""Prefix of the environment variables of all settings."""

PROCESS_WIDE_SETTINGS = {
    "camera_path": "Folders with the site's camera definitions, separated by colons.",
    "pipeline_path": "Folders with the site's pipeline files, separated by colons.",
    "metrics_path": "Folders with descriptions of the site's own metrics, separated by colons.",
    "trend_policy": "YAML file with the site's rules for alarms on calibration trends.",
    "pooler_host": "Host of a pooler that gets all connections to PostgreSQL, also a Butler's, whatever host they name.",
    "redis_server": "Redis or Valkey program that `rapid up` starts. If empty, an installed server is used, or else the "
    "packaged Valkey.",
}
"""Settings that libraries and child processes read from the environment. `read_config_file` puts them there."""

MAX_SECRET_BYTES = 64 * 1024
"""Maximum size of a secret file. A secret is short, so a larger file must be the wrong one."""


class Settings(BaseSettings):
    """Base class of every role's settings."""

    model_config = SettingsConfigDict(
        env_prefix=PREFIX, extra="forbid", frozen=True, case_sensitive=False, defer_build=True
    )

    @field_validator("*", mode="before")
    @classmethod
    def _coerce_input(cls, value: Any, info: ValidationInfo) -> Any:
        """Accept an integer for a text setting, and expand ``~`` in paths as a shell does.

        Values that would be misread are refused here too, because the environment is not read through `read_yaml`.
        """
        if misreading := find_misreading(cls, {info.field_name: value}):
            raise ValueError(misreading.reason)
        annotation = cls.model_fields[str(info.field_name)].annotation
        types = set(get_args(annotation) if get_origin(annotation) in {UnionType, Union} else (annotation,))
        if type(value) is int and types & {str, SecretStr, Path} and not types & {int, float}:
            return str(value)
        is_path = isinstance(value, Path) or (isinstance(value, str) and types & {str, Path})
        return expand_home(str(value)) if is_path and str(value).startswith("~") else value


class SettingsGroup(BaseModel):
    """Base class of the settings that one part or one adapter owns. Each field is a setting of the whole system."""

    model_config = ConfigDict(frozen=True, defer_build=True)


def _join_list(value: Any) -> Any:
    is_list = isinstance(value, list) and all(type(item) in {str, int} for item in value)
    return ",".join(map(str, value)) if is_list else value


def _parse_json_mapping(value: Any) -> Any:
    """Parse a mapping that is given as JSON text, as in a ``RAPID_..._FILE``. It may contain a password."""
    if not isinstance(value, str) or not value:
        return value or {}
    try:
        return json.loads(value)
    except ValueError:
        raise PydanticCustomError("json", "must be a mapping in JSON") from None


CommaSeparated = Annotated[str, BeforeValidator(_join_list)]
"""The type of a setting with several words, which a YAML file may give as a list."""

MappingSetting = Annotated[dict[str, Any], BeforeValidator(_parse_json_mapping)]
"""The type of a setting that is a mapping; see `read_table`."""


@dataclass(frozen=True)
class KeysOf:
    """The annotation of a `MappingSetting` with a login. ``rapid config`` hides the values of keys that its model lacks."""

    model: str
    """The model, as ``module:name``."""


def expand_home(path: str) -> str:
    """Return a path with ``~`` or ``~user`` replaced by that home folder; any other text is unchanged."""
    return os.path.expanduser(path)  # noqa: PTH111 - pathlib would normalise text that is not a path


SettingsT = TypeVar("SettingsT", bound=BaseSettings)
ModelT = TypeVar("ModelT", bound=BaseModel)


@dataclass(frozen=True)
class SettingDescription:
    """The description of one setting, for the manual and for `rapid config`.

    Attributes
    ----------
    kind
        The name of the setting's type.
    variable
        The name of its environment variable.
    default
        The default as text; empty if there is none. Defaults of secrets are never shown.
    """

    name: str
    variable: str
    kind: str
    default: str
    description: str
    is_secret: bool


def load_settings(
    settings_class: type[SettingsT],
    overrides: Mapping[str, Any] | None = None,
    *,
    file: Path | None = None,
    environment: Mapping[str, str] | None = None,
) -> SettingsT:
    """Return settings. The order of precedence is ``overrides``, environment, secret files, YAML file, defaults.

    Parameters
    ----------
    overrides
        Values from the command line. A value of None leaves the field to the other sources.
    file
        A YAML file that maps names to values; by default the file named by ``RAPID_CONFIG``.
    environment
        The variables that name files; by default the environment of the process. pydantic always reads the values
        of settings from the environment of the process.

    Raises
    ------
    ConfigurationError
        Raised for an unknown name, a value that is not valid, or a file that cannot be read. The error names the
        field and contains no secret.
    """
    variables = os.environ if environment is None else environment
    _refuse_former_variables(variables)
    if file is None and variables.get(CONFIG_VARIABLE):
        file = Path(expand_home(variables[CONFIG_VARIABLE]))
    values = read_config_file(file, settings_class) if file is not None else {}
    _refuse_unknown_settings(settings_class, values, file)
    file_values = dict(values)
    values.update(_read_secret_files(settings_class, variables))
    names_set_in_environment = {name for name in values if variables.get(_variable_name(name)) is not None}
    values = drop_keys(values, names_set_in_environment)
    values.update(drop_none(overrides or {}))
    _refuse_unknown_settings(settings_class, values, None)
    try:
        settings = settings_class(**values)
    except ValidationError as error:
        for detail in error.errors():  # the reason may quote the value
            remember_setting(str(detail["loc"][-1:]), detail["input"])
        field, reason = locate_first_error(error)
        if field in file_values.keys() & values.keys() and values[field] is file_values[field]:
            reason += f" ({_describe_location(field, file)})"
        raise ConfigurationError(field or "settings", reason) from None  # the cause would show the values
    except SettingsError as error:
        # pydantic-settings names a field with invalid JSON only in the text of its message.
        field_name = next((name for name in settings_class.model_fields if f'"{name}"' in str(error)), "settings")
        raise ConfigurationError(field_name, f"{_variable_name(field_name)} is not valid JSON") from None
    _remember_secrets(settings)
    return settings


def _refuse_former_variables(variables: Mapping[str, str]) -> None:
    """Refuse a setting that is given only under its former name, because its default would then apply unnoticed."""
    for former, current in list_former_variables().items():
        if former in variables and current not in variables:
            raise ConfigurationError("settings", f"rename {former} to {current}")


def _remember_secrets(settings: BaseSettings) -> None:
    """Keep the secrets of the settings and of the environment out of this process's errors and logs."""
    remember_environment()
    for name, value in settings:
        if isinstance(value, SecretStr):
            remember_password(value.get_secret_value())
        else:
            remember_setting(name, value)


def read_table(model: type[ModelT], values: Mapping[str, Any], *, field: str) -> ModelT:
    """Validate a setting whose value is a mapping, and return it as a model.

    Raises
    ------
    ConfigurationError
        Raised, naming the field within the setting, for a value that is not valid. The error contains no secret.
    """
    if misreading := find_misreading(model, values):
        raise ConfigurationError(f"{field}.{misreading.field}", misreading.reason)
    try:
        return model.model_validate(values)
    except ValidationError as error:
        inner_field, reason = locate_first_error(error, model)
        raise ConfigurationError(f"{field}.{inner_field}" if inner_field else field, reason) from None


def describe_settings(settings_class: type[BaseSettings]) -> list[SettingDescription]:
    """Return every setting of a role, in the order of its class."""
    return [_describe_field(name, field) for name, field in settings_class.model_fields.items()]


def list_variables(*settings_classes: type[BaseSettings]) -> set[str]:
    """Return all environment variables that name a setting, also those of secret files."""
    valid_names = {CONFIG_VARIABLE, *map(_variable_name, PROCESS_WIDE_SETTINGS)}
    for settings_class in settings_classes:
        for name in settings_class.model_fields:
            valid_names |= {_variable_name(name), f"{_variable_name(name)}_FILE"}
    return valid_names


def list_former_variables() -> dict[str, str]:
    """Return the present environment variable of each setting that was renamed, by its former one."""
    renamed = FORMER_KEYS["settings"].items()
    return {_variable_name(former): _variable_name(name) for former, name in renamed if name and "." not in former}


def unknown_variables(*settings_classes: type[BaseSettings], environment: Mapping[str, str] | None = None) -> list[str]:
    """Return the environment variables that start with ``RAPID_`` but name no setting. Most are typos."""
    valid_names = list_variables(*settings_classes)
    variables = os.environ if environment is None else environment
    return sorted(name for name in variables if name.startswith(PREFIX) and name not in valid_names)


def _variable_name(name: str) -> str:
    return f"{PREFIX}{name.upper()}"


def _describe_field(name: str, field: FieldInfo) -> SettingDescription:
    is_secret = "SecretStr" in str(field.annotation) or field.annotation is SecretStr
    default = "" if field.default is PydanticUndefined or field.default is None else str(field.default)
    return SettingDescription(
        name=name,
        variable=_variable_name(name),
        kind=getattr(field.annotation, "__name__", None) or str(field.annotation).replace("typing.", ""),
        default="" if is_secret else default,
        description=field.description or "",
        is_secret=is_secret,
    )


def read_config_file(file: Path, settings_class: Any = Any) -> dict[str, Any]:
    """Return the settings in a YAML file. Those in `PROCESS_WIDE_SETTINGS` are put into the environment, unless already set."""
    is_found = str(file) == os.environ.get(FOUND_VARIABLE)
    if is_found and (reason := explain_distrust(file)):  # it may have been replaced since the command started
        raise ConfigurationError(str(file), f"is not loaded, because {reason}")
    if is_found and not read_text(file).strip():
        return {}
    document = read_yaml(file, model=settings_class, kind="settings", is_secret=True)
    if document is None:
        return {}
    if not isinstance(document, dict):
        raise ConfigurationError(str(file), "must hold a mapping of setting names to values")
    values = {str(name): value for name, value in document.items()}
    for name in PROCESS_WIDE_SETTINGS:
        paths = values.pop(name, None) or []
        paths = paths if isinstance(paths, list) else [paths]
        if not all(isinstance(path, str) and "\0" not in path for path in paths):
            raise ConfigurationError(name, f"must be a path or a list of paths ({_describe_location(name, file)})")
        if any(re.search(r"[,;]", path) and not Path(expand_home(path)).exists() for path in paths):
            raise ConfigurationError(name, f"write several paths as a list, [a, b] ({_describe_location(name, file)})")
        if paths:
            os.environ.setdefault(_variable_name(name), os.pathsep.join(map(expand_home, paths)))
    return values


def find_origins(settings_class: type[BaseSettings]) -> dict[str, str]:
    """Return, for each setting that is not at its default, the variable or the line of the settings file that sets it."""
    file = Path(expand_home(name)) if (name := os.environ.get(CONFIG_VARIABLE)) else None
    document = (
        read_yaml(file, kind="settings", is_secret=True) if file is not None and read_text(file).strip() else None
    )
    written = document if isinstance(document, dict) else {}
    variables = {name.upper(): value for name, value in os.environ.items()}
    origins = {}
    for name in (*PROCESS_WIDE_SETTINGS, *settings_class.model_fields):
        variable = _variable_name(name)
        given = [variable] if variable in variables else []
        given += [f"{variable}_FILE"] if variables.get(f"{variable}_FILE") else []
        if name in PROCESS_WIDE_SETTINGS and written.get(name) and given:  # `read_config_file` may have put it there
            paths = written[name] if isinstance(written[name], list) else [written[name]]
            if variables[given[0]] == os.pathsep.join(expand_home(str(path)) for path in paths):
                given = []
        if given:
            origins[name] = f"the environment ({given[0]})"
        elif name in written:
            origins[name] = _describe_location(name, file)
    return origins


def locate_setting(name: str) -> str:
    """Return the file and line of a setting in brackets, to end an error message; empty if the settings file lacks it."""
    file = Path(expand_home(path)) if (path := os.environ.get(CONFIG_VARIABLE)) else None
    is_in_file = file is not None and _variable_name(name) not in os.environ and name in read_config_file(file)
    return f" ({_describe_location(name, file)})" if is_in_file else ""


def _describe_location(name: str, file: Path | None) -> str:
    return "settings" if file is None else f"{file}, line {find_line(file, [name])}"


def _read_secret_files(settings_class: type[BaseSettings], variables: Mapping[str, str]) -> dict[str, str]:
    values: dict[str, str] = {}
    for name in settings_class.model_fields:
        path = variables.get(f"{_variable_name(name)}_FILE")
        if not path:
            continue
        values[name] = read_text(Path(expand_home(path)), field=name, max_bytes=MAX_SECRET_BYTES).strip()
        if not values[name]:
            raise ConfigurationError(name, f"{path} is empty")
    return values


def _refuse_unknown_settings(settings_class: type[BaseSettings], values: Mapping[str, Any], file: Path | None) -> None:
    for name in values:
        if name not in settings_class.model_fields:
            suggestion = find_closest(name, [*settings_class.model_fields, *PROCESS_WIDE_SETTINGS])
            hint = f"; did you mean {suggestion}?" if suggestion else ""
            raise ConfigurationError(name, f"is not a setting ({_describe_location(name, file)}){hint}")


def reveal_secret(secret: SecretStr | None) -> str:
    """Return the text of a secret setting; empty if it is not set."""
    return "" if secret is None else secret.get_secret_value()
